//! Opens, creates and caches the sequences of one store, by name.
//!
//! An *open* sequence has a buffer in this process. For other sequences that the process has used,
//! the [`Memory`] keeps enough to notice if the store loses their writes. The [`Allocator`] makes all
//! requests to the store.

mod review;

use core::fmt;
use std::collections::HashMap;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, RwLock, RwLockReadGuard};

use idgen_core::clock::{Clock, SystemClock};
use idgen_fork::IgnorePoison;
use idgen_lease::PerProcess;

use crate::allocator::{Allocator, Creator, Grant, Read, Request, Reservation, Setting};
use crate::buffer::Run;
use crate::error::{Error, Loss};
use crate::kind::Kind;
use crate::memory::{Memory, Remembered};
use crate::name::{check_name, key};
use crate::options::Options;
use crate::record::{Examined, Record};
use crate::sequence::{InheritedSequences, OpenSequence, check_count};
use crate::status::Status;
use crate::store::SequenceStore;
use crate::texts::Texts;
use crate::workers::Workers;
pub use review::Reviewer;

type ByName = HashMap<Box<str>, OpenSequence>;

/// To check more sequences than this, `close` reads all records with one request.
const MAX_SINGLE_READS: usize = 100;

/// The sequences of one store. Clones share the open sequences and the refill threads. There are at
/// most four such threads, and they end when no refill is due.
///
/// All calls but [`cached`](Self::cached), [`in_use`](Self::in_use) and [`statuses`](Self::statuses)
/// may wait for the store, and return [`Error::Unavailable`] if it fails. [The crate's page](crate)
/// has an example.
#[derive(Clone)]
pub struct Sequences {
    allocator: Arc<Allocator>,
    workers: Workers,
    open: Arc<PerProcess<RwLock<ByName>>>,
    inherited: InheritedSequences,
    memory: Arc<PerProcess<Mutex<Memory>>>,
    reviewer: Reviewer,
}

impl Sequences {
    /// Creates a handle for the sequences in `store`. This does not contact the store yet.
    #[must_use]
    pub fn new(store: Arc<dyn SequenceStore>, options: Options) -> Self {
        Self::with_allocator(Allocator::new(store, options, None))
    }

    /// Like [`new`](Self::new), for tests: buffers expire by the monotonic time of `clock`.
    #[must_use]
    pub fn with_clock(
        store: Arc<dyn SequenceStore>,
        options: Options,
        clock: Arc<dyn Clock>,
    ) -> Self {
        let mut allocator = Allocator::new(store, options, None);
        allocator.clock = clock;
        Self::with_allocator(allocator)
    }

    /// Like [`new`](Self::new), for a store that may have replaced this state folder.
    ///
    /// Before the store gets a new sequence, the folder is searched for the same name. If the new
    /// sequence could repeat the folder's numbers, the call fails with [`Error::InFolder`]. A
    /// folder that is missing or [moved](crate::moving) has no effect. If the folder exists but
    /// cannot be read, the creation fails.
    #[must_use]
    pub fn after_folder(
        state_folder: impl Into<PathBuf>,
        store: Arc<dyn SequenceStore>,
        options: Options,
    ) -> Self {
        Self::with_allocator(Allocator::new(store, options, Some(state_folder.into())))
    }

    /// The sequence of this name, if this process has opened it.
    #[must_use]
    #[inline]
    pub fn cached(&self, name: &str) -> Option<OpenSequence> {
        self.by_name().get(name).cloned()
    }

    /// The sequences that this process has opened, sorted by name.
    #[must_use]
    pub fn in_use(&self) -> Vec<OpenSequence> {
        let mut all: Vec<_> = self.by_name().values().cloned().collect();
        all.sort_unstable_by(|one, other| one.name().cmp(other.name()));
        all
    }

