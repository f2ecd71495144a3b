"""dtctl render and dtctl exec: files and environments that follow a subtree."""

from __future__ import annotations

import contextlib
import json
import os
import re
import shutil
import signal
import subprocess
import textwrap
from pathlib import Path

import lib
from lib import check, check_equal, until
from helpers.access import Guarded

ERROR, USAGE, NOT_FOUND, DENIED, UNAVAILABLE = 1, 2, 3, 5, 6
RENDER = ("render", "--from", "shop", "in:out")
EXEC = ("exec", "--env", "shop")
PRINT = ("--", "printenv", "SQL_HOST")
BRIEFLY = ("--timeout", "100ms")
IDLE = "while :; do sleep 0.05; done"


class Site:
    """A directory with a template and a cache, in which dtctl runs."""

    def __init__(self, workspace: lib.Workspace, endpoint: str, *flags: str) -> None:
        self.workspace = workspace
        self.path = Path(workspace.directory("site"))
        self.dtctl = [os.path.abspath(workspace.program("dtctl")), "-e", endpoint, *flags]
        self.env = {"CACHE_DIRECTORY": str(self.path / "cache"), "DTCTL_TIMEOUT": "30s"}
        self.write("in", "{{sql.host}} {{sql.password}}")
        self.put("a")

    def run(self, *arguments: str, code: int | None = 0, stdin: bytes = b"") -> lib.Ran:
        return lib.run([*self.dtctl, *arguments], code, stdin, self.env, self.path)

    def start(self, *arguments: str) -> subprocess.Popen[bytes]:
        with open(self.path / "log", "ab") as log:
            process = subprocess.Popen(
                [*self.dtctl, *arguments],
                stdin=subprocess.DEVNULL,
                stderr=log,
                cwd=self.path,
                env={**os.environ, **self.env},
                preexec_fn=lib._die_with_parent,
            )
        self.workspace.processes.append(process)
        return process

    def put(self, value: str) -> None:
        self.run("mkdir", "-p", "shop.sql", code=None)
        lines = f"put shop.sql.host {value}\nput shop.sql.password {value}\n"
        self.run("txn", "-", stdin=lines.encode())

    def write(self, name: str, text: str) -> None:
        (self.path / "next").write_text(text)
        (self.path / "next").rename(self.path / name)

    def read(self, name: str) -> str:
        file = self.path / name
        return file.read_text() if file.exists() else ""

    def expect(self, name: str, text: str) -> None:
        try:
            until(lambda: text in self.read(name), f"{text!r} in {name}")
        except lib.Failure as failure:
            raise lib.Failure(f"{failure}\n{self.read('log')}") from None

    def refuses(self, code: int, text: str, *arguments: str) -> None:
        ran = self.run(*arguments, code=code)
        check(text in ran.err and not ran.out, f"expected {text!r}: {ran}")


def test_a_file_is_replaced_only_when_it_changes_and_keeps_its_permissions(
    workspace: lib.Workspace,
) -> None:
    site = Site(workspace, workspace.node().endpoint)
    real = site.path / "real"
    real.write_text("old")
    real.chmod(0o440)
    if os.geteuid() == 0:
        os.chown(real, 1234, 4321)
    (site.path / "out").symlink_to("real")
    old = real.stat()
    with open(real) as reader:
        for _ in range(2):
            site.run(*RENDER, "in:new", "--mode", "600", "--", "sh", "-c", "cat real new >> seen")
        check_equal(reader.read(), "old")
    check_equal(site.read("seen"), "a aa a")
    new = real.stat()
    check_equal((new.st_mode, new.st_uid, new.st_gid), (old.st_mode, old.st_uid, old.st_gid))
    check_equal((site.path / "new").stat().st_mode & 0o777, 0o600)


