# SPDX-License-Identifier: GPL-3.0-or-later
"""systemd runs `backup cleanup` after each start of the backup service, even if ExecCondition skipped it."""

import os
import subprocess

import pytest
from test_commands import PROGRAM


@pytest.mark.parametrize(("result", "opens_the_node"), [("exec-condition", False), ("signal", True)])
def test_cleanup_does_nothing_after_a_skipped_service(result, opens_the_node):
    """This host is no node, so opening the node fails."""
    done = subprocess.run([PROGRAM, "backup", "cleanup"], env={**os.environ, "SERVICE_RESULT": result},
                          capture_output=True, text=True, check=False)
    assert (done.returncode != 0, done.stderr != "") == (opens_the_node, opens_the_node)
