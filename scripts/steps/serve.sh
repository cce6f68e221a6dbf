# The step `serve` tests the server with real clients, and a fleet of servers under injected faults.
# Sourced by scripts/test.

step_serve() {
    need_debian redis-tools redis-cli
    need_debian openssl openssl
    need_debian curl curl
    build_with_tests
    foreign_clients
    ((!thorough)) || generated_client
    # Run the load tool briefly, only to check that it still works. The figures of a debug build
    # mean nothing.
    measure_throughput debug --rounds 1 --millis 10
    tests programs/server --ignored --test-threads 1 fork
    export IDGEN_TEST_BUSY_SECONDS=${IDGEN_TEST_BUSY_SECONDS:-$(form 2 10)}
    IDGEN_TEST_FLEET_SECONDS=${IDGEN_TEST_FLEET_SECONDS:-$(form 0 600)} \
        tests programs/server --ignored --nocapture --test-threads 3 --skip fork
}

# start_idgen_server NAME PROFILE [FLAG...]: starts a server of the debug or release build, waits
# until it is ready, and sets http_address and resp_address. The server requires `token`, if that is set.
start_idgen_server() {
    local name=$1 profile=$2
    shift 2
    start "$name" env -u IDGEN_TOKEN ${token:+"IDGEN_TOKEN=$token"} "$target_dir/$profile/idgen-server" \
        --listen 0 --redis 0 --state "$scratch/served" "$@"
    wait_for "$name" grep -qs 'ready$' "$scratch/$name.log"
    http_address=$(sed -n 's|^listening on http://||p' "$scratch/$name.log")
    resp_address=$(sed -n 's|^listening on redis://||p' "$scratch/$name.log")
}

# measure_throughput PROFILE [FLAG...]: starts Redis and an idgen server, and measures both with the
# load tool `beside_redis`. The flags are passed to the load tool.
measure_throughput() {
    local profile=$1
    shift
    start_redis
    start_idgen_server measured "$profile" --threads "${IDGEN_SERVER_THREADS:-1}" \
        --generator snowflake --generator testing/apps/clients/block.toml
    run "$target_dir/$profile/examples/beside_redis" --http "$http_address" --resp "$resp_address" \
        --redis "${IDGEN_TEST_REDIS#redis://}" "$@"
    stop "${started[-1]}"
}

# foreign_clients: runs the same Redis clients against Redis, against idgen without a token, and
# against idgen with a token. Also calls the routes of Leaf and tinyid on both idgen servers.
foreign_clients() {
    local clients=$scratch/clients token
    install_clients "$clients"
    start_redis
    redis_clients "$clients" "$IDGEN_TEST_REDIS"
    for token in '' open-sesame; do
        start_idgen_server "foreign-$token" debug
        redis_clients "$clients" "redis://${token:+default:$token@}$resp_address"
        run java -XX:TieredStopAtLevel=1 -cp "$clients" LeafAndTinyid "$http_address" "$token"
        ((!thorough)) || typed_client "$clients"
        stop "${started[-1]}"
    done
}

# typed_client FOLDER: compiles a client against the description of the running server.
typed_client() (
    cd "$1"
    run npm install --no-audit --no-fund --no-package-lock --loglevel=error \
        openapi-typescript@7.13.0 openapi-fetch@0.17.0 typescript@5.9.3
    run npx openapi-typescript "http://$http_address/openapi.json" -o described.d.ts
    run npx tsc --noEmit --strict --target es2022 --module nodenext typed.ts
)

# generated_client: calls each route with a client that OpenAPI Generator makes.
generated_client() {
    local folder=$scratch/generated token=open-sesame-for-all-routes port store
    lint_python testing/apps/clients/generated.py
    new_venv "$folder" python3 openapi-generator-cli==7.29.0 pydantic python-dateutil urllib3
    store="sqlite:$folder/ids.db"
    run "$target_dir/debug/idgen" store setup "$store" --no-reserve
    "$target_dir/debug/idgen" generate uuid-v4 >"$folder/lend.key"
    port=$(free_port)
    start generated env IDGEN_TOKEN=$token "$target_dir/debug/idgen-server" --listen "$port" \
        --store "$store" --lend-key-file "$folder/lend.key"
    wait_for generated grep -qs 'ready$' "$scratch/generated.log"
    run "$folder/bin/openapi-generator-cli" generate -g python -i programs/server/openapi.json \
        -o "$folder/client" >"$folder/generator.log"
    PYTHONPATH=$folder/client run "$folder/bin/python" testing/apps/clients/generated.py \
        "http://127.0.0.1:$port" $token
    stop "${started[-1]}"
}

# install_clients FOLDER
install_clients() {
    need_node
    need_python
    need_java
    cp -r testing/apps/clients "$1"
    (cd "$1" && run npm install --no-audit --no-fund --no-package-lock --loglevel=error)
    run javac "$1/LeafAndTinyid.java"
    ((thorough)) || return 0
    need_debian ruby-activesupport /usr/share/doc/ruby-activesupport
    need_debian ruby-redis /usr/share/doc/ruby-redis
}

# redis_clients FOLDER URL
redis_clients() {
    run bash "$1/redis-cli.sh" "$2"
    run python "$1/python.py" "$2"
    run node "$1/javascript.mjs" "$2"
    ((thorough)) || return 0
    run python "$1/django_cache.py" "$2"
    run ruby "$1/rails.rb" "$2"
}
