"""The portable archive DT_ARCHIVE in an empty root, or in a copy of the system DT_SYSTEM.

tests/machines/archive runs this file in a network of its own, so the ports are fixed."""

import contextlib
import os
import pathlib
import pty
import shlex
import shutil
import socket
import ssl
import subprocess
import threading
import urllib.request

import lib
from lib import check, check_equal

ARCHIVE = pathlib.Path(os.environ["DT_ARCHIVE"])
PROGRAMS = ["dtbench", "dtctl", "dtd", "dtetcd", "dtutl"]
USER = 54321
# The mounts are private to each command, so removing the workspace cannot reach /dev.
ENTER = f"""mount -t proc proc "$0/proc" && mount --bind /dev "$0/dev" &&
    exec unshare --root "$0" --wd /work --setgid {USER} --setuid {USER} "$@" """


class Host:
    """A root in which a user without a name can write only to /work."""

    def __init__(self, workspace):
        self.workspace = workspace
        self.root = pathlib.Path(workspace.path, "root")
        if "DT_SYSTEM" in os.environ:
            lib.run(["cp", "-a", os.environ["DT_SYSTEM"], self.root])
        place = "any place: a;b"
        for name in "proc", "dev", "work", "links", place:
            workspace.directory(f"root/{name}")
        os.chown(self.root / "work", USER, USER)
        lib.run(["tar", "-C", self.root / place, "-xf", ARCHIVE])
        (self.folder,) = (self.root / place).iterdir()
        for name in PROGRAMS:
            (self.root / "links" / name).symlink_to(f"/{place}/{self.folder.name}/bin/{name}")
        self.env = {"PATH": "/links:/usr/bin:/bin", "LANG": "en_US.UTF-8"}

    def file(self, path, content):
        return self.workspace.file(f"root{path}", content)

    def command(self, line):
        variables = [f"{name}={value}" for name, value in self.env.items()]
        enter = ["unshare", "--mount", "sh", "-c", ENTER, self.root]
        return ["env", "-i", *variables, *enter, *shlex.split(line)]

    def run(self, line, **options):
        return lib.run(self.command(line), **options)

    def start(self, line, **options):
        process = subprocess.Popen(self.command(line), **options)
        self.workspace.processes.append(process)
        return process

    def node(self, flags=""):
        process = self.start(f"dtd --data-dir data --disk-reserve 1MiB --log-level error {flags}")
        self.run("dtctl --timeout 30s put -p app.greeting hello")
        return process

    def trust(self):
        """Write /cert.pem and /key.pem for the name localhost, and return a context that trusts them."""
        request = "openssl req -x509 -newkey ed25519 -nodes -subj /CN=localhost"
        lib.run(f"{request} -out cert.pem -keyout key.pem".split(), cwd=self.root)
        os.chown(self.root / "key.pem", USER, USER)
        return ssl.create_default_context(cafile=self.root / "cert.pem")

    def break_plugins(self):
        """Whatever a program takes from the host's libraries and their configuration makes it fail."""
        for library in (self.folder / "lib/dongting").iterdir():
            self.file(f"/foreign/{library.name}", "not a library")
        self.file("/etc/nsswitch.conf", "passwd: sss\nhosts: mdns4 [UNAVAIL=return] files dns\n")
        providers = (
            "config_diagnostics=1\nopenssl_conf=a\n[a]\nproviders=b\n[b]\nfips=c\n[c]\nactivate=1\n"
        )
        self.file("/foreign/openssl.cnf", providers)
        self.env.update(LD_LIBRARY_PATH="/foreign", OPENSSL_CONF="/foreign/openssl.cnf")


def fetch(url, context, body=None):
    handlers = urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=context)

    def attempt():
        with contextlib.suppress(urllib.error.URLError):
            return urllib.request.build_opener(*handlers).open(url, body).read()

    return lib.until(attempt, f"an answer from {url}")


def test_the_archive_is_small_and_complete(workspace):
    check(ARCHIVE.stat().st_size <= 30_000_000, "at most 30 MB")
    lib.run(["sha256sum", "-c", f"{ARCHIVE}.sha256"], cwd=ARCHIVE.parent)
    host = Host(workspace)
    check_equal(sorted(os.listdir(host.folder / "bin")), PROGRAMS)
    for name in PROGRAMS:
        host.run(f"{name} --help")
    for name in (
        "LICENSE",
        "lib/systemd/system/dongting.service",
        "share/dongting/logrotate",
        "share/zsh/vendor-completions/_dtctl",
    ):
        check((host.folder / name).stat().st_size, name)
    table = (host.folder / "share/licenses/SOURCES.txt").read_text().split("\nFILE")[1]
    packages = dict(line.split()[:2] for line in table.splitlines())
    for library in set(os.listdir(host.folder / "lib/dongting")) - {"libdongting-archive.so"}:
        check((host.folder / "share/licenses" / packages[library] / "copyright").is_file(), library)
    shutil.copy(host.folder / "bin/dtd", host.root / "work")
    check("symbolic links" in host.run("./dtd", code=127).err, "advice for a copied launcher")


