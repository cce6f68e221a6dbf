# The step `fleet`: processes of five languages on one Redis. Sourced by scripts/test.

step_fleet() {
    local jar wheel members=$scratch/members
    need_debian python3 python3
    # The binary acts as a server, or as a Sentinel, if it is called by the name redis-server.
    need_debian redis-tools redis-check-rdb
    ln -s "$(command -v redis-check-rdb)" "$scratch/redis-server"
    mkdir "$members"
    cp bindings/fleet/member.{mjs,py} "$members"

    on_bindings build -p idgen-fleet-member
    build_wheel
    new_venv "$scratch/venv" python3 -c bindings/python/requirements.txt ruff mypy "$wheel"
    install_for_node "$members"
    build_jar
    compile_java "$jar" bindings/fleet/Member.java
    enter_c
    compile_c bindings/fleet/member.c $(pkg-config --libs idgen)

    need_debian cppcheck cppcheck
    run cppcheck --quiet --error-exitcode=1 --enable=warning,portability bindings/fleet
    run "$scratch/venv/bin/ruff" format --no-cache --line-length 120 --diff bindings/fleet
    run "$scratch/venv/bin/ruff" check --no-cache --line-length 120 bindings/fleet
    run "$scratch/venv/bin/mypy" --strict --cache-dir /dev/null bindings/fleet

    run python3 -B bindings/fleet/fleet.py "$scratch/redis-server" "$scratch" "$(form 2 10)" \
        "rust=$(printf %q "$target_dir/bindings/release/idgen-fleet-member")" \
        "python=$scratch/venv/bin/python $members/member.py" \
        "node=node $members/member.mjs" \
        "java=java -XX:+UseSerialGC -XX:-UsePerfData -cp $jar:$scratch/classes Member" \
        "c=$scratch/member"
}
