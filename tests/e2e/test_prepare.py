"""dtctl prepare, and the settings that keep its cluster from being open or created again."""

import os
import shutil
import subprocess
from pathlib import Path

import lib
from lib import check, check_equal, until


def dtctl(workspace, *arguments, code=0):
    return lib.run([workspace.program("dtctl"), *arguments], code=code, cwd=workspace.path)


class Prepared:
    """Three nodes in their folders, on loopback addresses that no other test has."""

    def __init__(self, workspace):
        self.workspace = workspace
        network = f"127.{1 + os.getpid() // 256 % 250}.{os.getpid() % 256}"
        self.hosts = [f"{network}.{n}" for n in (1, 2, 3)]
        dtctl(workspace, "prepare", "--in-place", "--etcd", "--port=8332", *self.hosts)
        self.folders = [Path(workspace.path, "cluster", host) for host in self.hosts]
        self.running = []

    def create(self, count=3):
        for folder in self.folders[:count]:
            lib.run([self.workspace.program("dtd"), "--create", "--config=dtd.zpl"], cwd=folder)

    def start(self):
        for folder in self.folders:
            with open(folder / "log", "wb") as log:
                command = [self.workspace.program("dtd"), "--config=dtd.zpl", "--disk-reserve=1MiB"]
                self.running.append(subprocess.Popen(command, cwd=folder, stderr=log))
        self.workspace.processes += self.running

    def kill(self):
        while self.running:
            self.running[-1].kill()
            self.running.pop().wait()

    def admin(self, *arguments, code=0):
        return dtctl(
            self.workspace, "--key=cluster/admin/admin.key", "-t", "30s", *arguments, code=code
        )


def test_a_prepared_cluster_is_created_once(workspace):
    cluster = Prepared(workspace)
    cluster.start()
    cluster.create()  # The nodes wait for it.
    cluster.admin("put", "k", "kept")
    gateway = f"--key={cluster.folders[0]}/gateway.key"
    dtctl(workspace, gateway, "put", "-p", "etcd.a", "1")
    dtctl(workspace, gateway, "get", "k", code=5)
    until(lambda: cluster.admin("cluster", code=None).code == 0, "all nodes are healthy")
    cluster.kill()
    for folder in cluster.folders:
        (folder / "node").rename(folder / "volume")
    cluster.create(2)  # Even a majority with new permits must wait.
    cluster.start()
    dtctl(workspace, "--key=cluster/admin/admin.key", "-t", "8s", "get", "k", code=6)
    until(lambda: "does not create the cluster" in (cluster.folders[2] / "log").read_text(), "why")
    cluster.kill()
    for folder in cluster.folders:
        check(not (folder / "node/identity").exists(), "a node that waits writes nothing")
        shutil.rmtree(folder / "node", ignore_errors=True)
        (folder / "volume").rename(folder / "node")
    cluster.start()
    check_equal(cluster.admin("get", "k").text, "kept")


def test_the_setting_create_permit_names_a_permit_that_is_used_once(workspace):
    cluster = Prepared(workspace)
    for folder in cluster.folders:
        with open(folder / "dtd.zpl", "a", encoding="utf-8") as settings:
            settings.write("create-permit = ./create-permit\n")
        (folder / "create-permit").touch()
    cluster.start()
    cluster.admin("put", "k", "kept")
    permits = [each / "create-permit" for each in cluster.folders]
    until(lambda: not any(map(Path.exists, permits)), "no permits")


def test_a_backup_is_restored_into_new_folders(workspace):
    old = Prepared(workspace)
    old.create()
    old.start()
    old.admin("put", "-p", "etcd.k", "kept")
    old.admin("backup", "save", "backup")
    gateway = f"{old.folders[0]}/gateway.key"
    said = dtctl(workspace, f"--key={gateway}", "backup", "save", "other", code=5).err
    check("`backup` is enough" in said, said)
    old.kill()
    shutil.rmtree(old.folders[0].parent)
    new = Prepared(workspace)
    for folder in new.folders:
        restore = [workspace.program("dtd"), "--config=dtd.zpl", "--restore=../../backup"]
        check("access init" in lib.run(restore, cwd=folder).err, "it warns of the new keys")
    new.start()
    new.admin("get", "etcd.k", code=5)
    logs = {each: each / "log" for each in new.folders}
    leaders = until(
        lambda: [each for each, log in logs.items() if "group 1: ready" in log.read_text()],
        "a leader",
    )
    local = f"--endpoint=ipc://{leaders[0]}/node/admin.sock"
    dtctl(workspace, local, "-t", "30s", "access", "init", "cluster/admin/admin.key")
    new.admin("access", "add", "gateway", gateway)
    check_equal(dtctl(workspace, f"--key={gateway}", "get", "etcd.k").text, "kept")


