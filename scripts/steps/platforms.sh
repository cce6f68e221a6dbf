# The step `platforms`: builds the packages for all platforms on x86-64, and runs them as far as this
# machine can. Sourced by scripts/test.

runtimes=(python=3.15 nodejs=26 openjdk=25)

step_platforms() {
    local name dist=$target_dir/package/all platform triple in_jar wheel_tag programs
    IDGEN_PROFILE=$(form dev dist)
    source scripts/platforms/table.sh
    need_cpython
    need_node
    need_java
    need_debian binutils-aarch64-linux-gnu aarch64-linux-gnu-objcopy
    from_conda actionlint
    run "$programs/actionlint" .github/workflows/*.yml
    run scripts/package --all ${IDGEN_TEST_PLATFORMS:-}
    (cd "$dist" && run sha256sum --quiet --check SHA256SUMS)
    PATH=$target_dir/cross/venv/bin:$PATH
    export ZIG_GLOBAL_CACHE_DIR=$target_dir/cross/zig
    start_redis
    for name in ${IDGEN_TEST_PLATFORMS:-${platforms[@]%% *}}; do
        choose "$name"
        check_binaries
        "try_on_${platform%%-*}"
    done
}

# Checks the licences and the size of the wheel, and which libraries of the system each binary needs.
check_binaries() {
    local file needed size built=$target_dir/cross/$triple/${IDGEN_PROFILE/#dev/debug}
    python -m zipfile --extract "$dist"/*"${wheel_tag%%.*}"*.whl "$scratch/$platform.wheel"
    for needed in "Rust's standard library" mingw-w64 rustls; do
        grep -rq --include=LICENSE-LIBRARIES "^==== $needed" "$scratch/$platform.wheel" || fail "no licence of $needed"
    done
    size=$(stat -c %s "$built/$(library python)")
    echo "$platform: the wheel's library has $size bytes"
    ((!thorough || size <= 13000000)) || fail "that is over 13 MB; see contributing/testing.md"
    for file in idgen $(library c) $(library python) $(library node) $(library java); do
        case $triple in
            *-linux-gnu)
                needed=$(readelf -V "$built/$file" | grep -oP 'GLIBC_2\.\K\d+' | sort -n | tail -n 1)
                ((needed <= 17)) || fail "$file needs glibc 2.$needed"
                ;;
            *-darwin) check_imports "$built/$file" ;;
        esac
    done
}

# check_imports FILE: each import comes from macOS itself, or else is a function of Python.
check_imports() {
    local others
    need_debian llvm llvm-nm
    others=$(llvm-nm -mu "$1" | grep -vE 'from (libSystem|libiconv|CoreFoundation|Security|SystemConfiguration)|external _+Py') || true
    [[ -z $others ]] || fail "$1 imports:" "$others"
    llvm-objdump --macho --private-headers "$1" | grep -E 'minos 1[0-3]\.0' || fail "$1 needs a newer macOS"
}

# unpack_into PREFIX: installs the archive as the manual does. A link among the prefix's folders must stay.
unpack_into() {
    mkdir -p "$1/programs"
    ln -s programs "$1/bin"
    tar -C "$1" --strip-components=1 -xzf "$dist"/idgen-*-"$triple".tar.gz
    [[ -x $1/programs/idgen ]] || fail "the archive has replaced a link"
}

# trial NAME=COMMAND...
trial() {
    local target=${triple/-unknown/}
    run python scripts/platforms/trial.py "$dist" "$platform" "$triple" \
        "cc=python -m ziglang cc -target ${target/-pc/}" "$@"
}

try_on_linux() {
    local root=$common/arm
    case $platform in
        linux-x64) unpack_into "$scratch/$platform"; trial python=python node=node java=java ;;
        linux-x64-musl) need_debian musl /lib/ld-musl-x86_64.so.1 && trial ;;
        linux-arm64-musl) once unpack_arm && trial "emulator=qemu-aarch64-static -L $root" ;;
        linux-arm64)
            once unpack_arm
            trial "emulator=qemu-aarch64-static -L $root" "python=$root/opt/bin/python3" "node=$root/opt/bin/node" \
                "java=$root/opt/lib/jvm/bin/java -Xshare:off -XX:TieredStopAtLevel=1" \
                "pip=--platform ${wheel_tag%%.*}" npm=--force
            ;;
    esac
}

# Unpacks both libraries for C from Debian for Arm, and the three runtimes from conda-forge.
unpack_arm() {
    local link root=$common/arm
    need_debian qemu-user-static qemu-aarch64-static
    need_debian mmdebstrap mmdebstrap
    run mmdebstrap --quiet --variant=extract --architectures=arm64 --include=musl,libc6,libgcc-s1 \
        "$(. /etc/os-release && echo "$VERSION_CODENAME")" "$root"
    find "$root" -lname '/*' | while read -r link; do
        ln -sfn "$root$(readlink "$link")" "$link"
    done
    run micromamba create -q -y --no-pyc --platform linux-aarch64 -p "$root/opt" -c conda-forge "${runtimes[@]}"
}

try_on_win32() (
    programs=$scratch/windows
    run micromamba create -q -y --no-pyc --platform win-64 -p "$programs" -c conda-forge "${runtimes[@]}"
    export WINEPATH=$programs
    start_wine
    # Under Wine, Node cannot write a warning to a pipe, and Python does not start if its errors go to a file.
    trial "emulator=$wine" "python=$programs/python.exe" "node=$programs/node.exe --no-warnings" \
        "java=$programs/Library/lib/jvm/bin/java.exe" "pip=--platform $wheel_tag" npm=--force 2>&1 | cat
)

# Nothing here runs programs for macOS, so this only links one.
try_on_darwin() {
    unpack_into "$scratch/$platform"
    run python -m ziglang cc -target "${triple%%-*}-macos" scripts/platforms/member.c \
        -I "$scratch/$platform/include" -L "$scratch/$platform/lib" -lidgen -o "$scratch/member"
}
