"""A Prometheus that reads the metrics of a cluster each second and evaluates alert rules."""

import json
import subprocess
import urllib.error
import urllib.parse
import urllib.request

from processes import free_ports, wait_for


class Prometheus:
    """Use as a context manager. `binary`: the server; promtool is beside it. `groups`: the rules."""

    def __init__(self, binary, directory, job, targets, groups):
        self.address = f"127.0.0.1:{free_ports(1)[0]}"
        self._log = open(directory / "prometheus.log", "wb")
        # JSON is YAML too.
        rules, configuration = directory / "rules.yml", directory / "prometheus.yml"
        rules.write_text(json.dumps({"groups": groups}, indent=1))
        configuration.write_text(json.dumps({
            "global": {"scrape_interval": "1s", "scrape_timeout": "1s", "evaluation_interval": "1s"},
            "rule_files": [str(rules)], "scrape_configs": [{"job_name": job, "static_configs": [{"targets": targets}]}]}))
        subprocess.run([binary.with_name("promtool"), "check", "config", configuration], check=True, stdout=self._log,
                       stderr=self._log)
        self._process = subprocess.Popen(
            [binary, f"--config.file={configuration}", f"--storage.tsdb.path={directory / 'prometheus'}",
             f"--web.listen-address={self.address}", "--query.lookback-delta=10s"], stdin=subprocess.DEVNULL, stdout=self._log,
            stderr=self._log)

    def __enter__(self):
        wait_for(lambda: self.query("count(up == 1)"), 60, "Prometheus has read metrics")
        return self

    def __exit__(self, *_):
        self._process.kill()
        self._process.wait()
        self._log.close()

    def _get(self, path):
        try:
            with urllib.request.urlopen(f"http://{self.address}/api/v1/{path}", timeout=10) as answer:
                return json.load(answer)["data"]
        except urllib.error.HTTPError as error:
            if error.code != 503:
                raise AssertionError(f"{path}: {error.read().decode()}") from None
        except OSError:
            pass
        return None  # it has just started

    def query(self, expression):
        """The values of all series, without those that are no number."""
        data = self._get("query?" + urllib.parse.urlencode({"query": expression}))
        return [float(series["value"][1]) for series in data["result"] if series["value"][1] != "NaN"] if data else []

    def firing(self):
        """Name and severity of each alert that fires."""
        data = self._get("alerts") or {"alerts": []}
        return {(alert["labels"]["alertname"], alert["labels"]["severity"]) for alert in data["alerts"]
                if alert["state"] == "firing"}
