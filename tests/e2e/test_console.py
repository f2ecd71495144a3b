"""The HTTP interface of a node: keys, conditions, lists, and who may ask (docs/reference/HTTP.md)."""

import concurrent.futures
import http.client
import json
import os
import re
import socket
import threading
import urllib.parse
from typing import Any, Dict, List, Optional, Tuple

import lib
from lib import check, check_equal, until
from helpers.access import Guarded
from helpers.console import JSON, Answer, Events, Http, bearer, told


UNCHANGED = "nothing to change: the group already has this configuration"


def console(workspace: lib.Workspace, **settings: str) -> Http:
    return Http(workspace.node(console="tcp://127.0.0.1:*", **settings))


def test_values_come_back_as_they_went(workspace: lib.Workspace) -> None:
    node = workspace.node(console="tcp://127.0.0.1:*")
    http_ = Http(node)
    values = (
        b"postgres://db1",
        b"",
        bytes(range(256)),
        b"<script>alert(1)</script>",
        b"x" * 1048576,
    )
    for number, value in enumerate(values):
        path = f"/v1/keys/app/db/v{number}"
        check_equal(http_.put(path, value).status, 201, "a new key")
        answer = http_.get(path)
        check_equal((answer.status, answer.body), (200, value), path)
        check(
            not answer.headers["Content-Type"].startswith("text/html"),
            "no browser takes it for a page",
        )
        check_equal(http_.put(path, value).status, 204, "a key that was there")
    check_equal(node.ctl("get", "app.db.v0").out, values[0], "what dtctl sees")
    check_equal(http_.get("/v1/keys/app.db.v0").body, values[0], "with dots")
    check_equal(http_.put("/v1/keys/zipped", b"x", Content_Encoding="gzip").status, 415)
    check_equal(http_.get("/v1/keys/zipped").status, 404, "nothing is stored")
    check_equal(http_.put("/v1/keys/plain", b"x", Content_Encoding="identity").status, 201)
    check_equal(http_.error("PUT", "/v1/keys/large", b"x" * 1048577), "413 VALUE_TOO_LONG")
    check_equal(http_.error("PUT", "/v1/keys/larger", b"x" * 5000000), "413 VALUE_TOO_LONG")
    node.stop()


def test_names_may_be_any_bytes(workspace: lib.Workspace) -> None:
    http_ = console(workspace)
    names = ("a b", "a/b", "100%", "?a=b&c#d", "\u00e9\U0001f600", "@x", "%2f", "+", "\\", '"')
    for name in names:
        encoded = "/v1/keys/names/" + urllib.parse.quote(name, safe="").replace("%25", "%25;")
        check_equal(http_.put(encoded, name.encode()).status, 201, encoded)
        check_equal(http_.get(encoded).body, name.encode(), encoded)
    check_equal(http_.put("/v1/keys/names/%ff%00", b"odd").status, 201)
    found = {item["path"]: item["name"] for item in http_.items("/v1/keys/names/?limit=3")}
    check_equal(sorted(found.values()), sorted((*names, "\ufffd\0")), "names")
    for path in found:
        check_equal(http_.get("/v1/keys/" + path).status, 200, path)
    check_equal(http_.error("GET", "/v1/keys/a%2"), "400 INVALID_KEY")
    check_equal(http_.error("GET", "/v1/keys/a//b"), "400 INVALID_KEY")
    check_equal(http_.error("PUT", "/v1/keys/" + "x" * 9000, b""), "414 KEY_TOO_LONG")


def test_conditions_are_those_of_http(workspace: lib.Workspace) -> None:
    http_ = console(workspace)
    key = "/v1/keys/counter"
    check_equal(http_.put(key, b"0", If_Match="*").status, 412, "a key that is not there")
    first = http_.put(key, b"1", If_None_Match="*").headers["ETag"]
    check_equal(http_.put(key, b"1", If_None_Match="*").status, 412, "a key that is there")
    check_equal(http_.get(key).headers["ETag"], first)
    second = http_.put(key, b"2", If_Match=first)
    check_equal(second.status, 204)
    check_equal(http_.put(key, b"3", If_Match=first).json()["error"], "CAS_MISMATCH")
    check_equal(
        http_.put(key, b"3", If_Match=f'"1", {second.headers["ETag"]}').status, 204, "one of two"
    )
    now = http_.get(key)
    check_equal(now.body, b"3")
    same = http_.get(key, **{"If-None-Match": now.headers["ETag"]})
    check_equal((same.status, same.body), (304, b""))
    check_equal(http_.ask("DELETE", key, headers={"If-Match": first}).status, 412)
    check_equal(http_.ask("DELETE", key, headers={"If-Match": now.headers["ETag"]}).status, 204)
    check_equal(http_.error("GET", key), "404 NOT_FOUND")
    check_equal(http_.error("DELETE", key), "404 NOT_FOUND")


