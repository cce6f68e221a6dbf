# The step `django`: runs the same Django app, without changes to its code, in every phase of an id
# migration. It then deploys the app's next version with the manual's recipes. Sourced by scripts/test.

step_django() {
    local address scheme addresses=("$IDGEN_TEST_POSTGRES" "$IDGEN_TEST_MYSQL" "sqlite:$scratch/django.db")
    django "${addresses[@]}"
    for address in "${addresses[@]}"; do
        for scheme in snowflake uuid-v7; do
            run python testing/apps/django/deployment.py "$target_dir/debug/idgen" "$address" "$scheme"
        done
    done
    run ruff format --no-cache --line-length 120 --diff testing/apps/django
    run ruff check --no-cache --line-length 120 testing/apps/django
}

# django ADDRESS...: runs the app through a migration on each database, and through a widening on
# each server.
django() {
    local address course=(python testing/apps/django/course.py "$target_dir/debug/idgen")
    need_python
    build_with_tests
    for address; do
        run "${course[@]}" "$address"
        [[ $address == sqlite:* ]] || run "${course[@]}" "$address" bigint
    done
}
