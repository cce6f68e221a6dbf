//! Selects the scheme and its settings from the command line.

use std::time::Duration;

use idgen::catalog::Entry;
use idgen::clock::{Clock, SystemClock};
use idgen::generator::BuildError;
use idgen::layout::{Field, Kind};
use idgen::succession::Succession;
use idgen::text::Form;
use idgen::{Name, Recipe, Scheme, Timebase, UnixTime};

use crate::exit::{Failure, note};
use crate::input::configuration;
use crate::scheme::arguments::{Custom, has_ended};

/// The name of a scheme that is given by its layout alone.
pub(crate) const CUSTOM: Name = Name::new("custom");

/// The tip for an unknown or unsuitable scheme.
pub(crate) const LIST_SCHEMES: &str = "run `idgen schemes` to list the schemes";

/// Builds the scheme from `--config` or `--layout`, or looks it up by `name` if neither flag is
/// given. Then applies `--epoch` and `--tick`.
///
/// If flags have altered the scheme, its name no longer identifies it. The second value is then the
/// scheme that they were applied to. For `--layout` that is snowflake.
pub(crate) fn recipe(name: &str, custom: &Custom) -> Result<(Recipe, Option<Scheme>), Failure> {
    let (mut recipe, original) = match (&custom.config, custom.layout) {
        (Some(file), _) => configuration(file).map(|recipe| (recipe, recipe.scheme))?,
        (None, Some(layout)) if layout.tick_bits() > 0 && custom.epoch.is_none() => {
            return Err(usage("--layout needs --epoch, because the layout has a timestamp")
                .tip("pass the date from which the timestamp counts, such as --epoch 2024-01-01"));
        }
        (None, Some(layout)) => {
            let own = Scheme { name: CUSTOM, layout, timebase: None, text: Form::Decimal };
            (Recipe::of(own), scheme("snowflake")?)
        }
        (None, None) if idgen::find(name).is_some_and(is_from_names) => {
            return Err(usage(format!(
                "{name} ids are made from names, so they have no generator"
            ))
            .tip(format!("run `idgen name {name}` with --namespace and the names")));
        }
        (None, None) => scheme(name).map(|scheme| (Recipe::of(scheme), scheme))?,
    };

    if custom.sets_time() && recipe.succession.is_some() {
        let name = recipe.scheme.name;
        return Err(usage(format!(
            "{name} is a successor layout, so a different epoch or tick could duplicate old ids"
        ))
        .tip(format!("omit {}", custom.time_flags())));
    }
    if custom.sets_time() {
        recipe.scheme.timebase = Some(timebase(&recipe.scheme, custom)?);
    }

    note_unrounded_epoch(&recipe.scheme);
    if custom.layout.is_some() {
        note_short_tick(&recipe.scheme);
    }

    let is_altered = custom.sets_time() || custom.layout.is_some();
    Ok((recipe, is_altered.then_some(original)))
}

/// Returns whether the scheme's ids are hashes of names, which have no generator.
pub(crate) fn is_from_names(entry: &Entry) -> bool {
    !entry.makes_ids()
}

/// Fails if each id needs data, such as a shard. `tip` says what the user can do instead.
pub(crate) fn refuse_data(scheme: &Scheme, tip: &str) -> Result<(), Failure> {
    scheme.refuse_data().map_err(|error| usage(error).tip(tip))
}

/// Classifies a build error for the exit code. Bad settings are usage errors; a wrong clock is not.
pub(crate) fn failure(scheme: &Scheme, error: BuildError) -> Failure {
    let epoch = scheme.timebase.map(|base| base.epoch());
    match error {
        BuildError::Time(_) if epoch > Some(SystemClock.wall()) => {
            Failure::Data(format!("{}: the epoch is in the future: {error}", scheme.name))
        }
        BuildError::Time(_) | BuildError::Window(_) => {
            Failure::Data(format!("{}: {error}", scheme.name))
        }
        BuildError::Ended { .. } | BuildError::NotBegun { .. } => Failure::Data(error.to_string()),
        _ => usage(error),
    }
}

/// Looks up a scheme by name in the catalog and the presets.
pub(crate) fn entry(name: &str) -> Result<&'static Entry, Failure> {
    idgen::find(name).ok_or_else(|| usage(format!("unknown scheme '{name}'")).tip(LIST_SCHEMES))
}

