# The step `mongodb`: the adapter for MongoDB, which has a workspace of its own. Sourced by scripts/test.
# shellcheck shell=bash disable=SC2154 # scripts/test sets the other variables

step_mongodb() {
    local adapter=(--manifest-path adapters/mongodb/Cargo.toml)
    # In a folder of its own, this build makes no other step wait.
    local -x CARGO_TARGET_DIR=$target_dir/mongodb
    diff <(lints_of Cargo.toml) <(lints_of adapters/mongodb/Cargo.toml) ||
        fail "the adapter must have the lints of the root manifest"
    run cargo fmt "${adapter[@]}" -- --check
    run cargo clippy --locked "${adapter[@]}" --all-targets -- -D warnings
    RUSTDOCFLAGS='-D warnings' run cargo doc --locked "${adapter[@]}" --no-deps

    local programs
    from_conda 'mongodb>=8.3,<9'
    start_mongodb
    # The tests also initiate the replica sets, because the package has no shell.
    run cargo test --locked "${adapter[@]}"
    run cargo run --locked "${adapter[@]}" --example shop -- "$IDGEN_TEST_MONGODB"
    run cargo run --locked "${adapter[@]}" --example shop -- "$programs/mongod"
    guide_to_mongodb
    ((!thorough)) || run cargo test --locked "${adapter[@]}" --release --test integration -- --ignored --nocapture
}

# lints_of MANIFEST: prints the tables of lints.
lints_of() {
    awk '/^\[/ { sub(/^\[workspace\./, "["); is_lints = /^\[lints\./ } is_lints && /^[^#]/' "$1"
}

# Starts a replica set, a standalone server and a sharded cluster from $programs, and exports their addresses.
start_mongodb() {
    # Tests read the profile. By default, the server drops an entry that waits 1 ms for its lock.
    new_mongod mongodb IDGEN_TEST_MONGODB --replSet idgen --setParameter enableTestCommands=1 \
        --setParameter internalQueryGlobalProfilingLockDeadlineMs=60000
    new_mongod mongodb-standalone IDGEN_TEST_MONGODB_STANDALONE
    # The cluster's config server is also its only shard.
    new_mongod mongodb-config IDGEN_TEST_MONGODB_CONFIG --replSet idgen --configsvr
    local port
    port=$(free_port)
    # The router listens only after a test has initiated the config server.
    start mongos "${as_server[@]}" "$programs/mongos" --bind_ip 127.0.0.1 --port "$port" --nounixsocket \
        --configdb "idgen/${IDGEN_TEST_MONGODB_CONFIG#mongodb://}"
    export IDGEN_TEST_MONGOS=mongodb://127.0.0.1:$port
}

# new_mongod NAME VARIABLE [OPTION...]: starts a server, and exports its address.
new_mongod() {
    local port data=$scratch/$1
    port=$(free_port)
    server_folder "$data"
    start "$1" "${as_server[@]}" "$programs/mongod" --dbpath "$data" --bind_ip 127.0.0.1 --port "$port" \
        --nounixsocket --wiredTigerCacheSizeGB 0.5 "${@:3}"
    wait_for "$1" listens "$port"
    export "$2=mongodb://127.0.0.1:$port"
}

# Runs the guide's first program in a new project, which takes the last commit from a git URL.
guide_to_mongodb() {
    local page=adapters/mongodb/README.md project=$scratch/shop repository=$CARGO_TARGET_DIR/repository.git
    need_debian git git
    # Cargo keeps a copy of each repository, so every run uses the same address.
    rm -rf "$repository"
    run git clone -q --bare . "$repository"
    run cargo new -q --vcs none "$project"
    first_block toml "$page" | sed "s|REPOSITORY|file://$repository|" >>"$project/Cargo.toml"
    first_block rust "$page" >"$project/src/main.rs"
    # With the same versions of dependencies, Cargo reuses most of the build.
    cp adapters/mongodb/Cargo.lock "$project"
    local command=(cargo run --manifest-path "$project/Cargo.toml" --config profile.dev.debug=false)
    run "${command[@]}" -- "$IDGEN_TEST_MONGODB" | diff - <(first_block text "$page")
    ((thorough)) || return 0
    run "${command[@]}" --features mongodb/bson-3 -- "$IDGEN_TEST_MONGODB" | diff - <(first_block text "$page")
}
