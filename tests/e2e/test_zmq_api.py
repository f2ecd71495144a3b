"""The simple ZeroMQ interface, long polls and `once`, on one node."""

from __future__ import annotations

import base64
import json
import socket
import sys
from pathlib import Path

import lib
import msgpack
import zmq
from helpers.http_api import Api
from helpers.zmq_api import PORT, Simple, endpoint
from lib import check, check_equal, until

BINARY = bytes(range(256))
ACQUIRE = {"do": "acquire", "lease_ms": 3600000, "wait_ms": 60000}


def test_the_example_of_the_readme_works(workspace):
    node = workspace.node(zmq_api=PORT)
    page = Path(lib.ROOT, "README.md").read_text(encoding="utf-8")
    code = page.split("```python")[1].split("```")[0]
    ran = lib.run([sys.executable, "-c", code.replace("tcp://127.0.0.1:9335", endpoint(node))])
    check_equal((ran.lines, node.ctl("get", "app.db.url").lines), (["201"], ["postgres://db/app"]))


def test_values_and_documents_come_back_as_they_were_sent(workspace):
    node = workspace.node(zmq_api=PORT)
    packed, text = Simple(endpoint(node)), Simple(endpoint(node), json)
    for at, value in enumerate([b"", 'é"\\\0\n'.encode(), BINARY, BINARY * 4096]):
        packed(201, f"PUT keys/a/{at}", value)
        text(201, f"put /v1/keys/b/{at}", text(200, f"GET keys/a/{at}"))
        check_equal(packed(200, f"GET keys/b/{at}"), value)
        packed(200, "POST transaction", {"then": [{"do": "put", "path": "c", "value": value}]})
        check_equal(packed(200, "GET keys/c", meta=True)["value"], value)
    check_equal(text(200, "GET keys/a/2"), {"base64": base64.b64encode(BINARY).decode()})
    condition = {"If-Match": text.headers["ETag"]}
    text(204, "PUT keys/a/2", "x", headers=condition)
    text(412, "PUT keys/a/2", "y", headers=condition)

    document = {"a": {"text": "x"}, "b": {"base64": "!"}, "n": [0.1, 2.0, -3, 2**64 - 1, None]}
    packed(200, "PUT documents/d", document)
    for client in packed, text:
        check_equal(repr(client(200, "GET documents/d")), repr(document))
    text(200, "PUT documents/e", f"text: {10**30}\n", format="yaml")
    check_equal(packed(200, "GET documents/e"), {"text": str(10**30)})
    check_equal(packed(200, "GET keys/e/", types=True)["types"]["keys"], {"text": "number"})
    packed(400, "PUT documents/d", {"a": BINARY})

    for name in "a b", "a c+é", "a%252541":
        text(201, f"PUT keys/n/{name}", "1")
    page = text(200, "GET keys/n/", limit=1)
    check_equal(text(200, "GET keys/n/", after=page["next"])["items"][0]["name"], "a c+é")
    check_equal([i["name"] for i in text(200, "GET keys/n/", match="41")["items"]], ["a%2541"])


def test_a_bad_request_is_told_what_was_expected(workspace):
    node = workspace.node(zmq_api=PORT)
    get = {"method": "GET", "path": "keys/a"}
    put = {**get, "method": "PUT", "body": ""}
    for codec in msgpack, json:
        client = Simple(endpoint(node), codec)
        for request, words in [
            (["GET", "keys/a"], "one frame"),
            ({"path": "keys/a"}, "needs the field method"),
            ({**put, "value": "1"}, "unknown field 'value'"),
            ({**get, "method": "SET"}, "GET, PUT, POST or DELETE"),
            ({**get, "path": "app.db"}, "begin with a route"),
            ({**put, "path": "keys/a?ttl_ms=5"}, "field options"),
            ({**put, "options": {"ttl": 5}}, "unknown parameter 'ttl'"),
            ({**put, "options": ["secret"]}, "must be a map"),
            ({**put, "headers": {"If_Match": "*"}}, "unknown header"),
            ({**put, "headers": {"If-Match": None}}, "must be a string"),
            ({**put, "body": {"a": 1}}, "documents/"),
            ({**put, "body": None}, "needs its value"),
            ({**get, "path": "watch/a", "options": {"after": 1.20}}, "whole number"),
            ({**get, "body": {"limit": 1}}, "takes no body"),
            ({**get, "token": "t" * 70000}, "at most 65536 bytes"),
        ]:
            frame = codec.dumps(request)
            client.socket.send(frame.encode() if codec is json else frame)
            detail = client.receive(400)["detail"]
            check(words in detail, detail)
        client(413, "PUT keys/a", "x" * (4 * 2**20 + 1))
        client(404, "GET keys/a")
        check("zmq-api" in Simple(node.endpoint, codec)(400, "GET keys/a")["detail"], "wrong port")
    client.socket.req_correlate = 1
    for frames in [b""], [b"GET a"], [b'{"method": "GET", "body": ['], [b"PUT", b"a", b"1"]:
        client.socket.send_multipart(frames)
        check("one frame" in client.receive(400)["detail"], frames)
    ran = lib.run([workspace.program("dtctl"), "-e", endpoint(node), "get", "a"], code=None)
    check(ran.code != 0 and "simple ZeroMQ interface" in ran.err, ran.err)


