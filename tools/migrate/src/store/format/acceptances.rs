//! How a plan stores what the operator has accepted.
//!
//! Each acceptance is a property with the key `subject CHECK WORDS`. Releases before 0.3.0 took those
//! words from their messages, and look them up by their messages. So the keys keep these words,
//! whatever today's messages say.

use super::Properties;
use crate::check::{
    COLUMN_ORDER, DEFERRED_KEY, LOST, ON_UPDATE, ORM, OVERLAP, REUSE, ROWID, SHARED_IDS, TYPES,
    UNLINKED,
};
use crate::object::Object;
use crate::schema::{Finding, Plan};

/// Tells a reader that the plan has the `subject` properties. Releases before 0.1.1 stored neither.
const HAS_SUBJECTS: &str = "has-subjects";

/// Stands for a name in a template.
const HOLE: &str = "{}";

/// The words for one kind of object under one check.
struct Wording {
    check: &'static str,
    template: &'static str,
    /// Builds the object from the text in the template's holes.
    object: fn(&[&str]) -> Object,
}

/// The keys that this release writes. A key is read by the first template that fits it.
const KEYS: &[Wording] = &[
    Wording::new(UNLINKED, "{}", column),
    Wording::new(TYPES, "{}", column),
    Wording::new(ON_UPDATE, "{} of {}", trigger),
    Wording::new(LOST, "{} (which only a partition has)", of_partition),
    // Releases before 0.3.0 do not find these two, and ask again: see `KEYS_WITH_ADVICE`.
    Wording::new(LOST, "a field of the rows of {} in {}", stored_rows),
    Wording::new(LOST, "the full-text index {}", search_index),
    // They recognise these two by the text of their findings: see `FINDINGS`.
    Wording::new(LOST, "index {} of {}", index),
    Wording::new(LOST, "foreign key {} of {}", foreign_key),
    Wording::new(LOST, "{}", described),
    Wording::new(
        ORM,
        "the database belongs to a Rails app, which would use the new columns by itself and can then \
         lose updates",
        migration,
    ),
    Wording::new(ORM, "{} gets 64-bit ids", column),
    Wording::new(
        ROWID,
        "from the phase swapped on, {} of {} is not the rowid, so last_insert_rowid() can name another \
         row, and AFTER INSERT triggers see a generated NEW.{} as NULL, both without an error",
        key,
    ),
    Wording::new(ROWID, "a reference is the rowid of its table", migration),
    Wording::new(DEFERRED_KEY, "a foreign key is deferred", migration),
    Wording::new(COLUMN_ORDER, "the id columns move to the end of their tables", migration),
    Wording::new(SHARED_IDS, "rows of two tables can get the same id", migration),
    Wording::new(OVERLAP, "an old link can show the wrong row", migration),
    Wording::new(
        REUSE,
        "a migration of {} was rolled back at about {}, and the backfill could give its ids to other \
         rows",
        attempt,
    ),
];

/// The keys of releases before 0.3.0 that include advice, which is no part of an object.
const KEYS_WITH_ADVICE: &[Wording] = &[
    Wording::new(LOST, "a field of the rows of {} in {} (`ALTER TABLE {})", stored_rows),
    Wording::new(LOST, "a field of the rows of {} in {} (REFRESH {})", stored_rows),
    Wording::new(LOST, "the full-text index {} holds the old ids in {}", search_index),
];

/// The findings for which releases before 0.3.0 stored no key.
const FINDINGS: &[Wording] = &[
    Wording::new(LOST, "index {} of {} is {} its copy on the new ids would {}", index),
    Wording::new(LOST, "index {} of {} has {} its copy on the new ids would {}", index),
    Wording::new(LOST, "{} of {} refers to {} through a column that is dropped {}", foreign_key),
];

/// The findings of the releases that stored no keys at all.
const FIRST_FINDINGS: &[Wording] = &[
    Wording::new(ON_UPDATE, "{} of {} fires for every {}", trigger),
    Wording::new(ON_UPDATE, "{} of {} has a WHEN clause{}", trigger),
    Wording::new(LOST, "{} (which only a partition has) is dropped with {}", of_partition),
    Wording::new(LOST, "{} is dropped with the old ids and is not recreated{}", described),
    Wording::new(LOST, "{} goes with the old ids, and has no twin", described),
    Wording::new(UNLINKED, "{} holds ids of {}", column),
    Wording::new(UNLINKED, "{} could not be read{}", column),
];

