//! Compares a server's settings with the address's `durable=true`.

use super::{Concern, Finding, Restarts};

const TOPIC: &str = "durability";

const STOPS: &str = "sequences stop after a crash or a failover";

/// Whether a server keeps every acknowledged write, as far as its settings tell.
#[derive(Default)]
pub(crate) struct Durability {
    /// The settings that are as a durable server needs them.
    safe: Vec<String>,
    /// The settings that can lose writes, each with the change that it needs.
    unsafe_settings: Vec<Concern>,
    /// The settings that the server does not show.
    hidden: Vec<String>,
    /// If a replica can lag, the change that makes a failover safe.
    lag_remedy: Option<&'static str>,
}

impl Durability {
    /// Notes a setting that must have one of the `wanted` values.
    pub(crate) fn check_setting(&mut self, name: &str, value: Option<&str>, wanted: &[&str]) {
        let change = format!("set {name} to {}", wanted.join(" or "));
        match value {
            Some(value) if wanted.contains(&value) => self.safe.push(format!("{name} is {value}")),
            Some(value) => self.add_unsafe_setting(&format!("{name} is {value}"), &change),
            None => self.add_hidden_setting(name),
        }
    }

    /// Notes a setting that can lose writes, and the change that it needs.
    pub(crate) fn add_unsafe_setting(&mut self, fact: &str, change: &str) {
        self.unsafe_settings.push(Concern::new(fact, change));
    }

    /// Notes a setting that the server does not show.
    pub(crate) fn add_hidden_setting(&mut self, name: &str) {
        self.hidden.push(name.into());
    }

    /// Notes a replica that can lag. That loses writes only if the replica takes over.
    pub(crate) const fn add_lagging_replica(&mut self, change: &'static str) {
        self.lag_remedy = Some(change);
    }

    /// Whether all settings are safe; `None` if only hidden ones could be unsafe.
    pub(crate) fn is_safe(&self) -> Option<bool> {
        if !self.unsafe_settings.is_empty() {
            Some(false)
        } else if self.hidden.is_empty() {
            Some(true)
        } else {
            None
        }
    }

    /// Returns the finding about durability. `claims_durable` says whether the address has
    /// `durable=true`.
    pub(crate) fn finding(self, claims_durable: bool) -> Finding {
        let mut changes: Vec<_> =
            self.unsafe_settings.iter().map(|setting| setting.remedy.clone()).collect();
        changes.extend(self.lag_remedy.map(String::from));
        changes.extend(self.hidden.iter().map(|name| format!("let the server show {name}")));

        let restarts = if changes.is_empty() {
            Restarts::Durable
        } else {
            Restarts::Lossy(changes.join(", "))
        };
        Finding { restarts: Some(restarts), ..self.verdict(claims_durable) }
    }

    /// Reports the most serious problem: unsafe settings, then replication lag, then hidden
    /// settings.
    fn verdict(self, claims_durable: bool) -> Finding {
        if !self.unsafe_settings.is_empty() {
            return self.unsafe_verdict(claims_durable);
        }

        if claims_durable && let Some(change) = self.lag_remedy {
            let fact = "the address says durable=true, but a replica can lag; if it takes over, \
                numbers can repeat";
            return Finding::warning(TOPIC, fact, format!("remove durable=true, or {change}"));
        }

        if !self.hidden.is_empty() {
            let fact = format!("the server does not show {}", self.hidden.join(", "));
            return Finding::unknown(TOPIC, fact, "look that up before you rely on durable=true");
        }

        let safe = self.safe.join(", ");
        if claims_durable {
            Finding::ok(TOPIC, format!("durable=true fits: {safe}"))
        } else {
            Finding::ok(TOPIC, format!("{safe}; {STOPS}")).with_remedy(
                "if you never fail over to a replica that lags, durable=true lets them continue",
            )
        }
    }

    /// Unsafe settings are a fault only with `durable=true`. Without that option, sequences stop
    /// after a crash, and so cannot repeat numbers.
    fn unsafe_verdict(self, claims_durable: bool) -> Finding {
        let (facts, changes): (Vec<_>, Vec<_>) =
            self.unsafe_settings.into_iter().map(|Concern { fact, remedy }| (fact, remedy)).unzip();
        let facts = facts.join(", ");
        let changes = changes.join(", ");
        if !claims_durable {
            return Finding::ok(TOPIC, format!("the server can lose writes ({facts}), so {STOPS}"));
        }

        let fact = format!("the address says durable=true, but {facts}; numbers can repeat");
        let remedy = format!(
            "remove durable=true, or {changes}; if the server restarts before that, run \
             `idgen store recover` before any process connects"
        );
        Finding::fault(TOPIC, fact, remedy)
    }
}
