//! The command `idgen-sim`: runs simulations with random faults, and reports a violated guarantee.

use std::process::ExitCode;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread;

use clap::Parser;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use idgen_fork::IgnorePoison;
use idgen_sim::{Drill, Failure, Mutation, Place, Report, World};
use indicatif::{ProgressBar, ProgressStyle};

/// Runs many simulations (worlds) with faulty clocks, disks and processes, and checks every id.
#[derive(Debug, Parser)]
#[command(version)]
struct Arguments {
    /// Simulate only the world of this seed.
    #[arg(long)]
    seed: Option<u64>,

    /// First seed.
    #[arg(long, default_value_t = 0)]
    from: u64,

    /// Stop after this many hours of simulated time, summed over all processes.
    #[arg(long, default_value_t = 20_000.0, env = "IDGEN_SIM_NODE_HOURS")]
    node_hours: f64,

    /// Keep node ids on a server instead of in a folder. Automatic if --mutation needs a server.
    #[arg(long)]
    server: bool,

    /// Run this many drills of an operator, instead of worlds.
    #[arg(long, value_name = "COUNT", conflicts_with_all = ["seed", "server", "mutation"])]
    drills: Option<u64>,

    /// Go on after a drill has failed, and show all failures.
    #[arg(long, requires = "drills")]
    keep_going: bool,

    /// Inject this deliberate bug, which the simulator should find.
    #[arg(long, value_parser = mutations())]
    mutation: Option<Mutation>,
}

/// Reads the name of a mutation. The help text lists all names.
fn mutations() -> impl TypedValueParser<Value = Mutation> {
    let names = PossibleValuesParser::new(Mutation::ALL.map(Mutation::name));
    names.try_map(|name| name.parse::<Mutation>())
}

impl Arguments {
    fn run(&self, seed: u64) -> Result<Report, Box<Failure>> {
        if self.server {
            World::run_in(Place::Server, seed, self.mutation)
        } else {
            World::run(seed, self.mutation)
        }
    }
}

fn main() -> ExitCode {
    let arguments = Arguments::parse();
    if let Some(count) = arguments.drills {
        let drills = (arguments.from..arguments.from + count).map(Drill::run);
        let failures = drills.filter_map(Result::err).inspect(|why| println!("{why}\n"));
        let failed = failures.take(if arguments.keep_going { usize::MAX } else { 1 }).count();
        if failed == 0 {
            println!("{count} drills passed");
        }
        return u8::from(failed > 0).into();
    }
    let ended = match arguments.seed {
        Some(seed) => arguments.run(seed),
        None => many(&arguments),
    };
    match ended {
        Ok(report) => {
            println!("{report}");
            ExitCode::SUCCESS
        }
        Err(failure) => {
            eprintln!("{failure}");
            ExitCode::FAILURE
        }
    }
}

/// Simulates worlds on all processors, until their total time reaches `--node-hours` or a world
/// fails.
fn many(arguments: &Arguments) -> Result<Report, Box<Failure>> {
    let next = AtomicU64::new(arguments.from);
    let ended = AtomicBool::new(false);
    let sum = Mutex::new((Report::default(), None::<Box<Failure>>));
    let processors = thread::available_parallelism().map_or(1, usize::from);
    let progress = progress(arguments.node_hours);
    thread::scope(|scope| {
        for _ in 0..processors {
            scope.spawn(|| {
                while !ended.load(Ordering::Relaxed) {
                    let seed = next.fetch_add(1, Ordering::Relaxed);
                    let lived = arguments.run(seed);
                    let mut sum = sum.lock().ignore_poison();
                    match lived {
                        Ok(report) => {
                            sum.0.add(&report);
                            show(&progress, &sum.0);
                        }
                        Err(failure) => _ = sum.1.get_or_insert(failure),
                    }
                    if sum.1.is_some() || sum.0.node_hours >= arguments.node_hours {
                        ended.store(true, Ordering::Relaxed);
                    }
                }
            });
        }
    });
    progress.finish_and_clear();
    let (report, failure) = sum.into_inner().ignore_poison();
    failure.map_or(Ok(report), Err)
}

/// A progress bar on standard error, if that is a terminal.
fn progress(node_hours: f64) -> ProgressBar {
    let style = ProgressStyle::with_template("{bar:40} {percent:>3} %, {eta} left, {msg}");
    let style = style.unwrap_or_else(|_| ProgressStyle::default_bar());
    ProgressBar::new(whole(node_hours)).with_style(style)
}

fn show(progress: &ProgressBar, report: &Report) {
    progress.set_position(whole(report.node_hours));
    let Report { worlds, node_hours, ids, .. } = report;
    progress.set_message(format!("{worlds} worlds, {node_hours:.0} node-hours, {ids} ids"));
}

#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "a cast of a float saturates"
)]
const fn whole(hours: f64) -> u64 {
    hours as u64
}
