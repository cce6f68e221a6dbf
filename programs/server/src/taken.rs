//! The forms in which a request takes numbers from a sequence.

use idgen_range::{Error, Kind, OpenSequence, Run, Sequences, Texts};

/// What a client can do with the numbers that it gets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Form {
    /// Numbers that the client uses at once.
    Numbers,
    /// Like `Numbers`, for a client that learns only the last. If `INCRBY key 3` returns 9, the
    /// client assumes that it owns 7, 8 and 9. With a step of 2, the 8 belongs to another store.
    Neighbours,
    /// Numbers that a client library may buffer indefinitely. A cycle cannot provide these, because
    /// it could reuse a number before the client has issued it.
    Lasting,
    /// Formatted values, such as `INV-2024-00017`. Every kind of sequence can provide these.
    Texts,
}

/// The type in which a request gets its numbers.
pub(crate) trait Taken: From<Run> {
    fn from_texts(texts: Texts) -> Self;
}

impl Form {
    /// Whether the request may create a plain sequence for an unknown name. A client that asks for
    /// texts probably expects another kind, and a sequence can never change its kind.
    pub(crate) fn may_create(self) -> bool {
        self != Self::Texts
    }

    /// Fails if the sequence has no numbers of this form. It does not contact the store.
    pub(crate) fn check(self, sequence: &OpenSequence) -> Result<(), Error> {
        let why = match self {
            Self::Neighbours => match sequence.step() {
                1 => return Ok(()),
                step => format!("this sequence counts in steps of {step}; use INCR"),
            },
            Self::Lasting if matches!(sequence.kind(), Kind::Cycle { .. }) => format!(
                "the sequence '{}' is a cycle, and clients of this route may keep numbers for too \
                 long; use /v1/sequences/NAME/next",
                sequence.name()
            ),
            _ => return Ok(()),
        };
        Err(Error::BadValue { why })
    }

    /// Takes numbers from the buffer of a plain sequence, if it has them.
    pub(crate) fn take_buffered(self, sequence: &OpenSequence, count: u64) -> Option<Run> {
        if self == Self::Neighbours {
            self.check(sequence).ok()?;
        }
        sequence.try_take(count)
    }

    /// Takes from a sequence of any kind. May wait for the store.
    pub(crate) fn take(self, sequence: &OpenSequence, count: u64) -> Result<Texts, Error> {
        self.check(sequence)?;
        match self {
            Self::Texts => sequence.take_texts(count),
            _ => sequence.take(count).map(Texts::from),
        }
    }
}

impl Taken for Run {
    fn from_texts(texts: Texts) -> Self {
        texts.as_numbers().unwrap_or_else(|| unreachable!("only the form Texts has other texts"))
    }
}

impl Taken for Texts {
    fn from_texts(texts: Texts) -> Self {
        texts
    }
}

/// Opens a sequence. If the name is unknown because the sequence is elsewhere or may be lost, the
/// error says that, and does not advise creating the sequence.
pub(crate) fn open_or_explain(sequences: &Sequences, name: &str) -> Result<OpenSequence, Error> {
    sequences.open(name).or_else(|error| match error {
        Error::Unknown { .. } => sequences.check_new(name).and(Err(error)),
        _ => Err(error),
    })
}
