"""dtctl lock: one at a time, whatever ends; real processes, kill -9, pauses and changes of the leader."""

import os
import signal
import time

import lib
from lib import check, check_equal, until
from terminal import Terminal

import dongting_client as dongting

GUARDED, PUT, FENCED, LOST = 94, 6, 37, 11


def held(node):
    """The contenders that hold the lock jobs.lock."""
    ran = node.ctl("lock", "--list", "jobs.lock", "-o", "json", code=None)
    return [each for each in ran.records() if each["state"] == "holds"] if ran.code == 0 else []


def holder(node, *flags, command=("sleep", "60")):
    """Start a dtctl lock and wait until it has it; returns the process and its token."""
    process = node.ctl_start("lock", "jobs.lock", "-p", *flags, "--", *command)
    return process, int(until(lambda: held(node), "somebody holds the lock")[0]["token"])


def await_waiter(node, path="jobs.lock"):
    until(lambda: "waits" in node.ctl("lock", "--list", path).text, "the other one waits")


def test_two_processes_count_under_a_lock(workspace):
    node = workspace.node()
    node.ctl("put", "counter", "0")
    dtctl = f"{workspace.program('dtctl')} -e {node.endpoint}"
    step = f"n=$({dtctl} get counter); sleep 0.02; {dtctl} put counter $((n + 1))"
    loop = f"for i in 1 2 3 4 5 6; do {dtctl} lock jobs.lock -p -- sh -c '{step}' || exit 1; done"
    both = [lib.subprocess.Popen(["sh", "-c", loop], stdout=lib.subprocess.DEVNULL)
            for _ in range(2)]
    workspace.processes += both
    for process in both:
        check_equal(process.wait(60), 0, "exit code")
    check_equal(node.ctl("get", "counter").out, b"12", "counter")
    check(not held(node), "nobody holds it")


def test_exit_codes_and_environment(workspace):
    node = workspace.node()
    say = 'echo "$DONGTING_LOCK_PATH $DONGTING_LOCK_TOKEN"; exit 7'
    path, token = node.ctl("lock", "jobs.lock", "-p", "--", "sh", "-c", say, code=7).text.split()
    check_equal(path, "jobs.lock")
    check(int(token) > 0, "there is a token")
    node.ctl("lock", "jobs.lock", "--", "/no/such/program", code=127)
    node.ctl("lock", "jobs.lock", "--", "sh", "-c", "kill -9 $$", code=137)
    process, _ = holder(node, "--value", "it's me")
    node.ctl("lock", "jobs.lock", "--wait", "0ms", "--", "true", code=4)
    said = node.ctl("lock", "jobs.lock", "--wait", "300ms", "--", "true", code=4).err
    check("shows who holds it" in said, said)
    check("it's me" in node.ctl("lock", "--list", "jobs.lock").text, "the value is shown")
    for wrong in (["--lease", "1ms", "jobs.lock"], ["--wait", "soon", "jobs.lock"], ["a..b"], [],
                  ["--shared", "--semaphore", "2", "jobs.lock"], ["--semaphore", "0", "jobs.lock"],
                  ["--list", "jobs.lock", "true"]):
        node.ctl("lock", *wrong, code=2)
    node.ctl("unlock", "jobs.lock", code=2)
    node.ctl("unlock", "no.lock", "--force", code=3)
    node.ctl("unlock", "jobs.lock", "--force", "--token", "1", code=4)
    node.ctl("unlock", "jobs.lock", "--force")
    check_equal(process.wait(20), LOST, "whoever loses the lock ends with")


def test_what_dtctl_writes_under_a_lock_is_refused_once_it_has_passed_on(workspace):
    node = workspace.node()
    dtctl = f"{workspace.program('dtctl')} -e {node.endpoint}"
    script = f'{dtctl} put k 1 > /dev/null && {dtctl} txn "get k" > /dev/null && echo "$DTCTL_GUARD"'
    guard = node.ctl("lock", "jobs.lock", "-p", "--", "sh", "-c", script).text.strip()
    check(guard.startswith("jobs.lock="), guard)
    late = {**os.environ, "DTCTL_GUARD": guard}
    for write in (["put", "k", "2"], ["rm", "k"], ["txn", "put k 2"], ["incr", "k"], ["mv", "k", "l"],
                  ["cas", "k", "--value", "1", "2"], ["mkdir", "d"]):
        said = node.ctl(*write, env=late, code=4).err
        check(f"guarded by the lock {guard} (DTCTL_GUARD" in said, said)
    check_equal(node.ctl("get", "k", env=late).out, b"1", "value")
    node.ctl("put", "k", "2", "--guard", "none", env=late)
    node.ctl("put", "k", "3", env={**late, "DTCTL_GUARD": ""}, code=2)
    node.ctl("put", "k", "2", "--guard", "jobs.lock", code=2)


