"""Clients that speak the protocol themselves: unknown elements, envelopes, pauses and tunnels."""

import contextlib
import os
import re
import threading
import time

import lib
from lib import check, check_equal
from operation_names import Op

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
        (Op.PUT, put + [extra]),
        (Op.GET, [b"k", 0, extra]),
        (Op.LIST, [b"", 0, 0, 0, None, extra]),
        (Op.BATCH_GET, [[b"k"], 0, extra]),
        (Op.BATCH_PUT, [[[b"k", b"v", extra], [b"l", b"v"]]]),
        (Op.COMPARE_AND_SET, [b"k", 0, b"v", b"w", 0, extra]),
        (Op.INCREMENT, [b"n", 1, 0, extra]),
        (Op.MOVE, [b"l", b"m", 0, extra]),
        (Op.REMOVE, [b"m", 0, extra]),
        (Op.PUT_TEMP, [b"t", b"v", 600000, 0, extra]),
        (Op.UPDATE_TTL, [b"t", 600000, extra]),
        (Op.TRANSACTION, [[[0, b"k", None, extra]], [[Op.PUT, put]]]),
        (Op.TRANSACTION, [[[8, b"k", [0, 3, 0, extra]]], [[Op.PUT, put]]]),
        (Op.TRANSACTION, [[[0, b"k", extra]], [[Op.PUT, put]]]),
        (
            Op.TRANSACTION,
            [[], [[Op.TRANSACTION, msgpack.packb([[[1, b"k", extra]], [[Op.PUT, put]]])]]],
        ),
        (Op.TRANSACTION, [[], [[Op.PUT, put, extra]]]),
        (Op.TRANSACTION, [[], [[Op.PUT, put + [extra]]]]),
        (Op.TRANSACTION, [[], [[Op.PUT, put]], None, 0, extra]),
        (Op.TRANSACTION, [[], [[Op.TRANSACTION, msgpack.packb([[], [[Op.PUT, put + [extra]]]])]]]),
        (Op.SESSION_OPEN, [600000, extra]),
        (Op.SESSION_KEEPALIVE, [session, extra]),
        (Op.RANGE_LIST, [b"", None, None, 0, 0, 0, 0, extra]),
        (Op.WATCH_OPEN, [0, 0, extra]),
        (Op.WATCH_ADD, [stream, [[1, b"k", None, None, None, extra]]]),
        (Op.WATCH_REMOVE, [stream, [1], extra]),
        (Op.WATCH_ADD, [stream, [[1, b"k", {"note": extra}]]]),
        (Op.WATCH_REMOVE, [stream, [1], extra]),
        (Op.WATCH_ACK, [stream, 0, extra]),
        (Op.WATCH_LIST, [extra]),
        (Op.STATUS, [extra]),
        (Op.GROUP_LIST, [8 if extra == 7 else extra]),  # 7 is a valid set of flags.
        (Op.GROUP_LIST, [0, extra]),
        (Op.CONFIG_GET, [extra]),
        (Op.SLOW, [1, extra]),
        (Op.NODE_SETTINGS, [extra]),
        (Op.CONFIG_SET, [["sleep-after", 0, extra], ["read-lease", None]]),
        (Op.NODE_SET, [[["log-level", None, extra], ["slow-request", None]]]),
        (Op.NODE_SET, [[], 0, extra]),
    ]


def test_unknown_elements_are_ignored_unless_checking_is_strict(workspace):
    node = workspace.node()
    with sockets() as make:
        ask = Asker(make(zmq.DEALER, node.endpoint))
        stream, session = ask(Op.WATCH_OPEN, None).body[1], ask(Op.SESSION_OPEN, [600000]).body[0]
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
            ask(Op.GET, [b"n"]).body[1],
            b"%d" % len(EXTRAS),
            "increments: the refused ones changed nothing",
        )
        token = ask(Op.LOCK, [b"lock", 0, 0], {2: session}).body[0]
        for body in (
            [[[b"lock", token, "note"]], Op.PUT, [b"k", b"v"]],
            [[[b"lock", token]], Op.PUT, [b"k", b"v", 0, "note"]],
        ):
            check_equal(
                (ask(Op.GUARDED, body, header=STRICT).code, ask(Op.GUARDED, body).code),
                (15, 3),
                f"guarded {body}",
            )


