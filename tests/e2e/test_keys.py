#!/usr/bin/env python3
"""Keys for people: files that dtctl makes, and what it says where a key is missing, wrong or not to be had."""

from __future__ import annotations

import json
import os
import signal
import stat
import subprocess

import lib
from lib import check, check_equal

SOON_S = 3  # in which a person hears what is wrong with a key


def key(
    workspace: lib.Workspace, *arguments: str, code: int = 0, home: str | None = None
) -> lib.Ran:
    """dtctl key, for somebody whose home is the workspace."""
    return lib.run(
        [workspace.program("dtctl"), "key", *arguments],
        code=code,
        cwd=workspace.path,
        env={"HOME": home or workspace.path},
    )


def ctl(workspace: lib.Workspace, *arguments: str, code: int | None = 0, **env: str) -> lib.Ran:
    """dtctl. Without -e it runs where there is no network: its default may be somebody's node. Sockets that are files work there."""
    alone = [] if "-e" in arguments else ["unshare", "--map-root-user", "--net"]
    if (
        alone
        and subprocess.run([*alone, "true"], check=False, stderr=subprocess.DEVNULL).returncode != 0
    ):
        raise lib.Skipped("a network of its own needs user namespaces, or root")
    return lib.run(
        [*alone, workspace.program("dtctl"), *arguments],
        code=code,
        cwd=workspace.path,
        env={"HOME": workspace.path, **env},
    )


def read(workspace: lib.Workspace, name: str) -> str:
    with open(os.path.join(workspace.path, name), encoding="utf-8") as file:
        return file.read()


def secrets(text: str) -> list[str]:
    return [line.split('"')[1] for line in text.splitlines() if "secret-key" in line]


def check_told(ran: lib.Ran, code: int, *words: str) -> None:
    check_equal(ran.code, code, f"exit code of {ran.arguments}: {ran.err}")
    for word in words:
        check(word in ran.err, f"{word} is missing in: {ran.err}")


def test_files_are_made_for_their_owner_only(workspace: lib.Workspace) -> None:
    made = [
        key(workspace, "new-cluster", "cluster.key"),
        key(
            workspace,
            "new",
            "alice.key",
            "--name",
            "alice",
            "--cluster",
            "cluster.key",
            "-e",
            "db1,db2",
        ),
        key(workspace, "new", "--cluster", "cluster.key"),
    ]
    own = ".config/dongting/key"
    for name in ("cluster.key", "alice.key", own):
        path = os.path.join(workspace.path, name)
        check_equal(stat.S_IMODE(os.stat(path).st_mode), 0o600, name)
        shown = key(workspace, "show", name)
        for secret in secrets(read(workspace, name)):
            check(
                all(secret not in ran.text + ran.err for ran in [*made, shown]),
                f"{name} shows its secret",
            )
    check_equal(
        stat.S_IMODE(os.stat(os.path.dirname(os.path.join(workspace.path, own))).st_mode),
        0o700,
        "the directory",
    )
    cluster = json.loads(key(workspace, "show", "cluster.key", "-o", "json").text)
    alice = json.loads(key(workspace, "show", "alice.key", "-o", "json").text)
    check_equal((cluster["kind"], alice["kind"], alice["name"]), ("cluster", "client", "alice"))
    check_equal(alice["cluster_key"], cluster["public_key"])
    check_equal(alice["endpoints"], "tcp://db1:9332,tcp://db2:9332")
    check_equal(
        sorted(os.listdir(workspace.path)), [".config", "alice.key", "cluster.key"], "what is left"
    )


def test_commands_that_need_no_node_do_not_read_the_client_key(workspace: lib.Workspace) -> None:
    open(os.path.join(workspace.path, "empty"), "wb").close()
    for arguments in (
        ["key", "new-cluster", "c.key"],
        ["--version"],
        ["audit", "app", "empty"],
        ["snapshot", "status", "empty"],
    ):
        ran = lib.run(
            [workspace.program("dtctl"), *arguments],
            code=None,
            cwd=workspace.path,
            env={"DTCTL_KEY": "missing.key"},
        )
        check("missing.key" not in ran.err and ran.code != 2, f"{arguments}: {ran.err}")
    check("secret-key" in read(workspace, "c.key"), "the cluster key was made")


