# The steps `uses` and `tutorial`, which follow the two tutorials outside the checkout. Sourced by scripts/test.

# Turns docs/start/tutorial.md into a script. A block that begins with a file's name in a comment is appended to
# that file, and the commands in the other blocks are run.
step_uses() {
    awk -v root="$PWD" '
        /^```(rust|toml)/ { getline; print "cat >>" $2 " <<\\EOF"; is_file = 1; next }
        /^```sh/ { is_script = 1; next }
        /^```/ { if (is_file) print "EOF"; is_file = is_script = 0 }
        is_file || is_script { sub(/git = "REPOSITORY"/, "git = \"file://" root "\""); print }
    ' docs/start/tutorial.md >"$scratch/tutorial.sh"

    unset IDGEN_STORE
    (cd "$scratch" && CARGO_TARGET_DIR=$target_dir/uses run bash -ex tutorial.sh) | tee "$scratch/printed"

    local line
    for line in '^snowflake [0-9]+$' '^ulid \w{26}$' '^checked [0-9]+$' ' 3 passed' '^checked +[0-9.]+ ns' \
        '^Ada .* -> [0-9]+$' ' 0 disagreed$'; do
        grep -qE "$line" "$scratch/printed" || fail "the tutorial's commands printed no line like: $line"
    done
}

# Builds the service of docs/guides/migration/tutorial.md with the newest crates, and migrates it with the page's commands.
step_tutorial() {
    local shop=$scratch/shop scheme
    check_tutorial_page
    need_debian curl curl
    need_idgen
    start_postgres

    local -x CARGO_TARGET_DIR=$target_dir/tutorial
    mkdir "$shop"
    cp -rp examples/service/{benches,src,tests} "$shop"
    sed "s|\"\.\./\.\./|\"$PWD/|" examples/service/Cargo.toml >"$shop/Cargo.toml"
    run cargo fmt --manifest-path examples/service/Cargo.toml --check
    (cd "$shop" && run cargo clippy --all-targets -- -D warnings)

    for scheme in snowflake sonyflake; do
        run_shop "$scheme"
    done
}

# The page shows only parts of the example. Each of its lines of code must be one of the example's.
check_tutorial_page() {
    local anywhere='s/^ *//; s/\(git = "REPOSITORY"\|path = "[^"]*"\)/SOURCE/' missing
    missing=$(sed -n '/^```\(rust\|toml\)/,/^```$/{/^```/!p}' docs/guides/migration/tutorial.md | sed "$anywhere" |
        grep -vxF -f <(sed "$anywhere" examples/service/{Cargo.toml,{benches,src,tests}/*.rs})) || true
    [[ -z $missing ]] || fail "examples/service lacks these lines of the tutorial:" "$missing"
}

# run_shop SCHEME: follows the tutorial in a new database, with two replicas.
run_shop() {
    local scheme=$1 database=shop_$1_$$ receipts=$scratch/$1.receipts ports=() replicas=() line pid
    local -x DATABASE_URL=${IDGEN_TEST_POSTGRES%/*}/$database IDGEN_STORE IDGEN_DATABASE IDGEN_PUBLIC_KEYS
    local idgen=$IDGEN_TEST_PROGRAM

    run psql -q "$IDGEN_TEST_POSTGRES" -c "CREATE DATABASE $database"
    run psql -q "$DATABASE_URL" -f examples/service/schema.sql
    eval "$("$idgen" store setup "$DATABASE_URL" --schema idgen)"
    run "$idgen" sequence create order-numbers --first 1000
    IDGEN_PUBLIC_KEYS=$("$idgen" public key)
    IDGEN_DATABASE=$DATABASE_URL

    # This also builds the service, and runs the benchmark once without timing it.
    (cd "$shop" && run cargo test --no-default-features --features "$scheme" --test no_repeats --bench ids)

    for _ in 1 2; do
        ports+=("$(free_port)")
        start "shop-${ports[-1]}" env PORT="${ports[-1]}" "$CARGO_TARGET_DIR/debug/shop"
        replicas+=("${started[-1]}")
        wait_for "shop-${ports[-1]}" curl -fs "127.0.0.1:${ports[-1]}/ready"
    done

    use_shop
    while read -r -u 3 line; do
        # shellcheck disable=SC2086 # the line has several arguments
        run "$idgen" ${line/snowflake/$scheme}
        use_shop
    done 3< <(sed -n 's/ *#.*//; s/^idgen \(migrate .*\)/\1/p' docs/guides/migration/tutorial.md)

    [[ $(head -n 1 "$receipts") =~ ^\{\"id\":\"[0-9a-f-]{36}\",\"number\":\"1000\" ]] ||
        fail "the first order has no UUID: $(head -n 1 "$receipts")"
    [[ $(tail -n 1 "$receipts") == '{"id":"order_'* ]] || fail "the last order has no public id"
    ! psql "$DATABASE_URL" -c 'SELECT id FROM orders' &>/dev/null || fail "the old ids were not dropped"
    for line in 'idgen_ids_total{generator="orders"}' '{sequence="order-numbers"}'; do
        [[ $(curl -fsS "127.0.0.1:${ports[0]}/metrics") == *"$line"* ]] || fail "the metrics lack $line"
    done

    use_shop_with_frozen_store

    for pid in "${replicas[@]}"; do
        kill "$pid"
        wait "$pid" || fail "a replica did not exit normally after SIGTERM"
    done
    # The second replica has reserved the last range, from 2000 on, and has given the rest of it back.
    line=$("$idgen" sequence next order-numbers)
    ((line == 2000 + $(wc -l <"$receipts") / 2)) || fail "after a clean shutdown, the next number is $line"
    run psql -q "$IDGEN_TEST_POSTGRES" -c "DROP DATABASE $database WITH (FORCE)"
}

# use_shop: creates an order on each replica. Then each replica must find every order by its first link.
use_shop() {
    local port receipt found
    for port in "${ports[@]}"; do
        curl -fsS -w '\n' -d tea "127.0.0.1:$port/orders" >>"$receipts" || fail "$(tail "$scratch/shop-$port.log")"
    done
    for port in "${ports[@]}"; do
        while read -r receipt; do
            found=$(curl -fsS "127.0.0.1:$port/orders/$(cut -d '"' -f 4 <<<"$receipt")") || true
            [[ ${found#*,} == "${receipt#*,}" ]] || fail "the link of $receipt finds '$found'"
        done <"$receipts"
    done
}

# use_shop_with_frozen_store: locks the store's tables. Ids and numbers must then come from memory.
use_shop_with_frozen_store() {
    local tables locker="FROM pg_stat_activity WHERE datname = current_database() AND wait_event = 'PgSleep'"
    tables=$(psql -At "$DATABASE_URL" -c "SELECT string_agg('idgen.' || tablename, ', ') FROM pg_tables
        WHERE schemaname = 'idgen'")
    start locker psql "$DATABASE_URL" -c "LOCK $tables; SELECT pg_sleep(600)"
    # The division fails until the session has its locks.
    wait_for locker psql "$DATABASE_URL" -c "SELECT 1 / count(*) $locker" &>/dev/null
    use_shop
    psql "$DATABASE_URL" -c "SELECT pg_terminate_backend(pid, 10000) $locker" >/dev/null
}
