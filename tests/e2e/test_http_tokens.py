"""Tokens for the HTTP API: what they permit, and how they end."""

from __future__ import annotations

import json
import os
import select
import signal

import lib
from https import Client, console_url, next_event
from lib import check, check_equal
from helpers.access import DENIED, Guarded
from helpers.console import await_status, new_token

CONSOLE = "tcp://127.0.0.1:*"


def test_a_token_works_in_every_group_until_it_is_revoked(workspace: lib.Workspace) -> None:
    guarded = Guarded(workspace, 3, console=CONSOLE)
    guarded.admin("put", "-p", "app.far.k", "v")
    guarded.admin("put", "secret", "s")
    guarded.admin("move-subtree", "app.far", "--to", "new", "--timeout", "60s")
    key = guarded.add("alice", "all app")
    guarded.admin("access", "grant", "anyone", "all", "app")  # It must not keep a token alive.
    first, second = new_token(guarded, "alice", "--name", "ci"), new_token(guarded, "alice")
    guarded.await_rule("alice")  # A console may pass a request to any node.
    urls = [console_url(node) for node in guarded.cluster.nodes.values()]
    clients = [Client(url, first["token"]) for url in urls]
    for client in clients:
        await_status(client, "/v1/keys/app/far/k", 200)
        check_equal(client.ask("PUT", "/v1/keys/app/far/k", b"w").status, 204)
        check_equal(client.ask("GET", "/v1/keys/secret").status, 403)
    listed = guarded.admin("token", "ls", "-o", "json").records()
    check_equal([(t["id"], t["name"]) for t in listed], [(first["id"], "ci"), (second["id"], "")])
    shown = guarded.admin("access", "show").text
    check(first["token"] not in shown, "no token is stored")
    check(f"  token {first['id']} ci, expires " in shown and "role token" not in shown, shown)
    as_alice = ("--key", key, "token")
    guarded.admin(*as_alice, "new", "alice", "--ttl", "1h", code=DENIED)
    guarded.admin(*as_alice, "revoke", "alice", "ci", code=DENIED)
    check_equal(len(guarded.admin(*as_alice, "ls", "alice").lines), 2)
    guarded.admin("--key", key, "access", "show")

    watch = clients[0].open("GET", "/v1/watch/app/far/")
    check_equal(next_event(watch)[0], "ready")
    guarded.admin("token", "revoke", "alice", "ci")
    guarded.await_rule("alice")
    for client in clients:
        await_status(client, "/v1/keys/app/far/k", 401)
        check("revoked" in client.ask("PUT", "/v1/keys/app/x", b"1").detail, "the cause")
    check_equal(next_event(watch)[0], "ended")
    guarded.admin("token", "revoke", "alice", "ci", code=3)
    other = Client(urls[1], second["token"])
    check_equal(other.ask("GET", "/v1/keys/app/far/k").body, b"w")
    guarded.admin("access", "rm", "alice", "--keep-others")
    await_status(other, "/v1/keys/app/far/k", 401)


def test_revoking_a_key_fails_while_tokens_give_its_access(workspace: lib.Workspace) -> None:
    guarded = Guarded(workspace)
    keys = {name: guarded.add(name, "all app") for name in ("alice", "bob")}
    tokens = {name: new_token(guarded, name)["id"] for name in keys}
    said = guarded.admin("access", "revoke", "alice", "key", keys["alice"], code=4).err
    check(tokens["alice"] in said and tokens["bob"] not in said, said)
    guarded.admin("token", "revoke", "alice", tokens["alice"])
    guarded.admin("access", "revoke", "alice", "key", keys["alice"])
    guarded.admin("access", "revoke", "bob", "key", keys["bob"], "--keep-others")


def test_a_token_expires_together_with_its_watches(workspace: lib.Workspace) -> None:
    guarded = Guarded(workspace, console=CONSOLE)
    url = console_url(guarded.cluster.nodes[1])
    watch = None
    while watch is None or watch.status != 200:  # On a busy machine, a token may expire unused.
        client = Client(url, new_token(guarded, "admin", ttl="2s")["token"])
        watch = client.open("GET", "/v1/watch/")
        check(watch.status in (200, 401), watch.status)
    while (event := next_event(watch))[0] != "ended":
        pass
    check("expired" in event[1]["detail"], event)
    reply = client.ask("GET", "/v1/keys/")
    check(reply.status == 401 and "expired at" in reply.detail, reply)
    check("\texpired " in guarded.admin("token", "ls").text, "it is listed as expired")
    fresh = new_token(guarded, "admin")
    check_equal([line.split()[0] for line in guarded.admin("token", "ls").lines], [fresh["id"]])
    check_equal(guarded.admin("get", "@access.who.admin").text.count("key "), 2, "keys")


