//! The sections of a successor's plan.

use idgen_core::layout::{Field, Kind};

use super::document::{Block, Section, fact};
use crate::spelling::{chance, counted, day, span};
use crate::successor_plan::{Extent, SuccessorPlan};

pub(super) fn answer(plan: &SuccessorPlan) -> Section {
    let new = plan.succession.successor();
    let old = plan.succession.predecessor();
    let capacity = new.capacity();
    let last_day = capacity.last.map(day).unwrap_or_default();

    let mut facts = Vec::new();
    if plan.years < plan.wanted_years {
        let wanted = counted(plan.wanted_years, "year");
        let remedy = "It would last longer with fewer node ids or a lower rate.";
        facts.push(fact("not met", format!("it does not last {wanted}. {remedy}")));
    }

    let order = if plan.keeps_order {
        "kept: every new id is greater than every old id"
    } else {
        "lost: new ids lie below the first old id, so sorting by id no longer sorts by time"
    };
    let end = if plan.keeps_order { "" } else { ". The layout ends below the first old id" };
    let generators = match plan.repeat_chance {
        None => counted(capacity.nodes as f64, "node id"),
        Some(_) => "generators without node ids,".into(),
    };
    let rate = capacity.ids_per_tick as f64 * 1e9 / plan.successor.tick_nanos as f64;
    let ids = |extent: &Extent| format!("{} to {}", extent.first_id, extent.last_id);
    let remark = match (old.has_wrapped(), old.is_signed) {
        (true, _) => ", across the wrap",
        (false, true) => "; from 2^63 on they are negative as signed numbers",
        (false, false) => "",
    };
    facts.extend([
        fact("order", order.into()),
        fact("lasts", format!("until {last_day}, {}{end}", counted(plan.years, "year"))),
        fact("room", format!("{generators} with {} each", crate::spelling::rate(rate, "id"))),
        fact("epoch", plan.successor.epoch.clone()),
        fact("old ids", format!("{}{remark}", ids(&plan.predecessor))),
        fact("new ids", ids(&plan.successor)),
    ]);

    if let Some(last) = capacity.last_signed.filter(|_| !capacity.fits_i64) {
        let text = format!("ids after {} need an unsigned column", day(last));
        facts.push(fact("warning", text));
    }
    if old.scheme.capacity().fits_javascript && !capacity.fits_javascript {
        let text =
            "the new ids are not exact as JavaScript numbers; pass --javascript if they must be";
        facts.push(fact("warning", text.into()));
    }
    facts.extend(plan.data_warnings.iter().map(|text| fact("warning", text.clone())));

    let fields = new.layout.fields().iter();
    let fields = fields.filter(|field| !matches!(field.kind(), Kind::Unused | Kind::Version(_)));
    // Bare widths such as `41:10:12` can describe only a tick, a node id and a sequence.
    let needs_names = new.layout.payload_bits() > 0;
    let spelled = |field: &Field| match needs_names {
        true => field.to_string(),
        false => field.bits().to_string(),
    };
    let bits: Vec<_> = fields.map(spelled).collect();
    let tick = span(plan.successor.tick_nanos as f64 / 1e9);
    let heading = format!("After {}, use {} with ticks of {tick}", old.scheme.name, bits.join(":"));
    Section::new(&heading, vec![Block::Facts(facts)])
}

pub(super) fn conditions(plan: &SuccessorPlan) -> Section {
    let stop = &plan.old_stops_by;
    let change = &plan.change;
    let mut facts = vec![
        fact(
            "old",
            format!(
                "all old generators stop before {stop}, with a margin for clocks and ids that run ahead"
            ),
        ),
        fact(
            "new",
            format!(
                "all new generators use this file, which keeps them from starting before {change}"
            ),
        ),
    ];
    if !plan.keeps_order {
        let first = &plan.predecessor.first_id;
        let text = format!("no id before {first} was ever issued, including in deleted rows");
        facts.push(fact("first id", text));
    }

    let heading = match plan.repeat_chance {
        None => "No id repeats if",
        Some(_) => "No new id equals an old one if",
    };
    Section::new(heading, vec![Block::Facts(facts)])
}

/// Returns a warning section if the new ids rely on random bits instead of leased node ids.
pub(super) fn risk(plan: &SuccessorPlan) -> Option<Section> {
    let pair = plan.repeat_chance?;
    // Each tick adds one pair, and the odds are even when the pairs' chances add up to ln 2.
    let even_odds = std::f64::consts::LN_2 / pair * plan.successor.tick_nanos as f64 / 1e9;
    let facts = vec![
        fact(
            "why",
            "the new layout has no node id, so only random bits keep its ids unique".into(),
        ),
        fact(
            "chance",
            format!(
                "{} for each pair of ids from different generators in the same tick",
                chance(pair)
            ),
        ),
        fact(
            "likely",
            format!(
                "after {}, if two generators each issue one id per tick. At ten ids per tick, it \
                 happens a hundred times sooner",
                span(even_odds)
            ),
        ),
        fact("remedy", "add a node id to the layout, so that a lease guarantees uniqueness".into()),
    ];
    Some(Section::new("New ids can repeat", vec![Block::Facts(facts)]))
}

pub(super) fn setup(plan: &SuccessorPlan) -> Section {
    let caption = "Configuration (--write saves it); do not change it once ids exist";
    let mut blocks = vec![Block::Code(caption.into(), plan.configuration.clone())];

    // A store cannot tell a new namespace from one that it has lost, so it grants no reserve there
    // until any forgotten one has ended.
    let is_leased = plan.repeat_chance.is_none();
    if is_leased {
        let caption =
            "With a shared store, run this an hour ahead, or new processes have no reserve";
        blocks.push(Block::Code(caption.into(), plan.store_setup.clone()));
    }

    blocks.push(Block::Code("Shell".into(), plan.shell.clone()));
    Section::new("Set it up", blocks)
}

#[cfg(test)]
mod tests {
    use idgen_core::{Scheme, UnixTime};
    use idgen_snowflake::Snowflake;

    use crate::{Change, Load, Planner};

    fn report_for(new_layout: &str) -> String {
        let mut change = Change::of(Scheme::of::<Snowflake>());
        change.layout = Some(new_layout.parse().unwrap());

        let planner = Planner::new(&[], UnixTime::from_seconds(1_767_225_600)).file("next.toml");
        planner.successor(&change, &Load::new(1.0)).unwrap().report().text(80)
    }

    #[test]
    fn only_a_leased_successor_is_prepared_in_the_store() {
        let leased = report_for("43:10:10");
        assert!(leased.contains("an hour ahead"), "{leased}");
        assert!(leased.contains("idgen store setup --for '--config next.toml'"), "{leased}");

        let random = report_for("tick=41:sequence=10:random=12");
        assert!(!random.contains("idgen store setup"), "{random}");
    }
}
