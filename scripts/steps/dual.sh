# The step `dual`: the Redis adapter of dual write. The step `stores` runs its store check and its example.
# Sourced by scripts/test.
# shellcheck shell=bash disable=SC2154 # scripts/test sets the other variables

step_dual() {
    need_debian redis-tools redis-check-rdb
    tests adapters/redis --ignored --test-threads 4 --skip check:: --skip thorough
    ((thorough)) || return 0

    # The measurement needs an optimised build, so `check_ignored` does not see it run.
    run cargo test --locked --release -p idgen-redis --test integration -- --ignored --nocapture thorough
    echo thorough >>"$scratch/skipped"
}

# order_service: runs the commands of the dual-write guide, in a database of their own on $IDGEN_TEST_REDIS.
order_service() {
    local ada grace order link
    local shop=(run env IDGEN_STORE=this-machine IDGEN_STATE="$scratch/order-service"
        "$target_dir/debug/examples/dual_redis" "$IDGEN_TEST_REDIS/9")
    ! "${shop[@]}" customer Ada || fail "the order service started without a phase record"
    "${shop[@]}" ids create --limit-ms 100
    ada=$(order_request customer Ada)
    order=$(order_request order "$ada" tea)

    "${shop[@]}" ids advance swapped
    grace=$(order_request customer Grace)
    order_request move "$order" "$grace"
    "${shop[@]}" ids rollback verified
    [[ $(order_request show "$order") == "$order: tea for Grace" ]] || fail "the rollback changed the order"

    ! "${shop[@]}" ids advance contracted </dev/null || fail "advance did not ask before contracted"
    "${shop[@]}" ids advance contracted --yes
    link=$(order_request show "$order")
    [[ $link =~ ^[0-9]+': tea for Grace'$ ]] || fail "in contracted, the old link shows $link"
    [[ $("${shop[@]}" ids status) == *finished ]] || fail "the migration is not finished"
}

# order_request ARGUMENT...: repeats a request, because on a busy machine the phase can be stale under that short limit.
order_request() {
    for _ in 1 2 3 4 5; do
        ! "${shop[@]}" "$@" || return 0
    done
    return 1
}
