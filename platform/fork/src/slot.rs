//! The list of all atomic integers that are set to zero in a forked child. The list only grows.

use std::ptr;
use std::sync::atomic::{AtomicPtr, AtomicU64, Ordering};

use crate::page::{self, Word};

/// Flags in `Slot::state`: a cell uses the slot, and which restores reset the cell.
const OWNED: u64 = 1;
const RESET_IF_REPORTED: u64 = 2;
const RESET_IF_SUSPECTED: u64 = 4;

/// What a thread adds to `Slot::state` while it resets the slot after a restore.
const PIN: u64 = 8;

/// How sure the process is that it was restored from a snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Restore {
    /// The clocks suggest a restore, but a corrected clock looks the same.
    Suspected,
    /// The platform has reported a restore.
    Reported,
}

/// An entry of the list, which refers to one integer. Only the integer is zeroed in a forked child.
/// The entry is in ordinary memory, so the child inherits it unchanged.
pub(crate) struct Slot {
    word: &'static Word,
    /// The flags above, plus a `PIN` for each thread that is resetting the slot. Only a slot in the
    /// state 0 can be taken, so a reset that was meant for one cell never hits the next.
    ///
    /// Taking uses acquire ordering, and freeing and unpinning use release ordering. So when a slot
    /// is reused, the new owner's writes come after all earlier ones.
    state: AtomicU64,
    /// The slot that was made before this slot. The field is written before the slot joins the
    /// list, and never changes afterwards.
    next: Option<&'static Slot>,
}

/// The newest slot. The pointer is exchanged with release ordering, so a thread that acquires the
/// pointer sees the whole slot and all older slots. There is no lock: if another thread held a lock
/// during a fork, the child would wait forever.
static LAST: AtomicPtr<Slot> = AtomicPtr::new(ptr::null_mut());

fn last() -> Option<&'static Slot> {
    #[expect(unsafe_code, reason = "a shared reference from a pointer that threads exchange")]
    // SAFETY: the pointer is null or comes from `Box::leak` in `push`. So it points to a valid,
    // initialised value that is never freed, and there is no mutable reference to it.
    unsafe {
        LAST.load(Ordering::Acquire).as_ref()
    }
}

/// The slots, starting with the newest.
fn slots() -> impl Iterator<Item = &'static Slot> {
    std::iter::successors(last(), |slot| slot.next)
}

/// Adds a free slot to the list.
fn push(word: &'static Word) {
    let slot = Box::leak(Box::new(Slot { word, state: AtomicU64::new(0), next: None }));
    loop {
        let next = last();
        slot.next = next;
        let expected = next.map_or(ptr::null_mut(), |next| ptr::from_ref(next).cast_mut());
        let raw = ptr::from_mut(slot);
        if LAST.compare_exchange(expected, raw, Ordering::AcqRel, Ordering::Relaxed).is_ok() {
            return;
        }
    }
}

impl Slot {
    /// Takes a free slot, and stores this value in it.
    pub(crate) fn take(value: u64) -> &'static Self {
        loop {
            if let Some(slot) = slots().find(|slot| slot.try_take()) {
                slot.word().store(value, Ordering::Relaxed);
                return slot;
            }
            page::allocate(last().map(|slot| slot.word)).iter().for_each(push);
        }
    }

    fn try_take(&self) -> bool {
        self.state.load(Ordering::Relaxed) == 0
            && self.state.compare_exchange(0, OWNED, Ordering::Acquire, Ordering::Relaxed).is_ok()
    }

    pub(crate) fn reset_on(&self, restore: Restore) {
        self.state.fetch_or(RESET_IF_REPORTED | flag_of(restore), Ordering::SeqCst);
    }

    pub(crate) fn word(&self) -> &'static AtomicU64 {
        &self.word.value
    }

    /// Frees the slot for a later cell.
    pub(crate) fn release(&self) {
        self.word().store(0, Ordering::Relaxed);
        self.state.fetch_and(!(PIN - 1), Ordering::Release);
    }
}

const fn flag_of(restore: Restore) -> u64 {
    match restore {
        Restore::Suspected => RESET_IF_SUSPECTED,
        Restore::Reported => RESET_IF_REPORTED,
    }
}

/// Clears every slot whose cell asked to be reset by this kind of restore.
pub(crate) fn clear_restored(restore: Restore) {
    for slot in slots() {
        if slot.state.fetch_add(PIN, Ordering::Acquire) & flag_of(restore) != 0 {
            slot.word().store(0, Ordering::SeqCst);
        }
        slot.state.fetch_sub(PIN, Ordering::Release);
    }
}

/// Clears every slot that still has the parent's value. This function runs in the child of a fork,
/// so it takes no lock and allocates nothing.
#[cfg(unix)]
pub(crate) fn clear_inherited() {
    slots().for_each(|slot| slot.word.clear_if_inherited());
}
