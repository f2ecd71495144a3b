#!/usr/bin/env python3
"""Who may do what, on real nodes: the first administrator, other groups, nodes that die."""

from __future__ import annotations

import os
import shlex
import shutil
from unittest import mock

import lib
from lib import check, check_equal
from helpers.access import DENIED, Guarded, add_group_to_joiner, start_joiner


def test_one_command_makes_an_administrator_also_when_the_key_was_lost(
    workspace: lib.Workspace,
) -> None:
    guarded = Guarded(workspace)
    guarded.admin("put", "a", "1")
    key = os.path.join(guarded.home, ".config/dongting/key")
    os.remove(key)
    check_equal(guarded.admin("get", "a", code=None).code, DENIED)
    guarded.init()
    check_equal(guarded.admin("get", "a").text, "1")
    alice = guarded.add("alice", "read a")
    check_equal(
        guarded.ask(alice, "access", "grant", "alice", "admin", ".", code=None).code, DENIED
    )


def test_init_promotes_only_a_key_that_it_was_given_or_has_made(workspace: lib.Workspace) -> None:
    guarded = Guarded(workspace)
    alice = guarded.add("alice", "read a")
    bob = guarded.add("bob")
    guarded.admin("access", "rm", "bob")
    own = os.path.join(guarded.home, ".config/dongting/key")
    new = os.path.join(workspace.path, "new.key")
    guarded.init()  # Its key is the administrator's already.
    rules = guarded.admin("access", "show").text
    os.rename(own, own + ".admin")
    shutil.copy(bob, own)
    init = ("access", "init", "--cluster", guarded.cluster_key)
    for arguments in (
        init,
        (*init, "--open"),
        (*init, new, "--name", "alice"),
        (*init, new, "--name", "anyone"),
    ):
        guarded.ask_locally(1, *arguments, code=4)
    with mock.patch.dict(os.environ, DTCTL_KEY=bob):
        guarded.ask_locally(1, *init, code=4)
    check_equal(guarded.ask(own + ".admin", "access", "show").text, rules)
    guarded.ask(alice, "put", "a", "1", code=DENIED)
    guarded.init(bob)
    guarded.ask(bob, "access", "grant", "anyone", "read", "a")


def test_a_revoke_that_leaves_the_access_fails(workspace: lib.Workspace) -> None:
    guarded = Guarded(workspace)
    guarded.admin("access", "grant", "--role", "reader", "read", "app")
    for number, (grants, revoked, left) in enumerate(
        (
            (["all app"], "read app.billing", "all app"),
            (["watch app", "read app"], "read app", "watch app"),
            (["read app.billing"], "read app", "read app.billing"),
            (["read app"], "all app", "read app"),
            (["role reader", "read app"], "read app", "role reader: read app"),
            (["role reader", "all ."], "role reader", "all ."),
            (["admin ."], "operate", "admin ."),
            (["admin ."], "backup", "admin ."),
            (["read .", "backup"], "backup", None),
            (["watch app", "read app"], "watch app", None),
            (["read app", "read apple", "write app"], "read app", None),
        )
    ):
        name = f"p{number}"
        guarded.add(name, *grants)
        revoke = ("access", "revoke", name, *revoked.split())
        ran = guarded.admin(*revoke, code=4 if left else 0)
        check(revoked not in guarded.admin("get", f"@access.who.{name}").lines, "the rule is gone")
        check(not left or f"{left}\n" in ran.err, ran.err)
        guarded.admin(*revoke, "--keep-others")
    key = guarded.add("alice", "all app")
    check("alice: key" in guarded.admin("access", "revoke", "p0", "key", key, code=4).err, "hers")
    guarded.admin("access", "grant", "anyone", "read", "app.public")
    for command in (("revoke", "alice", "key", key), ("rm", "alice")):
        said = guarded.admin("access", *command, code=4).err
        check("anyone: read app.public" in said, said)


def test_init_over_tcp_names_the_admin_socket(workspace: lib.Workspace) -> None:
    guarded = Guarded(workspace)
    stranger = os.path.join(workspace.path, "stranger.key")
    guarded.run("key", "new", stranger, "--cluster", guarded.cluster_key)
    os.remove(os.path.join(guarded.home, ".config/dongting/key"))
    for flags in ([], ["--key", stranger]):
        said = guarded.admin(*flags, "access", "init", stranger, code=DENIED).err
        check_equal(said.count("--endpoint ipc://DATA-DIR/admin.sock"), 1, said)
        check("--key FILE" not in said, said)


