# Steps that test the stores on servers that Debian lacks, or has only in old versions. The servers
# come from conda-forge. Sourced by scripts/test.

# from_conda PACKAGE...: installs these packages for this step, and sets `programs` to their folder.
from_conda() {
    command -v micromamba >/dev/null || fail "this step needs micromamba, to install $*"
    # Copy the files: servers run as another user, who may not read the package cache.
    run micromamba create -q -y --always-copy -p "$scratch/conda" -c conda-forge "$@"
    programs=$scratch/conda/bin
}

step_mysql() {
    local programs=${IDGEN_TEST_MYSQL_PROGRAMS:-} data=$scratch/mysql port
    [[ -n $programs ]] || from_conda 'mysql-server=9.*' 'mysql-client=9.*'
    export IDGEN_TEST_MYSQL_PROGRAMS=$programs
    tests --test stores -- --ignored --test-threads 3 oracles_mysql

    port=$(free_port)
    server_folder "$data"
    local mysqld=("${as_server[@]}" "$programs/mysqld" --no-defaults --datadir="$data/data")
    run "${mysqld[@]}" --initialize-insecure
    start mysql "${mysqld[@]}" --bind-address=127.0.0.1 --port="$port" --socket="$data/socket" \
        --mysqlx=OFF --disabled-storage-engines=MEMORY --innodb-flush-log-at-trx-commit=0 --sync-binlog=0
    wait_for mysql "$programs/mysql" --no-defaults --socket="$data/socket" --user=root \
        -e 'CREATE DATABASE idgen' 2>/dev/null
    # The tests that every store passes. They are named after MariaDB.
    IDGEN_TEST_MYSQL=mysql://root@127.0.0.1:$port/idgen tests --test stores -- --ignored \
        --test-threads 6 mariadb:: mariadb_answer mariadb_connection
    ((!thorough)) || IDGEN_TEST_MYSQL=mysql://root@127.0.0.1:$port/idgen \
        tests --test fleet_changes -- --ignored oracles_mysql
}

step_kubernetes() {
    local programs data=$scratch/kubernetes port proxy
    from_conda kubernetes-server kubernetes-client docker-compose
    PATH=$programs:$PATH
    start_etcd
    port=$(free_port)
    start_kubernetes "$data" "$port"
    proxy=$(free_port)
    start proxy "${kubectl[@]}" proxy --port "$proxy"
    wait_for proxy listens "$proxy"
    export IDGEN_TEST_KUBERNETES=kubernetes://127.0.0.1:$proxy
    tests --test stores -- --ignored --test-threads 6 kubernetes --skip faults::
    tests --test stores -- --ignored faults::the_kubernetes
    ((!thorough)) || IDGEN_TEST_ACQUISITIONS=1000 tests --test stores -- --ignored kubernetes::many_clients
    ((!thorough)) || tests --test fleet_changes -- --ignored kubernetes
    build_with_tests
    in_a_pod "$data" "$port"
    check_manifests "$data" "$port"
    check_compose
}

# start_kubernetes FOLDER PORT: starts an API server with access control on the etcd of start_etcd.
# Sets `kubectl` to the command of its administrator.
start_kubernetes() {
    local data=$1 port=$2 token
    need_debian openssl openssl
    mkdir "$data"
    run openssl genrsa -out "$data/accounts.key" 2048
    token=$(openssl rand -hex 16)
    echo "$token,admin,admin,system:masters" >"$data/tokens.csv"
    # The server accepts a loopback address only if it maintains no endpoints for itself.
    start kubernetes kube-apiserver --etcd-servers "${IDGEN_TEST_ETCD/etcd/http}" \
        --bind-address 127.0.0.1 --advertise-address 127.0.0.1 --secure-port "$port" \
        --endpoint-reconciler-type none --cert-dir "$data" --authorization-mode RBAC \
        --token-auth-file "$data/tokens.csv" --service-account-key-file "$data/accounts.key" \
        --service-account-signing-key-file "$data/accounts.key" \
        --service-account-issuer "https://127.0.0.1:$port" --service-cluster-ip-range 10.0.0.0/24
    kubectl=(kubectl --kubeconfig /dev/null --cache-dir "$data/cache" --token "$token"
        --server "https://127.0.0.1:$port" --certificate-authority "$data/apiserver.crt")
    wait_for kubernetes "${kubectl[@]}" get --raw /readyz >/dev/null 2>"$data/waiting.log" ||
        fail "$(<"$data/waiting.log")"
}

# in_a_pod FOLDER PORT: runs the command with a pod's files and variables, and with only the rights
# that docs/fleet.md asks for.
in_a_pod() {
    local data=$1 port=$2 account=$1/account idgen=$target_dir/debug/idgen
    run "${kubectl[@]}" create namespace shop
    run "${kubectl[@]}" -n shop create serviceaccount default
    mkdir "$account"
    cp "$data/apiserver.crt" "$account/ca.crt"
    printf shop >"$account/namespace"
    "${kubectl[@]}" -n shop create token default >"$account/token"
    local pod=(env KUBERNETES_SERVICE_HOST=127.0.0.1 KUBERNETES_SERVICE_PORT="$port" IDGEN_STORE=kubernetes:
        unshare --map-root-user --mount sh -ec 'mount -t tmpfs tmpfs /var/run
        mkdir -p /var/run/secrets/kubernetes.io
        ln -s "$0" /var/run/secrets/kubernetes.io/serviceaccount
        exec "$@"' "$account")
    [[ $("${pod[@]}" "$idgen" generate 2>&1) == *"give the user the rights"* ]] ||
        fail "a pod without a Role was not told about its rights"
    sed -n '/^apiVersion: rbac/,/^```$/{/^```/!p}' docs/fleet.md | run "${kubectl[@]}" -n shop apply -f -
    wait_for kubernetes "${pod[@]}" "$idgen" store init
    "${pod[@]}" "$idgen" generate -n 2
    "${pod[@]}" "$idgen" sequence create orders
    "${pod[@]}" "$idgen" store check
    # From outside the cluster, with the same token.
    run "$idgen" node list --store \
        "kubernetess://token@127.0.0.1:$port/shop?password-file=$account/token&ssl-ca=$account/ca.crt"
}

step_latest() {
    local programs
    from_conda valkey-server postgresql
    PATH=$programs:$PATH
    export IDGEN_TEST_REDIS_PROGRAM=$programs/valkey-server
    run postgres --version
    run valkey-server --version
    start_postgres
    tests --test databases -- --ignored postgres_18 renamed::postgres widening::postgres_only
    start_redis
    need_debian openssl openssl
    without_service pgbouncer /usr/sbin/pgbouncer
    # The fleets of fifty processes take most of the time.
    tests --test stores -- --ignored --test-threads "$(form 6 2)" redis postgres sentinel \
        --skip network:: --skip takeover:: $(form '--skip faults:: --skip outages::' '')
}
