"""Turns saved results into Markdown tables and pictures, and collects the lines in which Quorate loses."""

import collections
import statistics

import chart

#: `figure` is its name in a run's results, and `factor` converts that to the unit.
Metric = collections.namedtuple("Metric", "title figure unit factor is_higher_better", defaults=(1, False))
#: One panel of a picture. See Report for `source`, and chart.Panel for `settings`.
Comparison = collections.namedtuple("Comparison", "source title metric settings", defaults=("",))

NAMES = {"quorate": "Quorate", "quorate on the loop": "apply_on_loop", "zookeeper": "ZooKeeper"}
OURS = ("Quorate", "apply_on_loop")
NOT_SUSTAINED = "load not sustained"
MAX_SLOWDOWN = 2  # the goal for p99 during background work


def cell(values, unit):
    if not values:
        return "not measured"
    spread = f" ({chart.number(min(values))}–{chart.number(max(values))})" if len(values) > 1 else ""
    return f"{chart.number(statistics.median(values))} {unit}".strip() + spread


def is_comparable(runs):
    """False if a system fell behind the offered load. It then did less work, and its latency only shows the backlog."""
    return all(run.get("sustained", True) for run in runs)


def table(header, lines):
    return "\n".join(f"| {' | '.join(line)} |" for line in (header, ["---"] * len(header), *lines))


class Report:
    """A `source` names a row of the results: JOB/ROW, or only one word if both have the same name."""

    def __init__(self, results, caption):
        self.results = results
        self.caption = caption
        self.files = {}  # their content, by path in docs
        self.losses = []
        self.missing = set()  # jobs

    def runs(self, source):
        """The figures of each run, by the system's name."""
        job, _, row = source.partition("/")
        return {NAMES.get(system, system): runs for system, runs in self.results.get(job, {}).get(row or job, {}).items()}

    def fallen_behind(self, source):
        """The systems whose value means nothing, because they did not sustain the load."""
        return [name for name, runs in self.runs(source).items() if not is_comparable(runs)]

    def series(self, source, metric):
        """The value of each run, by the system's name."""
        series = {}
        for name, runs in self.runs(source).items():
            if values := [metric.factor * run[metric.figure] for run in runs if metric.figure in run]:
                series[name] = values
        if not series:
            self.missing.add(source.partition("/")[0])
        return {name: values for name, values in series.items() if name not in self.fallen_behind(source)}

    def compared(self, what, metric, ours, theirs, baseline, max_ratio=1):
        """The cells for both sides and for the ratio of their medians. A loss is marked, and recorded."""
        cells = [cell(ours, metric.unit), cell(theirs, metric.unit)]
        if not ours or not theirs:
            return [*cells, ""]
        own, other = statistics.median(ours), statistics.median(theirs)
        ratio = "–" if not other else "under 0.01" if own < other / 100 else chart.number(own / other)
        if own < other if metric.is_higher_better else own > max_ratio * other:
            self.losses.append(f"- {what}, {metric.title}: {cell([own], metric.unit)}, against {cell([other], metric.unit)} {baseline}.")
            ratio = f"**{ratio} (worse)**"
        return [*cells, ratio]

    def versus(self, baseline, *workloads):
        """A table beside one system, or with None beside the best other one. A workload is a source, a title, and metrics."""
        lines = []
        for source, what, *metrics in workloads:
            if "Quorate" in self.fallen_behind(source):
                self.losses.append(f"- {what}: {NOT_SUSTAINED}.")
            for metric in metrics:
                series = self.series(source, metric)
                others = {name: statistics.median(values) for name, values in series.items() if name not in OURS}
                name = baseline or (max if metric.is_higher_better else min)(others, key=others.get, default="")
                ours, theirs, ratio = self.compared(what, metric, series.get("Quorate"), series.get(name), f"for {name}")
                if "Quorate" in self.fallen_behind(source):
                    ours = NOT_SUSTAINED
                if name in self.fallen_behind(source):
                    theirs = NOT_SUSTAINED
                lines.append([what if metric is metrics[0] else "", metric.title, ours, theirs if baseline else f"{name} {theirs}", ratio])
        return table(["Workload", "Metric", "Quorate", baseline or "Best other", "Ratio"], lines)

    def alone(self, *workloads):
        """A table like versus(), of Quorate alone."""
        return table(["Workload", "Metric", "Quorate"],
                     ([what if metric is metrics[0] else "", metric.title, cell(self.series(source, metric).get("Quorate"), metric.unit)]
                      for source, what, *metrics in workloads for metric in metrics))

    def slowdowns(self, *works):
        """A table of background work. Each is a source, a title, and the metrics during the work and without it."""
        lines = []
        for source, what, during, without in works:
            sides = (self.series(source, metric).get("Quorate") for metric in (during, without))
            lines.append([what, *self.compared(what, during, *sides, "without that work", MAX_SLOWDOWN)])
        return table(["Work", "p99 during it", "p99 without it", "Ratio"], lines)

    def suites(self, *suites):
        """A table of passed tests, with exact counts. A suite is a source and a title."""
        lines = []
        for source, what in suites:
            counts = self.series(source, Metric("passed", "passed", ""))
            lines.append([what, *(f"{counts[name][0]:,}" if name in counts else cell([], "") for name in ("original", "Quorate"))])
        return table(["Suite", "Pass on the original", "Of these, pass on Quorate"], lines)

    def picture(self, name, description, *comparisons):
        """Draws a bar chart, and returns the Markdown that shows it."""
        panels = []
        for source, title, metric, settings in comparisons:
            if self.fallen_behind(source):
                continue  # The systems did different work. The table says which one fell behind.
            better = "higher" if metric.is_higher_better else "lower"
            panels.append(chart.Panel(title, f"{metric.title}; {better} is better", metric.unit, self.series(source, metric), settings))
        self.files[f"pictures/{name}.svg"] = chart.bars(panels, self.caption, OURS)
        return f"![{description}](../pictures/{name}.svg)"
