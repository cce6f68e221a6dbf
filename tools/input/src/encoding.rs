//! Recognises encodings, and converts them to UTF-8.

use std::borrow::Cow;

use crate::error::Error;

/// An encoding of text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Encoding {
    /// UTF-8, which includes ASCII.
    Utf8,
    /// UTF-16 with the low byte first, as Windows writes it.
    Utf16Le,
    /// UTF-16 with the high byte first.
    Utf16Be,
    /// UTF-32 with the low byte first.
    Utf32Le,
    /// UTF-32 with the high byte first.
    Utf32Be,
    /// Windows-1252, which has all printable characters of Latin-1.
    Latin1,
}

/// The byte-order mark in UTF-8.
pub(crate) const MARK: &[u8] = "\u{feff}".as_bytes();

/// The byte that replaces input that cannot be decoded. It never occurs in valid UTF-8, so the
/// value that contains it is rejected later. The other values can still be read.
const INVALID: u8 = 0xFF;

impl Encoding {
    /// The encoding of input that starts with these bytes. A byte-order mark overrides the declared
    /// encoding.
    pub(crate) fn detect(start: &[u8], declared: Option<Self>) -> Self {
        match (start, declared) {
            ([0xEF, 0xBB, 0xBF, ..], _) => Self::Utf8,
            ([0xFF, 0xFE, 0, 0, ..], _) => Self::Utf32Le,
            ([0, 0, 0xFE, 0xFF, ..], _) => Self::Utf32Be,
            ([0xFF, 0xFE, ..], _) => Self::Utf16Le,
            ([0xFE, 0xFF, ..], _) => Self::Utf16Be,
            (_, Some(declared)) => declared,
            ([9..=255, 0, 9..=255, 0, ..], _) => Self::Utf16Le,
            ([0, 9..=255, 0, 9..=255, ..], _) => Self::Utf16Be,
            _ => Self::Utf8,
        }
    }

    /// Appends the bytes as UTF-8, and returns how many it used. An incomplete character at the end
    /// is left for the next call, unless this is the last call.
    pub(crate) fn decode(self, bytes: &[u8], is_last: bool, out: &mut Vec<u8>) -> usize {
        let used = match self {
            Self::Utf8 => {
                out.extend_from_slice(bytes);
                bytes.len()
            }
            Self::Latin1 => {
                bytes.iter().for_each(|&byte| push(Some(latin1(byte)), out));
                bytes.len()
            }
            Self::Utf16Le => utf16(bytes, u16::from_le_bytes, out),
            Self::Utf16Be => utf16(bytes, u16::from_be_bytes, out),
            Self::Utf32Le => utf32(bytes, u32::from_le_bytes, out),
            Self::Utf32Be => utf32(bytes, u32::from_be_bytes, out),
        };
        if is_last && used < bytes.len() {
            out.push(INVALID);
        }
        used
    }
}

/// The bytes as UTF-8 if they are valid, otherwise as Latin-1.
pub(crate) fn lenient(bytes: &[u8]) -> Cow<'_, str> {
    str::from_utf8(bytes).map_or_else(|_| bytes.iter().copied().map(latin1).collect(), Cow::from)
}

