"""Hostile clients against a real node: each answered or dropped, the node serves on, memory stays bounded."""

import contextlib
import os
import random
import re
import resource
import time

import lib
from lib import check, check_equal, until

import msgpack
import zmq
import dongting_client as dongting

MALFORMED, UNKNOWN_OPERATION, UNKNOWN_GROUP, VERSION = 64, 66, 67, 65


def dealer(node, context=None, endpoint=None):
    socket = (context or zmq.Context.instance()).socket(zmq.DEALER)
    dongting.configure(socket)
    socket.setsockopt(zmq.IMMEDIATE, 0)
    socket.connect(endpoint or node.endpoint)
    return socket


def replies(socket, wait_ms=2000, at_least=0):
    """What comes back within a time, as a list. The first `at_least` replies may take longer."""
    found = []
    while socket.poll(lib.WAIT_S * 1000 if len(found) < at_least else wait_ms):
        found += list(dongting.unpack_replies(socket.recv_multipart()[-1]))
        wait_ms = 50
    return found


def serves(node):
    node.ctl("put", "alive", "yes")
    check_equal(node.ctl("get", "alive").out, b"yes")


def resident(node):
    """Resident memory in MiB."""
    with open(f"/proc/{node.process.pid}/status", encoding="ascii") as status:
        for line in status:
            if line.startswith("VmRSS"):
                return int(line.split()[1]) / 1024
    return 0


def term(node):
    return node.ctl("status", "-o", "json").record()["term"]


def test_malformed_frames_are_answered_and_dropped(workspace):
    node = workspace.node()
    good = msgpack.packb([7, 1, 0, 0, None])
    socket = dealer(node)
    for bad, number in ((b"\xc1", 0), (b"\x95", 0), (b"hello", 0), (b"\x93\x01\x02\x03", 1),
                        (msgpack.packb([9, "put", 0, 0, []]), 9), (b"\x91" * 100, 0),
                        (b"\xdd\xff\xff\xff\xff", 0), (b"\xdf\xff\xff\xff\xff", 0), (b"", 0),
                        (msgpack.packb([3, 6, 0, 0, [b"k", b"v", 0, 0]])[:-3], 3)):
        socket.send(good + bad if bad else bad)
        got = replies(socket, at_least=2 if bad else 1)
        check(any(reply.code == MALFORMED for reply in got), f"{bad[:20]!r}: {got}")
        check_equal([reply.id for reply in got if reply.code == MALFORMED], [number], f"{bad[:20]!r}")
        check(not bad or any(reply.id == 7 and reply.code == 0 for reply in got), f"{bad[:20]!r}: {got}")
    # A body that is no sensible argument never enters the log.
    for body in (None, [], [1], [b"a..b", b"v"], [b".a", b"v"], [b"", b"v"], [b"k"], [b"k", 7],
                 [b"k", [[[[[[b"v"]]]]]]], {1: 2}):
        socket.send(msgpack.packb([5, 6, 0, 0, body]))
        (reply,) = replies(socket, at_least=1)
        check(reply.code in (4, 7, 8, 15, MALFORMED), f"{body!r}: {reply}")
    # The one that did asked to overwrite the root, which is for the store to refuse.
    check_equal(node.ctl("status", "-o", "json").record()["last_index"], 3, "entries in the log")
    serves(node)


def test_random_bytes_do_no_harm(workspace):
    node = workspace.node()
    chance = random.Random(20261124)
    socket = dealer(node)
    seed_frames = [msgpack.packb([i, op, 0, 0, body]) for i, (op, body) in enumerate((
        (6, [b"k", b"v"]), (5, [b"k"]), (72, [b"", 4]), (74, [[[b"a", b"1"], [b"b", b"2"]], 32]),
        (76, [b"k", 0, b"v", b"w"]), (90, [5000]), (2, [1, 0]), (46, None)))]
    for _ in range(3000):
        frame = bytearray(chance.choice(seed_frames))
        for _ in range(chance.randrange(1, 4)):
            frame[chance.randrange(len(frame))] = chance.randrange(256)
        socket.send(bytes(frame) if chance.random() < 0.8 else chance.randbytes(chance.randrange(1, 200)))
    while socket.poll(200):
        socket.recv_multipart()
    serves(node)


