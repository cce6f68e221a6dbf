//! Builds a client's requests for a block of node ids that it holds, and interprets the answers.
//!
//! The block's record has a *mark*, the end of its last window, and a *stamp*, which identifies the
//! holder and its latest request. A new [`Incarnation`] begins after a *loss*, when the server may have
//! forgotten writes. A scheme without time then continues at the microseconds since 1970. So its
//! counter is *paced*: it may not get ahead of them.

use idgen_core::{Timebase, UnixTime, Window};

use super::{Acquisition, Incarnation, Margins, Record, Update, after, before};
use crate::rules::grant::{self, Limits, Refusal, Request};
use crate::{Ask, Block, Realm};

/// A client's state for a block of node ids that it holds on a server, including any pending
/// request for a window.
///
/// The client asks for one window at a time. If an answer is lost, the client asks for the same
/// window again, until the record shows whether that window was granted. So a lost answer wastes no
/// window.
#[derive(Clone, Debug)]
pub struct Holding {
    realm: Realm,
    margins: Margins,
    incarnation: Incarnation,
    block: Block,
    stamp: u64,
    /// The high-water mark in the record, as last read or written.
    mark: u64,
    /// The first tick that belongs to this holder. A release never lowers the mark below it.
    first_tick: u64,
    /// The requested window and its stamp, while the outcome of the request is unknown.
    pending_request: Option<(Window, u64)>,
    /// The end of the last window that this holder was granted, or 0. Unlike `mark`, it does not
    /// follow the record down after a loss.
    granted_end: u64,
    /// Whether the server's clock limits the windows. Only a counter without time can be exempt.
    is_paced: bool,
}

/// What a holder learns from its record after a refused write or a lost answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Seen {
    /// The window that was asked for is granted.
    Granted(Window),
    /// The block is still the holder's, and nothing was granted: the holder may ask again.
    Held,
    /// Another client has the block, or the block has no holder. The client has to take a block
    /// again.
    Lost,
}

impl Holding {
    /// Creates the client's state after the store has carried out `acquisition`. Pass the
    /// incarnation that the acquisition was made with.
    #[must_use]
    pub const fn new(
        realm: Realm,
        margins: Margins,
        incarnation: Incarnation,
        acquisition: &Acquisition,
    ) -> Self {
        let Acquisition { block, stamp, mark, .. } = *acquisition;
        Self::from_record(realm, margins, incarnation, block, stamp, mark)
    }

    /// The state of a holder whose record has this stamp and this mark.
    pub(super) const fn from_record(
        realm: Realm,
        margins: Margins,
        incarnation: Incarnation,
        block: Block,
        stamp: u64,
        mark: u64,
    ) -> Self {
        Self {
            realm,
            margins,
            incarnation,
            block,
            stamp,
            mark,
            first_tick: mark,
            pending_request: None,
            granted_end: 0,
            is_paced: true,
        }
    }

    /// Lets a counter without time get ahead of the microseconds since 1970. That is safe only on a
    /// server that never loses a write.
    #[must_use]
    pub const fn unpaced(mut self) -> Self {
        // A scheme with a time stays limited by the server's clock, so the call has no effect on
        // it.
        self.is_paced = self.realm.scheme().timebase.is_some();
        self
    }

    /// Returns the server's time from which a counter without time can get this window in full.
    /// Returns `None` if the scheme has a time, or the counter is [unpaced](Self::unpaced).
    #[must_use]
    pub fn counter_due(&self, ask: Ask) -> Option<UnixTime> {
        let is_counter = self.realm.scheme().timebase.is_none();
        if !is_counter || !self.is_paced {
            return None;
        }

        let end = self.begins().max(ask.from).saturating_add(ask.length);

        // `not_before` includes an allowance for clock skew. A counter does not use that allowance
        // (see `next_counter_window`), so its window is due that much later.
        Some(after(self.margins.not_before(&self.realm, end), self.margins.max_skew))
    }

