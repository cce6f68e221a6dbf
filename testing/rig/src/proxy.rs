//! A TCP proxy that delays, loses and redirects data.

use std::fmt;
use std::io::{Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::SeqCst};
use std::sync::{Arc, Mutex, Weak, mpsc};
use std::thread;
use std::time::Duration;

use idgen_core::clock::{Clock, SystemClock};

use crate::split::{Split, Splitter};

/// Forwards connections to a server. It runs until the process ends.
pub struct Proxy {
    address: String,
    route: Arc<Route>,
}

/// What one side of a connection has sent.
#[derive(Debug)]
pub struct Chunk<'a> {
    /// The number of the connection, from 0.
    pub connection: usize,
    /// Whether the server has sent it.
    pub is_answer: bool,
    bytes: &'a [u8],
}

/// What the proxy does with a [`Chunk`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    /// The chunk arrives.
    Pass,
    /// The chunk is lost.
    Lose,
    /// The chunk is lost, and the connection ends.
    Close,
    /// The chunk is lost. From now on the connection passes on nothing, not even its end, as after
    /// a power cut.
    Vanish,
    /// As `Vanish`, but this chunk still arrives.
    PassAndVanish,
}

type Rule = Box<dyn FnMut(&Chunk<'_>) -> Fate + Send>;

struct Route {
    /// Host and port.
    server: Mutex<String>,
    rule: Mutex<Rule>,
    delay: Mutex<Duration>,
    split: Mutex<Option<Split>>,
    /// All connections so far, by their number.
    connections: Mutex<Vec<Weak<Connection>>>,
    round_trips: AtomicUsize,
    vanished: AtomicUsize,
}

/// The threads of both directions own it, so it lives until both have ended.
struct Connection {
    number: usize,
    client: TcpStream,
    server: TcpStream,
    has_server_spoken_last: AtomicBool,
    has_vanished: AtomicBool,
}

impl Chunk<'_> {
    /// Whether the client has sent this chunk, and it contains the text.
    pub fn asks(&self, text: &str) -> bool {
        !self.is_answer && self.bytes.windows(text.len()).any(|part| part == text.as_bytes())
    }
}

impl Proxy {
    /// Starts a proxy for the server in this URL.
    pub fn in_front_of(address: &str) -> Self {
        Self::listening_on("127.0.0.1:0", address)
    }

    /// Like [`Self::in_front_of`], on this host and port.
    pub fn listening_on(own: &str, address: &str) -> Self {
        let server = host_and_port(address);
        let listener = TcpListener::bind(own).unwrap();
        let address = address.replace(server, &listener.local_addr().unwrap().to_string());
        let route = Arc::new(Route {
            server: Mutex::new(server.into()),
            rule: Mutex::new(Box::new(|_| Fate::Pass)),
            delay: Mutex::default(),
            split: Mutex::default(),
            connections: Mutex::default(),
            round_trips: AtomicUsize::new(0),
            vanished: AtomicUsize::new(0),
        });
        let served = Arc::clone(&route);
        thread::spawn(move || listener.incoming().flatten().for_each(|it| served.connect(it)));
        Self { address, route }
    }

    /// The server's URL, with the proxy's port.
    pub fn address(&self) -> &str {
        &self.address
    }

    /// Lets the rule decide the fate of each chunk, instead of the rule so far.
    pub fn set_rule(&self, rule: impl FnMut(&Chunk<'_>) -> Fate + Send + 'static) {
        *self.route.rule.lock().unwrap() = Box::new(rule);
    }

    /// Ends the rule.
    pub fn pass_all(&self) {
        self.set_rule(|_| Fate::Pass);
    }

    /// Sets a rule: a connection ends instead of delivering an answer.
    pub fn lose_answers(&self) {
        self.set_rule(|chunk| if chunk.is_answer { Fate::Close } else { Fate::Pass });
    }

    /// Sets a rule: a client vanishes after it has sent this text.
    pub fn vanish_after(&self, text: &'static str) {
        self.set_rule(|chunk| if chunk.asks(text) { Fate::PassAndVanish } else { Fate::Pass });
    }

    /// Sets a rule: the present connections lose all data, as in a firewall that has forgotten them.
    pub fn silence(&self) {
        let present = self.route.connections.lock().unwrap().len();
        self.set_rule(move |chunk| match chunk.connection < present {
            true => Fate::Lose,
            false => Fate::Pass,
        });
    }

    /// Delays each answer, as if the server were far away.
    pub fn delay(&self, round_trip: Duration) {
        *self.route.delay.lock().unwrap() = round_trip;
    }

    /// Ends all connections, and forwards new ones to the server in this URL.
    pub fn redirect_to(&self, address: &str) {
        *self.route.server.lock().unwrap() = host_and_port(address).into();
        self.route.end_connections();
    }

    /// Ends all connections. New ones send this share of their plain reads to the MariaDB or MySQL in
    /// this URL, whose answers pass no rule.
    pub fn split_reads(&self, replica: &str, percent: u64) {
        let replica = host_and_port(replica).into();
        *self.route.split.lock().unwrap() = Some(Split { replica, percent });
        self.route.end_connections();
    }

    /// How many connections are open.
    pub fn connections(&self) -> usize {
        self.route.open_connections().len()
    }

    /// How many connections have vanished.
    pub fn vanished(&self) -> usize {
        self.route.vanished.load(SeqCst)
    }

    /// The round trips since the last call. One ends with the first answer to a client's chunks.
    pub fn take_round_trips(&self) -> usize {
        self.route.round_trips.swap(0, SeqCst)
    }
}

impl fmt::Debug for Proxy {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Proxy").field("address", &self.address).finish_non_exhaustive()
    }
}

