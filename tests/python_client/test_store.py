#!/usr/bin/python3
"""The Python client at real nodes."""

import asyncio
import logging
import os
import subprocess
import sys
import threading
from functools import partial
from typing import Any, List

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path[:0] = [os.path.join(ROOT, "tests/e2e"), os.path.join(ROOT, "dtkv/client/python")]

import lib  # noqa: E402
from connection import connect  # noqa: E402
from helpers.access import DENIED, Guarded  # noqa: E402
from operation_names import Op  # noqa: E402

import dongting  # noqa: E402
from dongting import If, Range, aio, do  # noqa: E402


def raises(kind: Any, work: Any, says: str = "") -> None:
    try:
        work()
    except kind as error:
        lib.check(says in str(error), f"{error!r} does not say {says!r}")
        return
    raise lib.Failure(f"{kind} was not raised")


def test_values_and_directories(workspace: lib.Workspace) -> None:
    with connect(workspace.node().endpoint) as store:
        store.put("app.color", "blue")
        lib.check_equal(store.get("app.color"), b"blue")
        lib.check_equal((store.get("app"), store.get("app.none")), (None, None))
        lib.check_equal((store.exists("app"), store.exists("app.none")), (True, False))
        raises(dongting.NotFound, lambda: store.node("app.none"), "app.none: not found")
        raises(dongting.ParentDirNotExists, lambda: store.put("no.such", "1", parents=False))
        lib.check_equal(store.swap("app.color", b"\x00\xff"), b"blue")
        lib.check_equal(store.node("app.color").version, 2)
        lib.check_equal([store.increment("app.n", by) for by in (5, -7)], [5, -2])
        lib.check_equal([store.put_next("app.jobs.j", "x")[-3:] for _ in range(2)], ["001", "002"])
        lib.check_equal(
            [store.compare_and_set("app.c", "1"), store.compare_and_set("app.c", "2")],
            [True, False],
        )
        lib.check_equal(
            [
                store.compare_and_set("app.c", "2", expected="1"),
                store.compare_and_set("app.c", None, version=2),
            ],
            [True, True],
        )
        lib.check(store.exists("app.c") is False, "a value of None removes")
        store.move("app.jobs", "old.jobs")
        store.mkdir("old")
        raises(dongting.DirExists, lambda: store.mkdir("old", exist_ok=False))
        raises(dongting.HasChildren, lambda: store.remove("old"), "old")
        lib.check_equal([store.remove("old", recursive=True), store.remove("old")], [True, False])
        lib.check(store.status()["role"] == "leader", "status")


