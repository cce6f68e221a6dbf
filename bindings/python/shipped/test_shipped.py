"""The package in a program that PyInstaller has frozen, and in two interpreters of uWSGI."""

import os
import subprocess
import sys

PROGRAM = """
import pickle
import idgen

with idgen.Ids("snowflake", max_wait=20) as ids:
    print(ids.generate() != pickle.loads(pickle.dumps(ids)).generate(), idgen.uuid7().version)
"""

APP = """
import sys, uuid
try:
    import idgen
    print(f"is a UUID: {isinstance(idgen.uuid7(), uuid.UUID)}", file=sys.stderr, flush=True)
except ImportError as error:
    print(repr(error), file=sys.stderr, flush=True)
application = print
"""


def run(folder, *command):
    variables = os.environ | {"IDGEN_STATE": str(folder / "state")}
    done = subprocess.run(command, cwd=folder, env=variables, capture_output=True, text=True, timeout=600, check=False)
    assert done.returncode == 0, done.stderr
    return done


def test_a_frozen_program_needs_no_flags(tmp_path):
    (tmp_path / "shop.py").write_text(PROGRAM)
    run(tmp_path, sys.executable, "-m", "PyInstaller", "shop.py")
    assert run(tmp_path, tmp_path / "dist/shop/shop").stdout == "True 7\n"


def test_a_second_interpreter_of_uwsgi_is_refused(tmp_path):
    for name in ("one", "two"):
        (tmp_path / f"{name}.py").write_text(APP)
    command = [f"{sys.prefix}/bin/uwsgi", "--virtualenv", sys.prefix, "--socket", tmp_path / "socket"]
    command += ["--mount", "/one=one.py", "--mount", "/two=two.py", "--hook-post-app", "exit:0"]
    both = run(tmp_path, *command)
    assert both.stderr.count("is a UUID: True") == 1 and both.stderr.count("--single-interpreter") == 1
    single = run(tmp_path, *command, "--single-interpreter")
    assert single.stderr.count("is a UUID: True") == 2 and "ImportError" not in single.stderr
