//! Tests the Redis protocol, byte by byte. The step `serve` of `scripts/test` runs real clients.

use std::io::Read;

use super::peer::Peer;
use super::running::Server;

#[test]
fn counters_behave_as_in_redis() {
    let server = Server::start("");
    let mut client = Peer::connect(&server.redis);
    for (command, reply) in [
        ("AUTH old-password", "+OK"),
        ("GET a", "$-1"),
        ("EXISTS a", ":0"),
        ("incr a", ":1"),
        ("INCRBY a 50000", ":50001"), // more than both buffers hold
        ("INCRBY a 0", ":50001"),
        ("SETNX a 5", ":0"),
        ("SET b 1000 nx", "+OK"),
        ("INCR b", ":1001"),
        ("INCRBY a x", "-ERR value is not an integer or out of range"),
        ("INCR", "-ERR wrong number of arguments for 'incr' command"),
        ("GET a", "$5"),
    ] {
        assert_eq!(client.command(command), reply, "{command}");
    }
    assert_eq!(client.line(), "50001");
}

#[test]
fn no_command_moves_a_sequence_back() {
    let server = Server::start("");
    let mut client = Peer::connect(&server.redis);
    client.command("INCRBY a 9");
    for command in [
        "SET a 0",
        "DEL a",
        "DECR a",
        "INCRBY a -5",
        "EXPIRE a 0",
        "EXPIREAT a 1700000000",
        "PEXPIREAT a 99999999999",
    ] {
        assert!(client.command(command).contains("never goes back"), "{command}");
    }
    assert_eq!(client.command("INCR a"), ":10");
}

#[test]
fn a_sequence_has_no_time_to_live_and_gets_none() {
    let server = Server::start("");
    let mut client = Peer::connect(&server.redis);
    let replies = ["TTL a", "INCR a", "TTL a", "EXPIRE a 1", "PEXPIRE a 1 NX", "PTTL a"];
    assert_eq!(replies.map(|it| client.command(it)), [":-2", ":1", ":-1", ":0", ":0", ":-1"]);
    for command in ["EXPIREAT a 99999999999", "PEXPIREAT a 99999999999000 NX"] {
        assert_eq!(client.command(command), ":0");
    }
    assert_eq!(server.log().matches("'a' to expire").count(), 1);
    assert!(client.command("EVAL return(1) 1 a 1").starts_with("-ERR"));
}

#[test]
fn incrby_of_several_numbers_is_refused_if_the_step_is_above_one() {
    let server = Server::start("[sequences]\nstep = 2\noffset = 2");
    let mut client = Peer::connect(&server.redis);
    assert_eq!([client.command("INCR a"), client.command("INCRBY a 1")], [":2", ":4"]);
    assert!(client.command("INCRBY a 10").contains("steps of 2"));
    assert_eq!(client.command("INCR a"), ":6");
    assert!(client.command("INCRBY new 10").contains("steps of 2"));
}

#[test]
fn a_transaction_takes_numbers_only_at_exec() {
    let server = Server::start("");
    let mut client = Peer::connect(&server.redis);
    client
        .send("MULTI\nINCR a\nDISCARD\nMULTI\nINCR a\nDEL a\nEXEC\nMULTI\nINCR a\nINCR a\nEXEC\n");
    let expected = "+OK +QUEUED +OK +OK +QUEUED -ERR -EXECABORT +OK +QUEUED +QUEUED *2 :1 :2";
    for word in expected.split(' ') {
        assert_eq!(client.line().split(' ').next(), Some(word));
    }
}

#[test]
fn a_client_may_send_a_long_pipeline_before_it_reads() {
    let server = Server::start("client-timeout = '60s'");
    let mut client = Peer::connect(&server.redis);
    // These 15 MB exceed the buffers of the sockets in both directions.
    let text = format!("$10000\r\n{}\r\n", "x".repeat(10_000));
    client.send(format!("*2\r\n$4\r\nECHO\r\n{text}INCR a\r\n").repeat(1_500)).send("QUIT\r\n");
    let mut replies = String::new();
    client.0.read_to_string(&mut replies).unwrap();
    let expected: Vec<_> = (1..=1_500).map(|number| format!("{text}:{number}\r\n")).collect();
    assert!(replies == expected.concat() + "+OK\r\n");
}

#[test]
fn a_line_end_in_a_command_cannot_forge_a_reply() {
    let server = Server::start("");
    let mut client = Peer::connect(&server.redis);
    assert!(client.command("x\r\n:7").starts_with("-ERR"));
    assert_eq!(client.command("PING"), "+PONG");
}

#[test]
fn broken_input_gets_an_error_and_ends_the_connection() {
    let server = Server::start("");
    for (input, words) in [
        ("*1\r\n$999999999\r\n", "16 KiB"),
        ("*-1\r\n", "expected a length"),
        ("POST / HTTP/1.1\r\n\r\nINCR a\r\n", "not HTTP"),
    ] {
        let mut client = Peer::connect(&server.redis);
        assert!(client.send(input).line().contains(words), "{input}");
        assert_eq!(client.line(), "");
    }
}
