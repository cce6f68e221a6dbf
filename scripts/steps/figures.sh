# The steps that print the figures of benches/migrations.md. They need a quiet machine. Sourced
# by scripts/test.

step_million() {
    local engine path paths heading rule log=$scratch/course.log
    start_postgres -c shared_buffers=1GB
    [[ -n ${IDGEN_TEST_MYSQL:-} ]] || new_mariadb mariadb IDGEN_TEST_MYSQL \
        "PROCESS ON *.* TO idgen@'127.0.0.1'" --innodb-buffer-pool-size=2G
    for engine in ${IDGEN_TEST_ENGINES:-postgres mariadb sqlite}; do
        : >"$log"
        paths=(uuid_to_snowflake sequence_to_snowflake snowflake_to_uuid)
        heading='UUID → snowflake | sequence → snowflake | snowflake → UUID' rule='|---|---|---|---|'
        # Only on SQLite does --keep-key avoid a long lock.
        if [[ $engine == sqlite ]]; then
            paths+=(uuid_to_snowflake_with_the_old_key_kept)
            heading+=' | UUID → snowflake, with `--keep-key`' rule+='---|'
        fi
        for path in "${paths[@]}"; do
            IDGEN_TEST_MIGRATE_ROWS=${IDGEN_TEST_MIGRATE_ROWS:-1000000} run cargo test --locked --release \
                -p idgen-migrate --test databases -- \
                --include-ignored --exact "course::$engine::$path" --nocapture | tee -a "$log" >&2
        done
        printf '\n| %s | %s |\n%s\n' "$engine" "$heading" "$rule"
        # Each run has printed its column, as lines of the form "| label | figure".
        sed -n 's/^[^|]*| //p' "$log" | awk -F' [|] ' '!($1 in row) { order[++n] = $1 } { row[$1] = row[$1] " | " $2 }
            END { for (i = 1; i <= n; i++) print "| " order[i] row[order[i]] " |" }'
    done
}

step_cost() {
    local idgen=${IDGEN_TEST_PROGRAM:-$target_dir/debug/idgen} plain swapped table
    need_debian postgresql-client psql
    start_postgres
    [[ -n ${IDGEN_TEST_PROGRAM:-} ]] || build_with_tests
    plain=${IDGEN_TEST_POSTGRES%/*}/plain_$$ swapped=${IDGEN_TEST_POSTGRES%/*}/swapped_$$
    psql -qd "$IDGEN_TEST_POSTGRES" -c "CREATE DATABASE plain_$$"
    run pgbench -qi -s 2 --foreign-keys "$plain"
    psql -qd "$plain" -c 'CREATE TABLE p (id bigserial PRIMARY KEY, n numeric);
        CREATE TABLE c (id bigserial PRIMARY KEY, p_id bigint NOT NULL REFERENCES p, n numeric);
        CREATE INDEX ON c (p_id); INSERT INTO p (n) SELECT generate_series(1, 20000)'
    psql -qd "$IDGEN_TEST_POSTGRES" -c "CREATE DATABASE swapped_$$ TEMPLATE plain_$$"
    for table in pgbench_accounts p; do
        run "$idgen" migrate start "$table" --to snowflake --accept unlinked --accept column-order --accept shared-ids --database "$swapped" >/dev/null
        run "$idgen" migrate advance "$table" --to swapped --accept shadow --database "$swapped" >/dev/null
    done
    psql -qd "$plain" -c 'VACUUM FULL ANALYZE'
    psql -qd "$swapped" -c 'VACUUM FULL ANALYZE'
    local numbers='SELECT generate_series(1, 20000)' rows='FROM p LIMIT 20000'
    printf '\n| work | time in `swapped`, against no migration |\n|---|---|\n'
    compare_cost 'pgbench' transactions simple simple
    compare_cost 'pgbench with prepared statements' transactions prepared prepared
    compare_cost 'keys, without new ids' bulk "p (n) $numbers" "p (n) $numbers"
    compare_cost 'keys, with new ids' bulk "p (n) $numbers" "p (id_new) $numbers"
    compare_cost 'references, by old ids' bulk "c (p_id) SELECT id $rows" "c (p_id) SELECT id $rows"
    compare_cost 'references, by new ids' bulk "c (p_id) SELECT id $rows" "c (p_id_new) SELECT id_new $rows"
}

# compare_cost LABEL WORK PLAIN SWAPPED: runs WORK on the two databases in turns, each time with that
# database's argument. Prints the median ratio of the times.
compare_cost() {
    local round
    for round in {1..15}; do
        echo "$("$2" "$swapped" "$4") $("$2" "$plain" "$3")"
    done | awk '{ print $1 / $2 }' | sort -g | awk -v label="$1" 'NR == 8 { printf "| %s | %.2f |\n", label, $1 }'
}

# transactions ADDRESS PROTOCOL: prints the milliseconds that a transaction of pgbench takes.
transactions() {
    pgbench -n -M "$2" -t 1000 "$1" | awk '/^latency average/ { print $4 }'
}

# bulk ADDRESS INSERTION: prints the milliseconds that an INSERT takes, and undoes it.
bulk() {
    psql -qd "$1" -c BEGIN -c '\timing on' -c "INSERT INTO $2" -c '\timing off' -c ROLLBACK -c 'VACUUM p, c' |
        awk '/^Time/ { print $2 }'
}