def test_a_watched_file_follows_values_types_and_names(workspace: lib.Workspace) -> None:
    site = Site(workspace, workspace.node().endpoint)
    site.write("in", "{{sql.host}}:{{#d.l}}{{.}},{{/d.l}}{{#d.m.*}}{{*}}={{.}};{{/d.m.*}}$")
    site.run("mkdir", "-p", "shop.d.m")
    site.start(*RENDER, "--watch", "--settle", "0s")
    for lines, text in [
        ("put shop.sql.host b", "b:$"),
        ("put shop.d.m.a%2Eb null\nput shop.d.m.a-b 1", "b:a.b=null;a-b=1;$"),
        ("""put shop.d.m.%types '{"null":["a%2Eb"]}'""", "b:a.b=;a-b=1;$"),
        ("""put shop.d.m.a%2Eb x\nput shop.d.m.%types '{"null":["a%2Eb"]}'""", "b:a.b=x;a-b=1;$"),
        ("put shop.d.m.a%2Eb null", "b:a.b=;a-b=1;$"),
        ("rm shop.d.m.a%2Eb\nput shop.d.m.c 2", "b:a-b=1;c=2;$"),
        ("rm shop.d.m.c\nput shop.d.l k", "b:k,a-b=1;$"),
        ("""rm shop.d.l\nput -p shop.d.l.%types '{"list":true}'""", "b:a-b=1;$"),
        ("put shop.d.l.10 y\nput shop.d.l.2 x", "b:x,y,a-b=1;$"),
        ("put shop.d.l.10 z\nput shop.sql.host c", "c:x,z,a-b=1;$"),
    ]:
        site.run("txn", "-", stdin=f"{lines}\n".encode())
        site.expect("out", text)


def test_a_failure_changes_no_file(workspace: lib.Workspace) -> None:
    site = Site(workspace, workspace.node(groups="1,2").endpoint)
    site.write("out", "old")
    site.write("typo", "\n{{hots}}")
    os.mkfifo(site.path / "pipe")
    site.refuses(ERROR, "typo:2", *RENDER, "typo:other")
    site.refuses(ERROR, "check command failed", *RENDER, "--check", 'grep -q old "$1"')
    site.refuses(ERROR, "killing", *RENDER, "--check", "sleep 999", "--command-timeout", "1ms")
    site.refuses(USAGE, "written twice", *RENDER, "in:./out")
    site.refuses(USAGE, "is a template", *RENDER, "in:in")
    site.refuses(USAGE, "not a regular file", *RENDER, "in:pipe")
    site.refuses(USAGE, "TEMPLATE:FILE", *RENDER, "reload")
    site.refuses(NOT_FOUND, "does not exist", "render", "--from", "shpo", "in:out")
    site.run("mount", "shop.far", "2")
    check_equal(site.read("out"), "old")
    check_equal(list(site.path.glob(".*")), [], "drafts left behind")
    site.run("put", "shop.far.hots", "far")
    site.run("render", "--from", "shop.far", "typo:out", "--check", 'grep -q far "$1"')
    check_equal(site.read("out"), "\nfar")


def test_files_follow_a_subtree_to_another_group(workspace: lib.Workspace) -> None:
    site = Site(workspace, workspace.node(groups="1,2").endpoint)
    site.start(*RENDER, "--watch")
    site.expect("out", "a a")
    for path, value in (("shop.sql", "b"), ("shop", "c")):
        site.run("move-subtree", path, "--to", "2")
        site.put(value)
        site.expect("out", f"{value} {value}")
        check_equal(site.run(*EXEC, "--", "printenv", "SQL_HOST").lines, [value])


def test_a_password_with_a_quote_gives_valid_json_or_an_error(workspace: lib.Workspace) -> None:
    site = Site(workspace, workspace.node().endpoint)
    site.run("put", "shop.sql.password", 'a"\\b')
    site.write("plain", '{"p": "{{sql.password}}"}')
    site.write("tag", '{"p": {{ sql.password | tojson }} }')
    site.write("all.jq", "{p: .sql.password}")
    site.write("1.json", "{}")
    site.refuses(ERROR, "is not valid JSON", *RENDER[:-1], "plain:1.json")
    check_equal(site.read("1.json"), "{}")
    site.run(*RENDER[:-1], "tag:2.json", "all.jq:3.json")
    check_equal([json.loads(site.read(f"{n}.json")) for n in (2, 3)], [{"p": 'a"\\b'}] * 2)


def _child_seconds(pid: int) -> float:
    """The processor time that the running children of a process have used, outside of the kernel."""
    ticks = 0
    for stat in Path("/proc").glob("[0-9]*/stat"):
        with contextlib.suppress(OSError):
            fields = stat.read_bytes().rsplit(b")", 1)[1].split()
            ticks += int(fields[11]) if int(fields[1]) == pid else 0
    return ticks / os.sysconf("SC_CLK_TCK")


