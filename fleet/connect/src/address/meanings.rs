//! Refuses an address that leads different programs to different servers, databases or users.
//!
//! For a store, the refusal names the *plain address* of the store that earlier releases used. That
//! address has only one meaning, so that processes of all releases share the store.

use idgen_address::{place_checksum, with_options};

use super::Address;
use crate::escapes::{encoded_name, encoded_value, name_and_value};
use crate::kind::Kind;
use crate::options::OURS;
use crate::secrecy::shown_option;
use crate::settings::Origin;
use crate::table::{Effect, Level, Row};
use crate::targets::{Destination, Target};

const TWO_MEANINGS: &str = "the address has two meanings";

/// How to write a new address that has one meaning.
const BE_EXPLICIT: &str =
    "write USER@HOST:PORT/DATABASE, with %23 for a #, %2B for a + and %20 for a space";

impl Address {
    /// Fails unless the address has exactly one meaning.
    pub(super) fn check_meaning(&self) -> Result<(), String> {
        // With its service, the address may lead to another database. psql refuses it too.
        if let Some(service) = &self.settings.missing_service {
            return Err(format!(
                "no service file defines the service that {} names; check its spelling, or set \
                 PGSERVICEFILE to the file's path",
                service.subject()
            ));
        }

        let Some(reader) = self.reader() else { return Ok(()) };
        if self.is_store
            && let Some(redirected) = reader.redirected(&self.target)
        {
            return Err(format!(
                "{TWO_MEANINGS}, because only idgen 0.2.0 followed PGHOSTADDR here; {}use '{}' for the \
                 store of 0.2.0, or '{}' for that of earlier releases; if both stores exist, their \
                 ids may overlap",
                self.preparations(),
                self.plain(&redirected)?,
                self.plain(&self.target)?,
            ));
        }

        let Some(part) = reader.ambiguous_part(&self.target) else { return Ok(()) };
        let cause = format!(
            "{TWO_MEANINGS}, because clients read different {part}s from it and its variables"
        );
        if !self.is_store {
            return Err(format!("{cause}; {BE_EXPLICIT}"));
        }
        Err(format!(
            "{cause}; to keep the store that idgen has used so far, {}use '{}'; only for a new fleet, \
             {BE_EXPLICIT}",
            self.preparations(),
            self.plain(&self.target)?,
        ))
    }

    /// Lists what the user must do besides taking a plain address.
    fn preparations(&self) -> String {
        let mut steps = String::new();
        for effect in [Effect::HostAddress, Effect::Service] {
            let variable =
                self.settings.with(effect).find(|setting| setting.origin == Origin::Variable);
            steps.extend(variable.map(|variable| format!("unset {}, ", variable.name)));
        }

        let is_in_service =
            self.settings.with(Effect::Password).any(|setting| setting.origin == Origin::Service);
        if (self.has_password() || is_in_service) && self.options.password_file.is_none() {
            steps += "add your password, ";
        }
        if steps.is_empty() { steps } else { steps + "and " }
    }

    /// Returns the plain address of `target`, with this address's other options and no password.
    fn plain(&self, target: &Target) -> Result<String, String> {
        let others = self.other_options(target);
        let others = others.iter().filter_map(|option| shown_option(option));
        let others: Vec<_> = others.collect();
        let plain = with_options(&self.spelled(target), others.iter().map(String::as_str));

        // If this address was printed for its store, the plain one counts as printed for it too.
        let Some(mut place) = self.options.place else { return Ok(plain) };
        if self.labels().iter().any(|label| place_checksum(label) == place) {
            place = place_checksum(&Self::of_url(&plain, self.is_store)?.label());
        }
        Ok(with_options(&plain, [&*format!("place={place:08x}")]))
    }

