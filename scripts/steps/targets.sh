# The step `targets`: checks the code for other systems, with Rust and its standard libraries from
# conda-forge. Sourced by scripts/test.

step_targets() {
    local systems=(aarch64-apple-darwin x86_64-pc-windows-msvc) wasm=wasm32-unknown-unknown
    local rust=${IDGEN_TEST_RUST:-$scratch/rust}
    if [[ -z ${IDGEN_TEST_RUST:-} ]]; then
        command -v micromamba >/dev/null ||
            fail "install micromamba, or set IDGEN_TEST_RUST to a toolchain with ${systems[*]} $wasm"
        run micromamba create -q -y -p "$rust" -c conda-forge rust=1.96.0 \
            "${systems[@]/#/rust-std-}" $(form '' "rust-std-$wasm")
    fi
    # This compiler is older than the manifest asks for. It can reuse nothing, so it builds in a folder of its own.
    local -x PATH=$rust/bin:$PATH CARGO_TARGET_DIR=$target_dir/targets
    run cargo check --locked --ignore-rust-version -p idgen-command --no-default-features "${systems[@]/#/--target=}"
    ((!thorough)) || ids_in_node "$wasm"
}

# ids_in_node TARGET: builds testing/wasm, and runs its tests.
ids_in_node() {
    local manifest=(--locked --ignore-rust-version --manifest-path testing/wasm/Cargo.toml)
    need_node
    run cargo build "${manifest[@]}" --lib --target "$1"
    run cargo run "${manifest[@]}" --bin bindings -- \
        "$CARGO_TARGET_DIR/$1/debug/idgen_wasm_test.wasm" "$scratch/bindings"
    run node testing/wasm/ids.test.mjs "$scratch/bindings/idgen_wasm_test.js"
    run cargo check --locked --ignore-rust-version -p idgen --features js --target "$1"
}
