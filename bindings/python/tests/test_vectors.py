"""The vectors that Rust and all packages share."""

import json
import uuid
from datetime import UTC, datetime, timedelta
from operator import attrgetter
from pathlib import Path

import idgen
import pytest

VECTORS = json.loads((Path(__file__).parents[2] / "vectors.json").read_text(encoding="utf-8"))


def cases(section):
    return pytest.mark.parametrize("case", VECTORS[section], ids=lambda case: case.get("scheme"))


def number(text):
    return None if text is None else int(text)


def at(millis):
    return datetime(1970, 1, 1, tzinfo=UTC) + timedelta(milliseconds=millis)


@cases("repeatable")
def test_repeatable_ids(case):
    def made(id_type):
        ids = idgen.Ids.for_test(case["scheme"], case["seed"], id_type=id_type)
        assert ids.scheme.bits == case["bits"]
        return [ids.generate(), *ids.generate_batch(2)]

    numbers, texts = [int(id["number"]) for id in case["ids"]], [id["text"] for id in case["ids"]]
    uuids = [uuid.UUID(int=number) for number in numbers]
    assert (made(int), made(str), made(uuid.UUID)) == (numbers, texts, uuids)
    assert made(None) == (numbers if case["bits"] == 64 else uuids if case["scheme"].startswith("uuid") else texts)


@cases("inspect")
def test_inspections(case):
    scheme = idgen.Scheme(case["scheme"])
    found = scheme.inspect(case["text"])
    assert found == scheme.inspect(int(case["number"])) == scheme.inspect(scheme.parse(case["text"]))
    assert (found.scheme, found.number) == (case["scheme"], int(case["number"]))
    assert found.time == (case["unix_ms"] and at(case["unix_ms"]))
    if found.time is not None:
        assert scheme.time_of(case["text"]) == found.time
    assert (found.node, found.sequence) == (number(case["node"]), number(case["sequence"]))
    assert list(found.fields.items()) == [(name, int(value)) for name, value in case["fields"]]


@cases("forms")
def test_text_forms(case):
    scheme = idgen.Scheme(case["scheme"], id_type=int)
    assert scheme.format(int(case["number"]), case["form"]) == case["text"]
    assert scheme.parse(case["text"], case["form"]) == int(case["number"])


@cases("between")
def test_ranges_of_time(case):
    found = idgen.Scheme(case["scheme"], id_type=int).between(at(case["from_ms"]), at(case["to_ms"]))
    assert found == (case["first"] and (int(case["first"]), int(case["last"])))


@cases("names")
def test_uuids_of_names(case):
    for name in (case["name"], case["name"].encode()):
        assert idgen.uuid_of_name(case["namespace"], name, version=case["version"]) == uuid.UUID(case["text"])


@cases("invalid")
def test_invalid_texts(case):
    with pytest.raises(idgen.InvalidError):
        idgen.Scheme(case["scheme"]).parse(case["text"])
    assert not idgen.is_valid(case["text"], case["scheme"])


@cases("bytes")
def test_bytes(case):
    scheme = idgen.Scheme(case["scheme"], id_type=int)
    assert scheme.to_bytes(int(case["number"])) == bytes.fromhex(case["hex"])
    assert scheme.from_bytes(bytes.fromhex(case["hex"])) == int(case["number"])


@cases("prefixed")
def test_prefixed_ids(case):
    scheme = idgen.Scheme(case["scheme"], id_type=int)
    assert scheme.format_prefixed(case["prefix"], int(case["number"])) == case["text"]
    assert scheme.parse_prefixed(case["text"], case["prefix"]) == int(case["number"])


@cases("invalid_prefixed")
def test_invalid_prefixed_ids(case):
    with pytest.raises(idgen.InvalidError):
        idgen.Scheme(case["scheme"]).parse_prefixed(case["text"], case["prefix"])


@cases("typeids")
def test_typeids(case):
    assert idgen.typeid(case["prefix"], case["uuid"]) == case["text"]
    assert idgen.parse_typeid(case["text"]) == (case["prefix"], uuid.UUID(case["uuid"]))


@cases("invalid_public")
def test_invalid_public_ids(case):
    public = idgen.PublicIds(case["prefix"], case["scheme"], keys=case["keys"])
    with pytest.raises(idgen.InvalidError):
        public.decode(case["text"])


def test_the_package_has_each_listed_call():
    calls = json.loads((Path(__file__).parents[2] / "calls.json").read_bytes())["calls"]
    names = [name for call in calls.values() if "missing" not in call["python"] for name in call["python"]]
    assert names
    for name in names:
        assert name.split(".")[0] in idgen.__all__ and callable(attrgetter(name)(idgen))
