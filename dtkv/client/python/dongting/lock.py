"""A lock that is kept: waits for its turn, renews its lease, and says when it is lost. Pure.

It counts as held up to 99 % of its lease after the request that began the lease was sent, so it is over here before it
is over at the cluster, with clocks that differ by 1 % in speed. Once that time has passed the lock is lost, even if the
answer to a renewal still arrives.

Each lane has a client id of its own. So its lock requests have the flag CONVERT, with which they take over a grant that
has moved to another group before its reply arrived.
"""

from typing import TYPE_CHECKING, Any, Optional, Tuple

import msgpack

from . import codes, operations as do
from .arguments import Duration, to_default_flag, to_flag, to_ms, to_number, to_seconds
from .call import Call, is_outage
from .errors import DongtingError, Fenced, error_of
from .kernel import FOREVER, Cancelled, Promise, Task, log
from .names import Path
from .operations import Reply, Request, Text, refusal, to_path, to_text, to_value
from .session import Session
from .watch import Watch

if TYPE_CHECKING:
    from .engine import Engine

WAIT_FOREVER = 9007199254740991
ASK_S = 10.0  # for one request
LOOK_S = 5.0  # a waiter asks again after so long, should nobody tell it that its turn has come
RETRY_S = 0.05  # before a lock whose grant came too late is asked for again
RAN_OUT = "the lease ran out"
GONE = (codes.NOT_FOUND, codes.NOT_LOCK_NODE, codes.SESSION_UNKNOWN, codes.FENCED)