impl Route {
    fn open_connections(&self) -> Vec<Arc<Connection>> {
        self.connections.lock().unwrap().iter().filter_map(Weak::upgrade).collect()
    }

    fn end_connections(&self) {
        for connection in self.open_connections() {
            _ = connection.client.shutdown(Shutdown::Both);
            _ = connection.server.shutdown(Shutdown::Both);
        }
    }

    fn connect(self: &Arc<Self>, client: TcpStream) {
        let server = self.server.lock().unwrap().clone();
        let Ok(server) = TcpStream::connect(server) else { return };
        let mut connections = self.connections.lock().unwrap();
        let connection = Arc::new(Connection {
            number: connections.len(),
            client,
            server,
            has_server_spoken_last: AtomicBool::new(true),
            has_vanished: AtomicBool::new(false),
        });
        connections.push(Arc::downgrade(&connection));
        for is_answer in [false, true] {
            let (route, connection) = (Arc::clone(self), Arc::clone(&connection));
            thread::spawn(move || route.forward(&connection, is_answer));
        }
    }

    /// Runs one direction of a connection. A second thread writes, so that delays do not add up.
    fn forward(&self, connection: &Connection, is_answer: bool) {
        let (mut from, mut to) = match is_answer {
            true => (&connection.server, &connection.client),
            false => (&connection.client, &connection.server),
        };
        _ = to.set_nodelay(true);
        let split = if is_answer { None } else { self.split.lock().unwrap().clone() };
        let mut splitter =
            split.map(|split| Splitter::new(&split, connection.number, from).unwrap());
        let (sender, on_the_way) = mpsc::channel::<(Duration, Vec<u8>)>();
        thread::scope(|scope| {
            scope.spawn(move || {
                for (due, bytes) in on_the_way {
                    SystemClock.wait(due.saturating_sub(SystemClock.monotonic()));
                    _ = to.write_all(&bytes);
                }
            });
            let mut buffer = vec![0; 65_536];
            while let Ok(length @ 1..) = from.read(&mut buffer) {
                let bytes = &buffer[..length];
                let chunk = Chunk { connection: connection.number, is_answer, bytes };
                match self.decide(connection, &chunk) {
                    Fate::Pass | Fate::PassAndVanish => {}
                    Fate::Lose | Fate::Vanish => continue,
                    Fate::Close => break,
                }
                match splitter.as_mut().map(|splitter| splitter.divert(bytes)) {
                    Some(Ok(true)) => continue,
                    Some(Err(_)) => break,
                    Some(Ok(false)) | None => {}
                }
                let delay = if is_answer { *self.delay.lock().unwrap() } else { Duration::ZERO };
                _ = sender.send((SystemClock.monotonic() + delay, bytes.to_vec()));
            }
            drop(sender);
        });
        _ = from.shutdown(Shutdown::Both);
        if !connection.has_vanished.load(SeqCst) {
            _ = to.shutdown(Shutdown::Both);
        }
    }

    /// Asks the rule, and counts.
    fn decide(&self, connection: &Connection, chunk: &Chunk<'_>) -> Fate {
        if connection.has_vanished.load(SeqCst) {
            return Fate::Lose;
        }
        if !connection.has_server_spoken_last.swap(chunk.is_answer, SeqCst) && chunk.is_answer {
            self.round_trips.fetch_add(1, SeqCst);
        }
        let fate = self.rule.lock().unwrap()(chunk);
        if matches!(fate, Fate::Vanish | Fate::PassAndVanish) {
            connection.has_vanished.store(true, SeqCst);
            self.vanished.fetch_add(1, SeqCst);
        }
        fate
    }
}

fn host_and_port(url: &str) -> &str {
    let rest = url.split_once("://").unwrap().1;
    let rest = rest.rsplit_once('@').map_or(rest, |(_, rest)| rest);
    rest.split(['/', '?']).next().unwrap()
}
