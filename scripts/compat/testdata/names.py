"""Prints the public names of the lockstep_driver in the given directory, with their parameters."""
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
library = importlib.import_module("lockstep_driver")
for public in library.__all__:
    describe(f"lockstep_driver.{public}", getattr(library, public))