    /// Opens an existing sequence. Reserves no numbers yet.
    ///
    /// # Errors
    /// If the name is bad or unknown, or the record cannot be read.
    pub fn open(&self, name: &str) -> Result<OpenSequence, Error> {
        if let Some(sequence) = self.cached(name) {
            return Ok(sequence);
        }

        check_name(name)?;
        self.check_remembered(name)?;
        let Examined { record, refusal } = self.allocator.read(name)?;
        self.allocator.remember_store()?;
        Ok(self.register_open(record, refusal))
    }

    /// Opens a sequence, or creates it with 1 as its first number.
    ///
    /// An emptied store looks like a new one, so the store must have been [confirmed](Self::confirm),
    /// as `idgen store setup` does. Only a blank [folder](crate::FileSequences::new) needs no such step.
    ///
    /// # Errors
    /// As for `open`. Also [`Error::Stopped`] if the sequence is missing and the store is unconfirmed
    /// or may have lost data, because the sequence may then have existed before.
    pub fn open_or_create(&self, name: &str) -> Result<OpenSequence, Error> {
        self.open_or_create_at(name, 1)
    }

    /// Like [`open_or_create`](Self::open_or_create), but a new sequence begins at `first`.
    ///
    /// # Errors
    /// As for [`create_if_new`](Self::create_if_new).
    pub fn open_or_create_at(&self, name: &str, first: u64) -> Result<OpenSequence, Error> {
        match self.open(name) {
            Err(Error::Unknown { .. }) => {
                self.create_if_new(name, first).and_then(|_| self.open(name))
            }
            opened => opened,
        }
    }

    /// Creates a sequence that begins at `first`, unless the sequence exists. Returns whether it
    /// was created. A program can call this every time it starts.
    ///
    /// # Errors
    /// As for [`open_or_create`](Self::open_or_create), and if `first` is greater than [`Options::limit`].
    pub fn create_if_new(&self, name: &str, first: u64) -> Result<bool, Error> {
        match self.create_as(Creator::FirstUse, name, &Kind::Plain, Some(first)) {
            Err(Error::Exists { .. }) => Ok(false),
            created => created.map(|_| true),
        }
    }

    /// Creates a sequence that begins at `first`. By calling this, you declare that neither `first`
    /// nor any greater number is in use.
    ///
    /// If the sequence issues only some numbers, such as the odd ones, `first` is rounded up to the
    /// next of them. See [`Stride`](crate::Stride).
    ///
    /// # Errors
    /// If the name is invalid or already exists, or `first` is greater than [`Options::limit`]. Also
    /// if the store may have lost records: recover it, or call [`set_next`](Self::set_next).
    pub fn create(&self, name: &str, first: u64) -> Result<OpenSequence, Error> {
        self.create_as(Creator::Operator, name, &Kind::Plain, Some(first))
    }

    /// Creates a sequence of any [`Kind`]. It begins at `first`, or else at 1 or at the smallest
    /// number of its cycle. The later periods of a dated sequence always begin at 1.
    ///
    /// If nothing shows whether the store is new or was emptied, `first` is required, and a cycle
    /// issues nothing until its wait is over.
    ///
    /// # Errors
    /// As for [`create`](Self::create), and without `first` as for
    /// [`open_or_create`](Self::open_or_create). Also if the kind's settings are invalid, or do not
    /// go with [`Options::stride`] or [`Options::limit`].
    pub fn create_with(
        &self,
        name: &str,
        kind: &Kind,
        first: Option<u64>,
    ) -> Result<OpenSequence, Error> {
        let creator = if first.is_some() { Creator::Operator } else { Creator::FirstUse };
        self.create_as(creator, name, kind, first)
    }

    /// Makes a sequence continue at `next`, rounded up to the next number of its
    /// [`Stride`](crate::Stride).
    ///
    /// This also repairs a sequence after the store has lost data: it restarts a stopped sequence,
    /// and replaces a missing or damaged record.
    ///
    /// After such a loss, choose `next` above all numbers that were issued, and above all that
    /// other processes still have in their buffers. Those processes keep issuing their buffered
    /// numbers until they next contact the store.
    ///
    /// A cycle then issues nothing until its whole wait is over. For a dated sequence, `next` is
    /// the count in the present period.
    ///
    /// # Errors
    /// If the name is invalid, or `next` is greater than the sequence's [limit](Options::limit).
    /// Also if the store or this process knows that `next` has already been reserved, or if
    /// [`Options::stride`] has numbers that the sequence's stride lacks. A stopped sequence refuses its
    /// stored number: see [`resume`](Self::resume).
    pub fn set_next(&self, name: &str, next: u64) -> Result<(), Error> {
        self.set(name, Setting::new(next, None))
    }

