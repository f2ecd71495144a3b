"""The value of a key at an index from before the key changed groups. Pure.

A group has no history of a key from before the key arrived, but a diff follows the key back: each group answers for
its own part of the past, and refers to the other parts.
"""

from typing import TYPE_CHECKING, Any, List, Optional

from .call import Call, is_outage
from .codes import NOT_FOUND
from .operations import DIFF, GET, META, Reply, Request, raw, to_node

if TYPE_CHECKING:
    from .engine import Engine, Options


async def get_before_move(
    engine: "Engine", options: "Options", request: Request[Any], refusal: Reply
) -> Reply:
    """The reply that one group would have given to a get_at. It is `refusal` if the history does not show the value."""
    assert request.body
    key, index = request.body[:2]
    present = await engine.ask(raw(GET, [key, META], reads=True), options)
    first: Optional[List[Any]] = None  # the earliest change since the index
    parts = [[key, 0, b""]]
    for _, group, ticket in parts:
        diff = raw(DIFF, [key, 0 if ticket else index, 0, 0, 1, None, ticket], reads=True)
        if ticket:
            diff.places = ()
            reply = await Call(engine, diff, options.elsewhere(), group, 0).run()
        else:
            reply = await engine.ask(diff, options)
        if reply.code != 0:
            return reply if is_outage(reply) else refusal
        items, _, referrals = reply.body
        if items and items[0][1] == key and (first is None or items[0][4] < first[4]):
            first = items[0]
        parts += [list(part) for part in referrals if part[0] == key and list(part) not in parts]
        if not all(part[1] for part in parts[1:]):  # it was mounted or unmounted in between
            return refusal
    if first:
        return refusal._replace(code=0 if first[2] else NOT_FOUND, body=first[2], extras={})
    is_newer = present.code == 0 and to_node(key, present.body).modified > index
    return refusal if is_newer else present
