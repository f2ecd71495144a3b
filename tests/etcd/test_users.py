"""etcd's users and roles at the gateway, and leases that belong to no login."""

from __future__ import annotations

import base64
import http.client
import json
import os
import re
import shlex
import shutil
import signal
import urllib.error
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import etcd_lib
import grpc
import lib
from comparison import Refusal, compare
from etcd_lib import Etcd, Gateway, Server, need
from etcd_wire import Messages, Metadata, Wire
from lib import Workspace, check, check_equal
from helpers.access import Guarded
from http_lib import HEALTHY, expect, fetch
from login_lib import DENIED, HASH, NO_USER, Client, b64, password

BAD_TOKEN = "etcdserver: invalid auth token"


def gateways(workspace: Workspace, endpoints: str, count: int, *flags: str) -> list[Server]:
    return [Gateway(workspace, endpoints, f"dtetcd{i}", *flags).start() for i in range(count)]


# Each line has a user (- for none), the arguments of etcdctl, and after => the outcome: ok, or words
# of the error. LEASE is the last lease granted.
SCRIPT = """
- auth enable => root user does not exist
- user add root:r => ok
- user grant-role root root => ok
- user add root:again => user name already exists
- user add ann:a => ok
- user add cert --no-password => ok
- user add gone:g => ok
- user delete gone => ok
- user delete gone => user name not found
- role add root => ok
- role add app => ok
- role add app => role name already exists
- role add other => ok
- role grant-permission app --prefix readwrite app/ => ok
- role grant-permission app read r1 r5 => ok
- role grant-permission other read r5 r9 => ok
- role grant-permission app write w => ok
- role grant-permission app --from-key read x => ok
- role grant-permission nothing read a => role name not found
- role grant-permission app read once => ok
- role revoke-permission app once => ok
- role revoke-permission app never => permission is not granted
- role get app => ok
- role list => ok
- user grant-role ann app => ok
- user grant-role ann other => ok
- user grant-role ann nothing => role name not found
- user grant-role nobody app => user name not found
- user grant-role cert app => ok
- user revoke-role cert app => ok
- user revoke-role cert app => role is not granted
- user get ann --detail => ok
- user list => ok
ann:a put before 1 => ok
- auth enable => ok
- put a 1 => user name is empty
- get a => user name is empty
- user list => user name is empty
ann:wrong get app/a => authentication failed
nobody:a get app/a => authentication failed
cert:a get app/a => authentication failed
ann:a put app/a 1 => ok
ann:a get --prefix app/ => ok
ann:a get --prefix app => permission denied
ann:a put r1 1 => permission denied
ann:a get r1 r9 => ok
ann:a get r1 r91 => permission denied
ann:a put w 1 => ok
ann:a put w 2 --prev-kv => permission denied
ann:a del w --prev-kv => permission denied
ann:a del w => ok
ann:a get --from-key y => ok
ann:a get --from-key w => permission denied
ann:a watch secret => permission denied
ann:a lock app/lock true => ok
ann:a lock secret true => permission denied
ann:a user get ann => ok
ann:a user get root => permission denied
ann:a role get app => ok
ann:a role list => permission denied
ann:a user add eve:e => permission denied
ann:a auth disable => permission denied
ann:a defrag => permission denied
root:r lease grant 600 => ok
ann:a put app/b 1 --lease LEASE => ok
root:r put secret 1 --lease LEASE => ok
ann:a put app/c 1 --lease LEASE => permission denied
ann:a lease revoke LEASE => permission denied
root:r del secret => ok
ann:a lease keep-alive --once LEASE => ok
ann:a lease revoke LEASE => ok
root:r user delete root => invalid auth management
root:r user revoke-role root root => invalid auth management
root:r role delete root => invalid auth management
root:r role delete other => ok
root:r user get ann => ok
ann:a get r1 r9 => permission denied
root:r auth disable => ok
- get --prefix "" => ok
"""
STEPS = [line.partition(" => ")[::2] for line in SCRIPT.strip().splitlines()]


def outcomes(server: Server) -> list[Any]:
    found: list[Any] = []
    lease = "LEASE"
    for command, _ in STEPS:
        user, *arguments = shlex.split(command.replace("LEASE", lease))
        login = ["--user", user] if user != "-" else []
        ran = server.ctl("--dial-timeout", "20s", *login, *arguments, code=None)
        if arguments[:2] == ["lease", "grant"] and ran.code == 0:
            lease = ran.text.split()[1]
        said = [text for text in ran.err.splitlines() if not text.startswith("{")]  # not the log
        errors = "\n".join(said).replace(server.address, "")
        if arguments == ["defrag"]:  # etcd 3.4 passes on an internal error, unlike later versions.
            errors = errors.replace("rpc error: code = Unknown desc = auth:", "etcdserver:")
        output = ran.text.replace(lease, "LEASE")
        found.append(Refusal(errors, (ran.code, output)) if ran.code else (output, errors))
    return found


