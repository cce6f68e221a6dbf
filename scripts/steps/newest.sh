# The step `newest`: our features beside the newest versions of other crates. Sourced by scripts/test.

# Our lock file hides a new release that breaks a feature. So this step makes programs outside the
# checkout, adds the crates with `cargo add` as a user would, and runs our tests in them. A crate's
# new major version fails here too, until the feature supports it.
step_newest() {
    need_debian pkg-config pkg-config
    need_debian libpq-dev /usr/include/postgresql/libpq-fe.h
    need_debian libmariadb-dev mariadb_config
    need_debian libsqlite3-dev /usr/include/sqlite3.h
    newest_diesel
    newest_rusqlite
    older_rusqlite
    newest_sqlx
    refuses_old_sqlite idgen idgen store-sqlite
    refuses_old_sqlite idgen idgen sqlx09-sqlite
    refuses_old_sqlite idgen-migrate tools/migrate sqlite
}

# diesel, and the crates that do not link SQLite.
newest_diesel() (
    new_program diesel diesel-postgres,diesel-mysql,diesel-sqlite,tokio-postgres,utoipa,arbitrary,proptest \
        testing/databases/tests/integration/{diesel.rs,diesel_checks,tokio_postgres.rs,utoipa.rs} \
        testing/databases/tests/diesel_servers.rs idgen/tests/integration/test_data.rs
    run cargo add -q diesel --no-default-features --features postgres,mysql,sqlite
    run cargo add -q tokio-postgres utoipa serde_json arbitrary proptest
    # diesel_servers.rs looks for its checks in this folder.
    mkdir tests/integration
    ln -s ../diesel_checks tests/integration
    test_program
)

# rusqlite beside `sqlx09-postgres`, which must not bring a libsqlite3-sys of its own.
newest_rusqlite() (
    new_program rusqlite rusqlite044,sqlx09-postgres testing/databases/tests/integration/rusqlite.rs
    # It needs a newer SQLite than Debian has.
    run cargo add -q rusqlite --features bundled
    run cargo add -q sqlx --no-default-features
    cat >src/lib.rs <<'RUST'
//! The feature `sqlx09-postgres` also enables sqlx's driver, and its UUIDs.
pub fn bind(id: idgen::Id<idgen::uuid::UuidV7>) {
    let _ = sqlx::query::<sqlx::Postgres>("").bind(id).bind(sqlx::types::Uuid::from(id));
}
RUST
    test_program
)

# The feature `rusqlite` implements the trait of 0.42 and 0.43. Cargo must choose such a version
# even if the program allows any.
older_rusqlite() (
    new_program older-rusqlite rusqlite testing/databases/tests/integration/rusqlite.rs
    run cargo add -q 'rusqlite@>=0.32' --features bundled
    test_program
)

# sqlx, and sea-orm, which is built on it.
newest_sqlx() (
    new_program sqlx sqlx09-postgres,sqlx09-mysql,sqlx09-sqlite,sea-orm \
        testing/databases/tests/integration/{sqlx.rs,sea_orm.rs}
    run cargo add -q sqlx --no-default-features --features runtime-tokio
    run cargo add -q sea-orm --no-default-features \
        --features macros,runtime-tokio,sqlx-postgres,sqlx-mysql,sqlx-sqlite
    test_program
)

# refuses_old_sqlite CRATE FOLDER FEATURE: Cargo must not build this feature with a SQLite before 3.54.
refuses_old_sqlite() (
    local folder=$scratch/newest/old-$3 errors
    run cargo new -q --vcs none "$folder"
    run cargo add -q --manifest-path "$folder/Cargo.toml" "$1" --path "$2" --no-default-features --features "$3"
    cd "$folder"
    run cargo tree --invert libsqlite3-sys --depth 0
    errors=$(cargo update libsqlite3-sys --precise 0.30.1 2>&1) || true
    [[ $errors == *'libsqlite3-sys = "'*'0.40"'* ]] || fail "the feature $3 accepts an old SQLite:" "$errors"
)

# new_program NAME FEATURES TEST...: makes a package with these features of idgen and copies of these
# tests, and changes to its folder.
new_program() {
    local root=$PWD folder=$scratch/newest/$1 features=$2
    CARGO_TARGET_DIR=$target_dir
    export CARGO_TARGET_DIR
    mkdir -p "$folder"/{src,tests}
    printf '[package]\nname = "newest-%s"\nedition = "2024"\n' "$1" >"$folder/Cargo.toml"
    touch "$folder/src/lib.rs"
    shift 2
    cp -r "$@" "$folder/tests"
    cd "$folder"
    run cargo add -q idgen --path "$root/idgen" --features "public,$features"
    run cargo add -q idgen-databases --path "$root/testing/databases"
    run cargo add -q tokio --features macros,rt
}

test_program() {
    # `cargo add` keeps a lock file up to date. Choose all versions anew, with every crate known.
    rm -f Cargo.lock
    run cargo tree --depth 1
    run cargo test --tests -- --include-ignored
}
