"""What the console's page asks for: numeric order, searches, the caller's subtrees, the last hour."""

from __future__ import annotations

import base64
import io
import json
import random
import re
import time
from typing import Any
from urllib.parse import quote, unquote

import lib
from lib import check, check_equal
from helpers.access import Guarded
from helpers.http_api import PORT, Api
from helpers.monitoring import metrics


def read_all(api: Api, request: str) -> list[Any]:
    page = {"next": ""}
    items: list[Any] = []
    while page["next"] is not None:
        page = api(200, f"GET {request}&after={page['next']}")
        items += page["items"]
    return items


def numeric_key(name: str) -> Any:
    parts = re.findall("[0-9]+|.", name)
    return [("0", int(part)) if part.isdigit() else (part, 0) for part in parts], len(name), name


class Packed(io.BytesIO):
    """A packed page, read as the reference describes it, into the values that JSON would show."""

    def number(self) -> int:
        return int.from_bytes(self.read(8), "big")

    def shown(self) -> Any:
        length = int.from_bytes(self.read(4), "big")
        if length == 0xFFFFFFFF:
            return None
        data = self.read(length)
        return (
            {"text": data.decode()}
            if data.isascii()
            else {"base64": base64.b64encode(data).decode()}
        )

    def key(self) -> list[Any]:
        return [
            self.shown()["text"],
            self.shown()["text"],
            self.shown(),
            self.number(),
            self.number(),
        ]

    def message(self) -> dict[str, Any]:
        fields = {
            "offset": self.number(),
            "time_ms": self.number(),
            "key": self.shown(),
            "value": self.shown(),
        }
        headers = [{"name": self.shown(), "value": self.shown()} for _ in range(self.number())]
        return {**fields, "headers": headers}


def test_a_packed_page_has_what_its_json_has(workspace: lib.Workspace) -> None:
    node = workspace.node(console=PORT)
    api = Api(node)

    def both(request: str, read: Any) -> tuple[list[Any], list[Any]]:
        page = api(200, f"GET {request}")
        packed = Packed(api.http.ask("GET", f"/v1/{request}&packed", None, {}).body)
        items = page.pop("items")
        check_equal(json.loads(packed.readline()), page)
        unpacked = [read(packed) for _ in items]
        check(items and not packed.read(), request)
        return unpacked, items

    node.ctl("put", "-p", "d.a%2Eb.c", "line\nbreak")
    node.ctl("put", "d.empty", "")
    node.ctl("put", "d.bytes", "-", stdin=b"\xff\0")
    api(201, "PUT topics/d/t")
    for query in "values&recursive", "recursive&limit=2", "values&after=bytes":
        unpacked, items = both(f"keys/d/?{query}", Packed.key)
        names = [unquote(item["path"]).strip("/").replace("/", ".")[2:] for item in items]
        fields = [
            [item.get(name) for name in ("kind", "value", "version", "index")] for item in items
        ]
        check_equal(unpacked, [[name, *rest] for name, rest in zip(names, fields)], query)
    headers = [{"name": "h", "value": None}, {"name": "h", "value": ""}]
    full = {"value": {"base64": "/wA="}, "key": "k", "headers": headers}
    api(201, "POST messages/d/t", [{"value": None}, {"value": "", "key": ""}, full])
    check_equal(*both("messages/d/t?from=first", Packed.message))
    for other in "names", "numeric", "count", "match=a", "find=a":
        api(400, f"GET keys/d/?packed&{other}")
    api(400, "GET keys/d/?packed&values", X_Requested_With="console")  # It would show secrets.


def test_numeric_pages_that_jump_miss_no_name(workspace: lib.Workspace) -> None:
    node = workspace.node(console=PORT)
    api, chance = Api(node), random.Random(lib.seed())
    names = {"".join(chance.choices("00159-/az", k=chance.randint(1, 7))) for _ in range(4000)}
    names |= {f"{'x' * 150}{number}" for number in range(200)}
    node.ctl("batch", "-p", "-", stdin="".join(f"put d.{name} v\n" for name in names).encode())
    expected = sorted(names, key=numeric_key)
    for limit in 23, 400:
        items = read_all(api, f"keys/d/?numeric&names&limit={limit}")
        check_equal([item["name"] for item in items], expected, f"limit {limit}")
    for after in "5/1", "9" * 300:  # These need not be names.
        page = api(200, f"GET keys/d/?numeric&names&limit=1&after={after}")
        key = numeric_key(after.replace("/", "."))
        check_equal(page["items"][0]["name"], next(n for n in expected if numeric_key(n) > key))