def test_a_node_with_an_initial_administrator_never_serves_without_rules(workspace):
    dtctl(workspace, "key", "new-cluster", "cluster.key")
    keys = {
        name: dtctl(workspace, "key", "new", name, "--cluster=cluster.key", "-o", "json").record()
        for name in ("admin", "stranger")
    }
    node = workspace.node(cluster_key=f"{workspace.path}/cluster.key", insecure="yes")
    admin, stranger = (f"--key={workspace.path}/{name}" for name in keys)
    local = f"--endpoint=ipc://{node.data_dir}/admin.sock"
    node.ctl(stranger, "put", "k", "open")
    node.ctl(stranger, "group", "set", "1", "read-only=yes")  # So the rules cannot be written.
    node.stop()
    node.start(wait=False, initial_admin=keys["admin"]["public_key"])
    check_equal(dtctl(workspace, local, "-t", "30s", "get", "k").text, "open")
    node.ctl(stranger, "-t", "1s", "get", "k", code=6)
    check("dtd: ready" not in node.log(node.log_start), "the node is not ready")
    dtctl(workspace, local, "group", "set", "1", "read-only=no")
    check_equal(node.ctl(admin, "-t", "30s", "get", "k").text, "open")
    node.ctl(stranger, "get", "k", code=5)
    node.ctl(admin, "access", "add", "other", keys["stranger"]["public_key"])
    dtctl(workspace, local, "access", "rm", "admin")
    node.restart(initial_admin=keys["admin"]["public_key"])
    node.ctl(admin, "get", "k", code=5)
    dtctl(
        workspace, local, "access", "rm", "other"
    )  # As between the two writes of the first rules.
    node.ctl(admin, "-t", "1s", "get", "k", code=6)


def refusal(node):
    node.start(wait=False)
    check_equal(node.process.wait(lib.WAIT_S), 2)
    node.process = None
    return node.log(node.log_start)


def test_nodes_without_their_volumes_do_not_start(workspace):
    cluster = lib.Cluster(workspace).start()
    cluster.ctl("put", "k", "kept")
    for node in cluster.nodes.values():
        node.kill()
        said = lib.run([workspace.program("dtd"), "--create", "--data-dir", node.data_dir], 2).err
        check("is not empty" in said, said)
        os.rename(node.data_dir, node.data_dir + ".volume")
        check("run `dtd --create` once" in refusal(node), node.log())
        check(not os.path.exists(node.data_dir), "it writes nothing")
        os.rename(node.data_dir + ".volume", node.data_dir)
    check_equal(cluster.start().ctl("get", "k").text, "kept")


def test_a_copy_of_a_prepared_directory_is_no_voter(workspace):
    node = lib.Cluster(workspace).nodes[1]
    lib.run([workspace.program("dtd"), "--create", "--data-dir", node.data_dir])
    lib.run(["cp", "-a", node.data_dir, node.data_dir + ".copy"])
    node.start(wait=False).wait_log("clients at")
    node.kill()
    shutil.rmtree(node.data_dir)
    lib.run(["cp", "-a", node.data_dir + ".copy", node.data_dir])  # It may get the same inodes.
    check("is a copy of a prepared directory" in refusal(node), node.log())


