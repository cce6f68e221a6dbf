//! Parses the query string of an address, and separates idgen's options ("ours") from those of the
//! client library ("theirs") and from mistakes.
//!
//! Client libraries ignore the options that they do not know. A misspelt option would then select
//! another fleet, or leave a connection unverified, and nothing would show it.

use core::time::Duration;

use idgen_address::{FleetId, Nodes, Reserve};

use crate::escapes::{letters, name_and_value};
use crate::kind::Kind;
use crate::protection::accepts_any_certificate;
use crate::secrecy::shown_name;
use crate::settings::Setting;
use crate::table::{Effect, Level, Row};

/// The options that idgen reads itself.
pub(crate) const OURS: [&str; 10] = [
    "idgen",
    "durable",
    "fleet",
    "nodes",
    "datacenter",
    "outage",
    "reserve",
    "window",
    "take-over",
    "password-file",
];

/// Pairs of a word stem and one of our options. An unknown option whose name contains the stem is
/// treated as a misspelling of that option.
const STEMS: [(&str, &str); 8] = [
    ("idgen", "idgen"),
    ("prefix", "idgen"),
    ("durab", "durable"),
    ("fleet", "fleet"),
    ("nodeid", "nodes"),
    ("datacent", "datacenter"),
    ("takeover", "take-over"),
    ("passfile", "password-file"),
];

/// The options of an address, grouped by whether idgen or the client library reads them.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Options {
    /// The prefix of the names of tables and keys.
    pub(crate) prefix: Option<String>,
    /// The option `durable`.
    pub is_durable: bool,
    /// The option `fleet`.
    pub fleet: Option<FleetId>,
    /// The option `nodes` or `datacenter`.
    pub nodes: Option<Nodes>,
    /// The options `outage` and `reserve`.
    pub reserve: Option<Reserve>,
    /// The option `window`.
    pub window: Option<Duration>,
    /// The option `place`: a checksum of the store's location when the address was printed.
    pub place: Option<u32>,
    /// The option `take-over`.
    pub takes_over: bool,
    /// The path of the file with the password, as it was written.
    pub password_file: Option<String>,
    /// The options for the client library, as they were written.
    pub(crate) theirs: Vec<String>,
    /// The names of the options that nothing reads, apart from those that are known to be harmless.
    pub ignored: Vec<String>,
}

/// The options of an address that are not ours.
#[derive(Default)]
pub(crate) struct Foreign<'a> {
    /// The options in the option table (`crate::table`) that idgen applies or validates.
    pub(crate) settings: Vec<Setting>,
    /// The options that are not in the table, as they were written.
    pub(crate) unknown: Vec<&'a str>,
}

