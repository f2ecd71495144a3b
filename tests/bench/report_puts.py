"""One turn of puts or jobs from Python, for scripts/bench-report. A wrong reply ends the program.

usage: report_puts.py threads|tasks|bare|jobs ENDPOINTS|REDIS_PORT COUNT SECONDS

bare: puts through pyzmq alone, without a session, at one unencrypted node. COUNT must be 1.
jobs: a loop that takes a job, acknowledges it, and waits for each reply. COUNT must be 1.

BENCH_CLIENT may name the folder that holds another version of the package."""

import asyncio
import itertools
import json
import math
import os
import sys
import time
from concurrent.futures import ThreadPoolExecutor

CLIENT = os.path.join(os.path.dirname(__file__), "../../dtkv/client/python")
sys.path.insert(0, os.environ.get("BENCH_CLIENT") or CLIENT)

import dongting.aio  # noqa: E402
import msgpack  # noqa: E402
import redis.asyncio  # noqa: E402
import zmq  # noqa: E402

WAY, ADDRESS, COUNT, SECONDS = sys.argv[1], sys.argv[2], int(sys.argv[3]), float(sys.argv[4])
KEY = os.environ.get("BENCH_KEY") or None
PATHS = [f"script.k{number}" for number in range(COUNT)]
VALUE = b"v" * 256
JOBS = math.ceil(1000 * SECONDS)  # In each phase, which ends when they are done.
counts = []  # Each caller appends the number of its puts or jobs.


def phases():
    """Yields the deadlines of the warm-up and of the measurement, and then prints the result."""
    yield time.monotonic() + SECONDS / 2
    before, start, processor = sum(counts), time.monotonic(), time.process_time()
    yield start + SECONDS
    calls = sum(counts) - before
    rate, cost = calls / (time.monotonic() - start), (time.process_time() - processor) / calls
    print(json.dumps({"calls": sum(counts), "per_second": rate, "client_us": cost * 1e6}))


def by_threads(put):
    def work(path, end):
        done = 0
        while not done or time.monotonic() < end:
            put(path, VALUE)
            done += 1
        counts.append(done)

    with ThreadPoolExecutor(COUNT) as pool:
        for end in phases():
            list(pool.map(work, PATHS, [end] * COUNT))


async def by_tasks(client, method):
    async def work(path, end):
        done = 0
        while not done or time.monotonic() < end:
            await put(path, VALUE)
            done += 1
        counts.append(done)

    async with client as store:
        put = getattr(store, method)
        for end in phases():
            await asyncio.gather(*(work(path, end) for path in PATHS))


def bare_put(socket):
    numbers, pack = itertools.count(1), msgpack.Packer().pack

    def put(path, value):
        number = next(numbers)
        socket.send(pack([number, dongting.do.PUT, 0, 10000, [path.encode(), value, flags]]))
        reply = msgpack.unpackb(socket.recv(), strict_map_key=False)
        assert reply[0] == number and reply[1] in model.good, reply

    model = dongting.do.put("key", VALUE)
    flags = model.body[2]
    socket.rcvtimeo, socket.linger = 10000, 0
    socket.connect(dongting.endpoints.to_address(ADDRESS))
    return put


def our_jobs(store):
    store.topic_add("script_jobs")
    store.queue_add("script_jobs", "workers")
    with store.publisher("script_jobs") as publisher:
        for _ in range(2 * JOBS):
            publisher.publish(VALUE)
    offsets = iter(range(publisher.last_offset + 1 - 2 * JOBS, publisher.last_offset + 1))
    for job in store.work("script_jobs", "workers", drain=True):
        with job:
            assert (job.offset, job.value) == (next(offsets), VALUE), job
        yield
    store.topic_remove("script_jobs")


def redis_jobs(client):
    client.xgroup_create("script_jobs", "workers", mkstream=True)
    pipeline = client.pipeline(transaction=False)
    for _ in range(2 * JOBS):
        pipeline.xadd("script_jobs", {"m": VALUE})
    for name in pipeline.execute():
        ((_, jobs),) = client.xreadgroup("workers", "one", {"script_jobs": ">"}, 1, 1000)
        assert jobs == [(name, {b"m": VALUE})], jobs
        assert client.xack("script_jobs", "workers", name) == 1
        yield
    client.delete("script_jobs")


def by_loop(jobs):
    for _ in phases():
        for _ in range(JOBS):
            next(jobs)
        counts.append(JOBS)
    assert not list(jobs), "a job has come twice"


if WAY in ("bare", "jobs") and COUNT != 1:
    sys.exit(__doc__)
elif WAY == "bare":
    with zmq.Context() as context, context.socket(zmq.DEALER) as dealer:
        by_threads(bare_put(dealer))
elif WAY == "jobs" and ADDRESS.isdigit():
    by_loop(redis_jobs(redis.Redis(host="127.0.0.1", port=int(ADDRESS))))
elif WAY == "jobs":
    with dongting.connect(ADDRESS, key=KEY) as opened:
        by_loop(our_jobs(opened))
elif WAY == "tasks" and ADDRESS.isdigit():
    asyncio.run(by_tasks(redis.asyncio.Redis(host="127.0.0.1", port=int(ADDRESS)), "set"))
elif WAY == "tasks":
    asyncio.run(by_tasks(dongting.aio.connect(ADDRESS, key=KEY), "put"))
elif ADDRESS.isdigit():
    by_threads(redis.Redis(host="127.0.0.1", port=int(ADDRESS)).set)
else:
    with dongting.connect(ADDRESS, key=KEY) as opened:
        by_threads(opened.put)
