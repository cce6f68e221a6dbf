//! PostgreSQL. It runs under `pg_ctl`, so that a test can use an operator's commands.

use std::fs;
use std::process::Command;

use rustix::process::Signal;
use tempfile::TempDir;

use super::process::{as_server, freeze_family, has_ended, output_of, server_folder, signal};
use crate::{free_port, wait_until};

/// A PostgreSQL with its default settings. Its superuser `idgen` needs no password.
#[derive(Debug)]
pub struct Postgres {
    /// It holds the folder `data`, the socket and the file `log`.
    pub folder: TempDir,
    /// The port, on IPv4 and IPv6.
    pub port: u16,
    /// Further settings of the next start, such as `fsync=off`.
    pub settings: Vec<&'static str>,
}

impl Postgres {
    /// Starts an empty server.
    pub fn start() -> Self {
        let postgres = Self::without_data();
        postgres.run("initdb -U idgen -A trust -E UTF8 --no-sync; start");
        postgres
    }

    /// Starts a standby of the server at this URL.
    pub fn standby_of(primary: &str) -> Self {
        let postgres = Self::without_data();
        postgres.run(&format!("pg_basebackup -d '{primary}' -D data -R -c fast --no-sync; start"));
        postgres
    }

    /// A port and a folder, in which a script can start a server.
    pub fn without_data() -> Self {
        Self { folder: server_folder(), port: free_port(), settings: Vec::new() }
    }

    /// The URL of the database `postgres`.
    pub fn address(&self) -> String {
        format!("postgres://idgen@127.0.0.1:{}/postgres", self.port)
    }

    /// Runs a script in the folder, as the server's user. It has the commands `start`, `stop` and
    /// `crash`, and PostgreSQL's tools find the server.
    #[track_caller]
    pub fn run(&self, script: &str) {
        output_of(&mut self.shell(script));
    }

    /// Repeats a statement until it succeeds.
    #[track_caller]
    pub fn execute(&self, statement: &str) {
        let mut psql = self.shell(r#"psql -Xc "$0""#);
        psql.arg(statement);
        wait_until(&format!("{statement} succeeds"), || psql.output().unwrap().status.success());
    }

    /// Makes this standby lag: it applies no further change until [`Self::catch_up_with`].
    pub fn pause_replay(&self) {
        self.execute("SELECT pg_wal_replay_pause()");
        self.wait_for("pg_get_wal_replay_pause_state() = 'paused'");
    }

    /// Lets this standby apply changes, and waits until it has all that the primary has now.
    pub fn catch_up_with(&self, primary: &Self) {
        self.execute("SELECT pg_wal_replay_resume()");
        let position = primary.query("SELECT pg_current_wal_flush_lsn()");
        self.wait_for(&format!("pg_last_wal_replay_lsn() >= '{position}'"));
    }

    /// Runs a statement once, and returns its rows.
    #[track_caller]
    pub fn query(&self, statement: &str) -> String {
        output_of(self.shell(r#"psql -XAtc "$0""#).arg(statement))
    }

    #[track_caller]
    fn wait_for(&self, condition: &str) {
        wait_until(condition, || self.query(&format!("SELECT {condition}")) == "t");
    }

    /// Kills all processes of the server, if it runs.
    pub fn kill(&self) {
        let lock = self.folder.path().join("data/postmaster.pid");
        let Ok(lines) = fs::read_to_string(&lock) else { return };
        let family = self.freeze();
        family.iter().for_each(|&process| signal(process, Signal::KILL));
        wait_until("PostgreSQL has ended", || family.iter().all(|&process| has_ended(process)));
        // The seventh line has the key and the id of a segment of shared memory, which would leak.
        if let Some(id) = lines.lines().nth(6).and_then(|line| line.split_whitespace().nth(1)) {
            _ = as_server("ipcrm").args(["-m", id]).output();
        }
        // While the killed server is a zombie, its locks would keep the next one from starting.
        fs::remove_file(lock).unwrap();
        _ = fs::remove_file(self.folder.path().join(format!(".s.PGSQL.{}.lock", self.port)));
    }

    /// Kills the server if it runs, and starts it.
    pub fn restart(&self) {
        self.kill();
        self.run("start");
    }

    /// Stops all processes of the server while `meanwhile` runs.
    pub fn frozen(&self, meanwhile: impl FnOnce()) {
        let family = self.freeze();
        meanwhile();
        family.into_iter().for_each(|process| signal(process, Signal::CONT));
    }

    fn freeze(&self) -> Vec<u32> {
        let lock = fs::read_to_string(self.folder.path().join("data/postmaster.pid")).unwrap();
        freeze_family(lock.lines().next().unwrap().parse().unwrap())
    }

    fn shell(&self, script: &str) -> Command {
        // Shared memory in the data folder goes away with the folder, even after a kill.
        let settings = ["dynamic_shared_memory_type=mmap"].iter().chain(&self.settings);
        let settings: String = settings.map(|setting| format!(" -c {setting}")).collect();
        let mut shell = as_server("bash");
        shell.current_dir(&self.folder).arg("-ec").arg(format!(
            r#"export PGDATA=data PGHOST=127.0.0.1 PGPORT={} PGUSER=idgen PGDATABASE=postgres
            start() {{ pg_ctl start -t 120 -l log -o "-h 127.0.0.1,::1 -k $PWD{settings}"; }}
            stop() {{ pg_ctl stop; }}
            crash() {{ pg_ctl stop -m immediate; }}
            {script}"#,
            self.port
        ));
        shell
    }
}

impl Drop for Postgres {
    fn drop(&mut self) {
        self.kill();
    }
}
