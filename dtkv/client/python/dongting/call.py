"""One request on its way: where it goes next, whether it may be sent again, and what is known of it. Pure.

    refused (the node says that it did nothing)   any request may be sent again
    lost (no answer, or "perhaps")                reads may, and writes under the same number of the same session

A write of which any attempt was lost is never reported as not done. One without a number, as those about sessions
themselves, is waited for as long as its time limit allows, and ends when it is lost.
"""

import random
from typing import TYPE_CHECKING, Any, Dict, Optional

from .codes import (
    BUSY,
    CLOSED,
    DENIED,
    DISK_FAILED,
    MOVED,
    NOT_LEADER,
    NOT_READY,
    OUTCOME_UNKNOWN,
    READ_ONLY,
    SESSION_SEQ_STALE,
    SESSION_UNKNOWN,
    SESSION_WINDOW_FULL,
    SPANS_GROUPS,
    STOPPING,
    SUCCESS,
    SUCCESS_OVERWRITE,
    TIMEOUT,
    TOO_STALE,
    UNKNOWN_GROUP,
)
from .errors import error_of, is_known
from .kernel import backoff, log
from .links import READY, Link
from .operations import (
    COMMAND,
    LOCK_RENEW,
    SESSION_KEEPALIVE,
    SESSION_OPEN,
    TAKE,
    TAKE_EXTEND,
    TAKE_READ,
    TOPIC_READ,
    Reply,
    Request,
    is_referral,
    to_text,
    to_value,
)
from .places import move_pause
from .reasons import REPLAYING
from .session import LARGE_BYTES, Session
from .silence import FIRST_S, LEADER_FACTOR, SILENCE_S, STEP_S

if TYPE_CHECKING:
    from .engine import Engine, Options

HOPS_AT_ONCE = 4  # from group to group; then a mount point is being changed
DOUBT_S = 1.0  # a remembered group that is unavailable for so long may have lost the subtree
PAUSE_S = (0.002, 0.25)  # before the next attempt
USUAL_S = 10.0  # the default timeout. Unless it was shortened,
REPLAY_S = 60.0  # a node gets so long to replay its log
STALE = 2  # read-mode
SESSIONS_HERE = 11  # an option of the protocol

# The cluster may recover from these. A call follows MOVED, so it ends with that code only if the groups name each
# other until its timeout, as the source and the target of a move do during the switch.
PASSING = (NOT_LEADER, NOT_READY, BUSY, TIMEOUT, STOPPING, DISK_FAILED, OUTCOME_UNKNOWN, MOVED)
SWITCHING = (
    "the subtree is switching groups; a move ends by itself, "
    "but if a mount or unmount was interrupted, run it again"
)
ARRIVING = "replies were still arriving over a slow link; give a longer timeout"
SUCCEEDED = (SUCCESS, SUCCESS_OVERWRITE)
RENEWALS = (LOCK_RENEW, TAKE_EXTEND)
# These are repeated until they succeed, so one that gave up would only fill its link with copies.
PAGES = (TOPIC_READ, TAKE_READ)
UNSERVED = (NOT_LEADER, NOT_READY, STOPPING, TIMEOUT, OUTCOME_UNKNOWN, UNKNOWN_GROUP)
# Like the codes from 64 on, these say nothing about an earlier attempt.
OF_SESSION = (SESSION_UNKNOWN, SESSION_SEQ_STALE, SESSION_WINDOW_FULL)


def is_outage(reply: Reply) -> bool:
    """May the cluster recover from this outcome? A call ends with a referral if the group's hosts are down."""
    return reply.code in PASSING or is_referral(reply)


