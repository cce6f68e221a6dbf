//! What can happen to a server, on each kind of server that notices it.

use std::any::Any;
use std::fs;

use idgen_rig::{MySql, PgBouncer, Postgres, Proxy, Redis, free_port, shell, wait_until};
use rustix::process::Signal;

pub(super) trait Server: Sized {
    fn start() -> Self;

    /// The address of the store, without options.
    fn url(&self) -> String;

    fn restart_cleanly(&mut self);

    /// Kills the server after `meanwhile`, and starts it. Returns whether it keeps every write.
    fn crash(&mut self, meanwhile: &mut dyn FnMut()) -> bool;

    fn shut_off(&mut self);

    /// Kills the server, and starts it with the same files on another port.
    fn change_port(&mut self);

    /// Starts a replica, and promotes it while this server still runs.
    fn promoted_replica(&self) -> Self;

    /// Replaces the records of `other` with a dump of this server's.
    fn dump_into(&self, other: &mut Self);

    /// Takes the server back to the moment before `meanwhile`.
    fn rewind(&mut self, meanwhile: &mut dyn FnMut());

    fn empty(&mut self);

    /// Returns a pooler or a proxy, and the address of the store behind it.
    fn pooler(&self) -> (Box<dyn Any>, String) {
        let proxy = Proxy::in_front_of(&self.url());
        let address = proxy.address().into();
        (Box::new(proxy), address)
    }
}

impl Server for Postgres {
    fn start() -> Self {
        Self::start()
    }

    fn url(&self) -> String {
        self.address()
    }

    fn restart_cleanly(&mut self) {
        self.run("stop; start");
    }

    fn crash(&mut self, meanwhile: &mut dyn FnMut()) -> bool {
        meanwhile();
        self.restart();
        true
    }

    fn shut_off(&mut self) {
        self.kill();
    }

    fn change_port(&mut self) {
        self.kill();
        self.port = free_port();
        self.run("start");
    }

    fn promoted_replica(&self) -> Self {
        let standby = Self::standby_of(&self.address());
        standby.catch_up_with(self);
        standby.execute("SELECT pg_promote()");
        standby
    }

    fn dump_into(&self, other: &mut Self) {
        other.run(&format!("pg_dump --clean --if-exists '{}' >dump; psql -f dump", self.address()));
    }

    fn rewind(&mut self, meanwhile: &mut dyn FnMut()) {
        self.run("pg_basebackup -D backup -c fast --no-sync");
        self.query("SELECT pg_create_restore_point('before')");
        meanwhile();
        self.run(
            "crash; mv data lost; mv backup data; touch data/recovery.signal
             printf '%s\\n' \"restore_command = 'cp ../lost/pg_wal/%f %p'\" \\
                 'recovery_target_name = before' 'recovery_target_action = promote' \\
                 >data/postgresql.auto.conf
             start",
        );
        self.execute("SELECT pg_current_wal_lsn()");
    }

    fn empty(&mut self) {
        self.query("DROP TABLE idgen_namespaces, idgen_nodes, idgen_sequences, idgen_server");
    }

    fn pooler(&self) -> (Box<dyn Any>, String) {
        let pooler = PgBouncer::start(&self.address(), &[("pool", "pool_mode=transaction")], "");
        let address = pooler.address.clone();
        (Box::new(pooler), address)
    }
}

impl Server for MySql {
    fn start() -> Self {
        let server = Self::mariadb(&["--sync-binlog=1"]);
        server.empty_database("shop");
        server
    }

    fn url(&self) -> String {
        self.address("shop")
    }

    fn restart_cleanly(&mut self) {
        assert!(self.daemon.stop(Signal::TERM).success());
        self.restart(&[]);
    }

    fn crash(&mut self, meanwhile: &mut dyn FnMut()) -> bool {
        meanwhile();
        self.restart(&[]);
        true
    }

    fn shut_off(&mut self) {
        self.daemon.kill();
    }

    fn change_port(&mut self) {
        *self = self.copy(&["--sync-binlog=1"]);
    }

    fn promoted_replica(&self) -> Self {
        let replica = self.replica(&[]);
        replica.catch_up_and_pause(self);
        replica.execute("RESET SLAVE ALL; SET GLOBAL read_only = 0");
        replica
    }

    fn dump_into(&self, other: &mut Self) {
        // The command that loads the dump names the socket of its server.
        let [own, others] = [self, &*other].map(|server| server.folder.path().join("socket"));
        shell(&self.dump("shop").replace(own.to_str().unwrap(), others.to_str().unwrap()));
    }

    fn rewind(&mut self, meanwhile: &mut dyn FnMut()) {
        let load = self.dump("shop");
        self.close_log();
        self.execute("CREATE TABLE IF NOT EXISTS shop.later (id int)");
        let replay = self.close_log();
        meanwhile();
        shell(&load);
        shell(&replay);
    }

    fn empty(&mut self) {
        self.execute("DROP DATABASE shop; CREATE DATABASE shop");
    }
}

impl Server for Redis {
    fn start() -> Self {
        Self::start()
    }

    fn url(&self) -> String {
        self.address()
    }

    fn restart_cleanly(&mut self) {
        self.send("SHUTDOWN SAVE");
        load_snapshot(self);
    }

    fn crash(&mut self, meanwhile: &mut dyn FnMut()) -> bool {
        self.send("SAVE");
        meanwhile();
        load_snapshot(self);
        false
    }

    fn shut_off(&mut self) {
        self.kill();
    }

    fn change_port(&mut self) {
        let mut other = Self::start();
        self.dump_into(&mut other);
        *self = other;
    }

    fn promoted_replica(&self) -> Self {
        let replica = self.lagging_replica();
        assert_eq!(replica.send("REPLICAOF NO ONE"), "OK");
        replica
    }

    fn dump_into(&self, other: &mut Self) {
        self.send("SAVE");
        let [from, to] = [self, &*other].map(|redis| redis.folder.path().join("dump.rdb"));
        fs::copy(from, to).unwrap();
        load_snapshot(other);
    }

    fn rewind(&mut self, meanwhile: &mut dyn FnMut()) {
        Server::crash(self, meanwhile);
    }

    fn empty(&mut self) {
        self.send("FLUSHALL");
    }
}

fn load_snapshot(redis: &mut Redis) {
    redis.restart();
    wait_until("Redis has loaded its data", || redis.send("PING") == "PONG");
}