def test_etcdctl_prints_the_same_as_with_etcd(workspace: Workspace) -> None:
    etcd = Etcd(workspace, "etcd", "--bcrypt-cost", "4").start()
    servers = [etcd, *gateways(workspace, workspace.node().endpoint, 1)]
    with ThreadPoolExecutor() as threads:
        for step, *both in zip(STEPS, *threads.map(outcomes, servers), strict=True):
            compare(*step, *both)


def test_a_change_holds_at_all_gateways_when_its_call_returns(workspace: Workspace) -> None:
    first, second = gateways(workspace, workspace.node().endpoint, 2)
    check_equal(Client(second).put("a"), "")
    root = Client(first).enable()
    check_equal(Client(second).put("a"), NO_USER)
    check(root.at(second).do("auth/status")["enabled"], "the status")

    root.add("ann", "app")
    ann = Client(first).log_in("ann").at(second)
    check_equal([ann.put("app/a"), ann.put("a")], ["", DENIED])
    refused = ann.send("watch", create_request={"key": b64("a")})["result"]
    check(refused["canceled"] and DENIED in refused["cancel_reason"], refused)
    check(
        "canceled" not in ann.send("watch", create_request={"key": b64("app/a")})["result"], "own"
    )
    root.do("auth/role/grant", name="ann", perm={"permType": "WRITE", "key": b64("a")})
    check_equal(ann.put("a"), "")
    root.do("auth/role/revoke", role="ann", key=b64("a"))
    check_equal(ann.put("a"), DENIED)
    root.do("auth/user/changepw", name="ann", password="new")
    check_equal(ann.put("app/a"), BAD_TOKEN)
    check(
        "authentication failed" in ann.error("auth/authenticate", name="ann", password="U*U"), "old"
    )
    check_equal(ann.log_in("ann", "new").put("app/a"), "")
    check_equal(Client(second, "nonsense").put("app/a"), BAD_TOKEN)
    check("72 bytes" in root.error("auth/user/add", name="x", password="p" * 73), "too long")
    for path, name, secret in (
        ("auth/user/add", "x", "\0secret"),
        ("auth/user/changepw", "ann\0other", "new"),
        ("auth/authenticate", "ann", "new\0more"),
    ):
        check("zero byte" in root.error(path, name=name, password=secret), path)
    check("bcrypt" in root.error("auth/user/add", name="x", hashedPassword=b64("p")), "no hash")

    names = [f"role{i:02}" for i in range(20)]
    with ThreadPoolExecutor(10) as threads:
        clients = [root, root.at(second)] * 10
        list(threads.map(lambda c, name: c.do("auth/role/add", name=name), clients, names))
    check_equal(root.do("auth/role/list")["roles"], ["ann", *names, "root"], "concurrent changes")
    root.do("auth/role/add", name='x" \n\x1b[2J' + "y" * 2000)
    root.do("maintenance/snapshot")
    for _ in range(30):
        check("failed" in ann.error("auth/authenticate", name="hunter2", password="hunter3"), "no")
    root.do("auth/disable")
    check_equal([Client(second).put("a"), ann.put("a")], ["", ""])
    for gateway in (first, second):
        assert gateway.process
        gateway.process.terminate()
        check_equal(gateway.process.wait(30), 0, "the exit code")

    log = first.log() + second.log()
    lines = re.findall(r"audit: (.*)", log)
    for line in (
        'a client without an etcd user has added user "root"',
        "a client without an etcd user has enabled authentication",
        'user "root" has granted role "ann" to user "ann"',
        'user "root" has granted role "ann" READWRITE on "app/" up to "app0"',
        'user "root" has revoked the permission of role "ann" on "a"',
        'user "root" has changed the password of user "ann"',
        *(f'user "root" has added role "{name}"' for name in names),
        r'user "root" has added role "x\" \n\x1b[2J' + "y" * 92 + '"...',
        'user "root" has begun to download a snapshot',
        'user "root" has disabled authentication',
        'a login has failed for user "ann"',
    ):
        check_equal(lines.count(line), 1, line)
    check(1 < log.count("a login has failed") < 30, "failed logins are logged at a limited rate")
    for secret in ("hunter", "U*U", HASH, b64(HASH), '"new"', 'user "x"', "\x1b"):
        check(secret not in log, f"the log does not have {secret!r}")


