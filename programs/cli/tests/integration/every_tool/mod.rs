//! Gives every scheme to every tool. Each pair has the right result, or a refusal that `table.rs` names.
//!
//! A *tool* is a function of a [`Trial`]. It returns the product's message if the product refuses,
//! and panics if a result is wrong. The gauntlet and the database types have their own crates, which
//! walk the catalog too.

mod changes;
mod commands;
mod library;
mod server;
mod stores;
mod table;
mod trial;

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::thread;

use idgen_rig::{Listed, every_scheme};

use self::trial::{Outcome, Trial};

/// Declares the tools, and a test for each.
macro_rules! tools {
    ($($(#[$attribute:meta])* $tool:ident = $module:ident::$test:ident, $pace:ident;)*) => {
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        enum Tool {
            $($tool,)*
        }

        impl Tool {
            const ALL: &[Self] = &[$(Self::$tool,)*];

            fn pace(self) -> Pace {
                match self {
                    $(Self::$tool => Pace::$pace,)*
                }
            }

            fn run(self, trial: &Trial) -> Outcome {
                match self {
                    $(Self::$tool => $module::$test(trial),)*
                }
            }
        }

        $(
            #[test]
            $(#[$attribute])*
            fn $test() {
                check(Tool::$tool, &usual_schemes(Tool::$tool));
            }
        )*
    };
}

tools! {
    Generate = commands::generate, Waits;
    Flags = commands::generate_by_flags, Waits;
    AtTime = commands::generate_at_a_time, Quick;
    Name = commands::name, Quick;
    Schemes = commands::schemes, Quick;
    Validate = commands::validate, Quick;
    Inspect = commands::inspect, Quick;
    Verify = commands::verify, Quick;
    Convert = commands::convert, Quick;
    Public = commands::public, Quick;
    Range = commands::range, Quick;
    Sql = commands::sql, Quick;
    SqlTimes = commands::sql_times, Quick;
    Migrate = commands::migrate, Quick;
    MigrateFrom = commands::migrate_from, Quick;
    StoreSetup = stores::store_setup, Waits;
    StoreSql = stores::store_sql, Quick;
    Bench = commands::bench, Slow;
    #[cfg_attr(windows, ignore = "`idgen torture` needs Unix signals")]
    Torture = commands::torture, Slow;
    Plan = changes::plan, Quick;
    Successor = changes::plan_a_successor, Quick;
    AsSuccessor = changes::plan_as_a_successor, Quick;
    Vote = changes::vote_on_the_tick, Waits;
    AsVoted = changes::vote_for_the_layout, Waits;
    Serve = server::serve, Waits;
    Lend = server::lend, Waits;
    Observe = library::observe, Quick;
    Harness = library::harness, Waits;
    Testkit = library::testkit, Slow;
}

/// How long a tool takes for one scheme.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Pace {
    /// A moment.
    Quick,
    /// Seconds, in which it mostly waits. So the schemes run side by side.
    Waits,
    /// Seconds of work. The short form gives it only the schemes with data, and those that it refuses.
    Slow,
}

#[test]
#[ignore = "is slow: scripts/test --thorough lease"]
fn thorough_the_slow_tools_take_every_scheme() {
    for &tool in Tool::ALL.iter().filter(|tool| tool.pace() == Pace::Slow) {
        check(tool, &every_scheme(idgen::catalog()));
    }
}

#[test]
fn each_row_of_the_table_decides_a_pair_for_each_of_its_tools() {
    let schemes = every_scheme(idgen::catalog());
    for row in table::REFUSALS {
        for &tool in row.tools {
            let decides = |listed| table::refusal(tool, listed) == Some(row.says);
            assert!(schemes.iter().any(decides), "{tool:?} never says {:?}", row.says);
        }
    }
}

fn usual_schemes(tool: Tool) -> Vec<Listed> {
    let mut schemes = every_scheme(idgen::catalog());
    if tool.pace() == Pace::Slow {
        let is_built_in_with_data = |it: &Listed| it.entry.is_some() && !it.data().is_empty();
        schemes.retain(|it| is_built_in_with_data(it) || table::refusal(tool, it).is_some());
    }
    schemes
}

/// Tries all schemes before it fails, so that one run shows every fault of the tool.
fn check(tool: Tool, schemes: &[Listed]) {
    let faults: Vec<_> = match tool.pace() {
        Pace::Quick | Pace::Slow => schemes.iter().filter_map(|it| fault(tool, it)).collect(),
        Pace::Waits => thread::scope(|scope| {
            let threads = Vec::from_iter(schemes.iter().map(|it| scope.spawn(|| fault(tool, it))));
            threads.into_iter().filter_map(|thread| thread.join().unwrap()).collect()
        }),
    };
    assert!(faults.is_empty(), "{tool:?} fails for:\n{}", faults.join("\n"));
}

fn fault(tool: Tool, listed: &Listed) -> Option<String> {
    let outcome = catch_unwind(AssertUnwindSafe(|| tool.run(&Trial::new(*listed))));
    let fault = match (outcome, table::refusal(tool, listed)) {
        (Ok(Ok(())), None) => return None,
        (Ok(Err(message)), Some(reason)) if message.contains(reason) => return None,
        (Ok(Ok(())), Some(reason)) => format!("it works, but table.rs expects {reason:?}"),
        (Ok(Err(message)), None) => format!("refused, and table.rs has no reason: {message}"),
        (Ok(Err(message)), Some(reason)) => format!("refused, but not with {reason:?}: {message}"),
        (Err(panic), _) => {
            format!("wrong result: {}", panic.downcast_ref::<String>().map_or("see above", |it| it))
        }
    };
    Some(format!("- {}: {fault}", listed.name()))
}
