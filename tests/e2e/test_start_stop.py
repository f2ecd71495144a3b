"""scripts/start and scripts/stop: one command to a node that serves, one to end it."""

import contextlib
import json
import os
import pathlib
import secrets
import select
import signal
import socket
import tempfile
import urllib.request

import lib
from lib import check, check_equal, until


def free_row(count):
    """A port P for a cluster of so many nodes, reserved in the same way as those of lib.free_ports.

    The first node takes P - 1 for peers, P for clients, P + 2 for its console, P + 3 for zmq-api and P + 4 for a
    gateway. Each further node takes ports that are 10 higher."""
    while True:
        first = 10001 + secrets.randbelow(9800)
        if all(lib.claim_port(first + 10 * i + j) for i in range(count) for j in range(-1, 5)):
            return first


def free_port():
    return free_row(1)


def kill(pid_file):
    """kill -9, and wait until the process has released its ports and files."""
    with open(pid_file, encoding="ascii") as file:
        process = os.pidfd_open(int(file.read()))
    signal.pidfd_send_signal(process, signal.SIGKILL)
    check(select.select([process], [], [], lib.WAIT_S)[0], f"the process of {pid_file} still runs")
    os.close(process)


def start(workspace, port, *arguments, code=0, data="data"):
    """scripts/start on a port, None: whichever it takes by itself."""
    return lib.run([os.path.join(lib.ROOT, "scripts/start"), "--no-build", "--build-dir",
                    workspace.build, "--data-dir", os.path.join(workspace.path, data), *arguments,
                    *(["--port", str(port)] if port else [])], code=code)


def stop(workspace, code=0, data="data"):
    return lib.run([os.path.join(lib.ROOT, "scripts/stop"), "--data-dir",
                    os.path.join(workspace.path, data)], code=code)


def pid_of(workspace):
    return int(open(os.path.join(workspace.path, "data/dtd.pid"), encoding="ascii").read())


def test_a_node_is_started_reported_stopped_and_keeps_its_data(workspace):
    port = free_port()
    endpoint = f"tcp://127.0.0.1:{port}"
    dtctl = workspace.program("dtctl")
    try:
        ran = start(workspace, port)
        check("hello = from" in ran.text and "scripts/stop" in ran.text, ran.text)
        lib.run([dtctl, "-e", endpoint, "put", "k", "v"])
        pid = pid_of(workspace)
        ran = start(workspace, port)
        check(f"runs already" in ran.text and str(pid) in ran.text, ran.text)
        check_equal(pid_of(workspace), pid, "process")
        check("stopped" in stop(workspace).text, "stop")
        check(not os.path.exists(f"/proc/{pid}/exe"), "the process is still there")
        check("no node runs" in stop(workspace).text, "second stop")
        # A pid file that somebody else's process has by now.
        workspace.file("data/dtd.pid", f"{os.getpid()}\n")
        check("no node runs" in stop(workspace).text, "stop with a stale pid file")
        workspace.file("data/dtd.pid", f"{os.getpid()}\n")
        start(workspace, port)
        check_equal(lib.run([dtctl, "-e", endpoint, "get", "k"]).out, b"v")
    finally:
        stop(workspace, code=None)


def test_whoever_reads_a_file_that_was_open_at_the_start_sees_its_end(workspace):
    reader, writer = os.pipe()
    try:
        lib.run(["bash", "-c", f"exec 7>&{writer}; exec \"$@\"", "", os.path.join(lib.ROOT, "scripts/start"), "--no-build",
                 "--build-dir", workspace.build, "--data-dir", os.path.join(workspace.path, "data"),
                 "--port", str(free_port())], pass_fds=[writer])
        os.close(writer)
        os.set_blocking(reader, False)
        check_equal(os.read(reader, 1), b"", "what comes from the pipe")  # an error while somebody could write
    finally:
        os.close(reader)
        stop(workspace, code=None)


def test_scripts_work_from_anywhere_whatever_the_shell_is_set_to(workspace):
    link = os.path.join(workspace.directory("bin"), "dongting-start")
    os.symlink(os.path.join(lib.ROOT, "scripts/start"), link)
    port = free_port()
    env = {"CDPATH": f".:{workspace.directory('elsewhere/data')[:-5]}", "LC_ALL": "none"}
    try:
        ran = lib.run([link, "--no-build", "--build-dir", workspace.build, "--data-dir", "data", "--port", str(port)],
                      cwd=workspace.path, env=env)
        check(f"serving on tcp://127.0.0.1:{port}" in ran.text, ran.text)
        check(os.path.exists(os.path.join(workspace.path, "data/dtd.pid")), "the data is where it was asked for")
        ran = lib.run(["scripts/stop", "--data-dir", os.path.join(workspace.path, "data")], cwd=lib.ROOT, env=env)
        check("stopped" in ran.text, ran.text)
    finally:
        stop(workspace, code=None)