def test_a_key_is_not_lost_by_mistake(workspace: lib.Workspace) -> None:
    key(workspace, "new-cluster", "a.key")
    before = read(workspace, "a.key")
    for verb in ("new-cluster", "new"):
        check_told(key(workspace, verb, "a.key", code=4), 4, "a.key", "--force")
    check_equal(read(workspace, "a.key"), before)
    key(workspace, "new-cluster", "a.key", "--force")
    check(read(workspace, "a.key") != before, "--force makes a new one")
    check_told(key(workspace, "new", "missing/a.key", code=1), 1, "missing/a.key")


def test_what_cannot_be_is_told(workspace: lib.Workspace) -> None:
    key(workspace, "new-cluster", "cluster.key")
    key(workspace, "new", "alice.key", "--cluster", "cluster.key")
    check_told(key(workspace, "show", "none.key", code=3), 3, "none.key")
    check_told(
        key(workspace, "new", "b.key", "--cluster", "none.key", code=2), 2, "none.key", "64 digits"
    )
    check_told(
        key(workspace, "trust", "cluster.key", "cluster.key", code=2),
        2,
        "cluster.key is not the key of a client",
    )
    check_told(key(workspace, "rotate", "alice.key", code=2), 2, "the key of a client")
    check_told(key(workspace, "make", "x", code=2), 2, "new-cluster")
    check_told(
        key(workspace, "show", "alice.key", "--finish", code=2), 2, "show does not accept --finish"
    )
    check_told(key(workspace, "new", "b.key", "--name", 'a"b', code=2), 2, "--name")
    check_told(ctl(workspace, "--key", "cluster.key", "get", "a", code=2), 2, "only nodes may have")
    os.chmod(os.path.join(workspace.path, "alice.key"), 0o644)
    check_told(ctl(workspace, "--key", "alice.key", "get", "a", code=2), 2, "chmod 600 alice.key")


def test_a_system_that_cannot_encrypt_is_told(workspace: lib.Workspace) -> None:
    key(workspace, "new-cluster", "cluster.key")
    key(workspace, "new", "a.key", "--cluster", "cluster.key")
    plain = {"LD_PRELOAD": workspace.program("tests/e2e/libfake_plain.so")}
    for arguments, code in (
        (("key", "new-cluster", "b.key"), 1),
        (("--key", "a.key", "get", "a"), 2),
    ):
        check_told(ctl(workspace, *arguments, code=None, **plain), code, "cannot encrypt", "CURVE")
    check(not os.path.exists(os.path.join(workspace.path, "b.key")), "a file without a key")
    check_equal(
        ctl(workspace, "key", "show", "a.key", **plain).text, key(workspace, "show", "a.key").text
    )


def test_a_clusters_key_is_changed_in_steps(workspace: lib.Workspace) -> None:
    def keys(name: str) -> list[str]:
        shown = json.loads(key(workspace, "show", name, "-o", "json").text)
        names = (
            ("public_key", "old_key")
            if shown["kind"] == "cluster"
            else ("cluster_key", "cluster_key_2")
        )
        return [shown[name] for name in names if shown[name]]

    key(workspace, "new-cluster", "cluster.key")
    key(workspace, "new", "alice.key", "--cluster", "cluster.key", "--name", "alice")
    old = keys("cluster.key")
    key(workspace, "rotate", "cluster.key")
    both = keys("cluster.key")
    check_equal(both[1:], old)
    check_told(key(workspace, "rotate", "cluster.key", code=4), 4, "--finish")
    for cluster in ("cluster.key", ",".join(both)):
        key(workspace, "trust", "alice.key", cluster)
        check_equal(keys("alice.key"), both, cluster)
    check_told(key(workspace, "rotate", "cluster.key", "--finish", code=4), 4, "--switch")
    check_equal(keys("cluster.key"), both)
    key(workspace, "rotate", "cluster.key", "--switch")
    key(workspace, "rotate", "cluster.key", "--finish")
    check_equal(keys("cluster.key"), both[:1])
    key(workspace, "trust", "alice.key", both[0])
    check_equal(keys("alice.key"), both[:1])
    check_equal(json.loads(key(workspace, "show", "alice.key", "-o", "json").text)["name"], "alice")


