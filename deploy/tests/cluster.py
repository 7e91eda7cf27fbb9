"""A real Kubernetes control plane, and a substitute for its kubelets that runs containers as plain processes."""

import json
import re
import ssl
import subprocess
import threading
import urllib.request
from base64 import b64decode
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from processes import Processes, until

Object = dict[str, Any]
API = "https://127.0.0.1:6443"
ETCD = "http://127.0.0.1:2379"
TOKEN = "test"
GPUS = 2
"""The number of nodes, each with one GPU."""


class Cluster:
    """etcd, the API server, the controllers and the scheduler. KEDA's kinds are accepted, but KEDA does not run."""

    def __init__(self, processes: Processes) -> None:
        self.processes = processes
        directory = processes.directory
        processes.environment["KUBECONFIG"] = str(directory / "kubeconfig")
        (directory / "tokens.csv").write_text(f"{TOKEN},admin,1,system:masters\n")
        processes.run("openssl", "genrsa", "-out", "accounts.key", "2048")
        processes.start(
            "etcd", "etcd", "--unsafe-no-fsync", f"--listen-client-urls={ETCD}", f"--advertise-client-urls={ETCD}"
        )
        flags = f"""--etcd-servers={ETCD} --bind-address=127.0.0.1 --advertise-address=127.0.0.1 --cert-dir=.
            --endpoint-reconciler-type=none --token-auth-file=tokens.csv --authorization-mode=AlwaysAllow
            --service-account-issuer=test --service-account-key-file=accounts.key
            --service-account-signing-key-file=accounts.key --service-cluster-ip-range=127.1.0.0/24
            --disable-admission-plugins=TaintNodesByCondition"""
        processes.start("apiserver", "kube-apiserver", *flags.split())
        self.kubectl(f"config set-cluster test --server={API} --certificate-authority=apiserver.crt")
        self.kubectl(f"config set-credentials test --token={TOKEN}")
        self.kubectl("config set-context test --cluster=test --user=test")
        self.kubectl("config use-context test")
        until("the API server", lambda: self.kubectl("get --raw=/readyz"))
        flags = "--kubeconfig=kubeconfig --secure-port=0 --leader-elect=false"
        controllers = (
            "--controllers=deployment,replicaset,statefulset,disruption,serviceaccount,persistentvolume-binder"
        )
        processes.start("controllers", "kube-controller-manager", controllers, *flags.split())
        processes.start("scheduler", "kube-scheduler", *flags.split())
        # Register the nodes. They exist only as API objects; Kubelet runs their pods.
        capacity = {"cpu": "64", "memory": "256Gi", "pods": "50", "nvidia.com/gpu": "1"}
        for n in range(GPUS):
            labels = {"kubernetes.io/hostname": f"node{n}", "kubernetes.io/os": "linux"}
            self.request(
                "/api/v1/nodes", {"metadata": {"name": f"node{n}", "labels": labels}, "status": {"capacity": capacity}}
            )
        # Define the kinds of KEDA, an autoscaler, with a schema that accepts anything.
        for kind in ("ScaledObject", "TriggerAuthentication"):
            plural = f"{kind.lower()}s"
            schema = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
            version = {"name": "v1alpha1", "served": True, "storage": True, "schema": {"openAPIV3Schema": schema}}
            spec = {
                "group": "keda.sh",
                "scope": "Namespaced",
                "names": {"kind": kind, "plural": plural},
                "versions": [version],
            }
            self.request(
                "/apis/apiextensions.k8s.io/v1/customresourcedefinitions",
                {"metadata": {"name": f"{plural}.keda.sh"}, "spec": spec},
            )
        self.kubectl("wait --for=condition=Established crd --all --timeout=120s")

    def kubectl(self, arguments: str) -> str:
        return self.processes.run("kubectl", *arguments.split())

    def request(self, path: str, body: Object | None = None, method: str | None = None) -> Any:
        """Calls the API server. The default method is POST with a body, and GET without."""
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        headers = {"Authorization": f"Bearer {TOKEN}", "Content-Type": kind}
        request = urllib.request.Request(
            API + path, json.dumps(body).encode() if body else None, headers, method=method
        )
        context = ssl.create_default_context(cafile=self.processes.directory / "apiserver.crt")
        with urllib.request.urlopen(request, context=context, timeout=60) as response:
            return json.load(response)

    def add_volume(self, mode: str) -> None:
        spec = {"capacity": {"storage": "50Gi"}, "accessModes": [mode], "hostPath": {"path": "/unused"}}
        self.request("/api/v1/persistentvolumes", {"metadata": {"generateName": "volume-"}, "spec": spec})


