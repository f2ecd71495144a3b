"""Certificates, nginx and a small client for the tests of the HTTP API over TLS and behind a proxy."""

from __future__ import annotations

import contextlib
import http.client
import json
import os
import shutil
import socket
import ssl
import subprocess
import urllib.parse
from typing import Any, Iterator, NamedTuple

import lib


class Authority:
    """A root and an intermediate that issue certificates for this machine."""

    def __init__(self, workspace: lib.Workspace) -> None:
        if not shutil.which("openssl"):
            raise lib.Skipped("there is no openssl")
        self.folder = workspace.directory("certificates")
        self.root = self.path("root.crt")
        self.create("root", None, "basicConstraints=critical,CA:true")
        self.create("middle", "root", "basicConstraints=critical,CA:true")

    def path(self, name: str) -> str:
        return os.path.join(self.folder, name)

    def create(self, name: str, issuer: str | None, extension: str, days: int = 2) -> None:
        with open(self.path("extensions"), "w", encoding="ascii") as file:
            usage = "keyUsage=keyCertSign\n" if "CA:" in extension else ""
            file.write(f"{extension}\n{usage}")
        request = (
            f"req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN={name} "
            f"-keyout {name}.key -out {name}.csr"
        )
        signer = f"-CA {issuer}.crt -CAkey {issuer}.key" if issuer else f"-key {name}.key"
        sign = f"x509 -req -in {name}.csr {signer} -days {days} -extfile extensions -out {name}.crt"
        for command in request, sign:
            lib.run(["openssl", *command.split()], cwd=self.folder)

    def issue(self, name: str, days: int = 2) -> dict[str, str]:
        """A certificate with its chain, and its key, as the settings of a node."""
        self.create(name, "middle", "subjectAltName=DNS:localhost,IP:127.0.0.1", days)
        with open(self.path(f"{name}.crt"), "ab") as chain:
            with open(self.path("middle.crt"), "rb") as middle:
                chain.write(middle.read())
        return {"console_cert": self.path(f"{name}.crt"), "console_key": self.path(f"{name}.key")}


class Reply(NamedTuple):
    status: int
    headers: Any
    body: bytes

    @property
    def detail(self) -> str:
        return json.loads(self.body)["detail"]


def console_url(node: lib.Node) -> str:
    """Without a slash at the end."""
    found = node.wait_log(r"console at (https?)://\S+:(\d+)(\S*)/\s")
    return f"{found[1]}://127.0.0.1:{found[2]}{found[3]}"


class Client:
    def __init__(self, url: str, token: str | None = None, root: str | None = None) -> None:
        self.url = urllib.parse.urlsplit(url)
        self.root = root
        self.headers = {"Authorization": f"Bearer {token}"} if token else {}

    def connect(self) -> http.client.HTTPConnection:
        if self.url.scheme == "http":
            return http.client.HTTPConnection(self.url.netloc, timeout=lib.WAIT_S)
        context = ssl.create_default_context(cafile=self.root)
        return http.client.HTTPSConnection(self.url.netloc, timeout=lib.WAIT_S, context=context)

    def open(self, method: str, path: str, body: Any = None, **headers: str) -> Any:
        connection = self.connect()
        named = {name.replace("_", "-"): value for name, value in headers.items()}
        connection.request(method, self.url.path + path, body, {**self.headers, **named})
        return connection.getresponse()

    def ask(self, method: str, path: str, body: Any = None, **headers: str) -> Reply:
        with self.open(method, path, body, **headers) as response:
            return Reply(response.status, response.headers, response.read())

    def subject(self) -> str:
        """The name in the certificate that a new connection gets."""
        with contextlib.closing(self.connect()) as connection:
            connection.connect()
            return connection.sock.getpeercert()["subject"][0][0][1]


def next_event(stream: Any) -> tuple[str, Any]:
    name = ""
    while line := stream.readline().decode():
        if line.startswith("event: "):
            name = line[7:].strip()
        elif line.startswith("data: "):
            return name, json.loads(line[6:])
    raise lib.Failure("the stream ended without an event")


@contextlib.contextmanager
def nginx(workspace: lib.Workspace, locations: str) -> Iterator[str]:
    """Run nginx with its default settings, and give its URL."""
    program = shutil.which("nginx", path=os.environ["PATH"] + ":/usr/sbin")
    if not program:
        raise lib.Skipped("there is no nginx")
    (port,) = lib.free_ports(1)
    folder = workspace.directory(f"nginx-{port}")
    kinds = ("client_body", "proxy", "fastcgi", "uwsgi", "scgi")
    configuration = workspace.file(
        f"nginx-{port}.conf",
        f"daemon off; master_process off; pid {folder}/pid; events {{}}\n"
        f"http {{ access_log off; {' '.join(f'{k}_temp_path {folder}/{k};' for k in kinds)}\n"
        f"server {{ listen 127.0.0.1:{port}; {locations} }} }}\n",
    )

    def listens() -> bool:
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port)) == 0

    with subprocess.Popen([program, "-e", f"{folder}/log", "-c", configuration]) as process:
        try:
            lib.until(listens, "nginx listens")
            yield f"http://127.0.0.1:{port}"
        finally:
            process.kill()