def test_a_prepared_node_audits_and_uploads_encrypted_backups(workspace):
    host = f"127.{1 + os.getpid() // 256 % 250}.{os.getpid() % 256}.9"
    dtctl(workspace, "key", "new", "backup.key")
    upload = 'cat > part && mv part "../../up#$DONGTING_BACKUP.tar"'
    flags = ("--backup-dir=backups", "--backup-upload", upload, "--backup-encrypt-to=backup.key")
    dtctl(workspace, "prepare", "--in-place", "--port=8332", "--audit", *flags, host)
    folder = Path(workspace.path, "cluster", host)
    command = [workspace.program("dtd"), "--config=dtd.zpl", "--disk-reserve=1MiB"]
    lib.run([*command, "--create"], cwd=folder)
    workspace.processes.append(subprocess.Popen([*command, "--backup-every=1s"], cwd=folder))
    dtctl(workspace, "--key=cluster/admin/admin.key", "-t", "30s", "put", "audited", "1")
    until(lambda: '"audited"' in (folder / "audit.log").read_text(), "the write is recorded")
    sent = until(lambda: list(Path(workspace.path).glob("up#*.tar")), "a backup is uploaded")[0]
    said = dtctl(workspace, "backup", "verify", str(sent), "--decrypt-with=backup.key").text
    check("encrypted" in said, said)


def test_a_certificate_for_another_host_is_reported(workspace):
    request = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=db2"
    request += " -addext subjectAltName=DNS:db1,IP:fd00::3 -keyout a.key -out a.crt"
    lib.run(["openssl", *request.split()], cwd=workspace.path)
    hosts = {"db1": True, "db2": False, "fd00::3": True, "10.0.0.4": False}
    flags = ("--console", "--cert=a.crt", "--cert-key=a.key")
    dtctl(workspace, "prepare", "--in-place", *flags, *hosts)
    for host, is_valid in hosts.items():
        checked = [workspace.program("dtd"), "--config=dtd.zpl", "--check-config"]
        said = lib.run(checked, cwd=Path(workspace.path, "cluster", host)).err
        check_equal(f"connect to {host} will refuse" not in said, is_valid, said)


def test_bad_input_writes_nothing(workspace):
    workspace.file("a.crt", "-----BEGIN CERTIFICATE-----\n")
    workspace.file("a.key", "-----BEGIN ENCRYPTED PRIVATE KEY-----\n")
    for arguments, words in (
        ("a,b,c", "separate name"),
        ("a:9332", "--port"),
        ("../a", "separate name"),
        ("10.0.0.256", "IP address"),
        ("0.0.0.0", "wildcard"),
        ("a A", "twice"),
        ("a localhost", "loopback"),
        ("admin", "administrator's folder"),
        ("a --backup-dir /tmp/b", "cannot keep files"),
        ("a --backup-dir /", "cannot keep files"),
        ("a --backup-dir /var/lib/dongting/node/b", "cannot keep files"),
        ("a --backup-dir /b --backup-every 6", "with a unit"),
        ("a --backup-every 1h", "needs --backup-dir"),
        ("a --backup-dir /b --backup-upload >(cat)", "could fail unnoticed"),
        ("a --backup-upload cat", "needs --backup-dir"),
        ("a --backup-dir /b --backup-upload \"'", "one kind of quotes"),
        ("a --backup-dir /b --backup-encrypt-to 123", "--backup-encrypt-to: give a public key"),
        ("a --etcd --etcd-port 9333", "node's ports"),
        ("a --etcd --cert a.crt --cert-key a.key", "--client-ca"),
        ("a --console --cert a.key --cert-key a.crt", "has no certificate"),
        ("a --console --cert {host}.crt --cert-key {host}.key", "a.key has a password"),
    ):
        said = dtctl(workspace, "prepare", *arguments.split(), code=2).err
        check(words in said and not Path(workspace.path, "cluster").exists(), said)
    dtctl(workspace, "prepare", "--in-place", "--console", "--zmq-api", "db1", "fd00::2")
    folder = Path(workspace.path, "cluster/fd00::2")
    key = (folder / "cluster.key").read_bytes()
    dtctl(workspace, "prepare", "fd00::2", code=4)
    check_equal((folder / "cluster.key").read_bytes(), key)
    checked = [workspace.program("dtd"), "--config=dtd.zpl", "--check-config"]
    lib.run(checked, cwd=folder)
    for flag in ("--create", "--initial-admin=admin.key"):
        lib.run([*checked, flag], cwd=folder, code=2)
    lib.run([*checked[:2], "--create", "--join=yes"], cwd=folder, code=2)
    check(not (folder / "node").exists(), "nothing is prepared")


if __name__ == "__main__":
    lib.main(globals())
