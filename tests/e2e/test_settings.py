"""Settings as dtd reads them: from flags, the environment and a file, in whatever form these come."""

from __future__ import annotations

import os
import re
import socket
import subprocess

import lib
from lib import check, check_equal

# Three values for each setting, all in the form that --print-config prints.
VALUES = {
    "data-dir": ("/srv/a", "/srv/b", "/srv/c"),
    "service": ("tcp://127.0.0.1:7001", "tcp://127.0.0.1:7002", "tcp://[::1]:7003"),
    "replicate": ("tcp://10.0.0.1:7001", "tcp://10.0.0.1:7002", "tcp://10.0.0.1:7003"),
    "cluster-key": ("/srv/a", "/srv/b", "/srv/c"),
    "insecure": ("yes", "warn", "no"),
    "allow-plain": ("all", "clients", "none"),
    "admin-socket": ("/srv/a", "/srv/b", "/srv/c"),
    "members": tuple(f"1=tcp://a{i}:1,tcp://a{i}:2 2=tcp://b:1,tcp://b:2" for i in range(3)),
    "observers": tuple(f"4=tcp://c{i}:1,tcp://c{i}:2" for i in range(3)),
    "rejoin": ("yes", "no", "yes"),
    "join": ("yes", "no", "yes"),
    "journal": ("always", "never", "auto"),
    "seed": ("tcp://10.0.0.1:7001", "tcp://10.0.0.1:7002", "tcp://10.0.0.1:7003"),
    "advertise-peer": ("tcp://a:1", "tcp://b:1", "tcp://c:1"),
    "advertise-service": ("tcp://a:2", "tcp://b:2", "tcp://c:2"),
    "create-permit": ("/srv/a", "/srv/b", "/srv/c"),
    "initial-admin": ("a" * 64, "b" * 64, "c" * 64),
    "initial-gateway": ("a" * 64, "b" * 64, "c" * 64),
    "zone": ("a", "b", "c"),
    "backup-dir": ("/srv/a", "/srv/b", "/srv/c"),
    "backup-every": ("1h", "2h", "3d"),
    "backup-log-every": ("1s", "2s", "3m"),
    "past-age": ("1h", "2d", "30m"),
    "past-bytes-max": ("1GiB", "2GiB", "3GiB"),
    "backup-upload": ("a", "b", "c"),
    "backup-upload-log": ("yes", "no", "yes"),
    "backup-keep": ("1", "2", "3"),
    "backup-encrypt-to": tuple(digit * 64 for digit in "123"),
    "metrics-topic-series": ("10", "20", "30"),
    "election-time": ("2s", "3s", "4s"),
    "heartbeat": ("50ms", "60ms", "70ms"),
    "sleep-after": ("0s", "1s", "2s"),
    "read-lease": ("no", "yes", "no"),
    "node-id": ("1", "2", "1"),
    "cluster-id": ("5", "6", "7"),
    "groups": ("1", "2", "1,5-7"),
    "placement": ("compact", "3", "auto"),
    "io-threads": ("1", "2", "0"),
    "disk": ("io_uring", "thread", "auto"),
    "segment-size": ("1MiB", "2MiB", "4MiB"),
    "disk-reserve": ("1MiB", "2MiB", "4MiB"),
    "machine-stack": ("1MiB", "2MiB", "4MiB"),
    "machine-thread": ("shared", "own", "shared"),
    "adjust-process": ("no", "yes", "no"),
    "snapshot-after": ("1MiB", "2MiB", "4MiB"),
    "catch-up-rate": ("1MiB", "2MiB", "4MiB"),
    "in-flight-max": ("1", "2", "3"),
    "client-in-flight-max": ("0", "2", "3"),
    "client-writes-max": ("0", "2", "3"),
    "client-watch-bytes-max": ("0", "1MiB", "2MiB"),
    "sessions-max": ("1", "2", "3"),
    "memory-max": ("0", "1GiB", "2GiB"),
    "history-bytes-max": ("0", "1MiB", "2MiB"),
    "history-bytes-total": ("1MiB", "2MiB", "4MiB"),
    "watches-max": ("0", "1", "2"),
    "max-clients": ("1", "2", "3"),
    "stop-timeout": ("1s", "2s", "3s"),
    "audit-file": ("/srv/a", "/srv/b", "/srv/c"),
    "log-level": ("debug", "warn", "error"),
    "log-format": ("json", "text", "json"),
    "log-file": ("/srv/a", "/srv/b", "/srv/c"),
    "pid-file": ("/srv/a", "/srv/b", "/srv/c"),
    "slow-request": ("1ms", "0s", "250ms"),
    "metrics": ("tcp://127.0.0.1:7001", "tcp://127.0.0.1:7002", "tcp://127.0.0.1:7003"),
    "console": ("tcp://127.0.0.1:7001", "tcp://127.0.0.1:7002", "tcp://127.0.0.1:7003"),
    "zmq-api": ("tcp://127.0.0.1:7004", "tcp://127.0.0.1:7005", "tcp://127.0.0.1:7006"),
    "console-cert": ("/srv/a", "/srv/b", "/srv/c"),
    "console-key": ("/srv/a", "/srv/b", "/srv/c"),
    "console-prefix": ("/a", "/b", "/c/d"),
    "console-hosts": ("a", "b.example", "c,d"),
    "console-watches-max": ("1", "2", "3"),
}
# What some settings need beside them.
BESIDE = {
    **{
        f"backup-{name}": {"backup-dir": "/srv/a"}
        for name in ("every", "log-every", "keep", "encrypt-to", "upload", "upload-log")
    },
    "console-cert": {"console-key": "/srv/a"},
    "console-key": {"console-cert": "/srv/a"},
    "allow-plain": {"cluster-key": "/srv/a"},
    "seed": {"replicate": "tcp://a:1"},
    **{f"advertise-{name}": {"replicate": "tcp://a:1"} for name in ("peer", "service")},
    "members": {"cluster-id": "7", "replicate": "tcp://a:1"},
    "observers": {"cluster-id": "7", "replicate": "tcp://a:1", "members": VALUES["members"][0]},
    "join": {"cluster-id": "7", "replicate": "tcp://a:1", "members": VALUES["members"][0]},
}


