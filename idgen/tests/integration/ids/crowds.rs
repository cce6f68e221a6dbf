//! Several real processes share a store, and are killed and started again.

use std::collections::HashSet;
use std::io::{BufRead, BufReader, Lines, Write};
use std::process::{Child, ChildStdout, Stdio};
use std::time::Duration;
use std::{env, fs, io};

use idgen::prelude::*;
use idgen::{ErrorKind, GenerateError};
use idgen_testkit::{Deadline, SplitMix64, eventually};
use tempfile::tempdir;

use super::clocks::ahead;
use super::program::{is_program, program};

/// Marks the lines of a program among those of the test harness.
const ANSWER: &str = "answer: ";

/// A copy of the test that answers each line of its input. Dropping it kills the process.
struct Process {
    child: Child,
    output: Lines<BufReader<ChildStdout>>,
}

impl Process {
    fn start(store: &str) -> Self {
        let mut command = program();
        command.env("STORE", store).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut child = command.spawn().unwrap();
        let output = BufReader::new(child.stdout.take().unwrap()).lines();
        Self { child, output }
    }

    fn send(&mut self, line: &str) {
        writeln!(self.child.stdin.as_ref().unwrap(), "{line}").unwrap();
    }

    /// The next answer, or `None` if the process has ended.
    fn receive(&mut self) -> Option<String> {
        self.output.find_map(|line| Some(line.unwrap().split_once(ANSWER)?.1.into()))
    }

    fn ask(&mut self, line: &str) -> String {
        self.send(line);
        self.receive().unwrap()
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.child.kill().unwrap();
        self.child.wait().unwrap();
    }
}

/// Retries as an app would, for example while an emptied store waits.
fn retried<T>(call: impl Fn() -> Result<T, GenerateError>) -> T {
    let deadline = Deadline::start();
    loop {
        match call() {
            Ok(made) => return made,
            Err(error) => assert_eq!(error.kind(), ErrorKind::Unavailable, "{error}"),
        }
        deadline.check();
    }
}

/// Each line has an id to observe and a count. The answer is that many ids, after `refused` if so.
fn act_as_clock() {
    let clock = Ids::<Lamport>::open(&env::var("STORE").unwrap()).unwrap();
    for line in io::stdin().lines().map(Result::unwrap) {
        let (message, count) = line.split_once(' ').unwrap();
        let refusal = clock.observe(message.parse().unwrap()).map_or("refused ", |()| "");
        let reply = |_| retried(|| clock.generate()).to_string();
        let replies: Vec<_> = (0..count.parse().unwrap()).map(reply).collect();
        println!("{ANSWER}{refusal}{}", replies.join(" "));
    }
}

/// Three clocks pass a message on. Halfway, `empty` removes all records of the store.
fn exchange_messages(store: &str, empty: impl Fn()) {
    let mut clocks = [(); 3].map(|()| Process::start(store));
    let mut random = SplitMix64::new(7);
    let mut seen = HashSet::new();
    let mut message: Id<Lamport> = Id::from_word(0).unwrap();
    for step in 1..=120 {
        let clock = &mut clocks[usize::try_from(random.below(3)).unwrap()];
        if step % 15 == 0 {
            *clock = Process::start(store);
        }
        // A burst takes the sender beyond the windows of the others.
        let count = if step % 10 == 0 { 12_000 } else { 1 + random.below(5) };
        let answer = clock.ask(&format!("{message} {count}"));
        for reply in answer.split(' ') {
            let reply: Id<Lamport> = reply.parse().unwrap_or_else(|_| panic!("{message}: {reply}"));
            assert!(reply > message, "step {step}: {reply} does not follow {message}");
            assert!(seen.insert(reply), "step {step}: {reply} came twice");
            message = reply;
        }
        if step % 40 == 0 {
            let far = ahead::<Lamport>(Duration::from_secs(3_600));
            let answer = clock.ask(&format!("{far} 1"));
            let reply = answer.strip_prefix("refused ").unwrap().parse().unwrap();
            assert!(message < reply && reply < far && seen.insert(reply));
        }
        if step == 58 {
            // On average, the clocks must have used less than one counter each microsecond.
            eventually(|| message < ahead(Duration::from_secs(1)));
            empty();
        }
    }
}

