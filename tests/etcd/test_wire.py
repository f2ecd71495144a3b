"""The gateway's settings, the details of HTTP and JSON, and the refusals that it passes on."""

from __future__ import annotations

import base64
import json
import os
import signal
import socket
import sys
import urllib.error
from typing import Any

from etcd_frames import deaf_client
from etcd_lib import Gateway, need, program
import lib
from lib import Workspace, check, check_equal, until


def exchange(gateway: Gateway, request: str, half_close: bool = False) -> str:
    """Everything that the gateway sends until it closes the connection."""
    with socket.create_connection(("127.0.0.1", gateway.port), lib.WAIT_S) as connection:
        connection.sendall(request.encode())
        if half_close:
            connection.shutdown(socket.SHUT_WR)
        with connection.makefile("rb") as answer:
            return answer.read().decode()


def test_a_bad_setting_stops_the_start_and_is_named(workspace: Workspace) -> None:
    missing = f"{workspace.path}/missing"
    tls = ("--listen", "https://127.0.0.1:0", "--cert", missing, "--cert-key", missing)
    for flags, code, cause in (
        (("--root", "app."), 2, "root: 'app.'"),
        (("--root", ".app"), 2, "dots only between"),
        (("--root", "a..b"), 2, "dots only between"),
        (("--root", ""), 2, "it is empty"),
        (("--root", "@access"), 2, "reserved"),
        (("--root", "a" * 9000), 2, "longer than"),
        (("--advertise", "db1"), 2, "advertise: 'db1'"),
        (("--advertise", "tcp://db1:2379"), 2, "does not begin with http"),
        (("--advertise", "http://a:1,http://b:1"), 2, "only one URL"),
        (("--advertise", "http://db1:99999"), 2, "its port"),
        (("--advertise", "http://db1:0"), 2, "its port"),
        (("--advertise", "http://db1:2379/v3"), 2, "it has a path"),
        (("--listen", "http://127.0.0.1:99999"), 2, "its port"),
        (("--listen", "http://127.0.0.1"), 2, "it has no port"),
        (("--listen", "http://127.0.0.1:0/v3"), 2, "it has a path"),
        (("--listen", "https://127.0.0.1:0"), 2, "needs --cert"),
        (("--endpoint", "tcp://127.0.0.1:99999"), 1, "its port"),
        (("--key", missing), 1, missing),
        (tls, 2, f"cannot load {missing} for TLS: No such file"),
        ((*tls[2:], "--client-ca", missing), 2, "no client would be asked for a certificate"),
        (("--insecure", "maybe"), 2, "insecure must be"),
    ):
        harmless = ("--listen", "http://127.0.0.1:0", "--endpoint", f"ipc://{missing}")
        ran = lib.run([program(workspace), *harmless, *flags], code=code, wait_s=lib.WAIT_S)
        check(cause in ran.err, f"{flags}: {ran.err}")


