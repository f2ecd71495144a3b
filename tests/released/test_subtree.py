"""The released dtctl and Python package keep their locks and owned keys when today's node moves a subtree."""

import os
import subprocess
import sys
import threading

import release
from lib import WAIT_S, check, check_equal, until

sys.path.insert(0, os.path.join(release.SOURCE, "dtkv/client/python"))


def start(workspace):
    node = workspace.node(groups="1,2")
    node.ctl("mkdir", "m")
    return node


def start_released(node, *arguments):
    process = subprocess.Popen(
        [os.path.join(release.BUILD, "dtkv/cli/dtctl"), "--endpoint", node.endpoint, *arguments],
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
    )
    node.workspace.processes.append(process)
    return process


def wait_until_listed(node, value):
    until(lambda: value in node.ctl("lock", "--list", "m.l", code=None).text, f"{value} contends")


def test_the_released_dtctl_keeps_its_lock_and_its_place(workspace):
    node = start(workspace)
    contenders = []
    for name in ("first", "second", "third"):
        contenders.append(start_released(node, "lock", "m.l", "--value", name, "--lease", "60s"))
        wait_until_listed(node, name)
    watch = start_released(node, "watch", "m.k", "--initial")
    while b"state-end" not in (line := watch.stdout.readline()):
        check(line, "the watch begins")
    token = contenders[0].stdout.readline().split()[-1].decode()
    for target in ("2", "parent"):
        node.ctl("move-subtree", "m", "--to", target)
        node.ctl("put", "m.guarded", "1", "--guard", f"m.l={token}")
        holder = contenders.pop(0)
        check_equal(holder.poll(), None, "the holder's exit code")
        holder.terminate()
        before, token = token, contenders[0].stdout.readline().split()[-1].decode()
        check(int(token) > int(before), f"token {token} follows {before}")
    node.ctl("put", "m.k", "followed")
    check(b"followed" in watch.stdout.readline(), "the watch has followed the subtree")


def test_the_released_python_package_keeps_its_lock_its_place_and_its_key(workspace):
    import dongting  # The release is built only now.

    node = start(workspace)
    with dongting.connect(node.endpoint, timeout=60) as store, dongting.connect(
        node.endpoint, timeout=60
    ) as other:
        store.put("m.mine", "1", owned=True)
        held, wanted = store.lock("m.l", "first", lease=20), other.lock("m.l", "second", lease=20)
        held.acquire()
        waiter = threading.Thread(target=wanted.acquire, daemon=True)
        waiter.start()
        wait_until_listed(node, "second")
        with other.watch("m.k") as watch:
            node.ctl("move-subtree", "m", "--to", "2")
            node.ctl("put", "m.k", "1")
            change = watch.next(WAIT_S)
            check_equal(change and change.kind, "put")
        store.put("m.mine", "2", owned=True)
        node.ctl("put", "m.guarded", "1", "--guard", f"m.l={held.token}")
        check(held.held and not wanted.held, "the lock has not passed on")
        held.release()
        waiter.join(WAIT_S)
        check(wanted.held, "the waiter has the lock")
        store.close()
        until(lambda: other.get("m.mine") is None, "the key goes with its owner")


if __name__ == "__main__":
    release.main(globals())