def test_a_client_goes_on_while_the_clusters_key_is_changed(workspace: lib.Workspace) -> None:
    """The steps of docs/operate/SECURITY.md, with a client that stays connected and one that reconnects."""
    key(workspace, "new-cluster", "cluster.key")
    key(workspace, "new", "a.key", "--cluster", "cluster.key")
    node = workspace.node(cluster_key=os.path.join(workspace.path, "cluster.key"), insecure="yes")
    old = key(workspace, "show", "cluster.key", "-o", "json").record()["public_key"]

    def connects(cluster: str) -> bool:
        key(workspace, "new", "probe.key", "--cluster", cluster, "--force")
        return (
            ctl(workspace, "-e", node.endpoint, "--key", "probe.key", "get", "a", code=None).code
            == 0
        )

    def read_again() -> None:
        check(node.process is not None, "the node runs")
        node.process.send_signal(signal.SIGHUP)

    ctl(workspace, "-e", node.endpoint, "--key", "a.key", "put", "a", "1")

    def writes(value: str) -> None:
        assert shell.stdin and shell.stdout
        shell.stdin.write(f"put -o json a {value}\n")
        shell.stdin.flush()
        check('"index"' in shell.stdout.readline(), f"the shell writes {value}")

    key(workspace, "rotate", "cluster.key")
    key(workspace, "trust", "a.key", "cluster.key")
    new = key(workspace, "show", "cluster.key", "-o", "json").record()["public_key"]
    shell = subprocess.Popen(
        [
            workspace.program("dtctl"),
            "-e",
            node.endpoint,
            "--key",
            os.path.join(workspace.path, "a.key"),
            "shell",
        ],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
    )
    workspace.processes.append(shell)
    read_again()
    writes("2")
    check(connects(old), "the old one is still shown")
    key(workspace, "rotate", "cluster.key", "--switch")
    read_again()
    lib.until(lambda: connects(new), "the new one is shown")
    check(not connects(old), "the old one is shown no more")
    writes("3")
    key(workspace, "rotate", "cluster.key", "--finish")
    read_again()
    writes("4")
    check_equal(ctl(workspace, "-e", node.endpoint, "--key", "a.key", "get", "a").text, "4")
    assert shell.stdin
    shell.stdin.close()
    check_equal(shell.wait(), 0, "the shell's exit code")
    node.stop()


def test_the_users_own_key_is_used_where_a_node_wants_one(workspace: lib.Workspace) -> None:
    key(workspace, "new-cluster", "cluster.key")
    encrypted = workspace.node(
        "encrypted", cluster_key=os.path.join(workspace.path, "cluster.key"), insecure="yes"
    )
    plain = workspace.node("plain")
    check_told(
        ctl(workspace, "-e", encrypted.endpoint, "get", "a", code=5),
        5,
        encrypted.endpoint,
        "--key FILE",
        "dtctl key new",
    )
    key(workspace, "new", "--cluster", "cluster.key", "-e", encrypted.endpoint)
    own = os.path.join(workspace.path, ".config/dongting/key")
    for node in (encrypted, plain):
        ctl(workspace, "-e", node.endpoint, "put", "a", node.name)
        check_equal(ctl(workspace, "-e", node.endpoint, "get", "a").text, node.name)
        ctl(workspace, "-e", node.endpoint, "cluster")
        ctl(workspace, "-e", node.endpoint, "group", "ls")
        shell = lib.run(
            [workspace.program("dtctl"), "-e", node.endpoint, "shell"],
            stdin=b"get a\nget a -g 1\n",
            env={"HOME": workspace.path},
        )
        check_equal(shell.text, 2 * node.name)
    # Whatever key there is, the admin socket is open to who may read its directory.
    for node in (encrypted, plain):
        check_equal(
            ctl(
                workspace, "-e", f"ipc://{node.data_dir}/admin.sock", "get", "a", DTCTL_KEY=own
            ).text,
            node.name,
        )
    # A file of no use does not matter where none is needed.
    os.chmod(own, 0o644)
    check_equal(ctl(workspace, "-e", plain.endpoint, "get", "a").text, "plain")
    check_told(ctl(workspace, "-e", encrypted.endpoint, "get", "a", code=5), 5, f"chmod 600 {own}")
    encrypted.stop()
    plain.stop()


