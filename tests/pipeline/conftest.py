"""Workers that run in the process of the test."""

from collections.abc import Callable
from typing import Any

import pytest

from motionveil._core.worker_process import WorkerDiedError

from ..analysis.world import ColourNetworks


@pytest.fixture
def calls(monkeypatch: pytest.MonkeyPatch) -> list[object]:
    """The tasks that workers were asked for. They run in this process, and die at the first attempt of each."""
    tasks = list[object]()

    class Flaky:
        def __init__(self, function: Callable[..., Any], threads: int) -> None:
            self.function, self.interrupt, self.close = function, lambda: None, lambda: None

        def call(self, task: object, on_progress: object) -> Any:
            tasks.append(task)
            if tasks.count(task) == 1:
                raise WorkerDiedError
            return self.function(task, on_progress)

    monkeypatch.setattr("motionveil._core.workers.WorkerProcess", Flaky)
    monkeypatch.setattr("motionveil.pipeline.stretches.Networks", ColourNetworks)
    return tasks
