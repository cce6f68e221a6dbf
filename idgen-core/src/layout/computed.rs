//! The computed field of a layout, which the scheme's own code fills.
//!
//! **Invariant:** the field has the id's lowest bits, and no generator counts in it. So two ids
//! differ, and sort, by their other bits alone, whatever that code returns.

use super::refine::as_unused;
use super::{Field, Kind, Layout};

impl Layout {
    /// Returns the field of [`Kind::Computed`], if the layout has one.
    #[must_use]
    #[inline]
    pub const fn computed_field(&self) -> Option<&Field> {
        match self.fields().last() {
            Some(field) if matches!(field.kind, Kind::Computed) => Some(field),
            _ => None,
        }
    }

    /// Returns the bits of an id that belong to the computed field, or 0 if there is none.
    #[doc(hidden)]
    #[must_use]
    pub const fn computed_mask(&self) -> u128 {
        match self.computed_field() {
            Some(field) => field.max() as u128,
            None => 0,
        }
    }

    /// Returns the same layout with the computed field always 0.
    #[doc(hidden)]
    #[must_use]
    pub const fn without_computed(&self) -> Self {
        let mut layout = *self;
        if let Some(&field) = self.computed_field() {
            layout.fields[self.len as usize - 1] = as_unused(field);
        }
        layout.summarised()
    }
}