def test_changed_and_foreign_tokens_are_refused(workspace: lib.Workspace) -> None:
    guarded = Guarded(workspace, console=CONSOLE, insecure="yes")
    node = guarded.cluster.nodes[1]
    url, token = console_url(node), new_token(guarded, "admin")["token"]
    foreign = os.path.join(workspace.path, "foreign.key")
    guarded.run("key", "new-cluster", foreign)
    changed = [token[:at] + "AB"[token[at] == "A"] + token[at + 1 :] for at in range(4, len(token))]
    for bad in *changed, token[:-1], token + "A", "dtt_", "dtt_" + "!" * 119:
        reply = Client(url, bad).ask("GET", "/v1/keys/")
        check(reply.status == 401 and "not valid" in reply.detail, f"{bad}: {reply}")
    ran = guarded.admin("token", "new", "admin", "--ttl", "1h", "--cluster", foreign, code=2)
    check("another cluster" in ran.err, ran.err)

    # Without access rules every client key has full access, but no token is registered.
    local = guarded.ask_locally(
        1, "token", "new", "admin", "--ttl", "1h", "--cluster", guarded.cluster_key
    )
    client = Client(url, local.text.strip())
    await_status(client, "/v1/keys/", 200)
    guarded.ask_locally(1, "rm", "-r", "--yes", "@access")
    await_status(client, "/v1/keys/", 401)


def test_tokens_last_until_the_old_cluster_key_is_removed(workspace: lib.Workspace) -> None:
    guarded = Guarded(workspace, console=CONSOLE)
    node = guarded.cluster.nodes[1]
    url = console_url(node)
    old = Client(url, new_token(guarded, "admin")["token"])

    def rotate(*flags: str) -> None:
        guarded.run("key", "rotate", *flags, guarded.cluster_key)
        node.process.send_signal(signal.SIGHUP)

    rotate()
    shown = guarded.run("key", "show", guarded.cluster_key, "-o", "json").record()
    own = os.path.join(guarded.home, ".config/dongting/key")
    guarded.run("key", "trust", own, f"{shown['public_key']},{shown['old_key']}")
    new = Client(url, new_token(guarded, "admin")["token"])
    for step in None, "--switch":
        if step:
            rotate(step)
        for client in old, new:
            await_status(client, "/v1/keys/", 200)
    rotate("--finish")
    await_status(old, "/v1/keys/", 401)
    await_status(new, "/v1/keys/", 200)


def test_stuck_reads_do_not_delay_stale_ones(workspace: lib.Workspace) -> None:
    guarded = Guarded(workspace, 3, console=CONSOLE)
    guarded.admin("put", "-p", "app.port", "80")
    nodes = guarded.cluster.nodes
    client = Client(console_url(nodes[1]), new_token(guarded, "admin")["token"])
    await_status(client, "/v1/documents/app?stale", 200)
    nodes[2].kill()
    nodes[3].kill()
    lib.until(lambda: client.ask("GET", "/v1/keys/app/port").status > 500, "the quorum is lost")
    stuck = [client.connect() for _ in range(24)]  # Three times as many as may run at once.
    for connection in stuck:
        connection.request("GET", "/v1/keys/app/port", headers=client.headers)
    for _ in range(3):
        check_equal(json.loads(client.ask("GET", "/v1/documents/app?stale").body), {"port": "80"})
    answered = select.select([connection.sock for connection in stuck], [], [], 0)[0]
    check(len(answered) < 16, f"the stale reads were answered after {len(answered)} others")
    for connection in stuck:
        connection.close()


def test_mistakes_in_the_command_are_named(workspace: lib.Workspace) -> None:
    guarded = Guarded(workspace)
    token = new_token(guarded, "admin")["token"]
    for arguments, code, cause in (
        ("new admin", 2, "--ttl"),
        ("new admin --ttl 0", 2, "--ttl"),
        ("new admin --ttl 1h --name a.b", 2, "--name"),
        ("new anyone --ttl 1h", 2, "without a principal"),
        ("new bob --ttl 1h", 3, "no principal bob"),
        ("ls admin --ttl 1h", 2, "belong to token new"),
        ("revoke admin", 2, "revoke PRINCIPAL ID"),
        (f"revoke admin {token}", 2, "not the token"),
    ):
        ran = guarded.admin("token", *arguments.split(), code=code)
        check(cause in ran.err and token not in ran.err, f"{arguments}: {ran.err}")
    ran = workspace.node("plain").ctl("token", "new", "admin", "--ttl", "1h", code=2)
    check("cluster key" in ran.err, ran.err)


if __name__ == "__main__":
    lib.main(globals())
