"""Numbered requests: each takes effect at most once, and in its client's order."""

from __future__ import annotations

import json
import random
import re
import shlex
import subprocess
import threading
import uuid
from pathlib import Path

import lib
import zmq
from helpers.access import Guarded
from helpers.console import Http, new_token
from helpers.zmq_api import PORT, Simple, endpoint
from helpers.zmq_guide import new_client
from lib import check, check_equal, until

HOUR_MS = 3_600_000
ACQUIRE = {"do": "acquire", "lease_ms": HOUR_MS}
COUNT = {"do": "increment", "path": "app/n"}
LATER = {"delay_ms": HOUR_MS, "messages": [{"value": "m"}]}


class Numbered(Simple):
    """`last` is the frame of its last request."""

    def __init__(self, node, markers="once", **more):
        super().__init__(endpoint(node), json, **more)
        self.marker, self.sequence = f"{markers}/{uuid.uuid4()}", 0

    def encode(self, *arguments, **options):
        self.sequence += 1
        fields = json.loads(super().encode(*arguments, **options))
        self.last = json.dumps({**fields, "once": self.marker, "sequence": self.sequence}).encode()
        return self.last

    def again(self, status, frame=None):
        self.socket.send(frame or self.last)
        return self.receive(status)

    @property
    def is_sealed(self):
        return "Dongting-Sealed" in self.headers


def start(workspace, *mounted):
    node = workspace.node(zmq_api=PORT, console=PORT)
    for path in mounted:
        node.ctl("mkdir", "-p", path)
        node.ctl("move-subtree", path, "--to", "new")
    return node, Numbered(node), Simple(endpoint(node), json)


def release_of(held):
    return {"do": "release", "token": held["token"], "session": held["session"]}


def check_each_write(client, plain):
    frames = []

    def state():
        keys = plain(200, "GET keys/app/", recursive=True)["items"]
        topics = plain(200, "GET topics/app/")["items"]
        return [(key["path"], key["index"]) for key in keys], [topic["end"] for topic in topics]

    def write(status, line, body=None, **options):
        reply = client(status, line, body, **options)
        frames.append(client.last)
        before = state()
        check(client.again(200)["repeated"], line)
        check_equal(state(), before, f"the data after repeating {line}")
        return reply

    write(201, "PUT keys/app/d/")
    write(204, "PUT keys/app/d/")
    write(201, "PUT keys/app/k", "1")
    client(204, "PUT keys/app/k", "2", headers={"If-Match": client.headers["ETag"]})
    client(204, "PUT keys/app/k", "3", headers={"If-Match": client.headers["ETag"]})
    client(204, "PUT keys/app/k", "v" * 2**20)
    write(204, "PUT keys/app/k", "4", headers={"If-Match": client.headers["ETag"]}, type="number")
    write(201, "PUT keys/app/temporary", "1", ttl_ms=HOUR_MS)
    write(200, "POST keys/app/temporary", {"do": "set_ttl", "ttl_ms": None})
    write(200, "POST keys/app/k", {"do": "set_secret", "secret": True})
    write(200, "POST keys/app/k", {"do": "copy", "to": "app/d/copy"})
    write(200, "POST keys/app/k", {"do": "move", "to": "app/moved"})
    write(204, "DELETE keys/app/moved")
    write(204, "DELETE keys/app/d", recursive=True)
    check_equal(write(200, "POST transaction", {"then": [COUNT]})["results"], [{"sum": 1}])
    write(200, "POST transaction", {"once": "app/own", "then": [COUNT]})
    write(200, "PUT documents/app/document", {"a": 1}, headers={"If-None-Match": "*"})
    write(201, "PUT topics/app/t", headers={"If-None-Match": "*"})
    for offset in 0, 1:
        check_equal(write(201, "POST messages/app/t", {"value": "m"})["offset"], offset)
    write(204, "PUT positions/app/t/reader", {"offset": 1})
    check(write(201, "POST timers/app/t/", LATER)["name"], "the timer has a name")
    write(201, "PUT timers/app/t/one", LATER, headers={"If-None-Match": "*"})
    write(204, "PUT timers/app/t/one", {"delay_ms": HOUR_MS})
    write(204, "DELETE timers/app/t/one")
    token = client(200, "POST jobs/app/t/q", {"do": "take", "count": 2})["token"]
    frames.append(client.last)
    reject = {"do": "reject", "token": token, "offset": 0}
    check_equal(write(200, "POST jobs/app/t/q", reject), {"dead": 1})
    write(200, "POST jobs/app/t/q", {"do": "end", "token": token})
    epoch = client(200, "POST producers/app/t/p", {"do": "open"})["epoch"]
    frames.append(client.last)
    batch = {"do": "publish", "epoch": epoch, "sequence": 0, "messages": [{"value": "m"}]}
    write(201, "POST producers/app/t/p", batch)
    write(201, "PUT partitions/app/p", count=3)
    messages = [{"key": key, "value": str(at)} for at, key in enumerate([*"abcdefa", None])]
    plain(201, "POST partitions/app/p", messages)
    for message, item in zip(messages, write(201, "POST partitions/app/p", messages)["items"]):
        page = plain(200, f"GET messages/app/p/{item['partition']}", **{"from": item["offset"]})
        check_equal(page["items"][0]["value"]["text"], message["value"])

    before = state()
    for frame in frames[:-1]:
        check_equal(client.again(409, frame)["error"], "OUT_OF_SEQUENCE", frame.decode())
        check(not client.is_sealed, "the outcome of an old request is not known")
    check_equal(state(), before, "the data after the late copies")
    check_equal(plain(200, "GET keys/once/", count=True), {"count": 1})


