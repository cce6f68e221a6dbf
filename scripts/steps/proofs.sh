# Steps that search for counterexamples: interleavings, models, simulations, fuzzing, and benchmarks
# that check their ids. Sourced by scripts/test.

# loom_tests CARGO_ARGUMENT...
loom_tests() {
    RUSTFLAGS='--cfg loom' run cargo test --locked -p idgen-core --test loom --release \
        --target-dir "$target_dir/loom" "$@"
}

step_loom() {
    [[ -f idgen-core/tests/loom.rs ]] || fail "idgen-core/tests/loom.rs is missing"
    local models
    # Without `--cfg loom` the file has no tests, and cargo would report success.
    models=$(loom_tests -- --list | grep -c ': test$') || true
    ((models > 0)) || fail "idgen-core/tests/loom.rs has no tests under --cfg loom"
    loom_tests
}

# model_tests CARGO_ARGUMENT...
model_tests() {
    run cargo test --locked --manifest-path testing/models/Cargo.toml --release \
        --target-dir "$target_dir/models" "$@"
}

step_models() {
    # Show the output of the tests, because the counterexamples are worth reading.
    model_tests -- --nocapture --test-threads 1 $(skipped)
}

build_simulator() {
    run cargo build --locked --release -p idgen-sim
}

step_simulate() {
    local sim=$target_dir/release/idgen-sim mutation
    build_simulator
    run "$sim" --node-hours "${IDGEN_SIM_NODE_HOURS:-$(form 20000 1000000)}"
    run "$sim" --server --node-hours "${IDGEN_SIM_NODE_HOURS:-$(form 10000 1000000)}"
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
    run scripts/fuzz --canary
    for target in $(scripts/fuzz --list); do
        # With a fixed seed, a target that passes here passes in another clone too. To search for
        # something new, run scripts/fuzz yourself.
        run scripts/fuzz "$target" "${IDGEN_FUZZ_SECONDS:-$(form 5 300)}" -- -seed=1
        count=$((count + 1))
    done
    ((count > 0)) || fail "testing/fuzz/fuzz_targets has no target"
}

# on_benches SUBCOMMAND ARGUMENT...: runs Cargo on the workspace of the benchmarks.
on_benches() {
    run cargo "$1" --locked --manifest-path benches/Cargo.toml --target-dir "$target_dir/benches" \
        $(form '' --all-features) "${@:2}"
}

step_bench() {
    local programs=$target_dir/benches/release
    on_benches build --release --bins
    run "$programs/compare" --quick
    # Exposes generators to faults such as clock steps and forks. Only idgen's own generators must
    # pass.
    run "$programs/gauntlet" --only "$(form 'idgen ' '')"
    on_benches clippy --all-targets -- -D warnings
    ((thorough)) || return 0
    # Run each criterion benchmark once as a test, and run the tests of every program.
    on_benches bench -- --test
    # The examples of docs/compared.md.
    on_benches test --release --doc
    on_benches test --release --bin gauntlet
    run "$programs/literal" --quick
    run "$programs/strategies" --quick
    run "$programs/freshness" --quick
    run "$programs/rates" --quick
    start_postgres
    run "$programs/databases" 5000
}