def test_what_start_prints_can_be_typed_whatever_folders_are_called(workspace):
    port = free_port()
    try:
        ran = lib.run(["sh", "scripts/start", "--no-build", "--build-dir", workspace.build, "--port", str(port),
                       "--data-dir", workspace.directory("my data")], cwd=lib.ROOT)
        command = next(line.split("stop it", 1)[1] for line in ran.lines if "stop it" in line)
        check("stopped" in lib.run(["bash", "-c", command], cwd=lib.ROOT).text, command)
    finally:
        stop(workspace, code=None, data="my data")


def test_the_first_node_of_a_cluster_does_not_wait_for_the_others(workspace):
    here, there = free_port(), free_port()
    port = free_port()
    config = workspace.file("dtd.zpl", f"""cluster-id = 7
replicate = 127.0.0.1:{here}
members = 1=127.0.0.1:{here},127.0.0.1:{port}, 2=127.0.0.1:{there},127.0.0.1:{there + 1}
""")
    check("dtd --create" in start(workspace, port, "--config", config, code=1).err, "not by itself")
    lib.run([workspace.program("dtd"), "--create", "--data-dir", f"{workspace.path}/data/node"])
    try:
        ran = start(workspace, port, "--config", config)
        check("takes part in its cluster" in ran.text, ran.text)
        ran = start(workspace, port, "--config", config)
        check("runs already" in ran.text, ran.text)
    finally:
        check("stopped" in stop(workspace).text, "stop")


def test_a_cluster_is_started_mended_and_stopped(workspace):
    port = free_row(3)
    dtctl = [workspace.program("dtctl"), "-e", f"tcp://127.0.0.1:{port + 10}"]
    place = os.path.join(workspace.path, "data")
    try:
        ran = start(workspace, port, "3")
        check("3 nodes serve" in ran.text and ran.text.count(" ok ") == 3, ran.text)
        lib.run([*dtctl, "put", "k", "v"])
        kill(os.path.join(place, "1/dtd.pid"))
        ran = start(workspace, None)  # what is there, where it is
        check("starting node 1" in ran.text and ran.text.count("runs already") == 2, ran.text)
        check_equal(lib.run([*dtctl, "get", "k"]).out, b"v")
        lib.run([*dtctl, "member", "remove", "3"])
        ran = start(workspace, None)
        check("2 nodes serve" in ran.text and f"member add 3 --peer tcp://127.0.0.1:{port + 19} " in ran.text, ran.text)
        check("holds a cluster of 3 nodes" in start(workspace, None, "5", code=1).err, "another size")
        start(workspace, free_port(), "1")  # a single node beside it
        check_equal(stop(workspace).text.count(": stopped"), 4, "processes that were ended")
    finally:
        stop(workspace, code=None)


def client_urls(gateway):
    with urllib.request.urlopen(f"{gateway}/v3/cluster/member/list", b"{}", timeout=30) as answer:
        return sorted(url for member in json.load(answer)["members"] for url in member.get("clientURLs", []))


def test_with_etcd_a_gateway_runs_beside_each_node(workspace):
    if not os.path.exists(os.path.join(workspace.build, "dtkv/etcd/dtetcd")):
        raise lib.Skipped("dtetcd was not built: its libraries are missing")
    place = os.path.join(workspace.path, "data")
    for nodes, folders in (("1", [""]), ("3", ["1", "2", "3"])):
        port = free_row(3)
        etcd = port + 4  # behind the node's page
        try:
            ran = start(workspace, port, nodes, f"--etcd={etcd}", *(["--secure"] if nodes == "1" else []))
            check("get greeting" in ran.text and "hello" in ran.text or "aGVsbG8=" in ran.text, ran.text)
            logs = [pathlib.Path(place, folder, "dtetcd.log") for folder in folders]
            until(lambda: any("for etcd: value-bytes-max=1536KiB" in log.read_text() for log in logs), "values as large as etcd's")
            urls = [f"http://127.0.0.1:{etcd + 10 * i}" for i in range(len(folders))]
            for url in urls:
                until(lambda: client_urls(url) == urls, f"{url} names all gateways")
            kill(os.path.join(place, folders[0], "dtetcd.pid"))
            ran = start(workspace, port, nodes, f"--etcd={etcd}")
            check_equal(ran.text.count("API is already running"), len(folders) - 1, "gateways that were left alone")
            check_equal(stop(workspace).text.count("stopping the gateway"), len(folders), "gateways that were ended")
        finally:
            stop(workspace, code=None)