def test_every_line_of_a_condition_counts(workspace: lib.Workspace) -> None:
    http_ = console(workspace)
    key = "/v1/keys/k"
    tag = http_.put(key, b"old").headers["ETag"]
    for method in ("PUT", "DELETE"):
        for last in (tag, "*"):
            check_equal(
                http_.ask_lines(method, key, 'If-None-Match: "0"', f"if-none-match: {last}"),
                412,
                method,
            )
        check_equal(http_.ask_lines(method, key, 'If-Match: "0"', 'If-Match: "99999"'), 412, method)
        check_equal(
            http_.ask_lines(method, key, "If-None-Match: " + tag.strip('"')),
            412,
            "a tag without quotes",
        )
        for line in (
            'If-Match: *, "1"',
            'If-Match: "1", *',
            "If-Match: *x",
            "If-None-Match: ",
            "If-None-Match: ,",
        ):
            check_equal(http_.ask_lines(method, key, line), 400, line)
    check_equal(http_.ask_lines("GET", key, 'If-None-Match: "0"', f"If-None-Match: {tag}"), 304)
    check_equal(http_.get(key).body, b"old")
    check_equal(http_.ask_lines("PUT", key, 'If-Match: "0"', f"If-Match: {tag}"), 204)
    check_equal(
        http_.ask_lines(
            "DELETE", key, 'If-Match: "0"', f"If-Match: {http_.get(key).headers['ETag']}"
        ),
        204,
    )


def race(http_: Http, methods: List[str], key: str, condition: Dict[str, str]) -> List[int]:
    """Send one request for each method at the same moment; the body is its position. Returns the statuses."""
    start = threading.Barrier(len(methods), timeout=lib.WAIT_S)

    def write(number: int) -> int:
        connection = http.client.HTTPConnection(http_.address, timeout=lib.WAIT_S)
        connection.connect()
        start.wait()
        connection.request(
            methods[number], key, str(number) if methods[number] == "PUT" else None, condition
        )
        status = connection.getresponse().status
        connection.close()
        return status

    with concurrent.futures.ThreadPoolExecutor(len(methods)) as pool:
        return list(pool.map(write, range(len(methods))))


def test_of_many_writers_with_one_etag_exactly_one_wins(workspace: lib.Workspace) -> None:
    http_ = console(workspace)
    for turn in range(10):
        for methods in (["PUT"] * 16, ["DELETE"] * 16, ["PUT", "DELETE"] * 8):
            tag = http_.put("/v1/keys/k", b"old").headers["ETag"]
            statuses = race(http_, methods, "/v1/keys/k", {"If-Match": tag})
            check_equal(sorted(statuses), [204] + [412] * 15, f"statuses of {set(methods)}")
            winner, now = statuses.index(204), http_.get("/v1/keys/k")
            check_equal(
                now.body.decode() if now.status == 200 else now.status,
                str(winner) if methods[winner] == "PUT" else 404,
            )
        statuses = race(http_, ["PUT"] * 16, f"/v1/keys/new{turn}", {"If-None-Match": "*"})
        check_equal(sorted(statuses), [201] + [412] * 15, "statuses of creations")


def test_a_write_with_a_header_that_cannot_be_honoured_is_refused(workspace: lib.Workspace) -> None:
    http_ = console(workspace)
    http_.put("/v1/keys/k", b"old")
    for method in ("PUT", "DELETE"):
        for line in (
            "Content-Range: bytes 3-5/6",
            "Range: bytes=3-5",
            "If-Unmodified-Since: Sat, 01 Jan 2000 00:00:00 GMT",
        ):
            check_equal(http_.ask_lines(method, "/v1/keys/k", line), 400, f"{method} with {line}")
    check_equal(
        http_.ask_lines(
            "PUT", "/v1/keys/k", "Content-Encoding: identity", "Content-Encoding: gzip"
        ),
        415,
    )
    check_equal(
        http_.ask(
            "PUT",
            "/v1/keys/k",
            b"1\r\nx\r\n0\r\n\r\n",
            {"Transfer-Encoding": "chunked", "transfer-encoding": "gzip"},
        ).status,
        400,
    )
    check_equal(http_.get("/v1/keys/k", Range="bytes=0-0").body, b"old")


def test_a_malformed_header_line_is_refused(workspace: lib.Workspace) -> None:
    http_ = console(workspace)
    http_.put("/v1/keys/k", b"old")
    host, port = http_.address.split(":")

    def status(method: str, lines: str) -> int:
        with socket.create_connection((host, int(port)), lib.WAIT_S) as peer:
            peer.sendall(
                f"{method} /v1/keys/k HTTP/1.1\r\n{lines}\r\nHost: {http_.address}\r\nContent-Length: 3\r\n\r\nnew".encode()
            )
            answer = http.client.HTTPResponse(peer)
            answer.begin()
            check(
                answer.status != 400 or answer.will_close,
                f"the connection is closed after {lines!r}",
            )
            return answer.status

    for method in ("PUT", "DELETE"):
        for lines in (
            'If-Match : "1"',
            'If-Match\t: "1"',
            ' If-Match: "1"',
            'If Match: "1"',
            'If-Match\u00a0: "1"',
            '"If-Match": "1"',
            'X: y\rIf-Match: "1"',
            "Content-Length : 0",
        ):
            check_equal(status(method, lines), 400, f"{method} with {lines!r}")
        for lines in (
            'If-Match:\r\n "1"',
            "If-None-Match:\r\n *",
            "If-None-Match:\r\n\t*",
            'If-Match: "1",\r\n "0"',
        ):
            check_equal(status(method, lines), 400, f"{method} with {lines!r}")
    check_equal(http_.get("/v1/keys/k").body, b"old")
    check_equal(status("PUT", "X_y.z~1:\t a b \r\nEmpty:\r\nCookie: a=b; c"), 204)


