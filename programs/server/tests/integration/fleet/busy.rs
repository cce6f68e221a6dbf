//! Many clients ask one ordered sequence, whose store is 5 ms away.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use std::{env, thread};

use idgen::clock::{Clock, SystemClock};
use idgen::store::RemoteStore;
use idgen_range::{Kind, Options, Sequences};
use idgen_rig::{Proxy, Redis};

use super::process::Server;

const CONNECTIONS: usize = 800;
const ROUND_TRIP: Duration = Duration::from_millis(5);

struct Client(BufReader<TcpStream>);

impl Client {
    fn of(replica: &Server) -> Self {
        Self(BufReader::new(TcpStream::connect(("127.0.0.1", replica.redis_port)).unwrap()))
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

/// It also prints the latency for which benches/programs.md has a goal.
#[test]
#[ignore = "needs Redis: scripts/test serve"]
fn a_busy_sequence_has_no_gap_and_fails_no_other() {
    let seconds = env::var("IDGEN_TEST_BUSY_SECONDS").map_or(2, |it| it.parse().unwrap());
    let store = Redis::durable();
    let proxy = Proxy::in_front_of(&store.address());
    proxy.delay(ROUND_TRIP);
    let address = proxy.address();
    let sequences =
        Sequences::new(Arc::new(RemoteStore::connect(address).unwrap()), Options::new());
    sequences.confirm().unwrap();
    for name in ["busy", "other"] {
        sequences.create_with(name, &Kind::Ordered, None).unwrap();
    }
    let replica = Server::replica(&["--store", address, "--generator", "ulid"]);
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
