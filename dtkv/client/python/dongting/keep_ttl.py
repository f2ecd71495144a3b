"""`put(keep_ttl=True)` with a lifetime, in a group below feature level 11. Such a group would renew the key.

No condition tells a temporary key from a permanent one, so the client has to read the key first.
"""

from typing import TYPE_CHECKING, Any, Dict, Optional, TypeVar

from . import operations
from .call import is_outage
from .operations import CONVERT, KEEP_TTL, PUT, PUT_TEMP, STATUS, TRANSACTION, If, Request

if TYPE_CHECKING:
    from .engine import Engine

T = TypeVar("T")

LEVEL = 11
IF_CREATED = 7  # the kind of condition that compares the create index


def is_asked(request: Request[Any]) -> bool:
    """Whether the request is such a put."""
    if request.operation != PUT_TEMP or not request.body:
        return False
    return bool(request.body[3] & (KEEP_TTL | CONVERT) == KEEP_TTL)


class KeepTtl:
    def __init__(self, engine: "Engine") -> None:
        self._engine = engine
        self._levels: Dict[int, int] = {}  # by group; an outdated one only costs a read

    async def adapt(self, request: Request[T], deadline: float) -> Request[T]:
        """The request to send. It stays as it is unless a temporary key exists and may be read."""
        assert request.body
        key, value, _, flags = request.body
        if await self._level(key, deadline) >= LEVEL:
            return request
        node = await self._read(operations.node(key), deadline)
        if node is None or not node.is_temporary:
            return request
        put = Request(PUT, [key, value, flags & ~operations.OWNED], request.read, places=[key])
        both = operations.transaction([If(IF_CREATED, key, node.created)], [put], [request])
        return Request(TRANSACTION, both.body, request.read, places=[key], owns=request.owns)

    async def _level(self, key: bytes, deadline: float) -> int:
        group = self._engine.places.route([key])
        if group not in self._levels:
            asking = Request(STATUS, None, operations.status().read, places=[key], reads=True)
            self._levels[group] = (await self._read(asking, deadline) or {}).get("level", 0)
        return self._levels[group]

    async def _read(self, request: Request[T], deadline: float) -> Optional[T]:
        """None if it is refused."""
        engine = self._engine
        reply = await engine.ask(request, engine.options(deadline - engine.kernel.now))
        if is_outage(reply):
            raise operations.refusal(reply, operations.blamed(request, reply))
        return request.read(reply) if reply.code == 0 else None
