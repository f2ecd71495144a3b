"""The commands in the books Start, Use and Operate work as they are printed (see manual.py)."""

import datetime
import os
import re
import shutil
from pathlib import Path

import lib
import manual
from manual import Page

# These install packages, images or a chart: see test_debian.py, tests/machines and test_helm.py.
INSTALLING = {"operate/INSTALL.md", "operate/HELM.md"}
READY = "grep -q 'dtd.* ready' output"
SERVES = "grep -q 'serves at' output"
QUICK = "" if manual.IN_ZONES else "--election-time 1s --heartbeat 50ms"
MEMBERS = " ".join(f"{n}=tcp://10.0.0.{n}:9331,tcp://10.0.0.{n}:9332" for n in (1, 2, 3))
FOUNDER = f"--cluster-id 7 --members '{MEMBERS}'"
CERTIFICATE = """
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=db1 \
        -addext subjectAltName=DNS:db1 -keyout tls.key -out tls.crt
    cp tls.crt ca.crt"""


def create(page, *directories):
    for directory in directories:
        page.shell(f"dtd --create --data-dir {directory}")


def trust(flags):
    """A page without a cluster key takes a trusted network for granted."""
    return (
        "" if re.search("--cluster-key|--config (first|later|secure)", flags) else "--insecure yes"
    )


def single_node(page, flags, host=1):
    flags += f" {trust(flags)}"
    there = manual.ON_HOST.get(host, "")
    return page.background(f"{there} dtd --data-dir DIR --service 'tcp://*:9332' {flags}", READY)


def node(page, flags="", own_flags=""):
    """The node at this host. In zones, it has two peers, and the farther one leads. Returns all."""
    if not manual.IN_ZONES:
        return [single_node(page, f"{flags} {own_flags}")]
    create(page, "DIR", "peer2", "peer3")
    peers = [member(page, n, f"--data-dir peer{n} {FOUNDER} {flags}") for n in (2, 3)]
    own = f"--node-id 1 --replicate tcp://10.0.0.1:9331 {own_flags}"
    first = single_node(page, f"{FOUNDER} {flags} {own}")
    lead = "dtctl --key none -e ipc://$place/admin.sock -t 3s transfer-leader 3"
    page.wait(f"for place in DIR peer2 peer3; do {lead} && exit; done; false")
    return [first, *peers]


def node_with_rules(page, flags=""):
    page.shell("dtctl key new-cluster cluster.key")
    node(page, "--cluster-key cluster.key", flags)
    page.shell("dtctl -e ipc://DIR/admin.sock access init admin.key --cluster cluster.key")
    page.environment.update(DTCTL_KEY="admin.key", DTCTL_ENDPOINT="db1")


def member(page, number, flags):
    host = f"tcp://10.0.0.{number}"
    own = f"--node-id {number} --replicate {host}:9331 --service {host}:9332"
    there = manual.ON_HOST.get(number, "")
    return page.background(f"{there} dtd {own} {QUICK} {trust(flags)} {flags}", "test -s output")


def newcomer(page, number, flags):
    process = member(page, number, f"--data-dir node{number} {flags}")
    page.wait(f"dtctl node ls | grep -F 10.0.0.{number}:")
    return process


def cluster(page):
    create(page, "node1", "node2", "node3")
    nodes = {n: member(page, n, f"--data-dir node{n} {FOUNDER}") for n in (1, 2, 3)}
    page.environment["DTCTL_ENDPOINT"] = "db3"
    page.wait("dtctl catalog show && dtctl cluster")
    return nodes


def need_etcd(page, *programs):
    for name in "dtetcd", "etcdctl", *programs:
        if not shutil.which(name, path=page.environment["PATH"]):
            raise lib.Skipped(f"{name} is missing")


def script(page, name, body):
    os.chmod(page.workspace.file(name, f"#!/bin/sh\n{body}\n".encode()), 0o755)


def write(page, name, text):
    page.workspace.file(name, text.encode())


def index_in(output):
    return int(re.search(r"index (\d+)", output)[1])


