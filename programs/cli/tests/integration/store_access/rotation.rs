//! A running process meets a server whose certificate is from a new certificate authority.

use std::path::Path;

use idgen::Place;
use idgen::sequence::Options;
use idgen_rig::{MySql, Postgres, Redis, free_port, server_folder, shell_as_server, wait_until};

use crate::fleet_changes::machine::Machine;

/// Writes a new `ca.pem`, and signs a new `own.pem` with it.
fn issue_certificates(folder: &Path) {
    let script = "new() { openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes \
            -subj /CN=$1 -keyout $1.key -out $1.pem ${@:2}; }
        new ca; new own -CA ca.pem -CAkey ca.key -addext basicConstraints=CA:FALSE \
            -addext subjectAltName=IP:127.0.0.1";
    shell_as_server(folder, script);
}

/// Connects with each address, replaces the certificates, and lets `restart` end the connections.
fn each_reconnects(addresses: &[String], folder: &Path, restart: impl FnOnce()) {
    Machine::new().ok(&format!("sequence create orders --first 1 --store {}", addresses[0]));
    let open = |address: &String| Place::at(address).unwrap().sequences(Options::new());
    let stores: Vec<_> = addresses.iter().map(open).collect();
    for store in &stores {
        wait_until("the store answers", || store.list().is_ok());
    }

    issue_certificates(folder);
    restart();
    for (store, address) in stores.iter().zip(addresses) {
        wait_until(&format!("{address} answers again"), || store.list().is_ok());
    }
}

#[test]
#[ignore = "needs MariaDB: scripts/test proxies"]
fn mariadb_reads_the_authority_again_under_each_name() {
    let folder = server_folder();
    let at = folder.path().display();
    issue_certificates(folder.path());
    let mut server =
        MySql::mariadb(&[&format!("--ssl-cert={at}/own.pem"), &format!("--ssl-key={at}/own.key")]);

    let shop = server.empty_database("shop");
    let addresses = ["sslca", "ssl-ca", "serverSslCert"]
        .map(|name| format!("{shop}?ssl-mode=VERIFY_IDENTITY&{name}={at}/ca.pem"));
    each_reconnects(&addresses, folder.path(), || server.restart(&[]));
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test proxies"]
fn postgres_reads_the_authority_again_under_each_name() {
    let folder = server_folder();
    let at = folder.path().display();
    issue_certificates(folder.path());
    let server = Postgres::start();
    let restart =
        format!("cp {at}/own.pem data/server.crt; cp {at}/own.key data/server.key; stop; start");
    server.run(&format!("echo ssl=on >>data/postgresql.conf; {restart}"));

    let addresses = ["sslrootcert", "ssl-root-cert", "ssl-ca"]
        .map(|name| format!("{}?sslmode=verify-full&{name}={at}/ca.pem", server.address()));
    each_reconnects(&addresses, folder.path(), || server.run(&restart));
}

#[test]
#[ignore = "needs Redis: scripts/test proxies"]
fn redis_reads_the_authority_again_under_each_name() {
    let folder = server_folder();
    let at = folder.path().display();
    issue_certificates(folder.path());
    let port = free_port();
    let flags = format!(
        "--tls-port {port} --tls-auth-clients no --tls-cert-file {at}/own.pem --tls-key-file {at}/own.key"
    );
    let mut server = Redis::with(&Vec::from_iter(flags.split(' ')));

    let addresses = ["ssl_ca_certs", "cacert", "ssl-ca"]
        .map(|name| format!("rediss://127.0.0.1:{port}?{name}={at}/ca.pem"));
    each_reconnects(&addresses, folder.path(), || server.restart());
}
