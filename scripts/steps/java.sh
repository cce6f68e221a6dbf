# The steps `java`, `spring` and `javas`, which test the jars outside the checkout. Sourced by scripts/test.

step_java() {
    local jar libraries
    need_debian junit5 /usr/share/java/junit-jupiter-api.jar
    need_debian libjackson2-databind-java /usr/share/java/jackson-databind.jar
    need_debian checkstyle checkstyle
    start_redis
    build_jar
    first_block java docs/guides/java.md >"$scratch/First.java"
    (cd "$scratch" && run java -cp "$jar" First.java) | grep -E '[0-9]{18}' ||
        fail "the program of the manual printed no id"
    run checkstyle -c bindings/java/checkstyle.xml bindings/java/{src/idgen,test,bench,{hibernate,starter,shop}/src} \
        bindings/fleet/*.java
    libraries=$(printf '/usr/share/java/%s.jar:' jackson-{annotations,core,databind} picocli \
        junit-jupiter-{api,engine} junit-platform-{commons,console,engine,launcher,reporting} \
        opentest4j apiguardian-api)$jar
    compile_java "$libraries" bindings/java/test/idgen/*.java
    # -Xcheck:jni checks that the native library keeps the rules of JNI.
    IDGEN_TEST_VECTORS=$PWD/bindings/vectors.json run timeout --foreground 600 java -Xcheck:jni \
        -cp "$libraries:$scratch/classes" org.junit.platform.console.ConsoleLauncher \
        --disable-banner --disable-ansi-colors --fail-if-no-tests --scan-classpath "$scratch/classes" \
        --config junit.jupiter.execution.parallel.enabled=true \
        --config junit.jupiter.execution.parallel.mode.classes.default=concurrent
    ((!thorough)) || java_benchmark
}

# build_jar: builds the jar in $scratch, and sets `jar` to its path.
build_jar() {
    need_debian default-jdk-headless javac
    jar=$(run bindings/java/package "$scratch")
}

# compile_java CLASS_PATH FILE...: compiles into $scratch/classes, with warnings denied. The manifests
# of Debian's jars name optional jars that may be missing, so that warning is off.
compile_java() {
    run javac -Xlint:all,-path -Werror -d "$scratch/classes" -cp "$1" "${@:2}"
}

# Runs Maven with a repository of our own, so that the user's gets no test build.
maven() {
    need_debian maven mvn
    CARGO_TARGET_DIR=$target_dir run mvn --batch-mode --quiet -Dmaven.repo.local="$target_dir/maven" "$@"
}

step_spring() {
    local boot redis shop=$scratch/shop
    need_debian default-jdk-headless javac
    need_debian postgresql-client psql
    lint_python bindings/java/shop/replicas.py
    build_with_tests
    # The test stops its Redis, and so needs its own servers.
    unset IDGEN_TEST_REDIS IDGEN_TEST_POSTGRES
    start_redis
    redis=$(redis-cli -u "$IDGEN_TEST_REDIS" info server | grep -oP 'process_id:\K\d+')
    start_postgres
    # These programs run too briefly to gain from the optimising compiler.
    local -x JAVA_TOOL_OPTIONS='-XX:TieredStopAtLevel=1 -XX:+UseSerialGC -XX:-UsePerfData'
    rm -rf bindings/java/*/target "$target_dir/maven/idgen"
    maven -f bindings/java install
    for boot in 4.2.1 $(form '' 3.5.16); do
        rm -rf "$shop"
        cp -r bindings/java/shop "$shop"
        cp bindings/roomy.toml "$shop/resources"
        [[ $boot == 4.* ]] ||
            sed -i -E "s/>4\.2\.1</>$boot</; s/boot4(-starter.*<version>)[0-9.]+/boot3\13.5.18/" "$shop/pom.xml"
        maven -f "$shop" package
        local -x SHOP_DATABASE=${IDGEN_TEST_POSTGRES%/*}/shop${boot::1}
        psql -qd "$IDGEN_TEST_POSTGRES" -c "CREATE DATABASE shop${boot::1}"
        psql -qd "$SHOP_DATABASE" -f "$shop/schema.sql"
        SPRING_DATASOURCE_URL=jdbc:postgresql://${SHOP_DATABASE#*@} SPRING_DATASOURCE_USERNAME=idgen \
            run python "$shop/replicas.py" "$shop/target/shop-1.jar" "$target_dir/debug/idgen" "$redis"
    done
    # The guide's line for a jar from a release.
    build_jar
    rm -rf "$target_dir/maven/idgen"
    (cd "$scratch" && maven $(grep -oP 'mvn \K\S+install-file' "$OLDPWD/docs/guides/java.md") -Dfile="$jar")
    run cmp "$jar" "$target_dir"/maven/idgen/idgen-rs/*/*.jar
}

step_javas() {
    local programs
    [[ -n ${IDGEN_TEST_JAVA:-} ]] || from_conda 'openjdk=25.*'
    export JAVA_HOME=${IDGEN_TEST_JAVA:-$programs/../lib/jvm}
    PATH=$JAVA_HOME/bin:$PATH
    thorough=1 run_step spring
    thorough=0 step_java
}

java_benchmark() {
    local jar libraries
    build_jar
    maven -f bindings/java/bench org.apache.maven.plugins:maven-dependency-plugin:3.8.1:build-classpath \
        -Dmdep.outputFile="$scratch/peers"
    libraries=$jar:$(<"$scratch/peers")
    run javac -processorpath "$libraries" -cp "$libraries" -d "$scratch/bench" bindings/java/bench/Compare.java
    run java -cp "$libraries:$scratch/bench" org.openjdk.jmh.Main -foe true -v SILENT -rf json -rff "$scratch/times"
    need_debian jq jq
    jq -r '.[] | .benchmark as $name | .primaryMetric |
        "\($name): median \(.scorePercentiles["50.0"] * 10 | round / 10) \(.scoreUnit)"' "$scratch/times"
}
