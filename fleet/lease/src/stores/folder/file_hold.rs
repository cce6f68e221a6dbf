//! Grants and records windows for a block of node ids that this process has locked.
//!
//! A *window* is a range of ticks in which the holder may issue ids. The block's record has the end
//! of the last one, the *high-water mark*. The *era* is a number that changes when the process may
//! have been restored from a snapshot.

use core::time::Duration;
use std::fmt;
use std::io;
use std::sync::Arc;

use idgen_core::clock::Clock;
use idgen_core::{UnixTime, Window, restore};

use super::folders::{Folders, MAIN};
use super::lock::Locks;
use super::record::Record;
use crate::rules::grant::{self, Limits, Reach, Refusal, Request};
use crate::rules::stored_scheme::StoredScheme;
use crate::{Ask, Block, Hold, StoreError};

/// The maximum length of `FileHold::stamps`. If more writes than this fail in a row, a process
/// might mistake its own record for another process's, and lose the node id.
const MAX_STAMPS: usize = 1_024;

/// How often an idle lease checks that its lock file and its record are still in place.
const REST_PERIOD: Duration = Duration::from_secs(20);

/// The right to a block of node ids, with the file locks that keep other processes from taking it.
pub(super) struct FileHold {
    clock: Arc<dyn Clock>,
    folders: Folders,
    block: Block,
    locks: Locks,
    /// How many times the block was taken before.
    last_term: u64,
    /// The first tick that belongs to this process. When the process took the block, this tick was
    /// at or after the high-water marks of all overlapping blocks.
    first_tick: u64,
    /// The end of the last window that was handed out. The next window cannot begin before this
    /// tick.
    mark: u64,
    /// The high-water mark in the record on disk, or `None` until this process has written one. It
    /// can be greater than `mark`, if a window was written to disk but an error then kept it from
    /// being handed out.
    mark_on_disk: Option<u64>,
    /// The era of the last successful write.
    last_write_era: u64,
    /// The monotonic time of the last successful write.
    last_write_time: Duration,
    /// Each write stamps the record with the time. These are the stamps of this process's last
    /// successful write, and of its failed writes since then. A record with any other stamp was
    /// written by another process.
    stamps: Vec<u64>,
    /// How far ahead of the clock a window may start.
    max_ticks_ahead: u64,
    /// The longest window length that is allowed. It must be stored in the namespace's record
    /// before the first window is granted. `None` once that is done.
    unsaved_longest_window: Option<Duration>,
    /// The stored scheme in the namespace's record, once that has been read.
    stored_scheme: StoredScheme,
    /// Makes the names of this holder's drafts unique. A draft is a record's temporary file.
    draft_suffix: String,
    /// A tick that an earlier holder's clock is known to have reached.
    earlier_clock_tick: Option<u64>,
    future_creation: Option<FutureCreation>,
}

/// A folder's creation time that lies in the future, for the error [`StoreError::CreatedAhead`].
pub(super) struct FutureCreation {
    pub(super) time: UnixTime,
    /// The arguments of the `idgen node release` command that repairs the folder.
    pub(super) release_arguments: String,
}

/// What the records say about a block when it is taken.
pub(super) struct BlockHistory {
    /// How many times the block was taken before.
    pub(super) term: u64,
    /// The earliest tick at which the next window may begin.
    pub(super) mark: u64,
    /// The greatest high-water mark in the records, or `None` if there is no record. It is used
    /// to work out how far an earlier holder's clock had advanced.
    pub(super) recorded_mark: Option<u64>,
    /// The greatest window length that any process in this namespace was ever allowed.
    pub(super) longest_window: Duration,
    /// Set if `mark` is far ahead because the folder's creation time lies in the future.
    pub(super) future_creation: Option<FutureCreation>,
}