    /// Like [`set_next`](Self::set_next), and names the kind for a missing or damaged record.
    ///
    /// # Errors
    /// As for `set_next`, and if the sequence has another kind.
    pub fn set_next_with(&self, name: &str, kind: &Kind, next: u64) -> Result<(), Error> {
        self.set(name, Setting::new(next, Some(kind)))
    }

    /// Like [`set_next`](Self::set_next), but accepts any [`Options::stride`].
    ///
    /// Other stores may have issued numbers of the new stride. So `next` must be above all numbers
    /// that any of them has reserved, or will reserve before its own stride changes.
    ///
    /// # Errors
    /// As for `set_next`.
    pub fn change_stride(&self, name: &str, next: u64) -> Result<(), Error> {
        self.set(name, Setting { may_widen_stride: true, ..Setting::new(next, None) })
    }

    /// Declares that the store lost nothing in a restart or a failover. Returns the sequences that
    /// were stopped and now continue. A cycle first lets its whole wait pass.
    ///
    /// If the store shows that whole sequences may be missing, as an emptied one does, new names
    /// still need [`confirm`](Self::confirm).
    ///
    /// # Errors
    /// If a sequence is stopped for a reason other than [`Loss::NewIncarnation`], such as a restore.
    /// No sequence then continues: use [`set_next`](Self::set_next).
    pub fn resume(&self) -> Result<Vec<Status>, Error> {
        self.resume_after(Loss::is_suspected)
    }

    /// Like [`resume`](Self::resume), and also declares that a [restored](Loss::Restored) backup
    /// lacks nothing. That holds only if all writers were stopped before the backup was made. A
    /// cycle continues without a wait.
    ///
    /// # Errors
    /// If a record is damaged, or a process has seen that the store did lose writes. Also after a
    /// recovery to a point in time, and after a failover of Redis.
    pub fn declare_nothing_lost(&self) -> Result<Vec<Status>, Error> {
        let stopped = self.list()?.into_iter().find(Status::is_stale);
        if let Some(error) = stopped.and_then(|status| status.error)
            && self.allocator.is_former_replica()?
        {
            return Err(error);
        }
        self.continue_at_stored_numbers(Loss::is_unproven)
    }

    /// Lets all sequences continue without a wait, if `accepts_loss` accepts why they are stopped.
    pub(crate) fn continue_at_stored_numbers(
        &self,
        accepts_loss: fn(Loss) -> bool,
    ) -> Result<Vec<Status>, Error> {
        let mut resumed = self.resume_after(accepts_loss)?;

        // An earlier `resume` or `set_next` may have made cycles wait. That is now needless.
        for status in self.list()? {
            if status.kind.as_cycle().is_some()
                && let Some(record) = self.allocator.undo_wait(&status.name)?
            {
                resumed.push(Status::unbuffered(Examined { record, refusal: None }));
            }
        }
        Ok(resumed)
    }

    /// Checks that a name that the store does not have can count as a new sequence.
    ///
    /// # Errors
    /// As for [`check_folder`](Self::check_folder). Also [`Error::Stopped`] if the store may have
    /// lost the sequence; that loss is then recorded.
    pub fn check_new(&self, name: &str) -> Result<(), Error> {
        self.check_folder(name, None)?;
        self.allocator.check_never_lost(name)
    }

    /// Checks that a new sequence would repeat no number of the folder that
    /// [`after_folder`](Self::after_folder) names. `first` is its first number, or `None` for a
    /// first use. This does not contact the store.
    ///
    /// # Errors
    /// [`Error::InFolder`], or [`Error::WiderStride`] if the folder's sequence has a stride.
    pub fn check_folder(&self, name: &str, first: Option<u64>) -> Result<(), Error> {
        self.allocator.check_folder(name, first)
    }

