//! Servers that answer with a redirect, as `kubectl proxy` does for a path with a doubled slash.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpListener;
use std::sync::mpsc::{Receiver, channel};
use std::thread;

use idgen_range::{Entry, SequenceStore};
use idgen_store::RemoteStore;

/// Starts a server that redirects each request to its path below `base`. Any request below
/// `/elsewhere` succeeds. Returns its host and port, and the first line of each request.
fn redirecting(status: u16, base: String) -> (String, Receiver<String>) {
    let (listener, (sender, requests)) = (TcpListener::bind("127.0.0.1:0").unwrap(), channel());
    let address = listener.local_addr().unwrap().to_string();
    thread::spawn(move || {
        for mut connection in listener.incoming().flatten().map(BufReader::new) {
            let lines = connection.by_ref().lines().map(|line| line.unwrap().to_lowercase());
            let head: Vec<_> = lines.take_while(|line| !line.is_empty()).collect();
            let length = head.iter().find_map(|line| line.strip_prefix("content-length: "));
            connection
                .read_exact(&mut vec![0; length.map_or(0, |it| it.parse().unwrap())])
                .unwrap();
            let status = if head[0].contains("/elsewhere") { 200 } else { status };
            let _ = sender.send(head[0].clone());
            let path = head[0].split(' ').nth(1).unwrap();
            let body = r#"{"succeeded":true}"#;
            let answer = format!(
                "HTTP/1.1 {status} \r\nLocation: {base}{path}\r\nConnection: close\r\n\
                 Date: Thu, 01 Jan 2026 00:00:00 GMT\r\nContent-Length: {}\r\n\r\n{body}",
                body.len()
            );
            connection.get_mut().write_all(answer.as_bytes()).unwrap();
        }
    });
    (address, requests)
}

#[test]
fn a_redirected_write_fails_and_is_not_followed() {
    for kind in ["kubernetes", "etcd"] {
        for status in [301, 302, 303] {
            let (server, requests) = redirecting(status, "/elsewhere".into());
            let store = RemoteStore::connect(&format!("{kind}://{server}")).unwrap();
            let missing = Entry::new("orders", None, "any").with_version("0".into());
            let written = store.replace(&missing, "record").map_err(|error| error.to_string());
            let is_refused =
                written.as_ref().is_err_and(|it| it.contains("follows only a few redirects"));
            assert!(is_refused, "{kind}, {status}: {written:?}");
            assert_eq!(requests.try_iter().count(), 1, "{kind}, {status}");
        }
    }
}

#[test]
#[ignore = "needs an etcd: scripts/test stores"]
fn etcd_works_behind_a_redirect_that_repeats_the_request() {
    let etcd = std::env::var("IDGEN_TEST_ETCD").unwrap().replacen("etcd", "http", 1);
    for status in [307, 308] {
        let (server, _) = redirecting(status, etcd.clone());
        crate::works(&format!("etcd://{server}?idgen=behind_{status}_{}", std::process::id()));
    }
}
