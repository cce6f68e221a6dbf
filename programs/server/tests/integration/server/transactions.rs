//! Tests `GET` within `MULTI`, and the log of the sequences that Redis clients create.

use std::thread;

use super::peer::Peer;
use super::running::Server;

/// Runs the commands as a transaction. Returns the value of each reply, or `nil` or `error`.
fn transaction(client: &mut Peer, commands: &[&str]) -> Vec<String> {
    client.send(format!("MULTI\n{}\nEXEC\n", commands.join("\n")));
    let preamble: Vec<_> = (0..commands.len() + 2).map(|_| client.line()).collect();
    assert_eq!(preamble.last().unwrap(), &format!("*{}", commands.len()));

    let mut value = || match client.line().split_at(1) {
        ("$", "-1") => "nil".into(),
        ("$", _) => client.line(),
        ("-", _) => "error".into(),
        (_, number) => number.into(),
    };
    commands.iter().map(|_| value()).collect()
}

#[test]
fn concurrent_transactions_read_only_their_own_numbers() {
    let server = Server::start("");
    let take_blocks = || {
        let mut client = Peer::connect(&server.redis);
        client.command("INCR k");
        for _ in 0..200 {
            let replies = transaction(&mut client, &["GET k", "INCRBY k 1000", "GET k"]);
            let last: u64 = replies[1].parse().unwrap();
            assert_eq!(replies, [last - 1_000, last, last].map(|number| number.to_string()));
        }
    };
    thread::scope(|scope| (0..4).for_each(|_| drop(scope.spawn(take_blocks))));
}

#[test]
fn a_new_counter_reads_as_nil_only_if_it_starts_at_one() {
    let commands = ["GET a", "GET b", "INCR a", "GET a", "INCR a", "GET a"];
    for (config, expected) in
        [("", "nil nil 1 1 2 2"), ("[sequences]\nstep = 5\noffset = 2", "0 nil 2 2 7 7")]
    {
        let server = Server::start(config);
        assert_eq!(transaction(&mut Peer::connect(&server.redis), &commands).join(" "), expected);
    }
}

#[test]
fn a_key_reads_as_nil_before_the_transaction_creates_it() {
    let server = Server::start("");
    let commands = ["GET a", "SETNX a 5", "GET a", "INCR a"];
    assert_eq!(transaction(&mut Peer::connect(&server.redis), &commands), ["nil", "1", "5", "6"]);
}

#[test]
fn failed_and_empty_increments_do_not_count() {
    let server = Server::start("[sequences]\nstep = 2\noffset = 2");
    let commands = ["GET a", "INCRBY a 0", "INCRBY a 10"];
    assert_eq!(transaction(&mut Peer::connect(&server.redis), &commands), ["nil", "0", "error"]);
}

#[test]
fn new_sequences_are_logged_at_a_limited_rate() {
    let server = Server::start("");
    let mut client = Peer::connect(&server.redis);
    client.command("SETNX old 5000");
    for number in 0..60 {
        client.command(&format!("INCR new-{}", number / 2));
    }

    let log = server.log();
    assert!(log.contains("created the sequence 'old', starting from 5001"), "{log}");
    assert_eq!(log.matches("created the sequence 'new-0', starting from 1").count(), 1, "{log}");
    assert_eq!(log.matches("created the sequence").count(), 20, "{log}");
}
