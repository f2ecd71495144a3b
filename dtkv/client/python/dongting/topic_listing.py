"""The topics of a subtree, across mount points, and the timers and producers of a topic. Pure."""

from typing import Any, Dict, List

from . import operations as do
from .codes import NOT_FOUND, PARENT_NOT_DIR
from .engine import Engine, Options
from .listing import Position
from .operations import KEYS_ONLY, LIST, MOUNTS_ONLY, RECURSIVE, TOPIC_LIST, Request, to_topic
from .topics import ProducerInfo, Timer, Topic


def _page(operation: int, body: List[Any]) -> Request[Any]:
    """A page's items, and whether more follow. A key or a missing path has nothing below it."""
    return Request(
        operation,
        body,
        lambda reply: ([], None) if reply.code else reply.body[:2],
        places=body[:1],
        good=(0, NOT_FOUND, PARENT_NOT_DIR),
        reads=True,
    )


async def list_topics(engine: Engine, options: Options, top: bytes) -> List[Topic]:
    found: Dict[bytes, Topic] = {}
    paths = [top]
    while paths:
        path = paths.pop()
        after, more = None, True
        while more:
            items, more = await engine.do(_page(TOPIC_LIST, [path, None, after]), options)
            for after, topic, *_ in items:
                found[after] = to_topic(after, topic)
        after, more = None, True
        while more:
            body = [path, MOUNTS_ONLY | RECURSIVE | KEYS_ONLY, None, None, after]
            items, after = await engine.do(_page(LIST, body), options)
            paths += [Position(path).join(item[0]) for item in items]
            more = after is not None
        options = options._replace(min_index=0)  # an index of one group means nothing in another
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
