# Steps that run the tests of the workspace. Sourced by scripts/test.

# on_workspace SUBCOMMAND ARGUMENT...: runs Cargo on the whole workspace with all features. Another
# selection would build most dependencies again.
on_workspace() {
    need_debian pkg-config pkg-config
    need_debian libpq-dev /usr/include/postgresql/libpq-fe.h
    need_debian libmariadb-dev mariadb_config
    need_debian python3 python3
    # The variable keeps libfuzzer-sys from compiling its C++ sources. The file need not exist,
    # because no fuzz target is linked here.
    CUSTOM_LIBFUZZER_PATH=/usr/lib/libfuzzer.a run cargo "$1" --locked --workspace --all-features \
        --features diesel/mysql,diesel/postgres "${@:2}"
}

# on_the_rest SUBCOMMAND ARGUMENT...: like `on_workspace`, without the crates that `cargo test` covers
# at the root.
on_the_rest() {
    local excluded
    need_debian jq jq
    mapfile -t excluded < <(cargo metadata --locked --no-deps --format-version 1 |
        jq -r '.workspace_default_members as $root | .packages[] | select(.id | IN($root[])) | "--exclude=\(.name)"')
    on_workspace "$1" "${excluded[@]}" "${@:2}"
}

# Builds the tests, the examples and the programs that steps run.
build_with_tests() {
    once build_tests
}

# Writes the source and the binary of each test program to $common/programs. Steps then run them
# without Cargo, which would wait for the builds of other steps.
build_tests() {
    # The same build as that of `cargo test`, so that nothing is compiled again after that command.
    run cargo test --locked --no-run --message-format json-render-diagnostics >"$common/built-root"
    on_the_rest build --tests --examples --bin compare --bin gauntlet --bin idgen-fleet-member \
        --message-format json-render-diagnostics >"$common/built-rest"
    test_programs "$common"/built-{root,rest} >"$common/programs"
}

# test_programs FILE...: prints the source and the binary of each test program in Cargo's messages.
test_programs() {
    jq -r --arg root "$(pwd -P)/" 'select(.profile.test) | "\(.target.src_path | ltrimstr($root)) \(.executable)"' \
        "$@" | sort
}

# run_tests SOURCE ARGUMENT...: runs a test program in its crate's folder, as Cargo does, but with a
# deadline. `within` may hold a command prefix.
run_tests() {
    local binary crate=${1%%/src/*}
    crate=${crate%%/tests/*} && crate=${crate%%/examples/*}
    binary=$(sed -n "s|^$1 ||p" "$common/programs")
    [[ -n $binary ]] || fail "no test program was built from $1"
    run "${within[@]}" env -C "$crate" timeout --foreground --verbose "$(form 45m 5h)" "$binary" "${@:2}"
}

# tests CRATE ARGUMENT...: runs those integration tests of a crate that the arguments select.
tests() {
    local source=("$1"/tests/*/main.rs)
    build_with_tests
    [[ $(run_tests "$source" --list "${@:2}" 2>&1) == *": test"* ]] || fail "$1 has no tests for: ${*:2}"
    run_tests "$source" "${@:2}"
}

# skipped NAME...: prints the arguments that skip these tests, and those with `thorough` in their
# path. With --thorough, prints nothing.
skipped() {
    ((thorough)) || printf -- '--skip %s ' thorough "$@"
}

step_test() {
    every_test rest
    ((!thorough)) || tests tools/guess --ignored thorough
}

# every_test BUILD...: runs the tests that are not ignored, of the builds `root` and `rest`.
every_test() {
    local source failed=()
    need_debian tzdata /usr/share/zoneinfo/Europe/Berlin
    need_debian curl curl
    need_debian openssl openssl
    need_debian faketime faketime
    build_with_tests
    # These two crates have steps of their own.
    for source in $(test_programs "${@/#/$common/built-}" | cut -d ' ' -f 1 | grep -Ev '^testing/(databases|models)/'); do
        # Many tests only wait for clocks and locks.
        run_tests "$source" --test-threads "$(($(nproc) * 4))" || failed+=("$source")
    done
    ((${#failed[@]} == 0)) || fail "tests have failed in: ${failed[*]}"
}

step_masked() {
    IDGEN_CPU_MASK=avx2,vaes,aes every_test root rest
    ((!thorough)) || IDGEN_CPU_MASK=all every_test root rest
}

step_doctest() {
    build_with_tests
    on_the_rest test --doc
}

step_lease() {
    local disk=$scratch/disk what
    mkdir "$disk"
    need_debian util-linux unshare
    need_debian mount mount
    # libfaketime gives processes a wrong clock.
    need_debian faketime faketime
    # Mount a tiny file system that the tests can fill. It is in a private mount namespace, so only
    # this command sees it, and it disappears when the command ends.
    local within=(unshare --map-root-user --mount
        bash -c 'mount -t tmpfs -o size=256k tmpfs "$0" && IDGEN_TEST_DISK=$0 "$@"' "$disk")
    tests fleet/lease --ignored disks::
    within=()
    IDGEN_TEST_LEASE_IDS=${IDGEN_TEST_LEASE_IDS:-$(form 100000 5000000)} \
        IDGEN_TEST_LEASE_KILLS=${IDGEN_TEST_LEASE_KILLS:-$(form 16 100)} \
        tests programs/cli never_twice:: "$(form --ignored --include-ignored)" --nocapture --test-threads 1
    # CONTRIBUTING.md uses a patch that adds a bug on purpose, to prove that `idgen torture`
    # finds duplicates. Check that this patch still applies.
    need_debian git git
    run git apply --check scripts/without-window-check.patch
    light_command
    run "$target_dir/light/idgen" torture --seconds "${IDGEN_TORTURE_SECONDS:-$(form 10 600)}" --json \
        >"$scratch/torture" || fail "the torture test found a fault:" "$(<"$scratch/torture")"
    cat "$scratch/torture"
    for what in started killed paused forked skewed; do
        grep -Eq "\"$what\": [1-9]" "$scratch/torture" || fail "no process was $what in the torture test"
    done
}

# Builds the command without `migrate`, by running the README's first command.
light_command() {
    [[ $(run sh -c "$(grep -m 1 '^cargo idgen' README.md)" | sort -u | wc -l) == 5 ]] ||
        fail "the README's first command did not print five ids"
}

step_readers() {
    local count=20000 idgen=$target_dir/light/idgen
    need_debian nodejs node
    need_debian npm npm
    need_python
    light_command
    cp -r scripts/readers "$scratch/readers"
    (cd "$scratch/readers" && run npm install --no-audit --no-fund --no-package-lock --loglevel=error)
    run node "$scratch/readers/javascript.mjs" "$(realpath "$idgen")" "$count"
    run python "$scratch/readers/python.py" "$idgen" "$count"
}
