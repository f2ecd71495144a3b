"""The JavaScript package, installed as users do, outside of the checkout. What its README shows is what happens."""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
from concurrent.futures import ThreadPoolExecutor

import lib
from lib import check, check_equal
from helpers.keys import key_files

PACKAGE = os.path.join(lib.ROOT, "dtkv/client/js")
MAIN_JOB = 0  # the README's first example

# Runs the examples one after the other, as a program each, and prints what they print.
ALL = """
for (const name of process.argv.slice(2)) {
  console.log(`== ${name}`);
  await import(`./${name}`);
}
process.exit(0); // stores that examples leave open
"""


def npm(*arguments: str, cwd: str) -> str:
    """Run npm, with what the registry gave before. Without npm or registry the test is skipped."""
    ran = lib.run(
        [os.path.join(lib.ROOT, "scripts/deps-js"), "npm", *arguments], cwd=cwd, code=None
    )
    if ran.code == lib.SKIPPED:
        raise lib.Skipped(ran.err.strip().splitlines()[-1])
    check_equal(ran.code, 0, f"npm {' '.join(arguments)}: {ran.err}")
    return str(ran.text)


def application(workspace: lib.Workspace, source: str) -> str:
    """A directory in which the package is installed from there."""
    place = str(workspace.directory("application"))
    workspace.file("application/package.json", '{"private": true}')
    npm(
        "install",
        "--prefer-offline",
        "--no-audit",
        "--no-fund",
        "--loglevel=error",
        source,
        cwd=place,
    )
    return place


def examples() -> list[str]:
    with open(os.path.join(PACKAGE, "README.md"), encoding="utf-8") as page:
        return re.findall(r"```js\n(.*?)```", page.read(), re.S)


def run_examples(workspace: lib.Workspace, place: str, node: lib.Node, chosen: list[str]) -> None:
    """Have examples do what they say: a comment behind console.log is what it prints."""
    connect = "const store = await connect('127.0.0.1:9332', { encoding: 'utf8' });"
    names, expected = [], ""
    check(connect in examples()[MAIN_JOB], "the README connects as this test expects")
    for number, example in enumerate(chosen):
        names.append(f"{number}.mjs")
        expected += f"== {number}.mjs\n" + "".join(
            f"{said}\n" for said in re.findall(r"console\.log\(.*\); // (.*)$", example, re.M)
        )
        if connect not in example:
            example = f"import {{ connect }} from 'dongting';\n{connect}\n{example}"
        address = node.endpoint.removeprefix("tcp://")
        workspace.file(f"application/{number}.mjs", example.replace("127.0.0.1:9332", address))
    workspace.file("application/all.mjs", ALL)
    ran = lib.run(["node", "all.mjs", *names], cwd=place)
    check_equal(ran.text, expected, "what the examples print")


def test_the_readmes_examples_do_what_they_say(workspace: lib.Workspace) -> None:
    packed = (
        npm("pack", "--silent", "--pack-destination", workspace.path, cwd=PACKAGE)
        .strip()
        .splitlines()[-1]
    )
    place = application(workspace, os.path.join(workspace.path, packed))
    files = os.listdir(os.path.join(place, "node_modules/dongting"))
    check_equal(
        sorted(files),
        ["LICENSE", "README.md", "index.d.ts", "package.json", "src"],
        "what is packed",
    )
    port = lib.free_ports(1)[0]
    cluster, alice = key_files(workspace, "--endpoint", f"127.0.0.1:{port}")
    shutil.copy(alice, place)
    secure = workspace.node("secure", start=False, cluster_key=cluster, insecure="yes")
    secure.endpoint = f"tcp://127.0.0.1:{port}"
    secure.start()
    run_examples(workspace, place, workspace.node(), examples())


def test_it_is_installed_from_a_path(workspace: lib.Workspace) -> None:
    run_examples(
        workspace, application(workspace, PACKAGE), workspace.node(), [examples()[MAIN_JOB]]
    )


