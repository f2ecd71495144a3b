"""Clients follow a subtree that moves while their connections are broken, or while they list it.

tests/clients/cases/subtrees.json has the case for locks and owned keys, on three nodes with access rules.
"""

import contextlib
import json
import os
import re
import sys
from concurrent.futures import ThreadPoolExecutor
from unittest import mock
from urllib.parse import quote

import lib
from lib import check, check_equal, until
from helpers.console import Events, Http, told

PYTHON = os.path.join(lib.ROOT, "dtkv/client/python")
JS = os.path.join(lib.ROOT, "dtkv/client/js")
sys.path[:0] = [PYTHON, os.path.join(lib.ROOT, "tests/clients")]

import dongting  # noqa: E402  after the path
from arena import CLIENTS, ClientProxy  # noqa: E402
from runner_client import LONG_MS, Client  # noqa: E402

LISTED = ["app.m", *(f"app.m.{name}" for name in "abcde"), "app.z"]

# Lists app and has the subtree moved after the second item, once for each group in the arguments. Meanwhile it holds a
# lock there, which a second lock of the same client must not get.
JS_LISTING = """
import { execFileSync } from 'node:child_process';
const [index, dtctl, endpoint, ...groups] = process.argv.slice(1);
const store = await (await import(index)).connect(endpoint, { timeout: 60000 });
for (const group of groups) {
  const lock = await store.lock('app.m.l', { ttl: 300000 });
  const above = store.watch('app', { moves: true });
  await above.ready();
  const list = async (interrupt) => {
    const paths = [];
    for await (const { path } of store.list('app', { recursive: true })) {
      if (!path.startsWith('app.m.l') && paths.push(path) === 2) interrupt?.();
    }
    return paths;
  };
  const move = () => execFileSync(dtctl, ['--endpoint', endpoint, 'move-subtree', 'app.m', '--to', group]);
  console.log(JSON.stringify([await list(move).catch((error) => error.code), await list()]));
  for await (const { type, path } of above) {
    if (type === 'missed') throw new Error('the watch has missed changes');
    if (path === 'app.m') break;
  }
  if (await store.tryLock('app.m.l')) throw new Error('the lock has two holders');
  await lock.release();
  await (await store.tryLock('app.m.l')).release();
}
await store.close();
"""


def start(workspace, name="node", **settings):
    node = workspace.node(
        name, groups="1,2,3", service=f"tcp://127.0.0.1:{lib.free_ports(1)[0]}", **settings
    )
    node.ctl("mkdir", "-p", "app.m")
    return node


def move(node, group):
    node.ctl("move-subtree", "app.m", "--to", str(group))


def follow_with_broken_connections(workspace, command):
    """The subtree moves while nothing that the node sends reaches the client: out, back, and twice."""
    node = start(workspace, "followed")
    proxy = ClientProxy()
    port = proxy.listen(1, int(node.endpoint.rpartition(":")[2]))
    client = Client(workspace, command, f"tcp://127.0.0.1:{port}")
    client.do("watch", path="app.m", name="w")
    count = 0
    for groups in ([2], [1], [2, 3]):
        client.do("increment", path="app.m.n", by="1")
        check_equal(client.changes(1), [["put", "app.m.n", str(count + 1)]])
        proxy.set(CLIENTS, 1, "deaf")
        unanswered = client.start("increment", path="app.m.n", by="1")
        count += 2
        until(lambda n=count: node.ctl("get", "app.m.n").text.strip() == str(n), "it is applied")
        expected = [["put", "app.m.n", str(count)]]
        for group in groups:
            move(node, group)
            node.ctl("put", "app.m.in", str(group))
            expected.append(["put", "app.m.in", str(group)])
        proxy.set(CLIENTS, 1, "cut")
        proxy.heal()
        check_equal(unanswered()["number"], str(count))
        check_equal(client.changes(len(expected)), expected)
    client.close()
    proxy.close()


