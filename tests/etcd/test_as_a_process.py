"""The gateway as a process that people deploy: its log may stand still, monitors ask for heads only."""

from __future__ import annotations

import os
import socket
import ssl
import subprocess

from etcd_lib import Gateway, need, program
import lib
from lib import Workspace, check, check_equal, until
from helpers.pipes import full_pipe, read_pipe


class Typed(Gateway):
    """One that is told where to listen in the words of a test."""

    listen = ""

    def arguments(self) -> list[str]:
        return [program(self.workspace), "--endpoint", self.endpoints, "--listen", self.listen]


def test_a_log_that_nobody_reads_holds_up_neither_calls_nor_the_end(workspace: Workspace) -> None:
    gateway = Gateway(workspace, workspace.node().endpoint)
    for read_later in (True, False):
        reader, writer, _ = full_pipe()
        gateway.process = subprocess.Popen(
            gateway.arguments(), stdin=subprocess.DEVNULL, stderr=writer
        )
        workspace.processes.append(gateway.process)
        until(gateway.answers, "it answers while its log stands still")
        if read_later:
            read_pipe(reader, b"serves at")
        gateway.process.terminate()
        check_equal(gateway.process.wait(lib.WAIT_S), 0, "exit code")
        if read_later:
            read_pipe(reader, b"stopped")
        os.close(reader)
        os.close(writer)


def test_pages_answer_head_without_a_body(workspace: Workspace) -> None:
    gateway = Gateway(workspace, workspace.node().endpoint).start()
    statuses = {
        "/health": 200,
        "/version": 200,
        "/metrics": 200,
        "/nothing": 404,
        "/v3/kv/put": 405,
    }
    requests = "".join(f"HEAD {path} HTTP/1.1\r\n\r\n" for path in statuses)
    with socket.create_connection(("127.0.0.1", gateway.port), lib.WAIT_S) as connection:
        connection.sendall(f"{requests}GET /health HTTP/1.1\r\nConnection: close\r\n\r\n".encode())
        *heads, body = connection.makefile("rb").read().decode().split("\r\n\r\n")
    check_equal(
        [head[:12] for head in heads],
        [f"HTTP/1.1 {status}" for status in (*statuses.values(), 200)],
    )
    check_equal(body, '{"health":"true","reason":""}')
    check(f"Content-Length: {len(body)}" in heads[0], f"the length of what GET gives: {heads[0]}")


def test_the_log_tells_of_a_cluster_that_is_not_there_or_takes_less_than_etcd(
    workspace: Workspace,
) -> None:
    node = workspace.node()
    gateway = Gateway(workspace, node.endpoint)
    node.pause()
    with open(gateway.log_path, "wb") as log:
        workspace.processes.append(
            subprocess.Popen(gateway.arguments(), stdin=subprocess.DEVNULL, stderr=log)
        )
    until(
        lambda: "no node answers at --endpoint" in gateway.log(),
        "the log says that no node answers",
    )
    node.resume()
    until(
        lambda: "is reachable again" in gateway.log()
        and "value-bytes-max=1536KiB" in gateway.log(),
        "the gateway has raised the limit",
    )
    gateway.call("/v3/kv/put", {"key": "aw==", "value": "eHh4" * 500000})


def test_addresses_are_taken_as_people_write_them(workspace: Workspace) -> None:
    node = workspace.node()
    for form in ("127.0.0.1:{}", "http://127.0.0.1:{}/"):
        gateway = Typed(workspace, node.endpoint.removeprefix("tcp://"))
        gateway.listen = form.format(gateway.port)
        gateway.start()
        until(lambda: f"serves at {gateway.url}\n" in gateway.log(), f"{form} is told as a URL")
    lib.run([program(workspace), "--endpoint", node.endpoint, "--listen", "unix://here:0"], code=2)


