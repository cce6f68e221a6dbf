//! Processes that send each other messages, each with a different clock.
//!
//! `cargo run -p idgen-lamport --example messages` starts five processes of this program. Their
//! clocks differ by up to 160 ms. They exchange datagrams, each with the Lamport id and the hybrid
//! id of its send event. Before it sends the next datagram, a process receives all datagrams that
//! have arrived. At the end the program compares the logs: the ids of each receive event must be
//! greater than the ids of the matching send event.

use std::collections::HashSet;
use std::env;
use std::error::Error;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, UdpSocket};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use idgen_core::clock::{Clock, SystemClock};
use idgen_core::generator::Builder;
use idgen_core::{Id, UnixTime, Window};
use idgen_lamport::{Hlc, Lamport, LogicalClock};

const PROCESSES: u64 = 5;
const MESSAGES: u64 = 200;

fn main() -> Result<(), Box<dyn Error>> {
    match env::args().nth(1) {
        None => {
            let program = env::current_exe()?;
            report(&run_processes(|node| {
                let mut command = Command::new(&program);
                command.arg(node.to_string());
                command
            })?)
        }
        Some(node) => exchange(node.parse()?),
    }
}

// ---- one process -------------------------------------------------------------------

/// The system's clock, wrong by this many milliseconds.
struct WrongBy(i64);

impl Clock for WrongBy {
    fn wall(&self) -> UnixTime {
        UnixTime::from_nanos(SystemClock.wall().as_nanos() + i128::from(self.0) * 1_000_000)
    }

    fn monotonic(&self) -> Duration {
        SystemClock.monotonic()
    }

    fn wait(&self, duration: Duration) {
        SystemClock.wait(duration);
    }
}

/// Runs one process. It sends messages to the others in turn, receives their messages, and prints a
/// log.
pub(crate) fn exchange(node: u64) -> Result<(), Box<dyn Error>> {
    let lamport = Lamport::builder().node(node).window(Window::from_start(0)).shared()?;
    let wrong = WrongBy(40 * (i64::try_from(node)? - 2));
    let hybrid = Builder::<Hlc>::on(wrong).max_drift(Hlc::MAX_OFFSET).node(node);
    let hybrid = hybrid.window(Window::from_start(0)).shared()?;

    let socket = UdpSocket::bind("127.0.0.1:0")?;
    let mut out = io::stdout().lock();
    writeln!(out, "{}", socket.local_addr()?)?;
    out.flush()?;
    let mut line = String::new();
    io::stdin().read_line(&mut line)?;
    let peers: Vec<SocketAddr> =
        line.split_whitespace().map(str::parse).collect::<Result<_, _>>()?;

    // After sending its last message, a process keeps receiving until nothing has arrived for
    // 300 ms. Later messages are lost.
    socket.set_read_timeout(Some(Duration::from_millis(300)))?;
    let turns = peers.iter().cycle().skip(usize::try_from(node)?);
    for (_, to) in (0..MESSAGES).zip(turns) {
        let count = lamport.tick()?;
        let time = hybrid.tick()?;
        writeln!(out, "sent {count} {time}")?;
        socket.send_to(format!("{count} {time}").as_bytes(), to)?;
        socket.set_nonblocking(true)?;
        while receive(&socket, &lamport, &hybrid, &mut out)? {}
    }
    socket.set_nonblocking(false)?;
    while receive(&socket, &lamport, &hybrid, &mut out)? {}
    Ok(())
}

/// Receives one message, if there is one.
fn receive(
    socket: &UdpSocket,
    lamport: &impl LogicalClock<Scheme = Lamport>,
    hybrid: &impl LogicalClock<Scheme = Hlc>,
    out: &mut impl Write,
) -> Result<bool, Box<dyn Error>> {
    let mut buffer = [0; 100];
    let Ok(len) = socket.recv(&mut buffer) else { return Ok(false) };
    let message = std::str::from_utf8(&buffer[..len])?;
    let (count, time) = message.split_once(' ').ok_or("a message is two ids")?;
    lamport.observe(count.parse()?)?;
    hybrid.observe(time.parse()?)?;
    writeln!(out, "heard {} {} {message}", lamport.tick()?, hybrid.tick()?)?;
    Ok(true)
}

// ---- the process that starts them --------------------------------------------------

/// Starts the processes, sends the list of all addresses to each process, and collects their logs.
/// `command` gives the command that runs `exchange` for a node id.
pub(crate) fn run_processes(
    command: impl Fn(u64) -> Command,
) -> Result<Vec<Vec<String>>, Box<dyn Error>> {
    let start = |node| command(node).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn();
    let mut processes = (0..PROCESSES).map(start).collect::<io::Result<Vec<Child>>>()?;
    let mut readers = Vec::new();
    let mut addresses = Vec::new();
    for process in &mut processes {
        let mut reader = BufReader::new(process.stdout.take().ok_or("no output")?);
        let mut lines = reader.by_ref().lines().map_while(Result::ok);
        addresses.push(lines.find(|line| line.parse::<SocketAddr>().is_ok()).ok_or("no address")?);
        readers.push(reader);
    }
    for process in &mut processes {
        let mut input = process.stdin.take().ok_or("no input")?;
        writeln!(input, "{}", addresses.join(" "))?;
    }
    // A process blocks when its output pipe is full, so read all pipes at the same time.
    let logs: io::Result<Vec<_>> = std::thread::scope(|scope| {
        let read = |reader: BufReader<_>| scope.spawn(|| reader.lines().collect::<io::Result<_>>());
        let readers: Vec<_> = readers.into_iter().map(read).collect();
        let lost = |_| Err(io::Error::other("a reader panicked"));
        readers.into_iter().map(|reader| reader.join().unwrap_or_else(lost)).collect()
    });
    for mut process in processes {
        if !process.wait()?.success() {
            return Err("a process failed".into());
        }
    }
    Ok(logs?)
}

/// Checks the order of all events.
pub(crate) fn report(logs: &[Vec<String>]) -> Result<(), Box<dyn Error>> {
    let mut counts = HashSet::new();
    let mut times = HashSet::new();
    let mut sent = 0;
    let mut heard = 0;
    let mut ahead = 0;
    for log in logs {
        let mut last: Option<(Id<Lamport>, Id<Hlc>)> = None;
        for line in log {
            let words: Vec<_> = line.split_whitespace().collect();
            let event: (Id<Lamport>, Id<Hlc>) = (words[1].parse()?, words[2].parse()?);
            assert!(last.is_none_or(|(count, time)| count < event.0 && time < event.1), "{line}");
            assert!(counts.insert(event.0) && times.insert(event.1), "an id was repeated: {line}");
            last = Some(event);
            if let [_, _, _, count, time] = words[..] {
                let cause: (Id<Lamport>, Id<Hlc>) = (count.parse()?, time.parse()?);
                assert!(cause.0 < event.0 && cause.1 < event.1, "heard before it was sent: {line}");
                heard += 1;
                // If the receiver's clock is behind, its hybrid id gets the same millisecond as the
                // message. Count how often that happened.
                ahead += u64::from(cause.1.tick() == event.1.tick());
            } else {
                sent += 1;
            }
        }
    }
    println!("{} processes sent {sent} messages and heard {heard} of them", logs.len());
    println!("each receive event has a greater Lamport id and hybrid id than its send event");
    println!("{ahead} of them took the sender's millisecond, as the receiver's clock was behind");
    if heard == 0 { Err("no message was received".into()) } else { Ok(()) }
}
