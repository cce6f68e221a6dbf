# The step `defaults`: every kind of store in an app whose dependencies have their default features.
# Sourced by scripts/test.
# shellcheck shell=bash disable=SC2154 # scripts/test sets the other variables

step_defaults() {
    local tls=$scratch/tls address app programs by_sqlx=() plain=() encrypted=()
    # These servers need other settings than those that steps share.
    local -x IDGEN_TEST_REDIS='' IDGEN_TEST_ETCD='' IDGEN_TEST_POSTGRES='' IDGEN_TEST_MYSQL=''
    need_idgen
    (build_app default all-stores,store-tls-aws-lc-rs rustls reqwest)
    (build_app ring all-stores,store-tls-ring rustls --no-default-features --features ring,std)
    (build_app plain store-postgres,store-mysql)
    from_conda kubernetes-server kubernetes-client
    PATH=$programs:$PATH
    make_certificates "$tls"
    local -x SSL_CERT_FILE=$tls/ca.pem
    start_sql_with_tls
    start_redis_with_tls
    start_etcd_with_tls
    start_zookeeper
    plain+=("$IDGEN_TEST_ZOOKEEPER" "sqlite:$scratch/fleet.db?mode=rwc")
    for address in "${by_sqlx[@]}" "${plain[@]}" "${encrypted[@]}"; do
        run "$IDGEN_TEST_PROGRAM" store init --store "$address" >/dev/null
    done
    printf '%s\n' '[tls]' "certificate = '$tls/own.pem'" "key = '$tls/own.key'" >"$scratch/lender.toml"
    start_lender lender --config "$scratch/lender.toml"
    encrypted+=("$IDGEN_STORE" "$IDGEN_STORE?ssl-ca=$tls/ca.pem")
    unset IDGEN_STORE

    for app in default ring; do
        run "$scratch/$app/app" "${by_sqlx[@]}" "${plain[@]}" "${encrypted[@]}"
        run "$scratch/$app/app" --own-provider "${encrypted[@]}"
    done
    check_without_tls
}

