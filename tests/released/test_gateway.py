"""Today's gateway in front of a released node."""

import base64
from typing import Any

import release
import etcd_lib
from lib import Workspace, check_equal


def _serve(workspace: Workspace) -> etcd_lib.Server:
    etcd_lib.program(workspace)
    return etcd_lib.Gateway(workspace, release.node(workspace).endpoint).start()


def _base64(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


def test_leases_work_with_a_released_node(workspace: Workspace) -> None:
    server = _serve(workspace)
    drawn = server.call("/v3/lease/grant", {"TTL": 600})["ID"]
    check_equal(server.call("/v3/lease/grant", {"ID": 7, "TTL": 600})["ID"], "7")
    for key, lease in (("drawn", drawn), ("chosen", "7")):
        server.call("/v3/kv/put", {"key": _base64(key), "lease": lease})
        check_equal(server.call("/v3/lease/keepalive", {"ID": lease})["result"]["TTL"], "600")
        described = server.call("/v3/lease/timetolive", {"ID": lease, "keys": True})
        check_equal((described["grantedTTL"], described["keys"]), ("600", [_base64(key)]))
    listed = server.call("/v3/lease/leases", {})["leases"]
    check_equal({lease["ID"] for lease in listed}, {drawn, "7"})
    server.call("/v3/lease/revoke", {"ID": 7})
    check_equal(server.ctl("get", "", "--prefix", "--keys-only").text.split(), ["drawn"])


def test_a_range_without_values_is_right_with_a_released_node(workspace: Workspace) -> None:
    server = _serve(workspace)
    for key in ("a", "b", "b", "c.d"):
        written = server.call("/v3/kv/put", {"key": _base64(key), "value": _base64("value")})
    past = written["header"]["revision"]
    server.call("/v3/kv/deleterange", {"key": _base64("a")})

    def ask(request: dict[str, Any], place: str) -> Any:
        if place == "alone":
            return server.call("/v3/kv/range", request)
        operations = [{"request_range": request}]
        if place == "before a put":
            operations.append({"request_put": {"key": _base64("z")}})
        return server.call("/v3/kv/txn", {"success": operations})["responses"][0]["response_range"]

    one, all_keys = {"key": _base64("b")}, {"key": _base64("a"), "range_end": _base64("y")}
    for request, keys in (
        (one, ["b"]),
        (all_keys, ["b", "c.d"]),
        ({**all_keys, "limit": 1}, ["b"]),
        ({**all_keys, "revision": past}, ["a", "b", "c.d"]),
    ):
        for place in ("alone", "in a transaction", "before a put"):
            what = f"{request} {place}"
            whole = ask(request, place)
            check_equal([row["key"] for row in whole["kvs"]], list(map(_base64, keys)), what)
            for row in whole["kvs"]:
                del row["value"]
            bare = ask({**request, "keys_only": True}, place)
            check_equal({**bare, "header": None}, {**whole, "header": None}, what)
            counted = ask({**request, "count_only": True}, place)
            check_equal((counted["count"], counted.get("kvs")), (whole["count"], None), what)


if __name__ == "__main__":
    release.main(globals())