EXTREMES = [0, 1, 2, 7, 1000, 2 ** 31, 2 ** 32 - 1, 2 ** 32, 2 ** 63 - 1, 2 ** 63, 2 ** 64 - 1, -1, -2 ** 63, None, True, b"",
            b"a", b"a.b", b"a..b", b"x" * 9000, "text", [], [[b"a", 1]], {1: 2}]
CONFIG_CHANGES = (47, 48, 49)  # these may take a node its quorum, as they should


def described_requests():
    """Each request of the protocol's test vectors, unpacked."""
    with open(os.path.join(lib.ROOT, "tests/transport/protocol_vectors.txt"), encoding="utf-8") as page:
        vectors = re.findall(r"kind: request\nhex:([0-9a-f\s]+)\nread:", page.read())
    unpacker = msgpack.Unpacker(raw=True, strict_map_key=False)
    for vector in vectors:
        unpacker.feed(bytes.fromhex("".join(vector.split())))
    return [found for found in unpacker if isinstance(found, list) and found[1] not in CONFIG_CHANGES]


def with_an_extreme(chance, value):
    """A copy with one part, at any depth, replaced."""
    if not isinstance(value, list) or not value or chance.random() < 0.2:
        return chance.choice(EXTREMES)
    copy = list(value)
    place = chance.randrange(len(copy))
    copy[place] = with_an_extreme(chance, copy[place])
    return copy


def test_any_argument_of_any_operation_does_no_harm(workspace):
    node = workspace.node()
    requests = described_requests()
    check(len(requests) > 40, f"{len(requests)} requests are described")
    chance = random.Random(97)
    socket = dealer(node)
    for number in range(12000):
        request = list(chance.choice(requests))
        for _ in range(chance.randrange(3)):
            request[4] = with_an_extreme(chance, request[4])
        request[0], request[3] = number, 100
        check(socket.poll(5000, zmq.POLLOUT) and node.alive(), f"the node takes {request[1:]!r:.200}")
        socket.send(msgpack.packb(request[:5]))
        while socket.poll(0):
            socket.recv_multipart()
    replies(socket)
    serves(node)


def test_a_session_written_with_texts_as_keys_is_one(workspace):
    # What JavaScript makes of { 1: seq, 2: session }: written twice, it counts once.
    node = workspace.node()
    socket = dealer(node)
    session = int(node.ctl("session", "open").text)
    increment = (88, 0, 0, [b"n", 1])
    for number, options in enumerate(({"1": 1, "2": session}, {1: 1, 2: session}, {b"1": 1, "2": session})):
        socket.send(msgpack.packb([number, *increment, options]))
        (reply,) = replies(socket, at_least=1)
        check_equal((reply.code, reply.body), (0, [1]), f"{options}")
    for frame in (msgpack.packb([9, *increment, {"session-seq": 1, "session-id": session}]),
                  msgpack.packb({"session-id": session}) + msgpack.packb([9, *increment, {1: 1}])):
        socket.send(frame)
        (reply,) = replies(socket, at_least=1)
        check_equal((reply.id, reply.code, reply.body), (9, 0, [1]))
    check_equal(node.ctl("get", "n").out, b"1")


def test_unknown_things_are_named(workspace):
    node = workspace.node()
    client = dongting.Client(node.endpoint)
    for operation, body, group, code in ((999, None, 0, UNKNOWN_OPERATION), (3, None, 0, UNKNOWN_OPERATION),
                                         (5, [b"k"], 42, UNKNOWN_GROUP), (2, [99, 0], 0, VERSION)):
        client.group = group
        reply = client.wait(client.send(operation, body))
        check_equal(reply.code, code, f"operation {operation} group {group}")
        check(reply.extras[3], "a message")


def test_limits_hold_and_are_named(workspace):
    node = workspace.node()
    client = dongting.Client(node.endpoint)
    for operation, body, code in (
            (6, [b"k" * 8193, b"v"], 11), (6, [b"k", b"v" * 1048577], 12), (6, [b".".join([b"a"] * 129), b"v"], 11),
            (6, [b"no.such.parent", b"v"], 9), (5, [b"a..b"], 7), (70, [b""], 7), (73, [[b"k"] * 10001], 30),
            (90, [1], 21), (90, [10 ** 12], 21)):
        reply = client.wait(client.send(operation, body))
        check_equal(reply.code, code, f"operation {operation}: code")
    client.call(6, [b"k" * 8192, b"v"])
    client.call(6, [b"k", b"v" * 1048576])
    serves(node)


