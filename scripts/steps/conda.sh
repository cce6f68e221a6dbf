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
    local programs=${IDGEN_TEST_MYSQL_PROGRAMS:-}
    [[ -n $programs ]] || from_conda 'mysql-server=9.*' 'mysql-client=9.*'
    export IDGEN_TEST_MYSQL_PROGRAMS=$programs
    tests fleet/store --ignored --test-threads 3 oracles_mysql

    new_mysql mysql IDGEN_TEST_MYSQL --disabled-storage-engines=MEMORY
    # The tests that every store passes. They are named after MariaDB.
    tests fleet/store --ignored --test-threads 6 mariadb:: mariadb_answer mariadb_connection
    tests programs/cli --ignored a_setup_prepares_oracles_mysql the_usual_collation the_privilege_that_it_lacks \
        random_bits::equal_tables_get_different_uuids::mariadb
    migrations_on_mysql 9
    ((thorough)) || return 0

    tests programs/cli --ignored oracles_mysql
    run micromamba create -q -y --always-copy -p "$scratch/conda-8.4" -c conda-forge \
        'mysql-server=8.4.*' 'mysql-client=8.4.*'
    programs=$scratch/conda-8.4/bin
    new_mysql mysql-8.4 IDGEN_TEST_MYSQL
    migrations_on_mysql 8.4
}

# new_mysql NAME VARIABLE [SETTING...]: starts the MySQL in `programs`, and exports its address. Sets
# `mysql` to the command of its client.
new_mysql() {
    local name=$1 variable=$2 data=$scratch/$1 port
    shift 2
    port=$(free_port)
    server_folder "$data"
    local mysqld=("${as_server[@]}" "$programs/mysqld" --no-defaults --datadir="$data/data")
    run "${mysqld[@]}" --initialize-insecure
    start "$name" "${mysqld[@]}" --bind-address=127.0.0.1 --port="$port" --socket="$data/socket" \
        --mysqlx=OFF --server-id="$port" --max-connections=500 --innodb-flush-log-at-trx-commit=0 \
        --sync-binlog=0 --innodb-doublewrite=OFF --innodb-flush-method=nosync "$@"
    mysql=("$programs/mysql" --no-defaults --socket="$data/socket" --user=root)
    wait_for "$name" "${mysql[@]}" -e 'SET sql_log_bin = 0; CREATE DATABASE idgen' 2>/dev/null
    export "$variable=mysql://root@127.0.0.1:$port/idgen"
}

