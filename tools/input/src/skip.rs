//! Names and counts the lines that give no record.
//!
//! **Invariant:** in input that is read by lines, each line gives either records or one [`Skip`].

use std::fmt;

use idgen_support::prose::grouped;

/// Why a line gives no record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Skip {
    /// A row without any value. A null looks like this in an export of one column.
    Empty,
    /// The names of the columns.
    Header,
    /// A line above the table.
    Title,
    /// A border, a comment, or a count such as `(3 rows)`.
    Decoration,
    /// A further line of a row in which a cell has a line break.
    Continued,
    /// A line of a log that lacks the selected key.
    WithoutKey,
}

impl Skip {
    const ALL: [Self; 6] = [
        Self::Empty,
        Self::Header,
        Self::Title,
        Self::Decoration,
        Self::Continued,
        Self::WithoutKey,
    ];

    /// The name in reports, such as `empty` or `without_key`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Empty => "empty",
            Self::Header => "header",
            Self::Title => "title",
            Self::Decoration => "decoration",
            Self::Continued => "continued",
            Self::WithoutKey => "without_key",
        }
    }
}

/// The number of skipped lines of each kind. It prints as `2 empty, 1 header`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Skipped([u64; Skip::ALL.len()]);

impl Skipped {
    /// Counts further lines.
    pub fn add(&mut self, skip: Skip, lines: u64) {
        self.0[skip as usize] += lines;
    }

    /// The number of lines of one kind.
    #[must_use]
    pub fn of(&self, skip: Skip) -> u64 {
        self.0[skip as usize]
    }

    /// Each kind with its number of lines.
    pub fn counts(&self) -> impl Iterator<Item = (Skip, u64)> {
        Skip::ALL.into_iter().zip(self.0)
    }
}

impl fmt::Display for Skipped {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let found = self.counts().filter(|(_, lines)| *lines > 0);
        let text = |(skip, lines): (Skip, u64)| {
            format!("{} {}", grouped(lines), skip.name().replace('_', " "))
        };
        f.write_str(&found.map(text).collect::<Vec<_>>().join(", "))
    }
}
