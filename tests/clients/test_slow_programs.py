"""The programs that use the C library carry bulk work over slow links, and send it only once."""

import base64
import concurrent.futures
import contextlib
import http.client
import json
import os
import pathlib
import sys

TESTS = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path[:0] = [os.path.join(TESTS, "e2e"), os.path.join(TESTS, "etcd")]

import lib  # noqa: E402
from arena import Arena  # noqa: E402
from etcd_lib import Gateway  # noqa: E402

COUNT, VALUE = 80, b"x" * 100000  # They take 8 seconds, and the programs' timeout is 5.


@contextlib.contextmanager
def slow_cluster(workspace):
    """Yields the cluster, and the HTTP port of its first node."""
    with contextlib.closing(Arena(workspace, proxies_peers=True)) as arena:
        port = lib.free_ports(1)[0]
        arena.nodes[1].settings.update(console=f"tcp://127.0.0.1:{port}")
        arena.start()
        leader = arena.leader()
        arena.slow("peers", 1000000, 30)
        yield arena, port
        entries = arena.status(leader)["applied_index"]
        lib.check(entries < 1.5 * COUNT, f"the log has {entries} entries")


def send_at_once(port, method, path, body):
    def send(_):
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=lib.HANG_S)
        with contextlib.closing(connection):
            connection.request(method, path, body)
            return connection.getresponse().status

    with concurrent.futures.ThreadPoolExecutor(COUNT) as pool:
        lib.check_equal([s for s in pool.map(send, range(COUNT)) if s >= 300], [], "failures")


def test_an_import_may_take_longer_than_its_timeout(workspace):
    folder = pathlib.Path(workspace.path, "files")
    folder.mkdir()
    for number in range(COUNT):
        (folder / str(number)).write_bytes(VALUE)
    with slow_cluster(workspace) as (arena, _):
        arena.ctl("import", str(folder), "--to", "files", timeout="5s")


def test_a_burst_over_http_succeeds(workspace):
    with slow_cluster(workspace) as (_, port):
        send_at_once(port, "PUT", "/v1/keys/key", VALUE)


def test_a_burst_through_the_gateway_succeeds(workspace):
    with slow_cluster(workspace) as (arena, _):
        gateway = Gateway(workspace, arena.endpoints)
        gateway.start()
        body = json.dumps({"key": "a2V5", "value": base64.b64encode(VALUE).decode()})
        send_at_once(gateway.port, "POST", "/v3/kv/put", body)


def test_a_slow_write_without_a_session_is_redirected_by_a_follower(workspace):
    file = pathlib.Path(workspace.path, "value")
    file.write_bytes(4 * VALUE)
    with slow_cluster(workspace) as (arena, _):
        follower = arena.service[arena.leader() % 3 + 1]
        arena.slow("clients", 100000, 80)
        dtctl = [workspace.program("dtctl"), "--endpoint", follower, "--timeout", "60s"]
        lib.run([*dtctl, "put", "key", "--file", str(file)])
        lib.check(arena.traffic() < 9 * len(VALUE), f"{arena.traffic()} bytes were sent")


if __name__ == "__main__":
    lib.main(globals())