# migrations_on_mysql VERSION: runs the tests of migrations on IDGEN_TEST_MYSQL. They too are named
# after MariaDB.
migrations_on_mysql() {
    local port gtids=(--gtid-mode=ON --enforce-gtid-consistency=ON --sql-require-primary-key=ON)
    if ((!thorough)); then
        IDGEN_TEST_MIGRATE_ROWS=200 tests tools/migrate --ignored --test-threads 6 \
            course::mariadb::sequence_to rollback::mariadb::a_rollback_restores_all renamed::mariadb \
            ending::mariadb afterwards::mariadb copied::mariadb_only only_mysql_an_expression \
            altered::mariadb cascades::mariadb:: server_defaults::only_mysql
        return
    fi
    new_mysql "logging-$1" IDGEN_TEST_MYSQL_LOGGING
    new_mysql "source-$1" IDGEN_TEST_MYSQL_SOURCE "${gtids[@]}"
    new_mysql "replica-$1" IDGEN_TEST_MYSQL_REPLICA "${gtids[@]}"
    port=${IDGEN_TEST_MYSQL_SOURCE##*:}
    run "${mysql[@]}" -e "CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1',
        SOURCE_PORT = ${port%/*}, SOURCE_USER = 'root', SOURCE_AUTO_POSITION = 1; START REPLICA"
    # No release has left a migration on MySQL, and MySQL has neither a unique index on long texts
    # nor MariaDB's fault of broken triggers.
    local skipped=(--skip released:: --skip a_long_unique_index --skip a_broken_body)
    # These tests restore a dump with the clients of MariaDB.
    skipped+=(--skip altered::unchanged:: --skip generated::statements::)
    # MySQL 9.6 itself cannot cascade an update through two tables, if it changes several rows.
    [[ $1 != 9 ]] || skipped+=(--skip references_follow_an_old_id)
    IDGEN_TEST_MIGRATE_ROWS=${IDGEN_TEST_MIGRATE_ROWS:-500} tests tools/migrate --ignored \
        --test-threads 6 mariadb only_mysql "${skipped[@]}"
    django "$IDGEN_TEST_MYSQL"
}

step_kubernetes() {
    local programs data=$scratch/kubernetes port proxy
    from_conda kubernetes-server kubernetes-client docker-compose
    PATH=$programs:$PATH
    start_etcd
    port=$(free_port)
    start_kubernetes "$data" "$port"
    proxy=$(free_port)
    start proxy "${kubectl[@]}" proxy --port "$proxy" --accept-hosts '^(localhost|127\.0\.0\.1|store\.test)$'
    wait_for proxy listens "$proxy"
    export IDGEN_TEST_KUBERNETES=kubernetes://127.0.0.1:$proxy
    tests fleet/store --ignored --test-threads 6 kubernetes --skip faults::
    tests fleet/store --ignored faults::the_kubernetes
    ((!thorough)) || IDGEN_TEST_ACQUISITIONS=1000 tests fleet/store --ignored kubernetes::many_clients
    tests programs/cli --ignored "$(form a_setup_prepares_kubernetes kubernetes)"
    build_with_tests
    open_fixtures kubernetes
    in_a_pod "$data" "$port" "$proxy"
    PATH=$target_dir/debug:$PATH lending_test checks.py kubernetes "${kubectl[@]}"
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

# in_a_pod FOLDER PORT PROXY_PORT: follows the recipe for pods in docs/guides/fleet.md. The command stands for the
# app, and runs with the files, the variables and the rights of the recipe's pod.
in_a_pod() {
    local data=$1 port=$2 account=$1/account idgen=$target_dir/debug/idgen kubectl=("${kubectl[@]}" -n shop)
    local page=docs/guides/fleet.md spec=.spec.template.spec address fleet store replicas replica apps=()
    run "${kubectl[@]}" create namespace shop
    address=$(grep -oP '^idgen store setup \Kkubernetes:\S+' $page)
    fleet=$(run "$idgen" store setup "${address/8001/$3}" | grep -oP 'fleet=\K\w+')
    first_block yaml $page | sed "s/FLEET/$fleet/" | run "${kubectl[@]}" apply --validate=strict --warnings-as-errors -f -
    store=$(deployed "$spec.containers[0].env[?(@.name=='IDGEN_STORE')].value" shop)
    replicas=$(deployed .spec.replicas shop)

    mkdir "$account"
    cp "$data/apiserver.crt" "$account/ca.crt"
    printf shop >"$account/namespace"
    local pod=(env KUBERNETES_SERVICE_HOST=127.0.0.1 KUBERNETES_SERVICE_PORT="$port" IDGEN_STORE="$store"
        unshare --map-root-user --mount sh -ec 'mount -t tmpfs tmpfs /var/run
        mkdir -p /var/run/secrets/kubernetes.io
        ln -s "$0" /var/run/secrets/kubernetes.io/serviceaccount
        exec "$@"' "$account")
    run "${kubectl[@]}" create serviceaccount default
    "${kubectl[@]}" create token default >"$account/token"
    [[ $("${pod[@]}" "$idgen" generate 2>&1) == *"grant the user the privileges"* ]] ||
        fail "a pod without a Role was not told about its rights"

    "${kubectl[@]}" create token "$(deployed "$spec.serviceAccountName" shop)" >"$account/token"
    wait_for kubernetes "${pod[@]}" "$idgen" store init
    for replica in $(seq "$replicas"); do
        "${pod[@]}" "$idgen" generate -n 1000 >"$data/ids-$replica" &
        apps+=("$!")
    done
    for replica in "${apps[@]}"; do
        wait "$replica"
    done
    [[ $(sort -u "$data"/ids-* | wc -l) == $((replicas * 1000)) ]] || fail "the pods have repeated ids"
    "${pod[@]}" "$idgen" sequence create orders --first 1
    "${pod[@]}" "$idgen" store check
    # From outside the cluster, with the same token.
    run "$idgen" node list --store \
        "kubernetess://token@127.0.0.1:$port/shop?fleet=$fleet&password-file=$account/token&ssl-ca=$account/ca.crt"
}

step_latest() {
    local programs
    from_conda valkey-server postgresql
    PATH=$programs:$PATH
    export IDGEN_TEST_REDIS_PROGRAM=$programs/valkey-server
    run postgres --version
    run valkey-server --version
    postgres_programs=$programs new_postgres postgres IDGEN_TEST_POSTGRES
    tests tools/migrate --ignored postgres_18 renamed::postgres widening::postgres_only \
        partitions:: --skip thorough
    start_redis
    need_debian openssl openssl
    need_debian pgbouncer /usr/sbin/pgbouncer
    # The fleets of fifty processes take most of the time.
    tests fleet/store --ignored --test-threads "$(form 6 2)" redis postgres sentinel \
        --skip network:: --skip takeover:: $(form '--skip faults:: --skip outages::' '')
}
