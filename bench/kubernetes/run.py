"""Runs the load of Kubernetes on Quorate and on etcd. bench/kubernetes/README.md explains the rows and the figures."""

import argparse
import contextlib
import json
import os
import pathlib
import shutil
import signal
import sys
import tempfile
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path[1:1] = [str(ROOT / folder) for folder in ("bench", "tests/harness", "tests/applications/kubernetes")]

import grpc  # noqa: E402

import chart  # noqa: E402
import pairs  # noqa: E402
import plots  # noqa: E402
import templates  # noqa: E402
from beside_etcd import peer_version  # noqa: E402
from cgroups import MemoryCgroup, cpu_limit  # noqa: E402
from figures import Window  # noqa: E402
from processes import BINARY  # noqa: E402
from real_etcd import etcd_program  # noqa: E402
from report import NAMES, is_comparable  # noqa: E402
from rows import rows  # noqa: E402
from store import Store  # noqa: E402
from trial import Trial  # noqa: E402

DATA = os.environ.get("QUORATE_BENCH_DIR", tempfile.gettempdir())
HUGE_GB = 30
FREE_GB = 15  # what the row `huge` leaves of the disk
KUBELET_PERIOD_US = 100_000
LOG_GB = 3  # of a member, at most


def gigabytes_that_fit(is_compressed):
    stored_ratio = 0.45 if is_compressed else 1.5  # with room for the engine's garbage
    for_each_member = (shutil.disk_usage(DATA).free / 1e9 - FREE_GB) / 3 - LOG_GB
    return max(1, min(HUGE_GB, int(for_each_member / stored_ratio)))


@contextlib.contextmanager
def running_store(system, size, options, path):
    """Saves the members' logs and metrics next to `path` at the end."""
    program, flags = [etcd_program()], []
    if system == "quorate":
        program, flags = [options.binary, "serve"], options.flag
    with contextlib.ExitStack() as stack:
        cgroups = [stack.enter_context(MemoryCgroup(options.memory_gib * 2**30)) for _ in range(size)]
        limits = [stack.enter_context(cpu_limit(options.cores, KUBELET_PERIOD_US)) if options.cores else [] for _ in range(size)]
        store = stack.enter_context(Store(pathlib.Path(tempfile.mkdtemp(prefix="quorate-bench-", dir=DATA)), program, size, flags))
        for member, cgroup, limit in zip(store.nodes, cgroups, limits):
            member.cgroup, member.prefix, member.log_path = cgroup, limit, path.with_suffix(f".{member.name}.log")
            member.log_path.unlink(missing_ok=True)
        store.start()
        time.sleep(pairs.MEASURING_SECONDS)
        yield store
        for member in store.nodes:
            path.with_suffix(f".{member.name}.metrics").write_text(member.get("/metrics")[1])


def measure(name, row, system, options):
    """Returns the figures and the time series. They are saved even if the run fails or is interrupted."""
    load = row.load.scaled(options.scale, options.rate_scale, options.time_scale)
    settings = {"templates": str(templates.provide()), "incompressible": options.incompressible}
    path, title = options.output / f"{name}-{system}.json", f"{NAMES.get(system, system)}: {row.what}"
    if load != row.load:
        title += " (scaled)"
    print(f"== {name}, {title}", flush=True)
    with running_store(system, row.members, options, path) as store:
        trial = Trial(store, load, settings)
        try:
            trial.preload()
            row.run(trial, options)
            store.check_agreement(trial.next_sample()["revision"])
            trial.figures |= Window(trial.samples).sizes() | {"peak_memory_mb": max(member.cgroup.peak_bytes for member in store.nodes) / 1e6}
        except (RuntimeError, AssertionError, grpc.RpcError) as error:
            trial.say(f"FAILED: {error}")
            trial.figures |= {"failed": True, "sustained": False}
        finally:
            trial.close()
            run = {"title": title, "command": sys.argv[1:], "figures": trial.figures, "spans": trial.spans, "samples": trial.samples}
            path.write_text(json.dumps(run))
            write_plot(run, path)
    return run


def write_plot(run, path):
    path.with_suffix(".svg").write_text(plots.draw(run))
    print(f"wrote {path.with_suffix('.svg')}", flush=True)


def save_figures(results, path):
    """In the format of all benchmarks. `results` has a run for each row and system."""
    pairs.save({name: {system: [run["figures"]] for system, run in by_system.items()} for name, by_system in results.items()}, path)


def cell(value):
    if isinstance(value, bool):
        return "yes" if value else "no"
    return "" if value is None else chart.number(value)


