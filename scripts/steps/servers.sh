# Servers for tests. Each one listens on a free port of the loopback interface, keeps its data in
# the scratch folder, and ends with the step or queue that started it. Sourced by scripts/test.

# start NAME COMMAND...: runs a server until the step ends. Its output goes to $scratch/NAME.log.
# The command must keep its data in a folder of $scratch, and listen on a free port.
start() {
    local name=$1
    shift
    printf '+ %s &\n' "$*" >&2
    "$@" >"$scratch/$name.log" 2>&1 &
    started+=("$!")
}

# start_postgres [SETTING...]: starts a PostgreSQL with these settings and without passwords, and
# exports its address as IDGEN_TEST_POSTGRES. Does nothing if the variable is already set.
start_postgres() {
    [[ -z ${IDGEN_TEST_POSTGRES:-} ]] || return 0
    # Keep enough write-ahead log for a disconnected standby to catch up. Each DROP DATABASE causes
    # a checkpoint, which would otherwise remove the old log.
    new_postgres postgres IDGEN_TEST_POSTGRES -c wal_keep_size=1GB "$@"
}

# start_publisher: starts another PostgreSQL, to which the first server can subscribe, and exports
# its address as IDGEN_TEST_POSTGRES_PUBLISHER. Does nothing if the variable is already set.
start_publisher() {
    [[ -z ${IDGEN_TEST_POSTGRES_PUBLISHER:-} ]] || return 0
    new_postgres publisher IDGEN_TEST_POSTGRES_PUBLISHER -c wal_level=logical
}

