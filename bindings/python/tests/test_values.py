"""The calls that users of uuid-utils and python-ulid know, and the source of settings."""

import json
import os
import pickle
import zipfile
from datetime import UTC, datetime, timedelta, timezone
from pathlib import Path
from uuid import MAX, NIL, UUID

import idgen
import pytest

MILLISECOND = timedelta(milliseconds=1)
# RFC 9562, appendix A.
TIME = datetime(2022, 2, 22, 19, 22, 22, tzinfo=UTC)
V1, V7 = "C232AB00-9414-11EC-B3C8-9F6BDECED846", UUID("017F22E2-79B0-7CC3-98C4-DC0C0C07398F")


@pytest.mark.parametrize("name", ["uuid7_at", "ulid_at"])
def test_ids_for_a_time_have_it_and_differ(name):
    made = {getattr(idgen, name)(TIME) for _ in range(1000)}
    assert len(made) == 1000 and {idgen.time_of(id) for id in made} == {TIME}


@pytest.mark.parametrize(("scheme", "year"), [("snowflake", 2022), ("uuid-v4", 2022), ("hlc", 2022), ("ulid", 1969)])
def test_a_time_that_would_repeat_or_be_lost_is_refused(scheme, year):
    with pytest.raises(idgen.InvalidError):
        idgen.Scheme(scheme).at(TIME.replace(year=year))


def test_reference_times_validity_and_bytes():
    assert idgen.time_of(V1) == idgen.time_of(V7) == idgen.time_of(idgen.typeid("order", V7)) == TIME
    assert idgen.is_valid(V1) and idgen.is_valid(UUID(int=0)) and idgen.is_valid(idgen.ulid(), "ulid")
    assert not (idgen.is_valid(V1, "uuid-v7") or idgen.is_valid(None) or idgen.is_valid(1.5, "snowflake"))
    assert idgen.Scheme("uuid-v7").to_bytes(V7) == V7.bytes
    assert idgen.Scheme("snowflake").from_bytes(memoryview(bytes(7) + b"*")) == 42
    with pytest.raises(idgen.InvalidError, match="16 bytes"):
        idgen.Scheme("ulid").from_bytes(b"short")


def test_the_uuids_of_another_library_are_valid_for_their_version():
    uuid_utils = pytest.importorskip("uuid_utils")
    theirs = uuid_utils.uuid7()
    assert idgen.is_valid(theirs) and idgen.is_valid(theirs, "uuid-v7")
    assert not (idgen.is_valid(theirs, "uuid-v4") or idgen.is_valid(theirs, "snowflake"))


def test_a_time_beyond_a_datetime_is_told_from_none():
    with pytest.raises(idgen.InvalidError, match="beyond the year 9999"):
        idgen.time_of("7ZZZZZZZZZZZZZZZZZZZZZZZZZ")
    for id in idgen.uuid4(), NIL, MAX:
        with pytest.raises(idgen.InvalidError, match="has no time"):
            idgen.time_of(id)


@pytest.mark.parametrize("zone", [UTC, timezone(timedelta(hours=-3, minutes=-30))])
def test_times_agree_with_the_arithmetic_of_datetime(zone):
    epoch = datetime(1970, 1, 1, tzinfo=UTC)
    last = datetime.max.replace(microsecond=999_000, tzinfo=UTC) - epoch
    scheme = idgen.Scheme("ulid", id_type=int)

    for millis in [*range(0, last // MILLISECOND, 86_399_999_983), last // MILLISECOND]:
        time = epoch + millis * MILLISECOND
        found = scheme.time_of(millis << 80)
        assert (found, found.tzinfo, found.fold) == (time, UTC, 0)
        assert scheme.at(time.astimezone(zone)) >> 80 == millis


def test_a_string_without_utf8_is_not_hashed():
    with pytest.raises(UnicodeEncodeError):
        idgen.uuid_of_name("dns", "tea\ud83c")
    with pytest.raises(UnicodeEncodeError):
        idgen.Scheme("sharded").shard_of_key("tea\ud83c")


def test_the_import_loads_no_slow_module(python):
    program = """
        import sys, uuid
        before = set(sys.modules)
        import idgen
        idgen.uuid7()
        print(*set(sys.modules) - before)
    """
    loaded = set(python(program).split())
    assert "idgen" in loaded and loaded.isdisjoint({"collections", "functools", "logging", "re", "threading", "typing"})


def test_exceptions_and_shared_handles_outlast_a_test_that_unloads_its_imports(python):
    program = """
        import sys, idgen
        from unittest import mock
        with mock.patch.dict(sys.modules):
            error, ids = idgen.InvalidError, idgen.shared("ulid")

        from idgen._shared import shared
        assert shared("ulid") is ids
        try:
            ids.parse("x")
        except error:
            print("caught")
    """
    assert python(program) == "caught\n"


def test_a_zip_file_is_named_as_the_cause(python, tmp_path):
    with zipfile.ZipFile(tmp_path / "app.zip", "w") as archive:
        for file in Path(idgen.__file__).parent.glob("*.py"):
            archive.write(file, f"idgen/{file.name}")
    program = """
        import sys
        sys.path.insert(0, sys.argv[1])
        try:
            import idgen
        except ImportError as error:
            print(error)
    """
    assert "from a zip file" in python(program, tmp_path / "app.zip")


def test_reference_typeid():
    text, uuid = "prefix_01h455vb4pex5vsknk084sn02q", UUID("01890a5d-ac96-774b-bcce-b302099a8057")
    assert idgen.typeid("prefix", uuid) == text and idgen.parse_typeid(text) == ("prefix", uuid)
    with pytest.raises(idgen.InvalidError):
        idgen.parse_typeid(text, "order")


def test_a_restore_drops_buffered_numbers(python, tmp_path):
    program = """
        import idgen, sys
        numbers = idgen.Sequence("n", sys.argv[1], create_at=1)
        numbers.next(), idgen.after_restore()
        assert numbers.next() > 2
    """
    python(program, tmp_path / "store")


@pytest.mark.parametrize("open", [lambda: idgen.Ids("snowflake"), lambda: idgen.Sequence("n", create_at=1)])
def test_a_replaced_environ_counts_and_an_unusable_folder_has_a_remedy(open, monkeypatch):
    monkeypatch.setattr(os, "environ", {"IDGEN_STATE": "/dev/null/idgen"})
    with pytest.raises(idgen.Error, match=r"/dev/null/idgen.*set IDGEN_STATE") as raised:
        open()
    assert str(raised.value).count("set IDGEN_STATE") == 1


@pytest.mark.parametrize("case", json.loads((Path(__file__).parents[2] / "vectors.json").read_bytes())["public"])
def test_reference_public_ids(case, monkeypatch):
    monkeypatch.setenv("IDGEN_PUBLIC_KEYS", case["keys"])
    public = idgen.PublicIds(case["prefix"], case["scheme"])
    id = public.decode(case["text"])
    assert (str(id), public.encode(id)) == (case["id"], case["text"])
    with pytest.raises(idgen.InvalidError, match=r"^not a valid public id$"):
        public.decode(case["text"][:-1])
    with pytest.raises(TypeError):
        pickle.dumps(public)