class Kubelet(threading.Thread):
    """Runs the scheduled pods of a namespace.

    It ignores images, security contexts and limits. In a container's command and variables, it replaces each mount
    path with a directory, and 0.0.0.0 with the pod's own loopback address.
    """

    def __init__(self, cluster: Cluster, namespace: str) -> None:
        super().__init__(daemon=True)
        self.cluster = cluster
        self.namespace = namespace
        self.path = f"/api/v1/namespaces/{namespace}"
        self.running: dict[str, subprocess.Popen[bytes]] = {}
        self.draining: set[str] = set()
        self.stopped = threading.Event()

    def run(self) -> None:
        while not self.stopped.wait(1):
            for pod in self.pods():
                try:
                    self.sync(pod)
                except OSError as error:  # a missing secret or a deleted pod; a kubelet retries too
                    print(pod["metadata"]["name"], error)
        for process in self.running.values():
            process.kill()
            process.wait()

    def pods(self) -> list[Object]:
        return list(self.cluster.request(f"{self.path}/pods")["items"])

    def volume(self, name: str) -> Path:
        return self.cluster.processes.directory / self.namespace / name

    def sync(self, pod: Object) -> None:
        """Takes a pod's next step: ends a deleted one, starts or restarts a scheduled one, or reports its readiness."""
        name = pod["metadata"]["name"]
        uid = pod["metadata"]["uid"]
        process = self.running.get(uid)
        alive = process is not None and process.poll() is None
        if "deletionTimestamp" in pod["metadata"]:
            if not alive:
                self.cluster.request(f"{self.path}/pods/{name}?gracePeriodSeconds=0", method="DELETE")
            elif process and uid not in self.draining:
                self.draining.add(uid)
                process.terminate()
        elif not alive and "nodeName" in pod["spec"]:
            self.running[uid] = self.launch(pod)
        elif alive:
            ready = {"type": "Ready", "status": str(self.probe(pod))}
            # Patch the status only if no condition has this type and status yet; <= tests for a subset.
            if not any(ready.items() <= condition.items() for condition in pod["status"]["conditions"]):
                ready["lastTransitionTime"] = datetime.now(UTC).isoformat(timespec="seconds")
                status = {"status": {"phase": "Running", "conditions": [ready]}}
                self.cluster.request(f"{self.path}/pods/{name}/status", status, "PATCH")

    def probe(self, pod: Object) -> bool:
        (container,) = pod["spec"]["containers"]
        if "readinessProbe" not in container:
            return True
        get = container["readinessProbe"]["httpGet"]
        (port,) = [port["containerPort"] for port in container["ports"] if port["name"] == get["port"]]
        try:
            urllib.request.urlopen(f"http://{address(pod)}:{port}{get['path']}", timeout=5).close()
        except OSError:
            return False
        return True

    def secret(self, name: str) -> dict[str, str]:
        data = self.cluster.request(f"{self.path}/secrets/{name}")["data"]
        return {key: b64decode(value).decode() for key, value in data.items()}

    def launch(self, pod: Object) -> subprocess.Popen[bytes]:
        """Prepares the volumes and the environment of a pod's only container, and starts its command."""
        name = pod["metadata"]["name"]
        (container,) = pod["spec"]["containers"]
        volumes = {volume["name"]: volume for volume in pod["spec"]["volumes"]}
        # local maps an address or a path in the container to its substitute on this machine.
        local = {"0.0.0.0": address(pod)}
        for mount in container["volumeMounts"]:
            volume = volumes[mount["name"]]
            directory = self.volume(volume.get("persistentVolumeClaim", {}).get("claimName", f"{mount['name']}-{name}"))
            directory.mkdir(parents=True, exist_ok=True)
            local[mount["mountPath"]] = str(directory)
            if "secret" in volume:
                for key, value in self.secret(volume["secret"]["secretName"]).items():
                    (directory / key).write_text(value)

        variables: dict[str, str] = {}

        def expand(text: str) -> str:
            """Substitutes the keys of local, and then expands $(NAME) and the escape $$, as Kubernetes does."""
            text = re.sub(rf"(?<![\w/])({'|'.join(map(re.escape, local))})\b", lambda m: local[m[1]], text)
            return re.sub(r"\$\$|\$\((\w+)\)", lambda m: variables.get(m[1], m[0]) if m[1] else "$", text)

        for source in container.get("envFrom", []):
            variables |= self.secret(source["secretRef"]["name"])
        for variable in container["env"]:
            source = variable.get("valueFrom", {})
            if "fieldRef" in source:
                value = pod["metadata"][source["fieldRef"]["fieldPath"].removeprefix("metadata.")]
            elif "secretKeyRef" in source:
                value = self.secret(source["secretKeyRef"]["name"])[source["secretKeyRef"]["key"]]
            else:
                value = expand(variable["value"])
            variables[variable["name"]] = value
        command = map(expand, container["command"] + container.get("args", []))
        return self.cluster.processes.start(name, *command, **variables)


def address(pod: Object) -> str:
    """A server's address follows from its ordinal. The other pods listen on no port."""
    return f"127.0.1.{int(pod['metadata']['labels'].get('apps.kubernetes.io/pod-index', 99)) + 1}"
