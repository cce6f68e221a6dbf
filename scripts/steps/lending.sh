# The steps `lending`, `balancers`, `failovers` and `switchovers`: borrowers under faults, and the load of many borrowers.
# Sourced by scripts/test.

step_lending() {
    local store
    need_debian faketime faketime
    enter_lending
    enter_python
    need_debian haproxy /usr/sbin/haproxy
    lending_test balancers.py refused tcp
    if ((!thorough)); then
        lending_test lending.py faults redis
        return
    fi
    need_debian postgresql '/usr/lib/postgresql/*/bin/initdb'
    PATH=$(printf '%s\n' /usr/lib/postgresql/*/bin | sort -V | tail -n 1):$PATH
    for store in postgres redis; do
        lending_test lending.py faults_and_vote "$store"
        lending_test lending.py one_left "$store"
    done
    ! lending_test lending.py faults redis -ignore-until 2>"$scratch/sabotage.log" ||
        fail "the test passes with a borrower that ignores the end of its windows"
    grep 'ids came twice, such as [0-9]' "$scratch/sabotage.log" ||
        fail "the test has failed for another reason:" "$(<"$scratch/sabotage.log")"
    lending_test lending.py outage postgres
    lending_test lending.py layout redis
    lending_under_load
}

# Every balancer with every fault of a lender.
step_balancers() {
    local fault
    need_debian haproxy /usr/sbin/haproxy
    need_debian nginx /usr/sbin/nginx
    need_debian postgresql '/usr/lib/postgresql/*/bin/initdb'
    PATH=$(printf '%s\n' /usr/lib/postgresql/*/bin | sort -V | tail -n 1):$PATH
    enter_lending
    for fault in killed frozen cut_off refused full starved; do
        lending_test balancers.py "$fault"
    done
}

step_failovers() {
    local scenario runs
    need_debian openssl openssl
    enter_lending
    for ((runs = $(form 1 5); runs > 0; runs--)); do
        lending_test failovers.py planned
    done
    for scenario in planned_with_settings sentinels long_window restarts new_authority; do
        lending_test failovers.py "$scenario"
    done
}

step_switchovers() {
    local scenario runs
    need_debian postgresql '/usr/lib/postgresql/*/bin/initdb'
    need_debian mariadb-server-core mariadb-install-db
    need_debian mariadb-client-core my_print_defaults
    enter_redis
    build_with_tests
    PATH=$(printf '%s\n' /usr/lib/postgresql/*/bin | sort -V | tail -n 1):$target_dir/debug:$PATH
    for ((runs = $(form 1 5); runs > 0; runs--)); do
        for scenario in moved recreated sentinels redis postgres mariadb; do
            lending_test switchovers.py "$scenario"
        done
    done
}

# The tests with many borrowers need an optimised server.
lending_under_load() {
    local many=${IDGEN_TEST_BORROWERS:-5000}
    run cargo build --locked --release -p idgen-server
    run go build -C bindings/go -o "$scratch/programs/go-crowd" ./internal/crowd
    local -x IDGEN_TEST_SERVER=$target_dir/release/idgen-server
    lending_test load.py changes $((many / 10))
    lending_test load.py renewals $((many / 10))
    lending_test load.py storm "$many"
    lending_test load.py cost "$many"
}

# Runs the last release's lender and borrowers beside today's. Its command is IDGEN_TEST_RELEASED.
released_lending() {
    need_debian python3 python3
    need_debian haproxy /usr/sbin/haproxy
    enter_lending
    unpack_release "$last_release" "$scratch/lending-release"
    run go build -C "$scratch/lending-release/bindings/go" -o "$scratch/programs/released-go-borrower" ./internal/borrower
    ln -s "$IDGEN_TEST_RELEASED" "$scratch/programs/released-idgen"
    lending_test lending.py released redis
}

# Puts Redis, the command and the borrowers in Go and Rust into PATH.
enter_lending() {
    enter_redis
    enter_go
    build_with_tests
    need_idgen
    mkdir "$scratch/programs"
    ln -s "$IDGEN_TEST_PROGRAM" "$scratch/programs/idgen"
    run go build -C bindings/go -o "$scratch/programs/go-borrower" ./internal/borrower
    PATH=$scratch/programs:$target_dir/debug:$PATH
}

# lending_test SCRIPT ARGUMENT...: runs a script of testing/fleet in a new folder.
lending_test() {
    local folder
    folder=$(mktemp -d "$scratch/$2.XXXX")
    chmod 755 "$folder" # PostgreSQL may run as another user
    run python3 "testing/fleet/$1" "$folder" "${@:2}"
}

# start_lender NAME [FLAG...]: starts a lender on a new store, and exports the variables of a borrower.
start_lender() {
    local name=$1 store=sqlite:$scratch/$1.db
    shift
    need_idgen
    unset IDGEN_STORE
    "$IDGEN_TEST_PROGRAM" generate uuid-v4 >"$scratch/$name.key"
    IDGEN_TOKEN=$("$IDGEN_TEST_PROGRAM" generate uuid-v4)
    export IDGEN_TOKEN
    run "$IDGEN_TEST_PROGRAM" store setup "$store?mode=rwc" --no-reserve >/dev/null
    start "$name" "$IDGEN_TEST_PROGRAM" serve --listen 0 --store "$store" --lend-key-file "$scratch/$name.key" "$@"
    wait_for "$name" grep -qs '^listening on' "$scratch/$name.log"
    IDGEN_STORE=$(sed -n 's/^listening on //p' "$scratch/$name.log")
    export IDGEN_STORE
}

# c_borrows LINKER_ARGUMENT...: the part of the step `c` that needs a lender.
c_borrows() {
    compile_c bindings/c/tests/lender.c "$@"
    start_lender lender
    run timeout --foreground 300 "$scratch/lender" "${started[-1]}"
    stop "${started[-1]}"
    unset IDGEN_TOKEN
    IDGEN_STORE=this-machine
}