def test_a_number_switches_strict_checking_on_or_off(workspace):
    with sockets() as make:
        ask = Asker(make(zmq.DEALER, workspace.node().endpoint))
        codes = [
            ask(Op.GET, [b"", 0, "note"], header=header).code
            for header in ({4: 1}, {"strict": 1}, {4: 0}, {4: False})
        ]
        check_equal(codes, [15, 15, 0, 0])
        said = ask(Op.TRANSACTION, [[[0, b"k", "nope"]], []], header={4: 1}).extras[3]
        check("takes no `operand`" in said, said)
        for nothing in (None, 0):
            check_equal(
                ask(Op.TRANSACTION, [[[0, b"k", nothing]], []], header=STRICT).code,
                0,
                f"operand {nothing}",
            )


def test_places_that_the_first_release_ignored_take_other_types(workspace):
    node = workspace.node()
    with sockets() as make:
        ask = Asker(make(zmq.DEALER, node.endpoint))
        stream = ask(Op.WATCH_OPEN, None).body[1]
        member = ask(Op.CONFIG_GET, None).body["members"][0]
        place = [member["id"], member["peer"], member["service"], "note"]
        for operation, body, group in (
            (Op.WATCH_ADD, [stream, [[1, b"k", {1: 0}, False]]], 0),
            (Op.WATCH_ADD, [stream, [[2, b"k", None, b"a", 7]]], 0),
            (Op.CONFIG_PREPARE, [[member["id"]], [], [place], 1], 0),
            (Op.GROUP_ADD, [[member["id"]], [], [place], 1, [["sleep-after", 0, "note"]]], 7),
            (Op.GROUP_ADD, [[member["id"]], [], [place[:3]], 1, [], "note"], 7),
            (
                Op.CONFIG_PREPARE,
                [[member["id"]], [], [place[:3]], None, [], None, [[[[[["deep"]]]]]]],
                0,
            ),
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
        stream = ask(Op.WATCH_OPEN, None).body[1]
        check_equal(
            ask(
                Op.WATCH_ADD, [stream, [[1, b"k", {"depth": 1, "after-index": 1}]]], header=STRICT
            ).code,
            0,
        )
        check(
            "`depth` is 3" in ask(Op.WATCH_ADD, [stream, [[2, b"k", {"depth": 3}]]]).extras[3],
            "the value of a named option is read",
        )


def test_unknown_elements_in_the_log_give_one_state_on_replicas_and_after_a_restart(workspace):
    cluster = lib.Cluster(workspace, 3, election_time="2s").start()
    with sockets() as make:
        ask = Asker(make(zmq.DEALER, cluster.service[cluster.leader()]))
        stream, session = ask(Op.WATCH_OPEN, None).body[1], ask(Op.SESSION_OPEN, [600000]).body[0]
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
        (workspace.node("encrypted", cluster_key=cluster, insecure="yes", **settings), keys),
    ]


def test_a_client_that_pauses_keeps_its_connection_and_its_replies(workspace):
    count = 50
    with sockets() as make:
        dealers = [
            make(zmq.DEALER, node.endpoint, rcvhwm=1, rcvbuf=16384, **keys)
            for node, keys in ports(workspace)
        ]
        for dealer in dealers:
            check_equal(Asker(dealer)(Op.PUT, [b"k", b"v" * 100000]).code, 0)
            for number in range(count):
                dealer.send_multipart([b"", pack(Op.GET, [b"k"], number=number)])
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
    streams = [watcher(Op.WATCH_OPEN, None).body[1] for watcher in watchers]
    for number, (watcher, stream) in enumerate(zip(watchers, streams)):
        check_equal(watcher(Op.WATCH_ADD, [stream, [[1, b"k%d" % number]]]).body, [[1, 0]])
    check_equal(
        watchers[0](Op.WATCH_REMOVE, [streams[1], None]).code, 40, "the stream of another client"
    )
    for number, correlate in enumerate((0, 1)):
        req = Asker(make(zmq.REQ, endpoint, req_relaxed=correlate, req_correlate=correlate, **keys))
        check(req(Op.PUT, [b"k%d" % number, b"v" * 50000]).code in (0, 3), "put")
        check_equal(req(Op.GET, [b"k%d" % number]).body[1], b"v" * 50000)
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
            dealer.send_multipart([b"%d" % number, pack(Op.PUT, [b"k", b"v"])])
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
