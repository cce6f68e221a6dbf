# Defines the steps that need a database server. Sourced by scripts/test.

step_postgres() {
    need_debian postgresql-client psql
    start_postgres
    [[ $(tests --test postgres -- --ignored --list) == *": test"* ]] ||
        fail "idgen/tests/postgres/main.rs has no test for a server"
    # Test the SQL functions that the library and the command write. Run one test at a time, because
    # each test uses all cores.
    IDGEN_TEST_POSTGRES_IDS=${IDGEN_TEST_POSTGRES_IDS:-$(form 240000 5000000)} \
        tests --test postgres --test sql -- --ignored --test-threads 1
}

step_databases() {
    local cargo=(--locked --manifest-path testing/databases/Cargo.toml --target-dir "$target_dir"
        --features "$(form client-libraries client-libraries,sea-orm)")
    need_debian pkg-config pkg-config
    need_debian libpq-dev /usr/bin/pg_config
    need_debian libmariadb-dev mariadb_config
    start_postgres
    start_mariadb
    run cargo test "${cargo[@]}" -- --include-ignored
    ((!thorough)) || run cargo clippy "${cargo[@]}" --all-targets -- -D warnings
}

step_migrate() {
    local shop=$target_dir/debug/examples/shop
    need_debian postgresql-client pg_dump
    need_debian sqlite3 sqlite3
    start_postgres
    start_standby
    start_publisher
    start_mariadb
    start_logging_mariadb
    # Run eight tests at a time: each has its own database, and mostly waits for the server. The
    # tests on SQLite need no server, so they are part of the step `test`.
    # shellcheck disable=SC2046 # words
    IDGEN_TEST_MIGRATE_ROWS=${IDGEN_TEST_MIGRATE_ROWS:-$(form 500 2000)} \
        tests --test databases --test 'migrate*' -- --ignored --test-threads 8 --skip postgres_18 \
        --skip last_release:: --skip only_mysql $(skipped)
    build_with_tests
    run psql -qd "$IDGEN_TEST_POSTGRES" -c "CREATE DATABASE idgen_shop"
    run "$shop" "${IDGEN_TEST_POSTGRES%/*}/idgen_shop"
    run "$shop" "sqlite:$scratch/shop.db"
}
