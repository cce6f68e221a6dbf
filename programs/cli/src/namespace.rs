//! Chooses the namespace of a scheme, so that all spellings of one scheme share their records.

use idgen::Scheme;
use idgen::generator::ErasedGenerator;
use idgen::lease::fleet::overlaps;
use idgen::lease::{Leased, Realm};

use crate::choice::{Choice, built_in_schemes};
use crate::exit::{Failure, note};
use crate::state::{State, failure};

/// Returns the scheme and the namespace under which node ids are leased.
///
/// If flags have changed the scheme, its namespace is named after its layout. But flags that spell
/// out a scheme with a name mean that scheme's namespace.
pub(crate) fn realm(choice: &Choice, state: &State) -> Result<Realm, Failure> {
    let own = if choice.altered { Realm::by_layout } else { Realm::of }(choice.scheme);
    if let Some(namespace) = state.namespace {
        return Ok(own.named(namespace));
    }
    let Some(known) = spelled_out(choice).map(Realm::of) else { return Ok(own) };
    // Earlier versions named the namespace after the layout here too. Their processes may still
    // run, and may have reserved ticks that only these records show.
    let earlier = state.place()?.records().contents(own.namespace());
    if earlier.map_err(|error| failure(&error))?.is_none() {
        return Ok(known);
    }
    let (own_name, known_name) = (own.namespace(), known.namespace());
    note(&format!(
        "these flags mean {known_name}, but their records are in the namespace {own_name}, so the \
         ids can equal those of plain {known_name}; stop all processes with these flags, and leave \
         the flags out from then on"
    ));
    Ok(own)
}

/// Leases a node id in the scheme's namespace, and warns of other namespaces with equal ids.
pub(crate) fn lease(
    choice: Choice,
    state: &State,
) -> Result<Leased<Box<dyn ErasedGenerator>>, Failure> {
    let realm = realm(&choice, state)?;
    let ids = state.lease(choice, realm)?;
    if state.namespace.is_none() {
        // The lease has started, so a store that cannot list its namespaces is no reason to fail.
        let found = overlaps(state.place()?.records(), Some(realm.namespace()), &is_built_in);
        found.unwrap_or_default().iter().for_each(|warning| note(warning));
    }
    Ok(ids)
}

/// Whether a scheme of the catalog or a preset has this name.
pub(crate) fn is_built_in(name: &str) -> bool {
    built_in_schemes().any(|scheme| scheme.name.as_str() == name)
}

/// The scheme with a name whose layout, epoch and tick length the flags have given.
fn spelled_out(choice: &Choice) -> Option<Scheme> {
    if !choice.altered {
        return None;
    }
    let is_same = |scheme: &Scheme| Realm::of(*scheme).has_same_ids(&Realm::of(choice.scheme));
    match choice.named {
        Some(named) if is_same(&named) => Some(named),
        // A scheme from a file has its own namespaces.
        Some(named) if !is_built_in(named.name.as_str()) => None,
        // twitter and leaf differ only in the names of their fields. Let those decide.
        _ => built_in_schemes().filter(is_same).min_by_key(|it| it.layout != choice.scheme.layout),
    }
}
