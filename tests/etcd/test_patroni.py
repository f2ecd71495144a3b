"""Patroni on the gateway: PostgreSQL fails over, and nothing that was committed is lost."""

from __future__ import annotations

import glob
import json
import os
import shutil
import signal
import subprocess
import urllib.error
import urllib.request

from etcd_lib import Server, need, serve
import lib
from lib import Workspace, check, check_equal, until

SECONDS: dict[str, object] = {
    "ttl": 6,
    "loop_wait": 1,
    "retry_timeout": 2,
}  # as short as Patroni can do with


class Postgres:
    """One PostgreSQL with its Patroni, in a folder of the test, as a user that is not root."""

    def __init__(self, workspace: Workspace, server: Server, name: str) -> None:
        self.name = name
        self.workspace = workspace
        self.place = workspace.directory(name)
        self.port, self.api = lib.free_ports(2)
        self.user = "postgres" if os.getuid() == 0 else None
        if self.user:
            os.chmod(workspace.path, 0o711)
            shutil.chown(self.place, self.user)
        self.config = workspace.file(
            f"{name}.yml", json.dumps(self.settings(server))
        )  # JSON is YAML, too
        self.process: subprocess.Popen[bytes] | None = None

    def settings(self, server: Server) -> dict[str, object]:
        def login(name: str) -> dict[str, str]:
            return {"username": name, "password": "secret"}

        return {
            "scope": "test",
            "name": self.name,
            "etcd3": {"host": server.address},
            "restapi": {
                "listen": f"127.0.0.1:{self.api}",
                "connect_address": f"127.0.0.1:{self.api}",
            },
            "bootstrap": {
                "dcs": dict(
                    SECONDS,
                    postgresql={"parameters": {"shared_buffers": "8MB", "max_connections": 20}},
                ),
                "initdb": [{"encoding": "UTF8"}, "no-sync"],
                "pg_hba": [
                    "host all all 127.0.0.1/32 trust",
                    "host replication all 127.0.0.1/32 trust",
                ],
            },
            "postgresql": {
                "listen": f"127.0.0.1:{self.port}",
                "connect_address": f"127.0.0.1:{self.port}",
                "data_dir": os.path.join(self.place, "data"),
                "bin_dir": programs(),
                "pgpass": os.path.join(self.place, "pgpass"),
                "parameters": {"unix_socket_directories": self.place},
                "authentication": {
                    "superuser": login("postgres"),
                    "replication": login("replicator"),
                },
            },
        }

    def start(self) -> None:
        with open(os.path.join(self.workspace.path, f"{self.name}.log"), "ab") as log:
            # pylint: disable=consider-using-with
            self.process = subprocess.Popen(
                ["patroni", self.config],
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                user=self.user,
                cwd=self.place,
                env={**os.environ, "HOME": self.place},
            )
        self.workspace.processes.append(self.process)

    def log(self) -> str:
        with open(
            os.path.join(self.workspace.path, f"{self.name}.log"),
            encoding="utf-8",
            errors="replace",
        ) as log:
            return log.read()

    def is_now(self, role: str) -> bool:
        """Does it answer that it is a `primary`, a `replica`?"""
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{self.api}/{role}", timeout=5):
                return True
        except (urllib.error.HTTPError, OSError):
            return False

    def sql(self, statement: str) -> str:
        url = f"postgresql://postgres:secret@127.0.0.1:{self.port}/postgres"
        return str(lib.run(["psql", "-XAtqc", statement, url]).text.strip())

    def end_postgres(self, number: int) -> None:
        """It is a daemon: nobody's child."""
        try:
            with open(os.path.join(self.place, "data/postmaster.pid"), encoding="ascii") as file:
                os.kill(int(file.readline()), number)
        except (OSError, ValueError):
            pass

    def kill(self) -> None:
        """As when its machine goes: nobody says goodbye."""
        assert self.process
        self.process.kill()
        self.process.wait()
        self.end_postgres(signal.SIGQUIT)  # at once, without a checkpoint, its own processes too


def programs() -> str:
    """Where Debian has PostgreSQL's programs."""
    found = sorted(glob.glob("/usr/lib/postgresql/*/bin"))
    if not found:
        raise lib.Skipped("postgresql is not installed")
    return found[-1]


def test_a_primary_that_dies_has_a_successor(workspace: Workspace) -> None:
    need("patroni")
    programs()
    server = serve(workspace)
    first, second = Postgres(workspace, server, "ann"), Postgres(workspace, server, "bob")
    try:
        first.start()
        until(lambda: first.is_now("primary"), "there is a primary", 60, 0.1)
        second.start()
        until(lambda: second.is_now("replica"), "it has a replica", 60, 0.1)
        first.sql("create table numbers (number int); insert into numbers values (42)")
        until(
            lambda: second.sql("select count (*) from pg_class where relname = 'numbers'") == "1",
            "it follows",
            period_s=0.1,
        )
        first.kill()
        until(lambda: second.is_now("primary"), "the replica takes over", 60, 0.1)
        # Patroni says so once it has the lock, before PostgreSQL has done it.
        until(lambda: second.sql("select pg_is_in_recovery ()") == "f", "it is promoted", 60, 0.1)
        check_equal(
            second.sql("insert into numbers values (43); select sum (number) from numbers"), "85"
        )
        listed = lib.run(["patronictl", "-c", second.config, "list"]).text
        check("bob" in listed and "Leader" in listed, listed)
    except lib.Failure:
        print(first.log()[-3000:], second.log()[-3000:], sep="\n---\n")
        raise
    finally:
        for each in (first, second):
            if each.process:
                each.kill()


if __name__ == "__main__":
    lib.main(globals())
