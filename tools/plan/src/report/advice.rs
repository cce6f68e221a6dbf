//! The sections that say what to choose and how to use it.

use super::document::{Block, Section, fact};
use crate::capacity::Capacity;
use crate::load::{Architecture, DEFAULT_WINDOW_SECONDS, Load};
use crate::planner::Plan;
use crate::spelling::{amount, counted, dollars, rate};
use crate::wish::Wish;

/// Above this many ids per second in one process, the CPU may be too slow even if the layout
/// has room.
const DEMANDING_RATE: f64 = 2e7;

pub(super) fn answer(plan: &Plan) -> Section {
    let answer = &plan.answer;
    let verdict = match (plan.checked, answer.gives_way.is_empty()) {
        (false, true) => "Use",
        (false, false) => "No scheme meets all requirements. Nearest:",
        (true, true) => "This load fits",
        (true, false) => "This load does not fit",
    };

    let mut facts = Vec::new();
    for lost in &answer.gives_way {
        let requirement = requirement(lost.wish, &plan.load);
        facts.push(fact("not met", format!("{requirement}. {}", lost.instead)));
    }
    if let Some(other) = &plan.runner_up {
        let label = if plan.checked { "alternative" } else { "runner-up" };
        facts.push(fact(label, format!("{}. {}", other.title, other.reason)));
    }
    let [cost, storage] = [plan.cost.dollars_per_year, plan.cost.storage_dollars()].map(dollars);
    facts.extend(tightness(plan).map(|text| fact("tight", text)));
    facts.extend([
        fact("load", load(&plan.load)),
        fact("made", place(plan).into()),
        fact("column", answer.column.clone()),
        fact("cost", format!("{cost} per year, of which storage is {storage}")),
    ]);
    facts.extend(speed(plan).map(|text| fact("speed", text)));

    let reason = (!is_rejected(plan)).then(|| Block::Paragraph(answer.reason.clone()));
    let blocks = reason.into_iter().chain([Block::Facts(facts)]).collect();
    Section::new(&format!("{verdict} {}", answer.title), blocks)
}

/// Names a requirement by the flag that asks for it. A requirement that every load has, even
/// without a flag, is described in words.
fn requirement(wish: Wish, load: &Load) -> String {
    match (wish, load.bits, load.shards) {
        // An architecture can imply these two, in which case their flags may not have been passed.
        (Wish::Sequential, ..) if load.architecture == Some(Architecture::DatabaseSequence) => {
            wish.noun().into()
        }
        (Wish::Sharded, ..) if load.architecture == Some(Architecture::ShardedDatabase) => {
            wish.noun().into()
        }
        (Wish::Bits, Some(bits), _) => format!("--bits {bits}"),
        (Wish::Sharded, _, Some(shards)) => format!("--shards {shards}"),
        (Wish::JavaScript, ..) => "--javascript".into(),
        (Wish::Sorted, ..) => "--sorted".into(),
        (Wish::Architecture, ..) => "--architecture".into(),
        (Wish::Sequential, ..) => "--sequential".into(),
        (Wish::NoCoordination, ..) => "--no-coordination".into(),
        (Wish::Causal, ..) => "--causal".into(),
        (Wish::Private, ..) => "--private".into(),
        (Wish::Unguessable, ..) => "--unguessable".into(),
        (Wish::FromNames, ..) => "--from-names".into(),
        _ => wish.noun().into(),
    }
}

pub(super) fn setup(plan: &Plan) -> Option<Section> {
    let setup = &plan.setup;
    let configuration = if setup.needs_file { setup.configuration.as_ref() } else { None };
    let parts = [
        ("Configuration (--write saves it); do not change it once ids exist", configuration),
        ("Shell", setup.shell.as_ref()),
        ("Rust", setup.rust.as_ref()),
        ("SQL", setup.sql.as_ref()),
    ];
    let code =
        |(caption, text): (&str, Option<&String>)| Some(Block::Code(caption.into(), text?.clone()));
    let mut blocks: Vec<_> = parts.into_iter().filter_map(code).collect();

    if setup.needs_store {
        blocks.push(Block::Paragraph(
            "The store is a server that all generators can reach, such as postgres://app@db/shop. \
             Using it requires the full build of the CLI, or a feature such as store-postgres."
                .into(),
        ));
    }
    blocks.extend(spread_note(plan).map(Block::Paragraph));
    blocks.extend(window_note(plan).map(Block::Paragraph));
    (!blocks.is_empty() && !is_rejected(plan)).then(|| Section::new("Set it up", blocks))
}

