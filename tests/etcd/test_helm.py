"""The Helm chart, by the steps of docs/operate/HELM.md. A real apiserver and controller manager make its Pods."""

import functools
import json
import os
import shutil
from pathlib import Path

import yaml

import etcd_lib
import kube_lib
import lib
from lib import Failure, check, check_equal
from pods import Network, Pod
from login_lib import password

CHART = os.path.join(lib.ROOT, "charts/dongting")
VALUES = "image=dongting,keySecret=keys,gateway.tlsSecret=tls"
DOMAIN = "db-nodes.default.svc.cluster.local"


def test_wrong_values_are_refused_with_their_cause(workspace):
    def render(values, code):
        helm = [kube_lib.program("helm"), "template", "db", CHART, "--kube-version", "1.34.0"]
        return lib.run([*helm, "--set", values], code=code, env={"HOME": workspace.path})

    for values, cause in {
        "image=dongting": "set keySecret",
        "image=dongting,keySecret=keys": "set either gateway.tlsSecret or gateway.plain",
        f"{VALUES},gateway.plain=true": "set either gateway.tlsSecret or gateway.plain",
        f"{VALUES},replicas=1": "replicas is lower than initialMembers",
        f"{VALUES},replaced.2=3": "must be above replicas",
        f"{VALUES},restore.path=monday": "set restore.volume",
        f"{VALUES},restore.volume.nfs.path=/backups": "set restore.path",
        f"{VALUES},podLabels.tier=1": "podLabels",
        f"{VALUES},gateway.clientCertificate=false": "clientCertificate",
    }.items():
        check(cause in render(values, 1).err, f"{values} is refused with '{cause}'")
    check("dtetcd" not in render(f"{VALUES},gateway.enabled=false", 0).text, "no gateway")


def objects_of(workspace, chart, values):
    """What a chart makes of some values, by kind and name."""
    helm = [kube_lib.program("helm"), "template", "app", chart, "--kube-version", "1.34.0"]
    file = workspace.file("values.json", json.dumps(values))
    text = lib.run([*helm, "-f", file], env={"HOME": workspace.path}).text
    return {(it["kind"], it["metadata"]["name"]): it for it in yaml.safe_load_all(text) if it}


def test_the_chart_works_as_a_subchart(workspace):
    dependency = {"name": "dongting", "version": "*", "condition": "dongting.enabled"}
    chart = {"apiVersion": "v2", "name": "app", "version": "1.0.0", "dependencies": [dependency]}
    parent = os.path.dirname(workspace.file("app/Chart.yaml", json.dumps(chart)))
    shutil.copytree(CHART, f"{parent}/charts/dongting")
    check_equal(objects_of(workspace, parent, {"dongting": {"enabled": False}}), {})
    values = {
        "image": "team/dongting:1",
        "keySecret": "keys",
        "fullnameOverride": "store",
        "commonLabels": {"team": "a", "app.kubernetes.io/name": "other"},
        "commonAnnotations": {"owner": "b"},
        "podAnnotations": {"owner": "c"},
        "env": [{"name": "DTD_ZONE", "value": "z"}],
        "resources": {"limits": {"memory": "256Mi"}},
        "gateway": {"plain": True, "envFrom": [{"configMapRef": {"name": "flags"}}]},
        "serviceMonitor": {"enabled": True, "labels": {"release": "prometheus"}},
    }
    shared = {"imageRegistry": "registry.invalid/", "imagePullSecrets": ["pull"], "other": 1}
    made = objects_of(workspace, parent, {"global": shared, "dongting": values})
    check_equal({name for _, name in made}, {"store", "store-nodes", "store.default.dongting"})
    owner = made["StatefulSet", "store"]["spec"]
    pod, selector = owner["template"], owner["selector"]["matchLabels"]
    for each in (*made.values(), pod):
        labels = each["metadata"]["labels"]
        check({**selector, "team": "a"}.items() <= labels.items(), f"labels: {labels}")
        check(labels["helm.sh/chart"].startswith("dongting-"), f"labels: {labels}")
        check_equal(each["metadata"]["annotations"], {"owner": "c" if each is pod else "b"})
    check_equal(owner["volumeClaimTemplates"][0]["metadata"], {"name": "data"})
    node, gateway = pod["spec"]["containers"]
    check_equal(node["image"], "registry.invalid/team/dongting:1")
    check_equal(pod["spec"]["imagePullSecrets"], [{"name": "pull"}])
    check_equal([each for each in node["env"] if each["name"] == "DTD_ZONE"], values["env"])
    check_equal(gateway["envFrom"], values["gateway"]["envFrom"])
    check_equal(node["resources"], values["resources"], "no default request exceeds a limit")
    check_equal(list(gateway["resources"]), ["requests"])
    (spread,) = pod["spec"]["topologySpreadConstraints"]
    check_equal(spread["labelSelector"]["matchLabels"], selector)
    ports = {port["name"] for port in made["Service", "store-nodes"]["spec"]["ports"]}
    scraped = {each["port"] for each in made["ServiceMonitor", "store"]["spec"]["endpoints"]}
    check_equal(scraped, ports - {"peer"})