impl Options {
    /// Parses the text after the `?`. No error shows the value of an option that is not ours.
    pub(crate) fn read<'a>(
        scheme: &str,
        query: &'a str,
        passwords: &[&str],
    ) -> Result<(Self, Foreign<'a>), String> {
        let mut options = Self::default();
        let mut foreign = Foreign::default();
        let mut percent = None;

        for option in query.split('&').filter(|option| !option.is_empty()) {
            let (name, value) = name_and_value(option);
            if let Some(ours) = option_inside(value) {
                return Err(format!("write & before the option {ours}"));
            }

            match name {
                "idgen" => options.prefix = Some(value.into()),
                "durable" => {
                    options.is_durable =
                        value.parse().or(Err("write durable=true or durable=false"))?;
                }
                "take-over" => {
                    options.takes_over =
                        value.parse().or(Err("write take-over=true or take-over=false"))?;
                }
                "password-file" => options.password_file = Some(value.into()),
                "fleet" => set_once(&mut options.fleet, value.parse()?, "fleet")?,
                "nodes" | "datacenter" => set_once(&mut options.nodes, option.parse()?, "range")?,
                "outage" => {
                    set_once(&mut options.reserve, Reserve::new(duration(option)?)?, "outage")?;
                }
                "reserve" => {
                    let share =
                        value.parse().or(Err("write reserve=PERCENT, such as reserve=25"))?;
                    set_once(&mut percent, share, "reserve")?;
                }
                "place"
                    if value.len() == 8 && value.bytes().all(|byte| byte.is_ascii_hexdigit()) =>
                {
                    options.place = u32::from_str_radix(value, 16).ok();
                }
                "window" => set_once(&mut options.window, duration(option)?, "window")?,
                _ => match Row::find(Kind::of_scheme(scheme), name) {
                    Some(row) => foreign.settings.extend(options.sort(scheme, row, option)),
                    None => {
                        options.ignored.push(shown_name(name, passwords).into());
                        foreign.unknown.push(option);
                    }
                },
            }
        }

        if let Some(percent) = percent {
            let reserve =
                options.reserve.ok_or("the option reserve needs outage, such as outage=1h")?;
            options.reserve = Some(reserve.with_percent(percent)?);
        }
        Ok((options, foreign))
    }

    /// Classifies an option that the table knows. Returns its setting, unless idgen ignores it.
    fn sort(&mut self, scheme: &str, row: &'static Row, option: &str) -> Option<Setting> {
        let (name, value) = name_and_value(option);

        // `Row::find` ignores case and punctuation, so `name` may not be a listed spelling.
        let is_exact = row.has_name(name);
        let usual = row.names().next().unwrap_or(name);

        // The first matching arm wins. An arm that returns `None` ignores the option. An empty arm
        // keeps the setting but omits it from the URL, and the others also add it to `theirs`.
        match row.effect {
            Effect::Harmless => return None,
            Effect::ConnectTimeout => {}
            Effect::Role(values) if values.split(' ').any(|allowed| allowed == value) => {
                return None;
            }
            Effect::Role(_) | Effect::Unread | Effect::Login | Effect::AppData => {
                self.ignored.push(name.into());
                return None;
            }
            // These only affect the TLS level, which `raise_mode` writes to the URL as a mode.
            Effect::Switch | Effect::Demands(_) | Effect::ChannelBinding => {}
            Effect::Mode if !is_exact => {}
            Effect::Verification if !is_exact || !accepts_any_certificate(name, value) => {}
            Effect::Authority | Effect::Certificate | Effect::Key
                if !is_exact && value.is_empty() => {}
            Effect::Authority | Effect::Certificate | Effect::Key => {
                let is_released = is_exact && letters(name) == letters(usual) || name == "ssl-ca";
                self.theirs.push(match is_released {
                    true => option.into(),
                    false => format!("{usual}={}", value.replace('#', "%23")),
                });
            }
            Effect::Mode => self.theirs.push(option.into()),
            // Unescaped, a `#` in one of these values would hide the later options from a store.
            effect if effect.protects() || matches!(effect, Effect::Passfile | Effect::Service) => {
                self.theirs.push(format!("{usual}={}", value.replace('#', "%23")));
            }
            // For compatibility, honour only the exact spellings, as earlier releases did.
            effect if is_exact && (effect != Effect::OfSocket || scheme.ends_with("unix")) => {
                self.theirs.push(option.into());
            }
            _ => {
                self.ignored.push(name.into());
                return None;
            }
        }
        Some(Setting::of_option(row, option))
    }

    /// Replaces the mode by one that demands `level`, so that a printed address needs no option of
    /// another library.
    pub(crate) fn raise_mode(&mut self, kind: Option<Kind>, level: Level) {
        let is_mode = |option: &str| {
            let row = Row::find(kind, name_and_value(option).0);
            row.is_some_and(|row| matches!(row.effect, Effect::Mode | Effect::Verification))
        };
        self.theirs.retain(|option| !is_mode(option));
        if matches!(kind, Some(Kind::Postgres | Kind::MySql)) {
            self.theirs.push(level.option(kind).into());
        }
    }

    /// Refuses an ignored option that looks like one of ours.
    pub(crate) fn check_spelling(&self) -> Result<(), String> {
        for name in &self.ignored {
            if let Some(ours) = similar_option(name) {
                return Err(format!("there is no option '{name}'; write {ours}, or remove it"));
            }
        }
        Ok(())
    }
}

/// Finds one of our options within the value of another, where a wrong separator has put it.
fn option_inside(value: &str) -> Option<&'static str> {
    OURS.into_iter().find(|ours| {
        ['?', ';', ','].iter().any(|separator| value.contains(&format!("{separator}{ours}=")))
    })
}

/// Finds the option of ours that `name` probably misspells.
fn similar_option(name: &str) -> Option<&'static str> {
    let letters = letters(name);
    for ours in OURS {
        // Allow one typo, plus one for every seven characters of the option's name.
        if strsim::osa_distance(&letters, ours) <= 1 + ours.len() / 7 {
            return Some(ours);
        }
    }
    STEMS.iter().find(|(stem, _)| letters.contains(stem)).map(|(_, ours)| *ours)
}

/// Reads the value of an option such as `outage=90s`, `outage=10m` or `outage=1h`.
fn duration(option: &str) -> Result<Duration, String> {
    let (name, value) = name_and_value(option);
    // Reject commas, because `1,000s` would be parsed as one second.
    let duration = if value.contains(',') { None } else { idgen_core::duration::parse(value).ok() };
    let is_allowed = |duration: &Duration| {
        duration.subsec_nanos() == 0 && (1..=168 * 3_600).contains(&duration.as_secs())
    };

    duration.filter(is_allowed).ok_or_else(|| {
        format!(
            "{name} must be a duration in whole seconds, from 1s to 168h; for example {name}=10m"
        )
    })
}

