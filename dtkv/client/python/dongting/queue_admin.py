"""Creates, inspects and changes work queues. Pure. None of this can be part of a transaction."""

from typing import Any, List, Literal, Optional, Union, get_args

from . import operations as do
from .arguments import Duration, to_flag, to_number, to_queue_ms
from .codes import NOT_FOUND, SUCCESS, WRONG_CONSUMER
from .engine import Engine, Options
from .errors import Corrupt, NotFound, Trimmed, error_of
from .names import Path
from .operations import Text, consumer_path, raw, to_text
from .queues import CAUSES, JobInfo, JobState, Queue
from .reader import Start, to_start
from .topics import Message

STATES = get_args(JobState)
OLDEST_WAITING = 2**53 - 1  # in the place of an offset

Which = Union[int, Literal["all"]]


def _settings(
    lease: Optional[Duration],
    max_attempts: Optional[int],
    backoff: Optional[Duration],
    max_backoff: Optional[Duration],
    max_open: Optional[int],
    paused: Optional[bool],
    order_by_key: Optional[bool],
) -> List[Optional[int]]:
    return [
        to_queue_ms("lease", lease, do.LEASE_S_MIN),
        None if max_attempts is None else to_number("max_attempts", max_attempts),
        to_queue_ms("backoff", backoff),
        to_queue_ms("max_backoff", max_backoff),
        None if max_open is None else to_number("max_open", max_open, 1),
        None if paused is None else int(to_flag("paused", paused)),
        None if order_by_key is None else int(to_flag("order_by_key", order_by_key)),
    ]


def _flow(
    fair: Optional[bool],
    jitter_percent: Optional[int],
    rate: Optional[int],
    rate_period: Optional[Duration],
    rate_per_key: Optional[int],
    rate_per_key_period: Optional[Duration],
) -> List[Optional[int]]:
    """These settings are sent only if one is given."""
    settings = [
        None if fair is None else int(to_flag("fair", fair)),
        None if jitter_percent is None else to_number("jitter_percent", jitter_percent),
        None if rate is None else to_number("rate", rate),
        to_queue_ms("rate_period", rate_period, 1),
        None if rate_per_key is None else to_number("rate_per_key", rate_per_key),
        to_queue_ms("rate_per_key_period", rate_per_key_period, 1),
    ]
    return settings if any(setting is not None for setting in settings) else []


async def _offset_of(engine: Engine, options: Options, path: Path, start: Start) -> int:
    kind, number = to_start(start)
    if kind == do.START_OFFSET:
        return number
    request = raw(do.TOPIC_READ, [do.to_path(path), kind, number, 1], reads=True)
    return int((await engine.do(request, options._replace(stale=None))).body[3])


async def queue_add(
    engine: Engine,
    options: Options,
    path: Path,
    consumer: Text,
    *,
    start: Start = "first",
    lease: Optional[Duration] = None,
    max_attempts: Optional[int] = None,
    backoff: Optional[Duration] = None,
    max_backoff: Optional[Duration] = None,
    max_open: Optional[int] = None,
    paused: Optional[bool] = None,
    order_by_key: Optional[bool] = None,
    fair: Optional[bool] = None,
    jitter_percent: Optional[int] = None,
    rate: Optional[int] = None,
    rate_period: Optional[Duration] = None,
    rate_per_key: Optional[int] = None,
    rate_per_key_period: Optional[Duration] = None,
    exist_ok: bool = False,
    declare: bool = False,
) -> bool:
    """Create a work queue on a topic, and return whether it is new. Times are in seconds.

    start: "first", "last", "end", an offset, or a datetime.
    lease: how long a silent worker keeps its jobs; 30 by default.
    max_attempts: after so many, a job becomes a dead letter; 5 by default, and 0 for no limit.
    backoff: the delay after the first failure; 1 by default. It doubles up to `max_backoff`, an hour by default.
    max_open: no new job starts while so many are held or wait for a retry; 10000 by default.
    paused: hand out no jobs.
    order_by_key: start a job only when all earlier jobs with the same key are finished.
    fair: let the keys take turns.
    jitter_percent: shorten each backoff by a random amount of up to so many percent; 0 by default.
    rate: the most jobs that start in `rate_period`, which is 1 unless you give it too. 0 for no limit.
    rate_per_key: the same for each key, in `rate_per_key_period`.
    exist_ok: if the queue exists, leave it unchanged and return False instead of raising IsTopic.
        Raises ClientReqError if you ask for `order_by_key` and that queue is unordered.
    declare: as `exist_ok`, but raise ValueExists if the queue differs in a setting that you give.
    """
    key, mode = consumer_path(path, consumer), do.adding(exist_ok)
    mode = do.DECLARE if to_flag("declare", declare) else mode
    settings = _settings(lease, max_attempts, backoff, max_backoff, max_open, paused, order_by_key)
    settings += _flow(fair, jitter_percent, rate, rate_period, rate_per_key, rate_per_key_period)
    offset = None if start == "first" else await _offset_of(engine, options, path, start)
    reply = await engine.do(raw(do.QUEUE_SET, [key, mode, settings, offset]), options)
    return reply.code == SUCCESS


