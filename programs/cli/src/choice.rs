//! Selects the scheme and its settings from the command line.

use std::time::Duration;

use idgen::catalog::{Entry, Settings};
use idgen::config::Validated;
use idgen::generator::{BuildError, Builder, ErasedGenerator, Start};
use idgen::{Name, Scheme, Timebase};

use crate::arguments::Custom;
use crate::exit::Failure;
use crate::input::configuration;

/// The name of a scheme that is given by its layout alone.
const CUSTOM: Name = Name::new("custom");

/// A scheme, and how to generate its ids.
pub(crate) struct Choice {
    pub(crate) scheme: Scheme,
    pub(crate) settings: Settings,
    /// The catalog's entry; `None` if the generator is built from the layout alone.
    entry: Option<&'static Entry>,
    /// Whether flags have modified the scheme, so that its name alone does not identify it.
    pub(crate) altered: bool,
    /// The scheme that was named or read from a file, before any flag modified it.
    pub(crate) named: Option<Scheme>,
}

impl Choice {
    /// Builds the scheme from `--config` or `--layout`, or looks it up by `name` if neither flag is
    /// given. Then applies `--epoch` and `--tick`.
    pub(crate) fn from_arguments(name: &str, custom: &Custom) -> Result<Self, Failure> {
        let mut choice = match (&custom.config, &custom.layout) {
            (Some(file), _) => {
                let valid @ Validated { scheme, settings, .. } = configuration(file)?;
                Self { scheme, settings, entry: valid.entry(), altered: false, named: Some(scheme) }
            }
            (None, Some(layout)) => {
                let scheme = Scheme {
                    name: CUSTOM,
                    layout: *layout,
                    timebase: None,
                    text: idgen::text::Form::Decimal,
                };
                Self {
                    scheme,
                    settings: Settings::default(),
                    entry: None,
                    altered: true,
                    named: None,
                }
            }
            (None, None) => Self::named(name)?,
        };
        choice.set_timebase(custom)?;
        Ok(choice)
    }

    fn named(name: &str) -> Result<Self, Failure> {
        let Some(entry) = idgen::find(name) else {
            let (scheme, settings) = (scheme(name)?, Settings::default());
            return Ok(Self { scheme, settings, entry: None, altered: false, named: Some(scheme) });
        };
        if !entry.generates() {
            return Err(usage(format!("{name} ids are made from names; see idgen name --help")));
        }
        Ok(Self {
            scheme: entry.scheme,
            settings: Settings::default(),
            entry: Some(entry),
            altered: false,
            named: Some(entry.scheme),
        })
    }

    /// Replaces the layout with one that has this many node bits.
    pub(crate) fn set_node_bits(&mut self, bits: u8) -> Result<(), Failure> {
        self.scheme.layout = format!("41:{bits}:{}", 22 - bits).parse().map_err(usage)?;
        self.scheme.name = CUSTOM;
        self.entry = None;
        self.altered = true;
        Ok(())
    }

    /// Replaces the epoch and the tick length, if they are given.
    fn set_timebase(&mut self, custom: &Custom) -> Result<(), Failure> {
        if !custom.sets_time() {
            return Ok(());
        }
        self.scheme.timebase = Some(timebase(&self.scheme, custom)?);
        self.entry = None;
        self.altered = true;
        Ok(())
    }

    /// Returns whether the ids depend on a node id for their uniqueness. If so, the command locks
    /// the node id to keep other processes from using it.
    pub(crate) fn needs_node(&self) -> bool {
        self.settings.node.is_some() || self.entry.is_none_or(Entry::needs_node)
    }

    /// Validates the scheme and the settings by building a generator and dropping it unused. This
    /// reports mistakes early, before the command waits for a node id or records anything.
    pub(crate) fn check(&self) -> Result<(), Failure> {
        let mut settings = self.settings;
        if self.needs_node() {
            settings.node = settings.node.or(Some(0));
            settings.start = Start::Nothing;
        }
        self.build(&settings).map(drop).map_err(|error| Self::failure(&self.scheme, error))
    }

    /// A generator without a lease on its node id.
    pub(crate) fn generator(&self) -> Result<Box<dyn ErasedGenerator>, Failure> {
        self.build(&self.settings).map_err(|error| Self::failure(&self.scheme, error))
    }

    /// A generator with these settings.
    pub(crate) fn build(
        &self,
        settings: &Settings,
    ) -> Result<Box<dyn ErasedGenerator>, BuildError> {
        match self.entry.and_then(|entry| entry.generator(settings)) {
            Some(built) => built,
            None => Builder::of(self.scheme).settings(settings).erased(),
        }
    }

    /// Classifies a build error for the exit code. Bad settings are usage errors; a wrong clock is
    /// not.
    pub(crate) fn failure(scheme: &Scheme, error: BuildError) -> Failure {
        match error {
            BuildError::Time(_) | BuildError::Window(_) | BuildError::Ticker { .. } => {
                Failure::Data(format!("{}: {error}", scheme.name))
            }
            BuildError::Ended { .. } => Failure::Data(error.to_string()),
            _ => usage(error),
        }
    }
}

/// The schemes of the catalog, and the presets.
pub(crate) fn built_in_schemes() -> impl Iterator<Item = Scheme> {
    let presets = idgen_guess::PRESETS.iter().filter_map(|preset| preset.scheme);
    idgen::catalog().iter().map(|entry| entry.scheme).chain(presets)
}

/// The catalog's entry for this name.
pub(crate) fn entry(name: &str) -> Result<&'static Entry, Failure> {
    idgen::find(name).ok_or_else(|| usage(format!("'{name}' is not a scheme; see idgen schemes")))
}

/// Looks up a scheme by name, among the catalog, the presets and the layouts of other systems.
pub(crate) fn scheme(name: &str) -> Result<Scheme, Failure> {
    match idgen_guess::find(name) {
        Some(format) => format.scheme.ok_or_else(|| {
            usage(format!("{name} ids have no layout to change; leave out --epoch and --tick"))
        }),
        None => Ok(entry(name)?.scheme),
    }
}

/// Returns the scheme with which to decode existing ids, as given by `name` and the flags. Returns
/// `None` if the user specified no scheme.
pub(crate) fn described(name: Option<&str>, custom: &Custom) -> Result<Option<Scheme>, Failure> {
    if custom.config.is_some() || custom.layout.is_some() {
        return Ok(Some(Choice::from_arguments("", custom)?.scheme));
    }
    if !custom.sets_time() {
        return name.map(scheme).transpose();
    }
    // If no scheme is named, `--epoch` and `--tick` apply to snowflake, as in `idgen generate`.
    let scheme = scheme(name.unwrap_or("snowflake"))?;
    if scheme.layout.tick_bits() == 0 {
        let name = scheme.name;
        return Err(usage(format!("{name} ids have no tick; leave out --epoch and --tick")));
    }
    Ok(Some(Scheme { timebase: Some(timebase(&scheme, custom)?), ..scheme }))
}

/// Returns the epoch and tick length to use. The flags override the scheme's own values.
fn timebase(scheme: &Scheme, custom: &Custom) -> Result<Timebase, Failure> {
    let tick = custom.tick.or(scheme.timebase.map(|base| base.tick()));
    let epoch = custom.epoch.or(scheme.timebase.map(|base| base.epoch()));
    let epoch = epoch.ok_or_else(|| usage("--tick needs --epoch here"))?;
    Timebase::try_new(epoch, tick.unwrap_or(Duration::from_millis(1))).map_err(usage)
}

fn usage(message: impl ToString) -> Failure {
    Failure::Usage(message.to_string())
}
