# The step `monitor` tests the alert rules, a scrape and the dashboard. The steps `monitored` and `hosts` test services
# that embed idgen. Sourced by scripts/test.

step_monitor() {
    need_debian python3 python3
    need_debian prometheus prometheus
    need_debian promtool promtool
    run promtool check rules fleet/metrics/alerts.yml
    run promtool test rules fleet/metrics/tests/alerts.yml
    python3 testing/apps/monitor/rates.py "$PWD/fleet/metrics/alerts.yml" >"$scratch/rates.yml"
    run promtool test rules "$scratch/rates.yml"
    python3 testing/apps/monitor/outages.py "$PWD/fleet/metrics/alerts.yml" >"$scratch/outages.yml"
    run promtool test rules "$scratch/outages.yml"
    build_with_tests
    scrape_server
    browse_pages
    ((!thorough)) || browse_dashboard
}

scrape_server() {
    local token=for-prometheus server_port prometheus_port
    server_port=$(free_port)
    start scraped env IDGEN_TOKEN=$token "$target_dir/debug/idgen-server" \
        --listen "127.0.0.1:$server_port" --state "$scratch/scraped" --gossip "$server_port"
    wait_for scraped listens "$server_port"
    # Some metrics exist only on a lender.
    local -x IDGEN_STORE IDGEN_TOKEN
    start_lender lender
    cat >"$scratch/prometheus.yml" <<TEXT
global: { scrape_interval: 1s, evaluation_interval: 1s }
rule_files: ["$PWD/fleet/metrics/alerts.yml"]
scrape_configs:
  - job_name: idgen
    authorization: { credentials: $token }
    static_configs: [{ targets: ["127.0.0.1:$server_port"] }]
  - job_name: lender
    authorization: { credentials: $IDGEN_TOKEN }
    static_configs: [{ targets: ["${IDGEN_STORE#http://}"], labels: { job: idgen } }]
TEXT
    prometheus_port=$(free_port)
    start prometheus prometheus --config.file "$scratch/prometheus.yml" \
        --storage.tsdb.path "$scratch/prometheus" --web.listen-address "127.0.0.1:$prometheus_port"
    wait_for prometheus listens "$prometheus_port"
    run python3 testing/apps/monitor/scrape.py "$server_port" "$prometheus_port" "$token" \
        "$scratch/scraped"
    run python3 testing/apps/monitor/panels.py "$prometheus_port"
    stop "${started[-1]}"
    stop "${started[-2]}"
    stop "${started[-3]}"
}

# Tests a report and a lender's dashboard in Chromium.
browse_pages() {
    local folder=$scratch/browser port
    need_node
    need_debian chromium chromium
    need_debian nginx /usr/sbin/nginx
    need_debian redis-tools redis-check-rdb
    cp -r testing/apps/monitor "$folder"
    (cd "$folder" && run npm install --no-audit --no-fund --no-package-lock --loglevel=error)
    ln -s "$(command -v redis-check-rdb)" "$folder/redis-server"
    mkdir "$folder/pages"
    port=$(free_port)
    start lent "$folder/redis-server" --bind 127.0.0.1 --port "$port" --dir "$folder" --save ''
    wait_for lent listens "$port"
    run node "$folder/pages.mjs" "$target_dir/debug" "$(command -v chromium)" /usr/sbin/nginx \
        "redis://127.0.0.1:$port" "$folder/pages"
    stop "${started[-1]}"
}

# Tests pages of other origins and the dashboard under load, in the folder that browse_pages has
# prepared. The test starts its own Redis, because it pauses and resumes the store.
browse_dashboard() {
    local folder=$scratch/browser port
    run node "$folder/strangers.mjs" "$target_dir/debug/idgen-server" "$(command -v chromium)" "$folder/states"
    port=$(free_port)
    start browsed "$folder/redis-server" --bind 127.0.0.1 --port "$port" --dir "$folder" --save ''
    wait_for browsed listens "$port"
    run node "$folder/dashboard.mjs" "$target_dir/debug/idgen-server" "$(command -v chromium)" \
        "redis://127.0.0.1:$port" "${started[-1]}" "$target_dir/dashboard"
    stop "${started[-1]}"
}

step_monitored() {
    local jar services=$scratch/services
    need_debian prometheus prometheus
    need_debian promtool promtool
    need_debian faketime faketime
    need_debian openssl openssl
    enter_redis
    build_with_tests
    build_services
    run_services
}

# Builds the services in $services, with the recipes of the manual.
build_services() {
    local file
    cp -r testing/fleet/services "$services"
    mkdir "$services/workers"
    for file in collector.py scrape.mjs go/scrape.go; do
        sed -nE "\%^(#|//) ${file#go/}\$%,/^\`\`\`\$/{/^\`\`\`/!p}" docs/guides/monitoring.md >"$services/$file"
    done

    enter_python
    install_for_node "$services"
    (cd "$services" && run node recipe.mjs)
    build_jar
    compile_java "$jar" "$services/Service.java"
    maven -f bindings/java install -Dmaven.javadoc.skip
    maven -f "$services/spring" package -Didgen.version="$(basename "${jar##*-}" .jar)"
    enter_c
    compile_c "$services/service.c" $(pkg-config --libs idgen)
    enter_go
    run go -C "$services/go" mod edit -replace "idgen.invalid/idgen=$PWD/bindings/go"
    run go -C "$services/go" build -mod=mod -o "$scratch/go-service"
}

run_services() {
    local java='java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -XX:-UsePerfData'
    PATH=$target_dir/debug:$PATH run timeout --foreground 1500 python3 testing/fleet/monitored.py "$services" \
        "rust=idgen-fleet-member --monitored" \
        "python=python service.py" \
        "gunicorn=env PROMETHEUS_MULTIPROC_DIR=workers gunicorn --preload --workers 2 --no-control-socket --bind 127.0.0.1:{port} service:forking_app()" \
        "node=node service.mjs" \
        "java=$java -cp $jar:$scratch/classes Service" \
        "spring=$java -jar spring/target/service-1.jar" \
        "c=$scratch/service" \
        "go=$scratch/go-service"
}

step_hosts() {
    local shops=$scratch/shops programs wheel
    ((EUID == 0)) || fail "the step hosts needs root, because its servers change their user"
    need_debian prometheus prometheus
    need_debian util-linux setpriv
    enter_redis
    build_with_tests
    build_wheel
    # The Python in PATH may lie in a home folder, which the servers' user cannot read.
    from_conda python=3.15
    new_venv "$scratch/venv" "$programs/python" -r scripts/requirements.txt -r testing/apps/hosts/requirements.txt "$wheel"
    PATH=$scratch/venv/bin:$PATH
    run ruff format --no-cache --line-length 120 --diff testing/apps/hosts
    run ruff check --no-cache --line-length 120 testing/apps/hosts
    mkdir "$shops"
    install_for_node "$shops"
    run npm exec --yes -- @biomejs/biome@2.6.13 lint --error-on-warnings --colors off testing/apps/hosts/*.mjs

    # This package still asks for an older Django.
    run pip install --quiet --disable-pip-version-check --no-deps django-prometheus==2.5.0
    # Current versions of gunicorn have no eventlet worker.
    export GUNICORN_WITH_EVENTLET=$scratch/gunicorn
    run pip install --quiet --disable-pip-version-check --no-deps --target "$GUNICORN_WITH_EVENTLET" gunicorn==23.0.0
    PATH=$target_dir/debug:$PATH run timeout --foreground 2400 python testing/fleet/hosts.py "$shops" \
        "${IDGEN_TEST_HOSTS:-}"
}
