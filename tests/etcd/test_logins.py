"""Names and passwords at the gateway: the cluster's principals, by their keys, with the rights they have."""

from __future__ import annotations

import json
import os
import urllib.error

import etcd_lib
import lib
from etcd_lib import Gateway
from etcd_wire import Messages, Stream, Wire
from lib import Workspace, check, check_equal
from helpers.access import Guarded, connect
from helpers.keys import reload, replace_client_key, rotate, trust
from helpers.limits import row
from http_lib import fetch
from login_lib import fake_host, password


def test_the_token_of_a_principal_is_valid_for_24_hours(workspace: Workspace) -> None:
    etcd_lib.program(workspace)
    guarded = Guarded(workspace)
    guarded.admin("mkdir", "etcd")
    own, ann = guarded.add("gateway", "all etcd", "read etcd-auth"), guarded.add("ann", "all etcd")
    clock = os.path.join(workspace.path, "clock")
    with fake_host(workspace, FAKE_CLOCK=clock):
        gateway = Gateway(workspace, guarded.cluster.endpoints, "dtetcd", "--key", own).start()

    def log_in() -> str:
        request = {"name": "ann", "password": password(ann)}
        return gateway.call("/v3/auth/authenticate", request)["token"]

    def read(token: str, ahead_s: int) -> tuple[int, str]:
        os.symlink(str(ahead_s), clock + ".new")
        os.replace(clock + ".new", clock)
        return fetch(gateway.url + "/v3/kv/range", {"key": "aw=="}, Authorization=token)

    day_s, first = 24 * 3600, log_in()
    check_equal(read(first, day_s - 600)[0], 200, "ten minutes before its end")
    status, body = read(first, day_s)
    check(status == 401 and "invalid auth token" in body, body)
    check_equal(read(log_in(), day_s)[0], 200, "a new login")


def test_a_token_in_use_outlasts_its_24_hours(workspace: Workspace) -> None:
    etcd_lib.program(workspace)
    guarded = Guarded(workspace, 1)
    guarded.admin("mkdir", "etcd")
    own, ann = guarded.add("gateway", "all etcd", "all etcd-auth"), guarded.add("ann", "all etcd")
    clock = os.path.join(workspace.path, "clock")
    with fake_host(workspace, FAKE_CLOCK=clock):
        gateway = Gateway(workspace, guarded.cluster.endpoints, "dtetcd", "--key", own).start()
    gateway.call("/v3/lease/grant", {"ID": 7, "TTL": 3600})
    gateway.call("/v3/auth/user/add", {"name": "root", "password": "secret"})
    gateway.call("/v3/auth/user/grant", {"user": "root", "role": "root"})
    gateway.call("/v3/auth/enable", {})
    wire = Wire(gateway, Messages(workspace))
    ahead_s = 0

    def skip(minutes: int) -> None:
        nonlocal ahead_s
        ahead_s += 60 * minutes
        os.symlink(str(ahead_s), clock + ".new")
        os.replace(clock + ".new", clock)

    def read(token: str) -> int:
        return fetch(gateway.url + "/v3/kv/range", {"key": "aw=="}, Authorization=token)[0]

    def keep_alive(stream: Stream) -> None:
        before = len(stream.answers)
        stream.send(wire.messages.etcdserverpb.LeaseKeepAliveRequest(ID=7))
        lib.until(lambda: len(stream.answers) > before or stream.error, "an answer")
        check_equal(stream.error, None)

    for name, secret in ("root", "secret"), ("ann", password(ann)):
        token = gateway.call("/v3/auth/authenticate", {"name": name, "password": secret})["token"]
        skip(24 * 60 - 6)
        for _ in range(5):
            skip(3)
            check_equal(read(token), 200, f"{name} reads")
        stream = wire.stream("/etcdserverpb.Lease/LeaseKeepAlive", (("token", token),))
        for _ in range(5):
            skip(3)
            keep_alive(stream)
        check_equal(read(token), 200, f"the keep-alives of {name} count as use")
        skip(6)
        keep_alive(stream)
        check_equal(read(token), 401, f"{name} has paused for too long")
        stream.close()
    wire.close()


