//! The options at the end of an address: ours, the client library's, and mistakes.
//!
//! Client libraries ignore the options that they do not know. A misspelt option would then select
//! another fleet, or leave a connection unverified, and nothing would show it.

use core::time::Duration;

use idgen_lease::fleet::{FleetTerms, Reserve};

use crate::escapes::{letters, name_and_value};
use crate::kind::Kind;
use crate::protection::{Protection, turns_verification_off};

/// The options that idgen reads itself.
const OURS: [&str; 10] = [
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

/// An unknown option that contains one of these is taken for a mistaken one of ours.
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

/// The options that a client library reads, and how to ask it for TLS.
fn library(scheme: &str) -> (&'static str, &'static str) {
    match scheme {
        "postgres" | "postgresql" => (
            "sslmode ssl-mode sslrootcert ssl-root-cert ssl-ca sslcert ssl-cert sslkey ssl-key \
             statement-cache-capacity host hostaddr port dbname user password application_name \
             options",
            "the options for TLS are sslmode (such as verify-full), sslrootcert, sslcert and sslkey",
        ),
        "mysql" | "mariadb" => (
            "sslmode ssl-mode sslca ssl-ca sslcert ssl-cert sslkey ssl-key charset collation \
             statement-cache-capacity socket timezone time-zone",
            "the options for TLS are ssl-mode (such as VERIFY_IDENTITY), ssl-ca, ssl-cert and ssl-key",
        ),
        "sqlite" => ("mode cache immutable vfs", "a file needs no TLS"),
        "redis+unix" | "valkey+unix" | "unix" => ("protocol db user pass", "a socket needs no TLS"),
        _ if scheme.starts_with("redis") || scheme.starts_with("valkey") => (
            "protocol ssl-ca ssl-cert ssl-key",
            "for TLS, begin with rediss://; its options are ssl-ca, ssl-cert and ssl-key",
        ),
        "etcd" | "etcds" => (
            "ssl-ca ssl-cert ssl-key",
            "for TLS, begin with etcds://; its options are ssl-ca, ssl-cert and ssl-key",
        ),
        "kubernetes" | "kubernetess" => (
            "ssl-ca ssl-cert ssl-key",
            "for TLS, begin with kubernetess://; its options are ssl-ca, ssl-cert and ssl-key",
        ),
        _ => ("", "this kind of server has no TLS here"),
    }
}

/// The options of an address, sorted by what reads them.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Options {
    /// The prefix of the names of tables and keys.
    pub(crate) prefix: Option<String>,
    /// The option `durable`.
    pub is_durable: bool,
    /// The options that describe the fleet.
    pub terms: FleetTerms,
    /// The option `take-over`.
    pub takes_over: bool,
    /// The path of the file with the password, as it was written.
    pub password_file: Option<String>,
    /// The options for the client library, as they were written.
    pub(crate) theirs: Vec<String>,
    /// The names of the options that nothing reads.
    pub ignored: Vec<String>,
}

impl Options {
    /// Parses the text after the `?`. No error shows the value of an option that is not ours.
    pub(crate) fn read(scheme: &str, query: &str) -> Result<Self, String> {
        let mut options = Self::default();
        let (known, tls) = library(scheme);
        let mut protection = Protection::of(scheme, query);
        let mut percent = None;
        for option in query.split('&').filter(|option| !option.is_empty()) {
            let (name, value) = name_and_value(option);
            let is_joined = |ours: &&str| {
                ['?', ';', ','].iter().any(|c| value.contains(&format!("{c}{ours}=")))
            };
            if let Some(ours) = OURS.into_iter().find(is_joined) {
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
                // This is what idgen does anyway.
                "target_session_attrs" if ["read-write", "primary"].contains(&value) => {}
                "fleet" => set_once(&mut options.terms.id, value.parse()?, "fleet")?,
                "nodes" | "datacenter" => {
                    set_once(&mut options.terms.nodes, option.parse()?, "range")?
                }
                "outage" => {
                    set_once(
                        &mut options.terms.reserve,
                        Reserve::new(duration(option)?)?,
                        "outage",
                    )?;
                }
                "reserve" => {
                    let share =
                        value.parse().or(Err("write reserve=PERCENT, such as reserve=25"))?;
                    set_once(&mut percent, share, "reserve")?;
                }
                "place" if value.len() == 8 && value.bytes().all(|it| it.is_ascii_hexdigit()) => {
                    options.terms.place = u32::from_str_radix(value, 16).ok();
                }
                "window" => set_once(&mut options.terms.window, duration(option)?, "window")?,
                _ if is_theirs(scheme, known, option) => options.theirs.push(option.into()),
                _ if protection.take(name, value, tls)? => {}
                _ => options.ignored.push(name.into()),
            }
        }
        protection.apply(&mut options.theirs);
        if let Some(percent) = percent {
            let reserve = options
                .terms
                .reserve
                .ok_or("the option reserve needs outage, such as outage=1h")?;
            options.terms.reserve = Some(reserve.with_percent(percent)?);
        }
        Ok(options)
    }

