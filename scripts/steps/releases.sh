# The steps `shown` and `released`, which hold this checkout against the last release. Sourced by scripts/test.

last_release=b7493d75

# Runs the programs of the last release's manual against today's libraries, and looks up the names on its pages.
step_shown() {
    local cargo=(run cargo test --locked "${with_the_rest[@]}")
    need_debian python3 python3
    unpack_release "$last_release" "$scratch/release"
    if ((is_whole)); then
        # Only this build has the other projects' libraries, which the pages on databases and on peers use.
        once build_libraries
        cargo=(on_workspace test --features sqlx/derive --target-dir "$target_dir/libraries")
    else
        build_with_tests
    fi

    # Cargo knows which libraries each crate's examples need. This stand-in for rustdoc records that.
    mkdir "$scratch/arguments"
    printf '#!/bin/sh\nprintf "%%s\\0" "$@" >"%s/$CARGO_PKG_NAME"\n' "$scratch/arguments" >"$scratch/rustdoc"
    chmod +x "$scratch/rustdoc"
    RUSTDOC=$scratch/rustdoc "${cargo[@]}" --color never --doc
    run python3 scripts/steps/shown.py "$scratch/release" "$scratch/arguments"
    run python3 scripts/steps/guesses.py "$scratch/arguments/idgen"
}

# Runs the last release's command beside this one, on every kind of store and in migrations.
# IDGEN_TEST_RELEASED can name that command, if you have built it already.
step_released() {
    start_redis
    start_etcd
    start_zookeeper
    need_debian pgbouncer /usr/sbin/pgbouncer
    need_debian postgresql-client psql
    need_debian openssl openssl
    [[ -n ${IDGEN_TEST_RELEASED:-} ]] || build_release "$last_release"
    export IDGEN_TEST_RELEASED=${IDGEN_TEST_RELEASED:-$scratch/$last_release/idgen}
    tests programs/cli --ignored --test-threads 4 ::released last_release:: fleet_changes::scripts::
    released_lending
}

# build_release COMMIT: builds $scratch/COMMIT/idgen.
build_release() {
    local source=$target_dir/released/source built=$target_dir/released/target
    unpack_release "$1" "$source"
    # Two releases can have crates of equal names and versions, which Cargo would mistake for each other.
    run cargo clean --locked --workspace --manifest-path "$source/Cargo.toml" --target-dir "$built"
    run cargo build --locked --manifest-path "$source/Cargo.toml" --target-dir "$built" --bin idgen
    install -D "$built/debug/idgen" "$scratch/$1/idgen"
}

# unpack_release COMMIT FOLDER: replaces the folder with the files of a release.
unpack_release() {
    need_debian git git
    git cat-file -e "$1^{commit}" 2>/dev/null ||
        fail "this clone lacks the commit $1 of a release; for a shallow clone run:" "git fetch --unshallow"
    rm -rf "$2"
    mkdir -p "$2"
    git archive "$1" | tar -xC "$2"
}