def test_a_lock_guards_writes_in_another_group(workspace):
    node = workspace.node()
    node.ctl("group", "add", "2")
    node.ctl("mount", "far", "2")
    put = [workspace.program("dtctl"), "-e", node.endpoint, "put", "far.k", "1"]
    node.ctl("lock", "jobs.lock", "-p", "--", *put)
    guard = node.ctl("lock", "jobs.lock", "--", "printenv", "DTCTL_GUARD").text.strip()
    said = node.ctl("put", "far.k", "2", "--guard", guard, code=4).err
    check(f"guarded by the lock {guard}" in said, said)
    check_equal(node.ctl("get", "far.k").out, b"1", "value")


def test_a_lock_that_cannot_be_reached_is_not_said_to_be_held(workspace):
    cluster = lib.Cluster(workspace).start()
    cluster.ctl("group", "add", "2", "--voters", "2,3")
    cluster.ctl("mount", "far", "2")
    cluster.nodes[3].kill()
    lock = ("lock", "far.lock", "--wait", "300ms", "--", "true")
    waiter = cluster.nodes[1].ctl_start("--timeout", "2s", *lock[:2], "--", "true")
    said = cluster.nodes[1].ctl("--timeout", "2s", *lock, code=4).err
    check("quorum" in said and "who holds it" not in said, said)
    said = waiter.stderr.readline().decode()
    check("cannot be reached" in said and "still trying" in said, said)


def test_a_pipeline_is_detached_as_the_message_advises(workspace):
    node = workspace.node()
    pids = os.path.join(workspace.path, "half")
    process = node.ctl_start("lock", "jobs.lock", "-p", "--", "bash", "-c",
                             f"cd / && setsid sh -c 'echo $$ > {pids}; exec sleep 60' | cat &")
    [server] = started(pids, 1)
    said = process.stderr.readline().decode()
    os.kill(server, signal.SIGKILL)
    check("it started, cat (process" in said and "setsid sh -c 'server | logger' &" in said, said)
    check_equal(process.wait(20), 0, "exit code")
    pids = os.path.join(workspace.path, "whole")
    node.ctl("lock", "jobs.lock", "--", "bash", "-c", f"setsid sh -c 'echo $$ > {pids}; sleep 60 | cat' &> /dev/null &", wait_s=30)
    os.killpg(started(pids, 1)[0], signal.SIGKILL)


def test_shared_ones_and_semaphores_hold_together(workspace):
    node = workspace.node()
    holder(node, "--shared")
    node.ctl("lock", "jobs.lock", "--wait", "0ms", "--shared", "--", "true")
    node.ctl("lock", "jobs.lock", "--wait", "0ms", "--", "true", code=4)
    node.ctl_start("lock", "slots", "--semaphore", "2", "--", "sleep", "60")
    until(lambda: node.ctl("lock", "--list", "slots", code=None).code == 0, "one slot is taken")
    node.ctl("lock", "slots", "--semaphore", "2", "--wait", "0ms", "--", "true")
    refused = node.ctl("lock", "slots", "--semaphore", "3", "--", "true", code=4)
    check("--semaphore" in refused.err, refused.err)


def test_the_next_candidate_leads_when_the_leader_ends(workspace):
    node = workspace.node()
    watcher = node.ctl_start("elect", "lead", "--observe")
    check_equal(watcher.stdout.readline().split(), [b"0"], "nobody leads")
    first = node.ctl_start("elect", "lead", "--value", "first", "--", "sleep", "60")
    token, name = watcher.stdout.readline().split()
    check_equal(name, b"first")
    second = node.ctl_start("elect", "lead", "--value", "second")
    await_waiter(node, "lead")
    first.terminate()
    newer = second.stdout.readline().strip()
    name = b"first"
    while name != b"second":  # between two looks nobody led, or both did, one after the other
        seen, name = (watcher.stdout.readline().split() + [b""])[:2]
    check_equal(seen, newer, "what the second candidate prints")
    check(int(newer) > int(token), "tokens rise")
    for wrong in (["lead"], ["lead", "--observe", "--value", "a"], ["lead", "--observe", "true"]):
        node.ctl("elect", *wrong, code=2)
    node.ctl("put", "a", "1")
    check(node.ctl("elect", "a", "--observe", code=None).code not in (0, 2), "a value is no election")
    second.terminate()
    watcher.terminate()
    check_equal(watcher.wait(20), 0, "the watcher ends with")


