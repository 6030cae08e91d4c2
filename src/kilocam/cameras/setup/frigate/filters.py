"""Finds the video filters in arguments for FFmpeg and in sources of go2rtc, and reads their values.

The syntax is that of FFmpeg's manual, "Filtergraph description" and "Expression Evaluation".
"""

import ast
import math
import operator
import re
import shlex
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from itertools import pairwise

_GRAPH_OPTION = re.compile(r"-(vf|filter:v(:\d)?|filter_complex|lavfi)")
_SEPARATOR = re.compile(r"[,;](?![^()]*\))")
"""Between filters. The comma in `min(iw, 640)` has lost its backslash by then."""
_FILTER = re.compile(r"(?:\[\w*:?\w*\] ?)*([a-z_\d]+)(?:@\w+)?(?:=(.*?))?(?: ?\[\w*\])*")
_HARDWARE = re.compile("_(vaapi|qsv|cuda|npp|opencl|vulkan|vt|rkrga|v4l2m2m)$")
_MAX_EXPRESSION = 100
_MAX_ARGUMENTS = 4000
_OPERATORS: Mapping[type, Callable[..., float]] = {
    ast.Add: operator.add, ast.Sub: operator.sub, ast.Mult: operator.mul,
    ast.Div: operator.truediv, ast.USub: operator.neg, ast.UAdd: operator.pos,
}  # fmt: skip
_FUNCTIONS: Mapping[str, Callable[..., float]] = {
    "min": min, "max": max, "abs": abs, "round": round,
    "trunc": math.trunc, "floor": math.floor, "ceil": math.ceil,
}  # fmt: skip


@dataclass(frozen=True, slots=True)
class VideoFilter:
    """A filter such as `crop=iw/2:ih:0:0`. The name is that of its variant for the CPU."""

    name: str
    arguments: str = ""

    def options(self, *names: str) -> dict[str, str]:
        """Its values by name; `names` has the order, and synonyms as in `w|width`."""
        first = {each: name.partition("|")[0] for name in names for each in name.split("|")}
        unnamed, found = iter(dict.fromkeys(first.values())), dict[str, str]()
        for each in self.arguments.split(":") if self.arguments else ():
            name, _, value = each.rpartition("=")
            found[first.get(name, name) or next(unnamed, "")] = value
        return found


def filters_in_arguments(arguments: str) -> list[VideoFilter]:
    """The filters of one FFmpeg command, in their order. Of several graphs, the last counts."""
    turns, graph = list[VideoFilter](), ""
    words = split_arguments(arguments)
    for option, value in pairwise([*words, ""]):
        if _GRAPH_OPTION.fullmatch(option):
            graph = value
        elif option.startswith("-display_rotation"):  # anticlockwise
            turns.append(VideoFilter("rotate", f"-({value})*PI/180:ow=rotw(a):oh=roth(a)"))
        elif option.startswith(("-display_hflip", "-display_vflip")):
            turns.append(VideoFilter(option.removeprefix("-display_").partition(":")[0]))
        elif option.startswith(("-metadata", "-bsf")) and re.search("rotate=(?!0)", value):
            turns.append(VideoFilter("rotate in the metadata"))  # FFmpeg has changed its direction
    parts = (each.strip() for each in _SEPARATOR.split(re.sub(r"""[\\'"]""", "", graph)))
    found = filter(None, map(_FILTER.fullmatch, parts))
    return turns + [VideoFilter(_HARDWARE.sub("", each[1]), each[2] or "") for each in found]


def split_arguments(arguments: str) -> list[str]:
    """The words of a command; a quotation mark may lack its partner."""
    try:
        return shlex.split(arguments[:_MAX_ARGUMENTS])
    except ValueError:
        return arguments[:_MAX_ARGUMENTS].split()


def filters_in_go2rtc(options: str, templates: Mapping[str, str]) -> list[VideoFilter]:
    """The filters of options such as `#video=h264#rotate=90`, in go2rtc's order."""
    pairs = [each.partition("=")[::2] for each in options.split("#")]
    given = dict(reversed(pairs))
    arguments = [templates.get(v, v) for name, v in pairs if name in ("input", "raw", "video")]
    own = []
    if given.keys() & {"width", "height"}:
        own.append(f"scale={given.get('width', -1)}:{given.get('height', -1)}")
    if "rotate" in given:
        own.append(f"rotate={given['rotate']}*PI/180:ow=rotw(a):oh=roth(a)")
    return filters_in_arguments(" ".join([*arguments, *(["-vf", ",".join(own)] if own else [])]))


def evaluate(
    expression: str,
    names: Mapping[str, float],
    functions: Mapping[str, Callable[..., float]] | None = None,
) -> float:
    """The value of arithmetic such as `(iw-ow)/2`; raises `ValueError`."""
    known = {**_FUNCTIONS, **(functions or {})}

    def value_of(node: ast.expr) -> float:
        match node:
            case ast.Constant(value=int() | float() as number):
                return float(number)
            case ast.Name(id=name):
                return {"PI": math.pi, **names}[name]
            case ast.UnaryOp(op=sign, operand=operand):
                return _OPERATORS[type(sign)](value_of(operand))
            case ast.BinOp(left=left, op=sign, right=right):
                return _OPERATORS[type(sign)](value_of(left), value_of(right))
            case ast.Call(func=ast.Name(id=name), args=values):
                return known[name](*map(value_of, values))
        raise ValueError(expression)

    try:
        if len(expression) <= _MAX_EXPRESSION:
            value = value_of(ast.parse(expression.strip(), mode="eval").body)
            if math.isfinite(value):
                return value
    except SyntaxError, KeyError, TypeError, ArithmeticError:
        pass
    raise ValueError(expression)


type VideoFilters = Sequence[VideoFilter]
