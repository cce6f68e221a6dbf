"""Imports the native module, and says why if it cannot work where the program has put it."""

import uuid
from types import ModuleType

if type(globals().get("__loader__")).__name__ == "zipimporter":
    raise ImportError(
        "Python cannot load idgen's native module from a zip file; install idgen next to the archive, "
        "or use a tool that unpacks it, such as shiv, pex or PyInstaller"
    )

from idgen._native import Scheme

# A process has one native module, which keeps the classes of the interpreter that has loaded it first.
if Scheme("uuid-v4").id_type is not uuid.UUID:
    raise ImportError(
        "another interpreter in this process has imported idgen; use one interpreter, with "
        "--single-interpreter in uWSGI, or WSGIApplicationGroup %{GLOBAL} in mod_wsgi"
    )


def process_hooks() -> ModuleType:
    """Imports the hooks. Tools that freeze a program would not see an import by the native module."""
    from idgen import _process

    return _process
