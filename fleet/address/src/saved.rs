//! Reads token, password and certificate files in the encodings that editors and shells produce.
//!
//! Windows' editors begin a file with a byte-order mark, and its PowerShell writes UTF-16.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

/// The Unicode byte-order mark.
const MARK: char = '\u{feff}';

/// The size limits in KiB. A list of revoked certificates can be large, but a secret is not.
const LONGEST_FILE: u64 = 4_096;
const LONGEST_SECRET: u64 = 64;

/// Returns the content of a file. A text comes in UTF-8 and without byte-order marks. Other bytes,
/// such as a key in DER, stay as they are.
///
/// # Errors
/// If the file cannot be read, or is larger than 4 MiB.
pub fn read(path: impl AsRef<Path>) -> io::Result<Vec<u8>> {
    read_up_to(path.as_ref(), LONGEST_FILE)
}

/// Like [`read`], for a password or a token, which must be a string.
///
/// # Errors
/// If the file cannot be read, is larger than 64 KiB, or is neither in UTF-8 nor in UTF-16 with a
/// byte-order mark.
pub fn read_text(path: impl AsRef<Path>) -> io::Result<String> {
    let unknown =
        |_| io::Error::new(io::ErrorKind::InvalidData, "it is not a text file; save it as UTF-8");
    String::from_utf8(read_up_to(path.as_ref(), LONGEST_SECRET)?).map_err(unknown)
}

fn read_up_to(path: &Path, kibibytes: u64) -> io::Result<Vec<u8>> {
    let limit = kibibytes * 1_024;
    let mut bytes = Vec::new();
    File::open(path)?.take(limit + 1).read_to_end(&mut bytes)?;

    if bytes.len() as u64 > limit {
        let why = format!("it is larger than {kibibytes} KiB; check that it is the right file");
        return Err(io::Error::new(io::ErrorKind::FileTooLarge, why));
    }
    Ok(decoded(bytes))
}

/// Converts a string to UTF-8. Bytes that fail to decode are not a string, and are returned unchanged.
fn decoded(bytes: Vec<u8>) -> Vec<u8> {
    let of_utf16 = |unit: fn([u8; 2]) -> u16| {
        let units: Vec<_> = bytes.as_chunks().0.iter().copied().map(unit).collect();
        String::from_utf16(&units).ok()
    };
    let text = match bytes[..] {
        [0xFF, 0xFE, ..] => of_utf16(u16::from_le_bytes),
        [0xFE, 0xFF, ..] => of_utf16(u16::from_be_bytes),
        _ => str::from_utf8(&bytes).ok().map(String::from),
    };
    let Some(text) = text else { return bytes };

    // If files were joined, any line can begin with a mark.
    let lines = text.split_inclusive('\n').map(|line| line.trim_start_matches(MARK));
    lines.collect::<String>().into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_loses_its_marks_and_other_bytes_stay() {
        for (saved, read) in [
            (&b"\xEF\xBB\xBFa\r\n\xEF\xBB\xBFb"[..], &b"a\r\nb"[..]),
            (b"\xFF\xFEa\0\xE4\0\n\0", "aä\n".as_bytes()),
            (b"\xFE\xFF\0a", b"a"),
            (b"\x30\x82\n\xEF\xBB\xBF", b"\x30\x82\n\xEF\xBB\xBF"),
            (b"", b""),
        ] {
            assert_eq!(decoded(saved.into()), read);
        }
    }
}
