//! A server that answers with status 429, as the API server of Kubernetes does under load.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::thread;

use idgen_range::SequenceStore;
use idgen_store::RemoteStore;

/// Starts a server that first gives each of these answers once, and then finds no object.
fn answering(statuses: &'static [&'static str]) -> RemoteStore {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = format!("kubernetes://{}", listener.local_addr().unwrap());
    thread::spawn(move || {
        let statuses = statuses.iter().copied().chain(core::iter::repeat("404 "));
        for (mut connection, status) in listener.incoming().flatten().zip(statuses) {
            let lines = BufReader::new(&connection).lines().map_while(Result::ok);
            lines.take_while(|line| !line.is_empty()).for_each(drop);
            let rest = "Date: Thu, 01 Jan 2026 00:00:00 GMT\r\nConnection: close\r\n\r\n{}";
            write!(connection, "HTTP/1.1 {status}\r\n{rest}").unwrap();
        }
    });
    RemoteStore::connect(&address).unwrap()
}

#[test]
fn a_request_pauses_as_the_server_asks_and_also_beyond_its_time_limit() {
    let store =
        answering(&["429 \r\nRetry-After: 0", "429 \r\nRetry-After: 0", "429 \r\nRetry-After: 3"]);
    assert_eq!(store.read("orders").unwrap().text, None);
}

#[test]
fn a_pause_that_is_too_long_fails_at_once_and_names_the_cause() {
    let store = answering(&["429 \r\nRetry-After: 3600"; 2]);
    let error = store.read("orders").unwrap_err().to_string();
    assert!(error.contains("the server is overloaded"), "{error}");
}
