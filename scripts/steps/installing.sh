# Installs the programs that steps need. Sourced by scripts/test.
# shellcheck shell=bash disable=SC2154 # scripts/test sets the other variables

# need_debian PACKAGE COMMAND: installs the package if COMMAND is missing. COMMAND may also be the
# absolute path of a file from the package, or a pattern for it.
need_debian() {
    # The caller's output may be read as data.
    locked apt install_debian "$@" >&2
}

install_debian() {
    local package=$1 command=$2 policy=/usr/sbin/policy-rc.d sudo=()
    is_installed "$command" && return
    command -v apt-get >/dev/null || fail "$command is missing (Debian's package $package)"
    if ((EUID != 0)); then
        sudo -n true 2>/dev/null || fail "$command is missing: apt-get install $package"
        sudo=(sudo -n)
    fi
    # This file keeps a package from starting its server.
    if [[ ! -e $policy ]]; then
        at_exit "${sudo[*]} rm -f $policy"
        printf '#!/bin/sh\nexit 101\n' | "${sudo[@]}" install -m 755 /dev/stdin "$policy"
    fi
    local apt=("${sudo[@]}" env DEBIAN_FRONTEND=noninteractive apt-get -qy --no-install-recommends)
    run "${apt[@]}" install "$package" || { run "${apt[@]}" update && run "${apt[@]}" install "$package"; }
    is_installed "$command" || fail "the package $package does not contain $command"
}

is_installed() {
    if [[ $1 == /* ]]; then compgen -G "$1"; else command -v "$1"; fi >/dev/null
}

# The languages of the packages. Debian's versions are too old.
need_go() { need_runtime go-nocgo=1.27 go env GOVERSION; }
need_java() { need_runtime openjdk=25 javac --version; }
need_maven() { need_java && need_runtime maven=3.10 mvn --version; }
need_node() { need_runtime nodejs=26 node --version; }
need_cpython() { need_runtime python=3.15 python3 --version; }

# need_runtime PACKAGE=VERSION COMMAND...: installs the package from conda-forge, unless the command prints this
# version or a later one.
need_runtime() {
    PATH=$common/runtimes/bin:$PATH
    locked runtimes install_runtime "$@" >&2
    hash -r
}

install_runtime() {
    local found action=create
    found=$("${@:2}" 2>/dev/null | grep -oE '[0-9]+(\.[0-9]+)*' | head -n 1) || true
    printf '%s\n' "${1#*=}" "$found" | sort -CV && return
    command -v micromamba >/dev/null || fail "put $2 ${1#*=} or later in PATH, or install micromamba"
    [[ ! -d $common/runtimes ]] || action=install
    run micromamba "$action" -q -y --always-copy -p "$common/runtimes" -c conda-forge "$1"
}

# need_cargo PACKAGE SUBCOMMAND: installs a subcommand of Cargo if it is missing.
need_cargo() {
    cargo "$2" --version >/dev/null 2>&1 || run cargo install --locked "$1"
}

# Puts the environment with the packages of scripts/requirements.txt first in PATH.
need_python() {
    once make_python
    export PATH=$common/venv/bin:$PATH
}

make_python() {
    need_cpython
    new_venv "$common/venv" python3 -r scripts/requirements.txt
}

# new_venv FOLDER PYTHON PIP_ARGUMENT...: makes a virtual environment, and installs packages there.
new_venv() {
    run "$2" -m venv "$1"
    run "$1/bin/pip" install --quiet --disable-pip-version-check --no-compile "${@:3}"
}
