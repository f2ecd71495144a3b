"""dtctl shell and the completion of command lines, on a terminal and without one."""

import os
import time

import lib
from lib import check, check_equal
from terminal import Terminal


def test_lines_of_a_file_are_done_until_one_fails(workspace):
    node = workspace.node()
    lines = b"put -p a.b 'two  words' # a comment\n\nget a.b\nget none\nput a.c 1\n"
    ran = node.ctl("shell", stdin=lines, code=3)
    check("line 4 ended with exit code 3" in ran.err, ran.err)
    check(ran.out.endswith(b"two  words"), ran.out)
    node.ctl("get", "a.c", code=3)
    check_equal(node.ctl("shell", "-o", "json", stdin=b"get a.b\nexit\nget none").record()["bytes"], 10)
    check_equal(node.ctl("shell", stdin="put a.d 1\r\nget a.d\r\n".encode("utf-16")).out[-1:], b"1")
    node.ctl("shell", stdin=b"put a.c 'open", code=2)
    node.ctl("shell", stdin=b"put a.c -\nget a.b\n", code=1)
    node.ctl("get", "a.c", code=3)


def test_a_line_under_a_lock_leaves_nothing_to_the_next(workspace):
    node = workspace.node()
    ran = node.ctl("shell", stdin=b"lock -p a.lock -- sh -c 'echo $DONGTING_LOCK_PATH'\nput b 1\n")
    check("a.lock" in ran.text and "created" in ran.text, ran.text)


def test_a_line_that_asks_the_leader_leaves_the_connection_to_the_next(workspace):
    cluster = lib.Cluster(workspace).start()
    for node in cluster.nodes.values():  # one of them leads
        ran = node.ctl("shell", stdin=b"members\nput a 1\nmembers\nget a\n")
        check_equal(ran.text[-1], "1")


def test_a_terminal_completes_keys_and_survives_ctrl_c(workspace):
    node = workspace.node()
    node.ctl("put", "-p", "app.db.host", "db1.example")
    history = os.path.join(workspace.path, "history")
    env = {**os.environ, "TERM": "vt100", "DTCTL_HISTORY": history}
    shell = Terminal(workspace, [workspace.program("dtctl"), "-e", node.endpoint, "shell"], env)
    shell.wait("dongting> ")
    shell.type("get a\t")
    shell.wait("pp")
    shell.type(".d\t.h\t\n")
    shell.wait("db1.example")
    shell.wait("dongting> ")
    shell.type("get nothing")
    shell.wait("nothing")
    shell.interrupt("dongting> ")
    shell.type("lock -p a.lock\n")
    shell.wait("\r\n")
    shell.wait("\r\n")
    shell.interrupt("dongting> ")
    os.umask(own := os.umask(0o77))
    shell.type("lock -p b.lock -- sh -c umask\n")
    shell.wait(f"{own:04o}")  # the history's rights are not those of what commands make
    shell.wait("dongting> ")
    shell.type("exit\n")
    check_equal(shell.process.wait(lib.WAIT_S), 0, "exit code")
    with open(history, encoding="utf-8") as file:
        check("app.db.host" in file.read(), "the history is kept")
    check_equal(oct(os.stat(history).st_mode & 0o777), "0o600", "rights of the history")


def test_words_are_completed_for_scripts(workspace):
    node = workspace.node()
    for key in ("app.db.host", "app.db.port", "apple", "with.'a blank'"):
        node.ctl("put", "-p", key, "v")
    dtctl = workspace.program("dtctl")
    env = {"DTCTL_ENDPOINT": node.endpoint}

    def offered(*arguments):
        """Completion gives up on a node after 500 ms, so an empty answer that took so long says nothing."""
        def attempt():
            began = time.monotonic()
            ran = lib.run([dtctl, "complete", *arguments], env=env)
            return (ran.text or time.monotonic() - began < 0.5) and ran
        return lib.until(attempt, f"an answer in time to {arguments}")

    for words, found in (("im", "import |import-etcd |"), ("get ", "app|apple |with|"), ("get app.", "app.db|"),
                         ("get app.db", "app.db.host |app.db.port |"), ("get with.", ""), ("ls -o j", "json |"),
                         ("ls --output=j", "--output=json |"), ("import d --to=appl", "--to=apple |"), ("export apple x", ""),
                         ("-e 127.0.0.1:1 -t 10ms get ", ""), ("-g 1 get appl", "apple |"), ("-g 99 get appl", "")):
        arguments = ["--", *words.split(" ")]
        ran = offered(*arguments) if found else lib.run([dtctl, "complete", *arguments], env=env)
        check_equal(ran.text.replace("\n", "|"), found, words)
    check_equal(offered("--raw", "--", "get", "with.").text, "with.'a blank' \n")


def test_the_history_has_no_secret(workspace):
    node = workspace.node()
    node.ctl("put", "--secret", "old", "1")
    history = os.path.join(workspace.path, "history")
    env = {**os.environ, "TERM": "vt100", "DTCTL_HISTORY": history}
    shell = Terminal(workspace, [workspace.program("dtctl"), "-e", node.endpoint, "shell"], env)
    kept = ["put open 1", "secret late", "rm old"]
    for line in ("put --secret new hunter", "put old hunter", "cas --value hunter --remove new", "putt old hunter",
                 "put --secrt other hunter", "import-etcd root:hunter@here --bogus",
                 "txn 'put old hunter'", "put late hunter", *kept, "exit"):
        shell.wait("dongting> ")
        shell.type(line + "\n")
        shell.wait("\r\n")
    check_equal(shell.process.wait(lib.WAIT_S), 0, "exit code")
    with open(history, encoding="utf-8") as file:
        check_equal(file.read().replace("\\040", " ").splitlines()[1:], [*kept, "exit"])


if __name__ == "__main__":
    lib.main(globals())
