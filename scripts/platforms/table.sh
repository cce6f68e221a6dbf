# The platforms for which we ship packages. Sourced by the scripts that build them.
# shellcheck shell=bash disable=SC2034 # those scripts read the variables

# The name, which is Node's; Rust's target; the folder in the jar; the wheel's tag.
platforms=(
    'linux-x64        x86_64-unknown-linux-gnu   linux-amd64        manylinux_2_17_x86_64.manylinux2014_x86_64'
    'linux-arm64      aarch64-unknown-linux-gnu  linux-aarch64      manylinux_2_17_aarch64.manylinux2014_aarch64'
    'linux-x64-musl   x86_64-unknown-linux-musl  linux-amd64-musl   musllinux_1_2_x86_64'
    'linux-arm64-musl aarch64-unknown-linux-musl linux-aarch64-musl musllinux_1_2_aarch64'
    'win32-x64        x86_64-pc-windows-gnu      windows-amd64      win_amd64'
    'darwin-arm64     aarch64-apple-darwin       mac-aarch64        macosx_13_0_arm64'
    'darwin-x64       x86_64-apple-darwin        mac-x86_64         macosx_13_0_x86_64'
)

# choose NAME: sets `platform`, `triple`, `in_jar` and `wheel_tag`.
choose() {
    read -r platform triple in_jar wheel_tag < <(printf '%s\n' "${platforms[@]}" | grep -- "^$1 ") ||
        { echo "error: there is no platform '$1'; use ${platforms[*]%% *}" >&2 && exit 2; }
}

# library LANGUAGE: prints the file name of the language's native library on the chosen platform.
library() {
    case $platform in
        win32-*) echo "idgen_$1.dll" ;;
        darwin-*) echo "libidgen_$1.dylib" ;;
        *) echo "libidgen_$1.so" ;;
    esac
}

# licences LANGUAGE: prints the licences of the libraries inside a package.
#
# scripts/package --all passes them in the file IDGEN_LICENCES. It also sets IDGEN_PLATFORMS to a folder
# that has each platform's libraries under the platform's name.
licences() {
    if [[ -n ${IDGEN_LICENCES:-} ]]; then
        cat "$IDGEN_LICENCES"
    else
        "$(dirname "${BASH_SOURCE[0]}")/../licences" -p "idgen-$1"
    fi
}
