"""What a new user types and reads first."""

import re
import shlex

import lib
from lib import check, check_equal

# What users of etcdctl and redis-cli guess, in order, with a part of the output.
WORKING = {
    "put a 1": "created",
    "get a": "1",
    "get a -w json": '"version"',
    "put a 2 --prev-kv": "1",
    "watch a --wait 1ms": "",
    "del a": "removed",
    "member list": "leader",
    "endpoint health": "ok",
    "endpoint status": "leader",
    "lease list": "",
    "move-leader 1": "",
    "snapshot save s.db": "",
    "snapshot status s.db": "",
    "compaction 3": "",
    "lock l true": "",
    "version": "node",
    "set b 1": "created",
    "SET b 5": "",
    "GET b": "5",
    "incr b": "6",
    "INCR b": "7",
    "incrby b 10": "17",
    "setnx c 1": "",
    "renamenx c d": "",
    "keys '*'": "b\nd\n",
    "list": "b\nd\n",
    "DEL b": "removed",
    "delete d": "removed",
    "ping": "",
    "PING": "",
    "info": "",
    "topic create t": "created",
    "publish t old": "",
    "PUBLISH t older": "",
}
# Guesses that mean something else here, with a part of the advice.
REFUSED = {
    "get k --prefix": "dtctl ls -Rv",
    "del k --prefix": "dtctl rm -r",
    "watch --prefix k": "dtctl watch PATH",
    "del k l": "rm KEY",
    "put k w --lease 1": "--attach",
    "lease grant 60": "session open",
    "alarm list": "cluster",
    "user list": "access show",
    "defrag": "not needed",
    "set k w EX 10": "--ttl",
    "setex k 10 w": "--ttl",
    "expire k 10": "--convert",
    "exists k": "get -l",
    "keys 'k*'": "--prefix",
    "decr k": "incr KEY -1",
    "mget k l": "txn",
    "rename k l": "mv KEY",
    "flushall": "rm -r",
}


def typed(node, line, code=0):
    dtctl = [node.workspace.program("dtctl"), "-e", node.endpoint]
    return lib.run([*dtctl, *shlex.split(line)], code=code, cwd=node.workspace.path)


def test_a_guess_works_or_is_refused_with_advice(workspace):
    node = workspace.node()
    for line, part in WORKING.items():
        text = typed(node, line).text
        check(part in text, f"{line}: {text}")
    subscriber = node.ctl_start("subscribe", "t", "--count", "1")
    lib.until(lambda: typed(node, "publish t new") and subscriber.poll() == 0, "a message arrives")
    check(b"new" in subscriber.stdout.read(), "a subscriber gets no earlier message")
    typed(node, "put k v")
    for line, part in REFUSED.items():
        said = typed(node, line, 2).err
        check(part in said, f"{line}: {said}")
    typed(node, "setnx k w", 4)
    typed(node, "del --prefix k . -y", 2)
    check_equal(typed(node, "get k").text, "v")
    check_equal(typed(node, "del --help").text, typed(node, "help rm").text)


def test_a_pattern_gets_a_note_and_stays_a_name(workspace):
    node = workspace.node()
    typed(node, "put -p app.key v")
    for line, more, part in (
        ("watch 'app.*' -w 1ms", "--from 1 --count 1", "app"),
        ("ls 'app.k*'", "", "key"),
        ("get '*'", "", "app"),
        ("rm 'app.*'", "-y", "removed 1"),
    ):
        advised = re.search("no wildcards.*? run dtctl ([^;\n]*)", typed(node, line, None).err)[1]
        check(part in typed(node, f"{advised} {more}").text, advised)
    for line in ("ls app --prefix 'k*'", "watch 'app.k?y' -w 1ms", "put 'app.*' star"):
        check("literally" in typed(node, line).err, line)
    ran = typed(node, "get 'app.*'")
    check_equal((ran.text, ran.err), ("star", ""))


def test_commands_that_create_paths_take_p(workspace):
    node = workspace.node()
    workspace.directory("files")
    workspace.file("files/a.json", '{"k": 1}')
    for line in (
        "topic add -p a.b.t",
        "queue add -p a.b.t q",
        "queue add -p c.d.t q",
        "queue show c.d.t q",
        "apply -p files/a.json --to e.f.g",
        "import -p files --to h.i.j",
    ):
        typed(node, line)
    check_equal(typed(node, "get e.f.g.k").lines, ["1"])
    check_equal(typed(node, "get h.i.j.a%2Ejson").lines, ['{"k": 1}'])


def test_dtctl_alone_shows_a_dozen_commands_that_work(workspace):
    node = workspace.node()
    ran = typed(node, "", 2)
    lines = re.findall(r"^  dtctl (.*?)  ", ran.err, re.M)
    check_equal((ran.text, len(lines)), ("", 12))
    for line in lines:
        typed(node, line + " -w 1ms" * line.startswith("watch"))


def test_the_help_of_dtd_begins_with_a_start_and_has_each_setting_once(workspace):
    dtd = workspace.program("dtd")
    text = lib.run([dtd, "--help"]).text
    check("dtd --data-dir" in text[:100] and "\nsecurity:\n  --cluster-key" in text, text)
    names = [line.split()[0] for line in lib.run([dtd, "--print-config"]).lines]
    check_equal(sorted(re.findall(r"^  --(\S+)", text, re.M)), sorted(names))


def test_a_new_node_does_not_alarm_its_user(workspace):
    node = workspace.node()
    check("needs" not in node.wait_log(r"memory limit for data.*")[0], "the worst case")
    check("cannot go back" not in node.ctl("cluster").text, "there is no upgrade")
    node.stop()
    workspace.node(memory_max="256MiB").wait_log(r"the node needs \d+ MiB")


if __name__ == "__main__":
    lib.main(globals())
