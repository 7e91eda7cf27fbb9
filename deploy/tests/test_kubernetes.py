"""The chart and the plain manifests, in namespaces that enforce the Pod Security Standard "restricted"."""

import json
import os
import ssl
import urllib.request
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import pytest

from cluster import GPUS, Cluster, Kubelet
from processes import ROOT, Processes, until

NVIDIA_SMI = """#!/bin/sh
case "$*" in *query-gpu*) echo "0, GPU-$NAME, NVIDIA L4, 23034, 550.54.15, 0" ;; esac
"""


@pytest.fixture(scope="module")
def cluster(processes: Processes) -> Iterator[Cluster]:
    smi, hosts = processes.directory / "nvidia-smi", processes.directory / "hosts"
    smi.write_text(NVIDIA_SMI)
    smi.chmod(0o755)
    hosts.write_text("127.0.0.1 localhost\n")
    processes.run("mount", "--bind", str(hosts), "/etc/hosts")  # in the tests' own mount namespace
    processes.environment |= {
        "PATH": f"{processes.directory}:{os.environ['PATH']}",
        "PYTHONPATH": str(ROOT / "python/src"),
        "EXAMPLES": str(ROOT / "examples/python"),
    }
    yield Cluster(processes)
    processes.run("umount", "/etc/hosts")


class Release:
    """An installation of Hone, as its operator sees it."""

    def __init__(self, cluster: Cluster, name: str, namespace: str, domain: str) -> None:
        self.cluster, self.processes, self.name, self.namespace = cluster, cluster.processes, name, namespace
        self.kubelet = Kubelet(cluster, namespace)
        self.token_file = self.kubelet.volume(f"data-{name}-0") / "operator.token"
        self.hosts = [name, f"{name}.{namespace}", f"{name}.{namespace}.svc", f"{name}.{namespace}.svc.{domain}"]
        self.ca = ""

    def kubectl(self, arguments: str) -> str:
        return self.cluster.kubectl(f"--namespace={self.namespace} {arguments}")

    def hone(self, arguments: str) -> str:
        return self.processes.run("hone", *arguments.split(), HONE_TOKEN_FILE=str(self.token_file))

    def get(self, url: str, token: str) -> Any:
        """Requests a URL as curl or KEDA would: with the CA, and with the check of the host name."""
        request = urllib.request.Request(url, headers={"Authorization": f"Bearer {token.strip()}"})
        with urllib.request.urlopen(
            request, context=ssl.create_default_context(cadata=self.ca), timeout=60
        ) as response:
            return json.load(response)

    def workers(self) -> set[str]:
        return {worker["name"] for worker in json.loads(self.hone("worker list -o json")) or []}

    def pods(self, app: str) -> list[dict[str, Any]]:
        return [pod for pod in self.kubelet.pods() if pod["metadata"]["labels"]["app"] == app]

    def make(self, options: str) -> None:
        made = json.loads(self.hone(f"make -n 20 --unit-size 10 --yes -o json {options}"))
        assert (made["state"], made["committed"]) == ("done", 20)

    def check_service_names(self, *more: str) -> None:
        for host in [*self.hosts, *more]:
            assert self.get(f"https://{host}:7070/v1/status", self.token_file.read_text())

    def check_worker_update(self, replicas: int) -> None:
        app, image = f"{self.name}-worker", f"renderer:{replicas}"
        self.kubectl(f"scale deployment/{app} --replicas={replicas}")
        until("all pods", lambda: len(self.pods(app)) == replicas and len(self.workers()) == GPUS)
        old = self.workers()
        self.kubectl(f"set image deployment/{app} worker={image}")
        until("new workers", lambda: len(self.workers() - old) == GPUS)
        assert {pod["spec"]["containers"][0]["image"] for pod in self.pods(app)} == {image}

    def check_triggers(self, count: int) -> None:
        """Each of KEDA's triggers finds a number, with the token that it refers to."""
        scaled = json.loads(self.kubectl("get scaledobjects -o json"))["items"]
        assert len(scaled) == count
        for spec in (item["spec"] for item in scaled):
            self.kubectl(f"get deployment {spec['scaleTargetRef']['name']}")
            (trigger,) = spec["triggers"]
            authentication = json.loads(
                self.kubectl(f"get triggerauthentication {trigger['authenticationRef']['name']} -o json")
            )
            (secret,) = authentication["spec"]["secretTargetRef"]
            value = self.get(trigger["metadata"]["url"], self.kubelet.secret(secret["name"])[secret["key"]])
            for field in trigger["metadata"]["valueLocation"].split("."):
                value = value[field]
            assert value >= 0
            assert int(trigger["metadata"]["targetValue"]) > 0


