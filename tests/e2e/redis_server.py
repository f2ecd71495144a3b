"""A Redis server that syncs each write, for the benchmarks."""

import subprocess

import lib


def start_redis(workspace: lib.Workspace) -> int:
    """Returns its port."""
    port: int = lib.free_ports(1)[0]
    log = workspace.file("redis.log")
    workspace.processes.append(
        subprocess.Popen(
            [
                "redis-server",
                "--bind",
                "127.0.0.1",
                "--port",
                str(port),
                "--dir",
                workspace.directory("redis"),
                "--logfile",
                log,
                "--save",
                "",
                "--appendonly",
                "yes",
                "--appendfsync",
                "always",
                "--notify-keyspace-events",
                "K$",
            ],
            preexec_fn=lib._die_with_parent,
        )
    )
    lib.until(
        lambda: "Ready to accept" in lib.run(["cat", log]).text, "Redis listens", period_s=0.05
    )
    return port
