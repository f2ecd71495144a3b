"""The folders that the released `dtctl prepare` wrote start unchanged, whether or not the release has run in them."""

import os
import shutil
import subprocess
from pathlib import Path

import gateway
import release
from lib import Workspace, check, check_equal, run, until


class Prepared:
    """Three folders, on loopback addresses that no other test has."""

    def __init__(self, workspace):
        self.workspace = workspace
        network = f"127.{1 + os.getpid() // 256 % 250}.{os.getpid() % 256}"
        hosts = [f"{network}.{n}" for n in (1, 2, 3)]
        flags = ("--in-place", "--etcd", "--port=8332", "--etcd-port=8379")
        run(
            [workspace.program("dtctl", release.BUILD), "prepare", *flags, *hosts],
            cwd=workspace.path,
        )
        self.folders = [Path(workspace.path, "cluster", host) for host in hosts]
        self.running = {}
        for folder in self.folders:
            run(
                [workspace.program("dtd", release.BUILD), "--create", "--config=dtd.zpl"],
                cwd=folder,
            )

    def stop(self, folder, program="dtd"):
        if process := self.running.pop((folder, program), None):
            process.terminate()
            check_equal(process.wait(), 0, self.log(folder, program))

    def start(self, folder, build, program="dtd"):
        self.stop(folder, program)
        path = self.workspace.program({"dtetcd": gateway.PROGRAM}.get(program, program), build)
        with open(folder / f"{program}.log", "wb") as log:
            process = subprocess.Popen(
                [path, f"--config={program}.zpl"],
                cwd=folder,
                stderr=log,
                env={**os.environ, "DTD_DISK_RESERVE": "1MiB"} if program == "dtd" else None,
            )
        self.workspace.processes.append(process)
        self.running[folder, program] = process

    def log(self, folder, program="dtd"):
        return (folder / f"{program}.log").read_text()

    def admin(self, *arguments, code=0):
        dtctl = [self.workspace.program("dtctl"), "--key=cluster/admin/admin.key", "-t", "30s"]
        return run([*dtctl, *arguments], code=code, cwd=self.workspace.path)

    def wait_until_healthy(self):
        until(lambda: self.admin("cluster", code=None).code == 0, "all nodes are healthy")

    def check_gateway(self):
        if gateway.is_built(self.workspace.build):
            folder = self.folders[0]
            self.start(folder, self.workspace.build, "dtetcd")
            put = ["curl", "-fsd", '{"key": "aw=="}', f"http://{folder.name}:8379/v3/kv/put"]
            until(lambda: run(put, code=None).code == 0, "the gateway writes", period_s=0.1)


def test_fresh_folders_create_their_cluster_once(workspace: Workspace) -> None:
    cluster = Prepared(workspace)
    for folder in cluster.folders:
        cluster.start(folder, workspace.build)
    cluster.admin("put", "k", "v")
    cluster.wait_until_healthy()
    cluster.check_gateway()
    for folder in cluster.folders:
        cluster.stop(folder)
        check(not (folder / "node/create-permit").exists(), "the permit is used up")
        shutil.rmtree(folder / "node")
    for folder in cluster.folders:
        cluster.start(folder, workspace.build)
    for folder in cluster.folders:
        until(lambda at=folder: "does not create the cluster" in cluster.log(at), "the node waits")


def test_folders_that_the_release_has_run_in_are_upgraded_and_go_back(workspace: Workspace) -> None:
    cluster = Prepared(workspace)
    for folder in cluster.folders:
        cluster.start(folder, release.BUILD)
    cluster.wait_until_healthy()  # Until then, the release's nodes may not know the key.
    cluster.admin("put", "k", "kept")
    for build in (workspace.build, release.BUILD):
        for folder in cluster.folders:
            cluster.start(folder, build)
            cluster.wait_until_healthy()
        check_equal(cluster.admin("get", "k").text, "kept")
        cluster.check_gateway()


if __name__ == "__main__":
    release.main(globals())