def hold_a_lock_while_sessions_end(workspace, command):
    """Until it is renewed, a lock that has moved belongs to the session in the source."""
    node = start(workspace, "locked")
    client = Client(workspace, command, node.endpoint)
    token = client.do("lock", path="app.m.l", wait_ms=0, lease_ms=LONG_MS)["token"]
    move(node, 2)

    def end_session(group, path):
        client.do("put_temp", path=path, value="")
        node.ctl("--group", group, "session", "close", client.do("get", path=path)["session"])
        client.do("put", path=path, value="")  # The client notices the loss.

    end_session("2", "app.m.k")
    check(client.do("held", path="app.m.l")["held"], "the lock is held")
    client.do("put", path="app.m.k", value="", guard=["app.m.l", token])
    end_session("1", "app.k")
    until(lambda: not client.do("held", path="app.m.l")["held"], "the lock is lost")
    node.ctl("lock", "app.m.l", "--wait", "60s", "--", "true")
    client.close()


def fill_pages(workspace):
    """A node on which the keys in app.m take three pages of a listing."""
    node = start(workspace, "listed")
    for path in LISTED[1:]:
        node.ctl("put", path, "-", stdin=b"x" * 400000)
    return node


def test_c_follows_a_subtree(workspace):
    command = [workspace.program("tests/clients/runner")]
    follow_with_broken_connections(workspace, command)
    hold_a_lock_while_sessions_end(workspace, command)


def test_python_follows_a_subtree(workspace):
    command = [sys.executable, "-B", os.path.join(lib.ROOT, "tests/python_client/runner.py")]
    follow_with_broken_connections(workspace, [*command, "asyncio"])
    hold_a_lock_while_sessions_end(workspace, [*command, "sync"])


def test_python_locks_of_one_client_exclude_each_other_after_a_move(workspace):
    node = start(workspace)
    with dongting.connect(node.endpoint, timeout=60) as store:
        first, second = (store.lock("app.m.l", lease=LONG_MS / 1000) for _ in range(2))
        first.acquire()
        move(node, 2)
        check(not second.acquire(0), "the second lock object does not take the grant over")
        first.release()
        check(second.acquire(60), "it gets the lock afterwards")


def test_python_gets_a_grant_whose_reply_was_lost_before_the_move(workspace):
    node = start(workspace)
    proxy = ClientProxy()
    port = proxy.listen(1, int(node.endpoint.rpartition(":")[2]))
    with dongting.connect(f"tcp://127.0.0.1:{port}", timeout=60, session_ttl=300) as store:
        store.put("app.m.k", "opens the session")
        lock = store.lock("app.m.l", lease=LONG_MS / 1000)
        proxy.set(CLIENTS, 1, "deaf")
        # The request is given up, so its next attempt is a new write, which goes to the target.
        with mock.patch("dongting.lock.ASK_S", 0.5), ThreadPoolExecutor() as pool:
            with mock.patch("dongting.lock.log") as log:
                acquired = pool.submit(lock.acquire, 60)
                until(lambda: node.ctl("ls", "app.m.l", code=None).lines, "the lock is granted")
                proxy.set(CLIENTS, 1, "cut")
                until(lambda: log.warning.called, "the request has timed out")
            move(node, 2)
            proxy.heal()
            check(acquired.result(), "the client gets its grant")
        check_equal(len(node.ctl("ls", "app.m.l").lines), 1, "contenders")
    proxy.close()


def test_python_lists_a_subtree_that_moves(workspace):
    node = fill_pages(workspace)
    with dongting.connect(node.endpoint, timeout=60) as store:
        for group in (2, 1):
            paths = []
            with contextlib.suppress(dongting.Compacted):
                for item in store.list("app", recursive=True):
                    paths.append(item.path)
                    if len(paths) == 2:
                        move(node, group)
                raise lib.Failure("the listing has gone on in another state")
            check_equal(paths, LISTED[: len(paths)])
            check_equal([item.path for item in store.list("app", recursive=True)], LISTED)
    # Group 2 keeps a mount point that leads nowhere.
    with dongting.connect(node.endpoint, timeout=60, group=2) as store:
        for values in (True, False):
            paths = [item.path for item in store.list("app", recursive=True, values=values)]
            check_equal(paths, ["app.m"])


