"""Extends the leases of an asyncio store while its event loop is blocked. It has a thread, and connects only then.

It also releases the jobs if a signal is about to end the process.
"""

from __future__ import annotations

import threading
from typing import Any, Callable, Dict, List, Optional

from . import clock, sync_runner
from .call import is_outage
from .engine import Engine, Options
from .errors import DongtingError
from .kernel import FOREVER, log
from .operations import Request
from .take import Take

LOOK_S = 0.25
# An event loop that is only idle runs the engine more often than this.
SILENT_S = 1.5 * clock.SLEEP_MAX_S


class Renewer:
    def __init__(self, engine: Engine, connect: Callable[[], sync_runner.Runner]) -> None:
        self._engine = engine  # this thread only reads it
        self._connect = connect
        self._runner: Optional[sync_runner.Runner] = None
        self._ended = threading.Event()
        self._signalled_at = FOREVER
        self._on_released: List[Callable[[], None]] = []
        threading.Thread(target=self._main, name="dongting-renewer", daemon=True).start()

    def stop(self) -> None:
        self._ended.set()

    def release_then(self, callback: Callable[[], None]) -> None:
        """The process is about to end. Release all jobs, unless the event loop does. Safe in a signal handler."""
        self._on_released.append(callback)
        self._signalled_at = clock.now()

    def _release(self) -> None:
        log.warning("a signal ends the process, so a thread releases the jobs of the event loop")
        # A take that still waited would be given the released jobs.
        for take in sorted(self._engine.takes.copy(), key=lambda take: take.holding):
            self._send(take, take.farewell(clock.now()))
        while self._on_released:
            self._on_released.pop()()

    def _main(self) -> None:
        due: Dict[Take, float] = {}
        try:
            while not self._ended.wait(LOOK_S):
                if clock.now() > max(self._signalled_at, self._engine.kernel.now) + LOOK_S:
                    self._release()
                    return
                due = {take: due.get(take, 0.0) for take in self._engine.takes.copy()}
                for take in due:
                    now = clock.now()
                    silent = now - self._engine.kernel.now
                    patience = take.lease / 6 if take.holding else max(take.lease / 6, SILENT_S)
                    # If the store's connection closes meanwhile, the jobs last only as long as its session.
                    patience = min(patience, max(self._engine.session_ttl / 6, SILENT_S))
                    if silent > patience and now >= due[take] and take.needs_extension(now):
                        due[take] = now + min(take.lease / 6, patience)
                        if now < take.timeout_at + take.lease:
                            self._send(take, [take.extension()])
                        elif self._send(take, take.failures()):  # an expiry would leave no reason
                            due[take] = FOREVER
        except (DongtingError, OSError) as error:
            log.warning("leases are not extended while the event loop is blocked: %r", error)
        finally:
            if self._runner:
                self._runner.stop()

    def _send(self, take: Take, requests: List[Request[Any]]) -> bool:
        """Were all answered? The store learns of a lost job by itself, once its loop runs again."""
        if not self._runner:
            self._runner = self._connect()
            self._runner.start()
        engine = self._runner.engine
        options = Options(take.options.timeout)
        replies = [self._runner.wait(engine.ask(request, options)) for request in requests]
        return not any(map(is_outage, replies))
