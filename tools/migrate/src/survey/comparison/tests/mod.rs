//! Tables from situations to remedies. They need no server, because they compare a catalog that the
//! test has built.

mod shop;

use self::shop::Shop;
use super::{Difference, Remedy};
use crate::Phase::{self, Backfilled, Constrained, Contracted, Swapped};
use crate::schema::{Edit, Repair};
use crate::session::Engine::{self, MariaDb, Postgres};

/// A situation: what has happened to the [`Shop`], and the [`summary`] of each expected difference.
struct Case(fn(&mut Shop) -> &mut Shop, &'static [&'static str]);

/// Checks each case on a shop of its own, and reports all that fail.
#[track_caller]
fn check(engine: Engine, phase: Phase, cases: &[Case]) {
    let mut failures = Vec::new();
    for (row, Case(change, expected)) in (1..).zip(cases) {
        let differences = change(&mut Shop::new(engine, phase)).differences();
        let found = Vec::from_iter(differences.iter().map(summary));
        if found != *expected {
            failures.push(format!("case {row}: expected {expected:?}\n   found {found:?}"));
        }
    }
    assert!(failures.is_empty(), "{engine:?} at {phase}:\n{}", failures.join("\n"));
}

/// Describes what the migration does about a difference: the remedy, the edit of the plan, the
/// repairs of the database, and what it blocks. It omits the messages, which may be reworded.
fn summary(difference: &Difference) -> String {
    let mut parts = vec![format!("{:?}", difference.remedy)];
    if difference.drops.is_some() {
        parts.push("loses the original".into());
    }
    parts.extend(difference.edit.as_ref().map(describe_edit));
    if difference.addition.is_some() {
        parts.push("new twin".into());
    }

    let repairs = &difference.repairs;
    parts.extend(repairs.early.iter().map(describe_repair));
    parts.extend(repairs.late.iter().map(|repair| format!("later {}", describe_repair(repair))));

    match difference.blocks {
        None if difference.remedy == Remedy::Automatic => {}
        None => parts.push("only warns".into()),
        Some(Phase::Expanded) => {}
        Some(phase) => parts.push(format!("blocks {phase}")),
    }
    match difference.blocks_rollback_from {
        [] => {}
        phases if phases == Phase::ALL => parts.push("no rollback".into()),
        phases => parts.extend(phases.iter().map(|phase| format!("no rollback from {phase}"))),
    }
    parts.join(", ")
}

fn describe_edit(edit: &Edit) -> String {
    match edit {
        Edit::Index { name, now: None, .. } | Edit::ForeignKey { name, now: None, .. } => {
            format!("unplan {name}")
        }
        Edit::Index { now: Some(now), .. } => format!("plan {}", now.index.name),
        Edit::ForeignKey { now: Some(now), .. } => format!("plan {}{}", now.name, now.clauses),
        Edit::Nullable { nullable: true, .. } => "plan NULL".into(),
        other => format!("{other:?}"),
    }
}

fn describe_repair(repair: &Repair) -> String {
    match repair {
        Repair::RenameIndex { from, to, .. } | Repair::RenameForeignKey { from, to, .. } => {
            format!("rename {from} to {to}")
        }
        Repair::DropIndex { name, .. } | Repair::DropForeignKey { name, .. } => {
            format!("drop {name}")
        }
        Repair::CreateIndex { name, .. } | Repair::CreateForeignKey { name, .. } => {
            format!("create {name}")
        }
        Repair::ValidateForeignKey { name, .. } => format!("validate {name}"),
        Repair::SetNullable { column, .. } => format!("alter {column}"),
        Repair::CopySetting { .. } => format!("{repair:?}"),
    }
}

#[test]
fn what_the_migration_has_done_is_no_difference() {
    for engine in [Postgres, MariaDb] {
        for phase in Phase::ALL {
            if Phase::Planned < phase && phase < Contracted {
                check(engine, phase, &[Case(|shop| shop, &[])]);
            }
        }
    }
}

#[test]
#[rustfmt::skip]
fn an_interrupted_phase_explains_what_is_missing() {
    check(Postgres, Backfilled, &[
        Case(|shop| shop.interrupt(Constrained).add_index("ix_new", "customer_id_new"), &[]),
    ]);

    check(Postgres, Constrained, &[
        Case(|shop| shop.interrupt(Backfilled).remove("fk_new").remove("ix_new"), &[]),
        Case(|shop| shop.interrupt(Swapped).remove("fk_new"), &[]),
        Case(|shop| shop.interrupt(Swapped).swap(), &[]),
        // The keys have not moved yet, so the swap has not dropped the original.
        Case(|shop| shop.interrupt(Swapped).remove("fk"), &["Adopt, unplan fk, drop fk_new"]),
    ]);

    check(MariaDb, Swapped, &[
        Case(|shop| shop.interrupt(Contracted).remove("fk").remove("ix").allow_null("customer_id"),
             &[]),
        // Nothing may keep the last phase from ending.
        Case(|shop| shop.interrupt(Contracted).add_index("other", "customer_id"),
             &["Adopt, new twin, only warns"]),
    ]);
}

