"""The figures of outcomes, as Markdown tables."""

COLUMNS = ["Case", "System", "New leaders", "Failed writes", "Lost leases", "Longest pause", "p50", "p99", "Link traffic"]
TRANSFER_COLUMNS = ["Case", "System", "Catch-up", "Relative to TCP", "Received", "Relative to TCP"]


def percentile(values, share):
    return f"{sorted(values)[int(share * len(values))]:,.0f} ms" if values else "-"


def row_of(name, system, outcome):
    def count(*kinds):
        return str(sum(len(outcome.losses.get(kind, ())) for kind in kinds))

    return [name, system, str(outcome.new_leaders), count("write", "bulk write"), count("lease"), f"{outcome.longest_pause:.1f} s",
            percentile(outcome.latencies_ms, 0.5), percentile(outcome.latencies_ms, 0.99), f"{outcome.link_bytes / 10**6:.1f} MB"]


def transfer_row_of(name, system, transfer, copy):
    return [name, system, f"{transfer.seconds:.1f} s", f"{transfer.seconds / copy.seconds:.2f}", f"{transfer.bytes / 10**6:.1f} MB",
            f"{transfer.bytes / copy.bytes:.2f}"]


def table(columns, rows, indent=0):
    widths = [max(map(len, column)) for column in zip(columns, *rows)]
    lines = [columns, ["-" * width for width in widths], *rows]
    return "\n".join(" " * indent + "| " + " | ".join(map(str.ljust, line, widths)) + " |" for line in lines)