def watch(stream, *options):
    return [stream, [list(options)]]


CENTURY_MS = 3153600000000


def test_each_wrong_option_of_watches_is_refused_with_what_is_right(workspace):
    client = dongting.Client(workspace.node().endpoint)
    stream = client.call(dongting.WATCH_OPEN, None).body[1]
    for operation, body in (
            (77, ["x"]), (77, [-1]), (78, [stream]), (78, [stream, [b"x"]]), (79, []), (79, [stream]), (79, [stream, 5]),
            (79, watch(stream, 1)), (79, watch(stream, "x", b"")), (79, watch(stream, 1, 7)), (79, watch(stream, 2 ** 32, b"")),
            (79, watch(stream, 1, b"", [1])), (79, watch(stream, 1, b"", {1: 3})), (79, watch(stream, 1, b"", {2: 2})),
            (79, watch(stream, 1, b"", {3: -1})), (79, watch(stream, 1, b"", {4: 1})), (79, watch(stream, 1, b"", {5: 16})),
            (79, watch(stream, 1, b"", {6: 2})), (79, [stream, [[i, b""] for i in range(4097)]]), (95, [stream]), (95, [stream, "x"])):
        reply = client.wait(client.send(operation, body))
        check_equal(reply.code, 15, f"{operation} {body!r:.80}: code")
        check("takes [" in reply.extras[3], f"{operation}: {reply.extras[3]}")
    for operation, body, code in ((78, [stream + 1, [1]], 40), (79, watch(stream + 1, 1, b""), 40), (95, [stream + 1, 0], 40),
                                  (95, [stream, 1000000], 15)):
        check_equal(client.wait(client.send(operation, body)).code, code, f"{operation} {body}: code")
    wanted = [[1, b""], [1, b"a"], [2, b"a..b"], [3, b"a" * 8193], [4, b".".join([b"a"] * 129)]]
    check_equal(client.call(79, [stream, wanted]).body, [[1, 0], [1, 15], [2, 7], [3, 11], [4, 11]])


