"""What the released version stored beside its trees still works: see kept_cluster.py."""

import base64
import json
import os
import pathlib
import shutil
import time
import urllib.error
import urllib.request
from typing import Any

import gateway
import kept
import kept_cluster
import release
from contents import DENIED, PRODUCED, admin_socket
from https import Client, console_url
from kept_cluster import start
from lib import Workspace, check, check_equal, main, run, until


def _call(running: gateway.Gateway, path: str, request: dict[str, Any], token: str = "") -> Any:
    """The gateway's answer, or the message of its error."""
    headers = {"Authorization": token} if token else {}
    asked = urllib.request.Request(running.url + path, json.dumps(request).encode(), headers)
    try:
        with urllib.request.urlopen(asked, timeout=20) as answer:
            return json.load(answer)
    except urllib.error.HTTPError as error:
        return json.load(error)["message"]


def test_a_kept_cluster_has_its_catalog_its_seeded_node_and_its_token(workspace: Workspace) -> None:
    told = kept.unpack(workspace)["cluster"]
    with kept_cluster.entered(workspace) as cluster:
        os.remove("founder/cluster_catalog")  # So the catalog comes from its log.
        start(cluster.founder)
        start(cluster.seeded)

        def is_up() -> bool:
            ran = cluster.ctl(cluster.founder, "node", "ls", "-o", "json", code=None)
            return [(node["state"], node["health"]) for node in ran.records()] == [
                ("active", "up")
            ] * 2

        until(is_up, "the seeded node reports without being given its seed", period_s=0.1)
        check_equal(cluster.tell(), told["catalog"], "the catalog")
        client = Client(console_url(cluster.founder), pathlib.Path("token").read_text("ascii"))
        answer = client.ask("GET", "/v1/keys/app/port")
        if time.time() * 1000 < told["catalog"]["token ls"][0]["expires_ms"]:
            check_equal(answer.body, b"8080")
            check_equal(client.ask("PUT", "/v1/keys/app/port", b"1").status, 403)
        else:  # A token lasts ten years at most. The node must still open it to find that out.
            check("expired at" in answer.detail, answer)


def test_a_kept_node_that_is_alone_has_its_copy_of_the_catalog_and_its_rules(
    workspace: Workspace,
) -> None:
    (told,) = kept.unpack(workspace)["cluster"]["catalog"]["catalog show"]
    with kept_cluster.entered(workspace) as cluster:
        start(cluster.seeded)
        show = ("catalog", "show", "-o", "json")
        shown = release.ctl(
            "ipc://seeded/admin.sock", *show, code=None, build=workspace.build
        ).record()
        check_equal({name: shown[name] for name in told}, told, "the copy of the catalog")
        cluster.seeded.kill()
        os.remove("seeded/cluster_catalog")  # It has the rules too.
        start(cluster.seeded)
        cluster.ctl(cluster.seeded, "node", "settings")
        cluster.ctl(cluster.seeded, "node", "settings", key="stranger.key", code=DENIED)


def test_a_gateway_finds_the_kept_users_and_history(workspace: Workspace) -> None:
    gateway.etcd_lib.program(workspace)
    revision = kept.unpack(workspace)["cluster"]["revision"]
    with kept_cluster.entered(workspace) as cluster:
        start(cluster.founder)
        with cluster.gateway() as running:
            token = _call(running, "/v3/auth/authenticate", {"name": "alice", "password": "two"})

            def get(key: bytes, token: str, revision: int = 0) -> Any:
                request = {"key": base64.b64encode(key).decode(), "revision": revision}
                answer = _call(running, "/v3/kv/range", request, token)
                return base64.b64decode(answer["kvs"][0]["value"]) if "kvs" in answer else answer

            check_equal(get(b"/shop/k", token["token"]), b"new")
            check_equal(get(b"/shop/k", token["token"], revision), b"old")
            check_equal(get(b"/other", token["token"]), "etcdserver: permission denied")
            check_equal(get(b"/shop/k", ""), "etcdserver: user name is empty")


def test_each_kind_of_kept_backup_verifies_and_restores(workspace: Workspace) -> None:
    kept.unpack(workspace)
    folder = os.path.join(workspace.path, kept_cluster.FOLDER)
    for name in kept_cluster.BACKUPS:
        alone = os.path.join(workspace.path, f"only-{name}")  # A restore reads its neighbours too.
        os.mkdir(alone)
        backup = [shutil.move(os.path.join(folder, name), alone)]
        if name.endswith("-encrypted"):
            backup += ["--decrypt-with", os.path.join(folder, "backup.key")]
        said = run([workspace.program("dtctl"), "snapshot", "status", *backup]).text
        check("checksum only" not in said, said)
        node = workspace.node(name, start=False)
        run([workspace.program("dtd"), "--restore", *backup, "--data-dir", node.data_dir])
        node.start().endpoint = admin_socket(node)
        check_equal(node.ctl("get", "app.port").text, "8080", name)
        if name not in kept_cluster.WITHOUT_MESSAGES:
            check_equal(node.ctl("read", "topic").out, PRODUCED, name)
        node.kill()


def test_a_restore_reads_the_later_kept_backups_for_revocations(workspace: Workspace) -> None:
    kept.unpack(workspace)
    folder = os.path.join(workspace.path, kept_cluster.FOLDER)
    restore = [workspace.program("dtd"), "--restore", os.path.join(folder, "keys"), "--data-dir"]
    said = run([*restore, os.path.join(workspace.path, "refused")], code=1).err
    check("messages-encrypted may show" in said and "--decrypt-with" in said, said)
    node = workspace.node("restored", start=False)
    run([*restore, node.data_dir, "--decrypt-with", os.path.join(folder, "backup.key")])
    node.start().endpoint = admin_socket(node)
    check_equal(node.ctl("get", "app.port").text, "8080")


def test_render_starts_from_the_kept_cache(workspace: Workspace) -> None:
    kept.unpack(workspace)
    with kept_cluster.entered(workspace) as cluster:
        (name,) = os.listdir("cache")
        os.rename(f"cache/{name}", f"cache/{kept_cluster.cache_name(name)}")
        cluster.render("100ms")  # No node runs.
        check_equal(pathlib.Path("rendered").read_text("ascii"), "port 8080")


if __name__ == "__main__":
    check(release.since("0.3.0"), "these tests need DT_RELEASE=0.3.0 or later")
    main(globals())
