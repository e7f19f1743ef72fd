"""Runs peers/load, which uses etcd's own Go client."""

import os
import subprocess


def scheme_of(cluster):
    return "https" if cluster.tls_flags else "http"


def reports(nodes, kind, operations, connections, clients, *flags):
    """Yields the figures of each `-interval` when it ends, and then those of the whole run."""
    endpoints = ",".join(f"{scheme_of(node.cluster)}://{node.endpoint}" for node in nodes)
    command = ["timeout", "--foreground", "15m", os.environ["QUORATE_PEER_LOAD"], f"-endpoints={endpoints}", f"-kind={kind}",
               f"-total={operations}", f"-connections={connections}", f"-clients={clients}", *flags]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as client:
        try:
            for line in client.stdout:
                yield {name: float(value) for name, value in (pair.split("=") for pair in line.split())}
        except GeneratorExit:  # the caller has seen enough
            client.terminate()
            raise
    if client.returncode != 0:
        raise RuntimeError(f"load: exit code {client.returncode}")


def load(*arguments):
    """The figures of a whole run, with the arguments of reports(). Fails if a request has failed."""
    *_, figures = reports(*arguments)
    if figures["errors"] > 0:
        raise RuntimeError(f"load: {figures}")
    return figures
