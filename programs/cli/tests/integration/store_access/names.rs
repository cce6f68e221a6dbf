//! Host names with a dead address or a dead name server, and servers that are slow to wake.
//!
//! The command runs in a mount namespace with its own resolver files. All addresses are on loopback.

use std::any::Any;
use std::net::{TcpListener, TcpStream, UdpSocket};
use std::process::Command;
use std::time::Duration;
use std::{env, fs};

use idgen::clock::{Clock, SystemClock};
use idgen_connect::Kind;
use idgen_rig::{
    Etcd, Fate, MySql, Postgres, Proxy, Redis, ZooKeeper, free_port, server_folder,
    shell_as_server, wait_until,
};

use crate::fleet_changes::machine::{Machine, Replica};
use crate::program::Run;

pub(super) const NAME: &str = "store.test";

/// The resolver sorts addresses by their common prefix with the source, 127.0.0.1. So the live
/// address comes last only if it is farther from that than the dead one.
pub(super) const DEAD_HOST: &str = "127.0.0.1";
pub(super) const LIVE_HOST: &str = "127.64.0.1";

/// Starts a server of this kind, and returns it with its address. Returns `None` for a file, and for
/// Kubernetes, which has a test of its own.
fn start(kind: Kind) -> Option<(Box<dyn Any>, String)> {
    fn boxed(address: String, server: impl Any) -> Option<(Box<dyn Any>, String)> {
        Some((Box::new(server), address))
    }
    let on_port = |port| format!("{}127.0.0.1:{port}", kind.prefix());

    match kind {
        Kind::Sqlite | Kind::Kubernetes => None,
        Kind::Postgres => {
            Some(Postgres::start()).and_then(|server| boxed(server.address(), server))
        }
        Kind::MySql => {
            let server = MySql::mariadb(&[]);
            boxed(server.empty_database("shop"), server)
        }
        Kind::Redis => Some(Redis::start()).and_then(|server| boxed(server.address(), server)),
        Kind::Etcd => {
            Some(Etcd::start("http", "")).and_then(|server| boxed(on_port(server.port), server))
        }
        Kind::ZooKeeper => {
            Some(ZooKeeper::start()).and_then(|server| boxed(on_port(server.port), server))
        }
        _ => panic!("add a server for {kind:?}"),
    }
}

/// A machine on which [`NAME`] has a dead address and then a live one.
struct Network {
    machine: Machine,
    port: u16,
    /// A listener whose queue is full, so that the kernel drops further packets.
    dead: (TcpListener, Vec<TcpStream>),
    /// A name server that never answers.
    _name_server: Option<UdpSocket>,
}

impl Network {
    /// The live address leads to the server in this URL.
    fn new(address: &str, has_dead_name_server: bool) -> (Self, Proxy) {
        let (machine, port) = (Machine::new(), free_port());
        let proxy = Proxy::listening_on(&format!("{LIVE_HOST}:{port}"), address);

        let listener = TcpListener::bind((DEAD_HOST, port)).unwrap();
        let connect = || {
            TcpStream::connect_timeout(&listener.local_addr().unwrap(), Duration::from_millis(300))
        };
        let queued = std::iter::from_fn(|| connect().ok()).collect();

        // The port makes the name server's address unique among the tests.
        let [high, low] = port.to_be_bytes();
        let name_server = format!("127.53.{high}.{low}");
        let sources = if has_dead_name_server { "dns files" } else { "files" };
        for (file, text) in [
            ("hosts", format!("{DEAD_HOST} {NAME}\n{LIVE_HOST} {NAME}\n")),
            ("host.conf", "multi on\n".into()),
            ("nsswitch.conf", format!("hosts: {sources}\n")),
            ("resolv.conf", format!("nameserver {name_server}\noptions timeout:5 attempts:1\n")),
        ] {
            fs::write(machine.path(file), text).unwrap();
        }

        let bind = || UdpSocket::bind((name_server, 53)).unwrap();
        let _name_server = has_dead_name_server.then(bind);
        (Self { machine, port, dead: (listener, queued), _name_server }, proxy)
    }

    /// The same address with the name as its host.
    fn named(&self, address: &str) -> String {
        let other = format!("127.0.0.1:{}", self.port);
        super::with_port_of(address, &other).replace("127.0.0.1", NAME)
    }

    fn enter(&self, command: &Command) -> Command {
        let script = r#"for file in hosts host.conf nsswitch.conf resolv.conf; do
            mount --bind "$0/$file" "/etc/$file" || exit; done; exec "$@""#;
        let mut inside = idgen_rig::isolated("unshare");
        inside.args(["--mount", "sh", "-c", script]).arg(self.machine.path(""));
        inside.arg(command.get_program()).args(command.get_args());
        inside
    }

    fn command(&self, line: &str) -> Command {
        self.enter(&self.machine.command(line))
    }
}

/// Sets up the store at this address, and uses it under a name with each fault.
fn connects_by_name(address: &str) {
    let machine = Machine::new();
    wait_until("the server serves", || {
        machine.run(&format!("store check --store {address}")).is_ok()
    });
    let store = machine.setup(address);

    let (network, _proxy) = Network::new(address, false);
    network.command(&format!("generate --store {}", network.named(&store))).run().exits(0);

    let (network, _proxy) = Network::new(address, true);
    let store = network.named(&store);
    let error = network.command(&format!("generate --store {store}")).run().exits(1).stderr;
    assert!(error.contains(&format!("DNS lookup of {NAME}")), "{error}");
    network.command(&format!("generate --store {store}&connect_timeout=30")).run().exits(0);

    let begun = SystemClock.monotonic();
    let mut serve = network.enter(&network.machine.serve(&format!("--store {store}")));
    let server = Replica::start(&mut serve);
    wait_until("the server is ready", || server.page("/health/ready").is_some());
    println!("{address}: ready after {:.1?}", SystemClock.monotonic() - begun);
}

