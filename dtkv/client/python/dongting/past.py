"""What needs the past of several groups: keys from before their move, a log, and a watch from an index. Pure.

A group has no history of a key from before the key arrived, but a diff follows the key back: each group answers for
its own part of the past, and refers to the other parts.
"""

from datetime import datetime, timedelta
from typing import TYPE_CHECKING, Any, Dict, List, NamedTuple, Optional, Tuple

from .arguments import EPOCH, PAST_INDEX, PAST_TIME, Moment, to_moment
from .call import Call, is_outage
from .codes import COMPACTED, NOT_FOUND, PARENT_NOT_DIR
from .names import Path
from .operations import (
    CONFIG_GET,
    COUNT_ONLY,
    DIFF,
    GET,
    GET_AT,
    KEYS_ONLY,
    META,
    PREVIOUS,
    RANGE_LIST,
    REVERSE,
    Reply,
    Request,
    raw,
    refusal as error_for,
    to_node,
    to_path,
    to_text,
)
from .reasons import BEFORE_MOVE, BEFORE_PAST
from .silence import SILENCE_S
from .watch_cursor import Part, Parts

if TYPE_CHECKING:
    from .engine import Engine, Options

TICKET_OF_OLD_MOUNT = b"\x01"  # how it begins for a subtree that was mounted before the diff
CLOCKS_APART_MS = 500  # A write that is so near to an index may have come after it.

STATES = ("absent", "key", "directory", "erased", "unknown")


class LogEntry(NamedTuple):
    """What one write did to one path."""

    at: int  # the index of the write
    time: datetime
    writer: str  # the name of its principal; empty without access rules
    message: str
    path: str
    before_kind: str  # absent, key, directory, erased or unknown
    before: Optional[bytes]  # the value of a key
    after_kind: str
    after: Optional[bytes]


async def _ask_replicas(call: Call, reply: Reply) -> Reply:
    """Replicas keep different pasts. Later requests go to the one that has answered."""
    engine, links, first = call.engine, call.engine.links, call.link
    if reply.reason != BEFORE_PAST or not first:
        return reply
    group = await links.ask(first, CONFIG_GET, None, call.group, SILENCE_S)
    for member in group.body.get("members", ()) if group and group.code == 0 else ():
        if member.get("service") and member["id"] != first.node:
            links.prefer(call.group, links.address_of(member["id"], to_text(member["service"])))
            other = await Call(engine, call.request, call.options, call.home, 0).run()
            if other.reason != BEFORE_PAST:
                return other
    return reply


async def _ask_part(engine: "Engine", options: "Options", group: int, body: List[Any]) -> Reply:
    diff = raw(DIFF, body, reads=True)
    if group:
        diff.places = ()
    call = Call(engine, diff, options.elsewhere() if group else options, group or engine.group, 0)
    return await _ask_replicas(call, await call.run())


async def _diff(
    engine: "Engine", options: "Options", top: bytes, ends: Tuple[int, int], flags: int
) -> Tuple[Reply, List[Any]]:
    """The last reply, and if that is a success the items of all parts. Several parts may have the same path."""
    items: List[Any] = []
    parts: List[List[Any]] = [[top, 0, b""]]
    for path, group, ticket in parts:
        after = None
        while True:
            body = [path, *((0, 0) if ticket else ends), flags, None, after, ticket]
            reply = await _ask_part(engine, options, group, body)
            if reply.code != 0:
                return reply, []
            page, after, referrals = reply.body
            items += page
            parts += [list(part) for part in referrals if list(part) not in parts]
            if not all(part[1] for part in referrals):
                return Reply.own(COMPACTED, "a subtree was mounted or unmounted in between"), []
            if after is None:
                break
    return reply, items


def _marked(name: str, moment: Moment) -> int:
    index = to_moment(name, moment)
    return index if index >= PAST_INDEX else index | PAST_INDEX


def _state(state: Any) -> Tuple[str, Optional[bytes]]:
    return (STATES[state], None) if isinstance(state, int) else ("key", state)


async def log(
    engine: "Engine", options: "Options", path: Path, since: Moment, until: Optional[Moment] = None
) -> List[LogEntry]:
    """Return who changed what at and below a path, newest write first. No versions need to be kept.

    since, until: an index, or a datetime with a time zone. Without `until`, the log ends at the present.

    Raises Compacted if the nodes' past does not reach that far. An entry whose two kinds are unknown stands for the
    older changes of a path that has too many. Secret values are not masked.
    """
    top = to_path(path)
    ends = _marked("since", since), 0 if until is None else _marked("until", until)
    reply, items = await _diff(engine, options, top, ends, PREVIOUS)
    if reply.code != 0:
        raise error_for(reply, top)
    unique = {(-item[1], -item[0], item[6]): item for item in items}
    return [
        LogEntry(
            item[0],
            EPOCH + timedelta(milliseconds=item[1]),
            to_text(item[3]),
            to_text(item[4]),
            to_text(item[6]),
            *_state(item[7]),
            *_state(item[8]),
        )
        for _, item in sorted(unique.items())
    ]


