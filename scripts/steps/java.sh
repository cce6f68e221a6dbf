# The steps `java` and `spring`, which test the jars outside the checkout, and Java's part of the step
# `engines`. Sourced by scripts/test.

step_java() {
    local jar
    need_debian checkstyle checkstyle
    start_redis
    build_jar
    java_page
    [[ $(cd "$scratch" && env -u IDGEN_STORE java -cp "$jar" First.java 2>&1) == *"IllegalArgumentException: IDGEN_STORE is not set"* ]] ||
        fail "the program of the manual runs without a store"
    run checkstyle -c bindings/java/checkstyle.xml bindings/java/{src/idgen,test,bench,{hibernate,starter}/src} \
        bindings/java/{shop,spark}/{src,test} testing/fleet/*.java testing/fleet/services/{*.java,spring/{src,test}}
    build_with_tests
    IDGEN_TEST_COMMAND=$target_dir/debug/idgen java_tests
    ((!thorough)) || java_benchmark
}

# Runs the first program of the manual with $jar.
java_page() {
    first_block java docs/guides/java.md >"$scratch/First.java"
    (cd "$scratch" && run java -cp "$jar" First.java) | grep -E '[0-9]{18}' ||
        fail "the program of the manual printed no id"
}

# Runs the tests against $jar.
java_tests() {
    local libraries
    need_debian junit5 /usr/share/java/junit-jupiter-api.jar
    need_debian libjackson2-databind-java /usr/share/java/jackson-databind.jar
    rm -rf "$scratch/classes"
    libraries=$(printf '/usr/share/java/%s.jar:' jackson-{annotations,core,databind} picocli \
        junit-jupiter-{api,engine} junit-platform-{commons,console,engine,launcher,reporting} \
        opentest4j apiguardian-api)$jar
    compile_java "$libraries" bindings/java/test/idgen/*.java
    # -Xcheck:jni checks that the native library keeps the rules of JNI.
    IDGEN_TEST_VECTORS=$(realpath bindings/vectors.json) run timeout --foreground 600 java -Xcheck:jni \
        -cp "$libraries:$scratch/classes" org.junit.platform.console.ConsoleLauncher \
        --disable-banner --disable-ansi-colors --fail-if-no-tests --scan-classpath "$scratch/classes" \
        --config junit.jupiter.execution.parallel.enabled=true \
        --config junit.jupiter.execution.parallel.mode.classes.default=concurrent \
        --config junit.jupiter.execution.parallel.config.strategy=fixed \
        --config junit.jupiter.execution.parallel.config.fixed.parallelism=6
}

# Builds the jar in $scratch, and sets `jar` to its path.
build_jar() {
    need_java
    share_native_libraries
    jar=$(run bindings/java/package "$scratch")
}

# compile_java CLASS_PATH FILE...: compiles into $scratch/classes, with warnings denied. The manifests
# of Debian's jars name optional jars that may be missing, so that warning is off.
compile_java() {
    run javac -Xlint:all,-path -Werror -d "$scratch/classes" -cp "$1" "${@:2}"
}

# Runs Maven with a repository of our own, so that the user's gets no test build.
maven() {
    need_maven
    CARGO_TARGET_DIR=$target_dir run mvn --batch-mode --quiet -Dmaven.repo.local="$target_dir/maven" "$@"
}

step_spring() {
    local jackson redis shop=$scratch/shop
    need_java
    need_debian postgresql-client psql
    lint_python bindings/java/shop/replicas.py
    build_with_tests
    share_native_libraries
    # The test stops its Redis, and so needs its own servers.
    unset IDGEN_TEST_REDIS IDGEN_TEST_POSTGRES
    start_redis
    redis=$(redis-cli -u "$IDGEN_TEST_REDIS" info server | grep -oP 'process_id:\K\d+')
    start_postgres
    # These programs run too briefly to gain from the optimising compiler.
    local -x JAVA_TOOL_OPTIONS='-XX:TieredStopAtLevel=1 -XX:+UseSerialGC -XX:-UsePerfData'
    local -x IDGEN_TEST_GUIDE=$PWD/docs/guides/spring.md
    rm -rf bindings/java/*/target "$target_dir/maven/idgen"
    maven -f bindings/java install
    for jackson in 3 $(form '' 2); do
        rm -rf "$shop"
        cp -r bindings/java/shop "$shop"
        cp bindings/roomy.toml "$shop/resources"
        ((jackson == 3)) || shop_with_jackson2
        local -x SHOP_DATABASE=${IDGEN_TEST_POSTGRES%/*}/shop$jackson
        local -x SPRING_DATASOURCE_URL=jdbc:postgresql://${SHOP_DATABASE#*@} SPRING_DATASOURCE_USERNAME=idgen
        psql -qd "$IDGEN_TEST_POSTGRES" -c "CREATE DATABASE shop$jackson"
        # This also runs the tests of slices and of inserts, which must leave the new database empty.
        maven -f "$shop" package
        psql -qd "$SHOP_DATABASE" -f "$shop/schema.sql"
        run python "$shop/replicas.py" "$shop/target/shop-1.jar" "$target_dir/debug/idgen" "$redis"
    done
    java_install_lines
}

# Makes the copy in $shop write its JSON with Jackson 2.
shop_with_jackson2() {
    local module='<dependency><groupId>org.springframework.boot</groupId><artifactId>spring-boot-jackson2</artifactId></dependency>'
    sed -i -E -e "s#<dependencies>#&$module#" \
        -e 's/tools.jackson/com.fasterxml.jackson/; s/(hibernate7<.artifactId>).*/\1/' "$shop/pom.xml"
    echo spring.http.converters.preferred-json-mapper=jackson2 >"$shop/resources/application.properties"
    sed -i -e 's/tools.jackson/com.fasterxml.jackson/; s/Jackson3/Jackson2/; s/ser.std.Simple/ser.impl.Simple/' \
        -e 's/ValueSerializerModifier/BeanSerializerModifier/; s/SerializationContext/SerializerProvider/' \
        -e 's/ValueSerializer/JsonSerializer/g; s/streamWriteContext/getOutputContext/' \
        -e 's/BeanDescription.Supplier/BeanDescription/; s/\(serializeAs\|writeString\)Property/\1Field/' \
        "$shop"/test/slices/*/*.java
}

# The guide's lines for a built jar.
java_install_lines() {
    local jar version install installed=$target_dir/maven/idgen
    install=$(grep -oP 'mvn \K\S+install-file' docs/start/install.md)
    build_jar
    version=$(basename "${jar##*-}" .jar)
    rm -rf "$installed"
    (cd "$scratch" && maven "$install" -Dfile="$jar")
    run cmp "$jar" "$installed/idgen-rs/$version/idgen-rs-$version.jar"
    maven -f bindings/java install -pl '!core' -Dmaven.javadoc.skip
}

java_benchmark() {
    local jar libraries
    build_jar
    maven -f bindings/java/bench org.apache.maven.plugins:maven-dependency-plugin:3.8.1:build-classpath \
        -Dmdep.outputFile="$scratch/peers"
    libraries=$jar:$(<"$scratch/peers")
    run javac -processorpath "$libraries" -cp "$libraries" -d "$scratch/bench" bindings/java/bench/*.java
    allow_new_sequences
    local java=(java --enable-native-access=ALL-UNNAMED -cp "$scratch/bench:$libraries")
    run "${java[@]}" bench.Rounds
    run "${java[@]}" bench.Calls
    first_uuid --parameter-list library idgen,jdk,java-uuid-generator "${java[*]} bench.FirstUuid {library}"
}

# Tests and measures the function for Spark. It needs SPARK_HOME, and a server in IDGEN_STORE.
engines_in_java() {
    local version built=$target_dir/maven/idgen
    maven -f bindings/java install -pl core -am
    maven -f bindings/java/spark install
    version=$(sed -n 's/^version = "\([^"]*\)".*/\1/p' Cargo.toml)
    spark_programs "$built"/idgen-rs/"$version"/*"$version".jar "$built"/idgen-spark/"$version"/*"$version".jar
}

# spark_programs JAR JAR
spark_programs() {
    local submit
    local -x SPARK_LOCAL_IP=127.0.0.1 SPARK_SCALA_VERSION=2.13
    rm -rf "$scratch/classes"
    run javac -proc:none -Xlint:all,-path,-classfile -Werror -d "$scratch/classes" -cp "$1:$2:$SPARK_HOME/jars/*" \
        bindings/java/spark/test/idgen/spark/*.java
    jar --create --file "$scratch/spark-tests.jar" -C "$scratch/classes" .
    submit=(timeout --foreground 1800 "$SPARK_HOME/bin/spark-submit" --jars "$1,$2" --conf spark.ui.enabled=false
        --conf spark.driver.host=127.0.0.1 --conf spark.log.level=ERROR --conf spark.sql.shuffle.partitions=2
        --conf "spark.sql.warehouse.dir=$scratch/warehouse")
    run "${submit[@]}" --master 'local-cluster[2,1,1024]' \
        --conf spark.executor.extraJavaOptions=-XX:TieredStopAtLevel=1 \
        --class idgen.spark.Cluster "$scratch/spark-tests.jar" "$(mktemp -d)"
    run "${submit[@]}" --master 'local[1]' --class idgen.spark.Cost "$scratch/spark-tests.jar" "$(mktemp -d)"
}