impl FileHold {
    pub(super) fn new(
        clock: &Arc<dyn Clock>,
        max_ahead: Duration,
        folders: Folders,
        block: Block,
        locks: Locks,
        history: BlockHistory,
    ) -> Self {
        let timebase = folders.realm().scheme().timebase;
        let reach = Reach::of(timebase, history.longest_window);

        // `max_ahead` limits how far ahead of the clock a window may start. In a normal renewal,
        // the new window starts where the last one ends, which can be a whole window ahead of the
        // clock. Raise the limit if necessary, so that a normal renewal is not refused.
        let max_ticks_ahead = match timebase {
            Some(timebase) => timebase.ticks_in(max_ahead).max(reach.ticks()),
            None => u64::MAX,
        };

        // A holder reserves at most one window ahead. So its clock must have reached the recorded
        // mark minus the longest window, which is what `Reach::shown` computes.
        let earlier_clock_tick = history.recorded_mark.map(|mark| reach.shown(mark));

        let term = history.term + 1;
        let nanos = clock.wall().as_nanos();
        Self {
            draft_suffix: format!("{term}-{nanos:x}"),
            clock: Arc::clone(clock),
            stored_scheme: folders.realm().stored_scheme(),
            folders,
            block,
            locks,
            last_term: history.term,
            first_tick: history.mark,
            mark: history.mark,
            mark_on_disk: None,
            last_write_era: 0,
            last_write_time: Duration::ZERO,
            stamps: Vec::new(),
            max_ticks_ahead,
            unsaved_longest_window: Some(history.longest_window),
            earlier_clock_tick,
            future_creation: history.future_creation,
        }
    }

    /// Overwrites the block's record with `self.mark`, whatever the record says now.
    pub(super) fn reset(mut self) -> Result<(), StoreError> {
        self.write_mark(self.mark)
    }

    /// Like `check_record`. If the block is lost because the folder has forgotten a window of this
    /// process, also records that loss for all other processes.
    fn check_held_or_record_loss(&mut self) -> Result<(), StoreError> {
        let checked = self.check_record();

        // If this process is a restored snapshot, the original may have released its window since.
        // The record then has a lower mark although the folder has lost nothing.
        let may_prove_loss = checked.as_ref().is_err_and(StoreError::is_lost)
            && self.last_write_era == restore::era();
        if may_prove_loss {
            // The block is lost in any case, and that is what the caller must learn.
            let _ = self.record_loss();
        }
        checked
    }

    /// Records the loss in the folders that are at the store's paths now.
    fn record_loss(&self) -> Result<(), StoreError> {
        let folders = self.folders.open_again()?;
        folders.record_loss_if_behind(&*self.clock, self.block, self.mark)
    }

    /// Checks that this process still holds the block: the lock file is in its place, and no other
    /// process has taken the block.
    ///
    /// It is not an error if the record's high-water mark is greater than `self.mark`. That happens
    /// if this process recorded a window, and then failed before handing it out. No id was issued
    /// from that window, so it is safe to grant it again. If it were skipped instead, each failure
    /// would push the next window farther ahead of the clock.
    ///
    /// If the record is damaged, the node id counts as lost. This process remembers its own mark,
    /// but a clone of this machine may have written a greater one in the meantime. Without a
    /// readable record there is no way to tell.
    fn check_record(&mut self) -> Result<(), StoreError> {
        self.check_lock(MAIN)?;
        if self.mark_on_disk.is_none() {
            return Ok(());
        }

        let folder = self.folders.main().path().display();
        let lost = |why: String| StoreError::Lost { what: self.block.to_string(), why };
        let record = match self.folders.read_record(self.block, &|_| ()) {
            Err(error @ StoreError::Damaged { .. }) => return Err(lost(error.to_string())),
            read => read?,
        };
        let Some(record) = record else {
            return Err(lost(format!("its record in {folder} was removed")));
        };

        let is_own_record = record.term == self.term()
            && record.mark >= self.mark
            && self.stamps.contains(&record.stamp);
        if !is_own_record {
            let dated = |mark| self.folders.realm().dated(mark);
            return Err(lost(format!(
                "its record in {folder} is not the one that this process wrote (found term \
                 {found_term} and mark {found_mark}; expected term {own_term}, mark {own_mark} and \
                 the same stamp): either another process wrote it, perhaps on a clone of this \
                 machine, or an old copy was restored",
                found_term = record.term,
                found_mark = dated(record.mark),
                own_term = self.term(),
                own_mark = dated(self.mark),
            )));
        }

        self.mark_on_disk = Some(record.mark);
        // When `stamps` is full, its first entry is dropped. The stamp that is on disk must not be
        // forgotten, so move it to the end.
        self.stamps.retain(|stamp| *stamp != record.stamp);
        self.stamps.push(record.stamp);
        Ok(())
    }

