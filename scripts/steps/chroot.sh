# Runs a part of a step in a folder with another release of Debian. Sourced by scripts/test.
# shellcheck shell=bash disable=SC2154 # scripts/test sets the other variables

# in_debian CODENAME FUNCTION: calls the function there. It can install packages and start servers as usual.
in_debian() {
    local root=$target_dir/debian-$1
    ((EUID == 0)) || fail "only root can install Debian $1 into a folder"
    need_debian debootstrap debootstrap
    need_debian util-linux unshare
    need_debian mount mount

    if [[ ! -e $root/installed ]]; then
        rm -rf "$root"
        # The empty argument selects the default mirror. An older debootstrap has no script for a new release,
        # so name that of sid, which all releases share.
        run debootstrap --variant=minbase "$1" "$root" '' sid
        touch "$root/installed"
    fi

    # The mounts are in a namespace of their own, and end with this command.
    run unshare --mount bash -c 'source scripts/test; enter_root "$@"' scripts/steps \
        "$root" "$common" "$scratch" "$target_dir" "$thorough" "$2"
}

# enter_root ROOT COMMON SCRATCH TARGET THOROUGH FUNCTION: shows our folders at the same paths inside ROOT.
enter_root() {
    local root=$1 folder
    for folder in /dev /proc /sys "$PWD" "$4" "$2"; do
        mkdir -p "$root$folder"
        mount --rbind "$folder" "$root$folder"
    done
    cp /etc/hosts /etc/resolv.conf "$root/etc"
    exec chroot "$root" env -C "$PWD" PATH=/usr/sbin:/usr/bin \
        bash -c 'source scripts/test; continue_inside "$@"' scripts/steps "${@:2}"
}

# continue_inside COMMON SCRATCH TARGET THOROUGH FUNCTION: the new scratch folder is inside the step's.
continue_inside() {
    common=$1 target_dir=$3 thorough=$4
    # These would name servers of the system outside.
    unset "${!IDGEN_TEST_POSTGRES@}" "${!IDGEN_TEST_MYSQL@}" "${!IDGEN_TEST_REDIS@}" IDGEN_TEST_ETCD
    own_scratch "${2##*/}/inside"
    at_exit clean_up
    "$5"
}
