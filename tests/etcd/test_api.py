"""The reported version, the calls of etcd 3.5 and later, --root, and what comparisons compare."""

from __future__ import annotations

import json
import urllib.request
from typing import Any

from etcd_lib import Gateway, Server
from etcd_wire import Message, Wire
import lib
from lib import Workspace, check, check_equal, until
from served import KIB, Served, error_of

MAINTENANCE = "/etcdserverpb.Maintenance/"
RANGE = "/etcdserverpb.KV/Range"


def version_page(server: Server) -> Any:
    with urllib.request.urlopen(f"{server.url}/version", timeout=10) as answer:
        return json.load(answer)


def test_the_reported_version_is_3_6_or_the_setting(workspace: Workspace) -> None:
    served = Served(workspace)
    other = Gateway(workspace, served.node.endpoint, "other", "--etcd-version", "3.7.12").start()
    for gateway, full, short in ((served.gateway, "3.6.5", "3.6.0"), (other, "3.7.12", "3.7.0")):
        check_equal(
            version_page(gateway), {"etcdserver": full, "etcdcluster": short, "storage": short}
        )
        status = gateway.call("/v3/maintenance/status", {})
        check_equal(
            (status["version"], status["storageVersion"], status["downgradeInfo"]),
            (full, short, {}),
        )
    for bad in ("", "3.6", "v3.6.0", "3.6.0-rc.1", "3.06.0", "3.6.0.1", "3.3.9", "4.4.0", "3.6."):
        ran = lib.run([*other.arguments(), "--etcd-version", bad], code=2)
        check("etcd-version must be" in ran.err, f"{bad!r} is refused by name: {ran.err}")


def test_no_downgrade_is_started(workspace: Workspace) -> None:
    served = Served(workspace)

    def downgrade(action: str, version: str = "") -> Message:
        request = served.rpc.DowngradeRequest(action=action, version=version)
        return served.wire.call(MAINTENANCE + "Downgrade", request)

    for action in ("VALIDATE", "ENABLE"):
        for version, code, words in (
            ("three", "INVALID_ARGUMENT", "wrong downgrade target version format"),
            ("3.4", "INVALID_ARGUMENT", "invalid downgrade target version"),
            ("3.5", "FAILED_PRECONDITION", "--etcd-version"),
            ("3.5.0", "FAILED_PRECONDITION", "--etcd-version"),
        ):
            found = error_of(lambda: downgrade(action, version))
            check(found[0] == code and words in found[1], f"{action} {version}: {found}")
    check_equal(downgrade("CANCEL").version, "3.6.0")


def test_a_hash_names_its_revision(workspace: Workspace) -> None:
    served = Served(workspace)
    first, second = served.put(b"k", b"1"), served.put(b"k", b"2")
    past = served.gateway.call("/v3/maintenance/hashkv", {"revision": first})
    check_equal(int(past["hash_revision"]), first)
    present = served.gateway.call("/v3/maintenance/hashkv", {})
    check(int(present["hash_revision"]) >= second, f"the present revision: {present}")
    check_equal(present["hash_revision"], present["header"]["revision"])


def test_a_range_stream_merges_to_the_range(workspace: Workspace) -> None:
    served = Served(workspace)
    served.fill(40, 100 * KIB)
    past = served.put(b"other")
    served.put(b"k020", b"changed")
    everything = {"key": b"k", "range_end": b"l"}
    check(len(list(served.parts(**everything))) >= 4, "4 MiB come in several parts")
    requests: list[dict[str, Any]] = [
        everything,
        *({**everything, "limit": limit} for limit in (1, 10, 11, 12, 22, 39, 40, 41)),
        {**everything, "revision": past},
        {**everything, "keys_only": True},
        {**everything, "count_only": True},
        {**everything, "serializable": True, "sort_order": "ASCEND"},
        {"key": b"k030", "range_end": b"\0"},
        {"key": b"l", "range_end": b"k"},
        {"key": b"k020"},
        {"key": b"missing"},
    ]
    for fields in requests:
        parts = list(served.parts(**fields))
        merged = served.rpc.RangeResponse()
        for part in parts:
            merged.MergeFrom(part)
        for part in parts[:-1]:
            check(not (part.HasField("header") or part.count or part.more), "only keys come early")
        whole = served.wire.call(RANGE, served.rpc.RangeRequest(**fields))
        check(merged.header.revision > past, f"the header of {fields}")
        merged.ClearField("header")
        whole.ClearField("header")
        check(merged == whole, f"{fields}: {len(merged.kvs)} keys, {merged.count}, {merged.more}")


def test_a_compaction_leaves_the_past_of_other_keys(workspace: Workspace) -> None:
    served = Served(workspace)
    node = served.node
    good = str(node.ctl("put", "-p", "shop.k", "good", "-o", "json").record()["index"])
    for restarts in False, True:
        node.ctl("put", "shop.k", "bad")
        served.gateway.call("/v3/kv/compaction", {"revision": served.put(b"k")})
        if restarts:
            node.ctl("snapshot", "take")
            node.restart()
        node.ctl("revert", "shop", good)
        check_equal(node.ctl("get", "shop.k").text, "good")
    node.ctl("forget", str(node.ctl("put", "k", "v", "-o", "json").record()["index"]))
    node.ctl("get", "shop.k", "--at", good, code=1)


