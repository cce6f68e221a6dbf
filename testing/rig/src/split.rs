//! Sends the reads of a MySQL connection to a replica, as ProxySQL's usual rules do: each plain
//! `SELECT` outside a transaction.
//!
//! It repeats the client's login on the replica, so the user must have no password, and the
//! connection no TLS.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::io::{self, Read, Write};
use std::net::{Shutdown, TcpStream};
use std::thread;

/// A packet begins with three bytes of length, and one that counts the packets of a command.
const HEADER_BYTES: usize = 4;
const COM_QUERY: u8 = 3;

/// Where reads go.
#[derive(Clone, Debug)]
pub(crate) struct Split {
    /// Host and port.
    pub(crate) replica: String,
    /// The share of the reads that goes there.
    pub(crate) percent: u64,
}

/// The state of one connection.
pub(crate) struct Splitter {
    replica: TcpStream,
    percent: u64,
    /// The client's end, until the login has gone to the replica.
    client: Option<TcpStream>,
    /// With `queries`, it chooses the reads, in the same way in every run.
    connection: usize,
    queries: usize,
    is_in_transaction: bool,
    /// How many bytes of the present packet are still to come, and whether they go to the replica.
    missing_bytes: usize,
    is_diverted: bool,
}

impl Splitter {
    pub(crate) fn new(split: &Split, connection: usize, client: &TcpStream) -> io::Result<Self> {
        let mut replica = TcpStream::connect(&split.replica)?;
        replica.set_nodelay(true)?;
        skip_packet(&mut replica)?; // the greeting

        Ok(Self {
            replica,
            percent: split.percent,
            client: Some(client.try_clone()?),
            connection,
            queries: 0,
            is_in_transaction: false,
            missing_bytes: 0,
            is_diverted: false,
        })
    }

    /// Takes what the client has sent. Returns whether it has gone to the replica alone.
    pub(crate) fn divert(&mut self, bytes: &[u8]) -> io::Result<bool> {
        if let Some(mut client) = self.client.take() {
            self.replica.write_all(bytes)?;
            skip_packet(&mut self.replica)?; // the answer to the login

            // A client waits for each answer, so those of the two servers never mix.
            let mut answers = self.replica.try_clone()?;
            thread::spawn(move || io::copy(&mut answers, &mut client));
            return Ok(false);
        }

        if self.missing_bytes == 0 {
            let (header, payload) = bytes.split_first_chunk().ok_or(io::ErrorKind::InvalidData)?;
            self.missing_bytes = HEADER_BYTES + payload_length(*header);
            self.is_diverted = match payload.split_first() {
                Some((&COM_QUERY, sql)) => self.goes_to_replica(&String::from_utf8_lossy(sql)),
                _ => false,
            };
        }

        self.missing_bytes = self.missing_bytes.saturating_sub(bytes.len());
        if self.is_diverted {
            self.replica.write_all(bytes)?;
        }
        Ok(self.is_diverted)
    }

    fn goes_to_replica(&mut self, sql: &str) -> bool {
        if sql.contains("START TRANSACTION") {
            self.is_in_transaction = true;
        } else if sql.contains("COMMIT;") || sql.contains("ROLLBACK") {
            self.is_in_transaction = false;
        }

        self.queries += 1;
        let hasher = BuildHasherDefault::<DefaultHasher>::default();
        let is_chosen = hasher.hash_one((self.connection, self.queries)) % 100 < self.percent;
        let is_plain_read = sql.starts_with("SELECT") && !sql.contains("FOR UPDATE");
        is_chosen && is_plain_read && !self.is_in_transaction
    }
}

impl Drop for Splitter {
    fn drop(&mut self) {
        _ = self.replica.shutdown(Shutdown::Both);
    }
}

fn payload_length([low, middle, high, _count]: [u8; HEADER_BYTES]) -> usize {
    usize::from(low) | usize::from(middle) << 8 | usize::from(high) << 16
}

fn skip_packet(server: &mut TcpStream) -> io::Result<()> {
    let mut header = [0; HEADER_BYTES];
    server.read_exact(&mut header)?;
    server.read_exact(&mut vec![0; payload_length(header)])
}