def test_a_later_start_changes_no_key(workspace):
    has_gateway = os.path.exists(os.path.join(workspace.build, "dtkv/etcd/dtetcd"))
    for nodes, name in (("1", "dtd"), ("3", "cluster")):
        port = free_row(3)
        flags = [nodes, "--secure", *([f"--etcd={port + 4}"] if has_gateway else [])]
        dtctl = [workspace.program("dtctl"), "--key", os.path.join(workspace.path, f"data/{name}-client.key")]

        def keys():  # with their versions and indexes
            return [line for line in lib.run([*dtctl, "ls", "-Rlv"]).lines if line.endswith(("mine", "hello"))]

        try:
            start(workspace, port, *flags)
            lib.run([*dtctl, "batch", "-p", "-"], stdin=b"put hello mine\nput scripts.start mine\n")
            before = keys()
            check(len(before) >= 2, before)
            stop(workspace)
            start(workspace, port, *flags)
            check_equal(keys(), before)
        finally:
            stop(workspace, code=None)


def test_with_secure_connections_are_encrypted_from_then_on(workspace):
    dtctl = workspace.program("dtctl")
    place = os.path.join(workspace.path, "data")
    for nodes, name in (("1", "dtd"), ("3", "cluster")):
        client = os.path.join(place, name + "-client.key")
        port = free_row(3)
        endpoint = f"tcp://127.0.0.1:{port}"
        try:
            start(workspace, port, nodes)
            check("scripts/stop first" in start(workspace, port, nodes, "--secure", code=1).err, "what runs stays plain")
            lib.run([dtctl, "-e", endpoint, "put", "k", nodes])
            stop(workspace)
            ran = start(workspace, port, nodes, "--secure")
            check(f"DTCTL_KEY={client}" in ran.text, ran.text)
            check("a key is needed" in lib.run([dtctl, "-e", endpoint, "--key", "none", "get", "k"], code=5).err, "who has no key")
            check_equal(lib.run([dtctl, "-e", endpoint, "get", "k"], env={"DTCTL_KEY": client}).text, nodes)
            for file in (client, os.path.join(place, name + ".key")):
                check_equal(os.stat(file).st_mode & 0o777, 0o600, file)
            stop(workspace)
            start(workspace, port, nodes)  # as it was
            lib.run([dtctl, "-e", endpoint, "--key", "none", "get", "k"], code=5)
            check_equal(lib.run([dtctl, "-e", endpoint, "get", "k"], env={"DTCTL_KEY": client}).text, nodes)
        finally:
            stop(workspace, code=None)


def test_rules_that_shut_its_key_out_do_not_keep_nodes_from_being_started(workspace):
    dtctl = workspace.program("dtctl")
    place = os.path.join(workspace.path, "data")
    for nodes, name, folders in (("1", "dtd", ["node"]), ("3", "cluster", ["1/node", "2/node", "3/node"])):
        port = free_row(3)
        key = os.path.join(place, f"admin{nodes}.key")
        init = ["access", "init", key, "--cluster", os.path.join(place, name + ".key")]
        try:
            start(workspace, port, nodes, "--secure")
            codes = [lib.run([dtctl, "-e", f"ipc://{place}/{folder}/admin.sock", *init], code=None).code for folder in folders]
            check_equal(set(codes), {0}, "every node takes it")
            lib.run([dtctl, "-e", f"tcp://127.0.0.1:{port}", "--key", key, "access", "revoke", "admin", "key",
                     os.path.join(place, name + "-client.key")])
            stop(workspace)
            ran = start(workspace, port, nodes)
            check("rules are in force" in ran.text, ran.text)
            lib.run([dtctl, "-e", f"tcp://127.0.0.1:{port}", "--key", key, "put", "k", "v"])
        finally:
            stop(workspace, code=None)


def test_a_cluster_does_not_take_a_single_node_for_its_own(workspace):
    port = free_row(4) + 10
    try:
        start(workspace, port)
        ran = start(workspace, port, "3", code=1)
        check("a single node runs" in ran.err and "scripts/stop" in ran.err, ran.err)
        ran = start(workspace, port - 10, "3", code=1, data="other")
        check(f"port {port} " in ran.err, ran.err)
    finally:
        stop(workspace, code=None)


def test_a_cluster_tells_which_of_its_nodes_cannot_start(workspace):
    workspace.file("data/2/node", b"no directory")
    try:
        ran = start(workspace, free_row(3), "3", code=1)
        check("node 2 ended" in ran.err and "data/2/node" in ran.err, ran.err)
        for arguments, text in ((("--host", "0.0.0.0"), "address of this machine"), (("--port", "65530"), "65550")):
            check(text in start(workspace, None, "3", *arguments, code=1, data="other").err, text)
    finally:
        stop(workspace, code=None)


