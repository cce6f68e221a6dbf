//! Runs the checks of a server, and collects their findings.
//!
//! An address from `idgen store setup` records where the server was: its *printed place*. If the
//! address now leads elsewhere, the server may be a copy of the store.

use core::time::Duration;
use std::sync::Arc;

use idgen_core::Name;
use idgen_core::clock::{Clock, SystemClock};
use idgen_lease::StoreError;
use idgen_lease::fleet::identity_advice;
use idgen_lease::remote::Server;
use idgen_lease::shell::flag_for;
use idgen_range::moving::survey;

use crate::check::fleet::ServerAddress;
use crate::check::{Finding, Level, fleet, report};
use crate::client::StoreClient;
use crate::connection::settings;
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
        let flag = self.store_flag();
        let ServerReport { mut findings, has_readable_records } = self.check_server();

        if has_readable_records {
            let address = ServerAddress { terms: &self.client.terms, flag: &flag };
            findings.extend(fleet::findings(self.records(), Some(address)));
            // The checks before and after this one read the same tables, and report a failed read.
            if let Ok(Some(copy)) = self.check_copy() {
                findings.push(copy);
            }
            let is_set_up = self.records().fleet().is_ok_and(|fleet| fleet.id.is_some());
            findings.extend(fleet::sequences(self.stored_sequences(), is_set_up));
        } else if self.would_create_file() {
            let named = self.records().named_terms();
            findings.extend(fleet::findings_without_records(&named, &flag));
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
        let rights_remedy = advice::rights(&connection.address);
        let check = |client: Arc<dyn StoreClient>| client.check(is_durable, rights_remedy.clone());
        match connection.query("reach the server", check) {
            Ok(found) => findings.extend(found),
            Err(error) => {
                findings.push(fleet::failure("server", &error));
                return ServerReport { findings, has_readable_records: false };
            }
        }

        // A host that fails has its own finding. If the whole probe fails, nothing is known to report.
        let hosts = connection.hosts().unwrap_or_default();
        // With two separate servers, we would read the records of either. They could look lost, and
        // the check would wrongly advise a recovery.
        let has_separate_servers = hosts.separation().is_some();
        findings.extend(hosts.findings());

        let key_damage =
            self.key_damage().unwrap_or_else(|error| Some(fleet::failure("tables", &error)));
        let is_damaged = key_damage.is_some();
        findings.extend(key_damage);

        // If missing permissions keep us from the fleet's record, every further read would only repeat
        // that finding.
        let lacks_rights =
            |finding: &Finding| finding.level == Level::Fault && finding.topic == "rights";
        let is_access_denied = findings.iter().any(lacks_rights) && self.records().fleet().is_err();

        let has_readable_records = !has_separate_servers && !is_damaged && !is_access_denied;
        if has_readable_records {
            let clock = self.check_clock().unwrap_or_else(|error| fleet::failure("clock", &error));
            findings.push(clock);
        }
        ServerReport { findings, has_readable_records }
    }

    fn check_address(&self) -> Vec<Finding> {
        let address = &self.connection.address;
        let mut findings = Vec::new();
        for idgen_connect::Warning { fact, advice } in address.warnings() {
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

    /// The finding for tables that lack their primary keys, if there are any.
    pub(crate) fn key_damage(&self) -> Result<Option<Finding>, StoreError> {
        self.connection.query("inspect the tables", StoreClient::key_damage)
    }

    /// Fails if the address leads to two separate servers, or a table lacks its key.
    pub(crate) fn refuse_unusable(&self) -> Result<(), StoreError> {
        self.connection.refuse_separate_hosts()?;
        if self.simulated.is_none() {
            self.require_primary_keys()?;
        }
        Ok(())
    }

    /// Makes the checks with which a starting process accepts the store. Writes nothing.
    ///
    /// # Errors
    /// The error that such a process would get.
    #[doc(hidden)]
    pub fn check_start(&self) -> Result<(), StoreError> {
        self.client.check_start()?;

        // Such settings stop only sequences.
        if self.client.terms.is_durable && self.simulated.is_none() {
            let survey = survey(&*self.stored_sequences());
            if !survey.map_err(|error| self.failed("read sequences", error.into()))?.is_blank {
                settings::require_safe(&self.connection)?;
            }
        }
        Ok(())
    }

    /// Fails if a table lacks its key.
    pub(crate) fn require_primary_keys(&self) -> Result<(), StoreError> {
        // `report` completes the command in the remedy.
        let key_damage = report(Vec::from_iter(self.key_damage()?), &self.store_flag()).pop();
        let Some(Finding { fact, remedy, .. }) = key_damage else { return Ok(()) };

        // Build the error directly. `self.failed` masks the password, and would garble the advised
        // command if the password is a word such as `idgen`.
        let why = format!("has unusable tables: {fact}; {}", remedy.unwrap_or_default());
        Err(StoreError::fleet(&self.records().place(), why))
    }

    /// The flag that selects this store in an advised command.
    pub(crate) fn store_flag(&self) -> String {
        flag_for(&self.address_with_options())
    }

    /// The part of [`check`](Self::check) that is about the fleet's records.
    #[cfg(feature = "simulation")]
    #[must_use]
    pub fn check_records(&self) -> Vec<Finding> {
        let address = ServerAddress { terms: &self.client.terms, flag: "" };
        report(fleet::findings(self.records(), Some(address)), "")
    }

    fn check_copy(&self) -> Result<Option<Finding>, StoreError> {
        if self.records().is_at_printed_place() == Some(false) && self.connection.is_copy()? {
            let fact = "a copy of the store that the address was printed for";
            return Ok(Some(Finding::fault("identity", fact, identity_advice(self.records()))));
        }
        Ok(self.client.doubt_about_place()?.map(|error| fleet::failure("identity", &error)))
    }

    /// Says how far the clocks of the server and this machine differ, if that is a fault.
    pub(crate) fn clock_warning(&self) -> Result<Option<String>, StoreError> {
        match self.check_clock()? {
            Finding { level: Level::Fault, fact, remedy: Some(remedy), .. } => {
                Ok(Some(format!("{fact}; {remedy}")))
            }
            _ => Ok(None),
        }
    }

    fn check_clock(&self) -> Result<Finding, StoreError> {
        let asked = SystemClock.wall();
        // Reading any namespace returns the server's time, even if the namespace does not exist.
        let reading = self.connection.read(Name::new("check"), None)?;

        // etcd, ZooKeeper and Kubernetes, the servers with one block size, cannot be asked for
        // their time. It is known only to about a second, from a response header or from a write.
        let is_coarse = self.connection.has_one_block_size();
        if is_coarse && reading.server.is_none() {
            let fact = "the server shows its time only to a write";
            let remedy = "the clocks can be compared after";
            return Ok(Finding::unknown("clock", fact, remedy).with_command("store setup"));
        }

        let step = if is_coarse { Duration::from_secs(1) } else { Duration::ZERO };
        Ok(fleet::clock(reading.now, asked, SystemClock.wall(), step))
    }
}
