"""However a worker of the libraries is written and shut down, its jobs keep their attempts."""

import os
import signal
import subprocess
from concurrent.futures import ThreadPoolExecutor

import lib
from lib import Workspace, check_equal
from helpers.workers import Bench

TERM, INT, USR2 = signal.SIGTERM, signal.SIGINT, signal.SIGUSR2

PYTHON, NODE = ["/usr/bin/python3", "-Bc"], ["node", "--input-type=module", "-e"]
CONTAINER = ["unshare", "-rpf", "--kill-child"]

# Jobs that never return to Python. The line is printed from C, so no handler can run after it.
BLOCKING = """
import ctypes, functools, multiprocessing, operator, os, re
def native(job, library=ctypes.CDLL):
    libc, mutex = library(None), ctypes.create_string_buffer(64)
    lock = functools.partial(libc.pthread_mutex_lock, mutex)
    list(map(operator.call, [lock, functools.partial(libc.write, 1, os.linesep.encode(), 1), lock]))
def greedy(job):
    native(job, ctypes.PyDLL)
def regex(job):
    print(flush=True)
    re.match("(a+)+b", "a" * 99)
def wakeup(job):
    assert signal.set_wakeup_fd(os.pipe2(os.O_NONBLOCK)[1]) == -1
    native(job)
def outlast():
    time.sleep(dongting.watchdog.REMIND_S + dongting.watchdog.EXIT_S + 1)
def forks(job):
    child = multiprocessing.get_context("fork").Process(target=signal.pause)
    child.start(), child.terminate(), child.join()
    handles(job)
def handles(job):
    signal.signal(signal.SIGTERM, lambda *_: (outlast(), job.release(), sys.exit(7)))
    print(flush=True)
    while True:
        time.sleep(0.02)
"""

# Each program prints a line when its job has begun. SIGUSR2 stands for a shutdown that no signal announces.
THREADS = """
import dongting, signal, sys, threading, time
signal.signal(signal.SIGINT, signal.default_int_handler)
def handle(job):
    print(flush=True)
    while True:
        time.sleep(0.02)
def loop():
    for job in worker:
        handle(job)
def block():
    for job in worker:
        with job:
            handle(job)
def batches():
    for jobs in worker.batches():
        handle(jobs)
def single():
    with worker, worker.next() as job:
        handle(job)
def run():
    worker.run(handle, grace=0)
def exits(number):
    signal.signal(number, lambda *_: sys.exit(7))
def aside(style):
    threading.Thread(target=style, daemon=True).start()
    while True:
        time.sleep(0.02)
with dongting.connect(sys.argv[1]) as store:
    worker = store.work(sys.argv[2], "q", batch=2)
    {}
"""

ASYNCIO = """
import asyncio, dongting.aio, signal, sys, time
signal.signal(signal.SIGINT, signal.default_int_handler)
async def handle(job):
    print(flush=True)
    while True:
        await asyncio.sleep(0.02)
async def loop(worker):
    async for job in worker:
        await handle(job)
async def block(worker):
    async for job in worker:
        async with job:
            await handle(job)
async def stuck(worker, store=None):
    async for job in worker:
        if store:
            rival = asyncio.create_task(store.work(sys.argv[2], "q").next())
            while not (await store.queue_get(sys.argv[2], "q")).waiting:
                await asyncio.sleep(0.02)
        print(flush=True)
        while True:
            time.sleep(0.02)
async def run(worker):
    await worker.run(handle, grace=0)
async def cancelled(work):
    task = asyncio.create_task(work)
    asyncio.get_running_loop().add_signal_handler(signal.SIGUSR2, task.cancel)
    await asyncio.wait([task])
async def main():
    async with dongting.aio.connect(sys.argv[1]) as store:
        worker = store.work(sys.argv[2], "q", batch=2)
        await {}
asyncio.run(main())
"""

