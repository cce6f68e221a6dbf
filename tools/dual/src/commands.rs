//! The operator's commands, which an app adds to its own command line.

use std::error::Error;
use std::fmt::{self, Debug, Display};
use std::io::{self, IsTerminal, Write};
use std::time::Duration;

use idgen_core::clock::{Clock, SystemClock};

use crate::backfill::Waiting;
use crate::blocking::{Blocking, finish};
use crate::operator::{DEFAULT_LIMIT_MILLIS, Goal};
use crate::{
    AsyncBackfillStore, BackfillStore, Declaration, Dual, Event, Operator, Phase, PhaseRecord,
    Source,
};

/// A long pass prints its progress this often.
const REPORT_INTERVAL: Duration = Duration::from_secs(2);

/// The phases at which the operator has work to do, after the first.
const STOPS: [Phase; 3] = [Phase::Verified, Phase::Swapped, Phase::Contracted];

type Failure = Box<dyn Error + Send + Sync>;

/// The commands `create`, `import`, `status`, `advance`, `rollback` and `declare`, for an app that
/// parses its arguments with clap 4. They run in the app, because they need its store and generators.
///
/// # Example
/// ```
/// use clap::Parser;
/// use idgen_dual::Commands;
///
/// #[derive(Parser)]
/// enum Shop {
///     Serve,
///     /// Migrates the ids
///     Ids(Commands),
/// }
///
/// // The app then calls `commands.run(old, new, &mut store)`.
/// let Shop::Ids(commands) = Shop::parse_from(["shop", "ids", "advance", "verified"]) else {
///     unreachable!()
/// };
/// ```
#[derive(Clone, Debug, clap::Args)]
#[command(about = "Migrates the ids", long_about = None)]
pub struct Commands {
    #[command(subcommand)]
    action: Action,
}

#[derive(Clone, Copy, Debug, clap::Subcommand)]
enum Action {
    /// Creates the phase record, which declares that no new id has ever been written
    Create(Limit),
    /// Creates the phase record of a migration that has lost it, or began without one
    Import {
        /// The phase that was last set
        phase: Phase,
        #[command(flatten)]
        limit: Limit,
    },
    /// Shows the phase, and what to do next
    Status,
    /// Moves the migration forwards; run it again after an interruption
    Advance {
        /// The phase to reach, usually verified, swapped or contracted
        phase: Phase,
        /// How many references lost their target before the backfill; they read as cleared after swapped
        #[arg(long, value_name = "COUNT", default_value_t = 0)]
        max_dangling: u64,
        /// Goes to contracted without asking
        #[arg(long)]
        yes: bool,
    },
    /// Moves the migration back; run it again after an interruption
    Rollback {
        /// The phase to return to, usually swapped, verified or planned
        phase: Phase,
    },
    /// Records a fact that idgen cannot check; a false one can lose references
    Declare { fact: Fact },
}

#[derive(Clone, Copy, Debug, clap::Args)]
struct Limit {
    /// How long an instance keeps writing while it cannot read the phase
    #[arg(long, value_name = "MILLISECONDS", default_value_t = DEFAULT_LIMIT_MILLIS)]
    limit_ms: u32,
}

/// A `Declaration`. Errors advise it by its name in Rust, so that spelling is accepted too.
#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum Fact {
    /// Every instance and job was started after the import
    #[value(alias = "NoEarlierProcessRuns")]
    NoEarlierProcessRuns,
    /// Each reference that has only a new id was cleared, so the backfill may erase that id
    #[value(alias = "LoneNewIdsWereCleared")]
    LoneNewIdsWereCleared,
    /// The store has no records
    #[value(alias = "StoreIsEmpty")]
    StoreIsEmpty,
    /// The migration ends in swapped, and can never move again
    #[value(alias = "SwappedIsFinal")]
    SwappedIsFinal,
}

/// An error whose `Debug` form is its message, because that is the form that `main` prints.
struct Message(Failure);

impl Debug for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        Display::fmt(self, f)
    }
}

impl Display for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        Display::fmt(&self.0, f)
    }
}

impl Error for Message {
    fn source(&self) -> Option<&(dyn Error + 'static)> {
        self.0.source()
    }
}

impl Commands {
    /// Runs the command, and prints its progress and the resulting phase on standard output. `old`
    /// and `new` are the generators that the app passes to [`Dual::connect`].
    ///
    /// # Errors
    /// Fails if the [`Operator`]'s call does, or if the step to `contracted` is not confirmed on a
    /// terminal or by `--yes`. The error prints its advice even if `main` returns it.
    pub fn run<A, B, O, N, S>(
        self,
        old: impl Source<A, Id = O>,
        new: impl Source<B, Id = N>,
        store: &mut S,
    ) -> Result<(), Failure>
    where
        O: Clone + PartialEq,
        N: Clone + PartialEq,
        S: BackfillStore<O, N, Error: Debug + Display + Send + Sync + 'static>,
    {
        let sleep = |duration| async move { SystemClock.wait(duration) };
        finish(self.perform(old, new, &mut Blocking(store), Waiting::Blocks, sleep))
            .map_err(|error| Message(error).into())
    }

