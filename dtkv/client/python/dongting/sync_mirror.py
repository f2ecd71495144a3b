"""A mirror for threads. Its callbacks have a thread of their own, so they may block and may use the store."""

from __future__ import annotations

import inspect
import threading
import weakref
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Callable

from . import clock
from .arguments import Duration, to_seconds
from .document import value_of
from .errors import DongtingError, Timeout
from .kernel import FOREVER
from .mirror import BaseMirror, Callback, Mirror as MirrorCore
from .names import Path

if TYPE_CHECKING:
    from .sync import Store


class Mirror(BaseMirror):
    """A local copy of a subtree that changes by whole writes. `close`, or leaving its `with`, ends it."""

    def __init__(self, store: Store, path: Path, on_change: Callback, on_stale: Callback) -> None:
        if any(map(inspect.iscoroutinefunction, (on_change, on_stale))):
            raise TypeError("an async function can be a callback only with dongting.aio")
        runner, self._store = store._runner, store
        super().__init__(MirrorCore(runner.engine, path), runner, on_change, on_stale)
        weakref.finalize(self, runner.post, self._core.close)
        try:
            runner.wait(self._core.open(store._options.timeout))
            if on_change or on_stale:
                threading.Thread(
                    target=self._call_back, name="dongting-mirror", daemon=True
                ).start()
        except BaseException:
            self.close()
            raise

    def _call_back(self) -> None:
        with suppress(DongtingError):  # the mirror has ended
            while self._store._runner.wait(self._core.wait(self._told)):
                for callback, argument in self._calls():
                    try:
                        callback(argument)
                    except (Exception, SystemExit):
                        self._log_failure()

    def wait_for(self, condition: Callable[[Any], object], timeout: Duration = FOREVER) -> Any:
        """Wait until `condition(value)` is true, and return that value. Raises Timeout after `timeout` seconds."""
        deadline = clock.now() + to_seconds("timeout", timeout)
        while not condition(value_of((status := self._status()).value)):
            if clock.now() >= deadline:
                raise Timeout(f"the mirror of {self._core.path!r} did not meet the condition")
            self._store._runner.wait(self._core.wait(status, deadline))
        return value_of(status.value)

    def close(self) -> None:
        """Stop following the subtree. This does not wait for a callback that is running."""
        self._closed = True
        self._store._runner.post(self._core.close)

    def __enter__(self) -> Mirror:
        return self

    def __exit__(self, *_error: object) -> None:
        self.close()
