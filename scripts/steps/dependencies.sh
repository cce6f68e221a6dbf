# The steps `licences` and `advisories`. Their tools come from conda-forge. Sourced by scripts/test.
# shellcheck shell=bash disable=SC2154 # scripts/test sets the other variables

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