def test_sessions_by_hand(workspace):
    node = workspace.node()
    session = node.ctl("session", "open", "--ttl", "30s").text.strip()
    node.ctl("session", "keepalive", session)
    node.ctl("session", "close", session)
    node.ctl("session", "keepalive", session, code=3)
    for wrong in (["open", "1"], ["open", "--ttl", "1ms"], ["close"], ["close", "x"], ["close", "0"],
                  ["keepalive", "18446744073709551616"], ["list"], ["close", "1", "--ttl", "5s"]):
        node.ctl("session", *wrong, code=2)


def test_the_command_ends_before_the_lease_when_the_node_is_silent(workspace):
    node = workspace.node()
    when = os.path.join(workspace.path, "when")
    command = f"trap 'date +%s.%N > {when}; exit 0' TERM; echo ready; while :; do sleep 0.02; done"
    process, _ = holder(node, "--lease", "5s", command=("sh", "-c", command))
    check_equal(process.stdout.readline(), b"ready\n")
    before = time.time()
    node.pause()
    until(lambda: os.path.exists(when) and os.path.getsize(when), "the command is asked to end", 10)
    with open(when, encoding="ascii") as file:
        took_s = float(file.read()) - before
    check(0.8 < took_s < 5, f"it was asked after {took_s:.2f} s, of a lease of 5 s")
    check_equal(process.wait(30), LOST, "dtctl ends with")
    node.resume()


def started(path, count):
    """The processes whose numbers a script has written down."""
    def look():
        lines = open(path, encoding="ascii").read().split() if os.path.exists(path) else []
        return len(lines) == count and [int(line) for line in lines]
    return until(look, f"{count} processes have started")


def state(pid):
    """The letter that ps shows for a process; X if it is gone."""
    try:
        with open(f"/proc/{pid}/stat", encoding="ascii") as file:
            return file.read().rsplit(")", 1)[1].split()[0]
    except (FileNotFoundError, ProcessLookupError):
        return "X"


def works(pid):
    return state(pid) not in "ZX"


def wait_for(workspace, name):
    """A shell command that waits until the workspace has a file, or is gone."""
    return f"while [ -d {workspace.path} ] && [ ! -e {workspace.path}/{name} ]; do sleep 0.05; done"


def script_with_workers(workspace, name):
    """A script that runs a worker, one in a session of its own and one whose parents have ended."""
    pids = os.path.join(workspace.path, name)
    worker = f"sh -c 'echo $$ >> {pids}; sleep 60; echo'"
    script = workspace.file(f"{name}.sh", f'#!/bin/sh\nsetsid {worker} &\n(setsid {worker} &)\n{worker}\necho\n')
    os.chmod(script, 0o755)
    return script, pids


def test_what_a_script_has_started_ends_with_the_lock(workspace):
    node = workspace.node()
    script, pids = script_with_workers(workspace, "first")
    process, _ = holder(node, command=(script,))
    workers = started(pids, 3)
    node.ctl("unlock", "jobs.lock", "--force")
    check_equal(process.wait(20), LOST, "dtctl ends with")
    check_equal([pid for pid in workers if works(pid)], [], "who works on")


def test_nothing_works_on_for_the_next_holder_when_dtctl_is_killed(workspace):
    node = workspace.node()
    for whole_group in (False, True):  # as `timeout -s KILL` does
        script, pids = script_with_workers(workspace, f"script-{whole_group}")
        process = node.ctl_start("lock", "jobs.lock", "-p", "--lease", "3s", "--", script, start_new_session=True)
        workers = started(pids, 3)
        (os.killpg if whole_group else os.kill)(process.pid, signal.SIGKILL)
        seen = node.ctl("lock", "jobs.lock", "--", "sh", "-c", 'ps -o stat=,pid= -p "$1" | grep -v "^Z"',
                        "sh", ",".join(map(str, workers)), code=1)  # one that has ended may wait for init to take it away
        check_equal(seen.text, "", "who works on when the next one has it")


def test_a_lock_is_held_while_the_command_has_others_work_for_it(workspace):
    node = workspace.node()
    done = os.path.join(workspace.path, "done")
    process, _ = holder(node, command=("sh", "-c", f"({wait_for(workspace, 'go')}; echo > {done}) & exit 3"))
    said = process.stderr.readline().decode()
    check("the lock is held until that ends" in said, said)
    check(held(node), "it was released before the work was done")
    workspace.file("go")
    check_equal(process.wait(20), 3, "its exit code")
    check(os.path.exists(done), "dtctl ended before the work was done")


