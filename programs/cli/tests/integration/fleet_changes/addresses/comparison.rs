//! Gives generated addresses to a server's own client and to idgen, and compares what they reach.
//!
//! | variable | meaning |
//! |---|---|
//! | `IDGEN_TEST_ADDRESSES` | how many addresses each kind of server gets |
//! | `IDGEN_TEST_SEED` | the seed of the first address; each further one takes the next number |
//! | `IDGEN_TEST_COMMAND` | another command to judge, such as that of a release |
//!
//! Invariant: no address and no variable leaves a host, a port or a socket to a default. Every
//! program runs with the variables of its case and no others.

use std::cell::Cell;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

use idgen_testkit::SplitMix64;

use super::super::machine::Machine;

/// Every user's password. It has characters that parsers disagree on.
pub(super) const PASSWORD: &str = "Zq7+s#c:t";

/// No output may contain this beginning of the password, which no escape changes.
const SECRET: &str = "Zq7";

const TWO_MEANINGS: &str = "the address has two meanings";

/// Only an address or a variable with one of these can have two meanings.
const AMBIGUOUS: [&str; 7] = ["#", "+", "@/", "service", "SERVICE", "hostaddr", "HOSTADDR"];

/// Words with which a client refuses a server for lack of protection, in lower case.
const UNPROTECTED: [&str; 9] = [
    "ssl",
    "tls",
    "certificate",
    "channel binding",
    "gssapi encryption",
    "gssencmode",
    "requirepeer",
    "authentication method requirement",
    "would have no effect",
];

/// An address for idgen, and the same request for the server's own client.
#[derive(Clone, Debug, Default)]
pub(super) struct Case {
    pub(super) address: String,
    pub(super) arguments: Vec<String>,
    pub(super) variables: Vec<(&'static str, String)>,
    /// The address requires TLS, and the client has no flag that insists on it.
    pub(super) needs_tls: bool,
}

/// Where a program has logged in, as the server saw it.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Login {
    /// The server, the database and the user.
    pub(super) place: String,
    /// `None` if the program's output does not show it.
    pub(super) schema: Option<&'static str>,
    pub(super) is_encrypted: bool,
}

impl Login {
    fn is_beside(&self, other: &Self) -> bool {
        self.place == other.place && self.schema.zip(other.schema).is_none_or(|(a, b)| a == b)
    }
}

#[derive(Debug)]
pub(super) struct Outcome {
    /// `None` if the program has failed.
    pub(super) login: Option<Login>,
    pub(super) output: String,
}

/// A refusal by idgen of what the server's own client accepts. The manual lists each.
pub(super) struct Difference {
    /// Words in the address or in its variables.
    pub(super) asked: &'static str,
    /// Words in idgen's error.
    pub(super) error: &'static str,
}

/// Servers of one kind, with and without TLS.
pub(super) trait Servers {
    const CLIENT: &str;
    /// Commands that end with the flag for an address. The first is that of a store.
    const COMMANDS: &[&str];
    const DIFFERENCES: &[Difference];

    fn case(&self, dice: &mut Dice) -> Case;

    /// The last login since the previous call.
    fn login(&self, output: &str) -> Option<Login>;

    fn run(&self, mut command: Command, case: &Case) -> Outcome {
        // Skip the logins of the setup.
        self.login("");
        let ended = command.envs(case.variables.iter().cloned()).output().unwrap();
        let output = String::from_utf8_lossy(&[ended.stdout, ended.stderr].concat()).into_owned();
        Outcome { login: self.login(&output).filter(|_| ended.status.success()), output }
    }

    fn client(&self, case: &Case) -> Outcome {
        let mut client = Command::new(Self::CLIENT);
        client.env_clear().env("PATH", env::var_os("PATH").unwrap()).args(&case.arguments);
        self.run(client, case)
    }

    fn idgen(&self, machine: &Machine, line: &str, case: &Case) -> Outcome {
        let mut command = machine.command(line);
        command.env_clear().env("IDGEN_STATE", machine.path("state")).arg(&case.address);
        let outcome = self.run(command, case);
        // The folder remembers stores, and no case may depend on another.
        _ = fs::remove_dir_all(machine.path("state"));
        outcome
    }
}

pub(super) struct Dice(SplitMix64);

impl Dice {
    pub(super) fn one_in(&mut self, count: usize) -> bool {
        self.below(count) == 0
    }

