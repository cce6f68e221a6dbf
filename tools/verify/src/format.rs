//! Formats of ids in a file.

use std::fmt;
use std::str::FromStr;

use idgen_core::text::Form;

/// The format of the ids in a file.
///
/// # Example
/// ```
/// use idgen_verify::Format;
///
/// assert_eq!("u128le".parse(), Ok(Format::U128_LE));
/// assert_eq!(Format::U64_BE.to_string(), "u64be");
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    /// Text with one id per line, in this form. Blanks, quotes and empty lines are ignored.
    ///
    /// A line may also hold a typed id (a prefix such as `user_`, followed by base 32), or a JSON
    /// object with the key `id`. For tables, see [`Options::input`](crate::Options::input).
    Text(Form),
    /// Binary 64-bit integers, without separators. They are zero-extended for 128-bit schemes.
    U64(Endian),
    /// Binary 128-bit integers, without separators. The upper half is zero for 64-bit schemes.
    U128(Endian),
}

/// The byte order of a binary integer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Endian {
    /// The lowest byte comes first.
    Little,
    /// The highest byte comes first.
    Big,
}

impl Format {
    /// Binary 64-bit integers, lowest byte first.
    pub const U64_LE: Self = Self::U64(Endian::Little);
    /// Binary 64-bit integers, highest byte first.
    pub const U64_BE: Self = Self::U64(Endian::Big);
    /// Binary 128-bit integers, lowest byte first.
    pub const U128_LE: Self = Self::U128(Endian::Little);
    /// Binary 128-bit integers, highest byte first.
    pub const U128_BE: Self = Self::U128(Endian::Big);

    /// The binary formats with their names: `u64le`, `u64be`, `u128le`, `u128be`.
    pub const BINARY: [(&'static str, Self); 4] = [
        ("u64le", Self::U64_LE),
        ("u64be", Self::U64_BE),
        ("u128le", Self::U128_LE),
        ("u128be", Self::U128_BE),
    ];

    /// What messages call one record: `line` for text, `word` for a binary integer.
    #[must_use]
    pub const fn record(self) -> &'static str {
        match self {
            Self::Text(_) => "line",
            Self::U64(_) | Self::U128(_) => "word",
        }
    }
}

/// Writes the name of the binary format or of the text form.
impl fmt::Display for Format {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Text(form) => f.pad(form.name()),
            _ => f.pad(
                Self::BINARY.iter().find(|(_, format)| format == self).map_or("", |(name, _)| name),
            ),
        }
    }
}

/// Reads the name of a binary format or of a text form.
impl FromStr for Format {
    type Err = UnknownFormat;

    fn from_str(name: &str) -> Result<Self, UnknownFormat> {
        if let Some((_, format)) = Self::BINARY.iter().find(|(known, _)| *known == name) {
            return Ok(*format);
        }
        name.parse().map(Self::Text).map_err(|_| UnknownFormat)
    }
}

/// A name that is not a format.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("unknown format; choose u64le, u64be, u128le, u128be, or the name of a text form")]
pub struct UnknownFormat;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_round_trip() {
        for name in ["u64le", "u64be", "u128le", "u128be", "decimal", "uuid"] {
            assert_eq!(name.parse::<Format>().unwrap().to_string(), name);
        }
        assert!("u32le".parse::<Format>().is_err());
    }
}