def test_a_value_keeps_the_defaults_that_it_does_not_replace(workspace):
    def pod(**values):
        values.update(image="dongting", keySecret="keys", gateway={"plain": True})
        made = objects_of(workspace, CHART, values)
        return made["StatefulSet", "app"]["spec"]["template"]["spec"]

    default = pod()
    check_equal(list(default["affinity"]), ["podAntiAffinity"])
    check_equal(default["terminationGracePeriodSeconds"], 45)
    (zone,) = (each for each in default["containers"][0]["env"] if each["name"] == "DTD_ZONE")
    check("topology.kubernetes.io/zone" in zone["valueFrom"]["fieldRef"]["fieldPath"], zone)
    rules = {"preferredDuringSchedulingIgnoredDuringExecution": [{"weight": 1}]}
    for given, expected in (
        ({"nodeAffinity": rules}, {"nodeAffinity": rules, **default["affinity"]}),
        ({"podAntiAffinity": rules}, {"podAntiAffinity": rules}),
        ({"podAntiAffinity": {}}, {}),
    ):
        check_equal(pod(affinity=given)["affinity"], expected)
    for timeout, seconds in (("120s", 135), (90, 105), ("1.5m500ms", 106), ("5s", 45)):
        made = pod(settings={"stop-timeout": timeout})
        check_equal(made["terminationGracePeriodSeconds"], seconds, f"for {timeout}")
    made = pod(env=[{"name": "DTD_STOP_TIMEOUT", "value": "2m"}])
    check_equal(made["terminationGracePeriodSeconds"], 135)


def test_the_values_of_the_first_chart_are_enough(workspace):
    """`helm upgrade --reuse-values` replaces the chart's defaults by the older ones."""
    names = "image imagePullSecrets keySecret replicas initialMembers clusterId created replaced"
    names += " clusterDomain storage settings resources gateway affinity nodeSelector tolerations"
    with open(f"{CHART}/values.yaml", encoding="utf-8") as file:
        defaults = yaml.safe_load(file)
    old = {name: defaults[name] for name in (*names.split(), "priorityClassName")}
    del old["storage"]["labels"], old["storage"]["annotations"]
    del old["gateway"]["env"], old["gateway"]["envFrom"]
    chart = shutil.copytree(CHART, f"{workspace.path}/old")
    workspace.file("old/values.yaml", json.dumps(old))
    values = {"image": "dongting", "keySecret": "keys", "gateway": {"plain": True}}
    check_equal(objects_of(workspace, chart, values), objects_of(workspace, CHART, values))


def test_the_packaged_chart_has_the_licence(workspace):
    helm = [kube_lib.program("helm"), "package", CHART]
    lib.run(helm, cwd=workspace.path, env={"HOME": workspace.path})
    (archive,) = Path(workspace.path).glob("*.tgz")
    packed = lib.run(["tar", "-xzOf", str(archive), "dongting/LICENSE"]).text
    check_equal(packed.strip(), Path(lib.ROOT, "LICENSE").read_text().strip())


