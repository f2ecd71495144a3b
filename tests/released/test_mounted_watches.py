"""No watch above a mount point is silent, whether its client or its node is of the release."""

import os
import sys

import release
from lib import ROOT, check, check_equal, run

# Prints what a watch from now on reports first, with the package in the first argument.
WATCH = """
import sys
sys.path.insert(0, sys.argv[1])
import dongting
with dongting.connect(sys.argv[2], timeout=60) as store:
    try:
        with store.watch("app") as watch:
            print(*(watch.next(60).kind for _ in range(4)))
            store.put("app.k", "1")
            print(watch.next(60).path)
        with store.mirror("app") as mirror:
            print(mirror.value["far"]["k"])
    except dongting.Moved as error:
        print(error)
"""

JS_WATCH = """
const store = await (await import(process.argv[1])).connect(process.argv[2], { timeout: 60000 });
for (const initial of [false, true]) {
  await store.watch('app', { initial }).next().catch(({ message }) => console.log(message));
}
await store.close();
"""


def shard(node):
    node.ctl("mount", "-p", "app.far", "2")
    node.ctl("put", "app.far.k", "far")
    return node


def python_watch(source, node):
    package = os.path.join(source, "dtkv/client/python")
    return run([sys.executable, "-B", "-c", WATCH, package, node.endpoint]).lines


def test_a_released_watch_is_told_once_and_a_released_mirror_still_follows(workspace):
    node = shard(workspace.node(groups="1,2"))
    check_equal(python_watch(release.SOURCE, node), ["missed put put complete", "app.k", "far"])
    restarted = release.ctl(
        node.endpoint, "watch", "app", "--restart", "-n", "1", "-w", "1s", code=4
    )
    check("state app.far" in restarted.text, restarted.text)


def test_a_watch_fails_at_a_released_node_only_if_it_would_miss_a_subtree(workspace):
    node = shard(release.node(workspace, groups="1,2"))
    node.build = workspace.build
    said = python_watch(ROOT, node)
    script = [
        "node",
        "--input-type=module",
        "-e",
        JS_WATCH,
        f"{ROOT}/dtkv/client/js/src/index.js",
    ]
    said += run([os.path.join(ROOT, "scripts/deps-js"), *script, node.endpoint]).lines
    said += [node.ctl("watch", "app", *more, code=4).err for more in ([], ["--initial"])]
    check_equal(["too old" in line for line in said], [True] * 5, str(said))
    for words in (["app.far"], ["app", "--prefix", "x"], ["app", "--one-group"]):
        node.ctl("watch", *words, "-w", "100ms")


if __name__ == "__main__":
    release.main(globals(), first="0.3.0")
