"""The topics of a subtree, across mount points, and the timers and producers of a topic. Pure."""

from typing import Any, Dict, List

from . import operations as do
from .engine import Engine, Options
from .listing import mounts_below, page_below
from .operations import TOPIC_LIST, to_topic
from .topics import ProducerInfo, Timer, Topic


async def list_topics(engine: Engine, options: Options, top: bytes) -> List[Topic]:
    found: Dict[bytes, Topic] = {}
    paths = [top]
    while paths:
        path = paths.pop()
        after, more = None, True
        while more:
            items, more, _ = await engine.do(page_below(TOPIC_LIST, [path, None, after]), options)
            for after, topic, *_ in items:
                found[after] = to_topic(after, topic)
        paths += await mounts_below(engine, options, path)
        options = options.elsewhere()
    return [found[path] for path in sorted(found)]


async def _by_name(engine: Engine, options: Options, operation: int, path: do.Path) -> List[Any]:
    found: List[Any] = []
    more = True
    while more:
        body = [do.to_path(path), None, found[-1][0] if found else None]
        items, more = (await engine.do(do.raw(operation, body, reads=True), options)).body[:2]
        found += items
    return found


async def timer_list(engine: Engine, options: Options, path: do.Path) -> List[Timer]:
    """Return the timers of a topic without their messages, sorted by name."""
    return [*map(do.to_timer, await _by_name(engine, options, do.TIMER_LIST, path))]


async def producer_list(engine: Engine, options: Options, path: do.Path) -> List[ProducerInfo]:
    """Return the named producers of a topic, sorted by name."""
    return [*map(do.to_producer, await _by_name(engine, options, do.PRODUCER_LIST, path))]
