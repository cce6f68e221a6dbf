//! Formats the benchmark results as JSON.

use serde_json::{Value, json};

use super::Report;
use super::measure::THREADS;
use super::table::order;

pub(super) fn object(report: &Report) -> Value {
    let schemes = report.schemes.iter().map(|result| {
        let threads = THREADS.iter().zip(result.sustained);
        json!({
            "scheme": result.scheme.name.to_string(),
            "one_ns": result.one,
            "batch_ns": result.bulk,
            "sustained_per_second": threads
                .map(|(threads, rate)| json!({ "threads": threads, "ids": rate }))
                .collect::<Vec<_>>(),
            "bits": result.scheme.layout.width(),
            "layout": result.scheme.layout.to_string(),
            "text": result.scheme.text.name(),
            "capacity_per_second": result.limit,
            "order": order(result),
            "checked_ids": result.checked,
        })
    });

    let forms = report.forms.iter().map(|result| {
        json!({
            "form": result.form.name(),
            "write_ns": { "64": result.write[0], "128": result.write[1] },
            "read_ns": { "64": result.read[0], "128": result.read[1] },
        })
    });

    json!({
        "idgen": env!("CARGO_PKG_VERSION"),
        "at": report.at.to_string(),
        "quick": report.quick,
        "machine": {
            "processor": report.machine.processor,
            "threads": report.machine.threads,
            "memory_mib": report.machine.memory_mib,
            "system": report.machine.system,
            "compiler": report.machine.compiler,
        },
        "limits": {
            "atomic_addition_ns": report.limits.addition,
            "memset_16_bytes_ns": report.limits.memset,
        },
        "left_out": report.left_out,
        "schemes": schemes.collect::<Vec<_>>(),
        "forms": forms.collect::<Vec<_>>(),
    })
}
