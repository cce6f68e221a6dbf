//! An address means the same to the store, to the takeovers and to a migration.

mod certificates;
mod comparison;
mod libpq;
mod mariadb;
mod postgres;
mod redis;
mod variables;

use std::path::Path;

use idgen_rig::{MySql, PgBouncer, Postgres, Redis, free_port, server_folder, shell_as_server};
use tempfile::TempDir;

use super::machine::Machine;
use crate::program::Run;

/// A table for a migration, and a counter for each kind of takeover.
const SHOP: &str = "CREATE TABLE customers (id bigint PRIMARY KEY); CREATE SEQUENCE counter; \
    CREATE TABLE leaf_alloc (biz_tag varchar(9), max_id bigint); \
    INSERT INTO leaf_alloc VALUES ('tag', 100);";

const WORKS: Option<&str> = None;

/// Runs each command with each address. It must work, or fail with these words.
#[track_caller]
fn check_all(table: &[(String, Option<&str>)]) {
    let machine = Machine::new();
    let mut wrong = Vec::new();
    for (address, refusal) in table {
        for line in [
            "sequence list --store ADDRESS",
            "sequence from-database ADDRESS counter --greatest 0 --dry-run --state FOLDER",
            "sequence from-leaf ADDRESS --dry-run --state FOLDER",
            "migrate plan customers --to uuid-v7 --database ADDRESS",
        ] {
            let line = line.replace("FOLDER", &machine.folder());
            let line = line.replace("ADDRESS", &address.replace(' ', "·"));
            match (machine.run(&line), refusal) {
                (Ok(_), None) => {}
                (Err(error), Some(words)) if error.contains(words) && is_clean(&error) => {}
                (result, _) => wrong.push(format!("{line}: {result:?}")),
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// Whether an error shows neither the password nor a line of the server's source code.
fn is_clean(error: &str) -> bool {
    !error.contains("s3cret") && !error.contains(" at line ")
}

/// A folder with the authorities `ca.pem` and `other.pem`, with `own.pem` and `own.key` for
/// 127.0.0.1 from the first, and with the file `password`. Those named `wide` are copies in UTF-16.
fn secrets() -> TempDir {
    let folder = server_folder();
    let script = "new() { openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes \
            -subj /CN=$1 -keyout $1.key -out $1.pem ${@:2}; }
        new ca; new other; echo 's3cret@/' >password
        new own -CA ca.pem -CAkey ca.key -addext basicConstraints=CA:FALSE \
            -addext subjectAltName=IP:127.0.0.1
        iconv -t UTF-16 ca.pem >wide.pem; iconv -t UTF-16 password >wide-password";
    shell_as_server(folder.path(), script);
    folder
}

/// Like `secrets`, but `own.pem` is for `localhost` alone. `revoked.crl` revokes it, and `empty.crl`
/// does not. The folders `revoked` and `empty` hold these lists.
fn certificates_for_localhost() -> TempDir {
    let folder = secrets();
    let script = r"openssl req -x509 -key own.key -subj /CN=localhost -out own.pem -CA ca.pem -CAkey ca.key \
            -addext basicConstraints=CA:FALSE -addext subjectAltName=DNS:localhost
        printf '%s\n' [ca] default_ca=own [own] database=index crlnumber=number default_md=sha256 >conf
        touch index; echo 01 >number
        ca() { openssl ca -config conf -cert ca.pem -keyfile ca.key $@; }
        list() { ca -gencrl -crldays 2 -out $1.crl; mkdir $1; cp $1.crl $1; openssl rehash $1; }
        list empty; ca -revoke own.pem; list revoked";
    shell_as_server(folder.path(), script);
    folder
}

/// Starts a Redis that also has a port for TLS, with `own.pem` of this folder.
fn redis_with_tls(folder: &Path, port: u16) -> Redis {
    let at = folder.display();
    let flags = format!(
        "--tls-port {port} --tls-auth-clients no --tls-cert-file {at}/own.pem --tls-key-file {at}/own.key"
    );
    Redis::with(&Vec::from_iter(flags.split(' ')))
}

#[test]
#[ignore = "needs PostgreSQL and PgBouncer: scripts/test stores"]
fn every_command_reads_the_addresses_of_postgres() {
    let (postgres, secrets) = (Postgres::start(), secrets());
    let at = secrets.path().display();
    let host = postgres.address().split(['@', '/']).nth(3).unwrap().to_owned();
    let port = host.split_once(':').unwrap().1;
    postgres.run(&format!(
        "psql -c \"{SHOP} CREATE ROLE app SUPERUSER LOGIN PASSWORD 's3cret@/'\"
         sed -i '1i host all app samehost scram-sha-256' data/pg_hba.conf
         stop; pg_ctl start -l log -o '-h 127.0.0.1 -k {at}'"
    ));
    let plain = postgres.address();
    let pooler = PgBouncer::start(&plain, &[("shop", "")], "");
    let pooled = pooler.address.replace("idgen@", "app@");
    let closed = free_port();
    let app = format!("app:s3cret%40%2F@{host}");
    check_all(&[
        (format!("postgres://app@{host}/postgres?password-file={at}/password"), WORKS),
        (format!("postgres://app:s3cret@{host}/postgres"), Some("authentication failed")),
        (format!("postgres://idgen@127.0.0.1:{closed},{host}/postgres"), WORKS),
        (format!("postgres://app@/postgres?host={at}&port={port}"), WORKS),
        (format!("{pooled}?schema=public&pgbouncer=true"), WORKS),
        (format!("postgresql+psycopg://app:s3cret%40%2F@{host}/postgres"), WORKS),
        (format!("jdbc:postgresql://{host}/postgres?user=app&password=s3cret@/"), WORKS),
        (format!("host=127.0.0.1 port={port} dbname=postgres user=app password='s3cret@/'"), WORKS),
        // The usual URLs of Prisma, of Rails and of Django, and that of Heroku.
        (format!("postgresql://{app}/postgres?schema=public&connection_limit=5"), WORKS),
        (format!("postgresql://{app}/postgres?pool=5&encoding=unicode&conn_max_age=600"), WORKS),
        (format!("postgres://{app}/postgres"), WORKS),
        (format!("{plain}?ssl=true"), Some("does not support TLS")),
        (format!("{plain}?sslMode=verify-full"), Some("does not support TLS")),
        (format!("{plain}?channel_binding=require"), Some("does not support TLS")),
        (format!("{plain}?gssencmode=require"), Some("would have no effect")),
    ]);

    postgres.run(&format!(
        "stop; printf '%s\\n' ssl=on \"ssl_cert_file='{at}/own.pem'\" \"ssl_key_file='{at}/own.key'\" \
         >>data/postgresql.conf; start"
    ));
    let system = format!("{plain}?sslmode=verify-full&sslrootcert=system");
    let neon = format!("{plain}?sslmode=require&channel_binding=require");
    check_all(&[
        (format!("{plain}?sslmode=require"), WORKS),
        (format!("{plain}?sslmode=require&sslrootcert={at}/ca.pem"), WORKS),
        (format!("{plain}?sslmode=require&sslrootcert={at}/other.pem"), Some("UnknownIssuer")),
        (format!("{neon}&sslrootcert={at}/ca.pem"), WORKS),
        (format!("{plain}?sslrootcert={at}/other.pem"), Some("UnknownIssuer")),
        (format!("{plain}?sslmode=prefer&sslrootcert={at}/ca.pem"), Some("would have no effect")),
        (neon, Some("UnknownIssuer")),
        (system.clone(), Some("UnknownIssuer")),
    ]);
    for line in [
        format!(
            "sequence from-database {system} counter --greatest 0 --dry-run --state {at}/state"
        ),
        format!("migrate plan customers --to uuid-v7 --database {system}"),
    ] {
        let trusting =
            Machine::new().command(&line).env("SSL_CERT_FILE", format!("{at}/ca.pem")).run();
        assert!(trusting.succeeded(), "{line}: {trusting:?}");
    }
}

/// Starts a MariaDB with the users `app` and `iam`. A login as `iam` sends its password in the clear.
fn mariadb_with_pam() -> MySql {
    let mut server = MySql::mariadb(&["--skip-name-resolve"]);
    let folder = server.folder.path();
    shell_as_server(
        folder,
        r#"mkdir pam; echo 'iam:s3cret@/:mysql' >users; module=$(echo /usr/lib/*/pam_wrapper/pam_matrix.so)
        printf "%s required $module passdb=$PWD/users\n" auth account >pam/mysql"#,
    );
    // With pam_wrapper, PAM reads its rules from that folder.
    let command = &mut server.daemon.command;
    command.env("LD_PRELOAD", "libpam_wrapper.so").env("PAM_WRAPPER", "1");
    command.env("PAM_WRAPPER_SERVICE_DIR", folder.join("pam")).env("TMPDIR", folder);
    server.restart(&["--plugin-load=auth_pam_v1", "--pam-use-cleartext-plugin"]);
    server.execute(&format!(
        "DROP USER app@localhost; CREATE USER app IDENTIFIED BY 's3cret@/', iam IDENTIFIED VIA pam;
         GRANT ALL ON *.* TO app, iam; CREATE DATABASE shop; USE shop; {SHOP}"
    ));
    server
}

#[test]
#[ignore = "needs MariaDB: scripts/test stores"]
fn every_command_reads_the_addresses_of_mariadb() {
    let secrets = secrets();
    let at = secrets.path().display();
    let password = format!("password-file={at}/password");
    let mut server = mariadb_with_pam();
    let socket = server.folder.path().join("socket").display().to_string();
    let shop = format!("127.0.0.1:{}/shop", server.port);
    let plain = format!("mysql://app@{shop}?{password}");
    check_all(&[
        (plain.clone(), WORKS),
        (format!("mysql2://app:s3cret%40%2F@{shop}?pool=5&reconnect=true"), WORKS),
        (format!("mysql://app:s3cret%40%2F@{shop}?connection_limit=5"), WORKS),
        (format!("jdbc:mariadb:sequential://{shop}?user=app&password=s3cret@/"), WORKS),
        (format!("jdbc:mariadb://{shop}?user=app&password=s3cret@/&useSSL=false"), WORKS),
        (format!("mysql+pymysql://app@/shop?unix_socket={socket}&{password}"), WORKS),
        (format!("{plain}&sslMode=VERIFY_IDENTITY"), Some("does not support TLS")),
        (format!("{plain}&ssl_mode=VERIFY_IDENTITY"), Some("does not support TLS")),
        (format!("{plain}&sslaccept=strict"), Some("does not support TLS")),
        (format!("{plain}&charset=utf8mb4#1&ssl-mode=REQUIRED"), Some("does not support TLS")),
        (format!("jdbc:mysql://{shop}?user=app;password=s3cret"), Some("the password is joined")),
        (format!("{plain}&tls=true"), Some("does not support TLS")),
        (format!("mysql://iam@{shop}?{password}"), Some("cleartext")),
    ]);

    server.restart(&[&format!("--ssl-cert={at}/own.pem"), &format!("--ssl-key={at}/own.key")]);
    let [app, iam] = ["app", "iam"].map(|user| {
        format!("mysql://{user}@127.0.0.1:{}/shop?{password}&ssl-mode=REQUIRED", server.port)
    });
    check_all(&[
        (format!("{app}&ssl-ca={at}/ca.pem"), WORKS),
        (format!("{plain}&sslca={at}/ca.pem"), WORKS),
        (format!("{app}&ssl-ca={at}/wide.pem").replace("/password", "/wide-password"), WORKS),
        (format!("{app}&ssl-cert={at}/missing.pem"), Some("missing.pem, which cannot be read")),
        (format!("{app}&ssl-ca={at}/other.pem"), Some("UnknownIssuer")),
        (format!("{iam}&ssl-ca={at}/ca.pem"), WORKS),
        (iam, Some("cleartext")),
    ]);
}

/// idgen's sessions have another collation, which must not clash with that of the tables.
#[test]
#[ignore = "needs MySQL: scripts/test mysql"]
fn the_usual_collation_of_oracles_mysql_works() {
    let server = MySql::oracles(&["--log-bin-trust-function-creators=1"]);
    let machine = Machine::new();
    let shop = server.empty_database("shop");
    server.execute(
        "ALTER DATABASE shop COLLATE utf8mb4_0900_ai_ci; USE shop;
         CREATE TABLE customers (id varchar(36) PRIMARY KEY);
         CREATE TABLE orders (n int PRIMARY KEY, customer_id varchar(36),
             FOREIGN KEY (customer_id) REFERENCES customers (id));
         INSERT INTO customers VALUES ('ada'), ('zoe'); INSERT INTO orders VALUES (1, 'ADA')",
    );

    let store = machine.setup(&shop);
    machine.ok(&format!("sequence create invoices --store {store}"));
    assert_eq!(machine.ok(&format!("sequence next invoices --store {store}")), "1\n");

    machine.ok(&format!("migrate start customers --to uuid-v7 --database {shop}"));
    machine.ok(&format!("migrate advance customers --to verified --database {shop}"));
    let joined = "SELECT id FROM shop.customers JOIN shop.orders ON customer_id_new = id_new";
    assert_eq!(server.query(joined), "ada");
}

#[test]
#[ignore = "needs PostgreSQL and Redis: scripts/test stores"]
fn a_takeover_stops_the_counter_that_the_app_s_option_selects() {
    let (postgres, redis, machine) = (Postgres::start(), Redis::start(), Machine::new());
    postgres.run(&format!(
        "psql -c \"{SHOP} CREATE SCHEMA staging; SET search_path = staging; {SHOP} \
         SELECT setval('counter', 5000); UPDATE leaf_alloc SET max_id = 5000\""
    ));
    redis.send("SET hits 100");
    redis.send("-n 3 SET hits 5000");
    let staging = format!("{}?schema=staging", postgres.address());
    let state = format!("--state {}", machine.folder());
    machine.ok(&format!("sequence from-database {staging} counter --greatest 0 {state}"));
    machine.ok(&format!("sequence from-leaf {staging} {state}"));
    machine.ok(&format!("sequence from-redis {}?db=3 hits {state}", redis.address()));
    for name in ["counter", "tag", "hits"] {
        assert_eq!(machine.ok(&format!("sequence next {name}")), "5001\n", "{name}");
    }
    postgres.run("psql -c \"SELECT nextval('counter'), nextval('counter') FROM leaf_alloc\"");
    assert_eq!(redis.send("INCR hits"), "101");
}

#[test]
#[ignore = "needs Redis: scripts/test stores"]
fn redis_accepts_an_unknown_certificate_only_if_the_address_says_so() {
    let (secrets, port, machine) = (secrets(), free_port(), Machine::new());
    let at = secrets.path().display();
    let redis = redis_with_tls(secrets.path(), port);
    redis.send("SET hits 100");
    let takeover =
        format!("sequence from-redis ADDRESS hits --dry-run --state {}", machine.folder());
    for line in ["sequence list --store ADDRESS", &takeover] {
        let with = |end: &str| line.replace("ADDRESS", &format!("rediss://127.0.0.1:{port}{end}"));
        machine.refuses(&with(""), "UnknownIssuer");
        let lenient = |authority| with(&format!("?ssl_cert_reqs=none&ssl-ca={at}/{authority}.pem"));
        machine.warns(&lenient("ca"), "makes idgen verify the certificate");
        machine.refuses(&lenient("other"), "UnknownIssuer");
        machine.ok(&with(&format!("?ssl-ca={at}/ca.pem")));
        machine.ok(&with("?ssl_cert_reqs=none"));
        machine.ok(&with("/#insecure"));
    }
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test stores"]
fn generated_addresses_mean_what_they_mean_to_psql() {
    comparison::compare(&postgres::Pair::start(&Machine::new()), None);
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test stores"]
fn generated_certificates_mean_what_they_mean_to_psql() {
    comparison::compare(&certificates::Certified::start(), None);
}

#[test]
#[ignore = "needs MariaDB: scripts/test stores"]
fn generated_addresses_mean_what_they_mean_to_mariadb() {
    comparison::compare(&mariadb::Pair::start(), None);
}

#[test]
#[ignore = "needs Redis: scripts/test stores"]
fn generated_addresses_mean_what_they_mean_to_redis_cli() {
    comparison::compare(&redis::Ports::start(&Machine::new()), None);
}

/// Generated addresses still lead where they led in a release.
mod released {
    use super::super::released::released;
    use super::comparison::compare;
    use super::{mariadb, postgres, redis, variables};

    #[test]
    #[ignore = "needs the release and PostgreSQL: scripts/test released"]
    fn on_postgres() {
        let old = released();
        compare(&postgres::Pair::start(&old), Some(&old));
    }

    #[test]
    #[ignore = "needs the release and PostgreSQL: scripts/test released"]
    fn with_each_variable() {
        let old = released();
        variables::check_each(&postgres::Pair::start(&old), Some(&old));
    }

    #[test]
    #[ignore = "needs the release and MariaDB: scripts/test released"]
    fn on_mariadb() {
        compare(&mariadb::Pair::start(), Some(&released()));
    }

    #[test]
    #[ignore = "needs the release and Redis: scripts/test released"]
    fn on_redis() {
        let old = released();
        compare(&redis::Ports::start(&old), Some(&old));
    }
}