def test_a_later_numeric_page_does_not_read_the_whole_directory(workspace: lib.Workspace) -> None:
    node = workspace.node(console=PORT, metrics=PORT)
    api = Api(node)
    node.ctl("batch", "-p", "-", stdin=b"".join(b"put d.k%06d v\n" % i for i in range(120000)))

    def requests(query: str) -> int:
        before = metrics(node)["requests_total"]
        api(200, f"GET keys/d/?numeric&names&limit=10{query}")
        return int(metrics(node)["requests_total"] - before)

    first, later = requests(""), requests("&after=k060000")
    check(later < first / 2, f"{later} requests, and {first} for the first page")


def test_pages_are_in_numeric_order_and_searches_find_what_is_shown(
    workspace: lib.Workspace,
) -> None:
    node = workspace.node(groups="1,2", console=PORT)
    api = Api(node)
    lines = [f"put hosts.{number} {'x' * 150000 * (number > 15)}v" for number in range(1, 30)]
    node.ctl("batch", "-p", "-", stdin="\n".join(lines).encode())
    node.ctl("mount", "hosts.100", "2")
    node.ctl("put", "-p", "hosts.100.München Ost.nginx%2Econf", "listen\n   8080;")
    names = [*map(str, range(1, 30)), "100"]
    for query in "limit=4&values", "limit=4&names", "values":
        items = read_all(api, f"keys/hosts/?numeric&{query}")
        check_equal([item["name"] for item in items], names, query)
    check_equal([item["kind"] for item in items], ["value"] * 29 + ["mount point"])
    api(400, "GET keys/hosts/?numeric&recursive")
    api(400, "GET keys/hosts/?find=a&match=a")
    api(404, "GET keys/absent/?numeric")
    for text in "NGINX.CONF", "/hosts/100/MÜNCHEN ost/nginx.conf", "listen 8080":
        for top in "", "hosts/100/":
            found = read_all(api, f"keys/{top}?values&find={quote(text, safe='')}")
            check_equal([item["name"] for item in found], ["nginx%2Econf"], text)
    check_equal(read_all(api, "keys/?find=listen"), [], "values are searched only on request")


def test_a_principal_learns_its_subtrees_and_is_named(workspace: lib.Workspace) -> None:
    guarded = Guarded(workspace, console=PORT)
    node = guarded.cluster.nodes[1]
    guarded.admin("put", "-p", "shared.motd", "hello")
    guarded.admin("mkdir", "teams")
    guarded.admin("topic", "add", "other.mail")
    team = Api(node, guarded.add("alice", "all teams.a", "read shared.motd", "list teams"))
    operator = Api(node, guarded.add("olga", "operate", "read ."))
    own = team(200, "GET self")
    writer = own.pop("writer")
    check_equal(
        own,
        {
            "principal": "alice",
            "list": ["shared/motd", "teams/"],
            "read": ["shared/motd", "teams/a/"],
            "watch": ["teams/a/"],
            "operate": False,
        },
    )
    for route in "topics/other/mail", "topics/other/", "queues/other/mail/q", "cluster/figures":
        team(403, f"GET {route}?past")
    held = team(200, "POST locks/teams/a/leader", {"do": "acquire", "lease_ms": 600000})
    for api, name in (team, None), (operator, "alice"):
        (lock,) = api(200, "GET locks/teams/a/")["items"]
        check_equal(
            [(each["writer"], each["writer_name"]) for each in lock["contenders"]], [(writer, name)]
        )
    listed = {each["session"]: each["principal"] for each in operator(200, "GET sessions")["items"]}
    check_equal(listed[held["session"]], "alice")
    check_equal(operator(200, f"GET sessions/{held['session']}")["principal"], "alice")


def test_the_last_hour_is_kept_without_waking_a_group(workspace: lib.Workspace) -> None:
    cluster = lib.Cluster(workspace, console=PORT, sleep_after="300ms").start()
    apis = [Api(node) for node in cluster.nodes.values()]
    apis[0].fill("t", 5, reader=1)

    def sleeps() -> bool:
        nodes = cluster.nodes.values()
        return all(node.ctl("status", "-o", "json").record()["asleep"] for node in nodes)

    lib.until(sleeps, "the group sleeps")
    step_s = (time.time() // 10 + 1) * 10
    while time.time() < step_s + 1:
        check(sleeps(), "the group is still asleep")
        time.sleep(0.05)
    for api in apis:
        lib.until(lambda: api(200, "GET topics/t?past")["past"]["points"], "a topic's sample")
        check_equal(api(200, "GET topics/t?past")["past"]["points"][-1]["lag"], 4)


if __name__ == "__main__":
    lib.main(globals())