def public_key_in(output):
    return re.search(r"\b[0-9a-f]{64}\b", output)[0]


def test_every_page_with_commands_is_followed(_workspace):
    followed = re.findall(r'Page\(workspace, "(\S+)"\)', Path(__file__).read_text("utf-8"))
    pages = {
        f"{book}/{page.name}"
        for book in ("start", "use", "operate")
        for page in (manual.DOCS / book).glob("*.md")
        if manual.commands_of(page.read_text("utf-8"))
    }
    lib.check_equal((pages - INSTALLING) ^ set(followed), set(), "pages without a test or commands")


def test_tour(workspace):
    with Page(workspace, "start/TOUR.md") as page:
        page.leave_to("e2e/test_start_stop.py", "scripts/start")
        node(page)
        page.run("port 5434", code=4)
        page.run("dtctl diff", code=4)
        page.leave_to("e2e/test_start_stop.py", "scripts/stop", "start 3", "kill", "scripts/start")
        page.leave_to("node/install_and_build.sh", "cmake --install", "cc hello.c")


def test_zeromq(workspace):
    with Page(workspace, "use/ZEROMQ.md") as page:  # Its blocks form one program.
        page.leave_to("e2e/test_zmq_demos.py", *["import dongting"] * len(page.left))


def test_keys(workspace):
    with Page(workspace, "use/KEYS.md") as page:
        node(page)
        write(page, "logo.png", "a picture")
        script(page, "backup.sh", "true")
        script(page, "scheduler", "echo leading; exec sleep 600")
        script(page, "reload.sh", "echo reloaded")
        script(page, "hostname", "echo host-1")
        page.placeholders["48"] = index_in(page.run("port 5432"))
        page.run("--absent bob", code=4)
        page.placeholders["57"] = index_in(page.run("if value"))
        change = "dtctl txn 'then put app.db.host db2' 'put app.db.port 5433'"
        page.try_out("watch app.db", until=change)
        page.try_out("watch --initial")
        page.try_out("store.watch", until="grep complete output")
        page.try_out("--from 48", until="grep db2 output")
        page.before("--cursor", "dtctl group add 2; dtctl move-subtree app.db --to 2")
        page.try_out("--cursor", until=change)
        cursor = re.findall(r"^1\.(\d+),2\.(\d+):db@(\w+)", page.shell("cat output"), re.M)[-1]
        page.placeholders.update(zip(("57", "40", "7"), cursor))
        page.shell("dtctl put app.db.host later")
        page.try_out("--cursor --from", until="grep later output")
        del page.placeholders["7"]
        page.before("lock --list")
        holder = page.background("dtctl lock jobs.nightly -- ./scheduler", "grep leading output")
        page.run("lock --list")
        page.stop(holder)
        leader = page.start("elect scheduler", until="grep leading output")
        page.try_out("--observe")
        page.stop(leader)
        page.start("take_over", until="dtctl get services.web.b")
        page.try_out("reload.sh", until="grep reloaded output")


def test_configuration(workspace):
    with Page(workspace, "use/CONFIGURATION.md") as page:
        node(page)
        write(page, "shop.yaml", page.block("debug: true"))
        page.before("--dry-run", "sed -i 's/db1/db2/; s/debug: true/  pool: 10/' shop.yaml")
        page.placeholders["6a1abb21c4617d4d"] = page.run("--dry-run").split()[-1]
        page.before("Off", "dtctl put --type boolean shop.debug true")
        page.before("dtctl secret", "dtctl put shop.db.password secret; echo token > token.txt")
        lib.check_equal(page.shell("dtctl get shop.debug"), "false")
        page.run("dtctl diff", code=4)


