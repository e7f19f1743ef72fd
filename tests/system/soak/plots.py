"""Draws the samples of a soak test."""

import statistics

import matplotlib
from matplotlib.figure import Figure
from matplotlib.ticker import LogLocator

from trends import PERIODS, QUANTITIES, WARM_UP_PERIODS, series, subjects

MAX_POINTS = 180  # of a line
UNJUDGED = {"cgroup": "memory with page cache (MiB)", "backup_age": "reported age of the last restorable point (s)", "rate": "writes per second"}
LOGARITHMIC = {"objects", "p50", "p99"}
LATENCIES = {"p50": "p50 latency (ms)", "p99": "p99 latency (ms)"}
STYLE = {"font.size": 9, "svg.fonttype": "none", "svg.hashsalt": "", "axes.spines.top": False, "axes.spines.right": False}


def thinned(points):
    """The minutes and the values of a line. Neighbors are replaced by their median."""
    size = -(-len(points) // MAX_POINTS)
    groups = [points[first:first + size] for first in range(0, len(points), size)]
    return [group[-1][0] / 60 for group in groups], [statistics.median(value for _, value in group) for group in groups]


@matplotlib.rc_context(STYLE)
def draw(samples, restarted, title, path):
    """The suffix of `path` chooses the format."""
    figure, minutes = Figure(figsize=(12, 10.5), layout="constrained"), samples[-1]["at"] / 60
    labels = {name: quantity.label for name, quantity in QUANTITIES.items()} | UNJUDGED | LATENCIES
    for axes, (name, label) in zip(figure.subplots(4, 3).flat, labels.items(), strict=True):
        axes.axvspan(0, minutes * WARM_UP_PERIODS / PERIODS, color="0.95", zorder=0)
        for subject in subjects(samples, name):
            style = {"linewidth": 0.6, "alpha": 0.5, "zorder": 1} if subject in restarted else {"linewidth": 1.2}
            axes.plot(*thinned(series(samples, name, subject)), label=subject.replace("_", " "), **style)
        axes.set(title=label, xlim=(0, minutes))
        if name in LOGARITHMIC:
            axes.set_yscale("log")
            axes.yaxis.set_major_locator(LogLocator(subs=(1, 3), numticks=20))
        else:
            axes.set_ylim(0, 1.05 * axes.get_ylim()[1])
        axes.yaxis.set_major_formatter("{x:g}")
        axes.tick_params(which="minor", labelleft=False)
        axes.legend(loc="upper center", bbox_to_anchor=(0.5, -0.1), ncols=5, frameon=False, fontsize=8, handlelength=1, columnspacing=0.8)
    figure.suptitle(title)
    figure.supxlabel(f"Minutes. The warm-up is grey. Only {', '.join(restarted)} restart.", fontsize=9)
    figure.savefig(path)
    if path.suffix == ".svg":  # the repository allows no trailing blanks
        path.write_text(path.read_text().replace(" \n", "\n"))