def test_ranges_that_cannot_be_served_are_refused(workspace: Workspace) -> None:
    served = Served(workspace)
    rpc = served.rpc
    first, second = served.put(b"k"), served.put(b"k")
    served.gateway.call("/v3/kv/compaction", {"revision": second})
    invalid = ("INVALID_ARGUMENT", "etcdserver: invalid sort option")
    sorts = ("UNIMPLEMENTED", "RangeStream does not support custom sort orders")
    filters = ("UNIMPLEMENTED", "RangeStream does not support revision filters")
    revision = "etcdserver: mvcc: required revision"
    cases: list[tuple[dict[str, Any], tuple[str, str]]] = [
        ({"key": b""}, ("INVALID_ARGUMENT", "etcdserver: key is not provided")),
        ({"sort_order": 3}, invalid),
        ({"sort_target": 5}, invalid),
        ({"sort_order": "DESCEND"}, sorts),
        ({"sort_target": "MOD"}, sorts),
        ({"min_mod_revision": 1}, filters),
        ({"max_create_revision": 1}, filters),
        ({"revision": first}, ("OUT_OF_RANGE", f"{revision} has been compacted")),
        ({"revision": second + 1000}, ("OUT_OF_RANGE", f"{revision} is a future revision")),
    ]
    for fields, wanted in cases:
        request = rpc.RangeRequest(**{"key": b"k", "range_end": b"l", **fields})
        check_equal(error_of(lambda: list(served.stream(request))), wanted, str(fields))
        if wanted == invalid:
            txn = rpc.TxnRequest(success=[rpc.RequestOp(request_range=request)])
            check_equal(error_of(lambda: served.wire.call(RANGE, request)), invalid)
            check_equal(error_of(lambda: served.wire.call("/etcdserverpb.KV/Txn", txn)), invalid)


def test_a_range_stream_waits_for_its_client_and_keeps_its_revision(workspace: Workspace) -> None:
    """The range is far larger than the buffers between the gateway and a client that stops reading.

    A gateway that fetched ahead would have the last keys before they are compacted."""
    served = Served(workspace)
    count = 128
    served.fill(count, 512 * KIB)
    request = served.rpc.RangeRequest(key=b"k", range_end=b"l")
    patient, compacted, canceled = (served.stream(request) for _ in range(3))
    rows = list(next(patient).range_response.kvs)
    next(compacted)
    next(canceled)
    changed = served.put(b"k%03d" % (count - 1), b"changed")
    served.put(b"k999")
    canceled.cancel()
    for answer in patient:
        last = answer.range_response
        rows += last.kvs
    check_equal([(row.key, len(row.value)) for row in rows[-1:]], [(b"k127", 512 * KIB)])
    check_equal((len(rows), last.count), (count, count))
    check(rows[-1].mod_revision <= last.header.revision < changed, "the header has that revision")
    served.gateway.call("/v3/kv/compaction", {"revision": served.put(b"other")})
    check_equal(error_of(lambda: list(compacted))[0], "OUT_OF_RANGE")
    until(lambda: served.gateway.calls("handled", "RangeStream") == 3, "all streams have ended")


def test_each_root_is_a_namespace_of_its_own(workspace: Workspace) -> None:
    served = Served(workspace, "--root", "apps.billing")
    rpc = served.rpc
    default = Wire(
        Gateway(workspace, served.node.endpoint, "default").start(), served.wire.messages
    )
    watch = served.wire.stream("/etcdserverpb.Watch/Watch")
    watch.send(rpc.WatchRequest(create_request=rpc.WatchCreateRequest(key=b"a", range_end=b"z")))
    until(lambda: watch.answers, "the watch is created")
    default.call("/etcdserverpb.KV/Put", rpc.PutRequest(key=b"k", value=b"theirs"))
    served.put(b"k", b"ours")
    check_equal(served.node.ctl("get", "apps.billing.k").text.strip(), "ours")
    check_equal(served.node.ctl("get", "etcd.k").text.strip(), "theirs")
    everything = rpc.RangeRequest(key=b"\0", range_end=b"\0")
    check_equal([row.value for row in served.wire.call(RANGE, everything).kvs], [b"ours"])
    until(lambda: len(watch.answers) > 1, "the watch has an event")
    check_equal(watch.answers[1].events[0].kv.value, b"ours")
    delete = rpc.DeleteRangeRequest(key=b"\0", range_end=b"\0")
    check_equal(served.wire.call("/etcdserverpb.KV/DeleteRange", delete).deleted, 1)
    check_equal([row.value for row in default.call(RANGE, everything).kvs], [b"theirs"])
    watch.close()


def test_each_comparison_looks_at_its_own_field(workspace: Workspace) -> None:
    served = Served(workspace)
    rpc = served.rpc
    lease = served.wire.call("/etcdserverpb.Lease/LeaseGrant", rpc.LeaseGrantRequest(TTL=600)).ID
    for _ in range(5):
        served.put(b"other")
    created = served.put(b"k")
    served.put(b"other")
    put = rpc.PutRequest(key=b"k", lease=lease)
    modified = served.wire.call("/etcdserverpb.KV/Put", put).header.revision
    fields = {
        "VERSION": ("version", 2),
        "CREATE": ("create_revision", created),
        "MOD": ("mod_revision", modified),
        "LEASE": ("lease", lease),
    }
    numbers = {number for _, number in fields.values()}
    check_equal(len(numbers), len(fields), "the fields differ")
    for target, (field, actual) in fields.items():
        for number in numbers:
            for result, wanted in (
                ("EQUAL", actual == number),
                ("NOT_EQUAL", actual != number),
                ("GREATER", actual > number),
                ("LESS", actual < number),
            ):
                for end in (b"", b"l"):
                    compare = rpc.Compare(
                        key=b"k", range_end=end, target=target, result=result, **{field: number}
                    )
                    txn = rpc.TxnRequest(compare=[compare])
                    found = served.wire.call("/etcdserverpb.KV/Txn", txn).succeeded
                    check_equal(found, wanted, f"{field} {actual} {result} {number}, end {end!r}")


if __name__ == "__main__":
    lib.main(globals())
