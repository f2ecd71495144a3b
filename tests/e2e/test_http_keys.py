"""Keys over HTTP: moves, copies, times to live, stale reads and transactions (docs/reference/HTTP.md)."""

from __future__ import annotations

import json
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import lib
from lib import Workspace, check, check_equal, until
from helpers.access import Guarded
from helpers.http_api import PORT, Api

HOUR_MS = 3_600_000


def item(api: Api, path: str) -> Any:
    return api(200, f"GET keys/{path}?meta")


def paths(api: Api, path: str) -> list[str]:
    return [each["path"] for each in api(200, f"GET keys/{path}/?recursive")["items"]]


def test_keep_ttl_with_if_match_does_not_bring_back_an_expired_key(workspace: Workspace) -> None:
    api = Api(workspace.node(console=PORT))
    api(201, f"PUT keys/k?ttl_ms={HOUR_MS}", 1)
    api(204, "PUT keys/k?keep_ttl", 2, If_Match="*")
    check_equal(item(api, "k")["ttl_ms"], HOUR_MS)
    api(200, "POST keys/k", {"do": "renew", "ttl_ms": 1})
    until(lambda: api.http.get("/v1/keys/k").status == 404, "the key expires")
    api(412, "PUT keys/k?keep_ttl", 3, If_Match="*")
    api(404, "GET keys/k")


