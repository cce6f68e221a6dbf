# The step `tutorial`: the service of docs/start/tutorial.md, built outside the checkout with the newest
# crates. Sourced by scripts/test.

step_tutorial() {
    local shop=$scratch/shop redis first second id store
    local -x CARGO_TARGET_DIR DATABASE_URL
    CARGO_TARGET_DIR=$target_dir/tutorial
    need_debian curl curl
    need_debian git git
    mkdir -p "$shop/src"
    printf '[package]\nname = "shop"\nedition = "2024"\n\n[dependencies]\n' >"$shop/Cargo.toml"
    tutorial_block toml | sed "s|REPOSITORY|file://$PWD|" >>"$shop/Cargo.toml"
    tutorial_block rust >"$shop/src/main.rs"
    (cd "$shop" && run cargo test && run cargo build)

    start_postgres
    DATABASE_URL=$IDGEN_TEST_POSTGRES
    first=$(free_port)
    start_shop alone "$first"
    id=$(order "$first")
    [[ $(curl -fsS "127.0.0.1:$first/orders/$id") == tea ]] || fail "the service lost $id"
    stop "${started[-1]}"

    start_redis
    redis=$(redis-cli -u "$IDGEN_TEST_REDIS" info server | sed -n 's/^process_id:\([0-9]*\).*/\1/p')
    [[ " ${started[*]} " == *" $redis "* ]] || fail "this step freezes its Redis; unset IDGEN_TEST_REDIS"
    store=IDGEN_STORE=$IDGEN_TEST_REDIS
    first=$(free_port) && start_shop first "$first" "$store"
    second=$(free_port) && start_shop second "$second" "$store"
    # The table's primary key refuses a duplicate.
    for _ in {1..50}; do order "$first" && order "$second"; done >/dev/null
    cat "$scratch/first.log"
    shop_without_store "$first" "$redis"

    sed -i 's/= Snowflake;/= UuidV7;/; s/id bigint/id uuid/; s/\(TABLE IF NOT EXISTS\|INTO\|FROM\) orders/&_v7/' \
        "$shop/src/main.rs"
    (cd "$shop" && run cargo build)
    first=$(free_port) && start_shop uuid "$first"
    id=$(order "$first")
    [[ $(curl -fsS "127.0.0.1:$first/orders/$id") == tea ]] || fail "the service lost $id"
}

# tutorial_block LANGUAGE: prints the tutorial's code in this language.
tutorial_block() {
    sed -n "/^\`\`\`$1\$/,/^\`\`\`\$/{/^\`\`\`/!p}" docs/start/tutorial.md
}

# start_shop NAME PORT [VARIABLE=VALUE]: runs the service on one worker thread, so that a call that
# blocks would stop all other requests.
start_shop() {
    start "$1" env PORT="$2" TOKIO_WORKER_THREADS=1 "${@:3}" "$CARGO_TARGET_DIR/debug/shop"
    wait_for "$1" listens "$2"
}

# order PORT: creates an order, and prints its id.
order() {
    curl -fsS -d tea "127.0.0.1:$1/orders" | tr -d '"'
}

refuses_orders() {
    [[ $(curl -s -o /dev/null -w '%{http_code}' -d tea "127.0.0.1:$1/orders") == 503 ]]
}

reports_failing_lease() {
    [[ $(curl -fsS "127.0.0.1:$1/metrics") == *'idgen_lease_healthy{generator="orders"} 0'* ]]
}

# shop_without_store PORT PID: freezes the store. An unrelated route must answer while orders wait.
shop_without_store() {
    local orders=() waiting
    kill -STOP "$2"
    wait_for first refuses_orders "$1"
    wait_for first reports_failing_lease "$1"
    # Each order waits a second for its id. If it blocked the worker, a ping would queue behind all
    # of them.
    for _ in {1..8}; do
        (for _ in {1..5}; do refuses_orders "$1"; done) &
        orders+=($!)
    done
    for _ in {1..21}; do
        curl -fsS -o /dev/null -w '%{time_total}\n' "127.0.0.1:$1/ping"
    done | sort -n >"$scratch/pings"
    waiting=$(jobs -rp | grep -cxF -f <(printf '%s\n' "${orders[@]}")) || true
    wait "${orders[@]}"
    kill -CONT "$2"
    echo "a ping beside waiting orders: median $(sed -n 11p "$scratch/pings") s," \
        "slowest $(tail -n 1 "$scratch/pings") s"
    ((waiting == ${#orders[@]})) || fail "the pings waited for the orders"
    wait_for first order "$1"
}
