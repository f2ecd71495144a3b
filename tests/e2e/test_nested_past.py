#!/usr/bin/python3
"""Move and remove four nested directories at random, and compare diffs of each with the states that were written.

The twins seldom nest so deeply, and compare too few pairs of indexes. DT_STORIES sets the number of random stories.
"""

import collections
import contextlib
import itertools
import os
import random
import time

import lib
from lib import check, check_equal
from twins import GROUPS, Twin, is_below

DIRECTORIES = ("r", "r.a", "r.a.n", "r.a.n.z")

# A number moves the directory to that group. These stories have given wrong answers.
STORIES = (
    "r.a 4; r.a.n.z 1; r.a.n rm; r.a.n.z 2; r.a.n 1; r.a 5; r.a.n 3; r rm; r.a.n.z 2; r 3; r rm",
    "r 5; r.a.n.z 3; r.a.n 4; r.a.n 2; r.a.n 5; r.a.n 2; r rm",
    "r 3; r.a.n 2; r.a.n.z rm; r.a 4; r 5; r 4; r.a.n.z 4; r.a 2; r.a 5; r 4; r.a.n rm; r rm",
    "r.a.n.z 5; r.a 3; r.a 2; r.a.n 3; r.a.n.z rm; r.a.n rm; r.a.n.z 3; r.a.n rm",
)

Mark = collections.namedtuple("Mark", "directory index state")


def invent(seed):
    chance = random.Random(seed)
    steps = range(chance.randrange(4, 13))
    actions = (*GROUPS, "rm", "rm")
    return "; ".join(f"{chance.choice(DIRECTORIES)} {chance.choice(actions)}" for _ in steps)


def play(twin, story, chance):
    """Write keys between the steps. Yields a mark for each write."""
    state = {}
    twin.store.put("r.k", "")
    for number, step in enumerate(f"r rm; {story}".split(";")):
        path, action = step.split()
        if action == "rm":
            twin.store.remove(path, recursive=True)
            state = {key: value for key, value in state.items() if not is_below(key, path)}
        else:
            twin.ctl("move-subtree", path, "--to", action)  # Some groups cannot take it.
        for directory in DIRECTORIES:
            if f"{directory}.k" not in state or chance.random() < 0.5:
                twin.state()  # It waits until all groups have committed a removal.
                time.sleep(0.002)  # The clocks cannot order two writes of one millisecond.
                state = state | {f"{directory}.k": str(number)}
                yield Mark(directory, twin.store.put(f"{directory}.k", str(number)), state)
                time.sleep(0.002)


def compare(twin, story):
    chance = random.Random(story)
    marks = [*play(twin, story, chance)]
    for at, path in itertools.product(range(len(marks)), DIRECTORIES):
        start = marks[at]
        for end in Mark(path, 0, marks[-1].state), chance.choice(marks[at:]):
            what = f"{story}: the diff of {path} from {start[:2]} to {end[:2]}"
            answer = twin.javascript("diff", path, start.index, end.index)
            if "error" in answer:
                check(not path == start.directory == end.directory, f"{what} is refused")
                continue
            keys = [key for key in start.state | end.state if is_below(key, path)]
            values = {key: (start.state.get(key), end.state.get(key)) for key in keys}
            changes = [change for change in answer["result"] if change["path"].endswith(".k")]
            check_equal(
                {change["path"]: (change.get("before"), change.get("after")) for change in changes},
                {key: pair for key, pair in values.items() if pair[0] != pair[1]},
                what,
            )


def test_a_diff_below_nested_mount_points_is_exact_or_refused(workspace):
    with contextlib.ExitStack() as stack:
        twin = Twin(workspace, stack, "sharded", f"1-{len(GROUPS)}")
        for story in *STORIES, *map(invent, range(int(os.environ.get("DT_STORIES", 6)))):
            compare(twin, story)


if __name__ == "__main__":
    lib.main(globals())