def test_a_name_with_both_kinds_of_address_is_served_at_ipv4(workspace: Workspace) -> None:
    hosts = workspace.file("hosts", "::1 localhost\n127.0.0.1 localhost\n")
    with_hosts = [need("unshare"), "-rm", "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"']
    if lib.run([*with_hosts, hosts, "true"], code=None).code != 0:
        raise lib.Skipped("this user cannot make a mount namespace")

    class AtLocalhost(Gateway):
        def arguments(self) -> list[str]:
            listen = ("--listen", f"http://localhost:{self.port}")
            return [*with_hosts, hosts, *super().arguments(), *listen]

    gateway = AtLocalhost(workspace, workspace.node().endpoint).start()
    until(lambda: f"serves at {gateway.url}" in gateway.log(), "the log has the address")


def test_only_the_ipv6_wildcard_listens_on_both_kinds_of_address(workspace: Workspace) -> None:
    program(workspace)
    if "TEST_IS_ISOLATED" not in os.environ:
        # The test runs again in a network namespace, so that other machines cannot reach the gateway.
        # There, a socket of IPv6 takes no IPv4 by default, if the kernel lets us say so.
        script = f'{need("ip")} link set lo up || exit; echo 1 > "$0"; exec "$@"'
        isolated = [need("unshare"), "-rn", "sh", "-c", script, "/proc/sys/net/ipv6/bindv6only"]
        if "::1" not in lib.run([*isolated, need("ip"), "address"], code=None).text:
            raise lib.Skipped("this user cannot make a network namespace with IPv6")
        name = test_only_the_ipv6_wildcard_listens_on_both_kinds_of_address.__name__
        again = [sys.executable, "-B", __file__, workspace.build, name]
        lib.run([*isolated, *again], env={"TEST_IS_ISOLATED": "1"})
        return

    def serves(host: str, port: int) -> bool:
        try:
            with socket.create_connection((host, port), lib.WAIT_S) as connection:
                connection.sendall(b"GET /version HTTP/1.1\r\n\r\n")
                return b'"etcdserver"' in connection.recv(1000)
        except ConnectionRefusedError:
            return False

    endpoint = workspace.node().endpoint
    for name, wildcard, has_ipv6 in (("four", "0.0.0.0", False), ("six", "[::]", True)):
        gateway = Gateway(workspace, endpoint, name)
        gateway.flags = ("--listen", f"http://{wildcard}:{gateway.port}", "--insecure", "yes")
        gateway.start()
        served = [serves(host, gateway.port) for host in ("127.0.0.1", "::1")]
        check_equal(served, [True, has_ipv6], f"IPv4 and IPv6 at {wildcard}")


def test_base64_is_taken_in_every_form_that_etcd_takes(workspace: Workspace) -> None:
    gateway = Gateway(workspace, workspace.node().endpoint)
    gateway.start()
    long = bytes(range(256))
    for text, value in (
        (base64.encodebytes(long).decode(), long),
        (base64.encodebytes(long).decode().replace("\n", "\r\n"), long),
        (base64.urlsafe_b64encode(long).decode(), long),
        ("YQ=\n=", b"a"),
        ("YWI", b"ab"),
        ("YR==", b"a"),
    ):
        gateway.call("/v3/kv/put", {"key": "aw==\n", "value": text})
        stored = gateway.call("/v3/kv/range", {"key": "aw=="})["kvs"][0]["value"]
        check_equal(base64.b64decode(stored), value, repr(text))


def test_requests_of_simple_and_old_clients_are_answered(workspace: Workspace) -> None:
    gateway = Gateway(workspace, workspace.node().endpoint)
    gateway.start()
    put = 'POST /v3/kv/put HTTP/1.0\r\n{}Content-Length: 14\r\n\r\n{{"key":"YQ=="}}'
    for request in (
        "GET /health HTTP/1.0\n\n",
        "GET /health HTTP/1.1\r\nHost: a\r\n\n",
        "GET http://db1:2379/health?a=http://b/c HTTP/1.0\r\n\r\n",
        put.format("Expect: 100-continue\r\n"),
        put.format("Expect:\r\n"),
    ):
        check_equal(exchange(gateway, request)[:12], "HTTP/1.1 200", repr(request))
    answer = exchange(gateway, "GET /health HTTP/1.1\r\n\r\n", half_close=True)
    check('"health":"true"' in answer, f"a probe that has closed its half: {answer}")
    answer = exchange(gateway, put.format("Connection: keep-alive\r\n") + put.format(""))
    check(answer.count("200 OK") == 2 and "Connection: keep-alive" in answer, answer)

    # Lines that a proxy might split differently cannot write, and cannot hide a second request.
    check_equal(exchange(gateway, put.format("A: b\n"))[:12], "HTTP/1.1 400")
    answer = exchange(gateway, "GET /version HTTP/1.1\n\n" + put.format(""))
    check_equal(answer.count("HTTP/1.1"), 1, "answers")


def test_an_abandoned_write_does_not_run(workspace: Workspace) -> None:
    gateway = Gateway(workspace, workspace.node().endpoint)
    gateway.start()
    gateway.process.send_signal(signal.SIGSTOP)
    with socket.create_connection(("127.0.0.1", gateway.port), lib.WAIT_S) as connection:
        connection.sendall(b'POST /v3/kv/put HTTP/1.0\r\nContent-Length: 14\r\n\r\n{"key":"YQ=="}')
        connection.shutdown(socket.SHUT_WR)
        gateway.process.send_signal(signal.SIGCONT)
        check(connection.recv(12) != b"HTTP/1.1 200", "the write is not acknowledged")
    check("kvs" not in gateway.call("/v3/kv/range", {"key": "YQ=="}), "the key is missing")


def test_an_abandoned_grpc_write_does_not_run(workspace: Workspace) -> None:
    gateway = Gateway(workspace, workspace.node().endpoint).start()

    def put(key: bytes) -> socket.socket:
        return deaf_client(gateway, "/etcdserverpb.KV/Put", b"\x0a\x01" + key, 1)  # Field 1.

    gateway.process.send_signal(signal.SIGSTOP)
    with put(b"a") as abandoned:
        abandoned.shutdown(socket.SHUT_WR)
        gateway.process.send_signal(signal.SIGCONT)
        while abandoned.recv(4096):
            pass
    with put(b"b"):
        until(lambda: "kvs" in gateway.call("/v3/kv/range", {"key": "Yg=="}), "the next one runs")
    check("kvs" not in gateway.call("/v3/kv/range", {"key": "YQ=="}), "the key is missing")


def refusal(gateway: Gateway, path: str, request: dict[str, Any]) -> str:
    try:
        answer = gateway.call(path, request)
    except urllib.error.HTTPError as error:
        return str(json.load(error)["message"])
    raise lib.Failure(f"{path} succeeds: {answer}")


def test_a_refusal_is_passed_on_and_logged_once(workspace: Workspace) -> None:
    node = workspace.node()
    node.ctl("group", "set", "1", "value-bytes-max=1MiB")
    gateway = Gateway(workspace, node.endpoint)
    gateway.start()
    node.ctl("mkdir", "-p", "etcd.k.below")
    put = {"key": "aw=="}
    for _ in range(5):
        text = refusal(gateway, "/v3/kv/put", put)
        check("a directory is there" in text, text)
    text = refusal(gateway, "/v3/kv/txn", {"success": [{"request_put": put}]})
    check("a directory is there" in text, text)

    node.ctl("rm", "-r", "--yes", "etcd")
    node.ctl("put", "etcd", "a value in the place of the directory")
    for path, request in (("put", put), ("txn", {"success": [{"request_put": put}]})):
        text = refusal(gateway, f"/v3/kv/{path}", request)
        check("the parent is not a directory" in text, text)

    # Clients compare etcd's texts, so only the log has the cause of an error that etcd has too.
    node.ctl("rm", "etcd")
    text = refusal(gateway, "/v3/kv/put", {"key": "aw==", "value": "eHh4" * 400000})
    check_equal(text, "etcdserver: request is too large")
    until(lambda: "KV/Put: value too long" in gateway.log(), "the log has the cause")
    check_equal(gateway.log().count("a directory is there"), 1, "lines about the first refusal")


if __name__ == "__main__":
    lib.main(globals())