def test_a_rolling_update_waits_while_a_pod_is_down(workspace):
    plane = kube_lib.ControlPlane(workspace).start_apiserver(etcd_lib.serve(workspace).url)
    plane.start_controllers("statefulset")
    path = "/api/v1/namespaces/default/pods"

    def upgrade(values):
        plane.run("helm", "upgrade", "--install", "db", CHART, "--reuse-values", "--set", values)

    def pods():
        return {pod["metadata"]["name"]: pod for pod in plane.call("GET", path)["items"]}

    def report(name, ready):
        """As a kubelet would. The Pod has been in this state for longer than minReadySeconds."""
        pod = plane.wait(lambda: pods().get(name), f"there is a Pod {name}")
        since = "2020-01-01T00:00:00Z"
        condition = {"type": "Ready", "status": str(ready), "lastTransitionTime": since}
        pod["status"] = {"phase": "Running", "conditions": [condition]}
        plane.call("PUT", f"{path}/{name}/status", pod)

    def updated(mark):
        found = {name: pod["metadata"]["labels"].get("mark") for name, pod in pods().items()}
        return sorted(name for name in found if found[name] == mark)

    def is_refused(name):
        delete = ("delete", "pod", name, "--dry-run=server", "--as=system:kube-controller-manager")
        return "could cost the quorum" in plane.run("kubectl", *delete, code=None).err

    upgrade(VALUES)
    for name in ("db-1", "db-2", "db-3"):
        report(name, name != "db-1")
    plane.wait(lambda: is_refused("db-3"), "the policy is in force")
    upgrade("podLabels.mark=new")
    described = functools.partial(plane.run, "kubectl", "describe", "statefulset", "db")
    plane.wait(lambda: "could cost the quorum" in described().text, "the update says why it waits")
    check_equal(updated("new"), [])
    plane.run("kubectl", "delete", "pod", "db-1")
    for name, expected in (("db-1", ["db-1"]), ("db-3", ["db-1", "db-3"])):
        plane.wait(lambda: updated("new") == expected, f"{name} is updated")
        report(name, True)
    plane.wait(lambda: len(updated("new")) == 3, "all are updated")
    plane.wait(lambda: is_refused("db-3"), "db-2 is not ready yet")
    upgrade("replicas=2")
    plane.wait(lambda: len(pods()) == 2, "lowering the replicas is not held")

    upgrade("updateGuard=false,replicas=3")
    for name in ("db-1", "db-2", "db-3"):
        report(name, name != "db-1")
    upgrade("podLabels.mark=newer")
    plane.wait(lambda: updated("newer") == ["db-3"], "without the guard, a second Pod goes down")


class Release:
    def __init__(self, workspace):
        self.workspace = workspace
        self.pods = {}
        self.network = Network(workspace, {})
        self.plane = kube_lib.ControlPlane(workspace)
        self.plane.start_apiserver(etcd_lib.serve(workspace).url)
        self.plane.start_controllers("statefulset")
        self.kubectl(
            "label", "namespace", "default", "pod-security.kubernetes.io/enforce=restricted"
        )

        self.cert, self.key, cluster, gateway = (
            os.path.join(workspace.directory("secrets"), name)
            for name in ("tls.crt", "tls.key", "cluster.key", "gateway.key")
        )
        lib.run([workspace.program("dtctl"), "key", "new-cluster", cluster])
        self.backup_key = os.path.join(workspace.directory("secrets"), "backup.key")
        self.admin_key = os.path.join(workspace.directory("secrets"), "admin.key")
        self.public_keys = {}
        files = {"gateway": gateway, "backup": self.backup_key, "admin": self.admin_key}
        for word, file in files.items():
            lib.run([workspace.program("dtctl"), "key", "new", file, "--cluster", cluster])
            shown = lib.run([workspace.program("dtctl"), "key", "show", file])
            self.public_keys[word] = dict(map(str.split, shown.lines))["public_key"]
        self._secret("backup", self.backup_key)
        options = (
            f"-x509 -newkey rsa:2048 -nodes -subj /CN=db -addext subjectAltName=DNS:*.{DOMAIN}"
        )
        lib.run(["openssl", "req", *options.split(), "-keyout", self.key, "-out", self.cert])
        self._secret("keys", cluster, gateway)
        self._secret("tls", self.cert, self.key, f"ca.crt={self.cert}")

    def kubectl(self, *arguments):
        return self.plane.run("kubectl", *arguments)

    def _secret(self, name, *files):
        self.kubectl("create", "secret", "generic", name, *(f"--from-file={f}" for f in files))
        secret = self.plane.call("GET", f"/api/v1/namespaces/default/secrets/{name}")
        self.network.secrets[name] = secret["data"]

    def upgrade(self, values):
        self.plane.run(
            "helm", "upgrade", "--install", "db", CHART, "--reuse-values", "--set", values
        )

    def start(self, ordinal):
        """Run a Pod with the newest values, in place of the one that has its name."""

        def newest():
            path = "/apis/apps/v1/namespaces/default/statefulsets/db"
            owner = self.plane.call("GET", path)
            if owner["status"].get("observedGeneration") != owner["metadata"]["generation"]:
                return None
            path = "/api/v1/namespaces/default/pods"
            for pod in self.plane.call("GET", path)["items"]:
                if pod["metadata"]["name"] == f"db-{ordinal}":
                    revision = pod["metadata"]["labels"]["controller-revision-hash"]
                    if revision == owner["status"]["updateRevision"]:
                        return pod
                    self.plane.request("DELETE", f"{path}/db-{ordinal}")
            return None

        manifest = self.plane.wait(newest, f"the controller makes db-{ordinal}")
        if ordinal in self.pods:
            self.pods[ordinal].stop()
        self.pods[ordinal] = Pod(self.network, manifest)

    def wait(self, probe, *ordinals):
        for pod in (self.pods[ordinal] for ordinal in ordinals):
            try:
                lib.until(lambda p=pod: p.passes(probe), f"{pod.name} passes {probe}", 120, 0.2)
            except Failure as failure:
                raise Failure(f"{failure}\n{pod.log()[-4000:]}") from None

    def etcdctl(self, ordinal, *arguments, code=0, identity=True):
        command = ["etcdctl", "--endpoints", f"https://db-{ordinal}.{DOMAIN}:2379"]
        command += ["--cacert", self.cert]
        if identity:
            command += ["--cert", self.cert, "--key", self.key, "--command-timeout", "30s"]
        return self.network.run(*command, *arguments, code=code)