def test_javascript_follows_a_subtree(workspace):
    node = fill_pages(workspace)
    arguments = [
        os.path.join(JS, "src/index.js"),
        workspace.program("dtctl"),
        node.endpoint,
        "2",
        "1",
    ]
    ran = lib.run(["node", "--input-type=module", "-e", JS_LISTING, *arguments])
    check_equal([json.loads(line) for line in ran.lines], [["COMPACTED", LISTED]] * 2)
    follow_with_broken_connections(workspace, ["node", os.path.join(JS, "test/runner.js")])


def test_watches_above_a_subtree_do_not_notice_its_moves(workspace):
    node = start(workspace, console="tcp://127.0.0.1:*")
    since = str(node.ctl("put", "app.k", "0", "-o", "json").record()["index"])
    watch = node.ctl_start("watch", "app", "--from", since, "-n", "3")
    events = Events(Http(node), "/v1/watch/app/")
    events.until("ready")
    with dongting.connect(node.endpoint, timeout=60) as store:
        with store.watch("app", moves=True) as one_group:
            node.ctl("put", "app.m.k", "1")
            move(node, 2)
            node.ctl("put", "app.m.k", "2")
            node.ctl("put", "app.k", "3")
            changes = [one_group.next(lib.WAIT_S) for _ in range(3)]
            check_equal(
                [(change.path, change.value) for change in changes],
                [("app.m.k", b"1"), ("app.m", b"2"), ("app.k", b"3")],
            )
    check_equal(watch.wait(lib.WAIT_S), 0, "the exit code of dtctl watch")
    printed = sorted(" ".join(line.decode().split()[2:]) for line in watch.stdout)
    check_equal((printed, watch.stderr.read()), (["app.k 3", "app.m.k 1", "app.m.k 2"], b""))
    heard = sorted(told(events.next()[1]) for _ in range(3))
    check_equal(heard, [["app/k=3"], ["app/m/k=1"], ["app/m/k=2"]])

    move(node, 3)
    node.ctl("put", "app.m.k", "4")
    move(node, 1)
    node.ctl("move-subtree", "app", "--to", "2")
    node.ctl("rm", "app.m.k")
    again = Events(Http(node), f"/v1/watch/app/?after={quote(events.id)}")
    check_equal(told(again.until("change")), ["app/m/k=4"])
    check(again.until("change")["changes"][0]["removed"], "the removal follows")
    check(re.fullmatch(r"2\.\d+@\w+", again.id), f"the id {again.id} has one group again")


def test_dtctl_and_the_console_follow_a_subtree(workspace):
    node = start(workspace, console="tcp://127.0.0.1:*")
    events = Events(Http(node), "/v1/watch/app/m/k")
    since = events.until("ready")["index"]
    watch = node.ctl_start("watch", "app.m.k", "--from", str(since), "-n", "4")
    candidates = []
    for name in ("first", "second"):
        candidates.append(
            node.ctl_start("elect", "app.m.leader", "--value", name, "--lease", "60s")
        )
        until(
            lambda n=name: n in node.ctl("lock", "--list", "app.m.leader", code=None).text,
            f"{name} stands",
        )
    for number, group in enumerate((1, 2, 3, 1)):
        move(node, group)
        node.ctl("put", "app.m.k", str(number))
        while (event := events.next())[0] != "change":
            check(event[0] in ("ready", "away"), str(event))
        check_equal(told(event[1]), [f"app/m/k={number}"])
        check_equal(events.id.split(".")[0], str(group), "the group in the event's id")
        check_equal(watch.stdout.readline().decode().split()[1:], ["put", "app.m.k", str(number)])
    check_equal(watch.wait(lib.WAIT_S), 0, "the exit code of dtctl watch")
    move(node, 2)
    check_equal([candidate.poll() for candidate in candidates], [None, None], "exit codes")
    candidates[0].terminate()
    check(candidates[1].stdout.readline(), "the second candidate leads")
    check("first" not in node.ctl("lock", "--list", "app.m.leader").text, "the first has resigned")


if __name__ == "__main__":
    lib.main(globals())