/// Moves the acceptances from `stored` into the plan. A key that `write` would not write stays in
/// `stored`, for the release that looks it up.
pub(super) fn read(plan: &mut Plan, stored: &mut Properties) {
    let accepted = &mut plan.declarations.accepted;
    let has_subjects = stored.contains_key(HAS_SUBJECTS);

    for key in stored.keys() {
        if let Some((check, words)) =
            key.strip_prefix("subject ").and_then(|rest| rest.split_once(' '))
        {
            accepted.extend(parse(KEYS_WITH_ADVICE.iter().chain(KEYS), check, words));
        }
    }

    // A migration only begins once the operator has accepted its findings.
    let first_findings = if has_subjects { &[] } else { FIRST_FINDINGS };
    for Finding { name, what, .. } in &plan.findings {
        accepted.extend(parse(FINDINGS.iter().chain(first_findings), name, what));
    }

    for key in keys(plan) {
        stored.remove(&key);
    }
}

pub(super) fn write(plan: &Plan, stored: &mut Properties) {
    stored.extend(keys(plan).into_iter().map(|key| (key, String::new())));
}

/// Whether this is the `lost` finding that releases before 0.3.0 stored for a unique index. Its
/// acceptance no longer counts, because the last gate asks for a replacement of the index.
pub(crate) fn is_about_unique_index(finding: &Finding) -> bool {
    finding.what.contains("would no longer be kept unique")
}

/// Lists the keys that store the plan's acceptances.
fn keys(plan: &Plan) -> Vec<String> {
    let mut keys = Vec::new();
    for (check, object) in &plan.declarations.accepted {
        let words = KEYS.iter().find_map(|wording| wording.fill(check, object));
        debug_assert!(words.is_some(), "`KEYS` lacks {object:?} for {check}");
        keys.extend(words.map(|words| format!("subject {check} {words}")));
    }

    if !keys.is_empty() {
        keys.push(HAS_SUBJECTS.into());
    }
    keys
}

/// Returns the objects that `words` can mean by the first wording that fits them. There are several
/// only if a name contains words of the template, as the table `bill of lading` does.
fn parse<'a>(
    wordings: impl Iterator<Item = &'a Wording>,
    check: &str,
    words: &str,
) -> Vec<(&'static str, Object)> {
    for wording in wordings.filter(|wording| wording.check == check) {
        let readings = readings(wording.template, words);
        if !readings.is_empty() {
            return readings.iter().map(|names| (wording.check, (wording.object)(names))).collect();
        }
    }
    Vec::new()
}

/// Lists each way to fill the holes of `template` so that it equals `words`.
fn readings<'a>(template: &str, words: &'a str) -> Vec<Vec<&'a str>> {
    let Some((start, template)) = template.split_once(HOLE) else {
        return if template == words { vec![Vec::new()] } else { Vec::new() };
    };
    let Some(words) = words.strip_prefix(start) else { return Vec::new() };

    let mut all = Vec::new();
    for (name, rest) in (0..=words.len()).filter_map(|end| words.split_at_checked(end)) {
        for mut names in readings(template, rest) {
            names.insert(0, name);
            all.push(names);
        }
    }
    all
}

impl Wording {
    const fn new(
        check: &'static str,
        template: &'static str,
        object: fn(&[&str]) -> Object,
    ) -> Self {
        Self { check, template, object }
    }

    /// Returns the words for an object, if this wording is for its kind and for `check`.
    fn fill(&self, check: &str, object: &Object) -> Option<String> {
        let mut names = object.names();
        if let Object::Key { column, .. } = object {
            // The key's template names its column a second time.
            names.push(column);
        }

        let has_enough_names = names.len() == self.template.matches(HOLE).count();
        if self.check != check || !has_enough_names || (self.object)(&names) != *object {
            return None;
        }

        let pieces = self.template.split(HOLE).zip(names.into_iter().chain([""]));
        Some(pieces.flat_map(<[&str; 2]>::from).collect())
    }
}

fn migration(_: &[&str]) -> Object {
    Object::Migration
}

fn key(names: &[&str]) -> Object {
    Object::Key { column: names[0].into(), table: names[1].into() }
}

fn column(names: &[&str]) -> Object {
    Object::Column(names[0].into())
}

fn index(names: &[&str]) -> Object {
    Object::Index { name: names[0].into(), table: names[1].into() }
}

fn foreign_key(names: &[&str]) -> Object {
    Object::ForeignKey { name: names[0].into(), table: names[1].into() }
}

fn trigger(names: &[&str]) -> Object {
    Object::Trigger { name: names[0].into(), table: names[1].into() }
}

fn described(names: &[&str]) -> Object {
    Object::Described(names[0].into())
}

fn of_partition(names: &[&str]) -> Object {
    Object::OfPartition(names[0].into())
}

fn stored_rows(names: &[&str]) -> Object {
    Object::StoredRows { table: names[0].into(), column: names[1].into() }
}

fn search_index(names: &[&str]) -> Object {
    Object::SearchIndex(names[0].into())
}

fn attempt(names: &[&str]) -> Object {
    Object::Attempt { table: names[0].into(), time: names[1].into() }
}
