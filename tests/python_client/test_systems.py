#!/usr/bin/python3
"""Both shells of the Python client on imitations of Windows and macOS."""

import os
import re
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "e2e"))

import lib  # noqa: E402

PROGRAM = """
import asyncio, signal, sys, threading, dongting.aio

async def main(endpoint, key, top):
    async with dongting.aio.connect(endpoint, key=key) as store:
        await store.put(top + ".m.a", "1")
        async with store.lock(top + ".lock") as lock:
            assert lock.held
        async with store.mirror(top + ".m") as mirror:
            await store.put(top + ".m.b", "2")
            await mirror.wait_for(lambda value: "b" in value)
        await store.topic_add(top + ".t")
        await store.publish(top + ".t", "job")
        async for job in store.work(top + ".t", "loop", drain=True):
            await job.ack()
        await store.work(top + ".t", "run").run(lambda job: signal.raise_signal(signal.SIGINT))

asyncio.run(main(*sys.argv[1:]))
for thread in set(threading.enumerate()) - {threading.current_thread()}:
    thread.join()
"""


def test_keys_locks_mirrors_and_workers(workspace):
    cluster, key, program = (Path(workspace.path, name) for name in ("cluster", "key", "main.py"))
    dtctl = workspace.program("dtctl")
    lib.run([dtctl, "key", "new-cluster", str(cluster)])
    lib.run([dtctl, "key", "new", str(key), "--cluster", str(cluster)])
    node = workspace.node(cluster_key=cluster, insecure="yes")
    env = {**os.environ, "PYTHONPATH": str(HERE.parents[1] / "dtkv/client/python")}
    shells = {"aio": PROGRAM, "sync": re.sub(r"async |await |\.aio|asyncio\.run", "", PROGRAM)}
    for system, mode in ("darwin", 0o600), ("win32", 0o666):
        key.chmod(mode)
        for shell, text in shells.items():
            program.write_text(text)
            python = [sys.executable, "-B", "-Wdefault", str(HERE / "imitation.py"), system]
            ran = lib.run([*python, str(program), node.endpoint, str(key), system + shell], env=env)
            lib.check_equal(ran.err, "", f"{shell} on {system}")


if __name__ == "__main__":
    lib.main(globals())