def test_a_watch_survives_an_endless_or_huge_expression(workspace: lib.Workspace) -> None:
    site = Site(workspace, workspace.node().endpoint)
    site.write("in", '{{sql.host}}\n{{ sql.host | until(. != "endless"; .) }}')
    site.write("huge", '{{ sql.host | if . == "huge" then .[:0] | [.] | .[2e8] = 1 else . end }}')
    render = site.start(*RENDER, "huge:other", "--watch", "--settle", "0s")
    site.expect("out", "a\na")
    site.put("huge")
    site.expect("log", "huge:1: ")
    site.put("endless")
    # The next value comes during the endless run. Otherwise a retry could take as long again.
    until(lambda: _child_seconds(render.pid) > 1, "the expression runs", period_s=0.1)
    check_equal(site.read("out"), "a\na")
    site.put("b")
    site.expect("log", "in:2: the expression did not finish")
    site.expect("other", "b")


def test_the_manuals_upstream_survives_its_last_server(workspace: lib.Workspace) -> None:
    nginx = shutil.which("nginx", path=os.environ["PATH"] + ":/usr/sbin")
    if not nginx:
        raise lib.Skipped("there is no nginx")
    site = Site(workspace, workspace.node().endpoint)
    manual = Path(lib.ROOT, "docs/use/PROGRAMS.md").read_text(encoding="utf-8")
    (example,) = re.findall(r"^    upstream shop \{.*?^    \}\n", manual, re.M | re.S)
    site.write("in", textwrap.dedent(example))
    kinds = ("client_body", "proxy", "fastcgi", "uwsgi", "scgi")
    paths = "".join(f"{kind}_temp_path temp; " for kind in kinds)
    site.write("main", f"pid pid; events {{}} http {{ access_log off; {paths} include out; }}")
    site.run("put", "-p", "shop.pool.size", "4")
    server = "shop.servers.127%2E0%2E0%2E1:8080"
    for change in ("put", "-p", server, "up"), ("rm", server), ("rm", "-r", "shop.servers"):
        site.run(*change)
        site.run(*RENDER)
        check_equal(":8080" in site.read("out"), change[0] == "put")
        lib.run([nginx, "-t", "-p", f"{site.path}/", "-e", "stderr", "-c", "main"])


def test_a_preview_writes_nothing_and_masks_secrets(workspace: lib.Workspace) -> None:
    site = Site(workspace, workspace.node().endpoint)
    site.write("in", "host={{sql.host}}\nsame\npw={{sql.password}}\nb {{sql.password | @base64}}\n")
    site.write("out", "host=old\nsame\npw=hidden\nb aGlkZGVu\ngone hidden\n")
    before = sorted(site.path.rglob("*")), site.read("out")
    preview = (*RENDER, "--dry-run", "--", "touch", "reloaded")
    start = "--- out\n+++ out\n@@ -1,1 +1,1 @@\n-host=old\n+host=a\n@@ -3,3 +3,2 @@\n"
    end = "-pw=hidden\n-b aGlkZGVu\n-gone hidden\n+pw=a\n+b YQ==\n"
    check_equal(site.run(*preview).text, start + end)
    site.run("put", "shop.sql.%types", '{"secret":["password"]}')
    end = "-pw *\n-b *\n-*\n+pw *\n+b *\n".replace("*", "*" * 8)
    check_equal(site.run(*preview).text, start + end)
    check_equal([each["diff"] for each in site.run("-ojson", *preview).records()], [start + end])
    check_equal((sorted(site.path.rglob("*")), site.read("out")), before)
    site.write("out", "host=user:a@old\n")
    check("-host ********\n" in site.run(*preview).text, "a secret that the template has dropped")
    site.run("put", "shop.%types", '{"secret":["."]}')
    site.write("in", "host={{host}}")
    shown = site.run("render", "-n", "--from", "shop.sql", "in:new").text
    check("+host ********" in shown, shown)


def test_a_preview_sends_no_escape_codes_to_a_terminal(workspace: lib.Workspace) -> None:
    node = workspace.node()
    site = Site(workspace, node.endpoint)
    site.write("in", "{{sql.host}}\n")
    site.run("put", "shop.sql.host", "\x1b[2J")
    check("+\x1b[2J\n" in site.run(*RENDER, "-n").text, "a pipe gets the exact diff")
    screen, terminal = os.openpty()
    command = [workspace.program("dtctl"), "-e", node.endpoint, *RENDER, "-n", "--cache", "none"]
    subprocess.run(command, stdout=terminal, cwd=site.path, check=True, timeout=lib.WAIT_S)
    os.close(terminal)
    with open(screen, "rb") as lines:
        check_equal(next(line for line in lines if b"[2J" in line), b"+\\x1b[2J\r\n")


