"""etcdctl against the gateway: each of its commands that talks to a server."""

from __future__ import annotations

import os
import select
import subprocess

from etcd_lib import Etcd, line_of, lines_of, serve
import lib
from lib import Workspace, check, check_equal, until


def test_keys_are_put_got_and_deleted(workspace: Workspace) -> None:
    server = serve(workspace)
    for key, value in (("a", "1"), ("a.b", "2"), ("a/b", "3"), ("b", "4"), ("é ß", "5")):
        check_equal(server.lines("put", key, value), ["OK"])
    check_equal(server.lines("get", "a.b"), ["a.b", "2"])
    check_equal(server.lines("get", "nobody"), [])
    check_equal(
        server.lines("get", "--prefix", "a", "--keys-only"),
        ["a", "", "a.b", "", "a/b", ""],
        "in byte order",
    )
    check_equal(
        server.lines("get", "--prefix", "", "--print-value-only"),
        ["1", "2", "3", "4", "5"],
        "all keys",
    )
    check_equal(server.lines("get", "--from-key", "a/b", "--print-value-only"), ["3", "4", "5"])
    check_equal(
        server.lines("get", "a", "b", "--print-value-only"), ["1", "2", "3"], "up to an end"
    )
    check_equal(
        server.lines("get", "--prefix", "a", "--limit", "2", "--print-value-only"), ["1", "2"]
    )
    check_equal(
        server.lines(
            "get", "--prefix", "", "--order", "DESCEND", "--sort-by", "VALUE", "--print-value-only"
        ),
        ["5", "4", "3", "2", "1"],
    )
    check_equal(server.lines("get", "a", "--consistency", "s"), ["a", "1"])
    check(
        '"Count" : 3' in server.lines("get", "--prefix", "a", "--limit", "1", "-w", "fields"),
        "how many there are in all",
    )
    check_equal(server.lines("put", "a", "1+", "--prev-kv"), ["OK", "a", "1"])
    check_equal(server.lines("del", "a", "--prev-kv"), ["1", "a", "1+"])
    check_equal(server.lines("del", "a"), ["0"])
    check_equal(server.lines("del", "--prefix", "a"), ["2"])
    check_equal(server.lines("del", "--from-key", "b"), ["2"])


def test_a_value_may_be_anything(workspace: Workspace) -> None:
    server = serve(workspace)
    server.ctl("put", "k", "")
    check_equal(server.lines("get", "k"), ["k", ""])
    for value in ("two\nlines", "\0\x7f", "x" * 1_000_000):
        server.ctl("put", "k", stdin=value)
        check_equal(server.ctl("get", "k", "--print-value-only").text, value + "\n")


def test_a_key_has_versions_and_is_read_as_it_was(workspace: Workspace) -> None:
    server = serve(workspace)
    first = server.json("put", "k", "1")["header"]["revision"]
    second = server.json("put", "k", "2")["header"]["revision"]
    check(second > first, "revisions rise")
    node = server.json("get", "k")["kvs"][0]
    check_equal(
        (node["create_revision"], node["mod_revision"], node["version"]), (first, second, 2)
    )
    check_equal(server.lines("get", "k", "--rev", str(first), "--print-value-only"), ["1"])
    ran = server.ctl("get", "k", "--rev", str(second + 1000), code=1)
    check("required revision is a future revision" in ran.err, ran.err)
    check_equal(server.lines("compaction", str(second)), [f"compacted revision {second}"])
    ran = server.ctl("get", "k", "--rev", str(first), code=1)
    check("required revision has been compacted" in ran.err, ran.err)
    ran = server.ctl("compaction", str(first), code=1)
    check("required revision has been compacted" in ran.err, ran.err)
    check_equal(server.lines("get", "k", "--rev", str(second), "--print-value-only"), ["2"])


def test_a_transaction_does_one_thing_or_the_other(workspace: Workspace) -> None:
    server = serve(workspace)
    server.ctl("put", "k", "1")
    change = 'value("k") = "1"\nversion("k") = "1"\ncreate("nobody") = "0"\n\nput k 2\nput new there\nget k\n\nget k\n\n'
    check_equal(server.lines("txn", stdin=change), ["SUCCESS", "", "OK", "", "OK", "", "k", "2"])
    check_equal(server.lines("txn", stdin=change), ["FAILURE", "", "k", "2"])
    mod = server.json("get", "k")["kvs"][0]["mod_revision"]
    for condition, outcome in (
        (f'mod("k") = "{mod}"', "SUCCESS"),
        (f'mod("k") < "{mod}"', "FAILURE"),
        ('value("k") > "1"', "SUCCESS"),
        ('value("nobody") = ""', "FAILURE"),
    ):
        check_equal(
            server.lines("txn", stdin=f"{condition}\n\nget k\n\nget k\n\n")[0], outcome, condition
        )
    check_equal(
        server.lines("txn", stdin="\ndel --prefix n\n\n\n")[-1], "1", "removed in a transaction"
    )
    ran = server.ctl("txn", code=1, stdin="\nput k 1\nput k 2\n\n\n")
    check("duplicate key given in txn request" in ran.err, ran.err)