def test_a_flag_overrides_the_environment_which_overrides_the_file(workspace: Workspace) -> None:
    """No value is a valid level, so the error shows which one was used."""
    path = workspace.file("dtetcd.zpl", "log-level = file\n")
    both = {"DTETCD_CONFIG": path, "DTETCD_LOG_LEVEL": "variable"}
    for arguments, env, expected in (
        (["--config", path], {}, "not 'file'"),
        ([], {"DTETCD_CONFIG": path}, "not 'file'"),
        ([], both, "not 'variable'"),
        (["-log-level", "first", "--log-level=last"], both, "not 'last'"),
        (["--log-levl", "x"], both, "did you mean log-level?"),
        (["--log-level"], both, "--log-level needs a value"),
    ):
        ran = lib.run([program(workspace), *arguments], code=2, env=env)
        check(expected in ran.err, f"{arguments}: {ran.err}")


def test_a_level_of_the_log_that_does_not_exist_is_refused(workspace: Workspace) -> None:
    gateway = Gateway(workspace, workspace.node().endpoint, "dtetcd", "--log-level", "verbose")
    check("log-level" in lib.run(gateway.arguments(), code=2).err, "it is named")


def test_tls_serves_clients_and_its_errors_name_the_cause(workspace: Workspace) -> None:
    cert, key = (os.path.join(workspace.path, name) for name in ("cert.pem", "key.pem"))
    options = (
        "-x509 -newkey rsa:2048 -nodes -subj /CN=localhost -addext subjectAltName=DNS:localhost"
    )
    lib.run([need("openssl"), "req", *options.split(), "-keyout", key, "-out", cert])
    (port,) = lib.free_ports(1)
    gateway = Gateway(workspace, workspace.node().endpoint)
    listen = ("--listen", f"{gateway.url},https://127.0.0.1:{port}")

    gateway.flags = (*listen, "--cert", cert, "--cert-key", cert)
    ran = lib.run(gateway.arguments(), code=2)
    check(f"cannot load {cert} for TLS" in ran.err, ran.err)

    gateway.flags = (*listen, "--cert", cert, "--cert-key", key)
    gateway.start()
    context = ssl.create_default_context(cafile=cert)
    with context.wrap_socket(
        socket.create_connection(("127.0.0.1", port), 10), server_hostname="localhost"
    ) as client:
        client.sendall(b"GET /version HTTP/1.1\r\n\r\n")
        check(b'"etcdserver"' in client.recv(1000), "the version over TLS")
    with socket.create_connection(("127.0.0.1", port), 10) as plain:
        plain.sendall(b"GET /version HTTP/1.1\r\n\r\n")
        until(
            lambda: "TLS handshake with the client at 127.0.0.1 failed" in gateway.log(),
            "the log names the client",
        )


def test_the_directory_stays_in_the_group_of_the_leases(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2")
    gateway = Gateway(workspace, node.endpoint, "dtetcd", "--root", "app.etcd").start()
    put = {"key": "aw==", "value": "dg=="}
    lease = gateway.call("/v3/lease/grant", {"TTL": 1000})["ID"]
    gateway.call("/v3/kv/put", {**put, "lease": lease})
    node.ctl("group", "set", "2", "value-bytes-max=1536KiB")
    until(lambda: "value-bytes-max=1536KiB" in gateway.log(), "group 1 has the same limit")
    gateway.kill()
    for command in (
        ("move-subtree", "app.etcd", "--to", "2"),
        ("move-subtree", "app", "--to", "2"),
        ("mount", "app.etcd.key", "2"),
    ):
        ran = node.ctl(*command, code=4)
        check("an etcd gateway keeps its keys in app.etcd" in ran.err, ran.err)
    node.ctl("untrack", "app.etcd")
    node.ctl("move-subtree", "app.etcd", "--to", "2")
    said = lib.run(gateway.arguments(), code=2).err
    check("the directory app.etcd is in group 2" in said, said)
    node.ctl("untrack", "app.etcd")
    node.ctl("move-subtree", "app.etcd", "--to", "parent")
    gateway.start()
    check("header" in gateway.call("/v3/kv/put", {**put, "lease": lease}), "leases work again")


if __name__ == "__main__":
    lib.main(globals())
