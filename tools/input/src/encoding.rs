//! Turns bytes into UTF-8, and refuses files that are not text.

use std::borrow::Cow;
use std::io::Read;

use encoding_rs_io::DecodeReaderBytesBuilder;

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
    /// Windows-1252, which has all printable characters of Latin-1.
    Latin1,
}

/// The byte-order mark in UTF-8.
pub(crate) const MARK: &[u8] = "\u{feff}".as_bytes();

/// Decodes by the byte-order mark, or else by the declared encoding. Without either, the bytes stay
/// as they are, so a cell that is not selected may have any encoding.
pub(crate) fn decoded<'a>(
    source: impl Read + 'a,
    declared: Option<Encoding>,
) -> Box<dyn Read + 'a> {
    let declared = declared.and_then(|encoding| match encoding {
        Encoding::Utf8 => None,
        Encoding::Utf16Le => Some(encoding_rs::UTF_16LE),
        Encoding::Utf16Be => Some(encoding_rs::UTF_16BE),
        Encoding::Latin1 => Some(encoding_rs::WINDOWS_1252),
    });
    let mut builder = DecodeReaderBytesBuilder::new();
    Box::new(
        builder
            .encoding(declared)
            .bom_override(true)
            .utf8_passthru(declared.is_none())
            .build(source),
    )
}

/// Like [`String::from_utf8_lossy`], but several times faster for valid text.
pub(crate) fn lossy(bytes: &[u8]) -> Cow<'_, str> {
    str::from_utf8(bytes).map_or_else(|_| String::from_utf8_lossy(bytes), Cow::from)
}

/// Checks the first line, and refuses binary files that people often mistake for text.
pub(crate) fn check_is_text(line: &[u8]) -> Result<(), Error> {
    const EXPORT: &str = "export the ids as CSV";
    const UNPACK: &str = "unpack it first";
    let start = &line[..line.len().min(256)];
    let is_binary = start.contains(&0) || start.iter().filter(|&&byte| byte < 7).count() > 4;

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
        _ if is_binary => return Err(Error::Binary),
        _ => return Ok(()),
    };
    Err(Error::NotText { kind, advice })
}
