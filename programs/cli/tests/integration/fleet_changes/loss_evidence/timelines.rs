//! What crashes, failovers and recoveries of PostgreSQL do to a sequence with `durable=true`.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use idgen_rig::Postgres;
use tempfile::{TempDir, tempdir};

use self::Outcome::{GoesOn, Stops};
use self::Step::{First, Second, Take};
use super::set_up;
use crate::fleet_changes::machine::Machine;
use crate::program::Run;

#[derive(Clone, Copy)]
enum Step {
    /// Runs a script on the server that is the primary at the start. See [`Pair::commands`].
    First(&'static str),
    /// Runs a script on the other server, which has no data at the start.
    Second(&'static str),
    /// Takes a number.
    Take,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Outcome {
    GoesOn,
    Stops,
}

type Event = (&'static str, &'static [Step], Outcome);

const STANDBY: Step = Second("back_up -R; start");
const SYNCHRONOUS: Step = First("wait_for_standby");
const CRASH: Step = First("crash");

/// The manual names each of these events that does not simply go on.
#[rustfmt::skip]
const LOSSLESS: [Event; 7] = [
    ("a crash", &[Take, First("crash; start")], GoesOn),
    ("a failover with a stream", &[STANDBY, SYNCHRONOUS, Take, CRASH, Second("promote")], GoesOn),
    ("a failover with a stream and an archive", &[
        Second("back_up -R; read_archive; start"), SYNCHRONOUS, Take, CRASH, Second("promote"),
    ], GoesOn),
    ("a failover of a standby that restarts without its primary's address", &[
        STANDBY, SYNCHRONOUS, Take, CRASH, Second("crash; forget_settings; start; promote"),
    ], Stops),
    ("a failover of a standby that restarts and finds no primary", &[
        STANDBY, SYNCHRONOUS, Take, CRASH, Second("crash; read_archive; start; promote"),
    ], Stops),
    ("a primary that restarts as a standby", &[
        Take, First("stop; touch data/standby.signal; read_archive; start; promote"),
    ], Stops),
    ("a failover with an archive and no stream", &[
        STANDBY, SYNCHRONOUS, Take, CRASH,
        Second("crash; forget_settings; read_archive; start; promote"),
    ], Stops),
];

const POINT: Step = First("psql -c \"SELECT pg_create_restore_point('early')\"");
const ARCHIVE: Step = First("archive_log");

/// The manual names each of these events that goes on.
#[rustfmt::skip]
const LOSSY: [Event; 10] = [
    ("a restored base backup", &[Second("back_up"), Take, CRASH, Second("start")], GoesOn),
    ("a failover to a standby that lagged", &[
        STANDBY, SYNCHRONOUS, Take, First("forget_settings; reload"),
        Second("forget_settings; reload; await 'count(*) = 0 FROM pg_stat_wal_receiver'"),
        Take, CRASH, Second("promote"),
    ], GoesOn),
    ("a recovery to a target", &[
        Second("back_up"), POINT, Take, ARCHIVE, CRASH, Second("aim_at early; recover"),
    ], Stops),
    ("a recovery to a target, and a restart", &[
        Second("back_up"), POINT, Take, ARCHIVE, CRASH, Second("aim_at early; recover; stop; start"),
    ], Stops),
    ("a recovery of a standby's backup to a target, after a request for a stream", &[
        Second("back_up -R"), POINT, Take, ARCHIVE, CRASH,
        Second("aim_at early; start; await 'pg_last_wal_receive_lsn() IS NOT NULL'"),
        Second("read_archive; reload; await 'NOT pg_is_in_recovery()'"),
    ], Stops),
    ("a recovery from an archive", &[
        Second("back_up"), Take, ARCHIVE, Take, CRASH, Second("recover"),
    ], Stops),
    ("a recovery from an archive whose setting is then removed", &[
        Second("back_up"), Take, ARCHIVE, Take, CRASH, Second("recover; forget_settings; reload"),
    ], Stops),
    ("a recovery from an archive, and a restart", &[
        Second("back_up"), Take, ARCHIVE, Take, CRASH, Second("recover; stop; start"),
    ], Stops),
    ("a recovery of a standby's backup from an archive", &[
        Second("back_up -R"), Take, ARCHIVE, Take, CRASH, Second("read_archive; start; promote"),
    ], Stops),
    ("a recovery from an archive without a later commit", &[
        Second("back_up"), Take, CRASH, Second("recover"),
    ], Stops),
];

/// Two servers with one archive, and a store whose address names both.
struct Pair {
    machine: Machine,
    servers: [Postgres; 2],
    archive: TempDir,
    store: String,
}

impl Pair {
    fn start() -> Self {
        let (machine, archive) = (Machine::new(), tempdir().unwrap());
        fs::set_permissions(&archive, PermissionsExt::from_mode(0o777)).unwrap();
        let servers = [Postgres::start(), Postgres::without_data()];
        let hosts = servers.each_ref().map(|it| format!("127.0.0.1:{}", it.port)).join(",");
        let store = set_up(&machine, &format!("postgres://idgen@{hosts}/postgres --durable"));
        servers[0].run(&format!(
            "stop; pg_resetwal --wal-segsize=1 data; mv data template
             echo \"archive_mode = on
             archive_command = 'cp %p {}/%f'\" >>template/postgresql.conf",
            archive.path().display()
        ));
        Self { machine, servers, archive, store }
    }

    /// The commands that a step's script has, beside those of [`Postgres::run`].
    fn commands(&self) -> String {
        format!(
            r#"archive={} first={}
            await() {{
                for _ in {{1..2400}}; do
                    [[ $(psql -Atc "SELECT $1") == t ]] && return; sleep 0.025
                done; false
            }}
            add() {{ echo "$1" >>data/postgresql.auto.conf; }}
            forget_settings() {{ : >data/postgresql.auto.conf; }}
            reload() {{
                local before=$(psql -Atc 'SELECT pg_conf_load_time()')
                pg_ctl reload; await "pg_conf_load_time() > '$before'"
            }}
            back_up() {{ pg_basebackup -p $first -D data -c fast --no-sync "$@"; }}
            wait_for_standby() {{
                add "synchronous_standby_names = '*'"; reload
                await "sync_state = 'sync' FROM pg_stat_replication"
            }}
            archive_log() {{
                local file=$(psql -Atc 'SELECT pg_walfile_name(pg_switch_wal())')
                await "last_archived_wal >= '$file' FROM pg_stat_archiver"
            }}
            read_archive() {{ add "restore_command = 'cp $archive/%f %p'"; }}
            aim_at() {{ add "recovery_target_name = $1"; add 'recovery_target_action = promote'; }}
            recover() {{
                touch data/recovery.signal; read_archive; start; await 'NOT pg_is_in_recovery()'
            }}
            promote() {{ pg_ctl promote; await 'NOT pg_is_in_recovery()'; }}
            "#,
            self.archive.path().display(),
            self.servers[0].port
        )
    }

    /// Lets the steps happen to a new copy of the store. Returns the last number that they took.
    fn undergo(&self, steps: &[Step]) -> u64 {
        let run = |index: usize, script| self.servers[index].run(&(self.commands() + script));
        run(1, "crash || true; rm -rf data");
        run(0, "crash || true; rm -rf data $archive/*; cp -a template data; start");
        let mut last = 0;
        for step in steps {
            match step {
                First(script) => run(0, script),
                Second(script) => run(1, script),
                Take => last = self.next().1.unwrap(),
            }
        }
        last
    }

    fn next(&self) -> (Outcome, Option<u64>) {
        let mut command = self.machine.command(&format!("sequence next orders {}", self.store));
        let output = command.run();
        let notes = &output.stderr;
        let number = output.stdout.trim().parse().ok();
        let outcome = match number {
            Some(_) => GoesOn,
            None if notes.contains("is stopped") => Stops,
            _ => panic!("{output:?}"),
        };
        (outcome, number)
    }
}

fn have_their_outcomes(events: &[Event], is_lossy: bool) {
    let pair = Pair::start();
    let mut wrong = Vec::new();
    for &(name, steps, wanted) in events {
        let last = pair.undergo(steps);
        let (outcome, number) = pair.next();
        assert!(number.is_none_or(|it| (it <= last) == is_lossy), "{name}: {last}, {number:?}");
        if outcome != wanted {
            wrong.push(format!("{name}: {outcome:?} instead of {wanted:?}"));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test stores"]
fn lossless_events_stop_sequences_only_if_they_look_like_a_recovery() {
    have_their_outcomes(&LOSSLESS, false);
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test stores"]
fn lossy_events_stop_sequences_unless_they_look_like_a_crash_or_a_failover() {
    have_their_outcomes(&LOSSY, true);
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test stores"]
fn the_stop_lasts_until_the_operator_recovers() {
    let pair = Pair::start();
    let (machine, store) = (&pair.machine, &pair.store);
    let check = || machine.command(&format!("store check {store}")).run();
    let recovery = [Second("back_up"), Take, CRASH, Second("recover")];

    pair.undergo(&recovery);
    assert!(check().exits(1).stdout.contains("store recover"));
    assert_eq!(pair.next().0, Stops);
    pair.servers[1].run("crash; start");
    assert_eq!(pair.next().0, Stops);
    machine.ok(&format!("store recover --nothing-was-lost --yes {store}"));
    assert_eq!(pair.next(), (GoesOn, Some(1)));
    check().exits(0);

    // Here the recovery is the first to write.
    pair.undergo(&recovery);
    machine
        .ok(&format!("store recover --issued orders=1 --all-stopped --none-missing --yes {store}"));
    assert_eq!(pair.next(), (GoesOn, Some(2)));
}
