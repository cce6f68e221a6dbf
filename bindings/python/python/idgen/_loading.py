"""Says why the native module cannot work where the program has put it."""

from types import ModuleType

if type(globals().get("__loader__")).__name__ == "zipimporter":
    raise ImportError(
        "Python cannot load idgen's native module from a zip file; install idgen next to the archive, "
        "or use a tool that unpacks it, such as shiv, pex or PyInstaller"
    )


def process_hooks() -> ModuleType:
    """Imports the hooks. Tools that freeze a program would not see an import by the native module."""
    from idgen import _process

    return _process