def test_each_write_happens_once_and_never_after_a_later_one(workspace):
    check_each_write(*start(workspace)[1:])


def test_the_same_with_the_data_in_another_group(workspace):
    check_each_write(*start(workspace, "app")[1:])


def test_the_same_with_the_marker_in_another_group(workspace):
    check_each_write(*start(workspace, "once")[1:])


def test_what_was_refused_never_happens(workspace):
    node, client, plain = start(workspace)
    gate = [{"path": "app/gate", "exists": True}]
    for status, line, body, headers in (
        (412, "POST transaction", {"if": gate, "then": [COUNT]}, None),
        (412, "POST transaction", {"once": "app/own", "if": gate, "then": [COUNT]}, None),
        (404, "POST transaction", {"then": [COUNT, {"do": "delete", "path": "app/gate"}]}, None),
        (412, "PUT keys/app/gate", "late", {"If-Match": "*"}),
        (404, "DELETE keys/app/gate", None, None),
        (404, "POST keys/app/gate", {"do": "move", "to": "app/n"}, None),
        (404, "POST messages/app/t", {"value": "m"}, None),
        (404, "DELETE topics/app/t", None, None),
        (404, "POST jobs/app/t/q", {"do": "take"}, None),
        (404, "POST jobs/app/t/q", {"do": "take", "wait_ms": 100}, None),
        (404, "POST producers/app/t/p", {"do": "open"}, None),
    ):
        refusal = plain(status, line, body, headers=headers)
        check_equal(client(status, line, body, headers=headers)["error"], refusal["error"])
        check(client.is_sealed, line)
        plain(201, "PUT keys/app/gate", "open")
        plain(201, "PUT topics/app/t")
        check_equal((client.again(status)["error"], client.is_sealed), (refusal["error"], True))
        check_equal(plain(200, "GET keys/app/gate"), "open")
        check_equal(plain(200, "GET topics/app/t")["end"], 0)
        plain(404, "GET keys/app/n")
        plain(204, "DELETE keys/app/gate")
        plain(204, "DELETE topics/app/t")

    for otherwise in [], [{"do": "put", "path": "app/else", "value": ""}]:
        body = {"if": gate, "then": [COUNT], "else": otherwise}
        check(not client(200, "POST transaction", body)["succeeded"], "the gate is missing")
        plain(201, "PUT keys/app/gate", "open")
        check(not client.again(200)["succeeded"], "a repetition takes no other branch")
        check(client(200, "POST transaction", body)["succeeded"], "the gate is there")
        plain(204, "DELETE keys/app/gate")
        check(client.again(200)["succeeded"], "a repetition takes no other branch")
    check_equal(plain(200, "GET keys/app/n"), "2")

    node.ctl("group", "set", "1", "read-only=yes")
    check(client.again(200)["repeated"], "what has happened is not refused")
    client(403, "PUT keys/app/n", "3")
    check(not client.is_sealed, "the marker could not be written")