    /// Returns a URL with the servers, the database and the user of `target`.
    fn spelled(&self, target: &Target) -> String {
        let scheme = self.scheme();
        let database = encoded_name(target.database.as_deref().unwrap_or_default());
        let user = target.user.as_deref().map(encoded_name);
        let mut options = Vec::new();

        let authority = match &target.servers[..] {
            // This is the default socket. After a login, an empty host would mean `localhost`.
            [only] if only.route().is_none() && self.kind() == Some(Kind::Postgres) => {
                options.push(format!("port={}", only.port));
                options.extend(user.map(|user| format!("user={user}")));
                String::new()
            }
            servers => {
                let hosts: Vec<_> = servers.iter().map(host_and_port).collect();
                user.map_or_else(String::new, |user| user + "@") + &hosts.join(",")
            }
        };

        let addresses = target.servers.iter().filter_map(|server| server.address);
        let mut addresses: Vec<_> = addresses.map(|address| address.to_string()).collect();
        if !addresses.is_empty() {
            // Earlier releases take only one, for all hosts.
            if addresses.iter().all(|address| *address == addresses[0]) {
                addresses.truncate(1);
            }
            options.push(format!("hostaddr={}", addresses.join(",")));
        }
        options.extend(target.socket.iter().map(|path| format!("socket={}", encoded_value(path))));

        let url = format!("{scheme}://{authority}/{database}");
        with_options(&url, options.iter().map(String::as_str))
    }

    /// Returns the options that select no server, database or user, apart from `place=`.
    fn other_options(&self, target: &Target) -> Vec<String> {
        let mut options = self.options_of_service(target);
        for option in &self.options.theirs {
            match Row::find(self.kind(), name_and_value(option).0).map(|row| row.effect) {
                Some(Effect::Host | Effect::HostAddress | Effect::Port | Effect::Socket) => {}
                Some(Effect::Database | Effect::User | Effect::Password | Effect::Service) => {}
                // A `#` has hidden these arguments from earlier releases, which decides where their
                // tables are. That must not change if the `#` was in a part that is now escaped.
                Some(Effect::Arguments)
                    if !target.arguments.contains(option)
                        && !option.contains('#')
                        && !options.iter().any(|earlier| earlier.contains('#')) =>
                {
                    options.extend(["application_name=idgen#".into(), option.clone()]);
                }
                _ => options.push(option.clone()),
            }
        }

        let (_, query) = self.text.split_once('?').unwrap_or_default();
        let is_ours = |option: &&str| {
            let name = name_and_value(option).0;
            OURS.contains(&name)
                || Row::find(self.kind(), name)
                    .is_some_and(|row| row.effect == Effect::ConnectTimeout)
        };
        options.extend(query.split('&').filter(is_ours).map(String::from));
        options
    }

    /// Returns the service's settings that apply to a store, as options. They replace the service,
    /// which would bring back the second meaning.
    fn options_of_service(&self, target: &Target) -> Vec<String> {
        let mut options = Vec::new();
        for setting in self.settings.in_force().filter(|setting| setting.origin == Origin::Service)
        {
            let option = format!("{}={}", setting.name, encoded_value(&setting.value));
            match setting.row.effect {
                // A service can only raise the mode, whereas an option could lower it.
                Effect::Mode if self.protection.level >= Level::Encrypted => {
                    options.push(self.protection.level.option(self.kind()).into());
                }
                Effect::Mode => {}
                Effect::Authority if self.protection.authority.is_none() => {}
                Effect::RevocationFile | Effect::RevocationFolder
                    if self.protection.revocations.is_empty() => {}
                Effect::Arguments if target.arguments.contains(&option) => options.push(option),
                Effect::Certificate | Effect::Key | Effect::Passfile => options.push(option),
                effect if effect.protects() => options.push(option),
                _ => {}
            }
        }
        options
    }
}

/// Returns a server as it stands in a URL. Beside `hostaddr`, the host is the certificate's name.
fn host_and_port(server: &Destination) -> String {
    let name =
        server.host.clone().filter(|host| server.address.is_none() || !host.starts_with('/'));
    let host = name.or_else(|| server.route()).unwrap_or_else(|| "localhost".into());
    match host.parse::<std::net::Ipv6Addr>() {
        Ok(_) => format!("[{host}]:{}", server.port),
        Err(_) => format!("{}:{}", encoded_name(&host), server.port),
    }
}