def test_a_followed_key_is_read_by_its_type(workspace: lib.Workspace) -> None:
    site = Site(workspace, workspace.node().endpoint)
    site.run("put", "--type", "number", "shop.ratio", "1")
    site.write("in", "<{{ratio}}>")
    site.start(*RENDER, "--watch")
    site.expect("out", "<1>")
    for given, plain in (".50", "<0.50>"), ("5.", "<5.0>"):
        site.run("put", "shop.ratio", given)
        site.expect("out", plain)


def test_layers_are_merged_and_cached(workspace: lib.Workspace) -> None:
    node = workspace.node()
    site = Site(workspace, node.endpoint)
    for path, document in (
        ("base", b"{sql: {host: x, port: 1}, l: [a, b], k: {a: 1}}"),
        ("prod", b"{sql: {port: 2}, l: [c], k: plain}"),
    ):
        site.run("apply", "-", "--format", "yaml", "--to", path, stdin=document)
    site.write("all.jq", ".")
    render = (
        "render",
        "all.jq:out",
        *(f"--from={path}" for path in ("base", "prod", "shop", "web")),
    )
    run = ("exec", "--env", "base", "--env", "prod", "--prefix", "X_")
    site.refuses(NOT_FOUND, "web: it does not exist", *render)
    site.refuses(USAGE, "also give it", *render, "--optional", "wbe")
    site.refuses(ERROR, "must be a directory", *render[:-1], "--from", "prod.k")
    site.refuses(USAGE, "needs render --watch", *RENDER, "--stagger", "1s")
    for flags in (), BRIEFLY:
        site.run(*render, "--optional", "web", *flags)
        expected = {"k": "plain", "l": ["c"], "sql": {"host": "a", "port": 2, "password": "a"}}
        check_equal(json.loads(site.read("out")), expected)
        lines = site.run(*run, *flags, "--", "env").lines
        variables = [line for line in lines if line.startswith("X_")]
        check_equal(variables, ["X_K=plain", "X_K_A=1", "X_L_0=c", "X_SQL_HOST=x", "X_SQL_PORT=2"])
        (site.path / "out").unlink()
        if not flags:
            node.stop()


def test_a_later_layer_wins_in_any_spelling_and_keeps_the_type(workspace: lib.Workspace) -> None:
    site = Site(workspace, workspace.node().endpoint)
    for path, document in (
        ("base", b"{web: {port: 80}, db.pool.max: 1, debug: true, size: 1, a-b: 1}"),
        ("prod", b"{web.port: '81', db: {pool.max: 2}, debug: 'False', size: big, A_B: 2}"),
    ):
        site.run("apply", "-", "--format", "yaml", "--to", path, stdin=document)
    site.write("in", "{{web | tojson}} {{db.pool.max}}{{#debug}} debug{{/debug}}")
    render = ("render", "--from", "base", "--from", "prod", "in:out")
    site.run(*render)
    check_equal(site.read("out"), '{"port":81} 2')
    site.run("put", "prod.debug", "flase")
    site.refuses(ERROR, "neither true nor false: debug", *render)
    site.run("put", "prod.debug", "no")
    show = ("--", "printenv", "WEB_PORT", "DB_POOL_MAX", "A_B")
    run = ("exec", "--env", "base", "--env", "prod", *show)
    check_equal(site.run(*run).lines, ["81", "2", "2"])
    site.run("put", "-p", "prod.web.port", "82")
    site.refuses(ERROR, "would both set WEB_PORT", *run)


def test_a_write_to_several_layers_is_seen_whole(workspace: lib.Workspace) -> None:
    site = Site(workspace, workspace.node(groups="1,2").endpoint)
    site.run("mount", "far", "2")
    site.write("in", "{{a}} {{b}} {{c}}\n")
    layers = ("--from", "shop", "--from", "near", "--from", "far", "--optional", "near")
    site.run("txn", "put shop.a 0", "put shop.b 0", "put -p far.c 0")
    site.start(
        "render", *layers, "in:out", "-w", "--settle=0s", "--", "sh", "-c", "cat out >> seen"
    )
    site.expect("seen", "0 0 0")
    for n in range(1, 31):
        site.run("txn", f"put shop.a {n}", f"put -p near.b {n}", f"put far.c {n}")
    site.expect("seen", "30 30 30")
    check(
        all(len(set(line.split())) == 1 for line in site.read("seen").splitlines()), "torn layers"
    )


