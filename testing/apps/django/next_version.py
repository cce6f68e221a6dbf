"""Runs functions of records.py in the next version of the app.

usage: next_version.py IDGEN SCHEME FUNCTION...
"""

import sys
from importlib import import_module

from project import configure

idgen, scheme, *functions = sys.argv[1:]
configure(idgen, scheme)
for function in functions:
    getattr(import_module("records"), function)()
