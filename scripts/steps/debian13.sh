# The step `debian13`: runs our tests in a folder with Debian 13, on that release's servers. Sourced by
# scripts/test.
# shellcheck shell=bash disable=SC2154 # scripts/test sets the other variables

step_debian13() {
    # Debian 13 runs the programs that were built here, so it needs no compiler.
    build_with_tests
    in_debian trixie on_debian13
}

# Starts the servers as the other steps do, and runs the tests.
on_debian13() {
    local scenario
    need_debian mariadb-server /etc/mysql/mariadb.conf.d/50-server.cnf
    need_debian mariadb-client mariadb-dump
    need_debian python3 python3
    need_debian openssl openssl
    need_debian curl curl
    need_debian procps ps
    need_debian pgbouncer /usr/sbin/pgbouncer
    # shellcheck disable=SC2034 # new_mariadb reads it
    local mariadb_defaults=--defaults-file=/etc/mysql/my.cnf
    start_postgres
    start_mariadb
    start_redis
    start_etcd
    run mariadbd --version
    run etcd --version
    run "$scratch/redis-server" --version

    local others=(--skip oracles_mysql --skip kubernetes --skip zookeeper --skip postgres --skip sqlite)
    tests fleet/store --ignored --test-threads 4 mariadb redis etcd sentinel takeover:: "${others[@]}" \
        --skip network:: $(form '--skip faults:: --skip fleet:: --skip outages:: --skip connections::' '')
    migrations_on_debian13

    enter_redis
    PATH=$target_dir/debug:$PATH
    for scenario in mariadb mariadb_logins mariadb_certificate etcd redis; do
        lending_test checks.py "$scenario"
    done
    lending_test restores.py mariadb
    start_together "$IDGEN_TEST_MYSQL?idgen=together"
}

# The short form runs the tests that guard a promise, and the thorough form all on MariaDB.
migrations_on_debian13() {
    local others=(--skip postgres --skip sqlite)
    if ((thorough)); then
        start_logging_mariadb
        migration_tests mariadb "${others[@]}"
    else
        IDGEN_TEST_MIGRATE_RELEASES=$last_release \
            migration_tests "${migration_promises[@]}" widening:: "${others[@]}" --skip thorough
    fi
}

# start_together ADDRESS: five times, 48 processes start at once. Each must get a node id.
# They need both cores, so this step is in no queue.
start_together() {
    local idgen=$target_dir/debug/idgen round worker workers store
    store=$(run "$idgen" store setup "$1" | grep -oP "IDGEN_STORE='\K[^']*")
    for round in 1 2 3 4 5; do
        workers=()
        for worker in $(seq 48); do
            "$idgen" generate -n 1000 --store "$store" >"$scratch/together-$round-$worker" &
            workers+=("$!")
        done
        for worker in "${workers[@]}"; do
            wait "$worker" || fail "in round $round, a process got no node id"
        done
    done
    [[ $(sort -u "$scratch"/together-* | wc -l) == $((5 * 48 * 1000)) ]] || fail "the processes have repeated ids"
}
