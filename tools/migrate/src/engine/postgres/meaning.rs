//! Decides whether a query or an expression means the same on the new ids.
//!
//! The mapping keeps two things only: whether two ids are equal, and whether an id is NULL. So an id
//! may be selected, grouped, counted, tested for NULL, and compared with another id by `=` or `<>`.
//!
//! **Invariant:** any node that this file does not know is a fault if an id reaches it.

use std::collections::{BTreeMap, HashMap};

use super::Postgres;
use super::nodes::Node;
use super::partitions::tree_of;
use crate::Error;
use crate::engine::Dialect;
use crate::schema::Plan;
use crate::session::Session;

/// The built-in operators and functions that may take ids, by their object ids.
const HARMLESS: &str = "
SELECT oid::bigint, 'compares' FROM pg_operator WHERE oprname IN ('=', '<>') AND oprnamespace = 'pg_catalog'::regnamespace
UNION ALL SELECT oid::bigint, CASE WHEN proname ~ '^(count|num_)' THEN 'counts' ELSE 'packs' END FROM pg_proc
WHERE pronamespace = 'pg_catalog'::regnamespace AND proname ~
    '^(count|num_nulls|num_nonnulls|array_agg|row_to_json|to_jsonb{0,1}|jsonb{0,1}_(agg|build_array|build_object))$'";

const COMPARES: &str = "compares an id with another value";
const COMPUTES: &str = "passes an id to an operator, a function or a cast";
const MIXES: &str = "mixes ids with other values in one column";
const ORDERS: &str = "depends on the order of ids";

/// What an expression yields.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Value {
    /// Always NULL, which fits both ids and other values.
    Null,
    /// No id.
    Plain,
    Id,
    /// A value that has ids in it, such as an array or a polymorphic reference. It can be selected,
    /// but not compared.
    Packed,
}

impl Value {
    fn has_ids(self) -> bool {
        matches!(self, Self::Id | Self::Packed)
    }
}

/// The values of a relation's columns by their numbers. Missing columns are plain.
type Columns = BTreeMap<usize, Value>;

/// What the variables of one query refer to.
#[derive(Default)]
struct Scope {
    relations: Vec<Columns>,
    /// The queries of its WITH clause.
    named: HashMap<String, Columns>,
}

/// Follows the ids through the stored trees of views, checks and conditions.
#[derive(Default)]
pub(super) struct Meaning {
    /// The tables and the views with ids, by their object ids.
    relations: HashMap<usize, Columns>,
    harmless: HashMap<usize, String>,
    scopes: Vec<Scope>,
    /// The columns of the subquery that the current IN or ANY compares.
    compared: Columns,
    fault: Option<&'static str>,
}

impl Meaning {
    pub(super) async fn read(session: &mut Session, plan: &Plan) -> Result<Self, Error> {
        let number = |found: i64| usize::try_from(found).unwrap_or_default();
        let mut meaning = Self::default();
        for row in session.rows(HARMLESS, &[]).await? {
            meaning.harmless.insert(number(row.integer(0)?), row.text(1)?);
        }
        for carrier in &plan.carriers {
            let is_polymorphic = plan.declared(carrier).is_some_and(|it| it.when.is_some());
            let query = format!(
                "SELECT attrelid::bigint, attnum FROM pg_attribute WHERE attrelid IN {} AND attname = {}",
                tree_of(plan, carrier.table),
                Postgres.literal(&carrier.column.name)
            );
            for row in session.rows(&query, &[]).await? {
                let columns = meaning.relations.entry(number(row.integer(0)?)).or_default();
                let value = if is_polymorphic { Value::Packed } else { Value::Id };
                columns.insert(number(row.integer(1)?), value);
            }
        }
        Ok(meaning)
    }