def test_who_logs_in_may_what_his_key_may(workspace: Workspace) -> None:
    etcd_lib.program(workspace)
    guarded = Guarded(workspace)
    guarded.admin("mkdir", "etcd")
    own = guarded.add("gateway", "read etcd", "read etcd-auth")
    writer = guarded.add("writer", "all etcd")
    reader = guarded.add("reader", "read etcd")
    gateways = [
        Gateway(workspace, guarded.cluster.endpoints, f"dtetcd{i}", "--key", own).start()
        for i in (1, 2)
    ]
    as_writer = ("--user", f"writer:{password(writer)}")
    as_reader = ("--user", f"reader:{password(reader)}")

    def refused(text: str, *arguments: str) -> None:
        ran = gateways[0].ctl(*arguments, code=None)
        check(ran.code != 0 and text in ran.err, f"{arguments}: {ran}")

    check_equal(gateways[0].ctl(*as_writer, "put", "a", "1").text, "OK\n")
    check_equal(gateways[1].lines(*as_reader, "get", "a"), ["a", "1"])
    check_equal(gateways[1].lines("get", "a"), ["a", "1"], "what the gateway itself may")
    refused("permission denied", *as_reader, "put", "a", "2")
    refused("permission denied", "put", "a", "2")
    refused(
        "authentication failed, invalid user ID or password",
        "--user",
        f"writer:{password(reader)}",
        "get",
        "a",
    )
    refused(
        "authentication failed, invalid user ID or password", "--user", "writer:guess", "get", "a"
    )
    refused("dtctl access", "role", "add", "r")

    # A token opens each gateway with that key, until rights are taken away.
    token = gateways[0].call(
        "/v3/auth/authenticate", {"name": "writer", "password": password(writer)}
    )["token"]
    for gateway in gateways:
        put = lib.run(
            [
                "curl",
                "-sS",
                "-H",
                f"authorization: {token}",
                "-d",
                '{"key":"Yg==","value":"MQ=="}',
                f"{gateway.url}/v3/kv/put",
            ]
        )
        check('"revision"' in put.text, put.text)
    forged = token[:40] + ("A" if token[40] != "A" else "B") + token[41:]
    ran = lib.run(
        [
            "curl",
            "-sS",
            "-H",
            f"authorization: {forged}",
            "-d",
            '{"key":"Yg=="}',
            f"{gateways[0].url}/v3/kv/range",
        ]
    )
    check("invalid auth token" in ran.text, ran.text)
    guarded.admin("access", "revoke", "writer", "all", "etcd")
    refused("permission denied", *as_writer, "put", "a", "3")


def test_the_gateway_and_its_logins_follow_new_keys(workspace: Workspace) -> None:
    etcd_lib.program(workspace)
    guarded = Guarded(workspace)
    guarded.admin("mkdir", "etcd")
    own = guarded.add("gateway", "read etcd", "read etcd-auth")
    early, late = (guarded.add(name, "all etcd") for name in ("early", "late"))
    gateway = Gateway(workspace, guarded.cluster.endpoints, "dtetcd", "--key", own).start()

    def log_in(name: str, key_file: str) -> str:
        return str(
            gateway.call("/v3/auth/authenticate", {"name": name, "password": password(key_file)})[
                "token"
            ]
        )

    def answer(method: str, token: str = "") -> str:
        header = ["-H", f"authorization: {token}"] if token else []
        return lib.run(
            ["curl", "-sS", *header, "-d", '{"key":"YQ=="}', f"{gateway.url}/v3/kv/{method}"]
        ).text

    token = log_in("early", early)
    rotate(guarded)
    trust(guarded, own)
    rotate(guarded, "--switch")
    reload(guarded.cluster.nodes[1])
    lib.until(lambda: '"revision"' in answer("range"), "the gateway reads")
    lib.until(
        lambda: '"revision"' in answer("put", token), "a login from before the rotation writes"
    )
    check(
        '"revision"' in answer("put", log_in("late", late)),
        "a login from after the rotation writes",
    )

    replace_client_key(guarded, "gateway", own)
    lib.until(lambda: '"revision"' in answer("range"), "the gateway reads with its new key")
    check("permission denied" in answer("put"), "the gateway has only its own permissions")
    check('"revision"' in answer("put", token), "a login keeps its own key")


def test_it_stops_while_somebody_logs_in(workspace: Workspace) -> None:
    etcd_lib.program(workspace)
    guarded = Guarded(workspace)
    guarded.admin("mkdir", "etcd")
    gateway = Gateway(
        workspace,
        guarded.cluster.endpoints,
        "dtetcd",
        "--key",
        guarded.add("gateway", "read etcd", "read etcd-auth"),
    ).start()
    login = json.dumps({"name": "writer", "password": password(guarded.add("writer", "all etcd"))})
    for node in guarded.cluster.nodes.values():
        node.pause()
    lib.run(
        ["curl", "-s", "--max-time", "1", "-d", login, f"{gateway.url}/v3/auth/authenticate"],
        code=None,
    )
    check_equal(gateway.calls("started", "Authenticate"), 1, "logins")
    assert gateway.process
    gateway.process.terminate()
    check_equal(gateway.process.wait(30), 0, "its exit code")


