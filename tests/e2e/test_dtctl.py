"""dtctl against a real node: results, formats, exit codes."""

import base64
import json
import os

import lib
from lib import check, check_equal


def test_a_value_comes_back_byte_for_byte(workspace):
    node = workspace.node()
    every_byte = bytes(range(256))
    node.ctl("put", "k", "-", stdin=every_byte)
    check_equal(node.ctl("get", "k").out, every_byte)
    node.ctl("put", "k", "--file", workspace.file("value", every_byte[::-1]))
    check_equal(node.ctl("get", "k").out, every_byte[::-1])
    node.ctl("put", "k", "")
    check_equal(node.ctl("get", "k").out, b"")
    node.ctl("put", "k", "--", "-5")
    check_equal(node.ctl("get", "k").out, b"-5")
    check_equal(node.ctl("get", "--hex", "k").out, b"2d35\n")


def test_json_tells_of_a_node_what_there_is_to_tell(workspace):
    node = workspace.node()
    node.ctl("put", "-p", "a.b", "-", stdin=b"\xff\x00")
    node.ctl("put", "a.b", "caf\u00e9")
    record = node.ctl("get", "-o", "json", "a.b").record()
    check_equal(record["schema"], 1)
    check_equal(record["key"], {"base64": "YS5i", "text": "a.b"})
    check_equal(base64.b64decode(record["value"]["base64"]), "caf\u00e9".encode())
    check_equal(record["value"]["text"], "caf\u00e9")
    check_equal((record["kind"], record["version"], record["bytes"]), ("value", 2, 5))
    check(record["create_index"] < record["modify_index"] <= record["index"], record)
    check(record["modify_time_ms"] >= record["create_time_ms"] > 1_600_000_000_000, record)
    node.ctl("put", "a.c", "-", stdin=b"\xff")
    check("text" not in node.ctl("get", "-o", "json", "a.c").record()["value"], "text of no text")
    kinds = [record["kind"] for record in node.ctl("ls", "-R", "-o", "json").records()]
    check_equal(kinds, ["directory", "value", "value"], "kinds")


def test_each_failure_has_its_exit_code(workspace):
    node = workspace.node()
    node.ctl("put", "-p", "d.v", "1")
    for code, arguments in (
            (2, ["frobnicate"]), (2, ["put", "--parent", "k", "v"]), (2, ["get", "a..b"]),
            (2, ["put", "k"]), (2, ["get"]), (2, ["get", "a", "b"]), (2, ["put", ".", "v"]),
            (2, ["get", "--timeout", "5 s", "k"]), (2, ["get", "-o", "yaml", "k"]),
            (2, ["cas", "k", "new"]), (2, ["cas", "k", "--absent", "--version", "1", "new"]),
            (2, ["rm", "-r", "d"]), (2, ["get", "--group", "77", "d.v"]), (2, ["put", "--ttl", "36501d", "t", "v"]),
            (2, ["get", "--max-age", "0s", "d.v"]), (2, ["get", "--max-age", "1s", "--consistency", "readindex", "d.v"]),
            (3, ["get", "none"]), (3, ["put", "none.k", "v"]), (3, ["rm", "none"]),
            (3, ["ls", "none"]), (3, ["mkdir", "none.d"]), (3, ["export", "none", workspace.path]),
            (4, ["put", "d", "v"]), (4, ["put", "-p", "d.v.x", "v"]), (4, ["rm", "d"]),
            (4, ["mkdir", "d"]), (4, ["mkdir", "d.v"]), (4, ["ls", "d.v"]), (4, ["get", "d"]),
            (4, ["cas", "d.v", "--value", "2", "3"]), (4, ["cas", "d.v", "--absent", "3"]),
            (8, ["put", "k" * 9000, "v"]), (8, ["put", ".".join("k" * 200), "v"]),
    ):
        ran = node.ctl(*arguments, code=code)
        check_equal(ran.out, b"", f"output of {arguments}")
        check(ran.err.startswith("dtctl: "), f"{arguments}: {ran.err}")
    large = workspace.file("large", b"x" * (1024 * 1024 + 1))
    ran = node.ctl("put", "k", "--file", large, code=8)
    check("1048576" in ran.err, ran.err)
    check_equal(node.ctl("ls", "-Rv").text, "d.\nd.v\t1\n", "what is left")