#[cfg(test)]
mod tests {
    use idgen_core::environment::Environment;

    use super::*;

    fn with_variables<T>(call: impl FnOnce() -> T) -> T {
        let variables = [("PGHOST", "db"), ("MYSQL_TCP_PORT", "7")];
        Environment::new(variables.map(|(name, value)| (name.into(), value.into())), true)
            .apply(call)
    }

    /// Returns the address that a store's refusal advises.
    fn advised(text: &str) -> String {
        let error = with_variables(|| Address::read(text)).unwrap_err();
        assert!(error.starts_with(TWO_MEANINGS) && !error.contains("secret"), "{error}");
        error.split('\'').nth(1).unwrap().into()
    }

    #[test]
    fn a_store_s_refusal_names_an_address_with_one_meaning() {
        for (text, plain) in [
            ("postgres://me:secret@db/a#1?idgen=x", "postgres://me@db:5432/a?idgen=x"),
            ("postgres://db/?dbname=a+b&password=secret", "postgres://db:5432/a%20b"),
            ("postgres://[::1]/a#?sslmode=require", "postgres://[::1]:5432/a?sslmode=require"),
            ("postgres:///a?hostaddr=::1&host=db", "postgres://db:5432/a"),
            (
                "postgres://db/a?application_name=#&dbname=b",
                "postgres://db:5432/a?application_name=#",
            ),
            (
                "postgres://db/a#1?options[search_path]=ids",
                "postgres://db:5432/a?application_name=idgen#&options[search_path]=ids",
            ),
            ("mysql://me@db/a", "mysql://me@db:3306/a"),
            ("mysql://db:1/a?charset=x#&socket=/s", "mysql://db:1/a?charset=x#"),
        ] {
            assert_eq!(advised(text), plain);
            with_variables(|| Address::read(plain)).unwrap();
        }
    }

    #[test]
    fn the_place_of_a_plain_address_matches_only_if_it_did_before() {
        let place = |label| format!("place={:08x}", place_checksum(label));
        let printed = format!("postgres://me@db/a#1?{}", place("postgres://db/a#1"));
        assert!(advised(&printed).ends_with(&place("postgres://db:5432/a")));
        assert!(advised("postgres://me@db/a#1?place=0000000a").ends_with("?place=0000000a"));
    }

    #[test]
    fn an_address_with_one_meaning_is_accepted() {
        for text in [
            "postgres://db/a?dbname=b",
            "postgres://db/a%231?application_name=worker#1",
            "postgres://me:a+b@db/a+b?password=a+b",
            "postgres://db/a\n",
            "postgres://db/a?user=me\n",
            "postgres://[0:0::1]/a",
            "postgres:///a?host=db&hostaddr=::1",
            "postgres:///a?host=x,y&port=1,2",
            "mysql://db:3306/a",
        ] {
            for read in [Address::read, Address::of_app] {
                assert_eq!(with_variables(|| read(text)).unwrap().warnings(), [], "{text}");
            }
        }
    }

    #[test]
    fn a_migration_follows_psql_unless_the_app_s_driver_may_differ() {
        let of_app = |text| with_variables(|| Address::of_app(text));
        for (text, route, database) in [
            ("postgres://db/a?application_name=#&dbname=b", "db", "b"),
            ("postgres://me@/a", "db", "a"),
            ("postgres:///a?hostaddr=::1&host=db", "::1", "a"),
        ] {
            let target = of_app(text).unwrap().target;
            assert_eq!(target.servers[0].route().unwrap(), route);
            assert_eq!(target.database.unwrap(), database);
        }
        for text in ["postgres://db/a#1", "postgres://db/?dbname=a+b", "mysql://db/a"] {
            assert!(of_app(text).unwrap_err().starts_with(TWO_MEANINGS), "{text}");
        }
    }
}