def test_flags_are_read_by_their_values(workspace: lib.Workspace) -> None:
    node = workspace.node(console="tcp://127.0.0.1:*")
    http_ = Http(node)
    http_.put("/v1/keys/app/db/url", b"x")
    node.ctl("quota", "set", "app", "--keys", "100")
    node.ctl("put", "short", "1", "--ttl", "1h")
    for off in ("false", "False", "0", "no", "OFF", "0&recursive=false", "%66alse"):
        check_equal(http_.error("DELETE", f"/v1/keys/app?recursive={off}"), "409 HAS_CHILDREN")
    check_equal(
        [http_.get(f"/v1/keys/app/?{query}").status for query in ("limit=%31", "recursive=%00")],
        [200, 400],
    )
    check_equal(http_.put("/v1/keys/short?keep_ttl=false", b"2").status, 409)
    check_equal(http_.put("/v1/keys/short?keep_ttl=true", b"2").status, 204)
    reads = [
        ("/v1/keys/app/db/url", "meta"),
        ("/v1/quotas/", "near"),
        ("/v1/keys/app/", "recursive"),
        *(("/v1/keys/app/db/", flag) for flag in ("meta", "names", "values", "count")),
    ]
    for path, flag in reads:
        plain, flagged = (
            re.sub(rb'"index": \d+', b"", http_.get(path + query).body)
            for query in ("", f"?{flag}")
        )
        check(plain != flagged, f"{flag} changes the answer of {path}")
        for value, expected in (("false", plain), ("True", flagged), ("1", flagged), ("", flagged)):
            check_equal(
                re.sub(rb'"index": \d+', b"", http_.get(f"{path}?{flag}={value}").body),
                expected,
                f"{path}?{flag}={value}",
            )
    events = Events(http_, "/v1/watch/app/?initial=false&names=0&previous=no")
    check_equal(events.next()[0], "ready")
    http_.put("/v1/keys/app/db/url", b"y")
    name, data = events.next()
    check_equal(
        (name, told(data), "previous" in data["changes"][0]), ("change", ["app/db/url=y"], False)
    )
    events.close()
    flags = [
        ("DELETE", "/v1/keys/app", "recursive"),
        ("PUT", "/v1/keys/short", "keep_ttl"),
        *(("GET", *read) for read in reads),
        *(("GET", "/v1/watch/app/", flag) for flag in ("initial", "names", "previous")),
    ]
    for method, path, flag in flags:
        for query in (f"{flag}=maybe", f"{flag}&{flag}=false", f"{flag}=0&{flag}=1"):
            answer = http_.ask(method, f"{path}?{query}")
            check(
                answer.status == 400 and flag in answer.json()["detail"],
                f"{method} {path}?{query}: {answer.body!r}",
            )
    for address in (
        "keys/app/?limit=1&limit=2",
        "keys/app/?after=a&after=b",
        "watch/app/?depth=node&depth=subtree",
        "keys/app/?count&match=x",
    ):
        check_equal(http_.get("/v1/" + address).status, 400, address)
    check_equal(http_.ask("DELETE", "/v1/keys/app?recursive=yes&recursive").status, 204)


def test_a_listing_of_the_past_does_not_vouch_for_newer_keys(workspace: lib.Workspace) -> None:
    http_ = console(workspace)
    then = http_.put("/v1/keys/p/a", b"1").headers["ETag"].strip('"')
    http_.put("/v1/keys/p/b", b"2")
    for target in "keys/p/?", "keys/p/?packed&", "keys/p/?count&", "keys/p/a?", "documents/p?":
        check_equal(http_.get(f"/v1/{target}at={then}").headers["Dongting-Index"], then, target)
        check("Dongting-Index" not in http_.get(f"/v1/{target}at=0s+ago").headers, target)
    for at, expected in (then, int(then)), ("0s+ago", 0):
        index = http_.get(f"/v1/keys/p/?at={at}").json()["index"]
        check_equal(index, expected)
        guard = {"If-Match": f'"{index}"'}
        check_equal(http_.ask("DELETE", "/v1/keys/p?recursive", headers=guard).status, 412)


def test_a_key_has_a_past(workspace: lib.Workspace) -> None:
    http_ = console(workspace)
    tags = [http_.put("/v1/keys/k", value).headers["ETag"].strip('"') for value in (b"old", b"new")]
    check_equal(http_.get(f"/v1/keys/k?at={tags[0]}").body, b"old")
    check_equal(http_.get(f"/v1/keys/k?at={tags[1]}&meta").json()["value"], {"text": "new"})
    check_equal(http_.error("GET", "/v1/keys/k?at=1000000"), "400 CLIENT_REQ_ERROR")
    check_equal(http_.error("GET", "/v1/keys/k?at=x"), "400 INVALID")
    check_equal(http_.error("GET", "/v1/keys/k?att=1"), "400 INVALID")


def test_directories_are_told_from_values(workspace: lib.Workspace) -> None:
    http_ = console(workspace)
    check_equal(http_.put("/v1/keys/app/", b"").status, 201)
    check_equal(http_.put("/v1/keys/app/", b"").status, 204)
    check_equal(http_.error("PUT", "/v1/keys/app/", b"value"), "400 INVALID")
    check_equal(http_.error("PUT", "/v1/keys/app", b"value"), "409 DIR_EXISTS")
    check_equal(http_.put("/v1/keys/app/x", b"value").status, 201)
    moved = http_.get("/v1/keys/app")
    check_equal((moved.status, moved.headers["Location"]), (307, "/v1/keys/app/"))
    check_equal(http_.get("/v1/keys/app?meta").json()["kind"], "directory")
    check_equal([item["path"] for item in http_.items("/v1/keys/app/")], ["app/x"])
    check_equal(http_.error("GET", "/v1/keys/app/x/"), "409 PARENT_NOT_DIR")
    check("without a slash" in http_.get("/v1/keys/app/x/?count").json()["detail"], "what to do")
    check_equal(http_.error("PUT", "/v1/keys/app/x/y", b""), "409 PARENT_NOT_DIR")
    check_equal(http_.error("DELETE", "/v1/keys/app/x/"), "400 INVALID_KEY")
    check_equal(http_.error("DELETE", "/v1/keys/none"), "404 NOT_FOUND")
    check_equal(http_.error("DELETE", "/v1/keys/app"), "409 HAS_CHILDREN")
    check_equal(http_.ask("DELETE", "/v1/keys/app?recursive").status, 204)
    check_equal(http_.error("DELETE", "/v1/keys/?recursive"), "400 INVALID_KEY")


