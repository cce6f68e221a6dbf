//! Runs the checks of a server, and collects their findings.

use core::time::Duration;
use std::sync::Arc;

use idgen_core::Name;
use idgen_core::clock::{Clock, SystemClock};
use idgen_lease::StoreError;
use idgen_lease::remote::Server;
use idgen_lease::shell::flag_for;

use crate::check::{Finding, Level, fleet, report};
use crate::client::Client;
use crate::connection::copies;
use crate::{RemoteStore, advice};

impl RemoteStore {
    /// Examines the server, its records and the address. If the server cannot be reached, that is
    /// a finding too. See [`check`](crate::check).
    #[must_use]
    pub fn check(&self) -> Vec<Finding> {
        let (connection, terms) = (&self.connection, &self.client.terms);
        let flag = flag_for(&self.address_with_options());
        let mut findings = Vec::new();
        for (fact, advice) in connection.address.warnings_with_advice() {
            let remedy = advice.as_deref().unwrap_or("correct its spelling, or remove it");
            findings.push(Finding::warning("address", fact, remedy));
        }
        #[cfg(feature = "sqlite")]
        if let Some(file) = sqlite_file(connection.address.url()) {
            findings.extend(crate::check::files::of_database(&file));
            if connection.address.option("mode").as_deref() == Some("ro") {
                let fact = "mode=ro opens the file read-only";
                findings.push(Finding::fault("address", fact, "remove that option"));
            }
            // A connection would create the file.
            if !file.exists() && connection.address.url().contains("mode=rwc") {
                findings.push(Finding::ok("server", "SQLite; the first process creates the file"));
                findings.extend(fleet::terms(
                    &Default::default(),
                    &Default::default(),
                    &self.records().named_terms(),
                    true,
                    &flag,
                ));
                findings.push(fleet::door(&Default::default()));
                return report(findings, &flag);
            }
        }
        let is_durable = terms.is_durable;
        let grant = advice::rights(&connection.address);
        let check = |client: Arc<dyn Client>| client.check(is_durable, grant.clone());
        match connection.query("reach the server", check) {
            Ok(found) => findings.extend(found),
            Err(error) => findings.push(fleet::failure("server", &error)),
        }
        let has_answered = findings.iter().any(|it| it.topic == "losses");
        if !has_answered {
            return report(findings, &flag);
        }
        let hosts = connection.hosts().unwrap_or_default();
        // The records would be those of either server, and could call for a recovery.
        let is_split = hosts.separation().is_some();
        findings.extend(hosts.findings());
        // Each further request would fail for the same reason.
        let is_barred = findings.iter().any(|it| it.level == Level::Fault && it.topic == "rights")
            && self.records().fleet().is_err();
        if !is_split && !is_barred {
            findings
                .push(self.check_clock().unwrap_or_else(|error| fleet::failure("clock", &error)));
            findings.extend(fleet::findings(self.records(), Some((terms, &flag))));
            findings.extend(self.check_copy());
            findings.extend(fleet::sequences(self.stored_sequences()));
        }
        report(findings, &flag)
    }

    /// The part of [`check`](Self::check) that is about the fleet's records.
    #[cfg(feature = "simulation")]
    #[must_use]
    pub fn check_records(&self) -> Vec<Finding> {
        report(fleet::findings(self.records(), Some((&self.client.terms, ""))), "")
    }

    /// Says that the server may be a copy of the store. A certain copy is refused instead.
    pub(crate) fn copy_warning(&self) -> Option<String> {
        let is_elsewhere = self.records().is_at_printed_place() == Some(false);
        let is_in_doubt = is_elsewhere && copies::may_be_copy(&self.connection).ok()?;
        (is_in_doubt && !self.connection.is_copy().ok()?).then(|| {
            let (fact, remedy) = copies::warning(self.records());
            format!("{fact}; {remedy}")
        })
    }

    fn check_copy(&self) -> Option<Finding> {
        if self.records().is_at_printed_place()? {
            return None;
        }
        if self.connection.is_copy().ok()? {
            let fact = "a copy of the store that the address was printed for";
            let remedy = "correct the address, or add --new-fleet or --moved-here to";
            return Some(Finding::fault("identity", fact, remedy).running("store recover"));
        }
        let (fact, remedy) = copies::warning(self.records());
        let is_in_doubt = copies::may_be_copy(&self.connection).ok()?;
        is_in_doubt.then(|| Finding::warning("identity", fact, remedy))
    }

    /// Says how far the clocks of the server and this machine differ, if that is a fault.
    pub(crate) fn clock_warning(&self) -> Option<String> {
        let fault = self.check_clock().ok().filter(|it| it.level == Level::Fault)?;
        Some(format!("{}; {}", fault.fact, fault.remedy?))
    }

    fn check_clock(&self) -> Result<Finding, StoreError> {
        let asked = SystemClock.wall();
        let reading = self.connection.read(Name::new("check"), None)?;
        // The servers with one size of blocks have no request for their time. It comes in whole
        // seconds with an answer, or with a write.
        let is_coarse = self.connection.has_one_block_size();
        if is_coarse && reading.server.is_none() {
            let fact = "the server shows its time only to a write";
            let remedy = "the clocks can be compared after";
            return Ok(Finding::unknown("clock", fact, remedy).running("store setup"));
        }
        let step = Duration::from_secs(is_coarse.into());
        Ok(fleet::clock(reading.now, asked, SystemClock.wall(), step))
    }
}

/// The file that an address of SQLite names.
#[cfg(feature = "sqlite")]
pub(crate) fn sqlite_file(url: &str) -> Option<std::path::PathBuf> {
    let options: sqlx::sqlite::SqliteConnectOptions = url.parse().ok()?;
    url.starts_with("sqlite:").then(|| options.get_filename().into())
}