def test_the_chart_creates_restarts_repairs_and_grows_a_cluster(workspace):
    etcd_lib.need("etcdctl")
    release = Release(workspace)
    more = "console.tlsSecret=tls,zeromq.enabled=true,userId=1000620000,extraVolumes[0].name=more"
    more += ",extraVolumes[0].secret.secretName=tls,extraVolumes[0].secret.defaultMode=288"
    more += ",extraVolumeMounts[0].name=more,extraVolumeMounts[0].mountPath=/run/dongting/more"
    for name in ("admin", "gateway"):
        more += f",settings.initial-{name}={release.public_keys[name]}"
    release.upgrade(f"{VALUES},settings.watches-max=2000000,settings.read-lease=true,{more}")
    budget = release.kubectl("get", "pdb", "db", "-o", "jsonpath={.spec.maxUnavailable}")
    check_equal(budget.text, "1")

    release.start(1)
    release.wait("startupProbe", 1)
    check(not release.pods[1].passes("readinessProbe"), "a node without a quorum is not ready")
    release.start(2)
    release.start(3)
    for ordinal, pod in release.pods.items():
        lib.until(lambda: "run `dtd --create` once" in pod.log(), "the node waits, and says why")
        pod.exec("dtd", "--create", "--data-dir", f"/var/lib/dongting/node-{ordinal}")
    release.wait("readinessProbe", 1, 2, 3)
    release.etcdctl(1, "put", "k", "kept")
    release.etcdctl(2, "--command-timeout", "1s", "get", "k", code=1, identity=False)

    for ordinal in (3, 2, 1):  # each at a new address
        release.start(ordinal)
        release.wait("readinessProbe", ordinal)
    release.wait("livenessProbe", 1, 2, 3)
    check_equal(release.etcdctl(3, "get", "k").lines, ["k", "kept"])

    dtctl = functools.partial(release.pods[1].exec, "dtctl")
    as_admin = ("--endpoint", f"tcp://db-2.{DOMAIN}:9332", "--key", release.admin_key, "access")
    for command in (("add", "backup", release.backup_key), ("grant", "backup", "backup")):
        release.network.run(workspace.program("dtctl"), *as_admin, *command)
    check_further_ports(release)
    got = json.loads(release.etcdctl(2, "get", "k", "-w", "json").text)
    release.etcdctl(2, "compact", str(got["header"]["revision"]))
    backups = workspace.directory("backups")
    save = ("snapshot", "save", f"{backups}/monday.db")
    check("permission denied" in release.etcdctl(2, *save, code=5).err, "not every client may save")
    release.etcdctl(2, "--user", f"backup:{password(release.backup_key)}", *save)
    save = ("backup", "save", f"{backups}/monday", "--encrypt-to", release.backup_key)
    as_backup = ("--endpoint", f"tcp://db-2.{DOMAIN}:9332", "--key", release.backup_key)
    release.network.run(workspace.program("dtctl"), *as_backup, *save)

    release.pods[2].stop()
    shutil.rmtree(release.pods.pop(2).volumes["data"])
    release.upgrade("replaced.2=102")
    release.start(2)
    release.wait("startupProbe", 2)
    dtctl("node", "replace", "2", "102", "--timeout", "2m")
    release.wait("readinessProbe", 2)

    release.pods[3].stop()
    shutil.rmtree(release.pods.pop(3).volumes["data"])
    release.start(3)
    lib.until(lambda: dtctl("plan", "ls").text.count("done") == 2, "node 3 rejoins", period_s=0.5)
    release.wait("readinessProbe", 3)
    check_equal(release.etcdctl(3, "get", "k").lines, ["k", "kept"])

    release.upgrade("replicas=4")
    release.start(4)
    dtctl("node", "add", "4", "--replicas", "4", "--timeout", "2m")
    release.wait("readinessProbe", 4)
    release.pods.pop(3).stop()
    release.etcdctl(4, "put", "with", "the votes of both new nodes")
    check_equal(release.etcdctl(2, "get", "k").lines, ["k", "kept"])
    check_a_restore(release, backups)