/// Stores an option's value. Fails if the address has already set a different one.
fn set_once<T: PartialEq>(place: &mut Option<T>, value: T, what: &str) -> Result<(), String> {
    if place.as_ref().is_some_and(|earlier| *earlier != value) {
        return Err(format!("the address names more than one {what}; keep the right one"));
    }
    *place = Some(value);
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::address::Address;

    fn read(scheme: &str, query: &str) -> Result<Options, String> {
        Ok(Address::read(&format!("{scheme}://host?{query}"))?.options)
    }

    #[test]
    fn a_duration_has_the_forms_of_a_flag_and_whole_seconds() {
        for form in ["86400s", "+1440m", "024h", "1d", "23h60min", "PT24H"] {
            assert_eq!(duration(&format!("outage={form}")), Ok(Duration::from_secs(86_400)));
        }
        for form in ["1500ms", "1,000s", "8d", "-1h", "h"] {
            assert!(duration(&format!("outage={form}")).is_err(), "{form}");
        }
    }

    #[test]
    fn a_near_miss_of_our_options_is_refused() {
        for (query, meant) in [
            ("idgne=shop", "idgen"),
            ("IDGEN=shop", "idgen"),
            ("amp;idgen=shop", "idgen"),
            ("key_prefix=shop", "idgen"),
            ("protocol=2?idgen=shop", "idgen"),
            ("durible=true", "durable"),
            ("flet=5f0c9a1b7e3d2c48", "fleet"),
            ("fleet_id=5f0c9a1b7e3d2c48", "fleet"),
            ("node=32-511", "nodes"),
            ("data-centre=3", "datacenter"),
            ("outgae=1h", "outage"),
        ] {
            let error = read("redis", query).unwrap_err();
            assert!(error.contains(&format!(" {meant}")), "{query}: {error}");
        }
    }

    #[test]
    fn an_unknown_option_for_tls_is_refused() {
        for (scheme, query, way) in [
            ("postgres", "sslmode=disable&ssl=true", "remove one"),
            ("postgres", "gssencmode=require", "sslmode"),
            ("mysql", "trustServerCertificate=false", "ssl-mode"),
            ("redis", "sslmode=verify-full", "rediss://"),
            ("redis", "tls=true", "rediss://"),
            ("etcd", "cacert=ca.pem", "etcds://"),
        ] {
            let error = read(scheme, query).unwrap_err();
            assert!(error.contains(way), "{query}: {error}");
        }
    }

    #[test]
    fn the_demand_of_another_library_sets_the_mode() {
        for (scheme, query, mode) in [
            ("mysql", "sslMode=VERIFY_IDENTITY", "ssl-mode=VERIFY_IDENTITY"),
            ("mysql", "verifyServerCertificate=true&useSSL=true", "ssl-mode=VERIFY_CA"),
            ("mysql", r#"ssl={"rejectUnauthorized":true}"#, "ssl-mode=VERIFY_IDENTITY"),
            ("postgres", "ssl=true", "sslmode=verify-full"),
            ("postgres", "ssl=true&sslmode=require", "sslmode=require"),
            ("postgres", "sslmode=require&channel_binding=require", "sslmode=verify-full"),
        ] {
            assert_eq!(read(scheme, query).unwrap().theirs, [mode], "{query}");
        }
    }

    #[test]
    fn an_unknown_option_for_tls_is_ignored_if_no_verification_depends_on_it() {
        for (scheme, query, name) in [
            ("postgres", "tls_level=high&sslmode=verify-full", "tls_level"),
            ("mysql", "useTLS=false", "useTLS"),
            ("rediss", "verifyPeer=FULL", "verifyPeer"),
        ] {
            assert_eq!(read(scheme, query).unwrap().ignored, [name]);
        }
    }

    #[test]
    fn other_options_go_to_the_library_or_are_ignored() {
        let query =
            "sslmode=require&options[search_path]=ids&connect_timeout=5&colour=red&datacenter=3";
        let options = read("postgres", query).unwrap();
        assert_eq!(options.theirs, ["sslmode=require", "options[search_path]=ids"]);
        assert_eq!(options.ignored, ["colour"]);
        assert_eq!(options.nodes, Some(Nodes::Datacenter(3)));
    }

    #[test]
    fn a_reserve_has_an_outage_and_a_share() {
        let options = read("redis", "reserve=25&outage=90m&window=30s").unwrap();
        assert_eq!(options.reserve.unwrap().to_string(), "outage=90m&reserve=25");
        assert_eq!(options.window, Some(Duration::from_secs(30)));
        for query in [
            "outage=",
            "outage=60",
            "outage=0s",
            "outage=169h",
            "reserve=25",
            "outage=1h&reserve=51",
            "outage=1h&outage=2h",
            "window=1ms",
        ] {
            assert!(read("redis", query).is_err(), "{query}");
        }
    }

    #[test]
    fn an_empty_or_second_value_is_refused() {
        for query in ["fleet=", "nodes=", "durable=", "durable", "nodes=1-2&datacenter=3"] {
            assert!(read("redis", query).is_err(), "{query}");
        }
    }
}