    /// Checks that the folder with this index, and this process's lock files in it, have not been
    /// removed or replaced. Otherwise the locks would not keep other processes out.
    fn check_lock(&self, index: usize) -> Result<(), StoreError> {
        if self.locks.are_in_place(index, &self.folders)? {
            return Ok(());
        }

        let folder = self.folders.all()[index].path().display();
        let why = match self.folders.moved_to() {
            Some(to) => format!("{folder} is sealed, because its fleet has moved to {to}"),
            None => format!("its lock file in {folder} was removed or replaced"),
        };
        Err(StoreError::Lost { what: self.block.to_string(), why })
    }

    /// The tick against which a new window is checked, or `None` if the scheme has no time.
    ///
    /// A window is refused if it starts too far ahead of the current tick. If the wall clock was set
    /// back, even a normal renewal would look too far ahead. So compute a second estimate, and use the
    /// later of the two: the end of the last window, plus the monotonic time since that window was
    /// granted (which can be days if the lease was idle).
    fn current_tick(&self) -> Option<u64> {
        let elapsed = self.clock.monotonic().saturating_sub(self.last_write_time);
        let wall = self.clock.wall();
        let base = self.folders.realm().scheme().timebase?;

        let by_wall_clock = base.nearest_tick(wall);
        if self.mark_on_disk.is_none() {
            return Some(by_wall_clock);
        }
        let by_last_window = self.mark.saturating_add(base.ticks_in(elapsed));
        Some(by_wall_clock.max(by_last_window))
    }

    /// The window that would be granted at this moment.
    fn compute_window(&self, ask: Ask) -> Result<Window, StoreError> {
        let request = Request { from: ask.from, length: ask.length, now: self.current_tick() };
        // Skew needs no limit here, because the holder and the store run on the same machine and
        // share its clock.
        let limits = Limits { max_skew: u64::MAX, max_ahead: self.max_ticks_ahead };
        grant::next(self.mark, request, limits).map_err(|refusal| self.refusal_error(refusal))
    }

    /// The error for a refused window. It names the folder's creation time if that is the cause.
    fn refusal_error(&self, refusal: Refusal) -> StoreError {
        // The creation time only decides where the first window starts. A start after `self.mark`
        // was the caller's own choice.
        let is_first_window = self.mark_on_disk.is_none();
        let is_mark_too_far_ahead =
            matches!(refusal, Refusal::TooFarAhead { start, .. } if start == self.mark);

        if is_first_window
            && is_mark_too_far_ahead
            && let Some(creation) = &self.future_creation
        {
            return StoreError::CreatedAhead {
                path: self.folders.main().path().into(),
                created: whole_seconds(creation.time),
                now: whole_seconds(self.clock.wall()),
                release: creation.release_arguments.clone(),
            };
        }
        StoreError::refused(self.folders.realm(), self.block, refusal)
    }

