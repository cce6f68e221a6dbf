//! Writes the report's sections that compare architectures and costs.

use super::document::{Block, Section, fact, row};
use crate::architecture::Deployment;
use crate::cost::{running, sum};
use crate::planner::Plan;
use crate::spelling::{amount, bytes, counted, dollars, span};

pub(super) fn architectures(plan: &Plan) -> Section {
    let line = |label: &str, cell: &dyn Fn(&Deployment) -> String| -> Vec<String> {
        [label.into()].into_iter().chain(plan.architectures.iter().map(cell)).collect()
    };
    let mut rows = vec![
        line("", &|deployment| deployment.architecture.to_string()),
        line("the peak", &|deployment| {
            if deployment.carries_peak { "fits" } else { "too much" }.into()
        }),
        line("requests/s", &|deployment| roughly(deployment.requests_per_second)),
        line("machines", &|deployment| {
            if deployment.carries_peak { roughly(deployment.machines) } else { "-".into() }
        }),
        line("a year", &|deployment| {
            if deployment.carries_peak {
                dollars(sum(&running(deployment, &plan.load)))
            } else {
                "-".into()
            }
        }),
        line("failure", &|deployment| deployment.failure.clone()),
        line("order", &|deployment| deployment.order.clone()),
        line("reveals", &|deployment| deployment.reveals.clone()),
    ];

    let mut note = format!(
        "This assumes that a server handles {} per second, and a batch has {}. The yearly cost \
         counts requests and machines, at the prices below. A database generates each id as a \
         column default, which needs neither.",
        counted(plan.load.server_rate, "request"),
        counted(plan.load.batch as f64, "id"),
    );

    let method = |deployment: &Deployment| {
        Some(fact(
            &deployment.architecture.to_string(),
            format!("timed {}", deployment.latency.as_ref()?.method),
        ))
    };
    let methods: Vec<_> = plan.architectures.iter().filter_map(method).collect();
    if methods.is_empty() {
        note += " --measure adds latencies.";
    } else {
        let median = |deployment: &Deployment| {
            deployment.latency.as_ref().map(|latency| span(latency.seconds))
        };
        rows.insert(
            1,
            line("latency", &|deployment| median(deployment).unwrap_or("not measured".into())),
        );
    }

    let mut blocks = vec![Block::Table(rows), Block::Paragraph(note)];
    blocks.extend((!methods.is_empty()).then_some(Block::Facts(methods)));
    Section::new("Architectures", blocks)
}

pub(super) fn cost(plan: &Plan) -> Section {
    let cost = &plan.cost;
    let mut terms = vec![row(&["item", "terms", "a year"])];
    for term in &cost.terms {
        terms.push(row(&[&term.name, &term.arithmetic, &dollars(term.dollars_per_year)]));
    }
    terms.push(row(&["total", "", &dollars(cost.dollars_per_year)]));
    let mut blocks = vec![Block::Table(terms)];
    if cost.ids_stored > 0.0 {
        blocks.extend([Block::Paragraph(storage_terms(plan)), keys(plan)]);
    }

    let mut savings = vec![row(&["change", "before - after", "saves a year"])];
    for term in &cost.savings {
        savings.push(row(&[&term.name, &term.arithmetic, &dollars(term.dollars_per_year)]));
    }
    blocks.extend((savings.len() > 1).then_some(Block::Table(savings)));
    Section::new("Cost in an average year", blocks)
}

pub(super) fn case_study(plan: &Plan) -> Option<Section> {
    let mut rows = vec![row(&["figure", "stated", "computed", "terms", "agrees"])];
    for claim in &plan.case_study {
        let [stated, computed] = [claim.stated, claim.computed].map(amount);
        let agrees = if claim.agrees { "yes" } else { "no" };
        rows.push(row(&[claim.figure, &stated, &computed, &claim.arithmetic, agrees]));
    }
    let note = "The stated cost of requests would require batches of 100,000 ids. These rows \
                leave out indexes and machines, which the cost below includes.";
    let blocks = vec![Block::Table(rows), Block::Paragraph(note.into())];
    (!plan.case_study.is_empty()).then(|| Section::new("The case study, recomputed", blocks))
}

fn roughly(number: f64) -> String {
    if number > 0.0 && number < 0.01 { "under 0.01".into() } else { amount(number) }
}

fn storage_terms(plan: &Plan) -> String {
    let Plan { cost, load, .. } = plan;
    let size = cost.size;
    let mut each = format!("{} + {} of index", bytes(size.value), bytes(size.primary_index));
    if load.references > 0.0 {
        each +=
            &format!(" + {} × {}", counted(load.references, "reference"), bytes(size.reference));
    }
    let copies =
        if load.copies > 1 { format!(" × {} copies", load.copies) } else { String::new() };
    format!(
        "Storage is {} on average × ({each}){copies}, as measured on {}.",
        counted(cost.ids_stored, "id"),
        load.database
    )
}

fn keys(plan: &Plan) -> Block {
    let cost = &plan.cost;
    let own = cost.storage_dollars();
    let mut rows = vec![row(&["stored as", "an id", "a year's ids", "a year", "difference"])];
    for option in &cost.keys {
        let difference = match option.dollars_per_year - own {
            _ if option.key == cost.key => "this plan".into(),
            more @ 0.0.. => format!("+{}", dollars(more)),
            less => format!("-{}", dollars(-less)),
        };
        let [each, yearly] = [option.bytes_per_id, option.bytes_per_year].map(bytes);
        let sum = dollars(option.dollars_per_year);
        rows.push(row(&[option.key.names().1, &each, &yearly, &sum, &difference]));
    }
    Block::Table(rows)
}
