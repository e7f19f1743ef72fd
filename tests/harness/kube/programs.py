"""Kubernetes' programs: ready ones from conda-forge, or built from their published Go modules. And etcd, built from its modules.
Everything is written under build/."""

import os
import pathlib
import re
import shutil
import subprocess

VERSION = "1.34.3"  # the newest on conda-forge
SOURCE_VERSION = "1.37.3"  # the newest published module
ETCD_VERSION = "3.7.5"  # of bench/peers/go.mod
ROOT = pathlib.Path(__file__).resolve().parents[3]
BUILD = ROOT / "build" / "kubernetes"
# provide_kubernetes in ./dev fetches these three.
RUNTIME = ROOT / "build/peers/containerd"
COREDNS = ROOT / "build/peers/coredns/bin/coredns"
HELM = ROOT / "build/peers/helm/bin/helm"
PROGRAMS = ("kube-apiserver", "kube-controller-manager", "kube-scheduler", "kube-proxy", "kubelet", "kubeadm", "kubectl")
MODULE = "k8s.io/kubernetes"
#: The packages that keep the version; without it kubectl and the API server say v0.0.0.
VERSIONED = ("k8s.io/component-base/version", "k8s.io/client-go/pkg/version")


def kubernetes(from_source):
    """The version of Kubernetes and the folder with its programs. Without micromamba they are built from source."""
    if from_source:
        return SOURCE_VERSION, build_kubernetes(SOURCE_VERSION)
    command = shutil.which("micromamba")
    if command is None:
        return VERSION, build_kubernetes(VERSION)
    folder = BUILD / VERSION
    if not all((folder / "bin" / name).exists() for name in PROGRAMS):
        print(f"fetching Kubernetes {VERSION} from conda-forge", flush=True)
        subprocess.run([command, "create", "-y", "-q", "-p", folder, "-c", "conda-forge", "--override-channels",
                        f"kubernetes-server={VERSION}", f"kubernetes-client={VERSION}"], check=True, stdout=subprocess.DEVNULL)
    return VERSION, folder / "bin"


def go(*words, directory, **environment):
    """Runs Go and returns what it prints."""
    if shutil.which("go") is None:
        raise FileNotFoundError("no Go on this machine, and Debian's is too old. Install Go 1.27 from https://go.dev/dl, "
                                "or install micromamba and add --peer none")
    return subprocess.run(["nice", "go", *words], cwd=directory, check=True, stdout=subprocess.PIPE, text=True,
                          env={**os.environ, **environment}).stdout


def main_module(version, published):
    """A go.mod from that of Kubernetes, which names some modules by their folders in its repository. They are published too,
    under the same version, but for the first number."""
    staged = re.findall(r"^\t(\S+) => \./staging/", published, re.M)
    required = re.findall(r"^require \(.*?^\)\n", published, re.M | re.S)
    replaced = "".join(f"\t{name} => {name} v0.{version.partition('.')[2]}\n" for name in staged)
    return "\n".join(["module quorate/build/kubernetes\n", re.search(r"^go .*\n", published, re.M).group(),
                      f"require {MODULE} v{version}\n", *required, f"replace (\n{replaced})\n"])


def build_kubernetes(version):
    """The folder of Kubernetes' programs. The first call compiles them, which takes some 20 minutes of CPU."""
    folder = BUILD / f"{version}-source"
    if all((folder / name).exists() for name in PROGRAMS):
        return folder
    print(f"building Kubernetes {version} in {folder.relative_to(ROOT)}; this happens once", flush=True)
    source = folder / "source"
    source.mkdir(parents=True, exist_ok=True)
    (source / "go.mod").write_text("module quorate/build/kubernetes\n")
    described = go("mod", "download", "-json", f"{MODULE}@v{version}", directory=source)
    published = re.search(r'"GoMod": "(.*)"', described).group(1)
    (source / "go.mod").write_text(main_module(version, pathlib.Path(published).read_text()))
    major, minor, _ = version.split(".")
    flags = " ".join(f"-X {name}.gitVersion=v{version} -X {name}.gitMajor={major} -X {name}.gitMinor={minor}"
                     for name in VERSIONED)
    go("build", "-ldflags", f"-s -w {flags}", "-o", f"{folder}/", *(f"{MODULE}/cmd/{name}" for name in PROGRAMS),
       directory=source, GOFLAGS="-mod=mod", CGO_ENABLED="0")
    return folder


def etcd():
    """The etcd that bench/peers names, built as bench/run does it."""
    binary = ROOT / "build" / "peers" / "etcd"
    binary.parent.mkdir(parents=True, exist_ok=True)
    go("build", "-o", f"{binary.parent}/", "./etcd", directory=ROOT / "bench" / "peers", GOFLAGS="-buildvcs=false")
    return binary


if __name__ == "__main__":
    kubernetes(from_source=False)
