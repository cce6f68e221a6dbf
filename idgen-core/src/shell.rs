//! Quotes arguments for the shell commands that messages suggest. This module is internal to idgen.

use alloc::format;
use alloc::string::String;

/// Formats a string as one shell argument, quoted if necessary.
#[must_use]
pub fn quoted(text: &str) -> String {
    let is_plain = |letter: char| letter.is_alphanumeric() || "/._-+=:,@%".contains(letter);
    if !text.is_empty() && text.chars().all(is_plain) {
        return text.into();
    }
    format!("'{}'", text.replace('\'', r"'\''"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_with_special_characters_are_quoted() {
        for (path, word) in [
            ("/var/lib/idgen-1.2", "/var/lib/idgen-1.2"),
            ("/home/zoë/ids", "/home/zoë/ids"),
            ("/two words", "'/two words'"),
            ("/$HOME", "'/$HOME'"),
            ("/its'", r"'/its'\'''"),
            ("~", "'~'"),
            ("", "''"),
        ] {
            assert_eq!(quoted(path), word);
        }
    }

    /// Checks the quoting with a real shell.
    #[cfg(unix)]
    #[test]
    fn a_shell_reads_the_path_back() {
        let every: String = (' '..='~').chain("äñ\n\t".chars()).collect();
        let echo = format!("printf %s {}", quoted(&every));
        let shell = std::process::Command::new("sh").args(["-c", &echo]).output().unwrap();
        assert_eq!(String::from_utf8(shell.stdout).unwrap(), every);
    }
}
