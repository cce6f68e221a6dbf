# The step `java`: builds the jar, and tests it outside the checkout. Sourced by scripts/test.

step_java() {
    local jar libraries
    need_debian junit5 /usr/share/java/junit-jupiter-api.jar
    need_debian libjackson2-databind-java /usr/share/java/jackson-databind.jar
    need_debian checkstyle checkstyle
    start_redis
    build_jar
    first_block java docs/bindings/java.md >"$scratch/First.java"
    (cd "$scratch" && run java -cp "$jar" First.java) | grep -E '[0-9]{18}' ||
        fail "the program of the manual printed no id"
    run checkstyle -c bindings/java/checkstyle.xml bindings/java/{src/idgen,test,bench} bindings/fleet/*.java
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

java_benchmark() {
    local jar peer=/usr/share/java/java-uuid-generator.jar
    need_debian libjug-java "$peer"
    build_jar
    compile_java "$jar:$peer" bindings/java/bench/Compare.java
    run java -cp "$jar:$peer:$scratch/classes" Compare bindings/roomy.toml "$scratch"
}
