# Defines the steps that need a database server. Sourced by scripts/test.

step_postgres() {
    need_debian postgresql-client psql
    need_debian mariadb-client-core mariadb
    need_debian sqlite3 sqlite3
    # Test the SQL functions that the library and the command write. Run one test at a time, because
    # each test uses all cores.
    IDGEN_TEST_POSTGRES_IDS=${IDGEN_TEST_POSTGRES_IDS:-$(form 240000 5000000)} \
        tests idgen --ignored --test-threads 1 postgres::
    tests programs/cli --ignored --test-threads 1 sql:: sql_times:: --skip sql::released::
}

step_exports() {
    need_debian postgresql-client psql
    need_debian mariadb-client mariadb-dump
    need_debian sqlite3 sqlite3
    lint_python testing/apps/exports.py
    light_command
    run python testing/apps/exports.py "$target_dir/light/idgen"
}

step_databases() {
    builds=libraries
    tests testing/databases --include-ignored
    run_tests testing/databases/tests/diesel_servers.rs --ignored
}

# The tests of migrations that guard a promise under load, crashes and races. The step `schemas` runs the others.
migration_promises=(
    a_sample_of_changes acting:: between:: clocks:: counter:: course:: crashes:: damaged:: drift:: instances:: lanes:: mint::
    pooled:: races:: released:: rollback:: rollout:: segments:: server_defaults:: silence:: snapshots:: views::generated::
)

# The sample of the first tier leaves out these long tests. Each of them still runs on another engine.
# The step `whole` runs them all.
beyond_the_sample=(
    altered::mariadb::a_sample_of_changes
    course::{mariadb,sqlite}::uuid_to_snowflake
    course::{postgres,sqlite}::sequence_to_snowflake
    course::{postgres,mariadb}::snowflake_to_uuid
    crashes::mariadb::killed
    crashes::sqlite::killed_at_random
    drift::mariadb::a_dropped_object
    races::postgres::
    rollback::mariadb::a_rollback_restores_all_objects
    rollback::{postgres,mariadb}::a_rollback_restores_the_schema
    rollout::{postgres,mariadb,sqlite}::killed
    rollout::{postgres,mariadb}_widening_killed
)

# The sample also leaves out these tests of the command. `cargo test` runs those that work on SQLite.
commands_beyond_the_sample=(migrate::{doubts,second_attempt,text_references,unlinked}::)

# migration_tests ARGUMENT...: runs eight tests at a time. Each has its own database, and mostly waits for
# the server. The tests on SQLite need no server, so the step `test` runs all but the slow ones.
migration_tests() {
    need_debian postgresql-client pg_dump
    need_debian sqlite3 sqlite3
    IDGEN_TEST_MIGRATE_ROWS=${IDGEN_TEST_MIGRATE_ROWS:-$(form 500 2000)} \
        tests tools/migrate --ignored --test-threads 8 --skip postgres_18 --skip only_mysql "$@"
}

step_schemas() {
    # Beside the other queues, these tests can take over 45 minutes on two slow processors.
    # shellcheck disable=SC2034 # run_tests reads it
    local time_limit=2h
    need_debian mariadb-client mariadb-dump
    start_standby
    start_publisher
    start_logging_mariadb
    # shellcheck disable=SC2046 # words
    migration_tests $(printf -- '--skip %s ' "${migration_promises[@]}") $(skipped)
    need_debian pgpool2 /usr/sbin/pgpool
    tests programs/cli --ignored --test-threads 4 migrate_proxied::
}

step_migrate() {
    local shop=$target_dir/debug/examples/shop
    need_debian pgbouncer /usr/sbin/pgbouncer
    # The step `test` continues the migrations of all releases, on SQLite.
    # shellcheck disable=SC2046 # words
    IDGEN_TEST_MIGRATE_RELEASES=${IDGEN_TEST_MIGRATE_RELEASES:-$(size "d2ba41d $last_release" '' '')} \
        migration_tests "${migration_promises[@]}" $(skipped $(size "${beyond_the_sample[*]}" '' ''))
    # shellcheck disable=SC2046 # words
    tests programs/cli --ignored --test-threads 8 migrate:: migrate_killed:: --skip last_release:: \
        --skip rowid::released --skip migrate_killed::killed_on_sqlite \
        $(skipped $(size "${commands_beyond_the_sample[*]}" '' ''))
    run psql -qd "$IDGEN_TEST_POSTGRES" -c "CREATE DATABASE idgen_shop"
    run "$shop" "${IDGEN_TEST_POSTGRES%/*}/idgen_shop"
    run "$shop" "sqlite:$scratch/shop.db"
}