def test_mistakes_in_a_grant_are_explained(workspace: lib.Workspace) -> None:
    guarded = Guarded(workspace)
    guarded.add("alice")
    grant = ("access", "grant", "alice")
    ran = guarded.admin(*grant, "read", "/app/")
    check("note: /app/ is a single name" in ran.err and "read /app/" in ran.text, ran)
    check_equal(guarded.admin(*grant, "read", "etcd./app/").err, "")
    check_equal(guarded.admin("access", "revoke", "alice", "read", "/app/").err, "")
    for words, reason in (
        (["readwrite", "app"], "readwrite is not a permission"),
        (["read"], "must be followed by a path"),
        (["operate", "app"], "takes no path"),
        (["role"], "must be followed by the name of a role"),
    ):
        said = guarded.admin(*grant, *words, code=2).err
        check(reason in said, said)


def test_the_first_administrator_comes_by_any_admin_socket(workspace: lib.Workspace) -> None:
    home = workspace.directory("home")
    environment = {**os.environ, "HOME": home}
    key = os.path.join(workspace.path, "cluster.key")
    ctl = workspace.program("dtctl")
    lib.run([ctl, "key", "new-cluster", key])
    cluster = lib.Cluster(workspace, cluster_key=key).start()

    def ask_locally(number: int, *arguments: str, code: int | None = 0) -> lib.Ran:
        return lib.run(
            [ctl, "--endpoint", f"ipc://{cluster.nodes[number].data_dir}/admin.sock", *arguments],
            code=code,
            env=environment,
        )

    def follower() -> int:
        leader = 0
        while not leader:
            leader = int(ask_locally(1, "status", "-o", "json").record().get("leader") or 0)
        return next(number for number in cluster.nodes if number != leader)

    ask_locally(follower(), "access", "init", "--cluster", key)
    put = [ctl, "--endpoint", cluster.endpoints, "put", "a", "1"]
    lib.run(put, env=environment)
    lost = os.path.join(workspace.path, "lost.key")
    os.rename(os.path.join(home, ".config/dongting/key"), lost)
    ran = ask_locally(follower(), "access", "init", "--cluster", key)
    (revoke,) = (line for line in ran.err.splitlines() if "access revoke admin key" in line)
    lib.run([ctl, *shlex.split(revoke)[2:]], env=environment)
    lib.run([*put, "--key", lost], env=environment, code=DENIED)
    lib.run(put, env=environment)


def test_init_works_at_a_node_outside_the_first_group(workspace: lib.Workspace) -> None:
    guarded = Guarded(workspace, spare=1)
    joiner = start_joiner(guarded, "none")
    add_group_to_joiner(guarded)
    # The catalog tells the node where the first group is. It arrives with the first poll.
    joiner.wait_log("has generation 1 of the catalog")
    new = os.path.join(workspace.path, "new.key")
    guarded.ask_locally(2, "access", "init", new, "--cluster", guarded.cluster_key)
    guarded.ask(new, "access", "add", "alice", node=1)


def test_what_is_refused_says_what_is_missing(workspace: lib.Workspace) -> None:
    guarded = Guarded(workspace)
    guarded.admin("put", "-p", "app.db.host", "db1")
    alice = guarded.add("alice", "read app")
    check_equal(guarded.ask(alice, "get", "app.db.host").text, "db1")
    ran = guarded.ask(alice, "put", "app.db.host", "db2", code=DENIED)
    check(
        "alice may not write app.db.host; needs write on it or above (dtctl access show alice)"
        in ran.err,
        ran.err,
    )
    for command in (
        ["group", "set", "1", "sleep-after=5s"],
        ["snapshot", "take"],
        ["session", "ls"],
        ["watch", "--list"],
        ["slow"],
        ["node", "settings"],
        ["node", "set", "log-level", "debug"],
    ):
        check_equal(guarded.ask(alice, *command, code=None).code, DENIED, " ".join(command))
    ran = guarded.ask(alice, "ls", code=DENIED)
    check("alice may not read everything; needs read on ." in ran.err, ran.err)
    guarded.admin("access", "grant", "alice", "operate")
    guarded.ask(alice, "session", "ls")
    # What is asked, and what would be done, agree.
    check_equal(
        guarded.admin("access", "check", "alice", "write", "app.db", code=DENIED).text.strip(), "no"
    )
    check_equal(guarded.admin("access", "check", "alice", "read", "app.db").text.strip(), "yes")


