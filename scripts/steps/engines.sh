# The step `engines`: Spark, Dask, pandas, Polars and DuckDB. Sourced by scripts/test.

step_engines() {
    need_java
    start_redis
    enter_engines
    # A short window shortens the wait on a new server.
    export IDGEN_STORE="$IDGEN_TEST_REDIS?idgen=engines&window=4s"
    engines_in_python
    engines_in_java
}

# Puts an environment with the wheel and the engines first in PATH, and exports SPARK_HOME.
enter_engines() {
    local wheel
    build_wheel
    new_venv "$scratch/engines" python3 -r bindings/python/engines/requirements.txt "$wheel"
    export PATH=$scratch/engines/bin:$PATH
    SPARK_HOME=$(python -c 'import pyspark; print(pyspark.__path__[0])')
    export SPARK_HOME
}

engines_in_python() (
    cd bindings/python/engines
    run timeout --foreground 1800 pytest --quiet .
    run python bench_spark.py
)
