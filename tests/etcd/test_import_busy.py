"""dtctl import-etcd with a backlog, a distant destination, and programs that have switched early."""

import base64
import concurrent.futures
import contextlib
import re
import signal
import subprocess
import threading

from etcd_lib import Etcd, line_of, serve
import lib
from lib import check, check_equal, until
from helpers.distance import Distance
from import_lib import begin, content, same


def encoded(text):
    return base64.b64encode(text.encode()).decode()


def write(server, pairs, lease=0):
    """One transaction. The value None deletes a key."""
    operations = [
        {"request_delete_range": {"key": encoded(key)}}
        if value is None
        else {"request_put": {"key": encoded(key), "value": encoded(value), "lease": lease}}
        for key, value in pairs.items()
    ]
    server.call("/v3/kv/txn", {"success": operations})


def directions(workspace, *flags):
    """The source, the destination, the way there and the running import; first to the gateway, then back."""
    etcd, gateway = Etcd(workspace, "old", *flags).start(), serve(workspace)
    for source, copy in (etcd, gateway), (gateway, etcd):
        source.ctl("del", "--prefix", "")
        write(source, dict.fromkeys(("written", "deleted", "dropped", "again"), "first"))
        with contextlib.closing(Distance(copy.port, 0.02)) as way:
            yield source, copy, way, begin(workspace, source, way, "--replace", "--renumber")


def end(importer, code=0):
    importer.send_signal(signal.SIGINT)
    importer.send_signal(signal.SIGCONT)
    errors = importer.communicate(timeout=lib.HANG_S)[1].decode()
    check_equal(importer.returncode, code, errors)
    return errors


def field(server, name):
    return [kv[name] for kv in server.json("get", "--prefix", "")["kvs"]]


def test_a_backlog_takes_few_transactions(workspace):
    for source, copy, _, importer in directions(workspace):
        write(source, {"again": "second"})
        same(source, copy)
        importer.send_signal(signal.SIGSTOP)
        for turn in range(100):
            lease = source.call("/v3/lease/grant", {"TTL": 600})["ID"]
            write(source, {f"k{turn}/{i}": "v" for i in range(50)}, lease)
            write(source, {"hot": str(turn), "again": "back" if turn % 2 else None})
        for name in "abc":
            write(source, {name: name * 700_000})
        check("was changed" not in end(importer), "there is no conflict")
        check(content(copy) == content(source), "all is copied")
        transactions = len(set(field(copy, "mod_revision")))
        check(transactions < 40, f"{transactions} transactions")
        if isinstance(source, Etcd):
            check(field(copy, "version") == field(source, "version"), "the versions are kept")


def test_a_backlog_does_not_overwrite_newer_writes(workspace):
    for source, copy, _, importer in directions(workspace):
        importer.send_signal(signal.SIGSTOP)
        write(source, dict.fromkeys(("written", "deleted", "created", "again"), "older"))
        write(source, {"dropped": None})
        newer = {"written": "newer", "deleted": None, "created": "newer", "dropped": "newer"}
        write(copy, newer)
        errors = end(importer, 1)
        check_equal(set(re.findall(r"the key (\S+) was changed.* is kept", errors)), set(newer))
        expected = "again older created newer dropped newer written newer".split()
        check_equal(copy.lines("get", "--prefix", ""), expected)


def test_a_lost_reply_is_no_conflict_and_overwrites_nothing(workspace):
    for source, copy, way, importer in directions(workspace):
        way.shape("client", "server", 1.0)
        write(source, {"written": "older", "again": "second", "deleted": None})
        until(lambda copy=copy: "older" in copy.lines("get", "written"), "the write arrives")
        way.fault("cut")
        importer.send_signal(signal.SIGSTOP)
        write(copy, {"written": "newer"})
        write(source, {"written": "older too", "again": "third"})
        way.shape("client", "server")
        way.heal()
        check_equal(re.findall(r"the key (\S+) was changed", end(importer, 1)), ["written"])
        expected = "again third dropped first written newer".split()
        check_equal(copy.lines("get", "--prefix", ""), expected)


def test_the_first_copy_overwrites_no_write_that_arrives_meanwhile(workspace):
    source, copy = Etcd(workspace, "old").start(), serve(workspace)
    for turn in range(8):
        write(source, {f"k{turn}": "v" * 100_000})
    write(source, {"z": "older"})
    with contextlib.closing(Distance(copy.port, 0.02, 300_000)) as way:
        command = [workspace.program("dtctl"), "import-etcd", source.address, "--to", way.url]
        importer = subprocess.Popen([*command, "--once", "--replace"], stderr=subprocess.PIPE)
        workspace.processes.append(importer)
        until(lambda: copy.lines("get", "k0"), "the destination's keys have been read")
        importer.send_signal(signal.SIGSTOP)
        write(copy, {"z": "newer"})
        importer.send_signal(signal.SIGCONT)
        errors = importer.communicate(timeout=lib.HANG_S)[1].decode()
    check(importer.returncode == 1 and "the key z was changed" in errors, errors)
    check_equal(copy.lines("get", "z"), ["z", "newer"])


def test_low_limits_of_etcd_are_found(workspace):
    flags = "--max-txn-ops=16", "--max-request-bytes=20000"
    for source, copy, _, importer in directions(workspace, *flags):
        importer.send_signal(signal.SIGSTOP)
        for turn in range(120):
            write(source, {f"k{turn}": "v" * (8000 if turn < 10 else 1)})
        end(importer)
        check(content(copy) == content(source), "all is copied")


def test_the_lag_is_shown_and_the_end_waits_for_it(workspace):
    source, copy = Etcd(workspace, "old").start(), serve(workspace)
    with contextlib.closing(Distance(copy.port, 0.02, 200_000)) as way:
        importer = begin(workspace, source, way)
        importer.send_signal(signal.SIGSTOP)
        for turn in range(40):
            write(source, {f"k{turn}": "v" * 50_000})
        importer.send_signal(signal.SIGCONT)
        errors = end(importer)
        check(re.search(r"behind by \d+ revisions, a lag of", errors), errors)
        check(content(copy) == content(source), "all is copied")
        check(way.carried("client", "server")[0] < 3_000_000, "nothing is sent twice")


@contextlib.contextmanager
def busy(server):
    def keep_writing():
        while not stop.wait(0.005):
            write(server, {"hot": "v"})

    stop = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        writer = pool.submit(keep_writing)
        try:
            yield
        finally:
            stop.set()
        writer.result()


def test_a_busy_source_is_equal_at_a_revision_but_the_end_fails(workspace):
    source, copy = Etcd(workspace, "old").start(), serve(workspace)
    with contextlib.closing(Distance(copy.port, 0.2)) as way, busy(source):
        command = [workspace.program("dtctl"), "import-etcd", source.address, "--to", way.url]
        importer = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        workspace.processes.append(importer)
        said = line_of(importer)
        check(said.startswith("equal at revision"), said)
        write(source, {"last": "v"})
        importer.send_signal(signal.SIGINT)
        output, errors = importer.communicate(timeout=lib.HANG_S)
    check_equal(copy.lines("get", "last"), ["last", "v"])
    check_equal((importer.returncode, output), (1, b""), errors)
    check(b"still being written to" in errors, errors)


if __name__ == "__main__":
    lib.main(globals())