def test_a_key_that_was_named_says_where_the_nodes_are(workspace: lib.Workspace) -> None:
    key(workspace, "new-cluster", "cluster.key")
    service = f"ipc://{workspace.path}/service"
    node = workspace.node(
        start=False, cluster_key=os.path.join(workspace.path, "cluster.key"), insecure="yes"
    )
    node.start(wait=False, service=service)
    node.wait_log("dtd.* ready")
    key(workspace, "new", "--cluster", "cluster.key")
    own = os.path.join(workspace.path, ".config/dongting/key")
    with open(
        own, "a", encoding="utf-8"
    ) as file:  # as people edit it: key new names no socket of one machine
        file.write(f"endpoints = '{service}'\n")
    ctl(workspace, "--key", own, "put", "a", "1")
    check_equal(ctl(workspace, "get", "a", DTCTL_KEY=own).text, "1")
    # The user's own does not: dtctl asks this machine as ever, and says how to ask the others.
    check_told(
        ctl(workspace, "-t", "100ms", "get", "a", code=6), 6, "127.0.0.1:9332", f"--key {own}"
    )
    node.stop()


def test_benchmarks_take_a_key(workspace: lib.Workspace) -> None:
    key(workspace, "new-cluster", "cluster.key")
    key(workspace, "new", "a.key", "--cluster", "cluster.key")
    node = workspace.node(cluster_key=os.path.join(workspace.path, "cluster.key"), insecure="yes")
    bench = [
        workspace.program("dtkv/bench/dtbench"),
        "--endpoint",
        node.endpoint,
        "--op",
        "get",  # One slow sync could hold up all writes for the whole duration.
        "--key-count",
        "1",
        "--duration",
        "0.8",
        "--warmup",
        "0",
        "--want-rate",
        "1",
    ]
    ways: tuple[list[str], ...] = ([], ["--plain"])
    for way in ways:
        lib.run([*bench, *way, "--key", os.path.join(workspace.path, "a.key")])
    check("a key is needed" in lib.run(bench, code=3).err, "without a key")
    node.stop()


def test_who_has_a_wrong_key_hears_it_soon(workspace: lib.Workspace) -> None:
    for name in ("cluster", "other"):
        key(workspace, "new-cluster", f"{name}.key")
        key(workspace, "new", f"to-{name}.key", "--cluster", f"{name}.key")
    encrypted = workspace.node(
        "encrypted", cluster_key=os.path.join(workspace.path, "cluster.key"), insecure="yes"
    )
    plain = workspace.node("plain")
    cases = (
        (encrypted, "none", "a key is needed"),
        (encrypted, "to-other.key", "the key may be wrong"),
        (plain, "to-cluster.key", "not encrypted; leave the key out"),
    )
    for node, name, words in cases:

        def ask(node: lib.Node = node, name: str = name, words: str = words) -> None:
            ran = ctl(
                workspace, "-e", node.endpoint, "--key", name, "-t", "1m", "get", "a", code=None
            )
            check_told(ran, 5, node.endpoint, words)

        lib.in_time(SOON_S, [ask] * 3, words)
    encrypted.stop()
    plain.stop()


if __name__ == "__main__":
    lib.main(globals())
