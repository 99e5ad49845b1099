"""The types of parameters that Python lacks. A scenario writes each as it does for a protocol in Rust."""

from datetime import timedelta
from typing import Annotated, Any, TypeAlias

# `Any` lets a type checker accept the default as a scenario would write it, such as "100ms".
Duration: TypeAlias = Annotated[float | Any, "seedbed:duration"]
"""Written as "100ms". The node gets seconds."""

Probability: TypeAlias = Annotated[float, "seedbed:probability"]
"""A number from 0 to 1."""

Size: TypeAlias = Annotated[int | Any, "seedbed:size"]
"""Written as "64KiB". The node gets bytes."""

RandomDuration: TypeAlias = Annotated[Any, "seedbed:random_duration"]
"""Written as "10ms" or `{"distribution": "exponential", "mean": "10ms"}`. The node gets a `Distribution` for `cx.dice.draw`."""

RandomNumber: TypeAlias = Annotated[Any, "seedbed:random_number"]
"""Written as 4 or `{"distribution": "pareto", "scale": 1000, "alpha": 1.2}`. The node gets a `Distribution`."""

# Begins the note by which an annotation names one of these types.
MARK = "seedbed:"

Delay: TypeAlias = float | str | timedelta
"""Seconds, a text such as "100ms", or a `timedelta`."""
