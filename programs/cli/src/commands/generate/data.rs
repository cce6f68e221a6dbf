//! The flags of `idgen generate` that fill the data fields of a layout, such as a shard.

use clap::Args;
use idgen::input::excerpt;
use idgen::layout::{Field, Kind};
use idgen::{AnyIds, Scheme};

use crate::exit::Failure;

const SHARD: &str = "shard";

#[derive(Args, Debug)]
pub(crate) struct DataFlags {
    /// Shard of the ids, for a scheme such as sharded
    #[arg(long, value_name = "N", allow_negative_numbers = true, conflicts_with_all = ["at", "times"])]
    shard: Option<u64>,
    /// Value of a data field, such as kind=2; repeat for each field
    #[arg(long, value_name = "NAME=N", value_parser = pair, value_delimiter = ',')]
    #[arg(conflicts_with_all = ["at", "times"])]
    data: Vec<(String, u64)>,
}

impl DataFlags {
    /// Fails unless the flags provide exactly one value for each data field of the scheme.
    pub(crate) fn check(&self, scheme: &Scheme) -> Result<(), Failure> {
        let is_known =
            |name| scheme.layout.data_fields().any(|field| field.name().as_str() == name);
        if let Some((name, _)) = self.values().find(|(name, _)| !is_known(*name)) {
            return Err(unknown(scheme, name));
        }

        let mut fields = scheme.layout.data_fields();
        fields.try_for_each(|field| self.check_field(scheme, field))
    }

    /// Returns a generator that puts these values into its ids.
    pub(crate) fn apply(&self, ids: AnyIds) -> Result<AnyIds, Failure> {
        let filled = self.values().try_fold(ids, |ids, (name, value)| ids.with_field(name, value));
        filled.map_err(|error| Failure::Usage(error.to_string()))
    }

    fn values(&self) -> impl Iterator<Item = (&str, u64)> {
        let named = self.data.iter().map(|(name, value)| (name.as_str(), *value));
        named.chain(self.shard.map(|shard| (SHARD, shard)))
    }

    fn check_field(&self, scheme: &Scheme, field: &Field) -> Result<(), Failure> {
        let scheme = scheme.name;
        let name = field.name();
        let last = field.max();

        let mut values =
            self.values().filter_map(|(given, value)| (given == name.as_str()).then_some(value));
        match (values.next(), values.next()) {
            (Some(value), None) if value <= last => Ok(()),
            (Some(value), None) => Err(Failure::usage(format!(
                "{name} {value} is too large for the {scheme} layout; choose one from 0 to {last}"
            ))),
            (Some(_), Some(_)) => Err(Failure::usage(format!("{name} is given twice"))),
            (None, _) => {
                Err(Failure::usage(format!("{scheme} ids need a value for the field '{name}'"))
                    .tip(format!("pass {}, with N from 0 to {last}", flag(field))))
            }
        }
    }
}

/// Returns the flag that sets a data field.
fn flag(field: &Field) -> String {
    match field.name().as_str() {
        SHARD => "--shard N".into(),
        name => format!("--data {name}=N"),
    }
}

/// Returns the error for a data field that the scheme does not have.
fn unknown(scheme: &Scheme, name: &str) -> Failure {
    let flags: Vec<_> = scheme.layout.data_fields().map(flag).collect();
    let tip = match scheme.layout.field(name).map(Field::kind) {
        Some(Kind::Shard | Kind::Node) => {
            "that field is part of the node id, so pass --node".into()
        }
        _ if !flags.is_empty() => format!("pass {}", flags.join(" ")),
        _ if name == SHARD => "to put a shard into each id, use the sharded scheme".into(),
        _ => "to add a data field, declare it in --layout as NAME(data)=BITS".into(),
    };
    Failure::usage(format!("{} ids have no data field '{}'", scheme.name, excerpt(name))).tip(tip)
}

fn pair(text: &str) -> Result<(String, u64), &'static str> {
    let read = |(name, value): (&str, &str)| Some((name.trim().into(), value.trim().parse().ok()?));
    text.split_once('=').and_then(read).ok_or("expected NAME=NUMBER, such as kind=2")
}