def test_it_is_installed_from_a_git_repository(workspace: lib.Workspace) -> None:
    source = str(workspace.directory("source"))
    inner = "dtkv/client/js"
    shutil.copytree(
        PACKAGE, os.path.join(source, inner), ignore=shutil.ignore_patterns("node_modules")
    )
    shutil.copy(os.path.join(lib.ROOT, "package.json"), source)
    for command in (
        ["init", "-q"],
        ["add", "."],
        ["-c", "user.name=x", "-c", "user.email=x@x", "commit", "-qm", "x"],
    ):
        lib.run(["git", "-C", source, *command])
    run_examples(
        workspace,
        application(workspace, f"git+file://{source}"),
        workspace.node(),
        [examples()[MAIN_JOB]],
    )


def test_both_package_files_agree(_workspace: lib.Workspace) -> None:
    outer, inner = (
        json.load(open(os.path.join(place, "package.json"), encoding="utf-8"))
        for place in (lib.ROOT, PACKAGE)
    )
    for name in ("name", "version", "engines", "license", "type", "dependencies"):
        check_equal(outer[name], inner[name], name)


def test_who_is_turned_away_hears_why(workspace: lib.Workspace) -> None:
    npm("--version", cwd=PACKAGE)
    cluster, alice = key_files(workspace)
    secure, plain = workspace.node("secure", cluster_key=cluster, insecure="yes"), workspace.node(
        "plain"
    )
    program = f"""
        import {{ connect }} from '{PACKAGE}/src/index.js';
        const [endpoint, keyFile] = process.argv.slice(1);
        await connect(endpoint, {{ timeout: 4000, keyFile }}).then((store) => store.close(), (error) => console.log(error.message));
    """
    os.rename(alice, alice + ".mine")
    lib.run([workspace.program("dtctl"), "key", "new-cluster", cluster + ".other"])
    lib.run([workspace.program("dtctl"), "key", "new", alice, "--cluster", cluster + ".other"])
    cases: list[tuple[lib.Node, list[str], str]] = [
        (secure, [], "may want a key"),
        (plain, [alice], "does not encrypt"),
        (secure, [alice], "cluster-key is not this node's"),
        (secure, [alice + ".mine"], ""),
    ]

    def try_case(node: lib.Node, key: list[str], said: str) -> None:
        ran = lib.run(
            ["node", "--input-type=module", "-e", program, node.endpoint] + key, wait_s=30
        )
        check(said in ran.text and bool(said) == bool(ran.text), f"{said!r}: {ran.text}")

    with ThreadPoolExecutor(len(cases)) as pool:  # Each refusal takes the whole timeout.
        list(pool.map(lambda case: try_case(*case), cases))
    both = ",".join(
        re.findall(
            r"public_key +(\w+)",
            "".join(
                lib.run([workspace.program("dtctl"), "key", "show", cluster + other]).text
                for other in (".other", "")
            ),
        )
    )
    lib.run([workspace.program("dtctl"), "key", "trust", alice, both])
    check_equal(
        lib.run(["node", "--input-type=module", "-e", program, secure.endpoint, alice]).text,
        "",
        "the second key fits",
    )
    os.chmod(alice, 0o644)
    ran = lib.run(["node", "--input-type=module", "-e", program, plain.endpoint, alice])
    check("chmod 600" in ran.text, "a key file that others can read")


def test_who_may_lock_and_not_read_waits_all_the_same(workspace: lib.Workspace) -> None:
    npm("--version", cwd=PACKAGE)
    cluster, alice = key_files(workspace)
    node = workspace.node(cluster_key=cluster, insecure="yes")
    admin = os.path.join(workspace.path, "admin.key")
    for command in (
        ["access", "init", admin, "--cluster", cluster],
        ["mkdir", "app"],
        ["access", "add", "alice", alice],
        ["access", "grant", "alice", "lock", "app"],
    ):
        lib.run([workspace.program("dtctl"), "-e", f"ipc://{node.data_dir}/admin.sock", *command])
    program = f"""
        import {{ connect }} from '{PACKAGE}/src/index.js';
        const store = await connect(process.argv[1], {{ keyFile: process.argv[2] }});
        const first = await store.lock('app.l');
        setTimeout(() => first.release(), 300);
        const second = await store.lock('app.l');
        console.log(second.held, second.token > first.token, await store.get('app.l').catch((error) => error.code));
        await store.close();
    """
    ran = lib.run(["node", "--input-type=module", "-e", program, node.endpoint, alice])
    check_equal(ran.text, "true true DENIED\n")


