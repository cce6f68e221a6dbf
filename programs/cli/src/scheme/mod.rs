//! The flags that select a scheme, a layout or a text form.

pub(crate) mod arguments;
pub(crate) mod choice;
