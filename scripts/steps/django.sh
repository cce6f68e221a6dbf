# The step `django`: runs the same Django app, without changes to its code, in every phase of an id
# migration. Sourced by scripts/test.

step_django() {
    django "$IDGEN_TEST_POSTGRES" "$IDGEN_TEST_MYSQL" "sqlite:$scratch/django.db"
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
