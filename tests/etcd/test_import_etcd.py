"""dtctl import-etcd: a running etcd is copied and followed, and back again."""

from __future__ import annotations

import json
import signal

from etcd_lib import Etcd, Gateway, program, serve
import lib
from lib import Workspace, check, check_equal, until
from import_lib import begin, content, ctl, same


def test_an_etcd_is_copied_followed_and_left(workspace: Workspace) -> None:
    source, copy = Etcd(workspace, "old").start(), serve(workspace)
    for number in range(8):  # more than a page, and more than a transaction
        source.ctl(
            "txn",
            stdin="\n" + "".join(f"put k/{number}.{i} {number}\n" for i in range(100)) + "\n\n",
        )
    source.ctl("put", "big", stdin="x" * 1_000_000)
    lease = source.lines("lease", "grant", "60")[0].split()[1]
    source.ctl("put", "mine", "v", "--lease", lease)
    importer = begin(workspace, source, copy)
    same(source, copy)
    check_equal(len(content(copy)), 802)
    check(
        copy.lines("lease", "timetolive", lease)[0].startswith(
            f"lease {lease} granted with TTL(60s)"
        ),
        "its lease lives on",
    )
    source.ctl("del", "--prefix", "k/1")
    source.ctl("put", "new", "1")
    source.ctl("put", "new", "2")
    source.ctl("lease", "revoke", lease)
    same(source, copy)
    importer.send_signal(signal.SIGINT)
    check_equal(importer.wait(lib.WAIT_S), 0, "exit code")
    assert importer.stdout
    check_equal(json.loads(importer.stdout.read())["state"], "ended, equal")


def test_the_way_back_is_the_same_the_other_way_round(workspace: Workspace) -> None:
    old, new = Etcd(workspace, "old").start(), serve(workspace)
    old.ctl("put", "stays", "1")
    old.ctl("put", "goes", "1")
    ctl(workspace, old.address, "--to", new.address, "--once")
    new.ctl("del", "goes")
    new.ctl("put", "comes", "1")
    ran = ctl(workspace, new.address, "--to", old.address, "--once", code=4)
    check("2 keys already" in ran.err and "--replace" in ran.err, ran.err)
    importer = begin(workspace, new, old, "--replace", "--renumber")
    same(new, old)
    new.ctl("put", "comes", "2")
    same(new, old)
    importer.terminate()
    check_equal(importer.wait(lib.WAIT_S), 0, "exit code")


def test_a_lease_that_is_renewed_makes_no_difference(workspace: Workspace) -> None:
    source, copy = serve(workspace), Etcd(workspace, "old").start()
    lease = source.lines("lease", "grant", "600")[0].split()[1]
    source.ctl("put", "mine", "v", "--lease", lease)
    importer = begin(workspace, source, copy, "--renumber")
    source.ctl("lease", "keep-alive", "--once", lease)
    importer.send_signal(signal.SIGINT)
    check_equal(importer.wait(), 0, "both were equal")


def test_a_side_may_go_away_meanwhile(workspace: Workspace) -> None:
    source, copy = Etcd(workspace, "old").start(), serve(workspace)
    source.ctl("put", "k", "1")
    importer = begin(workspace, source, copy)
    errors = importer.stderr
    assert errors
    for server in (source, copy):
        server.kill()
        if server is copy:
            source.ctl("put", "k", "2")
        until(lambda: b"trying again" in errors.readline(), "it says who is missing")
        server.start()
        # Until then it would not report the next outage.
        until(lambda: b"reachable again" in errors.readline(), "it says that the server is back")
        source.ctl("put", "l", server.name)
        same(source, copy)


def test_a_side_may_pause_for_longer_than_the_timeout(workspace: Workspace) -> None:
    source, copy = Etcd(workspace, "old").start(), serve(workspace)
    source.ctl("put", "k", "1")
    errors = begin(workspace, source, copy, "--timeout", "2s").stderr
    assert errors and source.process
    source.process.send_signal(signal.SIGSTOP)
    until(lambda: b"trying again" in errors.readline(), "it says who is missing")
    source.process.send_signal(signal.SIGCONT)
    source.ctl("put", "k", "2")
    same(source, copy)


def test_what_cannot_be_is_refused_before_anything_is_written(workspace: Workspace) -> None:
    source = Etcd(workspace, "old").start()
    source.ctl("put", "k", "1")
    ran = ctl(
        workspace, source.address, "--to", f"http://localhost:{source.port}", "--replace", code=1
    )
    check("the same etcd" in ran.err, ran.err)
    port = lib.free_ports(1)[0]
    ran = ctl(workspace, f"127.0.0.1:{port}", "--to", source.address, "-t", "1s", code=6)
    check(f"127.0.0.1:{port}" in ran.err, ran.err)
    check_equal(
        source.lines("lease", "list"), ["found 0 leases"], "nothing is left of the attempts"
    )


def test_the_lowest_transaction_work_max_is_enough(workspace: Workspace) -> None:
    program(workspace)
    servers = []
    for name in "ab":
        node = workspace.node(name)
        lines = "".join(f"put etcd.{name}{number} v\n" for number in range(1000))
        node.ctl("batch", "-p", "-", stdin=lines.encode())
        node.ctl("group", "set", "1", "transaction-work-max=1ms")
        servers.append(Gateway(workspace, node.endpoint, f"gateway-{name}").start())
    begin(workspace, servers[0], servers[1], "--replace")
    same(servers[0], servers[1])


if __name__ == "__main__":
    lib.main(globals())
