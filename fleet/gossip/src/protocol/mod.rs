//! The gossip protocol of one member, as a state machine without sockets, threads or clocks.
//! Members exchange *reports*, which list their claims: the node ids that they hold or have held.
//!
//! A *visit* is a question and its answer, each with the sender's report. A member visits all others
//! in a *round*, in random order. It visits a member out of turn if that member is new, if the two
//! seem to have the same node id, or if one of its own claims has begun or ended.

use core::time::Duration;
use std::collections::BTreeSet;
use std::net::SocketAddr;

use rand::rngs::StdRng;
use rand::seq::SliceRandom;
use rand::{RngExt, SeedableRng};

use crate::clock::{Now, Sample};
use crate::envelope::{Dropped, Envelopes};
use crate::ledger::Ledger;
use crate::message::{Identity, Message, Purpose, Report};
use crate::peers::Peers;
use crate::swim::Swim;

/// A round takes this long, if the pauses allow it.
const ROUND: Duration = Duration::from_secs(5);

/// The shortest and the longest pause between two visits of a round. The shortest bounds a member's
/// traffic: with more than 100 members, the round takes longer instead.
const PAUSES: (Duration, Duration) = (Duration::from_millis(50), Duration::from_millis(500));

/// Visits out of turn happen in bursts of this many, and this far apart.
const BURST: (usize, Duration) = (16, Duration::from_millis(20));

/// A member that seems to have our node id is asked again after this time at the earliest.
const ASK_AGAIN: Duration = Duration::from_millis(100);

/// How often the seeds that are not up get a question: while we are alone, and otherwise.
const SEED_PERIODS: (Duration, Duration) = (Duration::from_millis(500), Duration::from_secs(5));

/// A member that is down is remembered, and visited, for this long.
const MEMORY: Duration = Duration::from_secs(3_600);

/// Joining is complete once no member has come up for this long, and all have reported.
const QUIET: Duration = Duration::from_millis(300);

/// Joining ends after this time at the latest: if no member is up, and otherwise.
const JOIN_LIMITS: (Duration, Duration) = (Duration::from_secs(2), Duration::from_secs(5));

pub(crate) struct Protocol {
    pub(crate) ledger: Ledger,
    pub(crate) peers: Peers,
    /// The addresses to join, without our own.
    pub(crate) seeds: Vec<SocketAddr>,
    /// Ids per second from all our generators.
    pub(crate) rate: Option<u64>,
    /// The datagrams that the caller has to send.
    pub(crate) outbox: Vec<(SocketAddr, Vec<u8>)>,
    /// The datagrams that were dropped, for each variant of [`Dropped`].
    pub(crate) dropped: [u64; 4],
    pub(crate) sent_bytes: u64,
    pub(crate) received_bytes: u64,
    pub(crate) has_joined: bool,
    pub(crate) has_left: bool,
    swim: Swim,
    envelopes: Envelopes,
    random: StdRng,
    version: u64,
    /// The members that the present round has yet to visit, and those to visit out of turn.
    round: Vec<u64>,
    urgent: BTreeSet<u64>,
    pause: Duration,
    times: Times,
}

/// Monotonic times.
#[derive(Default)]
struct Times {
    started: Duration,
    /// When a member last came up.
    last_arrival: Duration,
    next_visit: Duration,
    next_burst: Duration,
    next_seeding: Duration,
}

impl Protocol {
    /// `seed` must be random: the member's id comes from it.
    pub(crate) fn new(address: SocketAddr, secrets: &[Vec<u8>], seed: [u8; 32], now: Now) -> Self {
        let mut random = StdRng::from_seed(seed);
        let id = random.random();
        Self {
            ledger: Ledger::new(id),
            peers: Peers::default(),
            seeds: Vec::new(),
            rate: None,
            outbox: Vec::new(),
            dropped: [0; 4],
            sent_bytes: 0,
            received_bytes: 0,
            has_joined: false,
            has_left: false,
            swim: Swim::new(Identity { id, generation: 0, address }, StdRng::from_rng(&mut random)),
            envelopes: Envelopes::new(id, secrets),
            random,
            version: 0,
            round: Vec::new(),
            urgent: BTreeSet::new(),
            pause: PAUSES.1,
            times: Times { started: now.monotonic, ..Times::default() },
        }
    }