def test_many_at_once(workspace: lib.Workspace) -> None:
    with connect(workspace.node().endpoint) as store:
        store.put_many({f"many.k{number:05}": str(number) for number in range(2500)})
        lib.check_equal(store.get_many(["many.k00007", "many.none", "many"]), [b"7", None, None])
        lib.check_equal(
            [node.path for node in store.list("many")],
            [f"many.k{number:05}" for number in range(2500)],
        )
        lib.check_equal((store.count("many"), store.count(recursive=True)), (2500, 2501))
        found = store.put_many({"many.a": "1", "many": "2"}, atomic=False)
        lib.check(found[0] is None and isinstance(found[1], dongting.DirExists), f"{found}")
        raises(dongting.DirExists, lambda: store.put_many({"many.b": "1", "many": "2"}), "many: ")
        lib.check(not store.exists("many.b"), "all or nothing")
        done = store.transaction(
            [If.value("many.a", "1"), If.absent("x")],
            [do.put("x", "1"), do.increment("n", 3), do.get("many.a")],
        )
        lib.check_equal((done.succeeded, done.results[1:]), (True, [3, b"1"]))
        done = store.transaction(
            [If.absent("x")], [do.put("y", "1")], [do.get("x"), do.exists("y")]
        )
        lib.check_equal(done, (False, [b"1", False]))
        raises(
            dongting.ValueExists,
            lambda: store.transaction([], [do.put("z", "1"), do.mkdir("x")]),
            "operation 2",
        )

        def work(mine: int) -> None:
            for _ in range(20):
                store.increment("sum", mine)

        threads = [threading.Thread(target=work, args=(number,)) for number in range(20)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        lib.check_equal(store.get("sum"), b"3800")


def test_a_leader_killed_is_followed_by_the_next_and_each_write_happens_once(
    workspace: lib.Workspace,
) -> None:
    cluster = lib.Cluster(workspace).start()
    leader = cluster.leader()
    with connect(cluster.service[leader], timeout=60) as store:  # the others are learned
        store.increment("n")
        failures: List[Any] = []

        def work() -> None:
            try:
                for _ in range(100):
                    store.increment("n")
            except dongting.DongtingError as error:
                failures.append(error)

        threads = [threading.Thread(target=work) for _ in range(8)]
        for thread in threads:
            thread.start()
        lib.until(lambda: int(store.get("n") or 0) > 50, "writes are under way")
        cluster.nodes[leader].kill()
        for thread in threads:
            thread.join()
        lib.check_equal((failures, store.get("n")), ([], b"801"))


def test_a_tree_over_two_groups_is_one_tree(workspace: lib.Workspace) -> None:
    cluster = lib.Cluster(workspace, 1).start()
    cluster.ctl("group", "add", "5")
    cluster.ctl("mkdir", "app")
    cluster.ctl("mount", "app.far", "5")
    with connect(cluster.endpoints) as store:
        for path in ("app.far.a", "app.far.b.c", "app.near", "z"):
            store.put(path, path)
        paths = ["app", "app.far", "app.far.a", "app.far.b", "app.far.b.c", "app.near", "z"]
        for values in (True, False):
            lib.check_equal(
                [node.path for node in store.list(recursive=True, values=values)], paths
            )
        lib.check_equal((store.count(recursive=True), store.count("app")), (len(paths), 2))
        far = next(store.list("app"))
        lib.check_equal((far.is_directory, far.is_mount, far.value), (True, True, None))
        lib.check_equal([node.path for node in store.list("app.far.b")], ["app.far.b.c"])
        lib.check_equal(store.get_many(["z", "app.far.a", "no"]), [b"z", b"app.far.a", None])
        for value in b"0", b"1":
            store.put_many({"z": value, "app.far.a": value})
            stale = store.using(stale=60, min_index=store.put("y", value))
            lib.check_equal(stale.get_many(["z", "app.far.a"]), [value, value])
        stale = store.using(stale=60, min_index=store.put("app.far.a", "far"))
        lib.check_equal(stale.get("z"), b"1")  # The first group never reaches that index.
        with store.watch("app.far") as changes, store.lock("app.far.lock") as lock:
            lock.guarded.put("app.far.a", "2")
            store.put("app.far.here", "1", owned=True)
            found: List[str] = []
            while not found or found[-1] != "app.far.here":
                change = changes.next(20)
                found.append(change.path if change else "nothing came")
            lib.check("app.far.a" in found, f"{found}")
        cluster.ctl("unmount", "app.far", "--remove")
        lib.check_equal(store.get("app.far.a"), None)
        store.put("app.far.a", "3")
        lib.check_equal(cluster.ctl("--group", "1", "get", "app.far.a").text.strip(), "3")


def test_keep_ttl_applies_a_lifetime_only_to_a_new_key(workspace: lib.Workspace) -> None:
    endpoint = workspace.node().endpoint

    async def put_with_asyncio(path: str) -> None:
        async with aio.connect(endpoint, timeout=60, connect_timeout=60) as other:
            await other.put(path, "2", keep_ttl=True, ttl=900)

    with connect(endpoint) as store:
        for name, put in (
            ("call", lambda path: store.put(path, "2", keep_ttl=True, ttl=900)),
            ("owned", lambda path: store.put(path, "2", keep_ttl=True, ttl=900, owned=True)),
            (
                "nested",
                lambda path: store.transaction([], [do.put(path, "2", keep_ttl=True, ttl=900)]),
            ),
            ("asyncio", lambda path: asyncio.run(put_with_asyncio(path))),
        ):
            store.put(f"{name}.old", "1", ttl=100)
            for path, ttl_ms in ((f"{name}.old", 100000), (f"{name}.new.k", 900000)):
                put(path)
                node = store.node(path)
                lib.check_equal((node.value, node.ttl_ms), (b"2", ttl_ms), path)
                lib.check_equal(bool(node.session), path == "owned.new.k", f"{path} has an owner")
        index = store.put("call.old", "3", keep_ttl=True, ttl=900)
        lib.check_equal(store.node("call.old").modified, index)
        keeping = do.put("call.old", "4", keep_ttl=True, ttl=500)
        store.transaction([], [do.remove("call", recursive=True), keeping])
        lib.check_equal(store.node("call.old").ttl_ms, 500000)
        store.remove("call.old")
        store.transaction([], [do.put("call.old", "0", ttl=50), keeping])
        lib.check_equal(store.node("call.old").ttl_ms, 50000)
        store.put("permanent", "1")
        raises(dongting.NotTempNode, lambda: store.put("permanent", "2", keep_ttl=True, ttl=2))
        raises(dongting.NotTempNode, lambda: store.put("permanent", "2", keep_ttl=True, owned=True))


def test_what_is_temporary(workspace: lib.Workspace) -> None:
    with connect(workspace.node().endpoint) as store:
        store.put("t.short", "1", ttl=0.3)
        store.put("t.long", "1", ttl=60)
        store.mkdir("t.dir", ttl=60)
        store.mkdir("t.mine", owned=True)
        lib.until(lambda: not store.exists("t.short"), "it goes by itself")
        raises(dongting.IsTempNode, lambda: store.put("t.long", "2"))
        store.put("t.long", "2", keep_ttl=True)
        store.touch("t.long", 90)
        node = store.node("t.long")
        lib.check_equal((node.value, node.is_temporary, node.ttl_ms), (b"2", True, 90000))
        lib.check(0 < node.left_ms <= 90000, f"{node}")
        reads = [do.node("t.long"), do.node("t"), do.page("t", meta=True)]
        inside, permanent, page = store.transaction([], reads).results
        lib.check_equal((inside.left_ms, permanent.left_ms), (None, 0))
        lib.check(inside in page.nodes, f"{page}")
        store.put("t.long", "3", convert=True)
        lib.check(not store.node("t.long").is_temporary, "it is permanent")
        lib.check_equal(store.node("t.mine").session, store.node("t.mine").session or "an owner")
        raises(dongting.NotTempNode, lambda: store.touch("t", 5))
        lib.check(not store.wait_lost(0.01), "the session goes on")


def test_conditions_that_could_be_dropped_stop_the_write(workspace: lib.Workspace) -> None:
    with connect(workspace.node().endpoint) as store:
        store.put("x", "1")
        lib.check(
            not store.transaction(
                (If.absent(path) for path in ["x"]), [do.put("x", "2")]
            ).succeeded,
            "a generator",
        )
        store.put("both", "1")
        for expected, version, held in (("0", 1, False), ("1", 2, False), ("1", 1, True)):
            found = store.compare_and_set("both", "2", expected=expected, version=version)
            lib.check_equal((found, store.get("both")), (held, b"2" if held else b"1"))
        both = do.compare_and_set("both", "3", expected="2", version=2)
        lib.check_equal(store.transaction([], [both]).results, [True])
        with store.lock("a") as first:
            view = first.guarded
        with view.lock("b") as second:
            raises(dongting.Fenced, lambda: second.guarded.put("x", "2"))
        lib.check_equal(store.get("x"), b"1")


def test_a_mkdir_that_must_create_changes_nothing_that_exists(workspace: lib.Workspace) -> None:
    with connect(workspace.node().endpoint) as store:
        index = store.mkdir("t.dir", ttl=600, exist_ok=False)
        store.mkdir("t.mine", owned=True, exist_ok=False)
        store.put("t.value", "1")
        for path, kind in (
            ("t.dir", dongting.DirExists),
            ("t", dongting.NotTempNode),
            ("t.value", dongting.ValueExists),
            ("t.value.x", dongting.ParentNotDir),
        ):
            raises(kind, lambda: store.mkdir(path, ttl=1, exist_ok=False), f"{path}: ")
        lib.check_equal((store.node("t.dir").created, store.node("t.dir").ttl_ms), (index, 600000))
        lib.check(store.node("t.mine").session, "the directory has an owner")


def test_ranges(workspace: lib.Workspace) -> None:
    with connect(workspace.node().endpoint) as store:
        names = [b"a", b"a\xff", b"a\xff\xff", b"b", b"\xff", b"\xff0"]
        index = store.put("r.a", "")
        for name in names:
            store.put(b"r." + name, b"x" * 600000)  # a page each

        def listed(**how: Any) -> List[bytes]:
            return [do.to_path(node.name) for node in store.list("r", **how)]

        for prefix in (b"", b"a", b"a\xff", b"\xff", b"c"):
            lib.check_equal(
                listed(within=Range.prefix(prefix), values=False),
                [name for name in names if name.startswith(prefix)],
            )
        lib.check_equal([listed(limit=limit) for limit in (0, 3, 9)], [[], names[:3], names])
        lib.check_equal(listed(limit=2, reverse=True, values=False), [b"\xff0", b"\xff"])
        (name,) = store.list("r", limit=1, values=False)
        raises(ValueError, lambda: name.is_directory, "only the name")
        raises(ValueError, lambda: store.list("r", values=False, meta=True), "leave out values")
        (item,) = store.list("r", limit=1)
        for field in do.Node._fields[3:]:
            for node in (name, item):
                raises(ValueError, partial(getattr, node, field), "list with meta=True")
            lib.check(field not in f"{item!r} {item._asdict()}", field)
        lib.check_equal(item[3:], (None,) * 10)
        lib.check_equal(list(store.list("r", limit=1, meta=True)), [store.node(item.path)])
        lib.check_equal(store.run(do.page("r", at=index)).at, index)
        raises(
            ValueError,
            lambda: listed(recursive=True, reverse=True),
            "cannot be used with recursive",
        )
        raises(dongting.ClientReqError, lambda: store.watch("r", depth=0, within=Range()).next())
        wrong: Any = If.compare
        raises(ValueError, lambda: wrong("r", "version", "<=", 1), "not one of ==, !=, <, >")
        raises(TypeError, lambda: wrong("r", "value", "==", 1), "value cannot be compared with int")


def test_a_named_session_is_one_groups(workspace: lib.Workspace) -> None:
    cluster = lib.Cluster(workspace, 1).start()
    cluster.ctl("group", "add", "5")
    cluster.ctl("mount", "far", "5")
    with connect(cluster.endpoints) as store, connect(cluster.endpoints, group=5) as far:
        session = far.open_session(1, 3600)
        raises(dongting.NotFound, lambda: store.put("near", "1", session=session))
        raises(
            ValueError, lambda: store.put("far.x", "1", session=session, ttl=5), "combined with ttl"
        )
        store.put("far.x", "1", session=session)
        lib.check_equal([node.is_attached for node in store.list("far", within=Range())], [True])
        lib.check_equal(far.session_info(session).owned, 1)
        far.close_session(session)
        lib.check_equal(store.count("far"), 0)


def test_reading_from_any_node_and_after_a_write(workspace: lib.Workspace) -> None:
    cluster = lib.Cluster(workspace).start()
    with connect(cluster.endpoints) as store:
        index = store.put("x", "1")
        store.put("x", "2")
        lib.check_equal(
            (store.get("x", at=index), store.using(min_index=index).get("x")), (b"1", b"2")
        )
        cluster.caught_up()
        follower = cluster.nodes[cluster.leader() % 3 + 1]
        for node in cluster.nodes.values():
            if node is not follower:
                node.kill()
        lib.check_equal(
            store.using(stale=1e9, timeout=20).exists("x"),
            True,
            "nobody leads, and one node is left",
        )
        raises(
            (TimeoutError, dongting.NotReady, dongting.NotLeader),
            lambda: store.using(timeout=1).get("x"),
        )


def test_what_a_watch_may_be_asked_for(workspace: lib.Workspace) -> None:
    with connect(workspace.node().endpoint) as store:
        index = store.put("w.a", "1")
        store.put("w.b.c", "1")
        store.put("w.a", "2")
        with store.watch("w", after=index, depth=1, previous=True) as changes:
            found = [changes.next(20), changes.next(20)]
            lib.check_equal([change and change.path for change in found], ["w.b", "w.a"])
            lib.check_equal(found[1] and found[1].previous and found[1].previous.value, b"1")
            lib.check(changes.next(0.01) is None, "no more")
            at = changes.at
        store.put("w.a", "3")
        with store.watch("w.a", after=at, depth=0) as changes:
            lib.check_equal(next(changes).value, b"3")
        lib.check_equal(list(changes), [], "a watch that was closed")


def test_a_failure_inside_leaves_nobody_waiting(workspace: lib.Workspace) -> None:
    def fail(*_: Any) -> None:
        raise RuntimeError("planted")

    logging.disable()
    with connect(workspace.node().endpoint) as store:
        store.put("x", "1")
        setattr(store._runner.engine.links.network, "send", fail)
        raises(dongting.OutcomeUnknown, lambda: store.put("x", "2"), "planted")
        raises(dongting.Closed, lambda: store.put("x", "2"), "planted")
    logging.disable(logging.NOTSET)


def test_no_result_of_a_committed_transaction_raises(workspace: lib.Workspace) -> None:
    with dongting.connect(workspace.node().endpoint) as store:
        store.topic_add("topic")
        store.put_many({"key": "text", "full.key": "text", "deep.er.key": "1"})
        store.mkdir("empty")
        makers = [do.get, do.node, do.exists, do.page, do.count, do.holder, do.topic_get, do.mkdir]
        makers += [
            lambda path: do.get_many([path]),
            lambda path: do.timer_cancel(path, "none"),
            lambda path: do.mkdir(path + ".temporary", ttl=60),
            lambda path: do.swap(path + ".new", "1"),
            lambda path: do.put_next(path + ".next", "1"),
            lambda path: do.remove_range(path + ".none", dongting.Range.all(), missing_ok=True),
            lambda path: do.remove_many([path], atomic=False),
        ]
        commits = 0
        for make in makers:
            for path in f"none{commits}", "key", "key.below", "full", "deep", "empty", "topic":
                for request in make(path), do.transaction([], [make(path)]):
                    try:
                        store.transaction([], [do.increment("commits"), request])
                        commits += 1
                    except dongting.DongtingError:
                        lib.check_equal(int(store.get("commits")), commits, path)
        lib.check_equal(store.transaction([], [do.node("none")]).results, [None])


def test_a_watch_has_begun_when_the_call_returns(workspace: lib.Workspace) -> None:
    endpoint = workspace.node().endpoint
    with connect(endpoint) as store, connect(endpoint) as other:
        store.topic_add("t")
        for number in range(20):
            watch, reader = store.watch("k"), store.read("t", start="end", follow=True)
            other.transaction([], [do.put("k", str(number)), do.publish("t", str(number))])
            for each in watch, reader:
                lib.check_equal(each.next(lib.WAIT_S).value, b"%d" % number)
                each.close()
        reader = store.read("t", start="last", follow=True)
        other.publish("t", "later")
        lib.check_equal([reader.next(lib.WAIT_S).value for _ in range(2)], [b"19", b"later"])


def test_a_listing_shows_one_moment(workspace: lib.Workspace) -> None:
    with connect(workspace.node().endpoint) as store:
        values = {f"d.{name}": name.encode() * 600_000 for name in "abc"}
        for options in {}, {"recursive": True}, {"reverse": True}:
            store.put_many(values)
            listing = iter(store.list("d", **options))
            nodes = [next(listing)]
            store.put_many({path: "new" for path in values})
            lib.check({node.path: node.value for node in [*nodes, *listing]} == values, options)


def test_a_cursor_names_its_cluster(workspace: lib.Workspace) -> None:
    old, new = (workspace.node(f"n{n}", cluster_id=n).endpoint for n in (1, 2))
    with connect(old) as store, store.watch("k") as watch:
        cursor = watch.cursor
    with connect(new) as store:
        for number in range(10):
            store.put("k", str(number))
        with store.watch("k", after=cursor) as watch:
            lib.check_equal((next(watch).kind, watch.missed_cause), ("missed", "future"))


def test_a_mirror_raises_after_a_fork(workspace: lib.Workspace) -> None:
    with dongting.connect(workspace.node().endpoint) as store, store.mirror("app") as mirror:
        for read in lambda: mirror.value, lambda: mirror.wait_for(lambda _: True):
            if (child := os.fork()) == 0:
                try:
                    read()
                finally:
                    os._exit(0 if sys.exc_info()[0] is dongting.Closed and mirror.error else 1)
            lib.check_equal(os.waitpid(child, 0)[1], 0, "the child's status")
            read()


def test_a_mirror_raises_in_a_child_of_multiprocessing(workspace: lib.Workspace) -> None:
    program = f"""
import concurrent.futures, multiprocessing, os, sys
sys.path.insert(0, {os.path.join(ROOT, 'dtkv/client/python')!r})
import dongting
store = dongting.connect(sys.argv[1])
store.put("app", "v")
mirror = store.mirror("app")
def read():
    try:
        print(mirror.value, flush=True)
    except dongting.Closed:
        print("closed", flush=True)
context = multiprocessing.get_context("fork")
with context.Pool(1) as pool:
    pool.apply(read)
with concurrent.futures.ProcessPoolExecutor(1, context) as pool:
    pool.submit(read).result()
context.Process(target=read).start()
"""
    ran = lib.run([sys.executable, "-Bc", program, workspace.node().endpoint])
    lib.check_equal(ran.out.splitlines(), [b"closed"] * 3)


def test_what_a_program_owns_goes_when_it_ends(workspace: lib.Workspace) -> None:
    node = workspace.node()
    program = f"""
import sys, os
sys.path.insert(0, {os.path.join(ROOT, 'dtkv/client/python')!r})
import dongting
dongting.engine.GOODBYE_S = 8  # for a slow disk, but less than the lock's lease
store = dongting.connect({node.endpoint!r})
store.put("here", "1", owned=True)
lock = store.lock("lock")
lock.acquire()
if os.fork() == 0:
    print("child", lock.held)
    try:
        store.get("here")
    except dongting.Closed as error:
        print(error)
    sys.exit()
os.wait()
print("parent", lock.held, store.get("here"), flush=True)
"""
    ran = lib.run(["/usr/bin/python3", "-c", program], wait_s=20)
    lib.check_equal(
        ran.lines,
        [
            "child False",
            "the client was opened before a fork: connect again in this process",
            "parent True b'1'",
        ],
    )
    lib.check_equal(node.ctl("ls").text, "", "what is left")


def test_closing_a_shared_session_needs_write_on_its_keys_in_other_groups(
    workspace: lib.Workspace,
) -> None:
    guarded = Guarded(workspace, groups="1,2,3")
    guarded.admin("mount", "m", "2")
    keys = {"alice": guarded.add("alice", "all m"), "bob": guarded.add("bob", "all bob")}
    endpoints, lease = guarded.cluster.endpoints, 2**63 + 1

    def close(name: str, group: int, code: int) -> None:
        words = ("--key", keys[name], "--group", str(group), "session", "close")
        guarded.admin(*words, str(lease + group), code=code)

    for group in (1, 2):
        with dongting.connect(endpoints, key=keys["alice"], group=group, timeout=60) as alice:
            alice.run(do.raw(Op.SESSION_OPEN_AS, [lease + group, 600000, True]))
            alice.put(f"m.k{group}", "up", session=lease + group)
    close("bob", 1, DENIED)
    guarded.admin("move-subtree", "m", "--to", "3")
    guarded.admin("access", "grant", "bob", "write", "m.k2")
    close("bob", 1, DENIED)
    guarded.admin("access", "revoke", "bob", "write", "m.k2")
    guarded.admin("access", "grant", "bob", "write", "m.k1")
    close("bob", 2, DENIED)
    lib.check_equal(guarded.admin("ls", "-k", "m").lines, ["k1", "k2"])
    close("bob", 1, 0)
    lib.check_equal(guarded.admin("ls", "-k", "m").lines, ["k2"])
    close("alice", 2, 0)


def test_encrypted_nodes_take_a_key_and_say_what_is_wrong_without(workspace: lib.Workspace) -> None:
    files = [
        os.path.join(workspace.path, name)
        for name in ("cluster.key", "alice.key", "other.key", "stranger.key")
    ]
    ctl = workspace.program("dtctl")
    for cluster, client in (files[:2], files[2:]):
        lib.run([ctl, "key", "new-cluster", cluster])
        lib.run([ctl, "key", "new", client, "--cluster", cluster])
    node, plain = workspace.node(cluster_key=files[0], insecure="yes"), workspace.node("plain")
    with connect(node.endpoint, key=files[1]) as store:
        store.put("x", "1")
    for endpoint, key, says in (
        (node.endpoint, None, "a key is needed"),
        (node.endpoint, files[3], "the key may be wrong"),
        (plain.endpoint, files[1], "not encrypted"),
    ):
        raises(
            (dongting.Denied, TimeoutError),
            lambda: connect(endpoint, key=key, connect_timeout=3),
            says,
        )


def test_ctrl_c_ends_a_wait(workspace: lib.Workspace) -> None:
    node = workspace.node()
    program = f"""
import sys
sys.path.insert(0, {os.path.join(ROOT, 'dtkv/client/python')!r})
import dongting
dongting.engine.GOODBYE_S = 8  # for a slow disk, but less than the lock's lease
with dongting.connect({node.endpoint!r}) as store:
    print("waits", flush=True)
    store.lock("lock").acquire()
"""
    with connect(node.endpoint) as store, store.lock("lock"):
        process = subprocess.Popen(
            ["/usr/bin/python3", "-c", program], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL
        )
        workspace.processes.append(process)
        lib.until(lambda: store.count("lock") == 2, "it waits in the queue")
        process.send_signal(2)
        process.wait(lib.WAIT_S)
        lib.check_equal(store.count("lock"), 1, "who is in the queue")


if __name__ == "__main__":
    lib.main(globals())