def test_proposals_are_made_for_mistyped_words(workspace):
    dtctl = workspace.program("dtctl")
    check("did you mean put?" in lib.run([dtctl, "putt"], code=2).err, "command")
    check("in dtctl: rm" in lib.run([dtctl, "del"], code=2).err, "another store's command")
    check("in dtctl: not needed" in lib.run([dtctl, "defrag"], code=2).err, "a command that nobody needs")
    check("in dtctl: forget" in lib.run([dtctl, "compact"], code=2).err, "the command that discards history")
    check("did you mean --timeout?" in lib.run([dtctl, "ping", "--timout", "1s"], code=2).err, "flag")


def test_help_is_there_for_every_command(workspace):
    dtctl = workspace.program("dtctl")
    text = lib.run([dtctl, "help"]).text
    for command in ("put", "get", "rm", "mkdir", "ls", "tree", "cas", "batch", "import", "export",
                    "status", "info", "ping", "snapshot", "version", "completion"):
        check(f"  {command} " in text, f"{command} is missing in help")
        ours = lib.run([dtctl, command, "--help"]).text
        check(f"usage: dtctl {command}" in ours and f"dtctl {command}" in ours.split("usage:")[1], ours)
        check_equal(lib.run([dtctl, "help", command]).text, ours)
    for code in (*range(11), 130):
        check(f"\n  {code} " in text, f"exit code {code} is missing in help")


def test_a_node_that_is_not_there_is_exit_code_6_within_the_timeout(workspace):
    dtctl = workspace.program("dtctl")
    ran = lib.run([dtctl, "-e", "tcp://127.0.0.1:1", "--timeout", "300ms", "get", "k"], code=6,
                  wait_s=10)
    check("tcp://127.0.0.1:1" in ran.err and "300 ms" in ran.err, ran.err)


NEED_A_NODE = """
access init x.key --cluster cluster.key; access init x.key --open; access add a x.key; access show
access grant a read k; access revoke a read k; access rm a; access check a read k
get k; put k v; ls; rm k; rm -ry k; tree; mkdir d; mv k l; incr k; ttl k; cas k --absent v; txn -; batch -
watch k; watch --list; diff k 1; revert k 1; forget 1; versions k; log k; forget --versions k; raise-index 1; untrack k
render /dev/stdin:rendered --cache none; exec --env k --cache none -- true
topic add t; topic add t --partitions 2; topic set t --keep 1d; topic show t; topic list; topic rm t -y
topic trim t --before 1; publish t v; publish t --producer p; read t; position set t c first; position rm t c
timer set t n v --delay 1s; timer cancel t n; timer list t; timer show t n; producer list t; producer rm t p
work t --consumer q -- true; queue add t q; queue set t q --lease 1m; queue show t q; queue ls t; queue rm t q -y
queue pause t q; queue resume t q; queue seek t q first; queue jobs t q; queue dead t q; queue redrive t q 1
queue discard t q 1; lock k -- true; unlock k --force; elect k --observe
session open; session ls; session keepalive 1; session close 1
backup save b; snapshot take; snapshot save s; import . --to k; export k e
cluster; status; info; ping; slow; usage; debug bundle
node ls; node add 4; node drain 2; node remove 2; node replace 2 4; node settings; node set log-level debug
balance; plan ls; plan show 1; plan follow 1; plan cancel 1; catalog show; catalog set balance yes; catalog rebuild
members; member ls; member promote 2; member demote 2; member remove 2; config commit; config abort
transfer-leader; level show; level raise; group ls; group add 2; group rm 2; group status 2; group restart 2
group show 2; group set 2 sleep-after=0s; mount k 2; unmount k; mounts; move-subtree k --to 2; transactions
quota set k --keys 1; quota show; quota rm k; limit set a connections 1; limit show; limit rm a
"""


def test_commands_without_a_node_end_with_exit_code_6(workspace: lib.Workspace) -> None:
    dtctl = [workspace.program("dtctl"), "-e", f"ipc://{workspace.path}/none.sock", "-t", "10ms"]
    lib.run([dtctl[0], "key", "new-cluster", "cluster.key"], cwd=workspace.path)
    wrong = []
    for command in NEED_A_NODE.strip().replace("\n", ";").split(";"):
        home = {"HOME": workspace.path}
        ran = lib.run(dtctl + command.split(), None, b"put k v\n", home, workspace.path)
        if ran.code != 6:
            wrong.append((command, ran.code, ran.err))
    check(not wrong, str(wrong))


