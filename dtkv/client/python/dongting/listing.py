"""A directory page by page, across mount points. Pure."""

from collections import deque
from typing import TYPE_CHECKING, Deque, List, Optional, Set, Tuple

from .arguments import to_number
from .operations import (
    MOUNTS_ONLY,
    RECURSIVE,
    LIST,
    Node,
    Range,
    Request,
    Text,
    page,
    to_path,
    to_text,
    to_value,
)

if TYPE_CHECKING:
    from .engine import Engine, Options


class Listing:
    """Iterate over a directory's children, sorted by name. Pages are fetched as they are needed.

    recursive: include the whole subtree, also behind mount points. A directory comes before its children.
    values: if False, fetch only the names.
    meta: also fetch the metadata.
    within: only the children in this range.
    reverse: start with the last child.
    at: list the children as they were at this index, which must be 1 or more.
    limit: return at most this many items.
    """

    def __init__(
        self,
        engine: "Engine",
        options: "Options",
        path: Text = "",
        *,
        recursive: bool = False,
        values: bool = True,
        meta: bool = False,
        within: Optional[Range] = None,
        reverse: bool = False,
        at: Optional[int] = None,
        limit: Optional[int] = None,
    ) -> None:
        page(
            path,
            recursive=recursive,
            values=values,
            meta=meta,
            within=within,
            reverse=reverse,
            at=at,
        )  # checks them
        # The shells take nodes from here themselves, after their wait has ended. So a cancelled wait takes none.
        self.nodes: Deque[Node] = deque()
        self._engine = engine
        self._options = options
        self._recursive, self._values, self._meta = recursive, values, meta
        self._within, self._reverse, self._at = within, reverse, at
        self._wanted = None if limit is None else to_number("limit", limit)  # still
        self._mounts: Set[str] = set()
        self._left: List[Tuple[bytes, Optional[bytes]]] = [
            (to_path(path), None)
        ]  # where to go on; the last comes first

    async def fill(self) -> bool:
        """Fetch pages until `nodes` is not empty. False: the listing has ended.

        The position moves only when a page has arrived, so a call that fails or is cancelled can be repeated.
        """
        while self._left and not self.nodes and self._wanted != 0:
            position = self._left[-1]
            path, after = position
            if self._recursive and not self._values and after is None:
                await self._find_mounts(path)
            got = await self._engine.do(
                page(
                    path,
                    recursive=self._recursive,
                    values=self._values,
                    meta=self._meta,
                    after=after,
                    within=self._within,
                    reverse=self._reverse,
                    at=self._at,
                    limit=self._wanted or 0,
                ),
                self._options,
            )
            if self._wanted == 0 or not self._left or self._left[-1] is not position:
                continue  # another caller fetched this page meanwhile, or the listing was closed
            self._left.pop()
            if got.after is not None:
                self._left.append((path, to_value(got.after)))
            nodes = self._up_to_a_mount(path, got.nodes)
            if self._wanted:
                self._wanted -= len(nodes)
            self.nodes.extend(nodes)
        return bool(self.nodes or (self._left and self._wanted != 0))

    def close(self) -> None:
        self._wanted = 0
        self.nodes.clear()

    async def _find_mounts(self, path: bytes) -> None:
        """Without values nodes do not say what they are."""
        prefix = path + b"." if path else b""
        names = await self._engine.do(
            Request(
                LIST,
                [path, MOUNTS_ONLY | RECURSIVE],
                lambda reply: [to_text(prefix + to_value(item[0])) for item in reply.body[0]],
                places=[path],
                reads=True,
            ),
            self._options,
        )
        self._mounts.update(names)

    def _up_to_a_mount(self, path: bytes, nodes: List[Node]) -> List[Node]:
        """What is behind a mount point comes next, from another group; then the rest."""
        for number, node in enumerate(nodes if self._recursive else ()):
            if node.is_mount or node.path in self._mounts:
                mount = to_path(node.path)
                if self._left and self._left[-1][0] == path:
                    self._left.pop()
                self._left += [(path, mount[len(path) + 1 if path else 0 :]), (mount, None)]
                return nodes[: number + 1]
        return nodes