# build_app NAME FEATURES [CARGO_ADD_ARGUMENT...]: builds $scratch/NAME/app with these features of idgen, and
# these further dependencies. The app is no member of the workspace, where its features would reach every other test.
build_app() {
    local root=$PWD name=$1 features=$2
    shift 2
    run rustfmt --check --edition 2024 testing/apps/defaults/main.rs
    mkdir -p "$scratch/$name/src"
    cp testing/apps/defaults/main.rs "$scratch/$name/src"
    cp Cargo.lock "$scratch/$name"
    cd "$scratch/$name" || return
    printf '%s\n' '[package]' 'name = "app"' 'edition = "2024"' '[features]' 'plain = []' 'ring = []' \
        '[profile.dev]' 'debug = false' >Cargo.toml
    run cargo add -q idgen --path "$root/idgen" --features "$features"
    run cargo add -q tokio --features full
    (($# == 0)) || run cargo add -q "$@"
    # Clippy runs as the compiler of this package alone, so the dependencies are compiled once.
    RUSTC_WORKSPACE_WRAPPER=$(command -v clippy-driver) \
        run cargo rustc --features "${name#default}" --target-dir "$target_dir/defaults" -- -D warnings
    cp "$target_dir/defaults/debug/app" app

    local twice
    twice=$(cargo tree --duplicates --depth 0 | grep -E '^(sqlx|jiff) ') || true
    [[ -z $twice ]] || fail "an app compiles two versions of a library:" "$twice"
}

# An app without TLS may use a server that offers it only on loopback, or if its address says so. The
# servers get another address in a network namespace, whose only way out is a Unix socket to each.
check_without_tls() {
    need_debian socat socat
    need_debian iproute2 ip
    local server address off port remote
    for server in "$IDGEN_TEST_POSTGRES sslmode=disable" "$IDGEN_TEST_MYSQL ssl-mode=DISABLED"; do
        read -r address off <<<"$server"
        run "$scratch/plain/app" "$address"

        port=${address##*:} port=${port%%/*} remote=${address/127.0.0.1/192.0.2.1}
        start "socket-$port" socat "UNIX-LISTEN:$scratch/$port,fork" "TCP:127.0.0.1:$port"
        wait_for "socket-$port" test -S "$scratch/$port"
        # shellcheck disable=SC2016 # the inner shell expands its arguments
        run unshare --map-root-user --net --pid --fork bash -ec '
            ip link set lo up && ip address add 192.0.2.1/32 dev lo
            socat "TCP-LISTEN:$1,fork" "UNIX-CONNECT:$0/$1" &
            until ss -ltn | grep -q ":$1 "; do sleep 0.1; done
            "$0/plain/app" "$2" 2>&1 | grep "the server offers TLS"
            "$0/plain/app" "$2?$3"' "$scratch" "$port" "$remote" "$off"
    done
}

# make_certificates FOLDER: makes the authority ca.pem, and own.pem with own.key for 127.0.0.1.
make_certificates() {
    need_debian openssl openssl
    server_folder "$1"
    local new=(run "${as_server[@]}" openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes)
    "${new[@]}" -subj /CN=authority -keyout "$1/ca.key" -out "$1/ca.pem"
    "${new[@]}" -subj /O=idgen -keyout "$1/own.key" -out "$1/own.pem" -CA "$1/ca.pem" -CAkey "$1/ca.key" \
        -addext basicConstraints=CA:FALSE -addext subjectAltName=IP:127.0.0.1
}

start_sql_with_tls() {
    new_postgres tls-postgres IDGEN_TEST_POSTGRES -c ssl=on -c ssl_cert_file="$tls/own.pem" -c ssl_key_file="$tls/own.key"
    new_mariadb tls-mariadb IDGEN_TEST_MYSQL "PROCESS ON *.* TO idgen@'127.0.0.1'" \
        --ssl-cert="$tls/own.pem" --ssl-key="$tls/own.key"
    by_sqlx+=("$IDGEN_TEST_POSTGRES?sslmode="{require,verify-ca,verify-full})
    by_sqlx+=("$IDGEN_TEST_MYSQL?ssl-mode="{REQUIRED,VERIFY_CA,VERIFY_IDENTITY,"REQUIRED&ssl-ca=$tls/ca.pem"})
    encrypted+=("$IDGEN_TEST_POSTGRES?sslmode=verify-full&sslrootcert=$tls/ca.pem")
}

start_redis_with_tls() {
    local port sentinel settings=(--tls-cert-file "$tls/own.pem" --tls-key-file "$tls/own.key" --tls-auth-clients no)
    port=$(free_port)
    sentinel=$(free_port)
    start_redis --tls-port "$port" "${settings[@]}"
    echo "sentinel monitor ids 127.0.0.1 $port 1" | "${as_server[@]}" tee "$tls/sentinel.conf" >/dev/null
    start sentinel "${as_server[@]}" "$scratch/redis-server" "$tls/sentinel.conf" --sentinel --bind 127.0.0.1 \
        --port 0 --tls-port "$sentinel" --tls-replication yes --tls-ca-cert-file "$tls/ca.pem" "${settings[@]}"
    wait_for sentinel listens "$sentinel"
    plain+=("$IDGEN_TEST_REDIS")
    encrypted+=("rediss://127.0.0.1:$port"{,"?ssl-ca=$tls/ca.pem",?ssl_cert_reqs=none})
    encrypted+=("rediss+sentinel://127.0.0.1:$sentinel/ids")
}

# Also starts the API server of Kubernetes, which needs an etcd.
start_etcd_with_tls() {
    local port data=$scratch/kubernetes
    port=$(free_port)
    ETCD_CERT_FILE=$tls/own.pem ETCD_KEY_FILE=$tls/own.key start_etcd "https://127.0.0.1:$port"
    plain+=("$IDGEN_TEST_ETCD")
    encrypted+=("etcds://127.0.0.1:$port"{,"?ssl-ca=$tls/ca.pem"})

    port=$(free_port)
    start_kubernetes "$data" "$port"
    cut -d , -f 1 "$data/tokens.csv" >"$data/token"
    encrypted+=("kubernetess://token@127.0.0.1:$port/default?password-file=$data/token&ssl-ca=$data/apiserver.crt")
}
