# The step that prints the figures of "The function in PostgreSQL" in benches/programs.md. It needs a
# quiet machine, and takes about five minutes. Sourced by scripts/test.

# The name of each table, the definition of its column `id`, and its label. The first is the baseline.
pgbench_keys=(
    'serial|bigserial|`bigserial`'
    'snowflake|bigint DEFAULT idgen_snowflake_7()|`idgen sql snowflake`'
    'released|bigint DEFAULT released.idgen_snowflake_7()|the same up to idgen 0.1.3'
    "instagram|bigint DEFAULT published.next_id()|Instagram's function"
    'uuid_v7|uuid DEFAULT idgen_uuid_v7()|`idgen sql uuid-v7`'
    'uuid_v4|uuid DEFAULT gen_random_uuid()|`gen_random_uuid()`'
)
# Numbers of sessions that insert single rows, and one statement of 100,000 rows.
pgbench_loads=(1 8 32 bulk)

step_pgbench() {
    local idgen=${IDGEN_TEST_PROGRAM:-$target_dir/debug/idgen} database key table column round load
    need_debian postgresql-client psql
    start_postgres
    [[ -n ${IDGEN_TEST_PROGRAM:-} ]] || build_with_tests
    database=${IDGEN_TEST_POSTGRES%/*}/keys_$$
    psql -qd "$IDGEN_TEST_POSTGRES" -c "CREATE DATABASE keys_$$"
    {
        echo 'CREATE SCHEMA released; CREATE SCHEMA published;'
        cat idgen/tests/fixtures/{released/c8a9c35,instagram}.sql
        "$idgen" sql snowflake --node 7 --never-leased
        "$idgen" sql uuid-v7
        # The index is not unique, because a repeat of Instagram's function would end the run.
        for key in "${pgbench_keys[@]}"; do
            IFS='|' read -r table column _ <<<"$key"
            echo "CREATE TABLE $table (id $column NOT NULL); CREATE INDEX ON $table (id);"
        done
    } | psql -qd "$database" -v ON_ERROR_STOP=1

    for round in {1..5}; do
        for load in "${pgbench_loads[@]}"; do
            for key in "${pgbench_keys[@]}"; do
                table=${key%%|*}
                printf '%s %s %s ' "$table" "$load" "$round"
                insert_rate "$database" "$table" "$load"
                check_keys "$database" "$table"
            done
        done
    done >"$scratch/rates"
    psql -qd "$IDGEN_TEST_POSTGRES" -c "DROP DATABASE keys_$$"
    print_rates "$scratch/rates"
}

# insert_rate ADDRESS TABLE LOAD: prints how many rows a second this load inserts.
insert_rate() {
    if [[ $3 == bulk ]]; then
        pgbench -n -t 1 -f - "$1" <<<"INSERT INTO $2 SELECT FROM generate_series(1, 100000)" |
            awk '/^latency average/ { print 100000 * 1000 / $4 }'
    else
        pgbench -n -M prepared -c "$3" -j "$(nproc)" -T 2 -f - "$1" <<<"INSERT INTO $2 DEFAULT VALUES" |
            awk '/^tps/ { print $3 }'
    fi
}

# check_keys ADDRESS TABLE: fails if an id repeats, except in Instagram's table. Empties the table.
check_keys() {
    local repeats
    repeats=$(psql -qAtd "$1" -c "SELECT count(*) - count(DISTINCT id) FROM $2" -c "TRUNCATE $2")
    [[ $repeats != 0 ]] || return 0
    [[ $2 == instagram ]] || fail "$repeats ids repeat in the table $2"
    echo "Instagram's function repeated $repeats ids" >&2
}

# print_rates FILE: prints the median of each rate, and the median of its ratio to the baseline in the
# same round. The file has lines of the form "TABLE LOAD ROUND RATE".
print_rates() {
    local key load rate ratio
    printf '\n| key | 1 session | 8 sessions | 32 sessions | one statement |\n|---|--:|--:|--:|--:|\n'
    for key in "${pgbench_keys[@]}"; do
        printf '| %s |' "${key##*|}"
        for load in "${pgbench_loads[@]}"; do
            awk -v table="${key%%|*}" -v wanted="$load" -v baseline="${pgbench_keys[0]%%|*}" \
                '$2 == wanted && $1 == baseline { base = $4 } $2 == wanted && $1 == table { print $4, $4 / base }' \
                "$1" >"$scratch/cell"
            rate=$(cut -d ' ' -f 1 "$scratch/cell" | sort -g | sed -n 3p)
            ratio=$(cut -d ' ' -f 2 "$scratch/cell" | sort -g | sed -n 3p)
            awk -v rate="$rate" -v ratio="$ratio" 'BEGIN { printf " %.1f (%.2f) |", rate / 1000, ratio }'
        done
        echo
    done
}
