"""A mirror for asyncio. Its callbacks have a task of their own, and may be async functions."""

from __future__ import annotations

import asyncio
import inspect
import weakref
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Callable, Generator, Optional

from . import clock
from .arguments import Duration, to_seconds
from .errors import DongtingError, Timeout
from .kernel import FOREVER
from .mirror import BaseMirror, Callback, Mirror as MirrorCore
from .names import Path

if TYPE_CHECKING:
    from .aio import Store


class Mirror(BaseMirror):
    """A local copy of a subtree that changes by whole writes. `await` or `async with` loads it."""

    def __init__(self, store: Store, path: Path, on_change: Callback, on_stale: Callback) -> None:
        runner, self._store = store._runner, store
        super().__init__(MirrorCore(runner.engine, path), runner, on_change, on_stale)
        self._caller: Optional[asyncio.Task[None]] = None
        weakref.finalize(self, runner.post_from_any_thread, self._core.close)

    async def _call_back(self) -> None:
        with suppress(DongtingError):  # the mirror has ended
            while await self._store._runner.wait(self._core.wait(self._told)):
                for call in self._calls():
                    # In a task of its own, a callback's CancelledError cannot end this loop.
                    await asyncio.wait([asyncio.create_task(self._call(*call))])

    async def _call(self, callback: Callable[[Any], object], argument: Any) -> None:
        try:
            if not self._closed and inspect.isawaitable(result := callback(argument)):
                await result
        except Exception:
            self._log_failure()

    async def wait_for(
        self, condition: Callable[[Any], object], timeout: Duration = FOREVER
    ) -> Any:
        """Wait until `condition(value)` is true, and return that value. Raises Timeout after `timeout` seconds."""
        deadline = clock.now() + to_seconds("timeout", timeout)
        while not condition(self.value):
            if clock.now() >= deadline:
                raise Timeout(f"the mirror of {self._core.path!r} did not meet the condition")
            await self._store._runner.wait(self._core.wait(self._core.status, deadline))
        return self.value

    def close(self) -> None:
        """Stop following the subtree. This does not cancel a callback that is running."""
        self._closed = True
        self._store._runner.clean_up(self._core.close)

    async def __aenter__(self) -> Mirror:
        try:
            await self._store._runner.wait(self._core.open(self._store._options.timeout))
        except BaseException:
            self.close()
            raise
        if (self._on_change or self._on_stale) and not self._caller:
            self._caller = asyncio.create_task(self._call_back())
        return self

    def __await__(self) -> Generator[Any, None, Mirror]:
        return self.__aenter__().__await__()

    async def __aexit__(self, *_error: object) -> None:
        self.close()
