"""./dev check ranges: TiKV's clients on real nodes that serve ranges, under real faults.

Exit code 0: clean. 1: a finding; the logs and disks of its part stay.
"""

import argparse
import pathlib
import shutil
import signal
import sys
import tempfile
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "harness"))

from bank import check_bank  # noqa: E402
from disk import check_disk  # noqa: E402
from growth import check_growth  # noqa: E402
from rust_client import check_rust  # noqa: E402
from under_faults import check_history, check_ycsb, check_ycsb_txn  # noqa: E402
from wipe import check_wipe  # noqa: E402

USUAL_PARTS = {"history": check_history, "ycsb": check_ycsb, "growth": check_growth, "bank": check_bank, "ycsb-txn": check_ycsb_txn}
PARTS = {**USUAL_PARTS, "rust": check_rust, "disk": check_disk, "wipe": check_wipe}


def parse():
    parser = argparse.ArgumentParser(prog="./dev check ranges", description=__doc__.splitlines()[0])
    parser.add_argument("parts", nargs="*", metavar="PART", help=f"only these: {', '.join(PARTS)}. The last three run only when named")
    parser.add_argument("--quick", action="store_true", help="few faults and ranges, and no go-ycsb")
    parser.add_argument("--seconds", type=float, help="how long a part injects faults (120)")
    parser.add_argument("--minutes", type=float, default=60, help="of the part disk (60)")
    parser.add_argument("--wipes", type=int, default=50, help="of the part wipe (50)")
    parser.add_argument("--ranges", type=int, help="of the part growth (2000)")
    parser.add_argument("--seed", type=int, default=1, help="decides the victims and the times (1)")
    options = parser.parse_args()
    if unknown := [name for name in options.parts if name not in PARTS]:
        parser.error(f"there is no part `{unknown[0]}`; there are: {', '.join(PARTS)}")
    options.parts = options.parts or (["history", "growth", "bank"] if options.quick else list(USUAL_PARTS))
    options.seconds = options.seconds or (20 if options.quick else 120)
    options.ranges = options.ranges or (100 if options.quick else 2000)
    return options


def run(name, options):
    """True if the part is clean."""
    print(f"{name}: {PARTS[name].__doc__}", flush=True)
    directory, began = pathlib.Path(tempfile.mkdtemp(prefix=f"quorate-ranges-{name}-")), time.monotonic()
    try:
        PARTS[name](directory, options)
    except AssertionError as error:
        print(f"FINDING: {error}\nLogs and disks are in {directory}", flush=True)
        return False
    shutil.rmtree(directory)
    print(f"clean: {name}, seed {options.seed}, {time.monotonic() - began:.0f} s", flush=True)
    return True


def main():
    options = parse()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("ranges: told to end"))
    return 0 if all([run(name, options) for name in options.parts]) else 1


if __name__ == "__main__":
    sys.exit(main())
