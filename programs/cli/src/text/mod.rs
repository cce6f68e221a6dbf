//! Formats values for people to read.

pub(crate) mod age;
pub(crate) mod count;
pub(crate) mod paint;
pub(crate) mod passwords;
pub(crate) mod table;
pub(crate) mod width;
