//! A year of operations. After each event, the operator only follows the error of a new process.

use idgen_rig::{MySql, Postgres, Redis, wait_until};

use self::Original::{Gone, Running};
use super::operator::{Truth, recover};
use super::servers::Server;
use crate::fleet_changes::machine::{Machine, Replica, assert_unique, parsed};

#[derive(Clone, Copy, Debug)]
enum Event {
    Restart,
    Crash,
    Failover(Original),
    /// A failover, after which the fleet's unchanged address leads to the new primary.
    FailoverBehindOneName(Original),
    NewPort,
    /// A crash, after which the first process connects through a new pooler.
    Pooler,
    Dump(Original),
    PointInTime,
    EmptyStore,
    Copy,
    RefreshedCopy,
}

/// What has become of the first server, when a second one replaces it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Original {
    Running,
    Gone,
}

const EVENTS: [Event; 14] = [
    Event::Restart,
    Event::Crash,
    Event::Failover(Running),
    Event::Failover(Gone),
    Event::FailoverBehindOneName(Running),
    Event::FailoverBehindOneName(Gone),
    Event::NewPort,
    Event::Pooler,
    Event::Dump(Running),
    Event::Dump(Gone),
    Event::PointInTime,
    Event::EmptyStore,
    Event::Copy,
    Event::RefreshedCopy,
];

/// Everything that has been issued among stores whose ids mix.
#[derive(Default)]
struct Issued {
    ids: Vec<u64>,
    numbers: Vec<u64>,
}

impl Issued {
    /// Starts new processes, and keeps what they print. Returns the first error.
    fn take(&mut self, machine: &Machine, address: &str) -> Result<(), String> {
        let numbers = machine.run(&format!("sequence next orders -n 50 --store {address}"))?;
        self.numbers.extend(parsed(&numbers));
        self.ids.extend(parsed(&machine.run(&format!("generate -n 500 --store {address}"))?));
        Ok(())
    }

    fn assert_unique(&self) {
        assert_unique(&self.ids);
        assert_unique(&self.numbers);
    }
}

/// A fleet on its first server.
struct Fleet<S> {
    machine: Machine,
    server: S,
    /// The deployed address.
    address: String,
    issued: Issued,
}

impl<S: Server> Fleet<S> {
    /// `url` leads to `server`.
    fn set_up(server: S, url: &str) -> Self {
        let machine = Machine::new();
        let address = machine.setup(&format!("{url}?window=1s --no-reserve"));
        machine.ok(&format!("sequence create orders --store {address}"));

        let mut issued = Issued::default();
        issued.take(&machine, &address).unwrap();
        Self { machine, server, address, issued }
    }

    /// The deployed address, with the place of another URL.
    fn address_at(&self, url: &str) -> String {
        format!("{url}?{}", self.address.split_once('?').unwrap().1)
    }

    fn truth(&self) -> Truth {
        Truth { original: self.server.url(), ..Truth::default() }
    }

    /// Starts a process at `address`, and follows its error. Returns the address to deploy.
    fn follow(&mut self, address: &str, mut truth: Truth) -> String {
        truth.greatest = *self.issued.numbers.iter().max().unwrap();
        let error = self.issued.take(&self.machine, address).unwrap_err();
        let address = recover(&self.machine, &error, &truth).unwrap_or(address.into());

        self.issued.take(&self.machine, &address).unwrap();
        self.machine.ok(&format!("sequence create new --store {address}"));
        self.issued.assert_unique();
        address
    }

    fn follow_on_same_server(&mut self, url: &str, original: String, has_every_write: bool) {
        let truth = Truth { original, is_same_server: true, has_every_write, ..Truth::default() };
        self.follow(&self.address_at(url), truth);
    }

    /// Replaces the server with `second`, which lacks the last writes. `switch` returns the URL at which
    /// new processes reach it.
    fn replace(&mut self, second: &S, original: Original, switch: impl FnOnce(&S) -> String) {
        let direct = self.address_at(&self.server.url());
        self.issued.take(&self.machine, &direct).unwrap();

        let mut running = None;
        match original {
            Gone => self.server.shut_off(),
            Running => {
                let flags = format!("--always-renew --store {direct}");
                let replica = running.insert(Replica::start(&mut self.machine.serve(&flags)));
                wait_until("ids come", || {
                    replica.ids().map(|ids| self.issued.ids.extend(ids)).is_some()
                });
            }
        }

        let truth = Truth { is_original_gone: original == Gone, ..self.truth() };
        let address = self.follow(&self.address_at(&switch(second)), truth);

        if let Some(replica) = running {
            wait_until("the old replica stops", || {
                replica.ids().map(|ids| self.issued.ids.extend(ids)).is_none()
            });
            let error = self.issued.take(&self.machine, &direct).unwrap_err();
            assert!(error.contains("moved"), "{error}");
            self.issued.take(&self.machine, &address).unwrap();
            self.issued.assert_unique();
        }
    }