def test_every_call_needs_a_user_and_its_permission(workspace: Workspace) -> None:
    (gateway,) = gateways(workspace, workspace.node().endpoint, 1)
    anybody = Client(gateway)
    anybody.add("ann", "app")
    root = anybody.enable()
    ann = anybody.log_in("ann")
    key = {"key": b64("secret")}
    name = {"name": b64("secret")}
    nested = {"failure": [{"request_txn": {"success": [{"request_range": key}]}}]}
    closed: dict[str, dict[str, Any]] = {
        **dict.fromkeys(("kv/range", "kv/put", "kv/deleterange", "lock/unlock"), key),
        **dict.fromkeys(("lock/lock", "election/campaign", "election/leader"), name),
        **dict.fromkeys(("election/proclaim", "election/resign"), {"leader": key}),
        "election/observe": name,
        "kv/txn": nested,
        "kv/compaction": {"revision": 1},
        "maintenance/alarm": {"action": "DEACTIVATE"},
    }
    for service, calls in (
        ("maintenance", "snapshot hash hashkv downgrade defragment transfer-leadership"),
        ("cluster/member", "add remove update promote"),
        ("auth", "enable disable status"),
        ("auth/user", "add get list delete changepw grant revoke"),
        ("auth/role", "add get list delete grant revoke"),
    ):
        closed.update({f"{service}/{call}": {} for call in calls.split()})
    for path, body in closed.items():
        check_equal([anybody.error(path, **body), ann.error(path, **body)], [NO_USER, DENIED], path)
    for call in ("grant", "revoke", "keepalive", "timetolive", "leases"):
        check_equal(anybody.error(f"lease/{call}"), NO_USER, call)
    for path in ("maintenance/status", "maintenance/alarm", "cluster/member/list"):
        check_equal([anybody.error(path), ann.error(path)], [NO_USER, ""], path)
    check(gateway.answers(), "the health probe needs no user")
    root.do("maintenance/snapshot")

    messages = Messages(workspace)
    rpc, wire = messages.etcdserverpb, Wire(gateway, messages)
    stream = wire.channel.unary_stream(
        "/etcdserverpb.KV/RangeStream", rpc.RangeRequest.SerializeToString
    )

    def read(end: bytes, metadata: Metadata) -> str:
        try:
            list(stream(rpc.RangeRequest(key=b"app/", range_end=end), 30, metadata))
        except grpc.RpcError as error:
            return str(error.details())
        return ""

    as_ann = (("token", ann.token),)
    errors = [read(b"app0", as_ann), read(b"app1", as_ann), read(b"app0", ())]
    check_equal(errors, ["", DENIED, NO_USER], "RangeStream")

    # Each request of a keep-alive stream is checked.
    for lease in (7, 8):
        ann.do("lease/grant", ID=lease, TTL=600)
    check_equal([ann.put("app/a", lease=7), root.put("secret", lease=8)], ["", ""])
    foreign, own = (wire.stream("/etcdserverpb.Lease/LeaseKeepAlive", as_ann) for _ in range(2))
    for _ in range(20):
        for renewals in (foreign, own):
            renewals.send(rpc.LeaseKeepAliveRequest(ID=7))
    foreign.send(rpc.LeaseKeepAliveRequest(ID=8))
    lib.until(lambda: len(own.answers) == 20 and foreign.error, "the renewals are answered")
    root.do("auth/user/delete", name="ann")
    own.send(rpc.LeaseKeepAliveRequest(ID=7))
    lib.until(lambda: own.error, "the stream ends with its user")
    check_equal([each.error.details() for each in (foreign, own)], [DENIED, BAD_TOKEN])


def test_a_revocation_ends_watches_and_waits(workspace: Workspace) -> None:
    etcd_lib.program(workspace)
    (gateway,) = gateways(workspace, workspace.node().endpoint, 1)
    messages = Messages(workspace)
    rpc, wire = messages.etcdserverpb, Wire(gateway, messages)

    def watch(client: Client, *keys: bytes) -> Any:
        metadata = (("token", client.token),) if client.token else ()
        stream = wire.stream("/etcdserverpb.Watch/Watch", metadata)
        for key in keys:
            stream.send(rpc.WatchRequest(create_request=rpc.WatchCreateRequest(key=key)))
        lib.until(lambda: len(stream.answers) == len(keys), "the watches are created")
        return stream

    nobody = Client(gateway)
    early = watch(nobody, b"a/k")
    nobody.add("ann", "a")
    nobody.add("bob", "b")
    nobody.do("auth/user/grant", user="ann", role="bob")
    root = nobody.enable()
    lib.until(lambda: early.error, "a watch without a login ends when one is required")
    ann, bob = root.log_in("ann"), root.log_in("bob")
    of_ann, of_bob = watch(ann, b"a/k", b"b/k"), watch(bob, b"b/k")
    root.do("lock/lock", name=b64("a/lock"))
    queue = {"key": b64("a/lock/"), "range_end": b64("a/lock0")}
    with ThreadPoolExecutor(1) as pool:
        waiting = pool.submit(ann.error, "lock/lock", name=b64("a/lock"))
        lib.until(lambda: root.do("kv/range", **queue)["count"] == "2", "ann waits")
        root.do("auth/user/revoke", name="ann", role="ann")
        check_equal(waiting.result(), DENIED)
    lib.until(lambda: root.do("kv/range", **queue)["count"] == "1", "ann has left the queue")
    root.do("auth/user/delete", name="bob")
    check_equal(root.put("a/k") + root.put("b/k"), "")
    lib.until(lambda: of_ann.answers[3:] and of_bob.answers[1:], "both streams have heard")
    for answer in of_ann.answers[2], of_bob.answers[1]:
        check(answer.canceled and DENIED in answer.cancel_reason, f"cancelled: {answer}")
    check_equal([event.kv.key for event in of_ann.answers[3].events], [b"b/k"])


