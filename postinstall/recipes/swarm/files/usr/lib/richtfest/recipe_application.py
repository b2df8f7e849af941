# SPDX-License-Identifier: GPL-3.0-or-later
"""See docs/reference/recipe.md, "Application module"."""

import guest
import swarm


def report() -> dict[str, str | None]:
    """The node runs these probes only on request, so this raises their alerts."""
    workers = guest.public().get("workers")
    try:
        if workers is None:
            state = swarm.membership()["LocalNodeState"]
            return {"warning": None if state == "active" else f"Swarm is {state}"}
        problems = swarm.worker_problems(workers) + swarm.service_problems() + swarm.crash_loops()
        return {"warning": "; ".join(problems) or None}
    except swarm.DockerError as error:
        return {"warning": str(error)}
