//! Runs the protocol on a socket and a thread.
//!
//! **Invariant:** the protocol's lock is never held during a call to a store, a name server, the
//! metrics or the log.

use core::time::Duration;
use std::collections::BTreeMap;
use std::io;
use std::net::{SocketAddr, UdpSocket};
use std::sync::{Arc, Mutex, Weak};

use idgen_core::clock::{Clock, SystemClock};
use idgen_fork::IgnorePoison;

use crate::clock::Now;
use crate::envelope::{Dropped, MAX_DATAGRAM};
use crate::protocol::Protocol;
use crate::seeds::{self, invalid, is_loopback};
use crate::settings::Settings;
use crate::status::Status;

/// The shortest and the longest time for which the thread waits for a datagram.
const WAITS: (Duration, Duration) = (Duration::from_millis(1), Duration::from_millis(500));

/// How often the rates are read from the metrics.
const RATE_PERIOD: Duration = Duration::from_secs(1);

/// How often the names of seeds are looked up: while the member is alone, and otherwise.
const LOOKUP_PERIODS: (Duration, Duration) = (Duration::from_secs(2), Duration::from_secs(30));

/// A member in one process.
pub(crate) struct Running {
    pub(crate) settings: Settings,
    pub(crate) address: SocketAddr,
    socket: UdpSocket,
    protocol: Mutex<Protocol>,
}

impl Running {
    pub(crate) fn start(settings: Settings) -> io::Result<Arc<Self>> {
        let listen = settings.listen;
        let socket = UdpSocket::bind(listen).map_err(|error| {
            io::Error::new(error.kind(), format!("cannot listen for gossip on {listen}: {error}"))
        })?;

        let local = socket.local_addr()?;
        let found = seeds::resolve(&settings.seeds, listen);
        if let Some(seed) = found.iter().find(|&&seed| is_loopback(local) && !is_loopback(seed)) {
            return Err(invalid(format!(
                "gossip listens on {local}, so it cannot reach {seed}; listen on an address that \
                 the other members can reach"
            )));
        }

        let address = match settings.advertise {
            // A forked child listens on a port of its own.
            Some(address) if address.port() == 0 => SocketAddr::new(address.ip(), local.port()),
            Some(address) => address,
            None => seeds::own_address(local, &found)?,
        };

        let mut seed = [0; 32];
        getrandom::fill(&mut seed).map_err(|error| io::Error::other(error.to_string()))?;
        let mut protocol = Protocol::new(address, &settings.secrets, seed, Now::read());
        protocol.seeds = found.into_iter().filter(|&seed| seed != address).collect();
        let has_names = settings.seeds.iter().any(|seed| seed.parse::<SocketAddr>().is_err());
        protocol.has_joined = protocol.seeds.is_empty() && !has_names;

        let running = Arc::new(Self { settings, address, socket, protocol: Mutex::new(protocol) });
        if has_names {
            let weak = Arc::downgrade(&running);
            idgen_fork::spawn("idgen-lookup", move || look_up(&weak))?;
        }
        let own = Arc::clone(&running);
        idgen_fork::spawn("idgen-gossip", move || own.run())?;
        Ok(running)
    }

    /// Runs `action` on the protocol. Then sends the datagrams and reports the conflicts that it
    /// has caused.
    pub(crate) fn with<T>(&self, action: impl FnOnce(&mut Protocol, Now) -> T) -> T {
        let mut protocol = self.protocol.lock().ignore_poison();
        let result = action(&mut protocol, Now::read());

        // Send under the lock, so that datagrams leave in the order of their replay counters. This
        // is quick, because UDP does not wait for the receiver.
        for (address, datagram) in protocol.outbox.drain(..) {
            // A datagram that cannot be sent is as good as lost, and the protocol repeats itself.
            let _ = self.socket.send_to(&datagram, address);
        }

        let news = core::mem::take(&mut protocol.ledger.news);
        drop(protocol);

        for news in news {
            if news.is_collision
                && let Some(metrics) = &self.settings.metrics
            {
                metrics.meter_of(&news.conflict.realm).doubled();
            }
            self.log(&news.conflict.to_string());
        }
        result
    }

    pub(crate) fn status(&self) -> Status {
        self.with(|protocol, now| Status::of(protocol, now))
    }

    pub(crate) fn log(&self, line: &str) {
        (self.settings.log)(line);
    }

    fn run(&self) {
        // One more byte, so that a datagram that is too long does not look like one that fits.
        let mut buffer = [0; MAX_DATAGRAM + 1];
        let mut next_rates = Duration::ZERO;
        let mut has_warned = false;
        loop {
            if SystemClock.monotonic() >= next_rates {
                next_rates = SystemClock.monotonic() + RATE_PERIOD;
                self.read_rates();
            }

            let wait = self.with(|protocol, now| {
                (!protocol.has_left).then(|| protocol.advance(now).saturating_sub(now.monotonic))
            });
            let Some(wait) = wait else { return };

            let _ = self.socket.set_read_timeout(Some(wait.clamp(WAITS.0, WAITS.1)));
            let (length, source) = match self.socket.recv_from(&mut buffer) {
                Ok(received) => received,
                Err(error) if is_timeout(&error) => continue,
                Err(_) => {
                    SystemClock.wait(WAITS.0);
                    continue;
                }
            };

            let received = self.with(|protocol, now| match protocol.has_left {
                true => Ok(()),
                false => protocol.receive(&buffer[..length], now),
            });
            if received == Err(Dropped::Unauthenticated) && !has_warned {
                has_warned = true;
                self.log(&format!(
                    "gossip: a datagram from {source} is not signed with our secret; further ones \
                     are counted but not logged"
                ));
            }
        }
    }

    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "rates are counts")]
    fn read_rates(&self) {
        let Some(metrics) = &self.settings.metrics else { return };
        let rates = metrics.rates().into_iter().map(|(name, rate)| (name, rate.ceil() as u64));
        let rates: BTreeMap<_, _> = rates.collect();
        self.with(|protocol, _| {
            protocol.rate = Some(rates.values().sum());
            protocol.ledger.set_rates(&rates);
        });
    }
}

fn is_timeout(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::WouldBlock | io::ErrorKind::TimedOut)
}

/// Looks up the seeds until the member has left. It has its own thread, because a name server can
/// take seconds.
fn look_up(running: &Weak<Running>) {
    let mut pause = LOOKUP_PERIODS.0;
    loop {
        SystemClock.wait(pause);
        let Some(running) = running.upgrade() else { return };
        let mut found = seeds::resolve(&running.settings.seeds, running.settings.listen);
        found.retain(|&seed| seed != running.address);

        let is_alone = running.with(|protocol, _| {
            if !found.is_empty() {
                protocol.seeds = found;
            }
            (!protocol.has_left).then(|| protocol.peers.up().next().is_none())
        });
        let Some(is_alone) = is_alone else { return };
        pause = if is_alone { LOOKUP_PERIODS.0 } else { LOOKUP_PERIODS.1 };
    }
}