def test_large_values_do_not_cut_lists(workspace: lib.Workspace) -> None:
    http_ = console(workspace)
    for number in range(6):
        http_.put(f"/v1/keys/d/k{number}", b"x" * 1000000)
    check_equal(
        [item["name"] for item in http_.get("/v1/keys/d/").json()["items"]],
        [f"k{number}" for number in range(6)],
    )
    found = http_.get("/v1/keys/?match=d/k").json()["items"]
    check_equal(
        ([item["path"] for item in found], found[0]["bytes"]),
        ([f"d/k{number}" for number in range(6)], 1000000),
    )
    one = http_.get("/v1/keys/d/?values&limit=5").json()
    check_equal((len(one["items"]), one["next"][:4]), (1, "k0.."), "a page with values")


def test_a_large_directory_is_quick(workspace: lib.Workspace) -> None:
    node = workspace.node(console="tcp://127.0.0.1:*")
    http_ = Http(node)
    lines = "".join(f"put big.k{number:06} {number}\n" for number in range(100000))
    node.ctl("mkdir", "big")
    node.ctl("batch", "-", stdin=lines.encode())
    check_equal(http_.get("/v1/keys/big/?count").json(), {"count": 100000})
    lib.in_time(
        0.3,
        [lambda: http_.get("/v1/keys/big/?limit=200&after=k050000")] * 3,
        "a page in the middle",
    )
    page = http_.get("/v1/keys/big/?limit=200&after=k050000&values").json()
    check_equal(
        (len(page["items"]), page["items"][0]["value"], page["next"][:9]),
        (200, {"text": "50001"}, "k050200.."),
    )
    lib.in_time(1, [lambda: http_.get("/v1/keys/?match=K09999")] * 3, "a search through all")
    found = [item["name"] for item in http_.items("/v1/keys/?match=BIG/k09999&limit=4")]
    check_equal(found, [f"k{number:06}" for number in range(99990, 100000)])
    check_equal(sum(1 for _ in http_.items("/v1/keys/big/?names&limit=10000")), 100000)


def test_changes_come_as_they_happen(workspace: lib.Workspace) -> None:
    node = workspace.node(console="tcp://127.0.0.1:*")
    http_ = Http(node)
    http_.put("/v1/keys/app/", b"")
    events = Events(http_, "/v1/watch/app/?previous")
    events.until("ready")
    http_.put("/v1/keys/app/x", b"1")
    http_.put("/v1/keys/other", b"1")
    http_.put("/v1/keys/app/x", b"2")
    http_.ask("DELETE", "/v1/keys/app/x")
    check_equal(told(events.until("change")), ["app/x=1"])
    seen = events.id
    change = events.until("change")
    check_equal(
        (told(change), change["changes"][0]["previous"]["value"]), (["app/x=2"], {"text": "1"})
    )
    check_equal(told(events.until("change")), ["app/x-"])
    again = Events(http_, "/v1/watch/app/?after=1.1", Last_Event_ID=seen)
    check_equal(told(again.until("change")), ["app/x=2"], "what follows the last event heard")
    state = Events(http_, "/v1/watch/?initial&names")
    state.until("begin")
    check_equal(told(state.until("state")), ["=", "app/=", "other="])
    state.until("end")
    alone = Events(http_, "/v1/watch/app?depth=node")
    alone.until("ready")
    http_.put("/v1/keys/app/x", b"3")
    http_.ask("DELETE", "/v1/keys/app?recursive")
    check_equal(told(alone.until("change")), ["app-"])
    check_equal(http_.error("GET", "/v1/watch/?after=17"), "400 INVALID")
    node.stop(5)
    while state.next()[0]:  # it ends
        pass


def test_who_missed_something_is_told(workspace: lib.Workspace) -> None:
    http_ = console(workspace, history_bytes_max="64KiB")
    http_.put("/v1/keys/k", b"first")
    heard = Events(http_, "/v1/watch/")
    heard.until("ready")
    heard.close()
    keeper = Events(http_, "/v1/watch/nothing")  # without any watch a node keeps no history
    keeper.until("ready")
    for number in range(40):
        http_.put("/v1/keys/k", bytes([97 + number % 26]) * 8000)
    events = Events(http_, "/v1/watch/k", Last_Event_ID=heard.id)
    check_equal(events.until("missed"), {"after": int(heard.id.split(".")[1].split("@")[0])})
    events.until("begin")
    check_equal(told(events.until("state")), ["k=" + "n" * 8000])
    events.until("end")
    moved = Events(http_, "/v1/watch/k", Last_Event_ID="9.3")
    moved.until("missed")
    moved.until("end")


