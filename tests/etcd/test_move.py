"""dtctl import-etcd and raise-index: revisions, limits, TLS, users, and snapshots of etcd."""

from __future__ import annotations

import base64
import json
import os
import re
import shutil
import signal
import struct
import subprocess

from etcd_lib import Etcd, Gateway, Server, line_of, need, program, serve
import lib
from lib import Workspace, check, check_equal, until
from helpers.access import Guarded
from import_lib import begin, content, ctl, same

MARGIN_MIN = 250_000_000


def encoded(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


def put_all(server: Server, pairs: dict[str, str], lease: int = 0) -> None:
    puts = [
        {"request_put": {"key": encoded(key), "value": encoded(value), "lease": lease}}
        for key, value in pairs.items()
    ]
    for first in range(0, len(puts), 128):
        server.call("/v3/kv/txn", {"success": puts[first : first + 128]})


def revision(server: Server) -> int:
    return int(server.call("/v3/kv/range", {"key": "AA=="})["header"]["revision"])


def check_is_ahead(copy: Server, of: int) -> None:
    """Every key is far above a revision, and a client that resumes from there must list again."""
    lowest = min(kv["mod_revision"] for kv in copy.json("get", "--prefix", "")["kvs"])
    check(lowest >= of + MARGIN_MIN, f"a key has revision {lowest}, and the source has {of}")
    for old in (of, of + MARGIN_MIN - 1):
        for command in ("get", "watch"):
            ran = copy.ctl(command, "k", "--rev", str(old), code=None)
            check("compacted" in ran.err + ran.text, f"{command} at {old}: {ran}")


def test_revisions_of_the_source_count_as_compacted(workspace: Workspace) -> None:
    program(workspace)
    node = workspace.node()
    node.ctl("group", "set", "1", "history-bytes-max=128MiB")  # Snapshots then save the history.
    source, copy = Etcd(workspace, "old").start(), Gateway(workspace, node.endpoint).start()
    for server in (source, copy):  # An earlier import has left this key with a low revision.
        put_all(server, {"same": "1"})
    low = revision(copy)
    node.ctl("snapshot", "take")
    importer = begin(workspace, source, copy, "--replace")
    for number in range(50):
        put_all(source, {"k": str(number)})
    importer.send_signal(signal.SIGINT)
    check_equal(importer.wait(lib.WAIT_S), 0, "it takes the changes that were on their way")
    check_equal(content(copy), content(source))
    check_is_ahead(copy, revision(source))

    before = copy.json("get", "--prefix", "")
    ctl(workspace, source.address, "--to", copy.url, "--replace", "--once")
    again = copy.json("get", "--prefix", "", "--rev", str(before["header"]["revision"]))
    check_equal(again["kvs"], before["kvs"], "a second run keeps the history")
    check_equal(copy.json("get", "--prefix", "")["kvs"], before["kvs"], "and writes no key")

    node.ctl("snapshot", "take")
    node.stop()
    node.start(service=node.endpoint)
    until(copy.answers, "the gateway has its node again")
    check_is_ahead(copy, revision(source))
    check("compacted" in copy.ctl("get", "same", "--rev", str(low), code=1).err, "its own past")
    first = min(kv["mod_revision"] for kv in before["kvs"])
    check_equal(copy.lines("get", "--prefix", "", "--rev", str(first)), ["same", "1"], "history")

    saved = os.path.join(workspace.path, "saved")
    copy.ctl("snapshot", "save", saved)
    restored = workspace.node("restored", start=False, cluster_id=8)
    dtd = workspace.program("dtd")
    lib.run([dtd, "--restore", saved, "--data-dir", restored.data_dir, "--cluster-id", "8"])
    later = Gateway(workspace, restored.start().endpoint, "later").start()
    check_equal(later.json("get", "--prefix", "")["kvs"], before["kvs"], "a backup after the move")
    check(revision(later) > revision(copy) + MARGIN_MIN, "a restore adds to the raised revision")

    back = (copy.address, "--to", source.url, "--replace", "--once")
    check("--renumber" in ctl(workspace, *back, code=4).err, "etcd's revisions would be lower")
    ctl(workspace, *back, "--renumber")


def test_the_margin_is_renewed_when_the_source_catches_up(workspace: Workspace) -> None:
    program(workspace)
    node = workspace.node("source")
    source, copy = Gateway(workspace, node.endpoint, "source-gateway").start(), serve(workspace)
    put_all(source, {"early": "1"})
    importer = begin(workspace, source, copy)
    raised = node.ctl("raise-index", "5000000000", "-o", "json").record()["index"]
    check_equal(raised, 5_000_000_000, "the new index")
    raised = node.ctl("raise-index", "--by", "1000", "-o", "json").record()["index"]
    check(5_000_001_000 <= raised < 5_000_002_000, f"--by adds to the index: {raised}")
    check(node.ctl("raise-index", "7", "-o", "json").record()["index"] > raised, "it never falls")
    node.ctl("raise-index", "--by", str(2**52), code=2)
    put_all(source, {"k": "2"})
    same(source, copy)
    until(
        lambda: copy.json("get", "early")["kvs"][0]["mod_revision"] > raised,
        "a key that did not change gets a higher revision too",
    )
    importer.kill()
    check_is_ahead(copy, revision(source))


def test_raising_the_revision_needs_an_administrator(workspace: Workspace) -> None:
    program(workspace)
    source = Etcd(workspace, "old").start()
    put_all(source, {"k": "1"})
    guarded = Guarded(workspace)
    guarded.admin("mkdir", "etcd")
    key = guarded.add("gateway", "all etcd", "read etcd-auth")
    copy = Gateway(workspace, guarded.cluster.endpoints, "dtetcd", "--key", key).start()
    ran = ctl(workspace, source.address, "--to", copy.url, "--once", code=4)
    check("dtctl raise-index 1000000002" in ran.err, ran.err)
    check_equal(content(copy), [], "nothing is copied")
    guarded.admin("raise-index", "1000000002")
    ran = ctl(workspace, source.address, "--to", copy.url, "--once")
    check("warning" not in ran.err, ran.err)
    check_is_ahead(copy, revision(source))


def check_fails(importer: subprocess.Popen[bytes], cause: str) -> None:
    errors = importer.communicate(timeout=lib.WAIT_S)[1].decode()
    check(importer.returncode == 1 and cause in errors, f"{importer.returncode}: {errors}")


def value_of(server: Server, key: str) -> list[str]:
    return server.lines("get", key)[1:]


def test_a_new_copy_keeps_what_programs_wrote_to_the_destination(workspace: Workspace) -> None:
    source, copy = Etcd(workspace, "old").start(), serve(workspace)
    put_all(source, {key: "old" for key in ("changed", "deleted", "dropped", "updated")})
    source.call("/v3/lease/grant", {"ID": 7, "TTL": 600})
    put_all(source, {"leased": "old"}, lease=7)
    importer = begin(workspace, source, copy)

    def force_a_copy(key: str) -> None:
        """Change a key in a revision that is compacted before the mirror can watch it."""
        importer.send_signal(signal.SIGSTOP)
        source.kill()
        source.start()
        source.ctl("del", "dropped")
        for value in "123":
            put_all(source, {key: value})
        source.ctl("compact", str(revision(source)))
        importer.send_signal(signal.SIGCONT)

    put_all(copy, {"added": "new", "changed": "new"})
    copy.ctl("del", "deleted")
    copy.call("/v3/lease/revoke", {"ID": 7})  # As if it had expired during an outage.
    force_a_copy("updated")
    expected = ["added", "new", "changed", "new", "leased", "old", "updated", "3"]
    until(lambda: value_of(copy, "updated") == ["3"], "the source is copied again")
    check_equal(copy.lines("get", "--prefix", ""), expected)

    force_a_copy("changed")
    check_fails(importer, "the key changed has been changed both there and at the destination")
    check_equal(copy.lines("get", "--prefix", ""), expected, "after a conflict")


def versions(server: Server) -> dict[str, int]:
    kvs = server.call("/v3/kv/range", {"key": "AA==", "range_end": "AA=="})["kvs"]
    return {base64.b64decode(kv["key"]).decode(): int(kv["version"]) for kv in kvs}


def test_keys_keep_their_versions(workspace: Workspace) -> None:
    def draw(server: Server, key: str, times: int, lease: int = 0) -> None:
        for _ in range(times):  # Only the version changes.
            put_all(server, {key: ""}, lease)

    source, node = Etcd(workspace, "old").start(), workspace.node()
    copy = Gateway(workspace, node.endpoint, "dtetcd", "--max-request-bytes=1KiB").start()
    source.call("/v3/lease/grant", {"ID": 7, "TTL": 600})
    put_all(source, {f"filler/{number}": "x" * 300 for number in range(9)})  # Several requests.
    for key, times, lease in (("ids", 5, 0), ("leased", 3, 7), ("again", 4, 0), ("moved", 2, 0)):
        draw(source, key, times, lease)
    importer = begin(workspace, source, copy)
    check_equal((content(copy), versions(copy)), (content(source), versions(source)), "the copy")

    draw(copy, "moved", 7)
    draw(source, "moved", 1)
    source.ctl("del", "again")
    draw(source, "again", 2)
    draw(source, "ids", 3)
    until(lambda: versions(copy)["ids"] == 8, "the changes are followed", period_s=0.1)
    check_equal(versions(copy), {**versions(source), "moved": 9}, "no change lowers a version")

    put_all(copy, {"ids": "theirs", "new": "theirs"})
    put_all(source, {"ids": "ours", "new": "ours"})
    put_all(source, {"last": "1"})
    until(lambda: value_of(copy, "last") == ["1"], "the changes have arrived", period_s=0.1)
    put_all(source, {"ids": "last"})  # A key is named only once.
    importer.send_signal(signal.SIGINT)
    errors = importer.communicate(timeout=lib.WAIT_S)[1].decode()
    check_equal(re.findall(r"the key (\S+) was changed", errors), ["ids", "new"], errors)
    check(importer.returncode == 1 and "3 changes of the source were not" in errors, errors)
    check_equal(value_of(copy, "ids") + value_of(copy, "new"), ["theirs", "theirs"])
    higher = {"moved": 9, "ids": 9}
    check_equal(versions(copy), {**versions(source), **higher}, "each value has its own version")

    draw(source, "again", 2)
    put_all(copy, {"moved": "theirs"})
    ran = ctl(workspace, source.address, "--to", copy.url, "--replace", "--once")
    check("2 keys have a higher version" in ran.err and "ended, equal" in ran.text, ran)
    higher = {"moved": 11, "new": 2}
    check_equal(versions(copy), {**versions(source), **higher}, "a second run compares versions")

    saved, restored = f"{workspace.path}/saved", workspace.node("new", start=False, cluster_id=8)
    node.ctl("backup", "save", saved)
    dtd = workspace.program("dtd")
    lib.run([dtd, "--restore", saved, "--data-dir", restored.data_dir, "--cluster-id", "8"])
    later = Gateway(workspace, restored.start().endpoint, "later").start()
    draw(later, "ids", 1)
    check_equal(versions(later), {**versions(source), **higher, "ids": 11}, "after a restore")
    back = ctl(workspace, later.address, "--to", source.url, "--replace", "--once", code=4)
    check("cannot keep the keys' versions" in back.err, back.err)


def test_a_lease_follows_its_holder_to_the_destination(workspace: Workspace) -> None:
    source, copy = Etcd(workspace, "old").start(), serve(workspace)
    importer = begin(workspace, source, copy)
    holders = {}
    for lease, key, ttl in ((1, "moved", 4), (2, "died", 4), (3, "revoked", 600)):
        source.call("/v3/lease/grant", {"ID": lease, "TTL": ttl})
        holders[key] = source.ctl_start("lease", "keep-alive", str(lease))
        put_all(source, {key: "1"}, lease=lease)
    same(source, copy)
    copy.ctl_start("lease", "keep-alive", "1")
    for holder in holders.values():
        holder.kill()
    source.call("/v3/lease/revoke", {"ID": 3})
    until(lambda: not content(source), "the leases expire at the source", period_s=0.2)
    put_all(source, {"later": "1"})
    until(lambda: value_of(copy, "later"), "the mirror has seen that", period_s=0.2)
    until(lambda: not value_of(copy, "died"), "a lease without a holder expires", period_s=0.2)
    importer.send_signal(signal.SIGINT)
    check_equal(importer.wait(lib.WAIT_S), 0, "exit code")
    check_equal(copy.lines("get", "--prefix", ""), ["later", "1", "moved", "1"])
    check_equal(copy.call("/v3/lease/timetolive", {"ID": 3})["TTL"], "-1", "the revoked lease")


def test_a_source_that_was_restored_ends_the_mirror(workspace: Workspace) -> None:
    source, copy = Etcd(workspace, "old").start(), serve(workspace)
    for writes in (1, 9):  # The new revision is below the mirrored one, and then above it.
        for value in "123":
            put_all(source, {"k": value})
        importer, before = begin(workspace, source, copy, "--replace"), content(copy)
        importer.send_signal(signal.SIGSTOP)
        source.kill()
        shutil.rmtree(os.path.join(workspace.path, "old"))  # Back to its very first state.
        source.start()
        for number in range(writes):
            put_all(source, {"other": str(number)})
        importer.send_signal(signal.SIGCONT)
        check_fails(importer, "the source has lost changes")
        check_equal(content(copy), before, "the destination is left alone")


def wait_for_a_check(copy: Server) -> None:
    """Wait until the mirror has made a whole check of the destination, which takes up to two reads."""
    ranges = copy.calls("handled", "Range")
    until(lambda: copy.calls("handled", "Range") > ranges + 3, "it is checked", period_s=0.1)


def test_a_destination_that_has_lost_changes_ends_the_mirror(workspace: Workspace) -> None:
    source, node = Etcd(workspace, "old").start(), workspace.node()
    copy = Gateway(workspace, node.endpoint).start()
    saved, dtd = f"{workspace.path}/saved", workspace.program("dtd")

    def replace_the_node(importer: subprocess.Popen[bytes], is_restored: bool) -> None:
        importer.send_signal(signal.SIGSTOP)
        copy.kill()
        node.kill()
        shutil.rmtree(node.data_dir)
        if is_restored:
            lib.run([dtd, "--restore", saved, "--data-dir", node.data_dir])
        node.start(service=node.endpoint)
        copy.start()
        importer.send_signal(signal.SIGCONT)

    put_all(source, {"gone": "1", "k": "old"})
    importer = begin(workspace, source, copy)
    node.ctl("snapshot", "save", saved)
    replace_the_node(importer, True)  # It loses nothing, so the mirror continues.
    source.ctl("del", "gone")
    same(source, copy)
    wait_for_a_check(copy)  # A write that was not confirmed would simply be repeated.
    replace_the_node(importer, True)
    check_fails(importer, "the key gone is not as it was copied")

    importer = begin(workspace, source, copy, "--replace")
    replace_the_node(importer, False)
    check_fails(importer, "the key k is not as it was copied")
    ctl(workspace, source.address, "--to", copy.url, "--replace", "--once")
    check_equal(content(copy), content(source))
    check_is_ahead(copy, revision(source))


def test_a_later_write_does_not_hide_what_the_destination_has_lost(workspace: Workspace) -> None:
    source, copy = serve(workspace), Etcd(workspace, "old").start()
    put_all(source, {"lost": "1"})
    importer = begin(workspace, source, copy, "--renumber")
    importer.send_signal(signal.SIGSTOP)
    copy.kill()
    shutil.rmtree(os.path.join(workspace.path, "old"))
    copy.start()
    put_all(copy, {"other": "1"})  # The revision is as high as before.
    put_all(source, {"later": "1"})
    importer.send_signal(signal.SIGCONT)
    check_fails(importer, "the key lost is not as it was copied")


def test_writes_and_compactions_at_the_destination_are_not_a_loss(workspace: Workspace) -> None:
    source, copy = Etcd(workspace, "old").start(), serve(workspace)
    put_all(source, {"k": "old", "changed": "old", "same": "old"})
    importer = begin(workspace, source, copy)
    copy.ctl("del", "k")
    put_all(copy, {"other": "1", "changed": "new"})
    wait_for_a_check(copy)
    copy.ctl("compact", str(revision(copy)))
    importer.send_signal(signal.SIGINT)
    said, errors = importer.communicate(timeout=lib.WAIT_S)
    check_equal((errors, importer.returncode, json.loads(said)["differing"]), (b"", 0, 3))

    command = [workspace.program("dtctl"), "import-etcd", source.address, "--to", copy.url]
    importer = subprocess.Popen(
        [*command, "--replace"], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL
    )
    workspace.processes.append(importer)
    check(line_of(importer).startswith("equal at revision"), "the copy is complete")
    copy.ctl("del", "k")
    importer.send_signal(signal.SIGINT)
    last = line_of(importer)
    check("equal" not in last and "1 keys differ at the destination" in last, last)


def test_what_is_over_a_limit_is_named_before_anything_is_copied(workspace: Workspace) -> None:
    program(workspace)
    source, node = Etcd(workspace, "old").start(), workspace.node()
    node.ctl("group", "set", "1", "value-bytes-max=4KiB")  # Or else the gateway would raise it.
    copy = Gateway(workspace, node.endpoint).start()
    until(lambda: "history-bytes-max=" in copy.log(), "the gateway has made its own change")
    node.ctl("group", "set", "1", "key-bytes-max=256B")
    node.ctl("mkdir", "-p", "etcd")
    node.ctl("quota", "set", "etcd", "--keys", "5000")
    fitting = {"a-fits": "x" * 4096, "b" + "." * 125: ""}  # The root's name takes 5 bytes.
    put_all(source, {**fitting, "large\n": "x" * 4097, "long" + "." * 124: ""})
    for lease in (0xABC, -5):
        source.call("/v3/lease/grant", {"ID": lease, "TTL": 600})
    put_all(source, {f"leased/{number}": "" for number in range(10001)}, lease=0xABC)
    ran = ctl(workspace, source.address, "--to", copy.url, "--once", code=8)
    for finding in (
        "the value of large\\x0a has 4097 bytes, but the limit is 4096",
        "takes 252 bytes, but the limit is 251",
        "lease 0000000000000abc has 10001 keys",
        "lease -5 has a negative id",
        "has 10005 keys, but the destination's quota is 5000",
        "in 5 cases",
    ):
        check(finding in ran.err, f"{finding}: {ran.err}")
    check_equal(content(copy), [], "nothing was copied")
    check(revision(copy) < MARGIN_MIN, "and the revision was not raised")

    for lease in (0xABC, -5):
        source.call("/v3/lease/revoke", {"ID": lease})
    source.ctl("del", "--prefix", "l")
    importer = begin(workspace, source, copy)
    check_equal(content(copy), content(source), "what is exactly at the limits fits")
    put_all(source, {"later": "x" * 5000})
    check(importer.wait(lib.WAIT_S) != 0, "a later change over a limit ends the mirror")
    assert importer.stderr
    check("the key later, with a value of 5000" in importer.stderr.read().decode(), "it is named")


def test_each_side_has_its_own_certificates(workspace: Workspace) -> None:
    program(workspace)
    files, servers, urls = {}, {}, {}
    for side in ("from", "to"):
        cert, key = files[side] = [os.path.join(workspace.path, side + end) for end in ("c", "k")]
        options = (
            "-x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes "
            f"-subj /CN={side} -addext subjectAltName=IP:127.0.0.1"
        )
        lib.run([need("openssl"), "req", *options.split(), "-keyout", key, "-out", cert])
        gateway = servers[side] = Gateway(workspace, workspace.node(side).endpoint, f"{side}-gw")
        urls[side] = f"https://127.0.0.1:{lib.free_ports(1)[0]}"
        gateway.flags = ("--listen", f"{gateway.url},{urls[side]}", "--cert", cert)
        gateway.flags += ("--cert-key", key, "--client-ca", cert)
        gateway.start()
    put_all(servers["from"], {"k": "1"})

    def flags(prefix: str, side: str) -> list[str]:
        cert, key = files[side]
        return [f"--{prefix}ca", cert, f"--{prefix}cert", cert, f"--{prefix}cert-key", key]

    command = (urls["from"], "--to", urls["to"], "--once", "--replace")
    ctl(workspace, *command, *flags("", "from"), code=6)
    ctl(workspace, *command, "--to-cert-key", files["to"][1], code=2)
    (cert, key), other_key = files["to"], files["from"][1]
    for wrong, cause in (
        (["--ca", "nofile"], "the CA file nofile: No such file"),
        (["--from-ca", workspace.path], "it is a directory"),
        (["--to-ca", key], f"{key}: it has no valid certificate"),
        (["--cert", key], f"{key}: it has no certificate"),
        (["--cert", cert], f"{cert}: it has no private key"),
        (["--cert", cert, "--cert-key", other_key], f"{other_key} does not match the certificate"),
    ):
        ran = ctl(workspace, *command, *wrong, code=6)
        check(cause in ran.err, ran.err)

    ctl(workspace, *command, *flags("from-", "from"), *flags("to-", "to"))
    ctl(workspace, *command, *flags("", "from"), *flags("to-", "to"))
    check_equal(content(servers["to"]), content(servers["from"]))
    for plain, unused in (
        ((*command[1:], *flags("", "to"), "--from-ca=x"), "--from-ca"),
        (("--to", servers["to"].address, *flags("to-", "to")), "--to-ca"),
        (("--to", servers["to"].address, *flags("", "to")), "--ca"),
    ):
        ran = ctl(workspace, servers["from"].address, *plain, code=2)
        check(f"{unused} does not apply" in ran.err, ran.err)

    # In a private view of the files, the system trusts both servers.
    system = workspace.directory("system")
    for cert, _ in files.values():
        name = lib.run(["openssl", "x509", "-hash", "-noout", "-in", cert]).lines[0]
        for link in (f"{name}.0", "ca-certificates.crt"):
            shutil.copy(cert, os.path.join(system, link))
    inside = [need("unshare"), "-m", "sh", "-c", 'mount --bind "$0" /etc/ssl/certs && exec "$@"']
    if lib.run([*inside, system, "true"], code=None).code == 0:  # That needs root.
        inside += [system, workspace.program("dtctl"), "import-etcd", *command]
        inside += [*flags("from-", "from")[2:], *flags("to-", "to")[2:]]
        lib.run(inside)
        for flag, other in (("--to-ca", "from"), ("--from-ca", "to"), ("--ca", "to")):
            ran = lib.run([*inside, flag, files[other][0]], code=6)
            check("certificate" in ran.err, f"{flag} replaces the system's authorities: {ran.err}")


def test_keys_that_need_a_login_are_not_copied_to_an_open_gateway(workspace: Workspace) -> None:
    source, copy = Etcd(workspace, "old").start(), serve(workspace)
    put_all(source, {"k": "1"})
    path = os.path.join(workspace.path, "snapshot.db")
    for server in (source, copy):
        server.ctl("user", "add", "root:pw")
        server.ctl("user", "grant-role", "root", "root")
    source.ctl("auth", "enable")
    source.ctl("--user", "root:pw", "snapshot", "save", path)
    sources = (f"root:pw@{source.address}", path)
    for each in sources:
        check("auth enable" in ctl(workspace, each, "--to", copy.url, code=4).err, "it is refused")
    check_equal(content(copy), [])
    ctl(workspace, path, "--to", copy.url, "--without-auth")
    copy.ctl("auth", "enable")
    for each in sources:
        ctl(workspace, each, "--to", f"root:pw@{copy.address}", "--once", "--replace")


def test_a_snapshot_of_etcd_is_imported(workspace: Workspace) -> None:
    source, copy = Etcd(workspace, "old").start(), serve(workspace)
    put_all(source, {f"k/{number}": str(number) * 50 for number in range(1500)})  # Many pages.
    source.ctl("del", "--prefix", "k/1")
    source.ctl("compact", "--physical", str(revision(source)))
    put_all(source, {"k/10": "again", "k/2": "changed", "big": "x" * 300_000, "\0.": ""})
    source.ctl("del", "k/3")
    for lease in (7, 8):
        source.call("/v3/lease/grant", {"ID": lease, "TTL": 600})
    put_all(source, {"leased": "1"}, lease=7)
    source.ctl("role", "add", "reader")
    source.ctl("user", "add", "alice:secret")
    path = os.path.join(workspace.path, "snapshot.db")
    source.ctl("snapshot", "save", path)

    ran = ctl(workspace, path, "--to", copy.url, "-o", "json")
    check_equal(ran.records()[-1]["revision"], revision(source), "the snapshot's revision")
    check_equal(content(copy), content(source))
    check_is_ahead(copy, revision(source))
    check_equal(copy.call("/v3/lease/timetolive", {"ID": 8})["grantedTTL"], "600")
    ctl(workspace, source.address, "--to", copy.url, "--once", "--replace")

    expected = content(source)
    assert source.process
    source.process.terminate()
    source.process.wait()
    copy.ctl("del", "--prefix", "k/")
    database = os.path.join(workspace.path, "old/member/snap/db")
    ctl(workspace, database, "--to", copy.url, "--replace")
    check_equal(content(copy), expected, "the keys from the data directory")

    with open(path, "rb") as file:
        whole = file.read()
    for damaged, code, text in (
        (whole[:-5000] + bytes([whole[-5000] ^ 1]) + whole[-4999:], 9, "checksum is wrong"),
        (whole[:16384], 9, "end is missing"),
        (whole[:-1], 9, "end is missing"),
        (b"x" * 8192, 2, "is not a snapshot of etcd"),
    ):
        ran = ctl(workspace, workspace.file("bad", damaged), "--to", copy.url, code=code)
        check(text in ran.err, ran.err)
    check("No such file" in ctl(workspace, "./no.db", "--to", copy.url, code=1).err, "a typo")

    restored = os.path.join(workspace.path, "restored")
    for command in (
        ["dtctl", "snapshot", "status", path],
        ["dtd", "--restore", path, "--data-dir", restored, "--cluster-id", "8"],
    ):
        ran = lib.run([workspace.program(command[0]), *command[1:]], code=9)
        check("dtctl import-etcd FILE" in ran.err and "corrupt" not in ran.err, ran.err)


def database_of(changes: dict[int, bytes]) -> bytes:
    """The smallest database of etcd that has these records under these revisions."""

    def leaf(page: int, pairs: dict[bytes, bytes]) -> bytes:
        elements, data = b"", b""
        for number, (key, value) in enumerate(pairs.items()):
            distance = 16 * (len(pairs) - number) + len(data)
            elements += struct.pack("<4I", 0, distance, len(key), len(value))
            data += key + value
        return struct.pack("<QHHI", page, 2, len(pairs), 0) + elements + data

    meta = struct.pack("<4I5Q", 0xED0CDAED, 2, 512, 0, 2, 0, 0, 4, 1)
    checksum = 0xCBF29CE484222325
    for byte in meta:
        checksum = (checksum ^ byte) * 0x100000001B3 % 2**64
    first = bytes(16) + meta + struct.pack("<Q", checksum)
    buckets = leaf(2, {b"key": struct.pack("<2Q", 3, 0)})
    keys = leaf(3, {struct.pack(">QcQ", at, b"_", 0): record for at, record in changes.items()})
    return b"".join(page.ljust(512, b"\0") for page in (first, first, buckets, keys))


def test_a_snapshot_whose_revision_was_bumped_is_imported(workspace: Workspace) -> None:
    """etcdutl's --bump-revision leaves an empty record. etcd 3.4 has no such tool."""
    copy, bumped = serve(workspace), 7_000_000_000
    path = workspace.file("bumped.db", database_of({2: b"\x0a\x01k\x2a\x01v", bumped: b""}))
    ctl(workspace, path, "--to", copy.url)
    check_equal(copy.lines("get", "--prefix", ""), ["k", "v"])
    check_is_ahead(copy, bumped)


if __name__ == "__main__":
    lib.main(globals())
