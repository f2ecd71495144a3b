"""What the node does for a thin client: one key for a name, sessions, and the results of repeated requests."""

import json
import socket
import time

import lib
from helpers.console import Http
from helpers.http_api import HOUR_MS, PORT
from helpers.zmq_api import Simple, endpoint
from lib import check, check_equal, until

JSON = {"Content-Type": "application/json"}


class Program:
    """Speaks HTTP, or the simple ZeroMQ interface."""

    def __init__(self, node, over_zmq=False):
        self.http, self.sequence = Http(node), 0
        self.simple = Simple(endpoint(node), json) if over_zmq else None

    def __call__(self, status, line, body=None, **options):
        if self.simple:
            return self.simple(status, line, body, **options)
        method, path = line.split()
        query = "&".join(f"{name}={value}" for name, value in options.items())
        sent = body if body is None or isinstance(body, str) else json.dumps(body)
        answer = self.http.ask(method, f"/v1/{path}?{query}", sent and sent.encode(), JSON)
        check_equal(answer.status, status, f"{line} {body}: {answer.body}")
        return (
            answer.json()
            if answer.headers["Content-Type"] == "application/json"
            else answer.body.decode()
        )

    def twice(self, status, line, body):
        """Returns the response, after checking that a repetition has the same fields."""
        self.sequence += 1
        first = self(status, line, body, once="once/me", sequence=self.sequence)
        again = self(200, line, body, once="once/me", sequence=self.sequence)
        for name in set(first) - {"index"}:
            check_equal(again[name], first[name], f"{name} of {line}")
        check(again.get("repeated") or body["do"] == "take", again)
        return first

    def open(self, ttl_ms=HOUR_MS):
        return self(201, "POST sessions", {"do": "open", "ttl_ms": ttl_ms})["session"]

    def lock(self, status, action, session, **fields):
        return self(status, "POST locks/app/leader", {"do": action, "session": session, **fields})


def start(workspace, moved=False):
    node = workspace.node(console=PORT, zmq_api=PORT)
    node.ctl("mkdir", "app")
    if moved:
        node.ctl("move-subtree", "app", "--to", "new")
    return node


def test_a_name_with_a_percent_sign_has_no_twin(workspace):
    node = start(workspace)
    ask = Program(node)
    ask(200, "POST transaction", {"then": [{"do": "put", "path": ["app", "20%"], "value": "on"}]})
    for name in "20%25", "%2520", "a%25b/c", "%252e", "%25-x":
        check("%2525" in ask(400, f"PUT keys/app/{name}", "off")["detail"], name)
        ask(400, f"POST locks/app/{name}", {"do": "acquire", "lease_ms": 1000})
        ask(400, "POST transaction", {"then": [{"do": "increment", "path": f"app/{name}"}]})
    check_equal(ask(200, "GET keys/app/20%2525"), "on")
    for path in "app.20%", "app.%;", "app.%-", "app.%2E%":
        node.ctl("put", path, path)
    ask(201, "PUT keys/app/n", "1", type="number")
    for item in ask(200, "GET keys/app/", values="yes")["items"]:
        for path in item["path"], item["path_param"]:
            check_equal(ask(200, f"GET keys/{path}"), item["value"]["text"], path)


def test_errors_below_the_routes_are_json_too(workspace):
    host, port = Http(start(workspace)).address.split(":")
    for request, status, error in (
        (b"nonsense\r\n\r\n", 400, "INVALID"),
        (b"GET / HTTP/2.0\r\n\r\n", 505, "INVALID"),
        (b"GET / HTTP/1.1\r\nLong: " + b"x" * 70000 + b"\r\n\r\n", 431, "TOO_BIG"),
    ):
        with socket.create_connection((host, int(port)), lib.WAIT_S) as link:
            link.sendall(request)
            head, body = link.makefile("rb").read().split(b"\r\n\r\n")
        check(head.startswith(b"HTTP/1.1 %d" % status) and b"application/json" in head, head)
        check_equal([json.loads(body)[name] for name in ("error", "outcome")], [error, "not done"])