def batch_against_a_paused_node(workspace, line):
    """The result of a batch whose last line is sent to a node that stands still."""
    node = workspace.node()
    pipe_read, pipe_write = os.pipe()
    process = node.ctl_start("--timeout", "3s", "batch", f"/dev/fd/{pipe_read}",
                             pass_fds=(pipe_read,))
    os.close(pipe_read)
    # A run of lines is sent when a line with another verb follows: the last one waits for the end.
    os.write(pipe_write, b"put k 2\nrm none\n" + line)
    check_equal(process.stdout.readline() + process.stdout.readline(),
                b"1\tput\tk\tSUCCESS\n2\trm\tnone\tNOT_FOUND\n", "results")
    node.pause()
    os.close(pipe_write)
    err = process.communicate(timeout=30)[1].decode()
    node.resume()
    return process.returncode, err


def test_a_write_without_an_answer_is_exit_code_7(workspace):
    code, err = batch_against_a_paused_node(workspace, b"put k 3\n")
    check_equal(code, 7, f"exit code ({err})")
    check("may or may not" in err, err)


def test_a_read_without_an_answer_is_exit_code_6(workspace):
    code, err = batch_against_a_paused_node(workspace, b"get k\n")
    check_equal(code, 6, f"exit code ({err})")


def test_flags_come_from_the_environment_and_the_command_line_wins(workspace):
    node = workspace.node()
    node.ctl("put", "k", "1")
    dtctl = workspace.program("dtctl")
    env = {"DTCTL_ENDPOINT": node.endpoint, "DTCTL_OUTPUT": "json"}
    check_equal(lib.run([dtctl, "get", "k"], env=env).record()["value"]["text"], "1")
    check_equal(lib.run([dtctl, "get", "k", "-o", "simple"], env=env).out, b"1")
    host = node.endpoint.removeprefix("tcp://")
    check_equal(lib.run([dtctl, "-e", "127.0.0.1:1", "-e", host, "get", "k"]).out, b"1")
    env["DTCTL_TIMEOUT"] = "soon"
    check("soon" in lib.run([dtctl, "get", "k"], env=env, code=2).err, "environment is checked")


def test_cas_goes_by_value_version_index_and_absence(workspace):
    node = workspace.node()
    node.ctl("cas", "k", "--absent", "1")
    node.ctl("cas", "k", "--value", "1", "2")
    node.ctl("cas", "k", "--version", "2", "3")
    index = node.ctl("get", "-o", "json", "k").record()["modify_index"]
    node.ctl("cas", "k", "--index", str(index - 1), "9", code=4)
    node.ctl("cas", "k", "--index", str(index), "4")
    check_equal(node.ctl("get", "k").out, b"4")
    node.ctl("cas", "k", "--value", "4", "--remove")
    node.ctl("get", "k", code=3)
    node.ctl("cas", "k", "--version", "0", "new")
    check_equal(node.ctl("get", "k").out, b"new")


def test_a_batch_has_a_result_for_each_line(workspace):
    node = workspace.node()
    lines = (b"# a comment\nput a 1\nput \"b c\" 'two words'\nput none.x 1\n"
             b"rm a\nrm a\nget \"b c\"\n\nget a\nput e \"\\x00\\xff\"")
    ran = node.ctl("batch", "-", stdin=lines, code=3)
    check_equal(ran.lines, ["2\tput\ta\tSUCCESS", "3\tput\tb c\tSUCCESS",
                            "4\tput\tnone.x\tPARENT_DIR_NOT_EXISTS", "5\trm\ta\tSUCCESS",
                            "6\trm\ta\tNOT_FOUND", "7\tget\tb c\tSUCCESS\ttwo words",
                            "9\tget\ta\tNOT_FOUND", "10\tput\te\tSUCCESS"], "results")
    check("5 done, 3 failed" in ran.err, ran.err)
    check_equal(node.ctl("get", "e").out, b"\x00\xff")
    ran = node.ctl("batch", "-", stdin=b"put f 1\nput 'open\nput g 1\n", code=2)
    check("line 2, column 5: this quote is never closed" in ran.err, ran.err)
    check_equal(node.ctl("ls", "-k").lines, ["b c", "e", "f"], "keys")