class Lock:
    def __init__(
        self,
        engine: "Engine",
        path: Path,
        value: Text = b"",
        *,
        lease: Duration = 10.0,
        shared: bool = False,
        permits: int = 0,
    ) -> None:
        """Make a lock object, without acquiring the lock. Use it in a `with` statement, or call `acquire`.

        value: what other clients can read about the holder, with `holder`.
        lease: the lock is released this many seconds after its last renewal reached the cluster.
        shared: any number of shared holders may hold the lock together.
        permits: this many clients may hold the lock together, as with a semaphore.
        """
        shared, permits = to_flag("shared", shared), to_number("permits", permits)
        if shared and permits:
            raise ValueError("a lock is either `shared` or has `permits`: give only one")
        self.path = to_path(path)
        self.token = 0  # of our grant, higher than any before; 0: not held
        self.until = 0.0  # it is held until then for sure
        self.lost: Promise[str] = Promise(engine.kernel)  # why
        self._expired = 0  # the token of the grant whose lease `remaining` found to have ended
        self._renewing: Optional[Task[None]] = None
        self._engine = engine
        self._lane = -1  # the session it is in; -1: neither held nor wanted
        # The session in which a request last succeeded. It owns the grant, also after the lock has moved to another group.
        self._owner: Optional[Session] = None
        self._lease = to_seconds("lease", lease)
        self._arguments = [to_ms(lease, "lease"), to_value(value), max(1, permits)]
        self._mode = 2 if permits else int(shared)

    def remaining(self, now: float) -> float:
        """For how many seconds it is certain to be held; 0: it is not held. Any thread may call this.

        The engine's time lags a little behind the caller's. Once a caller has seen the lease end, no renewal revives it.
        """
        token, until = self.token, self.until
        if not token or token == self._expired:
            return 0.0
        if now >= until:
            self._expired = token
        return max(0.0, until - now)

    async def _ask(self, operation: int, body: Any, lane: int, limit_s: float) -> Reply:
        options = self._engine.options(timeout=max(0.001, limit_s))
        request = Request(operation, [self.path, *body], lambda _: None, places=[self.path])
        call = Call(self._engine, request, options, self._engine.group, lane)
        reply = await call.run()
        if reply.code in (codes.SUCCESS, codes.LOCK_BY_SELF) and lane == self._lane:
            self._owner = call.session
        return reply

    async def acquire(self, timeout: Duration = FOREVER, blocking: bool = True) -> bool:
        """Wait for the lock, so many seconds at most; 0: only if it is free. False: it was not had in time."""
        if self._lane >= 0:
            raise RuntimeError(
                f"{to_text(self.path)}: this lock object already holds the lock or is waiting for it"
            )
        timeout = to_seconds("timeout", timeout)
        if not to_default_flag("blocking", blocking):
            if timeout != FOREVER:
                raise ValueError("blocking=False does not wait, so it takes no timeout")
            timeout = 0
        lane = self._lane = self._engine.take_lane(self.path)
        try:
            if await self._contend(lane, timeout):
                return True
        except (Exception, Cancelled):
            self._leave(0, lane)
            raise
        self._leave(0, lane)
        return False

    async def _contend(self, lane: int, timeout: float) -> bool:
        """Ask for the lock until it is granted or the time is over."""
        kernel = self._engine.kernel
        deadline, warned = kernel.now + timeout, False
        last_try = deadline if timeout > 0 else kernel.now + ASK_S
        while True:
            sent, left = kernel.now, deadline - kernel.now
            wait_ms, limit_s = 0, ASK_S
            if timeout > 0:
                wait_ms = WAIT_FOREVER if left > 1e9 else max(1, round(left * 1000))
                limit_s = max(0.1, min(ASK_S, left))
            body = [self._mode, wait_ms, *self._arguments, do.PARENTS | do.CONVERT]
            reply = await self._ask(do.LOCK, body, lane, limit_s)
            if reply.code in (codes.SUCCESS, codes.LOCK_BY_SELF):
                if self._granted(reply, lane, sent):
                    return True
                if kernel.now >= last_try:
                    return False
                await kernel.sleep(RETRY_S)
            elif reply.code != codes.LOCK_BY_OTHER:
                error = refusal(reply, self.path)
                if not is_outage(reply) or kernel.now >= deadline:
                    raise error
                if not warned:
                    log.warning("still waiting for the lock %s", error)
                    warned = True
                await kernel.sleep(min(1.0, deadline - kernel.now))
            elif reply.body is None:
                return False
            else:
                await self._turn(self.path + b"." + to_value(reply.body[1]), deadline)
                if kernel.now >= deadline:
                    return False

    async def _turn(self, contender: bytes, deadline: float) -> None:
        """Wait until our place in the queue holds the lock, or is gone; or it is time to ask again."""
        kernel = self._engine.kernel
        until = min(deadline, kernel.now + LOOK_S)
        watch = Watch(self._engine, contender, depth=0, initial=True)
        try:
            there = False
            while kernel.now < until:
                changes = await watch.take(until - kernel.now)
                if not changes:  # The time is over, or the store has been closed.
                    return
                for change in changes:
                    there = there or change.kind == "put"
                    if change.kind == "remove" or not there:
                        return
                    if change.value and msgpack.unpackb(change.value)[0] == 1:
                        return
        except DongtingError:  # who may lock and not read asks for the lock again
            await kernel.sleep(min(1.0, max(0.0, deadline - kernel.now)))
        finally:
            watch.close()

    def _granted(self, reply: Reply, lane: int, sent: float) -> bool:
        """Begin to hold the lock. False: the answer took longer than the lease, so the lock may have passed on."""
        kernel = self._engine.kernel
        self._lease = reply.body[2] / 1000
        if kernel.now >= sent + self._lease * 0.99:
            return False
        if self.lost.known:
            self.lost = Promise(kernel)
        self.until, self._expired = sent + self._lease * 0.99, 0
        self.token = reply.body[0]
        self._renewing = kernel.background(self._hold(lane, sent))
        return True

    async def _hold(self, lane: int, sent: float) -> None:
        """Runs while the lock is held. `_give_up` cancels it."""
        why = await self._renew(lane, sent)
        self._renewing = None
        self._give_up()
        self.lost.resolve(why)

    async def _renew(self, lane: int, sent: float) -> str:
        """Keep the lease from running out. Returns why the lock was lost."""
        kernel = self._engine.kernel
        assert self._owner
        while not await kernel.wait(self._owner.ended, min(sent + self._lease / 3, self.until)):
            if not self.remaining(kernel.now):
                return RAN_OUT
            sent = kernel.now
            reply = await self._ask(do.LOCK_RENEW, [self.token], lane, self.until - sent)
            if not self.remaining(kernel.now):
                return RAN_OUT
            if reply.code == codes.SUCCESS:
                self.until = sent + self._lease * 0.99
            elif reply.code in GONE:
                return str(error_of(reply.code))
        return "the session has ended"

    def _give_up(self) -> Promise[None]:
        """Stop holding the lock. The promise is resolved when nothing of it is left at the cluster."""
        token, self.token = self.token, 0
        if self._renewing:
            self._renewing.cancel()
            self._renewing = None
        return self._leave(token, self._lane)

    def abandon(self, token: int) -> None:
        """Release the grant with this token, if it is still held, for a caller that was cancelled."""
        if token and token == self.token:
            self._give_up()

    async def release(self, timeout: float = ASK_S) -> None:
        """Give it up, and wait for the cluster until the timeout or the end of the lease. Fenced: it was lost before."""
        kernel = self._engine.kernel
        if self.token and not self.remaining(kernel.now):
            self._give_up()
            self.lost.resolve(RAN_OUT)
        if not self.token:
            why = f": {self.lost.result()}" if self.lost.known else ""
            raise Fenced(f"{to_text(self.path)}: the lock is not held{why}")
        if not await kernel.wait(self._give_up(), min(kernel.now + timeout, self.until)):
            log.warning(
                "the cluster has not confirmed the release of the lock %s; "
                "the lock will be released when its lease expires, at the latest",
                to_text(self.path),
            )

    async def wait_lost(self, timeout: Duration) -> Optional[str]:
        """Wait until it is lost, and say why. None: it was not, in time."""
        kernel, lost = self._engine.kernel, self.lost
        is_lost = await kernel.wait(lost, kernel.now + to_seconds("timeout", timeout))
        return lost.result() if is_lost else None

    def guard(self) -> Tuple[bytes, int]:
        """For Options.guards: what is written with it is refused once the lock has passed on."""
        if not self.token:
            raise Fenced(f"{to_text(self.path)}: the lock is not held")
        return self.path, self.token

    def _leave(self, token: int, lane: int) -> Promise[None]:
        """Make sure, in the background, that nothing of it is left at the cluster."""
        self._lane = -1
        return self._engine.kernel.background(self._unlock(token, lane))

    async def _unlock(self, token: int, lane: int) -> None:
        while not self._engine.closed and self._engine.has_session(lane):
            reply = await self._ask(do.UNLOCK, [token], lane, ASK_S)
            if reply.code == codes.FENCED and token == 0:  # granted meanwhile, or not there
                body = [self._mode, 0, *self._arguments, do.CONVERT]
                reply = await self._ask(do.LOCK, body, lane, ASK_S)
                if reply.code in (codes.SUCCESS, codes.LOCK_BY_SELF):
                    token = reply.body[0]
                    continue
            if (reply.code < 64 and not is_outage(reply)) or reply.code == codes.DENIED:
                break
            await self._engine.kernel.sleep(1.0)
        self._engine.give_lane(self.path, lane)
