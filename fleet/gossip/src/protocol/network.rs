//! A simulated network with scripted time, for the tests of the protocol.

use core::time::Duration;
use std::net::SocketAddr;

use idgen_core::{Scheme, UnixTime, Window};
use idgen_lease::Realm;
use idgen_snowflake::Snowflake;

use super::Protocol;
use crate::clock::Now;
use crate::status::Status;

/// Time passes in steps of this many milliseconds. A datagram takes one step.
const STEP: u64 = 20;

pub(super) const REALM: Realm = Realm::of(Scheme::of::<Snowflake>());

pub(super) struct Host {
    pub(super) protocol: Protocol,
    /// Datagrams pass only between hosts on the same side.
    pub(super) side: u8,
    pub(super) clock_ahead_millis: i64,
    /// The claims that get a window of 2 s in every step.
    pub(super) renewed: Vec<u64>,
}

#[derive(Default)]
pub(super) struct Network {
    pub(super) hosts: Vec<Host>,
    millis: u64,
    starts: u8,
}

impl Network {
    /// A fleet whose members all know each other.
    pub(super) fn of(size: usize) -> Self {
        let mut network = Self::default();
        (0..size).for_each(|host| network.start(host));
        network.run(3);
        assert!((0..size).all(|host| network.status(host).totals.members_up == size));
        network
    }

    /// Starts a process on a new host, or in place of a host's process. Host 0 is the seed.
    pub(super) fn start(&mut self, host: usize) {
        self.starts += 1;
        let address = |host| SocketAddr::from(([127, 0, 0, 1], u16::try_from(host).unwrap()));
        let mut protocol = Protocol::new(address(host), &[], [self.starts; 32], self.now_at(0));
        protocol.seeds.extend((host > 0).then(|| address(0)));
        let new = Host { protocol, side: 0, clock_ahead_millis: 0, renewed: Vec::new() };
        match self.hosts.get_mut(host) {
            Some(old) => *old = Host { side: old.side, ..new },
            None => self.hosts.push(new),
        }
    }

    pub(super) fn now(&self, host: usize) -> Now {
        self.now_at(self.hosts[host].clock_ahead_millis)
    }

    pub(super) fn tick(&self, host: usize) -> u64 {
        REALM.tick_at(self.now(host).wall).unwrap()
    }

    pub(super) fn status(&self, host: usize) -> Status {
        Status::of(&self.hosts[host].protocol, self.now(host))
    }

    /// Takes a node id as a busy lease does, and returns the claim's serial number.
    pub(super) fn take(&mut self, host: usize, realm: Realm, node: u64) -> u64 {
        let now = self.now(host);
        let host = &mut self.hosts[host];
        let serial = host.protocol.ledger.begin(realm, realm.block(node, 0).unwrap(), false, now);
        host.protocol.ledger.confirm(serial, Duration::MAX);
        host.renewed.push(serial);
        serial
    }

    pub(super) fn run(&mut self, seconds: u64) {
        (0..seconds * 1_000 / STEP).for_each(|_| self.step());
    }

    fn step(&mut self) {
        self.millis += STEP;
        let mut sent = Vec::new();
        for host in &mut self.hosts {
            sent.extend(host.protocol.outbox.drain(..).map(|datagram| (host.side, datagram)));
        }

        for (side, (to, datagram)) in sent {
            let to = usize::from(to.port());
            let now = self.now(to);
            if self.hosts[to].side == side && !self.hosts[to].protocol.has_left {
                self.hosts[to].protocol.receive(&datagram, now).unwrap();
            }
        }

        for host in 0..self.hosts.len() {
            let now = self.now(host);
            let tick = self.tick(host);
            let host = &mut self.hosts[host];
            for &serial in &host.renewed {
                host.protocol.ledger.extend(serial, Window::new(tick, tick + 2_000).unwrap());
            }
            host.protocol.advance(now);
        }
    }

    fn now_at(&self, ahead: i64) -> Now {
        let wall = 1_800_000_000_000 + i64::try_from(self.millis).unwrap() + ahead;
        Now { wall: UnixTime::from_millis(wall), monotonic: Duration::from_millis(self.millis) }
    }
}