/// Returns advice if a generator issues too few ids in a tick to reach each of 64 shards.
fn spread_note(plan: &Plan) -> Option<String> {
    let scheme = plan.answer.scheme?;
    let load = &plan.load;
    if plan.answer.settings.spread || scheme.layout.data_fields().next().is_some() {
        return None;
    }

    let generators = load.machines as f64 * load.processes as f64;
    let in_a_tick = load.rate / generators * scheme.timebase?.tick().as_secs_f64();
    (scheme.spread_offsets().ok()? > 1 && in_a_tick < 64.0 && !plan.has_generator_for_each_shard())
        .then(|| {
            "At this rate, id % n is uneven. To shard by it, set spread = true under [generator]."
                .into()
        })
}

/// Returns a warning if the plan assumes lease windows of another length than the default. The
/// address of a server can set whole seconds; any other length needs a Rust program.
fn window_note(plan: &Plan) -> Option<String> {
    let seconds = amount(plan.load.other_window()?.as_secs_f64());
    plan.capacity.node?;
    match plan.answer.architecture {
        Architecture::Embedded | Architecture::TicketServer
            if plan.setup.needs_store && plan.load.window_seconds.fract() == 0.0 =>
        {
            Some(format!(
                "Add window={}s to the store's address in every process. The first id from a new \
                 store can wait for a whole window.",
                plan.load.window_seconds
            ))
        }
        Architecture::Embedded => Some(format!(
            "Only the Rust code sets windows of {seconds} s. All processes on a store must use the \
             same length, so do not run the command on that store. The first id from a new store \
             can wait for a whole window."
        )),
        Architecture::TicketServer => Some(format!(
            "idgen serve cannot set windows of {seconds} s; it uses {DEFAULT_WINDOW_SECONDS} s."
        )),
        _ => None,
    }
}

/// Returns `true` if the user asked to check a particular scheme, and that scheme fails at least
/// one of the user's requirements.
fn is_rejected(plan: &Plan) -> bool {
    plan.checked && !plan.answer.gives_way.is_empty()
}

fn place(plan: &Plan) -> &'static str {
    match plan.answer.architecture {
        Architecture::Embedded | Architecture::TicketServer
            if plan.has_generator_for_each_shard() && plan.capacity.node.is_some() =>
        {
            "in one process for each shard. No other process can hold that shard's node id, so \
             route each new row to that process"
        }
        Architecture::Embedded => "in each process (embedded)",
        Architecture::TicketServer => "on ticket servers",
        Architecture::DatabaseSequence => "in the database",
        Architecture::ShardedDatabase => "in each shard of the database",
    }
}

/// Returns a note that lists the id's fields with no bit to spare. For example, a 10-bit node field
/// has no spare bit if the load needs 600 node ids.
fn tightness(plan: &Plan) -> Option<String> {
    let Capacity { time, counter, node, sequence, .. } = plan.capacity;
    let fields = [("time", time), ("counter", counter), ("node", node), ("sequence", sequence)];
    let full =
        fields.iter().filter(|(_, room)| room.is_some_and(|room| room.bits_needed == room.bits));
    let names: Vec<_> = full.map(|&(name, _)| name).collect();
    (!names.is_empty()).then(|| format!("no spare bits in: {}", names.join(", ")))
}

fn load(load: &Load) -> String {
    let mut parts = vec![rate(load.rate, "id")];
    parts.extend((load.peak > load.rate).then(|| format!("{} at the peak", rate(load.peak, "id"))));
    parts.extend((load.burst > 1).then(|| format!("bursts of {}", amount(load.burst as f64))));
    parts.push(counted(load.machines as f64, "machine"));
    parts.extend((load.processes > 1).then(|| format!("{} processes on each", load.processes)));
    parts.extend(load.shards.map(|shards| counted(shards as f64, "shard")));
    parts.push(counted(load.years, "year"));
    parts.join(", ")
}

fn speed(plan: &Plan) -> Option<String> {
    let needed = plan.fleet.busiest_rate;
    let Some(measured) = plan.measured_rate else {
        return (needed > DEMANDING_RATE && plan.answer.scheme.is_some()).then(|| {
            format!(
                "one generator must issue {}; try --measure, or more --processes",
                rate(needed, "id")
            )
        });
    };

    let verdict = if measured >= needed { "enough" } else { "too slow" };
    let measured = rate(measured, "id");
    let needed = amount(needed);
    Some(format!(
        "{verdict}: one thread generated {measured} on this machine; the busiest generator needs {needed}"
    ))
}