def test_changes_wait_for_the_end_of_a_burst_and_for_their_turn(workspace: lib.Workspace) -> None:
    site = Site(workspace, workspace.node().endpoint)
    flags = {
        "quiet": ("--settle", "1h"),
        "bounded": ("--settle", "1h", "--settle-max", "200ms"),
        **{f"staggered{n}": ("--stagger", "1000h") for n in range(3)},
    }
    for name, each in flags.items():
        site.start(*RENDER[:-1], f"in:{name}", "--watch", *each)
        site.expect(name, "a a")
    site.put("b")
    site.expect("bounded", "b b")
    until(lambda: site.read("log").count("for --stagger") == 3, "three delays")
    delays = [float(each) for each in re.findall(r"waiting (\S+) s", site.read("log"))]
    check(len(set(delays)) > 1, delays)
    check_equal(site.read("quiet"), "a a")
    early = [n for n in range(3) if site.read(f"staggered{n}") != "a a"]
    check(len(early) <= sum(delay < 600 for delay in delays), early)


def test_a_failed_reload_is_run_again(workspace: lib.Workspace) -> None:
    site = Site(workspace, workspace.node().endpoint)
    reload = ("--", "sh", "-c", "test -e works && cat out >> seen")
    for _ in range(2):
        site.refuses(ERROR, "reload command failed", *RENDER, *reload)
    site.start(*RENDER, "--watch", *reload)
    site.expect("log", "it will be run again")
    site.write("works", "")
    site.expect("seen", "a a")
    until(lambda: not list(site.path.glob(".*")), "the marker is removed")


def test_files_follow_whole_writes_and_templates_over_a_killed_leader(
    workspace: lib.Workspace,
) -> None:
    cluster = lib.Cluster(workspace).start()
    site = Site(workspace, cluster.endpoints)
    process = site.start(*RENDER, "in:two", "-w", "--", "sh", "-c", "paste out two >> seen")
    site.expect("seen", "a a")
    for value in "bcdef":
        site.put(value)
    leader = cluster.leader()
    cluster.nodes[leader].kill()
    cluster.leader(but=leader)
    site.put("g")
    site.expect("seen", "g g")
    check(all(len(set(line.split())) == 1 for line in site.read("seen").splitlines()), "torn files")
    site.write("in", "{{#open}}")
    site.expect("log", "keeping the previous template")
    site.write("in", "new {{sql.host}}")
    site.expect("seen", "new g\tnew g")
    (site.path / "out").unlink()
    site.expect("out", "new g")
    process.terminate()
    check_equal(process.wait(lib.WAIT_S), -signal.SIGTERM)


def test_the_whole_tree_has_temporary_keys_but_no_locks_topics_or_quotas(
    workspace: lib.Workspace,
) -> None:
    site = Site(workspace, workspace.node().endpoint)
    site.run("put", "10%2E0%2E0%2E5", "up", "--ttl", "1h")
    site.run("topic", "add", "events")
    site.run("quota", "set", "shop", "--bytes", "1MiB")
    site.write("in", "{{#*}}{{*}} {{/*}}")
    site.run("lock", "held", "--", *site.dtctl, "render", "in:out")
    check_equal(site.read("out"), "10.0.0.5 shop ")


def test_keys_cannot_set_dangerous_or_ambiguous_variables(workspace: lib.Workspace) -> None:
    site = Site(workspace, workspace.node().endpoint)
    site.env["INHERITED"] = "mine"
    for key, value, text in (
        ("ld-preload", b"x", "LD_PRELOAD"),
        ("path", b"x", "cannot set PATH"),
        ("inherited", b"x", "already set"),
        ("sql_host", b"x", "would both set SQL_HOST"),
        ("1st", b"x", "not a valid name"),
        ("zero", b"a\0b", "zero byte"),
        ("long", b"x" * 140_000, "128 KiB"),
    ):
        site.run("put", f"shop.{key}", "-", stdin=value)
        site.refuses(ERROR, text, *EXEC, *PRINT)
        site.run("rm", f"shop.{key}")
    site.run("put", "shop.inherited", "stored")
    show = ("--", "printenv", "INHERITED")
    check_equal(site.run(*EXEC, "--allow", "INHERITED", *show).lines, ["stored"])
    check_equal(site.run(*EXEC, "--prefix", "X_", *show, "X_INHERITED").lines, ["mine", "stored"])


