//! Asks replicas for ids and numbers, and keeps all that they issue.

use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::time::Duration;

use idgen::clock::{Clock, SystemClock};

use super::machine::{Replica, ids, numbers};

/// One of the twenty processes, with all that it has issued.
#[derive(Default)]
pub(crate) struct Member {
    pub(crate) replica: Option<Replica>,
    pub(crate) ids: Vec<u64>,
    pub(crate) numbers: Vec<u64>,
}

pub(crate) fn load(member: &Mutex<Member>, is_over: &AtomicBool, with_numbers: bool) {
    while !is_over.load(SeqCst) {
        let address = member.lock().unwrap().replica.as_ref().map(|it| it.address.clone());
        let (ids, numbers) = address
            .map(|it| (ids(&it), with_numbers.then(|| numbers(&it)).flatten()))
            .unwrap_or_default();
        let mut member = member.lock().unwrap();
        member.ids.extend(ids.unwrap_or_default());
        member.numbers.extend(numbers.unwrap_or_default());
        drop(member);
        SystemClock.wait(Duration::from_millis(50));
    }
}

/// Ends the load when it is dropped, also in a panic.
pub(crate) struct EndsLoad<'a>(pub(crate) &'a AtomicBool);

impl Drop for EndsLoad<'_> {
    fn drop(&mut self) {
        self.0.store(true, SeqCst);
    }
}
