"""Clients that speak the protocol themselves: unknown elements, envelopes, pauses and tunnels."""

import contextlib
import os
import re
import threading
import time

import lib
from lib import check, check_equal

import msgpack
import zmq
import dongting_client as dongting

WAIT_MS = 60000
STRICT = {4: True}
EXTRAS = ("note", False, 7, 1.5, [1, [2]], {"a": 1})


@contextlib.contextmanager
def sockets():
    """A function that makes sockets, which are closed at the end."""
    context = zmq.Context()
    made = []

    def make(kind, endpoint=None, **options):
        socket = context.socket(kind)
        made.append(socket)
        socket.rcvtimeo = WAIT_MS
        for name, value in options.items():
            setattr(socket, name, value)
        if endpoint:
            socket.connect(endpoint)
        return socket

    try:
        yield make
    finally:
        context.destroy(linger=0)


def pack(operation, body, *options, number=1, group=0):
    return msgpack.packb([number, operation, group, WAIT_MS, body, *options])


class Asker:
    """Sends one request at a time and skips the pushes of watches."""

    def __init__(self, socket):
        self.socket, self.number = socket, 0

    def __call__(self, operation, body, *options, header=None, group=0):
        self.number += 1
        request = pack(operation, body, *options, number=self.number, group=group)
        self.socket.send((msgpack.packb(header) if header else b"") + request)
        while True:
            for reply in dongting.unpack_replies(self.socket.recv()):
                if reply.id == self.number:
                    return reply


def requests_with(extra, stream, session):
    """Requests that succeed in this order, each with `extra` in one place that no version reads."""
    put = [b"k", b"v", 0]
    return [
        (6, put + [extra]),
        (5, [b"k", 0, extra]),
        (72, [b"", 0, 0, 0, None, extra]),
        (73, [[b"k"], 0, extra]),
        (74, [[[b"k", b"v", extra], [b"l", b"v"]]]),
        (76, [b"k", 0, b"v", b"w", 0, extra]),
        (88, [b"n", 1, 0, extra]),
        (87, [b"l", b"m", 0, extra]),
        (70, [b"m", 0, extra]),
        (80, [b"t", b"v", 600000, 0, extra]),
        (82, [b"t", 600000, extra]),
        (89, [[[0, b"k", None, extra]], [[6, put]]]),
        (89, [[[8, b"k", [0, 3, 0, extra]]], [[6, put]]]),
        (89, [[[0, b"k", extra]], [[6, put]]]),
        (89, [[], [[89, msgpack.packb([[[1, b"k", extra]], [[6, put]]])]]]),
        (89, [[], [[6, put, extra]]]),
        (89, [[], [[6, put + [extra]]]]),
        (89, [[], [[6, put]], None, 0, extra]),
        (89, [[], [[89, msgpack.packb([[], [[6, put + [extra]]]])]]]),
        (90, [600000, extra]),
        (92, [session, extra]),
        (108, [b"", None, None, 0, 0, 0, 0, extra]),
        (77, [0, 0, extra]),
        (79, [stream, [[1, b"k", None, None, None, extra]]]),
        (78, [stream, [1], extra]),
        (79, [stream, [[1, b"k", {"note": extra}]]]),
        (78, [stream, [1], extra]),
        (95, [stream, 0, extra]),
        (98, [extra]),
        (46, [extra]),
        (55, [8 if extra == 7 else extra]),  # 7 is a valid set of flags.
        (55, [0, extra]),
        (57, [extra]),
        (106, [1, extra]),
        (119, [extra]),
        (59, [["sleep-after", 0, extra], ["read-lease", None]]),
        (120, [[["log-level", None, extra], ["slow-request", None]]]),
        (120, [[], 0, extra]),
    ]


def test_unknown_elements_are_ignored_unless_checking_is_strict(workspace):
    node = workspace.node()
    with sockets() as make:
        ask = Asker(make(zmq.DEALER, node.endpoint))
        stream, session = ask(77, None).body[1], ask(90, [600000]).body[0]
        for extra in EXTRAS:
            for operation, body in requests_with(extra, stream, session):
                strict = ask(operation, body, header=STRICT)
                check(
                    strict.code in (15, 64) and strict.extras[3],
                    f"strict: {operation} {body}: {strict}",
                )
                reply = ask(operation, body)
                check(reply.code in (0, 3), f"{operation} {body}: {reply}")
        check_equal(
            ask(5, [b"n"]).body[1],
            b"%d" % len(EXTRAS),
            "increments: the refused ones changed nothing",
        )
        token = ask(83, [b"lock", 0, 0], {2: session}).body[0]
        for body in (
            [[[b"lock", token, "note"]], 6, [b"k", b"v"]],
            [[[b"lock", token]], 6, [b"k", b"v", 0, "note"]],
        ):
            check_equal(
                (ask(94, body, header=STRICT).code, ask(94, body).code), (15, 3), f"guarded {body}"
            )