def test_a_program_is_restarted_and_gets_signals(workspace: lib.Workspace) -> None:
    site = Site(workspace, workspace.node().endpoint)
    check_equal(site.run(*EXEC, "--", "sh", "-c", "cat; exit 42", code=42, stdin=b"in").out, b"in")
    site.refuses(127, "cannot run", *EXEC, "--once", "--", "./missing")
    script = f"trap '' TERM; trap 'exit 9' USR1; echo $SQL_HOST $SQL_PASSWORD >> seen; {IDLE}"
    process = site.start(*EXEC, "--grace", "10ms", "--", "sh", "-c", script)
    site.expect("seen", "a a")
    site.run("put", "shop.path", "x")
    site.expect("log", "cannot set PATH")
    site.put("b")
    site.run("rm", "shop.path")
    site.expect("seen", "b b")
    process.send_signal(signal.SIGUSR1)
    check_equal(process.wait(lib.WAIT_S), 9)
    check_equal(site.read("seen"), "a a\nb b\n")


def test_a_registration_restarts_unless_it_is_ignored_and_a_restart_names_its_key(
    workspace: lib.Workspace,
) -> None:
    site = Site(workspace, workspace.node().endpoint)
    site.run("put", "-p", "shop.web.one", "1", "--ttl", "1h")
    for name, flags in ("seen", ("--temporary", "ignore")), ("eager", ()):
        script = f"echo $SQL_HOST $WEB_ONE $WEB_TWO >> {name}; exec sleep 999"
        site.start(*EXEC, *flags, "--", "sh", "-c", script)
        site.expect(name, "a 1\n")
    site.run("put", "shop.web.two", "2", "--ttl", "1h")
    site.expect("log", "because of shop.web.two")
    site.expect("eager", "a 1 2\n")
    site.put("hush")
    site.expect("seen", "hush")
    check_equal(site.read("seen"), "a 1\nhush 1 2\n")
    log = site.read("log")
    check("because of shop.sql.host and 1 more" in log and "hush" not in log, log)


def test_a_program_that_registers_itself_still_follows_its_settings(
    workspace: lib.Workspace,
) -> None:
    site = Site(workspace, workspace.node().endpoint)
    script = 'echo "up $SQL_HOST" >> seen; "$@" put -p --ttl 1h shop.web.me $$; exec sleep 999'
    site.start(*EXEC, "--", "sh", "-c", script, "sh", *site.dtctl)
    site.expect("log", "may be registering itself as shop.web.me")
    site.put("b")
    site.expect("seen", "up b")


def test_a_stop_during_a_restart_is_final(workspace: lib.Workspace) -> None:
    site = Site(workspace, workspace.node().endpoint)
    script = f"""trap 'trap "exit 7" TERM; echo asked >> seen' TERM; echo up >> seen; {IDLE}"""
    process = site.start(*EXEC, "--grace", "1h", "--", "sh", "-c", script)
    site.expect("seen", "up")
    site.put("b")
    site.expect("seen", "asked")
    process.terminate()
    check_equal(process.wait(lib.WAIT_S), 7)


def test_a_signalled_program_finds_the_new_values_in_a_file(workspace: lib.Workspace) -> None:
    site = Site(workspace, workspace.node().endpoint)
    script = f"""trap '. ./vars; echo "$SQL_HOST" > seen; exit 0' HUP; echo up > seen; {IDLE}"""
    process = site.start(*EXEC, "--signal", "HUP", "--env-file", "vars", "--", "sh", "-c", script)
    site.expect("seen", "up")
    site.run("put", "shop.sql.host", "it's\n$HOME")
    check_equal(process.wait(lib.WAIT_S), 0)
    check_equal(site.read("seen"), "it's\n$HOME\n")


def test_both_start_from_the_cache_and_catch_up(workspace: lib.Workspace) -> None:
    node = workspace.node()
    site = Site(workspace, node.endpoint)
    site.run(*RENDER)
    site.run(*EXEC, *PRINT)
    site.put("b")
    node.stop()
    ran = site.run(*EXEC, *BRIEFLY, *PRINT)
    check(ran.lines == ["a"] and "starting from the cached state" in ran.err, ran)
    site.refuses(UNAVAILABLE, "cannot start from", "exec", "--env", "other", *BRIEFLY, *PRINT)
    site.refuses(UNAVAILABLE, "unavailable", *EXEC, "--cache", "none", *BRIEFLY, *PRINT)
    (file,) = site.path.glob("cache/*.exec")
    saved = file.read_bytes()
    for content, mode, text in (
        (saved, 0o644, "not private"),
        (saved.replace(b"host", b"most"), 0o600, "damaged"),
        (b"\2" + saved[1:], 0o600, "newer"),
    ):
        file.write_bytes(content)
        file.chmod(mode)
        site.refuses(UNAVAILABLE, text, *EXEC, *BRIEFLY, *PRINT)
    (site.path / "out").unlink()
    site.start(*RENDER, "--watch", "--timeout", "1s")
    site.expect("out", "a a")
    node.start()
    site.expect("out", "b b")
    site.expect("log", "following shop again")


