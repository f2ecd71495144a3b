"""A directory page by page, across mount points. Pure.

All pages show the moment of the first, which the node names. If it cannot join the groups' pages, each group is listed
by itself. A page fails if a subtree has changed groups since its moment.
"""

from collections import deque
from functools import partial
from typing import TYPE_CHECKING, Any, Deque, List, NamedTuple, Optional, Set, Tuple

from . import operations as do
from .arguments import Moment, to_flag, to_number
from .codes import CLIENT_REQ_ERROR, COMPACTED, DENIED, MOUNT_POINT, NOT_FOUND, PARENT_NOT_DIR
from .document import is_types_key
from .errors import DongtingError, error_of
from .kernel import log
from .names import Path
from .operations import Node, Page, Range, Reply, Request, T, to_path, to_value

if TYPE_CHECKING:
    from .engine import Engine, Options

DESCRIBE_S = 2.0  # a listing waits so long for a mounted group, and half as long after each failure
CHANGED = "the store has changed during the listing; list again"


class Position(NamedTuple):
    """Where the listing of one directory continues."""

    path: bytes
    after: Optional[bytes] = None
    moment: Optional[bytes] = None  # of the first page, unless the listing has a range
    first_at: int = 0  # the index of that page

    def join(self, name: bytes) -> bytes:
        return self.path + b"." + name if self.path else name


def page_below(operation: int, body: List[Any]) -> Request[Any]:
    """A page's items, whether more follow, and its index. A key or a missing path has nothing below it."""
    return Request(
        operation,
        body,
        lambda reply: (*(([], None) if reply.code else reply.body[:2]), reply.at),
        places=body[:1],
        good=(0, NOT_FOUND, PARENT_NOT_DIR),
        reads=True,
    )


def across_groups(request: Request[T], *moment: Any) -> Request[Optional[T]]:
    """A recursive list or count that includes the mounted subtrees, at one moment. None: the node cannot do that."""
    return Request(
        do.LIST,
        [*(request.body or ()), True, *moment],
        lambda reply: None if reply.code or len(reply.body) < 5 else request.read(reply),
        places=request.places,
        good=(0, CLIENT_REQ_ERROR, MOUNT_POINT),
        reads=True,
    )


async def mounts_below(engine: "Engine", options: "Options", path: bytes) -> List[bytes]:
    """The mount points that the group of a path has below it."""
    found: List[bytes] = []
    after = None
    while True:
        body = [path, do.MOUNTS_ONLY | do.RECURSIVE | do.KEYS_ONLY, None, None, after]
        items, after, _ = await engine.do(page_below(do.LIST, body), options)
        found += [Position(path).join(to_value(item[0])) for item in items]
        if after is None:
            return found


