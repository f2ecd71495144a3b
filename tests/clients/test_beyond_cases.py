"""What the Python and JavaScript packages have beyond the cases: their benchmarks, and calls of JavaScript alone."""

import importlib.util
import os
import shutil
import sys
from typing import List

sys.path.insert(0, os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "e2e"))

import lib  # noqa: E402
from helpers.console import Events, Http, told  # noqa: E402

CLIENT = os.path.join(lib.ROOT, "dtkv/client")


def node(*arguments: str) -> List[str]:
    """The lines that Node.js prints. Without it, or what the package needs, the test is skipped."""
    ran = lib.run([os.path.join(lib.ROOT, "scripts/deps-js"), "node", *arguments], code=None)
    if ran.code == lib.SKIPPED:
        raise lib.Skipped(ran.err.strip().splitlines()[-1])
    lib.check_equal(ran.code, 0, ran.err)
    return list(ran.lines)


def briefly(workspace: lib.Workspace) -> List[str]:
    """Arguments of a benchmark with which it makes each call, and measures nothing."""
    if not shutil.which("redis-server"):
        raise lib.Skipped("redis-server is not installed")
    return ["--build", workspace.build, "--dir", workspace.path, "--seconds", "0", "--turns", "1"]


def clients_of(table: List[str]) -> List[str]:
    return [line.split("|")[2].strip() for line in table[2:]]


def test_the_benchmark_of_python_goes_to_its_end(workspace: lib.Workspace) -> None:
    if not importlib.util.find_spec("redis"):
        raise lib.Skipped("python3-redis is not installed")
    ran = lib.run(
        [sys.executable, "-B", os.path.join(CLIENT, "python/bench/bench.py"), *briefly(workspace)]
    )
    lib.check_equal(clients_of(ran.lines), ["dongting", "redis-py"] * 8)


def test_the_benchmark_of_javascript_goes_to_its_end(workspace: lib.Workspace) -> None:
    lib.check_equal(
        clients_of(node(os.path.join(CLIENT, "js/bench/bench.js"), *briefly(workspace))),
        ["dongting", "ioredis"] * 4,
    )


def test_javascript_misses_no_write_and_lists_one_moment(workspace: lib.Workspace) -> None:
    program = f"""
        import {{ connect }} from '{CLIENT}/js/src/index.js';
        const [store, other] = await Promise.all(process.argv.slice(1).map((at) => connect(at, {{ encoding: 'utf8' }})));
        const [awaited, late] = [await store.watch('k'), store.watch('k')];
        const first = store.watch('k').next();
        await store.put('k', '1');
        console.log((await awaited.next()).value.value, (await first).value.value, await late.next().catch((error) => error.name));
        for (let n = 0; n < 10; n++) await other.put('k', '2');
        const foreign = (await other.watch('k', {{ after: awaited.cursor }}).next()).value;
        console.log(foreign.type, foreign.cause);
        for (const options of [{{}}, {{ recursive: true }}, {{ reverse: true }}]) {{
          const fill = (letter) => store.putMany([...'abc'].map((name) => [`d.${{name}}`, letter.repeat(600000)]));
          let letters = '';
          await fill('o');
          for await (const {{ value }} of store.list('d', options)) (letters += value[0]), await fill('n');
          console.log(letters);
        }}
        await Promise.all([store.close(), other.close()]);
    """
    endpoints = [workspace.node(f"n{n}", cluster_id=n).endpoint for n in (1, 2)]
    lib.check_equal(
        node("--input-type=module", "-e", program, *endpoints),
        ["1 1 TypeError", "missed future", "ooo", "ooo", "ooo"],
    )


def test_javascript_goes_from_page_to_page(workspace: lib.Workspace) -> None:
    program = f"""
        import {{ connect }} from '{CLIENT}/js/src/index.js';
        const store = await connect(process.argv[1], {{ encoding: 'utf8', timeout: 60000, ttl: 3600000 }});
        for (const name of 'abcd') await store.put(`r.${{name}}`, name.repeat(name < 'd' ? 600000 : 1));
        for (const limit of [0, 2, 9]) {{
          let names = '';
          for await (const {{ name }} of store.list('r', {{ limit }})) names += name;
          console.log(limit, names);
        }}
        const {{ previous }} = await store.removeRange('r', {{ from: 'd' }}, {{ previous: true }});
        console.log(previous.map(({{ path, value }}) => `${{path}}=${{value}}`).join());
        console.log(await store.watch('r', {{ depth: 0, range: {{}} }}).ready().catch((error) => error.code));
        const session = await store.openSession(1, 3600000);
        await Promise.all(Array.from({{ length: 1200 }}, (_, n) => store.put(`s.${{String(n).padStart(1000)}}`, '', {{ session }})));
        console.log((await store.sessionInfo(session)).paths.length);
        await store.close();
    """
    lib.check_equal(
        node("--input-type=module", "-e", program, workspace.node().endpoint),
        ["0 ", "2 ab", "9 abcd", "r.d=d", "CLIENT_REQ_ERROR", "1200"],
    )


