//! The engine-independent differences between the two kinds of migration: their phases, and the
//! wording of their messages.

use crate::Phase;

/// What a migration is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Goal {
    /// The rows get new ids.
    NewIds,
    /// The ids stay, and their columns become 64 bits wide.
    Widening,
}

impl Goal {
    pub(super) fn phases(self) -> &'static [Phase] {
        match self {
            Self::NewIds => &Phase::ALL,
            // A widening has none of the phases that concern apps.
            Self::Widening => &[
                Phase::Planned,
                Phase::Expanded,
                Phase::Backfilling,
                Phase::Backfilled,
                Phase::Constrained,
                Phase::Contracted,
            ],
        }
    }

    pub(super) fn wording(self) -> &'static Wording {
        match self {
            Self::NewIds => &NEW_IDS,
            Self::Widening => &WIDENING,
        }
    }
}

/// The parts of messages that depend on the goal.
pub(crate) struct Wording {
    /// What is wrong with a program that the check `readers` names.
    pub(crate) reader_fault: &'static str,
    pub(crate) reader_advice: &'static str,
    /// The result of that check if it names none.
    pub(crate) no_readers: &'static str,
    /// What happens to a reference that the plan does not know.
    pub(crate) unlinked_harm: &'static str,
    /// The advice for a column that holds a list of ids, which cannot be declared as a reference.
    pub(crate) list_advice: &'static str,
    /// What the check `references` counts, in singular and plural, and what is wrong with each.
    pub(crate) mismatch: [&'static str; 3],
    /// The advice to begin anew, with what that destroys.
    pub(crate) starting_again: &'static str,
    /// What happens if the old key has no number left.
    pub(crate) running_out: &'static str,
}

static NEW_IDS: Wording = Wording {
    reader_fault: "uses old ids",
    reader_advice: "change it to use new ids",
    no_readers: "no view, trigger or routine uses old ids",
    unlinked_harm: "keep the old ids",
    list_advice: "declare it with --keep-old-ids, and replace its ids from the lookup once the old version \
        has stopped",
    mismatch: ["reference", "references", "ids of two different rows"],
    starting_again: "roll back to planned and plan again, which destroys all new ids, even those that \
        clients have seen",
    running_out: "inserts fail when it runs out, even those that have a new id",
};

static WIDENING: Wording = Wording {
    reader_fault: "may break with the wide columns",
    reader_advice: "make it use bigint for ids and name its columns; an integer that holds no id is harmless",
    no_readers: "no trigger, routine or counter was found to rely on the narrow columns",
    unlinked_harm: "stay too narrow",
    list_advice: "change its type to bigint[] yourself",
    mismatch: ["row", "rows", "a wide copy that differs"],
    starting_again: "roll back to planned and plan again",
    running_out: "inserts fail if it runs out before the last phase",
};