def test_programs(workspace):
    with Page(workspace, "use/PROGRAMS.md") as page:
        node(page)
        page.shell("for key in {shop,defaults,production}.pool.size; do dtctl put -p $key 4; done")
        page.shell("mkdir -p etc/nginx/conf.d")
        write(page, "upstream.mustache", page.block("upstream shop"))
        script(page, "server", "env; exec sleep 600")
        script(page, "nginx", "true")
        page.try_out("--temporary", until="grep POOL_SIZE=4 output")
        page.try_out("--env-file", until="grep POOL_SIZE shop.env")
        page.try_out("render", until="grep 'keepalive 4' etc/nginx/conf.d/shop.conf")
        page.try_out("--optional", until="grep POOL_SIZE=4 output")
        page.try_out("--settle", until="grep POOL_SIZE=4 output")


def test_versions(workspace):
    with Page(workspace, "use/VERSIONS.md") as page:
        node(page)
        page.shell("dtctl put -p shop.db.host db1; dtctl put shop.db.password secret")
        page.confirm("--off")
        page.before("dtctl log", "dtctl versions shop --count 20")
        page.placeholders = {"811": index_in(page.shell("dtctl put shop.db.host db2")) - 1}
        page.run("revert shop 811 -m")
        lib.check_equal(page.shell("dtctl get shop.db.host"), "db1")


def test_undo(workspace):
    with Page(workspace, "use/UNDO.md") as page:
        node(page)
        page.shell("dtctl put -p shop.db.host db1")
        then = page.shell("sleep 0.01; date -u +%FT%T.%3NZ; sleep 0.01")
        page.shell("dtctl rm shop.db.host")
        ended = page.shell("sleep 0.01; date -u +%FT%T.%3NZ; sleep 0.01")
        page.left = [
            (command.replace("14:02", then).replace("14:05", ended), shown)
            for command, shown in page.left
        ]
        page.shell("dtctl put shop.later work")
        page.run("--undo --to")
        page.placeholders = {"812": index_in(page.shell("dtctl put shop.db.host db2"))}
        page.run("812 --undo")
        lib.check_equal(page.shell("dtctl get shop.db.host; dtctl get shop.later"), "db1work")
        for way_back in "bad deploy", "--in-parts":
            page.shell("dtctl put shop.db.host db2")
            page.run(way_back)
            lib.check_equal(page.shell("dtctl get shop.db.host"), "db1", way_back)


def test_topics(workspace):
    with Page(workspace, "use/TOPICS.md") as page:
        node(page)
        write(page, "photo.jpg", "a picture")
        page.try_out("--from first", until="grep 1000 output")
        page.try_out("--consumer", until="grep picture output")
        page.shell("dtctl txn 'then position jobs.resize mailer 1'")


def test_queues(workspace):
    with Page(workspace, "use/QUEUES.md") as page:
        node(page)
        script(page, "resize.sh", "touch resized")
        script(page, "send.sh", "cat > sent")
        page.try_out("resize.sh", until="test -e resized")
        page.shell("dtctl topic add mail.urgent; dtctl topic add mail.bulk")
        page.shell("dtctl publish mail.bulk news")
        page.try_out("send.sh", until="grep news sent")
        empty = "dtctl topic rm jobs.resize --yes; dtctl topic add jobs.resize"
        publish = "seq 20 | dtctl publish jobs.resize"
        reject = "dtctl work jobs.resize --consumer thumbnails --drain -- sh -c 'exit 65'"
        page.before("--txn", f"{empty}; {publish}")
        page.before("queue add", empty)
        lib.check_equal(page.shell("dtctl get jobs.count"), "20")
        page.before("queue dead", publish)
        page.shell(reject, code=1)
        page.before("queue discard")
        page.shell(reject, code=1)
        page.before("--order-by-key", f"{empty}; {publish}")


def test_publishing(workspace):
    with Page(workspace, "use/PUBLISHING.md") as page:
        node(page)
        page.placeholders["2031-05-01T09"] = f"{datetime.date.today().year + 1}-05-01T09"
        write(page, "addresses.txt", "ann\nbob\n")
        script(page, "mail.sh", "cat > sent")
        page.try_out("read feeds", until="dtctl put -p shop.orders.1 new; grep orders.1 output")
        page.before("--partitions", "for group in 2 3 4; do dtctl group add $group; done")
        page.try_out("mail.sh", until="grep 'signed up' sent")
        page.try_out("read events.3", until="dtctl publish events.3 news; grep news output")


