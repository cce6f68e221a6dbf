//! Ports for servers.

use std::net::{TcpStream, UdpSocket};
use std::sync::Mutex;

/// The ports lie below those of `scripts/test`, and below those that the kernel gives to clients.
/// So a port stays free while its server is down.
const FIRST: u16 = 10_000;
const BLOCKS: u16 = 200;
const PORTS_PER_BLOCK: u16 = 50;

/// The ports that this process has claimed.
struct Claims {
    /// A UDP socket on the first port of each block. It keeps other processes from claiming the block.
    locks: Vec<UdpSocket>,
    unused: std::ops::Range<u16>,
}

static CLAIMS: Mutex<Claims> = Mutex::new(Claims { locks: Vec::new(), unused: 0..0 });

/// Returns a TCP port that no other test uses while this process runs.
pub fn free_port() -> u16 {
    let mut claims = CLAIMS.lock().unwrap();
    loop {
        match claims.unused.next() {
            // Binding the port would be a risky check: a process that another test spawns at that
            // moment could inherit the socket.
            Some(port) if !listens(port) => return port,
            Some(_) => {}
            None => claims.claim_block(),
        }
    }
}

pub(crate) fn listens(port: u16) -> bool {
    TcpStream::connect(("127.0.0.1", port)).is_ok()
}

impl Claims {
    fn claim_block(&mut self) {
        // Each process begins elsewhere, to avoid the ports of a test that has just ended.
        let start = u16::try_from(std::process::id() % u32::from(BLOCKS)).unwrap();
        let (first, lock) = (start..start + BLOCKS)
            .map(|block| FIRST + block % BLOCKS * PORTS_PER_BLOCK)
            .find_map(|first| Some((first, UdpSocket::bind(("127.0.0.1", first)).ok()?)))
            .unwrap();
        self.locks.push(lock);
        self.unused = first + 1..first + PORTS_PER_BLOCK;
    }
}
