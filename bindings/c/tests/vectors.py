"""Prints the shared test vectors as calls of the functions in vectors.c."""

import json
from pathlib import Path

vectors = json.loads((Path(__file__).parents[2] / "vectors.json").read_text(encoding="utf-8"))


def call(function, *arguments):
    texts = ("NULL" if it is None else json.dumps(it, ensure_ascii=False) for it in arguments)
    print(f"{function}({', '.join(texts)});")


for case in vectors["repeatable"]:
    ids = case["ids"]
    call("repeatable", case["scheme"], case["seed"], case["bits"], ids[0]["number"], ids[1]["text"], ids[2]["number"])
for case in vectors["inspect"]:
    parts = " ".join("-" if case[key] is None else str(case[key]) for key in ("unix_ms", "node", "sequence"))
    fields = "".join(f" {name}={value}" for name, value in case["fields"])
    call("inspect", case["scheme"], case["text"], case["number"], parts + fields)
conversions = ("forms", "between", "names", "public", "bytes", "prefixed", "typeids")
for section in (*conversions, "invalid", "invalid_public", "invalid_prefixed"):
    for case in vectors[section]:
        call(section, *case.values())
