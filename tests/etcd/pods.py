"""pods - run the Pods of a manifest without a container engine, as a kubelet would start them.

Each Pod has its own network and an address on a private bridge, which nothing else is connected to. Each
container has its own mounts, runs as the Pod's user, and finds the programs of the build in its PATH.
The file /etc/hosts takes the place of the cluster's DNS. This needs root.
"""

import base64
import os
import re
import shlex
import shutil
import subprocess

import etcd_lib
import lib
from lib import check, until

PROGRAMS = "/run/programs"


class Network:
    def __init__(self, workspace, secrets):
        """`secrets` maps the name of a Secret to its field `data`."""
        if lib.run(["unshare", "--net", "--mount", "true"], code=None).code != 0:
            raise lib.Skipped("network namespaces need root")
        self.workspace = workspace
        self.secrets = secrets
        self.programs = workspace.directory("programs")
        for path in (*map(workspace.program, ("dtd", "dtctl")), etcd_lib.program(workspace)):
            shutil.copy(path, self.programs)
        self.addresses = {}
        self.last_address = 1
        self.hosts = workspace.file("hosts")
        self.hub = self.namespace()
        self.ip(self.hub, "link add hub type bridge", "addr add 10.9.0.1/24 dev hub")
        self.ip(self.hub, "link set hub up")

    def namespace(self):
        """A process that keeps a new network namespace alive."""
        holder = subprocess.Popen(["unshare", "--net", "cat"], stdin=subprocess.PIPE)
        self.workspace.processes.append(holder)
        own = os.readlink("/proc/self/ns/net")
        until(lambda: os.readlink(f"/proc/{holder.pid}/ns/net") != own, "a namespace exists")
        self.ip(holder, "link set lo up")
        return holder

    def ip(self, holder, *commands):
        enter = ["nsenter", f"--net=/proc/{holder.pid}/ns/net"]
        lib.run([*enter, "ip", "-batch", "-"], stdin="\n".join(commands).encode())

    def attach(self, name):
        """A namespace with an address that no Pod had before. The name then resolves to it."""
        holder = self.namespace()
        self.last_address += 1
        link, address = f"pod{self.last_address}", f"10.9.0.{self.last_address}"
        self.ip(self.hub, f"link add {link} type veth peer name eth0 netns {holder.pid}")
        self.ip(self.hub, f"link set {link} master hub up")
        self.ip(holder, f"addr add {address}/24 dev eth0", "link set eth0 up")
        self.addresses[name] = address
        with open(self.hosts, "r+", encoding="ascii") as hosts:  # in place, because it is mounted
            hosts.write("".join(f"{ip:15} {host}\n" for host, ip in self.addresses.items()))
        return holder, address

    def command(self, holder, arguments, script=""):
        """A command line that runs a program in a namespace, after a script that may mount things."""
        script = f'set -e; mount --bind {shlex.quote(self.hosts)} /etc/hosts; {script}\nexec "$@"'
        enter = ["nsenter", f"--net=/proc/{holder.pid}/ns/net", "unshare", "--mount"]
        return [*enter, "sh", "-c", script, "sh", *arguments]

    def run(self, *arguments, code=0):
        """Run a program outside the Pods, on their network."""
        return lib.run(self.command(self.hub, arguments), code=code)