def beside(name: str, value: str) -> list[str]:
    """Flags without which the setting's value would be refused."""
    flags = [f"--{key}={other}" for key, other in BESIDE.get(name, {}).items()]
    return flags + (
        ["--node-id=3"] if name == "join" and value == "yes" else []
    )  # who joins is no member yet


def dtd(workspace: lib.Workspace, *arguments: str, code: int | None = 0, **env: str) -> lib.Ran:
    return lib.run([workspace.program("dtd"), *arguments], code=code, env=env)


def printed(workspace: lib.Workspace, *arguments: str, **env: str) -> dict[str, tuple[str, str]]:
    """Each setting with its value and where that came from."""
    lines = dtd(workspace, "--print-config", *arguments, code=0, **env).lines
    found = {}
    for line in lines:
        match = re.fullmatch(r"(\S+) += \"(.*)\" +# (\w+)", line)
        check(match, line)
        assert match
        found[match[1]] = (match[2], match[3])
    return found


def variable(name: str) -> str:
    return "DTD_" + name.upper().replace("-", "_")


def test_a_flag_beats_the_environment_and_that_the_file(workspace: lib.Workspace) -> None:
    defaults = printed(workspace)
    check_equal(sorted(defaults), sorted(VALUES), "settings that VALUES has a line for")
    for name, (flag, variables, file) in VALUES.items():
        path = workspace.file("dtd.zpl", f'{name} = "{file}"\n')
        env = {variable(name): variables}
        found = (
            printed(workspace, *beside(name, file), "--config", path)[name],
            printed(workspace, *beside(name, variables), **env, DTD_CONFIG=path)[name],
            printed(workspace, *beside(name, flag), f"--{name}", flag, "--config", path, **env)[
                name
            ],
        )
        check_equal(found, ((file, "file"), (variables, "environment"), (flag, "flag")), name)


def test_a_file_is_read_as_editors_and_shells_write_it(workspace: lib.Workspace) -> None:
    text = "data-dir = /srv/a\nREAD_LEASE = False\n\tservice=localhost:7000   # clients\n"
    for name, content in (
        ("plain", text.encode()),
        ("windows", text.replace("\n", "\r\n").encode("utf-8-sig")),
        ("powershell", text.encode("utf-16")),
    ):
        found = printed(workspace, "--config", workspace.file(name, content))
        check_equal(
            [found[each][0] for each in ("data-dir", "read-lease", "service")],
            ["/srv/a", "no", "tcp://127.0.0.1:7000"],
            name,
        )
    ran = dtd(
        workspace,
        "--check-config",
        "--config",
        workspace.file("binary.zpl", b"\x7fELF\0\0\1"),
        code=2,
    )
    check("binary.zpl: it is not a text file" in ran.err, ran.err)
    path = workspace.file("wrong.zpl", text + "sevrice = *:7000\n")
    ran = dtd(workspace, "--check-config", "--config", path, code=2)
    check("line 4" in ran.err and "did you mean service?" in ran.err, ran.err)
    members = " ".join(
        f"{i}=tcp://{'n' * 60}{i}:9331,tcp://{'n' * 60}{i}:9332" for i in range(1, 33)
    )
    path = workspace.file("long.zpl", f"members = {members}\ncluster-id = 7\nreplicate = n1:9331\n")
    check_equal(printed(workspace, "--config", path)["members"][0], members, "a long list")


