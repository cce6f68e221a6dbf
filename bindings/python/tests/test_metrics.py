"""`idgen.metrics()` covers the whole process, so each test runs in a new one."""

import textwrap

PRELUDE = """
import os, sys
import idgen

def scrape(metric):
    lines = [line for line in idgen.metrics().splitlines() if line.startswith(f"idgen_{metric}{{")]
    return {line.split('"')[1]: float(line.split()[-1]) for line in lines}
"""


def program(text: str) -> str:
    return PRELUDE + textwrap.dedent(text)


def test_state_is_always_exported_and_calls_only_on_request(python):
    text = """
        plain = idgen.Ids("snowflake", max_wait=20)
        os.environ["IDGEN_METRICS"] = "true"
        measured = idgen.Ids("snowflake", max_wait=20)
        for_test = idgen.Ids.for_test("snowflake", seed=7)
        for ids in plain, measured, for_test:
            ids.generate()
            ids.generate_batch(9)
        assert scrape("lease_healthy") == {"snowflake": 1, "snowflake#2": 1}
        assert scrape("ids_total") == {"snowflake#2": 10}

        plain.close()
        del measured
        assert scrape("id_space_used_ratio") == {}
    """
    python(program(text))


def test_derived_handles_and_functions_are_counted(python):
    text = """
        os.environ["IDGEN_METRICS"] = "1"
        ids = idgen.Ids("sharded", max_wait=20)
        ids.generate_for(1)
        ids.for_shard(2).generate()
        idgen.uuid7()
        assert scrape("ids_total") == {"sharded": 2, "uuid-v7": 1}
    """
    python(program(text))


def test_handles_of_a_sequence_merge_within_a_store(python, tmp_path):
    text = """
        handles = [idgen.Sequence("orders", store=store, create_at=1) for store in sys.argv[1:]]
        for handle in handles:
            handle.next()
        handles[0].close()
        assert scrape("sequence_numbers_total") == {"orders": 2, "orders#2": 1}

        handles[1].close()
        assert scrape("sequence_ready") == {"orders#2": 1}
    """
    python(program(text), tmp_path / "one", tmp_path / "one", tmp_path / "other")


def test_a_child_exports_what_it_uses(python):
    text = """
        os.environ["IDGEN_METRICS"] = "1"
        ids = idgen.Ids("snowflake", max_wait=20)
        numbers = idgen.Sequence("inherited", create_at=1)
        ids.generate()
        numbers.next()
        if os.fork():
            sys.exit(os.waitstatus_to_exitcode(os.wait()[1]))

        assert scrape("lease_healthy") == scrape("sequence_ready") == {}
        ids.generate()
        numbers.next()
        assert scrape("lease_healthy") == scrape("ids_total") == {"snowflake": 1}
        assert scrape("sequence_numbers_total") == {"inherited": 1}
    """
    python(program(text))


def test_each_id_and_each_failure_counts_once(python):
    text = """
        import array, asyncio, pickle, pytest
        os.environ["IDGEN_METRICS"] = "1"
        opened = idgen.Ids("sharded", max_wait=20)
        made = 0
        for ids in opened, pickle.loads(pickle.dumps(opened)):
            shard = ids.for_shard(3)
            made += len([ids.generate_for(3), asyncio.run(ids.generate_for_async(3))])
            made += len([shard.generate(), asyncio.run(shard.generate_async())])
            made += len(shard.generate_batch(2000) + asyncio.run(shard.generate_batch_async(2000)))
            made += len(ids.with_field("shard", 4).fill(array.array("q", [0] * 2000)))

            for call in ids.generate, lambda: ids.generate_batch(2), lambda: ids.generate_for(1024):
                pytest.raises(idgen.InvalidError, call)
            pytest.raises(idgen.InvalidError, lambda: asyncio.run(ids.generate_async()))

        assert sum(scrape("ids_total").values()) == made
        assert sum(scrape("generation_errors_total").values()) == 8
        assert sum(scrape("collisions_detected_total").values()) == 0
        assert "# TYPE idgen_ids_total counter" in idgen.prometheus_metrics()
    """
    python(program(text))


def test_a_sharded_django_model_counts_no_errors(python):
    text = """
        os.environ["IDGEN_METRICS"] = "1"
        from idgen.django import IdField
        field = IdField(scheme="sharded")
        ids = idgen.shared("sharded")
        assert field.get_default() is None

        idgen.install(ids.for_shard(7))
        assert field.get_default() % 1024 == 7
        assert scrape("generation_errors_total") == {"sharded": 0}
    """
    python(program(text))
