//! Judges whether a cell belongs to a column, by the column's first values.
//!
//! The reader skips a line as a header or a title only if its cell is unlike those values.

use crate::number::is_digits;
use crate::options::Content;
use crate::words::is_null;

/// The first values of a column.
#[derive(Debug)]
pub(crate) struct Values {
    texts: Vec<String>,
    content: Content,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Shape {
    /// A long id, such as a snowflake or a UUID, or a time. All other shapes are shorter.
    Id,
    Number,
    /// One word with a digit, such as `A-17`.
    Code,
    Word,
    /// Several words.
    Phrase,
}

impl Shape {
    fn of(text: &str, content: Content) -> Self {
        match text {
            _ if content.is_value(text) => Self::Id,
            _ if is_digits(text) => Self::Number,
            _ if text.contains(char::is_whitespace) => Self::Phrase,
            _ if text.contains(char::is_numeric) => Self::Code,
            _ => Self::Word,
        }
    }
}

impl Values {
    pub(crate) fn new(cells: impl Iterator<Item = String>, content: Content) -> Self {
        let texts = cells.map(|cell| content.bare(&cell).to_owned());
        Self { texts: texts.filter(|text| !is_null(text)).collect(), content }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.texts.is_empty()
    }

    /// Returns whether the values are long ids or mostly numbers, so that a word cannot be one.
    pub(crate) fn exclude_words(&self) -> bool {
        self.are_ids() || 2 * self.count(Shape::Number) > self.texts.len()
    }

    /// Whether the cell may be one more value of the column.
    pub(crate) fn resemble(&self, cell: &str) -> bool {
        let cell = self.content.bare(cell);
        let all = self.texts.len();
        let has_usual_shape = match Shape::of(cell, self.content) {
            _ if is_null(cell) => return false,
            Shape::Id => true,
            Shape::Phrase if all == 0 => false,
            _ if all == 0 => true,
            _ if self.are_ids() => false,
            Shape::Number => true,
            Shape::Code => self.count(Shape::Number) < all,
            Shape::Word => {
                self.count(Shape::Word) + self.count(Shape::Phrase) > 0 && !self.exclude_words()
            }
            Shape::Phrase => 3 * self.count(Shape::Phrase) >= all,
        };
        has_usual_shape || self.have_pattern_of(cell)
    }

    /// Whether the values have the cell's length and kinds of characters, as `b7Rt2` has those of
    /// `kQzXw`.
    fn have_pattern_of(&self, cell: &str) -> bool {
        let are_ids = self.are_ids();
        let peers = self.texts.iter().filter(|value| !are_ids || self.content.is_value(value));
        let kinds = peers.clone().fold(0, |all, value| all | kinds_of_characters(value));
        let alike = peers.clone().filter(|value| value.len() == cell.len());
        2 * alike.count() >= peers.count() && kinds_of_characters(cell) & !kinds == 0
    }

    /// Returns whether at least a third of the values are long ids or times.
    fn are_ids(&self) -> bool {
        !self.is_empty() && 3 * self.count(Shape::Id) >= self.texts.len()
    }

    fn count(&self, shape: Shape) -> usize {
        self.texts.iter().filter(|value| Shape::of(value, self.content) == shape).count()
    }
}

/// One bit each for digits, lower case, upper case, blanks and other characters.
fn kinds_of_characters(text: &str) -> u8 {
    let kind = |byte| match byte {
        b'0'..=b'9' => 1,
        b'a'..=b'z' => 2,
        b'A'..=b'Z' => 4,
        b' ' => 8,
        _ => 16,
    };
    text.bytes().map(kind).fold(0, |all, kind| all | kind)
}
