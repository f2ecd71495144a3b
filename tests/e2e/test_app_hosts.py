"""In gunicorn, uWSGI and an esbuild bundle, a library works, or fails at once and says what to do."""

import contextlib
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import urllib.request
from collections.abc import Callable, Iterator

import lib
from lib import Node, Workspace, check, check_equal, until

PACKAGE = f"{lib.ROOT}/dtkv/client/js"

APPLICATION = """
import dongting, os

def attempt(action):
    try:
        return action()
    except (dongting.Closed, RuntimeError) as error:
        return error

store = dongting.connect(os.environ["ENDPOINT"], session_ttl=3)
registration = attempt(lambda: store.put("web", "here", take_over=True))
mirror = attempt(lambda: store.mirror("shop"))
pages = {
    "/mirror": lambda: mirror if isinstance(mirror, Exception) else mirror.value["host"],
    "/registration": lambda: registration,
    "/get": lambda: store.get_text("shop.host"),
}

def application(environ, start_response):
    start_response("200 OK", [])
    return [str(attempt(pages[environ["PATH_INFO"]])).encode()]
"""

PROGRAM = """
import { Worker, isMainThread } from 'node:worker_threads';
import { connect } from 'dongting';

async function main() {
  const store = await connect(process.env.ENDPOINT, { encoding: 'utf8' });
  await store.publish('jobs', 'done');
  await store.work('jobs', 'q', { drain: true }).run((job) => console.log(job.value));
  await store.close();
}
if (isMainThread && process.argv[2]) new Worker(process.argv[1]);
else main();
"""


def needs(program: str) -> str:
    if not shutil.which(program):
        raise lib.Skipped(f"{program} is not installed; run scripts/deps --extended")
    return program


@contextlib.contextmanager
def serving(node: Node, *command: str) -> Iterator[Callable[[str], str]]:
    """Run a server, in whose arguments {} is its address. Yields a function that gets a page."""
    workspace, port = node.workspace, lib.free_ports(1)[0]
    workspace.file("app.py", APPLICATION)
    node.ctl("put", "-p", "shop.host", "old")
    environment = {
        **os.environ,
        "ENDPOINT": node.endpoint,
        "PYTHONPATH": f"{lib.ROOT}/dtkv/client/python",
        "PYTHONDONTWRITEBYTECODE": "1",
    }
    arguments = [word.format(f"127.0.0.1:{port}") for word in command]
    server = subprocess.Popen(
        arguments, cwd=workspace.path, env=environment, start_new_session=True
    )

    def listens() -> bool:
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port)) == 0

    def get(page: str) -> str:
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(f"http://127.0.0.1:{port}/{page}", timeout=lib.WAIT_S) as reply:
            return reply.read().decode()

    try:
        until(listens, "the server listens")
        yield get
    finally:
        os.killpg(server.pid, signal.SIGKILL)
        server.wait()


def check_stays_registered(node: Node) -> None:
    node.ctl("put", "clock", "x", "--ttl=6s")
    until(lambda: node.ctl("get", "clock", code=None).code, "two sessions pass", period_s=0.2)
    check_equal(node.ctl("get", "web").lines, ["here"])


def check_works(node: Node, get: Callable[[str], str]) -> None:
    check_equal(get("mirror"), "old")
    node.ctl("put", "shop.host", "new")
    check_stays_registered(node)
    check_equal(get("mirror"), "new")


def check_says(text: str, advice: str) -> None:
    check(advice in text, f"{advice} is named in: {text}")


def test_gunicorn(workspace: Workspace) -> None:
    node, command = workspace.node(), [needs("gunicorn"), "--bind={}", "app"]
    with serving(node, *command) as get:
        check_works(node, get)
    with serving(node, *command, "--preload") as get:
        check_says(get("mirror"), "--preload")
        check_says(get("get"), "connect again")
        check_stays_registered(node)


def test_uwsgi(workspace: Workspace) -> None:
    node = workspace.node()
    command = [needs("uwsgi_python3"), "--http-socket={}", "--wsgi-file=app.py", "--master"]
    log, hooks = pathlib.Path(workspace.file("uwsgi.log", "")), "--py-call-uwsgi-fork-hooks"
    threaded = [*command, "--enable-threads", f"--logto={log}"]
    with serving(node, *threaded, "--lazy-apps") as get:
        check_works(node, get)
    with serving(node, *threaded, hooks) as get:
        check_says(get("mirror"), "--lazy-apps")
        check_stays_registered(node)
    check(hooks not in log.read_text(), "a safe fork gets no warning")
    with serving(node, *threaded):  # Its worker may hang, as beside any thread in the master.
        until(lambda: hooks in log.read_text(), "connect warns")
        check_stays_registered(node)
    with serving(node, *command, "--lazy-apps") as get:
        check_equal(get("get"), "old")
        if get("registration").isdigit():  # Later versions always have threads.
            check_works(node, get)
        else:
            check_says(get("registration"), "--enable-threads")
            check_says(get("mirror"), "--enable-threads")


def test_esbuild(workspace: Workspace) -> None:
    node, source = workspace.node(), workspace.file("app/main.js", PROGRAM)
    node.ctl("topic", "add", "jobs")
    modules = workspace.directory("app/node_modules")
    os.symlink(PACKAGE, f"{modules}/dongting")
    os.symlink(f"{PACKAGE}/node_modules/zeromq", f"{modules}/zeromq")
    advice = "--external:dongting"

    def run(bundle: str, *arguments: str, code: int = 0) -> lib.Ran:
        return lib.run(["node", bundle, *arguments], code, env={"ENDPOINT": node.endpoint})

    for form, ending in ("cjs", "cjs"), ("esm", "mjs"):
        for flags in [], ["--external:zeromq"], [advice]:
            bundle = f"{workspace.path}/app/bundle.{ending}"
            command = [needs("esbuild"), source, "--bundle", "--platform=node", f"--format={form}"]
            lib.run([*command, *flags, f"--outfile={bundle}"])
            ran = run(bundle)
            check_equal(ran.lines, ["done"], f"{form} {flags}")
            if flags == [advice]:
                check_equal(run(bundle, "thread").lines, ["done"])
                continue
            check_says(ran.err, advice)  # No thread extends the leases.
            check_says(run(bundle, "thread", code=1).err, advice)
            check_says(run(shutil.copy(bundle, workspace.path), code=1).err, advice)


if __name__ == "__main__":
    lib.main(globals())
