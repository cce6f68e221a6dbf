//! Many clients ask one ordered sequence, whose store is 5 ms away.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, mpsc};
use std::time::Duration;
use std::{env, thread};

use idgen::clock::{Clock, SystemClock};
use idgen::store::RemoteStore;
use idgen_range::{Kind, Options, Sequences};

use super::process::Server;

const CONNECTIONS: usize = 800;
const ROUND_TRIP: Duration = Duration::from_millis(5);

/// Starts a proxy that delays the answers of the server at this port, and returns its own port.
fn distant(port: u16) -> u16 {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let own = listener.local_addr().unwrap().port();
    thread::spawn(move || {
        for client in listener.incoming().flatten() {
            let Ok(server) = TcpStream::connect(("127.0.0.1", port)) else { return };
            relay(client.try_clone().unwrap(), server.try_clone().unwrap(), Duration::ZERO);
            relay(server, client, ROUND_TRIP);
        }
    });
    own
}

fn relay(mut from: TcpStream, mut to: TcpStream, delay: Duration) {
    let (sender, on_the_way) = mpsc::channel();
    to.set_nodelay(true).unwrap();
    thread::spawn(move || {
        let mut bytes = [0; 16_384];
        while let Ok(len @ 1..) = from.read(&mut bytes) {
            _ = sender.send((SystemClock.monotonic() + delay, bytes[..len].to_vec()));
        }
    });
    thread::spawn(move || {
        for (due, bytes) in on_the_way {
            SystemClock.wait(Duration::saturating_sub(due, SystemClock.monotonic()));
            _ = to.write_all(&bytes);
        }
        _ = to.shutdown(Shutdown::Both);
    });
}

struct Client(BufReader<TcpStream>);

impl Client {
    fn of(replica: &Server) -> Self {
        Self(BufReader::new(TcpStream::connect(("127.0.0.1", replica.redis.number)).unwrap()))
    }

    fn ask(&mut self, name: &str) {
        self.0.get_mut().write_all(format!("INCR {name}\r\n").as_bytes()).unwrap();
    }

    fn answer(&mut self) -> Result<u64, String> {
        let mut line = String::new();
        self.0.read_line(&mut line).unwrap();
        line.trim_start_matches(':').trim_end().parse().map_err(|_| line)
    }

    /// Asks the sequence `other` for this long, and returns the 99th percentile of its waits.
    fn latency(&mut self, duration: Duration) -> Duration {
        let end = SystemClock.monotonic() + duration;
        let mut waits = Vec::new();
        while waits.is_empty() || SystemClock.monotonic() < end {
            let began = SystemClock.monotonic();
            self.ask("other");
            self.answer().unwrap();
            waits.push(SystemClock.monotonic() - began);
        }
        waits.sort_unstable();
        waits[waits.len() * 99 / 100]
    }
}

/// It prints the figures of benches/programs.md.
#[test]
#[ignore = "needs Redis: scripts/test serve"]
fn a_busy_sequence_has_no_gap_and_fails_no_other() {
    let seconds = env::var("IDGEN_TEST_BUSY_SECONDS").map_or(2, |it| it.parse().unwrap());
    let folder = tempfile::tempdir().unwrap();
    let store = Server::store(folder.path());
    let address = format!("redis://127.0.0.1:{}", distant(store.redis.number));
    let sequences =
        Sequences::new(Arc::new(RemoteStore::connect(&address).unwrap()), Options::new());
    sequences.confirm().unwrap();
    for name in ["busy", "other"] {
        sequences.create_with(name, &Kind::Ordered, None).unwrap();
    }
    let replica = Server::replica(&["--store", &address, "--generator", "ulid"]);
    let mut other = Client::of(&replica);
    let idle = other.latency(Duration::from_secs(seconds) / 2);

    let is_over = AtomicBool::new(false);
    let mut crowd: Vec<_> = (0..CONNECTIONS).map(|_| Client::of(&replica)).collect();
    let (busy, mut numbers) = thread::scope(|scope| {
        let load = scope.spawn(|| {
            let mut numbers = Vec::new();
            crowd.iter_mut().for_each(|client| client.ask("busy"));
            while !is_over.load(Ordering::Relaxed) {
                for client in &mut crowd {
                    numbers.extend(client.answer());
                    client.ask("busy");
                }
            }
            numbers.extend(crowd.iter_mut().flat_map(Client::answer));
            numbers
        });
        let busy = scope.spawn(|| other.latency(Duration::from_secs(seconds))).join();
        is_over.store(true, Ordering::Relaxed);
        (busy.unwrap(), load.join().unwrap())
    });
    numbers.sort_unstable();
    let count = numbers.len();
    assert!(count >= CONNECTIONS && numbers.into_iter().eq(1..=count as u64));
    let ratio = busy.as_secs_f64() / idle.as_secs_f64();
    println!(
        "{count} numbers; another sequence: {idle:.1?} idle, {busy:.1?} beside them, {ratio:.1} ×"
    );
}
