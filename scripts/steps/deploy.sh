# The step `deploy` checks the files of deploy/ and the lines of docs/guides/deploy.md. The step `kubernetes`
# calls the checks that need conda-forge. Sourced by scripts/test.
# shellcheck shell=bash disable=SC2154 # scripts/test sets the other variables

step_deploy() {
    need_debian curl curl
    need_debian shellcheck shellcheck
    run shellcheck scripts/steps/{deploy,installing,queues}.sh
    build_with_tests
    install_command
    check_unit
    check_containerfile
    check_proxies
    check_store_setup
}

# Puts the command where an unprivileged user can run it.
install_command() {
    install -Dm755 "$target_dir/debug/idgen" "$scratch/bin/idgen"
}

# answers STATUS CURL_ARGUMENT...
answers() {
    local status=$1
    shift
    [[ $(curl --silent --noproxy '*' --max-time 60 --output /dev/null --write-out '%{http_code}' "$@") == "$status" ]]
}

expect_status() {
    answers "$@" || fail "curl ${*:2} did not get status $1"
}

# Runs the unit's command line with its variables, and compares its system calls with the unit's filter.
check_unit() {
    local unit=$scratch/idgen.service port path command variables refused
    need_debian systemd systemd-analyze
    need_debian strace strace
    server_folder "$scratch/unit"
    sed "s|/usr/bin/idgen|$scratch/bin/idgen|; s|=/var/lib/idgen|=$scratch/unit/state|" deploy/idgen.service >"$unit"
    # An unknown key is only a warning, so any output counts as a failure, unless it is about Debian's units.
    run systemd-analyze verify "$unit" 2>&1 | { ! grep -Ev '^(\+ |(/usr)?/lib/systemd/)'; } || fail "the unit has faults"
    run systemd-analyze security --offline=true --threshold=20 "$unit" | tail -n 1

    read -ra command < <(sed -n 's/^ExecStart=//p' "$unit")
    mapfile -t variables < <(sed -n 's/^Environment=//p' "$unit")
    ! grep '^RestartPreventExitStatus=' "$unit" || fail "a late password-file would stop the unit for good"
    port=$(free_port)
    [[ $(timeout 20 "${as_server[@]}" env -i "${variables[@]}" "${command[@]}" 2>&1) == *"has no store"* ]] ||
        fail "the unit runs without a store"
    start unit "${as_server[@]}" env -i "${variables[@]}" IDGEN_LISTEN="$port" IDGEN_STORE=this-machine \
        strace -D -f -qq -o "$scratch/unit/calls" "${command[@]}"
    wait_for unit answers 200 "127.0.0.1:$port/health/ready"
    run "${as_server[@]}" "$scratch/bin/idgen" sequence confirm --none-missing --state "$scratch/unit/state"
    kill -HUP "${started[-1]}"
    for path in ids sequences/orders/numbers status; do
        expect_status 200 "127.0.0.1:$port/v1/$path"
    done
    stop "${started[-1]}"
    refused=$(sed -nE 's/^[0-9]+ +(\w+)\(.*/\1/p' "$scratch/unit/calls" | sort -u |
        grep -vxFf <(allowed_calls "$unit")) || true
    [[ -s $scratch/unit/calls && -z $refused ]] || fail "the unit forbids these system calls: $refused"
}

# allowed_calls UNIT: prints the system calls that the unit's filters leave, applied in their order.
allowed_calls() {
    local filter allowed=''
    while read -r filter; do
        if [[ $filter == '~'* ]]; then
            allowed=$(grep -vxFf <(calls_in "${filter#'~'}") <<<"$allowed")
        else
            allowed+=$'\n'$(calls_in "$filter")
        fi
    done < <(sed -n 's/^SystemCallFilter=//p' "$1")
    grep . <<<"$allowed"
}

# calls_in WORDS: prints these system calls, with each of systemd's sets replaced by its members.
calls_in() {
    local word
    for word in $1; do
        if [[ $word == @* ]]; then
            calls_in "$(systemd-analyze syscall-filter "$word" | sed -nE 's/^ +(@?[a-z_][a-z0-9_-]*)$/\1/p')"
        else
            echo "$word"
        fi
    done
}