def print_table(name, by_system):
    runs = [run["figures"] for run in by_system.values()]
    print(f"\n{name:32}" + "".join(f"{system:>12}" for system in by_system))
    for figure in dict.fromkeys(figure for run in runs for figure in run):
        values = [run.get(figure) for run in runs]
        has_ratio = len(values) == 2 and all(values) and not isinstance(values[0], bool) and is_comparable(runs)
        print(f"{figure:32}" + "".join(f"{cell(value):>12}" for value in values) + (f"   ratio {values[0] / values[1]:.2f}" if has_ratio else ""))
    if len(runs) == 2 and not is_comparable(runs):
        print("No ratios, because a system did not sustain this load. --rate-scale lowers it.")
    print(flush=True)


def render(folder):
    """Prints, plots and returns the saved results."""
    results = {}
    for system in "quorate", "etcd":
        for path in sorted(folder.glob(f"*-{system}.json")):
            run = json.loads(path.read_text())
            write_plot(run, path)
            results.setdefault(path.stem.removesuffix(f"-{system}"), {})[system] = run
    if not results:
        sys.exit(f"--render: there are no results in {folder}; --output selects the folder")
    for name, by_system in results.items():
        print_table(name, by_system)
    return results


def positive(text):
    if not float(text) > 0:
        raise argparse.ArgumentTypeError(f"{text}: must be greater than 0")
    return float(text)


def parse():
    parser = argparse.ArgumentParser(prog="./dev bench kubernetes", description=__doc__)
    parser.add_argument("--row", action="append", choices=rows(HUGE_GB), help="only these; huge runs only when named")
    parser.add_argument("--system", action="append", choices=["quorate", "etcd"], help="only this one; huge runs on etcd only when named")
    parser.add_argument("--binary", default=str(BINARY), help="this build of quorate")
    parser.add_argument("--flag", action="append", default=[], help="for `quorate serve`, such as --flag=--client-threads=2")
    parser.add_argument("--incompressible", action="store_true", help="random values of the same sizes, as with encryption at rest")
    parser.add_argument("--memory-gib", type=positive, default=2, help="of each member, including its page cache (2)")
    parser.add_argument("--cores", type=positive, help="the CPU limit of each member, as a kubelet sets it")
    parser.add_argument("--gigabytes", type=positive, help=f"of the row huge ({HUGE_GB}, or less to leave {FREE_GB} GB of disk free)")
    parser.add_argument("--list-huge", action="store_true", help="add a full list to the row huge")
    parser.add_argument("--periods", type=positive, help="length of the steady phase or of a search step, in compaction periods")
    parser.add_argument("--scale", type=positive, default=1, help="of sizes, rates and durations (1)")
    parser.add_argument("--rate-scale", type=positive, help="of rates, instead of --scale")
    parser.add_argument("--time-scale", type=positive, help="of durations, instead of --scale")
    parser.add_argument("--output", type=pathlib.Path, default=ROOT / "build" / "bench" / "kubernetes", help="folder for time series, plots and logs")
    parser.add_argument("--render", action="store_true", help="measure nothing: print and plot the results in that folder")
    parser.add_argument("--json", help="write the figures to this file")
    options = parser.parse_args()
    options.rate_scale = options.rate_scale or options.scale
    options.time_scale = options.time_scale or max(options.scale, 0.2)  # shorter phases would have too few samples
    options.gigabytes = options.gigabytes or gigabytes_that_fit(not options.incompressible and "etcd" not in (options.system or []))
    return options


def main():
    options = parse()
    if options.render:
        save_figures(render(options.output), options.json)
        return
    if "QUORATE_PEER_KUBELOAD" not in os.environ:
        sys.exit("bench/peers/kubeload is not built; run ./dev bench kubernetes")
    for how in signal.SIGINT, signal.SIGTERM:  # both save the results and remove the members
        signal.signal(how, signal.default_int_handler)
    options.output.mkdir(parents=True, exist_ok=True)
    pairs.print_heading(options.binary, f"etcd {peer_version()}")
    known, results, failed = rows(options.gigabytes), {}, []
    for chosen in options.row or [name for name in known if name != "huge"]:
        row, name = known[chosen], chosen + ("-incompressible" if options.incompressible else "")
        results[name] = {system: measure(name, row, system, options) for system in options.system or row.systems}
        print_table(name, results[name])
        save_figures(results, options.json)
        if "quorate" in results[name] and "failed" in results[name]["quorate"]["figures"]:  # a failure of etcd is a result
            failed.append(name)
    if failed:
        sys.exit(f"failed: {', '.join(failed)}; the members' logs are in {options.output}")


if __name__ == "__main__":
    main()
