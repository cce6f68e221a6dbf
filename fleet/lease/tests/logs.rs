//! What a program without a `Watch` finds in its log, with the subscriber of `tracing-subscriber`.
//! The subscriber applies to the whole process, so these tests have their own binary.

#![allow(clippy::unwrap_used, reason = "a test ends where it fails")]

use std::io;
use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::task::{Context, Waker};
use std::time::Duration;

use idgen_core::clock::{Clock, ScriptedClock, SystemClock};
use idgen_core::generator::{Builder, Generator};
use idgen_core::{Name, Scheme, UnixTime, Window};
use idgen_lease::{
    Ask, Block, Event, FileStore, Hold, Lease, NodeState, Realm, Store, StoreError, SystemDisk,
    Wanted,
};
use idgen_snowflake::Snowflake;
use tracing::Level;

/// The text that the global subscriber has written. Each test has its own namespace.
static LOG: Mutex<Vec<u8>> = Mutex::new(Vec::new());

struct ToLog;

impl io::Write for ToLog {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        LOG.lock().unwrap().write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn lease(namespace: &'static str, store: impl Store + 'static) -> Lease {
    static IS_SET: Mutex<bool> = Mutex::new(false);
    let mut is_set = IS_SET.lock().unwrap();
    if !std::mem::replace(&mut *is_set, true) {
        let format = tracing_subscriber::fmt().with_ansi(false).without_time();
        format.with_max_level(Level::DEBUG).with_writer(|| ToLog).init();
    }
    Lease::new(Realm::of(Scheme::of::<Snowflake>()).named(Name::new(namespace)), store)
}

fn lines(namespace: &str) -> Vec<String> {
    let (log, field) = (LOG.lock().unwrap(), format!(" namespace=\"{namespace}\""));
    let own = str::from_utf8(&log).unwrap().lines().filter(|line| line.contains(&field));
    own.map(|line| line.trim().replace(&field, "").replace(" idgen_lease:", "")).collect()
}

#[track_caller]
fn assert_begin(lines: &[String], beginnings: &[&str]) {
    let is_alike = lines.iter().zip(beginnings).all(|(line, first)| line.starts_with(first));
    assert!(is_alike && lines.len() == beginnings.len(), "{lines:#?}");
}

#[test]
fn a_start_on_a_new_store_says_why_and_how_long_it_waits_before_it_does() {
    let folder = tempfile::tempdir().unwrap();
    let store =
        FileStore::new(folder.path()).first_node(0).longest_window(Duration::from_secs(1_000));
    let make = |settings: &_| Builder::<Snowflake>::new().settings(settings).shared();
    let mut start = pin!(lease("new", store).node(7).start_async(make));
    assert!(start.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_pending());
    let deadline = SystemClock.monotonic() + Duration::from_secs(60);
    while lines("new").len() < 4 && SystemClock.monotonic() < deadline {
        SystemClock.wait(Duration::from_millis(1));
    }
    let lines = lines("new");
    let took = "INFO took a node id node=7 block_bits=0 term=1";
    assert_begin(&lines, &["INFO the store is new", took, "INFO waiting ", "WARN waiting up to "]);
    let seconds: f64 = lines[2].split_once("seconds=").unwrap().1.parse().unwrap();
    assert!(lines[0].contains("begins=20") && (900.0..=1_001.0).contains(&seconds), "{lines:#?}");
}

/// A store, or a hold, whose errors carelessly quote an address with its password.
#[derive(Debug)]
struct Careless<T> {
    inner: T,
    is_down: Arc<AtomicBool>,
}

impl<T> Careless<T> {
    fn reach(&self) -> Result<(), StoreError> {
        let place = "redis://me:hunter2@cache".into();
        let source = "bad password=hunter2".into();
        let error = StoreError::Server { doing: "renew", place, source };
        if self.is_down.load(Ordering::Relaxed) { Err(error) } else { Ok(()) }
    }
}

impl Store for Careless<FileStore> {
    fn acquire(
        &self,
        realm: &Realm,
        wanted: Wanted,
        events: &dyn Fn(Event),
    ) -> Result<Box<dyn Hold>, StoreError> {
        self.reach()?;
        let inner = self.inner.acquire(realm, wanted, events)?;
        Ok(Box::new(Careless { inner, is_down: Arc::clone(&self.is_down) }))
    }
    fn nodes(&self, realm: &Realm) -> Result<Vec<NodeState>, StoreError> {
        self.inner.nodes(realm)
    }
    fn longest_window(&self) -> Duration {
        Store::longest_window(&self.inner)
    }
}

impl Hold for Careless<Box<dyn Hold>> {
    fn block(&self) -> Block {
        self.inner.block()
    }
    fn term(&self) -> u64 {
        self.inner.term()
    }
    fn begins(&self) -> u64 {
        self.inner.begins()
    }
    fn shown(&self, from: u64) -> Result<Option<u64>, StoreError> {
        self.inner.shown(from)
    }
    fn grant(&mut self, ask: Ask) -> Result<Window, StoreError> {
        let window = self.inner.grant(ask)?;
        self.reach().map(|()| window)
    }
    fn release(self: Box<Self>, reached: u64) -> Result<(), StoreError> {
        self.inner.release(reached)
    }
}

#[test]
#[cfg_attr(windows, ignore = "Windows cannot remove a held lock file")]
fn each_change_in_an_outage_is_logged_once_and_without_the_password() {
    let folder = tempfile::tempdir().unwrap();
    let is_down = Arc::new(AtomicBool::new(false));
    let clock = Arc::new(ScriptedClock::at(UnixTime::from_seconds(1_700_000_000)));
    let inner = FileStore::on(folder.path(), SystemDisk, Arc::clone(&clock));
    let store = Careless { inner, is_down: Arc::clone(&is_down) };
    let own = Arc::clone(&clock);
    let make =
        move |settings: &_| Builder::<Snowflake>::on(Arc::clone(&own)).settings(settings).shared();
    let ids = lease("outage", store).node(7).without_keeper().start(make).unwrap();
    // Returns what is logged while the store is up or down, and three calls are made.
    let logged = |down| {
        let before = lines("outage").len();
        is_down.store(down, Ordering::Relaxed);
        clock.advance(Duration::from_secs(10));
        for _ in 0..3 {
            ids.keep();
            ids.keep();
            assert_eq!(ids.generate().is_err(), down);
        }
        lines("outage").split_off(before)
    };
    let failed = "WARN cannot renew the window";
    let waiting = "DEBUG calls are waiting";
    let outage = logged(true);
    assert_begin(&outage, &[failed, waiting, "ERROR calls get no id"]);
    assert!(outage[0].contains("cannot renew at redis://me@cache"), "{outage:#?}");
    assert_begin(&logged(false), &["INFO windows are renewed again", "INFO ids resume"]);

    std::fs::remove_dir_all(folder.path()).unwrap();
    let lost = "WARN lost the node id";
    let homeless = "ERROR cannot get a node id";
    assert_begin(&logged(true), &[lost, homeless, waiting, "ERROR calls get no id"]);
    assert_eq!(logged(false).last().unwrap(), "INFO ids resume");
    ids.close();
    let all = lines("outage");
    assert_eq!(all.last().unwrap(), "INFO gave back the node id node=7");
    assert!(!all.concat().contains("hunter2"), "{all:#?}");
}
