"""The connections of logins with a principal's secret key: shared, waited for, and freed."""

from __future__ import annotations

import http.client
import json
import os
from typing import Any

import zmq
from zmq.utils import z85

import etcd_lib
import lib
from lib import Workspace, check, check_equal, until
from helpers.access import Guarded
from login_lib import password

PUT = {"key": "YQ=="}
CONNECTIONS_MAX = 256


class Setting:
    """A cluster with access rules, the principal `app`, and a gateway."""

    def __init__(self, workspace: Workspace, nodes: int = 1) -> None:
        etcd_lib.program(workspace)
        self.guarded = Guarded(workspace, nodes)
        self.guarded.admin("mkdir", "etcd")
        own = self.guarded.add("gateway", "read etcd", "read etcd-auth")
        self.app = self.guarded.add("app", "all etcd")
        self.gateway = etcd_lib.Gateway(
            workspace, self.guarded.cluster.endpoints, "dtetcd", "--key", own
        ).start()

    def send(self, path: str, request: Any, token: str = "") -> http.client.HTTPConnection:
        connection = http.client.HTTPConnection("127.0.0.1", self.gateway.port, timeout=lib.WAIT_S)
        headers = {"Authorization": token} if token else {}
        connection.request("POST", f"/v3/{path}", json.dumps(request), headers)
        return connection

    def send_login(self, secret: str, name: str = "app") -> http.client.HTTPConnection:
        return self.send("auth/authenticate", {"name": name, "password": secret})

    def add_keys(self, public_keys: list[str]) -> None:
        """Give `app` more keys, in one write."""
        rule = self.guarded.admin("get", "@access.who.app").text.splitlines()
        self.guarded.admin(
            "put", "@access.who.app", "\n".join([*(f"key {key}" for key in public_keys), *rule, ""])
        )

    def count(self, what: str) -> int:
        """Of the gateway's descriptors ("fd") or threads ("task")."""
        assert self.gateway.process
        return len(os.listdir(f"/proc/{self.gateway.process.pid}/{what}"))


def new_keys(count: int) -> dict[str, str]:
    """Passwords, and their public keys as a rule spells them."""
    pairs = [zmq.curve_keypair() for _ in range(count)]
    return {secret.decode(): z85.decode(public).hex() for public, secret in pairs}


def answer(connection: http.client.HTTPConnection) -> Any:
    try:
        return json.load(connection.getresponse())
    finally:
        connection.close()


def test_more_keys_than_connections_log_in_at_once(workspace: Workspace) -> None:
    setting = Setting(workspace)
    keys = new_keys(CONNECTIONS_MAX + 10)
    setting.add_keys(list(keys.values()))
    threads, descriptors = setting.count("task"), setting.count("fd")
    answers = [answer(sent) for sent in [setting.send_login(key) for key in keys]]
    check_equal([one for one in answers if "token" not in one], [], "refused logins")
    for one in answers:
        put = answer(setting.send("kv/put", PUT, one["token"]))
        check("header" in put, f"a token outlives its connection: {put}")
    until(lambda: setting.count("task") <= threads + 2, "all logins share two threads")
    until(
        lambda: setting.count("fd") <= descriptors + 7 * CONNECTIONS_MAX + 10,
        "a connection takes seven descriptors",
    )


def test_a_revoked_key_loses_its_connection_and_its_tokens(workspace: Workspace) -> None:
    setting = Setting(workspace)
    tokens = [answer(setting.send_login(password(setting.app)))["token"]]
    check("header" in answer(setting.send("kv/put", PUT, tokens[0])), "the first client writes")
    descriptors = setting.count("fd")
    for _ in range(5):
        tokens.append(answer(setting.send_login(password(setting.app)))["token"])
        check("header" in answer(setting.send("kv/put", PUT, tokens[-1])), "another client writes")
    until(lambda: setting.count("fd") <= descriptors, "the clients share one connection")

    # A watch keeps the connection from being idle, and `anyone` keeps the node from ending the watch.
    setting.guarded.admin("access", "grant", "anyone", "all", "etcd")
    watch = setting.send("watch", {"create_request": PUT}, tokens[0]).getresponse()
    check(b'"created":true' in watch.readline(), "the watch begins")
    setting.guarded.admin("access", "revoke", "app", "key", setting.app, "--keep-others")
    check(b"invalid auth token" in watch.read(), "the watch ends")
    watch.close()
    until(lambda: setting.count("fd") <= descriptors - 6, "the connection is closed")

    setting.guarded.admin("access", "revoke", "anyone", "all", "etcd")
    setting.gateway.kill()
    setting.gateway.start()
    until(
        lambda: "invalid auth token" in str(answer(setting.send("kv/put", PUT, tokens[0]))),
        "a gateway that has never seen the token refuses it",
    )
    setting.guarded.admin("access", "add", "app", setting.app)
    token = until(
        lambda: answer(setting.send_login(password(setting.app))).get("token"), "a new login"
    )
    check("header" in answer(setting.send("kv/put", PUT, token)), "the key works again")


def test_a_token_works_although_its_key_was_unknown_just_before(workspace: Workspace) -> None:
    setting = Setting(workspace)
    setting.guarded.admin("access", "grant", "anyone", "read", "etcd")
    ((secret, public_key),) = new_keys(1).items()
    check("authentication failed" in str(answer(setting.send_login(secret))), "the key is unknown")
    setting.add_keys([public_key])
    put = answer(setting.send("kv/put", PUT, answer(setting.send_login(secret))["token"]))
    check("header" in put, f"the token works: {put}")


def test_a_wrong_password_is_refused_and_not_left_to_time_out(workspace: Workspace) -> None:
    setting = Setting(workspace, 3)
    cluster = setting.guarded.cluster
    strangers = new_keys(20)
    for has_all_nodes in (True, False):
        if not has_all_nodes:
            leader = setting.guarded.leader()
            cluster.nodes[next(number for number in cluster.nodes if number != leader)].kill()
        wrong = [setting.send_login(key) for key in strangers]
        check(
            "token" in answer(setting.send_login(password(setting.app))), "the right password works"
        )
        check_equal(
            {answer(sent).get("message") for sent in wrong},
            {"etcdserver: authentication failed, invalid user ID or password"},
        )


if __name__ == "__main__":
    lib.main(globals())
