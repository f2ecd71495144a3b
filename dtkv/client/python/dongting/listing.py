"""A directory page by page, across mount points. Pure.

If the node cannot join the groups' pages, each group is listed by itself. A subtree may then change groups between two
pages. If it leaves, the next page skips its remaining keys, so the mount points are read again, and the listing
continues behind the new one. If it comes back, the next page repeats its keys, which are dropped.
"""

from collections import deque
from functools import partial
from typing import TYPE_CHECKING, Any, Deque, List, NamedTuple, Optional, Set, Tuple

from . import operations as do
from .arguments import to_flag, to_number
from .codes import CLIENT_REQ_ERROR, DENIED, MOUNT_POINT, NOT_FOUND, PARENT_NOT_DIR
from .document import is_types_key
from .errors import DongtingError
from .kernel import log
from .names import Path
from .operations import Node, Page, Range, Request, T, to_path, to_value

if TYPE_CHECKING:
    from .engine import Engine, Options

DESCRIBE_S = 2.0  # a listing waits so long for a mounted group, and half as long after each failure


class Position(NamedTuple):
    """Where the listing of one directory continues."""

    path: bytes
    after: Optional[bytes] = None
    entered: bytes = b""  # the path of the last mount point whose subtree has been listed

    def join(self, name: bytes) -> bytes:
        return self.path + b"." + name if self.path else name

    def has_listed(self, path: bytes) -> bool:
        return bool(self.entered) and (path + b".").startswith(self.entered + b".")

    def behind(self, mount: bytes) -> "Position":
        """The position after a mount point and its subtree."""
        return Position(self.path, mount[len(self.join(b"")) :], mount)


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


def across_groups(request: Request[T]) -> Request[Optional[T]]:
    """A recursive list or count that includes the mounted subtrees, at one moment. None: the node cannot do that."""
    return Request(
        do.LIST,
        [*(request.body or ()), True],
        lambda reply: None if reply.code or len(reply.body) < 5 else request.read(reply),
        places=request.places,
        good=(0, CLIENT_REQ_ERROR, MOUNT_POINT),
        reads=True,
    )


async def mounts_below(
    engine: "Engine", options: "Options", path: bytes
) -> Tuple[List[bytes], int]:
    """The mount points that the group of a path has below it, and the index of their first page."""
    found: List[bytes] = []
    after, first_at = None, 0
    while True:
        body = [path, do.MOUNTS_ONLY | do.RECURSIVE | do.KEYS_ONLY, None, None, after]
        items, after, at = await engine.do(page_below(do.LIST, body), options)
        found += [Position(path).join(to_value(item[0])) for item in items]
        first_at = first_at or at
        if after is None:
            return found, first_at


class Listing:
    """Iterate over a directory's children, sorted by name. Pages are fetched as they are needed.

    recursive: include the whole subtree, also behind mount points. A directory comes before its children.
    values: if False, fetch only the names.
    meta: also fetch the metadata.
    within: only the children in this range.
    reverse: start with the last child.
    at: list the children as they were at this index. 0 reads the current state, with a warning.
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
        at: Optional[int] = None,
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
        self._recursive, self._values, self._meta = recursive, values, meta
        self._types = to_flag("types", types)
        self._is_joined = recursive  # the node includes the mounted subtrees
        self._patience = 0.0 if at else DESCRIBE_S
        self._wanted = None if limit is None else to_number("limit", limit)  # still
        self._mounts: Set[bytes] = set()  # one that has gone does no harm
        self._mounts_as_of = (b"", 0)  # none below this path is missing at this index
        self._top = to_path(path)
        self._left = [Position(self._top)]  # where to go on; the last comes first

    async def fill(self) -> bool:
        """Fetch pages until `nodes` is not empty. False: the listing has ended.

        The position moves only when a page has arrived, so a call that fails or is cancelled can be repeated.
        """
        while self._left and not self.nodes and self._wanted != 0:
            position = self._left[-1]
            if self._is_joined:
                await self._fetch_joined(position)
                continue
            path, after, _ = position
            if self._recursive and not self._values and after is None:
                await self._find_mounts(path)
            request = self._page(path, after=after, limit=self._wanted or 0)
            got = await self._engine.do(request, self._options_for(path))
            if after is None and self._values:
                self._mounts_as_of = (
                    path,
                    got.at,
                )  # the nodes of a first page say it themselves
            if self._recursive and self._mounts_as_of != (path, got.at):
                await self._find_mounts(path)
            await self._describe_mounts(position, got.nodes)
            if not self._is_at(position):
                continue
            self._left.pop()
            if self._recursive and self._enter_departed(position):
                continue
            self._take(self._up_to_a_mount(position, got))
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

    async def _fetch_joined(self, position: Position) -> None:
        request = self._page(self._top, after=position.after, limit=self._wanted or 0)
        got = await self._engine.do(across_groups(request), self._options)
        if got is None:
            self._is_joined = False
        elif self._is_at(position):
            self._left = [] if got.after is None else [Position(self._top, to_value(got.after))]
            self._take(got.nodes)

    def _options_for(self, path: bytes) -> "Options":
        return self._options if path == self._top else self._options.elsewhere()

    async def _find_mounts(self, path: bytes) -> None:
        """Add the present mount points below a path to those that are known."""
        mounts, at = await mounts_below(self._engine, self._options_for(path), path)
        self._mounts.update(mounts)
        self._mounts_as_of = (path, at)

    async def _describe_mounts(self, position: Position, nodes: List[Node]) -> None:
        """Give mount points the flags and metadata of the directories or topics that they lead to."""
        for number, node in enumerate(nodes):
            if node.is_mount and node.is_directory and not position.has_listed(to_path(node.path)):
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

    def _enter_departed(self, position: Position) -> bool:
        """If the subtree in which the last page ended has left, list the rest of it first."""
        names = position.after.split(b".") if position.after else []
        for depth in range(1, len(names) + 1):
            mount = position.join(b".".join(names[:depth]))
            if mount in self._mounts and not position.has_listed(mount):
                rest = b".".join(names[depth:]) or None
                self._left += [
                    position.behind(mount),
                    Position(mount, rest, position.entered),
                ]
                return True
        return False

    def _up_to_a_mount(self, position: Position, got: Page) -> List[Node]:
        """The nodes of a page that come next. What is behind a mount point follows, from another group; then the rest."""
        nodes = got.nodes
        if position.entered:
            nodes = [node for node in nodes if not position.has_listed(to_path(node.path))]
        for number, node in enumerate(nodes if self._recursive else ()):
            leads_on = node.is_mount and node.is_directory
            if leads_on or (self._mounts and to_path(node.path) in self._mounts):
                mount = to_path(node.path)
                self._left += [position.behind(mount), Position(mount)]
                return nodes[: number + 1]
        if got.after is not None:
            self._left.append(position._replace(after=to_value(got.after)))
        return nodes
