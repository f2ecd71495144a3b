"""Mirrors `app` and prints every callback, for test_mirrors.py. usage: sync|asyncio ENDPOINTS [KEY]"""

import asyncio
import json
import sys
import threading
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "dtkv/client/python"))

import dongting.aio  # noqa: E402

shell, endpoints, key = [*sys.argv[1:], None][:3]
opened = threading.Event()


def on_change(value):
    print(json.dumps(["value", value]), flush=True)
    if isinstance(value, dict) and "fail" in value:
        raise RuntimeError("a mistake in the callback")


def on_stale(stale):
    opened.wait()
    print(json.dumps(["stale", stale and str(mirror.error)]), flush=True)


async def main():
    global mirror
    async with dongting.aio.connect(endpoints, key=key, timeout=60, connect_timeout=60) as store:
        mirror = await store.mirror(
            "app", lambda value: asyncio.to_thread(on_change, value), on_stale=on_stale
        )
        opened.set()
        await asyncio.to_thread(sys.stdin.read)


if shell == "asyncio":
    asyncio.run(main())
else:
    with dongting.connect(endpoints, key=key, timeout=60, connect_timeout=60) as store:
        mirror = store.mirror("app", on_change, on_stale=on_stale)
        opened.set()
        sys.stdin.read()
