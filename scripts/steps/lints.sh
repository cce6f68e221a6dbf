# Steps for formatting, lints, features and pages. Sourced by scripts/test.

# Deny warnings through the arguments of Clippy and rustdoc, so that only our own crates are
# affected. RUSTFLAGS="-D warnings" would build every dependency a second time.

step_fmt() {
    run cargo fmt --all -- --check
}

# Gives the step's builds a folder of their own. Cargo locks a folder while it builds, and these steps have a
# low priority. In the common folder, they would hold up the steps that build packages for many minutes.
enter_lints_folder() {
    export CARGO_TARGET_DIR=$target_dir/lints
}

step_clippy() {
    enter_lints_folder
    on_workspace clippy --all-targets -- -D warnings
    run cargo clippy --locked -p idgen-core $(form --lib --all-targets) --no-default-features -- -D warnings
    run cargo clippy --locked -p idgen-uuid --no-default-features --features light -- -D warnings
}

# The step `clippy` enables all features, so it misses code that needs a feature without saying so.
step_alone() {
    local engines schemes stores feature
    engines=$(enabled_by default tools/migrate)
    schemes=$(enabled_by all-schemes)
    stores=$(enabled_by all-stores)
    [[ -n $engines && -n $schemes && -n $stores ]] || fail "a manifest lists no engines, schemes or stores"

    enter_lints_folder
    forbid_parking
    for feature in $engines; do
        run cargo clippy --locked -p idgen-migrate --no-default-features --features "$feature" -- -D warnings
    done
    for feature in $schemes ${stores/store-kubernetes/store-kubernetes,store-tls-ring}; do
        run cargo clippy --locked -p idgen --no-default-features --features "$feature" -- -D warnings
    done
    # The rest of the code that runs on a caller's thread.
    run cargo clippy --locked --package=idgen{,-c,-java,-node,-python} --features idgen/gossip -- -D warnings
}

# Extends clippy.toml for the libraries; tests and programs may park. platform/fork/src/wakeup.rs has the reason.
forbid_parking() {
    local parking=(thread::{park,park_timeout,scope} sync::mpsc::{Receiver::{iter,recv,recv_timeout},SyncSender::send})
    local reason='parking can kill a forked child on macOS; use idgen_fork::Wakeup'
    export CLIPPY_CONF_DIR=$scratch
    printf "    { path = \"std::%s\", reason = \"$reason\" },\n" "${parking[@]}" >"$scratch/parking"
    sed "/^disallowed-methods/r $scratch/parking" clippy.toml >"$CLIPPY_CONF_DIR/clippy.toml"
}

step_purity() {
    local feature most allowed crates families
    # The most crates that a feature may compile, unless that is 15.
    local -A budgets=([instagram]=17 [uuid]=31 [wide]=26 [lamport]=25 [lease]=39)
    families=$(enabled_by all-schemes)
    for feature in $families lease dual; do
        most=${budgets[$feature]:-15}
        allowed=$(enabled_by "$feature" | sed -n 's/^dep://p' | xargs)
        only_crates "idgen idgen-address idgen-core idgen-fork idgen-ntp idgen-stream $allowed" \
            -p idgen --no-default-features --features "$feature"
        crates=$(cargo tree --locked -p idgen --no-default-features --features "$feature" -e normal,build \
            --prefix none -f '{p}' | cut -d ' ' -f 1,2 | sort -u)
        (($(wc -l <<<"$crates") <= most)) || fail "the feature $feature compiles more than $most crates;" \
            "if it must, raise its budget in scripts/steps/lints.sh:" "$crates"
    done
    # An app that writes two ids needs few crates and no runtime or driver.
    local dual
    dual=$(cargo tree --locked -p idgen --no-default-features --features dual,snowflake,uuid \
        -e normal,build --prefix none -f '{p}' | cut -d ' ' -f 1,2 | sort -u)
    (($(wc -l <<<"$dual") <= 45)) || fail "dual write compiles more than 45 crates:" "$dual"
    ! grep -E '^(tokio|sqlx)' <<<"$dual" || fail "dual write must compile neither tokio nor sqlx"
    only_crates "idgen-core" -p idgen-core --no-default-features
    # Check that no dependency has its feature `std` enabled. Building the crate would not reveal
    # that, because this machine has a standard library.
    local with_std
    with_std=$(cargo tree --locked -p idgen-core --no-default-features -e normal,no-proc-macro \
        --prefix none -f '{p}: {f}' | grep -E ': (.*,)?std(,|$)') || true
    [[ -z $with_std ]] || fail "idgen-core without std has dependencies with std:" "$with_std"
    # The feature `light` exists to compile quickly, so every further crate needs a decision.
    local light expected='cfg-if getrandom idgen-core idgen-uuid itoa libc'
    light=$(cargo tree --locked -p idgen-uuid --no-default-features --features light -e normal,build \
        --prefix none -f '{p}' | cut -d ' ' -f 1 | LC_ALL=C sort -u | xargs)
    [[ $light == "$expected" ]] || fail "the feature light compiles $light; it should compile $expected"
    check_one_build
    run scripts/release version --check
}