def test_each_wrong_option_of_temporary_nodes_locks_and_sessions_is_refused(workspace):
    client = dongting.Client(workspace.node().endpoint)
    client.put("value", "v")
    client.put("dir.x", "v", dongting.PARENTS)
    session = client.call(dongting.SESSION_OPEN, [60000]).body[0]
    mine, other, lock = {2: session}, {2: 999}, [b"lock", 1]
    for operation, body, options, code in (
            (80, [b"t"], None, 15), (80, [b"t", b"v", -1], None, 15), (80, [b"t", b"v", 1000, 1 << 20], None, 15), (80, [b"t", b"v", 0], None, 21),
            (80, [b"t", b"v", CENTURY_MS + 1], None, 21), (80, [b"t", b"v", 1000, 128], None, 31), (80, [b"t", b"v", 1000, 128], other, 31),
            (80, [b"value", b"v", 1000], None, 19), (80, [b"dir", b"v", 1000], None, 4), (81, [b"value", 1000], None, 5), (81, [b"dir", 1000], None, 19),
            (82, [b"none", 1000], None, 2), (82, [b"value", 1000], None, 19), (82, [b"value", CENTURY_MS + 1], None, 21),
            (83, [b"lock", 0, 0], None, 31), (83, [b"lock", 0, 0], other, 31), (83, [b"lock", 3, 0], mine, 15), (83, [b"lock", 0, CENTURY_MS + 1], mine, 21),
            (83, [b"lock", 0, 0, CENTURY_MS + 1], mine, 21), (83, [b"lock", 2, 0, 0, None, 2 ** 32], mine, 15), (83, [b"lock", 0, 0, 0, b"v" * 1048576], mine, 12),
            (83, [b"", 0, 0], mine, 7), (83, [b"value", 0, 0], mine, 25), (83, [b"dir", 0, 0], mine, 25), (83, [b"no.lock", 0, 0], mine, 9),
            (83, [b"l" * 8192, 0, 0], mine, 11), (83, [b"lock", 0, 0], mine, 0), (83, [b"lock", 0, 0], mine, 27),
            (6, [b"lock.x", b"v"], None, 24), (6, [b"lock", b"v"], None, 26), (70, [b"lock", 4], None, 26), (87, [b"lock", b"m"], None, 26),
            (84, lock, mine, 37), (84, lock, None, 31), (84, [b"none", 1], mine, 2), (84, [b"value", 1], mine, 25), (84, [b"lock", 0, 1 << 20], mine, 15),
            (86, lock, mine, 37), (86, [b"none", 1], mine, 2), (86, [b"value", 1], mine, 25), (86, lock + [CENTURY_MS + 1], mine, 21),
            (94, [[], 6, [b"a", b"v"]], None, 15), (94, [[lock] * 17, 6, [b"a", b"v"]], None, 15), (94, [[lock], 83, [b"m", 0, 0]], mine, 15),
            (94, [[lock], 90, [5000]], None, 15), (94, [[lock], 5, [b"a"]], None, 15), (94, [[lock], 6, [b"a"]], None, 15),
            (94, [[lock], 6, [b"a", b"v"]], None, 37), (94, [[[b"none", 1]], 6, [b"a", b"v"]], None, 37),
            (90, [], None, 15), (90, ["x"], None, 15), (90, [999], None, 21), (90, [86400001], None, 21), (91, [], None, 15), (91, [999], None, 31), (92, [999], None, 31),
            (6, [b"a", b"v"], {1: 5, 3: 5, **mine}, 0), (6, [b"a", b"v"], {1: 3, 3: 5, **mine}, 32), (6, [b"a", b"v"], {1: 10 ** 6, 3: 5, **mine}, 33),
            (6, [b"a", b"v"], {1: 1, **other}, 31)):
        reply = client.wait(client.send(operation, body, options))
        check_equal(reply.code, code, f"{operation} {body!r:.80} {options}: code")
        if code in (11, 12, 15, 21) and 3 in reply.extras:
            check(re.search(r"takes \[|_max|between 1 ms and 100 years", reply.extras[3]), f"{operation}: {reply.extras[3]}")


def test_each_limit_of_watches_and_sessions_holds(workspace):
    client = dongting.Client(workspace.node(watches_max=200, sessions_max=3).endpoint)
    stream = client.call(dongting.WATCH_OPEN, None).body[1]
    codes = [code for _, code in client.call(79, [stream, [[i, b"same"] for i in range(129)]]).body]
    check_equal(codes, [0] * 128 + [41], "watches of one path")
    codes = [code for _, code in client.call(79, [stream, [[i, b"n%d" % i] for i in range(200, 300)]]).body]
    check_equal(codes, [0] * 72 + [41] * 28, "watches of a node")
    sessions = [client.wait(client.send(90, [60000])) for _ in range(4)]
    check_equal([reply.code for reply in sessions], [0, 0, 0, 34], "sessions of a group")
    owned = [client.send(80, [b"t%d" % i, b"v", 0, 128], {2: sessions[0].body[0]}) for i in range(10001)]
    codes = [client.wait(number).code for number in owned]
    check_equal(codes, [0] * 10000 + [38], "nodes of a session")
    opened = [client.send(dongting.WATCH_OPEN, None) for _ in range(10000)]
    codes = [client.wait(number).code for number in opened]
    check_equal(codes, [0] * 9999 + [41], "streams of a group")


def test_a_frame_over_the_limit_ends_only_its_own_connection(workspace):
    node = workspace.node()
    other = dongting.Client(node.endpoint)
    other.put("k", b"v")
    socket = dealer(node)
    socket.setsockopt(zmq.MAXMSGSIZE, -1)
    socket.send(b"x" * (9 * 1024 * 1024))
    check_equal(replies(socket, 500), [], "replies")
    check_equal(other.wait(other.send(5, [b"k"])).code, 0, "code for another client")
    serves(node)