def test_a_large_body_is_parsed_only_after_a_login(workspace: Workspace) -> None:
    etcd_lib.program(workspace)
    first, second = gateways(workspace, workspace.node().endpoint, 2)
    root = Client(first).enable()
    malformed = "?" * 100000
    check_equal(Client(first).put("k", value=malformed), NO_USER)
    check_equal(Client(first, "user.AAAA").put("k", value=malformed), BAD_TOKEN)
    check("base64" in root.put("k", value=malformed), "a user's body is parsed")
    for name in "abc":  # The second gateway has not heard of the user yet.
        root.add(name, name)
        check_equal(root.log_in(name).at(second).put(f"{name}/k", value="A" * 100000), "")
    metrics = urllib.request.urlopen(f"{second.url}/metrics", timeout=30).read().decode()
    check('dtetcd_pool_size{pool="gateway-logins"} 1024' in metrics, "the pools are shown")


def test_a_lease_needs_permission_on_its_keys(workspace: Workspace) -> None:
    (gateway,) = gateways(workspace, workspace.node().endpoint, 1, "--root", "apps.etcd")
    anybody = Client(gateway)
    anybody.add("ann", "a")
    anybody.add("bob", "b")
    root = anybody.enable()
    ann, bob = anybody.log_in("ann"), anybody.log_in("bob")
    bob.do("lease/grant", ID=7, TTL=600)
    check_equal([ann.put("a/1", lease=7), bob.put("b/1", lease=7)], ["", DENIED])
    nested = [{"request_put": {"key": b64("b/1"), "lease": 7}}]
    check_equal(bob.error("kv/txn", success=nested), DENIED)
    check_equal(bob.error("lease/revoke", ID=7), DENIED)
    check_equal(bob.error("lease/timetolive", ID=7, keys=True), DENIED)
    check_equal(bob.do("lease/timetolive", ID=7)["grantedTTL"], "600")
    check_equal([bob.error("lease/keepalive", ID=7), bob.error("lease/leases")], [DENIED, DENIED])
    refusal = bob.send("lease/keepalive", ID=7)["error"]
    check_equal([refusal["code"], refusal["grpc_code"]], [7, 7], "the codes of etcd 3.6 and 3.5")
    check_equal(ann.do("lease/keepalive", ID=7)["result"]["TTL"], "600")
    bob.do("lease/grant", ID=8, TTL=600)
    check_equal(ann.do("lease/leases")["leases"], [{"ID": "7"}, {"ID": "8"}])
    check_equal(ann.do("lease/timetolive", ID=7, keys=True)["keys"], [b64("a/1")])
    root.do("auth/user/grant", user="bob", role="ann")
    bob.do("lease/revoke", ID=7)
    check("kvs" not in root.do("kv/range", key=b64("a/1")), "the key is gone")
    check("lease not found" in ann.put("a/1", lease=7), "the lease is gone")