def test_console(workspace):
    with Page(workspace, "use/CONSOLE.md") as page:
        page.try_out("--console", until="curl -f http://127.0.0.1:9334/")


def test_etcd(workspace):
    with Page(workspace, "use/ETCD.md") as page:
        need_etcd(page)
        node(page)
        page.shell(CERTIFICATE)
        write(page, "dtd.zpl", "data-dir = restored\ncluster-id = 8\n")
        gateway = page.background("dtetcd", SERVES)
        page.before("db2:9332")
        page.stop(gateway)
        page.try_out("db2:9332", until="etcdctl get greeting")
        tls = "--cacert ca.crt --cert tls.crt --key tls.key"
        page.try_out("--cert", until=f"curl -f {tls} https://db1:2379/health")
        page.try_out("30m", until=SERVES)
        page.start("--auto-compaction-mode", until=SERVES)
        page.try_out("--group 2", until="etcdctl --endpoints 127.0.0.1:2479 put event 1")


def test_etcd_move(workspace):
    with Page(workspace, "use/ETCD_MOVE.md") as page:
        need_etcd(page, "etcd")
        node(page)
        gateway = page.background("dtetcd", SERVES)
        url, old = "http://10.0.0.9:2379", "etcdctl --endpoints old1:2379"
        etcd = f"etcd --listen-client-urls {url} --advertise-client-urls {url}"
        page.background(etcd, f"{old} put greeting hello")
        page.try_out("old2", until="grep 'equal at revision' output")
        page.leave_to("etcd/test_move.py", "--from-ca")
        page.before("snapshot.db", f"{old} snapshot save snapshot.db; etcdctl del greeting")
        page.before("--replace", "etcdctl put greeting back")
        page.try_out("--replace", until=f"{old} get greeting | grep back")
        page.stop(gateway)


def test_etcd_users(workspace):
    with Page(workspace, "use/ETCD_USERS.md") as page:
        need_etcd(page)
        node_with_rules(page)
        page.shell("dtctl access add gateway; dtctl key new billing.key --cluster cluster.key")
        page.shell("dtctl access add billing billing.key; dtctl access grant billing all etcd")
        page.background("dtetcd --key admin.key --endpoint db1", SERVES)
        for part, error in ("/other", "permission denied"), ("etcdctl put", "user name is empty"):
            lib.check(error in page.run(part, code=1), error)


def test_etcd_operations(workspace):
    with Page(workspace, "operate/ETCD_OPERATIONS.md") as page:
        need_etcd(page)
        node(page)
        gateway = page.background("dtetcd", SERVES)
        lib.check("linearizable_read ok" in page.run("readyz"), "the probe lists its checks")
        page.before("--listen-metrics", CERTIFICATE)
        page.stop(gateway)
        page.try_out("--listen-metrics", until="curl -f http://db1:2381/metrics")


def test_running(workspace):
    with Page(workspace, "operate/RUNNING.md") as page:
        page.try_out("./data", until=READY)
        write(page, "dtd.zpl", page.block("memory-max"))
        page.shell("mkdir srv")
        page.start("# start the node", until=READY)


def test_sizing_troubleshooting_and_upgrade(workspace):
    with Page(workspace, "operate/SIZING.md") as page:
        node(page)
    with Page(workspace, "operate/TROUBLESHOOTING.md"), Page(workspace, "operate/UPGRADE.md"):
        pass


def test_audit(workspace):
    with Page(workspace, "operate/AUDIT.md") as page:
        write(page, "dtd.zpl", page.block("audit-file"))
        page.shell("mkdir -p var/log/dongting; ln -s var/log/dongting/audit.log .")
        node_with_rules(page, "--config dtd.zpl")
        page.shell(
            """for name in alice bob; do
                dtctl key new $name.key --cluster cluster.key
                dtctl access add $name $name.key
                dtctl access grant $name admin .
            done
            dtctl group add 103
            dtctl put -p app.db.url db1
            dtctl --key alice.key rm app.db.url
            dtctl --key bob.key access grant alice read app"""
        )
        page.wait("grep 'read app' audit.log")
        page.shell("dtctl --key bob.key group rm 103")
        page.wait("grep group_remove audit.log")


