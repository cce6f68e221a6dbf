//! The labels that identify where a fleet's records are stored.

use idgen_address::with_options;

use super::{Address, PREFIX};
use crate::kind::{Kind, SYNONYMS};
use crate::parts::with_port;

impl Address {
    /// Returns `shown`, plus the `idgen=` option unless the prefix is the default.
    #[must_use]
    pub fn place(&self) -> String {
        with_options(&self.shown, self.prefix_option().as_deref())
    }

    /// The address without login, and with only the options that select the records.
    #[must_use]
    pub fn label(&self) -> String {
        let selects = ["host", "port", "dbname", "options", "socket", "db="];
        let theirs = self.options.theirs.iter().map(String::as_str);
        let theirs = theirs.filter(|option| selects.iter().any(|name| option.starts_with(name)));
        with_options(&self.bare, theirs.chain(self.prefix_option().as_deref()))
    }

    /// Returns the [label](Self::label), followed by the labels of equivalent addresses. For
    /// example, `valkey://cache` and `redis://cache:6379/0` name the same store.
    #[must_use]
    pub fn labels(&self) -> Vec<String> {
        let label = self.label();
        let synonyms = SYNONYMS.iter().find(|(schemes, _)| schemes.contains(&self.scheme()));
        let (Some((schemes, port)), Some((_, rest))) = (synonyms, label.split_once("://")) else {
            return vec![label];
        };

        let (hosts, rest) = rest.split_at(rest.find(['/', '?']).unwrap_or(rest.len()));
        let (path, query) = rest.split_at(rest.find('?').unwrap_or(rest.len()));

        let default = format!(":{port}");
        let each_host = |spell: &dyn Fn(&str) -> String| {
            hosts.split(',').map(spell).collect::<Vec<_>>().join(",")
        };
        let all_hosts = [
            hosts.to_owned(),
            each_host(&|host| host.strip_suffix(&default).unwrap_or(host).into()),
            each_host(&|host| if host.is_empty() { host.into() } else { with_port(host, *port) }),
        ];

        let first_database = ["", "/", "/0"];
        let is_first = self.kind() == Some(Kind::Redis) && first_database.contains(&path);
        let paths = if is_first { &first_database[..] } else { &[path] };

        let mut labels = vec![label.clone()];
        for scheme in schemes {
            for hosts in &all_hosts {
                for path in paths {
                    let other = format!("{scheme}://{hosts}{path}{query}");
                    if !labels.contains(&other) {
                        labels.push(other);
                    }
                }
            }
        }
        labels
    }

    fn prefix_option(&self) -> Option<String> {
        (self.prefix != PREFIX).then(|| format!("idgen={}", self.prefix))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_label_has_no_login_and_tells_fleets_apart() {
        let label = |address| Address::read(address).unwrap().label();
        assert_eq!(
            label("postgres://me:secret@host/db?sslmode=require&user=you&idgen=shop&nodes=1-2"),
            "postgres://host/db?idgen=shop"
        );
        assert_eq!(label("redis://secret@host/1"), "redis://host/1");
    }

    #[test]
    fn two_spellings_of_a_place_have_each_other_s_label() {
        let knows = |one, other| {
            Address::read(one).unwrap().labels().contains(&Address::read(other).unwrap().label())
        };
        assert!(knows("postgresql://me@db:5432/shop?idgen=a", "postgres://db/shop?idgen=a"));
        assert!(knows("host=db dbname=shop", "postgresql://db:5432/shop"));
        assert!(knows("valkey://cache", "redis://cache:6379/0"));
        assert!(!knows("postgres://db:5433/shop", "postgres://db/shop"));
        assert!(!knows("redis://cache/1", "redis://cache"));
    }
}