def test_javascript_lists_what_is_behind_mount_points(workspace: lib.Workspace) -> None:
    cluster = lib.Cluster(workspace, 1).start()
    cluster.ctl("mkdir", "app")
    for group, path in (("5", "app.far"), ("6", "app.far.further")):
        cluster.ctl("group", "add", group)
        cluster.ctl("mount", path, group)
    program = f"""
        import {{ connect }} from '{CLIENT}/js/src/index.js';
        const store = await connect(process.argv[1], {{ timeout: 60000 }});
        for (const path of ['app.far.further.x', 'app.far.y', 'app.near']) await store.put(path, '1');
        for (const options of [{{}}, {{ values: false }}, {{ limit: 3 }}]) {{
          const names = [];
          for await (const {{ name }} of store.list('app', {{ recursive: true, ...options }})) names.push(name);
          console.log(...names);
        }}
        await store.close();
    """
    first = "far far.further far.further.x"
    lib.check_equal(
        node("--input-type=module", "-e", program, cluster.endpoints),
        [f"{first} far.y near"] * 2 + [first],
    )


def _founder_of_a_group_elsewhere(workspace: lib.Workspace) -> lib.Node:
    """A node that shares no group with the only host of the key far.k."""
    cluster = lib.Cluster(workspace, 1, spare=1, console="tcp://127.0.0.1:*").start()
    cluster.nodes[2] = cluster._node(
        2, groups="none", join="yes", members=f"1={cluster.peer[1]},{cluster.service[1]}"
    )
    cluster.nodes[2].start()
    cluster.ctl(
        "group", "add", "5", "--voters", "2", "--node", f"2={cluster.peer[2]},{cluster.service[2]}"
    )
    cluster.ctl("mount", "far", "5")
    cluster.ctl("put", "far.k", "v")
    return cluster.nodes[1]


def test_watches_of_dtctl_and_http_follow_a_referral(workspace: lib.Workspace) -> None:
    founder = _founder_of_a_group_elsewhere(workspace)
    for group in ("1", "5"):
        seen = founder.ctl(
            "--group", group, "watch", "far.k", "--initial", "-n", "0", wait_s=30
        ).text
        lib.check("far.k" in seen, seen)
    founder.ctl("--group", "6", "watch", "far.k", code=2, wait_s=30)  # no node hosts it
    events = Events(Http(founder), "/v1/watch/far/k")
    events.until("ready")
    founder.ctl("put", "far.k", "w")
    lib.check_equal(told(events.until("change")), ["far/k=w"])
    founder.ctl_start("elect", "far.e", "--value", "me")
    observer = founder.ctl_start("elect", "far.e", "--observe")
    lib.check(any(b"me" in line for line in observer.stdout), "the observer sees the leader")


def test_a_watch_of_python_follows_a_referral(workspace: lib.Workspace) -> None:
    program = f"""if True:
        import sys
        sys.path.insert(0, '{CLIENT}/python')
        import dongting
        with dongting.connect(sys.argv[1]) as store, store.watch('far.k', initial=True) as changes:
            print(next(changes).path)
    """
    ran = lib.run(
        [sys.executable, "-B", "-c", program, _founder_of_a_group_elsewhere(workspace).endpoint],
        wait_s=30,
    )
    lib.check_equal(list(ran.lines), ["far.k"])


def test_a_watch_of_javascript_follows_a_referral(workspace: lib.Workspace) -> None:
    program = f"""
        import {{ connect }} from '{CLIENT}/js/src/index.js';
        const store = await connect(process.argv[1]);
        for await (const {{ path }} of store.watch('far.k', {{ initial: true }})) {{
          console.log(path);
          break;
        }}
        await store.close();
    """
    lib.check_equal(
        node(
            "--input-type=module", "-e", program, _founder_of_a_group_elsewhere(workspace).endpoint
        ),
        ["far.k"],
    )


if __name__ == "__main__":
    lib.main(globals())