def test_puts_and_removals_in_turn_share_log_entries_and_fail_separately(workspace):
    node = workspace.node()

    def applied():
        return node.ctl("status", "-o", "json").record()["applied_index"]

    lines = [line for i in range(300) for line in (f"put d.k {i}", f"put d.k {i}", "rm d.k")]
    results = ["SUCCESS", "SUCCESS_OVERWRITE", "SUCCESS"] * 300
    for failing, code, entries in ([], 0, 5), (["rm absent"], 3, 50):
        before = applied()
        text = "\n".join([*lines[:30], *failing, *lines[30:], f"put last{code} v"])
        ran = node.ctl("batch", "-p", workspace.file("batch", text.encode()), code=code)
        check_equal([line.split("\t")[3] for line in ran.lines],
                    [*results[:30], *["NOT_FOUND"] * len(failing), *results[30:], "SUCCESS"])
        check(applied() - before <= entries, f"{applied() - before} log entries")
    check_equal(node.ctl("ls", "-k", "d").lines, [])


def test_the_lines_before_a_change_of_verb_outlast_a_later_limit(workspace):
    node = workspace.node()
    ran = node.ctl("batch", "-", stdin=b"put a 1\nrm a\nput " + b"k" * 9000 + b" 1\n", code=8)
    check_equal(ran.lines, ["1\tput\ta\tSUCCESS", "2\trm\ta\tSUCCESS"])


def test_a_batch_is_read_as_editors_and_spreadsheets_save_it(workspace):
    node = workspace.node()
    lines = "put -x 'a;b, c'\nput e ä\n\nrm -x\n"
    rows = 'put,-x,"a;b, c"\nput,e,ä\n,,\nrm,-x,\n'
    texts = [lines, lines.replace("\n", "\r\n"), lines.replace("\n", "\r"), lines.strip(), lines.replace("put", "PUT"),
             rows, 'put;-x;"a;b, c"\nput;e;ä\n;;\nrm;-x;\n', 'put\t-x\ta;b, c\nput\te\tä\n\t\t\nrm\t-x\t\n']
    files = [text.encode() for text in texts] + [text.encode(code) for text in (lines, rows) for code in ("utf-8-sig", "utf-16")]
    for text in files:
        ran = node.ctl("batch", workspace.file("batch", text))
        check_equal([line.split("\t")[1:3] for line in ran.lines], [["put", "-x"], ["put", "e"], ["rm", "-x"]], repr(text))
        check_equal(node.ctl("get", "e").text, "ä", repr(text))


def test_a_file_without_end_is_refused_soon_and_named(workspace):
    node = workspace.node()
    ran = node.ctl("batch", "/dev/zero", code=2, wait_s=10)
    check("/dev/zero" in ran.err and "the text is damaged" in ran.err, ran.err)
    sparse = workspace.file("sparse", "put a ")
    os.truncate(sparse, 2**40)
    ran = node.ctl("batch", sparse, code=8, wait_s=10)
    check("sparse, line 1: it has more than" in ran.err, ran.err)
    ran = node.ctl("batch", "-", stdin="put a 1\n".encode("utf-32"), code=2)
    check("standard input" in ran.err and "save it as UTF-8" in ran.err, ran.err)


def test_a_line_with_tabs_that_a_table_means_otherwise_is_named(workspace):
    node = workspace.node()
    text = b"put\ta\tteam #1\n"
    ran = node.ctl("batch", "-", stdin=text)
    check("line 1: as a row of a table" in ran.err, ran.err)
    check_equal(node.ctl("get", "a").text, "team")
    check_equal(node.ctl("batch", "--tabs", "-", stdin=text).err, "")
    check_equal(node.ctl("get", "a").text, "team #1")


def test_an_atomic_batch_happens_whole_or_not_at_all(workspace):
    node = workspace.node()
    node.ctl("batch", "--atomic", "-", stdin=b"put a 1\nput b 2\n")
    ran = node.ctl("batch", "--atomic", "-", stdin=b"put a 9\nput none.x 1\nput b 9\n", code=3)
    check_equal([line.split("\t")[3] for line in ran.lines],
                ["BATCH_ABORTED", "PARENT_DIR_NOT_EXISTS", "BATCH_ABORTED"], "results")
    check_equal(node.ctl("ls", "-v").lines, ["a\t1", "b\t2"], "values")
    node.ctl("batch", "--atomic", "-", stdin=b"put a 9\nrm b\n", code=2)
    check_equal(node.ctl("ls", "-v").lines, ["a\t1", "b\t2"], "values")


