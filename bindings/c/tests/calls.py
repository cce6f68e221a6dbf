"""Checks that the header has the calls that every package has, and that ignoring a status gives a warning."""

import json
import re
import subprocess
from pathlib import Path

BINDINGS = Path(__file__).parents[2]
HEADER = BINDINGS / "c/include/idgen.h"
DECLARATION = re.compile(r"^(\w[\w ]*?) \*?(idgen_\w+)\(([^)]*)\);", re.MULTILINE)
COMPILERS = (
    ["cc", "-xc", "-std=c11"],
    ["cc", "-xc", "-std=c23"],
    ["c++", "-xc++", "-std=c++11"],
    ["c++", "-xc++", "-std=c++23"],
)


def check_calls(declared: set[str]) -> None:
    calls = json.loads((BINDINGS / "calls.json").read_text(encoding="utf-8"))["calls"]
    assert calls

    for name, call in calls.items():
        if isinstance(call["c"], list):
            assert call["c"] and declared.issuperset(call["c"]), f"the header lacks a function for {name}"
        else:
            assert call["c"]["missing"], f"{name} is missing without a reason"


def check_warnings(functions: dict[str, str]) -> None:
    """Compiles a call of each function, given with its parameters, that ignores the result."""
    source = f'#include "{HEADER}"\n'
    for name, parameters in functions.items():
        arguments = re.findall(r"(\w+)(?:\[\w+\])?(?:,|$)", parameters)
        source += f"void ignore_{name}({parameters}) {{ {name}({', '.join(arguments)}); }}\n"

    for compiler in COMPILERS:
        command = [*compiler, "-Wpedantic", "-S", "-o", "-", "-"]
        warnings = subprocess.run(command, input=source, capture_output=True, text=True, check=True).stderr
        assert warnings.count("[-Wunused-result]") == warnings.count("warning:") == len(functions), warnings


declarations = DECLARATION.findall(HEADER.read_text(encoding="utf-8"))
check_calls({name for _, name, _ in declarations})

fallible = {name: parameters for result, name, parameters in declarations if result == "idgen_status"}
del fallible["idgen_error_kind"]  # it only reads a status
check_warnings(fallible)
print(f"the header has all calls, and {len(fallible)} of its functions warn about an ignored status")
