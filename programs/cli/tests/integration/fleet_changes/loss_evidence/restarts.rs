//! What restarts, crashes and restored files do to running replicas, also beside the last release.

use idgen_rig::{MySql, Postgres, Redis, Signal, shell_as_server, wait_until};

use super::set_up;
use crate::fleet_changes::machine::{Machine, Replica, assert_unique, parsed};

#[derive(Clone, Copy)]
enum Event {
    Restart,
    Crash,
    /// Copies the files of the running server.
    BackUp,
    Restore,
}

/// A store with the sequence `orders`, and a replica on each machine.
struct Fleet<'a> {
    machines: &'a [Machine],
    store: String,
    replicas: Vec<Replica>,
    numbers: Vec<u64>,
}

impl<'a> Fleet<'a> {
    fn start(machines: &'a [Machine], arguments: &str) -> Self {
        let store = set_up(&machines[0], arguments);
        let replicas = machines.iter().map(|it| Replica::start(&mut it.serve(&store))).collect();
        Self { machines, store, replicas, numbers: Vec::new() }
    }

    /// Takes more numbers from each replica than its buffers hold.
    fn goes_on(&mut self) {
        for (machine, replica) in self.machines.iter().zip(&self.replicas) {
            let next = format!("sequence next orders {}", self.store);
            self.numbers.extend(parsed(&machine.ok(&next)));
            for _ in 0..12 {
                wait_until("numbers come", || {
                    replica.numbers().map(|new| self.numbers.extend(new)).is_some()
                });
            }
        }
        assert_unique(&self.numbers);
    }

    /// Takes numbers until each replica has said that the sequence is stopped.
    fn replicas_stop(&mut self) {
        for replica in &self.replicas {
            wait_until("the replica stops", || {
                self.numbers.extend(replica.numbers().unwrap_or_default());
                replica.page("/v1/sequences/orders").is_some_and(|it| it.contains("stopped"))
            });
        }
    }

    #[track_caller]
    fn is_stopped(&self) {
        let next = format!("sequence next orders {}", self.store);
        self.machines.iter().for_each(|machine| machine.refuses(&next, "is stopped"));
    }

    fn recover(&mut self) {
        let greatest = self.numbers.iter().max().unwrap();
        let line =
            format!("store recover --issued orders={greatest} --none-missing --yes {}", self.store);
        self.machines.last().unwrap().ok(&line);
        self.goes_on();
    }
}

fn repeats_no_number(machines: &[Machine], address: &str, mut happen: impl FnMut(Event)) {
    let mut durable = Fleet::start(machines, &format!("{address}?idgen=durable --durable"));
    durable.goes_on();
    for event in [Event::Restart, Event::Crash] {
        happen(event);
        durable.goes_on();
    }

    let mut usual = Fleet::start(machines, &format!("{address}?idgen=usual"));
    let mut unwatched = Fleet::start(machines, &format!("{address}?idgen=unwatched"));
    happen(Event::BackUp);
    [&mut durable, &mut usual, &mut unwatched].into_iter().for_each(Fleet::goes_on);
    unwatched.replicas.clear();
    happen(Event::Restore);
    [&usual, &unwatched].into_iter().for_each(Fleet::is_stopped);
    [&mut durable, &mut usual].into_iter().for_each(Fleet::replicas_stop);

    // A harmless restart does not erase the loss.
    happen(Event::Restart);
    [&durable, &usual, &unwatched].into_iter().for_each(Fleet::is_stopped);
    [&mut durable, &mut usual].into_iter().for_each(Fleet::recover);
}

fn on_postgres(machines: &[Machine]) {
    let postgres = Postgres::start();
    repeats_no_number(machines, &postgres.address(), |event| {
        postgres.run(match event {
            Event::Restart => "stop; start",
            Event::Crash => "crash; start",
            Event::BackUp => "pg_basebackup -D backup -c fast --no-sync",
            Event::Restore => "crash; rm -r data; mv backup data; start",
        });
    });
}

fn on_mariadb(machines: &[Machine]) {
    let mut mariadb = MySql::mariadb(&["--skip-log-bin"]);
    let folder = mariadb.folder.path().to_owned();
    let shell = |script| drop(shell_as_server(&folder, script));
    repeats_no_number(machines, &mariadb.empty_database("shop"), |event| {
        match event {
            Event::Restart => assert!(mariadb.daemon.stop(Signal::TERM).success()),
            Event::Crash => {}
            Event::BackUp => return mariadb.daemon.frozen(|| shell("cp -a data backup")),
            Event::Restore => {
                mariadb.daemon.kill();
                shell("rm -r data; mv backup data");
            }
        }
        mariadb.restart(&[]);
    });
}

fn on_redis(machines: &[Machine]) {
    let mut redis = Redis::durable();
    let folder = redis.folder.path().to_owned();
    let shell = |script| drop(shell_as_server(&folder, script));
    repeats_no_number(machines, &redis.address(), |event| {
        match event {
            Event::Restart => drop(redis.send("SHUTDOWN")),
            Event::Crash => {}
            Event::BackUp => return shell("cp -a appendonlydir backup"),
            Event::Restore => {
                redis.kill();
                shell("rm -r appendonlydir; mv backup appendonlydir");
            }
        }
        redis.restart();
        wait_until("Redis has loaded its log", || redis.send("PING") == "PONG");
    });
}

fn on_each_server(machines: impl Fn() -> Vec<Machine> + Sync) {
    std::thread::scope(|scope| {
        for check in [on_postgres, on_mariadb, on_redis] {
            let machines = &machines;
            scope.spawn(move || check(&machines()));
        }
    });
}

#[test]
#[ignore = "needs PostgreSQL, MariaDB and Redis: scripts/test stores"]
fn durable_sequences_outlast_a_crash_and_no_restore_repeats_a_number() {
    on_each_server(|| vec![Machine::new()]);
}

mod released {
    use super::super::{lose_the_settings, make_safe};
    use super::{Machine, Redis, on_each_server};
    use crate::fleet_changes::released::released;

    #[test]
    #[ignore = "needs the last release and servers: scripts/test released"]
    fn the_last_release_shares_the_verdicts() {
        on_each_server(|| vec![released(), Machine::new()]);
    }

    #[test]
    #[ignore = "needs the last release and a Redis: scripts/test released"]
    fn the_last_release_obeys_a_stop_for_unsafe_settings() {
        let (new, mut redis) = (Machine::new(), Redis::start());
        let next = format!("sequence next orders {}", lose_the_settings(&new, &mut redis));
        new.refuses(&next, "is stopped");
        make_safe(&redis);
        released().refuses(&next, "is stopped");
    }
}
