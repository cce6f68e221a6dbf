//! A proxy that can drop a server's answers, or redirect clients to another server.

use std::io::{Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::thread;

pub(crate) struct Proxy {
    address: String,
    forwarder: Arc<Forwarder>,
}

struct Forwarder {
    /// Host and port.
    server: Mutex<String>,
    open: Mutex<Vec<TcpStream>>,
    loses: AtomicBool,
    /// `count` is the number of connections so far. The first `dead` of them deliver no more data.
    count: AtomicUsize,
    dead: AtomicUsize,
    /// The number of directions that are still open; each connection has two.
    directions: AtomicUsize,
    /// The text after which a client vanishes, and the connections whose clients have.
    last_words: Mutex<Option<&'static str>>,
    vanished: Mutex<Vec<usize>>,
}

impl Proxy {
    /// Starts a proxy on a port of its own. It forwards to the server in this address.
    pub(crate) fn in_front_of(address: &str) -> Self {
        let server = host(address);
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let own = listener.local_addr().unwrap().to_string();
        let address = address.replace(&server, &own);
        let forwarder = Forwarder {
            server: Mutex::new(server),
            open: Mutex::new(Vec::new()),
            loses: AtomicBool::new(false),
            count: AtomicUsize::new(0),
            dead: AtomicUsize::new(0),
            directions: AtomicUsize::new(0),
            last_words: Mutex::new(None),
            vanished: Mutex::new(Vec::new()),
        };
        let forwarder = Arc::new(forwarder);
        let served = Arc::clone(&forwarder);
        thread::spawn(move || {
            for client in listener.incoming().flatten() {
                let server = served.server.lock().unwrap().clone();
                let Ok(server) = TcpStream::connect(server) else { continue };
                let copy = |stream: &TcpStream| stream.try_clone().unwrap();
                served.open.lock().unwrap().extend([copy(&server), copy(&client)]);
                let (to_server, to_client) = (copy(&server), copy(&client));
                served.directions.fetch_add(2, Ordering::Relaxed);
                let number = served.count.fetch_add(1, Ordering::Relaxed);
                let forwarder = Arc::clone(&served);
                thread::spawn(move || forwarder.pass(number, client, to_server, false));
                let forwarder = Arc::clone(&served);
                thread::spawn(move || forwarder.pass(number, server, to_client, true));
            }
        });
        Self { address, forwarder }
    }

    pub(crate) fn address(&self) -> &str {
        &self.address
    }

    /// While `loses` is true, the proxy closes the connection instead of forwarding the server's
    /// answer.
    pub(crate) fn lose_answers(&self, loses: bool) {
        self.forwarder.loses.store(loses, Ordering::Relaxed);
    }

    /// Stops delivering data on the present connections without ending them, like a firewall that
    /// has forgotten them.
    pub(crate) fn silence(&self) {
        self.forwarder.dead.store(self.forwarder.count.load(Ordering::Relaxed), Ordering::Relaxed);
    }

    /// Once a client has sent this text, its connection passes on nothing, not even its end. So it
    /// is after a power cut.
    pub(crate) fn vanish_after(&self, text: Option<&'static str>) {
        *self.forwarder.last_words.lock().unwrap() = text;
    }

    /// How many clients have vanished.
    pub(crate) fn vanished(&self) -> usize {
        self.forwarder.vanished.lock().unwrap().len()
    }

    /// How many connections are open.
    pub(crate) fn connections(&self) -> usize {
        self.forwarder.directions.load(Ordering::Relaxed).div_ceil(2)
    }

    /// Ends all connections, and forwards new connections to the server that this address names.
    pub(crate) fn redirect_to(&self, address: &str) {
        *self.forwarder.server.lock().unwrap() = host(address);
        for stream in self.forwarder.open.lock().unwrap().drain(..) {
            let _ = stream.shutdown(Shutdown::Both);
        }
    }
}

/// Host and port of an address.
fn host(address: &str) -> String {
    let host = address.split_once("://").unwrap().1;
    let host = host.rsplit_once('@').map_or(host, |(_, host)| host);
    host.split(['/', '?']).next().unwrap().to_owned()
}

impl Forwarder {
    /// Passes on what one side of a connection sends.
    fn pass(&self, number: usize, mut from: TcpStream, mut to: TcpStream, is_answer: bool) {
        let mut bytes = vec![0; 65_536];
        let has_vanished = || self.vanished.lock().unwrap().contains(&number);
        while let Ok(length @ 1..) = from.read(&mut bytes) {
            if number < self.dead.load(Ordering::Relaxed) || has_vanished() {
                continue;
            }
            let last_words = self.last_words.lock().unwrap().filter(|_| !is_answer);
            if last_words.is_some_and(|it| String::from_utf8_lossy(&bytes[..length]).contains(it)) {
                self.vanished.lock().unwrap().push(number);
            }
            let is_lost = is_answer && self.loses.load(Ordering::Relaxed);
            if is_lost || to.write_all(&bytes[..length]).is_err() {
                break;
            }
        }
        self.directions.fetch_sub(1, Ordering::Relaxed);
        let _ = from.shutdown(Shutdown::Both);
        if !has_vanished() {
            let _ = to.shutdown(Shutdown::Both);
        }
    }
}
