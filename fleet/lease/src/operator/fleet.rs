//! What a store records about its whole fleet: an identity, a range, a reserve, and its state in a
//! move.
//!
//! Ids are unique as long as one set of records covers each id space. The [`Fleet`] record keeps a
//! second set from beginning by accident:
//!
//! | part | a process refuses if |
//! |---|---|
//! | [`FleetId`] | its address names one fleet, and the store has another or none |
//! | [`Nodes`] | its node id lies outside the range, which may belong to another store |
//! | [`Reserve`] | its address names another reserve; usual windows avoid its node ids |
//! | [`Door`] | the fleet has [moved](crate::moving) away, or has not arrived yet |
//!
//! A renewal does not read this record. So a change has two steps: the operator writes the record,
//! and then [fences](Records::fence) each namespace, which fails the next renewal of every holder.
//! The holder then reads the record.
//!
//! **Invariant:** a process reads the fleet's record *after* the records that its writes depend on:
//! after the namespace's incarnation on a server, and after taking its locks in a folder. It
//! therefore either sees a change, or is stopped by the fence that follows the change.

mod overlap;
mod range;
mod shares;
mod unleased;

#[doc(inline)]
pub use idgen_address::{FleetId, Nodes, Reserve};
pub use overlap::{overlap_summary, overlaps};
pub use range::{Effect, effects, effects_of_reserve, set_range};
pub use shares::{Shortfall, shortfalls};
pub use unleased::{held_in, may_grant};

pub(super) use range::record_range;
pub(super) use shares::check_voted_ranges;

use crate::StoreError;
pub use crate::rules::fleet_record::{Door, Fleet};
pub use crate::rules::records::{Contents, FLEET, Records};
#[doc(hidden)]
pub use crate::rules::records::{identity_advice, put_note};
pub use crate::rules::terms::{Difference, FleetTerms, Term};
use crate::stores::notes::stored_change;

/// Reads the settings on which all processes of the store's fleet must agree. Writes nothing.
///
/// # Errors
/// If the store cannot be reached.
pub fn terms(store: &dyn Records) -> Result<FleetTerms, StoreError> {
    let mut window = None;
    for name in store.likely_namespaces()?.into_iter().filter(|&name| !Reserve::is_namespace(name))
    {
        let change = stored_change(store, name)?.filter(|change| change.is_binding());
        let next = change.map(|change| change.configuration);

        // The latest voted configuration counts, even if its namespace has no records yet.
        if let Some(next) = &next
            && stored_change(store, next.namespace)?.is_none_or(|later| !later.is_binding())
        {
            window = window.max(Some(next.window));
        }

        let is_replaced = next.is_some_and(|next| store.wall() >= next.at);
        if !is_replaced {
            window = window.max(store.contents(name)?.map(|contents| contents.window()));
        }
    }

    Ok(FleetTerms { window, place: Some(store.checksum()), ..(&store.fleet()?).into() })
}
