# The step `django`: runs the same Django app, without changes to its code, in every phase of an id
# migration. Sourced by scripts/test.

step_django() {
    start_postgres
    start_mariadb
    django "$IDGEN_TEST_POSTGRES" "$IDGEN_TEST_MYSQL" "sqlite:$scratch/django.db"
}

# django ADDRESS...: runs the app through a migration on each database, and through a widening on
# each server.
django() {
    local venv=$scratch/django address
    if [[ ! -d $venv ]]; then
        need_debian python3-venv python3
        run python3 -m venv "$venv" ||
            fail "python3 cannot make a virtual environment (Debian's package python3-venv)"
        run "$venv/bin/pip" install --quiet --disable-pip-version-check --no-compile \
            -r scripts/django/requirements.txt
    fi
    build_with_tests
    local course=(env PYTHONPYCACHEPREFIX="$venv/cache" "$venv/bin/python" scripts/django/course.py
        "$target_dir/debug/idgen")
    for address; do
        run "${course[@]}" "$address"
        [[ $address == sqlite:* ]] || run "${course[@]}" "$address" bigint
    done
}
