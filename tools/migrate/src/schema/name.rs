//! Validates the names of migrations, and splits the names of columns into words.

use crate::Error;

/// The maximum length of a migration's name, in characters: the width of the `name` column in the
/// state tables.
const LONGEST: usize = 120;

/// Checks the name of a new migration.
pub(crate) fn check_name(name: &str) -> Result<(), Error> {
    let length = name.chars().count();
    let fault = if name.trim().is_empty() {
        "is empty".to_owned()
    } else if length > LONGEST {
        format!("has {length} characters")
    } else {
        return Ok(());
    };
    Err(Error::Schema(format!(
        "the name of the migration {fault}; choose a name of 1 to {LONGEST} characters with --name"
    )))
}

/// Splits a name in snake case or camel case into lower-case words.
pub(crate) fn words_of(name: &str) -> Vec<String> {
    let mut spaced = String::new();
    let mut follows_lower = false;
    for character in name.chars() {
        if follows_lower && character.is_uppercase() {
            spaced.push(' ');
        }
        spaced.push(if character.is_alphanumeric() { character } else { ' ' });
        follows_lower = character.is_lowercase();
    }
    spaced.split_whitespace().map(str::to_lowercase).collect()
}
