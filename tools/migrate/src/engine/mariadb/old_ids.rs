//! Builds the SQL with which triggers generate old ids, once the app has stopped writing them.
//!
//! Stored text: the error messages in these triggers are installed in the database, where they
//! outlive an upgrade. Apps match them to handle the errors.

use super::positions::Uuid;
use super::{Dialect, INNODB, MariaDb, flavor, own_name};
use crate::engine::ids::{self, Pieces};
use crate::engine::numbers::Numbers;
use crate::schema::{Kind, Plan, ROOT, suffixed};

/// How many times a trigger tries to generate an unused old id before it raises an error. The limit
/// applies only if the ids come from the app's own DEFAULT, which might return used ids forever.
const ATTEMPTS: u32 = 1_000;

fn sequence(plan: &Plan) -> String {
    own_name(plan, "_old")
}

/// Returns the first number of the sequence of old ids. The sequence counts down, to avoid the
/// app's numbers. It starts at -1, or one below the maximum if the type is unsigned. The maximum is
/// reserved as the column's default, from which triggers can tell that an INSERT gave no id.
fn first(plan: &Plan) -> i64 {
    greatest_unsigned(plan).map_or(-1, |top| top - 1)
}

/// Returns SQL that creates the sequence of old ids.
///
/// MySQL has no sequences. An AUTO_INCREMENT stands in, because it too locks no row that other
/// writers need.
pub(super) fn create_sequence(plan: &Plan) -> String {
    if !flavor(plan).has_sequences {
        return format!(
            "CREATE TABLE IF NOT EXISTS {} (n BIGINT AUTO_INCREMENT PRIMARY KEY) {INNODB}",
            sequence(plan)
        );
    }

    // MariaDB's sequences cannot reach the very ends of the range of an `i64`.
    let (top, least): (i64, i64) = match greatest_unsigned(plan) {
        Some(top) => (top, 1),
        None => (-1, -9_223_372_036_854_775_806),
    };
    let first = first(plan);
    format!(
        "CREATE SEQUENCE IF NOT EXISTS {} START WITH {first} INCREMENT BY -1 MINVALUE {least} MAXVALUE {top}",
        sequence(plan)
    )
}

/// The statement that drops the sequence.
pub(super) fn drop_sequence(plan: &Plan) -> String {
    let kind = if flavor(plan).has_sequences { "SEQUENCE" } else { "TABLE" };
    format!("DROP {kind} IF EXISTS {}", sequence(plan))
}

/// Returns trigger code that gives the row the next number of the sequence as its old id.
fn take_number(plan: &Plan) -> String {
    let old = MariaDb.quote(&plan.key().column.name);
    let sequence = sequence(plan);
    if flavor(plan).has_sequences {
        return format!("SET NEW.{old} = NEXTVAL({sequence})");
    }

    // AUTO_INCREMENT counts up from 1, so subtracting it counts down from the first number.
    // The server restores the client's `LAST_INSERT_ID()` when the trigger ends.
    format!(
        "INSERT INTO {sequence} VALUES ();\n\
         SET NEW.{old} = {} - CAST(LAST_INSERT_ID() AS SIGNED);\n\
         DELETE FROM {sequence} WHERE n = LAST_INSERT_ID()",
        first(plan) + 1
    )
}

/// The greatest value of an unsigned key, capped at what a sequence can hold. `None` for signed
/// types.
fn greatest_unsigned(plan: &Plan) -> Option<i64> {
    let key = &plan.key().column;
    let greatest = i64::try_from(MariaDb.greatest(key)).unwrap_or(i64::MAX - 1);
    super::is_unsigned(&key.sql_type).then_some(greatest)
}

/// Returns trigger code that gives the row an old id, or `None` if the column is AUTO_INCREMENT.
fn assignment(plan: &Plan) -> Option<String> {
    let column = &plan.key().column;
    let made = match (&column.default, column.kind) {
        (Some(default), _) if default == "identity" => return None,
        (Some(default), _) => default.clone(),
        (None, Kind::Integer) => return Some(take_number(plan)),
        (None, Kind::Bytes) => {
            format!("unhex(replace({}, '-', space(0)))", Uuid::of(plan).version_4())
        }
        (None, _) => match ids::random_digits(column) {
            None => Uuid::of(plan).version_4(),
            Some(digits) => Uuid::of(plan).random(digits),
        },
    };
    Some(format!("SET NEW.{} = {made}", MariaDb.quote(&column.name)))
}

/// Returns trigger code that runs `body` until the row has an unused old id. An earlier attempt at
/// the migration may have generated the same ids.
fn until_unused(plan: &Plan, body: &str) -> String {
    let old = MariaDb.quote(&plan.key().column.name);
    let root = MariaDb.table(plan, ROOT);
    format!(
        "REPEAT {body};\nUNTIL NOT EXISTS (SELECT 1 FROM {root} r WHERE r.{old} = NEW.{old}) END REPEAT;\n"
    )
}

/// Returns the part of a trigger that generates a missing old id.
pub(super) fn generate_old_id(plan: &Plan) -> String {
    let Some(mut body) = assignment(plan) else { return String::new() };
    let key = &plan.key().column;
    let mut declaration = "";

    // The app's default might return used ids forever, so count the attempts.
    if key.default.is_some() {
        let column = suffixed(&format!("{}.{}", plan.root().name, key.name), "");
        let message = MariaDb.literal(&format!(
            "idgen: the DEFAULT of {column} gave no unused old id in {ATTEMPTS} attempts"
        ));
        declaration = "DECLARE made INT DEFAULT 0;\n";
        body += &format!(
            ";
SET made = made + 1;
IF made > {ATTEMPTS} THEN SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = {message};
END IF"
        );
    }

    let old = MariaDb.quote(&key.name);
    let repeat = until_unused(plan, &body);
    format!("IF NEW.{old} IS NULL THEN\nBEGIN\n{declaration}{repeat}END;\nEND IF;\n")
}

/// Returns the part of a trigger that saves AUTO_INCREMENT values if the counter is about to run
/// out. A row that is written with its new id gets a negative old id. Other rows still use the
/// counter, because their clients may need `LAST_INSERT_ID()`.
pub(super) fn bypass_nearly_full_counter(plan: &Plan) -> String {
    if !plan.details.is_nearly_full {
        return String::new();
    }

    let old = MariaDb.quote(&plan.key().column.name);
    let new = MariaDb.quote(&plan.key().new);
    let repeat = until_unused(plan, &take_number(plan));

    // In a BEFORE trigger, an AUTO_INCREMENT column that the INSERT has left out is still 0.
    format!("IF NEW.{new} IS NOT NULL AND coalesce(NEW.{old}, 0) = 0 THEN\n{repeat}END IF;\n")
}