def test_a_number_switches_strict_checking_on_or_off(workspace):
    with sockets() as make:
        ask = Asker(make(zmq.DEALER, workspace.node().endpoint))
        codes = [
            ask(5, [b"", 0, "note"], header=header).code
            for header in ({4: 1}, {"strict": 1}, {4: 0}, {4: False})
        ]
        check_equal(codes, [15, 15, 0, 0])
        said = ask(89, [[[0, b"k", "nope"]], []], header={4: 1}).extras[3]
        check("takes no `operand`" in said, said)
        for nothing in (None, 0):
            check_equal(
                ask(89, [[[0, b"k", nothing]], []], header=STRICT).code, 0, f"operand {nothing}"
            )


def test_places_that_the_first_release_ignored_take_other_types(workspace):
    node = workspace.node()
    with sockets() as make:
        ask = Asker(make(zmq.DEALER, node.endpoint))
        stream = ask(77, None).body[1]
        member = ask(57, None).body["members"][0]
        place = [member["id"], member["peer"], member["service"], "note"]
        for operation, body, group in (
            (79, [stream, [[1, b"k", {1: 0}, False]]], 0),
            (79, [stream, [[2, b"k", None, b"a", 7]]], 0),
            (47, [[member["id"]], [], [place], 1], 0),
            (52, [[member["id"]], [], [place], 1, [["sleep-after", 0, "note"]]], 7),
            (52, [[member["id"]], [], [place[:3]], 1, [], "note"], 7),
            (47, [[member["id"]], [], [place[:3]], None, [], None, [[[[[["deep"]]]]]]], 0),
        ):
            check(
                ask(operation, body, header=STRICT, group=group).code in (15, 64),
                f"strict: {operation} {body}",
            )
            reply = ask(operation, body, group=group)
            check_equal(reply.code, 0, f"{operation} {body}: {reply}")


def test_watch_options_may_be_named(workspace):
    with sockets() as make:
        ask = Asker(make(zmq.DEALER, workspace.node().endpoint))
        stream = ask(77, None).body[1]
        check_equal(
            ask(79, [stream, [[1, b"k", {"depth": 1, "after-index": 1}]]], header=STRICT).code, 0
        )
        check(
            "`depth` is 3" in ask(79, [stream, [[2, b"k", {"depth": 3}]]]).extras[3],
            "the value of a named option is read",
        )


def test_unknown_elements_in_the_log_give_one_state_on_replicas_and_after_a_restart(workspace):
    cluster = lib.Cluster(workspace, 3, election_time="2s").start()
    with sockets() as make:
        ask = Asker(make(zmq.DEALER, cluster.service[cluster.leader()]))
        stream, session = ask(77, None).body[1], ask(90, [600000]).body[0]
        for operation, body in requests_with("note", stream, session):
            check(ask(operation, body).code in (0, 3), f"{operation} {body}")
    follower = cluster.nodes[cluster.leader() % 3 + 1]
    follower.kill()
    follower.start()
    cluster.settle()
    check_equal(follower.ctl("--consistency", "stale", "get", "n").out, b"1")


def ports(workspace, **settings):
    """A node for each kind of client port, with the options that a socket needs for it."""
    ctl = workspace.program("dtctl")
    cluster, own = (os.path.join(workspace.path, name) for name in ("cluster.key", "own.key"))
    lib.run([ctl, "key", "new-cluster", cluster])
    lib.run([ctl, "key", "new", own, "--cluster", cluster])
    with open(own, encoding="utf-8") as file:
        text = file.read()
    keys = {
        option: re.search(name + ' = "(.*?)[",]', text)[1].encode()
        for option, name in (
            ("curve_publickey", "public-key"),
            ("curve_secretkey", "secret-key"),
            ("curve_serverkey", "cluster-key"),
        )
    }
    return [
        (workspace.node("own", placement=2, **settings), {}),
        (workspace.node("libzmq", io_threads=1, **settings), {}),
        (workspace.node("encrypted", cluster_key=cluster, **settings), keys),
    ]


def test_a_client_that_pauses_keeps_its_connection_and_its_replies(workspace):
    count = 50
    with sockets() as make:
        dealers = [
            make(zmq.DEALER, node.endpoint, rcvhwm=1, rcvbuf=16384, **keys)
            for node, keys in ports(workspace)
        ]
        for dealer in dealers:
            check_equal(Asker(dealer)(6, [b"k", b"v" * 100000]).code, 0)
            for number in range(count):
                dealer.send_multipart([b"", pack(5, [b"k"], number=number)])
        time.sleep(
            9
        )  # the pause is what is tested: TCP_USER_TIMEOUT used to end it after 5 seconds
        for dealer in dealers:
            replies = [
                next(dongting.unpack_replies(dealer.recv_multipart()[1])) for _ in range(count)
            ]
            check_equal(
                sorted((reply.id, reply.code) for reply in replies),
                [(number, 0) for number in range(count)],
            )