check_containerfile() {
    local port command variables
    port=$(free_port)
    server_folder "$scratch/container"
    read -ra command < <(sed -nE 's/^(ENTRYPOINT|CMD) //p' deploy/Containerfile | tr -d '[]",' | xargs)
    mapfile -t variables < <(sed -n "s|:7474|:$port|; s|/var/lib/idgen|$scratch/container|; s/^ENV //p" \
        deploy/Containerfile)
    command=("${as_server[@]}" env -i PATH="$scratch/bin" "${variables[@]}" "${command[@]}")
    [[ $(timeout 20 "${command[@]}" 2>&1) == *"without a token"* ]] || fail "the image runs without a token"
    install -m644 <(echo in-a-container) "$scratch/token"
    [[ $(timeout 20 "${command[@]}" --token-file "$scratch/token" 2>&1) == *"has no store"* ]] ||
        fail "the image runs without a store"
    start container "${command[@]}" --token-file "$scratch/token" --store this-machine
    wait_for container answers 200 --oauth2-bearer in-a-container "127.0.0.1:$port/v1/ids"
    stop "${started[-1]}"
}

# from_guide LANGUAGE PORT SERVER_PORT: prints the guide's block of this language, with these ports.
from_guide() {
    sed -n "/^\`\`\`$1\$/,/^\`\`\`\$/{/^\`\`\`/!p}" docs/guides/deploy.md | sed -E "s/:?8080/127.0.0.1:$2/; s/7474/$3/"
}

