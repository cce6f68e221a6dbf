"""The package inside its users' tests."""

import idgen
import pytest


@pytest.mark.parametrize(("scheme", "make"), [("uuid-v7", idgen.uuid7), ("uuid-v4", idgen.uuid4), ("ulid", idgen.ulid)])
def test_an_installed_handle_makes_the_functions_repeatable(scheme, make):
    expected = idgen.Ids.for_test(scheme, seed=7).generate_batch(7)
    with idgen.Ids.for_test(scheme, seed=7) as ids:
        idgen.install(ids)
        assert [make() for _ in range(5)] == expected[:5]
    assert make() not in expected
    idgen.install(idgen.Ids.for_test(scheme, seed=7))
    with idgen.Ids(scheme) as real:
        idgen.install(real)
        assert make() not in expected


def test_asynchronous_calls_end_while_time_is_frozen(python):
    program = """
        import asyncio, freezegun, idgen
        async def main():
            async with await idgen.Ids.open_async("snowflake", max_wait=20) as ids:
                assert len(set(await ids.generate_batch_async(50_000))) == 50_000
        with freezegun.freeze_time("2021-01-01"):
            asyncio.run(main())
            assert idgen.time_of(idgen.uuid7()).year > 2021
    """
    python(program)
