#!/usr/bin/python3
"""Send the same random commands to a plain node and to one with mount points and moves, and compare all that users see.

The commands go through dtctl, which uses the C library, and through the libraries for Python and JavaScript.
"""

import argparse
import collections
import contextlib
import itertools
import json
import pathlib
import random
import re
import secrets
import shlex
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import lib
from lib import check, check_equal, until

sys.path.insert(0, f"{lib.ROOT}/dtkv/client/python")

import dongting  # noqa: E402  after the path
from dongting import If, do  # noqa: E402

GROUPS = (1, 2, 3, 4, 5)
DIRECTORIES = ("app", "app.a", "app.a.x", "app.a.y", "app.b", "app.b.x", "out")
WATCHED = ("app", "app.a", "app.a.x", "app.b.k0")
MOUNT = 8  # The flag.
STEPS = 120
PATIENCE_S = 60

# --- the allowed differences ---

DIFFERENCES = {}


def difference(name):
    """Only a function with this mark may excuse a difference. GROUPS.md lists the same names."""
    DIFFERENCES[name] = True
    return lambda function: function


@difference("Indexes")
def without_indexes(value):
    """Times and client ids go too, because even two plain nodes differ in them."""
    if isinstance(value, dongting.Node):
        return value.path, unmarked(value).flags, value.value, value.version, value.child_version
    if isinstance(value, dict) and "base64" in value:
        return value["text"]
    if isinstance(value, dict):
        return {
            name: without_indexes(member)
            for name, member in unmarked(value).items()
            if not re.search(r"index|time|_ms$|session|^(writer|group|token|revert_to)$", name)
        }
    return [*map(without_indexes, value)] if isinstance(value, (list, tuple)) else value


@difference("Order")
def by_path(events):
    """Keep only the order of each path's changes, and their place among those of the directories above."""
    counts, placed = collections.Counter(), []
    for path, *rest in events:
        counts[path] += 1
        above = sum(count for other, count in counts.items() if is_below(path, other))
        placed.append((path, above, *rest))
    return sorted(placed, key=lambda event: event[:2])


@difference("Order")
def unordered(records):
    return sorted(without_indexes(records), key=lambda record: record.get("path", ""))


@difference("A listing")
def unmarked(item):
    if isinstance(item, dongting.Node):
        return item._replace(flags=item.flags & ~MOUNT)
    if item.get("kind") == "mount point":
        return item | {"kind": "directory"} | dict.fromkeys(item.keys() & {"value", "bytes"})
    return item


@difference("The past")
def is_refusal(ran):
    if ran.code == 0:
        return "so the log may begin too early or too late" in ran.err
    causes = (
        "(an)?other group|in the future|lower than|changed groups|is left out|cannot show|history"
    )
    return re.search(causes, ran.err)


@difference("The past")
def as_kept(records, state):
    """What a diff has if it says that it compares kept versions. Those skip new directories with temporary keys."""
    temporary = [node.path for node in state if node.is_temporary]
    return [
        record
        for record in without_indexes(records)
        if not record["path"].endswith((".owned", ".brief"))
        and not (record["directory"] and any(is_below(path, record["path"]) for path in temporary))
        and (record["change"] != "changed" or record["before"] != record["after"])
    ]


@difference("Groups inside each other")
def is_crosswise(lines):
    def group(path):
        mounts = [line.split("\t") for line in lines]
        return [group for top, group in sorted(mounts) if is_below(path, top)][-1:]

    return (
        group("app.b.x") == group("app.a") != group("app.b") in map(group, ("app.a.x", "app.a.y"))
    )


@difference("A directory's time to live")
def temporary_directory(parent):
    return f"{parent}.brief"  # Nothing is ever mounted there.


@difference("A snapshot file and the etcd gateway")
def exported(node):
    return node.ctl("export", "app", "--format", "json", code=None)[:2]