    /// Declares that no sequence is missing from the store.
    ///
    /// In a new store, and once a store may have lost data, [`open_or_create`](Self::open_or_create)
    /// refuses to create sequences, because an unknown name could belong to a lost sequence. Restore
    /// any lost sequences, and then call this function. Never call it whenever a program starts.
    ///
    /// # Errors
    /// If the store is unavailable.
    pub fn confirm(&self) -> Result<(), Error> {
        self.allocator.confirm()
    }

    /// Checks that the store accepts writes, and changes no sequence.
    ///
    /// # Errors
    /// If the store is unavailable or read-only.
    pub fn check_writable(&self) -> Result<(), Error> {
        self.allocator.check_writable()
    }

    /// Reads the state of one sequence from the store.
    ///
    /// If this reveals that the store has lost writes, and the sequence is open in this process,
    /// the sequence stops issuing numbers at once.
    ///
    /// # Errors
    /// If the name is bad or unknown, or the record cannot be read.
    pub fn status(&self, name: &str) -> Result<Status, Error> {
        check_name(name)?;
        match (self.cached(name), self.allocator.read(name)) {
            (_, Err(error @ Error::Unavailable(_))) => Err(error),
            (Some(open), read) => open.reconcile_with_store(usable(read).as_ref()),
            (None, read) => read.map(Status::unbuffered),
        }
    }

    /// Reads the state of all sequences from the store, sorted by name.
    ///
    /// # Errors
    /// If the store is unavailable.
    pub fn list(&self) -> Result<Vec<Status>, Error> {
        let mut open_by_key: HashMap<_, _> =
            self.in_use().into_iter().map(|open| (key(open.name()), open)).collect();

        let mut all = Vec::new();
        for (key, read) in self.allocator.read_all()? {
            all.push(match (open_by_key.remove(&key), read) {
                (Some(open), read) => open.reconcile_with_store(usable(read).as_ref())?,
                (None, Ok(examined)) => Status::unbuffered(examined),
                (None, Err(error)) => Status::without_record(&key, Some(error)),
            });
        }

        // The remaining sequences are open, but the store no longer has them.
        for forgotten in open_by_key.values() {
            all.push(forgotten.reconcile_with_store(None)?);
        }

        all.sort_unstable_by(|one, other| one.name.cmp(&other.name));
        Ok(all)
    }

    /// Empties the buffer of each open sequence, and tries to give the unused numbers back to the
    /// store. The sequences stay usable.
    ///
    /// Only the most recently reserved range of a sequence can be given back, and only if no other
    /// process has reserved numbers after it.
    ///
    /// First, the store is compared with all that this process has reserved and not given back. If
    /// the store has lost writes, the loss is recorded there, and the sequences stop.
    ///
    /// Call `close` before the process ends: dropping `Sequences` does neither. If the store is an
    /// idgen server, the call only empties the buffers.
    ///
    /// # Errors
    /// If the store is unavailable, or [`Options::timeout`] passes. Numbers that were not given
    /// back become gaps.
    pub fn close(&self) -> Result<(), Error> {
        if self.allocator.remote().is_some() {
            return self.in_use().iter().try_for_each(OpenSequence::give_back);
        }

        let begun = SystemClock.monotonic();
        let timeout = self.allocator.options.timeout;
        let check_deadline = || {
            if SystemClock.monotonic().saturating_sub(begun) > timeout {
                let why = format!("not all unused numbers were given back within {timeout:?}");
                return Err(Error::unavailable(why));
            }
            Ok(())
        };

        let open = self.in_use();
        self.record_losses(&open, check_deadline)?;
        for sequence in &open {
            check_deadline()?;
            sequence.give_back()?;
        }
        Ok(())
    }

