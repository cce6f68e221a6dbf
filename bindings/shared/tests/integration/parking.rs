//! No call parks its caller's thread, because that kills a forked child on macOS.

use std::thread;
use std::time::Duration;

use idgen::Ids;
use idgen::clock::{Clock, SystemClock};
use idgen::snowflake::Snowflake;
use idgen_binding::Pending;

/// Parking consumes a pending `unpark`, so a later `park_timeout` would sleep for its whole timeout.
#[track_caller]
fn without_parking<T>(call: impl FnOnce() -> T) -> T {
    const TIMEOUT: Duration = Duration::from_secs(20);

    thread::current().unpark();
    let result = call();

    let began = SystemClock.monotonic();
    thread::park_timeout(TIMEOUT);
    assert!(SystemClock.monotonic() - began < TIMEOUT, "the call has parked its thread");
    result
}

#[test]
fn a_pending_call_does_not_park() {
    let mut endless = Pending::<()>::new(std::future::pending());
    assert_eq!(without_parking(|| endless.wait(Duration::from_millis(50))), None);
}

#[test]
fn closing_a_lease_does_not_park() {
    let folder = tempfile::tempdir().unwrap();
    let ids = Ids::<Snowflake>::open(folder.path().to_str().unwrap()).unwrap();
    ids.generate().unwrap();

    without_parking(|| drop(ids));
}

#[test]
fn a_request_to_a_store_does_not_park() {
    let folder = tempfile::tempdir().unwrap();
    let address = format!("sqlite:{}?mode=rwc", folder.path().join("ids.db").display());
    let store = idgen::store::RemoteStore::connect(&address).unwrap();

    without_parking(|| store.records().fleet()).unwrap();
}