def test_reads_keep_their_results_and_write_no_marker(workspace):
    _, client, plain = start(workspace)
    plain(201, "PUT keys/k", "1")
    for line, body, options in (
        ("GET keys/k", None, {}),
        ("POST transaction", {"then": [{"do": "get", "path": "k"}]}, {}),
        ("POST check", {"format": "json", "text": "{}"}, {}),
        ("PUT documents/d", {"a": 1}, {"dry_run": True}),
    ):
        check_equal(client(200, line, body, **options), client.again(200))
    client(404, "GET keys/once/")
    check(client.is_sealed, "the refusal of a read is final")


def test_copies_in_any_order_agree_with_a_model(workspace):
    """Some requests are abandoned, copies of all arrive at any time, and the groups change."""
    node, client, plain = start(workspace, "app", "once")
    chance, frames, outcomes = random.Random(lib.seed()), [], {}
    copies = Simple(endpoint(node), json, zmq.DEALER).socket
    plain(201, "PUT topics/app/t")
    for number in range(120):
        publish = {"do": "publish", "path": "app/t", "messages": [{"value": str(number)}]}
        body = {"if": [{"path": "gate", "value": "a"}], "then": [publish]}
        frames.append(client.encode("POST transaction", body))
        for frame in chance.choices(frames[-3:], k=3):
            copies.send(frame)
        copies.send(plain.encode("PUT keys/gate", chance.choice("ab")))
        if number in (40, 80):
            node.ctl("move-subtree", "app" if number == 40 else "once", "--to", "1")
        status = 503 if chance.random() < 0.7 else None
        while status in (503, 504):
            client.socket.send(frames[-1])
            status = outcomes[number] = client.socket.recv_json()["status"]
    for _ in range(4 * len(frames)):
        copies.recv()
    page = plain(200, "GET messages/app/t", limit=1000)
    happened = [int(message["value"]["text"]) for message in page["items"]]
    check_equal(happened, sorted(set(happened)), "the order of the writes")
    check_equal(outcomes, {number: 200 if number in happened else 412 for number in outcomes})
    check_equal(set(outcomes.values()), {200, 412})


def test_an_acquisition_can_be_repeated(workspace):
    node, client, plain = start(workspace)

    def contenders():
        return sum(len(lock["contenders"]) for lock in plain(200, "GET locks/app/")["items"])

    held, first = client(200, "POST locks/app/l", ACQUIRE), client.last
    check_equal(client.again(200), held)
    node.ctl("move-subtree", "app", "--to", "new")
    check_equal(client.again(200), held)
    client(201, "PUT keys/app/k", "1")
    client.again(409, first)
    client(200, "POST locks/app/l", {**release_of(held), "do": "renew"})
    client(204, "POST locks/app/l", release_of(held))
    check(client.again(200)["repeated"], "a release that has happened is not refused")
    client.again(409, first)
    check_equal(contenders(), 0, "contenders after a late copy")

    for wait_ms in 0, 50:
        other = plain(200, "POST locks/app/l", ACQUIRE)
        client(409, "POST locks/app/l", {**ACQUIRE, "wait_ms": wait_ms})
        plain(204, "POST locks/app/l", release_of(other))
        check_equal((client.again(409)["error"], contenders()), ("LOCK_BY_OTHER", 0))

    other = plain(200, "POST locks/app/l", ACQUIRE)
    frame = client.encode("POST locks/app/l", {**ACQUIRE, "wait_ms": 60000})
    abandoned, copy = Simple(endpoint(node), json), Simple(endpoint(node), json)
    abandoned.socket.send(frame)
    until(lambda: contenders() == 2, "the first copy waits")
    abandoned.socket.close()
    until(lambda: contenders() == 1, "it has left the queue")
    client.socket.send(frame)
    copy.socket.send(frame)
    until(lambda: contenders() == 2, "the other copies wait in one place")
    plain(204, "POST locks/app/l", release_of(other))
    check_equal(client.receive(200), copy.receive(200))

    client(200, "POST locks/app/short", {"do": "acquire", "lease_ms": 100})
    plain(200, "POST locks/app/short", {**ACQUIRE, "wait_ms": 60000})
    check_equal((client.again(409)["error"], client.is_sealed), ("LOCK_BY_OTHER", True))


