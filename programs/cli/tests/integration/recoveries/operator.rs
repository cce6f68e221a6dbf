//! An operator who runs only the command that an error prints, and answers its questions truthfully.

use crate::fleet_changes::machine::Machine;
use crate::program::Run;

/// What the operator knows.
#[derive(Clone, Debug, Default)]
pub(super) struct Truth {
    /// The direct address of the server that the fleet has used so far.
    pub(super) original: String,
    pub(super) is_same_server: bool,
    pub(super) is_original_gone: bool,
    pub(super) is_for_other_ids: bool,
    pub(super) has_every_write: bool,
    /// The greatest issued number of the only sequence, `orders`.
    pub(super) greatest: u64,
}

impl Truth {
    /// Returns the flags that answer the questions in a refusal.
    fn answers(&self, refusal: &str, command: &str) -> String {
        let offers = |flag: &str| refusal.contains(&format!("    {flag}:"));
        let has_original = command.contains("--from");
        let mut flags = Vec::new();

        if self.is_for_other_ids && offers("--new-fleet") {
            return " --new-fleet".into();
        } else if self.is_same_server && offers("--same-server") {
            flags.push("--same-server".into());
        } else if offers("--from ADDRESS") && !has_original {
            flags.push(format!("--from {}", self.original));
        } else if self.is_original_gone && offers("--moved-here") {
            flags.push("--moved-here".into());
        } else if offers("--move") {
            flags.push("--move".into());
        } else if refusal.contains("add --detached") {
            flags.push("--detached".into());
        }

        if self.has_every_write && offers("--nothing-was-lost") {
            flags.push("--nothing-was-lost".into());
        } else if offers("--none-missing") || offers("--issued NAME=N") {
            flags.push(format!("--issued orders={}·--plain --none-missing", self.greatest));
        }
        flags.iter().flat_map(|flag: &String| [" ", flag]).collect()
    }
}

/// Returns the command in an error, without the program's name. It must declare nothing.
#[track_caller]
pub(super) fn advised_command(error: &str) -> String {
    let error = error.split_whitespace().collect::<Vec<_>>().join(" ");
    let commands: Vec<_> = error.split('`').skip(1).step_by(2).collect();
    let [command] = commands[..] else { panic!("not exactly one command: {error}") };

    let words: Vec<_> = command.split(' ').collect();
    let ["idgen", "store", "recover", "--store", address] = words[..] else { panic!("{error}") };
    format!("store recover --store {}", address.trim_matches('\''))
}

/// Follows an error through one recovery. Returns the address to deploy, if one is printed.
#[track_caller]
pub(super) fn recover(machine: &Machine, error: &str, truth: &Truth) -> Option<String> {
    let mut command = advised_command(error);
    for _ in 0..5 {
        let ended = machine.command(&command).run();
        if ended.succeeded() {
            return printed_address(&ended.stdout);
        }
        assert!(!ended.stdout.contains("recovered:"), "{command} was not enough: {ended:?}");

        if ended.stderr.contains("pass --from unknown") {
            command = command.replace(&format!("--from {}", truth.original), "--from unknown");
            continue;
        }

        let mut answers = truth.answers(&ended.stderr, &command);
        if ended.stderr.contains("add --yes") {
            answers += " --yes";
        }
        assert!(!answers.is_empty(), "{command} has no true answer: {ended:?}");
        command += &answers;
    }
    panic!("the questions do not end: {command}");
}

pub(super) fn printed_address(output: &str) -> Option<String> {
    let (_, rest) = output.split_once("IDGEN_STORE=")?;
    Some(rest.lines().next()?.trim_matches('\'').into())
}
