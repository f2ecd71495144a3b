"""What dtctl does only after a yes, what it only shows, and how it ends when something went otherwise than asked."""

import os

import lib
from lib import Workspace, check, check_equal
from terminal import Terminal

REFUSED, IN_THE_WAY, ELSE, LOST = 2, 4, 10, 11  # exit codes


def test_only_a_yes_is_a_yes(workspace: Workspace) -> None:
    node = workspace.node()
    node.ctl("put", "-p", "d.k", "v")
    for answer, code in (("", REFUSED), ("n", REFUSED), ("yesterday", REFUSED), ("y", 0)):
        check_equal(node.ctl("ls", "-R").lines, ["d.", "d.k"], f"keys before the answer {answer!r}")
        terminal = Terminal(
            workspace,
            [workspace.program("dtctl"), "-e", str(node.endpoint), "rm", "-r", "d"],
            os.environ,
        )
        terminal.wait("[y/N] ")
        terminal.type(answer + "\r")
        check_equal(
            terminal.process.wait(lib.WAIT_S), code, f"exit code after the answer {answer!r}"
        )
    check_equal(node.ctl("ls").lines, [], "keys after a yes")


def test_a_dry_run_changes_no_key(workspace: Workspace) -> None:
    node = workspace.node()
    node.ctl("put", "-p", "d.k", "1")
    index = node.ctl("get", "-o", "json", "d.k").record()["modify_index"]
    node.ctl("put", "d.k", "2")
    before = node.ctl("ls", "-Rl").out  # with versions and indexes
    for arguments in (
        ["rm", "-r", "d"],
        ["rm", "-ry", "d"],
        ["revert", "d", str(index)],
        ["txn", "put d.k 3"],
    ):
        node.ctl(*arguments, "--dry-run")
        check_equal(node.ctl("ls", "-Rl").out, before, f"keys after {arguments} --dry-run")


def test_whoever_holds_a_lock_without_a_command_ends_when_it_is_lost(workspace: Workspace) -> None:
    node = workspace.node()
    for command in (
        ["lock", "a", "--lease", "4s"],
        ["elect", "b", "--lease", "4s", "--value", "me"],
    ):
        process = node.ctl_start(*command)
        check(int(process.stdout.readline()) > 0, "it has the lock")
        node.ctl("unlock", "--force", command[1])
        check_equal(process.wait(lib.WAIT_S), LOST, f"exit code of {command}")


def test_what_was_done_in_part_is_no_success(workspace: Workspace) -> None:
    node = workspace.node()
    node.ctl("put", "d", "in the way")
    workspace.file("files/d/k", b"v")
    workspace.file("files/e", b"v")
    ran = node.ctl("import", os.path.join(workspace.path, "files"), "--to", ".", code=IN_THE_WAY)
    check("1 keys" in ran.text and "refused" in ran.text, ran.text)
    node.ctl("batch", "-", stdin=b"put d.k 1\nput e 2\n", code=IN_THE_WAY)
    node.ctl("txn", "if absent e", "then put f 1", code=ELSE)
    check_equal(node.ctl("ls", "-Rv").lines, ["d\tin the way", "e\t2"])


def test_an_empty_text_is_no_condition_guard_or_bound(workspace):
    node = workspace.node()
    for key in "top", "d.a", "d.b", "d.sub.c":
        node.ctl("put", "-p", key, "1")
    backup = f"{workspace.path}/backup"
    node.ctl("backup", "save", backup)
    before = node.ctl("ls", "-Rv", ".").lines
    for line in (
        "rm d -y --prefix _",
        "rm d -y --from _",
        "rm d -y --from a --to _",
        "rm _ -y --prefix t",
        "rm -ry _",
        "rm d -y --all --to b",
        "put d.a 2 --guard _",
        "put d.a 2 --guard l=1 --guard _",
        "cas d.a 2 --value _",
        "cas d.a 2 --version _",
        "versions _ --off -y",
        "secret --off _",
        f"backup restore {backup} _ -y",
        f"backup restore {backup} d --to _ -y",
        "revert _ 1",
    ):
        node.ctl(*("" if word == "_" else word for word in line.split()), code=2)
    node.ctl("txn", "if exists ''", "then rm top", code=2)
    check_equal(node.ctl("ls", "-Rv", ".").lines, before)
    node.ctl("rm", "d", "--all", "-y")
    check_equal(node.ctl("ls", "-k", "d").lines, ["sub"])


if __name__ == "__main__":
    lib.main(globals())