    /// Checks whether the store has forgotten a window of this holder, and would grant its ticks
    /// again. If so, returns the time from which a new incarnation must wait, at the earliest.
    ///
    /// Later holders of the block only raise its mark, so a lower mark is always a loss.
    #[must_use]
    pub fn forgotten(
        &self,
        incarnation: &Incarnation,
        record: Option<&Record>,
    ) -> Option<UnixTime> {
        let mark = record.map_or(0, |record| record.mark);
        let next_grant = mark.max(incarnation.begins(&self.realm, &self.margins));
        if next_grant >= self.granted_end {
            return None;
        }

        // The server has granted that window, so its clock had reached at least this time.
        Some(self.margins.not_before(&self.realm, self.granted_end))
    }

    /// Whether the store lacks a window of this holder, in an incarnation that is new to the holder.
    pub(super) fn proves_loss(&self, incarnation: &Incarnation, record: Option<&Record>) -> bool {
        incarnation.token != self.incarnation.token
            && record.map_or(0, |record| record.mark) < self.granted_end
    }

    /// Returns the earliest tick at which the next window may begin.
    #[must_use]
    pub fn begins(&self) -> u64 {
        self.mark.max(self.incarnation.begins(&self.realm, &self.margins))
    }

    /// Returns the start of the next window if there is a gap before it, and `None` otherwise.
    ///
    /// A store that may have lost writes leaves a gap, because it skips all ticks that it could
    /// already have granted.
    #[must_use]
    pub fn begins_after_gap(&self) -> Option<u64> {
        let begins = self.begins();
        if begins > self.mark { Some(begins) } else { None }
    }

    /// Builds the write that requests the next window.
    ///
    /// [`grant::next`] computes the window, which is shortened if it would end too far ahead of the
    /// store's clock. If the outcome of the last request is still unknown, that request is repeated
    /// instead.
    ///
    /// `now` is an estimate of the store's time: the time in the store's last answer, plus the time
    /// that has passed since.
    ///
    /// # Errors
    /// - If the next window would begin too far ahead of the store's clock.
    /// - If the window would end before `ask.from`, which means that the client's clock is far
    ///   ahead of the store's.
    pub fn ask(&mut self, ask: Ask, now: UnixTime) -> Result<Update, Refusal> {
        let (window, stamp) = match self.pending_request {
            Some(pending_request) => pending_request,
            None => (self.next_window(ask, now)?, next_stamp(self.stamp, now)),
        };
        self.pending_request = Some((window, stamp));

        let update = self.update(stamp, window.end());
        let not_before = self.margins.not_before(&self.realm, window.end());
        Ok(if self.is_paced { Update { not_before, ..update } } else { update })
    }

    fn next_window(&self, ask: Ask, now: UnixTime) -> Result<Window, Refusal> {
        match self.realm.scheme().timebase {
            Some(base) => self.next_time_window(ask, now, base),
            None => self.next_counter_window(ask, now),
        }
    }

    fn next_time_window(
        &self,
        Ask { from, length }: Ask,
        now: UnixTime,
        base: Timebase,
    ) -> Result<Window, Refusal> {
        let now_tick = base.nearest_tick(now);
        let last_end = self.margins.last_end(&self.realm, now);
        let limits = Limits {
            max_skew: base.ticks_in(self.margins.max_skew),
            // The window needs at least one tick before `last_end`.
            max_ahead: last_end.saturating_sub(now_tick).saturating_sub(1),
        };
        let window =
            grant::next(self.begins(), Request { from, length, now: Some(now_tick) }, limits)?;

        let end = window.end().min(last_end);
        if end <= from {
            return Err(Refusal::TooFarAhead { start: from, now: now_tick });
        }
        Window::new(window.start(), end).map_err(|_empty| Refusal::Exhausted)
    }

    fn next_counter_window(
        &self,
        Ask { from, length }: Ask,
        now: UnixTime,
    ) -> Result<Window, Refusal> {
        let unlimited = Limits { max_skew: u64::MAX, max_ahead: u64::MAX };
        let window = grant::next(self.begins(), Request { from, length, now: None }, unlimited)?;
        if !self.is_paced {
            return Ok(window);
        }

        // `last_end` adds `max_skew` to the time, and subtracting it here cancels that. `now` is
        // only an estimate, so the server might refuse a request right at the limit.
        let last_end = self.margins.last_end(&self.realm, before(now, self.margins.max_skew));
        let end = window.end().min(last_end);
        if end <= window.start() {
            return Err(Refusal::TooFarAhead { start: window.start(), now: last_end });
        }
        Window::new(window.start(), end).map_err(|_empty| Refusal::Exhausted)
    }