def test_a_transaction_takes_the_branch_its_conditions_choose(workspace):
    node = workspace.node()
    node.ctl("txn", "if absent a", "then put -p d.a 'two words'", "incr n", code=0)
    lines = ("if value d.a 'two words'", "version n 1", "then put d.a \"\\xff\\n\"", "get d.a",
             "else get n")
    check_equal(node.ctl("txn", *lines).lines[1:],
                ["1\tput\td.a\tSUCCESS_OVERWRITE", "2\tget\td.a\tSUCCESS\t\\xff\\n"])
    check_equal(node.ctl("get", "d.a").out, b"\xff\n")
    ran = node.ctl("txn", "-o", "json", *lines, code=10)
    head, operation = ran.records()
    check_equal((head["branch"], head["succeeded"]), ("else", False))
    check_equal((operation["verb"], operation["value"]["text"]), ("get", "1"))
    # A failed operation undoes the others.
    ran = node.ctl("txn", "put n 5", "put d x", code=4)
    check_equal([line.split("\t")[3] for line in ran.lines], ["BATCH_ABORTED", "DIR_EXISTS"])
    check("line 2, put d" in ran.err, ran.err)
    check_equal(node.ctl("get", "n").out, b"1")
    # What -o json gives is taken back, and a file as well as standard input.
    value = node.ctl("get", "-o", "json", "d.a").record()["value"]
    text = json.dumps({"then": [{"verb": "put", "path": "copy", "value": value}]}).encode()
    node.ctl("txn", "-", stdin=text)
    node.ctl("txn", "--file", workspace.file("txn", b"if exists copy\nthen mv copy copy2\n"))
    for text in ("IF exists copy2\r\nThen put saved 1\r\n", "if;exists;copy2\r\nthen;put;saved;1\r\n",
                 '{"if": [{"verb": "exists", "path": "copy2"}],\r\n "then": [{"verb": "put", "path": "saved", "value": "1"}]}'):
        node.ctl("txn", "--file", workspace.file("txn", text.encode("utf-16")))
        node.ctl("rm", "saved")
    check_equal(node.ctl("get", "copy2").out, b"\xff\n")


def test_a_wrong_transaction_is_refused_before_it_is_sent(workspace):
    node = workspace.node()
    for code, said, arguments in (
            (2, "line 2, column 1", ["if exists a", "put a 1"]),
            (2, "there is no `fi`", ['{"fi": []}']), (2, "empty", ["# nothing"]),
            (2, "missing", []), (2, "given twice", ["-f", "x", "get a"]),
            (2, "single dots", ["put a..b 1"]), (2, "root is not a key", ["rm -r ."]),
            (8, "8192", ["get " + "k" * 9000]), (8, "1048576", ["-"]),
            (8, "make it several", ["-f", workspace.file("many", b"get a\n" * 100000)]),
            (2, "too many", ["-f", workspace.file("too-many", b"get a\n" * 100001)]),
            (2, "\\x1b", ['{"\\u001b]0;": 1}']),
    ):
        ran = node.ctl("txn", *arguments, code=code, stdin=b"put k " + b"v" * (1024 * 1024 + 1))
        check(said in ran.err, f"{arguments}: {ran.err}")
    check_equal(node.ctl("ls", "-R").out, b"")


def test_the_past_can_be_read_and_compared(workspace):
    node = workspace.node()
    node.ctl("put", "a", "1")
    node.ctl("put", "gone", "x")
    index = str(node.ctl("get", "-o", "json", "gone").record()["modify_index"])
    node.ctl("put", "a", "2")
    node.ctl("put", "-p", "d.b", "3")
    node.ctl("rm", "gone")
    check_equal(node.ctl("get", "--at", index, "a").out, b"1")
    node.ctl("get", "--at", index, "d.b", code=3)
    check_equal(node.ctl("diff", ".", index).lines,
                ["~ a\t1\t2", "+ d.", "+ d.b\t3", "- gone\tx"])
    check_equal(node.ctl("diff", "d", index).lines, ["+ d.", "+ d.b\t3"])
    check_equal(node.ctl("diff", ".", index, index).out, b"")
    records = node.ctl("diff", "-o", "json", ".", index).records()
    check_equal([record["change"] for record in records],
                ["changed", "created", "created", "removed"])
    check_equal((records[0]["before"]["text"], records[0]["after"]["text"]), ("1", "2"))
    # More than a page.
    lines = "".join(f"put m.k{i:05} v\n" for i in range(2500)).encode()
    node.ctl("batch", "-p", "-", stdin=lines)
    check_equal(len(node.ctl("diff", "-k", "m", index).lines), 2501)
    for code, arguments in ((2, ["diff", "."]), (2, ["diff", ".", "x"]), (2, ["diff", "a..b", "1"]),
                            (2, ["diff", ".", "5", "4"]), (2, ["get", "--at", "x", "a"]),
                            (2, ["get", "--at", "99999", "a"]), (2, ["diff", ".", "1", "99999"])):
        node.ctl(*arguments, code=code)