JAVASCRIPT = """
import { execSync } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from './dtkv/client/js/src/index.js';
const store = await connect(process.argv[1]);
const controller = new AbortController();
const { signal } = controller;
const worker = store.work(process.argv[2], 'q', { batch: 2, signal });
const handle = () => (console.log(), sleep(1e6, null, { signal }));
const loop = async () => { for await (const job of worker) await handle(job); };
const batches = async () => { for await (const jobs of worker.batches()) await handle(jobs); };
const child = async (jobs) => { for await (const _ of jobs) execSync('kill $PPID $$'); };
const run = (options) => worker.run(handle, options);
const deaf = (options) => worker.run(() => (console.log(), sleep(1e6)), options);
const heed = (job) => (console.log(), sleep(1e6, null, { signal: job.signal }));
const exit = () => process.exit(7);
const closes = (name, what) => process.on(name, () => what.close().then(exit));
const aborts = (name) => process.on(name, () => controller.abort());
try {
  {};
} catch (error) {
  if (error.name !== 'AbortError') throw error;
}
await store.close();
process.exit();
"""


def try_out(
    workspace: Workspace, command: list[str], program: str, styles: list, releases: bool = True
) -> None:
    """A style is the program's last statement, the signal that it gets, and its exit code."""
    node = workspace.node(f"node{len(workspace.nodes)}")
    environment = {**os.environ, "PYTHONPATH": f"{lib.ROOT}/dtkv/client/python"}

    def is_wrong(place: int) -> tuple | None:
        statement, number, code = styles[place]
        bench = Bench(node, f"topic{place}")
        bench.publish("started", "unstarted")
        arguments = [*command, program.replace("{}", statement), node.endpoint, bench.kind]
        pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
        with subprocess.Popen(arguments, cwd=lib.ROOT, env=environment, **pipes) as worker:
            try:
                worker.stdout.readline()
                if command[0] == CONTAINER[0]:
                    os.kill(int(lib.run(["pgrep", "-P", str(worker.pid)]).out), number)
                else:
                    worker.send_signal(number)
                said = worker.communicate(timeout=lib.WAIT_S)[1]
            finally:
                worker.kill()
        found = worker.returncode, bench.jobs("jobs", "state", "attempts")
        jobs = [["ready", 0]] * 2 if releases else found[1]
        return None if found == (code, jobs) else (styles[place], found, said[-200:])

    with ThreadPoolExecutor(2) as pool:
        check_equal([*filter(None, pool.map(is_wrong, range(len(styles))))], [], "wrong styles")


def test_no_shutdown_of_a_python_thread_costs_an_attempt(workspace: Workspace) -> None:
    styles = [("run()", INT, 0), ("exits(signal.SIGTERM); run()", TERM, 7)]
    for style in "loop()", "block()", "batches()", "single()":
        styles += [(style, TERM, -TERM), (style, INT, -INT)]
        styles += [(f"exits(signal.SIGTERM); {style}", TERM, 7)]
    for style in "block", "run":
        styles += [(f"exits(signal.SIGUSR2); aside({style})", USR2, 7)]
    try_out(workspace, PYTHON, THREADS, styles)


def test_a_python_worker_that_cannot_hear_of_a_shutdown_warns(workspace: Workspace) -> None:
    node = workspace.node()
    environment = {**os.environ, "PYTHONPATH": f"{lib.ROOT}/dtkv/client/python"}
    styles = [("aside(loop)", 1), ("aside(run)", 1), ("exits(signal.SIGTERM); aside(loop)", 0)]
    for place, (statement, warnings) in enumerate(styles):
        bench = Bench(node, f"topic{place}")
        bench.publish("job")
        command = [
            "/usr/bin/python3",
            "-Bc",
            THREADS.replace("{}", statement),
            node.endpoint,
            bench.kind,
        ]
        pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
        with subprocess.Popen(command, env=environment, **pipes) as worker:
            worker.stdout.readline()
            worker.kill()
            check_equal(worker.stderr.read().count(b"SIGTERM has no handler"), warnings, statement)


def test_no_shutdown_of_an_asyncio_task_costs_an_attempt(workspace: Workspace) -> None:
    styles = [("run(worker)", INT, 0), ("cancelled(run(worker))", USR2, 0)]
    styles += [("stuck(worker)", TERM, -TERM), ("stuck(worker, store)", TERM, -TERM)]
    for style in "loop(worker)", "block(worker)":
        styles += [(style, TERM, -TERM), (style, INT, -INT), (f"cancelled({style})", USR2, 0)]
    try_out(workspace, PYTHON, ASYNCIO, styles)


