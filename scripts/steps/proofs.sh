# Steps that search for counterexamples: interleavings, models, simulations, fuzzing, and benchmarks
# that check their ids. Sourced by scripts/test.

# loom_tests CARGO_ARGUMENT...
loom_tests() {
    RUSTFLAGS='--cfg loom' run cargo test --locked -p idgen-core --features random --test interleavings --target-dir "$target_dir/loom" "$@"
}

step_loom() {
    [[ -f idgen-core/tests/loom.rs ]] || fail "idgen-core/tests/loom.rs is missing"
    local models
    # Without `--cfg loom` the file has no tests, and cargo would report success.
    models=$(loom_tests -- --list | grep -c ': test$') || true
    ((models > 0)) || fail "idgen-core/tests/loom.rs has no tests under --cfg loom"
    loom_tests
}

step_models() {
    # Show the output of the tests, because the counterexamples are worth reading.
    tests testing/models --nocapture --test-threads 1 $(skipped)
}

step_simulate() {
    local sim=$target_dir/$(form debug release)/idgen-sim mutation
    local hours=${IDGEN_SIM_NODE_HOURS:-$(size 1000 5000 1000000)}
    if ((thorough)); then run cargo build --locked --release -p idgen-sim; else build_with_tests; fi
    # The simulator's own tests run the seeds before these.
    run "$sim" --from 40 --node-hours "$hours"
    run "$sim" --from 40 --node-hours "$hours" --server
    run "$sim" --from 18 --drills "$(size 6 30 2000)"
    ((thorough)) || return 0
    # A mutation is a deliberate bug that the simulator must find. Read the names of all mutations
    # from the help text. The help wraps that list over several lines, so join the lines first.
    for mutation in $("$sim" -h | tr -s '\n ' ' ' |
        sed -n 's/.*possible values: \([^]]*\)].*/\1/p' | tr -d ,); do
        # The simulator must fail. Its last two lines say what it found and how to reproduce it.
        ! run "$sim" --node-hours 200000 --mutation "$mutation" >"$scratch/sim" 2>&1 ||
            fail "the simulator does not find $mutation"
        tail -n 2 "$scratch/sim"
    done
}

step_fuzz() {
    local target count=0
    export IDGEN_FUZZ_CORPUS=$scratch
    # A short search would spend most of its time in the optimiser. Level 0 is too slow to find the canary.
    ((thorough)) || export CARGO_PROFILE_RELEASE_OPT_LEVEL=1
    run scripts/fuzz --canary
    for target in $(scripts/fuzz --list); do
        # With a fixed seed, a target that passes here passes in another clone too. To search for
        # something new, run scripts/fuzz yourself.
        run scripts/fuzz "$target" "${IDGEN_FUZZ_SECONDS:-$(form 3 300)}" -- -seed=1
        count=$((count + 1))
    done
    ((count > 0)) || fail "testing/fuzz/fuzz_targets has no target"
}

step_whole() {
    # shellcheck disable=SC2034 # `size` and `form` read them
    local is_whole=1 thorough=0
    step_migrate
    # `cargo test` runs only a sample of these.
    tests programs/cli --ignored migrate_killed::killed_on_sqlite released::new_ids_are_greater
    torture_folder light
    step_shown
    step_simulate
}

# on_benches SUBCOMMAND ARGUMENT...
on_benches() {
    run cargo "$1" --locked -p idgen-benches --all-features "${@:2}"
}

# The short form only checks the ids, so it needs no optimised build.
step_bench() {
    local programs=$target_dir/$(form libraries/debug release)
    if ((thorough)); then on_benches build --release --bins; else once build_libraries; fi
    run "$programs/compare" "$(form --check --quick)"
    # Exposes generators to faults such as clock steps and forks. Only idgen's own generators must
    # pass.
    run "$programs/gauntlet" --only "$(form 'idgen ' '')"
    ((thorough)) || return 0
    # Run each criterion benchmark once as a test.
    on_benches bench -- --test
    run cargo bench --locked -- --test
    run "$programs/literal" --quick
    run "$programs/waits" --quick
    run "$programs/strategies" --quick
    run "$programs/freshness" --quick
    run "$programs/rates" --quick
    start_postgres
    run "$programs/databases" 5000
}

step_mutants() {
    local status=0
    need_cargo cargo-mutants mutants
    # cargo-mutants builds in a copy of the checkout. RUSTC_BOOTSTRAP allows the tests' --fail-fast.
    run env -u CARGO_TARGET_DIR CARGO_INCREMENTAL=1 RUSTC_BOOTSTRAP=1 \
        cargo mutants -p idgen-core --gitignore true --output "$target_dir" --timeout 60 \
        ${IDGEN_TEST_MUTANTS:+--re "$IDGEN_TEST_MUTANTS"} || status=$?
    # Status 2 means that mutants have survived, and 3 that the tests hang for some, which counts as a find.
    ((status == 0 || status == 2 || status == 3)) || fail "cargo-mutants has failed"
    # This mutant changes nothing, but the settings cannot exclude its kind.
    ! grep -v 'delete field word from struct Cursor' "$target_dir/mutants.out/missed.txt" ||
        fail "these mutants have survived; contributing/testing.md says what to do"
}