/// Looks up a scheme by name, among the catalog, the presets and the layouts of other systems.
pub(crate) fn scheme(name: &str) -> Result<Scheme, Failure> {
    let foreign = if idgen::find(name).is_none() { idgen_guess::find(name) } else { None };
    match foreign {
        Some(format) => format.scheme.ok_or_else(|| {
            usage(format!(
                "idgen can decode {name} ids, but cannot generate them or change their layout"
            ))
            .tip(LIST_SCHEMES)
        }),
        None => Ok(entry(name)?.scheme),
    }
}

/// Returns the scheme with which to decode existing ids, as given by `name` and the flags. Returns
/// `None` if the user specified no scheme.
pub(crate) fn described(name: Option<&str>, custom: &Custom) -> Result<Option<Scheme>, Failure> {
    if custom.has_scheme() {
        return Ok(Some(recipe("", custom)?.0.scheme));
    }
    if !custom.sets_time() {
        return name.map(scheme).transpose();
    }

    // If no scheme is named, `--epoch` and `--tick` apply to snowflake, as in `idgen generate`.
    let scheme = scheme(name.unwrap_or("snowflake"))?;
    if scheme.layout.tick_bits() == 0 {
        let name = scheme.name;
        return Err(usage(format!("{name} ids have no timestamp"))
            .tip(format!("omit {}", custom.time_flags())));
    }

    let scheme = Scheme { timebase: Some(timebase(&scheme, custom)?), ..scheme };
    note_unrounded_epoch(&scheme);
    Ok(Some(scheme))
}

/// Like [`described`], but also returns the succession if `--config` has a predecessor. The file
/// is read only once, because it may be a pipe.
pub(crate) fn with_succession(
    name: Option<&str>,
    custom: &Custom,
) -> Result<(Option<Scheme>, Option<Succession>), Failure> {
    if custom.config.is_none() {
        return Ok((described(name, custom)?, None));
    }
    let (recipe, _) = recipe("", custom)?;
    Ok((Some(recipe.scheme), recipe.succession))
}

/// Returns the epoch and tick length to use. The flags override the scheme's own values.
fn timebase(scheme: &Scheme, custom: &Custom) -> Result<Timebase, Failure> {
    let tick = custom.tick.or(scheme.timebase.map(|base| base.tick()));
    let epoch = custom.epoch.or(scheme.timebase.map(|base| base.epoch()));
    let epoch = epoch.ok_or_else(|| {
        usage(format!("--tick needs --epoch, because {} has no epoch of its own", scheme.name))
    })?;
    Timebase::try_new(epoch, tick.unwrap_or(Duration::from_millis(1))).map_err(usage)
}

/// Warns if the scheme has Sonyflake's fields, and its epoch is not a whole number of ticks. Sony's
/// library would round that epoch down. We do not, because existing ids must keep their times.
fn note_unrounded_epoch(scheme: &Scheme) {
    let kinds = scheme.layout.fields().iter().map(Field::kind).filter(|kind| *kind != Kind::Unused);
    let is_sonyflake =
        scheme.layout.width() == 64 && kinds.eq([Kind::Tick, Kind::Sequence, Kind::Node]);
    if !is_sonyflake {
        return;
    }
    let Some(base) = scheme.timebase else { return };
    let epoch = base.epoch().as_nanos();
    let excess = epoch.rem_euclid(base.tick_nanos().into());
    if excess > 0 {
        let rounded = UnixTime::from_nanos(epoch - excess);
        note(&format!(
            "Sony's library rounds its start time down to a whole tick. If that library also \
             generates these ids, use the epoch {rounded}; otherwise decoded times are late, and \
             ids can repeat"
        ));
    }
}

/// Warns if `--layout` seems to begin with the number of unused bits, as in `11:41:4:8`. That
/// number is read as the width of the tick, so the layout runs out just after its epoch.
fn note_short_tick(scheme: &Scheme) {
    let mut fields = scheme.layout.fields().iter().filter(|field| field.kind() != Kind::Unused);
    let (Some(first), Some(second)) = (fields.next(), fields.next()) else { return };
    let bits = first.bits();
    let next_bits = second.bits();
    let is_swapped = (first.kind(), second.kind()) == (Kind::Tick, Kind::Node) && bits < next_bits;
    if is_swapped && has_ended(scheme) {
        note(&format!(
            "the first number in --layout is the width of the timestamp, and {bits} bits ran out \
             before today. If those bits are unused, name the fields: \
             unused={bits}:tick={next_bits}:node=…"
        ));
    }
}

fn usage(message: impl ToString) -> Failure {
    Failure::Usage(message.to_string())
}