def test_multipart_floods_cost_no_memory(workspace):
    node = workspace.node()
    serves(node)
    before = resident(node)
    socket = dealer(node)
    for _ in range(200):
        socket.send_multipart([b"x" * 1000] * 300)
    socket.send_multipart([b"", b"", msgpack.packb([1, 1, 0, 0, None])])
    check_equal(replies(socket, 500), [], "replies to messages of too many frames")
    socket.send(msgpack.packb([2, 1, 0, 0, None]))
    check_equal([reply.id for reply in replies(socket, at_least=1)], [2], "the next good message")
    check(resident(node) < before + 100, f"{before} MiB became {resident(node)} MiB")
    serves(node)


def test_a_client_that_never_reads_costs_bounded_memory(workspace):
    node = workspace.node()
    other = dongting.Client(node.endpoint)
    other.put("big", b"x" * 65536)
    before = resident(node)
    context = zmq.Context()
    sockets = []
    request = b"".join(msgpack.packb([i, 5, 0, 0, [b"big"]]) for i in range(50))
    for _ in range(4):
        socket = context.socket(zmq.DEALER)
        socket.setsockopt(zmq.LINGER, 0)
        socket.setsockopt(zmq.RCVHWM, 1)
        socket.setsockopt(zmq.RCVBUF, 4096)
        socket.connect(node.endpoint)
        sockets.append(socket)
        for _ in range(100):
            socket.send(request)
    until(lambda: other.wait(other.send(1, None)).code == 0, "the node answers others")
    time.sleep(1)
    serves(node)
    check(resident(node) < before + 400, f"{before} MiB became {resident(node)} MiB")
    for socket in sockets:
        socket.close()
    context.term()
    serves(node)


def test_two_thousand_connections(workspace):
    node = workspace.node(max_clients=3000)
    resource.setrlimit(resource.RLIMIT_NOFILE, (10000, resource.getrlimit(resource.RLIMIT_NOFILE)[1]))
    context = zmq.Context(2)
    context.set(zmq.MAX_SOCKETS, 4000)
    sockets = [dealer(node, context) for _ in range(2000)]
    for number, socket in enumerate(sockets):
        socket.send(msgpack.packb([number, 6, 0, 0, [b"k%d" % number, b"v"]]))
    for number, socket in enumerate(sockets):
        check(socket.poll(10000), f"client {number} gets its reply")
        (reply,) = dongting.unpack_replies(socket.recv())
        check_equal((reply.id, reply.code), (number, 0), "reply")
    serves(node)
    for socket in sockets:
        socket.close()
    context.term()
    serves(node)


def test_too_few_file_descriptors_are_survived(workspace):
    node = workspace.node(start=False)
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    node.start(max_clients=100)
    resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE, (120, 120))
    client = dongting.Client(node.endpoint)
    client.put("k", b"v")
    context = zmq.Context()
    sockets = [dealer(node, context) for _ in range(200)]
    for socket in sockets:
        socket.send(msgpack.packb([1, 1, 0, 0, None]))
    time.sleep(1)
    check(node.alive(), "the node ended")
    client.put("k", b"w")
    for socket in sockets:
        socket.close()
    context.term()
    until(lambda: node.ctl("ping", code=None).code == 0, "new connections are served again")
    resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard))
    serves(node)


FEW_FILES = 2200


def with_few_files(start):
    """What start () gives, a node that may have FEW_FILES open."""
    hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (FEW_FILES, hard))  # the node inherits it
    node = start()
    resource.setrlimit(resource.RLIMIT_NOFILE, (10000, hard))
    return node


@contextlib.contextmanager
def strangers(node, endpoint=None):
    """More connections than such a node can have files."""
    context = zmq.Context()
    context.set(zmq.MAX_SOCKETS, 4000)
    sockets = [dealer(node, context, endpoint) for _ in range(FEW_FILES + 300)]
    yield sockets
    for socket in sockets:
        socket.close()
    context.term()


