"""The mount points below a path, and a count that includes their subtrees. Pure."""

from typing import Any, List, Optional

from . import operations as do
from .codes import BUSY, NOT_FOUND, PARENT_NOT_DIR
from .engine import Engine, Options
from .errors import error_of
from .listing import Position
from .names import Path
from .operations import KEYS_ONLY, LIST, MOUNTS_ONLY, RECURSIVE, Range, Request

ATTEMPTS = 5


def page_below(operation: int, body: List[Any]) -> Request[Any]:
    """A page's items, and whether more follow. A key or a missing path has nothing below it."""
    return Request(
        operation,
        body,
        lambda reply: ([], None) if reply.code else reply.body[:2],
        places=body[:1],
        good=(0, NOT_FOUND, PARENT_NOT_DIR),
        reads=True,
    )


async def mounts_below(engine: Engine, options: Options, path: bytes) -> List[bytes]:
    """The mount points that the group of a path has below it."""
    found: List[bytes] = []
    after = None
    while True:
        body = [path, MOUNTS_ONLY | RECURSIVE | KEYS_ONLY, None, None, after]
        items, after = await engine.do(page_below(LIST, body), options)
        found += [Position(path).join(item[0]) for item in items]
        if after is None:
            return found


async def _count_tree(engine: Engine, options: Options, path: bytes, is_mounted: bool) -> int:
    """The node says how many mounted subtrees its count lacks. If there are more or fewer, one has just moved."""
    request = Request(
        LIST,
        do.count(path, recursive=True).body,
        lambda reply: [0] if reply.code else reply.body[2:4],
        places=[path],
        good=(0, NOT_FOUND, PARENT_NOT_DIR) if is_mounted else (0,),
        reads=True,
    )
    for _ in range(ATTEMPTS):
        total, *uncounted = await engine.do(request, options)
        mounts = await mounts_below(engine, options, path) if uncounted else []
        if len(mounts) == sum(uncounted):
            for mount in mounts:  # An index of one group means nothing in another.
                total += await _count_tree(engine, options.elsewhere(), mount, True)
            return int(total)
    raise error_of(BUSY, "the mount points below the path keep changing")


async def count(
    engine: Engine,
    options: Options,
    path: Path = "",
    *,
    recursive: bool = False,
    within: Optional[Range] = None,
    at: Optional[int] = None,
) -> int:
    """Return the number of keys and directories in a directory.

    recursive: count the whole subtree, also behind mount points.
    within, at: as for `list`.
    """
    request = do.count(path, recursive=recursive, within=within, at=at)  # checks the arguments
    if recursive:
        return await _count_tree(engine, options, do.to_path(path), False)
    return await engine.do(request, options)