class Listing:
    """Iterate over a directory's children, sorted by name. Pages are fetched as they are needed.

    They all show the moment at which the first was read. If the node's history has lost that, Compacted is raised.

    recursive: include the whole subtree, also behind mount points. A directory comes before its children.
    values: if False, fetch only the names. `is_directory` and its like then raise ValueError.
    meta: also fetch the metadata. Without it, `version`, `ttl_ms` and their like raise ValueError.
    within: only the children in this range.
    reverse: start with the last child.
    at: list the children as they were at this index, or at this datetime, which needs a time zone.
    limit: return at most this many items.
    types: if False, leave out the `%types` keys.
    """

    def __init__(
        self,
        engine: "Engine",
        options: "Options",
        path: Path = "",
        *,
        recursive: bool = False,
        values: bool = True,
        meta: bool = False,
        within: Optional[Range] = None,
        reverse: bool = False,
        at: Optional[Moment] = None,
        limit: Optional[int] = None,
        types: bool = True,
    ) -> None:
        self._page = partial(
            do.page,
            recursive=recursive,
            values=values,
            meta=meta,
            within=within,
            reverse=reverse,
            at=at,
        )
        self._page(path)  # checks the arguments
        # The shells take nodes from here themselves, after their wait has ended. So a cancelled wait takes none.
        self.nodes: Deque[Node] = deque()
        self._engine = engine
        self._options = options
        self._at, self._is_ranged = at, within is not None or bool(reverse) or at is not None
        self._recursive, self._values, self._meta = recursive, values, meta
        self._types = to_flag("types", types)
        self._is_joined = recursive  # the node includes the mounted subtrees
        self._patience = 0.0 if at else DESCRIBE_S
        self._wanted = None if limit is None else to_number("limit", limit)  # still
        self._mounts: Set[bytes] = set()  # if the pages do not show them
        self._top = to_path(path)
        self._left = [Position(self._top)]  # where to go on; the last comes first

    async def fill(self) -> bool:
        """Fetch pages until `nodes` is not empty. False: the listing has ended.

        The position moves only when a page has arrived, so a call that fails or is cancelled can be repeated.
        """
        while self._left and not self.nodes and self._wanted != 0:
            position = self._left[-1]
            # Names do not show mount points. These are read before and after the page, so that none is missed.
            needs_mounts = self._recursive and not (
                self._is_joined or self._values or position.after
            )
            if needs_mounts:
                await self._find_mounts(position.path)
            fetched = await self._fetch(position)
            if fetched is None and position.after:
                raise error_of(COMPACTED, CHANGED, do.to_text(position.path))
            if fetched is None:
                self._is_joined = False
                continue
            got, following = fetched
            if needs_mounts:
                await self._find_mounts(position.path)
            if not self._is_joined:
                await self._describe_mounts(got.nodes)
            if self._is_at(position):
                self._left.pop()
                self._take(self._up_to_a_mount(following, got))
        return bool(self.nodes or (self._left and self._wanted != 0))

    def close(self) -> None:
        self._wanted = 0
        self.nodes.clear()

    def _is_at(self, position: Position) -> bool:
        """False if another caller has fetched this page meanwhile, or the listing was closed."""
        return self._wanted != 0 and bool(self._left) and self._left[-1] is position

    def _take(self, nodes: List[Node]) -> None:
        if not self._types:
            nodes = [node for node in nodes if not is_types_key(node.path)]
        if self._wanted:
            self._wanted -= len(nodes)
        self.nodes.extend(nodes)

    async def _fetch(self, position: Position) -> Optional[Tuple[Page, Position]]:
        """A page, and the position with its moment. None: the node cannot join the groups."""
        path, after, moment, first_at = position
        at = (self._at or first_at or None) if self._is_ranged else None
        page = self._page(path, after=after, limit=self._wanted or 0, at=at)

        def read(reply: Reply) -> Tuple[Page, Position]:
            named = moment or (reply.body[5] if len(reply.body) > 5 else None)
            return page.read(reply), Position(path, after, named, first_at or reply.at)

        request = Request(page.operation, page.body, read, places=page.places, reads=True)
        if self._is_joined:
            return await self._engine.do(across_groups(request, moment or 0), self._options)
        if not self._is_ranged:
            request.body = [*(page.body or ()), None, moment or 0]
        got: Tuple[Page, Position] = await self._engine.do(request, self._options_for(path))
        return got

    def _options_for(self, path: bytes) -> "Options":
        return self._options if path == self._top else self._options.elsewhere()

    async def _find_mounts(self, path: bytes) -> None:
        self._mounts.update(await mounts_below(self._engine, self._options_for(path), path))

    async def _describe_mounts(self, nodes: List[Node]) -> None:
        """Give mount points the flags and metadata of the directories or topics that they lead to."""
        for number, node in enumerate(nodes):
            if self._values and node.is_mount and node.is_directory:
                nodes[number] = await self._described(node) if self._patience >= 0.001 else node
                if self._recursive:  # the rest of the page is read again
                    return

    async def _described(self, mount: Node) -> Node:
        options = self._options.elsewhere()
        options = options._replace(timeout=min(options.timeout, self._patience))
        try:
            found = await self._engine.do(do.node(mount.path), options)
        except DongtingError as error:
            if error.code not in (NOT_FOUND, DENIED):
                self._patience /= 2
                log.warning("a listing shows only the mount point %r: %r", mount.path, error)
            return mount
        flags = mount.flags | found.flags
        return (
            (found if self._meta else mount)._replace(flags=flags) if found.is_directory else mount
        )

    def _up_to_a_mount(self, position: Position, got: Page) -> List[Node]:
        """The nodes of a page that come next. What is behind a mount point follows, from another group; then the rest."""
        nodes = got.nodes
        for number, node in enumerate(nodes if self._recursive and not self._is_joined else ()):
            leads_on = self._values and node.is_mount and node.is_directory
            if leads_on or (self._mounts and to_path(node.path) in self._mounts):
                mount = to_path(node.path)
                behind = position._replace(after=mount[len(position.join(b"")) :])
                self._left += [behind, Position(mount)]
                return nodes[: number + 1]
        if got.after is not None:
            self._left.append(position._replace(after=to_value(got.after)))
        return nodes
