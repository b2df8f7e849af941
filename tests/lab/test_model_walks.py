# SPDX-License-Identifier: GPL-3.0-or-later
"""The model test with new seeds, and checks of the walks that need no cluster."""

import inspect
import pathlib

import pytest

from richtfest_lab.errors import LabMissing
from richtfest_lab.operations import fixed_walks, new_walks, walk
from richtfest_lab.operations.commands import COMMANDS
from richtfest_lab.operations.model import Model
from richtfest_lab.operations.shared_model import SharedModel


def operations(model):
    """The commands, and the methods whose first argument is a step's random generator."""
    methods = {name for name, method in inspect.getmembers(model, inspect.isfunction)
               if list(inspect.signature(method).parameters)[1:2] == ["random"]}
    return set(COMMANDS) | methods


@pytest.mark.core
@pytest.mark.parametrize("walks", [fixed_walks.REPLICATED, fixed_walks.SHARED], ids=["replicated", "shared"])
def test_every_operation_is_in_a_fixed_walk(walks):
    wanted = operations(Model)
    if walks is fixed_walks.SHARED:  # these three are parts of its failover
        wanted = operations(SharedModel) - fixed_walks.NOT_SHARED - {"power_cut", "isolate", "take_over"}
    assert {step.partition(":")[0] for steps in walks.values() for step in steps} == wanted


@pytest.mark.core
def test_random_walks_can_take_every_operation():
    for kind in new_walks.KINDS.values():
        assert {name for name, weight in kind.weights.items() if weight} == operations(Model)


@pytest.mark.core
def test_a_fixed_walk_fails_at_a_step_that_does_not_apply():
    class Stopped:
        reset = check = write = staticmethod(lambda *_: None)
        crash = staticmethod(lambda _: False)

    with pytest.raises(AssertionError, match="step 2 fails: RF_MODEL_STEPS='write:1 crash:2'"):
        walk.follow(Stopped(), ["write:1", "crash:2", "write:3"])


@pytest.mark.core
def test_seeds_are_new_unless_they_are_given(monkeypatch):
    monkeypatch.delenv("RF_MODEL_SEEDS", raising=False)
    assert len(set(new_walks.seeds(5))) == 5 and new_walks.seeds(5) != new_walks.seeds(5)
    monkeypatch.setenv("RF_MODEL_SEEDS", "21 22")
    assert new_walks.seeds(5) == [21, 22]


@pytest.mark.core
def test_each_seed_goes_to_one_cluster():
    assert new_walks.shares([1, 2, 3, 4, 5], 2) == [[1, 3, 5], [2, 4]]
    assert new_walks.shares([1], 4) == [[1]]


@pytest.mark.long
@pytest.mark.usefixtures("program")
@pytest.mark.parametrize("kind", new_walks.KINDS)
def test_new_walks(kind, lab, announce):
    seeds = new_walks.seeds(new_walks.KINDS[kind].walks)
    announce(f"{kind} model: RF_MODEL_SEEDS='{' '.join(map(str, seeds))}', logs in {lab.folder}")
    try:
        failures = new_walks.on_all_cores(kind, seeds, pathlib.Path(lab.folder))
    except LabMissing as missing:
        pytest.skip(str(missing))
    if failures:
        pytest.fail("\n".join(failures), pytrace=False)
