# The step `orm`: compares a migrated database with an ORM's models. Sourced by scripts/test.

step_orm() {
    local venv=$scratch/orm address
    python3 -c 'import ensurepip' 2>/dev/null || need_debian python3-venv /usr/share/python-wheels
    start_postgres
    start_mariadb
    run python3 -m venv "$venv"
    run "$venv/bin/pip" install --quiet --disable-pip-version-check --no-compile -r scripts/orm/requirements.txt
    run "$venv/bin/ruff" format --no-cache --line-length 120 --diff scripts/orm
    run "$venv/bin/ruff" check --no-cache --line-length 120 scripts/orm
    build_with_tests
    for address in "$IDGEN_TEST_POSTGRES" "$IDGEN_TEST_MYSQL" "sqlite:$scratch/orm.db"; do
        PYTHONPYCACHEPREFIX=$venv/cache run "$venv/bin/python" scripts/orm/compare.py "$target_dir/debug/idgen" "$address"
    done
}
