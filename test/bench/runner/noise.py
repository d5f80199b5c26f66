"""Figures that keep their rounds, so that a difference can be told from noise."""

import statistics
from collections.abc import Iterable, Sequence
from typing import Any

WITHIN_NOISE = "within the noise"
MIN_ROUNDS = 3
# Two processes of one program can differ by this share in every round.
MIN_DIFFERENCE = 0.05

Figure = dict[str, Any]


def median_ratio(ours: Sequence[float], theirs: Sequence[float]) -> float:
    return statistics.median(own / other for own, other in zip(ours, theirs, strict=True))


def is_noise(ours: Sequence[float], theirs: Sequence[float]) -> bool:
    overlap = min(ours) <= max(theirs) and min(theirs) <= max(ours)
    return overlap or abs(median_ratio(ours, theirs) - 1) < MIN_DIFFERENCE


def sampled(name: str, readings: Iterable[float], unit: str) -> Figure:
    """The median of one reading per round."""
    rounds = list(readings)
    return {"name": name, "value": statistics.median(rounds), "unit": unit, "rounds": rounds}


def at_most(measured: Figure, target: float) -> Figure:
    return measured | {"bound": target, "holds": measured["value"] <= target}


def ratio_at_most(name: str, ours: Figure, theirs: Figure, target: float) -> Figure:
    """The ratio of two sampled figures, round by round."""
    pairs = zip(ours["rounds"], theirs["rounds"], strict=True)
    return at_most(sampled(name, (own / other for own, other in pairs), "times"), target)


def ratio_at_least(name: str, ours: Figure, theirs: Figure, target: float) -> Figure:
    pairs = zip(ours["rounds"], theirs["rounds"], strict=True)
    ratio = sampled(name, (own / other for own, other in pairs), "times")
    return ratio | {"least": target, "holds": ratio["value"] >= target}
