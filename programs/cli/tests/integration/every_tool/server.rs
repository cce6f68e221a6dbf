//! The server's routes, and the answers from which its dashboard is drawn.

use std::io::{BufRead, BufReader, Read};
use std::process::Stdio;

use idgen_rig::wait_until;
use serde_json::Value;

use super::trial::{Outcome, Trial, argument, on_one_line, parsed, time_of};
use crate::fleet_changes::machine::{Process, exchange};

const TOKEN: &str = "the-token-of-the-trial";

struct Server {
    _process: Process,
    address: String,
}

/// Takes ids, and asks about them as the dashboard does.
pub(super) fn serve(trial: &Trial) -> Outcome {
    let node =
        if trial.listed.is_leased() { format!(" --node {}", trial.node) } else { String::new() };
    let server = Server::start(trial, &node)?;
    let name = trial.listed.name();
    let data = trial.listed.data().into_iter();
    let data: String = data.map(|(field, value)| format!("&{}={value}", field.name())).collect();
    let made = server.ask("POST", &format!("/v1/ids/{name}?count=3&format=text{data}"))?;
    let words = parsed(&trial.scheme, &made);
    trial.assert_new(&trial.scheme, &words);

    let described = server.json(&format!("/v1/generators/{name}"))?;
    assert_eq!(described["layout"], trial.scheme.layout.to_string());

    let (word, id) = (words[2], trial.scheme.format(words[2]));
    let values = Vec::from_iter(trial.scheme.fields(word).map(|(_, value)| value.to_string()));
    for namespace in [format!("&namespace={name}"), String::new()] {
        let answer = server.json(&format!("/v1/inspect?id={id}{namespace}"))?;
        let first = &answer["readings"][0];
        assert_eq!(first["scheme"], name, "the first reading");
        assert_eq!(first["time"], time_of(&trial.scheme, word));
        let fields = first["fields"].as_array().unwrap().iter().filter(|it| !it["bits"].is_null());
        assert_eq!(Vec::from_iter(fields.map(|it| it["value"].as_str().unwrap())), values);
    }

    let status = server.json("/v1/status")?;
    let shown = &status["generators"][0]["sample"]["latest"][0];
    let word = trial.scheme.parse(shown["id"].as_str().unwrap()).unwrap();
    assert!(words.contains(&word) && shown["time"] == time_of(&trial.scheme, word), "{shown}");
    Ok(())
}

/// Also checks `idgen store init`, which prepares the lender's store for the scheme.
pub(super) fn lend(trial: &Trial) -> Outcome {
    let store = argument(&trial.machine.sqlite("store"));
    let prepared = trial.json(&format!("store init {} --store {store}", trial.flag()))?;
    assert_eq!(prepared["namespace"], trial.listed.name());
    let store = argument(prepared["address"].as_str().unwrap());
    let key = trial.write("key", &"key".repeat(32));
    let server = Server::start(trial, &format!(" --store {store} --lend-key-file {key}"))?;
    let path = format!("/v1/leases/{}?holder=trial&nonce=0123456789abcdef", trial.listed.name());
    let lent: Value = server.ask("POST", &path)?.parse().unwrap();

    // A borrower packs its ids by these masks.
    let layout = &trial.scheme.layout;
    let mask =
        |part: &str| u128::from_str_radix(lent["layout"][part].as_str().unwrap(), 16).unwrap();
    let last = layout.unpack(u128::MAX);
    assert_eq!(layout.unpack(mask("tick_mask")).tick, last.tick);
    assert_eq!(layout.unpack(mask("node_mask")).node, last.node);
    assert_eq!(layout.unpack(mask("sequence_mask")).sequence, last.sequence);
    assert!(lent["windows"][0]["node"].is_string(), "{lent}");
    Ok(())
}

impl Server {
    fn start(trial: &Trial, flags: &str) -> Outcome<Self> {
        let generator = argument(&trial.name_or_file);
        let mut command = trial.machine.serve(&format!("--generator {generator}{flags}"));
        command.env("IDGEN_TOKEN", TOKEN).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut process = Process(command.spawn().unwrap());
        let line = BufReader::new(process.0.stdout.take().unwrap()).lines().next();
        let address = line.and_then(|line| Some(line.ok()?.rsplit('/').next()?.to_owned()));
        let address = address.unwrap_or_default();
        let mut has_ended = false;
        wait_until("the server is ready, or has ended", || {
            has_ended = process.0.try_wait().unwrap().is_some();
            has_ended
                || exchange(&address, "GET", "/health/ready", "").is_some_and(|it| it.0 == 200)
        });
        if has_ended {
            let mut message = String::new();
            process.0.stderr.take().unwrap().read_to_string(&mut message).unwrap();
            return Err(on_one_line(&message));
        }
        Ok(Self { _process: process, address })
    }

    /// Asks again while the server says that a retry may help.
    fn ask(&self, method: &str, path: &str) -> Outcome<String> {
        let header = format!("Authorization: Bearer {TOKEN}\r\n");
        let mut answer = (0, String::new());
        wait_until("the server answers", || {
            answer = exchange(&self.address, method, path, &header).unwrap();
            ![429, 503].contains(&answer.0)
        });
        if answer.0 == 200 { Ok(answer.1) } else { Err(answer.1) }
    }

    fn json(&self, path: &str) -> Outcome<Value> {
        Ok(self.ask("GET", path)?.parse().unwrap())
    }
}
