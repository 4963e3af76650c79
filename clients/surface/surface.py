"""Prints what programs can use of the Python client, one fact in each line."""

import importlib
import inspect
import re
import typing
from collections.abc import Callable, Iterator

MODULES = ["lockkeeper", "lockkeeper.aio", "lockkeeper.guard", "lockkeeper.testing"]
PROTOCOLS = {"__init__", "__enter__", "__exit__", "__aenter__", "__aexit__", "__await__", "__iter__", "__aiter__"}


def parameters(path: str, function: Callable[..., object]) -> Iterator[str]:
    for position, parameter in enumerate(inspect.signature(function).parameters.values()):
        if parameter.kind in (parameter.POSITIONAL_ONLY, parameter.POSITIONAL_OR_KEYWORD):
            yield f"{path}: argument {position} is {parameter.name}"
        if parameter.kind in (parameter.KEYWORD_ONLY, parameter.POSITIONAL_OR_KEYWORD):
            yield f"{path}: keyword {parameter.name}"
        if parameter.default is not parameter.empty:
            yield f"{path}: {parameter.name} may be left out"


def members(path: str, cls: type) -> Iterator[str]:
    for base in cls.__mro__:
        if issubclass(base, BaseException):
            yield f"{path}: is a {base.__name__}"
        if not base.__module__.startswith("lockkeeper"):
            continue
        assigned = re.findall(r"self\.(\w+)(?:: .*)? = ", inspect.getsource(base))
        for name in [*vars(base), *inspect.get_annotations(base), *assigned]:
            # Only the library makes keepers and locks.
            if name == "__init__" and not issubclass(cls, BaseException) and ".guard." not in path:
                continue
            if name in PROTOCOLS or not name.startswith("_"):
                yield from facts(f"{path}.{name}", getattr(cls, name, None))


def facts(path: str, value: object) -> Iterator[str]:
    yield path
    if typing.get_origin(value) is typing.Literal:
        yield from (f"{path}: may be {choice}" for choice in typing.get_args(value))
    elif inspect.isclass(value):
        yield from members(path, value)
    elif inspect.isfunction(value) and not path.endswith("exit__"):
        yield from parameters(path, value)


for module in map(importlib.import_module, MODULES):
    for export in module.__all__:
        print(*facts(f"{module.__name__}.{export}", getattr(module, export)), sep="\n")
