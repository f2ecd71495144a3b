"""One turn of transactions from Python, for scripts/bench-report.

Each task increments two counters of its own, in top.own and in DIRECTORY, and checks both results.

usage: report_transactions.py DIRECTORY ENDPOINTS TASKS SECONDS"""

import asyncio
import json
import os
import sys
import time

sys.path.insert(0, os.environ["BENCH_CLIENT"])

import dongting.aio  # noqa: E402
from dongting import do  # noqa: E402

DIRECTORY, ADDRESS, TASKS, SECONDS = sys.argv[1], sys.argv[2], int(sys.argv[3]), float(sys.argv[4])
counts = [0] * TASKS


async def work(store, task, end):
    paths = f"top.own.a{os.getpid()}-{task}", f"{DIRECTORY}.b{os.getpid()}-{task}"
    while time.monotonic() < end:
        done = await store.transaction([], [do.increment(path) for path in paths])
        counts[task] += 1
        if done.results != [counts[task]] * 2:
            sys.exit(f"{paths} should be {counts[task]}, but are {done.results}")


async def main():
    async with dongting.aio.connect(ADDRESS, key=os.environ["BENCH_KEY"] or None) as store:
        for seconds in SECONDS / 2, SECONDS:  # The first phase is a warm-up.
            before, start, processor = sum(counts), time.monotonic(), time.process_time()
            await asyncio.gather(*(work(store, task, start + seconds) for task in range(TASKS)))
        calls = sum(counts) - before
        rate, cost = calls / (time.monotonic() - start), (time.process_time() - processor) / calls
    print(json.dumps({"calls": sum(counts), "per_second": rate, "client_us": cost * 1e6}))


asyncio.run(main())
