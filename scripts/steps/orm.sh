# The step `orm`: takes apps with an ORM through a migration, and compares a migrated database with an
# ORM's models. Also runs schema tools beside a store. Sourced by scripts/test.

step_orm() {
    local address app
    need_python
    need_node
    need_java
    need_debian postgresql-client psql
    need_debian mariadb-client-core mariadb
    need_debian ruby-activerecord '/usr/share/rubygems-integration/all/gems/activerecord-*'
    need_debian ruby-railties rails
    need_debian ruby-pg '/usr/share/rubygems-integration/*/specifications/pg-*'
    need_debian ruby-mysql2 '/usr/share/rubygems-integration/*/specifications/mysql2-*'
    lint_python testing/apps/orm/{answers,ledger}.py
    build_with_tests
    cp -r testing/apps/orm/{django,drizzle,flyway,hibernate,rails} "$scratch"
    (cd "$scratch/drizzle" && npm_install)
    for app in flyway hibernate; do
        maven -f "$scratch/$app" org.apache.maven.plugins:maven-dependency-plugin:3.8.1:build-classpath \
            -Dmdep.outputFile="$scratch/$app/classpath"
    done
    run python testing/apps/orm/neighbours.py "$target_dir/debug/idgen" "$IDGEN_TEST_POSTGRES" "$scratch"
    for app in django drizzle; do
        run python testing/apps/orm/deploy.py "$target_dir/debug/idgen" "$IDGEN_TEST_POSTGRES" "$scratch/$app"
    done
    for app in rails hibernate; do
        run python testing/apps/orm/ledger.py "$target_dir/debug/idgen" "$IDGEN_TEST_POSTGRES" "$scratch/$app"
    done
    run python testing/apps/orm/ledger.py "$target_dir/debug/idgen" "$IDGEN_TEST_POSTGRES" "$scratch/rails" bigint
    run python testing/apps/orm/ledger.py "$target_dir/debug/idgen" "$IDGEN_TEST_MYSQL" "$scratch/rails"
    for address in "$IDGEN_TEST_POSTGRES" "$IDGEN_TEST_MYSQL" "sqlite:$scratch/orm.db"; do
        run python testing/apps/orm/compare.py "$target_dir/debug/idgen" "$address"
    done
}