    /// Runs the command like [`run`](Self::run), but on an async store. `sleep` is your runtime's
    /// timer, such as `tokio::time::sleep`.
    ///
    /// # Errors
    /// Returns the same errors as `run`.
    pub async fn run_async<A, B, O, N, S, F>(
        self,
        old: impl Source<A, Id = O>,
        new: impl Source<B, Id = N>,
        store: &mut S,
        sleep: impl FnMut(Duration) -> F,
    ) -> Result<(), Failure>
    where
        O: Clone + PartialEq,
        N: Clone + PartialEq,
        S: AsyncBackfillStore<O, N, Error: Debug + Display + Send + Sync + 'static>,
        F: Future<Output = ()>,
    {
        let done = self.perform(old, new, store, Waiting::Yields, sleep).await;
        done.map_err(|error| Message(error).into())
    }

    async fn perform<A, B, O, N, S, F>(
        self,
        old: impl Source<A, Id = O>,
        new: impl Source<B, Id = N>,
        store: &mut S,
        waiting: Waiting,
        sleep: impl FnMut(Duration) -> F,
    ) -> Result<(), Failure>
    where
        O: Clone + PartialEq,
        N: Clone + PartialEq,
        S: AsyncBackfillStore<O, N, Error: Debug + Display + Send + Sync + 'static>,
        F: Future<Output = ()>,
    {
        let operator = Operator::new();
        let record = match self.action {
            Action::Create(limit) => limit.operator().create_async(store).await?,
            Action::Import { phase, limit } => limit.operator().import_async(store, phase).await?,
            Action::Status => operator.status_async(store).await?,
            Action::Declare { fact } => operator.declare_async(store, fact.into()).await?,
            Action::Advance { phase, max_dangling, yes } => {
                let goal = Goal::Advance(phase);
                let has_steps = goal.step_from(operator.status_async(store).await?)?.is_some();
                if has_steps && phase.is_destructive() && !yes {
                    confirm_contraction()?;
                }

                let ids = Dual::open_async(old, new, store).await?;
                let operator = operator.max_dangling(max_dangling);
                operator.go(&ids, store, goal, waiting, sleep, printer()).await?
            }
            Action::Rollback { phase } => {
                let ids = Dual::open_async(old, new, store).await?;
                operator.go(&ids, store, Goal::Rollback(phase), waiting, sleep, printer()).await?
            }
        };

        print(format_args!("the phase is {}; {}", record.phase(), outlook(record)));
        Ok(())
    }
}

impl Limit {
    fn operator(self) -> Operator {
        Operator::new().limit(Duration::from_millis(self.limit_ms.into()))
    }
}

impl From<Fact> for Declaration {
    fn from(fact: Fact) -> Self {
        match fact {
            Fact::NoEarlierProcessRuns => Self::NoEarlierProcessRuns,
            Fact::LoneNewIdsWereCleared => Self::LoneNewIdsWereCleared,
            Fact::StoreIsEmpty => Self::StoreIsEmpty,
            Fact::SwappedIsFinal => Self::SwappedIsFinal,
        }
    }
}

fn confirm_contraction() -> Result<(), Failure> {
    if !io::stdin().is_terminal() {
        return Err("contracted cannot be rolled back; pass --yes to confirm it".into());
    }

    write!(io::stderr(), "contracted cannot be rolled back. Continue? [y/N] ")?;
    let mut answer = String::new();
    io::stdin().read_line(&mut answer)?;
    match answer.trim().to_lowercase().as_str() {
        "y" | "yes" => Ok(()),
        _ => Err("the step to contracted was not confirmed, so nothing has changed".into()),
    }
}

/// Says what the operator does next.
fn outlook(record: PhaseRecord) -> String {
    let phase = record.phase();
    if record.is_unconfirmed() {
        return "restart every instance and job, then run `declare no-earlier-process-runs`".into();
    }
    if record.is_final() && !record.is_settled() {
        return format!("run `advance {phase}` to wait until all instances follow it");
    }

    let Some(next) = STOPS.into_iter().find(|stop| *stop > phase && !record.is_final()) else {
        return "the migration is finished".into();
    };

    // The record does not say in which direction the migration was moving.
    let is_stop = phase == Phase::Planned || STOPS.contains(&phase);
    let back = if is_stop { "" } else { ", unless you have a `rollback` to repeat" };
    format!("the next stop is `advance {next}`{back}")
}

/// Returns a function that prints each event, but a page only now and then.
fn printer() -> impl FnMut(Event) {
    let mut last_line = SystemClock.monotonic();
    move |event| {
        let now = SystemClock.monotonic();
        match event {
            Event::Page { .. } if now.saturating_sub(last_line) < REPORT_INTERVAL => return,
            Event::Settling { wait, .. } => last_line = now + wait,
            _ => last_line = now,
        }
        print(event);
    }
}

/// Prints a line. A closed pipe must not interrupt a migration, as it would with `println!`.
fn print(line: impl Display) {
    _ = writeln!(io::stdout(), "{line}");
}
