# Packs the command and the library for C. Sourced by scripts/package.
# shellcheck shell=bash disable=SC2154 # scripts/package sets the other variables

# Packs the programs in `built`, which are for `triple`. `idgen` is a command that runs on this machine.
make_archives() {
    local stage=$scratch/$triple deb
    # Export this only after the builds. Otherwise Cargo would rebuild SQLite whenever the variable
    # changes.
    local -x SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct)}
    IDGEN_BUILT=$built IDGEN_TARGET=$triple bindings/c/install "$stage/c"
    make_archive
    [[ $triple == *-linux-gnu* ]] || return 0
    make_deb
    [[ $try == 0 || $triple != "$host" ]] || try_deb
}

# install_to FOLDER ZSH_FOLDER: installs the binary, the C library, manual pages and completions into
# FOLDER, which gets the same layout as /usr. The zsh completions go to FOLDER/share/zsh/ZSH_FOLDER.
install_to() {
    local share=$1/share zsh=$1/share/zsh/$2
    cp -a "$stage/c" "$1"
    if [[ $triple == *-windows-* ]]; then
        cp "$built/idgen.exe" "$1/bin"
        return
    fi
    install -Dm755 "$built/idgen" "$1/bin/idgen"
    [[ $triple != "$host" ]] || strip --remove-section=.comment --remove-section=.note "$1/bin/idgen"
    "$idgen" man "$share/man/man1"
    gzip -9n "$share"/man/man1/*
    mkdir -p "$share/bash-completion/completions" "$share/fish/vendor_completions.d" "$zsh"
    "$idgen" completions bash >"$share/bash-completion/completions/idgen"
    "$idgen" completions fish >"$share/fish/vendor_completions.d/idgen.fish"
    "$idgen" completions zsh >"$zsh/_idgen"
}

make_archive() {
    local name=idgen-$version-$triple
    install_to "$stage/$name" site-functions
    mkdir -p "$stage/$name/share/doc/idgen"
    cp README.md LICENSE-MIT LICENSE-APACHE "$scratch/licences" "$stage/$name/share/doc/idgen"
    if [[ $triple == *-windows-* ]]; then
        python3 -m zipfile --create "$packages/$name.zip" "$stage/$name"
    else
        # An entry for a folder would replace a link of that name in /usr/local, or change the folder's mode.
        (cd "$stage" && find "$name" ! -type d) | LC_ALL=C sort |
            tar -C "$stage" --mtime="@$SOURCE_DATE_EPOCH" --owner=0 --group=0 --numeric-owner -cf - -T - |
            gzip -n >"$packages/$name.tar.gz"
    fi
    echo "$packages/$name".*
}

make_deb() {
    local architecture root=$stage/deb maintainer glibc
    local doc=$root/usr/share/doc/idgen
    case $triple in
        x86_64-*) architecture=amd64 ;;
        aarch64-*) architecture=arm64 ;;
        *) architecture=$(dpkg --print-architecture) ;;
    esac
    maintainer="${DEBFULLNAME:-the idgen contributors} <${DEBEMAIL:-idgen@localhost}>"
    mkdir "$root"
    install_to "$root/usr" vendor-completions
    install -Dm644 deploy/idgen.service "$root/usr/lib/systemd/system/idgen.service"
    mkdir -p "$root/DEBIAN" "$doc"
    glibc=$(readelf -V "$root"/usr/{bin/idgen,lib/libidgen.so} | grep -oP 'GLIBC_\K[0-9.]+' | sort -V | tail -n 1)
    echo 'activate-noawait ldconfig' >"$root/DEBIAN/triggers"
    echo "libidgen 0 idgen (>= $version)" >"$root/DEBIAN/shlibs"
    cat LICENSE-MIT - >"$doc/copyright" <<'TEXT'

Or, at your option, the Apache License 2.0: /usr/share/common-licenses/Apache-2.0

licences.gz has the licences of the libraries in the binaries.
TEXT
    gzip -9nc "$scratch/licences" >"$doc/licences.gz"
    gzip -9nc >"$doc/changelog.gz" <<TEXT
idgen ($version) stable; urgency=medium

  * Version $version.

 -- $maintainer  $(date -Rud "@$SOURCE_DATE_EPOCH")
TEXT
    (cd "$root" && find usr -type f -exec md5sum {} +) >"$root/DEBIAN/md5sums"
    cat >"$root/DEBIAN/control" <<TEXT
Package: idgen
Version: $version
Architecture: $architecture
Maintainer: $maintainer
Installed-Size: $(du -sk "$root/usr" | cut -f 1)
Depends: libc6 (>= $glibc), libgcc-s1 | libgcc1
Section: utils
Priority: optional
Description: distributed unique ids on the command line
 Generates, inspects, converts and checks snowflakes, UUIDs, ULIDs and ids of
 similar kinds, without a server. It also changes the ids of a PostgreSQL,
 MariaDB or SQLite database while applications use it.
 .
 The package also has the library for C, with its header.
TEXT
    chmod -R u=rwX,go=rX "$root"
    deb=$packages/idgen_${version}_$architecture.deb
    dpkg-deb -Zgzip -z6 --root-owner-group --build "$root" "$deb" >/dev/null
    echo "$deb"
}

# Installs the package in a fresh Debian, tests it there and removes it.
try_deb() {
    local system=$scratch/system
    ((EUID == 0)) || fail "only root can install a Debian in a folder: run this as root"
    command -v debootstrap >/dev/null || apt-get install -qy debootstrap >&2
    # shellcheck source=/dev/null
    debootstrap --variant=minbase "$(. /etc/os-release && echo "$VERSION_CODENAME")" "$system" \
        >"$scratch/debootstrap.log" || fail "$(tail -n 5 "$scratch/debootstrap.log")"
    cp "$deb" "$system/idgen.deb"
    # That Debian has no compiler, so the program of the manual is built here.
    # shellcheck disable=SC2016 # these are fences of Markdown
    sed -n '/^```c$/,/^```$/{/^```$/q; /^```/!p}' docs/guides/c.md |
        cc -x c - -I "$stage/c/include" -L "$stage/c/lib" -lidgen -o "$system/first"
    cat >"$system/try" <<'SHELL'
trap 'echo "this failed: $BASH_COMMAND" >&2' ERR
[[ -z $(command -v cargo rustc) ]]
dpkg -i /idgen.deb
idgen generate -n 5 | tee /ids
[[ $(sort -u /ids | wc -l) == 5 ]]
idgen generate uuid-v7 -n 1000 | idgen verify --ordered
idgen migrate --help >/help
/first
[[ -f /usr/include/idgen.h && -f /usr/lib/libidgen.a && -f /usr/lib/pkgconfig/idgen.pc ]]
zcat /usr/share/man/man1/idgen-generate.1.gz | grep 'Print new ids'
source /usr/share/bash-completion/completions/idgen
COMP_WORDS=(idgen gen) COMP_CWORD=1
_idgen idgen gen idgen
[[ ${COMPREPLY[*]} == generate ]]
grep '^ExecStart=/usr/bin/idgen serve$' /usr/lib/systemd/system/idgen.service
dpkg --purge idgen
[[ -z $(find /usr -name '*idgen*') ]]
SHELL
    env -i HOME=/root IDGEN_STORE=this-machine LANG=C.UTF-8 PATH=/usr/sbin:/usr/bin:/sbin:/bin \
        chroot "$system" bash -euo pipefail /try || fail "the package does not work"
    echo "the package works on a Debian without Rust"
}