def test_https(workspace):
    with Page(workspace, "operate/HTTPS.md") as page:
        write(page, "dtd.zpl", page.block("console-cert"))
        page.shell(f"{CERTIFICATE}; mkdir -p etc/dongting; cp tls.* etc/dongting")
        node_with_rules(page, "--config dtd.zpl")
        page.before("curl", "dtctl put -p shop.greeting hello")
        page.wait(
            'curl -fk -H "Authorization: Bearer $(cat shop.token)" https://db1:9334/v1/keys/shop/'
        )
        lib.check("greeting" in page.run("curl"), "the listing has the key")
        page.placeholders["5f0c9a41d2e87b36"] = re.search(r"[0-9a-f]{16}", page.run("token ls"))[0]


def test_quotas(workspace):
    with Page(workspace, "operate/QUOTAS.md") as page:
        node_with_rules(page)
        page.shell("dtctl key new shop.key --cluster cluster.key")
        lead = "dtctl transfer-leader 1" if manual.IN_ZONES else "true"
        page.before("admin.sock", f"{lead} && dtctl limit set admin connections 10")
        if manual.IN_ZONES:
            page.before("usage shop", "dtctl usage shop | grep 'node 3'")
            page.leave_to("e2e/test_manual.py", "usage shop")  # The page shows a single node.


def test_security(workspace):
    with Page(workspace, "operate/SECURITY.md") as page:
        old = public_key_in(page.run("new-cluster"))
        page.placeholders = {"CLUSTER-PUBLIC-KEY": old, "OLD": old}
        page.shell("mkdir -p etc/dongting etc/app; cp cluster.key etc/dongting")
        write(page, "secure.zpl", page.block("cluster-key ="))
        servers = " ".join(str(each.pid) for each in node(page, "--config secure.zpl"))
        page.run("put other", code=5)
        page.shell("dtctl access rm alice; dtctl key new web.key --cluster cluster.key")
        page.run("access check", code=5)
        page.before("new.key", "dtctl access add alice alice.key; cp alice.key etc/app/key")
        reload = f"cp cluster.key etc/dongting; kill -HUP {servers}"
        page.before("NEW,OLD", reload)
        page.placeholders["NEW"] = public_key_in(page.shell("dtctl key show cluster.key"))
        page.before("--finish", reload)
        page.before("key trust", reload)
        page.run("key trust")
        page.wait("dtctl --key etc/app/key ping")


def test_cluster(workspace):
    with Page(workspace, "operate/CLUSTER.md") as page:
        page.shell("mkdir -p etc/dongting var/lib/dongting")
        page.placeholders["CLUSTER-PUBLIC-KEY"] = public_key_in(page.run("new-cluster"))
        page.placeholders["ADMIN-PUBLIC-KEY"] = public_key_in(page.run("key new admin.key"))
        write(page, "first.zpl", page.block("node-id = 1"))
        write(page, "later.zpl", page.block("node-id = 4"))
        create(page, "node2", "node3")
        page.shell("cp first.zpl etc/dongting/dtd.zpl")
        page.run("dtd --create")
        nodes = {n: member(page, n, f"--config first.zpl --data-dir node{n}") for n in (2, 3)}
        member(page, 1, "--config first.zpl --zone eu-1a")
        page.wait("dtctl -e ipc://var/lib/dongting/node/admin.sock catalog show")
        page.wait("dtctl --key admin.key --endpoint db1 cluster")
        page.placeholders["APP-PUBLIC-KEY"] = public_key_in(page.run("key new app.key"))
        page.before("cluster > /dev/null")
        fourth = newcomer(page, 4, "--config later.zpl")
        page.shell("dtctl node add 4 --empty; dtctl group add 103 --voters 1,2,4")
        page.wait("dtctl cluster")
        page.stop(fourth)
        page.wait("dtctl node ls | grep -F 10.0.0.4: | grep down; dtctl --group 103 put key 1")
        page.run("cluster > /dev/null", code=6)
        nodes.update({n: newcomer(page, n, "--config later.zpl") for n in (4, 5, 6, 7)})
        page.wait("dtctl cluster")
        page.before("node replace")
        page.placeholders["4"] = 6  # The examples are independent, and node 4 is in use by now.
        page.before("node drain", "dtctl node add 7 --empty")
        page.before("--no-wait")
        nodes[8] = newcomer(page, 8, "--config later.zpl")
        page.shell("dtctl node add 8 --empty")
        page.placeholders = {"3": 4}
        page.placeholders["12"] = re.search(r"plan (\d+)", page.run("--no-wait"))[1]
        page.leave_to("e2e/test_plans.py", "plan cancel")
        page.before("catalog rebuild")
        page.stop(*nodes.values())
        page.wait("dtctl catalog show 2>&1 | grep 'no quorum'")


