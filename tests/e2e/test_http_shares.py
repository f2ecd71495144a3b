"""Teams share the HTTP port, and a request is judged before its body is read."""

from __future__ import annotations

import contextlib
import http.client
import json
import socket
from concurrent.futures import ThreadPoolExecutor

import lib
from https import Client, console_url, next_event
from lib import Workspace, check, check_equal, until
import dongting_client as dongting
from helpers.access import Guarded, code
from helpers.console import Events, Http, await_status, new_token
from helpers.http_api import PORT, Api, Lock, Queue
from operation_names import Op

MIB = 1 << 20


def send(api: Api, line: str, *headers: str, body: bytes = b"") -> socket.socket:
    host, port = api.http.address.split(":")
    peer = socket.create_connection((host, int(port)), lib.WAIT_S)
    lines = [f"{line} HTTP/1.1", "Host: localhost", *headers]
    lines += [f"{name}: {value}" for name, value in api.headers.items()]
    peer.sendall("\r\n".join([*lines, "", ""]).encode() + body)
    return peer


def hear(peer: socket.socket) -> tuple[int, bytes]:
    with peer, http.client.HTTPResponse(peer) as answer:
        answer.begin()
        return answer.status, answer.read()


def test_a_bad_length_is_refused_before_the_body(workspace: Workspace) -> None:
    api = Api(workspace.node(console=PORT))
    put, chunked = "PUT /v1/keys/k", "Transfer-Encoding: chunked"
    for headers in (
        ["Content-Length: 3", "Content-Length: 4"],
        ["Content-Length: 3", chunked],
        [chunked, "Content-Length: 3"],
        *([f"Content-Length: {bad}"] for bad in ("", "3, 3", "+3", "-1", "0x3", "1 1", "9" * 30)),
    ):
        status, body = hear(send(api, put, *headers))
        check_equal((status, json.loads(body)["error"]), (400, "INVALID"), str(headers))
    for chunks in b"3\r\nabcXX0\r\n\r\n", b"3 4\r\nabc\r\n0\r\n\r\n", b"3\nabc\n0\n\n":
        check_equal(hear(send(api, put, chunked, body=chunks))[0], 400, repr(chunks))
    for peer in (
        send(api, put, f"Content-Length: {5 * MIB}"),
        send(api, put, f"Content-Length: {5 * MIB}", "Expect: 100-continue"),
        send(api, put, f"Content-Length: {9 * MIB}", body=bytes(9 * MIB)),
        send(api, put, chunked, body=b"1\r\nx\r\n400000\r\n"),
    ):
        status, body = hear(peer)
        check_equal((status, json.loads(body)["error"]), (413, "VALUE_TOO_LONG"))
    api(404, "GET keys/k")

    check_equal(hear(send(api, put, *["Content-Length: 1"] * 2, body=b"1"))[0], 201)
    peer = send(api, put, chunked, "Expect: 100-continue")
    check_equal(peer.recv(100), b"HTTP/1.1 100 Continue\r\n\r\n")
    peer.sendall(b"2000;a=b\r\n" + b"x" * 8192 + b"\r\n1\r\ny\r\n0\r\n\r\n")
    check_equal(hear(peer)[0], 204)
    check_equal(api.http.get("/v1/keys/k").body, b"x" * 8192 + b"y")
    with send(api, "GET /v1/keys/\u00e9", body=b"BREW /v1/keys/k HTTP/1.0\r\n\r\n") as peer:
        lines = peer.makefile("rb").read().split(b"\n")
    check_equal([line[9:12] for line in lines if line.startswith(b"HTTP/")], [b"404", b"405"])