def test_the_common_name_of_a_certificate_is_the_user(workspace: Workspace) -> None:
    def certificate(name: str, *more: str) -> list[str]:
        files = [os.path.join(workspace.path, name + end) for end in (".pem", ".key")]
        options = f"-x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN={name}"
        lib.run(
            [need("openssl"), "req", *options.split(), *more, "-out", files[0], "-keyout", files[1]]
        )
        return files

    ca, ca_key = certificate("ca")
    issued = ("-CA", ca, "-CAkey", ca_key, "-addext", "subjectAltName=IP:127.0.0.1")
    files = {name: certificate(name, *issued) for name in ("server", "ann")}
    (port,) = lib.free_ports(1)
    gateway = Gateway(workspace, workspace.node().endpoint)
    gateway.flags = (
        *("--listen", f"{gateway.url},https://127.0.0.1:{port}", "--client-ca", ca),
        *("--cert", files["server"][0], "--cert-key", files["server"][1]),
    )
    root = Client(gateway.start()).enable()
    root.add("ann", "app")

    def put(name: str, key: str, *more: str) -> str:
        tls = ["--cacert", ca, "--cert", files[name][0], "--key", files[name][1]]
        options = ["--endpoints", f"https://127.0.0.1:{port}", "--dial-timeout", "20s", *tls, *more]
        ran = lib.run([need("etcdctl"), *options, "put", key, "1"], code=None)
        return "".join(re.findall(r"^Error: (.*)", ran.err, re.M)) + ran.text

    check_equal([put("ann", "app/a"), put("ann", "b")], ["OK\n", DENIED])
    check_equal(put("server", "app/a"), DENIED, "a name that is no user's")
    check_equal(put("ann", "b", "--user", "root:U*U"), "OK\n", "a login takes precedence")


def expect_unready(gateway: Server, why: str, logged: str) -> None:
    expect(gateway.url + "/readyz/auth", (503, f"[-]auth failed: {why}\n\n"))
    check_equal(fetch(gateway.url + "/readyz")[0], 503)
    expect(gateway.url + "/health", (503, f'{{"health":"false","reason":"AUTH ERROR:{why}"}}'))
    expect(gateway.url + "/health?exclude=AUTH", HEALTHY)
    expect(gateway.url + "/livez", (200, "ok\n"))
    line = f"requests are refused, because .*{logged}"
    lib.until(lambda: re.search(line, gateway.log()), f"the log says: {line}")


def test_a_gateway_that_does_not_know_the_users_permits_nothing(workspace: Workspace) -> None:
    guarded = Guarded(workspace)
    guarded.admin("mkdir", "etcd")
    endpoints = guarded.cluster.endpoints
    wide, narrow = guarded.add("wide", "all etcd", "all etcd-auth"), guarded.add(
        "narrow", "all etcd"
    )
    gateway = Gateway(workspace, endpoints, "wide", "--key", wide).start()
    blind = Gateway(workspace, endpoints, "blind", "--key", narrow)
    said = lib.run(blind.arguments(), code=1).err
    check("dtctl access grant narrow all etcd-auth" in said, said)
    strict = Gateway(workspace, endpoints, "strict", "--key", wide, "--auth", "required")
    strict.answers = lambda: fetch(strict.url + "/livez")[0] == 200  # type: ignore
    strict.start()
    expect_unready(strict, "authentication is required but disabled", "authentication is disabled")
    check("requires a login" in Client(strict).put("a"), "authentication is still disabled")
    check("requires a login" in Client(strict).error("auth/role/add", name="r"), "no takeover")
    root = Client(gateway).enable()
    check_equal(root.at(strict).put("a"), "")
    check_equal(Client(strict).put("a"), NO_USER)
    expect(strict.url + "/readyz", (200, "ok\n"))
    lib.until(lambda: "requests are served again" in strict.log(), "the log says so")

    principal = Client(gateway).log_in("narrow", password(narrow))
    check_equal([principal.put("a"), principal.error("auth/disable")], ["", DENIED])
    check_equal(Client(gateway, "AAAA").error("maintenance/defragment"), BAD_TOKEN)

    guarded.admin("access", "revoke", "wide", "all", "etcd-auth")
    lib.until(lambda: "dtctl access" in root.put("a"), "the gateway refuses root")
    check("dtctl access" in Client(gateway).put("a"), "it also refuses all others")
    expect_unready(gateway, "the gateway may not read the users", "may not read")
    guarded.admin("access", "grant", "wide", "all", "etcd-auth")
    guarded.admin("put", "etcd-auth", "not a table")
    check("damaged" in Client(gateway).put("a"), "the table is damaged")
    expect_unready(gateway, "the stored users are damaged or too new", "is damaged")
    guarded.admin("rm", "etcd-auth")
    check_equal(Client(gateway).put("a"), "", "removing the key disables authentication")


def test_a_gateway_that_other_machines_reach_needs_a_login(workspace: Workspace) -> None:
    node = workspace.node()
    local = Gateway(workspace, node.endpoint).start()
    exposed = Gateway(workspace, node.endpoint, "exposed")
    exposed.flags = ("--listen", f"http://0.0.0.0:{exposed.port}")
    for flags in ([], ["--insecure", "warn"]):
        said = lib.run([*exposed.arguments(), *flags], code=2).err
        check("auth enable" in said and "--insecure yes" in said, said)
    said = lib.run(
        [*local.arguments()[:3], "--listen=127.0.0.1:0", "--cert=c", "--cert-key=k"], code=2
    )
    check("clients would connect without TLS" in said.err, said.err)
    root = Client(local).enable()
    exposed.start()
    check_equal([root.at(exposed).put("a"), Client(exposed).put("a")], ["", NO_USER])
    root.do("auth/disable")
    check_equal(Client(local).put("a"), "")
    lib.until(lambda: "requires a login" in Client(exposed).put("a"), "it stays closed")