def test_copies_of_a_renewal_or_release_that_race_all_succeed(workspace):
    node, client, _ = start(workspace)
    copies = [Simple(endpoint(node), json).socket for _ in range(3)]
    grants = [client(200, f"POST locks/app/{number}", ACQUIRE) for number in range(30)]
    for number, held in enumerate(grants):
        if number == 15:
            node.ctl("move-subtree", "app", "--to", "new")
        for action in ("renew", "release")[number % 2 :]:
            frame = client.encode(f"POST locks/app/{number}", {**release_of(held), "do": action})
            for socket in copies:
                socket.send(frame)
            replies = [socket.recv_json() for socket in copies]
            check(all(reply["status"] < 300 for reply in replies), f"{action}: {replies}")
    check_equal(client(200, "GET locks/app/")["items"], [])


def test_an_interrupted_claim_has_an_unknown_outcome(workspace):
    _, client, plain = start(workspace)
    plain(201, "PUT topics/t")
    client(204, "DELETE topics/t")
    value = plain(200, f"GET keys/{client.marker}")
    # As if the node had died before its last write.
    plain(204, f"PUT keys/{client.marker}", value.replace(" d ", " b "), keep_ttl=True)
    plain(201, "PUT topics/t")
    check_equal(client.again(504)["outcome"], "unknown")
    plain(200, "GET topics/t")


def test_a_new_client_can_free_a_full_memory(workspace):
    node = workspace.node(zmq_api=PORT, memory_max="32MiB")
    client, plain = Numbered(node), Simple(endpoint(node))
    plain(201, "PUT topics/t")
    for number in range(1000):
        plain.send(f"PUT keys/k{number}", bytes(100_000))
        if plain.codec.loads(plain.socket.recv())["status"] == 507:
            break
    check_equal(client(507, "PUT keys/more", "1")["error"], "NO_MEMORY")
    client(204, "DELETE topics/t")
    client(204, "DELETE keys/k0")


def test_http_has_the_same_and_the_stored_forms_are_fixed(workspace):
    node, _, plain = start(workspace)
    http = Http(node)

    def put(status, query, value=b"v"):
        check_equal(http.ask("PUT", f"/v1/keys/k?{query}", value).status, status, query)

    put(201, "once=once/c&sequence=9")
    put(200, "sequence=9&once=once.c")
    check_equal(
        plain(200, "GET keys/once/c"),
        "00000000000000000009 20f2703f40ee86f65292b5acb73f0f6f d 000 000 00000",
    )
    check_equal(plain(200, "GET keys/once/c", meta=True)["ttl_ms"], 24 * HOUR_MS)
    put(409, "once=once/c&sequence=9", b"another request")
    put(204, "once=once/c&sequence=10&once_ttl_ms=600000")
    check_equal(plain(200, "GET keys/once/c", meta=True)["ttl_ms"], 600000)
    for query in "once=c", "sequence=1", "once=c&sequence=0", "once=c&sequence=1&once_ttl_ms=5":
        put(400, query, b"w")
    for marker in "k", "once":
        put(409, f"once={marker}&sequence=1", b"w")
        plain(409, "PUT keys/d/", once=marker, sequence=1)
    check_equal(plain(200, "GET keys/k"), "v")
    check_equal(
        plain(200, "POST locks/l", ACQUIRE, once="c", sequence=1)["session"], "15425661065711764538"
    )