    /// Compares the store with the `open` sequences and the remembered ones, and records any loss.
    fn record_losses(
        &self,
        open: &[OpenSequence],
        check_deadline: impl Fn() -> Result<(), Error>,
    ) -> Result<(), Error> {
        let remembered = self.memory().loss_checks();
        let mut listed = HashMap::new();
        if open.len() + remembered.len() > MAX_SINGLE_READS {
            listed.extend(self.allocator.entries()?.map(|entry| (entry.key.clone(), entry)));
        }
        // Where this returns `None`, the loops below read the single record.
        let listed_record = |name: &str| {
            let entry = listed.get(&key(name))?;
            usable(self.allocator.examine(name, entry))
        };

        for sequence in open {
            check_deadline()?;
            // This records a loss if it finds one. The status is not needed.
            sequence.reconcile_with_store(listed_record(sequence.name()).as_ref())?;
        }

        for loss_check in &remembered {
            check_deadline()?;
            let Request { last_seen, high_water_mark, .. } = loss_check;
            let is_intact = listed_record(&last_seen.name)
                .is_some_and(|record| !record.shows_lost_writes(last_seen, *high_water_mark));
            if !is_intact {
                self.run_loss_check(loss_check)?;
            }
        }
        Ok(())
    }

    fn with_allocator(allocator: Allocator) -> Self {
        Self {
            allocator: Arc::new(allocator),
            workers: Workers::default(),
            open: Arc::default(),
            inherited: InheritedSequences::default(),
            memory: Arc::default(),
            reviewer: Reviewer::default(),
        }
    }

    /// Resumes all stopped sequences, or none if one has an error other than a loss that
    /// `accepts_loss` allows.
    fn resume_after(&self, accepts_loss: fn(Loss) -> bool) -> Result<Vec<Status>, Error> {
        let mut stopped = Vec::new();
        for status in self.list()? {
            match status.error {
                Some(Error::Stopped { loss, name }) if accepts_loss(loss) => stopped.push(name),
                Some(error) => return Err(error),
                None => {}
            }
        }

        let mut resumed = Vec::new();
        for name in stopped {
            let record = self.allocator.resume(&name, accepts_loss)?;
            resumed.push(Status::unbuffered(Examined { record, refusal: None }));
        }
        self.allocator.resume_store(accepts_loss)?;
        Ok(resumed)
    }

    fn set(&self, name: &str, setting: Setting<'_>) -> Result<(), Error> {
        check_name(name)?;
        self.check_remembered(name)?;
        match self.cached(name) {
            Some(sequence) => sequence.set_next(setting),
            None => self.allocator.set(name, setting, None).map(drop),
        }
    }

    /// Records a loss if the store lacks numbers that this process issued without keeping a buffer.
    fn check_remembered(&self, name: &str) -> Result<(), Error> {
        let Some(loss_check) = self.memory().loss_check(name) else { return Ok(()) };
        self.run_loss_check(&loss_check)
    }

    /// Sends a request for no numbers, which records a loss if it finds one. Only an outage is an
    /// error here: any other failure is a state of the record, which its next reader gets.
    fn run_loss_check(&self, loss_check: &Request) -> Result<(), Error> {
        match self.allocator.reserve(loss_check) {
            Err(error @ Error::Unavailable(_)) => Err(error),
            _ => Ok(()),
        }
    }

    fn create_as(
        &self,
        creator: Creator,
        name: &str,
        kind: &Kind,
        first: Option<u64>,
    ) -> Result<OpenSequence, Error> {
        check_name(name)?;
        if self.cached(name).is_some() {
            return Err(Error::Exists { name: name.into() });
        }
        self.check_remembered(name)?;

        let Some(remote) = self.allocator.remote() else {
            return Ok(self.register_open(self.allocator.create(name, kind, first, creator)?, None));
        };
        let (record, taken) = remote.create(name, kind, first, creator)?;
        let sequence = self.register_open(record, None);
        if let Some(grant) = taken {
            sequence.buffer_first_grant(grant);
        }
        Ok(sequence)
    }