    /// Call this when the store has accepted the request. Returns the granted window.
    pub fn granted(&mut self) -> Option<Window> {
        let (window, stamp) = self.pending_request.take()?;
        self.stamp = stamp;
        self.mark = window.end();
        self.granted_end = window.end();
        Some(window)
    }

    /// Examines the block's record after a refused write or a lost answer.
    ///
    /// The caller must read `incarnation` from the store before `record`, or both in one step.
    /// Otherwise a failover between the two reads could pair a new incarnation with an outdated
    /// record.
    pub fn look(&mut self, incarnation: &Incarnation, record: Option<&Record>) -> Seen {
        let Some(record) = record else { return Seen::Lost };
        if holder_bits(record.stamp) != holder_bits(self.stamp) {
            return Seen::Lost;
        }

        let written = (record.stamp, record.mark);
        let is_new_incarnation = incarnation.token != self.incarnation.token;
        if is_new_incarnation {
            self.incarnation = incarnation.clone();
        }

        // The write may have succeeded although its answer was lost. `granted` then adopts its
        // stamp and its mark.
        let was_request_applied =
            self.pending_request.is_some_and(|(window, stamp)| (stamp, window.end()) == written);
        if was_request_applied && let Some(window) = self.granted() {
            return Seen::Granted(window);
        }

        if is_new_incarnation {
            // A new incarnation means that the store may have lost this client's last writes. So
            // accept the record as it is. Also forget the pending request. It was sent with the old
            // incarnation's token, so the store would refuse it if it still arrived.
            self.stamp = record.stamp;
            self.mark = record.mark;
            self.pending_request = None;
        }

        // The record's stamp names this holder, as checked above. So if the record is not what this
        // client last wrote, it must come from a clone of this machine.
        if written == (self.stamp, self.mark) { Seen::Held } else { Seen::Lost }
    }

    /// Builds a heartbeat: a write that keeps the block while the holder needs no new window.
    #[must_use]
    pub const fn stay(&self) -> Update {
        self.update(self.stamp, self.mark)
    }

    /// Builds the write that gives back the block and its unused ticks. The caller guarantees that
    /// no id at or after the tick `reached` was or will be issued.
    #[must_use]
    pub fn release(&self, reached: u64) -> Update {
        // The stamp 0 means that the block has no holder. The mark never rises here, and never
        // drops into the ticks of earlier holders.
        self.update(0, reached.max(self.first_tick).min(self.mark))
    }

    const fn update(&self, stamp: u64, mark: u64) -> Update {
        Update {
            incarnation: self.incarnation.token,
            block: self.block,
            read: (self.stamp, self.mark),
            write: (stamp, mark),
            not_before: UnixTime::EPOCH,
        }
    }
}

/// The part of a stamp that identifies the holder, and stays the same across renewals.
pub(super) const fn holder_bits(stamp: u64) -> u64 {
    stamp & HOLDER_MASK
}

/// `stamp`, but with the holder of `other`.
pub(super) const fn with_holder_bits_of(stamp: u64, other: u64) -> u64 {
    (stamp & !HOLDER_MASK) | holder_bits(other)
}

/// The stamp for the holder's next window, derived from the time of the request.
///
/// If a machine is cloned, both clones request the same window, and only the stamp tells them which
/// clone got it. A random number would not work, because the random generator may be cloned too.
/// The time does work, because two clones rarely ask in the same nanosecond.
fn next_stamp(stamp: u64, now: UnixTime) -> u64 {
    // A stamp has 63 bits, so 31 remain above the holder's 32.
    let moment = u64::try_from(now.as_nanos().rem_euclid(1 << 31)).unwrap_or(0);
    holder_bits(stamp) | (moment << HOLDER_MASK.count_ones())
}

