//! Wraps the `foca` crate, which discovers members and detects their failures with the SWIM
//! protocol.

use core::num::{NonZeroU32, NonZeroUsize};
use core::time::Duration;
use std::collections::BTreeMap;

use foca::{AccumulatingRuntime, Config, Foca, Member, NoCustomBroadcast};
use foca::{OwnedNotification, PostcardCodec, Timer};
use rand::rngs::StdRng;

use crate::envelope::MAX_BODY;
use crate::message::Identity;

/// With foca's settings for this many members, a member is down after 8 s under suspicion.
const TUNED_FOR: NonZeroU32 = NonZeroU32::new(100).unwrap();

/// Leaves room for the variant and the length of [`Message::Swim`](crate::message::Message::Swim).
const MAX_PACKET: NonZeroUsize = NonZeroUsize::new(MAX_BODY - 3).unwrap();

/// The SWIM state of one member, with its timers.
///
/// Most errors from foca are ignored: they concern a single message or timer, and foca retries by
/// itself. Only a malformed message is reported to the caller.
pub(crate) struct Swim {
    foca: Foca<Identity, PostcardCodec, StdRng, NoCustomBroadcast>,
    runtime: AccumulatingRuntime<Identity>,
    /// By their monotonic time, and then in the order in which they were set.
    timers: BTreeMap<(Duration, u64), Timer<Identity>>,
    timers_set: u64,
}

impl foca::Identity for Identity {
    /// The member's random id, and not its socket address. Of two members with the same `Addr`,
    /// foca keeps the one with the higher generation. A restarted process begins at generation 0,
    /// so it could never replace its predecessor at the same socket address.
    type Addr = u64;

    fn renew(&self) -> Option<Self> {
        Some(Self { generation: self.generation.checked_add(1)?, ..*self })
    }

    fn addr(&self) -> u64 {
        self.id
    }

    fn win_addr_conflict(&self, other: &Self) -> bool {
        self.generation > other.generation
    }
}

impl Swim {
    pub(crate) fn new(identity: Identity, random: StdRng) -> Self {
        let config = Config {
            max_packet_size: MAX_PACKET,
            remove_down_after: Some(Duration::from_secs(600)),
            // The visits go to members that are down too, and far more often.
            periodic_announce_to_down_members: None,
            ..Config::new_lan(TUNED_FOR)
        };
        let foca = Foca::new(identity, config, random, PostcardCodec);
        Self { foca, runtime: AccumulatingRuntime::new(), timers: BTreeMap::new(), timers_set: 0 }
    }

    pub(crate) fn identity(&self) -> Identity {
        *self.foca.identity()
    }

    /// Returns whether the message was well formed.
    pub(crate) fn receive(&mut self, packet: &[u8]) -> bool {
        use foca::Error::{DataTooBig, Decode, MalformedPacket};
        let handled = self.foca.handle_data(packet, &mut self.runtime);
        !matches!(handled, Err(DataTooBig | Decode(_) | MalformedPacket))
    }

    /// Tells foca of a member that has sent us a report.
    pub(crate) fn meet(&mut self, member: Identity) {
        let _ = self.foca.apply_many([Member::alive(member)].into_iter(), true, &mut self.runtime);
    }

    /// Asks a member for the members that it knows. If either of us counts the other as down, foca
    /// then lets that one return with a new generation.
    pub(crate) fn announce(&mut self, member: Identity) {
        let _ = self.foca.announce(member, &mut self.runtime);
    }

    pub(crate) fn leave(&mut self) {
        let _ = self.foca.leave_cluster(&mut self.runtime);
    }

    /// Runs the timers that are due, and returns the time of the next one.
    pub(crate) fn run_timers(&mut self, now: Duration) -> Option<Duration> {
        loop {
            while let Some((after, timer)) = self.runtime.to_schedule() {
                self.timers_set += 1;
                self.timers.insert((now + after, self.timers_set), timer);
            }
            let first = self.timers.first_entry()?;
            if first.key().0 > now {
                return Some(first.key().0);
            }
            let _ = self.foca.handle_timer(first.remove(), &mut self.runtime);
        }
    }

    pub(crate) fn next_packet(&mut self) -> Option<(Identity, Vec<u8>)> {
        self.runtime.to_send().map(|(member, packet)| (member, packet.to_vec()))
    }

    /// The next member that has come up (`true`) or gone down (`false`).
    pub(crate) fn next_change(&mut self) -> Option<(Identity, bool)> {
        loop {
            match self.runtime.to_notify()? {
                OwnedNotification::MemberUp(member) => return Some((member, true)),
                OwnedNotification::MemberDown(member) => return Some((member, false)),
                _ => {}
            }
        }
    }
}
