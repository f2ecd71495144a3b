"""A session names the program and host that use it, whichever client has opened it."""

import contextlib
import os
import socket
import subprocess
import sys

import dongting_client
import lib
from helpers.http_api import Api
from lib import check_equal, until
from operation_names import Op

LABEL = 12
CLIENTS = os.path.join(lib.ROOT, "dtkv/client")
# These renew their sessions only by writes, apart from the keepalives that repeat the label.
PYTHON = f"""
import sys, time
sys.path.insert(0, "{CLIENTS}/python")
import dongting
store = dongting.connect(sys.argv[1], session_ttl=3, timeout=60)
while True:
    store.put("python", "busy")
    time.sleep(0.05)
"""
JAVASCRIPT = f"""
import {{ connect }} from '{CLIENTS}/js/src/index.js';
const store = await connect(process.argv[2]);
await store.lock('javascript', {{ ttl: 3000 }});
setInterval(() => {{}}, 1000);
"""


def labels(api):
    return {item["label"] for item in api(200, "GET sessions")["items"]}


def test_each_library_names_its_program_and_again_after_a_restart(workspace):
    console = f"tcp://127.0.0.1:{lib.free_ports(1)[0]}"
    node = lib.Cluster(workspace, 1, console=console).start().nodes[1]
    with contextlib.ExitStack() as stack:
        programs = {"dtctl": node.ctl_start("lock", "dtctl", "--lease", "3s")}
        for runner, name, text in (sys.executable, "a.py", PYTHON), ("node", "b.mjs", JAVASCRIPT):
            arguments = [runner, workspace.file(name, text.encode()), node.endpoint]
            programs[name] = stack.enter_context(subprocess.Popen(arguments))
            stack.callback(programs[name].kill)
        host = socket.gethostname()
        expected = {f"{name} on {host} (pid {each.pid})" for name, each in programs.items()}
        api = Api(node)
        until(lambda: labels(api) == expected, "all are named", period_s=0.1)
        node.ctl("snapshot", "take")
        node.restart()
        until(lambda: labels(api) == expected, "all are named again", period_s=0.1)


def test_the_holder_of_an_http_lock_is_named_after_a_failover(workspace):
    cluster = lib.Cluster(workspace, console="tcp://127.0.0.1:*").start()
    leader = cluster.nodes[cluster.leader()]
    body = {"do": "acquire", "lease_ms": 600000}
    session = Api(leader)(200, "POST locks/a", body, User_Agent="deploy/1.0")["session"]
    leader.kill()
    api = Api(cluster.nodes[cluster.leader()])
    check_equal(api(200, f"GET sessions/{session}")["label"], "deploy/1.0 on 127.0.0.1")


def test_any_label_is_accepted(workspace):
    node = workspace.node(console="tcp://127.0.0.1:*")
    client = dongting_client.Client(node.endpoint)
    for label in "x" * 100000, b"a\0b", "", 5, [[]]:
        client.call(Op.SESSION_OPEN, [60000], options={LABEL: label})
    check_equal(labels(Api(node)), {"x" * 128, "a", None})
    client.call(Op.SESSION_OPEN, [60000], options={LABEL: b"\xff"})
    check_equal(len(labels(Api(node))), 4, "bytes that are not text are shown too")


if __name__ == "__main__":
    lib.main(globals())