    /// Refuses an ignored option that looks like one of ours.
    pub(crate) fn check_spelling(&self) -> Result<(), String> {
        for name in &self.ignored {
            let letters = letters(name);
            let is_near = |ours: &&str| strsim::osa_distance(&letters, ours) <= 1 + ours.len() / 7;
            let by_stem =
                || STEMS.iter().find(|(stem, _)| letters.contains(stem)).map(|(_, ours)| *ours);
            if let Some(ours) = OURS.into_iter().find(is_near).or_else(by_stem) {
                return Err(format!("there is no option '{name}'; write {ours}, or remove it"));
            }
        }
        Ok(())
    }
}

/// Whether the client library reads this option. `known` lists those with a fixed name.
fn is_theirs(scheme: &str, known: &str, option: &str) -> bool {
    let (name, value) = name_and_value(option);
    let is_special = match Kind::of_scheme(scheme) {
        Some(Kind::Postgres) => {
            name.starts_with("options[") || name.to_uppercase().starts_with("OPTIONS%5B")
        }
        Some(Kind::Redis) => turns_verification_off((name, value)),
        _ => false,
    };
    is_special || (!name.is_empty() && known.split(' ').any(|known| known == name))
}

/// Reads the value of an option such as `outage=90s`, `outage=10m` or `outage=1h`.
fn duration(option: &str) -> Result<Duration, String> {
    let (name, value) = name_and_value(option);
    let seconds = [("s", 1), ("m", 60), ("h", 3_600)].into_iter().find_map(|(unit, seconds)| {
        Some(u64::from(value.strip_suffix(unit)?.parse::<u32>().ok()?) * seconds)
    });
    seconds
        .filter(|seconds| (1..=168 * 3_600).contains(seconds))
        .map(Duration::from_secs)
        .ok_or_else(|| {
            format!(
                "{name} is a whole number with s, m or h, from 1s to 168h; for example {name}=10m"
            )
        })
}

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
            let error =
                Options::read("redis", query).and_then(|it| it.check_spelling()).unwrap_err();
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
            let error = Options::read(scheme, query).unwrap_err();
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
            assert_eq!(Options::read(scheme, query).unwrap().theirs, [mode], "{query}");
        }
    }

    #[test]
    fn an_unknown_option_for_tls_is_ignored_if_no_verification_depends_on_it() {
        for (scheme, query, name) in [
            ("postgres", "channel_binding=require&sslmode=verify-full", "channel_binding"),
            ("postgres", "channel_binding=disable", "channel_binding"),
            ("mysql", "useSSL=false", "useSSL"),
            ("mysql", "ssl-mode=VERIFY_IDENTITY&useSSL=true", "useSSL"),
            ("rediss", "ssl_cert_reqs=required", "ssl_cert_reqs"),
        ] {
            assert_eq!(Options::read(scheme, query).unwrap().ignored, [name]);
        }
    }

    #[test]
    fn other_options_go_to_the_library_or_are_ignored() {
        let query = "sslmode=require&options[search_path]=ids&connect_timeout=5&datacenter=3";
        let options = Options::read("postgres", query).unwrap();
        assert_eq!(options.theirs, ["sslmode=require", "options[search_path]=ids"]);
        assert_eq!(options.ignored, ["connect_timeout"]);
        assert_eq!(options.terms.nodes, Some(idgen_lease::fleet::Nodes::Datacenter(3)));
    }

    #[test]
    fn a_reserve_has_an_outage_and_a_share() {
        let options = Options::read("redis", "reserve=25&outage=90m&window=30s").unwrap();
        assert_eq!(options.terms.reserve.unwrap().to_string(), "outage=90m&reserve=25");
        assert_eq!(options.terms.window, Some(Duration::from_secs(30)));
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
            assert!(Options::read("redis", query).is_err(), "{query}");
        }
    }

    #[test]
    fn an_empty_or_second_value_is_refused() {
        for query in ["fleet=", "nodes=", "durable=", "durable", "nodes=1-2&datacenter=3"] {
            assert!(Options::read("redis", query).is_err(), "{query}");
        }
    }
}
