"""Draws benchmark results as SVG panels of bars or curves. Each panel has its own scale. That of bars is linear, and starts at zero."""

import collections
import html
import math
import statistics

#: `series` has a list of values for each name. The first name is highlighted.
Panel = collections.namedtuple("Panel", "title note unit series")

MARGIN, COLUMNS, PANEL_WIDTH, HEADING_HEIGHT = 20, 2, 420, 42
NAME_WIDTH, BAR_WIDTH, BAR_HEIGHT, BAR_PITCH = 100, 190, 18, 24
AXIS_WIDTH, PLOT_WIDTH, PLOT_HEIGHT = 54, 156, 140

# The chart has its own background, because the theme of a page may differ from the browser's.
STYLE = """
text { font: 13px system-ui, sans-serif; fill: #1b1f26 } .title { font-weight: 600 } .note { font-size: 12px; fill: #59616e }
.card { fill: #fff; stroke: #d5d9e0 } .bar0 { fill: #2f81d6 } .bar1 { fill: #a3acba } .spread { stroke: #1b1f26 }
.curve0 { stroke: #2f81d6 } .curve1 { stroke: #8b95a5 } .grid { stroke: #8b95a5; opacity: 0.3 } .end { text-anchor: end }
@media (prefers-color-scheme: dark) {
  text { fill: #e8ebf0 } .note { fill: #a3acba } .card { fill: #14171c; stroke: #363c47 } .bar1 { fill: #59616e } .spread { stroke: #e8ebf0 }
}
"""


def number(value):
    """Rounds to three significant digits, and to at most two decimals."""
    decimals = min(2, 2 - math.floor(math.log10(abs(value)))) if value else 0
    return f"{round(value, decimals):,.{max(decimals, 0)}f}"


def text(x, y, content, style=""):
    return f'<text x="{x:.0f}" y="{y:.0f}"' + (f' class="{style}"' if style else "") + f">{html.escape(content)}</text>"


def draw_bars(panel, x, y):
    left, scale = x + NAME_WIDTH, BAR_WIDTH / (max(map(max, panel.series.values())) or 1)
    for index, (name, values) in enumerate(panel.series.items()):
        top, median = y + index * BAR_PITCH, statistics.median(values)
        low, high, middle = left + scale * min(values), left + scale * max(values), top + BAR_HEIGHT // 2
        yield text(x, top + 14, name)
        yield f'<rect class="bar{min(index, 1)}" x="{left}" y="{top}" width="{scale * median:.1f}" height="{BAR_HEIGHT}"/>'
        if len(values) > 1:
            yield f'<path class="spread" d="M{low:.1f} {middle - 4}v8m0 -4H{high:.1f}m0 -4v8" fill="none"/>'
        yield text(high + 8, top + 14, f"{number(median)} {panel.unit}")


def axis(values):
    """Returns the ticks, and a function that gives a value's height from 0 to 1. It is logarithmic if the values differ a hundredfold."""
    lowest, highest = min(values), max(values) or 1
    if 0 < 100 * lowest < highest:
        first, last = math.floor(math.log10(lowest)), math.ceil(math.log10(highest))
        return [10**exponent for exponent in range(first, last + 1)], lambda value: (math.log10(value) - first) / (last - first)
    power = 10 ** math.floor(math.log10(highest / 4))
    tick = next(factor * power for factor in (1, 2, 2.5, 5, 10) if 4 * factor * power >= highest)
    return [index * tick for index in range(5)], lambda value: value / (4 * tick)


def draw_curves(panel, x, y):
    ticks, height_of = axis([value for values in panel.series.values() for value in values])
    count = max(map(len, panel.series.values()))
    left, bottom, step = x + AXIS_WIDTH, y + 6 + PLOT_HEIGHT, PLOT_WIDTH / max(count - 1, 1)
    for tick in ticks:
        yield f'<path class="grid" d="M{left} {bottom - PLOT_HEIGHT * height_of(tick):.0f}h{PLOT_WIDTH}"/>'
        yield text(left - 8, bottom - PLOT_HEIGHT * height_of(tick) + 4, f"{tick:,g}", "note end")
    for index in range(count):
        yield text(left + index * step - 3, bottom + 18, str(index + 1), "note")
    label_y = math.inf
    for index, (name, values) in sorted(enumerate(panel.series.items()), key=lambda curve: curve[1][1][-1]):
        heights = [bottom - PLOT_HEIGHT * height_of(value) for value in values]
        points = " ".join(f"{left + at * step:.0f},{height:.1f}" for at, height in enumerate(heights))
        label_y = min(heights[-1] + 4, label_y - 14)  # above the label of a lower curve
        yield f'<polyline class="curve{min(index, 1)}" points="{points}" fill="none" stroke-width="2.5"/>'
        yield text(left + PLOT_WIDTH + 6, label_y, name)


def draw(panels, caption, draw_body, columns, body_height):
    panel_width, panel_height = COLUMNS * PANEL_WIDTH // columns, HEADING_HEIGHT + body_height + MARGIN
    width, height = 2 * MARGIN + columns * panel_width, 2 * MARGIN + math.ceil(len(panels) / columns) * panel_height + 8
    parts = [f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" viewBox="0 0 {width} {height}" role="img">',
             "<title>Benchmark results</title>", f"<style>{STYLE}</style>",
             f'<rect class="card" x="0.5" y="0.5" width="{width - 1}" height="{height - 1}" rx="6"/>']
    for index, panel in enumerate(panels):
        x, y = MARGIN + index % columns * panel_width, MARGIN + index // columns * panel_height
        parts += [text(x, y + 12, panel.title, "title"), text(x, y + 30, panel.note, "note")]
        parts += draw_body(panel, x, y + HEADING_HEIGHT) if panel.series else [text(x, y + HEADING_HEIGHT + 14, "not measured")]
    return "\n".join([*parts, text(MARGIN, height - MARGIN, caption, "note"), "</svg>\n"])


def bars(panels, caption):
    """A chart with a bar for the median of each series, and its range."""
    return draw(panels, f"{caption} Median and range; a bar without a range is one run.", draw_bars, COLUMNS, BAR_PITCH * max(len(panel.series) or 1 for panel in panels))


def curves(panels, caption):
    """A chart with a curve for each series, in up to three panels side by side."""
    return draw(panels, caption, draw_curves, 3, PLOT_HEIGHT + 28)
