"""The mirrors of Python (threads and asyncio) and JavaScript side by side, whole writes, and registrations."""

import asyncio
import json
import sys
import time
from datetime import timedelta
from pathlib import Path
from unittest import TestCase

ROOT = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT / "tests/e2e"), str(ROOT / "dtkv/client/python")]

import dongting.aio  # noqa: E402
import lib  # noqa: E402
from mirror_readers import LANGUAGES, Reader, Requests  # noqa: E402
from helpers.keys import key_files  # noqa: E402
from mirror_users import LIVE, mirrors  # noqa: E402

PATIENT = dict.fromkeys(["timeout", "connect_timeout", "session_ttl"], timedelta(minutes=2))

raises = TestCase().assertRaisesRegex


def test_a_mirror_shows_only_whole_writes(workspace):
    node = workspace.node(history_bytes_max="4MiB")
    with dongting.connect(node.endpoint, **PATIENT) as store:

        def write(text, names=()):
            store.put_many({("app", name): text for name in ("host", *names, "password")})

        def whole(value):
            return value["host"] == value["password"] and len(value.get("many", ())) in (0, 600)

        write("first")
        with mirrors(workspace, node.endpoint, always=whole) as expect:
            for number in range(305):
                write(str(number))
            write("x" * 400000, "ab")  # several pushes
            expect("value", lambda value: "a" in value)
            store.remove_many(["app.a", "app.b"])
            write("small")
            for part in "abc":
                store.put_many({f"many.{part}{number}": "v" * 9000 for number in range(200)})
            with store.watch_writes("app") as writes:
                store.move("many", "app.many")
                state = writes.next(60)
            lib.check_equal(
                (state.reset, len(state.changes)), (True, 604), "a write beyond the history"
            )
            expect("value", lambda value: "many" in value)
            store.remove("app.many", recursive=True)
            expect("value", lambda value: value == {"host": "small", "password": "small"})


def test_a_mirror_follows_mount_points_and_moves(workspace):
    cluster = lib.Cluster(workspace, 1).start()
    cluster.ctl("group", "add", "5", timeout="60s")
    cluster.ctl("mkdir", "app", timeout="60s")
    for name in "ab":
        cluster.ctl("mount", f"app.{name}", "5", timeout="60s")
    with dongting.connect(cluster.endpoints, **PATIENT) as store:
        with mirrors(workspace, cluster.endpoints, always=lambda v: v["a"] == v["b"]) as expect:
            for number in range(50):
                store.put_many({"app.a.k": str(number), "app.b.k": str(number)})
            expect("value", lambda value: value["a"] == {"k": "49"})
            cluster.ctl("group", "add", "6", timeout="60s")
            for step in (
                "mount app.c 6",
                "move-subtree app.c --to parent",
                "move-subtree app.c --to 6",
            ):
                cluster.ctl(*step.split(), timeout="60s")
                store.put("app.c.k", step)
                expect("value", lambda value, step=step: value.get("c") == {"k": step})
            cluster.ctl("unmount", "app.c", "--remove", timeout="60s")
            expect("value", lambda value: not value.get("c"))
            expect("stale", lambda stale: not stale)


def test_a_mirror_says_when_it_is_stale_and_recovers(workspace):
    cluster = lib.Cluster(workspace, 1).start()
    with dongting.connect(cluster.endpoints, **PATIENT) as store:
        with mirrors(workspace, cluster.endpoints) as expect:
            store.topic_add("app.topic")
            with store.lock("app.lock", lease=timedelta(minutes=2)):
                store.put("app.fail", "1", ttl=600)
                expect("value", lambda value: value == {"fail": "1"})
            store.put("app.%types", "{")
            expect("stale", bool)
            with raises(dongting.InvalidValue, "app.%types"):
                store.mirror("app")
            store.put_json("app.%types", {"number": ["fail"]})
            expect("value", lambda value: value == {"fail": 1})
            expect("stale", lambda stale: not stale)
            cluster.nodes[1].kill()
            expect("stale", bool)
            cluster.nodes[1].start()
            store.delete("app.fail")
            expect("value", lambda value: value == {})
            expect("stale", lambda stale: not stale)


def test_a_mirror_ends_when_its_permission_is_revoked(workspace):
    cluster, alice = key_files(workspace)
    node = workspace.node(cluster_key=cluster)
    access = [workspace.program("dtctl"), "-e", f"ipc://{node.data_dir}/admin.sock", "access"]
    lib.run([*access, "init", f"{workspace.path}/admin.key", "--cluster", cluster])
    lib.run([*access, "add", "alice", alice])
    lib.run([*access, "grant", "alice", "all", "app"])
    with dongting.connect(node.endpoint, key=alice, **PATIENT) as store:
        with mirrors(workspace, node.endpoint, alice) as expect, store.mirror("app") as mirror:
            lib.run([*access, "revoke", "alice", "all", "app"])
            expect("stale", lambda error: "needs the permission watch" in str(error))
            for call in (lambda: mirror.wait_for(bool, 60), lambda: store.mirror("app")):
                raises(dongting.Denied, "app.*needs the permission watch", call)


def typed(kind, text):
    return {"app": text, "%types": json.dumps({kind: ["app"]})}