    /// Fills a second server with a dump on each of some nights.
    fn stage(&mut self, nights: usize) {
        let mut staging = S::start();
        let mut address = self.address_at(&staging.url());

        for night in 0..nights {
            self.server.dump_into(&mut staging);
            let error = Issued::default().take(&self.machine, &address).unwrap_err();
            let truth = Truth { is_for_other_ids: true, ..self.truth() };
            let printed = recover(&self.machine, &error, &truth).unwrap();
            assert!(night == 0 || printed == address, "{printed} after {address}");

            address = printed;
            Issued::default().take(&self.machine, &address).unwrap();
            self.machine.ok(&format!("sequence create new --store {address}"));
            self.issued.take(&self.machine, &self.address).unwrap();
        }
        self.issued.assert_unique();
    }
}

fn undergo<S: Server>(event: Event) {
    let server = S::start();
    let url = server.url();
    if let Event::FailoverBehindOneName(original) = event {
        let name = idgen_rig::Proxy::in_front_of(&url);
        let mut fleet = Fleet::set_up(server, name.address());
        let second = fleet.server.promoted_replica();
        return fleet.replace(&second, original, |second| {
            name.redirect_to(&second.url());
            name.address().into()
        });
    }

    let mut fleet = Fleet::set_up(server, &url);
    let mut take = || fleet.issued.take(&fleet.machine, &fleet.address).unwrap();
    match event {
        Event::Restart => {
            fleet.server.restart_cleanly();
            // PostgreSQL shows that its restart was clean, and needs no recovery.
            match fleet.issued.take(&fleet.machine, &fleet.address) {
                Ok(()) => fleet.issued.assert_unique(),
                Err(_) => fleet.follow_on_same_server(&url, url.clone(), true),
            }
        }
        Event::Crash => {
            let has_every_write = fleet.server.crash(&mut take);
            fleet.follow_on_same_server(&url, url.clone(), has_every_write);
        }
        Event::NewPort => {
            fleet.server.change_port();
            fleet.follow_on_same_server(&fleet.server.url(), url, true);
        }
        Event::Pooler => {
            let has_every_write = fleet.server.crash(&mut take);
            let (_pooler, pooled) = fleet.server.pooler();
            fleet.follow_on_same_server(&pooled, url, has_every_write);
        }
        Event::PointInTime => {
            fleet.server.rewind(&mut take);
            fleet.follow_on_same_server(&url, url.clone(), false);
        }
        Event::EmptyStore => {
            fleet.server.empty();
            fleet.follow_on_same_server(&url, url.clone(), false);
        }
        Event::Failover(original) | Event::FailoverBehindOneName(original) => {
            fleet.replace(&fleet.server.promoted_replica(), original, S::url);
        }
        Event::Dump(original) => {
            let mut second = S::start();
            fleet.server.dump_into(&mut second);
            fleet.replace(&second, original, S::url);
        }
        Event::Copy => fleet.stage(1),
        Event::RefreshedCopy => fleet.stage(3),
    }
}

/// Walks the table, and names all events that fail.
fn walk<S: Server>() {
    let mut failed = Vec::new();
    for event in EVENTS {
        let thread = std::thread::Builder::new().name(format!("{event:?}"));
        if thread.spawn(move || undergo::<S>(event)).unwrap().join().is_err() {
            failed.push(event);
        }
    }
    assert!(failed.is_empty(), "{failed:?}");
}

#[test]
#[ignore = "needs PostgreSQL and PgBouncer: scripts/test restores"]
fn one_recovery_suffices_on_postgres() {
    walk::<Postgres>();
}

#[test]
#[ignore = "needs MariaDB: scripts/test restores"]
fn one_recovery_suffices_on_mariadb() {
    walk::<MySql>();
}

#[test]
#[ignore = "needs Redis: scripts/test restores"]
fn one_recovery_suffices_on_redis() {
    walk::<Redis>();
}
