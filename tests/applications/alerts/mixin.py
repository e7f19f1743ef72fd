"""etcd's own alert rules and Grafana dashboards, from its published Go module, as data that Prometheus can evaluate.

The files stay in Go's module cache: nothing of them is copied into this repository.
"""

import json
import os
import pathlib
import re
import subprocess

MODULE = "go.etcd.io/etcd/v3@v3.7.5"
#: So many times faster than in production pass the times in rules: `for`, and the ranges of expressions.
SPEED = 20
SECONDS = {"s": 1, "m": 60, "h": 3600}

# The newest dashboard is written with a library for Grafana. Its queries need only these two functions of it.
LIBRARY = "github.com/grafana/grafonnet/gen/grafonnet-v10.0.0/main.libsonnet"
QUERIES_ONLY = "{ query: { prometheus: { new(source, expr): { expr: expr }, withLegendFormat(text): {} } } }"
PROGRAM = """
local config = (import 'config.libsonnet') + { _config+:: { grafana7x: true } };
{
  groups: (config + (import 'alerts/alerts.libsonnet')).prometheusAlerts.groups,
  queries: (import 'dashboards/targets.libsonnet')({ datasource: { name: '' } }, config._config),
  rows: (config + (import 'dashboards/etcd-grafana7x.libsonnet')).grafanaDashboards['etcd.json'].rows,
}
"""


def _read(work):
    module = subprocess.run(["go", "mod", "download", "-json", MODULE], cwd=work, check=True, stdout=subprocess.PIPE,
                            env={**os.environ, "GOFLAGS": "", "GOTOOLCHAIN": "local"}).stdout
    folder = pathlib.Path(json.loads(module)["Dir"]) / "contrib" / "mixin"
    library = work / "jsonnet" / LIBRARY
    library.parent.mkdir(parents=True, exist_ok=True)
    library.write_text(QUERIES_ONLY)
    return json.loads(subprocess.run(["jsonnet", "-J", work / "jsonnet", "-J", folder, "-e", PROGRAM], check=True,
                                     stdout=subprocess.PIPE).stdout)


def _faster(text):
    """Divides each duration, such as those of "[15m:1m]" and "10m"."""
    return re.sub(r"\b(\d+)([smh])\b", lambda found: f"{max(1, int(found[1]) * SECONDS[found[2]] // SPEED)}s", text)


def _faster_expression(text):
    text = re.sub(r"\[[^]]+\]", lambda found: _faster(found[0]), text)
    return text.replace("4*60*60", str(4 * 60 * 60 // SPEED))  # how far predict_linear looks ahead


class Mixin:
    """`groups`: the alert rules, made faster. `panels`: [name, expression] of each query of the dashboards, for the job `job`."""

    def __init__(self, work, job):
        data = _read(work)
        self.groups = data["groups"]
        for rule in (rule for group in self.groups for rule in group["rules"]):
            rule["expr"] = _faster_expression(rule["expr"])
            rule["for"] = _faster(rule["for"])
        found = [(name, query["expr"]) for name, query in data["queries"].items()]
        found += [(panel["title"], target["expr"]) for row in data["rows"] for panel in row["panels"]
                  for target in panel["targets"]]
        # Grafana's range for a scrape interval of 30 seconds.
        self.panels = [(name, text.replace("$cluster", job).replace("$__rate_interval", "2m")) for name, text in found]

    @property
    def alerts(self):
        """Name and severity of each alert."""
        return {(rule["alert"], rule["labels"]["severity"]) for group in self.groups for rule in group["rules"]}