def test_a_single_key_changes_together_with_its_type(workspace):
    node = workspace.node()
    with dongting.connect(node.endpoint, **PATIENT) as store:
        store.put_many(typed("null", "null"))
        with mirrors(workspace, node.endpoint, always=lambda v: not isinstance(v, str)) as expect:
            expect("value", lambda value: value is None)
            for number in range(50):
                store.put_many(typed("boolean", "true"))
                store.put_many(typed("number", str(number)))
            expect("value", lambda value: value == 49)
            store.put("%types", "{")
            expect("stale", lambda error: "%types" in str(error))
            store.put_many(typed("number", "nan"))
            expect("value", lambda value: str(value) in ("nan", "None"))  # JavaScript prints null
            store.delete("app")
            store.put("app.deep.key", "1")
            expect("value", lambda value: value == {"deep": {"key": "1"}})
            store.remove("app", recursive=True)
            store.put_many(typed("number", "7"))  # The old type has gone with the old key.
            expect("value", lambda value: value == 7)
            expect("stale", lambda stale: not stale)


def test_a_single_key_is_text_without_the_permission_for_its_directory(workspace):
    def expect(value):
        for reader in readers:
            lib.until(lambda r=reader: r.read()[1] == value, f"{value!r} in {reader.language}")

    cluster, alice = key_files(workspace)
    node = workspace.node(cluster_key=cluster)
    access = [workspace.program("dtctl"), "-e", f"ipc://{node.data_dir}/admin.sock", "access"]
    lib.run([*access, "init", f"{workspace.path}/admin.key", "--cluster", cluster])
    lib.run([*access, "add", "alice", alice])
    for path in ("db", "db.port"):
        lib.run([*access, "grant", "alice", "all", path])
    with dongting.connect(node.endpoint, key=alice, **PATIENT) as store:
        store.put_many({"db.port": "1", "db.%types": '{"number":["port"]}'})
        readers = [Reader(workspace, each, node.endpoint, "db.port", alice) for each in LANGUAGES]
        expect(1)
        lib.run([*access, "revoke", "alice", "all", "db"], code=4)  # She keeps db.port.
        expect("1")
        readers += [Reader(workspace, each, node.endpoint, "db.port", alice) for each in LANGUAGES]
        store.put("db.port", "2")
        expect("2")
    for reader in readers:
        reader.close()


def test_reads_of_a_mirror_reach_no_node(workspace):
    node = workspace.node(metrics="tcp://127.0.0.1:*")
    node.ctl("mkdir", "db")
    node.ctl("put", "db.host", "a")
    requests = Requests(node)
    for language in LANGUAGES:
        began = time.monotonic()
        reader = Reader(workspace, language, node.endpoint, "db")
        lib.check(requests.take() > 0, "the node counts the requests that load a mirror")
        for _ in range(100):
            lib.check_equal(reader.read(1000, "host")[1], "a")
        count = requests.take()
        keepalives_max = 3 + 4 * (time.monotonic() - began)
        lib.check(count <= keepalives_max, f"{count} requests for 100,000 reads in {language}")
        reader.close()


def test_a_cancelled_wait_takes_no_write_and_leaves_no_mirror(workspace):
    async def cancelled(work, turns):
        task = asyncio.ensure_future(work)
        for _ in range(turns):
            await asyncio.sleep(0)
        task.cancel()
        await asyncio.wait([task])
        return None if task.cancelled() else task.result()

    async def main():
        async with dongting.aio.connect(node.endpoint, **PATIENT) as store:
            async with store.watch_writes("") as writes:
                for turns in range(20):
                    put = asyncio.create_task(store.put_many({"a": "1", "b": "2"}))
                    while not (write := await cancelled(writes.next(), 1 + turns)):
                        pass
                    await put
                    lib.check_equal([change.path for change in write.changes], ["a", "b"])
            kept = [store.mirror("") for _ in range(20)]
            for turns, mirror in enumerate(kept):
                if await cancelled(mirror.__aenter__(), turns):
                    mirror.close()
            await store.ping()
            lib.check_equal(store._runner.engine.watches, set())

    node = workspace.node()
    asyncio.run(asyncio.wait_for(main(), 120))


def test_python_takes_over_a_registration(workspace):
    endpoint = workspace.node().endpoint
    with dongting.connect(endpoint, **PATIENT) as new:
        with dongting.connect(endpoint, **PATIENT) as old, old.lock(["l.1"], lease=120):
            lib.check(not new.lock("l%2E1").acquire(blocking=False), "the lock is taken")
            lib.check(old.put_if_absent("web", "1", owned=True), "the key is new")
            lib.check(not new.put_if_absent("web", "2", ttl=600), "the key exists")
            old.mkdir("dir", owned=True)
            raises(dongting.IsTempNode, "keep_ttl=True", old.put, "web", "2")
            raises(
                dongting.NotOwner,
                "take_over=True.*another principal",
                new.put,
                "web",
                "2",
                owned=True,
            )
            new.put("web", "up", take_over=True)
            new.mkdir("dir", take_over=True)
        lib.check_equal((new.get_text("web"), new.exists("dir")), ("up", True))
        raises(ValueError, "'web' is not JSON", new.get_json, "web")


def test_a_directory_does_not_look_like_a_missing_key(workspace):
    async def main():
        async with dongting.aio.connect(endpoint, **PATIENT) as store:
            for get in (store.get_text, store.get_json):
                with raises(ValueError, "'db' is a directory: `mirror`"):
                    await get("db")

    endpoint = workspace.node().endpoint
    with dongting.connect(endpoint, **PATIENT) as store:
        store.put("db.port", "1")
        for get in (store.get_text, store.get_json):
            raises(ValueError, "'db' is a directory: `mirror`", get, "db")
            lib.check_equal(get("none", "default"), "default")
    asyncio.run(main())


def test_javascript_writes_and_registrations(workspace):
    lib.run(["node", str(LIVE / "writes.js"), workspace.node().endpoint])


if __name__ == "__main__":
    lib.main(globals())