def test_no_shutdown_of_a_javascript_worker_costs_an_attempt(workspace: Workspace) -> None:
    styles = [
        ("await loop()", TERM, -TERM),
        ("await batches()", INT, -INT),
        ("await child(worker).catch(() => sleep(1e6))", TERM, -TERM),
        ("await child(worker.batches()).catch(() => sleep(1e6))", TERM, -TERM),
        ("closes('SIGTERM', store); await loop()", TERM, 7),
        ("closes('SIGTERM', worker); await loop()", TERM, 7),
        ("aborts('SIGUSR2'); await loop()", USR2, 0),
        ("closes('SIGUSR2', store); await run()", USR2, 7),
        ("closes('SIGUSR2', worker); await run()", USR2, 7),
        ("aborts('SIGUSR2'); await run()", USR2, 0),
        ("aborts('SIGTERM'); await run().catch(exit)", TERM, 7),
        ("aborts('SIGTERM'); await deaf({ grace: 1 }).catch(exit)", TERM, 7),
        ("aborts('SIGUSR2'); await deaf({ grace: 1, concurrency: 2 }).catch(exit)", USR2, 7),
        ("process.on('SIGTERM', () => worker.stop()); await run({ grace: 1 })", TERM, 0),
    ]
    try_out(workspace, NODE, JAVASCRIPT, styles)


def test_a_signal_ends_a_python_loop_whose_job_blocks(workspace: Workspace) -> None:
    styles = [(f"handle = {job}; block()", TERM, -TERM) for job in ("native", "regex", "wakeup")]
    styles += [("signal.signal(signal.SIGINT, signal.SIG_DFL); handle = native; loop()", INT, -INT)]
    try_out(workspace, PYTHON, BLOCKING + THREADS, styles)


def test_a_signal_ends_an_asyncio_loop_whose_job_blocks(workspace: Workspace) -> None:
    styles = [(style, TERM, -TERM) for style in ("loop(worker)", "cancelled(block(worker))")]
    try_out(workspace, PYTHON, BLOCKING + ASYNCIO.replace("await handle(", "native("), styles)


def test_a_signal_ends_a_python_loop_whose_job_keeps_the_gil(workspace: Workspace) -> None:
    styles = [("handle = greedy; block()", TERM, 143)]
    try_out(workspace, PYTHON, BLOCKING + THREADS, styles, releases=False)


def test_a_signal_for_a_child_or_a_later_handler_does_not_end_a_loop(workspace: Workspace) -> None:
    try_out(workspace, PYTHON, BLOCKING + THREADS, [("handle = forks; block()", TERM, 7)])


def test_a_signal_ends_blocked_javascript_that_does_not_listen(workspace: Workspace) -> None:
    program = JAVASCRIPT.replace("batch: 2", "handleSignals: false")
    job = "{ console.log(); for (;;); }"
    ways = f"for await (const _ of worker) {job}", f"await worker.run(() => {job})"
    try_out(workspace, NODE, program, [(way, TERM, -TERM) for way in ways], releases=False)


def test_process_1_ends_once_it_has_released_its_jobs(workspace: Workspace) -> None:
    if lib.run([*CONTAINER, "true"], code=None).code:
        raise lib.Skipped("process namespaces are not available")
    styles = [("block()", TERM, 143), ("handle = native; loop()", TERM, 143), ("run()", TERM, 0)]
    try_out(workspace, CONTAINER + PYTHON, BLOCKING + THREADS, styles)
    styles = [("block(worker)", TERM, 143), ("stuck(worker)", TERM, 143)]
    try_out(workspace, CONTAINER + PYTHON, ASYNCIO, styles)
    styles = [
        ("await loop()", TERM, 143),
        ("await batches()", INT, 130),
        ("await run()", TERM, 143),
        ("await worker.run(heed); exit()", TERM, 7),
    ]
    styles += [("closes('SIGTERM', store); await loop()", TERM, 7)]
    try_out(workspace, CONTAINER + NODE, JAVASCRIPT, styles)


if __name__ == "__main__":
    lib.main(globals())
