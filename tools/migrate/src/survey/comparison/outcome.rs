//! Decides what has become of an index or a foreign key, and which side the migration follows.
//!
//! The original and its twin are the two *sides*. If the app has changed one, the migration
//! *follows* it, by making the same change in the plan and on the other side.

use super::{Difference, Presence, Remedy};
use crate::Phase;
use crate::schema::Plan;

/// An index or a foreign key that exists in the database.
#[derive(Clone)]
pub(super) struct Found<T> {
    pub(super) name: String,
    /// The whole definition without the name, in terms of the old columns.
    pub(super) definition: String,
    /// The part of the definition that an original and its twin have in common.
    pub(super) common_definition: String,
    /// What the plan would record for it. `None` if it cannot be copied to the other side.
    pub(super) planned: Option<T>,
}

/// What has become of an original or of a twin.
pub(super) enum ObjectState<T> {
    /// It is unchanged, or it is missing and the phase explains that.
    Kept,
    Removed,
    /// The definition is the same, and this is the new name.
    Renamed(String),
    Changed {
        before: String,
        now: Found<T>,
    },
}

impl<T> ObjectState<T> {
    /// The phases that a rollback must not leave if this is the state of a twin. It would drop the
    /// app's version, or miss it.
    pub(super) fn blocks_rollback_from(&self) -> &'static [Phase] {
        match self {
            Self::Kept | Self::Removed => &[],
            Self::Renamed(_) | Self::Changed { .. } => &[Phase::Constrained],
        }
    }

    pub(super) fn describe(&self) -> String {
        match self {
            Self::Kept => "is unchanged".into(),
            Self::Removed => "was removed".into(),
            Self::Renamed(name) => format!("was renamed to {name}"),
            Self::Changed { before, now } => format!("changed from {before} to {}", now.definition),
        }
    }
}

/// Returns the state of each expected object, given by its name and definition. Removes from `found`
/// the objects that it has matched.
pub(super) fn take_matches<T>(
    expected: &[(String, String)],
    found: &mut Vec<Found<T>>,
    presence: Presence,
) -> Vec<ObjectState<T>> {
    // If the migration has created none of these objects yet, whatever was found is the app's own.
    if presence == Presence::None {
        return expected.iter().map(|_| ObjectState::Kept).collect();
    }

    let mut take = |matches: &dyn Fn(&Found<T>) -> bool| {
        let position = found.iter().position(matches)?;
        Some(found.remove(position))
    };

    // Match all names first. If two indexes have the same definition and the app drops one, the
    // other would otherwise be taken for its renamed version.
    let by_name: Vec<_> =
        expected.iter().map(|(name, _)| take(&|object| object.name == *name)).collect();
    let each = expected.iter().zip(by_name).map(|((_, definition), by_name)| match by_name {
        Some(now) if now.definition == *definition => ObjectState::Kept,
        Some(now) => ObjectState::Changed { before: definition.clone(), now },
        // The migration itself may have dropped it, or may not have created it yet.
        None if presence == Presence::Uncertain => ObjectState::Kept,
        None => match take(&|object| object.definition == *definition) {
            Some(renamed) => ObjectState::Renamed(renamed.name),
            None => ObjectState::Removed,
        },
    });
    each.collect()
}

/// The sides on which the app has made a change.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Changed {
    Original,
    Twin,
    /// The app has made the same change on both sides.
    Both,
}

/// The result of comparing the states of an original and of its twin.
pub(super) enum Outcome<T> {
    Unchanged,
    /// The migration follows this side, which has had this state.
    Follow(Changed, ObjectState<T>),
    /// The app has changed the two sides in different ways.
    Conflict(Box<Difference>),
}

/// Chooses the side to follow. `subjects` name the original and the twin in messages.
pub(super) fn choose_side<T>(
    plan: &Plan,
    [subject, twin_subject]: &[String; 2],
    original: ObjectState<T>,
    twin: ObjectState<T>,
) -> Outcome<T> {
    let agree = match (&original, &twin) {
        (ObjectState::Kept, ObjectState::Kept) => return Outcome::Unchanged,
        (_, ObjectState::Kept) => return Outcome::Follow(Changed::Original, original),
        (ObjectState::Kept, _) => return Outcome::Follow(Changed::Twin, twin),
        (ObjectState::Removed, ObjectState::Removed) => true,
        (ObjectState::Renamed(name), ObjectState::Renamed(twin)) => plan.twin_name(name) == *twin,
        (ObjectState::Changed { now, .. }, ObjectState::Changed { now: twin, .. }) => {
            now.common_definition == twin.common_definition
        }
        _ => false,
    };
    if agree {
        return Outcome::Follow(Changed::Both, original);
    }

    let change = format!("{}, but {twin_subject} {}", original.describe(), twin.describe());
    let conflict = Difference::new(subject.clone(), change, Remedy::Reconcile);
    Outcome::Conflict(Box::new(conflict.blocking_rollback_from(twin.blocks_rollback_from())))
}

/// Returns the name that an object has after the migration, if the app has renamed its `changed`
/// side to `name`. For example, a twin that was renamed to `by_user` and the plan's suffix ends as
/// `by_user`.
pub(super) fn final_name(plan: &Plan, changed: Changed, name: &str) -> String {
    match name.strip_suffix(&plan.suffix) {
        Some(stem) if changed == Changed::Twin && !stem.is_empty() => stem.into(),
        _ => name.into(),
    }
}

/// Lists the renames, from and to, after which an original has its [`final_name`], and its twin has
/// the matching name. `from` is the planned name. The app has renamed the `changed` side to
/// `chosen`.
pub(super) fn renames(
    plan: &Plan,
    changed: Changed,
    from: &str,
    chosen: &str,
) -> Vec<(String, String)> {
    let to = final_name(plan, changed, chosen);
    let mut renames = match changed {
        Changed::Original => vec![(plan.twin_name(from), plan.twin_name(&to))],
        // The twin goes first, because it may have the name that the original needs.
        Changed::Twin => vec![(chosen.into(), plan.twin_name(&to)), (from.into(), to)],
        Changed::Both => Vec::new(),
    };
    renames.retain(|(from, to)| from != to);
    renames
}
