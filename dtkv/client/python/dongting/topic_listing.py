"""The topics of a subtree, across mount points. Pure."""

from typing import Any, Dict, List

from .codes import NOT_FOUND, PARENT_NOT_DIR
from .engine import Engine, Options
from .listing import Position
from .operations import KEYS_ONLY, LIST, MOUNTS_ONLY, RECURSIVE, TOPIC_LIST, Request, to_topic
from .topics import Topic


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
