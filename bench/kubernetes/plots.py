"""Draws the saved time series of a trial."""

import math
import string

import chart
from figures import Window

MAX_POINTS = 150


def draw(run):
    """Leaves the preload out of the panels of requests. In a long run, a point covers several seconds, and keeps their peaks."""
    samples = run["samples"]
    if len(samples) < 2:
        return chart.timelines([], f"{run['title']}: not measured.", [])
    busy = [index for index, sample in enumerate(samples) if sample["latencies"]]
    loaded = samples[busy[0] - 1:busy[-1] + 1] if busy else samples

    def panel(title, note, unit, shown, curves):
        step = math.ceil(len(shown) / MAX_POINTS)
        windows = [Window(shown[start:start + step + 1]) for start in range(0, len(shown) - 1, step)]
        return chart.Panel(title, note, unit, {name: [(window.samples[-1]["time"], value_of(window)) for window in windows]
                                               for name, value_of in curves.items()})

    def megabytes(member, name):
        return lambda window: window.highest(lambda sample: [sample["members"][member][name]]) / 1e6

    def of_members(name):
        return {member: megabytes(member, name) for member in samples[0]["members"]}

    panels = [
        panel("Latency, ms", "from the time when a request was due", "ms", loaded, {
            "write p99": lambda window: window.latency_ms(0.99), "write p50": lambda window: window.latency_ms(0.5),
            "get p99": lambda window: window.latency_ms(0.99, ["gets"])}),
        panel("Longest watch lag, ms", "probe: an idle process; client: the load's scheduling delay", "ms", loaded, {
            "watches": Window.lag_ms, "probe": Window.probe_ms, "client": Window.client_delay_ms}),
        panel("Requests per second", "a failed request is repeated", "", loaded, {
            "writes": Window.rate, "failed": lambda window: window.errors().total() / window.seconds()}),
        panel("CPU, cores", "the client runs on the same machine", "", loaded, {
            "members": Window.server_cores, "client": Window.client_cores, "idle": Window.idle_cores}),
        panel("Memory, MB", "anonymous; and the most with the page cache", "MB", samples, {
            **of_members("memory_bytes"), "with cache": lambda window: window.member_peak("memory_bytes", "cache_bytes") / 1e6}),
        panel("Disk, MB", "each member without its log; and the largest log", "MB", samples, {
            **of_members("stored_bytes"), "logical": lambda window: window.samples[-1]["logical_bytes"] / 1e6,
            "log": lambda window: window.member_peak("log_bytes") / 1e6})]
    phases = dict(zip(string.ascii_uppercase, (span for span in run["spans"] if "is_phase" in span)))
    marks = [mark(span) for span in run["spans"] if "is_phase" not in span] + [mark(span, letter) for letter, span in phases.items()]
    legend = "; ".join(f"{letter}: {span['name']}" for letter, span in phases.items())
    return chart.timelines(panels, f"{run['title']}. Time in s. Shaded: lists, compactions.\n{legend}", marks)


def mark(span, label=""):
    return chart.Mark(span["time"] - span["seconds"], span["time"], label)
