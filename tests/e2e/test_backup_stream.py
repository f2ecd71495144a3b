"""Backups as tar streams: through pipes, and to the command of backup-upload."""

from __future__ import annotations

import gzip
import os
import re
import shutil
import subprocess
import tarfile
from pathlib import Path

import lib
from helpers.access import DENIED, Guarded
from helpers.backups import scheduled_backups
from helpers.monitoring import ANY_PORT, metrics
from lib import check, check_equal, until


def filled(workspace, **settings):
    node = workspace.node(groups="1,2", **settings)
    node.ctl("mount", "far", "2")
    node.ctl("put", "far.k", "v")
    node.ctl("topic", "add", "t")
    node.ctl("publish", "t", "m" * 100000)
    return node


def test_a_stream_is_verified_and_restored(workspace):
    node, spool = filled(workspace), workspace.directory("spool")
    env = {**os.environ, "TMPDIR": spool}
    key = os.path.join(workspace.path, "backup.key")
    node.ctl("key", "new", key)
    stream = node.ctl("backup", "save", "-", "--encrypt-to", key, "-o", "json", env=env).out
    opens = ["--decrypt-with", key]
    check("complete" in node.ctl("backup", "verify", "-", *opens, stdin=stream, env=env).text, "ok")
    node.ctl("put", "far.k", "changed")
    node.ctl("backup", "restore", "-", "far", "--yes", *opens, stdin=stream, env=env)
    check_equal(node.ctl("get", "far.k").lines, ["v"])
    for at, source in enumerate(["-", workspace.file("b.tar", stream)]):
        new = workspace.node(f"new{at}", start=False)
        restore = [workspace.program("dtd"), "--data-dir", new.data_dir, *opens, "--restore"]
        lib.run([*restore, "-"], stdin=stream[:-1], env=env, code=9)
        ran = lib.run([*restore, source], stdin=stream, env=env)
        check("is complete" in ran.err, ran.err)
        new.start()
        check_equal(new.ctl("get", "far.k").lines, ["v"])
        check("m" * 100000 in new.ctl("read", "t").text, "the message")
    check_equal(os.listdir(spool), [])


def test_a_cut_or_changed_stream_never_verifies(workspace):
    node = filled(workspace, metrics=ANY_PORT)
    save = f"{workspace.program('dtctl')} -e {node.endpoint} backup save -"
    ran = lib.run(["bash", "-o", "pipefail", "-c", f"{save} | head -c 9"], code=1)
    check("incomplete" in ran.err, ran.err)
    check(not metrics(node).get("cluster_backup_timestamp_seconds"), "it is not recorded")
    stream = node.ctl("backup", "save", "-").out
    headers = [found.start() - 257 for found in re.finditer(b"ustar\0", stream)]
    check_equal(len(headers), 5)
    cuts = [at + more for at in headers for more in (0, 300, 600)] + [-1024, -512, -1]
    damaged = [stream[:at] for at in cuts] + [stream[:at] + bytes(1024) for at in headers]
    damaged += [stream[: at + 520] + b"\xff\xfe" + stream[at + 522 :] for at in headers]
    for each in *damaged, stream[headers[1] :], stream * 2, stream[:-1024] + stream:
        node.ctl("backup", "verify", "-", stdin=each, code=9)


def test_tar_reads_our_stream_and_we_read_its_own(workspace):
    node, folder = filled(workspace), workspace.directory("d" * 90)
    ran = lib.run(["tar", "-x", "-C", folder], stdin=node.ctl("backup", "save", "-").out)
    check_equal(ran.err, "")
    node.ctl("backup", "verify", folder)
    Path(folder, "notes.txt").write_text("mine")
    for flags in [folder], ["--format=posix", "-C", folder, "."]:
        node.ctl("backup", "verify", "-", stdin=lib.run(["tar", "-c", *flags]).out)