def test_a_server_started_with_nohup_stays_and_does_not_hold_the_lock(workspace):
    node = workspace.node()
    pids = os.path.join(workspace.path, "server")
    node.ctl("lock", "jobs.lock", "-p", "--", "sh", "-c", f"nohup sleep 60 > /dev/null 2>&1 & echo $! > {pids}; exit 3",
             code=3, wait_s=30)
    [server] = started(pids, 1)
    check(works(server), "the server was ended")
    os.kill(server, signal.SIGKILL)
    check_equal(node.ctl("lock", "--list", "jobs.lock", code=None).lines, [], "holders")


def test_a_lost_lock_ends_a_server_while_a_job_still_holds_it(workspace):
    node = workspace.node()
    pids = os.path.join(workspace.path, "both")
    process, _ = holder(node, command=("sh", "-c", f"nohup sleep 60 > /dev/null 2>&1 & echo $! >> {pids}; sleep 60 & echo $! >> {pids}"))
    both = started(pids, 2)
    check(b"the lock is held until that ends" in process.stderr.readline(), "the command has ended")
    node.ctl("unlock", "jobs.lock", "--force")
    check_equal(process.wait(20), LOST, "dtctl ends with")
    check_equal([pid for pid in both if works(pid)], [], "processes that still run")


def test_ctrl_c_and_the_terminal_are_the_commands(workspace):
    node = workspace.node()
    script = "trap 'echo interrupted' INT; echo $$ ready; read line; echo \"got $line\"; exit 5"
    here, there = os.openpty()
    process = lib.subprocess.Popen(
        ["setsid", "-cw", workspace.program("dtctl"), "-e", node.endpoint, "lock", "jobs.lock", "-p", "--", "bash", "-c", script],
        stdin=there, stdout=there, stderr=there)
    workspace.processes.append(process)
    os.close(there)
    seen = b""
    def expect(what):
        nonlocal seen
        while what not in seen:
            seen += os.read(here, 1000)
    expect(b"ready")
    bash = int(seen.split(b" ready")[0].split()[-1])
    until(lambda: state(bash) == "S", "bash reads")  # it may defer a trap whose signal arrives just before `read` blocks
    os.write(here, b"\x03")
    expect(b"interrupted")
    os.write(here, b"\x03word\n")
    expect(b"got word")
    check_equal(process.wait(20), 5, "its exit code")
    os.close(here)


def test_a_shell_stops_the_command_and_lets_it_go_on(workspace):
    node = workspace.node()
    shell = Terminal(workspace, ["bash", "--norc", "--noprofile", "-i"], {**os.environ, "PS1": "ready> "})
    shell.wait("ready> ")
    command = f"{workspace.program('dtctl')} -e {node.endpoint} lock jobs.lock -p -- sh -c 'echo is-$((40+1)); read line; exit 5'"
    # A command that is just being stopped may still take a character: the blank before fg. What is typed once fg has printed the
    # command again is for that.
    for text, answers in ((command + "\n", ["is-41"]), ("\x1a", ["Stopped", "ready> "]), (" fg\n", ["exit 5"]), ("\n", ["ready> "]),
                          ("echo code $?.\n", ["code 5."])):
        shell.type(text)
        for answer in answers:
            shell.wait(answer)


def test_signals_are_passed_on_to_the_command(workspace):
    node = workspace.node()
    command = "for s in HUP USR1 TERM; do trap \"echo $s; [ $s != TERM ] || exit 6\" $s; done; echo ready; while :; do sleep 0.02; done"
    process = node.ctl_start("lock", "jobs.lock", "-p", "--", "sh", "-c", command)
    check_equal(process.stdout.readline(), b"ready\n")
    for name in ("HUP", "USR1", "TERM"):
        process.send_signal(getattr(signal, f"SIG{name}"))
        check_equal(process.stdout.readline(), name.encode() + b"\n")
    check_equal(process.wait(20), 6, "its exit code")


def test_a_lock_inside_itself_is_refused_and_others_are_not(workspace):
    node = workspace.node()
    node.ctl("mkdir", "jobs")
    dtctl = [workspace.program("dtctl"), "-e", node.endpoint]
    ran = node.ctl("lock", "jobs.a", "--", *dtctl, "lock", "jobs.b", "--", *dtctl, "lock", "jobs.a", "--", "true", code=4)
    check("would wait for itself" in ran.err, ran.err)
    node.ctl("lock", "jobs.a", "--shared", "--", *dtctl, "lock", "jobs.a", "--shared", "--", "true")


