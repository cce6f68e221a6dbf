//! Tests in which the server loses a namespace's record, and with it the namespace's settings.

use core::time::Duration;

use idgen_core::Scheme;
use idgen_core::layout::{Field, Kind, Layout};
use idgen_lease::remote::Margins;
use idgen_lease::{Ask, Realm, Store, Wanted};
use idgen_snowflake::Snowflake;
use idgen_store::RemoteStore;

use crate::server::{Server, sql};
use crate::{apart, ask, declared, failure, node, now, take, unused};

#[test]
fn a_holder_records_the_margins_that_were_lost() {
    let server = Server::sqlite();
    let long = Margins { longest_window: Duration::from_secs(600), ..Margins::default() };
    declared(RemoteStore::connect(server.address()).unwrap().margins(long));
    let store = unused(&server);
    let mut hold = take(&store, Wanted::This(node(7)));
    let window = hold.grant(Ask { from: now(), length: 500_000 }).unwrap();
    server.forget_everything();
    assert!(hold.grant(ask()).unwrap_err().is_lost());
    assert!(take(&store, Wanted::This(node(7))).begins() >= window.end());
}

#[test]
fn a_short_counter_does_not_begin_again() {
    let fields =
        [Field::new(Kind::Unused, 24), Field::new(Kind::Tick, 32), Field::new(Kind::Node, 8)];
    let layout = Layout::new(64, &fields);
    let realm = Realm::of(Scheme { layout, timebase: None, ..Scheme::of::<Snowflake>() });
    let server = Server::sqlite();
    let store = RemoteStore::connect(server.address()).unwrap();
    store.declare_unused(&realm).unwrap();
    let acquire = || store.acquire(&realm, Wanted::Any { bits: 0 }, &|_| ()).map(drop);
    acquire().unwrap();
    server.forget_everything();
    assert!(acquire().unwrap_err().to_string().contains("may have lost writes"));
}

#[test]
fn a_start_completes_half_made_tables_but_replaces_no_lost_one() {
    let server = Server::sqlite();
    let store = apart(server.address());
    let schema = store.schema().unwrap().unwrap();
    let (first_table, _) = schema.split_once(';').unwrap();
    sql(server.address(), first_table);
    drop(take(&store, Wanted::Any { bits: 0 }));

    sql(server.address(), "DROP TABLE idgen_nodes");
    let error = failure(server.address());
    assert!(error.contains("idgen_nodes is missing"), "{error}");
}