def test_archives_of_other_programs_are_read_or_to_be_unpacked(workspace: lib.Workspace) -> None:
    node, folder = filled(workspace), workspace.directory("backup")
    node.ctl("backup", "save", folder)
    Path(folder, "._manifest.json").write_text("from macOS")
    archive = os.path.join(workspace.path, "b.tar")
    for form in tarfile.USTAR_FORMAT, tarfile.GNU_FORMAT, tarfile.PAX_FORMAT:
        with tarfile.open(archive, "w", format=form, pax_headers={"comment": "all"}) as packed:
            for file in Path(folder), *sorted(Path(folder).iterdir(), reverse=True):
                packed.add(file, f"./{'é' * 70}/{file.name}", recursive=False)
        node.ctl("backup", "verify", archive)
    dtd = [workspace.program("dtd"), "--data-dir"]
    lib.run([*dtd, f"{workspace.path}/new", "--restore", archive])
    old = lib.run(["tar", "-c", "--format=v7", "-C", folder, "."]).out
    node.ctl("backup", "verify", "-", stdin=old)

    with tarfile.open(archive, "w") as packed:
        sparse = tarfile.TarInfo("other")
        sparse.pax_headers = {"GNU.sparse.name": "group-1.snapshot"}
        packed.addfile(sparse)
    zipped = shutil.make_archive(archive, "zip", folder)
    verify = [workspace.program("dtctl"), "backup", "verify"]
    for name in archive, zipped, workspace.file("b.tgz", gzip.compress(old)):
        for command in verify, [*dtd, f"{workspace.path}/refused", "--restore"]:
            for source in name, "-":
                ran = lib.run([*command, source], stdin=Path(name).read_bytes(), code=None)
                check(ran.code and re.search("unpack|decompress", ran.err), ran.err)
                check("damaged" not in ran.err, ran.err)


def test_an_upload_fails_if_any_stage_fails_or_could_do_so_unseen(workspace: lib.Workspace) -> None:
    fails = "{ cat > /dev/null; exit 3; }"
    outcomes = {
        "ended with exit code 3": [f"{fails} | cat", "(exit 3); cat > /dev/null"],
        "could fail unnoticed": ["/bin/sh -ec 'cat | wc'", 'eval "cat | wc"', "tee >(wc)"],
        "is uploaded": ["cat | wc", "bash -o pipefail -c 'cat | wc'", "false || wc # a | b"],
    }
    for said, commands in outcomes.items():
        for command in commands:
            name = f"node{len(os.listdir(workspace.path))}"
            folder = workspace.directory(f"{name}-backups")
            node = workspace.node(name, backup_dir=folder, backup_upload=command)
            node.wait_log(said)
            node.stop()
            check_equal("is uploaded" in node.log(), said == "is uploaded", command)


def test_a_new_cluster_is_backed_up_again_once_it_has_data(workspace: lib.Workspace) -> None:
    folder = Path(workspace.path, "backups")
    node = workspace.node(backup_dir=folder)
    until(lambda: scheduled_backups(folder), "the first backup")
    node.restart()
    node.ctl("put", "k", "1")
    until(lambda: len(scheduled_backups(folder)) == 2, "a backup with the key")
    node.ctl("rm", "k")
    node.ctl("backup", "restore", str(scheduled_backups(folder)[-1]))
    check_equal(node.ctl("get", "k").text, "1")


def test_a_job_needs_only_the_permission_backup(workspace):
    guarded = Guarded(workspace, 3)
    guarded.admin("topic", "add", "far.t")
    guarded.admin("move-subtree", "far", "--to", "new", "--timeout", "60s")
    job, other = guarded.add("job", "backup"), guarded.add(
        "other", "all .", "read @access", "operate"
    )
    guarded.admin("txn", "then put k v", "publish far.t " + "m" * 100000)
    guarded.ask(other, "backup", "save", "-", code=DENIED)
    ran = guarded.ask(job, "backup", "save", "-")
    check_equal(ran.err, "")
    check("complete: 2 groups" in guarded.run("backup", "verify", "-", stdin=ran.out).text, "whole")
    for command in "put k w", "get k", "group add 9", "access grant job admin .", "forget 1":
        guarded.ask(job, *command.split(), code=DENIED)
    for command in (
        "put P 1",
        "mkdir P",
        "quota set P --keys 1",
        "mount P 2",
        "topic add P",
        "forget --versions P",
        "versions P --count 9",
    ):
        words = command.replace("P", "@access.backup").split()
        check(guarded.ask(job, *words, code=None).code != 0, command)
    guarded.admin("access", "revoke", "job", "backup")
    guarded.await_rule("job")
    guarded.ask(job, "backup", "save", "-", code=DENIED)


