//! The figures and the configuration of a successor layout.

use idgen_core::blueprint::Blueprint;
use idgen_core::catalog::Settings;
use idgen_core::layout::Field;
use idgen_core::shell::quoted;
use idgen_core::succession::Succession;
use idgen_core::{Scheme, UnixTime};
use serde::Serialize;

use crate::load::Load;
use crate::setup::{data_flags, generator_table, scheme_keys};
use crate::spelling::counted;
use crate::successor::{Change, years};

/// A successor layout, as [`Planner::successor`](crate::Planner::successor) returns it. Times are
/// in RFC 3339.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[non_exhaustive]
pub struct SuccessorPlan {
    /// Both schemes, for use in a program.
    #[serde(skip)]
    pub succession: Succession,
    /// Whether every new id is greater than every old id.
    pub keeps_order: bool,
    /// From when the successor issues ids.
    pub change: String,
    /// By when all old generators must have stopped.
    pub old_stops_by: String,
    /// When the successor's last tick begins.
    pub lasts_until: String,
    /// The years from the change to the last tick.
    pub years: f64,
    /// The years that were asked for. If no successor lasts that long, this is more than `years`.
    pub wanted_years: f64,
    /// The old layout, and the ids that are reserved for it.
    pub predecessor: Extent,
    /// The new layout, and the ids that it can issue.
    pub successor: Extent,
    /// The text of a configuration file.
    pub configuration: String,
    /// Lines for a shell, which use that file.
    pub shell: String,
    /// The chance that two new ids are equal, if two generators issue them in the same tick: 0 to
    /// 1. `None` if a lease keeps the new ids apart.
    pub repeat_chance: Option<f64>,
    /// One sentence for each data field that will not take the values that callers give.
    pub data_warnings: Vec<String>,
    /// The command that prepares the successor's namespace in a shared store.
    #[serde(skip)]
    pub(crate) store_setup: String,
}

/// A layout and the range of its ids. The ids are unsigned and decimal.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Extent {
    /// The name of the scheme.
    pub name: String,
    /// The fields of the layout.
    pub layout: String,
    /// The epoch.
    pub epoch: String,
    /// The length of a tick in nanoseconds.
    pub tick_nanos: u64,
    /// The earliest id.
    pub first_id: String,
    /// The latest id. It is less than `first_id` if the tick has wrapped.
    pub last_id: String,
}

impl SuccessorPlan {
    pub(crate) fn new(
        (both, stop): (Succession, UnixTime),
        change: &Change,
        load: &Load,
        file: &str,
    ) -> Self {
        let old = both.predecessor();
        let new = both.successor();
        let ids = both.successor_ids();
        let file = quoted(file);

        Self {
            succession: both,
            keeps_order: both.keeps_order(),
            change: both.change().to_string(),
            old_stops_by: stop.to_string(),
            lasts_until: new.capacity().last.unwrap_or(both.change()).to_string(),
            years: years(&both),
            wanted_years: load.years,
            predecessor: Extent::new(&old.scheme, old.first_id.into(), old.last_id.into()),
            successor: Extent::new(new, *ids.start(), *ids.end()),
            configuration: successor_configuration(&both, &change.settings),
            shell: format!(
                "idgen generate --config {file}{}\nidgen serve --generator {file}\n\
                 idgen verify --config {file} ids.txt",
                data_flags(&new.layout)
            ),
            repeat_chance: Blueprint::new(*new)
                .ok()
                .and_then(|blueprint| blueprint.repeat_chance()),
            data_warnings: data_warnings(change, new, load),
            store_setup: format!("idgen store setup --for {}", quoted(&format!("--config {file}"))),
        }
    }

    /// The plan as a JSON object, whose keys are the names of the fields.
    #[must_use]
    pub fn to_json(&self) -> String {
        // Serializing fails only for a map whose keys are not strings, and a plan has no maps.
        serde_json::to_string_pretty(self).unwrap_or_default()
    }
}

/// The text of a configuration file for the successor, with these settings of its generators.
#[must_use]
pub fn successor_configuration(both: &Succession, settings: &Settings) -> String {
    let old = both.predecessor();
    let new = both.successor();
    format!(
        "[scheme]\n{}{}[predecessor]\n{}first-id = \"{}\"\nlast-id = \"{}\"\n{}{}change = \"{}\"\n",
        scheme_keys(new),
        generator_table(settings),
        scheme_keys(&old.scheme),
        old.first_id,
        old.last_id,
        if old.is_signed { "signed = true\n" } else { "" },
        old.since.map(|since| format!("since = \"{since}\"\n")).unwrap_or_default(),
        both.change(),
    )
}

fn data_warnings(change: &Change, new: &Scheme, load: &Load) -> Vec<String> {
    let lacking = |old: &Field| {
        let name = old.name();
        match new.layout.data_fields().find(|field| field.name() == name) {
            None => Some(format!(
                "the new layout lacks the data field '{name}', so every call that sets it will \
                 fail; add the field {old} to the layout, and take its bits from the other fields"
            )),
            Some(field) if field.bits() < old.bits() => Some(format!(
                "the new data field '{name}' ends at {}, so each call with a greater value will \
                 fail; write it as {old}",
                field.max()
            )),
            Some(_) => None,
        }
    };

    let mut warnings: Vec<_> = change.old.layout.data_fields().filter_map(lacking).collect();
    if let Some((field, shards)) = change.shard_as_data().zip(load.shards)
        && shards - 1 > field.max()
        && change.layout.is_none()
    {
        warnings.push(format!(
            "the data field 'shard' keeps its width, and so holds only {}; for more, pass a \
             layout with --new-layout",
            counted(field.max() as f64 + 1.0, "shard")
        ));
    }
    warnings
}

impl Extent {
    fn new(scheme: &Scheme, first_id: u128, last_id: u128) -> Self {
        Self {
            name: scheme.name.to_string(),
            layout: scheme.layout.to_string(),
            epoch: scheme.timebase.map(|base| base.epoch().to_string()).unwrap_or_default(),
            tick_nanos: scheme.timebase.map_or(0, |base| base.tick_nanos()),
            first_id: first_id.to_string(),
            last_id: last_id.to_string(),
        }
    }
}
