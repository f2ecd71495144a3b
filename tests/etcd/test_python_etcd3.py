"""Debian's python3-etcd3 against the gateway: keys, transactions, watches, leases, locks, members."""

from __future__ import annotations

import contextlib
import queue
import threading
from typing import Any, Iterator

from etcd_lib import peer_is_etcd, serve
import lib
from lib import Workspace, check, check_equal, until


@contextlib.contextmanager
def connected(workspace: Workspace) -> Iterator[Any]:
    """A client of what the test asks."""
    try:
        import etcd3  # pylint: disable=import-outside-toplevel
    except ImportError as error:
        raise lib.Skipped("python3-etcd3 is not installed") from error
    with etcd3.client(host="127.0.0.1", port=serve(workspace).port, timeout=10) as client:
        yield client


def test_keys_are_written_read_and_deleted(workspace: Workspace) -> None:
    with connected(workspace) as client:
        for number in range(5):
            client.put(f"/app/{number}", str(number) * 10)
        value, meta = client.get("/app/3")
        check_equal((value, meta.key, meta.version), (b"3" * 10, b"/app/3", 1))
        check_equal(client.get("/nobody"), (None, None))
        check_equal(
            [meta.key for _, meta in client.get_prefix("/app/", sort_order="descend")][:2],
            [b"/app/4", b"/app/3"],
        )
        check_equal(len(list(client.get_range("/app/1", "/app/4"))), 3)
        check_equal(len(list(client.get_all())), 5)
        check_equal(client.put_if_not_exists("/app/3", "x"), False)
        check_equal(client.replace("/app/3", "3" * 10, "new"), True)
        check_equal(client.put("/app/3", "newer", prev_kv=True).prev_kv.value, b"new")
        check_equal(client.delete("/app/3"), True)
        check_equal(client.delete("/app/3"), False)
        check_equal(client.delete_prefix("/app/").deleted, 4)


def test_a_transaction_compares_and_answers(workspace: Workspace) -> None:
    with connected(workspace) as client:
        client.put("k", "v")
        client.put("old", "v")
        done, answers = client.transaction(
            compare=[
                client.transactions.value("k") == "v",
                client.transactions.version("none") == 0,
            ],
            success=[
                client.transactions.put("k", "w"),
                client.transactions.get("k"),
                client.transactions.txn(
                    compare=[client.transactions.version("k") == 1],
                    success=[client.transactions.delete("old")],
                    failure=[],
                ),
            ],
            failure=[client.transactions.get("k")],
        )
        check(done, "the conditions hold")
        check_equal(answers[1][0][0], b"w", "it reads what it wrote")
        check_equal(
            client.get("old"),
            (None, None),
            "one within another, judged by what was there before both",
        )


def test_watches_hear_each_change_in_order(workspace: Workspace) -> None:
    with connected(workspace) as client:
        heard: queue.Queue[Any] = queue.Queue()
        revision = client.put("/w/a", "0").header.revision
        client.put("/w/a", "1")
        watch = client.add_watch_prefix_callback(
            "/w/", heard.put, start_revision=revision, prev_kv=True
        )
        events: list[Any] = []
        client.put("/other", "x")
        client.put("/w/b", "2")
        client.delete("/w/a")

        def all_there() -> bool:
            events.extend(heard.get(timeout=lib.WAIT_S).events)
            return len(events) >= 4

        until(all_there, "four changes")
        check_equal(
            [(type(event).__name__, event.key, event.value) for event in events],
            [
                ("PutEvent", b"/w/a", b"0"),
                ("PutEvent", b"/w/a", b"1"),
                ("PutEvent", b"/w/b", b"2"),
                ("DeleteEvent", b"/w/a", b""),
            ],
        )
        check_equal(events[3].prev_value, b"1", "what was there")
        client.cancel_watch(watch)
        client.put("/w/b", "3")
        check(heard.empty(), "a watch that was cancelled is quiet")


def test_a_lease_takes_its_keys_along(workspace: Workspace) -> None:
    with connected(workspace) as client:
        lease = client.lease(60, lease_id=4711)
        check_equal((lease.id, lease.granted_ttl), (4711, 60))
        client.put("mine", "v", lease)
        check_equal(lease.keys, [b"mine"])
        check(0 < lease.remaining_ttl <= 60, "time that is left")
        check_equal([answer.TTL for answer in lease.refresh()], [60])
        check_equal(client.get("mine")[1].lease_id, 4711)
        lease.revoke()
        check_equal(client.get("mine"), (None, None))


def test_a_lock_keeps_others_out(workspace: Workspace) -> None:
    with connected(workspace) as client:
        first, second = client.lock("lock", ttl=60), client.lock("lock", ttl=60)
        check(first.acquire() and first.is_acquired(), "the first one has it")
        check_equal(second.acquire(timeout=0), False)
        # Debian's acquire raises TypeError with Debian's tenacity as soon as it has to wait, at etcd too. It would wait so:
        changed = threading.Event()
        client.add_watch_callback(first.key, lambda _: changed.set())
        check(first.release(), "it is given up")
        check(changed.wait(lib.WAIT_S), "who waits is told")
        check(second.acquire(timeout=0) and second.is_acquired(), "the second one has it")
        second.release()


def test_members_and_maintenance(workspace: Workspace) -> None:
    with connected(workspace) as client:
        members = list(client.members)
        status = client.status()
        check_equal(status.leader.id, members[0].id)
        check(status.db_size > 0, "size")
        check_equal(client.compact(client.put("k", "v").header.revision), None)
        check_equal(list(client.list_alarms()), [])
        client.defragment()
        check(isinstance(client.hash(), int), "hash")
        if peer_is_etcd():
            check_equal(len(members), 1)


if __name__ == "__main__":
    lib.main(globals())
