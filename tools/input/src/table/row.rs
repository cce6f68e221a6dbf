//! The unit of a table.

use crate::cells::Quotes;
use crate::column::Column;
use crate::error::Fault;
use crate::unit::Unit;

/// A line of a table, or the lines of one row, with its selected cell.
#[derive(Debug)]
pub(super) struct Row<'a> {
    pub(super) unit: Unit<'a>,
    /// The selected cell. It is empty if the row is too short to have one.
    pub(super) cell: &'a [u8],
    /// The number of cells.
    pub(super) found: usize,
    /// The number of cells without the empty ones at the end.
    pub(super) filled: usize,
    pub(super) quotes: Quotes,
    /// Why the row's cells are unclear, if they are.
    pub(super) fault: Option<Fault>,
}

/// Receives each row, in the order of the lines.
pub(super) type Emit<'e> = &'e mut dyn FnMut(&Row<'_>);

impl<'a> Row<'a> {
    /// Splits a unit into cells, and keeps the selected one in `buffer`.
    pub(super) fn new(unit: Unit<'a>, column: &Column, buffer: &'a mut Vec<u8>) -> Self {
        buffer.clear();
        let mut found = 0;
        let mut filled = 0;
        let quotes = column.separator.split(unit.raw, &mut |text| {
            if found == column.index {
                buffer.extend_from_slice(text);
            }
            found += 1;
            if !text.is_empty() {
                filled = found;
            }
        });
        Self { unit, cell: buffer, found, filled, quotes, fault: None }
    }
}