def test_a_large_revision_is_one_event(workspace: lib.Workspace) -> None:
    http_ = console(workspace)
    for number in range(12):
        http_.put(f"/v1/keys/big/k{number}", b"x" * 1_000_000)
    events = Events(http_, "/v1/watch/?previous")
    events.until("ready")
    http_.ask("DELETE", "/v1/keys/big?recursive")
    changes = events.until("change")["changes"]
    check_equal(
        [len(change["previous"]["value"]["text"]) for change in changes[:-1]], [1_000_000] * 12
    )


def test_watches_go_on_when_a_leader_dies(workspace: lib.Workspace) -> None:
    cluster = lib.Cluster(workspace, console="tcp://127.0.0.1:*").start()
    leader = cluster.leader()
    http_ = Http(next(node for number, node in cluster.nodes.items() if number != leader))
    events = Events(http_, "/v1/watch/")
    events.until("ready")
    http_.put("/v1/keys/k", b"0")
    cluster.nodes[leader].kill()
    until(lambda: http_.put("/v1/keys/k", b"1").status == 204, "writes go on")
    values = []
    while "k=1" not in values:
        values += told(events.until("change"))
    check_equal(values[0], "k=0", "nothing is lost")


def test_watches_are_bounded_and_given_back(workspace: lib.Workspace) -> None:
    http_ = console(workspace, console_watches_max="32")
    watches = [Events(http_, "/v1/watch/") for _ in range(32)]
    check_equal(http_.error("GET", "/v1/watch/"), "503 TOO_MANY_WATCHES")
    check_equal(http_.get("/v1/keys/").status, 200, "others are served")
    for watch in watches:
        watch.close()
    until(lambda: Events(http_, "/v1/watch/").answer.status == 200, "there is room again")


def test_a_key_tells_its_history(workspace: lib.Workspace) -> None:
    http_ = console(workspace, history_bytes_max="64KiB")

    def history(parameters: str = "") -> Tuple[bool, List[Any]]:
        answer = http_.get("/v1/history/k" + parameters).json()
        return answer["complete"], [
            item.get("value", {}).get("text", "removed") for item in answer["items"]
        ]

    keeper = Events(http_, "/v1/watch/nothing")  # without any watch a node keeps no history
    keeper.until("ready")
    check_equal(history(), (True, []))
    for value in (b"a", b"b"):
        http_.put("/v1/keys/k", value)
    http_.ask("DELETE", "/v1/keys/k")
    check_equal(history(), (True, ["removed", "b", "a"]))
    http_.put("/v1/keys/k", b"c")
    check_equal(history("?limit=2"), (False, ["c", "removed"]))
    for _ in range(20):
        http_.put("/v1/keys/other", b"x" * 8000)
    check_equal(history(), (False, ["c"]), "what it is, though its change is forgotten")
    http_.put("/v1/keys/k", b"d")
    check_equal(history(), (False, ["d", "c"]))


def test_locks_sessions_and_quotas_are_seen(workspace: lib.Workspace) -> None:
    node = workspace.node(console="tcp://127.0.0.1:*")
    http_ = Http(node)
    http_.put("/v1/keys/app/", b"")
    check_equal(http_.get("/v1/locks/").json(), {"next": None, "items": []})
    holders = [
        node.ctl_start("lock", "app.leader", "--value", name, "--", "sleep", "60")
        for name in ("db1", "db2")
    ]

    def contenders() -> List[Any]:
        return [
            each for lock in http_.get("/v1/locks/").json()["items"] for each in lock["contenders"]
        ]

    until(lambda: len(contenders()) == 2, "one holds, one waits")
    check_equal([each["holds"] for each in contenders()], [True, False])
    check_equal({each["value"]["text"] for each in contenders()}, {"db1", "db2"})
    check_equal(http_.get("/v1/locks/app/leader").json()["items"][0]["path"], "app/leader")
    first = contenders()[0]["session"]
    check_equal(
        {item["session"] for item in http_.get("/v1/sessions").json()["items"]},
        {each["session"] for each in contenders()},
    )
    check_equal(
        [
            key["path"].rpartition("/")[0]
            for key in http_.get(f"/v1/sessions/{first}").json()["keys"]
        ],
        ["app/leader"],
    )
    check(isinstance(first, str), "the number of a session is a text, however small")
    check_equal(http_.error("GET", "/v1/sessions/999999"), "404 SESSION_UNKNOWN")
    named = node.ctl("session", "open", "--id", "5").text.strip()
    node.ctl("put", "--attach", named, "attached", "v")
    shown = http_.get(f"/v1/sessions/{named}").json()
    check_equal(
        (shown["session"], shown["owned"], shown["keys"][0]["path"]), (named, 1, "attached")
    )
    check_equal(
        [
            item["owner_session"]
            for item in http_.get("/v1/keys/").json()["items"]
            if item["path"] == "attached"
        ],
        [named],
    )
    check_equal(
        sorted(item["session"] for item in http_.items("/v1/sessions?limit=1")),
        sorted([named, *(each["session"] for each in contenders())]),
        "page by page",
    )
    for holder in holders:
        holder.kill()
        holder.wait()
    node.ctl("quota", "set", "app", "--keys", "10")
    node.ctl("quota", "set", ".", "--bytes", "1GiB")
    quotas = list(http_.items("/v1/quotas/?limit=1"))
    check_equal(
        [(quota["path"], quota["state"], quota["keys_max"]) for quota in quotas],
        [("", "ok", None), ("app/", "ok", 10)],
    )
    check_equal(http_.get("/v1/quotas/?near").json()["items"], [])


