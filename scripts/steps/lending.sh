# The step `lending`: borrowers of three languages under faults, and the load of many borrowers.
# Sourced by scripts/test.

step_lending() {
    local store
    need_debian faketime faketime
    need_debian postgresql '/usr/lib/postgresql/*/bin/initdb'
    enter_redis
    enter_go
    build_with_tests
    need_idgen
    enter_python
    mkdir "$scratch/programs"
    ln -s "$IDGEN_TEST_PROGRAM" "$scratch/programs/idgen"
    run go build -C bindings/go -o "$scratch/programs/go-borrower" ./internal/borrower
    PATH=$scratch/programs:$target_dir/debug:$(printf '%s\n' /usr/lib/postgresql/*/bin | sort -V | tail -n 1):$PATH

    for store in postgres redis; do
        lending_test lending.py faults "$store"
        lending_test lending.py one_left "$store"
    done
    ! lending_test lending.py faults redis -ignore-until 2>"$scratch/sabotage.log" ||
        fail "the test passes with a borrower that ignores the end of its windows"
    grep 'ids came twice, such as [0-9]' "$scratch/sabotage.log" ||
        fail "the test has failed for another reason:" "$(<"$scratch/sabotage.log")"
    lending_test lending.py outage postgres
    lending_test lending.py layout redis
    lending_test load.py "${IDGEN_TEST_BORROWERS:-500}" 30
}

# lending_test SCRIPT ARGUMENT...: runs a script of bindings/fleet in a new folder.
lending_test() {
    local folder
    folder=$(mktemp -d "$scratch/$2.XXXX")
    chmod 755 "$folder" # PostgreSQL may run as another user
    run python3 -B "bindings/fleet/$1" "$folder" "${@:2}"
}