    /// Writes a high-water mark to the disk.
    ///
    /// If the main state folder has been removed, the write fails. This is reported as the loss of
    /// the node id, rather than as an I/O error.
    fn write_mark(&mut self, mark: u64) -> Result<(), StoreError> {
        self.locks.relock_second_folder(&mut self.folders, self.block)?;
        if let Some(longest) = self.unsaved_longest_window {
            self.stored_scheme = self.folders.allow_windows_of(&*self.clock, longest)?;
            self.unsaved_longest_window = None;
        }

        let stored_scheme = self.stored_scheme.clone();
        let now = self.clock.wall();
        let stamp = self.new_stamp(now);
        let record = Record::new(stored_scheme, self.block, self.term(), mark, now, stamp);

        let check = |index| self.check_lock_for_write(index);
        if let Err(error) = self.folders.put_record(self.block, &self.draft_suffix, &record, check)
        {
            return Err(match self.check_lock(MAIN) {
                Err(lost) if lost.is_lost() => lost,
                _ => error,
            });
        }

        self.mark_on_disk = Some(mark);
        self.last_write_era = restore::era();
        self.last_write_time = self.clock.monotonic();
        self.stamps = vec![stamp];
        self.mark = mark;
        Ok(())
    }

    /// Returns the stamp for a write, and remembers it as one of this process's.
    ///
    /// The stamp tells this process's writes from those of a clone of this machine. It is the current
    /// time, because two clones hardly ever write in the same nanosecond. A random number would not
    /// work, because the random generator's state is cloned too. A retry must not reuse the stamp of
    /// the failed attempt, because the machine may have been cloned in between.
    fn new_stamp(&mut self, now: UnixTime) -> u64 {
        let stamp = u64::try_from(now.as_nanos().rem_euclid(1 << 64)).unwrap_or(0);
        if self.stamps.len() == MAX_STAMPS {
            self.stamps.remove(0);
        }
        self.stamps.push(stamp);
        stamp
    }

    /// Like `check_lock`. But a lost lock in the second folder only fails this write, because the
    /// next write takes the lock again.
    fn check_lock_for_write(&self, index: usize) -> Result<(), StoreError> {
        match self.check_lock(index) {
            Err(lost) if index != MAIN && lost.is_lost() => {
                let path = self.folders.all()[index].path();
                Err(StoreError::io("lock", path)(io::Error::other(lost.to_string())))
            }
            checked => checked,
        }
    }
}

/// The time in whole seconds, for display.
fn whole_seconds(time: UnixTime) -> UnixTime {
    UnixTime::from_nanos(time.as_nanos().div_euclid(1_000_000_000) * 1_000_000_000)
}

impl Hold for FileHold {
    fn block(&self) -> Block {
        self.block
    }

    fn term(&self) -> u64 {
        self.last_term + 1
    }

    fn begins(&self) -> u64 {
        self.mark
    }

    fn shown(&self, from: u64) -> Result<Option<u64>, StoreError> {
        // The caller may move its clock forward to the returned tick. It must not do that if its
        // window would be refused anyway. So compute a trial window, only to get that error.
        self.compute_window(Ask { from: self.mark.max(from), length: 1 })?;
        Ok(self.earlier_clock_tick)
    }

    fn latest_time(&self) -> Option<UnixTime> {
        Some(self.clock.wall())
    }

    fn grant(&mut self, ask: Ask) -> Result<Window, StoreError> {
        self.check_held_or_record_loss()?;
        let window = self.compute_window(ask)?;
        self.write_mark(window.end())?;
        Ok(window)
    }

    fn keep_period(&self) -> Duration {
        REST_PERIOD
    }

    fn rest_period(&self) -> Option<Duration> {
        Some(REST_PERIOD)
    }

    fn keep_resting(&mut self) -> Result<(), StoreError> {
        self.check_held_or_record_loss()
    }

    fn release(mut self: Box<Self>, reached: u64) -> Result<(), StoreError> {
        self.check_held_or_record_loss()?;

        // Lower the mark to the first unused tick, but never into the ticks of earlier holders.
        let reached = reached.max(self.first_tick);
        match self.mark_on_disk {
            Some(mark) if reached < mark => self.write_mark(reached),
            _ => Ok(()),
        }
    }
}

impl fmt::Debug for FileHold {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut debug = f.debug_struct("FileHold");
        debug.field("block", &self.block).field("mark", &self.mark).finish_non_exhaustive()
    }
}
