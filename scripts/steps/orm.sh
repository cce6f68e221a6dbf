# The step `orm`: takes apps with an ORM through a migration, and compares a migrated database with an
# ORM's models. Also runs schema tools beside a store. Sourced by scripts/test.

step_orm() {
    local address app
    need_python
    need_debian nodejs node
    need_debian npm npm
    need_debian default-jdk-headless javac
    build_with_tests
    cp -r scripts/orm/{django,drizzle,flyway} "$scratch"
    (cd "$scratch/drizzle" && npm_install)
    maven -f "$scratch/flyway" org.apache.maven.plugins:maven-dependency-plugin:3.8.1:build-classpath \
        -Dmdep.outputFile="$scratch/flyway/classpath"
    run python scripts/orm/neighbours.py "$target_dir/debug/idgen" "$IDGEN_TEST_POSTGRES" "$scratch"
    for app in django drizzle; do
        run python scripts/orm/deploy.py "$target_dir/debug/idgen" "$IDGEN_TEST_POSTGRES" "$scratch/$app"
    done
    for address in "$IDGEN_TEST_POSTGRES" "$IDGEN_TEST_MYSQL" "sqlite:$scratch/orm.db"; do
        run python scripts/orm/compare.py "$target_dir/debug/idgen" "$address"
    done
}
