"""Prints the README's picture, from the tables in benches/cases.md and benches/gauntlet.md."""

import re
from collections.abc import Iterator
from html import escape
from pathlib import Path

# For each kind of id: the library, its case in the benchmark, and its row in the gauntlet.
GROUPS = {
    "Snowflake": [
        ("idgen, Ids", "wide/leased-one/shared/idgen-ids", "idgen snowflake"),
        ("ferroid", "wide/leased-one/shared/ferroid-atomic", "ferroid snowflake"),
    ],
    "UUIDv7": [
        ("idgen, Ids", "uuid-v7/one/1-thread/idgen-ids", "idgen uuid-v7"),
        ("fast-uuid-v7", "uuid-v7/one/1-thread/fast-uuid-v7", "fast-uuid-v7"),
        ("uuid", "uuid-v7/one/1-thread/uuid", "uuid v7"),
        ("uuid + fast-rng", "uuid-v7/one/1-thread/uuid+fast-rng", "uuid v7+fast-rng"),
    ],
    "UUIDv4": [
        ("idgen, Ids", "uuid-v4/one/1-thread/idgen-ids", "idgen uuid-v4"),
        ("uuid", "uuid-v4/one/1-thread/uuid", "uuid v4"),
        ("uuid + fast-rng", "uuid-v4/one/1-thread/uuid+fast-rng", "uuid v4+fast-rng"),
    ],
    "UUIDv6": [
        ("idgen, Ids", "uuid-v6/one/1-thread/idgen-ids", "idgen uuid-v6"),
        ("uuid", "uuid-v6/one/1-thread/uuid", "uuid v6"),
        ("uuid + fast-rng", "uuid-v6/one/1-thread/uuid+fast-rng", "uuid v6+fast-rng"),
    ],
    "ULID": [
        ("idgen, Ids", "ulid/one/monotonic/idgen-ids", "idgen ulid"),
        ("ferroid, shared", "ulid/one/monotonic/ferroid-lock", "ferroid ulid, lock"),
        ("ferroid, local", "ulid/one/monotonic/ferroid", "ferroid ulid"),
        ("ulid", "ulid/one/monotonic/ulid", "ulid"),
    ],
}
FAULTS = {"fork": "a fork", "restart": "restart, clock back", "frozen": "a frozen clock"}
NOTE = [
    "Features beyond the defaults: uuid has v1, v4, v6 and v7, and fast-rng where shown.",
    "ferroid has std, alloc, snowflake, ulid, thread-local, base32, basic, atomic and lock. The others have none.",
]
ROW, GAP, BARS, BAR_WIDTH, MARKS, COLUMN = 18, 8, 196, 230, 520, 116
OURS, THEIRS, BAD = "#0b62c4", "#8b949e", "#c4231b"


def table(page: str) -> dict[str, list[str]]:
    rows = (line.strip("| ").split(" | ") for line in Path(page).read_text().splitlines() if line.startswith("| "))
    return {row[0].strip("`"): row for row in rows}


def text(x: float, y: int, words: str, style: str = "") -> str:
    return f'<text x="{x:.0f}" y="{y}" style="{style}">{escape(words)}</text>'


def shapes() -> Iterator[str]:
    cases, gauntlet = table("benches/cases.md"), table("benches/gauntlet.md")
    scale = BAR_WIDTH / max(float(cases[case][1]) for rows in GROUPS.values() for _, case, _ in rows)
    bold, middle, y = "font-weight:bold;", "text-anchor:middle;", 42
    yield text(BARS, 22, "Nanoseconds for an id", bold) + text(BARS, 40, "one thread, in a tight loop")
    yield text(MARKS + COLUMN, 22, "Did ids repeat after", bold + middle)
    yield from (text(MARKS + COLUMN * at, 40, name, middle) for at, name in enumerate(FAULTS.values()))
    for kind, rows in GROUPS.items():
        y += GAP
        yield f'<path d="M12 {y}H810" stroke="#d8dee4"/>' + text(12, y + ROW, kind, bold)
        for name, case, row in rows:
            y += ROW
            is_ours = name.startswith("idgen")
            colour, length = OURS if is_ours else THEIRS, float(cases[case][1]) * scale
            yield f'<rect x="{BARS}" y="{y - 11}" width="{length:.0f}" height="12" fill="{colour}"/>'
            yield text(96, y, name, bold if is_ours else "") + text(BARS + length + 6, y, cases[case][1])
            for at, fault in enumerate(FAULTS):
                repeats = re.search("duplicated|reissued", gauntlet[row][gauntlet["generator"].index(fault)])
                word, style = ("yes", f"{bold}fill:{BAD}") if repeats else ("no", "")
                yield text(MARKS + COLUMN * at, y, word, middle + style)

    for line in NOTE:
        y += ROW
        yield text(12, y + GAP, line, "fill:#57606a")


height = 54 + GAP + ROW * len(NOTE) + sum(GAP + ROW * len(rows) for rows in GROUPS.values())
print(f'<svg xmlns="http://www.w3.org/2000/svg" width="822" height="{height}" font-family="sans-serif" font-size="12">')
print('<rect width="100%" height="100%" rx="6" fill="white"/>', *shapes(), "</svg>", sep="\n")
