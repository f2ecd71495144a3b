"""The Helm chart, by the steps of docs/HELM.md. A real apiserver and controller manager make its Pods."""

import functools
import os
import shutil

import etcd_lib
import kube_lib
import lib
from lib import Failure, check, check_equal
from pods import Network, Pod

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
        f"{VALUES},gateway.clientCertificate=false": "clientCertificate",
    }.items():
        check(cause in render(values, 1).err, f"{values} is refused with '{cause}'")
    check("dtetcd" not in render(f"{VALUES},gateway.enabled=false", 0).text, "no gateway")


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
        lib.run([workspace.program("dtctl"), "key", "new", gateway, "--cluster", cluster])
        shown = lib.run([workspace.program("dtctl"), "key", "show", gateway])
        self.gateway_public_key = dict(map(str.split, shown.lines))["public_key"]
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
    release.upgrade(f"{VALUES},settings.watches-max=2000000,settings.read-lease=true")
    budget = release.kubectl("get", "pdb", "db", "-o", "jsonpath={.spec.maxUnavailable}")
    check_equal(budget.text, "1")

    release.start(1)
    release.wait("startupProbe", 1)
    check(not release.pods[1].passes("readinessProbe"), "a node without a quorum is not ready")
    release.start(2)
    release.start(3)
    release.wait("readinessProbe", 1, 2, 3)
    release.etcdctl(1, "put", "k", "kept")
    release.etcdctl(2, "--command-timeout", "1s", "get", "k", code=1, identity=False)

    release.upgrade("created=true")
    for ordinal in (3, 2, 1):  # each at a new address
        release.start(ordinal)
        release.wait("readinessProbe", ordinal)
    release.wait("livenessProbe", 1, 2, 3)
    check_equal(release.etcdctl(3, "get", "k").lines, ["k", "kept"])

    dtctl = functools.partial(release.pods[1].exec, "dtctl")
    cluster_key = "--cluster=/run/dongting/keys/cluster.key"
    dtctl("access", "init", "/var/lib/dongting/admin.key", cluster_key, "--open")
    dtctl("access", "add", "gateway")
    for path in ("etcd", "etcd-members", "etcd-auth"):
        dtctl("access", "grant", "gateway", "all", path)
    dtctl("access", "add", "gateway", release.gateway_public_key)
    dtctl("access", "revoke", "anyone", "all", ".")
    check_equal(release.etcdctl(2, "get", "k").lines, ["k", "kept"])

    release.pods[2].stop()
    shutil.rmtree(release.pods.pop(2).volumes["data"])
    release.upgrade("replaced.2=102")
    release.start(2)
    release.wait("startupProbe", 2)
    dtctl("node", "replace", "2", "102", "--timeout", "2m")
    release.wait("readinessProbe", 2)

    release.upgrade("replicas=4")
    release.start(4)
    dtctl("node", "add", "4", "--replicas", "4", "--timeout", "2m")
    release.wait("readinessProbe", 4)
    release.pods.pop(3).stop()
    release.etcdctl(4, "put", "with", "the votes of both new nodes")
    check_equal(release.etcdctl(2, "get", "k").lines, ["k", "kept"])


if __name__ == "__main__":
    lib.main(globals())