def test_who_gives_up_waiting_is_out_of_the_queue(workspace):
    node = workspace.node()
    process, _ = holder(node)
    # timeout sends its signal to dtctl, and again to the whole group.
    lib.run(["timeout", "0.5", workspace.program("dtctl"), "-e", node.endpoint, "lock", "jobs.lock", "--", "true"], code=124)
    check_equal(len(node.ctl("lock", "--list", "jobs.lock").lines), 1, "who holds or waits")
    process.terminate()
    process.wait(20)


def test_a_killed_holders_lock_goes_on_after_its_lease(workspace):
    node = workspace.node()
    process, token = holder(node, "--lease", "3s")
    waiter = node.ctl_start("lock", "jobs.lock", "--", "sleep", "60")
    await_waiter(node)
    left = []
    def is_renewed():
        left.append(held(node)[0]["left_ms"])
        return left[-1] > min(left)
    until(is_renewed, "the holder has just renewed its lease", period_s=0.05)
    killed = time.monotonic()
    process.kill()
    until(lambda: any(int(each["token"]) > token for each in held(node)), "the waiter has it", 10)
    took_s = time.monotonic() - killed
    check(1.9 < took_s < 6, f"it was given on after {took_s:.2f} s, of a lease of 3 s")
    waiter.terminate()
    waiter.wait(20)
    until(lambda: not held(node), "the waiter releases it at its end")


def test_a_paused_holder_is_fenced_and_knows_it(workspace):
    node = workspace.node()
    process, token = holder(node, "--lease", "3s", command=("sh", "-c", "echo ready; exec sleep 60"))
    check_equal(process.stdout.readline(), b"ready\n")  # dtctl knows of its grant
    process.send_signal(signal.SIGSTOP)
    waiter = node.ctl_start("lock", "jobs.lock", "--lease", "10s", "--", "sleep", "60")
    newer = int(until(lambda: [each for each in held(node) if int(each["token"]) > token],
                      "the waiter has it", 10)[0]["token"])
    client = dongting.Client(node.endpoint)
    def write(with_token):
        return client.call(GUARDED, [[[b"jobs.lock", with_token]], PUT, [b"a", b"1"]],
                           expect=(0, 3, FENCED)).code
    check_equal(write(token), FENCED, "a write of the paused holder")
    check_equal(write(newer), 0, "a write of the new one")
    process.send_signal(signal.SIGCONT)
    check_equal(process.wait(20), LOST, "the paused one ends with")
    check_equal(int(held(node)[0]["token"]), newer, "the token")
    waiter.terminate()


def test_holder_and_waiter_survive_a_restart_of_the_node(workspace):
    node = workspace.node()
    # The command outlasts two thirds of the lease, after which dtctl would end it without a renewal.
    process, token = holder(node, "--lease", "9s", command=("sh", "-c", f"sleep 7; {wait_for(workspace, 'go')}"))
    waiter = node.ctl_start("lock", "jobs.lock", "--", "sh", "-c", "echo $DONGTING_LOCK_TOKEN")
    await_waiter(node)
    node.kill()
    node.start()
    check_equal(int(held(node)[0]["token"]), token, "the token after the restart")
    workspace.file("go")
    check_equal(process.wait(30), 0, "the command under the lock ends by itself with")
    check(int(waiter.communicate(timeout=30)[0]) > token, "the waiter had it next")


def test_holder_and_waiter_survive_a_change_of_the_leader(workspace):
    cluster = lib.Cluster(workspace).start()
    leader = cluster.leader()
    def start(*arguments):
        process = lib.subprocess.Popen([workspace.program("dtctl"), "-e", cluster.endpoints, "lock",
                                        "jobs.lock", "-p", "--lease", "8s", *arguments])
        workspace.processes.append(process)
        return process
    other = cluster.nodes[leader % 3 + 1]
    process = start("--", "sleep", "8")
    token = int(until(lambda: held(other), "it is held")[0]["token"])
    waiter = start("--", "true")
    await_waiter(other)
    cluster.nodes[leader].kill()
    check_equal(process.wait(30), 0, "the command under the lock ends by itself with")
    check_equal(waiter.wait(30), 0, "the waiter's command ends with")
    check(token > 0 and not held(other), "it is released")


if __name__ == "__main__":
    lib.main(globals())
