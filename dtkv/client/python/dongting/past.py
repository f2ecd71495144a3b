"""What needs the past of several groups: a key from before its move, and a watch from an index. Pure.

A group has no history of a key from before the key arrived, but a diff follows the key back: each group answers for
its own part of the past, and refers to the other parts.
"""

from typing import TYPE_CHECKING, Any, List, Optional

from .call import Call, is_outage
from .codes import NOT_FOUND
from .operations import DIFF, GET, KEYS_ONLY, META, Reply, Request, raw, to_node
from .watch_cursor import Part, Parts

if TYPE_CHECKING:
    from .engine import Engine, Options

TICKET_OF_OLD_MOUNT = b"\x01"  # how it begins for a subtree that was mounted before the diff
CLOCKS_APART_MS = 500  # A write that is so near to an index may have come after it.


async def _ask_part(engine: "Engine", options: "Options", group: int, body: List[Any]) -> Reply:
    diff = raw(DIFF, body, reads=True)
    if not group:
        return await engine.ask(diff, options)
    diff.places = ()
    return await Call(engine, diff, options.elsewhere(), group, 0).run()


async def quiet_parts(engine: "Engine", options: "Options", top: bytes, index: int) -> Parts:
    """Where the subtrees are now that were mounted below a path at an index. Empty if one may have changed since."""
    quiet: Parts = {}
    parts = [(top, 0, b"", False)]
    for path, group, ticket, is_mounted in parts:
        body = [path, 0 if ticket else index, 0, KEYS_ONLY, 1, None, ticket, CLOCKS_APART_MS]
        reply = await _ask_part(engine, options, group, body)
        if reply.code != 0:
            return {}
        items, _, referrals = reply.body
        if (is_mounted and items) or not all(each[1] for each in referrals):
            return {}
        if is_mounted and all(each[0] != path for each in referrals):
            quiet[path] = Part(group, reply.at)
        for each in referrals:
            part = each[0], each[1], each[2], is_mounted or each[2][:1] == TICKET_OF_OLD_MOUNT
            if (part[3] or part[0] == top) and part not in parts:
                parts.append(part)
    return quiet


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
        body = [key, 0 if ticket else index, 0, 0, 1, None, ticket]
        reply = await _ask_part(engine, options, group, body)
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