#[test]
#[rustfmt::skip]
fn a_foreign_key_follows_the_side_that_the_app_has_changed() {
    check(Postgres, Constrained, &[
        Case(|shop| shop.remove("fk"), &["Adopt, unplan fk, drop fk_new"]),
        Case(|shop| shop.remove("fk_new"), &["Adopt, loses the original, unplan fk, drop fk"]),
        Case(|shop| shop.rename("fk", "by"), &["Adopt, plan by, rename fk_new to by_new"]),
        Case(|shop| shop.rename("fk_new", "by_new"),
             &["Adopt, plan by, rename fk to by, no rollback from constrained"]),
        Case(|shop| shop.on_delete("fk", "CASCADE"),
             &["Adopt, plan fk ON DELETE CASCADE, new twin, drop fk_new"]),
        Case(|shop| shop.on_delete("fk_new", "CASCADE"),
             &["Adopt, plan fk ON DELETE CASCADE, drop fk, later create fk, no rollback from constrained"]),
        Case(|shop| shop.mark_not_valid("fk_new"), &["Automatic, later validate fk_new"]),
        Case(|shop| shop.mark_not_valid("fk_new").mark_not_valid("fk"), &[]),
        Case(|shop| shop.add_referring_table(), &["Adopt, new twin"]),
    ]);
}

#[test]
#[rustfmt::skip]
fn both_sides_of_a_foreign_key_must_agree() {
    check(Postgres, Constrained, &[
        Case(|shop| shop.remove("fk").remove("fk_new"), &["Adopt, unplan fk"]),
        Case(|shop| shop.rename("fk", "by").rename("fk_new", "by_new"),
             &["Adopt, plan by, no rollback from constrained"]),
        Case(|shop| shop.rename("fk", "by").rename("fk_new", "other"),
             &["Reconcile, no rollback from constrained"]),
        Case(|shop| shop.rename("fk", "by").remove("fk_new"), &["Reconcile"]),
        Case(|shop| shop.on_delete("fk", "CASCADE").on_delete("fk_new", "CASCADE"),
             &["Adopt, plan fk ON DELETE CASCADE"]),
        Case(|shop| shop.on_delete("fk", "CASCADE").on_delete("fk_new", "RESTRICT"),
             &["Reconcile, no rollback from constrained, no rollback from swapped"]),
    ]);
}

#[test]
#[rustfmt::skip]
fn a_foreign_key_may_be_replaced_by_dropping_its_twin() {
    check(Postgres, Constrained, &[
        Case(|shop| shop.remove("fk_new").on_delete("fk", "CASCADE"),
             &["Adopt, plan fk ON DELETE CASCADE, new twin, drop fk_new"]),
        Case(|shop| shop.rename("fk_new", "by").on_delete("by", "CASCADE"),
             &["Adopt, loses the original, unplan fk, drop fk, no rollback from constrained"]),
    ]);

    check(Postgres, Swapped, &[
        Case(|shop| shop.remove("fk_new").add_foreign_key("fk", "customer_id"),
             &["Adopt, plan fk, new twin, drop fk_new"]),
        // The app's foreign key has the twin's name, and must not be dropped in its place.
        Case(|shop| shop.remove("fk_new").add_foreign_key("fk_new", "customer_id"),
             &["Adopt, plan fk_new, new twin, no rollback from swapped"]),
    ]);
}

#[test]
#[rustfmt::skip]
fn only_postgres_drops_the_original_foreign_keys_in_the_swap() {
    check(Postgres, Swapped, &[
        Case(|shop| shop.on_delete("fk_new", "CASCADE"),
             &["Adopt, plan fk ON DELETE CASCADE, drop fk, no rollback from constrained"]),
        Case(|shop| shop.rename("fk_new", "by_new"),
             &["Adopt, plan by, rename fk to by, no rollback from swapped"]),
    ]);

    check(MariaDb, Swapped, &[
        Case(|shop| shop.remove("fk"), &["Adopt, unplan fk, drop fk_new"]),
        Case(|shop| shop.on_delete("fk_new", "CASCADE"),
             &["Adopt, plan fk ON DELETE CASCADE, drop fk, later create fk, no rollback from constrained"]),
    ]);
}

#[test]
#[rustfmt::skip]
fn a_detail_that_an_earlier_release_did_not_plan_only_warns() {
    check(Postgres, Constrained, &[
        Case(|shop| shop.list_cleared("fk"), &["Adopt, plan fk, new twin, drop fk_new"]),
        Case(|shop| shop.list_cleared("fk").forget_details(),
             &["Adopt, plan fk, new twin, drop fk_new, only warns"]),
        Case(|shop| shop.on_delete("fk", "CASCADE").forget_details(),
             &["Adopt, plan fk ON DELETE CASCADE, new twin, drop fk_new"]),
    ]);
}

