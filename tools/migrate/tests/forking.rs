//! Tests that a forked child reserves its own segment (range of numbers) instead of using its
//! parent's, and that a restored snapshot does the same.
//!
//! This test is a separate binary. If it ran beside other tests, the child would inherit the locks
//! that their threads hold inside SQLite.

#![cfg(all(unix, feature = "sqlite"))]

use std::time::Duration;

use idgen_migrate::Options;
use idgen_migrate::segment::{Change, Number, Segments, find};
use idgen_migrate::session::Session;
use idgen_testkit::in_child;
use tokio::runtime::Builder;

#[test]
fn a_child_takes_its_own_segment_over_its_own_connection() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("shop.db");
    std::fs::write(&file, "").unwrap();
    let address = format!("sqlite:{}", file.display());
    let runtime = || Builder::new_current_thread().enable_all().build().unwrap();
    let parent = runtime();
    let (segments, _idle_connections) = parent.block_on(async {
        let mut session = Session::connect(&address).await.unwrap();
        session.run("CREATE TABLE people (id INTEGER PRIMARY KEY AUTOINCREMENT)").await.unwrap();
        let source = find(&mut session, "people", None).await.unwrap();
        let options = Options { quiet: Duration::ZERO, ..Options::default() };
        let mut change = Change::begin(&address, "people", &source, 64, options).await.unwrap();
        change.advance().await.unwrap();
        (Segments::join(&address, "people").await.unwrap(), (session, change))
    });
    let next = async || match segments.next().await.unwrap() {
        Number::Ours(number) => u128::try_from(number).unwrap(),
        Number::Database => panic!("segments are granted"),
    };
    let first = parent.block_on(next());
    assert_eq!(in_child(|| vec![runtime().block_on(next())]), [first + 64]);
    assert_eq!(parent.block_on(next()), first + 1);
    // Other copies of a restored snapshot would have the rest of the segment too.
    idgen_core::after_restore();
    assert_eq!(parent.block_on(next()), first + 128);
}