#[test]
fn clocks_on_a_folder_keep_causal_order() {
    if is_program() {
        return act_as_clock();
    }
    let parent = tempdir().unwrap();
    let folder = parent.path().join("state");
    let remove = || {
        // Windows cannot remove a held lock file.
        if cfg!(unix) {
            // A running process may add a file during the removal.
            eventually(|| fs::remove_dir_all(&folder).is_ok());
        }
    };
    exchange_messages(folder.to_str().unwrap(), remove);
}

#[test]
#[cfg(feature = "store-redis")]
#[ignore = "needs Redis: scripts/test stores"]
fn clocks_on_redis_keep_causal_order() {
    if is_program() {
        return act_as_clock();
    }
    let server = env::var("IDGEN_TEST_REDIS").expect("the address of a Redis");
    let fleet = format!("clocks{}x", std::process::id());
    let remove_keys = || {
        let script = "return redis.call('del', unpack(redis.call('keys', ARGV[1])))";
        let mut command = std::process::Command::new("redis-cli");
        command.args(["-u", &server, "eval", script, "0", &format!("*{fleet}*")]);
        let removed = String::from_utf8(command.output().unwrap().stdout).unwrap();
        assert!(removed.trim().parse::<u32>().is_ok_and(|keys| keys > 0), "{removed}");
    };
    exchange_messages(&format!("{server}?idgen={fleet}"), remove_keys);
}

/// Each line is a seed. The process answers with 2,000 random keys and their ids, one in each line.
fn act_as_replica() {
    let ids = Ids::<Sharded>::open(&env::var("STORE").unwrap()).unwrap();
    // A busy process may start the ticker thread. The keeper opens some files while it renews.
    let counts = || {
        if !cfg!(target_os = "linux") {
            return [0, 0];
        }
        ["task", "fd"].map(|it| fs::read_dir(format!("/proc/self/{it}")).map_or(0, Iterator::count))
    };
    let [threads, descriptors] = counts();
    for line in io::stdin().lines().map(Result::unwrap) {
        let mut random = SplitMix64::new(line.parse().unwrap());
        for key in (0..2_000).map(|_| format!("user-{}", random.below(1_000_000))) {
            let id = retried(|| ids.generate_for(Sharded::shard_of_key(&key)));
            println!("{ANSWER}{key} {id}");
        }
        let [more_threads, more_descriptors] = counts();
        assert!(more_threads <= threads + 1 && more_descriptors <= descriptors + 4);
        println!("{ANSWER}done");
    }
}

#[test]
fn eight_replicas_make_ids_for_all_shards() {
    if is_program() {
        return act_as_replica();
    }
    let folder = tempdir().unwrap();
    let store = folder.path().to_str().unwrap();
    let mut replicas = [(); 8].map(|()| Process::start(store));
    let mut seen = HashSet::new();
    let mut shards = HashSet::new();
    let mut check = |answer: &str| {
        let (key, id) = answer.split_once(' ').unwrap();
        let id: Id<Sharded> = id.parse().unwrap();
        assert_eq!(id.field("shard"), Some(Sharded::shard_of_key(key)));
        assert!(seen.insert(id), "{id} came twice");
        shards.insert(id.word() % 1_024);
    };
    for round in 0..4 {
        // Four replicas have the same keys, and so write to the same shards at the same time.
        for (index, replica) in replicas.iter_mut().enumerate() {
            replica.send(&(2 * round + index / 4).to_string());
        }
        for (index, replica) in replicas.iter_mut().enumerate() {
            let is_killed = index % 4 == round;
            check(&replica.receive().unwrap());
            if is_killed {
                replica.child.kill().unwrap();
            }
            loop {
                match replica.receive() {
                    Some(answer) if answer != "done" => check(&answer),
                    end => break assert!(end.is_some() || is_killed, "a replica has failed"),
                }
            }
            if is_killed {
                *replica = Process::start(store);
            }
        }
    }
    assert!(seen.len() >= 48_000 && shards.len() == 1_024);
}