def test_a_watch_tells_each_change(workspace: Workspace) -> None:
    server = serve(workspace)
    first = server.json("put", "a/0", "before")["header"]["revision"]
    watch = server.ctl_start("watch", "--prefix", "a/", "--prev-kv", "--rev", str(first))
    check_equal(lines_of(watch, 3), ["PUT", "a/0", "before"])
    server.ctl("put", "b", "elsewhere")
    server.ctl("put", "a/1", "new")
    check_equal(lines_of(watch, 3), ["PUT", "a/1", "new"])
    server.ctl("put", "a/1", "newer")
    check_equal(lines_of(watch, 5), ["PUT", "a/1", "new", "a/1", "newer"], "with what was there")
    server.ctl("del", "--prefix", "a/")
    check_equal(
        lines_of(watch, 8), ["DELETE", "a/0", "before", "a/0", "", "DELETE", "a/1", "newer"]
    )
    last = server.json("put", "a/2", "x")["header"]["revision"]
    server.ctl("compaction", str(last))
    ran = server.ctl("watch", "a/1", "--rev", str(first), code=5)
    check("required revision has been compacted" in ran.err, ran.err)


def test_a_watch_runs_a_command_and_takes_orders(workspace: Workspace) -> None:
    server = serve(workspace)
    runs = server.ctl_start(
        "watch", "k", "--", "sh", "-c", "echo $ETCD_WATCH_EVENT_TYPE $ETCD_WATCH_VALUE"
    )
    asked = server.ctl_start("watch", "-i", stdin=subprocess.PIPE)
    assert asked.stdin
    asked.stdin.write(b"watch k\nwatch other\nprogress\n")
    asked.stdin.flush()
    check(line_of(asked).startswith("progress notify: "), "progress")

    def told() -> bool:
        server.ctl("put", "k", "v")
        return bool(select.select([runs.stdout], [], [], 0.1)[0])

    until(told, "the command runs")  # it has printed nothing while it was not there yet
    check_equal(lines_of(runs, 4), ["PUT", "k", "v", '"PUT" "v"'])
    until(lambda: line_of(asked) == "PUT", "the change is told after the progress of each watch")
    check_equal(lines_of(asked, 2), ["k", "v"])
    server.ctl("put", "other", "w")
    while line_of(asked) != "w":
        pass


def test_keys_live_as_long_as_their_lease(workspace: Workspace) -> None:
    server = serve(workspace)

    def grant(ttl: int) -> str:
        return server.lines("lease", "grant", str(ttl))[0].split()[1]

    lease = grant(100)
    check_equal(server.lines("lease", "list"), ["found 1 leases", lease])
    server.ctl("put", "k", "v", "--lease", lease)
    server.ctl("put", "l", "v", "--lease", lease)
    said = server.lines("lease", "timetolive", lease, "--keys")[0]
    check(
        said.startswith(f"lease {lease} granted with TTL(100s), remaining(")
        and said[-6:] in ("[k l])", "[l k])"),
        said,
    )
    check_equal(
        server.lines("lease", "keep-alive", "--once", lease),
        [f"lease {lease} keepalived with TTL(100)"],
    )
    server.ctl("put", "l", "stays")
    check_equal(server.lines("lease", "revoke", lease), [f"lease {lease} revoked"])
    check_equal(server.lines("get", "--prefix", "", "--keys-only"), ["l", ""])
    check_equal(server.lines("lease", "timetolive", lease), [f"lease {lease} already expired"])
    for arguments in (("lease", "revoke", lease), ("put", "k", "v", "--lease", lease)):
        ran = server.ctl(*arguments, code=1)
        check("requested lease not found" in ran.err, ran.err)
    # On a busy machine, the lease could end before one etcdctl has exited and the next has started.
    short = server.call("/v3/lease/grant", {"TTL": 1})["ID"]
    server.call("/v3/kv/put", {"key": "aw==", "value": "dg==", "lease": short})  # k, v
    until(lambda: not server.lines("get", "k"), "a lease that nobody renews ends", period_s=0.2)