/// The bits of a stamp that identify the holder: the lower 32.
const HOLDER_MASK: u64 = u32::MAX as u64;

#[cfg(test)]
mod tests {
    use idgen_core::Scheme;
    use idgen_snowflake::Snowflake;

    use super::super::{Conflict, Present};
    use super::*;

    /// A store with one record. Its clock shows milliseconds since the epoch of the scheme.
    struct Store {
        server: &'static str,
        incarnation: Incarnation,
        record: Record,
        now: i64,
    }

    const LONGEST: u64 = 10_000;

    fn realm() -> Realm {
        Realm::of(Scheme::of::<Snowflake>())
    }

    fn time(tick: i64) -> UnixTime {
        UnixTime::from_millis(1_577_836_800_000 + tick)
    }

    impl Store {
        /// A new store, and a holder with the stamp 9.
        fn new() -> (Self, Holding) {
            let incarnation = Incarnation { token: 1, server: "a".into(), first_seen: None };
            let record = Record { stamp: 0, mark: 50_000, term: 3, written: time(0) };
            let mut store = Self { server: "a", incarnation, record, now: 50_000 };
            let hold = store.take(9).unwrap();
            (store, hold)
        }

        fn present(&self) -> Present<'_> {
            let server = self.server;
            let now = time(self.now);
            Present { server, now, incarnation: Some(&self.incarnation) }
        }

        fn take(&mut self, stamp: u64) -> Result<Holding, Conflict> {
            let realm = realm();
            let margins = Margins::default();
            let block = realm.block(0, 0).unwrap();
            let records = [(block, self.record)];
            let acquisition =
                Acquisition::new(&realm, &margins, &self.incarnation, block, stamp, records);
            self.record = acquisition.decide(&self.present(), &records)?[0].1;
            Ok(Holding::new(realm, margins, self.incarnation.clone(), &acquisition))
        }

        fn carry_out(&mut self, update: Update) -> Result<(), Conflict> {
            self.record = update.decide(&self.present(), Some(&self.record))?;
            Ok(())
        }

        /// Asks for the longest window from now on, with a correct clock.
        fn ask(&self, hold: &mut Holding) -> Result<Update, Refusal> {
            let from = u64::try_from(self.now).unwrap();
            hold.ask(Ask { from, length: LONGEST }, time(self.now))
        }