def test_an_outage_brings_back_no_older_state(workspace: lib.Workspace) -> None:
    node = workspace.node()
    site = Site(workspace, node.endpoint)
    more = ("-e", f"ipc://{workspace.path}/down")
    two = (*RENDER[:-1], "in:one", "in:two")
    with_file = (*EXEC, "--env-file", "vars")
    for job in (RENDER, two, (*EXEC, *PRINT), (*with_file, *PRINT)):
        site.run(*job)
    site.put("b")
    site.run(*RENDER, *more)
    site.run(*EXEC, *more, *PRINT)
    site.run(*two, "--cache", "none")
    index = site.run("put", "outside", "x", "-ojson").records()[0]["index"]
    site.run(*with_file, "--cache", "none", "--min-index", str(index), *PRINT)
    too_new = (*EXEC, "--min-index", "99999", *BRIEFLY, *PRINT)
    site.refuses(UNAVAILABLE, "older than --min-index", *too_new)
    node.stop()
    site.refuses(UNAVAILABLE, "older than --min-index", *too_new)
    site.run(*RENDER, *BRIEFLY, "--", "false")
    check_equal(site.run(*EXEC, *BRIEFLY, *PRINT).lines, ["b"])
    (site.path / "one").unlink()
    site.refuses(UNAVAILABLE, "may be newer", *two, *BRIEFLY, "--", "echo", "reloaded")
    site.refuses(UNAVAILABLE, "may be newer", *with_file, *BRIEFLY, *PRINT)
    check_equal([site.read(name) for name in ("out", "one", "two")], ["b b", "", "b b"])
    too_old = (*RENDER, *BRIEFLY, "--max-age", "1ms")
    until(lambda: "older than --max-age" in site.run(*too_old, code=None).err, "a refusal")
    site.start(*two, "--watch", "--timeout", "1s")
    site.expect("log", "may be newer")
    node.start()
    site.put("c")
    site.expect("two", "c c")


def test_each_job_and_cluster_keeps_its_own_last_good_state(workspace: lib.Workspace) -> None:
    node = workspace.node(cluster_id=7)
    site = Site(workspace, node.endpoint)
    site.run(*RENDER)
    site.run(*EXEC, *PRINT)
    site.run("rm", "shop.sql.password")
    site.run("put", "shop.path", "x")
    site.write("host", "{{sql.host}}")
    site.run(*RENDER[:-1], "host:other")
    site.run(*EXEC, "--prefix", "X_", "--", "printenv", "X_PATH")
    node.stop()
    site.dtctl[2] = workspace.node("other", cluster_id=7).endpoint
    site.put("elsewhere")
    site.run(*EXEC, *PRINT)
    site.dtctl[2] = node.endpoint
    (site.path / "out").unlink()
    site.run(*RENDER, *BRIEFLY)
    check_equal(site.read("out"), "a a")
    check_equal(site.run(*EXEC, *BRIEFLY, *PRINT).lines, ["a"])


def test_another_cluster_at_the_same_address_is_not_mixed_in(workspace: lib.Workspace) -> None:
    node = workspace.node()
    site = Site(workspace, node.endpoint)
    site.start(*RENDER, "--watch")
    site.expect("out", "a a")
    node.stop()
    os.rename(node.data_dir, node.data_dir + ".old")
    node.start()
    site.expect("log", "another cluster")
    check_equal(site.read("out"), "a a")