@contextlib.contextmanager
def proxy(endpoint, options):
    """A ROUTER-DEALER proxy in front of an endpoint. Gives its own endpoint."""
    context = zmq.Context()
    front, back = context.socket(zmq.ROUTER), context.socket(zmq.DEALER)
    for name, value in options.items():
        setattr(back, name, value)
    port = front.bind_to_random_port("tcp://127.0.0.1")
    back.connect(endpoint)

    def run():
        with contextlib.suppress(zmq.ContextTerminated):
            zmq.proxy(front, back)
        front.close(linger=0)
        back.close(linger=0)

    thread = threading.Thread(target=run)
    thread.start()
    try:
        yield f"tcp://127.0.0.1:{port}"
    finally:
        context.term()
        thread.join()


def serves_every_kind_of_client(make, endpoint, keys):
    watchers = [Asker(make(zmq.DEALER, endpoint, **keys)) for _ in range(2)]
    streams = [watcher(77, None).body[1] for watcher in watchers]
    for number, (watcher, stream) in enumerate(zip(watchers, streams)):
        check_equal(watcher(79, [stream, [[1, b"k%d" % number]]]).body, [[1, 0]])
    check_equal(watchers[0](78, [streams[1], None]).code, 40, "the stream of another client")
    for number, correlate in enumerate((0, 1)):
        req = Asker(make(zmq.REQ, endpoint, req_relaxed=correlate, req_correlate=correlate, **keys))
        check(req(6, [b"k%d" % number, b"v" * 50000]).code in (0, 3), "put")
        check_equal(req(5, [b"k%d" % number]).body[1], b"v" * 50000)
    for number, watcher in enumerate(watchers):
        paths = []
        while not paths:
            paths = [
                item[3]
                for push in dongting.unpack_replies(watcher.socket.recv())
                for item in push.body[2]
            ]
        check_equal(paths, [b"k%d" % number], "what a watcher is told")


def test_envelopes_come_back_directly_and_through_proxies(workspace):
    for node, keys in ports(workspace):
        with sockets() as make, proxy(node.endpoint, keys) as near, proxy(
            near, {}
        ) as middle, proxy(middle, {}) as far:
            serves_every_kind_of_client(make, node.endpoint, keys)
            serves_every_kind_of_client(make, near, {})
            serves_every_kind_of_client(make, far, {})


def test_new_envelopes_do_not_escape_the_rate_limit_of_a_connection(workspace):
    with sockets() as make:
        dealer = make(zmq.DEALER, workspace.node(client_writes_max=1).endpoint)
        for number in range(200):
            dealer.send_multipart([b"%d" % number, pack(6, [b"k", b"v"])])
        codes = [next(dongting.unpack_replies(dealer.recv_multipart()[1])).code for _ in range(200)]
        check(codes.count(dongting.BUSY) > 100, f"{codes.count(dongting.BUSY)} were refused")


def test_a_client_that_reaches_only_a_follower_is_told_why_it_cannot_write(workspace):
    cluster = lib.Cluster(workspace, 3, spare=3, election_time="2s")
    named = {
        number: cluster.service[number + 3] for number in cluster.nodes
    }  # nobody listens there
    members = " ".join(
        f"{number}={cluster.peer[number]},{named[number]}" for number in cluster.nodes
    )
    for node in cluster.nodes.values():
        node.start(wait=False, members=members)
    leader = cluster.leader()
    follower = cluster.nodes[leader % 3 + 1]
    follower.ctl("ls")
    for command in (["put", "a", "1"], ["incr", "n"], ["session", "open"]):
        said = follower.ctl("--timeout", "2s", *command, code=6).err
        check(
            f"node {leader} leads the group, but its address {named[leader]} cannot be reached from here"
            in said
            and "give the client an endpoint" in said,
            said,
        )
    follower.ctl("--endpoint", cluster.service[leader], "put", "a", "1")  # the advice works


def test_a_request_that_a_released_library_has_withdrawn_does_nothing(workspace):
    client = dongting.Client(workspace.node().endpoint)
    client.put("app.k", b"v", dongting.PARENTS)
    for withdrawn in 0, 127:
        reply = client.wait(client.send(withdrawn, ["app", 4, 100, 65536]))  # the body of a list
        check_equal(reply.code, 66, "UNKNOWN_OPERATION")


if __name__ == "__main__":
    lib.main(globals())
