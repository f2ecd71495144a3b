"""Follows "Create a cluster" in CLUSTER.md on three hosts, from the archive and from the packages."""

import functools
import os
import re
import shutil
import sys
from pathlib import Path

import debian
import hosts
import lib
from https import Authority
from lib import check, check_equal, until

PAGE = Path(lib.ROOT, "docs/operate/CLUSTER.md").read_text()
STEPS = re.findall(r"^ {7}(\S.*)", PAGE.split("## Create a cluster")[1].split("\n#")[0], re.M)
ADMIN = "dongting-*/bin/dtctl --key cluster/admin/admin.key --timeout 1m"
OPTIONS = (
    "--etcd --console --zmq-api --backup-dir /var/backups/dongting --client-ca certificates/root.crt"
    " --cert 'certificates/{host}.crt' --cert-key 'certificates/{host}.key'"
)
CURL = "curl -sS --noproxy '*' --fail --cacert certificates/root.crt"


def follow_the_page(workspace, steps):
    shell = functools.partial(hosts.shell, workspace)
    authority = Authority(workspace)
    for name in (*hosts.NAMES, "client"):
        authority.create(name, "root", f"subjectAltName=DNS:{name}")
    check(len(steps) <= 10 and not re.search("[;&|]", "".join(steps)), "at most ten commands")
    for step in steps:
        shell(step.replace(" prepare ", f" prepare {OPTIONS} "))
    shell(f"{ADMIN} put k kept")
    shell("dongting-*/bin/dtctl key new stranger.key --cluster cluster/admin/admin.key")
    shell("dongting-*/bin/dtctl --key stranger.key get k", 5)
    for name in hosts.NAMES:
        get = f"{CURL} https://{name}:9334/v1/keys/k"
        bearer = '-H "Authorization: Bearer $(base64 -w0 cluster/admin/admin.key)"'
        check_equal(shell(f"{get} {bearer}").text, "kept")
        check("401" in shell(get, 22).err, "the console needs a key")
        put = f"""{CURL} https://{name}:2379/v3/kv/put -d '{{"key": "YQ==", "value": "Yg=="}}'"""
        client = "--cert certificates/client.crt --key certificates/client.key"
        until(lambda: shell(f"{put} {client}", None).code == 0, "the gateway serves", period_s=0.2)
        check(shell(put, None).code != 0, "the gateway needs a certificate")
        shell(f": < /dev/tcp/{name}/9335")
    verify = "ssh db1 'dtctl backup verify /var/backups/dongting'"
    until(lambda: shell(verify, None).code == 0, "there is a backup", 90, period_s=1)
    return shell


def test_from_the_archive(workspace):
    shutil.copy(lib.run([f"{lib.ROOT}/scripts/package"], wait_s=1800).lines[-1], workspace.path)
    with hosts.three(workspace):
        shell = follow_the_page(workspace, STEPS)
        shell("scp -r cluster/db2 db1:")
        check("another node" in shell("ssh db1 sh db2/install", 1).err, "the wrong folder")
        for name in hosts.NAMES:
            shell(f"ssh {name} 'systemctl stop dongting; mv /var/lib/dongting/node /volume'")
        for step in STEPS:  # A tool that manages the hosts may do everything again.
            if step.startswith(("scp", "ssh")):
                shell(step)
        shell(f"{ADMIN.replace('1m', '10s')} get k", 6)
        for name in hosts.NAMES:  # The hosts are set up again, without their volumes.
            shell(f"ssh {name} 'rm -r /etc/dongting; sh {name}/install'")
        # Nor does it count where it has never been used, as after a restore.
        for name in hosts.NAMES:
            check("is ignored" in shell(f"ssh {name} sh {name}/install --create").err, "a warning")
        shell(f"{ADMIN.replace('1m', '10s')} get k", 6)
        for name in hosts.NAMES[:2]:
            shell(f"ssh {name} 'mv -T /volume /var/lib/dongting/node; systemctl restart dongting'")
        check_equal(shell(f"{ADMIN} get k").text, "kept")
        until(lambda: "1000003" in shell(f"{ADMIN} members").text, "db3 rejoins", 90, period_s=1)
        until(lambda: shell(f"{ADMIN} cluster", None).code == 0, "all is well", 90, period_s=1)
        check("alarm" not in Path(workspace.path, "db3.log").read_text(), "no false alarm")


def test_from_the_packages(workspace):
    for package in debian.packages(workspace, workspace.build, "packages"):
        if re.search("dongting-(server|client|etcd)_", package):
            shutil.copy(package, workspace.path)
    client = "dpkg -x dongting-client_*.deb . && mv usr dongting-client"  # In place of apt.
    hosts.shell(workspace, client)
    with hosts.three(workspace):
        follow_the_page(workspace, [step.replace(".tar.gz", ".deb") for step in STEPS[1:]])


if __name__ == "__main__":
    if sys.argv[1] == "--inside":
        del sys.argv[1]
        lib.main(globals())
    elif os.geteuid() != 0:
        lib.leave_out("three hosts", "they need root")
        sys.exit(lib.SKIPPED)
    else:
        again = [sys.executable, "-B", sys.argv[0], "--inside", *sys.argv[1:]]
        os.execvp("unshare", ["unshare", "--net", "--mount", *again])