        fn promote(&mut self, server: &'static str, record: Record) {
            self.server = server;
            self.record = record;
            self.incarnation = self.present().found(2).unwrap();
        }
    }

    #[test]
    fn the_record_shows_a_window_after_a_lost_answer() {
        let (mut store, mut hold) = Store::new();
        let update = store.ask(&mut hold).unwrap();
        assert_eq!(hold.look(&store.incarnation, Some(&store.record)), Seen::Held);
        store.now += 3_000;
        assert_eq!(store.ask(&mut hold), Ok(update), "it asks for another window");
        store.carry_out(update).unwrap();
        assert_eq!(store.carry_out(update), Err(Conflict::Record), "it was granted twice");
        let window = Window::new(50_000, 60_000).unwrap();
        assert_eq!(hold.look(&store.incarnation, Some(&store.record)), Seen::Granted(window));
        assert_eq!((hold.begins(), hold.granted()), (60_000, None));
    }

    #[test]
    fn a_holder_that_lost_its_block_is_granted_nothing() {
        let (mut store, mut hold) = Store::new();
        let update = store.ask(&mut hold).unwrap();
        let mut next = store.take(10).unwrap();
        assert_eq!(store.carry_out(update), Err(Conflict::Record));
        // The new holder asks for the same window at the same time as the old holder did. The two
        // writes then differ only in the holder bits of the stamp. The old holder must still see
        // that the window is not its own.
        let rival = store.ask(&mut next).unwrap();
        store.carry_out(rival).unwrap();
        assert_eq!((update.write.1, store.record.mark), (60_000, 60_000));
        assert_eq!(hold.look(&store.incarnation, Some(&store.record)), Seen::Lost);
        assert_eq!(hold.look(&store.incarnation, None), Seen::Lost);
        assert_eq!(store.carry_out(hold.release(50_000)), Err(Conflict::Record));
    }

    #[test]
    fn the_second_clone_of_a_machine_to_ask_loses_the_block() {
        let (mut store, mut hold) = Store::new();
        let mut clone = hold.clone();
        let mut idle = hold.clone();
        let update = store.ask(&mut hold).unwrap();
        store.carry_out(update).unwrap();
        assert_eq!(idle.look(&store.incarnation, Some(&store.record)), Seen::Lost);
        // Another clone asks for the same window, a little later.
        let ask = Ask { from: 50_000, length: LONGEST };
        let later = UnixTime::from_nanos(time(store.now).as_nanos() + 1);
        let rival = clone.ask(ask, later).unwrap();
        assert_eq!((rival.read, rival.write.1), (update.read, update.write.1));
        assert_eq!(store.carry_out(rival), Err(Conflict::Record));
        assert_eq!(clone.look(&store.incarnation, Some(&store.record)), Seen::Lost);
    }

    #[test]
    fn after_a_promotion_a_holder_continues_past_forgotten_windows() {
        let (mut store, mut hold) = Store::new();
        let old = store.record;
        for _ in 0..2 {
            let update = store.ask(&mut hold).unwrap();
            store.carry_out(update).unwrap();
            hold.granted().unwrap();
            store.now += 5_000;
        }
        let update = store.ask(&mut hold).unwrap();
        store.promote("b", old);
        assert_eq!(store.carry_out(update), Err(Conflict::Incarnation));
        assert_eq!(hold.look(&store.incarnation, Some(&store.record)), Seen::Held);
        assert_eq!(hold.begins(), 72_000);
        let early = Refusal::TooFarAhead { start: 72_000, now: 60_000 };
        assert_eq!(store.ask(&mut hold), Err(early));
        store.now += 2_000;
        let update = store.ask(&mut hold).unwrap();
        store.carry_out(update).unwrap();
        assert_eq!(hold.granted(), Window::new(72_000, 73_000).ok());
        // This holder gives back as many ticks as it can. Even so, the next holder must begin at
        // 72,000, after the windows that the store forgot in the failover.
        store.carry_out(hold.release(0)).unwrap();
        assert_eq!(store.take(10).map(|next| next.begins()), Ok(72_000));
    }

    #[test]
    fn a_client_clock_far_ahead_moves_no_mark() {
        let (store, mut hold) = Store::new();
        let ask = Ask { from: 3_600_000, length: LONGEST };
        let refused = hold.ask(ask, time(store.now));
        assert_eq!(refused, Err(Refusal::TooFarAhead { start: 3_600_000, now: 50_000 }));
        // If the client's clock is only 5 s ahead, it gets a window that contains its own time.
        let update = hold.ask(Ask { from: 55_000, length: LONGEST }, time(store.now)).unwrap();
        assert_eq!((update.write.1, hold.granted()), (61_000, Window::new(51_000, 61_000).ok()));
    }

    #[test]
    fn taking_a_part_of_a_larger_block_removes_its_holder() {
        let realm = realm();
        let margins = Margins::default();
        let large = realm.block(4, 2).unwrap();
        let part = realm.block(5, 0).unwrap();
        let (store, _) = Store::new();
        let record = Record { stamp: 7, mark: 60_000, term: 8, written: time(0) };
        let incarnation = &store.incarnation;
        let records = [(large, record), (realm.block(8, 0).unwrap(), record)];
        let acquisition = Acquisition::new(&realm, &margins, incarnation, part, 11, records);
        assert_eq!(acquisition.overlapping.len(), 1, "the record of node id 8 does not overlap");
        let written = acquisition.decide(&store.present(), &records[..1]).unwrap();
        assert_eq!(written[0], (large, Record { stamp: 0, ..record }));
        assert_eq!((written[1].0, written[1].1.stamp, written[1].1.mark), (part, 11, 60_000));
        let unseen = acquisition.decide(&store.present(), &[]);
        assert_eq!(unseen, Err(Conflict::Record), "a record was removed");
    }
}
