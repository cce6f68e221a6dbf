# The step `stores`: tests leases of node ids on shared stores such as Redis and etcd. Also the
# steps `proxies`, `checks`, `restores` and `settings`. Sourced by scripts/test.

step_stores() {
    start_redis
    start_etcd
    start_zookeeper
    need_debian pgbouncer /usr/sbin/pgbouncer
    need_debian openssl openssl
    need_debian curl curl
    need_debian iproute2 ip
    need_debian mariadb-client mariadb-dump
    # Run the fleet tests separately. Their load could make the requests of other tests time out.
    local debian=(--skip oracles_mysql --skip kubernetes)
    tests fleet/store --include-ignored --skip faults:: --skip fleet:: --skip network:: \
        --skip restores:: --skip outages:: --skip connections:: "${debian[@]}"
    tests fleet/store --ignored --test-threads 2 faults:: fleet:: network:: restores:: "${debian[@]}"
    export IDGEN_TEST_OUTAGE_SECONDS=${IDGEN_TEST_OUTAGE_SECONDS:-$(form 5 600)}
    tests fleet/store --ignored --test-threads 4 outages::
    # These tests mostly wait. Their thorough outage lasts five minutes.
    IDGEN_TEST_OUTAGE_SECONDS=$(form 5 300) tests fleet/store --ignored --test-threads 12 connections:: \
        $(skipped a_firewall_has_dropped)
    ((!thorough)) || IDGEN_TEST_ACQUISITIONS=1000 \
        tests fleet/store --include-ignored --test-threads 1 many_clients "${debian[@]}"
    tests idgen --ignored ids::crowds::
    tests programs/cli --ignored sequence:: first_advice::a_client
    need_debian faketime faketime
    # For a login that sends its password in the clear, as those by IAM do.
    need_debian mariadb-server /usr/lib/mysql/plugin/auth_pam_v1.so
    need_debian libpam-wrapper '/usr/lib/*/libpam_wrapper.so'
    ((!thorough)) || export IDGEN_TEST_EVERY_REQUEST=1 IDGEN_TEST_ADDRESSES=1000
    # The step `released` runs the same events, in a mixed fleet.
    tests programs/cli --ignored --test-threads 6 fleet_changes:: --skip released:: --skip scripts:: \
        $(skipped durable_sequences_outlast) "${debian[@]}"
    open_fixtures postgres mariadb sqlite redis etcd zookeeper folder
    three_replicas
    tests adapters/redis --ignored check::
    order_service
    torture_over_servers
}

