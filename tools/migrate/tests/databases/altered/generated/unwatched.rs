//! Lists the changes that drop or disable the migration's triggers, each followed by a write.

use idgen_migrate::Phase;
use idgen_migrate::session::Engine;

use super::Scenario;
use super::changes::Change;
use super::model::{Table, on_new, on_old};

/// Each way has a kind of its own, so that a run makes such a change more often.
pub(super) const KINDS: [&str; 2] = ["lose a trigger", "lose all triggers"];

pub(super) fn of_table(scenario: &Scenario, table: &Table) -> Vec<Change> {
    let name = table.name;
    let mut losses = vec![(KINDS[1], format!("@ drop {name} all"), String::new())];
    losses
        .extend((0..4).map(|number| (KINDS[0], format!("@ drop {name} {number}"), String::new())));
    if scenario.engine == Engine::Postgres {
        let disable = format!("@ disable {name} all");
        losses.push((KINDS[0], format!("@ disable {name} 0"), String::new()));
        losses.push((KINDS[1], disable.clone(), String::new()));
        // A bulk loader does not know that a trigger was in the mode ALWAYS.
        losses.push((KINDS[1], disable, format!("; @ enable {name} all")));
    }
    let on_ids = table.objects.iter().filter(|it| it.columns.contains(&table.ids().name));
    let subjects = [table.ids().name, name].into_iter().chain(on_ids.map(|it| &*it.name));
    let subjects = Vec::from_iter(subjects.map(on_old));
    let mut changes = Vec::new();
    for (kind, before, after) in losses {
        changes.extend(writes(scenario, table).into_iter().map(|(sql, original)| Change {
            kind,
            table: name,
            subjects: subjects.clone(),
            sql: format!("{before}; {sql}{after}"),
            original,
            undo: String::new(),
            comes_first: false,
        }));
    }
    changes
}

/// Each write, with the statement that has the same effect on the original.
fn writes(scenario: &Scenario, table: &Table) -> Vec<(String, String)> {
    let (name, ids) = (table.name, table.ids());
    let set = |value: &str| format!("UPDATE {name} SET {} = {value} WHERE k = 2", ids.name);
    let by_old = match name {
        "users" => [
            table.insert(5),
            "UPDATE users SET body = 'later'".into(),
            "DELETE FROM users WHERE k = 4".into(),
        ],
        _ => [table.insert(3), on_old(&set("3")), format!("DELETE FROM {name} WHERE k = 1")],
    };
    let mut writes = Vec::from(by_old.map(|sql| (sql.clone(), sql)));
    if name != "users" && scenario.phase >= Phase::Swapped {
        let mut values = vec!["(SELECT id~ FROM users WHERE k = 3)"];
        values.extend((!ids.is_required).then_some("NULL"));
        writes.extend(values.into_iter().map(|it| (on_new(&set(it)), on_old(&set(it)))));
    }
    writes
}
