"""Draws benchmark results as SVG panels of bars, timelines or curves. Each panel has its own scale. That of bars is linear, and starts at zero."""

import collections
import functools
import html
import itertools
import math
import statistics

#: `series` has a list of values for each name.
#: `settings` is a line below the bars, for the conditions of the runs. It must name a setting that differs and affects the result.
Panel = collections.namedtuple("Panel", "title note unit series settings", defaults=("",))
#: An interval of a timeline. With a label it is a phase, whose start is marked. Without one it is shaded.
Mark = collections.namedtuple("Mark", "start end label")

MARGIN, COLUMNS, PANEL_WIDTH, HEADING_HEIGHT = 20, 2, 420, 42
NAME_WIDTH, VALUE_WIDTH, BAR_WIDTH, BAR_HEIGHT, BAR_PITCH, SETTINGS_HEIGHT = 104, 104, 182, 18, 24, 18
AXIS_WIDTH, PLOT_WIDTH, PLOT_HEIGHT, LETTER_WIDTH = 50, 280, 140, 10
COLORS = ("#2f81d6", "#e08a1e", "#2fa36b", "#8b95a5", "#b565c9")

# The chart has its own background, because the theme of a page may differ from the browser's.
STYLE = """
text { font: 13px system-ui, sans-serif; fill: #1b1f26 } .title { font-weight: 600 } .note { font-size: 12px; fill: #59616e }
.card { fill: #fff; stroke: #d5d9e0 } .bar0 { fill: #2f81d6 } .bar1 { fill: #a3acba } .spread { stroke: #1b1f26 }
.grid { stroke: #8b95a5; opacity: 0.3 } .shade { fill: #8b95a5; opacity: 0.2 } .end { text-anchor: end } .middle { text-anchor: middle }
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


def draw_bars(ours, panel, x, y):
    """The medians have a column of their own. After the bars, they would seem to label the end of the range."""
    left, scale = x + NAME_WIDTH + VALUE_WIDTH, BAR_WIDTH / (max(map(max, panel.series.values())) or 1)
    for index, (name, values) in enumerate(panel.series.items()):
        top, median = y + index * BAR_PITCH, statistics.median(values)
        low, high, middle = left + scale * min(values), left + scale * max(values), top + BAR_HEIGHT // 2
        yield text(x, top + 14, name)
        yield text(left - 8, top + 14, f"{number(median)} {panel.unit}", "end")
        yield f'<rect class="bar{0 if name in ours else 1}" x="{left}" y="{top}" width="{scale * median:.1f}" height="{BAR_HEIGHT}"/>'
        if len(values) > 1:
            yield f'<path class="spread" d="M{low:.1f} {middle - 4}v8m0 -4H{high:.1f}m0 -4v8" fill="none"/>'
    if panel.settings:
        yield text(x, y + len(panel.series) * BAR_PITCH + 11, panel.settings, "note")


def tick_distance(extent):
    """A round number, of which four cover the extent."""
    power = 10 ** math.floor(math.log10(extent / 4))
    return next(factor * power for factor in (1, 2, 2.5, 5, 10) if 4 * factor * power >= extent)


def axis(highest, is_logarithmic):
    """Returns the ticks, and a function that gives a value's height from 0 to 1. A logarithmic axis starts at 1."""
    if is_logarithmic:
        decades = math.ceil(math.log10(max(highest, 10)))
        return [10**exponent for exponent in range(decades + 1)], lambda value: math.log10(max(value, 1)) / decades
    tick = tick_distance(highest or 1)
    count = math.ceil((highest or 1) / tick)
    return [index * tick for index in range(count + 1)], lambda value: value / (count * tick)


def draw_timeline(marks, panel, x, y):
    times, values = zip(*(point for points in panel.series.values() for point in points))
    is_latency = panel.unit == "ms"
    ticks, height_of = axis(max(values), is_logarithmic=is_latency)
    first, last = min(times) - 1, max(times)
    left, top, bottom = x + AXIS_WIDTH, y + 6, y + 6 + PLOT_HEIGHT

    def x_of(time):
        return left + PLOT_WIDTH * (min(max(time, first), last) - first) / (last - first)

    for tick in ticks:
        yield f'<path class="grid" d="M{left} {bottom - PLOT_HEIGHT * height_of(tick):.0f}h{PLOT_WIDTH}"/>'
        yield text(left - 6, bottom - PLOT_HEIGHT * height_of(tick) + 4, f"{tick:,g}", "note end")
    step = math.ceil(tick_distance((last - first) * 2 / 3))
    for time in range(step * math.ceil(first / step), int(last) + 1, step):
        yield text(x_of(time), bottom + 18, str(time), "note middle")
    label_x = -math.inf
    for mark in (mark for mark in marks if first < mark.end and mark.start < last):
        start = x_of(mark.start)
        if mark.label:
            yield f'<path class="grid" d="M{start:.0f} {top}V{bottom}"/>'
            label_x = max(start + 2, label_x + LETTER_WIDTH)
            yield text(label_x, top - 3, mark.label, "note")
        else:
            yield f'<rect class="shade" x="{start:.0f}" y="{top}" width="{max(2, x_of(mark.end) - start):.0f}" height="{PLOT_HEIGHT}"/>'
    for index, (name, points) in reversed(list(enumerate(panel.series.items()))):
        # A latency of 0 means that nothing was measured, so the curve has a gap.
        parts = itertools.groupby(points, key=lambda point: point[1] > 0 or not is_latency)
        line = "".join("M" + " ".join(f"{x_of(time):.0f},{bottom - PLOT_HEIGHT * height_of(value):.0f}" for time, value in part)
                       for is_shown, part in parts if is_shown)
        legend = f"M{left + PLOT_WIDTH + 5} {top + 6 + 16 * index}h9"
        yield f'<path d="{line}{legend}" fill="none" stroke="{COLORS[index]}" stroke-width="1.5" stroke-linejoin="round"/>'
        yield text(left + PLOT_WIDTH + 17, top + 10 + 16 * index, name, "note")


