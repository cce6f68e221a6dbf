//! This test client sends raw bytes, including bytes that a client library would refuse to send.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::time::Duration;

use serde_json::Value;

pub(crate) struct Peer(pub(crate) BufReader<TcpStream>);

/// An HTTP response.
#[derive(Debug)]
pub(crate) struct Reply {
    pub(crate) status: u16,
    headers: Vec<String>,
    pub(crate) body: Vec<u8>,
}

impl Peer {
    pub(crate) fn connect(address: &str) -> Self {
        let stream = TcpStream::connect(address).unwrap();
        stream.set_read_timeout(Some(Duration::from_secs(90))).unwrap();
        stream.set_write_timeout(Some(Duration::from_secs(90))).unwrap();
        Self(BufReader::new(stream))
    }

    pub(crate) fn send(&mut self, bytes: impl AsRef<[u8]>) -> &mut Self {
        self.0.get_mut().write_all(bytes.as_ref()).unwrap();
        self
    }

    /// The next line without its end; empty if the server has closed the connection.
    pub(crate) fn line(&mut self) -> String {
        let mut line = String::new();
        self.0.read_line(&mut line).unwrap();
        line.trim_end().into()
    }

    /// Sends a command of the Redis protocol, and returns the first line of the reply.
    pub(crate) fn command(&mut self, command: &str) -> String {
        let words: Vec<_> =
            command.split(' ').map(|word| format!("${}\r\n{word}\r\n", word.len())).collect();
        self.send(format!("*{}\r\n{}", words.len(), words.concat())).line()
    }

    pub(crate) fn request(&mut self, line: &str, headers: &str, body: &str) -> Reply {
        let len = body.len();
        self.send(format!("{line} HTTP/1.1\r\n{headers}content-length: {len}\r\n\r\n{body}"))
            .reply()
    }

    pub(crate) fn reply(&mut self) -> Reply {
        let mut reply = self.head();
        self.0.read_exact(&mut reply.body).unwrap();
        reply
    }

    /// Reads a response's status and headers, and leaves its body unread. The `Reply` gets a
    /// placeholder body of zeros, with the announced length.
    pub(crate) fn head(&mut self) -> Reply {
        let status = self.line().split(' ').nth(1).expect("a response").parse().unwrap();
        let headers = std::iter::repeat_with(|| self.line()).take_while(|line| !line.is_empty());
        let mut reply = Reply { status, headers: headers.collect(), body: Vec::new() };
        reply.body = vec![0; reply.header("content-length").unwrap().parse().unwrap()];
        reply
    }
}

impl Reply {
    pub(crate) fn header(&self, name: &str) -> Option<&str> {
        self.headers.iter().find_map(|line| line.strip_prefix(name)?.strip_prefix(": "))
    }

    pub(crate) fn text(&self) -> &str {
        str::from_utf8(&self.body).unwrap()
    }

    pub(crate) fn json(&self) -> Value {
        serde_json::from_slice(&self.body).unwrap()
    }

    /// Checks that the reply is a refusal with `status`, and that its error contains `words`.
    #[track_caller]
    pub(crate) fn assert_refused(&self, status: u16, words: &str) {
        let (found, error) = (self.status, self.json()["error"].to_string());
        assert!(found == status && error.contains(words), "{found} {error}");
    }
}
