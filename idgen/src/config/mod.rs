//! Schemes and settings from TOML files.
//!
//! ```toml
//! [scheme]
//! name = "orders"                   # 1 to 23 of a-z, 0-9, - and _; default: custom
//! like = "snowflake"                # a scheme of the catalog; or set the next three keys
//! layout = "41:5:5:12"              # or tick=41:region(node)=3:worker=7:sequence=12
//! epoch = "2020-01-01T00:00:00Z"    # RFC 3339, or a date
//! tick = "1ms"                      # 1ns to 1day
//! text = "decimal"                  # decimal, hex, base32, base58 or base62
//!
//! [generator]
//! node = 7
//! block-bits = 0                    # 2^block-bits node ids from `node` on
//! spread = true                     # distributes `id % n` evenly at low rates
//! max-drift = "10ms"                # how far ids may run ahead of the clock
//! max-wait = "1s"                   # how long a call may wait for an id
//! ```
//!
//! If `like` is the only key in `[scheme]`, the file selects that built-in scheme with its usual
//! generator. If the file changes anything, even the name, the generator is derived from the layout
//! instead. For example, a renamed `hlc` needs a lease, and needs `max-drift = "500ms"` to keep its
//! drift.
//!
//! `epoch` and `tick` are not needed for a layout of only random bits, or for one like `lamport`.
//!
//! If the scheme is a [successor](crate::succession), a third table describes the old scheme.
//! `idgen plan --successor-of` generates this table.
//!
//! ```toml
//! [predecessor]
//! like = "snowflake"                # the keys of [scheme]
//! first-id = "0"                    # the old ids; first-id > last-id if the tick has wrapped
//! last-id = "937497408307199999"
//! signed = false                    # whether ids from 2^63 on are stored as negative numbers
//! change = "2027-01-01T00:00:00Z"   # generators issue no id from before this time
//! ```
//!
//! Both ids are unsigned. If the old scheme's tick has overflowed, its layout includes the bits
//! that the tick overflowed into. If the old scheme is itself a successor, the `since` key says
//! when it began.

mod error;
mod predecessor;
mod read;
mod value;

pub use error::{ConfigError, Fault};
#[cfg(feature = "lease")]
pub use value::parse_window;
pub use value::{parse_duration, parse_epoch, parse_instant};

use idgen_core::Timebase;
use idgen_core::blueprint::Blueprint;
use idgen_core::catalog::Settings;
use idgen_core::clock::{Clock, SystemClock};
use idgen_core::generator::BuildError;
use idgen_core::layout::{Dressing, DressingError, Layout};
use read::Draft;

/// The maximum size of a configuration file in bytes: 1 MiB.
pub const MAX_CONFIG_BYTES: usize = 1 << 20;

/// A valid configuration.
pub use crate::Recipe as Validated;

/// Parses and validates a configuration.
///
/// To read a file in any common encoding, use [`read_text`](crate::input::read_text).
///
/// # Errors
/// Returns an error if the string is not valid TOML, a key is unknown or missing, or values are out
/// of range or contradict each other. The error lists every problem, not just the first.
///
/// # Example
/// ```
/// use idgen::config::validate_config;
///
/// let good = validate_config(
///     "[scheme]\nlayout = '41:10:12'\nepoch = 2024-01-01T00:00:00Z\ntick = '1ms'\n\
///      [generator]\nnode = 7",
/// )?;
/// assert_eq!(good.scheme.layout.unpack(good.generator()?.generate_word()?).node, 7);
///
/// let bad = "[scheme]\nlayout = '41:5:5:99'\ntick = '1 fortnight'\n[generator]\nnode = 1025";
/// let error = validate_config(bad).unwrap_err();
/// let paths: Vec<_> = error.faults().iter().map(|fault| fault.path.as_str()).collect();
/// assert_eq!(paths, ["scheme.layout", "scheme.tick", "scheme.epoch"]);
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
pub fn validate_config(text: &str) -> Result<Validated, ConfigError> {
    read_and_check(text, Lifetime::MustIncludeNow)
}

/// Parses a configuration like [`validate_config`], but also accepts a layout that has expired or
/// whose epoch is in the future.
///
/// # Errors
/// Returns the same errors as `validate_config`, except for an expired layout or a future epoch.
///
/// # Example
/// ```
/// let ended = "[scheme]\nlayout = '30:10:12'\nepoch = '2020-01-01'\ntick = '1ms'";
/// assert!(idgen::config::validate_config(ended).is_err());
/// assert!(idgen::config::read_config(ended).is_ok());
/// ```
pub fn read_config(text: &str) -> Result<Validated, ConfigError> {
    read_and_check(text, Lifetime::Any)
}

/// Whether the time from a layout's epoch to its last tick must include the present.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Lifetime {
    MustIncludeNow,
    Any,
}