# step_proxies: tests what lies between idgen and its store, such as proxies and host names.
step_proxies() {
    ((EUID == 0)) || fail "only root can run a name server, which needs port 53"
    need_debian postgresql '/usr/lib/postgresql/*/bin/initdb'
    need_debian mariadb-server-core mariadb-install-db
    need_debian mariadb-client-core my_print_defaults
    need_debian redis-tools redis-check-rdb
    need_debian etcd-server etcd
    need_debian zookeeper /usr/share/zookeeper/bin/zkServer.sh
    need_debian pgpool2 /usr/sbin/pgpool
    need_debian nutcracker /usr/sbin/nutcracker
    need_debian openssl openssl
    need_debian util-linux unshare
    need_debian mount mount
    need_debian e2fsprogs /usr/sbin/mkfs.ext4
    need_debian faketime faketime
    PATH=$(printf '%s\n' /usr/lib/postgresql/*/bin | sort -V | tail -n 1):$PATH:/usr/sbin
    tests programs/cli --ignored --test-threads 3 store_access:: --skip eighty --skip oracles_mysql --skip kubernetes
    # Eighty processes could make the requests of other tests time out.
    tests programs/cli --ignored --test-threads 1 store_access::reserves::eighty
}

# step_checks: holds `idgen store check` against reality. The step `kubernetes` has that store's part.
step_checks() {
    local scenario
    need_debian postgresql '/usr/lib/postgresql/*/bin/initdb'
    need_debian mariadb-server-core mariadb-install-db
    need_debian mariadb-client-core my_print_defaults
    need_debian mariadb-server /usr/lib/mysql/plugin/auth_ed25519.so
    need_debian galera-4 /usr/lib/galera/libgalera_smm.so
    need_debian etcd-server etcd
    need_debian zookeeper /usr/share/zookeeper/bin/zkServer.sh
    need_debian openssl openssl
    need_debian util-linux unshare
    need_debian mount mount
    enter_redis
    build_with_tests
    PATH=$(printf '%s\n' /usr/lib/postgresql/*/bin | sort -V | tail -n 1):$target_dir/debug:$PATH
    for scenario in zookeepers zookeeper etcds etcd redis sentinels cluster cluster_with_tls postgres \
        redis_commands mariadb mariadb_logins galera files; do
        lending_test checks.py "$scenario"
    done
    run unshare --map-root-user --mount python3 testing/fleet/checks.py "$scratch" full_disk
    need_debian strace strace
    lending_test folders.py locks
    lending_test folders.py linked_lock
    lending_test folders.py mandatory_lock
    if ((EUID == 0)); then
        lending_test checks.py users
        for scenario in as_owner with_group strict_umask readable move lockout many_files earlier_folder backup; do
            lending_test folders.py "$scenario"
        done
    else
        echo "warning: only root can run the scenarios in which two users share a folder" >&2
    fi
    lending_test logs.py open_files
    lending_test logs.py outage
}

# step_restores: restores dumps and moves stores with each SQL server's own tools.
step_restores() {
    local scenario
    need_debian postgresql '/usr/lib/postgresql/*/bin/initdb'
    need_debian mariadb-server-core mariadb-install-db
    need_debian mariadb-client-core my_print_defaults
    need_debian mariadb-client mariadb-dump
    need_debian sqlite3 sqlite3
    build_with_tests
    PATH=$(printf '%s\n' /usr/lib/postgresql/*/bin | sort -V | tail -n 1):$target_dir/debug:$PATH
    for scenario in postgres postgres_connected mariadb sqlite wrecked staging; do
        lending_test restores.py "$scenario"
    done
    need_debian pgbouncer /usr/sbin/pgbouncer
    need_debian redis-tools redis-check-rdb
    tests programs/cli --ignored --test-threads 3 recoveries::
    mkdir -m 755 "$scratch/production"
    run python3 testing/fleet/production.py "$scratch/production"
    for scenario in subscriber both_sealed replica unfit folder; do
        lending_test moves.py "$scenario"
    done
}

# step_settings: compares idgen's results under each setting of a SQL server with those under its defaults.
step_settings() {
    local mariadb
    need_debian postgresql '/usr/lib/postgresql/*/bin/initdb'
    need_debian mariadb-server-core mariadb-install-db
    need_debian mariadb-client-core my_print_defaults
    build_with_tests
    PATH=$(printf '%s\n' /usr/lib/postgresql/*/bin | sort -V | tail -n 1):$target_dir/debug:$PATH
    PATH=$PATH:$target_dir/debug/examples

    # Both mostly wait, so they run side by side.
    lending_test settings.py mariadb &
    mariadb=$!
    lending_test settings.py postgres
    wait "$mariadb"
}

# start_redis [SETTING...]: starts a Redis with these settings on the loopback interface, and
# exports its address as IDGEN_TEST_REDIS. Does nothing if the variable is already set.
start_redis() {
    [[ -z ${IDGEN_TEST_REDIS:-} ]] || return 0
    local data=$scratch/redis port
    # Debian's package redis-server would start a system service. The package redis-tools has the
    # same binary, which acts as a server if it is called by the name redis-server.
    need_debian redis-tools redis-check-rdb
    port=$(free_port)
    server_folder "$data"
    ln -s "${IDGEN_TEST_REDIS_PROGRAM:-$(command -v redis-check-rdb)}" "$scratch/redis-server"
    start redis "${as_server[@]}" "$scratch/redis-server" --bind 127.0.0.1 --port "$port" \
        --dir "$data" --save '' "$@"
    wait_for redis listens "$port"
    export IDGEN_TEST_REDIS=redis://127.0.0.1:$port
}

# start_etcd [URL]: starts an etcd on the loopback interface, and exports its address as IDGEN_TEST_ETCD.
# It also listens at the URL. Does nothing if the variable is already set.
start_etcd() {
    [[ -z ${IDGEN_TEST_ETCD:-} ]] || return 0
    local data=$scratch/etcd port peer
    need_debian etcd-server etcd
    port=$(free_port)
    peer=$(free_port)
    server_folder "$data"
    start etcd "${as_server[@]}" etcd --data-dir "$data" \
        --listen-client-urls "http://127.0.0.1:$port${1:+,$1}" \
        --advertise-client-urls "http://127.0.0.1:$port" \
        --listen-peer-urls "http://127.0.0.1:$peer" \
        --initial-advertise-peer-urls "http://127.0.0.1:$peer" \
        --initial-cluster "default=http://127.0.0.1:$peer" --unsafe-no-fsync
    wait_for etcd listens "$port"
    export IDGEN_TEST_ETCD=etcd://127.0.0.1:$port
}

# start_zookeeper: starts a ZooKeeper on the loopback interface, and exports its address as
# IDGEN_TEST_ZOOKEEPER. Does nothing if the variable is already set.
start_zookeeper() {
    [[ -z ${IDGEN_TEST_ZOOKEEPER:-} ]] || return 0
    local data=$scratch/zookeeper port
    need_debian zookeeper /usr/share/zookeeper/bin/zkServer.sh
    port=$(free_port)
    server_folder "$data"
    printf '%s\n' "dataDir=$data" "clientPortAddress=127.0.0.1" "clientPort=$port" \
        tickTime=2000 maxClientCnxns=0 forceSync=no admin.enableServer=false >"$scratch/zoo.cfg"
    start zookeeper "${as_server[@]}" java -Xmx256m -XX:TieredStopAtLevel=1 -XX:-UsePerfData \
        -cp '/usr/share/java/zookeeper.jar:/usr/share/java/*' \
        org.apache.zookeeper.server.quorum.QuorumPeerMain "$scratch/zoo.cfg"
    wait_for zookeeper zookeeper_serves "$port"
    export IDGEN_TEST_ZOOKEEPER=zookeeper://127.0.0.1:$port
}

# zookeeper_serves PORT: ZooKeeper listens before it accepts sessions.
zookeeper_serves() (
    exec 2>/dev/null 3<>"/dev/tcp/127.0.0.1/$1" && printf srvr >&3 && timeout 5 grep -q '^Mode:' <&3
)

# open_fixtures KIND...: continues the stores that each release has left on these kinds of server.
open_fixtures() (
    need_debian postgresql-client psql
    need_debian mariadb-client mariadb
    need_debian sqlite3 sqlite3
    need_python
    build_with_tests
    PATH=$target_dir/debug:$PATH lending_test stored.py open "$@"
)

# three_replicas: runs three replicas of the example service from fleet/store/README.md, and
# checks that their ids and node ids are distinct.
three_replicas() {
    local port ports=() ids=$scratch/orders
    for _ in 1 2 3; do
        port=$(free_port)
        IDGEN_STORE=$IDGEN_TEST_REDIS start "orders-$port" "$target_dir/debug/examples/orders" "$port"
        ports+=("$port")
    done
    for port in "${ports[@]}"; do
        wait_for "orders-$port" listens "$port"
        run curl -sS -X POST "http://127.0.0.1:$port/orders?[1-200]" >>"$ids"
    done
    # Each answer is an object with an order and its replica.
    [[ $(grep -o '"order":"[0-9]*"' "$ids" | sort -u | wc -l) == 600 ]] ||
        fail "three replicas did not give 600 different orders:" "$(head -c 1000 "$ids")"
    [[ $(grep -o '"replica":[0-9]*' "$ids" | sort -u | wc -l) == 3 ]] ||
        fail "three replicas do not have three node ids"
}

# torture_over_servers: runs `idgen torture` on each kind of store. Its processes fork and have
# wrong clocks.
torture_over_servers() {
    local store seconds=${IDGEN_TORTURE_SECONDS:-$(form 2 300)}
    for store in "$IDGEN_TEST_POSTGRES" "$IDGEN_TEST_MYSQL" "$IDGEN_TEST_REDIS" "$IDGEN_TEST_ETCD" \
        "$IDGEN_TEST_ZOOKEEPER" "sqlite:$scratch/fleet.db?mode=rwc"; do
        IDGEN_STORE=$store run "$target_dir/debug/idgen" torture --processes "$(form 8 50)" \
            --seconds "$seconds" --window 2s || fail "the torture test on ${store%%:*} found a fault"
    done
}
