"""The console in a browser when permissions end, replies get lost and nodes fail.

It runs over HTTPS, behind a proxy's prefix, on mounted subtrees and without a quorum."""

from __future__ import annotations

import json
import os

import lib
from https import Authority, console_url, nginx
from helpers.access import Guarded
from helpers.console import find_chromium, new_token
from helpers.http_api import PORT


def browse(guarded, script, address, principal, **more):
    dtctl = ["env", f"HOME={guarded.home}", guarded.ctl, "--endpoint", guarded.cluster.endpoints]
    token = new_token(guarded, principal)["token"]
    guarded.await_rule(principal)
    setup = {"chromium": find_chromium(), "address": address, "token": token, "dtctl": dtctl}
    program = os.path.join(lib.ROOT, "tests/console", script)
    lib.run(["node", program, json.dumps({**setup, **more})], wait_s=lib.HANG_S)


def behind_proxy(workspace, node):
    target = console_url(node).removesuffix("/dt")
    return nginx(workspace, f"location /dt/ {{ proxy_pass {target}; }}")


def test_an_administrator_writes_to_a_mounted_subtree_over_https(workspace):
    find_chromium()
    guarded = Guarded(workspace, groups="1,2", console=PORT, **Authority(workspace).issue("node"))
    guarded.admin("mount", "far", "2")
    guarded.admin("mkdir", "far.app")
    guarded.admin("versions", "far.app", "--count", "20")
    address = console_url(guarded.cluster.nodes[1]) + "/"
    browse(guarded, "writes.js", address, "admin", top="far/app", numbered=True)


def test_a_team_writes_behind_a_proxy(workspace):
    find_chromium()
    guarded = Guarded(workspace, console=PORT, console_prefix="/dt")
    guarded.admin("mkdir", "shop")
    guarded.admin("versions", "shop", "--count", "20")
    guarded.add("shop", "all shop", "create shop")
    with behind_proxy(workspace, guarded.cluster.nodes[1]) as front:
        browse(guarded, "writes.js", f"{front}/dt/", "shop", top="shop")


def test_nothing_outlasts_a_sign_in_and_tabs_share_a_node(workspace):
    find_chromium()
    guarded = Guarded(workspace, console=PORT, **Authority(workspace).issue("node"))
    for key, value in ("shop.pin", "hunter1"), ("shop.name", "x"), ("extra.key", "hunter0"):
        guarded.admin("put", "-p", key, value)
    guarded.admin("mkdir", "shop.kept")
    guarded.admin("versions", "shop.kept", "--count", "5")
    guarded.admin("secret", "shop.pin")
    guarded.admin("mkdir", "-p", "once.shop")
    guarded.add("shop", "all shop", "all once.shop", "read extra")
    browse(guarded, "visits.js", console_url(guarded.cluster.nodes[1]) + "/", "shop")


def test_the_views_are_live_and_say_what_they_lack(workspace):
    find_chromium()
    guarded = Guarded(workspace, 3, console=PORT, console_prefix="/dt")
    cluster = guarded.cluster
    guarded.admin("group", "add", "2", "--voters", "3")
    guarded.admin("mount", "far", "2")
    lib.until(lambda: guarded.admin("transfer-leader", "1", code=None).code == 0, "node 1 leads")
    nodes = {
        at: {"pid": node.process.pid, "peer": cluster.peer[at], "service": cluster.service[at]}
        for at, node in cluster.nodes.items()
    }
    with behind_proxy(workspace, cluster.nodes[1]) as front:
        browse(guarded, "failures.js", f"{front}/dt/", "admin", nodes=nodes)
    cluster.nodes[3].kill()
    dry_run = "member", "remove", "2", "--dry-run"
    lib.until(lambda: "node 3 does not answer" in guarded.admin(*dry_run).err, "dtctl warns too")


if __name__ == "__main__":
    lib.main(globals())