def test_the_manual_lists_the_same_differences(_):
    manual = pathlib.Path(lib.ROOT, "docs/operate/GROUPS.md").read_text(encoding="utf-8")
    section = manual.split("## What does not cross a mount point")[1].split("\n## ")[0]
    items = re.findall(r"^- (?:\*\*(.*?)[,:]?\*\*)?", section, re.MULTILINE)
    check_equal([re.sub(r"\[(.*)\]\(.*\)", r"\1", item) for item in items], [*DIFFERENCES])


# --- one node and its clients ---


def is_below(path, top):
    return f"{path}.".startswith(f"{top}.")


def events_of(watch, path):
    write = watch.next(PATIENCE_S)
    check(write is not None, f"the watch of {path} lacks a write")
    check(not write.reset, f"the watch of {path} has missed changes")
    return [
        (change.path, change.kind, change.value, change.previous and change.previous[:3])
        for change in write.changes
    ]


class Twin:
    def __init__(self, workspace, stack, name, groups):
        self.node = workspace.node(name, groups=groups)
        self.store = stack.enter_context(dongting.connect(self.node.endpoint, timeout=PATIENCE_S))
        self.session = self.store.open_session(7, ttl=3600)
        self.watches = {path: stack.enter_context(self.watch(path)) for path in WATCHED}
        command = "node", f"{lib.ROOT}/tests/e2e/twins.mjs", self.node.endpoint
        self.script = subprocess.Popen(
            command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
        )
        workspace.processes.append(self.script)
        self.javascript("get", "app")  # Its watch has begun.

    def javascript(self, *call):
        print(json.dumps(call), file=self.script.stdin, flush=True)
        return json.loads(self.script.stdout.readline())

    def watch(self, path, **options):
        return self.store.watch_writes(path, previous=True, **options)

    def ctl(self, *words, code=None, stdin=b""):
        flags = "--timeout", f"{PATIENCE_S}s", "-o", "json"
        return self.node.ctl(*flags, *map(str, words), code=code, stdin=stdin)

    def state(self):
        nodes = self.store.list("", recursive=True, meta=True)
        return [node for node in nodes if node.path.startswith(("app", "out"))]

    def feed(self, topic):
        return [
            (
                message["key"]["text"],
                message["value"],
                [header for header in message["headers"] if "index" not in str(header)],
            )
            for message in self.ctl("read", topic, code=0).records()
        ]


# --- both ---

# A moment: the path of a write, its index at each twin, their watches' cursors, and the number of writes until then.
Mark = collections.namedtuple("Mark", "path indexes cursors writes")