check_proxies() {
    local folder=$scratch/proxies server frozen port bare check
    need_debian nginx /usr/sbin/nginx
    need_debian haproxy /usr/sbin/haproxy
    server_folder "$folder"
    server=$(free_port)
    start proxied "$scratch/bin/idgen" serve --listen "$server" --generator ulid --allow-host ids.example.com
    wait_for proxied answers 200 "127.0.0.1:$server/health/ready"

    # nginx tries a frozen replica first, and must turn to the other one before curl gives up.
    frozen=$(free_port)
    start frozen "$scratch/bin/idgen" serve --listen "$frozen" --generator ulid --allow-host ids.example.com
    wait_for frozen answers 200 "127.0.0.1:$frozen/health/ready"

    port=$(free_port)
    bare=$(free_port)
    cat >"$scratch/nginx.conf" <<TEXT
daemon off; pid nginx.pid; events {}
http {
    access_log off; client_body_temp_path .; proxy_temp_path .;
    fastcgi_temp_path .; uwsgi_temp_path .; scgi_temp_path .;
    $(from_guide nginx "$port" "$server" | sed "/max_fails/{h; s/$server/$frozen/; G}")
    server { listen 127.0.0.1:$bare; location / { proxy_pass http://127.0.0.1:$server; } }
}
TEXT
    start nginx "${as_server[@]}" /usr/sbin/nginx -e stderr -p "$folder" -c "$scratch/nginx.conf"
    wait_for nginx listens "$port"
    kill -STOP "${started[-2]}"
    expect_status 200 --max-time 30 --header 'Host: ids.example.com' "127.0.0.1:$port/v1/ids"
    kill -CONT "${started[-2]}"
    expect_status 200 "127.0.0.1:$bare/v1/ids"
    cannot_administer "127.0.0.1:$bare"
    through_proxy nginx "$port"

    # The guide's check, and HAProxy's default one.
    for check in 'GET /health/ready' ''; do
        port=$(free_port)
        from_guide haproxy "$port" "$server" | sed "s|GET /health/ready|$check|" >"$scratch/haproxy.cfg"
        echo '    option log-health-checks' >>"$scratch/haproxy.cfg"
        start haproxy "${as_server[@]}" /usr/sbin/haproxy -db -f "$scratch/haproxy.cfg"
        wait_for haproxy grep -q 'Layer7 check passed' "$scratch/haproxy.log"
        through_proxy haproxy "$port"
    done
}

# through_proxy NAME PORT: a client of this proxy gets ids and the status, and cannot administer.
through_proxy() {
    local url=127.0.0.1:$2 host=(--header 'Host: ids.example.com:8080')
    wait_for "$1" answers 200 "${host[@]}" "$url/v1/ids"
    expect_status 200 "${host[@]}" "$url/v1/status"
    expect_status 200 "${host[@]}" --header 'Origin: http://ids.example.com:8080' -X POST "$url/v1/ids"
    cannot_administer "$url" "${host[@]}"
    cannot_administer "$url"
    expect_status 403 --header 'Host: other.example' "$url/v1/ids"
    stop "${started[-1]}"
}

# cannot_administer ADDRESS [CURL_FLAG...]: each route that needs `admin` refuses a client without a token.
cannot_administer() {
    local route
    expect_status 403 "${@:2}" -X PUT "$1/v1/sequences/orders?next=1000"
    for route in reload 'resume?nothing_was_lost=true' 'confirm?none_missing=true'; do
        expect_status 403 "${@:2}" -X POST "$1/v1/$route"
    done
}

# Prepares a store for the generator of docs/guides/server.md with that page's commands.
check_store_setup() {
    local command line
    start_redis
    sed -n '/^# orders.toml/,/^block-bits/p' docs/guides/server.md >"$scratch/orders.toml"
    command=$(grep -o "^idgen store setup .*orders.toml'" docs/guides/server.md) ||
        fail "docs/guides/server.md prepares no store for orders.toml"
    line=$(cd "$scratch" && PATH=$scratch/bin:$PATH run sh -c "$command $IDGEN_TEST_REDIS")
    start orders env "${line//\'/}" "$scratch/bin/idgen" serve --listen 0 \
        --generator "$scratch/orders.toml" --generator leaf
    wait_for orders grep -q 'ready$' "$scratch/orders.log"
    ! grep 'waiting 1[0-9]' "$scratch/orders.log" || fail "a generator waited as on an unprepared store"
}

# check_manifests FOLDER PORT: applies the manifests to the API server of start_kubernetes, and runs
# their container's arguments as a pod would.
check_manifests() {
    local pod=$scratch/pod port probe arguments store kubectl=("${kubectl[@]}" -n ids)
    local container='.spec.template.spec.containers[0]' token=in-a-pod
    need_debian curl curl
    install_command
    run "${kubectl[@]}" create namespace ids
    run "${kubectl[@]}" label namespace ids pod-security.kubernetes.io/warn=restricted
    echo $token | run "${kubectl[@]}" create secret generic --from-file token=/dev/stdin idgen
    run "${kubectl[@]}" apply --validate=strict --warnings-as-errors -f deploy/kubernetes.yaml

    mkdir -p "$pod"/{account,config,secrets}
    cp "$1/apiserver.crt" "$pod/account/ca.crt"
    printf ids >"$pod/account/namespace"
    "${kubectl[@]}" create token "$(deployed .spec.template.spec.serviceAccountName)" >"$pod/account/token"
    "${kubectl[@]}" get configmap idgen -o 'jsonpath={.data.server\.toml}' >"$pod/config/server.toml"
    "${kubectl[@]}" get secret idgen -o 'jsonpath={.data.token}' | base64 -d >"$pod/secrets/token"
    chmod -R a+rX "$pod"
    server_folder "$pod/unused"
    port=$(free_port)
    read -ra arguments < <(deployed "$container.args[*]" | sed "s|/etc/idgen|$pod|g; s/7474/$port/"; echo)
    store=$(deployed "$container.env[?(@.name=='IDGEN_STORE')].value")
    # The state folder cannot be written, as on the pod's read-only root.
    # shellcheck disable=SC2016 # for the inner shell
    local idgen=("${as_server[@]}" unshare --map-root-user --mount sh -ec 'mount -t tmpfs tmpfs /var/run
        mkdir -p /var/run/secrets/kubernetes.io
        ln -s "$0" /var/run/secrets/kubernetes.io/serviceaccount
        exec setpriv --no-new-privs --bounding-set=-all "$@"' "$pod/account"
        env -i KUBERNETES_SERVICE_HOST=127.0.0.1 KUBERNETES_SERVICE_PORT="$2" IDGEN_STATE=/proc/idgen)

    start first "${idgen[@]}" IDGEN_STORE="$store" "$scratch/bin/idgen" "${arguments[@]}"
    wait_for first answers 409 --oauth2-bearer $token "127.0.0.1:$port/v1/sequences/orders/numbers"
    store=$("${idgen[@]}" IDGEN_STORE="$store" "$scratch/bin/idgen" store setup | grep -o 'kubernetes:?fleet=[0-9a-f]*')
    run "${idgen[@]}" IDGEN_STORE="$store" "$scratch/bin/idgen" sequence confirm --none-missing
    wait_for first answers 200 --oauth2-bearer $token "127.0.0.1:$port/v1/sequences/orders/numbers"
    kill -KILL "${started[-1]}"
    wait "${started[-1]}" || :
    start second "${idgen[@]}" IDGEN_STORE="$store" "$scratch/bin/idgen" "${arguments[@]}"
    for probe in livenessProbe readinessProbe; do
        wait_for second answers 200 "127.0.0.1:$port$(deployed "$container.$probe.httpGet.path")"
    done
    expect_status 401 "127.0.0.1:$port/v1/ids"
    expect_status 200 --oauth2-bearer $token "127.0.0.1:$port/v1/ids"
    (($(curl --silent --noproxy '*' --oauth2-bearer $token "127.0.0.1:$port/api/segment/get/orders") > 1))
    kill -KILL "${started[-1]}"
}

# deployed PATH [NAME]: prints a field of a Deployment, as the API server has stored it.
deployed() {
    "${kubectl[@]}" get deployment "${2:-idgen}" -o "jsonpath={$1}"
}

# Needs the package docker-compose from conda-forge in `programs`.
check_compose() {
    run "$(find "$programs/.." -name docker-compose -type f -print -quit)" -f deploy/compose.yaml config --quiet
}