def test_a_gateway_whose_principal_was_removed_says_so_once(workspace: Workspace) -> None:
    etcd_lib.program(workspace)
    guarded = Guarded(workspace)
    guarded.admin("mkdir", "etcd")
    key = guarded.add("gateway", "all etcd", "read etcd-auth")
    gateway = Gateway(workspace, guarded.cluster.endpoints, "dtetcd", "--key", key).start()
    gateway.ctl("put", "a", "1")
    guarded.admin("access", "rm", "gateway")

    def is_refused_and_logged() -> bool:
        check("permission" in gateway.ctl("put", "a", "2", code=1).err, "a write is refused")
        return "may not read etcd's users" in gateway.log()

    lib.until(is_refused_and_logged, "the log names the cause")
    is_refused_and_logged()
    guarded.admin("access", "add", "gateway")
    guarded.admin("access", "grant", "gateway", "all", "etcd")
    guarded.admin("access", "grant", "gateway", "read", "etcd-auth")
    guarded.admin("access", "add", "gateway", key)
    lib.until(lambda: gateway.ctl("put", "a", "3", code=None).code == 0, "a write is served")
    check("requests are served again" in gateway.log(), "the log says that it is over")
    check_equal(gateway.log().count("may not read etcd's users"), 1, "lines about the cause")


def test_a_refused_watch_names_the_limit(workspace: Workspace) -> None:
    etcd_lib.program(workspace)
    guarded = Guarded(workspace)
    guarded.admin("mkdir", "etcd")
    own, carol = guarded.add("gateway", "all etcd", "read etcd-auth"), guarded.add(
        "carol", "all etcd"
    )
    guarded.admin("limit", "set", "carol", "watch-bytes", "1KiB")
    lib.until(lambda: row(guarded, "carol", "watch-bytes").get("limit") == 1024, "it is in force")
    gateway = Gateway(workspace, guarded.cluster.endpoints, "dtetcd", "--key", own).start()
    ran = gateway.ctl("--user", f"carol:{password(carol)}", "watch", "a", code=None)
    check(ran.code != 0 and "`watch-bytes`" in ran.err, ran)
    lib.until(lambda: "`watch-bytes`" in gateway.log(), "the log names the limit")
    check_equal(gateway.ctl("put", "a", "1").text, "OK\n")


class UnhealthyGateway(Gateway):
    def answers(self) -> bool:
        return "serves at" in self.log()


def test_a_refused_connection_names_the_limit(workspace: Workspace) -> None:
    etcd_lib.program(workspace)
    guarded = Guarded(workspace)
    guarded.admin("mkdir", "etcd")
    carol = guarded.add("carol", "all etcd")
    guarded.admin("access", "grant", "carol", "read", "etcd-auth")
    guarded.admin("limit", "set", "carol", "connections", "1")
    held = connect(guarded, carol)
    held.ping()
    lib.until(
        lambda: row(guarded, "carol", "connections").get("limit") == 1, "the limit is in force"
    )
    lib.until(lambda: row(guarded, "carol", "connections").get("used") == 1, "it is reached")
    gateway = UnhealthyGateway(
        workspace, guarded.cluster.endpoints, "dtetcd", "--key", carol
    ).start()
    for path, body in (
        ("/v3/auth/authenticate", {"name": "carol", "password": password(carol)}),
        ("/v3/kv/put", {"key": "YQ=="}),
        ("/v3/kv/range", {"key": "YQ=="}),
        ("/v3/lease/grant", {"TTL": 60}),
    ):
        try:
            answer = gateway.call(path, body)
        except urllib.error.HTTPError as error:
            answer = json.load(error)
        check(answer["code"] == 14 and "`connections`" in answer["message"], answer)
    lib.until(lambda: "its limit `connections`" in gateway.log(), "the log names the limit")
    guarded.admin("limit", "rm", "carol")
    lib.until(lambda: gateway.ctl("put", "a", "1", code=None).code == 0, "the gateway recovers")


if __name__ == "__main__":
    lib.main(globals())
