//! One line of a check's report.

use core::fmt;

/// How much a [`Finding`] matters. The levels are ordered from harmless to serious.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum Level {
    /// Nothing needs to change.
    Ok,
    /// The store does not show this setting, or not to this user.
    Unknown,
    /// The store works, but an event such as a failover could stop ids or repeat them.
    Warning,
    /// The store does not work, or its settings break a promise that idgen relies on.
    Fault,
}

impl Level {
    /// The level's name, in lower case.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Ok => "ok",
            Self::Unknown => "unknown",
            Self::Warning => "warning",
            Self::Fault => "fault",
        }
    }
}

impl fmt::Display for Level {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

/// A fact about a store, with the change that it calls for.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Finding {
    /// One word for what was checked, such as `clock` or `rights`.
    pub topic: &'static str,
    /// How much the fact matters.
    pub level: Level,
    /// What the check found. The wording can change between versions.
    pub fact: String,
    /// What to change. Every warning and every fault has a remedy.
    pub remedy: Option<String>,
    /// An `idgen` subcommand that completes the remedy. `report` appends it, together with the flag
    /// that selects the store.
    pub(crate) command: Option<String>,
    /// Whether sequences survive a restart. Only the finding about durability sets this.
    pub(crate) restarts: Option<Restarts>,
}

/// Whether sequences can go on through a restart or a crash of their server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Restarts {
    /// They do, without any option.
    Harmless,
    /// The server's settings keep every confirmed write, so the address may have `durable=true`.
    Durable,
    /// They stop, until the operator makes this change and adds `durable=true`.
    Lossy(String),
}

impl Restarts {
    /// The verdict in the findings of a server that has answered.
    #[must_use]
    pub fn of(findings: &[Finding]) -> Self {
        findings.iter().find_map(|finding| finding.restarts.clone()).unwrap_or(Self::Harmless)
    }
}

impl Finding {
    pub(crate) fn ok(topic: &'static str, fact: impl Into<String>) -> Self {
        Self {
            topic,
            level: Level::Ok,
            fact: fact.into(),
            remedy: None,
            command: None,
            restarts: None,
        }
    }

    pub(crate) fn unknown(
        topic: &'static str,
        fact: impl Into<String>,
        remedy: impl Into<String>,
    ) -> Self {
        Self { level: Level::Unknown, ..Self::ok(topic, fact).with_remedy(remedy) }
    }

    /// Creates a finding of the level [`Level::Warning`].
    #[must_use]
    pub fn warning(
        topic: &'static str,
        fact: impl Into<String>,
        remedy: impl Into<String>,
    ) -> Self {
        Self { level: Level::Warning, ..Self::ok(topic, fact).with_remedy(remedy) }
    }

    pub(crate) fn fault(
        topic: &'static str,
        fact: impl Into<String>,
        remedy: impl Into<String>,
    ) -> Self {
        Self { level: Level::Fault, ..Self::ok(topic, fact).with_remedy(remedy) }
    }

    /// Ends the remedy with this subcommand of `idgen`.
    pub(crate) fn with_command(self, command: impl Into<String>) -> Self {
        Self { command: Some(command.into()), ..self }
    }

    pub(crate) fn with_remedy(self, remedy: impl Into<String>) -> Self {
        Self { remedy: Some(remedy.into()), ..self }
    }
}

/// Something that is wrong, and what to do about it. It becomes a [`Finding`], or the message of a
/// warning or an error.
#[derive(Clone, Debug)]
pub(crate) struct Concern {
    pub(crate) fact: String,
    pub(crate) remedy: String,
}

impl Concern {
    pub(crate) fn new(fact: impl Into<String>, remedy: impl Into<String>) -> Self {
        Self { fact: fact.into(), remedy: remedy.into() }
    }

    pub(crate) fn into_warning(self, topic: &'static str) -> Finding {
        Finding::warning(topic, self.fact, self.remedy)
    }

    pub(crate) fn into_fault(self, topic: &'static str) -> Finding {
        Finding::fault(topic, self.fact, self.remedy)
    }
}

impl fmt::Display for Concern {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { fact, remedy } = self;
        write!(f, "{fact}; {remedy}")
    }
}
