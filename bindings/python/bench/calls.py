"""Measures every call in bindings/calls.json, beside the libraries that have it too: python calls.py [PATTERN]

All cases take turns in each round. The figures are medians of the CPU time, in nanoseconds per call. A call's
limit is the time of its best peer or of two empty calls into the native library, whichever is more.
"""

import re
import sys
import tempfile
import time
import timeit
from pathlib import Path
from statistics import median
from typing import NamedTuple

import idgen

ROUNDS = 11
TURN_SECONDS = 0.005
EMPTY_CALL = "ids.__enter__()"

# The names that the statements use.
SETUP = """
import uuid
from datetime import UTC, datetime, timedelta

import idgen, snowflake_id, sonyflake_turbo, ulid, ulid_transform, uuid_utils, uuid_utils.compat

ids = idgen.Ids(ROOMY, FOLDER)
sharded = idgen.Ids.for_test("sharded")
clock = idgen.Ids.for_test("lamport")
numbers = idgen.Sequence("numbers", FOLDER, create_at=1)
twitter, v7, ulids = idgen.Scheme("twitter"), idgen.Scheme("uuid-v7"), idgen.Scheme("ulid")
KEYS = "000102030405060708090a0b0c0d0e0f"
public = idgen.PublicIds("order", keys=KEYS)
sonyflake = sonyflake_turbo.SonyFlake(*range(4096))

now = datetime.now(UTC)
later = now + timedelta(hours=1)
tweet, TWITTER_EPOCH = 1541815603606036480, 1288834974657
tweet_text, bad_number = str(tweet), "154181560360603648x"
seen = clock.generate()
id = idgen.uuid7()
text, data, bad_text = str(id), id.bytes, str(id)[:-1] + "x"
ulid_text = idgen.ulid()
prefixed, typeid, shown = twitter.format_prefixed("order", tweet), idgen.typeid("user"), public.encode(tweet)
"""


class Case(NamedTuple):
    call: str
    """The name in calls.json."""
    input: str
    ours: str
    peers: dict[str, str] | None = None
    """Each library's statement. It has the same type of result, or the library's own type for ids."""


def caught(statement: str) -> str:
    return f"try: {statement}\nexcept ValueError: pass"


def parsers(text: str) -> dict[str, str]:
    return {"uuid": caught(f"uuid.UUID({text})"), "uuid-utils": caught(f"uuid_utils.UUID({text})")}


