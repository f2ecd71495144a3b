"""A count that includes the mounted subtrees. Pure."""

from typing import Optional

from . import operations as do
from .arguments import Moment, to_flag
from .codes import BUSY, NOT_FOUND, PARENT_NOT_DIR
from .engine import Engine, Options
from .errors import error_of
from .listing import Listing, across_groups, mounts_below
from .names import Path
from .operations import LIST, Range, Request

ATTEMPTS = 5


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
            for mount in mounts:
                total += await _count_tree(engine, options.elsewhere(), mount, True)
            return int(total)
    raise error_of(BUSY, "the mount points below the path keep changing")


async def _count_listed(listing: Listing) -> int:
    total = 0
    while await listing.fill():
        total += len(listing.nodes)
        listing.nodes.clear()
    return total


async def count(
    engine: Engine,
    options: Options,
    path: Path = "",
    *,
    recursive: bool = False,
    within: Optional[Range] = None,
    at: Optional[Moment] = None,
    types: bool = True,
) -> int:
    """Return the number of keys and directories in a directory.

    recursive: count the whole subtree, also behind mount points.
    within, at: as for `list`.
    types: if False, leave out the `%types` keys. The names are then listed page by page.
    """
    request = do.count(path, recursive=recursive, within=within, at=at)  # checks the arguments
    if not to_flag("types", types):
        return await _count_listed(
            Listing(
                engine,
                options,
                path,
                recursive=recursive,
                values=False,
                within=within,
                at=at,
                types=False,
            )
        )
    if recursive:
        total = await engine.do(across_groups(request), options)
        if total is None:
            total = await _count_tree(engine, options, do.to_path(path), False)
        return total
    return await engine.do(request, options)
