"""Requests as the encoders of JavaScript, Lua, Perl and PHP write them, over HTTP and ZeroMQ."""

from __future__ import annotations

import json
from functools import partial
from types import SimpleNamespace

import lib
import msgpack
import zmq
from helpers.http_api import Api
from helpers.zmq_api import PORT, Simple, endpoint
from lib import check, check_equal

FLOAT32 = SimpleNamespace(dumps=partial(msgpack.dumps, use_single_float=True), loads=msgpack.loads)


def start(workspace):
    node = workspace.node(zmq_api=PORT, console=PORT)
    return node, Api(node), [Simple(endpoint(node), codec) for codec in (msgpack, json, FLOAT32)]


def test_a_float_counts_where_it_is_exactly_a_whole_number(workspace):
    _, http, sockets = start(workspace)
    for at, client in enumerate([http, *sockets]):
        add = {"do": "increment", "path": f"n{at}"}
        done = client(200, "POST transaction", {"then": [{**add, "by": -(2.0**32)}]})
        check_equal(done["results"], [{"sum": -(2**32)}])
        for inexact in 0.5, 2.0**53, -(2.0**53), 1e30:
            client(400, "POST transaction", {"then": [{**add, "by": inexact}]})
        client(201, f"PUT topics/t{at}", {"max_messages": 5.0})
        client(201, f"PUT queues/t{at}/q", {"lease_ms": 6e5})
        client(201, f"POST messages/t{at}", {"value": "x"})
        client(204, f"PUT positions/t{at}/c", {"offset": 1.0})
        token = float(client(200, f"POST jobs/t{at}/q", {"do": "take", "count": 1.0})["token"])
        ack = {"verb": "ack", "path": f"t{at}", "consumer": "q", "number": 0.0, "token": token}
        client(200, "POST transaction", {"then": [ack]})
        client(200, "POST cluster/leader", {"node": 1.0, "group": None, "dry_run": True})
        client(200, f"PUT documents/d{at}", {"a": 1.0, "b": [], "c": {}, "d": None, "e": 0.1})
        stored = repr(client(200, f"GET documents/d{at}"))
        check_equal(stored, "{'a': 1.0, 'b': [], 'c': {}, 'd': None, 'e': 0.1}")
    for at, client in enumerate(sockets):
        client(201, f"PUT keys/k{at}", "", ttl_ms=2.0**32)
        check_equal(client(200, f"GET keys/k{at}", meta=1.0)["ttl_ms"], 2**32)
        for spell in str, int, float:
            tag = spell(client.headers["ETag"].strip('"'))
            client(304, f"GET keys/k{at}", headers={"If-None-Match": tag})
            for status in 204, 412:
                client(status, f"PUT keys/k{at}", "", headers={"If-Match": tag}, keep_ttl=True)
            client(200, f"GET keys/k{at}")


def test_the_false_of_perl_removes_nothing(workspace):
    _, http, (client, *_) = start(workspace)
    client(201, "PUT keys/a/b", "1")
    for false in "", b"", {"base64": ""}:
        client(400, "DELETE keys/a", recursive=false)
        client(400, "PUT documents/a", {"c": 1}, prune=false)
        client(400, "PUT documents/a", {}, prune=1, allow_empty=false)
        for item in {"do": "delete"}, {"verb": "rm"}:
            client(400, "POST transaction", {"then": [{**item, "path": "a", "recursive": false}]})
    check_equal(client(200, "GET keys/", recursive="")["items"][-1]["path"], "a/b")
    http(204, "DELETE keys/a?recursive")


def test_null_is_absent_and_empty_lists_and_maps_are_alike(workspace):
    _, http, (client, *_) = start(workspace)
    client(201, "PUT topics/t", [])
    client(201, "PUT queues/t/q", [])
    http(204, "PUT topics/t", {"until_consumed": True, "max_messages": 9})
    http(204, "PUT topics/t", {"until_consumed": None, "max_messages": None})
    settings = http(200, "GET topics/t")["settings"]
    check_equal((settings["until_consumed"], settings["max_messages"]), (True, None))
    http(204, "PUT queues/t/q", {"lease_ms": None, "from": None, "max_attempts": None})
    check_equal(http(200, "GET queues/t/q")["queue"]["settings"]["max_attempts"], None)
    http(400, "PUT queues/t/q", {"max_atempts": None})
    http(200, "POST locks/l", {"do": "acquire", "lease_ms": 9000, "value": None, "token": None})
    value = {"text": "x", "base64": None, "hex": None}
    messages = [{"value": None, "headers": {}}, {"value": value, "headers": None}]
    for word in "do", "verb":
        publish = {word: "publish", "path": "t", "messages": messages, "value": None}
        put = {word: "put", "path": "k", "value": value, "keep_ttl": None}
        body = {"if": {}, "then": [publish, put], "else": None}
        check("succeeded" not in client(200, "POST transaction", body), "else counts as absent")
        client(400, "POST transaction", {"then": [{**put, "value": None}]})
        client(400, "POST transaction", {**body, "once": None})
    check_equal([m["value"] for m in client(200, "GET messages/t")["items"]], [None, b"x"] * 2)
    for test in "index", "lock", "value", "exists":  # A condition must not vanish.
        client(400, "POST transaction", {"if": [{"path": "k", test: None}]})


def test_a_path_may_be_a_list_of_names(workspace):
    node, _, (client, *_) = start(workspace)

    def call(status, method, path, body=None):
        client.socket.send(msgpack.dumps({"method": method, "path": path, "body": body}))
        return client.receive(status)

    names = [".-a.b", "c/d?", "%2E", b"\xff\0", 80, 7.0, ""]
    call(201, "PUT", ["keys", *names], "1")
    check_equal(client(200, "GET keys/%252E-a%252Eb/c%2Fd%3F/%25252E/%FF%00/80/7/%25-"), b"1")
    check_equal(len(call(200, "GET", ["keys", *names[:-1], []])["items"]), 1)
    for word in "do", "verb":
        done = call(200, "POST", ["transaction"], {"then": [{word: "get", "path": names}]})
        check_equal(done["results"][0]["item"]["value"], b"1")
        for bad in [], [[]], ["keys", None], ["keys", 1.5], ["keys", [], "a"]:
            call(400, "GET", bad)
            client(400, "POST transaction", {"then": [{word: "get", "path": bad}]})
    call(200, "POST", ["keys", *names], {"do": "move", "to": ["x.y"]})
    add = {"do": "increment", "path": ["x.y"], "by": 1e3}
    node.ctl("txn", "-", stdin=json.dumps({"if": {}, "then": [add], "else": None}).encode())
    check_equal(node.ctl("get", "x%2Ey").lines, ["1001"])


def test_the_announced_port_ignores_a_probe(workspace):
    node, http, _ = start(workspace)
    address = http(200, "GET cluster")["nodes"][0]["zmq_api"]
    check_equal(address, endpoint(node))
    for kind in zmq.REQ, zmq.DEALER:
        client = Simple(address, kind=kind)
        client.socket.disconnect(address)
        client.socket.probe_router = 1
        client.socket.connect(address)
        client(404, "GET keys/a")
    client.socket.send_multipart([b"behind a proxy", b""])
    client(404, "GET keys/a")


if __name__ == "__main__":
    lib.main(globals())