    /// Returns why expressions about the rows of one relation would change their meaning.
    pub(super) fn fault_of_expression(
        &mut self,
        relation: i64,
        tree: &str,
    ) -> Option<&'static str> {
        let columns = self.columns_of(usize::try_from(relation).ok());
        // The condition of a trigger has two rows, OLD and NEW.
        self.scopes = vec![Scope { relations: vec![columns; 2], ..Scope::default() }];
        self.plain(&Node::parse(tree));
        self.scopes.clear();
        self.fault.take()
    }

    /// Returns why a view would change its meaning, and notes which of its columns have ids. Pass the
    /// views that it reads first.
    pub(super) fn fault_of_view(&mut self, view: i64, tree: &str) -> Option<&'static str> {
        for query in Node::parse(tree).items() {
            let columns = self.query(query);
            self.relations.insert(usize::try_from(view).unwrap_or_default(), columns);
        }
        self.fault.take()
    }

    /// Whether a column has ids. Columns count from 1.
    pub(super) fn has_ids(&self, relation: i64, column: usize) -> bool {
        self.columns_of(usize::try_from(relation).ok()).get(&column).is_some_and(|it| it.has_ids())
    }

    fn columns_of(&self, relation: Option<usize>) -> Columns {
        relation.and_then(|it| self.relations.get(&it)).cloned().unwrap_or_default()
    }

    fn refuse(&mut self, fault: &'static str) -> Value {
        self.fault.get_or_insert(fault);
        Value::Packed
    }

    fn query(&mut self, query: &Node<'_>) -> Columns {
        let depth = self.scopes.len();
        self.scopes.push(Scope::default());
        for named in query.field("cteList").items() {
            self.named_query(named, depth);
        }
        for entry in query.field("rtable").items() {
            let columns = self.relation(entry);
            self.scopes[depth].relations.push(columns);
        }
        let targets = query.field("targetList");
        let mut columns = self.list(targets);
        if !query.field("setOperations").is_none() {
            columns = self.union(query.field("setOperations"), depth);
        }
        let is_limited = ["limitCount", "limitOffset"].iter().any(|it| !query.field(it).is_none());
        let sorted = query.field("sortClause").items();
        if !is_limited && query.field("hasDistinctOn").text == "true" {
            // The leading expressions only form the groups. The others choose a row of each.
            let choosing = sorted.skip(query.field("distinctClause").items().count());
            self.order(choosing, targets, &columns);
        } else if is_limited || depth > 0 {
            self.order(sorted, targets, &columns);
        }
        for window in query.field("windowClause").items() {
            self.order(window.field("orderClause").items(), targets, &columns);
        }
        for part in query.except(&["cteList", "rtable", "targetList", "setOperations"]) {
            self.plain(part);
        }
        self.scopes.pop();
        columns
    }

    /// Reads a query of a WITH clause. A recursive one is read until its columns no longer change.
    fn named_query(&mut self, named: &Node<'_>, depth: usize) {
        let count = named.field("ctecolnames").items().count();
        let mut columns: Columns = (1..=count).map(|number| (number, Value::Null)).collect();
        loop {
            let name = named.field("ctename").text.to_owned();
            self.scopes[depth].named.insert(name, columns.clone());
            let found = self.query(named.field("ctequery"));
            let next = self.either_columns(&columns, &found);
            if next == columns {
                break;
            }
            columns = next;
        }
        let is_searched = !named.field("search_clause").is_none();
        if is_searched && columns.values().any(|it| it.has_ids()) {
            self.refuse(ORDERS);
        }
    }

    /// Reads an item of FROM.
    fn relation(&mut self, entry: &Node<'_>) -> Columns {
        for part in entry.except(&["subquery", "joinaliasvars", "groupexprs"]) {
            self.plain(part);
        }
        match entry.number("rtekind") {
            Some(0) => self.columns_of(entry.number("relid")),
            Some(1) => self.query(entry.field("subquery")),
            Some(2) => self.list(entry.field("joinaliasvars")),
            Some(6) => {
                let scope = self.scopes.iter().rev().nth(entry.number("ctelevelsup").unwrap_or(0));
                let found = scope.and_then(|it| it.named.get(entry.field("ctename").text)).cloned();
                found.unwrap_or_else(|| [(0, self.refuse(COMPUTES))].into())
            }
            // Since PostgreSQL 18, the expressions of GROUP BY form a relation.
            _ => self.list(entry.field("groupexprs")),
        }
    }

    /// Reads UNION, INTERSECT or EXCEPT.
    fn union(&mut self, node: &Node<'_>, depth: usize) -> Columns {
        if let Some(number) = node.number("rtindex") {
            return self.scopes[depth].relations.get(number - 1).cloned().unwrap_or_default();
        }
        let [left, right] = ["larg", "rarg"].map(|side| self.union(node.field(side), depth));
        self.either_columns(&left, &right)
    }

    /// Reads an ORDER BY that affects which rows or values a query yields.
    fn order<'a>(
        &mut self,
        clauses: impl Iterator<Item = &'a Node<'a>>,
        targets: &Node<'_>,
        columns: &Columns,
    ) {
        for clause in clauses {
            let is_it =
                |it: &Node<'_>| it.number("ressortgroupref") == clause.number("tleSortGroupRef");
            let value = targets.items().position(is_it).and_then(|at| columns.get(&(at + 1)));
            if value.is_some_and(|it| it.has_ids()) {
                self.refuse(ORDERS);
            }
        }
    }

    fn list(&mut self, list: &Node<'_>) -> Columns {
        (1..).zip(list.items().map(|item| self.value(item))).collect()
    }

    /// Reads a part that must not yield an id.
    fn plain(&mut self, node: &Node<'_>) -> Value {
        if self.value(node).has_ids() { self.refuse(COMPUTES) } else { Value::Plain }
    }

    /// The value of an expression that yields one of two values.
    fn either(&mut self, one: Value, other: Value) -> Value {
        match (one, other) {
            (Value::Null, value) | (value, Value::Null) => value,
            _ if one == other => one,
            _ => self.refuse(MIXES),
        }
    }

    fn either_columns(&mut self, one: &Columns, other: &Columns) -> Columns {
        let of = |number| other.get(number).copied().unwrap_or(Value::Plain);
        one.iter().map(|(number, value)| (*number, self.either(*value, of(number)))).collect()
    }

    fn value(&mut self, node: &Node<'_>) -> Value {
        match node.text {
            "VAR" => self.variable(node),
            "CONST" if node.field("constisnull").text == "true" => Value::Null,
            "PARAM" => {
                let found = node.number("paramid").and_then(|it| self.compared.get(&it));
                found.copied().unwrap_or(Value::Plain)
            }
            "TARGETENTRY" => self.value(node.field("expr")),
            "NULLTEST" => {
                self.value(node.field("arg"));
                Value::Plain
            }
            // Older versions leave out the suffix.
            "COALESCEEXPR" | "COALESCE" => {
                let values = self.list(node.field("args")).into_values();
                values.fold(Value::Null, |all, value| self.either(all, value))
            }
            "CASEEXPR" | "CASE" => {
                self.plain(node.field("arg"));
                let mut all = self.value(node.field("defresult"));
                for branch in node.field("args").items() {
                    self.plain(branch.field("expr"));
                    let result = self.value(branch.field("result"));
                    all = self.either(all, result);
                }
                all
            }
            "SUBLINK" => self.subquery(node),
            "OPEXPR" | "DISTINCTEXPR" => self.call(node, "opno"),
            "FUNCEXPR" => self.call(node, "funcid"),
            "AGGREF" => self.call(node, "aggfnoid"),
            "WINDOWFUNC" => self.call(node, "winfnoid"),
            _ => {
                let values: Vec<_> = node.items().map(|part| self.plain(part)).collect();
                if values.contains(&Value::Packed) { Value::Packed } else { Value::Plain }
            }
        }
    }

    fn variable(&mut self, node: &Node<'_>) -> Value {
        let scope = node.number("varlevelsup").and_then(|up| self.scopes.iter().rev().nth(up));
        let number = node.number("varno").and_then(|it| it.checked_sub(1));
        let Some(columns) = scope.zip(number).and_then(|(scope, at)| scope.relations.get(at))
        else {
            return self.refuse(COMPUTES);
        };
        match node.number("varattno") {
            // The number 0 stands for the whole row.
            Some(0) if columns.values().any(|it| it.has_ids()) => Value::Packed,
            number => number.and_then(|it| columns.get(&it)).copied().unwrap_or(Value::Plain),
        }
    }

    fn subquery(&mut self, node: &Node<'_>) -> Value {
        let columns = self.query(node.field("subselect"));
        let first = columns.get(&1).copied().unwrap_or(Value::Plain);
        let outer = std::mem::replace(&mut self.compared, columns);
        self.plain(node.field("testexpr"));
        self.compared = outer;
        match node.number("subLinkType") {
            // These are `(SELECT …)` and `ARRAY(SELECT …)`. The other kinds yield a boolean.
            Some(4) => first,
            Some(6) if first.has_ids() => Value::Packed,
            _ => Value::Plain,
        }
    }

    /// Reads the call of an operator or a function, whose object id is in the field `called`.
    fn call(&mut self, node: &Node<'_>, called: &str) -> Value {
        let arguments = self.list(node.field("args"));
        self.order(node.field("aggorder").items(), node.field("args"), &arguments);
        for part in node.except(&["args"]) {
            self.plain(part);
        }
        if !arguments.values().any(|it| it.has_ids()) {
            return Value::Plain;
        }
        let are_ids = arguments.values().all(|it| matches!(it, Value::Id | Value::Null));
        let kind = node.number(called).and_then(|it| self.harmless.get(&it));
        match kind.map(String::as_str) {
            Some("compares") if are_ids => Value::Plain,
            Some("compares") => self.refuse(COMPARES),
            Some("counts") => Value::Plain,
            Some(_) => Value::Packed,
            None => self.refuse(COMPUTES),
        }
    }
}
