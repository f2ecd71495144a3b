"""Locks over HTTP (docs/reference/HTTP.md)."""

from __future__ import annotations

import http.client
import json
from typing import Any

import lib
from lib import Workspace, check, check_equal, until
from helpers.access import Guarded
from helpers.http_api import PORT, Api, Lock


def granted(connection: http.client.HTTPConnection) -> Any:
    answer = connection.getresponse()
    body = answer.read()
    connection.close()
    check_equal(answer.status, 200, repr(body))
    return json.loads(body)


def test_any_console_renews_and_releases(workspace: Workspace) -> None:
    # The last request must reach the leader before it steps down, or the status is 503.
    cluster = lib.Cluster(workspace, console=PORT, election_time="3s").start()
    leader = cluster.leader()
    first = Lock(Api(cluster.nodes[leader % 3 + 1]))
    other = Lock(Api(cluster.nodes[leader]))
    grant = first.acquire(value="db1")
    check_equal(first.acquire(409)["error"], "LOCK_BY_OTHER")
    cluster.nodes[leader % 3 + 1].kill()
    check_equal(other.contenders()[0]["value"], {"text": "db1"})
    check_equal(other.do("renew", 200, grant), grant)
    other.write(200, grant)
    other.do("release", 204, grant)
    later = other.acquire()
    check(later["token"] > grant["token"], "tokens rise")
    other.write(412, grant)
    for wrong in grant, {**grant, "token": later["token"]}, {**later, "token": grant["token"]}:
        for action in "renew", "release":
            check_equal(other.do(action, 409, wrong)["error"], "FENCED")
    other.do("release", 204, later)
    other.do("release", 409, later)
    check_equal(other.api(200, "GET sessions")["items"], [])
    cluster.nodes[(leader + 1) % 3 + 1].kill()
    other.acquire(504)


def test_a_lease_ends(workspace: Workspace) -> None:
    lock = Lock(Api(workspace.node(console=PORT)))
    short = lock.acquire(lease_ms=100)
    lock.acquire(wait_ms=60000)
    lock.do("renew", 409, short)
    lock.write(412, short)
    lock.acquire(409, wait_ms=50)
    check_equal(len(lock.contenders()), 1)


def test_shared_holders_release_only_their_own_grant(workspace: Workspace) -> None:
    lock = Lock(Api(workspace.node(console=PORT)))
    one, two = lock.acquire(shared=True), lock.acquire(shared=True)
    lock.do("release", 204, one)
    lock.do("release", 409, one)
    lock.acquire(409)
    lock.do("release", 204, two)
    for status in 200, 200, 409:
        lock.acquire(status, permits=2)


def test_waiters_are_ordered_and_may_leave(workspace: Workspace) -> None:
    node = workspace.node(console=PORT)
    lock = Lock(Api(node))
    grant = lock.acquire()
    waiters = []
    for count in range(2, 36):
        waiters.append(lock.wait())
        lock.await_contenders(count)
    Lock(lock.api, "free").acquire(wait_ms=60000)
    for waiter in waiters[:31]:
        waiter.close()
    lock.await_contenders(4)
    for waiter in waiters[31:33]:
        lock.do("release", 204, grant)
        grant = granted(waiter)
    node.stop()  # One request still waits.


def test_native_and_http_holders_exclude_each_other(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2", console=PORT)
    node.ctl("mount", "app", "2")
    lock = Lock(Api(node))
    grant = lock.acquire()
    native = node.ctl_start("lock", "app.leader", "--wait", "1m", "--", "sleep", "600")
    lock.await_contenders(2)
    check_equal([each["holds"] for each in lock.contenders()], [True, False])
    lock.do("release", 204, grant)
    lock.acquire(409)
    lock.do("release", 409, lock.contenders()[0])
    waiter = lock.wait()
    lock.await_contenders(2)
    native.terminate()
    lock.do("release", 204, granted(waiter))
    until(lambda: not lock.api(200, "GET sessions?group=2")["items"], "no session is left")


def test_a_lock_follows_its_subtree_to_another_group(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2", console=PORT)
    lock = Lock(Api(node))
    grant = lock.acquire()
    waiter = lock.wait()
    lock.await_contenders(2)
    node.ctl("--timeout", "30s", "move-subtree", "app", "--to", "2")
    lock.acquire(409)
    check_equal(lock.do("renew", 200, grant), grant)
    lock.do("release", 204, grant)
    lock.do("release", 204, granted(waiter))


def test_invalid_requests_leave_nothing_behind(workspace: Workspace) -> None:
    lock = Lock(Api(workspace.node(console=PORT)))
    for bad in (
        {"lease_ms": 0},
        {"lease_ms": None},
        {"wait_ms": 60001},
        {"shared": 1},
        {"shared": True, "permits": 2},
        {"value": 1},
        {"token": 1},
    ):
        lock.acquire(400, **bad)
    for body in {"do": "acquire"}, {"do": "release", "token": 1}, {"do": "steal"}, []:
        lock.api(400, "POST locks/a", body)
    lock.acquire(413, wait_ms=1, value="v" * 20000)
    Lock(lock.api, "").acquire(400)
    lock.api(201, "PUT keys/app/leader", 1)
    check_equal(lock.acquire(409)["error"], "NOT_LOCK_NODE")
    check_equal(lock.api(200, "GET sessions")["items"], [])


def test_a_lock_needs_only_its_permission(workspace: Workspace) -> None:
    guarded = Guarded(workspace, groups="1,2", console=PORT)
    node = guarded.cluster.nodes[1]
    guarded.admin("mount", "app", "2")
    owner = Lock(Api(node, guarded.add("owner", "admin .")))
    blind = Lock(Api(node, guarded.add("blind", "lock app")))
    Lock(Api(node, guarded.add("reader", "read app"))).acquire(403)
    grant = owner.acquire()
    blind.do("release", 409, grant)
    waiter = blind.wait()
    owner.await_contenders(2)
    owner.do("release", 204, grant)
    blind.do("release", 204, granted(waiter))
    first, second = (Lock(Api(node, guarded.add(name, "lock app"))) for name in ("one", "two"))
    grant = first.acquire()
    second.acquire(409)
    first.do("release", 204, grant)
    for group in 1, 2:
        check_equal(owner.api(200, f"GET sessions?group={group}")["items"], [], f"group {group}")


def test_a_console_finds_the_group_of_a_lock(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2", console=PORT)
    node.ctl("mount", "app", "2")
    grant = Lock(Api(node)).acquire()
    node.stop()
    start = len(node.log())
    node.start()
    lock = Lock(Api(node))
    lock.api.http.address = node.wait_log(r"console at http://(\S+)/", start).group(1)
    check_equal(lock.do("renew", 200, grant), grant)
    check_equal(lock.api(200, "GET sessions?group=1")["items"], [])


if __name__ == "__main__":
    lib.main(globals())