def test_a_dealer_gets_a_reply_to_each_request(workspace):
    client = Simple(endpoint(workspace.node(zmq_api=PORT)), kind=zmq.DEALER)
    client(201, "PUT keys/long", BINARY * 4096)
    lines = [f"PUT keys/k/{i}" for i in range(300)] + ["GET keys/long"] * 30
    for at, line in enumerate(lines):
        client.socket.send_multipart([b"%d" % at, client.encode(line, "" if at < 300 else None)])
    replies = dict(client.socket.recv_multipart() for _ in lines)
    statuses = [msgpack.loads(replies[b"%d" % at])["status"] for at in range(len(lines))]
    check_equal(set(statuses[:300]), {201})
    check_equal(set(statuses[300:]) - {503}, {200})


def test_a_wait_ends_with_its_socket_and_with_the_node(workspace):
    node = workspace.node(zmq_api=PORT)
    holder, leaver, stayer = (Simple(endpoint(node)) for _ in range(3))

    def await_contenders(count):
        until(lambda: len(holder(200, "GET locks/")["items"][0]["contenders"]) == count, "a line")

    holder(200, "POST locks/l", ACQUIRE, headers={"User-Agent": "deploy"})
    check("deploy on 127.0.0.1" in str(holder(200, "GET sessions")), "the holder is named")
    leaver.send("POST locks/l", ACQUIRE)
    stayer.send("POST locks/l", ACQUIRE)
    await_contenders(3)
    leaver.socket.close()
    await_contenders(2)
    node.stop()
    check_equal(stayer.receive(503)["error"], "STOPPING")


def receive_until(connection, word):
    received = b""
    while word not in received:
        more = connection.recv(4096)
        check(more, f"the connection stays open until {word}")
        received += more


def test_an_abandoned_write_does_not_run(workspace):
    node = workspace.node(zmq_api=PORT)
    address = endpoint(node)
    host, port = address[len("tcp://") :].split(":")
    client = Simple(address)
    greeting = b"\xff" + bytes(8) + b"\x7f\x03\x00" + b"NULL".ljust(52, b"\0")
    ready = b"\x05READY\x0bSocket-Type\0\0\0\x06DEALER"
    for number in range(20):  # It is a race with libzmq's thread.
        get, put = client.encode("GET keys/k"), client.encode("PUT keys/k", str(number))
        with socket.create_connection((host, int(port)), lib.WAIT_S) as connection:
            connection.sendall(greeting + bytes([4, len(ready)]) + ready)
            receive_until(connection, b"READY")
            connection.sendall(bytes([0, len(get)]) + get)
            receive_until(connection, b"status")
            node.pause()
            connection.sendall(bytes([0, len(put)]) + put)
            connection.shutdown(socket.SHUT_WR)
            node.resume()
            while connection.recv(4096):
                pass
        client(201, f"PUT keys/later{number}", "")
        client(404, "GET keys/k")