async def _children(
    engine: "Engine", options: "Options", top: bytes
) -> Tuple[Reply, Dict[bytes, Any]]:
    """The last reply, and the present children of a directory by their names."""
    found: Dict[bytes, Any] = {}
    start = b""
    while start is not None:
        reply = await engine.ask(raw(RANGE_LIST, [top, start, None, META], reads=True), options)
        items, start = reply.body[:2] if reply.code == 0 else ([], None)
        found.update((item[0], item[1]) for item in items)
    return reply, found


async def _list_before_move(
    engine: "Engine", options: "Options", request: Request[Any], refusal: Reply
) -> Reply:
    """The reply that one group would have given to a range_list by time: the present, with the changes taken back."""
    assert request.body
    top, start, stop, flags, limit, _, index = request.body
    listed, children = await _children(engine, options, top)
    reply, items = await _diff(engine, options, top, (index, 0), META)
    again, remaining = await _children(engine, options, top)
    for each in (listed, reply, again):
        if each.code not in (0, NOT_FOUND, PARENT_NOT_DIR):
            return each
    earliest = {item[1]: item[2] for item in sorted(items, key=lambda item: -item[4])}
    code = listed.code
    if top in earliest:
        node = earliest.pop(top)
        code = NOT_FOUND if not node else 0 if to_node(top, node).is_directory else PARENT_NOT_DIR
    changed = {path[len(top) + bool(top) :]: node for path, node in earliest.items()}
    # A diff leaves out what was created and removed again, but the first listing may have seen it.
    for name, node in children.items():
        if name not in changed and (name not in remaining or remaining[name][2][0] != node[2][0]):
            return refusal
    children.update((name, node) for name, node in changed.items() if b"." not in name)
    names = [name for name, node in children.items() if node and name >= (start or b"")]
    names = sorted((n for n in names if stop is None or n < stop), reverse=bool(flags & REVERSE))
    shown = [] if flags & COUNT_ONLY else names[: limit or None]
    has_more = 0 < len(shown) < len(names)
    following = names[len(shown) - bool(flags & REVERSE)] if has_more else None
    fields = 3 if flags & META else 2
    page = [[name] if flags & KEYS_ONLY else [name, children[name][:fields]] for name in shown]
    return reply._replace(code=code, body=[page, following, len(names)], extras={})


async def ask_further(call: Call, reply: Reply) -> Reply:
    """After a replica has refused a read of the past: the answer of other replicas, or of the path's earlier groups."""
    reply = await _ask_replicas(call, reply)
    engine, options, request = call.engine, call.options, call.request
    if reply.reason != BEFORE_MOVE or not request.body:
        return reply
    if request.operation == GET_AT:
        return await _get_before_move(engine, options, request, reply)
    if request.operation == RANGE_LIST and (request.body[-1] or 0) >= PAST_TIME:
        return await _list_before_move(engine, options, request, reply)
    return reply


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


async def _get_before_move(
    engine: "Engine", options: "Options", request: Request[Any], refusal: Reply
) -> Reply:
    """The reply that one group would have given to a get_at. It is `refusal` if the history does not show the value."""
    assert request.body
    key, index = request.body[:2]
    present = await engine.ask(raw(GET, [key, META], reads=True), options)
    first: Optional[List[Any]] = None  # the earliest change since the index
    parts = [[key, 0, b""]]
    end = PAST_INDEX if index >= PAST_INDEX else 0
    for _, group, ticket in parts:
        body = [key, *((0, 0) if ticket else (index, end)), 0, 1, None, ticket]
        reply = await _ask_part(engine, options, group, body)
        if reply.code != 0:
            return reply if is_outage(reply) or reply.reason == BEFORE_PAST else refusal
        items, _, referrals = reply.body
        if items and items[0][1] == key and (first is None or items[0][4] < first[4]):
            first = items[0]
        parts += [list(part) for part in referrals if part[0] == key and list(part) not in parts]
        if not all(part[1] for part in parts[1:]):  # it was mounted or unmounted in between
            return refusal
    if first:
        return refusal._replace(code=0 if first[2] else NOT_FOUND, body=first[2], extras={})
    is_newer = present.code == 0 and to_node(key, present.body).modified > index
    if present.code == 0 and end:  # A key that was created after that time has gone again.
        again = await engine.ask(raw(GET, [key, META], reads=True), options)
        is_newer = again.code != 0 or again.body[2][0] != present.body[2][0]
    return refusal if is_newer else present