def test_the_demo_checks_itself(workspace: lib.Workspace) -> None:
    npm("--version", cwd=PACKAGE)
    demo = os.path.join(lib.ROOT, "demos/javascript/web.js")
    check(
        "bob ends" in lib.run(["node", demo, workspace.node().endpoint]).text, "it goes to its end"
    )


def test_one_endpoint_is_enough_when_its_node_dies(workspace: lib.Workspace) -> None:
    npm("--version", cwd=PACKAGE)
    cluster = lib.Cluster(workspace, 3).start()
    leader = cluster.leader()
    program = f"""
        import {{ connect }} from '{PACKAGE}/src/index.js';
        const store = await connect(process.argv[1]);
        await store.increment('n');
        process.stdout.write('ready\\n');
        await new Promise((resolve) => process.stdin.once('data', resolve));
        console.log(await store.increment('n'));
        await store.close();
    """
    process = subprocess.Popen(
        ["node", "--input-type=module", "-e", program, cluster.service[leader]],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
    )
    workspace.processes.append(process)
    assert process.stdout
    check_equal(process.stdout.readline(), "ready\n")
    cluster.nodes[leader].kill()
    check_equal(process.communicate("go\n", timeout=60)[0], "2n\n")


def test_a_subtree_in_another_group_is_followed(workspace: lib.Workspace) -> None:
    npm("--version", cwd=PACKAGE)
    cluster = lib.Cluster(workspace, 1).start()
    cluster.ctl("group", "add", "5")
    cluster.ctl("mkdir", "far")
    program = f"""
        import {{ connect, op }} from '{PACKAGE}/src/index.js';
        const store = await connect(process.argv[1], {{ encoding: 'utf8' }});
        await store.put('near', '1');
        const watch = store.watch('far', {{ initial: true }});
        const seen = {{}};
        let missed = 0;
        await watch.ready();
        process.stdout.write('ready\\n');
        await new Promise((resolve) => process.stdin.once('data', resolve));
        await store.put('far.x', '2');
        await store.transaction({{ then: [op.put('far.x', '3'), op.put('far.y', '4')] }});
        const lock = await store.lock('far.lock');
        await store.put('far.z', '5', {{ guard: lock }});
        await lock.release();
        for await (const {{ type, path, value }} of watch) {{
          if (type === 'missed') missed++;
          if (type === 'put') seen[path] = value;
          if (path === 'far.z') break;
        }}
        console.log(missed, seen['far.x'], seen['far.y'], seen['far.z']);
        console.log(await store.get('far.x'), (await store.getMany(['near', 'far.x']))[1]);
        await store.close();
    """
    process = subprocess.Popen(
        ["node", "--input-type=module", "-e", program, cluster.endpoints],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
    )
    workspace.processes.append(process)
    assert process.stdout
    check_equal(process.stdout.readline(), "ready\n")
    cluster.ctl("rm", "-r", "far")
    cluster.ctl("mount", "far", "5")
    out = process.communicate("go\n", timeout=60)[0].splitlines()
    check_equal(out, ["1 3 4 5", "3 3"])
    check_equal(process.returncode, 0, "exit code")


def program_file(workspace: lib.Workspace, text: str) -> str:
    """A program that has `connect`."""
    npm("--version", cwd=PACKAGE)
    return str(
        workspace.file(
            "program.mjs", f"import {{ connect }} from '{PACKAGE}/src/index.js';\n{text}"
        )
    )


def test_paths_start_in_the_first_group_on_a_node_without_it(workspace: lib.Workspace) -> None:
    npm("--version", cwd=PACKAGE)
    cluster = lib.Cluster(workspace, 1, spare=1).start()
    cluster.ctl("put", "color", "blue")
    node = workspace.node("node2", node_id=2, replicate=cluster.peer[2], seed=cluster.peer[1])
    cluster.ctl("node", "add", "2", "--empty", timeout="30s")
    program = f"""
        import {{ connect }} from '{PACKAGE}/src/index.js';
        const store = await connect(process.argv[1], {{ encoding: 'utf8' }});
        console.log(await store.get('color'));
        await store.increment('visits');
        await store.close();
    """
    visit = ["node", "--input-type=module", "-e", program, node.endpoint]
    check_equal(lib.run(visit).text, "blue\n", "through a node without groups")
    cluster.ctl("group", "add", "5", "--voters", "2")
    check_equal(lib.run(visit).text, "blue\n", "through a node with another group")
    check_equal(cluster.ctl("get", "visits").text.strip(), "2")


