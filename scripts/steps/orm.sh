# The step `orm`: compares a migrated database with an ORM's models. Sourced by scripts/test.

step_orm() {
    local address
    need_python
    run ruff format --no-cache --line-length 120 --diff scripts/orm
    run ruff check --no-cache --line-length 120 scripts/orm
    build_with_tests
    for address in "$IDGEN_TEST_POSTGRES" "$IDGEN_TEST_MYSQL" "sqlite:$scratch/orm.db"; do
        run python scripts/orm/compare.py "$target_dir/debug/idgen" "$address"
    done
}
