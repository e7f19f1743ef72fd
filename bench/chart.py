"""Draws benchmark results as an SVG bar chart. Each panel has its own linear scale, which starts at zero."""

import collections
import html
import math

Bar = collections.namedtuple("Bar", "name median low high")
#: The first of the two bars is highlighted.
Panel = collections.namedtuple("Panel", "title metric unit is_higher_better bars")

MARGIN, COLUMNS, PANEL_WIDTH, PANEL_HEIGHT = 20, 2, 400, 112
NAME_WIDTH, BAR_WIDTH, BAR_HEIGHT = 80, 190, 18

# The chart has its own background, because the theme of a page may differ from the browser's.
STYLE = """
text { font: 13px system-ui, sans-serif; fill: #1b1f26 } .title { font-weight: 600 } .note { font-size: 12px; fill: #59616e }
.card { fill: #fff; stroke: #d5d9e0 } .bar0 { fill: #2f81d6 } .bar1 { fill: #a3acba } .spread { stroke: #1b1f26 }
@media (prefers-color-scheme: dark) {
  text { fill: #e8ebf0 } .note { fill: #a3acba } .card { fill: #14171c; stroke: #363c47 } .bar1 { fill: #59616e } .spread { stroke: #e8ebf0 }
}
"""


def number(value):
    """Rounds to three significant digits, and to at most two decimals."""
    decimals = min(2, 2 - math.floor(math.log10(value)))
    return f"{round(value, decimals):,.{max(decimals, 0)}f}"


def text(x, y, content, style=""):
    return f'<text x="{x:.0f}" y="{y}"' + (f' class="{style}"' if style else "") + f">{html.escape(content)}</text>"


def draw_panel(panel, x, y):
    yield text(x, y + 12, panel.title, "title")
    yield text(x, y + 30, f"{panel.metric}; {'higher' if panel.is_higher_better else 'lower'} is better", "note")
    left, scale = x + NAME_WIDTH, BAR_WIDTH / max(bar.high for bar in panel.bars)
    for index, bar in enumerate(panel.bars):
        top = y + 42 + index * (BAR_HEIGHT + 6)
        low, high, middle = left + scale * bar.low, left + scale * bar.high, top + BAR_HEIGHT // 2
        yield text(x, top + 14, bar.name)
        yield f'<rect class="bar{index}" x="{left}" y="{top}" width="{scale * bar.median:.1f}" height="{BAR_HEIGHT}"/>'
        yield f'<path class="spread" d="M{low:.1f} {middle - 4}v8m0 -4H{high:.1f}m0 -4v8" fill="none"/>'
        yield text(high + 8, top + 14, f"{number(bar.median)} {panel.unit}")


def draw(panels, caption):
    width, height = 2 * MARGIN + COLUMNS * PANEL_WIDTH, 2 * MARGIN + math.ceil(len(panels) / COLUMNS) * PANEL_HEIGHT + 8
    parts = [f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" viewBox="0 0 {width} {height}" role="img">',
             "<title>Benchmark results</title>", f"<style>{STYLE}</style>",
             f'<rect class="card" x="0.5" y="0.5" width="{width - 1}" height="{height - 1}" rx="6"/>']
    for index, panel in enumerate(panels):
        parts += draw_panel(panel, MARGIN + index % COLUMNS * PANEL_WIDTH, MARGIN + index // COLUMNS * PANEL_HEIGHT)
    return "\n".join([*parts, text(MARGIN, height - MARGIN, caption, "note"), "</svg>\n"])