def test_a_denial_removes_the_cache(workspace: lib.Workspace) -> None:
    guarded = Guarded(workspace)
    key = guarded.add("app", "all shop")
    (closed,) = lib.free_ports(1)
    site = Site(workspace, f"{guarded.cluster.endpoints},127.0.0.1:{closed}", "--key", key)
    site.run(*EXEC, *PRINT)
    process = site.start(*RENDER, "--watch")
    until(lambda: list(site.path.glob("cache/*.render")), "the state is cached")
    guarded.admin("access", "revoke", "app", "all", "shop")
    site.expect("log", "not allowed here without the permission watch")
    check_equal(list(site.path.glob("cache/*")), [])
    process.kill()
    site.refuses(DENIED, "permission watch", *EXEC, *PRINT)
    said = site.run(*RENDER, code=DENIED).err
    check_equal(
        (said.count("watch"), "--key" in said, "access grant" in said), (1, False, True), said
    )

    # One node refuses the key, and the other is down.
    guarded.admin("access", "grant", "app", "all", "shop")
    until(lambda: site.run(*EXEC, *PRINT, code=None).code == 0, "the permission is back")
    guarded.admin("access", "rm", "app")
    until(lambda: site.run(*EXEC, "-t", "1s", *PRINT, code=None).code == DENIED, "a refusal")
    check_equal(list(site.path.glob("cache/*")), [])


def _is_cached(site: Site, text: bytes) -> bool:
    return any(text in file.read_bytes() for file in (site.path / "cache").glob("*"))


def test_a_run_that_fails_still_takes_a_new_secret_out_of_the_cache(
    workspace: lib.Workspace,
) -> None:
    site = Site(workspace, workspace.node().endpoint)
    site.run("put", "shop.sql.password", "hunter")
    site.run("put", "shop.pin", "1234")
    site.run("secret", "shop.pin")
    site.write("host", "{{sql.host}}")
    jobs = [(*RENDER[:-1], f"host:{name}") for name in "12"]
    for job in jobs:
        site.run(*job)
    site.write("host", "{{missing}}")
    site.run(*jobs[0], code=1)
    check(_is_cached(site, b"hunter"), "a failure leaves the cache")
    site.run("secret", "shop.sql.password")
    site.run(*jobs[0], code=1)
    check(not _is_cached(site, b"hunter"), "no job has the secret")


def test_the_cache_has_a_secret_only_on_request(workspace: lib.Workspace) -> None:
    node = workspace.node()
    site = Site(workspace, node.endpoint)
    os.umask(0o022)
    site.run("put", "shop.sql.password", "hunter")
    site.run("put", "-p", "over.sql.password", "hunter2")
    site.write("host", "{{sql.host}}")
    host = (*RENDER[:-1], "host:1")
    layered = (*RENDER[:-1], "--from", "over", "host:2")
    inner = ("render", "--from", "over.sql", "--cache-secrets", "password:3")
    site.write("password", "{{password}}")
    site.run(*host)
    check(_is_cached(site, b"hunter"), "a value without the mark is cached")
    site.run("secret", "shop.sql.password")
    for command in host, layered, RENDER, (*EXEC, *PRINT):
        site.run(*command)
    check(not _is_cached(site, b"hunter"), "no secret is cached")
    site.run("secret", "over")
    site.run(*inner)
    node.stop()
    for name in "1", "2", "3", "out":
        (site.path / name).unlink()
    for command in host, layered, inner:
        site.run(*command, *BRIEFLY)
    check_equal([site.read(name) for name in "123"], ["a", "a", "hunter2"])
    check_equal([(site.path / name).stat().st_mode & 4 for name in "13"], [4, 0])
    site.refuses(UNAVAILABLE, "cannot start from the cache", *RENDER, *BRIEFLY)
    site.refuses(UNAVAILABLE, "cannot start from the cache", *EXEC, *BRIEFLY, *PRINT)
    (site.path / "1").unlink()
    site.write("host", "{{sql.password}}")
    site.refuses(UNAVAILABLE, "a secret that is not cached", *host, *BRIEFLY)


def test_a_secret_goes_into_no_file_that_all_can_read(workspace: lib.Workspace) -> None:
    site = Site(workspace, workspace.node().endpoint)
    site.run("secret", "shop.sql.password")
    site.write("coded", "{{sql.password | @base64}}")
    site.run(*RENDER, "coded:coded.out")
    for name in "out", "coded.out":
        check_equal((site.path / name).stat().st_mode & 0o777, 0o600, name)
    site.run("export", "shop.sql", "files")
    for name in "out", "files/password":
        (site.path / name).chmod(0o644)
    site.put("b")
    site.refuses(ERROR, "chmod o-r", *RENDER)
    site.refuses(ERROR, "chmod o-r", *EXEC, "--env-file", "out", *PRINT)
    check("chmod o-r" in site.run("export", "shop.sql", "files", code=ERROR).err, "export")
    check_equal([site.read(name) for name in ("out", "files/password")], ["a a", "a"])
    site.run(*RENDER, "--mode", "644")
    check_equal(site.read("out"), "b b")


if __name__ == "__main__":
    lib.main(globals())