def test_a_node_keeps_its_name_and_is_restored_from_a_stream(workspace):
    host = Host(workspace)
    node = host.node("--pid-file pid --backup-dir /work/backups --backup-every 1s")
    check_equal(pathlib.Path(f"/proc/{node.pid}/comm").read_text(), "dtd\n")
    check_equal(os.path.basename(os.readlink(f"/proc/{node.pid}/exe")), "dtd")
    lib.until(lambda: list(host.root.glob("work/backups/*/manifest.json")), "a scheduled backup")
    stream = host.run("dtctl backup save -").out
    host.run("dtctl backup verify -", stdin=stream)
    host.run("dtctl snapshot status -", stdin=host.run("dtctl snapshot save -").out)
    check_equal(int((host.root / "work/pid").read_text()), node.pid)
    node.terminate()
    check_equal(node.wait(lib.WAIT_S), 0)
    host.run("dtutl verify all --data-dir data")
    host.run("dtd --data-dir restored --restore -", stdin=stream)


def test_the_zones_of_the_host_come_before_those_of_the_archive(workspace):
    host = Host(workspace)
    host.node()
    host.env["TZ"] = "Asia/Tokyo"
    host.file("/hour.jq", "0 | localtime | .[3]")
    host.run("dtctl render --from app /hour.jq:hour")
    check_equal(int((host.root / "work/hour").read_text()), 9)
    host.run("dtctl topic create jobs")
    host.run("dtctl timer set jobs a --cron '0 9 * * *' --zone Asia/Kathmandu text")
    host.file(
        "/usr/share/zoneinfo/Asia/Tokyo",
        pathlib.Path("/usr/share/zoneinfo/Asia/Kolkata").read_bytes(),
    )
    host.run("dtctl timer set jobs b --cron '0 9 * * *' --zone Asia/Tokyo text")
    timers = host.run("dtctl timer list jobs").text
    check("03:15" in timers and "03:30" in timers, timers)


def test_console_gateway_and_import_use_tls_on_a_foreign_host(workspace):
    host = Host(workspace)
    host.break_plugins()
    context = host.trust()
    host.node("--console tcp://127.0.0.1:9334 --console-cert /cert.pem --console-key /key.pem")
    check(b"hello" in fetch("https://localhost:9334/v1/keys/app/greeting", context), "the console")
    host.start(
        "dtd --data-dir other --cluster-id 2 --service tcp://127.0.0.1:9342 --log-level error"
    )
    for port, node in (2379, 9332), (2389, 9342):
        flags = f"--endpoint tcp://127.0.0.1:{node} --cert /cert.pem --cert-key /key.pem"
        host.start(f"dtetcd --listen https://127.0.0.1:{port} {flags}")
        fetch(f"https://localhost:{port}/health", context)
    fetch("https://localhost:2379/v3/kv/put", context, b'{"key": "YQ==", "value": "Yg=="}')
    copy = "dtctl import-etcd https://localhost:2379 --to https://localhost:2389 --once --replace"
    refused = host.run(copy, code=None)
    check(refused.code and "self-signed" in refused.err, refused.err)
    for path in (
        "ssl/certs/ca-certificates.crt",
        "pki/tls/certs/ca-bundle.crt",
        "ssl/ca-bundle.pem",
        "ssl/cert.pem",
    ):
        file = host.file(f"/etc/{path}", (host.root / "cert.pem").read_bytes())
        host.run(copy)
        os.remove(file)
    check(
        b"Yg==" in fetch("https://localhost:2389/v3/kv/range", context, b'{"key": "YQ=="}'),
        "the copy",
    )


def serve_names(server):
    """db.test has the address 127.0.0.1, and no other name has any."""
    while True:
        query, sender = server.recvfrom(512)
        known = query[12:] == b"\2db\4test\0\0\1\0\1"
        header = query[:2] + bytes([0x81, 0x80, 0, 1, 0, known, 0, 0, 0, 0])
        record = bytes.fromhex("c00c 0001 0001 00000001 0004 7f000001") if known else b""
        server.sendto(header + query[12:] + record, sender)


def test_names_are_resolved_without_the_modules_of_the_host(workspace):
    host = Host(workspace)
    host.node()
    host.run("dtctl --endpoint tcp://localhost:9332 ping")
    server = socket.socket(type=socket.SOCK_DGRAM)
    server.bind(("127.0.0.1", 53))
    threading.Thread(target=serve_names, args=[server], daemon=True).start()
    host.break_plugins()
    host.file("/etc/resolv.conf", "nameserver 127.0.0.1\n")
    host.file("/etc/hosts", "127.0.0.1 listed.test\n")
    for name in "db.test", "listed.test":
        host.run(f"dtctl --endpoint tcp://{name}:9332 ping")


def test_the_shell_reads_utf8_without_a_locale(workspace):
    host = Host(workspace)
    host.node()
    keyboard, terminal = pty.openpty()
    host.start("dtctl shell", stdin=terminal, stdout=terminal, stderr=terminal)
    os.close(terminal)
    while b">" not in os.read(keyboard, 1000):
        pass
    os.write(keyboard, "put lake 洞庭\n".encode())
    lib.until(lambda: host.run("dtctl get lake", code=None).lines == ["洞庭"], "the typed value")


def test_utf16_is_read_without_the_modules_of_the_host(workspace):
    host = Host(workspace)
    host.node()
    for form in "utf-16-le", "utf-16-be":
        host.run("dtctl batch -", stdin=f"\ufeffput lake {form}😀\n".encode(form))
        check_equal(host.run("dtctl get lake").lines, [f"{form}😀"])


def test_other_programs_inherit_nothing(workspace):
    host = Host(workspace)
    host.node()
    words = "exec --env app --once --cache none -- /usr/bin/env".split()
    child = lib.run(["env", "-i", "TZ=UTC", host.folder / "bin/dtctl", *words])
    check_equal(sorted(child.lines), ["GREETING=hello", "TZ=UTC"])


if __name__ == "__main__":
    lib.main(globals())