def test_everybody_sees_his_own_rules(workspace: lib.Workspace) -> None:
    guarded = Guarded(workspace)
    guarded.admin("access", "grant", "--role", "reader", "read", "app")
    guarded.admin("access", "grant", "--role", "other", "read", "secret")
    alice = guarded.add("alice", "write app", "role reader")
    shown = guarded.ask(alice, "access", "show").lines
    check_equal(
        [line for line in shown if "    key" not in line],
        ["alice", "    write app", "    role reader", "role reader", "    read app"],
        "what she may",
    )
    check_equal(guarded.ask(alice, "access", "show", "alice").lines, shown[:4], "as refusals say")
    check_equal(guarded.ask(alice, "access", "check", "alice", "read", "app").text, "yes\n")
    for others in (["admin"], ["--role", "other"]):
        guarded.ask(alice, "access", "show", *others, code=DENIED)
    stranger = os.path.join(workspace.path, "stranger.key")
    guarded.run("key", "new", stranger, "--cluster", guarded.cluster_key)
    guarded.ask(stranger, "access", "show", code=DENIED)
    guarded.admin("access", "grant", "anyone", "read", "public")
    check_equal(
        guarded.ask(stranger, "access", "show").lines,
        ["anyone", "    read public"],
        "what all others may",
    )


def test_locks_and_watches_that_are_refused_say_what_is_missing(workspace: lib.Workspace) -> None:
    guarded = Guarded(workspace)
    alice = guarded.add("alice", "read app")
    for command, text in (
        ("lock a -- true", "needs lock on it or above"),
        ("elect a --value x -- true", "needs lock on it or above"),
        ("watch a", "needs watch on it or above"),
        ("watch .", "needs watch on ."),
        ("watch a -k", "needs list on it"),
        ("watch --list", "needs operate"),
        ("lock --list a", "needs read on it or above"),
        ("group add 5", "not added on any node"),
        ("group rm 1", "not done on 1 node"),
    ):
        ran = guarded.ask(alice, *command.split(), code=DENIED)
        check(text in ran.err, f"{command}: {ran.err}")
    folder = os.path.join(workspace.path, "snapshots")
    guarded.ask(alice, "snapshot", "save", folder, code=DENIED)
    check(not os.path.exists(folder), "nothing is left of it")


def test_who_may_lock_and_not_read_has_his_turn(workspace: lib.Workspace) -> None:
    guarded = Guarded(workspace)
    guarded.admin("mkdir", "jobs")
    alice = guarded.add("alice", "lock jobs")
    environment = {**os.environ, "HOME": guarded.home}
    holder = guarded.cluster.nodes[1].ctl_start(
        "lock", "jobs.a", "--", "sh", "-c", "echo held; sleep 2", env=environment
    )
    lib.until(lambda: os.read(holder.stdout.fileno(), 100), "it is held")
    check_equal(
        guarded.ask(alice, "lock", "jobs.a", "--wait", "20s", "--", "echo", "mine").text, "mine\n"
    )
    holder.communicate(timeout=30)
    check_equal(
        guarded.admin("lock", "--list", "jobs.a", code=None).code, 3, "nobody is left in the queue"
    )


def test_a_session_ends_with_its_program_though_the_node_asked_last_does_not_lead(
    workspace: lib.Workspace,
) -> None:
    guarded = Guarded(workspace, 3)
    guarded.admin("mkdir", "jobs")
    alice = guarded.add("alice", "lock jobs")
    environment = {**os.environ, "HOME": guarded.home}
    holder = guarded.cluster.nodes[guarded.leader()].ctl_start(
        "lock", "jobs.a", "--", "sh", "-c", "echo held; sleep 30", env=environment
    )
    lib.until(lambda: os.read(holder.stdout.fileno(), 100), "it is held")
    # She may not watch her place in the queue, and asks one node after the other for it.
    guarded.ask(alice, "lock", "jobs.a", "--wait", "1s", "--", "true", code=4)
    lib.until(
        lambda: len(guarded.admin("session", "ls").text.splitlines()) == 1,
        "the holder's alone is left",
        3,
    )


def test_who_takes_a_right_from_himself_hears_that_it_is_done(workspace: lib.Workspace) -> None:
    guarded = Guarded(workspace)
    check(
        "no role reader" in guarded.admin("access", "grant", "admin", "role", "reader").err,
        "a role that is not there",
    )
    guarded.admin("access", "grant", "anyone", "read", "public")
    ran = guarded.admin("access", "revoke", "admin", "admin", ".")
    check("it is done" in ran.err, ran.err)
    check("public" not in guarded.admin("access", "show").text, "his own are left")
    guarded.init(os.path.join(guarded.home, ".config/dongting/key"))
    check("public" in guarded.admin("access", "show").text, "all")


