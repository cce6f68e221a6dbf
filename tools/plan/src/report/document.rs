//! The content of a report, independent of whether it is rendered as text or as HTML.

/// A part of a report under a heading.
#[derive(Clone, Debug)]
pub(super) struct Section {
    pub(super) heading: String,
    pub(super) blocks: Vec<Block>,
}

#[derive(Clone, Debug)]
pub(super) enum Block {
    Paragraph(String),
    /// Labels, each with its text.
    Facts(Vec<(String, String)>),
    /// A caption and lines of code. The code is never wrapped, so that users can copy it.
    Code(String, String),
    /// Rows of equal length. The first row is the header, and the first cell of each row is its
    /// label.
    Table(Vec<Vec<String>>),
    /// The fields of an id, from the highest bit down.
    Bits(Vec<Span>),
}

/// One field in the picture of the bits.
#[derive(Clone, Debug)]
pub(super) struct Span {
    pub(super) name: String,
    pub(super) role: Role,
    pub(super) bits: usize,
    /// How many of the field's bits the planned load needs. The others are spare.
    pub(super) used: usize,
}

/// Decides the colour of a field.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Role {
    Fixed,
    Time,
    Node,
    Sequence,
    Random,
}

impl Section {
    pub(super) fn new(heading: &str, blocks: Vec<Block>) -> Self {
        Self { heading: heading.into(), blocks }
    }
}

pub(super) fn row(cells: &[&str]) -> Vec<String> {
    cells.iter().map(|&cell| cell.into()).collect()
}

pub(super) fn fact(label: &str, text: String) -> (String, String) {
    (label.into(), text)
}
