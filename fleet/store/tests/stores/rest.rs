//! Tests of resting leases, which stop renewing their windows while no ids are made.

use core::time::Duration;

use idgen_core::catalog::Settings;
use idgen_core::generator::{Builder, Generator, Shared};
use idgen_lease::remote::Margins;
use idgen_lease::{Lease, Leased, Store, Wanted};
use idgen_snowflake::Snowflake;
use idgen_store::RemoteStore;
use idgen_testkit::Deadline;

use super::{Server, declared, now, pause, realm, take};

const SHORT: Duration = Duration::from_millis(600);

/// Starts a lease that has short windows, and that stops renewing them after a short idle time.
fn start(server: &Server, time_to_live: Duration) -> (RemoteStore, Leased<Shared<Snowflake>>) {
    let margins = Margins { longest_window: SHORT, ..Margins::default() };
    let store = RemoteStore::connect(server.address()).unwrap();
    let store = declared(store.margins(margins).time_to_live(time_to_live));
    let mut settings = Settings::default();
    settings.max_wait = Some(Duration::from_secs(60));
    let lease = Lease::of::<Snowflake>(store.clone()).settings(settings).rest_after(SHORT / 4);
    let ids = lease.start(|settings| Builder::<Snowflake>::new().settings(settings).shared());
    (store, ids.unwrap())
}

pub(super) fn a_resting_lease_sends_only_heartbeats(server: &Server) {
    let (store, ids) = start(server, SHORT);
    let first = ids.generate().unwrap();

    // Wait for a heartbeat: a record that was written later than `mark`, the end of its last
    // window. A renewal cannot look like this, because it moves `mark` into the future.
    let record = || store.nodes(&realm()).unwrap().remove(0);
    let mut records = (0..3_000).map(|_| {
        pause(20);
        record()
    });
    let beat = records.find(|state| {
        realm().tick_at(state.written.unwrap()).unwrap() > state.mark && now() > state.mark + 10
    });
    assert!(beat.is_some(), "the window is still renewed, or no heartbeat is sent");
    let mark = beat.unwrap().mark;
    let next = ids.generate().unwrap();
    assert_eq!(next.node(), first.node());
    assert!((mark..record().mark).contains(&next.tick()));
}

#[test]
fn a_lease_on_the_programs_pool_never_rests() {
    let server = Server::sqlite();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let own = declared(RemoteStore::connect(server.address()).unwrap());
    let pool = runtime.block_on(sqlx::SqlitePool::connect(server.address())).unwrap();
    let period = |store| take(&store, Wanted::Any { bits: 0 }).rest_period();
    assert_eq!(period(own), Some(Duration::from_secs(20)));
    assert_eq!(period(RemoteStore::sqlite(&pool)), None);
}

/// While a lease is idle, its background thread (the keeper) sleeps between heartbeats. With a time
/// to live of a day, it sleeps for hours. A call for an id must wake the thread, so that the lease
/// gets a new window at once.
#[test]
fn an_id_wakes_the_keeper() {
    let server = Server::sqlite();
    let (_, ids) = start(&server, Duration::from_secs(86_400));
    let deadline = Deadline::start();
    while !ids.is_resting() || now() < ids.window_end() + 300 {
        deadline.check();
        pause(20);
    }
    ids.generate().unwrap();
}