# new_postgres NAME VARIABLE [SETTING...]: starts a PostgreSQL, and exports its address. It is
# Debian's, unless `postgres_programs` names another folder.
new_postgres() {
    local name=$1 variable=$2 data=$scratch/$1 port
    shift 2
    need_debian postgresql '/usr/lib/postgresql/*/bin/initdb'
    PATH=${postgres_programs:-$(printf '%s\n' /usr/lib/postgresql/*/bin | sort -V | tail -n 1)}:$PATH
    port=$(free_port)
    server_folder "$data"
    run "${as_server[@]}" initdb -D "$data" -U idgen -A trust -E UTF8 --no-sync >"$scratch/initdb.log"
    # The data is deleted when the step ends, so the server need not wait for the disk.
    start "$name" "${as_server[@]}" postgres -D "$data" -k "$data" -h 127.0.0.1 -p "$port" \
        -c fsync=off -c synchronous_commit=off "$@"
    wait_for "$name" pg_isready -q -h 127.0.0.1 -p "$port"
    export "$variable=postgres://idgen@127.0.0.1:$port/postgres"
}

# start_standby: starts a standby of the server of start_postgres, and exports its address as
# IDGEN_TEST_POSTGRES_STANDBY. Does nothing if the variable is already set.
start_standby() {
    [[ -z ${IDGEN_TEST_POSTGRES_STANDBY:-} ]] || return 0
    local data=$scratch/standby port
    port=$(free_port)
    server_folder "$data"
    run "${as_server[@]}" pg_basebackup -D "$data" -d "$IDGEN_TEST_POSTGRES" -R -c fast --no-sync
    # Make the standby report its progress every second, even without new data. Tests wait for these
    # reports to see its replication lag.
    start standby "${as_server[@]}" postgres -D "$data" -k "$data" -h 127.0.0.1 -p "$port" \
        -c fsync=off -c wal_receiver_status_interval=1
    wait_for standby pg_isready -q -h 127.0.0.1 -p "$port"
    export IDGEN_TEST_POSTGRES_STANDBY=postgres://idgen@127.0.0.1:$port/postgres
}

# start_mariadb: starts a MariaDB without passwords, and exports its address as IDGEN_TEST_MYSQL.
# Does nothing if the variable is already set.
start_mariadb() {
    [[ -z ${IDGEN_TEST_MYSQL:-} ]] || return 0
    new_mariadb mariadb IDGEN_TEST_MYSQL "PROCESS ON *.* TO idgen@'127.0.0.1'"
}

# start_logging_mariadb: starts a second MariaDB, with a binary log, and exports its address as
# IDGEN_TEST_MYSQL_LOGGING. Tests may change this server's users and settings. Does nothing if the
# variable is already set.
start_logging_mariadb() {
    [[ -z ${IDGEN_TEST_MYSQL_LOGGING:-} ]] || return 0
    new_mariadb logging IDGEN_TEST_MYSQL_LOGGING \
        "ALL ON *.* TO idgen@'127.0.0.1' WITH GRANT OPTION" --log-bin=log
}

# new_mariadb NAME VARIABLE GRANT [SETTING...]: starts a MariaDB, and exports its address. It reads no
# configuration file, unless `mariadb_defaults` has a flag that names one.
new_mariadb() {
    local name=$1 variable=$2 grant=$3 data=$scratch/$1 port
    shift 3
    # Install the -core packages, which contain only the programs. Installing Debian's full
    # mariadb-server package would also start a server.
    need_debian mariadb-server-core mariadb-install-db
    need_debian mariadb-client-core my_print_defaults
    PATH=$PATH:/usr/sbin
    port=$(free_port)
    server_folder "$data"
    # A server deletes leftover files in its temporary folder when it starts, so each server needs
    # its own folder.
    server_folder "$data.tmp"
    run "${as_server[@]}" mariadb-install-db --no-defaults --datadir="$data" \
        --auth-root-authentication-method=normal --skip-test-db --tmpdir="$data.tmp" \
        >"$scratch/install-db.log" 2>&1 ||
        fail "mariadb-install-db failed:" "$(<"$scratch/install-db.log")"
    printf '%s\n' "CREATE DATABASE idgen;" "CREATE USER idgen@'127.0.0.1';" \
        "GRANT ALL ON \`idgen%\`.* TO idgen@'127.0.0.1';" "GRANT $grant;" >"$data.sql"
    chmod 644 "$data.sql"
    start "$name" "${as_server[@]}" mariadbd "${mariadb_defaults:---no-defaults}" --datadir="$data" \
        --bind-address=127.0.0.1 --port="$port" --socket="$data/socket" --skip-name-resolve \
        --tmpdir="$data.tmp" --pid-file="$data/pid" \
        --init-file="$data.sql" --innodb-flush-log-at-trx-commit=0 "$@"
    wait_for "$name" listens "$port"
    export "$variable=mysql://idgen@127.0.0.1:$port/idgen"
}

# server_folder FOLDER: makes a folder for the data of a server, and sets as_server. Servers refuse
# to run as root. So if this script runs as root, as_server is a command prefix that drops root's
# rights.
server_folder() {
    mkdir -m 700 "$1"
    as_server=()
    ((EUID == 0)) || return 0
    chown nobody "$1"
    as_server=(setpriv --reuid=nobody --regid=nogroup --clear-groups --inh-caps=-all)
}

# Prints a free port of the loopback interface.
free_port() {
    local port
    while :; do
        port=$((RANDOM % 12000 + 20000)) # below the ports that the kernel gives to clients
        # The folder keeps other steps from choosing the port before its server listens.
        listens "$port" || ! mkdir "$common/port-$port" 2>/dev/null || break
    done
    echo "$port"
}

listens() {
    (: <>"/dev/tcp/127.0.0.1/$1") 2>/dev/null
}

# wait_for NAME COMMAND...: waits until the command succeeds, for at most a minute.
wait_for() {
    local name=$1 tenths
    shift
    for ((tenths = 0; tenths < 600; tenths++)); do
        ! "$@" || return 0
        kill -0 "${started[-1]}" 2>/dev/null || break
        sleep 0.1
    done
    fail "$name does not answer; the end of its log:" "$(tail -n 20 "$scratch/$name.log")"
}

# stop PID: ends a process, or with -PID a process group, by force after ten seconds.
stop() {
    local tenths
    kill -- "$1" 2>/dev/null || return 0
    for ((tenths = 0; tenths < 100; tenths++)); do
        kill -0 -- "$1" 2>/dev/null || return 0
        sleep 0.1
    done
    kill -KILL -- "$1" 2>/dev/null || true
}