    pub(crate) fn identity(&self) -> Identity {
        self.swim.identity()
    }

    pub(crate) fn random(&mut self) -> u64 {
        self.random.random()
    }

    /// Handles a datagram from the network.
    pub(crate) fn receive(&mut self, datagram: &[u8], now: Now) -> Result<(), Dropped> {
        self.received_bytes += datagram.len() as u64;
        let handled = self.envelopes.open(datagram, now.monotonic).and_then(|body| {
            match Message::decode(body).ok_or(Dropped::Malformed)? {
                Message::Swim(packet) if !self.swim.receive(&packet) => Err(Dropped::Malformed),
                Message::Report(report) if report.member.id != self.identity().id => {
                    self.read(&report, now);
                    Ok(())
                }
                _ => Ok(()),
            }
        });
        self.follow_swim(now);
        handled.inspect_err(|&reason| self.dropped[reason as usize] += 1)
    }

    /// Does what is due, and returns the monotonic time at which it should be called again.
    pub(crate) fn advance(&mut self, now: Now) -> Duration {
        if self.has_left {
            return Duration::MAX;
        }

        let next_timer = self.swim.run_timers(now.monotonic).unwrap_or(Duration::MAX);
        self.follow_swim(now);

        if core::mem::take(&mut self.ledger.has_changed) {
            self.urgent.extend(self.peers.up().map(|peer| peer.identity.id));
        }
        if now.monotonic >= self.times.next_seeding {
            self.ask_seeds(now);
        }
        if now.monotonic >= self.times.next_visit {
            self.continue_round(now);
        }
        if now.monotonic >= self.times.next_burst && !self.urgent.is_empty() {
            self.times.next_burst = now.monotonic + BURST.1;
            for _ in 0..BURST.0 {
                if let Some(member) = self.urgent.pop_first() {
                    self.visit(member, now);
                }
            }
        }

        self.has_joined = self.has_joined || self.is_join_complete(now.monotonic);
        let is_busy = !self.urgent.is_empty() || !self.has_joined;
        let soon = if is_busy { now.monotonic + BURST.1 } else { Duration::MAX };
        next_timer.min(self.times.next_visit).min(self.times.next_seeding).min(soon)
    }

    /// Visits a member now.
    pub(crate) fn visit(&mut self, member: u64, now: Now) {
        let Some(peer) = self.peers.all.get_mut(&member).filter(|peer| !peer.is_gone) else {
            return;
        };
        peer.asked = Some(now.monotonic);
        let address = peer.identity.address;
        self.report(address, Purpose::Question { sent: now.monotonic_micros() }, now);
    }

    /// Sends the last report to all members.
    pub(crate) fn leave(&mut self, now: Now) {
        if core::mem::replace(&mut self.has_left, true) {
            return;
        }

        for address in self.peers.up().map(|peer| peer.identity.address).collect::<Vec<_>>() {
            self.report(address, Purpose::Farewell, now);
        }
        self.swim.leave();
        self.follow_swim(now);
    }

    /// Handles another member's report: stores its claims, checks them against ours, and replies.
    fn read(&mut self, report: &Report, now: Now) {
        let Report { purpose, member, version, .. } = *report;
        let answer = match purpose {
            Purpose::Answer { asker, sent, wall } if asker == self.identity().id => {
                Some((sent, wall))
            }
            _ => None,
        };
        let Some(peer) = self.peers.entry(member, now.monotonic) else { return };

        // Compare each claim with ours, unless we already have a newer version of it.
        let mut must_ask = false;
        for claim in &report.claims {
            if peer.learn(claim, version) {
                must_ask |= self.ledger.review(member, claim, answer.map(|(sent, _)| sent), now);
            }
        }
        must_ask &= peer.asked.is_none_or(|asked| now.monotonic >= asked + ASK_AGAIN);

        // Update what we know about the member. A relayed report did not come from the member
        // itself.
        if purpose != Purpose::Relayed {
            peer.reported = Some(now.monotonic);
            peer.rate = report.rate;
        }
        peer.is_gone |= purpose == Purpose::Farewell;
        let was_up = peer.is_up;
        let is_first_answer = answer.is_some() && peer.clock.is_none();
        if let Some((sent, wall)) = answer {
            peer.clock = Some(Sample::new(sent, wall, now).or_better(peer.clock));
        }

        if let Purpose::Question { sent } = purpose {
            let answer = Purpose::Answer { asker: member.id, sent, wall: now.wall_micros() };
            self.report(member.address, answer, now);
        }
        if must_ask {
            self.visit(member.id, now);
        }
        if is_first_answer {
            self.peers.succeed(member);
        }

        // The member has contacted us itself, so it is running. Tell SWIM, and forward any claims
        // of other members that conflict with its own.
        if !matches!(purpose, Purpose::Relayed | Purpose::Farewell) {
            if !was_up {
                self.swim.meet(member);
            }
            if !was_up && answer.is_some() {
                self.swim.announce(member);
            }
            for relayed in self.peers.relays_for(member.id) {
                self.send(member.address, &Message::Report(relayed).encode());
            }
        }
    }

