"""The HTTP API behind nginx with its default settings, and under a path prefix."""

from __future__ import annotations

import re

import lib
from https import Client, console_url, next_event, nginx
from lib import check, check_equal


def check_api(client: Client, node: lib.Node) -> None:
    watch = client.open("GET", "/v1/watch/app/")
    check_equal(next_event(watch)[0], "ready")
    tag = client.ask("PUT", "/v1/keys/app/nginx%252Econf", b"1").headers["ETag"]
    check_equal(next_event(watch)[0], "change")
    watch.close()
    check_equal(client.ask("PUT", "/v1/keys/app/nginx%252Econf", b"2", If_Match=tag).status, 204)
    check_equal(node.ctl("get", "app.nginx%2Econf").text.strip(), "2")
    place = client.ask("GET", "/v1/keys/app").headers["Location"]
    check_equal(place, client.url.path + "/v1/keys/app/")

    # What a browser sends for the console's page, and what it can send for another site's page.
    origin = "http://config.example"
    check_equal(client.ask("GET", "/app.js", Origin=origin).status, 200)
    own = {"Origin": origin, "X_Requested_With": "console"}
    check_equal(client.ask("DELETE", "/v1/keys/app?recursive", Origin=origin).status, 403)
    check_equal(client.ask("GET", "/v1/keys/", Sec_Fetch_Site="cross-site", **own).status, 403)
    same_origin = {"Origin": origin, "Sec_Fetch_Site": "same-origin"}
    check_equal(client.ask("PUT", "/v1/keys/app/k", b"1", **same_origin).status, 201)
    preflight = client.ask("OPTIONS", "/v1/keys/app", Origin=origin)
    check(preflight.status == 403 and "Access-Control" not in str(preflight.headers), preflight)
    check_equal(client.ask("DELETE", "/v1/keys/app?recursive", **own).status, 204)


def test_the_api_works_behind_the_defaults_of_nginx(workspace: lib.Workspace) -> None:
    node = workspace.node(console="tcp://127.0.0.1:*")
    with nginx(workspace, f"location / {{ proxy_pass {console_url(node)}; }}") as url:
        check_api(Client(url), node)


def test_the_api_works_under_a_prefix(workspace: lib.Workspace) -> None:
    node = workspace.node(console="tcp://127.0.0.1:*", console_prefix="/tools/dt/")
    direct = console_url(node).removesuffix("/tools/dt")
    check_equal(Client(direct).ask("GET", "/tools/dt").headers["Location"], "/tools/dt/")
    check_equal(Client(direct).ask("GET", "/tools/dtx/v1/keys/").status, 404)
    for target in direct + "/", direct:  # With the slash, nginx removes the prefix.
        with nginx(workspace, f"location /tools/dt/ {{ proxy_pass {target}; }}") as url:
            client = Client(url + "/tools/dt")
            check_api(client, node)
            page = client.ask("GET", "/").body.decode()
            files = re.findall(r'(?:href|src)="([^"#]+)"', page)
            check(files and not any(name.startswith("/") for name in files), files)
            if target == direct:
                check_equal(client.ask("PUT", "/v1/keys/a%2Fb", b"1").status, 201)
                check_equal(node.ctl("get", "a/b").text.strip(), "1")


def test_a_host_name_must_be_listed(workspace: lib.Workspace) -> None:
    node = workspace.node(console="tcp://127.0.0.1:*", console_hosts="config.example, backend")
    client = Client(console_url(node))
    for host in "config.example", "Config.Example:8080", "backend", "localhost":
        check_equal(client.ask("GET", "/v1/keys/", Host=host).status, 200, host)
    for host in "config.example.org", "config", "x.backend", ":80":
        reply = client.ask("GET", "/v1/keys/", Host=host, X_Requested_With="console")
        check(reply.status == 403 and "console-hosts" in reply.detail, f"{host}: {reply}")


def test_the_number_of_watches_can_be_raised(workspace: lib.Workspace) -> None:
    node = workspace.node(console="tcp://127.0.0.1:*", console_watches_max=300)
    client = Client(console_url(node))
    watches = [client.open("GET", "/v1/watch/") for _ in range(300)]
    check_equal({next_event(watch)[0] for watch in watches}, {"ready"})
    check("console-watches-max" in client.ask("GET", "/v1/watch/").detail, "the setting")
    check_equal(client.ask("PUT", "/v1/keys/k", b"v").status, 201)
    check_equal({next_event(watch)[0] for watch in watches}, {"change"})
    for watch in watches:
        watch.close()


if __name__ == "__main__":
    lib.main(globals())