    pub(super) fn pick<T: Clone>(&mut self, choices: &[T]) -> T {
        choices[self.below(choices.len())].clone()
    }

    pub(super) fn shuffle<T>(&mut self, items: &mut [T]) {
        items.sort_by_cached_key(|_| self.0.next_u64());
    }

    fn below(&mut self, bound: usize) -> usize {
        self.0.below(bound as u64).try_into().unwrap()
    }
}

/// The new lines of a server's log.
pub(super) struct Log {
    path: PathBuf,
    read: Cell<usize>,
}

impl Log {
    pub(super) fn of(path: &Path) -> Self {
        Self { path: path.into(), read: Cell::new(0) }
    }

    /// The rest of the last new line that contains `mark`.
    pub(super) fn last_after(&self, mark: &str) -> Option<String> {
        let all = fs::read(&self.path).unwrap();
        let new = String::from_utf8_lossy(&all[self.read.replace(all.len())..]);
        new.lines().rev().find_map(|line| Some(line.split_once(mark)?.1.to_owned()))
    }
}

/// Percent-encodes all that a parser could misread.
pub(super) fn escaped(text: &str) -> String {
    let escape = |c: char| match c.is_ascii_alphanumeric() || "._-,".contains(c) {
        true => c.to_string(),
        false => format!("%{:02X}", u32::from(c)),
    };
    text.chars().map(escape).collect()
}

/// Compares idgen with the client, and with a released command if one is given.
pub(super) fn compare<S: Servers>(servers: &S, released: Option<&Machine>) {
    let number = |name, default| env::var(name).map_or(default, |it| it.parse::<u64>().unwrap());
    let first = number("IDGEN_TEST_SEED", 0);
    let count = number("IDGEN_TEST_ADDRESSES", 40);
    let machine =
        env::var_os("IDGEN_TEST_COMMAND").map_or_else(Machine::new, Machine::with_program);
    let mut faults = Vec::new();
    let mut connected = 0;
    let mut refused = 0;
    let mut ambiguous = 0;
    for seed in first..first + count {
        let case = servers.case(&mut Dice(SplitMix64::new(seed)));
        let theirs = servers.client(&case);
        connected += u64::from(theirs.login.is_some());
        refused += u64::from(theirs.lacks_protection());
        for line in S::COMMANDS {
            let ours = servers.idgen(&machine, line, &case);
            let old = released.map(|released| servers.idgen(released, line, &case));
            let is_store = *line == S::COMMANDS[0];
            let fault = match ours.output.contains(TWO_MEANINGS) {
                true => fault_in_refusal(&case, &ours).or_else(|| {
                    is_store.then(|| fault_in_advice(servers, &machine, released, &case, &ours))?
                }),
                false => fault_beside_client(S::DIFFERENCES, &case, &theirs, &ours)
                    .or_else(|| fault_beside_release(is_store, &theirs, &ours, old.as_ref()?)),
            };
            ambiguous += u64::from(is_store && ours.output.contains(TWO_MEANINGS));
            faults.extend(fault.map(|fault| {
                format!("seed {seed}, {line}: {fault}\n{case:?}\n{theirs:?}\n{ours:?}\n{old:?}\n")
            }));
        }
    }
    println!(
        "{} of {count}: {connected} connected, {refused} lacked protection, {ambiguous} had two meanings",
        S::CLIENT
    );
    assert!(faults.is_empty(), "{} faults:\n{}", faults.len(), faults.join("\n"));
    assert!(count < 40 || connected > 0 && refused > 0, "the addresses test too little");
}

/// Returns a case for each address that a store's refusal advises, as a user would follow it.
pub(super) fn advised(case: &Case, refusal: &Outcome) -> Vec<Case> {
    let Some((_, advice)) = refusal.output.split_once(TWO_MEANINGS) else { return Vec::new() };
    let mut variables = case.variables.clone();
    variables.retain(|(name, _)| !advice.contains(&format!("unset {name},")));

    let addresses = advice.split('\'').filter(|part| part.contains("://"));
    let with_password = |address: &str| match advice.contains("add your password") {
        true if address.contains('@') => {
            address.replacen('@', &format!(":{}@", escaped(PASSWORD)), 1)
        }
        true => format!("{address}&password={}", escaped(PASSWORD)),
        false => address.into(),
    };
    let follow = |address| Case {
        address: with_password(address),
        variables: variables.clone(),
        ..case.clone()
    };
    addresses.map(follow).collect()
}

