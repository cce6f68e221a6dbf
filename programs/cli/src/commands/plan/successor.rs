//! The flags of `idgen plan --successor-of`.
//!
//! A successor is a layout that replaces an old one in the same column, without repeating any of
//! the old layout's ids.

use std::path::Path;
use std::time::Duration;

use clap::Args;
use idgen::config::{parse_duration, parse_instant, read_config};
use idgen::input::decimal;
use idgen::layout::Layout;
use idgen::plan::Change;
use idgen::succession::AfterEnd;
use idgen::{Recipe, UnixTime};

use crate::exit::{Failure, note};
use crate::input::configuration_text;
use crate::scheme::arguments::{Custom, layout, span};
use crate::scheme::choice;

/// The flags of `idgen plan` that do not apply to a successor.
const CONFLICTING_FLAGS: [&str; 14] = [
    "scheme",
    "config",
    "layout",
    "case_study",
    "measure",
    "Costs",
    "sequential",
    "causal",
    "private",
    "unguessable",
    "no_coordination",
    "from_names",
    "risk",
    "architecture",
];

#[derive(Args, Debug)]
#[command(next_help_heading = "Replace a layout")]
pub(super) struct Successor {
    /// Plan the layout that follows this one: a name from idgen schemes, a configuration file, or
    /// bits such as 41:10:12 with --epoch and --tick
    #[arg(long, value_name = "OLD", conflicts_with_all = CONFLICTING_FLAGS)]
    #[arg(value_parser = crate::scheme::arguments::scheme_or_other)]
    successor_of: Option<String>,
    /// The earliest old id that was ever issued; needed if no room remains above the old ids
    #[arg(long, value_name = "ID", value_parser = id, requires = "successor_of")]
    #[arg(allow_negative_numbers = true)]
    first_id: Option<u64>,
    /// The greatest old id so far; needed if old generators run ahead of the clock
    #[arg(long, value_name = "ID", value_parser = id, requires = "successor_of")]
    #[arg(allow_negative_numbers = true)]
    last_id: Option<u64>,
    /// When the successor may begin [default: now]
    #[arg(long, value_name = "TIME", value_parser = parse_instant, requires = "successor_of")]
    change_at: Option<UnixTime>,
    /// How long old generators may keep running after the change [default: 30d]
    #[arg(long, value_name = "SPAN", value_parser = span, requires = "successor_of")]
    gap: Option<Duration>,
    /// What old generators do after their last tick: stop, overflow (into the sign bit) or wrap
    #[arg(long, value_name = "WHAT", value_parser = after_end, requires = "successor_of")]
    after_end: Option<AfterEnd>,
    /// The new layout, such as 43:10:10 [default: designed for the load]
    #[arg(long, value_name = "LAYOUT", value_parser = layout, requires = "successor_of")]
    #[arg(conflicts_with_all = ["rate", "peak", "machines", "processes"])]
    #[arg(conflicts_with_all = ["bits", "javascript", "shards"])]
    pub(super) new_layout: Option<Layout>,
    /// The new tick length [default: the shortest that fits; 1ms with --new-layout]
    #[arg(long, value_name = "TICK", value_parser = parse_duration, requires = "successor_of")]
    new_tick: Option<Duration>,
}

impl Successor {
    /// Returns the requested change, or `None` without `--successor-of`.
    pub(super) fn change(&self, custom: &Custom) -> Result<Option<Change>, Failure> {
        let Some(old) = &self.successor_of else { return Ok(None) };
        let old = predecessor(old, custom)?;

        if let Some(id) = self.first_id.filter(|&id| old.scheme.layout.check(id.into()).is_err())
            && id.cast_signed() < 0
        {
            return Err(Failure::usage(format!(
                "--first-id {} is negative, so it was generated after the overflow",
                id.cast_signed()
            ))
            .tip("pass the smallest id that is not negative"));
        }

        let mut change = Change::of(old.scheme);
        change.settings = old.settings;
        change.first_id = self.first_id;
        change.last_id = self.last_id;
        change.at = self.change_at;
        change.after_end = self.after_end;
        change.layout = self.new_layout;
        change.tick = self.new_tick;
        change.gap = self.gap.unwrap_or(change.gap);

        // The old layout may itself be a successor. The new ids must then avoid those of both
        // earlier layouts.
        if let Some(earlier) = old.succession {
            let name = old.scheme.name;
            let oldest = earlier.predecessor().scheme.name;
            if !earlier.keeps_order() {
                return Err(Failure::usage(format!(
                    "{name} already uses the range below the {oldest} ids, so no layout can \
                     follow it"
                ))
                .tip("switch to wider ids with `idgen migrate`"));
            }

            let least = earlier.parts().map(|(_, ids)| *ids.start()).min();
            let least = least.and_then(|id| u64::try_from(id).ok()).unwrap_or(0);
            change.first_id = Some(self.first_id.map_or(least, |id| id.min(least)));
            change.since = Some(earlier.change());
            note(&format!(
                "the new ids also avoid those of {oldest}; keep the old file, because only it \
                 decodes the times of {oldest} ids correctly"
            ));
        }
        Ok(Some(change))
    }
}

/// Reads the value of `--successor-of`, and applies `--epoch` and `--tick`.
fn predecessor(value: &str, custom: &Custom) -> Result<Recipe, Failure> {
    let described = |name, custom: &Custom| {
        let scheme = choice::described(name, custom)?;
        scheme.map(Recipe::of).ok_or_else(|| Failure::Usage("name a scheme".into()))
    };

    let format = idgen_guess::find(value);
    if format.is_some_and(|format| format.scheme.is_none()) {
        return Err(Failure::usage(format!(
            "cannot plan a successor for {value}: idgen knows no bit layout for this format"
        ))
        .tip("pass the layout, such as --successor-of 41:10:12, and its --epoch"));
    }
    if idgen::find(value).is_some() || format.is_some() {
        return described(Some(value), custom);
    }

    if Path::new(value).exists() {
        if custom.sets_time() {
            return Err(Failure::usage(format!(
                "the file {value} already sets the epoch and the tick"
            ))
            .tip(format!("omit {}", custom.time_flags())));
        }
        // The layout may have ended, so the file is not compared with the clock.
        return read_config(&configuration_text(Path::new(value))?)
            .map_err(|error| Failure::Data(format!("in {value}:\n{error}")));
    }

    match layout(value) {
        Ok(bits) if custom.epoch.is_some() => {
            described(None, &Custom { layout: Some(bits), ..custom.clone() })
        }
        Ok(_) => {
            Err(Failure::usage(format!("the layout {value} needs its epoch")).tip("add --epoch"))
        }
        Err(error) if value.contains(':') => {
            Err(Failure::usage(format!("'{value}' is not a layout: {error}")))
        }
        Err(_) => {
            Err(Failure::usage(format!("'{value}' is neither a scheme, a file nor a layout"))
                .tip(choice::LIST_SCHEMES))
        }
    }
}

/// Parses a decimal id. A negative one is an id from a signed column.
fn id(text: &str) -> Result<u64, &'static str> {
    let digits = decimal(text).ok().flatten().unwrap_or_else(|| text.into());
    digits
        .parse()
        .map_err(|_| "expected a 64-bit id in decimal; `idgen convert` converts other forms")
}

fn after_end(text: &str) -> Result<AfterEnd, &'static str> {
    match text {
        "stop" => Ok(AfterEnd::Stop),
        "overflow" => Ok(AfterEnd::Overflow),
        "wrap" => Ok(AfterEnd::Wrap),
        _ => Err("expected stop, overflow or wrap"),
    }
}