def test_no_restore_revert_import_or_apply_disables_authentication(workspace: Workspace) -> None:
    node = workspace.node()
    gateway = Gateway(workspace, node.endpoint, "dtetcd", "--root", "app.etcd").start()
    backup, files = (os.path.join(workspace.path, name) for name in ("backup", "files"))
    empty = workspace.file("empty.json", '{"other": 1}')
    node.ctl("backup", "save", backup + "-empty")
    Client(gateway).put("k")
    index = str(node.ctl("status", "-o", "json").record()["applied_index"])
    Client(gateway).add("ann")
    node.ctl("backup", "save", backup)
    node.ctl("export", "app", files)
    root = Client(gateway).enable()
    users = node.ctl("get", "app.etcd-auth").out
    for command, code in (
        (("revert", "app.etcd-auth", index), 4),
        (("revert", "app", index), 0),
        (("import", files, "--to", "app"), 4),
        (("apply", empty, "--to", "app", "--prune"), 4),
        (("backup", "restore", backup, "--yes"), 0),
        (("backup", "restore", backup + "-empty", "--yes"), 0),
    ):
        ran = node.ctl(*command, code=code)
        check(code == 0 or "authentication off" in ran.err, ran.err)
        check_equal(node.ctl("get", "app.etcd-auth").out, users, f"after {command}")
    check_equal([root.put("k"), Client(gateway).put("k")], ["", NO_USER])


def test_lost_changes_do_not_disable_authentication(workspace: Workspace) -> None:
    etcd_lib.program(workspace)
    cluster = lib.Cluster(workspace, 3).start()
    # The survivor has the users of the root `a`, but not their switch. Of the root `b` it has nothing.
    # Of the root `c` it has the switch, but not the last changes.
    a, b, c = (
        Gateway(workspace, cluster.endpoints, name, "--root", name).start() for name in "abc"
    )
    changes = {
        "al": ("user/delete", {"name": "al"}),
        "bo": ("user/changepw", {"name": "bo", "password": "new"}),
        "cy": ("user/revoke", {"name": "cy", "role": "cy"}),
        "di": ("role/revoke", {"role": "di", "key": b64("k/"), "range_end": b64("k0")}),
        "ed": ("role/grant", {"name": "ed", "perm": {"key": b64("more")}}),
        "root": ("user/changepw", {"name": "root", "password": "new"}),
    }
    for name in list(changes)[:-1]:
        Client(c).add(name, "k")
    root = Client(c).enable()
    users = {name: root.log_in(name) for name in changes}
    for name in ("root", "gone"):
        Client(a).add(name)
    survivor = cluster.nodes[3]
    survivor.ctl("get", "a-auth")
    survivor.kill()
    Client(a).do("auth/user/delete", name="gone")
    Client(a).do("auth/enable")
    Client(b).enable()
    for path, body in changes.values():
        root.do(f"auth/{path}", **body)
    check_equal([Client(a).put("k"), Client(b).put("k")], [NO_USER, NO_USER])
    for number in (1, 2):
        cluster.nodes[number].kill()
    survivor.start(wait=False)
    lib.until(
        lambda: survivor.ctl("group", "revive", "1", "--yes", code=None).code == 0, "it is revived"
    )
    for gateway in (a, b):
        why = "the cluster has lost the change that enabled authentication"
        expect_unready(gateway, why, "run etcdctl auth enable")
        check("has lost that change" in Client(gateway).put("k"), "nobody is let in")

    lib.until(lambda: "gone back to an earlier state" in c.log(), "the loss is logged")
    named = re.findall(r'a change was lost: (\w+) "(\w+)"', c.log())
    check_equal([name for kind, name in named if kind == "user"], ["al", "bo", "cy", "root"])
    check_equal([name for kind, name in named if kind == "role"], ["di", "ed"])
    check_equal([user.put("k/1") for user in users.values()], [BAD_TOKEN] * 4 + ["", ""])
    login = Client(c).error("auth/authenticate", name="bo", password="U*U")
    check("authentication failed" in login, "the old password is refused")
    check("probably revived" not in c.log(), "there was no revival before its start")
    late = Gateway(workspace, survivor.endpoint, "late", "--root", "c").start()
    lib.until(lambda: "probably revived" in late.log(), "a gateway that starts later warns")
    root.do("auth/user/delete", name="al")
    check_equal([user.put("k/1") for user in users.values()], [BAD_TOKEN] * 4 + ["", ""])
    lib.until(lambda: c.log().count('"di" is refused') == 2, "the log says who is still refused")
    refused = re.findall(r'user "(\w+)" is refused', c.log())
    check_equal(refused, ["al", "bo", "cy", "di", "bo", "cy", "di"], "before and after the change")
    root.do("auth/user/changepw", name="bo", hashedPassword=b64(HASH))
    check_equal([root.log_in("bo").put("k/1"), users["cy"].put("k/1")], ["", BAD_TOKEN])

    other = Client(Gateway(workspace, survivor.endpoint, "other", "--root", "a").start())
    other.add("ann")
    check("has lost that change" in Client(a).put("k"), "a later change is not a way in")
    other.do("auth/enable")
    check_equal(Client(a).put("k"), NO_USER)
    check_equal(other.log_in("gone").at(a).put("k"), BAD_TOKEN, "its deletion was lost too")
    check_equal(other.log_in("ann").at(a).put("k"), DENIED, "it was added on purpose")
    other.log_in("root").do("auth/disable")
    check_equal(Client(a).put("k"), "", "it was disabled on purpose")


