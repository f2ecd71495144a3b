"""What the Python and JavaScript packages have beyond the cases: their benchmarks, and calls of JavaScript alone."""

import importlib.util
import os
import shutil
import sys
from typing import List

sys.path.insert(0, os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "e2e"))

import lib  # noqa: E402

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
    ran = lib.run([sys.executable, "-B", os.path.join(CLIENT, "python/bench/bench.py"), *briefly(workspace)])
    lib.check_equal(clients_of(ran.lines), ["dongting", "redis-py"] * 8)


def test_the_benchmark_of_javascript_goes_to_its_end(workspace: lib.Workspace) -> None:
    lib.check_equal(clients_of(node(os.path.join(CLIENT, "js/bench/bench.js"), *briefly(workspace))), ["dongting", "ioredis"] * 4)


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
    lib.check_equal(node("--input-type=module", "-e", program, workspace.node().endpoint),
                    ["0 ", "2 ab", "9 abcd", "r.d=d", "CLIENT_REQ_ERROR", "1200"])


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
    lib.check_equal(node("--input-type=module", "-e", program, cluster.endpoints), [f"{first} far.y near"] * 2 + [first])


if __name__ == "__main__":
    lib.main(globals())