def test_children_between_two_names(workspace):
    node = workspace.node()
    node.ctl("batch", "-p", "-", stdin=b"".join(b"put jobs.%02d %d\n" % (i, i) for i in range(30)))
    index = node.ctl("put", "-o", "json", "jobs.05x.y", "-p", "1").records()[0]["index"]
    check_equal(node.ctl("ls", "jobs", "--from", "05", "--to", "07").lines, ["05", "05x.", "06"], "a range")
    check_equal(node.ctl("ls", "jobs", "--prefix", "1", "--reverse", "--limit", "2", "-v").lines, ["19\t19", "18\t18"], "the last ones")
    check_equal(node.ctl("ls", "jobs", "--to", "1", "-c").text, "11\n", "count")
    check_equal(node.ctl("rm", "jobs", "--prefix", "0", "-n").text, "would remove 10\n", "a dry run")
    node.ctl("rm", "jobs", "--prefix", "0", code=2)
    check(node.ctl("rm", "jobs", "--prefix", "0", "-y").text.startswith("removed 10, index "), "removed")
    check_equal(node.ctl("ls", "jobs", "--to", "1").text, "05x.\n", "directories stay")
    check_equal(len(node.ctl("ls", "jobs", "--at", str(index)).lines), 31, "as it was")
    lib.until(lambda: node.ctl("watch", "jobs", "--prefix", "2", "-i", "-w", "300ms").text.count("state jobs.") == 10, "the state of a range")
    for code, arguments in ((2, ["ls", "jobs", "--at", "999999"]), (2, ["ls", "jobs", "-R", "--prefix", "a"]), (3, ["ls", "no", "--prefix", "a"]),
                            (2, ["ls", "jobs", "--prefix", "a", "--to", "b"]), (4, ["ls", "jobs.11", "--from", "a"]), (2, ["rm", "-r", "jobs", "--to", "b"]),
                            (3, ["rm", "no", "--to", "b"]), (2, ["watch", "jobs", "--prefix", "a", "--depth", "node"])):
        node.ctl(*arguments, code=code)
    # More than one request may remove.
    node.ctl("batch", "-p", "-", stdin=b"".join(b"put many.n%05d 1\n" % i for i in range(12000)))
    check(node.ctl("rm", "many", "--from", "n00001", "-y").text.startswith("removed 11999, "), "in several requests")
    check_equal(node.ctl("ls", "many").text, "n00000\n", "what is left")


def test_listing_goes_through_all_pages_in_order(workspace):
    node = workspace.node()
    names = [f"n{i:05}" for i in range(25000)]
    puts = "".join(f"put big.{name} {name}\n" for name in names).encode()
    node.ctl("batch", "-p", "-", stdin=puts)
    check_equal(node.ctl("ls", "big").lines, names, "names")
    check_equal(node.ctl("ls", "-k", "big", "--limit", "12345").lines, names[:12345], "limited")
    check_equal(node.ctl("ls", "-c", "big").text, "25000\n", "count")
    check_equal(node.ctl("ls", "big", "--limit", "0").text, "", "none")
    check_equal(len(node.ctl("tree", "big").lines), 25003, "lines of the tree")


def test_a_subtree_over_the_batch_limit_is_removed_whole(workspace):
    node = workspace.node()
    puts = "".join(f"put big.d{i % 30}.e{i % 7}.n{i} v\n" for i in range(15000)).encode()
    node.ctl("batch", "-p", "-", stdin=puts)
    nodes = int(node.ctl("ls", "-Rc", "big").text)
    check_equal(node.ctl("rm", "-rn", "big").text, f"would remove {nodes + 1}\n")
    ran = node.ctl("rm", "-r", "big", code=2)
    check(str(nodes) in ran.err and "--yes" in ran.err, ran.err)
    check_equal(int(node.ctl("ls", "-Rc", "big").text), nodes, "nodes after a refusal")
    node.ctl("rm", "-ry", "big")
    check_equal(node.ctl("ls").text, "", "what is left")