def test_a_gateway_stays_closed_if_a_cluster_with_users_was_replaced(workspace: Workspace) -> None:
    node = workspace.node()
    (gateway,) = gateways(workspace, node.endpoint, 1)
    Client(gateway).enable()
    node.kill()
    shutil.rmtree(node.data_dir)
    node.start()
    lib.until(lambda: gateway.log().count("serves at") == 2, "the gateway starts again")
    check("requires a login" in Client(gateway).put("k"), "nobody is let in")
    root = Client(Gateway(workspace, node.endpoint, "other").start()).enable()
    check_equal(root.at(gateway).put("k"), "")


def test_other_data_under_a_reserved_name_is_left_alone(workspace: Workspace) -> None:
    node = workspace.node()
    data = {"a-auth": "oidc", "a-members.1": "alice", "b-auth.provider": "oidc", "b-members": "3"}
    for path, value in data.items():
        node.ctl("put", "-p", path, value)
    for root in ("b", "a"):
        flags = ("--root", root, "--advertise", "http://db1.invalid:2379")
        gateway = Gateway(workspace, node.endpoint, root, *flags).start()
        anybody = Client(gateway)
        check_equal(anybody.put("k"), "")
        check("enabled" not in anybody.do("auth/status"), "authentication is disabled")
        clash = f"{root}-auth, which holds other data"
        check(clash in anybody.error("auth/role/add", name="r"), "the error explains the clash")
        for words in (clash, f"{root}-members, which holds other data"):
            lib.until(lambda: words in gateway.log(), f"the log says: {words}")  # noqa: B023
    for path, value in data.items():
        check_equal(node.ctl("get", path).text.strip(), value)
    check_equal(len(node.ctl("ls", "a-members").lines), 1, "entries in the other directory")

    node.ctl("mv", "a-auth", "a-login")
    check_equal(anybody.enable().put("k"), "")
    stored = base64.b64decode(node.ctl("get", "a-auth", "-o", "json").record()["value"]["base64"])
    node.ctl("put", "a-auth", "-", stdin=b"\xff" + stored[1:])
    later = Gateway(workspace, node.endpoint, "later", "--root", "a")
    later.answers = lambda: "serves at" in later.log()  # type: ignore[method-assign]
    check("damaged" in Client(later.start()).put("k"), "damaged users are not other data")


def test_users_survive_a_restart_and_hold_without_a_quorum(workspace: Workspace) -> None:
    etcd_lib.program(workspace)
    cluster = lib.Cluster(workspace, 2).start()
    (gateway,) = gateways(workspace, cluster.service[1], 1)
    root = Client(gateway).enable()
    lib.until(lambda: "authentication is enabled" in gateway.log(), "the first gateway logs it")
    gateway.kill()
    cluster.nodes[2].pause()
    gateway.answers = lambda: gateway.log().count("serves at") == 2  # type: ignore[method-assign]
    gateway.start()
    read = {"key": b64("a"), "serializable": True}
    lib.until(lambda: gateway.log().count("authentication is enabled") == 2, "it reads the users")
    check_equal(root.error("kv/range", **read), "")
    with ThreadPoolExecutor() as threads:
        anonymous = threads.submit(Client(gateway).error, "kv/range", **read)
        lib.until(lambda: gateway.calls("started", "Range") == 2, "the request has arrived")
        cluster.nodes[2].resume()
        check(anonymous.result() != "", "a client that has not logged in is refused")