#[test]
#[rustfmt::skip]
fn an_index_without_a_twin_only_changes_the_plan() {
    check(Postgres, Backfilled, &[
        Case(|shop| shop.remove("ix"), &["Automatic, unplan ix"]),
        Case(|shop| shop.rename("ix", "by"), &["Automatic, plan by"]),
        Case(|shop| shop.make_unique("ix"), &["Automatic, plan ix"]),
    ]);
}

#[test]
#[rustfmt::skip]
fn an_index_follows_the_side_that_the_app_has_changed() {
    check(Postgres, Constrained, &[
        Case(|shop| shop.remove("ix"), &["Adopt, unplan ix, later drop ix_new"]),
        Case(|shop| shop.remove("ix_new"),
             &["Adopt, loses the original, unplan ix, later drop ix"]),
        Case(|shop| shop.remove("ix").remove("ix_new"), &["Automatic, unplan ix"]),
        Case(|shop| shop.rename("ix", "by"), &["Adopt, plan by, rename ix_new to by_new"]),
        Case(|shop| shop.rename("ix_new", "by"),
             &["Adopt, plan by, rename by to by_new, rename ix to by, no rollback from constrained"]),
        Case(|shop| shop.make_unique("ix"),
             &["Adopt, plan ix, rename ix_new to ix_new_idgen_outdated, \
                 later drop ix_new_idgen_outdated"]),
        Case(|shop| shop.make_unique("ix_new"),
             &["Adopt, plan ix, rename ix to ix_idgen_outdated, later create ix, \
                 later drop ix_idgen_outdated, no rollback from constrained"]),
        Case(|shop| shop.make_unique("ix").remove("ix_new"), &["Reconcile"]),
        Case(|shop| shop.add_index("other", "customer_id"), &["Adopt, new twin"]),
    ]);
}

#[test]
#[rustfmt::skip]
fn mariadb_keeps_the_only_index_of_a_foreign_key() {
    check(MariaDb, Constrained, &[
        Case(|shop| shop.remove("ix_new"), &["Undo"]),
        Case(|shop| shop.remove("ix_new").remove("fk_new"),
             &["Adopt, loses the original, unplan fk, drop fk",
               "Adopt, loses the original, unplan ix, later drop ix"]),
    ]);
}

#[test]
#[rustfmt::skip]
fn a_missing_new_column_costs_no_original() {
    for engine in [Postgres, MariaDb] {
        check(engine, Constrained, &[
            Case(|shop| shop.drop_new_column(), &["Restore, no rollback"]),
            Case(|shop| shop.rename_new_column(), &["Undo, no rollback"]),
            Case(|shop| shop.drop_new_column().remove("ix"),
                 &["Restore, no rollback", "Automatic, unplan ix"]),
        ]);
    }
}

#[test]
#[rustfmt::skip]
fn a_primary_key_may_only_be_renamed() {
    check(Postgres, Backfilled, &[
        Case(|shop| shop.rename("pk", "key"), &["Automatic, plan key, no rollback from swapped"]),
    ]);

    check(Postgres, Constrained, &[
        Case(|shop| shop.rename("pk", "key"),
             &["Adopt, plan key, rename pk_new to key_new, rename pk_old to key_old, \
                 no rollback from swapped"]),
        Case(|shop| shop.remove("pk"), &["Undo, no rollback from swapped"]),
        Case(|shop| shop.rename("pk_new", "other"),
             &["Undo, no rollback from constrained, no rollback from swapped"]),
    ]);
}

#[test]
#[rustfmt::skip]
fn a_column_follows_not_null_but_no_default() {
    check(Postgres, Backfilled, &[
        Case(|shop| shop.allow_null("customer_id"), &["Adopt, plan NULL"]),
    ]);

    check(Postgres, Constrained, &[
        Case(|shop| shop.allow_null("customer_id"), &["Adopt, plan NULL, alter customer_id_new"]),
        Case(|shop| shop.allow_null("customer_id_new"),
             &["Adopt, loses the original, plan NULL, alter customer_id"]),
        Case(|shop| shop.allow_null("customer_id").allow_null("customer_id_new"),
             &["Adopt, plan NULL"]),
        Case(|shop| shop.allow_null("id_new"), &["Undo"]),
        Case(|shop| shop.set_default("customer_id"), &["Repeat, blocks verified"]),
        Case(|shop| shop.set_default("customer_id").set_default("customer_id_new"), &["Repeat, blocks swapped"]),
    ]);
}

#[test]
#[rustfmt::skip]
fn the_app_must_not_take_the_name_of_a_twin() {
    check(Postgres, Backfilled, &[
        Case(|shop| shop.add_index("ix_new", "total"),
             &["Undo, blocks constrained, no rollback from constrained"]),
        Case(|shop| shop.add_foreign_key("fk_new", "customer_id_new"),
             &["Undo, blocks constrained, no rollback from constrained"]),
    ]);
}
