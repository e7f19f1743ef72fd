#!/usr/bin/env python3
"""Prints how long the page Play works for each frame, by a trace of Chromium: five nodes, some 1,000 events a second.

The processor time of the page's main thread counts, so other work on the machine does not. Only printed: no test asserts on time.
"""

import argparse
import json
import pathlib
import re
import statistics
import subprocess
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "harness"))

from browser import open_tab, start_chromium  # noqa: E402
from processes import BINARY, wait_for  # noqa: E402

FRAME = "FireAnimationFrame"

# Runs ever faster until so many steps a second are shown, and from then on for so many seconds.
RUN = """
([rate, seconds]) => new Promise((done) => {
  const step = () => Number(document.getElementById("where").textContent.match(/\\d+/)[0]);
  const speed = document.getElementById("speed");
  speed.add(new Option("measured", "1"));
  speed.value = "1";
  document.getElementById("play").click();
  let last = [performance.now(), step()];
  let began = null;
  const adapt = setInterval(() => {
    const now = [performance.now(), step()];
    const shown = (1000 * (now[1] - last[1])) / (now[0] - last[0]);
    last = now;
    if (shown > 0) speed.selectedOptions[0].value = String(Number(speed.value) * Math.min(2, Math.max(0.5, rate / shown)));
    if (!began && shown > 0.9 * rate) began = now;
    if (!began || now[0] - began[0] < 1000 * seconds) return;
    clearInterval(adapt);
    done([now[1] - began[1], now[0] - began[0]]);
  }, 500);
})
"""


def frame_times(events, seconds):
    """Milliseconds of the main thread from one animation frame to the next, in the last seconds of a trace."""
    main = next(event["tid"] for event in events if event["name"] == FRAME)
    events = sorted((event for event in events if event["tid"] == main and event.get("ph") == "X"), key=lambda one: one["ts"])
    events = [event for event in events if event["ts"] > events[-1]["ts"] - 1e6 * seconds]
    frames, spent, end = [], 0.0, 0
    for event in events:
        if event["name"] == FRAME and spent:
            frames.append(spent / 1000)
            spent = 0.0
        if event["ts"] >= end:  # not inside the one before
            spent += event.get("tdur", event.get("dur", 0))
            end = event["ts"] + event.get("dur", 0)
    return frames


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--events", type=int, default=1000, help="a second")
    parser.add_argument("--seconds", type=int, default=10)
    parser.add_argument("--writes", type=int, default=0, help="of 1,000 events, at most 25")
    options = parser.parse_args()
    every = range(250, 20_000, 1000 // options.writes) if options.writes else ()
    writes = ",".join(f"{step}:write.n2.{step}" for step in every)
    server = subprocess.Popen([BINARY, "sim", "serve", "--listen", "127.0.0.1:0"], stdout=subprocess.PIPE, text=True)
    try:
        url = re.search(r"http://\S+/", server.stdout.readline())[0]
        with start_chromium() as chromium, open_tab(chromium, url) as tab:
            tab.goto(f"{url}#raft/1/{writes}@200")
            wait_for(lambda: tab.locator("#where").inner_text(), 60, "a step")
            chromium.start_tracing(page=tab, categories=["devtools.timeline"])
            steps, passed = tab.evaluate(RUN, [options.events, options.seconds])
            frames = sorted(frame_times(json.loads(chromium.stop_tracing())["traceEvents"], options.seconds))
    finally:
        server.terminate()
    print(f"{1000 * steps / passed:.0f} events a second, {len(frames)} frames in {passed / 1000:.0f} s")
    print(f"work of the page for a frame: median {statistics.median(frames):.1f} ms, "
          f"95 of 100 below {frames[int(0.95 * len(frames))]:.1f} ms, longest {frames[-1]:.1f} ms")


if __name__ == "__main__":
    main()
