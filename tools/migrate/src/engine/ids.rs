//! The SQL with which triggers compute ids.
//!
//! **Invariant:** the SQL for a 64-bit id does not hard-code where the fields are. It moves each
//! field into place by multiplying it by a factor that is derived from the id's layout.

use idgen_core::text::Form;

use super::Dialect;
use crate::Error;
use crate::schema::Column;
use crate::target::Lanes;

/// Returns how many random hexadecimal digits a trigger uses when it generates an old id as text.
/// Returns `None` if the column has room for a whole UUID (36 characters), which is then used
/// instead.
pub(crate) fn random_digits(column: &Column) -> Option<usize> {
    column.room().filter(|room| *room < 36).map(|room| room.min(32))
}

/// An engine's SQL for computing the parts of an id and joining them into a UUID.
pub(crate) trait Pieces {
    /// Returns SQL that formats `number` with this many hexadecimal digits.
    fn hex(&self, number: &str, digits: usize) -> String;
    /// Returns SQL for this many random hexadecimal digits, at most 12.
    fn random(&self, digits: usize) -> String;
    /// Returns SQL that joins the pieces into a UUID. Together they have 32 hexadecimal digits.
    fn uuid(&self, pieces: &[String]) -> String;
}

/// Returns the SQL expression with which a trigger computes a new id. The expression reads the SQL
/// variable `p`, which must hold the id's position (its tick and sequence as one integer).
pub(crate) fn of_position(
    sql: &dyn Dialect,
    lanes: &Lanes,
    pieces: &dyn Pieces,
) -> Result<String, Error> {
    let per_tick = lanes.per_tick();
    let tick = sql.quotient("p", per_tick.unsigned_abs().into());
    of_parts(lanes, pieces, &tick, &format!("(p % {per_tick})"))
}

/// Returns the SQL expression for the id with this tick and this sequence number.
pub(crate) fn of_parts(
    lanes: &Lanes,
    pieces: &dyn Pieces,
    tick: &str,
    sequence: &str,
) -> Result<String, Error> {
    let per_tick = lanes.per_tick();
    let first = lanes.triggered(0)?;
    if lanes.scheme().layout.width() == 64 {
        let tick_weight = lanes.triggered(per_tick)? - first;
        let sequence_weight = lanes.triggered(1)? - first;
        return Ok(format!("{first} + {tick} * {tick_weight} + {sequence} * {sequence_weight}"));
    }

    // Assemble the UUID from its hex digits, in this order: tick (12 digits), version (1), sequence
    // (3), variant and node id (3), random field (13).
    let digits = Form::Hex.encode(first);
    Ok(pieces.uuid(&[
        pieces.hex(tick, 12),
        format!("'{}'", &digits[12..13]),
        pieces.hex(sequence, 3),
        format!("'{}'", &digits[16..19]),
        format!("'{}'", &digits[19..20]),
        pieces.random(12),
    ]))
}

/// Returns an SQL condition that is true if a trigger generated the id in the column `new`. Such
/// ids are recognised by the node id that is reserved for triggers.
pub(crate) fn made_by_trigger(
    sql: &dyn Dialect,
    lanes: &Lanes,
    new: &Column,
) -> Result<String, Error> {
    let column = sql.quote(&new.name);
    if let Some((weight, count, node)) = lanes.trigger_digits()? {
        return Ok(format!("{} % {count} = {node}", sql.quotient(&column, weight)));
    }

    // Digits 17 to 19 of a UUID are its variant and node id.
    let digits = Form::Hex.encode(lanes.triggered(0)?);
    let text = format!("lower(replace({}, '-', ''))", sql.read(&column, new.kind));
    Ok(format!("substr({text}, 17, 3) = '{}'", &digits[16..19]))
}