def test_what_is_printed_can_be_read_again(workspace: lib.Workspace) -> None:
    first = printed(workspace, "--service", "localhost:7000", "--data-dir", "/srv/a b#c")
    path = workspace.file(
        "dtd.zpl",
        dtd(
            workspace, "--print-config", "--service", "localhost:7000", "--data-dir", "/srv/a b#c"
        ).out,
    )
    again = printed(workspace, "--config", path)
    check_equal(
        {name: value for name, (value, _) in again.items()},
        {name: value for name, (value, _) in first.items()},
    )


def test_the_settings_are_printed_in_one_write(workspace: lib.Workspace) -> None:
    """Released scripts pipe them into grep -q, with pipefail."""
    reader, writer = socket.socketpair(type=socket.SOCK_SEQPACKET)
    with reader:
        with writer:
            subprocess.run([workspace.program("dtd"), "--print-config"], stdout=writer, check=True)
        check(b"members" in reader.recv(1 << 20), "the first write")
        check_equal(reader.recv(1 << 20), b"", "a second write")


def test_an_environment_shared_with_others_is_no_error(workspace: lib.Workspace) -> None:
    host, port = "10.0.0.5", "9332"
    ran = dtd(
        workspace,
        "--check-config",
        DTD_SERVICE_HOST=host,
        DTD_SERVICE_PORT=port,
        DTD_PORT=f"tcp://{host}:{port}",
        DTD_PORT_9332_TCP=f"tcp://{host}:{port}",
        DTD_PORT_9332_TCP_PROTO="tcp",
        DTD_PORT_9332_TCP_PORT=port,
        DTD_PORT_9332_TCP_ADDR=host,
    )
    check_equal(ran.err, "", "what is said of Kubernetes")
    ran = dtd(workspace, "--check-config", code=2, DTD_SEGMNT_SIZE="1MiB")
    check("DTD_SEGMNT_SIZE" in ran.err and "did you mean segment-size?" in ran.err, ran.err)
    os.environ["DTD_STYLESHEET"] = "plain"
    try:
        workspace.node().wait_log("warn .*ignoring the variable DTD_STYLESHEET")
    finally:
        del os.environ["DTD_STYLESHEET"]


def test_members_under_a_wrong_name_begin_no_cluster_of_one(workspace: lib.Workspace) -> None:
    ran = dtd(workspace, "--check-config", code=2, DTD_MEMBRS=VALUES["members"][0])
    check("did you mean DTD_MEMBERS?" in ran.err, ran.err)


def test_help_and_version_are_there_whatever_the_settings_are(workspace: lib.Workspace) -> None:
    for flag in ("--version", "-v", "-V"):
        check(
            re.match(
                r"dtd \d+\.\d+\.\d+, protocol \d+\n$", dtd(workspace, flag, DTD_NODE_ID="x").text
            ),
            flag,
        )
    for flag in ("--help", "-h"):
        check(dtd(workspace, flag, DTD_NODE_ID="x").text.startswith("usage: dtd"), flag)


def test_wrong_command_lines_are_refused_with_what_was_meant(workspace: lib.Workspace) -> None:
    for arguments, text in (
        (("--sevrice", "x"), "did you mean service?"),
        (("--data-dir",), "--data-dir needs a value"),
        (("--data-dir", "--join", "yes"), "--data-dir needs a value"),
        (("data",), "unexpected argument 'data'"),
        (("-x",), "unknown flag"),
        (("-",), "unexpected argument"),
        (("--",), "unexpected argument"),
    ):
        ran = dtd(workspace, *arguments, code=2)
        check(text in ran.err, f"{arguments}: {ran.err}")


if __name__ == "__main__":
    lib.main(globals())