# enabled_by FEATURE [FOLDER]: prints what this feature enables, one entry on each line. The default crate is idgen.
enabled_by() {
    awk -F '"' -v start="$1 = [" 'index($0, start) == 1 { is_inside = 1 }
        is_inside { for (i = 2; i < NF; i += 2) print $i }
        is_inside && /]/ { exit }' "${2:-idgen}/Cargo.toml"
}

# The further tests of this script must not change the features of any crate that `cargo test` builds.
check_one_build() {
    local changed
    changed=$(comm -23 <(features_of -e normal,build,dev) <(features_of -e normal,build,dev "${with_the_rest[@]}"))
    [[ -z $changed ]] || fail "the tests outside the default members add features to these crates, so they and all" \
        "that depends on them are compiled again; enable the features in testing/features/Cargo.toml too:" "$changed"
}

# features_of CARGO_ARGUMENT...: prints each crate of a tree, with its features.
features_of() {
    cargo tree --locked "$@" --prefix none -f '{p} {f}' | sed 's/ (\*)$//' | sort -u
}

# only_crates "ALLOWED..." CARGO_ARGUMENT...: runs `cargo tree` with the arguments, and fails if the
# tree contains an idgen crate that is not listed in ALLOWED.
only_crates() {
    local allowed=" $1 " name found
    shift
    run cargo tree --locked "$@" -e normal --prefix none -f '{p}' >"$scratch/tree"
    found=$(awk '$1 ~ /^idgen(-|$)/ { print $1 }' "$scratch/tree" | sort -u)
    echo "our crates in the tree: $(xargs <<<"$found")"
    for name in $found; do
        [[ $allowed == *" $name "* ]] || fail "$name must not be in this tree; allowed:$allowed"
    done
}

step_nostd() {
    enter_lints_folder
    run cargo check --locked -p idgen-core --no-default-features
}

# lint_python FILE...: checks the format, the lints and the types of these files.
lint_python() {
    need_python
    run ruff format --no-cache --line-length 120 --diff "$@"
    run ruff check --no-cache --line-length 120 "$@"
    run mypy --strict --follow-imports silent --cache-dir "$common/mypy" "$@"
}

step_docs() {
    need_debian git git
    need_debian python3 python3
    build_with_tests
    run python3 scripts/book/generate.py --check "$target_dir/debug/idgen"
    run python3 scripts/steps/pages.py
    run python3 scripts/steps/advice.py
    check_book
    lint_python scripts/steps/{advice,guesses,settings,shown,structure}.py scripts/platforms/trial.py \
        testing/apps/{monitor/{outages,panels,rates},clients/django_cache,orm/neighbours}.py scripts/picture.py \
        scripts/book/*.py
    run ruff format --no-cache --line-length 120 --diff testing/apps/orm
    run ruff check --no-cache --line-length 120 testing/apps/orm
    python3 scripts/picture.py | cmp - benches/picture.svg || fail "run scripts/report picture"
    need_debian shellcheck shellcheck
    run shellcheck -x .ci/run testing/rig/without-settings scripts/{package,release,licences,steps/{chroot,systems}.sh} \
        scripts/platforms/{*.sh,*-windows} bindings/*/package bindings/java/add-libraries
    # Leave out the command's binary, because it is also called `idgen` and its pages would
    # overwrite the library's. Include an example, so that dependencies get the same features as in the
    # step `clippy`. With the variables that `cargo clippy` sets, Cargo reuses that step's results for our crates too.
    enter_lints_folder
    rm -rf "$CARGO_TARGET_DIR/doc"
    RUSTC_WORKSPACE_WRAPPER=$(rustc --print sysroot)/bin/clippy-driver \
        CLIPPY_ARGS=-D__CLIPPY_HACKERY__warnings__CLIPPY_HACKERY__ \
        RUSTDOCFLAGS='-D warnings' on_workspace doc --no-deps --lib --example handwritten
    # The crate `idgen` re-exports items from the other crates. Check that a few of these items have
    # their own pages in the documentation of `idgen`.
    local page
    for page in generator/struct.Shared snowflake/enum.Snowflake uuid/enum.UuidV7 ulid/enum.Ulid; do
        [[ -f $CARGO_TARGET_DIR/doc/idgen/$page.html ]] || fail "the documentation of idgen has no page $page"
    done
}