class Pod:
    def __init__(self, network, manifest):
        self.network = network
        self.metadata, self.spec = manifest["metadata"], manifest["spec"]
        self.name = self.metadata["name"]
        self.containers = {each["name"]: each for each in self.spec["containers"]}
        self.first_steps = {each["name"]: each for each in self.spec.get("initContainers", [])}
        self.volumes = {each["name"]: self._volume(each) for each in self.spec["volumes"]}
        domain = f"{self.spec['subdomain']}.{self.metadata['namespace']}.svc.cluster.local"
        self.host = f"{self.spec['hostname']}.{domain}"
        self.holder, self.address = network.attach(self.host)
        self.log_path = os.path.join(network.workspace.path, f"{self.name}.log")
        self.processes = {}
        self.first_output = "".join(lib.run(self._inside(name)).text for name in self.first_steps)
        for name in self.containers:
            self._start(name)

    def _volume(self, volume):
        group = self.spec["securityContext"]["fsGroup"]
        if "secret" not in volume:
            folder = self.network.workspace.directory(volume["persistentVolumeClaim"]["claimName"])
            os.chown(folder, 0, group)
            os.chmod(folder, 0o2775)
            return folder
        secret, folder = volume["secret"], f"{self.name}-{volume['name']}"
        data = self.network.secrets[secret["secretName"]]
        for item in secret.get("items") or [{"key": key, "path": key} for key in data]:
            content = base64.b64decode(data[item["key"]])
            path = self.network.workspace.file(f"{folder}/{item['path']}", content)
            os.chown(path, 0, group)
            os.chmod(path, secret["defaultMode"])
        return self.network.workspace.directory(folder)

    def _inside(self, name, arguments=None):
        """The command line of a container, or of another program in it."""
        container = {**self.containers, **self.first_steps}[name]
        variables = {"PATH": f"{PROGRAMS}:/usr/bin:/bin"}

        def expand(text):
            def value(found):
                return variables.get(found[1], found[0]) if found[1] else "$"

            return re.sub(r"\$\$|\$\((\w+)\)", value, text)

        for variable in container["env"]:
            if "value" in variable:
                variables[variable["name"]] = expand(variable["value"])
            else:
                field = variable["valueFrom"]["fieldRef"]["fieldPath"]
                label = re.fullmatch(r"metadata\.labels\['(.*)'\]", field)[1]
                variables[variable["name"]] = self.metadata["labels"].get(label, "")  # as a kubelet
        mounts = [(self.network.programs, PROGRAMS, "ro")] + [
            (self.volumes[each["name"]], each["mountPath"], "ro" if each.get("readOnly") else "rw")
            for each in container["volumeMounts"]
        ]
        script = "mount -t tmpfs -o mode=755 none /run; mount -t tmpfs -o mode=755 none /var/lib"
        for source, target, mode in mounts:
            check(target.startswith(("/run/", "/var/lib/")), f"{target} is not in a private folder")
            script += f"; mkdir -p {target}; mount --bind -o {mode} {shlex.quote(source)} {target}"
        security = self.spec["securityContext"]
        user = [f"--reuid={security['runAsUser']}", f"--regid={security['runAsGroup']}"]
        command = ["setpriv", *user, f"--groups={security['fsGroup']}", "env", "-i", "-C", "/"]
        command += [f"{name}={value}" for name, value in variables.items()]
        command += arguments or map(expand, container["command"] + container["args"])
        return self.network.command(self.holder, command, script)

    def _start(self, name):
        with open(self.log_path, "ab") as log:
            self.processes[name] = subprocess.Popen(self._inside(name), stdout=log, stderr=log)
        self.network.workspace.processes.append(self.processes[name])

    def log(self):
        with open(self.log_path, errors="replace") as log:
            return log.read()

    def passes(self, probe):
        """Does every container pass this probe? A container that has ended is started again."""
        for name, container in self.containers.items():
            if self.processes[name].poll() is not None:
                self._start(name)
            request = container[probe]["httpGet"]
            ports = {port["name"]: port["containerPort"] for port in container["ports"]}
            url = f"http://{self.address}:{ports[request['port']]}{request['path']}"
            curl = ("curl", "--noproxy", "*", "-sf", "-m", str(container[probe]["timeoutSeconds"]))
            if self.network.run(*curl, url, code=None).code != 0:
                return False
        return True

    def exec(self, *arguments, code=0, stdin=b""):
        """As kubectl exec, in the first container."""
        first = next(iter(self.containers))
        return lib.run(self._inside(first, arguments), code=code, stdin=stdin)

    def stop(self):
        for process in self.processes.values():
            process.terminate()
        for process in self.processes.values():
            process.wait(self.spec["terminationGracePeriodSeconds"])
        self.holder.kill()
