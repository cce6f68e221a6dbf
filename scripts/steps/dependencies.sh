# The steps `msrv`, `licences` and `advisories`. Their tools come from conda-forge. Sourced by scripts/test.
# shellcheck shell=bash disable=SC2154 # scripts/test sets the other variables

step_msrv() {
    local programs version features
    version=$(sed -n 's/^rust-version = "\([^"]*\)".*/\1/p' Cargo.toml)
    from_conda "rust=$version"
    # sqlx 0.9, which the SQL stores use, and sea-orm need a newer Rust. rusqlite044 needs another lock file.
    local newer='sqlx09-.*|store-(postgres|mysql|sqlite)|all-stores|sea-orm'
    features=$(facade_features | grep -vE "^($newer|rusqlite044)\$" | paste -sd,)
    # Another compiler can reuse nothing, so it builds in a folder of its own.
    local -x PATH=$programs:$PATH CARGO_TARGET_DIR=$target_dir/msrv
    [[ $(rustc --version) == "rustc $version."* ]] || fail "this is not Rust $version: $(rustc --version)"
    run cargo check --locked -p idgen --features "$features"
    run cargo check --locked -p idgen-command --no-default-features
}

step_licences() {
    deny licenses
}

step_advisories() {
    deny advisories
}

# deny CHECK: runs a check of cargo-deny, as deny.toml configures it.
deny() {
    local programs manifest
    from_conda cargo-deny
    for manifest in Cargo.toml adapters/mongodb/Cargo.toml; do
        run "$programs/cargo-deny" --locked --workspace --manifest-path "$manifest" check --config deny.toml "$1"
    done
}