def test_a_key_that_is_named_becomes_the_administrators(workspace: lib.Workspace) -> None:
    guarded = Guarded(workspace)
    path = os.path.join(workspace.path, "own.key")
    guarded.run("key", "new", path, "--cluster", guarded.cluster_key)
    guarded.ask(path, "ls", code=DENIED)
    guarded.ask_locally(1, "--key", path, "access", "init", "--name", "second")
    guarded.ask(path, "ls")


def test_a_watch_ends_with_its_right(workspace: lib.Workspace) -> None:
    guarded = Guarded(workspace)
    guarded.admin("put", "-p", "app.a", "1")
    alice = guarded.add("alice", "watch app")
    process = guarded.cluster.nodes[1].ctl_start(
        "--key", alice, "watch", "-i", "app", env={**os.environ, "HOME": guarded.home}
    )
    lib.until(lambda: os.read(process.stdout.fileno(), 1000), "the first state")
    guarded.admin("access", "revoke", "alice", "watch", "app")
    guarded.admin("put", "app.a", "secret")
    text, errors = process.communicate(timeout=30)
    check(b"secret" not in text, text.decode())
    check_equal(process.returncode, DENIED, errors.decode())


def test_a_revoked_right_and_key_stay_so_when_the_leader_dies(workspace: lib.Workspace) -> None:
    guarded = Guarded(workspace, 3)
    guarded.admin("put", "a", "0")
    alice, bob = guarded.add("alice", "all a"), guarded.add("bob", "all a")
    guarded.ask(alice, "put", "a", "1")
    guarded.ask(bob, "put", "a", "2")
    first = guarded.leader()
    guarded.admin("access", "revoke", "alice", "all", "a")
    guarded.admin("access", "revoke", "bob", "key", bob)
    guarded.cluster.nodes[first].kill()
    guarded.leader()
    for number, node in guarded.cluster.nodes.items():
        if node.alive():
            for key in (alice, bob):
                ran = guarded.ask(key, "put", "a", "3", node=number, code=None)
                check_equal(ran.code, DENIED, ran.err)
    check_equal(guarded.admin("get", "a").text, "2")
    guarded.cluster.nodes[first].start()
    lib.until(
        lambda: guarded.ask_locally(first, "--consistency", "stale", "get", "a").text == "2",
        "it is back",
    )
    check_equal(
        guarded.ask(alice, "--consistency", "stale", "get", "a", node=first, code=None).code, DENIED
    )


def test_other_groups_judge_by_the_same_rules(workspace: lib.Workspace) -> None:
    guarded = Guarded(workspace, 3)
    for group in ("5", "6"):
        guarded.admin("group", "add", group)
    guarded.admin("mount", "sensors", "5")
    guarded.admin("put", "sensors.a", "1")
    alice = guarded.add("alice", "read sensors")
    check_equal(guarded.ask(alice, "get", "sensors.a").text, "1")
    check_equal(guarded.ask(alice, "put", "sensors.a", "2", code=None).code, DENIED)

    def hear(change: str, expected: int) -> None:
        guarded.admin("access", change, "alice", "write", "sensors")
        lib.until(
            lambda: guarded.ask(alice, "put", "sensors.a", "2", code=None).code == expected,
            "group 5 has heard",
        )

    # test_sim_spread asserts in virtual time that each change takes less than a second.
    hear("grant", 0)
    hear("revoke", DENIED)
    # A group that nobody used has its first rules all the same, also on nodes that have just begun.
    for node in guarded.cluster.nodes.values():
        node.stop()
    guarded.cluster.start()
    unused = ("--group", "6", "--timeout", "30s")  # The nodes may still be starting.
    check_equal(guarded.ask(alice, *unused, "get", "x", code=None).code, DENIED)
    check_equal(guarded.ask(alice, *unused, "put", "x", "1", code=None).code, DENIED)
    check_equal(guarded.admin(*unused, "get", "x", code=None).code, 3)


def test_who_administers_a_subtree_mounts_there_in_a_new_group(workspace: lib.Workspace) -> None:
    guarded = Guarded(workspace)
    guarded.admin("mkdir", "-p", "team.red")
    guarded.admin("group", "add", "104")
    alice, bob = guarded.add("alice", "admin team.red"), guarded.add("bob", "all team.red")
    guarded.ask(bob, "mount", "team.red.m", "104", code=DENIED)
    lib.until(
        lambda: guarded.ask(alice, "mount", "team.red.m", "104", code=None).code == 0,
        "group 104 has heard of her",
    )
    guarded.ask(alice, "put", "team.red.m.a", "1")
    check_equal(guarded.admin("--group", "104", "get", "team.red.m.a").text, "1")


