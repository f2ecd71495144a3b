"""The message queues that scripts/bench-topics compares with. Each syncs a message before it confirms it.

They listen on 127.0.0.1, keep their files in the workspace, and end with it or with this process."""

from __future__ import annotations

import os
import re
import secrets
import shutil
import subprocess
from pathlib import Path
from typing import NamedTuple

import lib
from redis_server import start_redis


class Servers(NamedTuple):
    name: str  # with the version
    address: str
    pids: list[int]


class Process:
    """A server that runs in a directory of its own."""

    def __init__(
        self, workspace: lib.Workspace, name: str, command: list[str], env: dict[str, str]
    ) -> None:
        self.name = name
        self.log = Path(workspace.directory(name), "output")
        with self.log.open("wb") as log:
            self.process = subprocess.Popen(
                command,
                cwd=self.log.parent,
                env=env,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                preexec_fn=lib._die_with_parent,
            )
        workspace.processes.append(self.process)

    def wait_log(self, pattern: str) -> re.Match[str]:
        def look() -> re.Match[str] | None:
            text = self.log.read_text(errors="replace")
            lib.check(self.process.poll() is None, f"{self.name} has ended:\n{text[-2000:]}")
            return re.search(pattern, text)

        return lib.until(look, f"{self.name} logs /{pattern}/", 180, 0.1)


def find(name: str, *directories: str) -> str:
    program = shutil.which(name, path=os.pathsep.join([*os.get_exec_path(), *directories]))
    if not program:
        raise lib.Skipped(f"{name} is not in PATH")
    return os.path.abspath(program)


def version_of(program: str) -> str:
    return re.findall(r"\d+\.\d+\.\d+", lib.run([program, "--version"]).text)[0]


def redis(workspace: lib.Workspace, nodes: int) -> Servers:
    if nodes > 1:
        raise lib.Skipped("it does not replicate by consensus")
    version = version_of(find("redis-server"))
    port = str(start_redis(workspace))
    for setting in ("auto-aof-rewrite-percentage", "0"), ("notify-keyspace-events", ""):
        reply = lib.run(["redis-cli", "-p", port, "config", "set", *setting])
        lib.check_equal(reply.lines, ["OK"], setting[0])
    return Servers(f"Redis {version}", port, [workspace.processes[-1].pid])


def nats(workspace: lib.Workspace, nodes: int) -> Servers:
    program = find("nats-server", "/usr/sbin")
    version = version_of(program)
    if [int(part) for part in version.split(".")] < [2, 10, 27]:
        raise lib.Skipped(f"nats-server is {version}; use 2.10.27 or later, which syncs each write")
    ports, route_ports = lib.free_ports(nodes), lib.free_ports(nodes)
    routes = ", ".join(f'"nats://127.0.0.1:{port}"' for port in route_ports)
    servers = []
    for port, route_port in zip(ports, route_ports):
        name = f"nats{port}"
        lines = [
            f'server_name: "{port}"',
            f'listen: "127.0.0.1:{port}"',
            "max_payload: 2MB",
            f'jetstream {{ store_dir: "{workspace.directory(name)}", sync_interval: always }}',
        ]
        if nodes > 1:
            lines.append(
                f'cluster {{ name: bench, listen: "127.0.0.1:{route_port}", routes: [{routes}] }}'
            )
        config = workspace.file(f"{name}/nats.conf", "\n".join(lines))
        servers.append(Process(workspace, name, [program, "-c", config], {}))
    for server in servers:
        server.wait_log("Server is ready" if nodes == 1 else "metadata leader")
    return Servers(f"NATS {version}", str(ports[0]), [each.process.pid for each in servers])


def rabbitmq_settings(workspace: lib.Workspace, port: int, ports: list[int]) -> dict[str, str]:
    """Write one node's configuration, and return the variables that point to it."""
    name = f"rabbit{port}"
    lines = [
        f"listeners.tcp.1 = 127.0.0.1:{port}",
        "cluster_formation.peer_discovery_backend = classic_config",
        *(
            f"cluster_formation.classic_config.nodes.{each} = rabbit{each}@localhost"
            for each in ports
        ),
    ]
    return {
        "RABBITMQ_NODENAME": f"{name}@localhost",
        "RABBITMQ_DIST_PORT": str(lib.free_ports(1)[0]),
        "RABBITMQ_CONFIG_FILE": workspace.file(f"{name}/rabbitmq.conf", "\n".join(lines) + "\n"),
        "RABBITMQ_CONFIG_FILES": workspace.directory(f"{name}/conf.d"),
        "RABBITMQ_ADVANCED_CONFIG_FILE": workspace.file(f"{name}/advanced.config", "[].\n"),
        "RABBITMQ_CONF_ENV_FILE": workspace.file(f"{name}/env.conf"),
        "RABBITMQ_ENABLED_PLUGINS_FILE": workspace.file(f"{name}/plugins", "[].\n"),
        "RABBITMQ_MNESIA_BASE": workspace.directory(name),
        "RABBITMQ_LOG_BASE": workspace.directory(name),
    }


def rabbitmq(workspace: lib.Workspace, nodes: int) -> Servers:
    program = find("rabbitmq-server", "/usr/sbin")
    if os.path.realpath(os.path.dirname(program)) == "/usr/sbin":
        program = "/usr/lib/rabbitmq/bin/rabbitmq-server"  # Debian's wrapper would change the user.
    epmd_port, *ports = lib.free_ports(1 + nodes)
    os.chmod(workspace.file(".erlang.cookie", secrets.token_hex()), 0o400)
    env = {
        "PATH": os.pathsep.join(os.path.abspath(each) for each in os.get_exec_path()),
        "HOME": workspace.path,
        "LANG": "C.UTF-8",
        "ERL_CRASH_DUMP_SECONDS": "0",
        "ERL_EPMD_ADDRESS": "127.0.0.1",
        "ERL_EPMD_PORT": str(epmd_port),
        # These also reach the helper nodes that RabbitMQ starts.
        "ERL_FLAGS": "-start_epmd false -kernel inet_dist_use_interface {127,0,0,1}",
        # With this, the script replaces itself with the server instead of starting a child.
        "RABBITMQ_ALLOW_INPUT": "yes",
        "RABBITMQ_LOGS": "-",
        "RABBITMQ_SCHEDULER_BIND_TYPE": "u",  # Otherwise all nodes would prefer the same core.
    }
    Process(workspace, "epmd", [find("epmd"), "-d"], env).wait_log("epmd running")
    servers = [
        Process(
            workspace,
            f"rabbit{port}",
            [program, "-noinput", "+B"],
            env | rabbitmq_settings(workspace, port, ports),
        )
        for port in ports
    ]
    for server in servers:
        server.wait_log("Server startup complete")
    if nodes > 1:  # A node that has not found the others would run alone.
        ctl = os.path.join(os.path.dirname(program), "rabbitmqctl")
        lib.run(
            [
                ctl,
                "-n",
                f"rabbit{ports[0]}@localhost",
                "await_online_nodes",
                str(nodes),
                "-t",
                "60",
            ],
            env=env,
        )
    version = servers[0].wait_log(r"Starting RabbitMQ (\S+)")[1]
    return Servers(f"RabbitMQ {version}", str(ports[0]), [each.process.pid for each in servers])
