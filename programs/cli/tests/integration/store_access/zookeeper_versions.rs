//! ZooKeeper's records after billions of writes.
//!
//! A version is a 32-bit number that wraps, and −1 in a request matches any version. The test ages
//! records by appending transactions to the log of a stopped server.

use std::fs;
use std::path::PathBuf;

use idgen::Place;
use idgen_rig::{ZooKeeper, wait_until};

use crate::fleet_changes::machine::{Machine, parsed};

const NAMESPACE: &str = "/idgen/snowflake";
const NODE_7: &str = "/idgen/snowflake/7-0";

/// The transactions of a server that has not been restarted.
struct Log {
    path: PathBuf,
    bytes: Vec<u8>,
    last_zxid: u64,
}

impl Log {
    /// After the file's header, each entry has a checksum of 8 bytes, a length of 4, the
    /// transaction and a `B`. Zeros fill the rest of the file.
    fn read(server: &ZooKeeper) -> Self {
        let path = server.folder.path().join("version-2/log.1");
        let mut bytes = fs::read(&path).unwrap();
        let mut end = 16;
        let mut last_zxid = 0;
        while length_at(&bytes, end + 8) > 0 {
            // The transaction begins with its session, its request's number and its id.
            last_zxid = u64::from_be_bytes(bytes[end + 24..end + 32].try_into().unwrap());
            end += 12 + length_at(&bytes, end + 8) + 1;
        }
        bytes.truncate(end);
        Self { path, bytes, last_zxid }
    }

    /// Returns the last record that was written to this node.
    fn record(&self, node: &str) -> Vec<u8> {
        let name = with_length(node.as_bytes());
        let starts = (0..self.bytes.len()).filter(|&at| self.bytes[at..].starts_with(&name));
        // In a check, a small version follows the name instead.
        let mut records = starts.map(|at| at + name.len());
        let at = records.rfind(|&at| length_at(&self.bytes, at) > 16).unwrap();
        self.bytes[at + 4..][..length_at(&self.bytes, at)].into()
    }

    /// Appends a `setData` that keeps the node's record, and gives it this version.
    fn set_version(&mut self, node: &str, version: i32) {
        const SET_DATA: u32 = 5;

        self.last_zxid += 1;
        let transaction = [
            &[0; 12][..],
            &self.last_zxid.to_be_bytes(),
            &[0; 8],
            &SET_DATA.to_be_bytes(),
            &with_length(node.as_bytes()),
            &with_length(&self.record(node)),
            &version.to_be_bytes(),
        ]
        .concat();

        self.bytes.extend(adler32(&transaction).to_be_bytes());
        self.bytes.extend(with_length(&transaction));
        self.bytes.push(b'B');
        fs::write(&self.path, &self.bytes).unwrap();
    }
}

fn length_at(bytes: &[u8], at: usize) -> usize {
    u32::from_be_bytes(bytes[at..at + 4].try_into().unwrap()) as usize
}

fn with_length(bytes: &[u8]) -> Vec<u8> {
    [&u32::try_from(bytes.len()).unwrap().to_be_bytes(), bytes].concat()
}

fn adler32(bytes: &[u8]) -> u64 {
    let mut low = 1;
    let mut high = 0;
    for &byte in bytes {
        low = (low + u64::from(byte)) % 65_521;
        high = (high + low) % 65_521;
    }
    high << 16 | low
}

#[test]
#[ignore = "needs ZooKeeper: scripts/test proxies"]
fn a_write_stays_conditional_when_its_version_wraps() {
    let mut server = ZooKeeper::start();
    let machine = Machine::new();
    let address = format!("zookeeper://127.0.0.1:{}", server.port);
    let wait_for_server = || {
        let list = format!("sequence list --store {address}");
        wait_until("the server serves", || machine.run(&list).is_ok());
    };
    wait_for_server();
    let store = machine.setup(&address);
    let run = |line: &str| machine.ok(&format!("{line} --store {store}"));
    run("sequence create orders");
    run("sequence create invoices");
    let first_id = parsed(&run("generate --node 7"));

    let sequences = || Place::at(&store).unwrap().sequence_store();
    let keys: Vec<_> = sequences().entries().unwrap().into_iter().map(|entry| entry.key).collect();
    let [orders, invoices] =
        ["orders", "invoices"].map(|name| keys.iter().find(|key| key.starts_with(name)).unwrap());

    server.daemon.kill();
    let mut log = Log::read(&server);
    for node in [&format!("/idgen.sequences.d/{orders}"), NAMESPACE, NODE_7] {
        log.set_version(node, -1);
    }
    log.set_version(&format!("/idgen.sequences.d/{invoices}"), i32::MAX);
    server.daemon.restart();
    wait_for_server();

    // Of two writers that have read the same record, only the first may succeed.
    let sequences = sequences();
    let read = sequences.read(orders).unwrap();
    assert_eq!(read.version, "-1");
    let text = read.text.as_deref().unwrap();
    assert_eq!([(); 2].map(|()| sequences.replace(&read, text).unwrap()), [true, false]);
    assert_eq!(run("sequence next orders"), "1\n");

    assert!(parsed(&run("generate --node 7")) > first_id);

    // The check tests its permissions with writes that must fail, whatever a node's version is.
    run("store check");
    assert_eq!(run("sequence next invoices"), "1\n");
}