def test_nobody_who_only_writes_lifts_his_limits(workspace: lib.Workspace) -> None:
    guarded = Guarded(workspace)
    guarded.admin("mkdir", "app")
    alice, bob = guarded.add("alice", "all ."), guarded.add("bob", "admin app")
    guarded.admin("quota", "set", "app", "--keys", "1")
    ran = guarded.ask(alice, "quota", "set", "app", "--keys", "9", code=DENIED)
    check("needs admin on it or above" in ran.err, ran.err)
    guarded.ask(alice, "quota", "rm", "app", code=DENIED)
    check(
        "keys=0/1 " in guarded.ask(alice, "quota", "show").text,
        "seeing them takes no more than before",
    )
    guarded.ask(bob, "quota", "set", "app", "--keys", "2")
    guarded.ask(bob, "quota", "set", ".", "--keys", "2", code=DENIED)
    guarded.ask(bob, "quota", "rm", "app")


def test_rules_are_in_backups(workspace: lib.Workspace) -> None:
    guarded = Guarded(workspace)
    guarded.admin("put", "a", "1")
    alice = guarded.add("alice", "read a")
    backup = os.path.join(workspace.path, "backup")
    guarded.admin("snapshot", "save", backup)
    guarded.cluster.nodes[1].stop()
    node = workspace.node("restored", start=False, cluster_key=guarded.cluster_key)
    lib.run([workspace.program("dtd"), "--restore", backup, "--data-dir", node.data_dir])
    node.start()
    arguments = ["--key", alice, "--endpoint", node.endpoint]
    check_equal(guarded.run(*arguments, "get", "a").text, "1")
    check_equal(guarded.run(*arguments, "put", "a", "2", code=None).code, DENIED)
    node.stop()


def test_a_path_as_long_as_a_key_is_read_as_a_file(workspace: lib.Workspace) -> None:
    guarded = Guarded(workspace)
    folder = os.path.dirname(workspace.directory("keys"))

    def ctl(*arguments: str, code: int = 0) -> lib.Ran:
        return lib.run(
            [guarded.ctl, "-e", guarded.cluster.endpoints, *arguments],
            code=code,
            cwd=folder,
            env={**os.environ, "HOME": guarded.home},
        )

    ctl("access", "add", "carol")
    ctl("access", "grant", "carol", "all", "a")
    for key, cluster in (
        ("keys/".ljust(36, "a") + ".key", "keys/".ljust(36, "b") + ".key"),
        ("A" * 40, "B" * 40),
        ("a" * 64, "b" * 64),
    ):
        os.link(guarded.cluster_key, os.path.join(folder, cluster))
        ctl("key", "new", key, "--cluster", cluster)
        ctl("access", "add", "carol", key)
        ctl("--key", key, "put", "a", "1")
        ctl("key", "trust", key, cluster)
        ctl("--key", key, "put", "a", "2")
        check_equal(ctl("access", "revoke", "carol", "key", key).err, "")
        ctl("--key", key, "put", "a", "3", code=DENIED)
    check(
        "nothing was revoked: carol has no rule 'key "
        in ctl("access", "revoke", "carol", "key", key).err,
        "a key that she lacks",
    )
    check(
        "nothing was revoked: carol has no rule 'all typo'"
        in ctl("access", "revoke", "carol", "all", "typo").err,
        "a grant that she lacks",
    )
    for missing in ("A" * 36 + ".key", "nowhere/".ljust(40, "a"), "keys/".ljust(40, "A")):
        for command in (
            ("access", "revoke", "carol", "key"),
            ("access", "add", "carol"),
            ("key", "trust", key),
            ("key", "new", "n", "--cluster"),
        ):
            check(
                missing in ctl(*command, missing, code=2).err, f"{command} names the missing file"
            )
    ctl(
        "access", "add", "carol", "/a.b/C+dEfGhIjKlMnOp-q/r:sTuVwXyZ01234.5"
    )  # a key may have slashes and dots
    own = "keys/".ljust(36, "c") + ".key"
    lib.run(
        [
            guarded.ctl,
            "-e",
            f"ipc://{guarded.cluster.nodes[1].data_dir}/admin.sock",
            "access",
            "init",
            own,
            "--cluster",
            guarded.cluster_key,
        ],
        cwd=folder,
    )
    ctl("--key", own, "put", "b", "1")


if __name__ == "__main__":
    lib.main(globals())