def test_a_gateway_that_was_paused_shows_no_new_keys_by_old_permissions(
    workspace: Workspace,
) -> None:
    first, second = gateways(workspace, workspace.node().endpoint, 2)
    root = Client(first).enable()
    root.add("ann", "app")
    token = Client(second).log_in("ann").token
    read = json.dumps({"key": b64("app/a"), "serializable": True})
    connection = http.client.HTTPConnection(second.address, timeout=30)
    connection.request("POST", "/v3/kv/range", read, {"authorization": token})
    check("error" not in json.load(connection.getresponse()), "the read is permitted at first")

    assert second.process
    second.process.send_signal(signal.SIGSTOP)
    root.do("auth/user/revoke", name="ann", role="ann")
    root.do("kv/put", key=b64("app/a"), value=b64("secret"))
    connection.request("POST", "/v3/kv/range", read, {"authorization": token})
    second.process.send_signal(signal.SIGCONT)
    check_equal(json.load(connection.getresponse()).get("error"), DENIED)


def test_leases_belong_to_no_principal(workspace: Workspace) -> None:
    guarded = Guarded(workspace, sessions_max=100)
    guarded.admin("mkdir", "etcd")
    own = guarded.add("gateway", "all etcd", "read etcd-auth")
    (gateway,) = gateways(workspace, guarded.cluster.endpoints, 1, "--key", own)
    anybody = Client(gateway)
    ann, bob, reader = (
        anybody.log_in(name, password(guarded.add(name, grant)))
        for name, grant in (("ann", "all etcd"), ("bob", "all etcd"), ("reader", "read etcd"))
    )
    for lease in range(1, 101):
        ann.do("lease/grant", ID=lease, TTL=600)
    check("too many leases" in bob.error("lease/grant", TTL=600), "the limit is sessions-max")
    check_equal([bob.put("a", lease=1), anybody.put("b", lease=1)], ["", ""])
    guarded.admin("access", "rm", "ann")
    guarded.admin("snapshot", "take")
    for node in guarded.cluster.nodes.values():
        node.kill()
        node.start()
    check_equal(reader.do("lease/keepalive", ID=1)["result"]["TTL"], "600")
    check_equal(reader.do("lease/timetolive", ID=1, keys=True)["keys"], [b64("a"), b64("b")])
    check_equal(reader.error("lease/revoke", ID=1), DENIED)
    bob.do("lease/revoke", ID=1)
    check("kvs" not in anybody.do("kv/range", key=b64("a")), "the key is gone")


def test_each_of_several_users_gets_a_share_of_leases_and_watches(workspace: Workspace) -> None:
    guarded = Guarded(workspace, sessions_max=100)
    guarded.admin("mkdir", "etcd")
    own = guarded.add("gateway", "all etcd", "all etcd-auth")
    (gateway,) = gateways(workspace, guarded.cluster.endpoints, 1, "--key", own)
    root = Client(gateway).enable()
    root.add("ann", "app")
    ann = root.log_in("ann")

    def grant_all(user: Client, first: int) -> int:
        lease = first
        while not (error := user.error("lease/grant", ID=lease, TTL=600)):
            lease += 1
        check("too many leases" in error, error)
        return lease - first

    check_equal(grant_all(ann, 1), 100)
    for lease in range(1, 101):
        ann.do("lease/revoke", ID=lease)
    root.add("bob", "app")
    bob = root.log_in("bob")
    check_equal(grant_all(ann, 1), 75)
    root.do("lease/revoke", ID=75)
    check_equal([grant_all(ann, 75), grant_all(bob, 101)], [1, 19])

    def watch(user: Client, count: int, name: str) -> Any:
        """Watch long keys, and return the response, which is then read line by line."""
        keys = (b64(f"app/{name}{i:07996}") for i in range(count))
        body = "".join(json.dumps({"create_request": {"key": key}}) for key in keys)
        request = urllib.request.Request(
            f"{gateway.url}/v3/watch", body.encode(), {"authorization": user.token}
        )
        return urllib.request.urlopen(request, timeout=30)

    # A share has 7,500 watches of 5,000 bytes, so 2,884 of these.
    streams = [watch(ann, 100, f"{chr(65 + i)}") for i in range(28)]
    for stream in streams:
        check(all(b"created" in stream.readline() for _ in range(100)), "all are created")
    with watch(ann, 100, "a") as last:
        check(any(b"its share" in line for line in last), "ann is refused")
        with watch(bob, 1, "b") as other:
            check(b"created" in other.readline(), "bob's watch is created")
            bob.do("kv/put", key=b64(f"app/b{0:07996}"))
            check(b"events" in other.readline(), "bob's watch delivers the event")
    for stream in streams:
        stream.close()


if __name__ == "__main__":
    lib.main(globals())