    /// Sends the packets that SWIM has queued, and applies its news about members that are up or
    /// down.
    fn follow_swim(&mut self, now: Now) {
        while let Some((member, packet)) = self.swim.next_packet() {
            self.send(member.address, &Message::Swim(packet).encode());
        }

        while let Some((member, is_up)) = self.swim.next_change() {
            if let Some(peer) = self.peers.entry(member, now.monotonic) {
                peer.is_up = is_up;
            }
            if member.address == self.identity().address {
                self.peers.succeed(self.identity());
            } else if is_up {
                self.urgent.insert(member.id);
                self.times.last_arrival = now.monotonic;
            }
        }
    }

    fn continue_round(&mut self, now: Now) {
        if self.round.is_empty() {
            let long_ago = now.monotonic.saturating_sub(MEMORY);
            self.peers.forget(long_ago);
            self.envelopes.forget(long_ago);

            // Members that are down get visits too. That is how a partition heals.
            let members = self.peers.all.values().filter(|peer| !peer.is_gone);
            self.round = members.map(|peer| peer.identity.id).collect();
            self.round.shuffle(&mut self.random);
            let count = u32::try_from(self.round.len()).unwrap_or(u32::MAX).max(1);
            self.pause = (ROUND / count).clamp(PAUSES.0, PAUSES.1);
        }

        self.times.next_visit = now.monotonic + self.pause;
        if let Some(member) = self.round.pop() {
            self.visit(member, now);
        }
    }

    fn ask_seeds(&mut self, now: Now) {
        let is_alone = self.peers.up().next().is_none();
        self.times.next_seeding =
            now.monotonic + if is_alone { SEED_PERIODS.0 } else { SEED_PERIODS.1 };

        // One DNS name can resolve to every member, so ask at most one burst of random seeds.
        self.seeds.shuffle(&mut self.random);
        let missing = self.seeds.iter().copied().filter(|&seed| !self.peers.is_up_at(seed));
        for seed in missing.take(BURST.0).collect::<Vec<_>>() {
            self.report(seed, Purpose::Question { sent: now.monotonic_micros() }, now);
        }
    }

    fn is_join_complete(&self, now: Duration) -> bool {
        let waited = now.saturating_sub(self.times.started);
        if self.peers.up().next().is_none() {
            return waited >= JOIN_LIMITS.0;
        }
        let is_quiet = now >= self.times.last_arrival + QUIET;
        waited >= JOIN_LIMITS.1 || (is_quiet && self.peers.up().all(|peer| peer.reported.is_some()))
    }

    fn report(&mut self, to: SocketAddr, purpose: Purpose, now: Now) {
        self.version += 1;
        let member = self.identity();
        let version = self.version;
        let claims = self.ledger.announced(now);
        for body in (Report { purpose, member, version, rate: self.rate, claims }).bodies() {
            self.send(to, &body);
        }
    }

    fn send(&mut self, to: SocketAddr, body: &[u8]) {
        let datagram = self.envelopes.seal(body);
        self.sent_bytes += datagram.len() as u64;
        self.outbox.push((to, datagram));
    }
}

#[cfg(test)]
mod network;
#[cfg(test)]
mod tests;
