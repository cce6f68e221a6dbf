# Compiles the command and the four native libraries for any platform, with Zig as the C compiler and
# the linker. Sourced by scripts/package.
# shellcheck shell=bash disable=SC2154 # scripts/package sets the other variables

# Used if rustup lacks a target. It is older than the manifest asks for.
conda_rust=1.96.0

# Installs the tools in $cross, and puts them first in PATH.
enter_cross() {
    [[ -d $cross/venv ]] || python3 -m venv "$cross/venv"
    "$cross/venv/bin/pip" install --quiet --disable-pip-version-check -r scripts/platforms/requirements.txt >&2
    export PATH=$cross/venv/bin:$PATH ZIG_GLOBAL_CACHE_DIR=$cross/zig CARGO_ZIGBUILD_CACHE_DIR=$cross/wrappers
    local name missing=()
    for name in "${wanted[@]}"; do
        choose "$name"
        has_target || missing+=("$triple")
    done
    ((${#missing[@]})) || return 0
    if [[ ! -x $cross/rust/bin/cargo ]]; then
        command -v micromamba >/dev/null || fail "run this, or install micromamba: rustup target add ${missing[*]}"
        micromamba create -q -y -p "$cross/rust" -c conda-forge \
            rust{,-src,-std-aarch64-apple-darwin}="$conda_rust" >&2
    fi
    # Some targets must compile the standard library. If this changed between targets, Cargo would
    # compile all macros again.
    export PATH=$cross/rust/bin:$PATH RUSTC_BOOTSTRAP=1
}

has_target() {
    [[ -d $(rustc --print target-libdir --target "$triple") ]]
}

# compile [CARGO_FLAG...]: compiles for the chosen platform. All five programs share one build of their dependencies.
# shellcheck disable=SC2120 # the step `platforms` passes a flag
compile() (
    local flags=(--target "$triple") rust_flags=-Cstrip=symbols
    case $platform in
        *-musl) rust_flags+=' -Ctarget-feature=-crt-static' ;;
        linux-*) flags=(--target "$triple.2.17") ;;
        win32-*)
            without_libnode
            export CARGO_TARGET_X86_64_PC_WINDOWS_GNU_LINKER=$PWD/scripts/platforms/link-windows
            ;;
        darwin-*)
            framework CoreFoundation "$(names_in core-foundation-sys)"
            framework Security "$(names_in security-framework-sys)"
            framework SystemConfiguration _SCDynamicStoreCopyComputerName
            rust_flags+=" -Lframework=$cross/frameworks"
            ;;
    esac
    has_target || flags+=('-Zbuild-std=std,panic_unwind')
    RUSTFLAGS=$rust_flags PYO3_NO_PYTHON=1 cargo zigbuild --locked --ignore-rust-version "${flags[@]}" "$@" \
        --profile "$IDGEN_PROFILE" --target-dir "$cross" \
        -p idgen-command -p idgen-c -p idgen-python -p idgen-node -p idgen-java --features idgen-command/man
)

# Prints the licences of the runtime code that Zig links into the binaries.
zig_licences() {
    local part
    for part in Zig:LICENSE libunwind:lib/libunwind/LICENSE.TXT mingw-w64:lib/libc/mingw/COPYING musl:lib/libc/musl/COPYRIGHT; do
        printf '\n==== %s\n\n' "${part%:*}"
        cat "$cross"/venv/lib/python*/site-packages/ziglang/"${part#*:}"
    done
}

# napi's build asks for libnode.dll, but our addon looks Node's functions up when it is loaded.
without_libnode() {
    export LIBNODE_PATH=$cross/libnode
    [[ ! -d $LIBNODE_PATH ]] || return 0
    mkdir "$LIBNODE_PATH"
    echo '!<arch>' | tee "$LIBNODE_PATH"/libnode.{a,dll} >/dev/null
}

# names_in CRATE: prints the symbols that Rust's bindings of a framework declare.
names_in() {
    local version
    cargo fetch --quiet --locked --target "$triple"
    version=$(cargo pkgid --locked "$1")
    grep -rhoP '^ +pub (fn|static( mut)?) \K\w+|=> \KkSec\w+' \
        "${CARGO_HOME:-$HOME/.cargo}"/registry/src/*/"$1-${version##*@}"/src |
        sort -u | sed 's/^/_/' | paste -sd ,
}

# framework NAME SYMBOLS: describes one of Apple's frameworks to the linker, in place of Apple's SDK.
# TLS needs them for the system's certificates.
framework() {
    local names=$2 folder=$cross/frameworks/$1.framework
    mkdir -p "$folder"
    cat >"$folder/$1.tbd" <<YAML
--- !tapi-tbd
tbd-version: 4
targets: [ x86_64-macos, arm64-macos ]
install-name: '/System/Library/Frameworks/$1.framework/Versions/A/$1'
exports:
  - targets: [ x86_64-macos, arm64-macos ]
    symbols: [ ${names//,/, } ]
...
YAML
}