def test_a_subtree_with_many_temporary_keys_is_removed_at_one_index(workspace):
    node = workspace.node()
    node.ctl("group", "set", "1", "batch-items-max=100")
    for i in range(110):
        node.ctl("put", "-p", "--ttl", "1h", f"big.d{i % 2}.n{i}", "v")
    before = int(node.ctl("rm", "-ry", "big.d0.n0").text.split()[-1])
    removed = node.ctl("rm", "-ry", "big").text
    check(removed.startswith("removed 112,"), removed)
    check(int(removed.split()[-1]) <= before + 3, removed)  # Sessions close and open in between.
    check_equal(node.ctl("ls").text, "", "what is left")


def test_tree_draws_branches(workspace):
    node = workspace.node()
    for key in ("a.b.c", "a.b.d", "a.e", "f"):
        node.ctl("put", "-p", key, "v")
    check_equal(node.ctl("tree").text, ".\n├── a\n│   ├── b\n│   │   ├── c\n│   │   └── d\n"
                                       "│   └── e\n└── f\n\ndirectories: 2, values: 4\n")
    check_equal(node.ctl("tree", "a", "-L", "1").text,
                "a\n├── b\n└── e\n\ndirectories: 1, values: 1\n")


def test_status_info_snapshot_and_ping_answer(workspace):
    node = workspace.node()
    node.ctl("put", "k", "v")
    info = node.ctl("info", "-o", "json").record()
    check_equal((info["value_bytes_max"], info["groups"]), (1024 * 1024, [1]), "info")
    check(node.ctl("status", "-o", "json").record(), "status")
    snapshot = node.ctl("snapshot", "take", "-o", "json").record()
    check(snapshot["index"] > 0 and snapshot["bytes"] > 0, snapshot)
    node.ctl("snapshot", "save", code=2)
    check(node.ctl("ping", "-o", "json").record()["round_trip_ms"] > 0, "round trip")
    check("node" in node.ctl("version").text, "version")


def test_a_node_by_itself_is_a_cluster_that_is_well(workspace):
    ran = workspace.node().ctl("cluster")
    check(" ok " in ran.text, ran.text)


def test_an_output_that_cannot_be_written_is_a_failure(workspace):
    node = workspace.node()
    node.ctl("put", "k", "v")
    ran = lib.run(["sh", "-c", f"{workspace.program('dtctl')} -e {node.endpoint} get k > /dev/full"],
                  code=1)
    check("No space left" in ran.err, ran.err)


def test_names_that_could_steer_a_terminal_are_escaped(workspace):
    node = workspace.node()
    node.ctl("batch", "-", stdin=b"put \"a\\x1b[31m\\n\" 'b\\'\n")
    check_equal(node.ctl("ls", "-v").text, "a\\x1b[31m\\n\tb\\\\\n")


def test_a_benchmark_says_whether_the_node_is_fast_enough(workspace):
    bench = [workspace.program("dtkv/bench/dtbench"), "--endpoint", workspace.node().endpoint, "--duration", "0.3", "--warmup", "0"]
    lib.run([*bench, "--want-rate", "1", "--want-p99", "100000"])
    check("at least 1000000000 wanted" in lib.run([*bench, "--want-rate", "1e9"], code=4).err, "it says why")
    lib.run([*bench, "--want-p99", "0.001"], code=4)
    lib.run([*bench, "--want-p99", "soon"], code=2)


def test_every_load_of_the_benchmark_is_answered(workspace):
    bench = [workspace.program("dtkv/bench/dtbench"), "--endpoint", workspace.node().endpoint, "--duration", "0.3", "--warmup", "0", "--key-count", "500",
             "--want-rate", "1", "--json"]
    for load in ("put", "get", "mixed", "list", "watch"):
        ran = lib.run([*bench, "--connections", "20", "--op", load])
        check_equal((ran.record()["op"], ran.record()["connections"], ran.record()["failed"]), (load, 20, 0))
    lib.run([*bench, "--plain", "--op", "mixed", "--reads", "50", "--value-size", "100000", "--key-count", "10", "--max-pending", "20"])
    check("needs --connections" in lib.run([*bench, "--op", "watch"], code=2).err, "watchers have connections of their own")


