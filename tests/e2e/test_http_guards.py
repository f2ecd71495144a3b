"""What keeps a slow, late or interrupted HTTP client from a wrong result (docs/reference/HTTP.md)."""

from __future__ import annotations

import socket
from typing import Any
from urllib.parse import quote

import lib
from lib import Workspace, check, check_equal
from helpers.console import Events
from helpers.http_api import HOUR_MS, PORT, Api, Queue


def write(api: Api, value: str, *paths: str) -> Any:
    puts = [{"do": "put", "path": path, "value": value} for path in paths]
    return api(200, "POST transaction", {"then": puts})


def test_an_abandoned_write_does_not_run(workspace: Workspace) -> None:
    node = workspace.node(console=PORT)
    api = Api(node)
    host, port = api.http.address.split(":")
    node.pause()
    with socket.create_connection((host, int(port)), lib.WAIT_S) as connection:
        connection.sendall(
            f"PUT /v1/keys/k HTTP/1.1\r\nHost: {host}:{port}\r\nContent-Length: 1\r\n\r\n1".encode()
        )
        connection.shutdown(socket.SHUT_WR)
        node.resume()
        check_equal(connection.recv(12), b"HTTP/1.1 400")
    api(404, "GET keys/k")


def test_a_listing_shows_one_moment(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2", console=PORT)
    node.ctl("mount", "-p", "far.m", "2")
    api = Api(node)
    for top, query, middle in (
        ("flat", "values", "m"),
        ("numbers", "values&numeric", "m"),
        ("deep", "values&recursive", "m/x"),
        ("found", "values&match=found", "m/x"),
        ("far", "values&recursive", "m/x"),
    ):
        paths = [f"{top}/{name}" for name in ("a", middle, "y", "z")]
        write(api, "old", *paths)
        whole = api(200, f"GET keys/{top}/?{query}")["items"]
        page = api(200, f"GET keys/{top}/?{query}&limit=1")
        items = page["items"]
        write(api, "new", *paths, f"{top}/b", f"{top}/{middle}2")
        api(204, f"DELETE keys/{top}/y")
        while page["next"]:
            page = api(200, f"GET keys/{top}/?{query}&limit=1&after={page['next']}")
            items += page["items"]
        for found in items, whole:
            found[:] = [(item["path"], item.get("value")) for item in found]
        check_equal(items, whole, top)


def test_next_works_whether_or_not_it_is_encoded(workspace: Workspace) -> None:
    api = Api(workspace.node(console=PORT))
    names = ["web", "web-1", "web//01ce08000091", "web%2E%2E01", "a b+c&d#", "é", "x~2F", "100%25"]
    for name in (quote(name, safe="") for name in names):
        api(201, f"PUT keys/k/{name}/{name}", 1)
        api(201, f"PUT topics/t/{name}")
        api(200, f"POST locks/l/{name}/lock", {"do": "acquire", "lease_ms": HOUR_MS})
        timer = {"delay_ms": HOUR_MS, "messages": [{"value": "m"}]}
        api(201, f"PUT timers/t/{quote(names[0])}/{name}", timer)
    encoders = (
        str,
        lambda text: quote(text, safe=""),
        lambda text: "".join(f"%{byte:02X}" for byte in text.encode()),
    )
    for route in "keys/k/?", "keys/k/?recursive&", "topics/t/?", "locks/l/?", "timers/t/web/?":
        whole = [item["path"] for item in api(200, f"GET {route}limit=99")["items"]]
        check(len(whole) >= len(names), route)
        for encode in encoders:
            pages = [api(200, f"GET {route}limit=1")]
            while pages[-1]["next"] and len(pages) < 99:
                pages.append(api(200, f"GET {route}limit=1&after={encode(pages[-1]['next'])}"))
            check_equal([item["path"] for page in pages for item in page["items"]], whole, route)


def test_an_unset_variable_removes_nothing(workspace: Workspace) -> None:
    node = workspace.node(console=PORT)
    api = Api(node)
    before = {"do": "revert", "index": write(api, "1", "other")["index"], "dry_run": True}
    write(api, "1", "d/k")
    api(201, "PUT topics/t")
    for request in "keys/d/?recursive", "keys/d?recursive=", "keys/?recursive", "topics/t/":
        api(400, f"DELETE {request}")
    for request in "d/?prune", "?prune", "?prune&root=", "d?prune=", "d?prune&allow_empty=":
        api(400, f"PUT documents/{request}", {"new": 1})
    for request in "d/", "":
        api(400, f"POST log/{request}", before)
    api(400, "POST cluster/members", {"group": None, "do": "remove", "node": 1, "dry_run": True})
    api(204, "DELETE topics/t")
    check_equal(api(200, "POST log/?root", before)["removed"], 2)
    check_equal(api(200, "PUT documents/?prune&root", {"new": 1})["removed"], 3)


def test_a_condition_on_a_directory_covers_what_is_moved_or_copied(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2", console=PORT)
    node.ctl("mount", "far", "2")
    api = Api(node)
    for do, to in ("copy", "copied"), ("move", "moved"), ("move", "far/moved"):
        for newer in "d/new", "d/sub/k":
            write(api, "1", "d/sub/k")
            listed = str(api(200, "GET keys/d/")["index"])
            write(api, "2", newer)
            api(412, "POST keys/d", {"do": do, "to": to}, If_Match=listed)
        listed = str(api(200, "GET keys/d/")["index"])
        api(200, "POST keys/d", {"do": do, "to": to}, If_Match=listed)


def test_an_index_that_a_restore_has_undone_is_no_condition(workspace: Workspace) -> None:
    node = workspace.node(console=PORT)
    api = Api(node)
    kept = write(api, "unpaid", "inbox/order")["index"]
    backup = f"{workspace.path}/backup"
    node.ctl("backup", "save", backup)
    api(204, "DELETE keys/inbox/order")
    listed = api(200, "GET keys/inbox/")["index"]
    node.stop()
    node = workspace.node("restored", start=False, console=PORT)
    lib.run([workspace.program("dtd"), "--restore", backup, "--data-dir", node.data_dir])
    api = Api(node.start())
    api(412, "DELETE keys/inbox?recursive", If_Match=str(listed))
    node.ctl("txn", f"if index inbox < {listed + 1}", "then rm -r inbox", code=4)
    api(200, "GET keys/inbox/order?meta")
    node.ctl("txn", f"if index inbox < {kept + 1}", "then rm -r inbox")


def test_only_the_types_of_its_own_directory_excuse_a_value(workspace: Workspace) -> None:
    api = Api(workspace.node(console=PORT))
    api(200, "PUT documents/cfg", {"port": 1})
    for status, directory in (400, "other"), (200, "cfg"):
        pairs = ("cfg/port", "x"), (f"{directory}/%25types", "{}")
        puts = [{"do": "put", "path": path, "value": value} for path, value in pairs]
        api(status, "POST transaction", {"then": puts})


def test_a_listing_fails_without_its_moment(workspace: Workspace) -> None:
    node = workspace.node(console=PORT, history_bytes_max="256KiB")
    api = Api(node)
    write(api, "old", "d/a", "d/b")
    after = api(200, "GET keys/d/?values&limit=1")["next"]
    for _ in range(20):
        write(api, "new" * 20000, "d/b")
    api(410, f"GET keys/d/?values&after={after}")
    api(400, "GET keys/d/?after=a..xyz")


def test_a_condition_on_a_directory_covers_its_keys(workspace: Workspace) -> None:
    node = workspace.node(console=PORT)
    api = Api(node)
    write(api, "1", "d/sub/k")
    for newer in "d/new", "d/sub/new", "d/sub/k":
        listed = api(200, "GET keys/d/")["index"]
        item = api(200, "GET keys/d?meta")
        write(api, "2", newer)
        api(412, "DELETE keys/d?recursive", If_Match=f'"{listed}"')
        removal = {"do": "delete", "path": "d", "recursive": True}
        conditions = [{"path": "d", "index": item["index"]}]
        api(412, "POST transaction", {"if": conditions, "then": [removal]})
        api(400, "POST transaction", {"if": None, "then": [removal]})
        node.ctl("txn", f"if version d {item['version']}", "then rm -r d", code=4)
        api(200, f"GET keys/{newer}?meta")
    api(204, "DELETE keys/d?recursive", If_Match=str(api(200, "GET keys/d/")["index"]))
    api(404, "GET keys/d?meta")


def test_keep_ttl_makes_no_permanent_key(workspace: Workspace) -> None:
    node = workspace.node(console=PORT)
    api = Api(node)
    api(404, "PUT keys/d/k?keep_ttl", 1)
    put = {"do": "put", "path": "d/k", "value": "1", "keep_ttl": True}
    api(404, "POST transaction", {"then": [put]})
    node.ctl("put", "-p", "--keep-ttl", "d.k", "1", code=3)
    api(404, "GET keys/d?meta")
    node.ctl("put", "-p", "--keep-ttl", "--ttl", "1h", "d.k", "1")
    api(204, "PUT keys/d/k?keep_ttl", 2)
    check_equal(api(200, "GET keys/d/k?meta")["ttl_ms"], HOUR_MS)


def test_a_cursor_names_its_cluster(workspace: Workspace) -> None:
    old, new = (Api(workspace.node(f"n{n}", console=PORT, cluster_id=n)) for n in (1, 2))
    cursor = old(200, "GET watch/?wait_ms=0")["next"]
    for api in old, new:
        for number in range(10):
            write(api, "1", f"k{number}")
    check_equal(len(old(200, f"GET watch/?wait_ms=0&after={cursor}")["items"]), 10)
    new(410, f"GET watch/?wait_ms=0&after={cursor}")
    events = Events(new.http, f"/v1/watch/?after={cursor}")
    check_equal(events.next()[0], "missed")
    events.close()
    workspace.nodes[1].ctl("watch", "", "--cursor", "--from", cursor, code=12)
    unnamed = cursor.partition("@")[0]
    check_equal(len(old(200, f"GET watch/?wait_ms=0&after={unnamed}")["items"]), 10)


def test_a_removed_queue_stays_removed(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2", console=f"tcp://127.0.0.1:{lib.free_ports(1)[0]}")
    api = Api(node)
    api.fill("a/t", 2)
    queue = Queue(api, "a/t/q")
    queue.take()
    api(204, "DELETE queues/a/t/q")
    queue.do("take", 404)
    node.ctl("snapshot", "take")
    node.restart()
    node.ctl("move-subtree", "a", "--to", "2")
    queue.do("take", 404)
    node.ctl("work", "a.t", "--consumer", "q", "--drain", "--", "true", code=3)
    check_equal(api(200, "GET topics/a/t")["consumers"], [])
    check_equal(len(Queue(api, "a/t/other").take()["items"]), 1)
    check_equal(len(queue.add().take()["items"]), 1)


if __name__ == "__main__":
    lib.main(globals())
