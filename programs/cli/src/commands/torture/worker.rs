//! A worker process: writes the ids that it generates to a file until it is killed.

use std::fs::File;
use std::io::Write;
use std::path::PathBuf;
use std::process::exit;
use std::sync::Arc;
use std::time::Duration;

use clap::Args;
use fork::{Fork, fork};
use idgen::clock::{Clock, SystemClock};
use idgen::generator::ErasedGenerator;
#[cfg(feature = "stores")]
use idgen::lease::remote::Margins;
use idgen::lease::{FileStore, Lease, Realm, Store};
use idgen::{AnyIds, Name, Recipe};
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};

use crate::exit::Failure;
#[cfg(feature = "stores")]
use crate::leases::state;
use crate::scheme::arguments::Custom;

/// Maximum number of ids in a burst. A burst is a group of ids that are written to the file
/// together.
const MAX_BURST: usize = 4_096;

/// Average number of bursts between two forks.
const FORK_EVERY: u32 = 40;

/// Average number of bursts between two restarts of the generator.
const RESTART_EVERY: u32 = 150;

/// Maximum number of bursts that a forked child generates before it exits.
const MAX_CHILD_BURSTS: u32 = 15;

#[derive(Args, Debug)]
pub(crate) struct Arguments {
    scheme: String,
    #[command(flatten)]
    custom: Custom,
    #[arg(long)]
    folder: PathBuf,
    #[arg(long, value_parser = idgen::config::parse_duration)]
    window: Duration,
    /// Namespace on the server
    #[arg(long, value_parser = |text: &str| Name::try_new(text))]
    namespace: Option<Name>,
    #[arg(long)]
    node: Option<u64>,
    #[arg(long)]
    seed: u64,
    /// Generate one burst of ids and exit; used to set up the store before other workers start
    #[arg(long)]
    once: bool,
    /// Do not fork
    #[arg(long)]
    no_forks: bool,
}

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let mut random = SmallRng::seed_from_u64(arguments.seed);
    let parent = rustix::process::getppid();
    for life in 0_u32.. {
        let ids = lease(arguments)?;
        let mut file = open(arguments, life)?;
        loop {
            burst(&ids, &mut file, &mut random)?;

            // A different parent process id means that `idgen torture` has died.
            if arguments.once || rustix::process::getppid() != parent {
                return Ok(());
            }

            if !arguments.no_forks && random.random_ratio(1, FORK_EVERY) {
                let seed = random.random();
                if let Ok(Fork::Child) = fork() {
                    child(arguments, ids, seed);
                }
            }

            if random.random_ratio(1, RESTART_EVERY) {
                break;
            }
            SystemClock.wait(Duration::from_micros(random.random_range(0..4_000)));
        }
    }
    Ok(())
}

fn lease(arguments: &Arguments) -> Result<Box<AnyIds>, Failure> {
    let scheme = super::scheme(&arguments.scheme, &arguments.custom)?;
    let realm = Realm::of(scheme);
    let realm = arguments.namespace.map_or(realm, |namespace| realm.named(namespace));

    let mut recipe = Recipe::of(scheme);
    // A layout without a node field has only node id 0.
    recipe.settings.node = if scheme.layout.node_bits() > 0 { arguments.node } else { None };
    let lease = Lease::new(realm, store(arguments, &realm)?).settings(recipe.settings);
    AnyIds::start_bare(recipe, lease)
        .map(Box::new)
        .map_err(|error| Failure::Data(error.to_string()))
}

/// Opens the store of node ids. `--window` limits how much time a process can reserve at once.
#[cfg_attr(
    not(feature = "stores"),
    expect(unused_variables, reason = "only a server needs the realm")
)]
fn store(arguments: &Arguments, realm: &Realm) -> Result<Arc<dyn Store>, Failure> {
    let window = arguments.window;
    #[cfg(feature = "stores")]
    if let Some(address) = state::default_server()
        && let Some(store) = state::server(&address)?.remote()
    {
        let margins = Margins { longest_window: window, ..Margins::default() };
        let store = store.clone().named("idgen_torture").map_err(|error| state::failure(&error))?;
        // Use a short time to live, so that paused processes lose their node ids, and the node ids
        // of killed processes are soon free.
        let store = store.margins(margins).time_to_live(window * 3);
        if arguments.once {
            store.declare_unused(realm).map_err(|error| state::failure(&error))?;
        }
        return Ok(Arc::new(store));
    }
    Ok(Arc::new(FileStore::new(arguments.folder.join("state")).longest_window(window)))
}

/// Creates the output file for one generator. Generators never share a file, so ids that are out of
/// order within a file reveal a bug. `life` counts the restarts of this process's generator.
fn open(arguments: &Arguments, life: u32) -> Result<File, Failure> {
    let name = format!("{}-{:x}-{life}.words", std::process::id(), arguments.seed);
    let file = File::create_new(arguments.folder.join("ids").join(name))?;
    // Hold the lock for as long as the file is open. The parent process waits for this lock to find
    // out when we have finished writing.
    file.try_lock().map_err(|error| Failure::Data(error.to_string()))?;
    Ok(file)
}

/// Generates some ids, one by one or in a batch, and writes them as binary integers.
///
/// The data fields are cleared, because a generator promises that the other fields alone are
/// unique.
fn burst(ids: &AnyIds, file: &mut File, random: &mut SmallRng) -> Result<(), Failure> {
    let (ids, data) = ids.with_any_data(random.random());
    let mut words = vec![0; random.random_range(1..=MAX_BURST)];
    let mut made = 0;

    if random.random_ratio(1, 4) {
        words.truncate(100);
        for word in &mut words {
            let Ok(one) = ids.generate_word() else { break };
            *word = one;
            made += 1;
        }
    } else {
        made = match ids.fill_words(&mut words) {
            Ok(()) => words.len(),
            Err(error) => error.filled,
        };
    }

    let layout = &ids.scheme().layout;
    let width = usize::from(layout.width()) / 8;
    let data_mask = layout.data_mask();
    let mut bytes = Vec::with_capacity(made * width);
    for word in &words[..made] {
        // Panic, because the parent reports panics. It would take an error to mean that this
        // process got no node id.
        assert_eq!(
            word & data_mask,
            data,
            "the id {word} does not contain the data that was requested"
        );
        bytes.extend_from_slice(&(word & !data_mask).to_le_bytes()[..width]);
    }
    Ok(file.write_all(&bytes)?)
}

/// Runs in a forked child: generates ids with the generator that it inherited, and then exits.
///
/// Half of the children, chosen at random, drop the generator before they exit, so that both cases
/// are tested. On any error, the child exits at once.
fn child(arguments: &Arguments, ids: Box<AnyIds>, seed: u64) -> ! {
    let mut random = SmallRng::seed_from_u64(seed);
    let Ok(mut file) = open(arguments, u32::MAX) else { exit(1) };
    for _ in 0..random.random_range(1..=MAX_CHILD_BURSTS) {
        if burst(&ids, &mut file, &mut random).is_err() {
            exit(1);
        }
        SystemClock.wait(Duration::from_micros(random.random_range(0..4_000)));
    }
    if random.random() {
        drop(ids); // must not release the parent's node id
    }
    exit(0)
}