def test_the_manuals_curl_writes_once_although_a_pause_outlasts_its_patience(workspace):
    node, _, plain = start(workspace)
    manual = Path(lib.ROOT, "docs/reference/HTTP.md").read_text("utf-8")
    example = re.search(r"curl --retry .*", manual)[0].replace("127.0.0.1:9334", Http(node).address)
    node.pause()
    with subprocess.Popen(shlex.split(example), stderr=subprocess.PIPE, text=True) as curl:
        has_retried = any("Will retry" in line for line in curl.stderr)
        node.resume()
        curl.communicate()
    check_equal((has_retried, curl.returncode), (True, 0))
    check_equal(plain(200, "GET keys/app/release", meta=True)["version"], 1)


def test_a_team_at_its_quota_can_go_on_and_is_told_of_a_forbidden_marker(workspace):
    guarded = Guarded(workspace, zmq_api=PORT)
    guarded.add("shop", "all app", "create app", "all free")
    shown = guarded.run("key", "show", guarded.cluster_key, "-o", "json").record()
    who = {"key": bytes.fromhex(shown["public_key"]), "token": new_token(guarded, "shop")["token"]}
    stranger = Numbered(guarded.cluster.nodes[1], **who)
    check("marker" in stranger(403, "PUT keys/app/k", "1")["hint"], "the hint names the cause")
    check(not stranger.is_sealed, "the marker could not be written")
    client = Numbered(guarded.cluster.nodes[1], "app/once", **who)
    client(201, "PUT keys/app/k", "1")
    client(403, "PUT keys/other", "1")
    check(client.is_sealed, "the refusal of another path is final")
    guarded.admin("quota", "set", "app", "--keys", "1")
    client(507, "PUT keys/app/more", "1")
    check(client.is_sealed, "the marker does not grow")
    client(204, "DELETE keys/app/k")
    client(507, "PUT partitions/app/p", count=2)
    check(not client.is_sealed, "some partitions might have been added")
    Numbered(guarded.cluster.nodes[1], "app/once", **who)(507, "POST locks/free/l", ACQUIRE)
    client(200, "POST locks/free/l", ACQUIRE)


def test_a_marker_survives_a_snapshot_and_a_restart(workspace):
    node = workspace.node(zmq_api=f"tcp://127.0.0.1:{lib.free_ports(1)[0]}")
    client = Numbered(node)
    client(200, "POST transaction", {"then": [COUNT]})
    node.ctl("snapshot", "take")
    node.restart()
    check(Numbered(node).again(200, client.last)["repeated"], "the repetition is recognized")
    check_equal(node.ctl("get", "app.n").lines, ["1"])


def test_a_write_that_a_restore_undoes_is_not_called_done(workspace):
    node, _, plain = start(workspace)
    for number, markers in enumerate(["app/data/clients", "app/once", "elsewhere"]):
        client, backup = Numbered(node, markers), f"{workspace.path}/backup{number}"
        client(200, "POST transaction", {"then": [{"do": "increment", "path": "app/data/n"}]})
        saved = Numbered(node, markers)
        saved(200, "POST transaction", {"then": [{"do": "increment", "path": "app/data/n"}]})
        node.ctl("backup", "save", backup)
        once = {"once": f"{markers}/{number}", "then": [{"do": "increment", "path": "app/data/n"}]}
        plain(200, "POST transaction", once)
        abandoned = client.encode("PUT keys/app/data/n", "7")
        client(204, "PUT keys/app/data/n", "8")
        node.ctl("backup", "restore", backup, "app.data", "--yes")
        client.again(409)
        plain(409, "POST transaction", once)
        saved.again(200)
        client.again(409, abandoned)
        client(204, "PUT keys/app/data/n", "9")


def test_the_guides_client_does_not_wait_for_a_node_that_has_gone(workspace):
    """Its patience is an hour here, so only the connection can tell it."""
    node, _, _ = start(workspace)
    dying = zmq.Context.instance().socket(zmq.ROUTER)
    dying.bind(PORT)
    guide = new_client([dying.last_endpoint.decode()])
    threading.Thread(target=lambda: dying.recv() and dying.close(0)).start()
    request = {"method": "GET", "path": "self"}
    check_equal(guide.ask(request, 3600), None)
    guide.NODES.append(endpoint(node))
    check_equal(guide.ask(request, 3600)["status"], 200)


if __name__ == "__main__":
    lib.main(globals())
