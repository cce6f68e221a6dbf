//! Reads the values that a request gives for the data fields of a layout, such as a shard.

use std::borrow::Cow;

use idgen::input::excerpt;
use idgen::layout::Field;
use idgen::{Name, Scheme};

use crate::refusal::{Reason, Refusal};

/// The other parameters of a request for ids. No data field of a served layout has such a name.
pub(crate) const USUAL_PARAMETERS: [&str; 3] = ["count", "format", "form"];

/// The name and the text of a parameter.
pub(crate) type Parameter<'a> = (Cow<'a, str>, Cow<'a, str>);

/// Returns the value of each data field. `given` must name each of them once.
pub(crate) fn values(
    scheme: &Scheme,
    given: &[Parameter<'_>],
) -> Result<Vec<(Name, u64)>, Refusal> {
    let read = |field: &Field| Ok((field.name(), value(scheme, field, given)?));
    let values: Result<_, String> = scheme.layout.data_fields().map(read).collect();
    values.map_err(|message| Reason::BadRequest.because(message))
}

pub(crate) fn has_field(scheme: &Scheme, name: &str) -> bool {
    scheme.layout.data_fields().any(|field| field.name().as_str() == name)
}

fn value(scheme: &Scheme, field: &Field, given: &[Parameter<'_>]) -> Result<u64, String> {
    let name = field.name();
    let last = field.max();

    let mut texts = given.iter().filter(|(key, _)| key == name.as_str()).map(|(_, text)| text);
    let Some(text) = texts.next() else {
        return Err(format!(
            "each {} id needs a value for '{name}'; add the parameter {name}=N, with N from 0 to {last}",
            scheme.name
        ));
    };
    if texts.next().is_some() {
        return Err(format!("{name} is given twice"));
    }

    let value = text.parse().ok().filter(|&value| value <= last);
    value
        .ok_or_else(|| format!("{name} '{}' is not a whole number from 0 to {last}", excerpt(text)))
}