def test_a_lock_has_one_holder_at_a_time(workspace: Workspace) -> None:
    server = serve(workspace)
    holder = server.ctl_start("lock", "the.lock")
    key = line_of(holder)
    check(key.startswith("the.lock/"), key)
    waiter = server.ctl_start("lock", "the.lock", "--", "sh", "-c", "echo got it; exit 3")
    until(
        lambda: len(server.lines("get", "--prefix", "the.lock/", "--keys-only")) == 4,
        "both are in the queue",
        period_s=0.05,
    )
    check(waiter.poll() is None, "the second one waits")
    holder.terminate()
    check_equal(line_of(waiter), "got it")
    check(waiter.wait(lib.WAIT_S) != 0, "the command's failure is told")
    check_equal(server.lines("get", "--prefix", "the.lock/"), [], "nothing is left of it")


def test_an_election_has_one_leader_at_a_time(workspace: Workspace) -> None:
    server = serve(workspace)
    first = server.ctl_start("elect", "office", "ann")
    key, value = lines_of(first, 2)
    check(key.startswith("office/") and value == "ann", f"{key} {value}")
    listener = server.ctl_start("elect", "--listen", "office")
    check_equal(lines_of(listener, 2), [key, "ann"])
    second = server.ctl_start("elect", "office", "bob")
    until(
        lambda: len(server.lines("get", "--prefix", "office/", "--keys-only")) == 4,
        "both stand for it",
        period_s=0.05,
    )
    first.terminate()
    check_equal(lines_of(second, 2)[1], "bob")
    check_equal(lines_of(listener, 2)[1], "bob")


def test_a_server_says_how_it_is(workspace: Workspace) -> None:
    server = serve(workspace)
    members = server.json("member", "list")["members"]
    check_equal(
        [member["clientURLs"] for member in members], [[server.url]], "clients are sent back to it"
    )
    check("started" in server.lines("member", "list")[0], "member list")
    status = server.json("endpoint", "status")[0]["Status"]
    check_equal(status["leader"], members[0]["ID"], "who leads is one of the members")
    check_equal(
        [part.isdigit() for part in status["version"].split(".")], [True] * 3, status["version"]
    )
    check(
        "is healthy"
        in server.ctl("endpoint", "health").text + server.ctl("endpoint", "health").err,
        "health",
    )
    check_equal(server.json("endpoint", "health", "--cluster")[0]["health"], True)
    first = server.json("endpoint", "hashkv")[0]["HashKV"]["hash"]
    server.ctl("put", "k", "v")
    check(
        server.json("endpoint", "hashkv")[0]["HashKV"]["hash"] != first,
        "another state, another hash",
    )


def test_maintenance_is_done_or_refused_in_words(workspace: Workspace) -> None:
    server = serve(workspace)
    server.ctl("put", "k", "v")
    check_equal(server.lines("alarm", "list"), [])
    check_equal(server.lines("alarm", "disarm"), [])
    check("Finished defragmenting" in server.ctl("defrag").text, "defrag")
    saved = os.path.join(workspace.path, "saved")
    server.ctl("snapshot", "save", saved)
    check_equal(os.path.getsize(saved) % 512, 32, "the file ends with a checksum")


def test_without_logins_there_are_no_users(workspace: Workspace) -> None:
    server = serve(workspace)
    check_equal(server.lines("user", "list"), [])
    check_equal(server.lines("role", "list"), [])
    check_equal(
        server.lines("--user", "ann:secret", "put", "k", "v"), ["OK"], "a login is not needed"
    )


def test_a_mirror_is_made_both_ways(workspace: Workspace) -> None:
    server, other = serve(workspace), Etcd(workspace, "other").start()
    for source, copy in ((server, other), (other, server)):
        start = f"from {source.name}/"
        source.ctl("put", start + "1", "first")
        mirror = source.ctl_start("make-mirror", "--prefix", start, copy.address)
        until(
            lambda s=start, c=copy: c.lines("get", s + "1"),
            "what was there comes over",
            period_s=0.05,
        )
        source.ctl("put", start + "2", "second")
        source.ctl("del", start + "1")
        until(
            lambda s=start, c=copy: c.lines("get", "--prefix", s) == [s + "2", "second"],
            "changes come over",
            period_s=0.05,
        )
        mirror.terminate()


def test_a_simple_command_takes_no_time(workspace: Workspace) -> None:
    server = serve(workspace)
    server.ctl("put", "k", "v")
    lib.in_time(1, [lambda: server.ctl("get", "k")] * 5, "etcdctl get")


if __name__ == "__main__":
    lib.main(globals())
