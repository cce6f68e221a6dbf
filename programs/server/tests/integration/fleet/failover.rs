//! The client with servers that die or hang.

use std::collections::HashSet;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::path::Path;
use std::time::Duration;

use idgen::lease::FileStore;
use idgen::prelude::*;
use idgen_client::Error;
use idgen_rig::wait_until;
use tempfile::tempdir;

use super::process::{Server, patient_client};

const BRIEF: Duration = Duration::from_millis(50);

#[test]
fn a_dead_server_is_avoided_until_it_is_back() {
    let folder = tempdir().unwrap();
    let mut servers = [(); 2].map(|()| Server::in_folder(folder.path(), ""));
    let client = patient_client(&servers).batch_sizes(1..=1).build().unwrap();
    let ids = client.ids::<UuidV4>();
    let take_until_both_answer = || {
        wait_until("both servers are in use", || {
            ids.generate().unwrap();
            client.servers().iter().all(|server| server.answered > 5 && server.failures == 0)
        });
    };
    take_until_both_answer();

    servers[0].kill();
    ids.generate_batch(200).unwrap();
    // The client's circuit breaker must mostly skip the dead server. Without it, each of the 200
    // requests would try that server first.
    assert!((1..20).contains(&client.servers()[0].failures), "{:?}", client.servers());

    servers[0].start();
    take_until_both_answer();
}

#[cfg(unix)] // sends SIGSTOP
#[test]
fn a_request_to_a_frozen_server_is_retried_on_another() {
    let folder = tempdir().unwrap();
    let servers = [(); 2].map(|()| Server::in_folder(folder.path(), ""));
    let client = patient_client(&servers).request_timeout(Duration::from_secs(1));
    let client = client.batch_sizes(1..=1).build().unwrap();
    servers[0].daemon.freeze();
    client.ids::<UuidV4>().generate_batch(4).unwrap();
    assert_ne!(client.servers()[0].failures, 0);
}

#[cfg(unix)] // sends SIGSTOP
#[tokio::test]
async fn calls_end_at_the_wait_limit_and_succeed_once_the_server_is_back() {
    let folder = tempdir().unwrap();
    let mut server = Server::in_folder(folder.path(), "");
    let tickets = patient_client([&server]).max_wait(BRIEF).build().unwrap().sequence("t");
    server.daemon.freeze();
    let late = Err(Error::Unavailable("the wait limit of 50ms has passed".into()));
    assert_eq!(tickets.take(), late);
    assert_eq!(tickets.take_async().await, late);

    server.kill();
    wait_until("the error names the server", || {
        tickets.take().unwrap_err().to_string().contains(&server.url())
    });
    server.start();
    wait_until("a number comes", || tickets.take() == Ok(1));
}

#[cfg(unix)] // sends SIGSTOP
#[tokio::test]
async fn the_fallback_issues_ids_only_while_the_server_fails() {
    let folder = tempdir().unwrap();
    let mut server = orders_from_node_0(folder.path());
    let store = || FileStore::new(folder.path().join("state")).first_node(0);
    let builder = patient_client([&server]).batch_sizes(10..=10);
    let client = builder.clone().build().unwrap();
    let ids = client.ids_with_fallback::<Snowflake>("orders", store()).unwrap();
    let mut taken = ids.generate_batch(50).unwrap();
    assert_eq!(ids.status().from_fallback, 0);

    server.daemon.freeze();
    let hasty = builder.fallback_after(BRIEF).build().unwrap();
    let hasty = hasty.ids_with_fallback_async::<Snowflake>("orders", store()).await.unwrap();
    assert_ne!(hasty.generate_async().await.unwrap().node(), 0);

    server.kill();
    taken.extend(ids.generate_batch(10_000).unwrap());
    assert!(taken[70..].iter().all(|id| id.node() != 0));
    assert_eq!(taken.iter().collect::<HashSet<_>>().len(), 10_050);
    assert_eq!(ids.ready(), Ok(()));

    server.start();
    wait_until("the server has taken over", || ids.generate().unwrap().node() == 0);
}

#[test]
fn the_fallback_serves_while_a_proxy_answers_404() {
    let proxy = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", proxy.local_addr().unwrap());
    std::thread::spawn(move || {
        for mut stream in proxy.incoming().map_while(Result::ok) {
            let lines = BufReader::new(&stream).lines().map_while(Result::ok);
            lines.take_while(|line| !line.is_empty()).for_each(drop);
            _ = stream.write_all(b"HTTP/1.1 404 Not Found\r\nconnection: close\r\n\r\nno route");
        }
    });

    let folder = tempdir().unwrap();
    let client = idgen_client::Client::new([url]).unwrap();
    let ids = client
        .ids_with_fallback::<Snowflake>("orders", FileStore::new(folder.path()).first_node(0))
        .unwrap();
    ids.generate().unwrap();
    assert_eq!(ids.status().from_fallback, 1);
}

#[test]
fn a_fallback_that_was_seen_to_share_a_node_id_is_not_used() {
    let folder = tempdir().unwrap();
    let mut server = orders_from_node_0(folder.path());
    let client = patient_client([&server]).fallback_after(Duration::ZERO).build().unwrap();
    let wrong_store = FileStore::new(folder.path().join("other")).first_node(0);
    let ids = client.ids_with_fallback::<Snowflake>("orders", wrong_store).unwrap();
    assert_eq!(ids.ready(), Err(Error::SharedNodeId(0)));
    server.kill();
    assert_eq!(ids.generate_batch(100), Err(Error::SharedNodeId(0)));
}

#[cfg(unix)]
#[test]
#[ignore = "forks, so no other test may run in the process: scripts/test serve"]
fn a_child_of_fork_falls_back_to_a_node_id_of_its_own() {
    let folder = tempdir().unwrap();
    let mut server = Server::in_folder(folder.path(), "");
    server.kill();
    let client = patient_client([&server]).build().unwrap();
    let store = FileStore::new(folder.path().join("state")).first_node(0);
    let ids = client.ids_with_fallback::<Snowflake>("orders", store).unwrap();
    let node = || vec![u128::from(ids.generate().unwrap().node())];
    assert_ne!(node(), idgen_testkit::in_child(node));
}

#[test]
fn a_scheme_with_random_bits_gets_no_fallback() {
    let folder = tempdir().unwrap();
    let client = idgen_client::Client::new(["http://unused.invalid"]).unwrap();
    let refused =
        client.ids_with_fallback::<UuidV7>("uuid-v7", FileStore::new(folder.path()).first_node(0));
    assert!(matches!(refused, Err(Error::Setting(_))));
}

/// Starts a server that holds node id 0 in the namespace `orders`. Tests can provoke a clash by
/// giving the fallback generator a separate, new folder, where it also gets node id 0.
fn orders_from_node_0(folder: &Path) -> Server {
    let [file, state] = ["orders.toml", "state"].map(|name| folder.join(name));
    let orders = "[scheme]\nname = 'orders'\nlike = 'snowflake'\n[generator]\nnode = 0";
    std::fs::write(&file, orders).unwrap();
    let flags = ["--state", state.to_str().unwrap(), "--generator", file.to_str().unwrap()];
    let server = Server::replica(&flags);
    patient_client([&server]).build().unwrap().ids_in::<Snowflake>("orders").ready().unwrap();
    server
}
