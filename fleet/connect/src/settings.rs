//! Collects the settings of a connection from their three origins: environment variables, libpq's
//! service file, and the address.

use std::path::Path;

use idgen_core::environment::Environment;

use crate::escapes::{decoded, decoded_as_url, name_and_value};
use crate::home::variable;
use crate::kind::Kind;
use crate::service;
use crate::table::{Effect, Row};

/// Where a value comes from. The variants are in order of precedence: a later one overrides an
/// earlier one. The TLS mode is an exception; see `crate::protection`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Origin {
    Variable,
    Service,
    Address,
}

/// The value of an option or a variable that the table knows.
#[derive(Clone)]
pub(crate) struct Setting {
    pub(crate) row: &'static Row,
    pub(crate) origin: Origin,
    /// The name of the option or variable, as it was written.
    pub(crate) name: String,
    /// The value as libpq decodes it.
    pub(crate) value: String,
    /// The value as a URL parser decodes it: `+` is a space, and `#` ends the value.
    pub(crate) url_value: String,
}

impl Setting {
    pub(crate) fn of_option(row: &'static Row, option: &str) -> Self {
        let (name, written) = name_and_value(option);
        let value = decoded(written);
        let url_value = decoded_as_url(written);
        Self { row, origin: Origin::Address, name: name.into(), value, url_value }
    }

    fn literal(row: &'static Row, origin: Origin, name: &str, value: String) -> Self {
        Self { row, origin, name: name.into(), url_value: value.clone(), value }
    }

    /// Names the setting in a message.
    pub(crate) fn subject(&self) -> String {
        match self.origin {
            Origin::Variable => format!("the variable {}", self.name),
            Origin::Service => format!("the service's option '{}'", self.name),
            Origin::Address => format!("the option '{}'", self.name),
        }
    }

    /// The value as the path of a file. If the two readings differ, the one that exists counts.
    pub(crate) fn path(&self) -> String {
        let is_url = !Path::new(&self.value).exists() && Path::new(&self.url_value).exists();
        if is_url { self.url_value.clone() } else { self.value.clone() }
    }
}

/// All settings of an address, in the order of their origins.
#[derive(Clone, Default)]
pub(crate) struct Settings {
    all: Vec<Setting>,
    /// The setting that names a service, if no file has that service.
    pub(crate) missing_service: Option<Setting>,
}

impl Settings {
    /// Adds the variables and the service to the settings of the address itself.
    pub(crate) fn gather(kind: Option<Kind>, own: Vec<Setting>, environment: &Environment) -> Self {
        let rows = Row::all(kind).iter();
        let rows = rows.filter(|row| !row.variable.is_empty() && row.effect != Effect::Harmless);
        let variables = rows.filter_map(|row| {
            let value = variable(environment, row.variable)?;
            Some(Setting::literal(row, Origin::Variable, row.variable, value))
        });
        let mut settings = Self { all: variables.chain(own).collect(), missing_service: None };

        let Some(service) = settings.get(Effect::Service).cloned() else { return settings };
        match service::options(&service.value, environment) {
            None => settings.missing_service = Some(service),
            // In a service file, the first value of an option wins. In `all` the last one wins, so
            // reverse the order.
            Some(options) => {
                settings.all.extend(options.into_iter().rev().filter_map(|(name, value)| {
                    Some(Setting::literal(Row::find(kind, &name)?, Origin::Service, &name, value))
                }))
            }
        }

        settings.all.sort_by_key(|setting| setting.origin);
        settings
    }

    /// Every setting with this effect, including those that others override.
    pub(crate) fn with(&self, effect: Effect) -> impl DoubleEndedIterator<Item = &Setting> {
        self.all.iter().filter(move |setting| setting.row.effect == effect)
    }

    /// The setting that counts for this effect. An empty value stands for the default.
    pub(crate) fn get(&self, effect: Effect) -> Option<&Setting> {
        self.with(effect).next_back().filter(|setting| !setting.value.is_empty())
    }

    /// The settings that neither a later origin nor a repetition of their name overrides.
    pub(crate) fn in_force(&self) -> impl Iterator<Item = &Setting> {
        self.all.iter().enumerate().filter_map(|(at, setting)| {
            let overrides = |later: &Setting| {
                later.row == setting.row
                    && (later.origin > setting.origin || later.name == setting.name)
            };
            (!self.all[at + 1..].iter().any(overrides)).then_some(setting)
        })
    }
}