def test_a_count_and_a_diff_cover_a_subtree_that_has_moved(workspace: lib.Workspace) -> None:
    npm("--version", cwd=PACKAGE)
    node = workspace.node(groups="1,2,3")
    node.ctl("put", "-p", "app.web.port", "80")
    node.ctl("move-subtree", "app.web", "--to", "3")
    node.ctl("put", "-p", "app.db.back", "same")
    index = node.ctl("put", "app.db.host", "a", "-o", "json").record()["index"]
    node.ctl("put", "app.db.back", "other")
    node.ctl("put", "app.db.host", "b")
    node.ctl("put", "app.db.gone", "1")
    node.ctl("move-subtree", "app.db", "--to", "2")
    node.ctl("rm", "app.db.gone")
    node.ctl("put", "app.db.back", "same")
    for key, value in ("app.db.host", "c"), ("app.db-name", "shop"), ("app.web.port", "81"):
        node.ctl("put", key, value)
    program = f"""
        import {{ connect }} from '{PACKAGE}/src/index.js';
        const store = await connect(process.argv[1], {{ encoding: 'utf8' }});
        console.log(await store.count('app', {{ recursive: true }}));
        for await (const item of store.diff('app', {index})) console.log(Object.values(item).join());
        await store.close();
    """
    check_equal(
        lib.run(["node", "--input-type=module", "-e", program, node.endpoint]).lines,
        ["6", "changed,app.db.host,a,c", "created,app.db-name,,shop", "changed,app.web.port,80,81"],
    )


def test_an_aborted_wait_takes_nothing_and_leaves_nothing(workspace: lib.Workspace) -> None:
    npm("--version", cwd=PACKAGE)
    lib.run(
        ["node", os.path.join(PACKAGE, "test/live/abort.js"), workspace.node().endpoint], wait_s=240
    )


def test_topics_keep_their_order_when_the_leader_is_killed(workspace: lib.Workspace) -> None:
    npm("--version", cwd=PACKAGE)
    cluster = lib.Cluster(workspace, 3).start()
    cluster.leader()
    pids = {number: node.process.pid for number, node in cluster.nodes.items()}
    lib.run(["node", f"{PACKAGE}/test/live/topics.js", cluster.endpoints, json.dumps(pids)])


def test_workers_settle_or_give_back_every_job(workspace: lib.Workspace) -> None:
    npm("--version", cwd=PACKAGE)
    cluster = lib.Cluster(workspace, 1).start()
    cluster.ctl("group", "add", "5")
    cluster.ctl("mount", "five", "5")
    lib.until(lambda: cluster.ctl("put", "five.k", "v", code=None).code == 0, "group 5 answers")
    lib.run(
        ["node", f"{PACKAGE}/test/live/queues.js", cluster.endpoints, workspace.program("dtctl")]
    )


def test_timers_producers_and_partitions(workspace: lib.Workspace) -> None:
    npm("--version", cwd=PACKAGE)
    cluster = lib.Cluster(workspace, 3).start()
    host = cluster.leader() % 3 + 1
    cluster.ctl("group", "add", "5", "--voters", str(host))
    cluster.ctl("topic", "add", "down", "--partitions=3", "--groups=1,5", timeout="1m")
    cluster.ctl("mount", "five", "5")
    pid = str(cluster.nodes[host].process.pid)
    lib.run(["node", f"{PACKAGE}/test/live/publishing.js", cluster.endpoints, pid])