CASES = [
    Case("open", "uuid-v7", "idgen.Ids('uuid-v7')"),
    Case("close", "with open", "idgen.Ids('uuid-v7').close()"),
    Case("shared", "", "idgen.shared('uuid-v7')"),
    Case("for_test", "", "idgen.Ids.for_test('snowflake')"),
    Case("generate", "snowflake", "ids.generate()", {"sonyflake-turbo": "next(sonyflake)"}),
    Case("generate_batch", "1,000 ids", "ids.generate_batch(1000)"),
    Case("generate_for", "", "sharded.generate_for(3)"),
    Case("with_field", "", "sharded.with_field('shard', 3)"),
    Case("shard_of_key", "", "sharded.shard_of_key('alice@example.org')"),
    Case("observe", "", "clock.observe(seen)"),
    Case("health", "", "ids.health()"),
    Case("can_generate", "", "ids.can_generate()"),
    Case("clock_gap", "", "ids.clock_gap()"),
    Case("uuid4", "", "idgen.uuid4()", {"uuid": "uuid.uuid4()", "uuid-utils": "uuid_utils.compat.uuid4()"}),
    Case("uuid7", "", "idgen.uuid7()", {"uuid": "uuid.uuid7()", "uuid-utils": "uuid_utils.compat.uuid7()"}),
    Case("ulid", "", "idgen.ulid()", {"ulid-transform": "ulid_transform.ulid_now()"}),
    Case(
        "uuid_of_name",
        "",
        "idgen.uuid_of_name(id, 'example.org')",
        {"uuid": "uuid.uuid5(id, 'example.org')", "uuid-utils": "uuid_utils.compat.uuid5(id, 'example.org')"},
    ),
    Case(
        "at",
        "UUIDv7",
        "idgen.uuid7_at(now)",
        {"uuid-utils": "uuid_utils.compat.uuid7(nanoseconds=int(now.timestamp() * 1e9))"},
    ),
    Case(
        "at",
        "ULID",
        "idgen.ulid_at(now)",
        {
            "python-ulid": "ulid.ULID.from_datetime(now)",
            "ulid-transform": "ulid_transform.ulid_at_time(now.timestamp())",
        },
    ),
    Case("scheme", "", "idgen.Scheme('twitter')"),
    Case("scheme_names", "", "idgen.Scheme.names()"),
    Case("parse", "UUID", "v7.parse(text)", {"uuid": "uuid.UUID(text)"}),
    Case("parse", "bad UUID", caught("v7.parse(bad_text)"), parsers("bad_text")),
    Case("parse", "snowflake", "twitter.parse(tweet_text)", {"int": "int(tweet_text)"}),
    Case("parse", "bad snowflake", caught("twitter.parse(bad_number)"), {"int": caught("int(bad_number)")}),
    Case("format", "UUID", "v7.format(id)", {"uuid": "str(id)"}),
    Case("format", "snowflake", "twitter.format(tweet)", {"str": "str(tweet)"}),
    Case("is_valid", "UUID", "idgen.is_valid(text)", parsers("text")),
    Case("is_valid", "bad UUID", "idgen.is_valid(bad_text)", parsers("bad_text")),
    Case(
        "is_valid",
        "ULID",
        "idgen.is_valid(ulid_text, 'ulid')",
        {"python-ulid": "ulid.ULID.from_str(ulid_text)", "ulid-transform": "ulid_transform.ulid_to_bytes(ulid_text)"},
    ),
    Case(
        "inspect",
        "snowflake",
        "twitter.inspect(tweet)",
        {"snowflake-id": "snowflake_id.Snowflake.parse(tweet, TWITTER_EPOCH).datetime_tz(UTC)"},
    ),
    Case("time_of", "UUIDv7", "idgen.time_of(id)", {"uuid": "datetime.fromtimestamp(id.time / 1000, UTC)"}),
    Case(
        "time_of",
        "UUIDv7 string",
        "idgen.time_of(text)",
        {"uuid-utils": "datetime.fromtimestamp(uuid_utils.UUID(text).timestamp / 1000, UTC)"},
    ),
    Case(
        "time_of",
        "ULID",
        "idgen.time_of(ulid_text)",
        {
            "python-ulid": "ulid.ULID.from_str(ulid_text).datetime",
            "ulid-transform": "datetime.fromtimestamp(ulid_transform.ulid_to_timestamp(ulid_text) / 1000, UTC)",
        },
    ),
    Case(
        "time_of",
        "snowflake",
        "twitter.time_of(tweet)",
        {"snowflake-id": "snowflake_id.Snowflake.parse(tweet, TWITTER_EPOCH).datetime_tz(UTC)"},
    ),
    Case("between", "snowflake", "twitter.between(now, later)"),
    Case("to_bytes", "UUID", "v7.to_bytes(id)", {"uuid": "id.bytes"}),
    Case(
        "to_bytes", "ULID", "ulids.to_bytes(ulid_text)", {"ulid-transform": "ulid_transform.ulid_to_bytes(ulid_text)"}
    ),
    Case("from_bytes", "UUID", "v7.from_bytes(data)", {"uuid": "uuid.UUID(bytes=data)"}),
    Case("from_bytes", "ULID", "ulids.from_bytes(data)", {"ulid-transform": "ulid_transform.bytes_to_ulid(data)"}),
    Case("format_prefixed", "", "twitter.format_prefixed('order', tweet)"),
    Case("parse_prefixed", "", "twitter.parse_prefixed(prefixed, 'order')"),
    Case("parse_prefixed", "bad", caught("twitter.parse_prefixed(prefixed, 'user')")),
    Case("typeid", "", "idgen.typeid('user', id)"),
    Case("parse_typeid", "", "idgen.parse_typeid(typeid)"),
    Case("public_open", "", "idgen.PublicIds('order', keys=KEYS)"),
    Case("public_encode", "", "public.encode(tweet)"),
    Case("public_decode", "", "public.decode(shown)"),
    Case("public_decode", "bad", caught("public.decode(prefixed)")),
    Case("sequence_open", "a folder", "idgen.Sequence('numbers', FOLDER)"),
    Case("sequence_close", "with open", "idgen.Sequence('numbers', FOLDER).close()"),
    Case("sequence_next", "", "numbers.next()"),
    Case("sequence_take", "1,000 numbers", "numbers.take(1000)"),
    Case("sequence_take_text", "", "numbers.take_texts(1)"),
    Case("metrics", "", "idgen.metrics()"),
    Case("prometheus_metrics", "", "idgen.prometheus_metrics()"),
]

# This call ends every lease, so it cannot take turns with the others.
LAST_CASES = [Case("after_restore", "", "idgen.after_restore()")]


def medians(statements: list[str], names: dict[str, object]) -> dict[str, float]:
    timers = {statement: timeit.Timer(statement, timer=time.process_time, globals=names) for statement in statements}
    counts = {statement: calls_per_turn(timer) for statement, timer in timers.items()}

    rounds = [{key: timer.timeit(counts[key]) / counts[key] for key, timer in timers.items()} for _ in range(ROUNDS)]
    return {statement: median(times[statement] for times in rounds) * 1e9 for statement in timers}


def calls_per_turn(timer: timeit.Timer) -> int:
    timer.timeit(1)
    count = 1
    while timer.timeit(count) < TURN_SECONDS:
        count *= 2
    return count


def compare(cases: list[Case], names: dict[str, object]) -> float:
    """Prints a row for each case, and returns the time of an empty call."""
    statements = [statement for case in cases for statement in (case.ours, *(case.peers or {}).values())]
    times = medians([EMPTY_CALL, *statements], names)

    for call, input, ours, peers in cases:
        cells = " | |"
        if peers:
            peer_time, peer = min((times[statement], name) for name, statement in peers.items())
            cells = f"{peer} | {peer_time:,.0f} | {times[ours] / max(peer_time, 2 * times[EMPTY_CALL]):.2f}"
        print(f"| `{call}` | {input} | {times[ours]:,.0f} | {cells} |")
    return times[EMPTY_CALL]


def main(pattern: str) -> None:
    with tempfile.TemporaryDirectory() as folder:
        names: dict[str, object] = {"ROOMY": Path(__file__).parents[2] / "roomy.toml", "FOLDER": folder}
        exec(SETUP, names)  # noqa: S102 - timeit runs the statements in the same way

        print("| call | input | idgen | best peer | its time | share of the limit |\n|---|---|--:|---|--:|--:|")
        empty = compare([case for case in CASES if re.search(pattern, case.call)], names)
        idgen.close_all()
        compare([case for case in LAST_CASES if re.search(pattern, case.call)], names)
    print(f"\nAn empty call takes {empty:.0f} ns.")


if __name__ == "__main__":
    main(sys.argv[1] if len(sys.argv) > 1 else "")