def draw_curves(panel, x, y):
    sizes, values = zip(*(point for points in panel.series.values() for point in points))
    (size_ticks, width_of), (ticks, height_of) = axis(max(sizes), is_logarithmic=False), axis(max(values), is_logarithmic=False)
    left, top, bottom = x + AXIS_WIDTH, y + 6, y + 6 + PLOT_HEIGHT
    for tick in ticks:
        yield f'<path class="grid" d="M{left} {bottom - PLOT_HEIGHT * height_of(tick):.0f}h{PLOT_WIDTH}"/>'
        yield text(left - 6, bottom - PLOT_HEIGHT * height_of(tick) + 4, f"{tick:,g}", "note end")
    for tick in size_ticks:
        yield text(left + PLOT_WIDTH * width_of(tick), bottom + 18, f"{tick:,g}", "note middle")
    yield text(left + PLOT_WIDTH + 26, bottom + 18, panel.unit, "note")
    for index, (name, points) in enumerate(panel.series.items()):
        places = [(round(left + PLOT_WIDTH * width_of(size)), round(bottom - PLOT_HEIGHT * height_of(value))) for size, value in points]
        line = "M" + " ".join(f"{across},{down}" for across, down in places) + f"M{left + PLOT_WIDTH + 8} {top + 6 + 16 * index}h9"
        yield f'<path d="{line}" fill="none" stroke="{COLORS[index]}" stroke-width="1.5"/>'
        yield from (f'<circle cx="{across}" cy="{down}" r="3" fill="{COLORS[index]}"/>' for across, down in places)
        yield text(left + PLOT_WIDTH + 20, top + 10 + 16 * index, name, "note")


def draw(panels, caption, draw_body, body_height):
    panel_height = HEADING_HEIGHT + body_height + MARGIN
    width, height = 2 * MARGIN + COLUMNS * PANEL_WIDTH, 2 * MARGIN + math.ceil(len(panels) / COLUMNS) * panel_height + 8
    caption_lines = caption.split("\n")
    caption_top = height - MARGIN
    height += SETTINGS_HEIGHT * (len(caption_lines) - 1)
    parts = [f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" viewBox="0 0 {width} {height}" role="img">',
             "<title>Benchmark results</title>", f"<style>{STYLE}</style>",
             f'<rect class="card" x="0.5" y="0.5" width="{width - 1}" height="{height - 1}" rx="6"/>']
    for index, panel in enumerate(panels):
        x, y = MARGIN + index % COLUMNS * PANEL_WIDTH, MARGIN + index // COLUMNS * panel_height
        parts += [text(x, y + 12, panel.title, "title"), text(x, y + 30, panel.note, "note")]
        parts += draw_body(panel, x, y + HEADING_HEIGHT) if panel.series else [text(x, y + HEADING_HEIGHT + 14, "not measured")]
    parts += [text(MARGIN, caption_top + SETTINGS_HEIGHT * index, line, "note") for index, line in enumerate(caption_lines)]
    return "\n".join([*parts, "</svg>\n"])


def bars(panels, caption, ours):
    """A chart with a bar for the median of each series, and its range. The series that `ours` names are highlighted."""
    height = BAR_PITCH * max(len(panel.series) or 1 for panel in panels)
    if any(panel.settings for panel in panels):
        height += SETTINGS_HEIGHT
    return draw(panels, f"{caption} Median and range; a bar without a range is one run.", functools.partial(draw_bars, ours), height)


def timelines(panels, caption, marks):
    """A chart with a curve for each series, whose values are pairs of time and value. Milliseconds get a logarithmic axis."""
    return draw(panels, caption, functools.partial(draw_timeline, marks), PLOT_HEIGHT + 28)


def curves(panels, caption):
    """A chart with a curve for each series, whose values are pairs of size and value. The unit is that of the size. Both axes are linear."""
    return draw(panels, caption, draw_curves, PLOT_HEIGHT + 28)