def test_listings_give_a_mount_points_group_also_as_its_value(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2", console=PORT)
    node.ctl("mount", "-p", "app.db", "2")
    api = Api(node)
    listed = api(200, "POST transaction", {"then": [{"do": "list", "path": "app"}]})
    for (entry,) in (
        api(200, "GET keys/app/?values")["items"],
        api(200, "GET keys/app/?values&recursive")["items"],
        listed["results"][0]["items"],
    ):
        fields = [entry.get(name) for name in ("kind", "group", "value", "bytes")]
        check_equal(fields, ["mount point", 2, {"text": "2"}, 1])


def test_a_limit_of_zero_is_refused(workspace: Workspace) -> None:
    node = workspace.node(console=PORT)
    node.ctl("put", "-p", "a.k", "1")
    for route in "keys/a/", "log/a/", "history/a/k", "sessions", "locks/", "topics/":
        check("at least 1" in Api(node)(400, f"GET {route}?limit=0")["detail"], route)


def test_a_temporary_key_is_renewed_and_expires(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2", console=PORT)
    node.ctl("mount", "far", "2")
    api = Api(node)
    for bad in (
        "k?ttl_ms=0",
        "k?ttl_ms=x",
        f"k?ttl_ms={2**53}",
        "k?ttl_ms=9&keep_ttl",
        "d/?ttl_ms=9",
    ):
        api(400, f"PUT keys/{bad}")
    api(201, f"PUT keys/far/k?ttl_ms={HOUR_MS}", 1, If_None_Match="*")
    api(412, f"PUT keys/far/k?ttl_ms={HOUR_MS}", 2, If_None_Match="*")
    api(204, f"PUT keys/far/k?ttl_ms={2 * HOUR_MS}", 3)
    api(409, "PUT keys/far/k", 4)
    index = item(api, "far/k")["index"]
    for fields, ttl_ms in ({}, 2 * HOUR_MS), ({"ttl_ms": HOUR_MS}, HOUR_MS):
        check(api(200, "POST keys/far/k", {"do": "renew", **fields})["index"] > index, "a write")
        now = item(api, "far/k")
        check_equal((now["ttl_ms"], now["index"], now["value"]), (ttl_ms, index, {"text": "3"}))
    api(412, "POST keys/far/k", {"do": "renew"}, If_Match='"1"')
    api(200, "POST keys/far/k", {"do": "renew", "ttl_ms": None})
    check_equal(item(api, "far/k")["ttl_ms"], HOUR_MS)
    api(200, "POST keys/far/k", {"do": "renew", "ttl_ms": 1})
    until(lambda: api.http.get("/v1/keys/far/k").status == 404, "the key expires")
    api(404, "POST keys/far/k", {"do": "renew"})
    put = {"do": "put", "path": "t", "value": "1", "ttl_ms": HOUR_MS}
    api(400, "POST transaction", {"then": [{**put, "keep_ttl": True}]})
    for operation in put, {"do": "renew", "path": "t", "ttl_ms": 2 * HOUR_MS}:
        api(200, "POST transaction", {"then": [operation]})
        check_equal(item(api, "t")["ttl_ms"], operation["ttl_ms"])


def test_set_ttl_converts_keys_and_directories(workspace: Workspace) -> None:
    api = Api(workspace.node(console=PORT))
    api(201, "PUT keys/d/k", 1)
    api(409, "PUT keys/d/k?ttl_ms=9", 2)
    for path in "d/k", "d":
        check_equal(api(409, f"POST keys/{path}", {"do": "renew"})["error"], "NOT_TEMP_NODE")
        for bad in {}, {"ttl_ms": 0}:
            api(400, f"POST keys/{path}", {"do": "set_ttl", **bad})
        for ttl_ms in HOUR_MS, 2 * HOUR_MS, None, None:
            api(200, f"POST keys/{path}", {"do": "set_ttl", "ttl_ms": ttl_ms})
            check_equal(item(api, path).get("ttl_ms"), ttl_ms)
            check_equal(item(api, "d/k")["value"], {"text": "1"})


def test_a_move_or_copy_never_overwrites(workspace: Workspace) -> None:
    api = Api(workspace.node(console=PORT))
    api(201, "PUT keys/a/x", 1)
    api(201, "PUT keys/a/d/y", 2)
    api(201, "PUT keys/a/empty/")
    for do in "copy", "move":
        for to, error in ("a/d/y", "VALUE_EXISTS"), ("a/empty", "DIR_EXISTS"):
            check_equal(api(409, "POST keys/a/x", {"do": do, "to": to})["error"], error)
        api(404, "POST keys/missing", {"do": do, "to": "b"})
        api(409, "POST keys/a/x/", {"do": do, "to": "b"})
        api(412, "POST keys/a/x", {"do": do, "to": "b"}, If_Match='"1"')
        api(400, "POST keys/", {"do": do, "to": "b"})
        for bad in {}, {"to": ""}, {"to": 1}, {"to": "b/"}, {"to": "b", "force": True}:
            api(400, "POST keys/a/x", {"do": do, **bad})
    api(400, "POST keys/a", {"do": "move", "to": "a/d/inside"})
    index = api(200, "POST keys/a/", {"do": "copy", "to": "new/b"})["index"]
    check_equal(paths(api, "new/b"), ["new/b/d/", "new/b/d/y", "new/b/empty/", "new/b/x"])
    check_equal([item(api, f"new/b/{name}")["index"] for name in ("x", "d/y")], [index, index])
    tag = f'"{item(api, "a/x")["index"]}"'
    api(200, "POST keys/a/x", {"do": "move", "to": "a/d/z"}, If_Match=tag)
    api(200, "POST keys/a/d", {"do": "move", "to": "c/d"})
    check_equal(paths(api, "a"), ["a/empty/"])
    check_equal(
        [api(200, f"GET keys/c/d/{name}?meta")["value"]["text"] for name in "yz"], ["2", "1"]
    )


def test_a_key_takes_its_type_along(workspace: Workspace) -> None:
    node = workspace.node(console=PORT)
    api = Api(node)
    shop = {"port": 1, "text": "2", "gone": 3, "old": {"on": True}}
    node.ctl("apply", workspace.file("shop.json", json.dumps(shop).encode()), "--to", "shop")
    api(204, "DELETE keys/shop/gone")
    api(200, "POST keys/shop/text", {"do": "move", "to": "shop/gone"})
    api(200, "POST keys/shop/port", {"do": "move", "to": "shop/p"})
    api(200, "POST keys/shop/p", {"do": "copy", "to": "shop/new/p"})
    api(200, "POST keys/shop/old/on", {"do": "move", "to": "shop/on"})
    api(200, "POST keys/shop/new", {"do": "copy", "to": "shop/twin"})
    check_equal(
        json.dumps(json.loads(node.ctl("export", "shop", "--format", "json").out), sort_keys=True),
        '{"gone": "2", "new": {"p": 1}, "old": {}, "on": true, "p": 1, "twin": {"p": 1}}',
    )
    check_equal(paths(api, "shop/old"), [])
    types = {"keys": {"on": "boolean", "p": "number"}, "list": False, "parts": 1}
    check_equal(api(200, "GET keys/shop/?types"), {"types": types})
    node.ctl("put", "shop.%types", "[")
    check_equal(api(200, "GET keys/shop/?types&stale")["types"]["malformed"], "shop/%25types")
    check("%types" in api(409, "POST keys/shop/p", {"do": "move", "to": "q"})["detail"], "cause")


def test_a_copy_is_whole_or_refused(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2", console=PORT)
    node.ctl("mount", "-p", "top.far", "2")
    node.ctl("put", "-p", "--ttl", "1h", "mixed.temporary", "1")
    api = Api(node)
    api(201, "PUT keys/a/x", 1)
    api(200, "POST keys/a", {"do": "copy", "to": "top/far/a"})
    api(200, "POST keys/top/far/a/x", {"do": "copy", "to": "back"})
    api(200, "POST keys/top/far/a/x", {"do": "move", "to": "top/far/y"})
    check_equal(item(api, "top/far/y")["value"], item(api, "back")["value"])
    api(200, "POST keys/top", {"do": "copy", "to": "copied"})
    api(200, "POST keys/top/far/y", {"do": "move", "to": "near"})
    api(200, "POST keys/top", {"do": "move", "to": "moved"})
    for path in ("copied/far/y", "near"):
        check_equal(item(api, path)["value"], item(api, "back")["value"])
    check_equal(api(200, "GET keys/moved/far/?count"), {"count": 1})
    for path, do, error in (
        ("mixed", "copy", "IS_TEMP_NODE"),
        ("mixed", "move", "IS_TEMP_NODE"),
    ):
        check_equal(api(409, f"POST keys/{path}", {"do": do, "to": "b"})["error"], error)
    many = [{"do": "put", "path": f"many/{i}", "value": ""} for i in range(5000)]
    api(200, "POST transaction", {"then": many})
    api(200, "POST keys/many", {"do": "copy", "to": "as_many"})
    check_equal(api(200, "GET keys/as_many/?count"), {"count": 5000})
    api(201, "PUT keys/many/more", 1)
    api(413, "POST keys/many", {"do": "copy", "to": "b"})
    api(404, "GET keys/b")


def test_concurrent_moves_keep_all_types(workspace: Workspace) -> None:
    node = workspace.node(console=PORT)
    api = Api(node)
    numbers = {f"n{i}": i for i in range(8)}
    node.ctl("apply", workspace.file("a.json", json.dumps(numbers).encode()), "--to", "a")
    with ThreadPoolExecutor(8) as pool:
        list(
            pool.map(
                lambda n: api(200, f"POST keys/a/{n}", {"do": "move", "to": f"b/{n}"}), numbers
            )
        )
    check_equal(json.loads(node.ctl("export", "b", "--format", "json").out), numbers)


def test_stale_reads_need_no_quorum(workspace: Workspace) -> None:
    cluster = lib.Cluster(workspace, console=PORT).start()
    leader = cluster.leader()
    used, unused = (Api(node) for number, node in cluster.nodes.items() if number != leader)
    used(201, "PUT keys/a/x", 1)
    index = item(used, "a/x")["index"]
    cluster.caught_up()
    until(lambda: used.http.get("/v1/keys/a/x?max_age_ms=60000").body == b"1", "a recent read")
    for bad in "stale=maybe", "max_age_ms=0", "max_age_ms=x", "max_age_ms=9&stale=false":
        used(400, f"GET keys/a/x?{bad}")
    used(400, "PUT keys/a/x?stale", 2)
    followers = [node for number, node in cluster.nodes.items() if number != leader]
    cluster.nodes[leader].pause()
    for api, node, other in zip((used, unused), followers, reversed(followers)):
        other.pause()
        node.resume()
        for path, status in ("x?stale", 200), ("?stale&count", 200), ("y?stale", 404):
            answer = api.http.get(f"/v1/keys/a/{path}")
            check_equal(answer.status, status, path)
            check(int(answer.headers["Dongting-Index"]) >= index, f"the index of {path}")
        check_equal(api(200, "GET keys/a/x?stale&meta")["index"], index)
        check_equal(api(200, "GET keys/?stale&match=x&values")["items"][0]["value"], {"text": "1"})
        check(api.http.get("/v1/keys/a?stale").headers["Location"].endswith("a/?stale"), "query")
        until(lambda api=api: api.http.get("/v1/keys/a/x?max_age_ms=1").status == 503, "too old")
        check_equal(api.http.get("/v1/keys/a/x?stale").body, b"1")
    for node in cluster.nodes.values():
        node.resume()


def test_a_transaction_reads_and_has_an_else_branch(workspace: Workspace) -> None:
    api = Api(workspace.node(console=PORT))
    api(201, "PUT keys/a/x", 1)
    get = {"do": "get", "path": "a/x"}
    then = [
        {"do": "put", "path": "a/x", "value": "2"},
        get,
        {"do": "get", "path": "a/missing"},
        {"do": "delete", "path": "a/missing", "absent_ok": True},
        {"do": "list", "path": "a", "recursive": True},
    ]
    body = {"if": [{"path": "a/x", "value": "1"}], "then": then, "else": [get]}
    done = api(200, "POST transaction", body)
    now = item(api, "a/x")
    del now["writer_name"]
    check_equal((done["succeeded"], done["index"]), (True, now["index"]))
    check_equal(
        done["results"][1:], [{"item": now}, {"item": None}, {}, {"next": None, "items": [now]}]
    )
    again = api(200, "POST transaction", body)
    check_equal((again["succeeded"], again["results"]), (False, [{"item": now}]))
    check_equal(api(200, "POST transaction", {"then": [get] * 20})["results"], [{"item": now}] * 20)
    for status, bad in (400, {"do": "get"}), (404, {"do": "delete", "path": "missing"}):
        error = api(status, "POST transaction", {**body, "else": [get, bad]})
        check_equal((error["branch"], error["operation"]), ("else", 1))


def test_the_callers_permissions_apply(workspace: Workspace) -> None:
    guarded = Guarded(workspace, console=PORT)
    node = guarded.cluster.nodes[1]
    owner = Api(node, guarded.add("owner", "admin ."))
    api = Api(node, guarded.add("app", "all a", "all single", "read b"))
    for path in "a/x", "b/x", "secret":
        owner(201, f"PUT keys/{path}", 1)
    api(200, "POST keys/a/x", {"do": "move", "to": "single"})
    api(200, "POST keys/b/x", {"do": "copy", "to": "a/x"})
    api(403, "POST keys/b/x", {"do": "move", "to": "a/y"})
    api(403, "POST keys/a/x", {"do": "copy", "to": "b/y"})
    api(403, "POST keys/secret", {"do": "copy", "to": "a/y"})
    api(403, "POST transaction", {"then": [{"do": "get", "path": "secret"}]})
    owner(200, "GET keys/secret?stale&meta")
    api(403, "GET keys/secret?stale")
    api(200, "GET keys/b/x?stale&meta")


if __name__ == "__main__":
    lib.main(globals())
