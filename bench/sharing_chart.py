# SPDX-License-Identifier: Apache-2.0
"""The chart of bench_sharing.py, as SVG: what each machine did over time, on the split pool and on the shared one."""

import html
import math

import pictures
from sharing_mix import SYSTEMS

WIDTH, LEFT, RIGHT, ROW, HEAD, FOOT = 860, 84, 40, 18, 50, 46
COLOURS = dict(zip(SYSTEMS, (pictures.COLOURS[2], pictures.COLOURS[0], pictures.COLOURS[1]), strict=True))
PALE = 0.22


def write(x: float, y: float, words: str, more: str = "") -> str:
    return f'<text x="{x:.1f}" y="{y:.1f}" {more}>{html.escape(words)}</text>'


def fill(x: float, y: float, width: float, colour: str, opacity: float = 1) -> str:
    return f'<rect x="{x:.1f}" y="{y:.1f}" width="{width:.1f}" height="{ROW - 4}" fill="{colour}" fill-opacity="{opacity}"/>'


def draw_side(title: str, side: dict, machines: int, top: int, span: int, step: int) -> list[str]:
    scale = (WIDTH - LEFT - RIGHT) / span
    first, last = top + HEAD, top + HEAD + machines * ROW
    out = [write(LEFT, top + 18, f"{title}: done after {side['seconds']:.0f} s, {side['used_percent']:.0f} % of the pool used",
                 'font-size="14" font-weight="bold"')]
    for machine in range(machines):
        out += [fill(LEFT, first + machine * ROW, side["seconds"] * scale, "#f0f0f0"),
                write(LEFT - 8, first + machine * ROW + 11, f"machine {machine + 1}", 'text-anchor="end"')]
    for bars, opacity, gap in (side["nodes"], PALE, 0), (side["pieces"], 1, 1):
        out += [fill(LEFT + bar["from"] * scale, first + bar["machine"] * ROW, max((bar["to"] - bar["from"]) * scale - gap, 0.5),
                     COLOURS[bar["system"]], opacity) for bar in bars]
    for work in side["works"]:
        out.append(f'<path d="M{LEFT + work["arrived"] * scale:.1f},{first - 3} l-5,-9 h10 z" fill="{COLOURS[work["system"]]}"/>')
    end = LEFT + side["seconds"] * scale
    out.append(f'<path d="M{end:.1f},{first - 12} V{last}" stroke="#222" stroke-dasharray="3 2"/>')
    out.append(f'<path d="M{LEFT},{last} H{WIDTH - RIGHT}" stroke="#888"/>')
    for second in range(0, span + 1, step):
        x = LEFT + second * scale
        out += [f'<path d="M{x:.1f},{last} v4" stroke="#888"/>', write(x, last + 17, f"{second} s", 'text-anchor="middle"')]
    return out


def draw_legend(top: int) -> list[str]:
    out = []
    for number, (system, colour) in enumerate(COLOURS.items()):
        out += [fill(LEFT + 115 * number, top, 20, colour), write(LEFT + 115 * number + 26, top + 11, system)]
    x = LEFT + 115 * len(COLOURS) + 10
    out += [fill(x + 10 * number, top, 10, COLOURS[system], PALE) for number, system in enumerate(SYSTEMS[1:])]
    return [*out, write(x + 26, top + 11, "a node without running work"),
            f'<path d="M{x + 235},{top + 12} l-5,-9 h10 z" fill="#555"/>', write(x + 246, top + 11, "work arrives")]


def draw(document: dict) -> str:
    """`document`: what the benchmark writes as JSON."""
    longest = max(side["seconds"] for side in document["sides"].values())
    step = 60 * math.ceil(longest / 600) if longest > 150 else 15
    span, machines = step * math.ceil(longest / step), document["machines"]
    panel = HEAD + machines * ROW + FOOT - 14
    height = 2 * panel + FOOT + 10
    out = [f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH} {height}" font-family="sans-serif" font-size="12">',
           f'<rect width="{WIDTH}" height="{height}" fill="white"/>',
           *draw_side("Split in three", document["sides"]["split"], machines, 4, span, step),
           *draw_side("Shared", document["sides"]["shared"], machines, 4 + panel, span, step), *draw_legend(2 * panel + 12),
           write(LEFT, height - 10, f"Each piece of work waits for {document['piece_seconds']} s, and computes nothing.", 'fill="#555"')]
    return "\n".join(out) + "\n</svg>\n"