fn fault_in_refusal(case: &Case, refusal: &Outcome) -> Option<&'static str> {
    let asked = format!("{} {:?}", case.address, case.variables);
    if refusal.output.contains(SECRET) {
        Some("shows the password")
    } else if !AMBIGUOUS.iter().any(|part| asked.contains(part)) {
        Some("refuses a plain address")
    } else {
        None
    }
}

/// Follows the advice of a store's refusal. If the release can use the refused address, both must
/// then share a sequence.
pub(super) fn fault_in_advice<S: Servers>(
    servers: &S,
    machine: &Machine,
    released: Option<&Machine>,
    case: &Case,
    refusal: &Outcome,
) -> Option<&'static str> {
    let Some(plain) = advised(case, refusal).into_iter().next() else {
        return Some("advises no address");
    };
    if servers.idgen(machine, S::COMMANDS[0], &plain).output.contains(TWO_MEANINGS) {
        return Some("advises an address with two meanings");
    }

    let released = released?;
    servers.idgen(released, S::COMMANDS[0], case).login?;
    // An earlier case may have created the sequence.
    servers.idgen(released, "sequence create shared --first 1 --store", case);

    let numbers = [(released, case), (machine, &plain), (released, case)].map(|(machine, case)| {
        let output = servers.idgen(machine, "sequence next shared --store", case).output;
        output.lines().next().and_then(|number| number.parse::<u64>().ok())
    });
    match numbers {
        [Some(first), Some(second), Some(third)] if [first + 1, first + 2] == [second, third] => {
            None
        }
        _ => Some("advises another store than the release's"),
    }
}

fn fault_beside_client(
    differences: &[Difference],
    case: &Case,
    theirs: &Outcome,
    ours: &Outcome,
) -> Option<&'static str> {
    let asked = format!("{} {:?}", case.address, case.variables);
    let is_listed = |it: &Difference| asked.contains(it.asked) && ours.output.contains(it.error);
    let is_too_weak = |login: &Login| case.needs_tls && !login.is_encrypted;
    match (&theirs.login, &ours.login) {
        _ if ours.output.contains(SECRET) => Some("shows the password"),
        (_, Some(ours)) if is_too_weak(ours) => Some("connects in plain text"),
        (None, Some(_)) if theirs.lacks_protection() => Some("connects without the protection"),
        (Some(theirs), Some(ours)) if !theirs.is_beside(ours) => Some("leads elsewhere, silently"),
        (Some(theirs), Some(ours)) if theirs.is_encrypted && !ours.is_encrypted => {
            Some("does not encrypt")
        }
        (Some(theirs), None) if !is_too_weak(theirs) && !differences.iter().any(is_listed) => {
            Some("fails where the client connects")
        }
        _ => None,
    }
}

fn fault_beside_release(
    is_store: bool,
    theirs: &Outcome,
    ours: &Outcome,
    old: &Outcome,
) -> Option<&'static str> {
    let old = old.login.as_ref()?;
    let Some(login) = &ours.login else {
        // As psql does, a migration refuses lists of hosts, addresses and ports that do not match.
        let has_uneven_lists = ours.output.contains("each host");
        let follows_client = !is_store && theirs.login.is_none() && has_uneven_lists;
        let is_right = ours.lacks_protection() || follows_client;
        return (!is_right).then_some("fails where the release connects");
    };
    // Releases differ in the schema, and then the store warns of its second set of tables.
    let is_other_schema = login.place == old.place && ours.output.contains("the two sets");
    // A migration follows the app's own client, unless that cannot read the address.
    let follows_client =
        !is_store && theirs.login.as_ref().is_none_or(|client| client.place == login.place);
    let is_right = login.is_beside(old) || is_other_schema || follows_client;
    (!is_right).then_some("leads elsewhere than the release")
}

impl Outcome {
    fn lacks_protection(&self) -> bool {
        // An error about the syntax may quote an option for TLS, and so may idgen's address.
        let syntax = ["invalid URI", "invalid connection option", "URI query", "does not exist"];
        let is_syntax = syntax.iter().any(|it| self.output.contains(it));
        let words = self.output.split(' ').filter(|word| !word.contains("://"));
        let text = words.collect::<Vec<_>>().join(" ").to_lowercase();
        let is_named = UNPROTECTED.iter().any(|it| text.contains(it));
        self.login.is_none() && is_named && (!is_syntax || text.contains("root certificate"))
    }
}
