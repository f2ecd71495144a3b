"""The programs of demos/zeromq, and the code of docs/use/ZEROMQ.md.

The tests demo_zeromq_* kill a client's node at any moment. Here, chosen replies and leases are lost.
"""

import json
import os
import re
import signal
import subprocess
import sys
import textwrap

import lib
import msgpack
import zmq
from helpers.access import Guarded
from helpers.console import new_token
from helpers.zmq_api import PORT, Simple, endpoint
from helpers.zmq_guide import BLOCKS
from lib import check, check_equal, until

DEMO = f"{lib.ROOT}/demos/zeromq"
PYTHON = [sys.executable, "-B"]


def start(workspace, command, nodes, **streams):
    process = subprocess.Popen(command, env={**os.environ, "NODES": ",".join(nodes)}, **streams)
    workspace.processes.append(process)
    return process


def new_socket(kind):
    socket = zmq.Context.instance().socket(kind)
    socket.linger = 0
    socket.rcvtimeo = int(lib.WAIT_S * 1000)
    return socket


class Relay:
    """Stands between a client and a node."""

    def __init__(self, node, codec):
        self.codec = codec
        self.back = Simple(endpoint(node)).socket
        self.front = new_socket(zmq.REP)
        self.front.bind(PORT)
        self.address = self.front.last_endpoint.decode()

    def hold(self, word):
        """Pass requests on, until one has this word. Returns that request."""
        while word.encode() not in (request := self.front.recv()):
            self.front.send(self.ask(request))
        return request

    def ask(self, request):
        self.back.send(request)
        return self.back.recv()

    def refuse(self, status, error):
        frame = self.codec.dumps({"status": status, "headers": {}, "body": {"error": error}})
        self.front.send(frame.encode() if self.codec is json else frame)

    def serve(self, word, status, before=lambda: None):
        request = self.hold(word)
        before()
        frame = self.ask(request)
        self.front.send(frame)
        reply = self.codec.loads(frame)
        check_equal(reply["status"], status, f"the status of {request}")
        return reply["body"]

    def lose_reply(self, word):
        reply = self.codec.loads(self.ask(self.hold(word)))
        check(reply["status"] < 300, str(reply))
        self.refuse(504, "TIMEOUT")
        return reply["body"]


def disturb_one_order(relay, node, direct):
    def release(held):
        fields = {"token": held["token"], "session": held["session"]}
        direct(204, "POST locks/shop/till", {"do": "release", **fields})

    def give_back(taken):
        direct(200, "POST jobs/shop/orders/shipping", {"do": "end", "token": taken["token"]})

    def forget():
        node.ctl("forget", direct(200, "GET watch/shop")["next"].split(".")[1].split("@")[0])

    relay.lose_reply("publish")

    held = relay.lose_reply("acquire")
    check_equal(relay.serve("acquire", 200), held)
    release(held)  # As if its lease had ended.
    other = direct(200, "POST locks/shop/till", {"do": "acquire", "lease_ms": 600000})
    relay.ask(relay.hold("transaction"))
    relay.refuse(504, "TIMEOUT")
    relay.serve("transaction", 412)
    relay.serve("release", 409)
    relay.serve("acquire", 409)
    release(other)
    relay.lose_reply("transaction")
    relay.lose_reply("release")
    relay.serve("release", 200)

    taken = relay.lose_reply("take")
    again = relay.serve("take", 200)
    check_equal(again["items"], taken["items"], "the job of the lost reply")
    give_back(again)
    relay.serve("transaction", 409)
    relay.lose_reply("transaction")

    relay.serve("watch", 410, before=forget)
    relay.serve("watch", 200)


def check_client(workspace, command, sign, codec=json):
    node = workspace.node(zmq_api=PORT)
    direct, relay = Simple(endpoint(node)), Relay(node, codec)

    def run():
        streams = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
        return start(workspace, [*command, "1"], [relay.address], **streams)

    def check_end(process, succeeds, *phrases):
        output = process.communicate(timeout=lib.WAIT_S)[0].decode()
        check_equal(process.returncode == 0, succeeds, f"success after {output}")
        check(all(phrase in output for phrase in phrases), f"{phrases} are in {output}")

    client = run()
    disturb_one_order(relay, node, direct)
    check_end(client, True, "missed some changes", "shop/totals/shipped = 1")
    check_equal(direct(200, "GET keys/shop/sign"), sign)
    check_equal(direct(200, "GET keys/shop/parcels/0"), b"order-1")
    for total in "ordered", "billed", "shipped":
        check_equal(direct(200, f"GET keys/shop/totals/{total}"), b"1", total)
    topic = direct(200, "GET topics/shop/orders")
    check_equal((topic["end"], topic["consumers"][0]["lag"]), (1, 0), "messages, and open jobs")
    check_equal(direct(200, "GET locks/shop/")["items"], [])

    for word in "watch", "acquire", "parcels", "release":
        client = run()
        relay.hold(word)
        relay.refuse(403, "DENIED")
        check_end(client, False, "DENIED")

    client = run()
    for refusal in 5 * [(503, "BUSY"), (403, "DENIED")]:  # Neither rules out the first copy.
        relay.hold("sign")
        relay.refuse(*refusal)
    check_end(client, False, "BUSY", "DENIED", "no node has served PUT keys/shop/sign")