def test_slow_requests_say_where_their_time_went(workspace: lib.Workspace) -> None:
    http_ = console(workspace)
    http_.put("/v1/keys/app/slow", b"v")
    found = [
        item
        for item in http_.get("/v1/slow?limit=100").json()["items"]
        if item["path"] == "app/slow"
    ]
    check_equal([item["operation"] for item in found], ["put"])
    check(found[0]["taken_us"] <= found[0]["durable_us"] <= found[0]["took_us"], str(found))


def test_members_and_leaders_change(workspace: lib.Workspace) -> None:
    cluster = lib.Cluster(workspace, console="tcp://127.0.0.1:*").start()
    leader = cluster.leader()
    other, third = (number for number in cluster.nodes if number != leader)
    http_ = Http(cluster.nodes[other])

    def post(what: str, **change: Any) -> Answer:
        return http_.ask(
            "POST", "/v1/cluster/" + what, json.dumps(change).encode(), {"Content-Type": JSON}
        )

    tried = post("leader", node=other, dry_run=True).json()
    check_equal(
        (tried["done"], tried["before"]["leader"], tried["after"]["leader"]), (False, leader, other)
    )
    check_equal(cluster.leader(), leader, "nothing has changed")
    check_equal(post("leader", node=other).json()["after"]["leader"], other)
    check_equal(cluster.leader(), other)
    tried = post("members", do="remove", node=third, dry_run=True).json()
    check_equal(
        (tried["done"], tried["after"]["voters"], tried["after"]["tolerates"]),
        (False, sorted((leader, other)), 0),
    )
    check_equal(post("members", do="demote", node=third).json()["after"]["observers"], [third])
    tried = post(
        "members",
        do="replace",
        node=third,
        by=8,
        peer="tcp://127.0.0.1:1",
        service="tcp://127.0.0.1:2",
        dry_run=True,
    ).json()
    check_equal(
        (tried["before"]["observers"], tried["after"]["observers"]),
        ([third], [8]),
        "an observer in the place of another",
    )
    check_equal(post("members", do="promote", node=third).json()["done"], True)
    check_equal(post("members", do="promote", node=third).json()["note"], UNCHANGED)
    added = post("members", do="add", node=third).json()
    check_equal(
        (added["note"], added["after"]["voters"]),
        (UNCHANGED, sorted(cluster.nodes)),
        "it keeps its vote",
    )
    check_equal(post("members", do="promote", node=9).json()["error"], "BAD_CHANGE")
    nobody = lib.free_ports(2)
    peer, service = (f"tcp://127.0.0.1:{port}" for port in nobody)
    added = post("members", do="add", node=9, peer=peer, service=service).json()
    check(
        9 in added["after"]["voters"] and "caught up" in added["note"],
        f"the group waits for node 9: {added}",
    )

    def waits() -> Any:
        members = http_.get("/v1/cluster").json()["groups"][0]["members"]
        return next((member["succeeds"] for member in members if member["id"] == 9), None)

    lib.until(lambda: waits() == 9, "the cluster shows who is to vote")
    check_equal(post("members", do="remove", node=9).json()["done"], True)
    changes: List[Dict[str, Any]] = [
        {"do": "grow", "node": 1},
        {"do": "remove"},
        {"do": "remove", "node": 0},
        {"do": "replace", "node": 1},
        {"do": "remove", "node": 1, "dryrun": True},
    ]
    for wrong in changes:
        check_equal(post("members", **wrong).status, 400, str(wrong))
    plain = http_.ask(
        "POST",
        "/v1/cluster/members",
        b'{"do": "remove", "node": 1}',
        {"Content-Type": "text/plain"},
    )
    check_equal(plain.status, 415, "what a form of another site could send")


def test_http_and_dtctl_change_members_alike(workspace: lib.Workspace) -> None:
    cluster = lib.Cluster(workspace, console="tcp://127.0.0.1:*").start()
    http_ = Http(cluster.nodes[1])
    for group in ("5", "6"):
        cluster.ctl("group", "add", group, "--voters", "1")

    def roles(group: int) -> Dict[int, str]:
        records = cluster.ctl("--group", str(group), "members", "-o", "json").records()
        return {r["id"]: "observer" if r["role"] == "observer" else "voter" for r in records}

    wrong = {"peer": cluster.peer[3], "service": cluster.service[3]}
    for words, change, expected in (
        ("add 2 --peer {peer} --service {service}", {"do": "add", "node": 2, **wrong}, None),
        ("demote 2", {"do": "demote", "node": 2}, None),
        ("replace 2 3", {"do": "replace", "node": 2, "by": 3}, None),
        ("add 2 --observer", {"do": "observe", "node": 2}, {1: "voter", 2: "observer"}),
        ("replace 2 3", {"do": "replace", "node": 2, "by": 3}, {1: "voter", 3: "observer"}),
        ("promote 3", {"do": "promote", "node": 3}, {1: "voter", 3: "voter"}),
        ("add 2", {"do": "add", "node": 2}, {1: "voter", 2: "voter", 3: "voter"}),
        ("demote 3", {"do": "demote", "node": 3}, {1: "voter", 2: "voter", 3: "observer"}),
        ("remove 3", {"do": "remove", "node": 3}, {1: "voter", 2: "voter"}),
    ):
        arguments = words.format(**wrong).split()
        cluster.ctl("--group", "5", "member", *arguments, code=0 if expected else 4)
        body = json.dumps({"group": 6, **change}).encode()
        answer = http_.ask("POST", "/v1/cluster/members", body, {"Content-Type": JSON})
        check_equal(answer.status, 200 if expected else 409, f"{words}: {answer.body!r}")
        wanted = expected or {1: "voter"}
        until(lambda wanted=wanted: roles(5) == roles(6) == wanted, words, period_s=0.1)
    for change, status in (({"do": "observe"}, 409), ({"do": "replace", "by": 2}, 400)):
        body = json.dumps({"group": 6, "node": 2, **change}).encode()
        answer = http_.ask("POST", "/v1/cluster/members", body, {"Content-Type": JSON})
        check_equal((answer.status, roles(6)), (status, {1: "voter", 2: "voter"}), str(change))


