"""kube_lib - a control plane of Kubernetes for tests: kube-apiserver, and a scheduler or controllers if wanted.

The programs come from the directory in KUBE_BIN, or else from scripts/deps-kubernetes. They listen on
127.0.0.1 only. There is no kubelet, so a Pod is placed but never runs.
"""

from __future__ import annotations

import http.client
import json
import os
import secrets
import ssl
import subprocess
from typing import Any

from etcd_lib import need
import lib
from lib import Failure, Workspace, check, until

INSTALLED = os.path.join(lib.ROOT, "build/kubernetes-1.34/bin")
WAIT_S = 180  # On a busy machine, the apiserver needs many times its usual few seconds to start.


def program(name: str) -> str:
    """The path of kube-apiserver, kubectl, helm and so on. Skips the test if it is missing."""
    path = os.path.join(os.environ.get("KUBE_BIN") or INSTALLED, name)
    if not os.access(path, os.X_OK):
        raise lib.Skipped(f"{name} is not installed; run scripts/deps-kubernetes, or set KUBE_BIN")
    return path


class ControlPlane:
    """The address, certificate and administrator stay the same when the apiserver is started again."""

    def __init__(self, workspace: Workspace) -> None:
        program("kube-apiserver")
        self.workspace = workspace
        self.folder = workspace.directory("kubernetes")
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        (self.port,) = lib.free_ports(1)
        self.token = secrets.token_hex(16)
        self.cert, self.key = (os.path.join(self.folder, name) for name in ("tls.pem", "tls.key"))
        options = (
            "-x509 -newkey rsa:2048 -nodes -subj /CN=kubernetes -addext subjectAltName=IP:127.0.0.1"
        )
        lib.run([need("openssl"), "req", *options.split(), "-keyout", self.key, "-out", self.cert])
        self.tls = ssl.create_default_context(cafile=self.cert)
        controller = secrets.token_hex(16)
        self.tokens = workspace.file(
            "kubernetes/tokens",
            f"{self.token},admin,1,system:masters\n{controller},system:kube-controller-manager,2\n",
        )
        self.kubeconfig = self._write_config("kubeconfig", self.token)
        self.controller_config = self._write_config("controller", controller)

    def _write_config(self, name: str, token: str) -> str:
        cluster = {"server": f"https://127.0.0.1:{self.port}", "certificate-authority": self.cert}
        config = {
            "apiVersion": "v1",
            "kind": "Config",
            "clusters": [{"name": "test", "cluster": cluster}],
            "users": [{"name": "test", "user": {"token": token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
            "current-context": "test",
        }
        path = self.workspace.file(f"kubernetes/{name}", json.dumps(config))
        os.chmod(path, 0o600)
        return path

    def environment(self) -> dict[str, str]:
        """For kubectl, helm and the servers: it names this cluster, and no other one or a proxy."""
        return {"PATH": os.environ["PATH"], "HOME": self.folder, "KUBECONFIG": self.kubeconfig}

    def _start(self, name: str, *flags: str) -> None:
        with open(os.path.join(self.folder, f"{name}.log"), "ab") as log:
            # pylint: disable=consider-using-with
            self.processes[name] = subprocess.Popen(
                [program(name), *flags],
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                cwd=self.folder,
                env=self.environment(),
            )
        self.workspace.processes.append(self.processes[name])

    def log(self, name: str) -> str:
        with open(os.path.join(self.folder, f"{name}.log"), errors="replace") as log:
            return log.read()

    def wait(self, condition: Any, what: str) -> Any:
        """As lib.until, but fails at once if a program has ended, and shows the ends of the logs."""

        def look() -> Any:
            for name, process in self.processes.items():
                check(process.poll() is None, f"{name} ended with code {process.returncode}")
            return condition()

        try:
            return until(look, what, wait_s=WAIT_S, period_s=0.1)
        except Failure as failure:
            logs = "".join(f"\n--- {name}\n{self.log(name)[-2000:]}" for name in self.processes)
            raise Failure(f"{failure}{logs}") from None

    def start_apiserver(self, etcd_servers: str, *flags: str) -> ControlPlane:
        """Returns when it is ready and has the namespace `default`."""
        self._start(
            "kube-apiserver",
            f"--etcd-servers={etcd_servers}",
            "--bind-address=127.0.0.1",
            "--advertise-address=127.0.0.1",
            "--endpoint-reconciler-type=none",  # The reconciler refuses a loopback address.
            f"--secure-port={self.port}",
            f"--tls-cert-file={self.cert}",
            f"--tls-private-key-file={self.key}",
            f"--token-auth-file={self.tokens}",
            "--authorization-mode=AlwaysAllow",
            "--service-cluster-ip-range=10.96.0.0/24",
            "--service-account-issuer=https://kubernetes.invalid",
            f"--service-account-key-file={self.key}",
            f"--service-account-signing-key-file={self.key}",
            # These two wait for controllers that a test may not run.
            "--disable-admission-plugins=ServiceAccount,TaintNodesByCondition",
            *flags,
        )
        for path in ("/readyz", "/api/v1/namespaces/default"):
            self.wait(lambda path=path: self._answers(path), f"the apiserver answers {path}")
        return self

    def start_scheduler(self, *flags: str) -> None:
        self._start("kube-scheduler", f"--kubeconfig={self.kubeconfig}", "--secure-port=0", *flags)

    def start_controllers(self, names: str) -> None:
        """Run kube-controller-manager with only these controllers, such as "statefulset,disruption"."""
        self._start(
            "kube-controller-manager",
            f"--kubeconfig={self.controller_config}",
            f"--controllers={names}",
            "--leader-elect=false",
            "--secure-port=0",
        )

    def kill(self, name: str) -> None:
        process = self.processes.pop(name)
        process.kill()
        process.wait()

    def request(self, method: str, path: str, body: Any = None) -> tuple[int, bytes]:
        """The status and the body of the apiserver's response."""
        connection = http.client.HTTPSConnection(
            "127.0.0.1", self.port, context=self.tls, timeout=WAIT_S
        )
        try:
            connection.request(
                method,
                path,
                None if body is None else json.dumps(body),
                {"Authorization": f"Bearer {self.token}", "Content-Type": "application/json"},
            )
            response = connection.getresponse()
            return response.status, response.read()
        finally:
            connection.close()

    def _answers(self, path: str) -> bool:
        try:
            return self.request("GET", path)[0] == 200
        except (OSError, http.client.HTTPException):
            return False

    def call(self, method: str, path: str, body: Any = None) -> Any:
        """The object in the response. Fails unless the request succeeds."""
        status, text = self.request(method, path, body)
        check(status < 300, f"{method} {path}: {status} {text[:500]!r}")
        return json.loads(text)

    def run(self, name: str, *arguments: str, code: int | None = 0, stdin: bytes = b"") -> lib.Ran:
        """Run kubectl or helm against this cluster."""
        command = [program(name), *arguments]
        return lib.run(command, code=code, stdin=stdin, env=self.environment(), wait_s=WAIT_S)