def test_a_long_poll_gives_each_change_once_or_says_that_it_cannot(workspace):
    node = workspace.node(zmq_api=PORT, console=PORT)
    client, http = Simple(endpoint(node)), Api(node)
    http(201, "PUT keys/app/a", 1)
    first = client(200, "GET watch/app", initial=True, wait_ms=60000)
    check_equal([item["path"] for item in first["items"]], ["app/", "app/a"])
    check_equal(client(200, "GET watch/app", wait_ms=60000)["items"], [])
    http(201, "PUT keys/other", 1)
    empty = http(200, f"GET watch/app?wait_ms=0&after={first['next']}")
    check(empty["items"] == [] and empty["next"] != first["next"], empty)
    client.send("GET watch/app", after=empty["next"], wait_ms=60000, previous=True)
    http(204, "DELETE keys/app/a")
    page = client.receive(200)
    check_equal([(i["removed"], i["previous"]["value"]) for i in page["items"]], [(True, b"1")])

    for i in range(8):
        puts = [{"do": "put", "path": f"app/{i}{k}", "value": "v" * 150000} for k in "ab"]
        client(200, "POST transaction", {"then": puts})
    pages = []
    while (page := client(200, "GET watch/app", after=page["next"]))["items"]:
        pages.append([item["name"] for item in page["items"]])
    check_equal(sum(pages, []), [f"{i}{k}" for i in range(8) for k in "ab"])
    check(len(pages) > 1 and all(len(names) % 2 == 0 for names in pages), pages)
    node.ctl("forget", page["next"].split(".")[1].split("@")[0])
    for cursor in first["next"], "1.999999", "7.1":
        client(410, "GET watch/app", after=cursor)


def test_a_transaction_with_a_marker_happens_once(workspace):
    node = workspace.node(zmq_api=PORT, console=PORT)
    client, http = Simple(endpoint(node)), Api(node)
    add = {"do": "increment", "path": "n"}
    request = {"once": "once/1", "if": [{"path": "n", "exists": False}], "then": [add]}
    first = client(200, "POST transaction", request)
    check_equal(first["results"], [{"sum": 1}])
    again = http(200, "POST transaction", dict(reversed(request.items())))
    check_equal(again, {"index": first["index"], "repeated": True, "results": None})
    client(409, "POST transaction", {"once": "once/1", "then": [add]})
    client(409, "POST transaction", {"once": "n", "then": [add]})
    request["once"] = "once/2"
    client(412, "POST transaction", request)
    client(400, "POST transaction", {**request, "else": [add]})
    other = client(200, "POST transaction", {**request, "else": [{"do": "get", "path": "n"}]})
    check_equal((other["succeeded"], other["results"][0]["item"]["value"]), (False, b"1"))
    client(200, "POST transaction", {"once": "once/2", "once_ttl_ms": 90000, "then": [add]})
    check_equal([i["ttl_ms"] for i in client(200, "GET keys/once/")["items"]], [86400000, 90000])
    refusal = client(409, "POST transaction", {"once": "n/1", "then": [add]})
    check("marker" in refusal["hint"], refusal)
    node.ctl("group", "set", "1", "read-only=yes")
    check(client(200, "POST transaction", {"once": "once/2", "then": [add]})["repeated"], "told")
    client(403, "POST transaction", {"once": "once/3", "then": [add]})
    # Nodes of later versions must recognize a marker of this one.
    check_equal(client(200, "GET keys/once/2"), b"f0279db3f648633566ee075db43e22f4")


def test_the_port_is_guarded_and_does_not_need_the_console(workspace):
    flags = ["--data-dir", workspace.directory("d"), "--zmq-api", "tcp://0.0.0.0:9335"]
    ran = lib.run([workspace.program("dtd"), *flags, "--print-config"], code=2)
    check("zmq-api: everyone who reaches" in ran.err, ran.err)
    with socket.create_server(("127.0.0.1", lib.free_ports(1)[0])) as taken:
        address = f"tcp://127.0.0.1:{taken.getsockname()[1]}"
        first = workspace.node("first", zmq_api=PORT, console=address)
        Simple(endpoint(first))(201, "PUT keys/a", "")
        first.stop()
        second = workspace.node("second", zmq_api=address, console=PORT)
        second.wait_log("alarm: the setting zmq-api")
        Api(second)(201, "PUT keys/a")
    Simple(endpoint(second))(200, "GET keys/a")


if __name__ == "__main__":
    lib.main(globals())
