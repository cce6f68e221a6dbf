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

# need_cargo PACKAGE SUBCOMMAND: installs a subcommand of Cargo if it is missing.
need_cargo() {
    cargo "$2" --version >/dev/null 2>&1 || run cargo install --locked "$1"
}

# Puts the environment with the packages of scripts/requirements.txt first in PATH.
need_python() {
    once make_python
    export PATH=$common/venv/bin:$PATH PYTHONPYCACHEPREFIX=$common/pycache
}

make_python() {
    need_debian python3-venv '/usr/lib/python3.*/ensurepip/__init__.py'
    new_venv "$common/venv" /usr/bin/python3 -r scripts/requirements.txt
}

# new_venv FOLDER PYTHON PIP_ARGUMENT...: makes a virtual environment, and installs packages there.
new_venv() {
    run "$2" -m venv "$1"
    run "$1/bin/pip" install --quiet --disable-pip-version-check --no-compile "${@:3}"
}
