//! A host name whose first address answers each login with an error, as a full server does, or a
//! proxy without a backend.

use std::io::{Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::{io, thread};

use idgen_rig::{Etcd, MySql, Postgres, Proxy, Redis, free_port, wait_until};
use tempfile::TempDir;

use super::names::{DEAD_HOST, LIVE_HOST, NAME};
use super::with_port_of;
use crate::chroot::Chroot;
use crate::fleet_changes::machine::{Machine, Replica};
use crate::program::Run;

/// Answers one connection.
type Answer = fn(&mut TcpStream) -> io::Result<()>;

/// A machine on which [`NAME`] leads to `answer` first, and then to a real server.
struct Network {
    root: Chroot,
    /// The store's address, with the name as its host.
    store: String,
    proxy: Proxy,
    _folder: TempDir,
}

impl Network {
    fn new(address: &str, answer: Answer) -> Self {
        let machine = Machine::new();
        wait_until("the server serves", || {
            machine.run(&format!("store check --store {address}")).is_ok()
        });
        let store = machine.setup(address);

        let port = free_port();
        let proxy = Proxy::listening_on(&format!("{LIVE_HOST}:{port}"), address);
        let first = TcpListener::bind((DEAD_HOST, port)).unwrap();
        thread::spawn(move || {
            for mut client in first.incoming().flatten() {
                thread::spawn(move || {
                    answer(&mut client)?;
                    io::copy(&mut client, &mut io::sink())
                });
            }
        });

        let folder = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
        let root = Chroot::create(folder.path());
        root.write("etc/hosts", &format!("{DEAD_HOST} {NAME}\n{LIVE_HOST} {NAME}\n"));
        root.write("etc/host.conf", "multi on\n");
        root.write("etc/nsswitch.conf", "hosts: files\n");

        let store = with_port_of(&store, &format!("127.0.0.1:{port}")).replace("127.0.0.1", NAME);
        Self { root, store, proxy, _folder: folder }
    }

    fn generate(&self) -> crate::program::Ended {
        self.root.command(&format!("generate --store {}", self.store)).run()
    }
}

fn mysql_error(client: &mut TcpStream, number: u16, text: &str) -> io::Result<()> {
    let length = u8::try_from(text.len() + 3).unwrap();
    client
        .write_all(&[&[length, 0, 0, 0, 0xff][..], &number.to_le_bytes(), text.as_bytes()].concat())
}

fn postgres_error(client: &mut TcpStream, code: &str) -> io::Result<()> {
    // Decline the request for TLS.
    client.read_exact(&mut [0; 8])?;
    client.write_all(b"N")?;
    client.read_exact(&mut [0; 4])?;

    let fields = format!("SFATAL\0C{code}\0Mturned away\0\0");
    let length = u32::try_from(fields.len() + 4).unwrap().to_be_bytes();
    client.write_all(&[b"E", &length[..], fields.as_bytes()].concat())
}

#[test]
#[ignore = "needs MariaDB and user namespaces: scripts/test proxies"]
fn mariadb_is_reached_behind_a_full_server() {
    let server = MySql::mariadb(&[]);
    let full: Answer = |client| mysql_error(client, 1_040, "Too many connections");
    Network::new(&server.empty_database("shop"), full).generate().ok();
}

#[test]
#[ignore = "needs PostgreSQL and user namespaces: scripts/test proxies"]
fn postgres_is_reached_behind_a_full_pooler_but_not_after_a_rejected_login() {
    let server = Postgres::start();
    Network::new(&server.address(), |client| postgres_error(client, "08P01")).generate().ok();

    let other = format!("{}?idgen=other", server.address());
    let network = Network::new(&other, |client| postgres_error(client, "28P01"));
    assert!(network.generate().exits(1).stderr.contains("turned away"));
    assert_eq!(network.proxy.connections(), 0);
}

#[test]
#[ignore = "needs Redis and user namespaces: scripts/test proxies"]
fn redis_is_reached_behind_a_proxy_without_a_backend() {
    let server = Redis::start();
    // A login has three commands.
    let fails: Answer = |client| {
        client.read_exact(&mut [0])?;
        client.write_all("-ERR no upstream host\r\n".repeat(3).as_bytes())
    };
    Network::new(&format!("{}/1", server.address()), fails).generate().ok();
}

#[test]
#[ignore = "needs etcd and user namespaces: scripts/test proxies"]
fn etcd_is_reached_behind_a_member_without_a_leader() {
    let server = Etcd::start("http", "");
    let fails: Answer = |client| {
        let body = r#"{"error":"etcdserver: no leader","code":14}"#;
        let mut request = [0; 65_536];
        while client.read(&mut request)? > 0 {
            let head = "HTTP/1.1 503 Service Unavailable\r\ndate: Sat, 09 Jan 2027 12:00:00 GMT";
            let answer = format!("{head}\r\ncontent-length: {}\r\n\r\n{body}", body.len());
            client.write_all(answer.as_bytes())?;
        }
        Ok(())
    };
    let network = Network::new(&format!("etcd://127.0.0.1:{}", server.port), fails);

    // A request that a server has answered is not sent again, so only a later one succeeds.
    let line = format!("serve --listen 0 --threads 1 --store {}", network.store);
    let replica = Replica::start(&mut network.root.command(&line));
    wait_until("the server is ready", || replica.page("/health/ready").is_some());
}
