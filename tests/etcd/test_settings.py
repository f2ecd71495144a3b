"""The gateway's flags that come from etcd: automatic compaction, and the limits on requests."""

import base64
import json
import time
import urllib.error

import grpc
from etcd_lib import Gateway, program
from etcd_wire import Messages, Wire
import lib
from lib import check, check_equal, until
from helpers.access import Guarded

MIB = 1 << 20


def encoded(data):
    return base64.b64encode(data).decode()


def put(gateway):
    return int(gateway.call("/v3/kv/put", {"key": "aw=="})["header"]["revision"])


def refusal(gateway, path, request):
    """The text of the error, or None."""
    try:
        gateway.call(path, request)
    except urllib.error.HTTPError as error:
        return json.load(error)["message"]
    return None


def is_compacted(gateway, revision):
    why = refusal(gateway, "/v3/kv/range", {"key": "aw==", "revision": revision})
    check(why is None or "has been compacted" in why, why)
    return why is not None


def test_the_mode_revision_counts_changes_and_not_indexes(workspace):
    node = workspace.node()
    plain = Gateway(workspace, node.endpoint).start()
    revisions = []
    for _ in range(6):
        revisions.append(put(plain))
        node.ctl("batch", "-", stdin=b"put other v\n" * 5)
    flags = ("--auto-compaction-mode", "revision", "--auto-compaction-retention", "3")
    both = [Gateway(workspace, node.endpoint, name, *flags).start() for name in "ab"]
    until(lambda: is_compacted(plain, revisions[1]), "gateways that saw no change compact")
    check(not is_compacted(plain, revisions[2]), "three changes ago can be read, as in etcd")

    revisions.append(put(plain))
    both[0].kill()
    both[0].start()
    until(lambda: is_compacted(plain, revisions[2]), "a restarted gateway compacts")
    check(not is_compacted(plain, revisions[3]), "and keeps as much")
    check("compaction" not in "".join(each.log() for each in both), "without a warning")

    for revision in (put(plain), put(plain)):
        plain.call("/v3/kv/compaction", {"revision": revision})
    plain.process.terminate()
    plain.process.wait()
    check_equal(plain.log().count("--auto-compaction-retention"), 1, "warnings about a client")


def test_the_mode_periodic_keeps_its_time_across_restarts(workspace):
    gateway = Gateway(workspace, workspace.node().endpoint, "a", "--auto-compaction-retention=2s")
    first = put(gateway.start())
    replaced = time.monotonic()
    second = put(gateway)

    def is_compacted_after_a_restart():
        gateway.kill()
        return is_compacted(gateway.start(), first)

    until(is_compacted_after_a_restart, "gateways that run only briefly compact", period_s=0.7)
    check(time.monotonic() - replaced >= 2, "but not before the time")

    replaced = time.monotonic()
    gateway.call("/v3/kv/deleterange", {"key": "aw=="})
    until(lambda: is_compacted(gateway, second), "a deletion ages too", period_s=0.1)
    check(time.monotonic() - replaced >= 2, "but not before the time")


def test_a_compaction_that_is_denied_is_logged(workspace):
    guarded = Guarded(workspace)
    guarded.admin("put", "-p", "etcd.k", "1")
    flags = (
        "--key",
        guarded.add("gateway", "all etcd", "read etcd-auth"),
        "--auto-compaction-retention",
        "1ms",
    )
    gateway = Gateway(workspace, guarded.cluster.endpoints, "dtetcd", *flags).start()
    until(lambda: "tried again: the gateway's key needs" in gateway.log(), "the cause is logged")


