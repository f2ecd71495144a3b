"""The tables and charts of scripts/bench-report, and their places in the manual."""

from __future__ import annotations

import math
import re
import statistics
from pathlib import Path
from typing import NamedTuple

import lib
from report_systems import Turn

IN_FLIGHT = (1, 10, 100, 1000)  # The points of a latency curve.
COLOURS = ("#0072b2", "#d55e00", "#009e73")  # Colour-blind readers can tell them apart.


def median(turns: list[Turn]) -> Turn:
    return Turn(*map(statistics.median, zip(*turns)))


class Comparison(NamedTuple):
    work: str
    other: str
    ours: list[Turn]
    theirs: list[Turn]

    def ratios(self, field: str = "per_second") -> tuple[float, float, float]:
        """The lowest, median and highest ratio of a figure in one turn."""
        pairs = zip(self.ours, self.theirs)
        each = [getattr(one, field) / getattr(two, field) for one, two in pairs]
        return min(each), statistics.median(each), max(each)


def number(value: float, digits: int = 2) -> str:
    return f"{float(f'{value:.{digits}g}'):,.10g}"


def table(head: tuple[str, ...], rows: list[tuple[str, ...]]) -> str:
    lines = [f"| {' | '.join(row)} |" for row in (head, *rows)]
    return "\n".join([lines[0], "|---" * len(head) + "|", *lines[1:]])


def figure(value: float, digits: int = 2) -> str:
    return "not counted" if math.isnan(value) else number(value, digits) if value else ""


def costs_table(comparisons: list[Comparison]) -> str:
    rows = []
    for each in comparisons:
        both = median(each.ours), median(each.theirs)
        ratios = (number(each.ratios(field)[1]) for field in ("per_second", "servers_us"))
        counts = (
            figure(getattr(turn, field)) for field in ("system_calls", "switches") for turn in both
        )
        rows.append((each.work, each.other, *ratios, *counts))
    counted = ("system calls", "the other's", "context switches", "the other's")
    return table(("work", "compared with", "ratio of rates", "ratio of µs", *counted), rows)


def comparison_table(comparisons: list[Comparison], has_costs: bool = True) -> str:
    """A second comparison of the same work does not repeat Dongting's figures."""
    rows = []
    for before, each in zip([None, *comparisons], comparisons):
        is_second = before and before.work == each.work
        ours, theirs = Turn(0, 0, 0, 0) if is_second else median(each.ours), median(each.theirs)
        rates = figure(ours.per_second, 3), each.other, number(each.ratios()[1])
        costs = map(figure, (ours.servers_us, theirs.servers_us, ours.client_us, theirs.client_us))
        rows.append(("the same" if is_second else each.work, *rates, *costs))
    head = ("work", "Dongting, per second", "compared with", "ratio")
    if has_costs:
        head += ("servers' µs", "the other's", "client's µs", "the other's")
    return table(head, [row[: len(head)] for row in rows])


def fill(page: Path, name: str, text: str) -> None:
    """Replace what the page has between the two comments of this name."""
    place = re.compile(rf"(<!-- bench-report: {name} -->\n).*?(<!-- end -->)", re.S)
    whole, count = place.subn(lambda found: f"{found[1]}{text}\n{found[2]}", page.read_text())
    lib.check_equal(count, 1, f"places for '{name}' in {page}")
    page.write_text(whole)


def new_axes(height: float):
    from matplotlib.figure import Figure

    axes = Figure(figsize=(8, height), dpi=110, layout="constrained").subplots()
    axes.spines[["top", "right"]].set_visible(False)
    axes.set_xscale("log")
    axes.xaxis.set_major_formatter(lambda value, _: number(value))
    return axes


def draw_ratios(comparisons: list[Comparison], path: Path) -> None:
    axes = new_axes(1 + 0.3 * len(comparisons))
    colours = dict(zip(dict.fromkeys(each.other for each in comparisons), COLOURS))
    bars = {}
    for row, each in enumerate(comparisons):
        low, middle, high = each.ratios()
        bars[each.other] = axes.barh(row, middle - 1, left=1, color=colours[each.other])
        axes.plot([low, high], [row, row], color="black", linewidth=1)
        axes.text(max(high, 1) * 1.08, row, number(middle), verticalalignment="center")
    axes.set_yticks(range(len(comparisons)), [each.work for each in comparisons])
    axes.invert_yaxis()
    axes.margins(x=0.1, y=0.02)
    axes.axvline(1, color="black", linewidth=1)
    axes.set_xlabel("Dongting's rate divided by the other's (median and range, log scale)")
    low, high = axes.get_xlim()
    axes.set_xticks([tick for tick in (0.1, 0.2, 0.5, 1, 2, 5, 10, 20) if low <= tick <= high])
    names = [name + (", one node" if name.startswith("Redis") else "") for name in bars]
    axes.legend(bars.values(), names, title="compared with", frameon=False, loc="upper left")
    axes.figure.savefig(path)


def draw_latencies(curves: dict[str, list[Turn]], path: Path) -> None:
    axes = new_axes(4)
    for (name, points), colour in zip(curves.items(), COLOURS):
        rates = [point.per_second for point in points]
        axes.plot(rates, [point.p50_ms for point in points], "o-", color=colour, label=name)
        axes.plot(rates, [point.p99_ms for point in points], ".:", color=colour)
        for count, point in zip(IN_FLIGHT, points):
            place = point.per_second, point.p50_ms
            axes.annotate(number(count), place, (5, -9), textcoords="offset points", color=colour)
    axes.set_yscale("log")
    axes.yaxis.set_major_formatter(lambda value, _: number(value))
    axes.set_xlabel("puts per second (log scales; labels are requests in flight)")
    axes.set_ylabel("latency in ms: median, and p99 (dotted)")
    axes.grid(alpha=0.3)
    axes.legend(frameon=False)
    axes.figure.savefig(path)