def test_python(workspace):
    check_client(workspace, [*PYTHON, f"{DEMO}/client.py"], "Café Python".encode())


def test_ruby(workspace):
    check_client(workspace, ["ruby", f"{DEMO}/client.rb"], b"Ruby \x00\xff", msgpack)


def test_php(workspace):
    check_client(workspace, ["php", f"{DEMO}/client.php"], "Café PHP".encode())


def test_java(workspace):
    jars = "/usr/share/java/zmq.jar:/usr/share/java/jeromq.jar:/usr/share/java/gson.jar"
    check_client(workspace, ["java", "-cp", jars, f"{DEMO}/Client.java"], "Café Java".encode())


def test_the_pub_bridge_survives_its_node_and_reports_missed_changes(workspace):
    cluster = lib.Cluster(workspace, zmq_api=PORT).start()
    cluster.settle()
    leader = cluster.nodes[cluster.leader()]
    others = [endpoint(node) for node in cluster.nodes.values() if node is not leader]
    address = f"tcp://127.0.0.1:{lib.free_ports(1)[0]}"
    command = [*PYTHON, f"{DEMO}/watch_to_pub.py", "app/", address]
    bridge = start(workspace, command, [endpoint(leader), *others])
    subscriber = new_socket(zmq.SUB)
    subscriber.subscribe("/reset")
    subscriber.subscribe("app/n")
    subscriber.connect(address)

    def put(*values):
        for value in values:
            cluster.ctl("put", "-p", "app.n", value, timeout="60s")

    def receive():
        path, item = subscriber.recv_multipart()
        return "reset" if path == b"/reset" else json.loads(item)["value"]["text"]

    until(lambda: put("0") or subscriber.poll(100), "the subscription has arrived")
    put("1")
    until(lambda: receive() == "1", "the first change")
    put("2", "3")
    leader.kill()
    put("4", "5")
    check_equal([receive() for _ in range(4)], ["2", "3", "4", "5"])

    bridge.send_signal(signal.SIGSTOP)
    os.waitpid(bridge.pid, os.WUNTRACED)
    for value in "abc":  # The poll in flight cannot return all of this.
        Simple(others[0])(201, f"PUT keys/app/{value}", bytes(700_000))
    put("6", "7")
    cluster.ctl(
        "forget", Simple(others[0])(200, "GET watch/app")["next"].split(".")[1].split("@")[0]
    )
    Simple(others[0])(200, "GET keys/app/n")  # That node has forgotten it too.
    bridge.send_signal(signal.SIGCONT)
    check_equal([receive(), receive()], ["reset", "7"])


def page():
    """The guide's program, and its two changes for an encrypted cluster."""
    *blocks, curve, send = BLOCKS
    return "".join(blocks), curve, send


def check_page(program, ctl, **environment):
    ran = lib.run([*PYTHON, "-c", program], env={**os.environ, **environment})
    check_equal(ran.lines, re.findall(r"print\(.*  # (.*)", program))
    for key, value in ("visits", "1"), ("owner", "me"), ("sent", "1"):
        check_equal(ctl("get", f"app.{key}").lines, [value], key)


def test_the_guide_works_when_its_first_node_is_down(workspace):
    node = workspace.node(zmq_api=PORT)
    nodes = f"tcp://127.0.0.1:{lib.free_ports(1)[0]},{endpoint(node)}"
    check_page(page()[0], node.ctl, NODES=nodes)


def test_the_guides_client_works_on_both_sides_of_a_fork(workspace):
    node = workspace.node(zmq_api=PORT)
    count = 'call("POST", "transaction", {"then": [{"do": "increment", "path": "n"}]})'
    program = "\n".join([BLOCKS[0], count, "os.fork() and os.wait()", count])
    lib.run([*PYTHON, "-c", program], env={**os.environ, "NODES": endpoint(node)})
    check_equal(node.ctl("get", "n").lines, ["3"])


def test_the_guide_works_with_curve_and_a_token(workspace):
    guarded = Guarded(workspace, zmq_api=f"tcp://127.0.0.1:{lib.free_ports(1)[0]}")
    guarded.add("shop", "all app", "all mail", "create mail", "read once", "write once")
    shown = guarded.run("key", "show", guarded.cluster_key, "-o", "json").record()
    program, curve, send = page()
    program = re.sub(
        r"( +)socket.connect", lambda at: textwrap.indent(curve, at[1]) + at[0], program
    )
    check_page(
        re.sub(r"socket.send_json.*\n", send, program),
        guarded.admin,
        NODES=endpoint(guarded.cluster.nodes[1]),
        CLUSTER_KEY=shown["public_key"],
        TOKEN=new_token(guarded, "shop")["token"],
    )


if __name__ == "__main__":
    lib.main(globals())
