//! The formats in which a plan is stored.
//!
//! | format | stored as | used for |
//! |---|---|---|
//! | 1 | the plan's JSON | every plan that all releases can follow |
//! | 2 | an object with `format` and `plan` | plans with declared references or partitioned tables, and widenings |
//! | 3 | the same | plans whose twins have a mark of their own, because another migration shares their index |
//!
//! **Invariant:** an earlier release of idgen that would run a plan incorrectly cannot parse it.

use serde::Deserialize;

use super::{json, parsed};
use crate::Error;
use crate::schema::Plan;
use crate::schema::keys::MARK;

/// The latest format that this release knows.
const LATEST: u32 = 3;

#[derive(Deserialize)]
struct Header {
    format: Option<u32>,
}

#[derive(Deserialize)]
struct Wrapped {
    plan: Plan,
}

pub(super) fn write(plan: &Plan) -> Result<String, Error> {
    let mut plan = plan.clone();
    // Omit what each command derives from the database again.
    plan.forget_variants();
    plan.remove_transient_properties();
    let text = json(&plan)?;

    let has_partitions = (0..plan.tables.len()).any(|table| plan.is_partitioned(table));
    let has_marks = plan.indexes.iter().any(|index| plan.has(MARK.of(index.table, &index.name)));
    let format = if has_marks {
        3
    } else if plan.has_declared() || plan.widens() || has_partitions {
        2
    } else {
        return Ok(text);
    };

    // A release that knows only format 1 fails at `engine`, and quotes its value in the error.
    Ok(format!(
        r#"{{"format":{format},"engine":"format {format} needs a later idgen","plan":{text}}}"#
    ))
}

pub(super) fn read(text: &str) -> Result<Plan, Error> {
    match parsed::<Header>(text)?.format {
        None => parsed(text),
        Some(..=LATEST) => Ok(parsed::<Wrapped>(text)?.plan),
        Some(format) => Err(Error::Kept(format!(
            "the plan has format {format}, but this idgen knows only formats up to {LATEST}; use a \
             later idgen"
        ))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schema::keys::{KEPT_NAME, SCHEMA_DIGEST, TRIGGER_DIGEST, TWIN_NAME, VARIANT};
    use crate::schema::{DECLARED, Declared, example};

    #[test]
    fn declared_references_and_widenings_need_the_second_format() {
        let mut plan = example();
        assert_eq!(parsed::<Plan>(&write(&plan).unwrap()).unwrap(), plan);
        plan.set_json(DECLARED.of(1, "customer_id"), &Declared::default()).unwrap();
        let text = write(&plan).unwrap();
        assert_eq!(read(&text).unwrap(), plan);
        let refused = parsed::<Plan>(&text).unwrap_err().to_string();
        assert!(refused.contains("needs a later idgen"), "{refused}");
        let widening = Plan { target: crate::target::Target::bigint(), ..example() };
        assert!(parsed::<Plan>(&write(&widening).unwrap()).is_err());
        let later = read(r#"{"format":4}"#).unwrap_err().to_string();
        assert!(later.contains("format 4"), "{later}");
    }

    #[test]
    fn transient_properties_are_not_stored() {
        let mut plan = example();
        plan.set_text(SCHEMA_DIGEST, Some("1".into()));
        plan.set_text(TRIGGER_DIGEST, Some("2".into()));
        plan.set_text(TWIN_NAME.of("former_index"), Some("other".into()));
        plan.set_text(KEPT_NAME.of("former_index"), Some("other".into()));
        plan.set(VARIANT.of(1, "former_index"), true);

        assert_eq!(write(&plan).unwrap(), write(&example()).unwrap());
    }

    #[test]
    fn a_mark_needs_the_third_format_and_derived_names_are_not_stored() {
        let mut plan = example();
        plan.set_text(TWIN_NAME.of("customers_pkey"), Some("other".into()));
        assert_eq!(parsed::<Plan>(&write(&plan).unwrap()).unwrap(), example());
        plan.set_text(MARK.of(0, "customers_pkey"), Some("_new2".into()));
        let text = write(&plan).unwrap();
        assert_eq!(parsed::<Header>(&text).unwrap().format, Some(3));
        assert_eq!(read(&text).unwrap().mark(0, "customers_pkey"), "_new2");
    }
}
