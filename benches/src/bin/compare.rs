//! Runs the benchmarks, and prints two tables: our ratios to other libraries with their goals, and the
//! time of each case. They are for benches/peers.md and benches/cases.md.
//!
//!     cargo run --release --manifest-path benches/Cargo.toml --bin compare -- [FILTER] [--quick | --check]
//!
//! The whole measurement runs three times, and each figure is the median of the three runs. A run
//! consists of rounds, and each round measures every implementation of a group once.

use std::collections::BTreeMap;

use idgen_bench::{Contender, Machine, Plan, compare, digits, median};
use idgen_benches::goals::{GOALS, Goal};
use idgen_benches::{FAMILIES, optional_features, version};
use idgen_stream::cpu::Feature;

/// How often the whole measurement is repeated.
const RUNS: usize = 3;

/// The libraries in these tables.
const PACKAGES: [&str; 10] = [
    "idgen",
    "ferroid",
    "snowflake_me",
    "uuid",
    "uuid-simd",
    "fast-uuid-v7",
    "ulid",
    "nulid",
    "itoa",
    "sqids",
];

/// The results, with one value for each run. `nanos` has the times of each implementation, by its
/// full name. `ratios` compares the times of each pair of implementations in the same group.
#[derive(Default)]
struct Results {
    nanos: BTreeMap<String, Vec<f64>>,
    ratios: BTreeMap<(String, String), Vec<f64>>,
    /// What each implementation guarantees, as the table describes it.
    carries: BTreeMap<String, &'static str>,
}

fn main() {
    let arguments: Vec<_> = std::env::args().skip(1).collect();
    let quick = arguments.iter().any(|argument| argument == "--quick");
    let only_checks = arguments.iter().any(|argument| argument == "--check");
    let filter = arguments.iter().find(|argument| !argument.starts_with("--"));
    let mut results = Results::default();
    for (_, cases) in FAMILIES {
        let mut groups = BTreeMap::<String, Vec<Contender<'static>>>::new();
        for mut case in cases() {
            let (group, _) = case.parts();
            if filter.is_none_or(|filter| group.contains(filter.as_str())) {
                case.check();
                results.carries.insert(case.contender.name().into(), case.carries);
                groups.entry(group).or_default().push(case.contender);
            }
        }
        if only_checks {
            continue;
        }
        for _ in 0..if quick { 1 } else { RUNS } {
            for (group, contenders) in &mut groups {
                results.run(group, contenders, if quick { &Plan::QUICK } else { &Plan::FULL });
            }
        }
    }
    if only_checks {
        return println!("the ids of {} cases are right", results.carries.len());
    }
    println!("{}.\n", Machine::here());
    println!("Optional instructions in use: {}.\n", instructions());
    println!("{}.\n", PACKAGES.map(|package| format!("{package} {}", version(package))).join(", "));
    println!("{}\n", optional_features(PACKAGES));
    results.print_goals();
    results.print_all();
}

impl Results {
    fn run(&mut self, group: &str, contenders: &mut [Contender<'_>], plan: &Plan) {
        eprintln!("{group}");
        let figures = compare(contenders, plan, || ());
        for own in &figures {
            self.nanos.entry(own.name().into()).or_default().push(own.nanos());
            for other in &figures {
                let pair = (own.name().into(), other.name().into());
                self.ratios.entry(pair).or_default().push(own.ratio_to(other));
            }
        }
    }

    fn nanos(&self, name: &str) -> Option<f64> {
        self.nanos.get(name).map(|runs| median(runs.clone()))
    }

    fn print_goals(&self) {
        println!("| job | ours | compared with | ratio | goal | |");
        println!("|---|---|---|---:|---:|---|");
        for goal in GOALS {
            if let Some(row) = self.row(goal) {
                println!("{row}");
            }
        }
    }

    fn row(&self, goal: &Goal) -> Option<String> {
        let (group, _) = goal.ours.rsplit_once('/')?;
        let other = format!("{group}/{}", goal.beside);
        let ratio = median(self.ratios.get(&(goal.ours.to_owned(), other))?.clone());
        let Goal { job, ours: name, beside, at_most } = goal;
        let (aim, verdict) = if at_most.is_infinite() {
            (String::new(), "")
        } else {
            (format!("{at_most:.2}"), if ratio <= *at_most { "met" } else { "missed" })
        };
        Some(format!("| {job} | `{name}` | {beside} | {ratio:.2} | {aim} | {verdict} |"))
    }

    fn print_all(&self) {
        println!("\n| name | ns | million a second | what the case does |\n|---|---:|---:|---|");
        for name in self.nanos.keys() {
            let nanos = self.nanos(name).unwrap_or(0.0);
            let (ns, rate, carries) = (digits(nanos), digits(1e3 / nanos), self.carries[name]);
            println!("| `{name}` | {ns} | {rate} | {carries} |");
        }
    }
}

/// Lists the processor features that idgen uses. `IDGEN_CPU_MASK` can turn features off.
fn instructions() -> String {
    let used = Feature::ALL.iter().filter(|feature| feature.is_used());
    let names: Vec<_> = used.map(|feature| feature.name()).collect();
    if names.is_empty() { "none".into() } else { names.join(", ") }
}