def check_further_ports(release):
    pod, host = release.pods[1], f"db-1.{DOMAIN}"
    check_equal(pod.exec("id", "-u").lines, ["1000620000"])
    pod.exec("test", "-r", "/run/dongting/more/tls.crt")
    pod.exec("sh", "-c", "dtctl backup save - | dtctl backup verify -")
    key = "/run/dongting/keys/cluster.key"
    public = pod.exec("dtctl", "key", "show", key, "-o", "json").record()["public_key"]
    token = lib.run(["base64", "-w0", release.admin_key]).text
    curl = ["curl", "-f", "--noproxy", "*", "--cacert", release.cert, "--oauth2-bearer", token]
    release.network.run(*curl, "-X", "PUT", "-d", "v", f"https://{host}:9334/v1/keys/http")
    client = f"Simple('tcp://{host}:9335', key=bytes.fromhex('{public}'), token='{token}')"
    code = (
        f"import sys; sys.path.append('{lib.ROOT}/tests/e2e'); from helpers.zmq_api import Simple"
    )
    ran = release.network.run(
        "/usr/bin/python3", "-Bc", f"{code}; print({client}(200, 'GET keys/http'))"
    )
    check_equal(ran.lines, ["b'v'"])


def check_a_restore(release, backups):
    for ordinal in list(release.pods):
        release.pods.pop(ordinal).stop()
    for ordinal in (1, 2, 3):
        shutil.rmtree(release.workspace.directory(f"data-db-{ordinal}"))
    release.workspace.file("data-db-3/node-3.restoring/left", "by an interrupted attempt")
    lib.run(["chown", "-R", "10001", backups, release.workspace.directory("data-db-3")])
    values = "restore.path=monday,restore.volume.persistentVolumeClaim.claimName=backups"
    release.plane.run("helm", "uninstall", "db")
    release.upgrade(f"{VALUES},clusterId=2,restore.keySecret=backup,{values}")
    for ordinal in (1, 2, 3):
        release.start(ordinal)
    release.wait("readinessProbe", 1, 2, 3)
    check_equal(release.etcdctl(3, "get", "--prefix", "").lines, ["k", "kept"])

    release.etcdctl(3, "put", "k", "later")
    release.start(3)
    check("nothing to restore" in release.pods[3].first_output, release.pods[3].first_output)
    release.wait("readinessProbe", 3)
    check_equal(release.etcdctl(3, "get", "k").lines, ["k", "later"])

    release.upgrade("created=true")
    release.pods[3].stop()
    shutil.rmtree(release.pods.pop(3).volumes["data"])
    try:
        release.start(3)
    except Failure as failure:
        check("node 3 has no data, but created is true" in str(failure), str(failure))
    else:
        raise Failure("a backup was restored into a running cluster")


if __name__ == "__main__":
    lib.main(globals())