class Call:
    def __init__(
        self, engine: "Engine", request: Request[Any], options: "Options", group: int, lane: int
    ) -> None:
        self.engine = engine
        self.request = request
        self.options = options
        self.began = engine.kernel.now
        self.deadline = self.began + options.timeout
        self.home = group  # where it begins, and begins anew
        self.group = group if request.attaches else engine.places.lowest(request.places) or group
        self.lane = lane  # which session of the group
        self.link: Optional[Link] = None
        self.session: Optional[Session] = None
        self.number = 0  # of a write, in its session
        self.perhaps = False  # an attempt may have been carried out
        self.full = False  # the last answer was SESSION_WINDOW_FULL
        self.in_flight = False  # an attempt is waiting for its answer
        self.fields: Optional[Dict[int, Any]] = None  # protocol options, instead of a read's own
        self.refusal = ""  # the message of the last reply that led to a retry
        self.failures = 0
        self.patience = SILENCE_S  # of the next attempt
        self.sent = 0.0  # the last attempt
        self.twin: Optional[Link] = None  # a renewal or take has left its connection for this one
        self.renews = request.operation in RENEWALS or request.operation == SESSION_KEEPALIVE
        self.needs_leader = not request.reads or self.renews or request.operation == SESSION_OPEN
        self.strangers = 0  # nodes that do not know the group
        self.hops = 0
        self.freezes = 0  # how often the store of the present group has answered BUSY
        self.led = False  # here by a mount point
        self.overdue = False  # it has continued beyond its timeout

    @property
    def doubt_at(self) -> float:
        return self.began + min(DOUBT_S, self.options.timeout / 2)

    async def run(self) -> Reply:
        """The outcome. A reply of code 77 says that it is not known."""
        engine = self.engine
        if engine.closed:  # a write must not open a session that nobody would close
            return Reply.own(CLOSED)
        try:
            while True:
                reply = await self._attempt()
                if reply and reply.code in SUCCEEDED:
                    return reply
                refusal = self.session.refusal if self.session else None
                if refusal:  # this call may have more time than the attempt to open a session had
                    reply, self.session = refusal, None
                    pause = self._pause() if is_outage(refusal) else None
                    if pause is None and refusal.code == UNKNOWN_GROUP:
                        self.strangers = engine.links.count()  # the session has asked them all
                        pause = self._sent_on(refusal)
                else:
                    pause = self._judge(reply)
                if self._is_remembered() and (reply is None or reply.code in UNSERVED):
                    pause = self._doubt(pause)
                if pause is None or engine.kernel.now + pause >= self.deadline or engine.closed:
                    if not self._prolong(reply):
                        return self._outcome(reply)
                    pause = PAUSE_S[1]
                if pause:
                    await engine.nap(pause)
                    if engine.closed:
                        return self._outcome(None)
        finally:
            if self.request.owns and self.session:
                self.session.owns_in.update(
                    path.rpartition(b".")[0] for path in self.request.places
                )
            self._settle()

    def _is_remembered(self) -> bool:
        """Has only a cached mount point led it to its group?"""
        return self.group != self.home and not self.led

    def _doubt(self, pause: Optional[float]) -> Optional[float]:
        """The subtree may have left a group that is unavailable. Only a call that has done nothing there starts again."""
        now = self.engine.kernel.now
        if now < self.doubt_at and pause is not None and now + pause < self.deadline:
            return pause
        self.engine.places.forget(self.group)
        if self.perhaps or pause is None or now >= self.deadline:
            return pause
        return self._hop(self.home)

    def _prolong(self, reply: Optional[Reply]) -> bool:
        """Restart the timeout if the call is to outlast an outage. It keeps its number, so it learns what it has done."""
        if not (self.options.persists and self.options.persists()):
            return False
        if reply and not is_outage(reply) and reply.code not in (SESSION_WINDOW_FULL, READ_ONLY):
            if reply.code != SESSION_UNKNOWN or self.perhaps:
                return False
        if not self.overdue:
            outcome = self._outcome(reply)
            error = error_of(outcome.code, outcome.message)
            log.warning("still trying to settle or extend a job: %r", error)
        self.overdue = True
        self.deadline = self.engine.kernel.now + max(self.options.timeout, SILENCE_S)
        return True

    def _settle(self) -> None:
        """Nobody will send it again under its number."""
        if self.number and self.session and not self.session.ended.known:
            self.session.settle(self.number)
            if (self.in_flight or self.perhaps) and self.request.operation != COMMAND:
                self.session.note_kept(LARGE_BYTES)  # a reply that was missed may be large
        self.number = 0

    async def _attempt(self) -> Optional[Reply]:
        """Send it once. None: lost."""
        engine = self.engine
        options: Optional[Dict[int, Any]] = None
        if self.request.reads:
            options = self.fields or self._read_options()
        elif self.request.operation in RENEWALS and self._overtakes():
            self.session = engine.session(self.group, self.lane)
            options = {2: self.session.id}
        elif self.request.numbered:
            if not self.number:
                self.session = engine.session(self.group, self.lane)
                self.number = self.session.try_begin() or await self._wait_for_number(self.session)
            number = self.number
            assert self.session
            if number == 0:
                if self.session.is_open():
                    why = "too many writes are in flight"
                else:
                    why = "cannot open a session: the request timed out"
                    if self._is_remembered() and self.doubt_at <= engine.kernel.now < self.deadline:
                        return Reply.own(NOT_READY, why)
                # If there is time left, the session has ended, and the next one is asked.
                return Reply.own(TIMEOUT if engine.kernel.now >= self.deadline else BUSY, why)
            pacer, full, self.full = self.session.pacer, self.full, False
            if pacer and not pacer.admits(number, full):
                if not await pacer.hold(number, self.deadline):
                    self.deadline = engine.kernel.now  # no further attempt
                    return self.session.limit()
                if engine.closed:
                    return Reply.own(CLOSED)
            if self.session.ended.known:  # without a session it would happen each time it arrives
                return Reply.own(SESSION_UNKNOWN)
            self.session.owns_keys |= self.request.owns
            options = {1: number, 2: self.session.id, 3: self.session.ack}
            if self.request.attaches:
                options[SESSIONS_HERE] = True
        links = engine.links
        twin, self.twin = self.twin, None
        link = twin if twin and twin.state == READY else links.leader(self.group)
        link = self.link = link or await links.choose(self.group, self.deadline)
        if link is None:
            refused, text = engine.links.trouble()
            if engine.closed:
                return Reply.own(CLOSED, text)
            return Reply.own(DENIED if refused else TIMEOUT, text, engine.links.reason(self.group))
        left = self.deadline - engine.kernel.now
        self.sent = engine.kernel.now
        first = FIRST_S + self.options.wait
        if self.renews:
            first = STEP_S if link.silence.load_s() else 2 * STEP_S
        self.in_flight = True
        reply = await engine.links.ask(
            link,
            self.request.operation,
            self.request.body,
            self.group,
            left,
            options,
            first if self.request.numbered and first < left else left,
            self.lane,
            self._more_s if self.request.numbered else None,
            not self.request.reads,
        )
        self.in_flight = False
        if reply and reply.at and reply.code < 64 and not self.renews:
            link.silence.progress[self.group, self.needs_leader] = self.sent, engine.kernel.now
        if reply is None:
            if not self.twin:
                engine.links.leave(self.group, link)
            if not self.request.numbered:
                return Reply.own(OUTCOME_UNKNOWN, "no answer from the node")
        elif self.session and reply.code in (BUSY, SESSION_WINDOW_FULL):
            self.session.note_limit(reply)
        elif self.session and reply.body and self.request.operation != COMMAND:
            self.session.note_kept(engine.links.size_of(reply.body))
        return reply

    def _more_s(self) -> float:
        """The reply is late. How much longer to wait before the next check; 0: the attempt counts as lost."""
        assert self.link
        now, silence = self.engine.kernel.now, self.link.silence
        if now >= self.deadline and self.request.operation in PAGES:
            return STEP_S if silence.is_arriving(self.sent, self.deadline) else 0.0
        last_sent, last_done = silence.progress.get((self.group, self.needs_leader), (0.0, 0.0))
        is_overtaken = last_sent > self.sent
        since = max(
            self.sent + self.options.wait, 0.0 if is_overtaken or self.renews else last_done
        )
        if now < since + FIRST_S - STEP_S / 2 and not self.renews:
            return min(since + FIRST_S, self.deadline) - now
        is_backed_up = silence.is_backed_up()
        # The lease of a take's jobs cannot be extended before the reply has brought its token.
        is_urgent = self.renews or self.request.operation == TAKE
        if is_backed_up and is_urgent and now >= silence.pinged + STEP_S:
            twin = self.engine.links.twin(self.link)
            if twin and twin.silence.pinged > now - STEP_S:
                self.twin = twin
                return 0.0
        backs_off = silence.is_clear() or not self.needs_leader
        patience = self.patience if backs_off else SILENCE_S
        if backs_off and self.needs_leader and not is_overtaken:
            patience = LEADER_FACTOR * patience + silence.load_s()
        if now >= since + patience and not is_backed_up:
            if backs_off:
                self.patience *= 4 if self.needs_leader else 2
        elif not (self.needs_leader and silence.is_deposed(self.group, since)):
            return min(STEP_S, self.deadline - now)
        if self.link.heard <= since + STEP_S:
            self.engine.kernel.background(silence.probe())
        return 0.0

    async def _wait_for_number(self, session: Session) -> int:
        is_doubtful = self._is_remembered() and not session.is_open()
        return await session.begin(self.doubt_at if is_doubtful else self.deadline)

    def _overtakes(self) -> bool:
        """A renewal may happen twice, so it goes without a number rather than wait behind other writes."""
        return not self.number and self.engine.session(self.group, self.lane).is_congested()

    def _read_options(self) -> Optional[Dict[int, Any]]:
        options: Dict[int, Any] = {}
        if self.options.min_index:
            options[4] = self.options.min_index
        if self.options.stale is not None:
            options[5] = STALE
            if self.options.stale < 1e9:
                options[8] = max(1, round(self.options.stale * 1000))
        return options or None

    def _pause(self, at_once: int = 0) -> float:
        """Before the next attempt: longer each time, but for the first ones that may be made at once."""
        self.failures += 1
        if self.failures <= at_once:
            return 0.0
        return backoff(PAUSE_S, self.failures) * random.uniform(0.5, 1.0)

    def _judge(self, reply: Optional[Reply]) -> Optional[float]:
        """How long to wait before it is sent again; None: this is the end of it."""
        if reply is None:
            self.perhaps = not self.request.reads
            return self._pause(at_once=1)
        links, code = self.engine.links, reply.code
        if code == NOT_LEADER or is_referral(reply):
            return self._redirected(reply)
        if code in (MOVED, SPANS_GROUPS, UNKNOWN_GROUP):
            return self._sent_on(reply)
        if code == BUSY and reply.at and not self.request.reads:
            # The store has frozen a subtree for the end of a move. That is not overload.
            self.failures, self.freezes = 0, self.freezes + 1
            return move_pause(self.freezes - 1)
        if code == BUSY and reply.reason == REPLAYING and self.options.timeout >= USUAL_S:
            self.deadline = max(self.deadline, self.began + REPLAY_S)
        if code == SESSION_UNKNOWN and self.session:
            self.session.end()
            self.number = 0
            return None if self.perhaps else self._pause()
        if code == SESSION_WINDOW_FULL and self.number and self.session:
            if self.engine.kernel.now >= self.deadline:
                return None
            self.full = True
            return 0.0 if self.session.refused(self.number) else self._pause()
        if code in (OUTCOME_UNKNOWN, DISK_FAILED):
            self.perhaps = not self.request.reads
        elif code not in (NOT_READY, STOPPING, TOO_STALE, BUSY):
            return None
        self.refusal = reply.message
        if code in (NOT_READY, STOPPING, TOO_STALE, DISK_FAILED) and self.link:
            links.leave(self.group, self.link)
        return None if self.perhaps and not self.request.numbered else self._pause()

    def _redirected(self, reply: Reply) -> float:
        links, leader = self.engine.links, to_text(reply.extras.get(4) or "")
        assert self.link
        node = reply.extras.get(2) or 0
        leader = leader and links.address_of(node, leader)
        if leader and leader != self.link.address:
            links.prefer(self.group, leader)
            pause = self._pause(at_once=3)  # two nodes that name each other cause no tight loop
        else:
            links.leave(self.group, self.link)
            pause = 0.01 + self._pause()
        if leader:
            links.redirect(self.group, node, leader, reply.code == NOT_LEADER)
        return pause

    def _sent_on(self, reply: Reply) -> Optional[float]:
        """What is asked for lives elsewhere: go there, or back to the beginning."""
        engine, asked = self.engine, self.group
        if reply.code >= 64 and self.perhaps:
            return None  # a group that is gone cannot say whether it did what was asked for before
        if reply.code == MOVED:
            first, group, others = [*reply.body, None][:3]
            for mount in [first, *others] if isinstance(others, list) else [first]:
                engine.places.learn(to_value(mount), group)
            self.led = bool(group)
            self.refusal = SWITCHING if self.hops >= HOPS_AT_ONCE else ""
            target = group or self.home
        elif reply.code == UNKNOWN_GROUP and self.strangers + 1 < engine.links.count():
            self.strangers += 1
            assert self.link
            engine.links.leave(asked, self.link)
            return 0.0
        elif asked == self.home or (reply.code == SPANS_GROUPS and self.led):
            return None
        else:
            engine.places.forget(asked)
            self.led = False
            target = self.home
        return self._hop(target)

    def _hop(self, group: int) -> float:
        """Start again in another group. Returns the pause before that."""
        self.group = group
        self._settle()
        self.perhaps = False
        self.session = None
        self.strangers = self.failures = self.freezes = 0
        self.hops += 1
        return 0.0 if self.hops <= HOPS_AT_ONCE else move_pause(self.hops - HOPS_AT_ONCE - 1)

    def _outcome(self, reply: Optional[Reply]) -> Reply:
        if reply is None:
            late = "no answer within the time limit"
            if self.refusal:  # the deadline may have cut off a retry just after it was sent
                late += f"; the last reply was: {self.refusal}"
            reply = Reply.own(CLOSED if self.engine.closed else TIMEOUT, late)
            if self.link and self.link.state == READY and self.link.silence.is_receiving():
                reply = reply.saying(ARRIVING)
        code = reply.code
        if code == MOVED:
            reply = reply.saying(SWITCHING)
        if code in (NOT_LEADER, TIMEOUT) or is_referral(reply):
            if cause := self.engine.links.unreachable_leader(self.group):
                reply = reply.saying(cause)
            reply = reply.because(self.engine.links.reason(self.group))
        unsure = not self.request.reads and not is_known(code) and code >= 64
        if unsure or (self.perhaps and (code >= 64 or code in OF_SESSION)):
            why = reply.message or str(error_of(code))
            return Reply.own(OUTCOME_UNKNOWN, f"{error_of(OUTCOME_UNKNOWN)} ({why})", reply.reason)
        return reply
