# Builds test programs, and runs them. Sourced by scripts/test.
#
# There are three builds. Each writes the source and the binary of its test programs to
# $common/programs-BUILD. Steps then run them without Cargo, which would wait for other builds.
#
#   root       what `cargo test` builds
#   rest       the tests of the other crates, and the language packages' libraries; it reuses every library of `root`
#   libraries  all features, and so the libraries of other projects; only the second tier needs it
# shellcheck shell=bash disable=SC2154 # scripts/test sets the other variables

# The selection of the build `rest`. It leaves out the crates that would add features to `root`. Those
# in the first line belong to `libraries`, and those in the second have steps of their own.
with_the_rest=(
    --workspace --exclude=idgen-{bench,benches,databases}
    --exclude=idgen-{fuzz,wasm-test}
    --features=idgen-examples/redis
)

# on_workspace SUBCOMMAND ARGUMENT...: runs Cargo on the whole workspace with all features.
on_workspace() {
    need_debian pkg-config pkg-config
    need_debian libpq-dev /usr/include/postgresql/libpq-fe.h
    need_debian libmariadb-dev mariadb_config
    need_debian python3 python3
    # The variable keeps libfuzzer-sys from compiling its C++ sources. The file need not exist,
    # because no fuzz target is linked here.
    CUSTOM_LIBFUZZER_PATH=/usr/lib/libfuzzer.a run cargo "$1" --locked --workspace --all-features \
        --features diesel/mysql,diesel/postgres "${@:2}"
}

# on_libraries SUBCOMMAND ARGUMENT...: like `on_workspace`, without the large crates whose tests
# the first tier runs with every feature that matters.
on_libraries() {
    on_workspace "$1" --exclude=idgen-{command,lease,migrate,server} --features sqlx/derive "${@:2}"
}

build_root() {
    list_programs root run cargo test --locked --no-run
}

build_rest() {
    once build_root
    PYO3_NO_PYTHON=1 list_programs rest run cargo build --locked "${with_the_rest[@]}" --lib --tests --examples --bins
    # Keep only the programs that `root` lacks.
    comm -13 "$common"/programs-{root,rest} >"$scratch/added"
    mv "$scratch/added" "$common/programs-rest"
}

# This build has a folder of its own, so that its programs replace none that other steps run.
build_libraries() {
    list_programs libraries on_libraries build --target-dir "$target_dir/libraries" \
        --tests --examples --bin compare --bin gauntlet
}

# list_programs BUILD COMMAND...: runs a command of Cargo, and writes the list of its test programs.
list_programs() {
    need_debian jq jq
    "${@:2}" --message-format json-render-diagnostics |
        jq -r --arg root "$(pwd -P)/" 'select(.profile.test) | "\(.target.src_path | ltrimstr($root)) \(.executable)"' |
        sort >"$common/programs-$1"
}

# Builds the programs and examples that steps run from $target_dir/debug.
build_with_tests() {
    once build_rest
}

# Lets the scripts of bindings/ take their native libraries from the build `rest`, unless they must be optimised.
share_native_libraries() {
    [[ $IDGEN_PROFILE == dev && -z ${builds_apart:-} ]] || return 0
    build_with_tests
    export IDGEN_BUILT=$target_dir/debug
}

# find_program SOURCE: sets `binary` to the test program of this source file, from the first of the
# `builds` that has it. So a step begins as soon as its own program exists.
find_program() {
    local build
    for build in ${builds:-root rest}; do
        once "build_$build"
        binary=$(sed -n "s|^$1 ||p" "$common/programs-$build")
        [[ -z $binary ]] || return 0
    done
    fail "no test program was built from $1"
}

# run_tests SOURCE ARGUMENT...: runs a test program in its crate's folder, as Cargo does, but with a
# deadline. `within` may hold a command prefix, and `time_limit` another limit for the short form.
run_tests() {
    local binary crate=${1%%/src/*}
    crate=${crate%%/tests/*} && crate=${crate%%/examples/*}
    find_program "$1"
    [[ " $* " != *ignored\ * ]] || test_names "$binary" "${@:2}" | sed "s|^|$1 |" >>"$scratch/selected"
    run "${within[@]}" env -C "$crate" timeout --foreground --verbose \
        "$(form "${time_limit:-45m}" 5h)" "$binary" "${@:2}"
}

# tests CRATE ARGUMENT...: runs those integration tests of a crate that the arguments select.
tests() {
    local binary source=("$1"/tests/*/main.rs)
    find_program "${source[0]}"
    [[ -n $(test_names "$binary" "${@:2}") ]] || fail "$1 has no tests for: ${*:2}"
    run_tests "${source[0]}" "${@:2}"
}

# test_names BINARY ARGUMENT...: prints the tests that the arguments select.
test_names() {
    "$@" --list | sed -n 's/: test$//p'
}

# skipped NAME...: prints the arguments that skip these tests, and those with `thorough` in their
# path. With --thorough, prints nothing.
skipped() {
    ((thorough)) || printf '%s\n' thorough "$@" | tee -a "$scratch/skipped" | sed 's/^/--skip /'
}

# check_ignored STEP: fails if an ignored test names this step, and the step has not run it. The short
# form may leave out a test that names --thorough, or that the step has given to `skipped`.
check_ignored() {
    local build missed step
    step=": scripts/test $(form '' '(--thorough )?')$1"
    grep -rqE --include='*.rs' --exclude-dir={target,node_modules} "$step\"" . || return 0
    missed=$(for build in ${builds:-root rest}; do
        once "build_$build" >&2
        ignored_tests <"$common/programs-$build"
    done | sed -nE "s#^(\S+ \S+) .*$step\$#\1#p")
    touch "$scratch"/{selected,skipped}
    missed=$(grep -vxFf "$scratch/selected" <<<"$missed" | grep -vFf "$scratch/skipped") || true
    [[ -z $missed ]] || fail "these ignored tests name the step $1, but it does not run them:" "$missed"
}

# Reads a list of test programs. Prints the source, the name and the reason of each ignored test.
ignored_tests() {
    local source binary names
    while read -r source binary; do
        mapfile -t names < <(test_names "$binary" --ignored)
        # A test program prints the reasons only when it skips the tests.
        ((${#names[@]} == 0)) || "$binary" --exact "${names[@]}" | sed -nE "s|^test (\S+) .* ignored, |$source \1 |p"
    done
}