#[test]
#[ignore = "needs servers and root: scripts/test proxies"]
fn every_store_is_reached_despite_a_dead_address_and_a_dead_name_server() {
    std::thread::scope(|scope| {
        for &kind in Kind::ALL {
            scope.spawn(move || start(kind).map(|(_server, address)| connects_by_name(&address)));
        }
    });
}

#[test]
#[ignore = "needs servers and root: scripts/test proxies"]
fn every_store_is_reached_behind_an_address_that_accepts_and_never_answers() {
    let is_reached = |kind| {
        let Some((_server, address)) = start(kind) else { return };
        let machine = Machine::new();
        wait_until("the server serves", || {
            machine.run(&format!("store check --store {address}")).is_ok()
        });
        let store = machine.setup(&address);

        // With room in its queue, the listener completes each handshake, as a frozen server does.
        let (network, _proxy) = Network::new(&address, false);
        let (listener, queued) = &network.dead;
        queued.iter().for_each(|_| drop(listener.accept().unwrap()));

        let serve = network.machine.serve(&format!("--store {}", network.named(&store)));
        let server = Replica::start(&mut network.enter(&serve));
        wait_until(&format!("{address} is reached"), || server.page("/health/ready").is_some());
    };
    std::thread::scope(|scope| {
        for &kind in Kind::ALL {
            scope.spawn(move || is_reached(kind));
        }
    });
}

#[test]
#[ignore = "needs ZooKeeper and root: scripts/test proxies"]
fn zookeeper_uses_the_first_address_if_that_answers() {
    let server = ZooKeeper::start();
    let address = format!("zookeeper://127.0.0.1:{}", server.port);
    let machine = Machine::new();
    wait_until("the server serves", || {
        machine.run(&format!("store check --store {address}")).is_ok()
    });

    let (network, _proxy) = Network::new(&address, false);
    let later = TcpListener::bind((LIVE_HOST, server.port)).unwrap();
    later.set_nonblocking(true).unwrap();

    // The client library shuffles its hosts, so try often.
    for _ in 0..10 {
        let list = format!("sequence list --store zookeeper://{NAME}:{}", server.port);
        network.command(&list).run().exits(0);
        assert!(later.accept().is_err(), "the second address got a connection");
    }
}

#[test]
#[ignore = "needs Kubernetes and root: scripts/test --thorough kubernetes"]
fn kubernetes_is_reached_despite_a_dead_address_and_a_dead_name_server() {
    let proxy = env::var("IDGEN_TEST_KUBERNETES").unwrap();
    connects_by_name(&format!("{proxy}/default?idgen=names{}", std::process::id()));
}

#[test]
#[ignore = "needs PostgreSQL, MariaDB and root: scripts/test proxies"]
fn the_second_address_must_have_a_certificate_for_the_name() {
    let folder = server_folder();
    let at = folder.path().display();
    shell_as_server(
        folder.path(),
        &format!(
            "new() {{ openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=$1 -keyout $1.key -out $1.pem ${{@:2}}; }}
            new ca; new other
            new own -CA ca.pem -CAkey ca.key -addext basicConstraints=CA:FALSE -addext subjectAltName=DNS:{NAME}"
        ),
    );

    let postgres = Postgres::start();
    postgres.run(&format!(
        "cp {at}/own.pem data/server.crt; cp {at}/own.key data/server.key; \
         echo ssl=on >>data/postgresql.conf; stop; start"
    ));
    let mariadb =
        MySql::mariadb(&[&format!("--ssl-cert={at}/own.pem"), &format!("--ssl-key={at}/own.key")]);

    for (address, mode) in [
        (postgres.address(), "sslmode=verify-full"),
        (mariadb.empty_database("shop"), "ssl-mode=VERIFY_IDENTITY"),
    ] {
        let (network, _proxy) = Network::new(&address, false);
        let list = format!("sequence list --store {}?{mode}", network.named(&address));
        network.command(&format!("{list}&ssl-ca={at}/ca.pem")).run().exits(0);

        // With the system's authorities, sqlx itself checks PostgreSQL's certificate.
        for (authority, code) in [("ca", 0), ("other", 1)] {
            let file = format!("{at}/{authority}.pem");
            network.command(&list).env("SSL_CERT_FILE", file).run().exits(code);
        }
    }
}

#[test]
#[ignore = "needs servers: scripts/test proxies"]
fn connect_timeout_lengthens_the_wait_for_a_server_that_wakes_slowly() {
    for &kind in Kind::ALL {
        let Some((_server, address)) = start(kind) else { continue };
        let (machine, proxy) = (Machine::new(), Proxy::in_front_of(&address));
        wait_until("the server serves", || {
            machine.run(&format!("store check --store {address}")).is_ok()
        });
        let mut store = machine.setup(proxy.address());
        if kind == Kind::Postgres {
            // Each of several hosts gets that time too.
            store = store.replacen("@", &format!("@127.0.0.1:{},", free_port()), 1);
        }

        // The first chunk of each connection takes 7 s, which is longer than any usual limit.
        let mut last_woken = None;
        proxy.set_rule(move |chunk| {
            if last_woken < Some(chunk.connection) {
                last_woken = Some(chunk.connection);
                SystemClock.wait(Duration::from_secs(7));
            }
            Fate::Pass
        });
        machine.ok(&format!("generate --store {store}&connect_timeout=30"));
        machine.run(&format!("generate --store {store}&connect_timeout=0")).unwrap_err();
    }

    let closed = format!("postgres://127.0.0.1:{}/shop?connect_timeout=30", free_port());
    Machine::new().refuses(&format!("generate --store {closed}"), "no connection within 3s");
}