def test_a_broken_reason_settles_its_job(workspace):
    node = start(workspace)
    node.ctl("topic", "add", "app.t")
    ask = Program(node)
    for offset, (sent, kept) in enumerate(
        (
            (rb"caf\udce9 \ud83d", "caf\ufffd \ufffd"),
            (b"caf\xe9", "caf?"),
            (rb"\\ud83d\ud83d\ude00", "\\ud83d😀"),
        )
    ):
        node.ctl("publish", "app.t", "m")
        token = ask(200, "POST jobs/app/t/q", {"do": "take"})["token"]
        body = b'{"do": "reject", "token": "%s", "offset": %d, "reason": "%s"}'
        answer = ask.http.ask(
            "POST", "/v1/jobs/app/t/q", body % (token.encode(), offset, sent), JSON
        )
        check_equal(answer.status, 200, answer.body)
        check_equal(ask(200, "GET jobs/app/t/q")["items"][offset]["reason"], kept)


def test_a_repetition_has_the_results_of_the_first_copy(workspace):
    node = start(workspace)
    ask = Program(node)
    node.ctl("topic", "add", "app.t")
    ask(201, "PUT partitions/app/p", count=2)
    count = {"do": "increment", "path": "app/n", "by": "5"}
    publish = {"do": "publish", "path": "app/t", "messages": [{"value": "m"}]}
    for turn in 1, 2:  # The second time, the marker is in another group.
        ask.simple = Simple(endpoint(node), json) if turn == 2 else None
        results = ask.twice(200, "POST transaction", {"then": [count, publish]})["results"]
        check_equal(results[0], {"sum": 5 * turn})
        new = {"path": f"app/k{turn}", "exists": False}
        then = [{"do": "put", "path": new["path"], "value": "v"}]
        ask.twice(200, "POST transaction", {"if": [new], "then": then, "else": [count]})
        ask.twice(201, "POST messages/app/t", {"value": "m"})
        ask.twice(201, "POST partitions/app/p", {"value": "m", "key": "k"})
        ask.twice(201, "POST timers/app/t/", {"delay_ms": HOUR_MS, "messages": [{"value": "m"}]})
        taken = ask.twice(200, "POST jobs/app/t/q", {"do": "take", "count": 2, "wait_ms": turn - 1})
        check_equal([item["attempt"] for item in taken["items"]], [1, 1])
        job = {"token": taken["token"], "offset": taken["items"][0]["offset"], "count": 2}
        check_equal(ask.twice(200, "POST jobs/app/t/q", {"do": "reject", **job})["dead"], 2)
        if turn == 1:
            node.ctl("move-subtree", "app", "--to", "new")

    ask.simple = None
    number = {"once": "once/kept", "sequence": 1}
    first = ask(200, "POST transaction", {"then": [count]}, **number)
    node.ctl("snapshot", "take")
    node.restart(console=f"tcp://{ask.http.address}")
    node.ctl("move-subtree", "app", "--to", "parent")
    check_equal(
        ask(200, "POST transaction", {"then": [count]}, **number)["results"], first["results"]
    )
    for sequence, then in enumerate(([count] * 400, [count, {"do": "get", "path": "app/n"}]), 2):
        number["sequence"] = sequence
        check(ask(200, "POST transaction", {"then": then}, **number)["results"], "they are there")
        check_equal(ask(200, "POST transaction", {"then": then}, **number)["results"], None)
    check_equal(ask(200, "GET keys/app/n"), str(5 * 404))


def test_a_full_quota_keeps_no_results_but_lets_the_write_pass(workspace):
    node = start(workspace)
    ask = Program(node)
    ask(201, "PUT keys/app/k", "v", once="once/me", sequence=1)
    node.ctl("quota", "set", "once", "--bytes", "1")
    then = {"then": [{"do": "increment", "path": "app/n"}]}
    check_equal(
        ask(200, "POST transaction", then, once="once/me", sequence=2)["results"], [{"sum": 1}]
    )
    check_equal(ask(200, "POST transaction", then, once="once/me", sequence=2)["results"], None)


def test_a_take_is_repeated_only_while_it_holds_its_jobs(workspace):
    node = start(workspace)
    node.ctl("topic", "add", "app.t")
    ask = Program(node)
    ask(201, "POST messages/app/t", [{"value": "a"}, {"value": "b"}])
    take = ("POST jobs/app/t/q", {"do": "take"})
    first = ask(200, *take, once="once/me", sequence=1)
    ask(200, take[0], {"do": "ack", "token": first["token"], "offset": 0})
    second = ask(200, *take, once="once/me", sequence=1)
    check_equal(second["items"][0]["offset"], 1)
    check_equal(ask(200, *take, once="once/me", sequence=1), second)
    ack = {"do": "ack", "token": second["token"], "offset": 1}
    ask(200, take[0], ack, once="once/me", sequence=2)
    check(ask(200, take[0], ack, once="once/me", sequence=2)["repeated"], "not a loss")
    check_equal(ask(409, take[0], ack, once="once/me", sequence=3)["error"], "NOT_HELD")
    check_equal(ask(409, *take, once="once/me", sequence=1)["error"], "OUT_OF_SEQUENCE")


