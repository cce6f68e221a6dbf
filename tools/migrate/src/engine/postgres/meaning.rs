//! Decides whether a view, check or trigger condition means the same on the new ids, and so can be
//! moved to them. For example, `a.id = b.owner_id` does, but `id > 1000` does not.
//!
//! It walks the parse tree that the server stores (see `nodes`), whose kinds and fields have the
//! names of PostgreSQL's `parsenodes.h` and `primnodes.h`. A *fault* is a reason why the meaning
//! would change.
//!
//! A migration preserves only two things: whether two ids are equal, and whether an id is NULL. So
//! an id may be selected, grouped, counted, tested for NULL, and compared with another id by `=` or
//! `<>`.
//!
//! **Invariant:** any node that this file does not know is a fault if an id reaches it.

use std::collections::{BTreeMap, HashMap};

use serde::Deserialize;

use super::Postgres;
use super::nodes::Node;
use super::partitions::tree_of;
use crate::Error;
use crate::engine::Dialect;
use crate::schema::Plan;
use crate::session::Session;

/// The built-in operators and functions that may take ids, by their object ids.
const HARMLESS: &str = "
SELECT oid::bigint, 'compares' AS effect FROM pg_operator WHERE oprname IN ('=', '<>') AND oprnamespace = 'pg_catalog'::regnamespace
UNION ALL SELECT oid::bigint, CASE WHEN proname ~ '^(count|num_)' THEN 'counts' ELSE 'packs' END FROM pg_proc
WHERE pronamespace = 'pg_catalog'::regnamespace AND proname ~
    '^(count|num_nulls|num_nonnulls|array_agg|row_to_json|to_jsonb{0,1}|jsonb{0,1}_(agg|build_array|build_object))$'";

#[derive(Deserialize)]
struct HarmlessRow {
    oid: usize,
    effect: Effect,
}

/// What a harmless operator or function does with ids.
#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Effect {
    Compares,
    Counts,
    /// It puts them into an array or a JSON value.
    Packs,
}

// The values of `rtekind`, which says what an item of FROM is.
const RTE_RELATION: usize = 0;
const RTE_SUBQUERY: usize = 1;
const RTE_JOIN: usize = 2;
const RTE_CTE: usize = 6;

// The values of `subLinkType` for `(SELECT …)` and `ARRAY(SELECT …)`.
const EXPR_SUBLINK: usize = 4;
const ARRAY_SUBLINK: usize = 6;

// The faults.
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
    /// The items of its FROM clause.
    relations: Vec<Columns>,
    /// The queries of its WITH clause.
    ctes: HashMap<String, Columns>,
}

/// Follows the ids through the stored trees of views, checks and conditions.
#[derive(Default)]
pub(super) struct Meaning {
    /// The tables and the views with ids, by their object ids.
    relations: HashMap<usize, Columns>,
    /// The result of [`HARMLESS`].
    harmless: HashMap<usize, Effect>,
    /// The queries around the current node, from the outermost one inwards.
    scopes: Vec<Scope>,
    /// The columns of the subquery that the current IN or ANY compares.
    compared: Columns,
    /// The first fault in the current tree.
    fault: Option<&'static str>,
}

impl Meaning {
    /// Reads the harmless functions, and the columns that hold the plan's old ids.
    pub(super) async fn read(session: &mut Session, plan: &Plan) -> Result<Self, Error> {
        #[derive(Deserialize)]
        struct Attribute {
            attrelid: usize,
            attnum: usize,
        }

        let mut meaning = Self::default();
        for HarmlessRow { oid, effect } in session.rows_as(HARMLESS, &[]).await? {
            meaning.harmless.insert(oid, effect);
        }

        for carrier in &plan.carriers {
            let is_polymorphic =
                plan.declared(carrier).is_some_and(|declared| declared.when.is_some());
            let query = format!(
                "SELECT attrelid::bigint, attnum FROM pg_attribute WHERE attrelid IN {tree} AND attname = {column}",
                tree = tree_of(plan, carrier.table),
                column = Postgres.literal(&carrier.column.name)
            );
            let value = if is_polymorphic { Value::Packed } else { Value::Id };
            for Attribute { attrelid, attnum } in session.rows_as(&query, &[]).await? {
                meaning.relations.entry(attrelid).or_default().insert(attnum, value);
            }
        }
        Ok(meaning)
    }

