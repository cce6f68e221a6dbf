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

/// The part of a check that is about the server and the address.
pub(crate) struct ServerReport {
    pub(crate) findings: Vec<Finding>,
    /// Whether the check can go on to the records.
    has_readable_records: bool,
}

impl RemoteStore {
    /// Examines the server, its records and the address. If the server cannot be reached, that is
    /// a finding too. See [`check`](crate::check).
    #[must_use]
    pub fn check(&self) -> Vec<Finding> {
        let flag = self.flag();
        let ServerReport { mut findings, has_readable_records } = self.check_server();

        if has_readable_records {
            findings.extend(fleet::findings(self.records(), Some((&self.client.terms, &flag))));
            findings.extend(self.check_copy());
            findings.extend(fleet::sequences(self.stored_sequences()));
        } else if self.would_create_file() {
            let named = self.records().named_terms();
            findings.extend(fleet::terms(
                &Default::default(),
                &Default::default(),
                &named,
                true,
                &flag,
            ));
            findings.push(fleet::door(&Default::default()));
        }
        report(findings, &flag)
    }

    pub(crate) fn check_server(&self) -> ServerReport {
        let connection = &self.connection;
        let mut findings = self.check_address();
        if self.would_create_file() {
            findings.push(Finding::ok("server", "SQLite; the first process creates the file"));
            return ServerReport { findings, has_readable_records: false };
        }

        let is_durable = self.client.terms.is_durable;
        let grant = advice::rights(&connection.address);
        let check = |client: Arc<dyn Client>| client.check(is_durable, grant.clone());
        match connection.query("reach the server", check) {
            Ok(found) => findings.extend(found),
            Err(error) => findings.push(fleet::failure("server", &error)),
        }
        let has_answered = findings.iter().any(|finding| finding.topic == "losses");
        if !has_answered {
            return ServerReport { findings, has_readable_records: false };
        }

        let hosts = connection.hosts().unwrap_or_default();
        // The records would be those of either server, and could call for a recovery.
        let is_split = hosts.separation().is_some();
        findings.extend(hosts.findings());

        let damage = self.damage().unwrap_or_else(|error| Some(fleet::failure("tables", &error)));
        let is_damaged = damage.is_some();
        findings.extend(damage);

        // Each further request would fail for the same reason.
        let lacks_rights =
            |finding: &Finding| finding.level == Level::Fault && finding.topic == "rights";
        let is_barred = findings.iter().any(lacks_rights) && self.records().fleet().is_err();

        let has_readable_records = !is_split && !is_damaged && !is_barred;
        if has_readable_records {
            findings
                .push(self.check_clock().unwrap_or_else(|error| fleet::failure("clock", &error)));
        }
        ServerReport { findings, has_readable_records }
    }

    fn check_address(&self) -> Vec<Finding> {
        let address = &self.connection.address;
        let mut findings = Vec::new();
        for (fact, advice) in address.warnings_with_advice() {
            let remedy = advice.as_deref().unwrap_or("correct its spelling, or remove it");
            findings.push(Finding::warning("address", fact, remedy));
        }

        #[cfg(feature = "sqlite")]
        if let Some(file) = &self.file {
            findings.extend(crate::check::files::of_database(file));
        }
        if address.option("mode").as_deref() == Some("ro") {
            let fact = "mode=ro opens the file read-only";
            findings.push(Finding::fault("address", fact, "remove that option"));
        }
        findings
    }

    /// Whether a connection would create the file of a SQLite store.
    fn would_create_file(&self) -> bool {
        self.file.as_ref().is_some_and(|file| !file.exists())
            && self.connection.address.url().contains("mode=rwc")
    }

    pub(crate) fn damage(&self) -> Result<Option<Finding>, StoreError> {
        self.connection.query("inspect the tables", Client::damage)
    }

    /// Fails if a table lacks its key.
    pub(crate) fn refuse_damage(&self) -> Result<(), StoreError> {
        let damage = report(Vec::from_iter(self.damage()?), &self.flag()).pop();
        let Some(Finding { fact, remedy, .. }) = damage else { return Ok(()) };

        // `failed` would mask any part of the advised command that happens to equal the password.
        let why = format!("has unusable tables: {fact}; {}", remedy.unwrap_or_default());
        Err(StoreError::Fleet { place: self.records().place(), why })
    }

    /// The flag that selects this store in an advised command.
    pub(crate) fn flag(&self) -> String {
        flag_for(&self.address_with_options())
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