def test_a_port_in_use_is_named_with_a_remedy(workspace):
    with socket.socket() as other:
        other.bind(("127.0.0.1", 0))
        other.listen()
        port = other.getsockname()[1]
        ran = start(workspace, port, code=1)
    check(f"port {port}" in ran.err and "--port" in ran.err, ran.err)


def test_an_ipv6_address_may_stand_without_brackets(workspace):
    port = free_port()
    try:
        with socket.create_server(("::1", port), family=socket.AF_INET6):
            ran = start(workspace, port, "--host", "::1", code=1)
            check(f"port {port}" in ran.err and "is in use" in ran.err, ran.err)
    except OSError as error:
        raise lib.Skipped("this machine has no ::1") from error
    try:
        check(f"serving on tcp://[::1]:{port}" in start(workspace, port, "--host", "::1").text, "the address")
    finally:
        stop(workspace, code=None)


def test_a_node_that_cannot_start_shows_its_log(workspace):
    workspace.file("data/node", b"no directory")
    ran = start(workspace, free_port(), code=1)
    check("the last lines of" in ran.err and "data/node" in ran.err, ran.err)
    check("no node runs" in stop(workspace).text, "stop")


def test_wrong_arguments_are_refused(workspace):
    ran = lib.run([os.path.join(lib.ROOT, "scripts/start"), "--prot", "1"], code=2)
    check("--prot" in ran.err and "--help" in ran.err, ran.err)
    ran = lib.run([os.path.join(lib.ROOT, "scripts/start"), "--port", "70000"], code=2)
    check("70000" in ran.err, ran.err)
    check("usage:" in lib.run([os.path.join(lib.ROOT, "scripts/stop"), "--help"]).text, "help")


def test_the_log_goes_on_in_a_new_file_after_sighup(workspace):
    place = os.path.join(workspace.path, "the.log")
    node = workspace.node(start=False, log_file=place)
    node.log_path = place
    node.start()
    os.rename(place, place + ".1")
    node.process.send_signal(signal.SIGHUP)
    until(lambda: os.path.exists(place) and "the log continues here" in node.log(), "a new file")
    node.stop()
    check("stopped" in node.log(), "what comes later stands there, too")


def test_the_pid_file_goes_with_its_process_only(workspace):
    place = os.path.join(workspace.path, "dtd.pid")
    node = workspace.node(pid_file=place)
    with open(place, encoding="ascii") as file:
        check_equal(int(file.read()), node.process.pid, "whose number it is")
    node.stop()
    check(not os.path.exists(place), "the file is there after the end")
    node.start()
    workspace.file("dtd.pid", f"{os.getpid()}\n")  # of the next process, which was up before this one had ended
    node.stop()
    check(os.path.exists(place), "another process's file")


@contextlib.contextmanager
def service_manager(workspace):
    """A socket that hears what nodes started meanwhile tell their service manager."""
    path = os.path.join(tempfile.mkdtemp(dir=workspace.path), "notify")
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind(path)
        manager.settimeout(lib.WAIT_S)
        os.environ["NOTIFY_SOCKET"] = path
        try:
            yield manager
        finally:
            del os.environ["NOTIFY_SOCKET"]


def test_a_service_manager_is_told_when_the_node_serves_and_stops(workspace):
    with service_manager(workspace) as manager:
        node = workspace.node(stop_timeout="5m")
        check_equal(manager.recv(100), b"READY=1")
        node.stop()
        check_equal(manager.recv(100), b"STOPPING=1")
        check_equal(manager.recv(100), b"EXTEND_TIMEOUT_USEC=310000000", "how long that may take")


def test_a_service_manager_hears_that_the_threads_turn(workspace):
    with service_manager(workspace) as manager:
        os.environ["WATCHDOG_USEC"] = "500000"
        try:
            workspace.node()
        finally:
            del os.environ["WATCHDOG_USEC"]
        until(lambda: manager.recv(100) == b"WATCHDOG=1", "a first sign of life")
        until(lambda: manager.recv(100) == b"WATCHDOG=1", "another one")


def test_a_node_is_up_for_the_service_manager_before_its_cluster_serves(workspace):
    cluster = lib.Cluster(workspace, 2, spare=1)
    with service_manager(workspace) as manager:
        first = cluster.nodes[1].start(wait=False)
        check_equal(manager.recv(100), b"READY=1", "the first node of a cluster")
        check(manager.recv(100).startswith(b"STATUS=waiting for a leader"), "why it does not serve")
        check("dtd: ready" not in first.log(), "nobody serves yet")
        first.ctl("ping")
    with service_manager(workspace) as manager:
        cluster.join(3)
        check_equal(manager.recv(100), b"READY=1", "a node that nobody has added yet")


if __name__ == "__main__":
    lib.main(globals())