def test_the_limits_on_requests_are_settings(workspace):
    def txn(gateway, count):
        keys = [encoded(b"%d" % number) for number in range(count)]
        puts = [{"request_put": {"key": key}} for key in keys]
        compares = [{"key": key, "target": "VERSION", "version": 0} for key in keys]
        request = {"compare": compares, "success": puts, "failure": puts}
        return refusal(gateway, "/v3/kv/txn", request)

    def put_of(gateway, size):
        return refusal(gateway, "/v3/kv/put", {"key": "aw==", "value": encoded(bytes(size))})

    node = workspace.node()
    usual = Gateway(workspace, node.endpoint).start()
    until(lambda: "value-bytes-max=1536KiB" in usual.log(), "the usual limit is set")
    flags = ("--max-txn-ops=3400", f"--max-request-bytes={4 * MIB}")
    large = Gateway(workspace, node.endpoint, "large", *flags).start()
    for setting in ("value-bytes-max=4MiB", "batch-items-max=10200"):
        until(lambda setting=setting: f"for etcd: {setting}" in large.log(), setting)
    small = Gateway(
        workspace, node.endpoint, "small", "--max-txn-ops=2", "--max-request-bytes=2KiB"
    )
    for gateway, count, size in ((small.start(), 2, 2048), (large, 3400, 4 * MIB)):
        check_equal(txn(gateway, count), None)
        check_equal(txn(gateway, count + 1), "etcdserver: too many operations in txn request")
        check_equal(put_of(gateway, size - 8), None)
        check_equal(put_of(gateway, size), "etcdserver: request is too large")
    value = usual.call("/v3/kv/range", {"key": "aw=="})["kvs"][0]["value"]
    check_equal(len(base64.b64decode(value)), 4 * MIB - 8, "the largest value is read back")
    ran = small.ctl("put", "k", stdin="x" * MIB, code=1)
    check(f"vs. {2048 + 512 * 1024})" in ran.err, f"gRPC's own limit follows: {ran.err}")


def test_limits_above_those_of_the_cluster_are_taken_with_a_warning(workspace):
    flags = ("--max-txn-ops=100000", f"--max-request-bytes={10 * MIB}")
    gateway = Gateway(workspace, workspace.node().endpoint, "dtetcd", *flags).start()
    for text in (
        "at most 4 MiB in one value, and just under 8 MiB in one request",
        "max-txn-ops is 100000, but the cluster takes at most 33333",
        "for etcd: value-bytes-max=4MiB",
        "for etcd: batch-items-max=99999",
    ):
        until(lambda text=text: text in gateway.log(), text)
    messages = Messages(workspace)
    wire, rpc = Wire(gateway, messages), messages.etcdserverpb
    watch = wire.stream("/etcdserverpb.Watch/Watch")
    watch.send(rpc.WatchRequest(create_request={"key": b"0", "range_end": b"9", "prev_kv": True}))
    until(lambda: watch.answers, "the watch is created")

    def txn(*sizes):
        puts = [{"key": b"%d" % at, "value": bytes(size)} for at, size in enumerate(sizes)]
        request = rpc.TxnRequest(success=[{"request_put": each} for each in puts])
        try:
            wire.call("/etcdserverpb.KV/Txn", request)
        except grpc.RpcError as error:
            return error.details()
        return None

    served = ((4 * MIB, 4 * MIB - 1024), (4 * MIB,))
    for sizes in served:
        check_equal(txn(*sizes), None, sizes)
    for sizes in ((4 * MIB + 1,), (4 * MIB, 4 * MIB - 64), (3 * MIB,) * 3):
        check_equal(txn(*sizes), "etcdserver: request is too large", sizes)
    check(f"vs. {10 * MIB + 512 * 1024})" in txn(11 * MIB), "gRPC's own limit follows the flag")
    until(lambda: len(watch.answers) == 3, "the watch gets the largest requests")
    seen = [tuple(len(event.kv.value) for event in each.events) for each in watch.answers[1:]]
    check_equal(tuple(seen), served)
    check_equal(len(watch.answers[2].events[0].prev_kv.value), 4 * MIB)
    answer = wire.call("/etcdserverpb.KV/Put", rpc.PutRequest(key=b"0", prev_kv=True))
    check_equal(len(answer.prev_kv.value), 4 * MIB, "the largest value as a previous one")


def test_values_that_cannot_work_stop_the_start(workspace):
    for flags, cause in (
        ("--max-txn-ops=0", "a number above 0"),
        ("--max-txn-ops=12x", "not '12x'"),
        ("--max-request-bytes=1000", "at least 1024 bytes"),
        ("--auto-compaction-mode=hourly", "periodic or revision"),
        ("--auto-compaction-retention=1d", "hours or a duration"),
        ("--auto-compaction-mode=revision --auto-compaction-retention=5m", "a number of changes"),
    ):
        harmless = ("--listen", "http://127.0.0.1:0", "--endpoint", f"ipc://{workspace.path}/none")
        ran = lib.run([program(workspace), *harmless, *flags.split()], code=2)
        check(cause in ran.err, f"{flags}: {ran.err}")


if __name__ == "__main__":
    lib.main(globals())
