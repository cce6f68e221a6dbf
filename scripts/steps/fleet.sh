# The step `fleet`: processes of five languages in a ring, and on one Redis. Sourced by scripts/test.

# Puts redis-server into PATH.
enter_redis() {
    # The binary acts as a server, or as a Sentinel, if it is called by the name redis-server.
    need_debian redis-tools redis-check-rdb
    mkdir "$scratch/redis-program"
    ln -s "$(command -v redis-check-rdb)" "$scratch/redis-program/redis-server"
    PATH=$scratch/redis-program:$PATH
}

step_fleet() {
    local jar members=$scratch/members
    enter_redis
    mkdir "$members"
    cp testing/fleet/{member,relay}.{mjs,py} "$members"

    build_with_tests
    enter_python
    install_for_node "$members"
    build_jar
    compile_java "$jar" testing/fleet/{Member,Relay}.java
    enter_c
    compile_c testing/fleet/member.c $(pkg-config --libs idgen)
    compile_c testing/fleet/relay.c $(pkg-config --libs idgen)

    need_debian cppcheck cppcheck
    run cppcheck --quiet --error-exitcode=1 --enable=warning,portability testing/fleet
    run ruff format --no-cache --line-length 120 --diff testing/fleet
    run ruff check --no-cache --line-length 120 testing/fleet
    run mypy --strict --cache-dir /dev/null testing/fleet

    run timeout --foreground 600 python3 testing/fleet/ring.py "$target_dir/debug/idgen" \
        "rust=$(printf %q "$target_dir/debug/idgen-fleet-member") --relay" \
        "python=python $members/relay.py" \
        "node=node $members/relay.mjs" \
        "java=java -XX:+UseSerialGC -XX:-UsePerfData -cp $jar:$scratch/classes Relay" \
        "c=$scratch/relay"
    run python3 testing/fleet/fleet.py "$scratch" "$(form 2 10)" \
        "rust=$(printf %q "$target_dir/debug/idgen-fleet-member")" \
        "python=python $members/member.py" \
        "node=node $members/member.mjs" \
        "java=java -XX:+UseSerialGC -XX:-UsePerfData -cp $jar:$scratch/classes Member" \
        "c=$scratch/member"
}