def test_a_failed_upload_raises_the_alarm_until_it_has_succeeded(workspace):
    folder, far = Path(workspace.path, "backups"), workspace.directory("far")
    node = workspace.node(start=False, backup_dir=folder, metrics=ANY_PORT)
    for command, said in [
        ("wc -c; echo no such bucket >&2; exit 3", "exit code 3: .*no such bucket"),
        ("true", "did not read all"),
    ]:
        start = len(node.log()) if os.path.exists(node.log_path) else 0
        node.start(backup_upload=command)
        node.wait_log(said, start)
        node.wait_log("alarm: the setting backup-upload", start)
        check_equal(metrics(node)["scheduled_backup_failing"], 1)
        node.stop()
    node.start(backup_upload=f"sleep 600 & echo $! > {far}/pid; wait")
    pid = until(lambda: Path(far, "pid").exists() and Path(far, "pid").read_text(), "it hangs")
    node.stop()
    until(lambda: not os.path.exists(f"/proc/{int(pid)}/cwd"), "it ends with the node")

    node.start(backup_upload=f"cat > {far}/later/$DONGTING_BACKUP.tar")
    node.wait_log("later/")
    os.mkdir(f"{far}/later")
    node.wait_log("backup-upload works now")
    (backup,) = scheduled_backups(folder)
    node.ctl("backup", "verify", f"{far}/later/{backup.name}.tar")


def test_rclone_takes_backups_to_s3_and_back(workspace):
    folders = [os.environ["PATH"], *map(str, Path(lib.ROOT).glob("build/rclone-*/bin"))]
    rclone = shutil.which("rclone", path=":".join(folders))
    if not rclone:
        raise lib.Skipped("there is no rclone; scripts/test peers installs it")
    address, buckets = f"127.0.0.1:{lib.free_ports(1)[0]}", workspace.directory("s3")
    os.mkdir(f"{buckets}/backups")
    remote = f"[s3]\ntype = s3\nprovider = Rclone\nendpoint = http://{address}\n"
    settings = workspace.file(
        "rclone.conf", remote + "access_key_id = tester\nsecret_access_key = password\n"
    )
    rclone += f" --config {settings}"
    serve = f"{rclone} -q serve s3 --auth-key tester,password --addr {address} {buckets}"
    workspace.processes.append(subprocess.Popen(serve.split()))
    node = filled(workspace)
    node.restart(
        backup_dir=Path(workspace.path, "backups"),
        backup_upload=f"{rclone} rcat s3:backups/$DONGTING_BACKUP.tar",
    )
    name = node.wait_log(r"(\S+) is uploaded")[1]
    new = workspace.node("new", start=False)
    dtctl = f"{workspace.program('dtctl')} -e {node.endpoint}"
    for line in (
        f"{dtctl} backup save - | {rclone} rcat s3:backups/monday.tar",
        f"{rclone} cat s3:backups/monday.tar | {dtctl} backup verify -",
        f"{rclone} cat s3:backups/{name}.tar | {workspace.program('dtd')} --restore - --data-dir {new.data_dir}",
    ):
        lib.run(["bash", "-o", "pipefail", "-c", line])
    new.start()
    check_equal(new.ctl("get", "far.k").lines, ["v"])


if __name__ == "__main__":
    lib.main(globals())
