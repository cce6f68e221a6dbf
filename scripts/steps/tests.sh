# Steps that run the tests of the workspace. Sourced by scripts/test.

step_test() {
    every_test rest
    doctests idgen-{lease,migrate,range,server}
    ((!thorough)) || tests tools/guess --ignored thorough
    ((!thorough)) || IDGEN_TEST_DUAL_SEEDS=20000 tests tools/dual simulation::prop_
}

# doctests CRATE...: runs the doctests of these crates. With `--package`, Cargo would choose other features and
# compile them again, so this selects the whole build `rest`, and a stand-in for rustdoc skips the other crates.
doctests() {
    printf '#!/bin/sh\ncase " %s " in *" $CARGO_PKG_NAME "*) exec rustdoc "$@" ;; esac\n' "$*" >"$scratch/rustdoc"
    chmod +x "$scratch/rustdoc"
    RUSTDOC=$scratch/rustdoc run cargo test --locked "${with_the_rest[@]}" --doc
}

step_features() {
    every_test libraries
}

# every_test BUILD: runs the tests of this build that are not ignored.
every_test() {
    local source builds=$1 failed=()
    need_debian tzdata /usr/share/zoneinfo/Europe/Berlin
    need_debian curl curl
    need_debian openssl openssl
    need_debian faketime faketime
    once "build_$1"
    # The first two crates have steps of their own. The tests of the third need Cargo's runner.
    for source in $(cut -d ' ' -f 1 "$common/programs-$1" | grep -Ev '^testing/(databases|models|rig)/'); do
        # Many tests only wait for clocks and locks.
        run_tests "$source" --test-threads "$(($(nproc) * 4))" || failed+=("$source")
    done
    ((${#failed[@]} == 0)) || fail "tests have failed in: ${failed[*]}"
}

step_masked() {
    local mask
    for mask in avx2,vaes,aes $(form '' all); do
        IDGEN_CPU_MASK=$mask every_test root
        IDGEN_CPU_MASK=$mask every_test rest
    done
}

step_doctest() {
    once build_libraries
    on_libraries test --target-dir "$target_dir/libraries" --doc
}

# Runs `cargo test` as a user with a store and a state folder.
step_untouched() {
    local user=$scratch/user before
    once build_root
    mkdir "$user"
    export IDGEN_STORE=sqlite:$user/store.db IDGEN_STATE=$user/state
    run "$target_dir/debug/idgen" store setup "$IDGEN_STORE?mode=rwc" --no-reserve
    before=$(tar -cC "$user" . | cksum)
    run cargo test --locked --no-fail-fast
    [[ $(tar -cC "$user" . | cksum) == "$before" ]] || fail "a test has written to the user's store or state folder"
}

step_lease() {
    local disk=$scratch/disk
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
    tests programs/cli --ignored first_advice::a_full
    within=()
    tests programs/cli --ignored copies:: --skip store_access::
    tests idgen --ignored ids::jumps::
    if ((thorough)); then
        tests idgen --ignored ids::own:: ids::computed::
        tests testing/testkit --ignored layouts::
        tests programs/cli --ignored every_tool::
    fi
    IDGEN_TEST_LEASE_IDS=${IDGEN_TEST_LEASE_IDS:-$(form 100000 5000000)} \
        IDGEN_TEST_LEASE_KILLS=${IDGEN_TEST_LEASE_KILLS:-$(form 16 100)} \
        tests programs/cli never_twice:: "$(form --ignored --include-ignored)" --nocapture --test-threads 1
    # CONTRIBUTING.md uses a patch that adds a bug on purpose, to prove that `idgen torture`
    # finds duplicates. Check that this patch still applies.
    need_debian git git
    run git apply --check testing/apps/without-window-check.patch
    torture_folder "$(form debug light)"
}

# torture_folder PROFILE: runs `idgen torture` of the debug or the light build on a state folder.
torture_folder() {
    local what
    if [[ $1 == light ]]; then light_command; else build_with_tests; fi
    run "$target_dir/$1/idgen" torture --seconds "${IDGEN_TORTURE_SECONDS:-$(form 10 600)}" --json \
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
    need_node
    need_python
    light_command
    cp -r testing/apps/readers "$scratch/readers"
    (cd "$scratch/readers" && run npm install --no-audit --no-fund --no-package-lock --loglevel=error)
    run node "$scratch/readers/javascript.mjs" "$(realpath "$idgen")" "$count"
    run python "$scratch/readers/python.py" "$idgen" "$count"
}