async def queue_set(
    engine: Engine,
    options: Options,
    path: Path,
    consumer: Text,
    *,
    lease: Optional[Duration] = None,
    max_attempts: Optional[int] = None,
    backoff: Optional[Duration] = None,
    max_backoff: Optional[Duration] = None,
    max_open: Optional[int] = None,
    paused: Optional[bool] = None,
    order_by_key: Optional[bool] = None,
    fair: Optional[bool] = None,
    jitter_percent: Optional[int] = None,
    rate: Optional[int] = None,
    rate_period: Optional[Duration] = None,
    rate_per_key: Optional[int] = None,
    rate_per_key_period: Optional[Duration] = None,
) -> None:
    """Change the given settings of a queue; see `queue_add`."""
    key = consumer_path(path, consumer)
    settings = _settings(lease, max_attempts, backoff, max_backoff, max_open, paused, order_by_key)
    settings += _flow(fair, jitter_percent, rate, rate_period, rate_per_key, rate_per_key_period)
    await engine.do(raw(do.QUEUE_SET, [key, do.CHANGE, settings]), options)


async def queue_seek(
    engine: Engine, options: Options, path: Path, consumer: Text, start: Start
) -> int:
    """Move a queue, and return its new offset. It forgets all unfinished jobs, and the dead letters from there on."""
    key, offset = consumer_path(path, consumer), await _offset_of(engine, options, path, start)
    await engine.do(raw(do.QUEUE_SET, [key, do.CHANGE, [], offset]), options)
    return offset


async def queue_get(engine: Engine, options: Options, path: Path, consumer: Text) -> Queue:
    """Return the counters, settings and oldest age of a queue. Raises NotFound if it does not exist."""
    key = consumer_path(path, consumer)
    found = (await engine.do(do.topic_get(path), options)).consumers.get(to_text(consumer))
    if not found or not found.queue:
        raise error_of(WRONG_CONSUMER if found else NOT_FOUND, "", to_text(key))
    if not found.queue.unfinished:
        found.queue.oldest_age = 0.0
        return found.queue
    try:
        request = raw(do.TAKE_READ, [key, 0, OLDEST_WAITING], reads=True)
        now_ms, _, messages = (await engine.do(request, options)).body[2:5]
    except (NotFound, Corrupt):  # The queue is gone, or the message is damaged.
        return found.queue
    found.queue.oldest_age = max(0, now_ms - messages[0][0]) / 1000 if messages else 0.0
    return found.queue


async def queue_remove(
    engine: Engine, options: Options, path: Path, consumer: Text, *, queue_id: int = 0
) -> None:
    """Remove a queue with its jobs and dead letters. Raises NotFound if it does not exist, or has another id."""
    body = [consumer_path(path, consumer), to_number("queue_id", queue_id)]
    await engine.do(raw(do.QUEUE_REMOVE, body), options)


def _to_info(job: List[Any]) -> JobInfo:
    cause, reason = CAUSES.get(job[7], "unknown"), None if job[8] is None else to_text(job[8])
    return JobInfo._make([job[0], STATES[job[1]], *job[2:7], cause, reason])


async def job_list(
    engine: Engine,
    options: Options,
    path: Path,
    consumer: Text,
    *,
    state: Optional[JobState] = None,
) -> List[JobInfo]:
    """Return the jobs of a queue by offset: all, or those that are "held", "delayed", "ready" or "dead"."""
    if state not in (None, *STATES):
        raise ValueError(f"state must be one of {', '.join(STATES)}, not {state!r}")
    key, states = consumer_path(path, consumer), 1 << STATES.index(state) if state else 0
    found: List[JobInfo] = []
    more = True
    while more:
        body = [key, states, found[-1].offset + 1 if found else 0]
        jobs, more = (await engine.do(raw(do.JOB_LIST, body, reads=True), options)).body[:2]
        found += map(_to_info, jobs)
    return found


async def job_read(
    engine: Engine, options: Options, path: Path, consumer: Text, offset: int
) -> Message:
    """Return the message of a job or a dead letter, without taking it. Raises NotFound if there is none."""
    body = [consumer_path(path, consumer), 0, to_number("offset", offset)]
    reply = await engine.do(raw(do.TAKE_READ, body, reads=True), options)
    return do.to_message(offset, reply.body[4][0])


async def job_cancel(
    engine: Engine, options: Options, path: Path, consumer: Text, offset: int
) -> bool:
    """Remove the job at an offset, in any state. Return False if it is finished or does not exist."""
    body = [consumer_path(path, consumer), to_number("offset", offset)]
    count = (await engine.do(raw(do.JOB_CANCEL, body), options)).body
    if count is None:  # The node needs the message's key.
        read = raw(do.TOPIC_READ, [do.to_path(path), do.START_OFFSET, offset, 1], reads=True)
        try:
            page = (await engine.do(read, options._replace(stale=None))).body
        except Trimmed:
            return False
        key = do.to_message(offset, page[4][0]).key
        request = raw(do.JOB_CANCEL, [*body, False if key is None else key])
        count = (await engine.do(request, options)).body
    return bool(count)


def _dead_settle(path: Path, consumer: Text, action: int, offset: Which) -> do.Request[do.Reply]:
    which = [] if offset == "all" else [to_number("offset", offset), 1]
    return raw(do.DEAD_SETTLE, [consumer_path(path, consumer), action, *which])


async def redrive(
    engine: Engine, options: Options, path: Path, consumer: Text, offset: Which
) -> int:
    """Retry the dead letter at an offset, or "all" of them, and return their number."""
    return int((await engine.do(_dead_settle(path, consumer, do.REDRIVE, offset), options)).body)


async def discard(
    engine: Engine, options: Options, path: Path, consumer: Text, offset: Which
) -> int:
    """Delete the dead letter at an offset, or "all" of them, and return their number."""
    return int((await engine.do(_dead_settle(path, consumer, do.DISCARD, offset), options)).body)