# Prints the features of the library `idgen`, one a line.
facade_features() {
    awk '/^\[/ { features = $0 == "[features]"; next } features && /^[a-z]/ && $1 != "default" { print $1 }' \
        idgen/Cargo.toml
}

step_powerset() {
    need_cargo cargo-hack hack
    # The features in `foreign` each affect only one file. So this step checks them one by one, not
    # in every combination. The step clippy checks all of them together.
    local foreign=counter,js,schemars,ulid,uuid,diesel-postgres,diesel-mysql,diesel-sqlite
    foreign+=,sqlx09-postgres,sqlx09-mysql,sqlx09-sqlite,tokio-postgres,rusqlite,sea-orm
    foreign+=,jiff1,utoipa,arbitrary,proptest
    # `rusqlite044` needs a newer rusqlite than our lock file has. The step `newest` tests it.
    # `__db` is never enabled alone.
    run cargo hack clippy --locked -p idgen-core --feature-powerset --exclude-features "$foreign,rusqlite044,__db" \
        -- -D warnings
    run cargo hack clippy --locked -p idgen-core --each-feature --include-features "$foreign" -- -D warnings
    # idgen-migrate needs at least one engine, so the features failpoints and tls-* cannot be checked alone.
    run cargo hack clippy --locked -p idgen-migrate --each-feature --exclude-no-default-features \
        --exclude-features failpoints,tls-aws-lc-rs,tls-ring -- -D warnings
    # The features tls, kubernetes and all-stores need a provider, and the step `defaults` checks them.
    run cargo hack clippy --locked --workspace --ignore-private --exclude idgen-core --exclude idgen-command \
        --exclude idgen-migrate --exclude idgen --exclude-features tls,kubernetes \
        --feature-powerset --depth 2 -- -D warnings
    run cargo hack clippy --locked -p idgen-server -p idgen-loops -p idgen-sim --feature-powerset -- -D warnings
    run cargo hack clippy --locked -p idgen --feature-powerset --depth 2 \
        --group-features "$(sed -n 's/^all-schemes = \[\(.*\)\]/ulid,\1/p' idgen/Cargo.toml | tr -d '" ')" \
        --exclude-features "default,private-ip,all-stores,store-kubernetes,rusqlite044,__db,${foreign/ulid,uuid,/}" -- -D warnings
    # Run the doctests with each feature alone. The database features are only compiled here: their
    # examples are in docs/guides/databases.md, which the step `databases` runs.
    local feature features
    features=$(facade_features)
    [[ $features == *snowflake* ]] || fail "no features were found in idgen/Cargo.toml"
    for feature in $features; do
        case $feature in
            rusqlite044) ;;
            all-stores | store-kubernetes)
                run cargo test --locked -p idgen --no-default-features --features "$feature,store-tls-ring" --doc ;;
            sqlx* | diesel-* | tokio-postgres | rusqlite | sea-orm | utoipa | arbitrary | proptest)
                run cargo check --locked -p idgen --no-default-features --features "$feature" ;;
            *) run cargo test --locked -p idgen --no-default-features --features "$feature" --doc ;;
        esac
    done
}
