"""The survey's results as text: the table, the rows that are slower than the original, and those that grow faster than their job."""

import dataclasses
import math

from survey_rows import Cost, Job

#: Smaller differences are noise.
SLOWER_CPU_FACTOR = 1.2
SLOWER_TIME_FACTOR = 1.5
GROWTH_FACTOR = 2.5

HEADING = (f"{'':42}{'Quorate':^40}{'original':^40}\n{'':42}{f'{"usual size":>19} {"ten times":>19} ' * 2}\n"
           f"{'row':33}{'job':9}{f'{"time":>9} {"CPU":>9} ' * 4}")


@dataclasses.dataclass
class Result:
    """Each list has the usual size and then the large one. `original` is empty if the row has none."""

    name: str
    job: Job
    ours: list[Cost] = dataclasses.field(default_factory=list)
    original: list[Cost] = dataclasses.field(default_factory=list)

    def line(self) -> str:
        cells = [f"{duration(cost.median_seconds):>9} {duration(cost.cpu_seconds):>9} " for cost in self.ours + self.original]
        return f"{self.name:33}{self.job.name.lower():9}{''.join(cells)}".rstrip()

    def remarks(self) -> list[str]:
        return [f"{self.name}, {system}, {size}: {cost.remark}" for system, costs in (("Quorate", self.ours), ("original", self.original))
                for size, cost in zip(("usual size", "ten times"), costs, strict=False) if cost.remark]


def duration(seconds: float) -> str:
    if math.isnan(seconds):
        return "failed"
    if seconds < 0.001:
        return f"{seconds * 1e6:.0f} us"
    return f"{seconds * 1e3:.1f} ms" if seconds < 1 else f"{seconds:.2f} s"


def slower_rows(results: list[Result]) -> list[str]:
    """The worst first. Each factor is that of the worse size."""
    found = []
    for result in (one for one in results if one.original):
        pairs = list(zip(result.ours, result.original, strict=True))
        cpu = max(ours.cpu_seconds / original.cpu_seconds for ours, original in pairs)
        time = max(ours.median_seconds / original.median_seconds for ours, original in pairs)
        if cpu > SLOWER_CPU_FACTOR or time > SLOWER_TIME_FACTOR:
            found.append((max(cpu, time), f"{result.name:33}{time:.1f} times the time, {cpu:.1f} times the CPU"))
    return [line for _, line in sorted(found, reverse=True)]


def growing_rows(results: list[Result]) -> list[str]:
    """The worst first. It judges by CPU time, which other processes disturb least."""
    found = []
    for result in results:
        usual, large = result.ours
        growth = large.cpu_seconds / usual.cpu_seconds
        if growth > GROWTH_FACTOR * result.job.value:
            found.append((growth / result.job.value, f"{result.name:33}{growth:.1f} times the CPU for {result.job.value} times the job"))
    return [line for _, line in sorted(found, reverse=True)]


def summary(results: list[Result]) -> str:
    sections = {"Slower than the original": slower_rows(results), "Growing faster than the job": growing_rows(results),
                "Remarks": [remark for result in results for remark in result.remarks()]}
    return "".join(f"\n{title}:\n" + "".join(f"  {line}\n" for line in lines or ["none"]) for title, lines in sections.items())