def test_the_cluster_is_seen_from_any_node(workspace: lib.Workspace) -> None:
    cluster = lib.Cluster(workspace, console="tcp://127.0.0.1:*").start()
    leader = cluster.leader()
    silent, here = (number for number in cluster.nodes if number != leader)
    http_ = Http(cluster.nodes[here])

    def healths() -> Dict[int, str]:
        return {
            member["id"]: member["health"]
            for member in http_.get("/v1/cluster").json()["groups"][0]["members"]
        }

    until(lambda: healths() == {1: "ok", 2: "ok", 3: "ok"}, "all are well")
    seen = http_.get("/v1/cluster?group=1").json()
    check_equal(
        [seen["groups"][0][name] for name in ("leader", "tolerates", "spare")], [leader, 1, 1]
    )
    check_equal(
        [node["service"] for node in seen["nodes"]],
        [node.endpoint for node in cluster.nodes.values()],
    )
    roles = {member["id"]: member["role"] for member in seen["groups"][0]["members"]}
    check_equal(roles, {leader: "leader", silent: "voter", here: "voter"})
    check_equal(http_.error("GET", "/v1/cluster?group=9"), "404 UNKNOWN_GROUP")
    cluster.nodes[silent].kill()
    until(
        lambda: healths() == {leader: "ok", here: "ok", silent: "does not answer"}, "one is silent"
    )
    until(
        lambda: http_.get("/v1/cluster").json()["groups"][0]["spare"] == 0, "no other one may fail"
    )
    cluster.nodes[leader].kill()
    until(lambda: healths()[here] != "ok", "without a majority it says so")


def test_other_sites_and_names_get_nothing(workspace: lib.Workspace) -> None:
    http_ = console(workspace)
    own = "http://" + http_.address
    check_equal(http_.put("/v1/keys/k", b"v", Origin=own, Sec_Fetch_Site="same-origin").status, 201)
    for headers in (
        {"Origin": "http://example.org"},
        {"Origin": "null"},
        {"Sec-Fetch-Site": "cross-site"},
        {"Host": "example.org"},
        {"Host": "example.org", "Origin": "http://example.org"},
    ):
        for method in ("GET", "PUT", "DELETE"):
            answer = http_.ask(method, "/v1/keys/k", b"", headers)
            check_equal(
                (answer.status, answer.json()["error"]), (403, "DENIED"), f"{method} {headers}"
            )
            check("Access-Control-Allow-Origin" not in answer.headers, "no leave for others")
    check_equal(http_.ask("OPTIONS", "/v1/keys/k", None, {"Origin": own}).status, 405)
    check_equal(http_.get("/v1/keys/k").body, b"v", "nothing has changed")


def test_a_slash_at_the_end_is_no_matter_where_nothing_follows(workspace: lib.Workspace) -> None:
    http_ = console(workspace)
    for place in ("keys", "locks", "quotas", "sessions", "cluster", "slow"):
        bare, slashed = http_.get(f"/v1/{place}"), http_.get(f"/v1/{place}/")
        check_equal((bare.status, slashed.status), (200, 200), place)
        check_equal(list(bare.json()), list(slashed.json()), place)
    check_equal(http_.ask("POST", "/v1/slow").headers["Allow"], "GET")


def test_the_page_stands_in_the_program(workspace: lib.Workspace) -> None:
    http_ = console(workspace)
    page = http_.get("/", **{"Sec-Fetch-Site": "cross-site"})
    check_equal((page.status, page.headers["Content-Type"]), (200, "text/html; charset=utf-8"))
    check(
        "script-src 'self';" in page.headers["Content-Security-Policy"],
        "no scripts of others, none inline",
    )
    check_equal(http_.get("/", **{"If-None-Match": page.headers["ETag"]}).status, 304)
    check_equal(http_.ask("HEAD", "/").headers["Content-Length"], str(len(page.body)))
    check_equal(http_.error("GET", "/../index.html"), "404 NOT_FOUND")
    check_equal(http_.error("GET", "/v1/nothing"), "404 NOT_FOUND")
    check_equal(http_.error("GET", "/v1/keyss/k"), "404 NOT_FOUND")
    check_equal(http_.error("GET", "/v1/cluster/x"), "404 NOT_FOUND")
    check_equal(http_.ask("POST", "/").status, 404)