def test_a_worker_thread_may_end_in_any_way(workspace: lib.Workspace) -> None:
    cluster, alice = key_files(workspace)
    program = program_file(
        workspace,
        """
        import { once } from 'node:events';
        import { Worker, isMainThread, parentPort, workerData } from 'node:worker_threads';
        const open = () => connect(process.argv[2], { keyFile: process.argv[3], timeout: 60000, ttl: 4000 });
        const start = (how) => new Worker(new URL(import.meta.url), { workerData: how, argv: process.argv.slice(2) });
        if (isMainThread) {
          const store = await open();
          const ways = ['close', 'throw', 'exit', 'terminate'];
          for (const how of ways) {
            const worker = start(how).on('error', (error) => console.log(error.message)).on('message', () => worker.terminate());
            console.log(how, await new Promise((resolve) => worker.on('exit', resolve)));
          }
          for (const how of ways) await (await store.lock(how)).release(); // no worker's lock is renewed any more
          await once(start('outlive'), 'message');
          process.exit(0);
        }
        const store = await open();
        await store.lock(workerData);
        await store.put('large', Buffer.alloc(500000, 7));
        if (!(await store.get('large')).equals(Buffer.alloc(500000, 7))) throw new Error('the value has changed');
        if (workerData === 'close') await store.close();
        else if (workerData === 'throw') throw new Error('a mistake');
        else if (workerData === 'exit') process.exit(3);
        else for (parentPort.postMessage('busy'); ; ) await store.get('large');
    """,
    )
    # The helper processes inherit standard error, so this returns only when all of them have ended.
    ran = lib.run(
        ["node", program, workspace.node(cluster_key=cluster, insecure="yes").endpoint, alice]
    )
    check_equal(ran.lines, ["close 0", "a mistake", "throw 1", "exit 3", "terminate 1"])


def test_running_out_of_descriptors_is_an_error_that_passes(workspace: lib.Workspace) -> None:
    program = program_file(
        workspace,
        """
        import { closeSync, openSync } from 'node:fs';
        const taken = [];
        try {
          for (;;) taken.push(openSync('/dev/null', 'r'));
        } catch {}
        const said = await connect(process.argv[2], { timeout: 100 }).catch((error) => error.message);
        for (let free = 0; free < 16; free++) { // libzmq needs several, and may fail at each of them
          closeSync(taken.pop());
          await connect(process.argv[2], { timeout: 30 }).then((store) => store.close(), () => {});
        }
        const connecting = connect(process.argv[2], { timeout: 60000 });
        for (const descriptor of taken) closeSync(descriptor);
        const store = await connecting;
        console.log(said.includes('too many open files'), await store.increment('n'));
        await store.close();
    """,
    )
    in_worker = workspace.file(
        "worker.cjs",
        f"new (require('node:worker_threads').Worker)('{program}', {{ argv: process.argv.slice(2) }});",
    )
    endpoint = workspace.node().endpoint
    for count, main in enumerate((program, in_worker), 1):
        ran = lib.run(["sh", "-c", 'ulimit -n 128 && exec node "$@"', "sh", main, endpoint])
        check_equal(ran.lines, [f"true {count}n"])


def test_a_leader_that_cannot_be_reached_is_named(workspace: lib.Workspace) -> None:
    class Hidden(lib.Cluster):
        """The nodes advertise ports at which nobody listens."""

        def _node(self, number: int, **settings: str) -> lib.Node:
            node: lib.Node = super()._node(number, **settings)
            node.endpoint = ""
            return node

    cluster = Hidden(workspace, 2, election_time="2s").start()
    for node in cluster.nodes.values():
        node.endpoint = node.wait_log(r"clients at (tcp://\S+)").group(1)
    leader = cluster.leader()
    program = program_file(
        workspace,
        """
        const store = await connect(process.argv[2], { timeout: 60000 });
        await store.get('k');
        const waits = [store.put('k', 'v', { timeout: 3000 }), store.lock('l', { timeout: 3000 })];
        for (const { reason } of await Promise.allSettled(waits)) console.log(reason.code, reason.message);
        await store.close();
    """,
    )
    ran = lib.run(["node", program, cluster.nodes[3 - leader].endpoint])
    said = f"node {leader} leads group 1 at {cluster.service[leader]}, which cannot be reached from here"
    check_equal(
        [line.startswith("TIMEOUT") and said in line for line in ran.lines], [True, True], ran.text
    )


if __name__ == "__main__":
    lib.main(globals())