class Twins:
    def __init__(self, workspace, stack, seed):
        self.chance = random.Random(seed)
        self.story = []
        self.plain = Twin(workspace, stack, "plain", "1")
        self.sharded = Twin(workspace, stack, "sharded", f"1-{len(GROUPS)}")
        self.both = self.plain, self.sharded
        self.mover = stack.enter_context(ThreadPoolExecutor(1))
        self.everything = stack.enter_context(self.plain.watch(""))
        self.writes, self.marks, self.moves = [], [], []
        self.versioned = (None, "app", None, "app.a")[seed % 4]
        self.sources = ((), ("app",), ("app", "app.a.x"))[seed % 3]
        self.directories = []

    def directory(self):
        return self.chance.choice(DIRECTORIES)

    def key(self):
        return f"{self.directory()}.k{self.chance.randrange(3)}"

    def value(self):
        return str(self.chance.randrange(1000))

    def document(self, path):
        values = 1, "text", True, [1, 2], self.value()
        document = {f"k{n}": self.chance.choice(values) for n in self.chance.sample(range(3), 2)}
        for child in DIRECTORIES:
            parent, _, name = child.rpartition(".")
            if parent == path and self.chance.random() < 0.7:
                document[name] = self.document(child)
        return document

    def same(self, what, plain, sharded):
        plain, sharded = without_indexes(plain), without_indexes(sharded)
        if plain != sharded and isinstance(plain, list) and isinstance(sharded, list):
            lacks = [item for item in plain if item not in sharded]
            adds = [item for item in sharded if item not in plain]
            check(not lacks + adds, f"{what}: the sharded node lacks {lacks}, and adds {adds}")
        check_equal(sharded, plain, what)

    def call(self, what, function):
        def answer(twin):
            try:
                return function(twin)
            except dongting.DongtingError as error:
                return error.name

        self.story.append(f"library: {what}")
        self.same(what, *map(answer, self.both))

    def ctl(self, *words, stdin=b"", may_refuse=False):
        """A mark among the words stands for its index."""

        def spelled(side):
            return [word.indexes[side] if isinstance(word, Mark) else word for word in words]

        self.story.append(f"dtctl {' '.join(map(str, spelled(1)))} {stdin.decode()}")
        sharded = self.sharded.ctl(*spelled(1), stdin=stdin)
        if may_refuse and is_refusal(sharded):
            return None
        plain = self.plain.ctl(*spelled(0), stdin=stdin)
        self.same(f"the exit code ({plain.err!r}, {sharded.err!r})", plain.code, sharded.code)
        outputs = plain.records(), sharded.records()
        if "compares kept versions" in sharded.err and may_refuse:
            outputs = [as_kept(output, self.plain.state()) for output in outputs]
        elif "--undo" in words:
            outputs = map(unordered, outputs)
        elif "--at" in words:  # No history has child versions.
            outputs = [[item | {"child_version": 0} for item in output] for output in outputs]
        self.same("the output", *outputs)
        return plain, sharded

    def settle(self):
        """Compare the states, and what the watches have seen since the last call."""
        state = self.plain.state()
        self.same("the state", state, self.sharded.state())
        self.directories = [node.path for node in state if node.path in DIRECTORIES]
        self.plain.store.put("fence", "")
        while (events := events_of(self.everything, "the root"))[0][0] != "fence":
            self.writes.append(events)
            for path in WATCHED:
                if any(is_below(event[0], path) for event in events):
                    seen = [events_of(twin.watches[path], path) for twin in self.both]
                    self.same(f"the watch of {path}", *map(by_path, seen))
            if any(is_below(event[0], "app") for event in events):
                seen = [twin.javascript("next")["result"] for twin in self.both]
                self.same("the watch in JavaScript", *map(by_path, seen))
        time.sleep(0.002)  # The clocks cannot order two writes of one millisecond.

    def write(self, path, *words, **options):
        answers = self.ctl(*words, **options)
        count = len(self.writes)
        self.settle()
        if answers and len(self.writes) > count and "index" in answers[0].records()[-1]:
            indexes = [ran.records()[-1]["index"] for ran in answers]
            cursors = {path: watch.cursor for path, watch in self.sharded.watches.items()}
            if not path and self.sharded.watches["app"].at == indexes[1]:
                path = "app"  # The index is of its group.
            self.marks.append(Mark(path, indexes, cursors, len(self.writes)))
            self.story.append(f"  has the index {indexes[1]}")

    # --- the steps ---

    def put(self):
        directory = self.chance.choice(("app", self.directory()))
        self.write(directory, "put", "-p", f"{directory}.mark", self.value())

    def remove(self):
        path = self.chance.choice((self.key(), *DIRECTORIES[1:], self.directory()))
        flags = self.chance.choice(("-ry", "-ry", "-ry", "-rn", "-y", "-y --prefix k"))
        self.write(None, "rm", *flags.split(), path)

    def rename(self):
        choose = self.chance.choice((self.key, self.directory, self.directory))
        target = self.chance.choice((choose(), f"{self.directory()}.n{self.value()}"))
        self.write(None, "mv", "-p", choose(), target)

    def apply(self):
        path = self.chance.choice(("app", self.directory()))
        flags = self.chance.choice(((), ("--prune",)))
        text = json.dumps(self.document(path)).encode()
        self.write(None, "apply", "-", "--format", "json", "--to", path, *flags, stdin=text)

    def operation(self):
        return self.chance.choice(
            (
                ("put", [self.key(), self.value()], {}),
                ("put", [self.key(), self.value()], {}),
                ("increment", [self.key()], {}),
                ("put_next", [f"{self.directory()}.s", self.value()], {}),
                ("get", [self.key()], {}),
                ("remove", [self.directory()], {"recursive": True, "missing_ok": True}),
                ("move", [self.directory(), self.directory()], {}),
            )
        )

    def transact(self):
        key = self.key()
        branches = [[self.operation() for _ in range(count)] for count in (3, 2)]
        # A sequential number may start from an index, and those differ. So start it above them.
        for branch in branches:
            for at, (name, arguments, _) in reversed(list(enumerate(branch))):
                if name == "put_next":
                    branch.insert(at, ("put", [f"{arguments[0]}{4 * 10**11:020}", "0"], {}))

        def send(twin):
            made = [[getattr(do, n)(*a, **o) for n, a, o in branch] for branch in branches]
            done = twin.store.transaction([If.exists(key)], *made)
            results = zip(branches[not done.succeeded], done.results)
            return done.succeeded, [r for (name, _, _), r in results if name not in ("put", "move")]

        self.call(f"if {key} exists: {branches}", send)

    def javascript(self):
        call = self.chance.choice(
            (
                ("putMany", {self.key(): self.value() for _ in range(3)}),
                ("getMany", [self.key() for _ in range(3)]),
                ("count", self.directory(), {"recursive": True}),
                ("remove", self.directory(), {"recursive": True}),
                ("move", self.directory(), self.directory()),
            )
        )
        self.call(call, lambda twin: twin.javascript(*call))

    def own(self):
        parent = self.directory()
        kind = self.chance.randrange(5)
        if kind < 2:
            self.call(
                f"attach {parent}.owned",
                lambda twin: twin.store.put(f"{parent}.owned", "1", session=twin.session) > 0,
            )
        elif kind == 2:
            self.ctl("mkdir", "--ttl", "1h", temporary_directory(parent))
        else:
            for path in self.plain.store.session_info(self.plain.session).paths:
                self.call(f"remove {path}", lambda twin: twin.store.remove(path))
                self.settle()

    def read(self):
        path, keys = self.directory(), [self.key() for _ in range(3)]
        self.ctl(*self.chance.choice(("ls -Rv", "ls -l", "ls -Rc", "get -l")).split(), path)
        self.call(f"get_many {keys}", lambda twin: twin.store.get_many(keys))
        self.call("export", lambda twin: exported(twin.node))

    @difference("The past")
    def has_vanished(self, path, mark):
        """Whether a directory at or above a path was removed since a mark, and later one was moved or removed."""
        removals = [
            count
            for count, write in enumerate(self.writes[mark.writes :], mark.writes)
            if any(event[1] == "remove" and is_below(path, event[0]) for event in write)
        ]
        moves = [count for count, moved in self.moves if is_below(path, moved)]
        return removals and max(removals + moves) > removals[0]

    def earlier(self):
        """A mark, a path, and whether the sharded node may refuse to relate them."""
        mark = self.chance.choice(self.marks[-8:])
        path = self.chance.choice((mark.path or "app", mark.path or "app", self.directory()))
        return mark, path, path != mark.path

    def diff(self):
        mark, path, is_foreign = self.earlier()
        end = self.chance.choice(self.marks[self.marks.index(mark) :])
        self.ctl("diff", path, mark, may_refuse=is_foreign)
        self.ctl("diff", path, mark, end, may_refuse=is_foreign or end.path != path)
        self.ctl("get", f"{path}.mark", "--at", mark, may_refuse=is_foreign)
        self.ctl("ls", "-v", path, "--at", mark, may_refuse=True)
        if not is_foreign:
            indexes = dict(zip(self.both, mark.indexes))
            self.call("diff", lambda twin: twin.javascript("diff", path, indexes[twin]))

    def look_inside(self):
        """The past of a deep path leads through all the groups that have had a directory above it."""
        marks = [mark for mark in self.marks if mark.path == "app"]
        for mark in marks[:: len(marks) // 4 + 1]:
            for path in "app.a.x", "app.a.y.mark", "app.b.x.mark":
                self.ctl("diff", path, mark, may_refuse=True)

    def log(self):
        mark, path, is_foreign = self.earlier()
        self.ctl("log", path, "-n", 5)
        self.ctl("log", path, mark, "-n", 3, may_refuse=is_foreign)

    def revert(self):
        mark, path, is_foreign = self.earlier()
        flags = self.chance.choice(((), (), ("-m", "why"), ("--undo",)))
        self.write(None, "revert", path, mark, *flags, may_refuse=is_foreign)

    def resume(self):
        mark, path = self.chance.choice(self.marks[-8:]), self.chance.choice(WATCHED)
        self.resume_at(mark, path)

    def resume_at(self, mark, path):
        later = [e for write in self.writes[mark.writes :] for e in write if is_below(e[0], path)]
        for start in (mark.cursors[path], mark.indexes[1]) if later else ():
            self.story.append(f"dtctl watch {path} --from {start}")
            words = "watch", path, "-n", len(later), "-w", f"{PATIENCE_S}s", "--from"
            sharded = self.sharded.ctl(*words, start)
            if (
                start == mark.cursors[path] and not self.has_vanished(path, mark)
            ) or not is_refusal(sharded):
                plain = self.plain.ctl(*words, mark.indexes[0])
                self.same(f"the exit code ({sharded.err!r})", plain.code, sharded.code)
                seen = [[(r["path"]["text"], r) for r in ran.records()] for ran in (plain, sharded)]
                self.same("the resumed watch", *map(by_path, seen))

    def move(self):
        """Another step may run meanwhile."""
        path = self.chance.choice(self.directories + ["feeds"])
        words = "move-subtree", path, "--to", self.chance.choice(GROUPS)
        self.story.append(f"dtctl {' '.join(map(str, words))} &")
        moving = self.mover.submit(self.sharded.ctl, *words)
        if self.chance.random() < 0.3:
            self.chance.choice((self.transact, self.remove, self.rename, self.read))()
        owned = self.plain.store.session_info(self.plain.session)[2:]
        while not moving.done():
            found = self.sharded.store.session_info(self.sharded.session)[2:]
            self.same("session_info", owned, found)
            time.sleep(0.005)
        self.story.append(f"  the move exits with {moving.result().code}")
        self.settle()
        self.moves.append((len(self.writes), path))
        if is_crosswise(self.sharded.node.ctl("mounts").lines):
            self.sharded.ctl("move-subtree", "app.b.x", "--to", "parent", code=0)

    def fill(self):
        for directory in DIRECTORIES:
            self.write(directory, "put", "-p", f"{directory}.mark", "first")

    def tell(self, story):
        """Run fixed commands, and then look back at each of them."""
        self.fill()
        del self.marks[1:]
        for words in map(shlex.split, story.split(";")):
            if words[1] == "to":
                self.sharded.ctl("move-subtree", words[0], "--to", words[2], code=0)
                self.moves.append((len(self.writes), words[0]))
            elif words[0] == "mark":
                self.write(words[1], "put", "-p", f"{words[1]}.mark", self.value())
            else:
                self.write(None, *words)
        for mark, path in itertools.product(self.marks, WATCHED[:3]):
            self.resume_at(mark, path)
            self.ctl("diff", path, mark, may_refuse=path != mark.path)
            self.ctl("diff", path, self.marks[0], mark, may_refuse=path != mark.path)

    def run(self):
        if self.versioned:
            self.ctl("versions", self.versioned, "--count", 1000)
        for number, source in enumerate(self.sources):
            for twin in self.both:
                twin.ctl("topic", "add", f"feeds.{number}", "--source", source, code=0)
        self.fill()
        weights = {self.move: 8, self.put: 5, self.apply: 2, self.transact: 3, self.own: 1}
        weights |= {
            self.remove: 2,
            self.rename: 2,
            self.read: 1,
            self.resume: 2,
            self.javascript: 2,
        }
        weights |= {self.diff: 3, self.revert: 2, self.log: bool(self.versioned)}
        for step in self.chance.choices([*weights], [*weights.values()], k=STEPS):
            step()
            self.settle()
        self.ctl("log", self.versioned or "app")
        self.write(None, "rm", "-ry", "app.a")
        self.look_inside()
        for number, source in enumerate(self.sources):
            topic = f"feeds.{number}"
            fed = self.plain.feed(topic)
            with contextlib.suppress(lib.Failure):  # The comparison says what is missing.
                until(lambda: len(self.sharded.feed(topic)) >= len(fed), "the feed is complete")
            self.same(f"the feed of {source}", by_path(fed), by_path(self.sharded.feed(topic)))


# Rare sequences that new seeds have found. "PATH to GROUP" is a move.
STORIES = (
    "app to 2; txn 'then rm -r app' 'mv out app'",
    "app to 4; app.a to 2; app.a.x to 5; mark app; rm -ry app",
    "app.a to 2; app to 3; app to 4; app to 5; app to 3; mark app.a; rm -ry app; mark app.a.x",
    "app to 3; mark app; rm -ry app; mark app; app to 3; mark app",
    "app to 2; app.a to 3; mark app.a; app.a to 2; app to 1; mark app.a",
    "app.a to 2; mark app; mark app.a; app to 5; rm -ry app.a; mark app; rm -ry app",
    "app to 5; app.a to 3; txn 'then rm -r app.a' 'rm -r app'; mark app",
    "app.a to 2; app.a.x to 3; mark app.a.x; mark app; app.a.x to 5; rm -ry app.a",
    "app.a.x to 2; app to 4; app.a to 3; rm -ry app.a; mark app.a.x",
    "app.a to 2; app.b to 2; rm -ry app.a; mark app.a; mark app.b; mark app.a",
    "out to 2; mark out; mark app; out to 1; mark app",
    "app.a.x to 2; mark app; app.a to 4; rm -ry app.a.x; app to 2",
    "app to 3; app.a.x to 4; mv app.a app.b.n; app to 4; mark app.a.x",
)


def play(build, seed, story=None):
    """Returns whether the twins agree."""
    workspace, name = lib.Workspace(build), story or f"seed {seed}"
    with contextlib.ExitStack() as stack:
        stack.callback(workspace.close, False)
        twins = Twins(workspace, stack, seed)
        try:
            twins.tell(story) if story else twins.run()
        except (lib.Failure, dongting.DongtingError) as failure:
            print(twins.sharded.node.log()[-2000:], *twins.story, sep="\n")
            print(twins.sharded.node.ctl("mounts", code=None).text)
            print(f"{name} FAILED: {failure}", flush=True)
            return False
    print(f"{name} ok", flush=True)
    return True


def test_rare_removals_and_moves_behave_as_in_a_plain_tree(workspace):
    check_equal([story for story in STORIES if not play(workspace.build, 0, story)], [], "failures")


def test_a_sharded_tree_behaves_like_a_plain_one(workspace):
    seed, end, failed = OPTIONS.seed, time.monotonic() + OPTIONS.seconds, []
    while seed < OPTIONS.seed + OPTIONS.count or time.monotonic() < end:
        if not play(workspace.build, seed):
            failed.append(seed)
        seed += 1
    check_equal(failed, [], f"the failures among {seed - OPTIONS.seed} seeds")


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build")
    parser.add_argument(
        "--seed",
        type=int,
        default=secrets.randbelow(10**9),
        help="the first seed (default: a new one)",
    )
    parser.add_argument("--count", type=int, default=1, help="run at least so many seeds")
    parser.add_argument("--seconds", type=int, default=0, help="begin further seeds for this long")
    parser.add_argument("--stories", action="store_true", help="also run the fixed sequences")
    OPTIONS = parser.parse_args()
    sys.argv[1:] = [OPTIONS.build]
    if not OPTIONS.stories:
        sys.argv += "--except", test_rare_removals_and_moves_behave_as_in_a_plain_tree.__name__
    lib.main(globals())