def test_dtbench_fails_every_read_of_a_value_with_one_wrong_byte(workspace):
    node = workspace.node()
    bench = [workspace.program("dtkv/bench/dtbench"), "--endpoint", node.endpoint, "--json", "--duration", "0.2",
             "--warmup", "0", "--value-size", "13", "--connections", "2"]
    lib.run([*bench, "--op", "get", "--key-count", "2"])
    for load, name in (("list", "key1"), ("get", "key0")):  # a list starts after key0
        good = node.ctl("get", f"benchmark.{name}").out
        for place in (0, 12):  # in a whole word, and in the rest
            bad = good[:place] + bytes([good[place] ^ 1]) + good[place + 1:]
            node.ctl("put", f"benchmark.{name}", "-f", workspace.file("bad", bad))
            record = lib.run([*bench, "--op", load, "--key-count", "1", "--no-preload"], code=1).record()
            check(record["failed"] >= record["requests"] > 0, f"{load}, byte {place}: {record}")


def test_revert_brings_a_subtree_back_or_does_nothing(workspace):
    node = workspace.node()
    for key, value in (("app.a", "1"), ("app.b.c", "2"), ("app.b.d", "3"), ("app.turns", "value"), ("other", "1")):
        node.ctl("put", "-p", key, value)
    before = node.ctl("ls", "-Rv", "app").out
    index = node.ctl("get", "-o", "json", "other").record()["modify_index"]
    node.ctl("put", "app.a", "changed")
    node.ctl("rm", "-ry", "app.b")
    node.ctl("rm", "app.turns")
    node.ctl("put", "-p", "app.turns.directory.now", "x")
    node.ctl("put", "-p", "app.new.deep", "x")
    node.ctl("put", "other", "2")
    changed = node.ctl("ls", "-Rv", "app").out
    middle = node.ctl("get", "-o", "json", "other").record()["modify_index"]
    plan = node.ctl("revert", "-n", "app", str(index)).text
    check("+ app.b." in plan and "~ app.a\n" in plan and "- app.new.deep" in plan, plan)
    check_equal(node.ctl("ls", "-Rv", "app").out, changed, "a dry run")
    node.ctl("revert", "app", str(index))
    check_equal(node.ctl("ls", "-Rv", "app").out, before, "reverted")
    check_equal(node.ctl("get", "other").out, b"2", "what stands elsewhere")
    node.ctl("revert", "app", str(middle))
    check_equal(node.ctl("ls", "-Rv", "app").out, changed, "reverted again")
    node.ctl("put", "--ttl", "1h", "app.temporary", "x")
    check("temporary keys stay" in node.ctl("revert", "app", str(middle)).err, "temporary keys")
    node.ctl("revert", "app", "x", code=2)
    for command in ("revert", "diff"):
        check("is in the future" in node.ctl(command, "app", "99999", code=2).err, "an index of the future")


def test_temporary_keys_are_converted_and_owned(workspace):
    node = workspace.node()
    node.ctl("put", "--ttl", "1h", "k", "1")
    check("--keep-ttl" in node.ctl("put", "k", "2", code=4).err, "the remedy is named")
    node.ctl("put", "--keep-ttl", "k", "2")
    check_equal(node.ctl("get", "-o", "json", "k").record()["ttl_ms"], 3600000)
    for key, ttl_ms in (("k", 3600000), ("new", 7200000)):
        node.ctl("put", "--keep-ttl", "--ttl", "2h", key, "2")
        check_equal(node.ctl("get", "-o", "json", key).record()["ttl_ms"], ttl_ms)
    node.ctl("put", "--convert", "k", "3")
    check("leave out" in node.ctl("put", "--keep-ttl", "--ttl", "1h", "k", "4", code=4).err, "the remedy works")
    check("--convert" in node.ctl("put", "--ttl", "1h", "k", "4", code=4).err, "the remedy is named")
    node.ctl("put", "--convert", "--ttl", "1h", "k", "4")
    session = node.ctl("session", "open").text.strip()
    node.ctl("put", "--owned", "mine", "1", code=2)
    node.ctl("put", "--session", session, "--owned", "mine", "1")
    node.ctl("mkdir", "--session", session, "--owned", "ours")
    check("--session" in node.ctl("rm", "mine", code=4).err, "only its session may")
    node.ctl("rm", "mine", "--session", session)
    node.ctl("session", "close", session)
    node.ctl("ls", "ours", code=3)


if __name__ == "__main__":
    lib.main(globals())