def test_groups(workspace):
    with Page(workspace, "operate/GROUPS.md") as page:
        cluster(page)
        nodes = {n: newcomer(page, n, "--seed tcp://db1:9331") for n in (4, 5, 6, 8)}
        page.shell("for node in 4 5 6 8; do dtctl node add $node --empty; done")
        page.before("group set", "dtctl group add 104; dtctl rm -r sensors --yes")
        page.placeholders["103"] = 104  # The page has removed group 103.
        page.before("--dry-run", "dtctl put -p sensors.a 1")
        page.leave_to("e2e/test_move_subtree.py", "--cancel")
        page.leave_to("e2e/test_cross_operator.py", "transactions", "commit", "abort")
        page.before("member replace", "dtctl --group 104 member remove 4")
        page.before(
            "--force", "dtctl group add 200 --voters 8; dtctl move-subtree sensors --to 200"
        )
        page.placeholders["103"] = 200
        page.stop(nodes[8])
        page.wait("dtctl node ls | grep -F 10.0.0.8: | grep down")
        page.confirm("group rm")


def test_backup(workspace):
    with Page(workspace, "operate/BACKUP.md") as page:
        nodes = cluster(page)
        page.shell("dtctl put -p app.db.host db1; dtctl topic add jobs.resize")
        page.placeholders["PUBLIC-KEY"] = public_key_in(page.run("key new"))
        page.leave_to("e2e/test_backup_log.py", "app.db --until", "/mnt/backups", "/mnt/backups")
        page.before("--dry-run", "rm -r monday; dtctl backup save monday; dtctl rm app.db.host")
        page.confirm("jobs.resize")
        page.before("revive", "dtctl get app.db.host")
        page.stop(nodes[1], nodes[2])
        page.wait("dtctl catalog show 2>&1 | grep 'no quorum'")
        page.run("--dry-run")
        page.confirm("revive")
        page.run("catalog show", code=6)
        page.before("node add")
        nodes.update({n: newcomer(page, n, "--seed tcp://db3:9331") for n in (4, 5)})
        page.before("node remove", "dtctl node add 5 --empty")
        page.before("balance", "dtctl node remove 2")
        write(page, "dtd.zpl", "data-dir = DIR\ncluster-id = 8\n")
        lib.check("is complete" in page.run("--restore monday"), "the restore is complete")
        page.stop(*nodes.values())
        single_node(page, "--cluster-id 8", host=3)
        write(page, "dtd.zpl", "data-dir = restored\ncluster-id = 9\n")
        page.before("grant anyone", "dtctl -e ipc://DIR/admin.sock access init admin.key")
        page.before("survivors", "mkdir -p survivors var/lib/dongting; mv node3 node4 survivors")
        page.before("--salvage", "rm -r restored; mv node5 var/lib/dongting/damaged")
        page.before("snapshot save", "rm -r restored")


if __name__ == "__main__":
    manual.main(globals())