def test_a_take_whose_node_dies_costs_no_attempt(workspace):
    cluster = lib.Cluster(workspace, console=PORT).start()
    cluster.ctl("topic", "add", "t")
    leader = cluster.nodes[cluster.leader()]
    dying = next(node for node in cluster.nodes.values() if node is not leader)
    ask, take = Program(leader), {"do": "take", "wait_ms": 20000, "lease_ms": HOUR_MS}
    ask(201, "PUT queues/t/q", {})
    body = json.dumps(take)
    with socket.create_connection(Http(dying).address.split(":")) as first:
        head = "POST /v1/jobs/t/q?once=once/me&sequence=1 HTTP/1.1\r\nHost: localhost\r\n"
        head += f"Content-Type: application/json\r\nContent-Length: {len(body)}\r\n\r\n"
        first.sendall((head + body).encode())
        until(lambda: ask(200, "GET queues/t/q")["queue"]["waiting_takes"] == 1, "the take waits")
        dying.pause()
        ask(201, "POST messages/t", {"value": "job"})
        check_equal(ask(200, "GET queues/t/q")["queue"]["held"], 1)
        dying.kill()
    taken = ask(200, "POST jobs/t/q", take, once="once/me", sequence=1)
    check_equal([(item["offset"], item["attempt"]) for item in taken["items"]], [(0, 1)])
    ask(200, "POST jobs/t/q", {"do": "ack", "token": taken["token"], "offset": 0})


def test_one_renewal_keeps_the_locks_and_keys_of_a_session(workspace):
    node = start(workspace, moved=True)
    for over_zmq in False, True:
        ask = Program(node, over_zmq)
        ask(200, f"POST locks/other{over_zmq}", {"do": "acquire", "lease_ms": HOUR_MS})
        session = ask.open(3000)
        token = ask.lock(200, "acquire", session)["token"]
        ask(201, "PUT keys/alive", "up", session=session)
        put = {"do": "put", "path": "app/alive", "value": "up", "session": session}
        ask(200, "POST transaction", {"then": [put]})
        ask(400, "PUT keys/alive", "up", session=session, ttl_ms=5)
        for _ in range(8):
            time.sleep(0.5)
            if over_zmq:
                ask.lock(200, "renew", session, token=token)
            else:
                ask(200, f"POST sessions/{session}", {"do": "renew"})
        check_equal(ask.lock(200, "acquire", session)["token"], token)
        for path in "alive", "app/alive":
            ask(200, f"GET keys/{path}")
        if over_zmq:
            ask(204, f"DELETE sessions/{session}")
        until(lambda: not node.ctl("ls", "app").text, "the key and the lock have gone")
        ask(404, "GET keys/alive")
        ask(404, f"POST sessions/{session}", {"do": "renew"})
        ask(404, "PUT keys/alive", "up", session=session)
        check_equal(ask.lock(409, "renew", session, token=token)["error"], "FENCED")


def test_a_session_keeps_its_place_between_requests_and_across_moves(workspace):
    node = start(workspace)
    ask = Program(node)
    for target in None, "new", "parent":
        holder, first, second, third = (ask.open() for _ in range(4))
        token = ask.lock(200, "acquire", holder)["token"]
        check("queued" not in ask.lock(409, "acquire", third), "it did not ask to wait")
        for session in first, second, third:
            check(ask.lock(409, "acquire", session, wait_ms=1)["queued"], "it stays")
        if target:
            node.ctl("move-subtree", "app", "--to", target)
        ask.lock(409, "acquire", third, wait_ms=1)
        ask.lock(409, "release", first, token=token)
        ask.lock(204, "withdraw", second)
        ask.lock(204, "release", holder, token=token)
        ask.lock(409, "acquire", third, wait_ms=1)
        check(ask.lock(200, "acquire", first, wait_ms=1)["token"] > token, "a later grant")
        ask.lock(204, "withdraw", first)
        ask.lock(
            204, "release", third, token=ask.lock(200, "acquire", third, wait_ms=5000)["token"]
        )
        check_equal(ask(200, "GET locks/app/")["items"], [])


if __name__ == "__main__":
    lib.main(globals())