@contextmanager
def prepared(cluster: Cluster, name: str, namespace: str, domain: str) -> Iterator[Release]:
    """Provides what a cluster has before Hone is installed: a namespace, volumes, DNS, kubelets and the CA's secret."""
    release, processes = Release(cluster, name, namespace, domain), cluster.processes
    if namespace != "default":
        cluster.kubectl(f"create namespace {namespace}")
    cluster.kubectl(f"label namespace {namespace} pod-security.kubernetes.io/enforce=restricted")
    # The service leads to the second server, which is a follower at first.
    hosts = ["127.0.0.1 localhost", f"127.0.1.2 {' '.join(release.hosts)} hone.example"]
    for n in range(3):
        cluster.add_volume("ReadWriteOnce")
        hosts.append(f"127.0.1.{n + 1} {name}-{n}.{name}-nodes.{namespace}.svc")
    (processes.directory / "hosts").write_text("\n".join(hosts) + "\n")
    release.ca = processes.run("hone", "cluster", "ca", "--create", f"{name}.key")
    release.kubectl(f"create secret generic {name}-ca --from-file=ca.key={name}.key")
    release.kubelet.start()
    try:
        yield release
    finally:
        release.kubelet.stopped.set()
        release.kubelet.join()
        release.kubectl("scale deployments,statefulsets --all --replicas=0")  # frees the GPUs
        release.kubectl("delete pods --all --force")


def test_plain_manifests(cluster: Cluster) -> None:
    with prepared(cluster, "hone", "default", "cluster.local") as release:
        release.kubectl(f"create secret generic hone-lake --from-literal=LAKE={release.kubelet.volume('lake')}")
        release.kubectl(f"apply --validate=strict -f {ROOT}/deploy/kubernetes")
        release.kubectl("rollout status statefulset/hone")
        for secret, role in {"worker": "worker", "gates": "gate", "keda": "viewer"}.items():
            token = release.hone(f"token create {secret} --role {role}").strip()
            release.kubectl(f"create secret generic hone-{secret} --from-literal=token={token}")
        release.hone(f"space put {ROOT}/examples/shapes/space.yaml")
        until("a worker", release.workers)
        until("a gate machine", lambda: "hone-gates-" in release.hone("gate list --machines"))
        release.make("--space shapes --generator shapes")
        release.check_service_names()
        release.check_triggers(2)

        # An update finishes without a spare GPU, also if an autoscaler has asked for more workers than there are GPUs.
        release.check_worker_update(replicas=GPUS)
        release.check_worker_update(replicas=4 * GPUS)


def test_chart_under_another_name(cluster: Cluster) -> None:
    with prepared(cluster, "synth", "vision", "corp.example") as release:
        cluster.add_volume("ReadWriteMany")
        claim = {"accessModes": ["ReadWriteMany"], "resources": {"requests": {"storage": "1Gi"}}}
        cluster.request(f"{release.kubelet.path}/persistentvolumeclaims", {"metadata": {"name": "lake"}, "spec": claim})
        helm = [f"{ROOT}/.ci/tool", "helm", "--namespace=vision"]
        chart = ["synth", f"{ROOT}/deploy/chart", f"--values={ROOT}/deploy/tests/values.yaml"]
        notes = release.processes.run(*helm, "install", *chart)

        # The commands that Helm prints create the secrets. Only "kubectl exec" is replaced, since it needs a kubelet.
        shell = """kubectl() {
            if [[ $3 == exec ]]; then shift 5; "${@/\\/data/$DATA}"; else command kubectl "$@"; fi
        }\n""" + "\n".join(line for line in notes.splitlines() if line.startswith("  "))
        release.processes.run("bash", "-ec", shell, DATA=str(release.token_file.parent))
        release.hone(f"space put {ROOT}/examples/python/space.yaml")
        until("a worker of each pool", lambda: len(release.workers()) == 2)
        until("a gate machine", lambda: "synth-gates-" in release.hone("gate list --machines"))
        release.make("--space parts --generator parts --gates sharp")
        release.check_service_names("hone.example")
        release.check_triggers(3)

        # A new image replaces the servers one at a time, and the cluster keeps its data.
        before = {pod["metadata"]["uid"] for pod in release.pods("synth")}
        release.processes.run(*helm, "upgrade", *chart, "--set=image=registry.example/hone:2")
        until("new servers", lambda: not before & {pod["metadata"]["uid"] for pod in release.pods("synth")})
        release.kubectl("rollout status statefulset/synth")
        release.make("--space parts --generator parts --gates sharp --name after-upgrade")
        assert len(json.loads(release.hone("campaign list -o json"))) == 2
