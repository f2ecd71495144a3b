"""Reads across groups work while some of the groups have only released nodes."""

import os
import sys

import release
from lib import ROOT, Cluster, check_equal, run

sys.path.insert(0, os.path.join(ROOT, "dtkv/client/python"))

import dongting  # noqa: E402  its folder is known only now

JS = """
const store = await (await import(process.argv[1])).connect(process.argv[2], { timeout: 60000 });
for await (const { path } of store.list('app', { recursive: true })) console.log(path);
console.log(await store.count('app', { recursive: true }));
await store.close();
"""
PATHS = ["app.new", "app.new.k", "app.old", "app.old.k"]


def test_each_version_reads_the_groups_of_the_other(workspace):
    cluster = Cluster(workspace)
    cluster.nodes[3].build = release.BUILD
    cluster.start()
    for name, group in (("new", "2"), ("old", "3")):
        cluster.ctl("group", "add", group, "--voters", group)
        cluster.ctl("mount", "-p", f"app.{name}", group, timeout="30s")
        cluster.ctl("put", f"app.{name}.k", name)
    script = ["node", "--input-type=module", "-e", JS, f"{ROOT}/dtkv/client/js/src/index.js"]
    for endpoint in (cluster.service[1], cluster.service[3]):
        with dongting.connect(endpoint, timeout=60) as store:
            check_equal(store.get_many(["app.new.k", "app.old.k"]), [b"new", b"old"])
            check_equal([node.path for node in store.list("app", recursive=True)], PATHS)
            check_equal(store.count("app", recursive=True), len(PATHS))
        check_equal(run([*script, endpoint]).lines, [*PATHS, "4"])
        for build in (workspace.build, release.BUILD):
            listed = release.ctl(endpoint, "-t", "60s", "ls", "-R", "app", build=build)
            check_equal(len(listed.lines), len(PATHS), listed.text)


if __name__ == "__main__":
    release.main(globals())