def crowd(workspace, **settings):
    """Log files are made and snapshots taken while more connect than the process can have files."""
    node = with_few_files(lambda: workspace.node(max_clients=100, segment_size="1MiB", snapshot_after="1MiB", **settings))
    client = dongting.Client(node.endpoint, timeout=20)
    with strangers(node, settings.get("replicate")) as sockets:
        for socket in sockets:
            socket.send(msgpack.packb([1, 1, 0, 0, None]))
        for number in range(60):  # 12 MB: many log files, and snapshots
            client.put("k%d" % (number % 20), b"x" * 200000)
        until(lambda: "have all descriptors" in node.log(), "the log says so")
        client.put("after", b"1")
        if settings:
            serves(node)  # new clients, too: they are not those who crowd
    until(lambda: node.ctl("ping", "-t", "1s", code=None).code == 0, "new connections are served again")
    check("failed" not in node.log(), "no disk was taken for broken")


def test_clients_that_take_all_descriptors_leave_the_disk_some(workspace):
    crowd(workspace)


def test_strangers_at_the_port_for_nodes_leave_clients_some_descriptors(workspace):
    crowd(workspace, replicate=f"tcp://127.0.0.1:{lib.free_ports(1)[0]}")


def test_clients_that_take_all_descriptors_first_do_not_keep_a_node_from_its_cluster(workspace):
    cluster = lib.Cluster(workspace, 2, max_clients=100)
    node = with_few_files(lambda: cluster.nodes[1].start(wait=False))
    node.wait_log("clients at")
    with strangers(node):
        node.wait_log("have all descriptors")
        cluster.nodes[2].start()
        node.wait_log("dtd.* ready")


def peer_frame(sender, parts, cluster=1234, to=1):
    """A frame as node `sender` would send it (docs/internals/PEER_PROTOCOL.md): parts are (group, kind, term, body)."""
    frame = msgpack.packb([1, cluster, sender, to, 99, 1])
    for group, kind, term, body in parts:
        frame += msgpack.packb([group, kind, term, len(body)]) + body
    return frame


def test_the_port_for_nodes_survives_strangers(workspace):
    endpoint = f"tcp://127.0.0.1:{lib.free_ports(1)[0]}"
    node = workspace.node(cluster_id=1234, replicate=endpoint)
    client = dongting.Client(node.endpoint)
    client.put("k", b"v")
    before = resident(node)
    chance = random.Random(20261217)

    def connect():
        socket = zmq.Context.instance().socket(zmq.DEALER)
        socket.setsockopt(zmq.LINGER, 0)
        socket.setsockopt(zmq.SNDTIMEO, 10000)
        socket.connect(endpoint)
        return socket

    socket = connect()
    last = 2 ** 64 - 1
    bodies = {1: [last, last, last, 7, 0, b"tcp://127.0.0.1:1"], 2: [last, last, 2], 3: [last, last, last, last, last, last],
              4: [last, last, last, last, last, 1, last, last, [last]], 5: [last, 0], 6: [last, last, 0], 7: []}
    good = [peer_frame(2, [(1, kind, term, msgpack.packb(body))])
            for kind, body in bodies.items() for term in (0, 1, last)]
    good += [peer_frame(2, [(0, 1, 0, b"")]), peer_frame(2, [(0, 2, 0, b"\x07")]), peer_frame(1, []),
             peer_frame(2, [(1, 16, 1, b"x" * 300)]), peer_frame(3, [], cluster=5), peer_frame(3, [], to=9)]
    for frame in good:
        socket.send(frame)
    for _ in range(5000):
        frame = bytearray(chance.choice(good))
        for _ in range(chance.randrange(1, 4)):
            frame[chance.randrange(len(frame))] = chance.randrange(256)
        socket.send(bytes(frame[:chance.randrange(1, len(frame) + 1)]) if chance.random() < 0.5 else bytes(frame))
        while socket.poll(0):
            socket.recv_multipart()
    for bad in (b"", b"\xc1", b"\x91" * 1000, b"\xdd\xff\xff\xff\xff", b"\x96\x01"):
        socket.send(bad)
    for _ in range(100):
        socket.send_multipart([b"x" * 1000] * 300)
    connect().send(b"x" * (12 * 1024 * 1024))  # over the limit: ends its connection
    until(lambda: node.ctl("put", "alive", "yes", code=None).code == 0, "the node serves")
    check_equal(client.get("k"), b"v", "what was there before")
    check(term(node) < 2 ** 40, f"term {term(node)}")
    check(resident(node) < before + 100, f"{before} MiB became {resident(node)} MiB")


if __name__ == "__main__":
    lib.main(globals())
