# The step `mysql`: tests that idgen notices lost writes on Oracle's MySQL, which Debian does not
# package. Sourced by scripts/test.

step_mysql() {
    if [[ -z ${IDGEN_TEST_MYSQL_PROGRAMS:-} ]]; then
        command -v micromamba >/dev/null ||
            fail "install micromamba, or set IDGEN_TEST_MYSQL_PROGRAMS to the folder of mysqld"
        # Copy the files: the server runs as another user, who may not read the package cache.
        run micromamba create -q -y --always-copy -p "$scratch/mysql" -c conda-forge \
            'mysql-server=9.*' 'mysql-client=9.*'
        export IDGEN_TEST_MYSQL_PROGRAMS=$scratch/mysql/bin
    fi
    tests --test stores -- --ignored oracles_mysql
}
