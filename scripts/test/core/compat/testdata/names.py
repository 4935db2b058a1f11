"""Prints the public names of a module in the given directory, with their parameters.

Further arguments name them, if the module has no __all__.
"""
import importlib
import inspect
import sys


def describe(name: str, value: object) -> None:
    print(name)
    if inspect.isclass(value):
        for member in dir(value):
            if member == "__init__" or not member.startswith("_"):
                describe(f"{name}.{member}", getattr(value, member))
    elif inspect.isfunction(value) or inspect.ismethod(value):
        required = []
        for place, parameter in enumerate(inspect.signature(value).parameters.values()):
            where = "" if parameter.kind >= parameter.KEYWORD_ONLY else f" {place}"
            print(f"{name}: {parameter.kind.description} parameter{where} {parameter.name}")
            if parameter.default is parameter.empty and parameter.kind not in (parameter.VAR_POSITIONAL, parameter.VAR_KEYWORD):
                required.append(parameter.name)
        print(f"{name}: requires ({', '.join(required)})")


sys.path.insert(0, sys.argv[1])
library = importlib.import_module(sys.argv[2])
for public in sys.argv[3:] or library.__all__:
    describe(f"{library.__name__}.{public}", getattr(library, public))