def test_a_body_over_the_limit_of_its_route_is_not_invited(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2", console=PORT)
    node.ctl("mount", "m", "2")
    node.ctl("group", "set", "2", "value-bytes-max=2MiB")
    api, expect = Api(node), "Expect: 100-continue"
    for route, length, name, text in (
        ("documents/d", 3 * MIB, "TOO_BIG", "2 MiB"),
        ("documents/d", 5 * MIB, "VALUE_TOO_LONG", "2 MiB"),
        ("keys/k", MIB + 1, "VALUE_TOO_LONG", str(MIB)),
        ("keys/m/k", 3 * MIB, "VALUE_TOO_LONG", str(2 * MIB)),
    ):
        status, body = hear(send(api, f"PUT /v1/{route}", f"Content-Length: {length}", expect))
        error = json.loads(body)
        check_equal((status, error["error"], text in error["detail"]), (413, name, True), route)
    peer = send(api, "PUT /v1/keys/m/k", f"Content-Length: {2 * MIB}", expect)
    check_equal(peer.recv(100), b"HTTP/1.1 100 Continue\r\n\r\n")
    peer.sendall(bytes(2 * MIB))
    check_equal(hear(peer)[0], 201)


def test_stalled_watchers_stay_within_their_share(workspace: Workspace) -> None:
    guarded = Guarded(workspace, console=PORT, memory_max="512MiB")
    api = Api(guarded.cluster.nodes[1], guarded.add("team", "all app"))
    # One connection to the node delivers only a few large events at a time, and each token has its own.
    apis = [Api(guarded.cluster.nodes[1]) for _ in range(30)]
    for each in apis:
        token = new_token(guarded, "team")["token"]
        await_status(Client(console_url(guarded.cluster.nodes[1]), token), "/v1/keys/app/k", 404)
        each.headers["Authorization"] = f"Bearer {token}"

    def is_within_share() -> bool:
        rows = guarded.admin("usage", "team", "-o", "json").records()
        rows = [row for row in rows if row["pool"] == "http-answer-bytes"]
        used.append(sum(row["used"] for row in rows))
        return all(row["used"] <= row["limit"] + 8 * MIB for row in rows)

    used: list[int] = []
    with contextlib.ExitStack() as opened:
        for each in apis * 8:
            opened.enter_context(send(each, "GET /v1/watch/app")).recv(1)
        # Its text has 6 MiB, so events arrive faster than they are encoded.
        api.http.put("/v1/keys/app/k", bytes(MIB), **api.headers)
        for _ in range(10):
            check(is_within_share(), str(used))
        check(max(used) > MIB, "the events count")


def test_a_page_crosses_a_bounded_number_of_mount_points(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2,3", console=PORT)
    api = Api(node)
    node.ctl("mount", "a", "2")
    node.ctl("mkdir", "m")
    client = dongting.Client(node.endpoint)
    for parent, home, group in ("a", 2, 3), ("m", 1, 2):
        node.ctl("--group", str(group), "mkdir", "-p", parent)
        for i in range(203):
            name = f"{parent}.{i:03}".encode()
            client.group = group
            check_equal(code(client, Op.MKDIR, name), 0)
            client.group = home
            check_equal(code(client, Op.MOUNT, name, group), 0)
    paths = ["a/199/t", "a/200/t", "a/201/t", "b", "m/000/t", "m/201/t", "m/202/t", "z"]
    for path in paths:
        api(201, f"PUT topics/{path}")
        node.ctl("quota", "set", path.replace("/", "."), "--keys", "100")
    for route, end in ("topics", ""), ("quotas", "/"):
        page = api(200, f"GET {route}/?limit=2")
        check_equal((len(page["items"]), page["next"]), (2, "a.200.t"), route)
        items = api.http.items(f"/v1/{route}/?limit=2")
        check_equal([item["path"] for item in items], [path + end for path in paths])
        page = api(200, f"GET {route}/m/?limit=1&after=m/000/t")
        check_equal((page["items"], page["next"]), ([], "m.201"), route)


def test_a_team_at_its_shares_finishes_its_work_and_spares_the_other(workspace: Workspace) -> None:
    workspace.node_prefix = ["prlimit", "--nofile=480"]  # The port gets 360 connections.
    guarded = Guarded(workspace, console=PORT)
    node = guarded.cluster.nodes[1]
    node.wait_log("info .* are enough for 338 watches")
    greedy = Api(node, guarded.add("greedy", "admin t", "all app"))
    modest = Api(node, guarded.add("modest", "all other"))
    check_equal(hear(send(Api(node), "PUT /v1/keys/k", f"Content-Length: {MIB}"))[0], 401)
    greedy.fill("t", 1)
    queue, lock = Queue(greedy).add(), Lock(greedy)
    token, grant = queue.take()["token"], lock.acquire()

    def check_others_work() -> None:
        queue.do("extend", token=token)
        lock.do("renew", 200, grant)
        check(modest.http.put("/v1/keys/other/k", bytes(MIB), **modest.headers).status < 300, "put")
        check_equal(len(modest.http.get("/v1/keys/other/k", **modest.headers).body), MIB)
        with contextlib.closing(Events(modest.http, "/v1/watch/other", **modest.headers)) as events:
            events.until("ready")

    with contextlib.ExitStack() as opened:

        def fill(pool: str, request: str) -> None:
            for _ in range(360):
                peer = opened.enter_context(send(greedy, request))
                answer = opened.enter_context(http.client.HTTPResponse(peer))
                answer.begin()
                if answer.status != 200:
                    break
            error = json.load(answer)
            check_equal((answer.status, answer.headers["Retry-After"]), (503, "1"))
            check(error["reason"] == "OVER_SHARE" and pool in error["detail"], str(error))

        fill("http-waits", "GET /v1/watch/app")
        queue.do("take", 503, wait_ms=1)
        check_others_work()
        fill("http-connections", "GET /v1/keys/app/")
        queue.do("take", 503)
        check_others_work()

    until(lambda: greedy.http.get("/v1/keys/app/", **greedy.headers).status == 200, "it is served")
    with contextlib.ExitStack() as opened:
        for _ in range(40):  # Bodies that never come.
            opened.enter_context(send(greedy, "PUT /v1/keys/app/k", f"Content-Length: {4 * MIB}"))
        check_others_work()
    with contextlib.ExitStack() as opened:
        host, port = greedy.http.address.split(":")
        silent = [
            opened.enter_context(socket.create_connection((host, int(port)), 5)) for _ in range(270)
        ]
        check_equal(silent[0].recv(1), b"", "the oldest stranger is closed")
        check_others_work()
    queue.do("ack", token=token, offset=0)
    lock.do("release", 204, grant)


def test_revocation_ends_waiting_requests(workspace: Workspace) -> None:
    guarded = Guarded(workspace, console=PORT)
    node = guarded.cluster.nodes[1]
    owner = Api(node, guarded.add("owner", "admin ."))
    owner.fill("t", 1)
    queue, lock = Queue(owner).add("end"), Lock(owner)
    lock.acquire()
    guarded.admin("access", "grant", "anyone", "all", ".")  # Only the console can end the waits.
    token = new_token(guarded, "owner")
    await_status(Client(console_url(node), token["token"]), "/v1/keys/", 200)
    api = Api(node)
    api.headers["Authorization"] = "Bearer " + token["token"]
    reader = send(api, "GET /v1/messages/t?from=end&wait_ms=60000")
    waiters = [Queue(api).wait(), Lock(api).wait()]
    queue.await_figures(waiting_takes=1)
    lock.await_contenders(2)
    guarded.admin("token", "revoke", "owner", token["id"])
    check_equal([hear(reader)[0], *(each.getresponse().status for each in waiters)], [401] * 3)
    queue.check_figures(waiting_takes=0)


def test_a_revoked_token_is_named_when_the_store_ends_a_wait(workspace: Workspace) -> None:
    guarded = Guarded(workspace, console=PORT)
    node = guarded.cluster.nodes[1]
    owner = Api(node, guarded.add("owner", "admin ."))
    owner.fill("t", 1)
    queue, token = Queue(owner).add("end"), new_token(guarded, "owner")
    client, api = Client(console_url(node), token["token"]), Api(node)
    await_status(client, "/v1/keys/", 200)
    api.headers["Authorization"] = "Bearer " + token["token"]
    watch, take = client.open("GET", "/v1/watch/k"), Queue(api).wait()
    check_equal(next_event(watch)[0], "ready")
    queue.await_figures(waiting_takes=1)
    guarded.admin("token", "revoke", "owner", token["id"])
    check_equal(take.getresponse().status, 401)
    name, error = next_event(watch)
    check_equal((name, error["detail"]), ("ended", "the token has been revoked"))


def test_a_listing_counts_for_its_sender(workspace: Workspace) -> None:
    guarded = Guarded(workspace, console=PORT)
    api = Api(guarded.cluster.nodes[1], guarded.add("team", "all app"))
    api.http.put("/v1/keys/app/k", bytes(MIB), **api.headers)

    def charged() -> int:
        rows = guarded.admin("usage", "team", "-o", "json").records()
        return sum(row["used"] for row in rows if row["pool"] == "http-work-bytes")

    with ThreadPoolExecutor(1) as pool:
        seen = pool.submit(until, lambda: charged() > MIB, "the listing is charged")
        while not seen.done():
            check_equal(api.http.get("/v1/keys/app/?values", **api.headers).status, 200)
        seen.result()
    check_equal(charged(), 0)


def test_a_long_history_is_cut_to_its_newest_values(workspace: Workspace) -> None:
    http_ = Http(workspace.node(console=PORT))
    with contextlib.closing(Events(http_, "/v1/watch/other")) as events:
        events.until("ready")  # From now on, the node keeps changes.
        for letter in b"abcdefghij":
            http_.put("/v1/keys/k", bytes([letter]) * MIB)
        history = http_.get("/v1/history/k").json()
    letters = "".join(item["value"]["text"][0] for item in history["items"])
    check_equal((letters, history["complete"]), ("jihgfed", False))


def test_a_watcher_that_pauses_misses_nothing(workspace: Workspace) -> None:
    node = workspace.node(console=PORT)
    watch = Client(console_url(node)).open("GET", "/v1/watch/")
    check_equal(next_event(watch)[0], "ready")
    writer = Http(node)
    values = [letter * 900_000 for letter in "abcdefghij"]  # More than the sockets hold.
    for value in values:
        writer.put("/v1/keys/k", value.encode())
    for value in values:
        check(next_event(watch)[1]["changes"][0]["value"]["text"] == value, "the next value")
    watch.close()


if __name__ == "__main__":
    lib.main(globals())