fn read_and_check(text: &str, lifetime: Lifetime) -> Result<Validated, ConfigError> {
    let mut faults = Vec::new();
    let Some(document) = read::document(text, &mut faults) else {
        return Err(ConfigError::new(faults));
    };

    // The file either selects a catalog entry with a special generator, or describes a layout.
    let entry = read::unchanged_scheme(&document).and_then(|scheme| Validated::of(scheme).entry());
    let draft = if entry.is_none() { read::scheme(&document, "scheme", &mut faults) } else { None };
    let mut settings = read::settings(&document, &mut faults);
    read::unknown_keys(&document, &predecessor::KEYS, &mut faults);

    let scheme = if let Some(entry) = entry {
        // Only the catalog's entry knows which settings it accepts.
        let recipe = Validated::of(entry.scheme);
        check_each(settings, |&settings| Validated { settings, ..recipe }.check(), &mut faults);
        Some(entry.scheme)
    } else if let Some(draft) = draft {
        // A successor's file is deployed before its time begins, and decodes ids after it ends.
        let lifetime = if document.contains_key("predecessor") { Lifetime::Any } else { lifetime };
        check_together(&draft, &settings, lifetime, &mut faults);
        check_spread(&draft, &settings, &mut faults);
        draft.finished()
    } else {
        None
    };

    let succession = predecessor::succession(&document, scheme, &mut faults);
    settings.not_before = succession.map(|succession| succession.change());

    match scheme {
        Some(scheme) if faults.is_empty() => Ok(Validated { scheme, settings, succession }),
        _ => Err(ConfigError::new(faults)),
    }
}

/// Reports each setting that the scheme does not have. `check` returns only its first error.
fn check_each(
    mut settings: Settings,
    check: impl Fn(&Settings) -> Result<(), BuildError>,
    faults: &mut Vec<Fault>,
) {
    while let Err(error) = check(&settings) {
        // The setting to blame is the one without which this error disappears.
        let blamed = without_each(settings).into_iter().find(|(_, rest)| check(rest) != Err(error));
        let (BuildError::NoSetting { .. }, Some((key, rest))) = (error, blamed) else {
            return faults.push(Fault::new("generator", error, "[generator]"));
        };

        faults.push(Fault::new(key, error, NO_EXAMPLE));
        settings = rest;
    }
}

/// Returns each key of the `generator` table, and the settings without that key.
fn without_each(settings: Settings) -> [(&'static str, Settings); 5] {
    let without = |clear: fn(&mut Settings)| {
        let mut rest = settings;
        clear(&mut rest);
        rest
    };
    [
        ("generator.node", without(|rest| rest.node = None)),
        ("generator.block-bits", without(|rest| rest.block_bits = 0)),
        ("generator.max-drift", without(|rest| rest.max_drift = None)),
        ("generator.max-wait", without(|rest| rest.max_wait = None)),
        ("generator.spread", without(|rest| rest.spread = false)),
    ]
}

/// Checks that the layout, the epoch and the settings fit together. Parts that could not be read
/// are skipped.
fn check_together(draft: &Draft, settings: &Settings, lifetime: Lifetime, faults: &mut Vec<Fault>) {
    let Draft { name, layout: Some(layout), timebase, .. } = draft else { return };

    let blueprint = match draft.finished().map(Blueprint::new).transpose() {
        Ok(blueprint) => blueprint,
        Err(error) => {
            return faults.push(Fault::new("scheme.layout", error, "layout = \"41:10:12\""));
        }
    };
    if let Some(blueprint) = blueprint
        && blueprint.refuse_unused(settings).is_err()
    {
        return check_each(*settings, |settings| blueprint.refuse_unused(settings), faults);
    }

    // Building the packer shows whether the node id and its block fit the layout.
    let node = settings.node.unwrap_or(0); // every block size can start at 0
    let counted = match blueprint {
        Some(blueprint) => blueprint.counted(),
        None => layout.counted(),
    };
    let axis = if layout.width() == 64 {
        Dressing::<u64>::new(&counted, node, settings.block_bits).map(|packer| packer.axis())
    } else {
        Dressing::<u128>::new(&counted, node, settings.block_bits).map(|packer| packer.axis())
    };

    match axis {
        Ok(axis) => {
            if lifetime == Lifetime::MustIncludeNow
                && layout.tick_bits() > 0
                && let Some(base) = timebase
            {
                check_time(layout, base, axis.end_tick(), faults);
            }
        }
        Err(DressingError::Range(error)) => {
            let example = if counted.node_bits() == 0 { NO_EXAMPLE } else { "node = 7" };
            faults.push(Fault::new("generator.node", error.in_scheme(*name), example));
        }
        Err(error) if settings.block_bits == 0 => {
            faults.push(Fault::new("scheme.layout", error, "layout = \"41:10:12\""));
        }
        Err(error) => {
            faults.push(Fault::new("generator.block-bits", error, "node = 32\nblock-bits = 5"));
        }
    }
}

fn check_spread(draft: &Draft, settings: &Settings, faults: &mut Vec<Fault>) {
    if settings.spread
        && let Some(scheme) = draft.finished()
        && let Err(error) = scheme.spread_offsets()
    {
        faults.push(Fault::new("generator.spread", error, "spread = false"));
    }
}

/// Checks that the clock is between the epoch and the layout's last tick.
fn check_time(layout: &Layout, base: &Timebase, end_tick: u64, faults: &mut Vec<Fault>) {
    let now = SystemClock.wall();
    match base.tick_at(now) {
        Err(error) => faults.push(Fault::new("scheme.epoch", error, EPOCH_EXAMPLE)),
        Ok(tick) if tick >= end_tick => {
            let last = base.time_of(end_tick - 1);
            let message = format!(
                "the layout {layout} has expired: its last tick began at {last}, before now \
                 ({now}); run `idgen plan --successor-of`; only if it has issued no id, use more \
                 tick bits or a later epoch, or ids can repeat"
            );
            faults.push(Fault::new("scheme.epoch", message, EPOCH_EXAMPLE));
        }
        Ok(_) => {}
    }
}

/// The example for a key that must be omitted.
const NO_EXAMPLE: &str = "";

const EPOCH_EXAMPLE: &str = "epoch = \"2020-01-01T00:00:00Z\"";
