"""Runs the recipes of the guide to data engines. IDGEN_STORE must name a server."""

import re
from pathlib import Path
from typing import Any

import duckdb
import pandas
import polars
import pytest

GUIDE = Path(__file__).parents[3] / "docs/guides/data-engines.md"
ROWS = 100_000


def run_recipe(heading: str, **names: Any) -> dict[str, Any]:
    """Runs the first program under a heading with these variables, and returns all its variables."""
    found = re.search(rf"^## {heading}\n.*?^```python\n(.*?)^```", GUIDE.read_text(), re.DOTALL | re.MULTILINE)
    assert found, heading
    exec(found[1], names)  # noqa: S102 - the guide is part of this repository
    return names


def test_pandas() -> None:
    ids = run_recipe("pandas", orders=pandas.DataFrame({"number": range(ROWS)}))["orders"]["id"]
    assert ids.dtype == "int64" and ids.nunique() == ROWS and ids.is_monotonic_increasing


def test_polars() -> None:
    ids = run_recipe("Polars", orders=polars.DataFrame({"number": range(ROWS)}))["orders"]["id"]
    assert ids.dtype == polars.Int64 and ids.n_unique() == ROWS and ids.is_sorted()


def test_duckdb() -> None:
    with duckdb.connect() as db:
        db.execute(f"CREATE TABLE incoming AS SELECT range AS number FROM range({ROWS})")
        run_recipe("DuckDB", db=db)
        assert db.sql("SELECT count(DISTINCT id), count(*) FROM orders").fetchall() == [(ROWS, ROWS)]


def test_dask(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    from dask import dataframe, distributed

    with monkeypatch.context() as patch:
        patch.delenv("IDGEN_STORE")
        cluster = distributed.LocalCluster(n_workers=2, host="127.0.0.1", dashboard_address="127.0.0.1:0")
    with cluster, distributed.Client(cluster):
        orders = dataframe.from_pandas(pandas.DataFrame({"number": range(ROWS)}), npartitions=20)
        orders = run_recipe("Dask", orders=orders, folder=str(tmp_path))["orders"]
        first, second = orders.compute(), orders.compute()
    assert first["id"].nunique() == ROWS and first.equals(second)
    assert (first["id"] // 4096 % 1024).nunique() <= 2
