//! The installed test handles, which stand in for the generators of `uuid4`, `uuid7` and `ulid`.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};

use idgen_binding::Ids;

/// The handles, by scheme.
static STAND_INS: Mutex<BTreeMap<String, Ids>> = Mutex::new(BTreeMap::new());

/// Whether `STAND_INS` has any entries. It lets programs without test handles skip the lock.
static HAS_STAND_INS: AtomicBool = AtomicBool::new(false);

/// Makes this scheme's function take its ids from `ids` while that is open. With `None`, it uses
/// its own generator again.
pub(crate) fn set(scheme: &str, ids: Option<&Ids>) {
    let mut all = locked();
    all.retain(|name, ids| name != scheme && !ids.is_closed());
    all.extend(ids.map(|ids| (scheme.into(), ids.clone())));
    HAS_STAND_INS.store(!all.is_empty(), Ordering::Relaxed);
}

/// Returns whether any scheme may have a stand-in.
#[inline(always)]
pub(crate) fn exist() -> bool {
    HAS_STAND_INS.load(Ordering::Relaxed)
}

/// Returns the scheme's stand-in, if it has one that is still open.
pub(crate) fn get(scheme: &str) -> Option<Ids> {
    locked().get(scheme).filter(|ids| !ids.is_closed()).cloned()
}

fn locked() -> MutexGuard<'static, BTreeMap<String, Ids>> {
    STAND_INS.lock().unwrap_or_else(PoisonError::into_inner)
}