/// Checks the first line, and refuses binary files that people often mistake for text.
pub(crate) fn check_is_text(line: &[u8]) -> Result<(), Error> {
    const EXPORT: &str = "export the ids as CSV";
    const UNPACK: &str = "unpack it first";
    let is_binary = |byte: &&u8| **byte < 7;
    let (kind, advice) = match line {
        [b'P', b'K', 3, 4, ..] => {
            ("a workbook (xlsx, ods) or a zip archive", "export the ids as CSV, or unpack it")
        }
        [0xD0, 0xCF, 0x11, 0xE0, ..] => ("a workbook (xls)", EXPORT),
        [b'P', b'A', b'R', b'1', 0x15, ..] => ("a Parquet file", EXPORT),
        [0x1F, 0x8B, ..] => ("a gzip file", "pipe it through gzip -dc"),
        [0x28, 0xB5, 0x2F, 0xFD, ..] => ("a Zstandard file", "pipe it through zstd -dc"),
        [0xFD, b'7', b'z', b'X', b'Z', ..] => ("an xz file", "pipe it through xz -dc"),
        [b'B', b'Z', b'h', _, b'1', b'A', b'Y', b'&', ..] => {
            ("a bzip2 file", "pipe it through bzip2 -dc")
        }
        [4, 0x22, 0x4D, 0x18, ..] => ("an LZ4 file", "pipe it through lz4 -dc"),
        [0x1F, 0x9D, ..] => ("a compressed .Z file", "pipe it through gzip -dc"),
        [b'7', b'z', 0xBC, 0xAF, ..] => ("a 7-Zip archive", UNPACK),
        [b'R', b'a', b'r', b'!', 0x1A, ..] => ("a RAR archive", UNPACK),
        [b'P', b'G', b'D', b'M', b'P', 1, ..] => {
            ("a PostgreSQL dump in the custom format", "pipe it through pg_restore -f -")
        }
        [b'O', b'b', b'j', 1, ..] => ("an Avro file", EXPORT),
        [b'O', b'R', b'C'] | [b'O', b'R', b'C', ..0x20, ..] => ("an ORC file", EXPORT),
        _ if line.starts_with(b"ARROW1\0") => ("an Arrow file", EXPORT),
        _ if line.starts_with(b"%PDF-") => ("a PDF document", EXPORT),
        _ if line.starts_with(b"REDIS00") => ("a Redis snapshot (RDB)", EXPORT),
        _ if line.get(8..13) == Some(b"DUCK@") => ("a DuckDB database", EXPORT),
        _ if line.get(257..262) == Some(b"ustar") && line.contains(&0) => ("a tar archive", UNPACK),
        _ if line.starts_with(b"SQLite format 3\0") => ("an SQLite database", EXPORT),
        _ if line.iter().take(256).filter(is_binary).count() > 4 => {
            ("binary data", "if it is UTF-16 or UTF-32, save it with a byte-order mark")
        }
        _ => return Ok(()),
    };
    Err(Error::NotText { kind, advice })
}

fn utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16, out: &mut Vec<u8>) -> usize {
    let mut units = bytes.as_chunks().0;
    if let [whole @ .., last] = units
        && (0xD800..0xDC00).contains(&unit(*last))
    {
        units = whole;
    }
    // If a program appends an ASCII line end (CR LF) to a little-endian UTF-16 file, the two bytes
    // decode as U+0A0D. That code point is unassigned, so treat it as invalid.
    for found in char::decode_utf16(units.iter().copied().map(unit)) {
        push(found.ok().filter(|&found| found != '\u{a0d}'), out);
    }
    2 * units.len()
}

fn utf32(bytes: &[u8], unit: fn([u8; 4]) -> u32, out: &mut Vec<u8>) -> usize {
    let units = bytes.as_chunks().0;
    units.iter().for_each(|&bytes| push(char::from_u32(unit(bytes)), out));
    4 * units.len()
}

pub(crate) fn push(character: Option<char>, out: &mut Vec<u8>) {
    match character {
        Some(ascii @ '\0'..='\x7f') => out.push(ascii as u8),
        Some(other) => out.extend_from_slice(other.encode_utf8(&mut [0; 4]).as_bytes()),
        None => out.push(INVALID),
    }
}

fn latin1(byte: u8) -> char {
    /// Windows-1252 from 0x80 on, where Latin-1 has control characters.
    const WINDOWS: &str = "€\u{81}‚ƒ„…†‡ˆ‰Š‹Œ\u{8d}Ž\u{8f}\u{90}‘’“”•–—˜™š›œ\u{9d}žŸ";
    byte.checked_sub(0x80).and_then(|at| WINDOWS.chars().nth(at.into())).unwrap_or(byte.into())
}