    /// Adds a sequence to the open sequences, unless another thread has just done so.
    fn register_open(&self, record: Record, refusal: Option<Error>) -> OpenSequence {
        let mut open = self.open.here().write().ignore_poison();
        if let Some(sequence) = open.get(record.name.as_str()) {
            return sequence.clone();
        }

        if open.len() >= self.allocator.options.max_open {
            drop_least_used(&mut open, &mut self.memory());
        }
        let sequence = OpenSequence::new(
            record,
            refusal,
            Arc::clone(&self.allocator),
            self.workers.clone(),
            self.inherited.clone(),
        );
        open.insert(sequence.name().into(), sequence.clone());
        sequence
    }

    fn memory(&self) -> MutexGuard<'_, Memory> {
        self.memory.here().lock().ignore_poison()
    }

    #[inline]
    fn by_name(&self) -> RwLockReadGuard<'_, ByName> {
        self.open.here().read().ignore_poison()
    }
}

// Taking numbers without a buffer.
impl Sequences {
    /// Takes exactly `count` numbers from the store, bypassing the buffer. Each call writes to the
    /// store, but leaves no gap. Use this in a process that makes only one request for numbers.
    ///
    /// # Errors
    /// As for [`open`](Self::open) and [`OpenSequence::take`].
    pub fn take_unbuffered(&self, name: &str, count: u64) -> Result<Run, Error> {
        let request = self.exact_request(name, count)?;
        request.last_seen.kind.check_has_numbers(name)?;
        self.reserve_exactly(&request).map(|grant| grant.run)
    }

    /// Like [`take_unbuffered`](Self::take_unbuffered), for [`OpenSequence::take_texts`].
    ///
    /// # Errors
    /// As for `take_unbuffered`.
    pub fn take_texts_unbuffered(&self, name: &str, count: u64) -> Result<Texts, Error> {
        let request = self.exact_request(name, count)?;
        self.reserve_exactly(&request)?.texts(&request.last_seen.kind)
    }

    fn exact_request(&self, name: &str, count: u64) -> Result<Request, Error> {
        check_name(name)?;
        check_count(count)?;

        let remembered = self.memory().loss_check(name);
        let loss_check = match remembered {
            Some(loss_check) => loss_check,
            None => match self.allocator.read(name) {
                Ok(examined) => Request::loss_check(examined.record, 0),
                Err(unknown @ Error::Unknown { .. }) => {
                    // That error advises creating the sequence, which is wrong if it was lost.
                    self.check_new(name)?;
                    return Err(unknown);
                }
                Err(error) => return Err(error),
            },
        };
        Ok(Request { needed: count, size: count, ..loss_check })
    }

    fn reserve_exactly(&self, request: &Request) -> Result<Grant, Error> {
        let Reservation { record, grant } = self.allocator.reserve(request)?;
        let grant = grant?;

        // Remember the numbers, so that a later request notices if the store forgets them.
        let high_water_mark =
            if record.kind.is_plain() { grant.run.last() + 1 } else { record.next };
        self.memory().note(Remembered { record, high_water_mark });

        grant.check_fresh(&request.last_seen.kind, self.allocator.clock.monotonic())
    }
}

impl fmt::Debug for Sequences {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Sequences").field(&self.allocator.store).finish()
    }
}

/// Returns the record from the result of a read. Returns `None` if the read failed, or if this
/// process must not reserve numbers from the record. The callers then check the record with a
/// request of their own, which meets the same error.
fn usable(read: Read) -> Option<Record> {
    read.and_then(Examined::into_usable).ok()
}

/// Drops the least used eighth of the open sequences. Dropping many at once means that the sort is
/// rarely needed.
fn drop_least_used(open: &mut ByName, memory: &mut Memory) {
    let mut ranked: Vec<_> =
        open.iter().map(|(name, sequence)| (sequence.eviction_key(), name.clone())).collect();
    ranked.sort_unstable();

    for (_, name) in &ranked[..ranked.len().div_ceil(8)] {
        if let Some(sequence) = open.remove(name) {
            let remembered = sequence.memory();
            memory.issued = memory.issued.saturating_add(sequence.cached_status().issued);
            memory.note(remembered);
        }
    }
}
