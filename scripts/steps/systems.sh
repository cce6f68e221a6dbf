# The steps `wine` and `macos`: the tests of the main crates, for other systems. Sourced by scripts/test.
# shellcheck shell=bash disable=SC2154,SC2034 # scripts/test and scripts/platforms share the other variables

wine=/usr/lib/wine/wine64

# cross_tools_for PLATFORM: puts a Rust toolchain and a C compiler for the platform first in PATH, and
# sets `triple` and `target_flags`.
cross_tools_for() {
    local wanted=("$1") cross=$target_dir/cross
    need_cpython
    source scripts/platforms/table.sh
    source scripts/platforms/compile.sh
    enter_cross

    target_flags=(--ignore-rust-version --target "$triple" --target-dir "$cross/tests" --package=idgen
        --package=idgen-{128,instagram,lamport,snowflake,sonyflake,uuid}
        --package=idgen-{command,core,dual,lease,migrate,range,rig,server,testkit})
    has_target || target_flags+=(-Zbuild-std)
}

need_wine() {
    need_debian wine64 "$wine"
}

# start_wine [WRAPPER...]: starts Wine with an empty Windows 10. The wrapper is a command that runs Wine's programs.
# shellcheck disable=SC2120 # the step `platforms` passes a wrapper
start_wine() {
    export WINEPREFIX=$scratch/wine WINEDEBUG=-all WINEDLLOVERRIDES='mscoree,mshtml='
    at_exit "$* /usr/lib/wine/wineserver64 --kill || true"
    mkdir "$WINEPREFIX"
    "$@" /usr/lib/wine/wineserver64 --persistent
    run "$@" "$wine" winecfg -v win10
}

step_macos() (
    cross_tools_for darwin-arm64
    run cargo-zigbuild check --locked "${target_flags[@]}" --all-targets
)

step_wine() (
    local skips
    cross_tools_for win32-x64
    need_wine
    start_wine
    run python -m ziglang cc -target x86_64-windows-gnu -shared scripts/platforms/bcryptprimitives.c \
        -ladvapi32 -o "$WINEPREFIX/drive_c/windows/system32/bcryptprimitives.dll"

    # shellcheck disable=SC2031 # `compile` sets its own copy
    export CARGO_TARGET_X86_64_PC_WINDOWS_GNU_LINKER=$PWD/scripts/platforms/link-windows
    export CARGO_TARGET_X86_64_PC_WINDOWS_GNU_RUNNER=$PWD/scripts/platforms/run-windows

    mapfile -t skips < <(sed -n 's/^[a-z]/--skip=&/p' scripts/platforms/wine-failures.txt)
    run cargo-zigbuild test --locked "${target_flags[@]}" --no-fail-fast -- "${skips[@]}"
)