    /// Returns why expressions about the rows of one relation would change their meaning.
    pub(super) fn fault_of_expression(
        &mut self,
        relation: usize,
        tree: &str,
    ) -> Option<&'static str> {
        let columns = self.columns_of(Some(relation));
        // The condition of a trigger has two rows, OLD and NEW.
        self.scopes = vec![Scope { relations: vec![columns; 2], ..Scope::default() }];
        self.expect_no_ids(&Node::parse(tree));
        self.scopes.clear();
        self.fault.take()
    }

    /// Returns why a view would change its meaning, and notes which of its columns have ids. Pass the
    /// views that it reads first.
    pub(super) fn fault_of_view(&mut self, view: usize, tree: &str) -> Option<&'static str> {
        for query in Node::parse(tree).items() {
            let columns = self.read_query(query);
            self.relations.insert(view, columns);
        }
        self.fault.take()
    }

    /// Whether a column has ids. Columns count from 1.
    pub(super) fn has_ids(&self, relation: usize, column: usize) -> bool {
        self.columns_of(Some(relation)).get(&column).is_some_and(|value| value.has_ids())
    }

    fn columns_of(&self, relation: Option<usize>) -> Columns {
        relation.and_then(|oid| self.relations.get(&oid)).cloned().unwrap_or_default()
    }

    /// Records a fault, unless an earlier one exists. Returns a value with which the walk can
    /// continue.
    fn record_fault(&mut self, fault: &'static str) -> Value {
        self.fault.get_or_insert(fault);
        Value::Packed
    }

    /// Reads a query, and returns what its columns yield.
    fn read_query(&mut self, query: &Node<'_>) -> Columns {
        let depth = self.scopes.len();
        self.scopes.push(Scope::default());

        // Read WITH and FROM first, because the rest refers to them.
        for cte in query.field("cteList").items() {
            self.read_cte(cte, depth);
        }
        for entry in query.field("rtable").items() {
            let columns = self.read_from_item(entry);
            self.scopes[depth].relations.push(columns);
        }

        let targets = query.field("targetList");
        let mut columns = self.read_list(targets);
        if !query.field("setOperations").is_none() {
            columns = self.read_set_operation(query.field("setOperations"), depth);
        }

        self.check_orders(query, &columns, depth);
        for part in query.except(&["cteList", "rtable", "targetList", "setOperations"]) {
            self.expect_no_ids(part);
        }
        self.scopes.pop();
        columns
    }

    /// Looks for an order of ids that decides which rows or values a query yields. The mere order of
    /// the outermost query's rows may change.
    fn check_orders(&mut self, query: &Node<'_>, columns: &Columns, depth: usize) {
        let targets = query.field("targetList");
        let sorted = query.field("sortClause").items();
        let is_limited =
            !query.field("limitCount").is_none() || !query.field("limitOffset").is_none();
        let is_subquery = depth > 0;

        if !is_limited && query.field("hasDistinctOn").text == "true" {
            // The leading expressions only form the groups. The others choose a row of each.
            let choosing = sorted.skip(query.field("distinctClause").items().count());
            self.refuse_sorting_by_ids(choosing, targets, columns);
        } else if is_limited || is_subquery {
            self.refuse_sorting_by_ids(sorted, targets, columns);
        }

        for window in query.field("windowClause").items() {
            self.refuse_sorting_by_ids(window.field("orderClause").items(), targets, columns);
        }
    }

    /// Reads a query of a WITH clause. A recursive one is read until its columns no longer change.
    fn read_cte(&mut self, cte: &Node<'_>, depth: usize) {
        let count = cte.field("ctecolnames").items().count();

        // A recursive query reads its own columns. Start them as NULL, which merges with anything.
        let mut columns: Columns = (1..=count).map(|number| (number, Value::Null)).collect();
        loop {
            let name = cte.field("ctename").text.to_owned();
            self.scopes[depth].ctes.insert(name, columns.clone());
            let found = self.read_query(cte.field("ctequery"));
            let next = self.merge_columns(&columns, &found);
            if next == columns {
                break;
            }
            columns = next;
        }

        // SEARCH DEPTH FIRST and SEARCH BREADTH FIRST sort the rows.
        let is_searched = !cte.field("search_clause").is_none();
        if is_searched && columns.values().any(|value| value.has_ids()) {
            self.record_fault(ORDERS);
        }
    }

    /// Reads an item of FROM.
    fn read_from_item(&mut self, entry: &Node<'_>) -> Columns {
        for part in entry.except(&["subquery", "joinaliasvars", "groupexprs"]) {
            self.expect_no_ids(part);
        }

        match entry.number("rtekind") {
            Some(RTE_RELATION) => self.columns_of(entry.number("relid")),
            Some(RTE_SUBQUERY) => self.read_query(entry.field("subquery")),
            Some(RTE_JOIN) => self.read_list(entry.field("joinaliasvars")),
            Some(RTE_CTE) => {
                // `ctelevelsup` counts the queries outwards from the current one, which is last.
                let scope = self.scopes.iter().rev().nth(entry.number("ctelevelsup").unwrap_or(0));
                let found =
                    scope.and_then(|scope| scope.ctes.get(entry.field("ctename").text)).cloned();
                // A query that cannot be found might yield anything, so it is a fault.
                found.unwrap_or_else(|| [(0, self.record_fault(COMPUTES))].into())
            }
            // Since PostgreSQL 18, the expressions of GROUP BY form a relation.
            _ => self.read_list(entry.field("groupexprs")),
        }
    }

    /// Reads UNION, INTERSECT or EXCEPT.
    fn read_set_operation(&mut self, node: &Node<'_>, depth: usize) -> Columns {
        // A leaf names an item of FROM, counted from 1. Any other node has two operands.
        if let Some(number) = node.number("rtindex") {
            return self.scopes[depth].relations.get(number - 1).cloned().unwrap_or_default();
        }
        let [left, right] =
            ["larg", "rarg"].map(|side| self.read_set_operation(node.field(side), depth));
        self.merge_columns(&left, &right)
    }

    /// Reads an ORDER BY that affects which rows or values a query yields.
    fn refuse_sorting_by_ids<'a>(
        &mut self,
        clauses: impl Iterator<Item = &'a Node<'a>>,
        targets: &Node<'_>,
        columns: &Columns,
    ) {
        for clause in clauses {
            let is_sort_key = |target: &Node<'_>| {
                target.number("ressortgroupref") == clause.number("tleSortGroupRef")
            };
            let Some(at) = targets.items().position(is_sort_key) else { continue };
            if columns.get(&(at + 1)).is_some_and(|value| value.has_ids()) {
                self.record_fault(ORDERS);
            }
        }
    }

    /// Reads a list of expressions as the columns of a relation.
    fn read_list(&mut self, list: &Node<'_>) -> Columns {
        (1..).zip(list.items().map(|item| self.read_expression(item))).collect()
    }

    /// Reads a part that must not yield an id.
    fn expect_no_ids(&mut self, node: &Node<'_>) -> Value {
        if self.read_expression(node).has_ids() {
            self.record_fault(COMPUTES)
        } else {
            Value::Plain
        }
    }

    /// Returns the `Value` of an expression that yields either `one` or `other`, as CASE and
    /// COALESCE do. Mixing ids with other values is a fault.
    fn merge(&mut self, one: Value, other: Value) -> Value {
        match (one, other) {
            (Value::Null, value) | (value, Value::Null) => value,
            _ if one == other => one,
            _ => self.record_fault(MIXES),
        }
    }

    /// Applies `merge` to each pair of columns.
    fn merge_columns(&mut self, one: &Columns, other: &Columns) -> Columns {
        let other_value = |number| other.get(number).copied().unwrap_or(Value::Plain);
        one.iter()
            .map(|(number, value)| (*number, self.merge(*value, other_value(number))))
            .collect()
    }

    /// Reads an expression, and returns what it yields.
    fn read_expression(&mut self, node: &Node<'_>) -> Value {
        match node.text {
            "VAR" => self.read_variable(node),
            "CONST" if node.field("constisnull").text == "true" => Value::Null,
            "PARAM" => {
                let found = node.number("paramid").and_then(|number| self.compared.get(&number));
                found.copied().unwrap_or(Value::Plain)
            }
            "TARGETENTRY" => self.read_expression(node.field("expr")),
            "NULLTEST" => {
                // Any value may be tested for NULL. Read the operand only for the faults inside it.
                self.read_expression(node.field("arg"));
                Value::Plain
            }
            // Older versions omit the suffix.
            "COALESCEEXPR" | "COALESCE" => {
                let values = self.read_list(node.field("args")).into_values();
                values.fold(Value::Null, |all, value| self.merge(all, value))
            }
            "CASEEXPR" | "CASE" => {
                self.expect_no_ids(node.field("arg"));
                let mut all = self.read_expression(node.field("defresult"));
                for branch in node.field("args").items() {
                    self.expect_no_ids(branch.field("expr"));
                    let result = self.read_expression(branch.field("result"));
                    all = self.merge(all, result);
                }
                all
            }
            "SUBLINK" => self.read_subquery(node),
            "OPEXPR" | "DISTINCTEXPR" => self.read_call(node, "opno"),
            "FUNCEXPR" => self.read_call(node, "funcid"),
            "AGGREF" => self.read_call(node, "aggfnoid"),
            "WINDOWFUNC" => self.read_call(node, "winfnoid"),
            // No id may reach any other kind of node.
            _ => {
                let values: Vec<_> = node.items().map(|part| self.expect_no_ids(part)).collect();

                // `expect_no_ids` returns `Packed` only after it has recorded a fault.
                if values.contains(&Value::Packed) { Value::Packed } else { Value::Plain }
            }
        }
    }

    /// The columns of the item of FROM that a variable refers to.
    fn relation_of(&self, variable: &Node<'_>) -> Option<&Columns> {
        // `varlevelsup` counts the queries outwards from the current one. `varno` counts from 1.
        let scope = self.scopes.iter().rev().nth(variable.number("varlevelsup")?)?;
        scope.relations.get(variable.number("varno")?.checked_sub(1)?)
    }

    /// Reads a reference to a column.
    fn read_variable(&mut self, node: &Node<'_>) -> Value {
        let Some(columns) = self.relation_of(node) else { return self.record_fault(COMPUTES) };

        match node.number("varattno") {
            // The number 0 stands for the whole row.
            Some(0) if columns.values().any(|value| value.has_ids()) => Value::Packed,
            Some(number) => columns.get(&number).copied().unwrap_or(Value::Plain),
            // A system column has a negative number.
            None => Value::Plain,
        }
    }

    fn read_subquery(&mut self, node: &Node<'_>) -> Value {
        let columns = self.read_query(node.field("subselect"));
        let first = columns.get(&1).copied().unwrap_or(Value::Plain);

        // In the comparison of IN or ANY, PARAM nodes stand for the subquery's columns.
        let outer = std::mem::replace(&mut self.compared, columns);
        self.expect_no_ids(node.field("testexpr"));
        self.compared = outer;

        match node.number("subLinkType") {
            Some(EXPR_SUBLINK) => first,
            Some(ARRAY_SUBLINK) if first.has_ids() => Value::Packed,
            // The other kinds yield a boolean.
            _ => Value::Plain,
        }
    }

    /// Reads the call of an operator or a function, whose object id is in the field `oid_field`.
    fn read_call(&mut self, node: &Node<'_>, oid_field: &str) -> Value {
        let arguments = self.read_list(node.field("args"));
        self.refuse_sorting_by_ids(node.field("aggorder").items(), node.field("args"), &arguments);
        for part in node.except(&["args"]) {
            self.expect_no_ids(part);
        }

        if !arguments.values().any(|value| value.has_ids()) {
            return Value::Plain;
        }
        let are_ids = arguments.values().all(|value| matches!(value, Value::Id | Value::Null));
        match node.number(oid_field).and_then(|oid| self.harmless.get(&oid)) {
            Some(Effect::Compares) if are_ids => Value::Plain,
            Some(Effect::Compares) => self.record_fault(COMPARES),
            Some(Effect::Counts) => Value::Plain,
            Some(Effect::Packs) => Value::Packed,
            None => self.record_fault(COMPUTES),
        }
    }
}