def test_with_a_cluster_key_each_shows_his_own(workspace: lib.Workspace) -> None:
    key, alice = (os.path.join(workspace.path, name) for name in ("cluster.key", "alice.key"))
    dtctl = workspace.program("dtctl")
    lib.run([dtctl, "key", "new-cluster", key])
    public = lib.run([dtctl, "-o", "json", "key", "show", key]).record()["public_key"]
    lib.run([dtctl, "key", "new", "--name", "alice", "--cluster", public, alice])
    node = workspace.node(start=False, console="tcp://127.0.0.1:*", cluster_key=key, insecure="yes")
    node.start(wait=False)
    node.wait_log("dtd.* ready")
    http_ = Http(node)
    nobody = http_.get("/v1/keys/")
    check_equal((nobody.status, nobody.headers["WWW-Authenticate"]), (401, "Bearer"))
    own = bearer(alice)
    check_equal(http_.put("/v1/keys/k", b"v", Authorization=own).status, 201)
    check_equal(http_.get("/v1/keys/k", Authorization=own).body, b"v")
    for wrong in (
        "Bearer",
        "Bearer x",
        "Bearer aGVsbG8=",
        own.replace("Bearer", "Basic"),
        own[:-8],
    ):
        check_equal(http_.get("/v1/keys/k", Authorization=wrong).status, 401, wrong[:20])
    check("malformed" in http_.get("/v1/keys/k", Authorization="Bearer x!").json()["detail"], "why")
    node.stop()


def test_rights_are_those_of_who_asks(workspace: lib.Workspace) -> None:
    guarded = Guarded(workspace, console="tcp://127.0.0.1:*")
    guarded.admin("put", "-p", "app.db", "db1")
    guarded.admin("put", "-p", "other", "secret")
    http_ = Http(guarded.cluster.nodes[1])
    alice = bearer(guarded.add("alice", "read app", "list ."))

    def status(method: str, path: str, body: Optional[bytes] = None) -> int:
        return http_.ask(method, path, body, {"Authorization": alice, "Content-Type": JSON}).status

    check_equal(http_.get("/v1/keys/app/db", Authorization=alice).body, b"db1")
    refused = http_.put("/v1/keys/app/db", b"db2", Authorization=alice)
    check_equal(
        (refused.status, "needs write on it or above" in refused.json()["detail"]),
        (403, True),
        str(refused),
    )
    check_equal(
        [status("GET", path) for path in ("/v1/keys/other", "/v1/keys/", "/v1/keys/?names")],
        [403, 403, 200],
    )
    check_equal(
        [status("GET", path) for path in ("/v1/sessions", "/v1/slow", "/v1/history/other")],
        [403, 403, 403],
    )
    check_equal(status("POST", "/v1/cluster/leader", b"{}"), 403)
    check_equal(http_.get("/v1/cluster", Authorization=alice).json()["principal"], "alice")
    watch = Events(http_, "/v1/watch/", Authorization=alice)
    ended = watch.until("ended")
    check_equal((ended["error"], ended["detail"]), ("DENIED", "needs watch on it or above"))
    usage = http_.get("/v1/usage", Authorization=alice).json()
    check_equal([ended["reason"], usage["reason"]], ["NO_PERMISSION"] * 2)
    overview = http_.get("/v1/cluster/overview", Authorization=bearer(guarded.add("bob")))
    check_equal((overview.status, overview.json()["reason"]), (403, "NO_PERMISSION"))
    check_equal(
        http_.ask("GET", "/v1/slow", None, {"Authorization": alice}).json()["detail"],
        "needs operate",
    )
    guarded.admin("access", "revoke", "alice", "read", "app")
    check_equal(status("GET", "/v1/keys/app/db"), 403, "at once")


def test_a_writer_has_a_name_for_who_may_know_it(workspace: lib.Workspace) -> None:
    guarded = Guarded(workspace, console="tcp://127.0.0.1:*")
    http_ = Http(guarded.cluster.nodes[1])
    alice, boss = bearer(guarded.add("alice", "all k")), bearer(guarded.add("boss", "admin ."))
    guarded.ask_locally(1, "put", "k", "1")
    http_.put("/v1/keys/k", b"2", Authorization=alice)
    check_equal(
        [
            http_.get("/v1/keys/k?meta", Authorization=who).json()["writer_name"]
            for who in (boss, alice)
        ],
        ["alice", None],
    )
    past = http_.get("/v1/history/k", Authorization=boss).json()["items"]
    check_equal([item["writer_name"] for item in past], ["alice", "the local administrator"])


def test_a_node_serves_though_its_console_has_no_port(workspace: lib.Workspace) -> None:
    http_ = console(workspace)
    other = workspace.node("other", console="tcp://" + http_.address)
    check("cannot listen on tcp://" + http_.address in other.log(), "the log says it")
    other.ctl("put", "k", "v")


def test_others_cannot_reach_it(workspace: lib.Workspace) -> None:
    node = workspace.node(start=False, console="tcp://0.0.0.0:9334")
    node.start(wait=False)
    check_equal(node.process.wait(lib.WAIT_S), 2)
    check("ssh -L" in node.log(), "what to do")
    node.process = None


def test_the_examples_of_the_manual_work(workspace: lib.Workspace) -> None:
    http_ = console(workspace)
    with open(os.path.join(lib.ROOT, "docs/reference/HTTP.md"), encoding="utf-8") as page:
        examples = re.findall(r"^ +(curl .*)$", page.read(), re.MULTILINE)
    check(len(examples) > 4, f"examples: {examples}")
    for example in examples:
        if "If-None-Match" in example:
            http_.ask("DELETE", "/v1/keys/app/db/url")
        tag = http_.get("/v1/keys/app/db/url").headers.get("ETag", '"0"')
        command = example.replace("127.0.0.1:9334", http_.address).replace('"5021"', tag)
        endless = "/v1/watch/" in example
        ran = lib.run(
            [
                "bash",
                "-c",
                command.replace("curl ", "curl -sSf -m 1 " if endless else "curl -sSf ", 1),
            ],
            code=28 if endless else 0,
        )
        check(ran.out or "PUT" in example, f"{example} prints nothing")


if __name__ == "__main__":
    lib.main(globals())
