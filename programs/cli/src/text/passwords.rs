//! Hides the passwords that a message quotes from the command line.
//!
//! Any argument may be an address, because a user can pass one to the wrong flag. The exception is a
//! migration's polymorphic column, such as `details.value:prop_key=owner`. Its end looks like a
//! secret option, but the commands that messages advise must repeat it.

use std::ffi::OsString;

use idgen::lease::folder_name;

/// The flags of `idgen migrate` whose value can be a polymorphic column.
const COLUMN_FLAGS: [&str; 5] =
    ["--reference", "--text-reference", "--dismiss", "--keep-old-ids", "--withdraw"];

/// Returns the message without any password of the command line or the environment.
pub(crate) fn without_passwords(message: &str) -> String {
    folder_name::without_passwords(message, possible_addresses(std::env::args_os().collect()))
}

/// Returns all arguments but the polymorphic columns.
fn possible_addresses(arguments: Vec<OsString>) -> Vec<OsString> {
    // `idgen migrate repair` takes its column without a flag.
    let is_repair = ["migrate", "repair"].iter().all(|word| arguments.contains(&word.into()));

    let mut addresses = Vec::new();
    let mut previous = String::new();
    for argument in arguments {
        let text = argument.to_string_lossy().into_owned();
        let (flag, value) = match text.split_once('=') {
            Some((flag, value)) if flag.starts_with("--") => (flag, value),
            _ => (previous.as_str(), text.as_str()),
        };

        let is_positional = !flag.starts_with('-') || flag.contains('=') || flag == "--declare";
        let expects_column = COLUMN_FLAGS.contains(&flag) || (is_repair && is_positional);
        if !(expects_column && is_polymorphic_column(value)) {
            addresses.push(argument);
        }
        previous = text;
    }
    addresses
}

/// Returns whether a value has the form `table.column:type_column=value`.
fn is_polymorphic_column(value: &str) -> bool {
    let Some((column, condition)) = value.split_once(':') else { return false };
    let Some((type_column, _)) = condition.split_once('=') else { return false };

    let is_in_name = |c: char| c.is_alphanumeric() || matches!(c, '_' | '-' | '.' | '$' | '*');
    let are_names = column.chars().chain(type_column.chars()).all(is_in_name);
    are_names && column.contains('.') && !type_column.to_lowercase().contains("password")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns how a message shows the last value of this command line.
    fn shown(line: &str) -> String {
        let last = line.rsplit(' ').next().unwrap_or_default();
        let arguments = line.split(' ').map(OsString::from).collect();
        folder_name::without_passwords(last, possible_addresses(arguments))
    }

    #[test]
    fn a_polymorphic_column_is_shown() {
        for line in [
            "idgen migrate finish users --text-reference details.value:prop_key=owner",
            "idgen migrate plan users --reference=*.owner_id:token_type=User",
            "idgen migrate repair users details.value:prop_key=owner",
        ] {
            assert!(line.ends_with(&shown(line)), "{line}");
        }
    }

    #[test]
    fn an_address_is_hidden_even_if_it_looks_like_a_column() {
        for line in [
            "idgen generate --store host.name:token=hunter2",
            "idgen store check host.name:token=hunter2",
            "idgen migrate repair users --database host.name:token=hunter2",
            "idgen migrate plan users --reference postgres://me:hunter2@db/shop",
        ] {
            assert!(!shown(line).contains("hunter2"), "{line}");
        }
    }
}
