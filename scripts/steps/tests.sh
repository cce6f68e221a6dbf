# Steps that run the tests of the workspace. Sourced by scripts/test.

# tests CARGO_ARGUMENT...: runs tests. All steps select the whole workspace with all features, so
# that they share one build. Another selection would build most dependencies again.
tests() {
    run cargo test --locked --workspace --all-features "$@"
}

# Builds the `idgen` command and the examples, by building the tests without running them.
# `cargo build --bin` would select different features of the dependencies, and compile them again.
build_with_tests() {
    tests --no-run --quiet
}

# Prints the arguments that skip tests with `thorough` in their path. With --thorough, prints
# nothing.
skipped() {
    ((thorough)) || echo "--skip thorough"
}

step_test() {
    need_debian tzdata /usr/share/zoneinfo/Europe/Berlin
    need_debian curl curl
    need_debian openssl openssl
    if cargo nextest --version >/dev/null 2>&1; then
        # Many tests only wait for clocks and locks, so run three tests per core.
        run cargo nextest run --locked --workspace --all-features \
            --test-threads "$(($(nproc) * 3))" -- $(skipped)
    else
        build_with_tests
        tests --lib --bins --tests --examples -- $(skipped)
    fi
}

step_masked() {
    IDGEN_CPU_MASK=avx2,vaes,aes step_test
    ((!thorough)) || IDGEN_CPU_MASK=all step_test
}

step_doctest() {
    tests --doc
}

step_lease() {
    local disk=$scratch/disk what
    mkdir "$disk"
    need_debian util-linux unshare
    need_debian mount mount
    # libfaketime gives processes a wrong clock.
    [[ -n $(find /usr/lib /usr/local/lib -name libfaketimeMT.so.1 -print -quit 2>/dev/null) ]] ||
        need_debian faketime faketime
    [[ $(tests --test disks -- --ignored --list) == *": test"* ]] ||
        fail "fleet/lease/tests/disks.rs has no test for a disk"
    # Mount a tiny file system that the tests can fill. It is in a private mount namespace, so only
    # this command sees it, and it disappears when the command ends.
    run unshare --map-root-user --mount bash -c 'mount -t tmpfs -o size=256k tmpfs "$0" && IDGEN_TEST_DISK=$0 "$@"' \
        "$disk" cargo test --locked --workspace --all-features --test disks -- --ignored
    IDGEN_TEST_LEASE_IDS=${IDGEN_TEST_LEASE_IDS:-$(form 100000 5000000)} \
        IDGEN_TEST_LEASE_KILLS=${IDGEN_TEST_LEASE_KILLS:-$(form 16 100)} \
        tests --test never_twice -- --ignored --nocapture --test-threads 1
    # docs/testing.md uses a patch that adds a bug on purpose, to prove that `idgen torture`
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

# Builds the command without `migrate`, as `cargo idgen` does.
light_command() {
    run cargo build --locked --profile light -p idgen-command --no-default-features
}

step_readers() {
    local count=20000 idgen=$target_dir/light/idgen
    need_debian nodejs node
    need_debian npm npm
    need_debian python3-venv python3
    light_command
    cp -r scripts/readers "$scratch/readers"
    (cd "$scratch/readers" && run npm install --no-audit --no-fund --no-package-lock --loglevel=error)
    run node "$scratch/readers/javascript.mjs" "$(realpath "$idgen")" "$count"
    run python3 -m venv "$scratch/venv" ||
        fail "python3 cannot make a virtual environment (Debian's package python3-venv)"
    run "$scratch/venv/bin/pip" install --quiet --disable-pip-version-check \
        -r "$scratch/readers/requirements.txt"
    run "$scratch/venv/bin/python" "$scratch/readers/python.py" "$idgen" "$count"
}
