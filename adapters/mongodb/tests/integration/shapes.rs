//! Every call of `Fields`, on documents in which each step of a path is present, null or missing.

use idgen::dual::{Change, Either, Known, New, Old, Update};
use idgen_mongodb::Fields;
use mongodb::Collection;
use mongodb::bson::{Bson, Document, doc};

use crate::server::database;

type Ids = Known<i32, i32>;

const EMPTY: Ids = Known { old: None, new: None };

/// What leads to the fields `old` and `new`.
const PREFIXES: [&str; 7] =
    ["", "a.", "a.b.", "a.$[x].", "a.$[x].b.", "a.b.$[x].", "a.$[x].b.$[y].c."];

/// A generated value. Each subdocument has `n: 1`, by which the app chooses elements.
#[derive(Clone)]
struct Shape {
    value: Option<Bson>,
    ids: Ids,
    /// The number of values on the way that are present, with this one.
    depth: usize,
    /// Whether the next step is null, and not missing.
    ends_in_null: bool,
}

/// All values from which these steps lead on, and a null and a missing one.
fn shapes(steps: &[&str]) -> Vec<Shape> {
    let absent =
        |value: Option<Bson>| Shape { ends_in_null: value.is_some(), value, ids: EMPTY, depth: 0 };
    let mut all = vec![absent(None), absent(Some(Bson::Null))];
    let Some((step, rest)) = steps.split_first() else {
        let values = |id| [None, Some(Bson::Null), Some(Bson::Int32(id))];
        for (old, new) in
            values(1).into_iter().flat_map(|old| values(2).map(|new| (old.clone(), new)))
        {
            let id = |value: &Option<Bson>| value.as_ref().and_then(Bson::as_i32);
            let ids = Known { old: id(&old).map(Old), new: id(&new).map(New) };
            let value = Some(subdocument([("old", old), ("new", new)]));
            all.push(Shape { value, ids, depth: 1, ends_in_null: false });
        }
        return all;
    };
    for inner in shapes(rest) {
        let value = match is_element(step) {
            true => Bson::Array(Vec::from_iter(inner.value)),
            false => subdocument([(*step, inner.value)]),
        };
        all.push(Shape { value: Some(value), depth: inner.depth + 1, ..inner });
    }
    all
}

fn subdocument<const N: usize>(fields: [(&str, Option<Bson>); N]) -> Bson {
    let fields = fields.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?)));
    Document::from_iter(fields.chain(doc! { "n": 1 })).into()
}

fn is_element(step: &str) -> bool {
    step.starts_with('$')
}

fn updates() -> impl Iterator<Item = Update<i32, i32>> {
    let changes = |id| [Change::Set(id), Change::Erase, Change::Keep];
    let all = changes(3).into_iter().flat_map(move |old| changes(4).map(|new| Update { old, new }));
    // No phase keeps both fields.
    all.filter(|update| *update != Update { old: Change::Keep, new: Change::Keep })
}

struct App<'a> {
    fields: Fields<i32, i32>,
    steps: Vec<&'a str>,
    orders: Collection<Document>,
}

impl App<'_> {
    /// The steps to the element of the last array.
    fn to_element(&self) -> &[&str] {
        &self.steps[..self.steps.iter().rposition(|step| is_element(step)).map_or(0, |at| at + 1)]
    }

    /// The element of the last array, or the order if the path has no array.
    fn element(&self, order: &Document) -> Option<Document> {
        let order = Bson::from(order);
        let found = self.to_element().iter().try_fold(&order, |value, step| match value {
            Bson::Array(elements) => elements.first(),
            _ => value.as_document()?.get(step),
        });
        found?.as_document().cloned()
    }

    fn check_in_memory(&self, order: &Document, ids: Ids) {
        let has_array = !self.to_element().is_empty();
        assert_eq!(self.fields.read(order).is_err(), has_array);
        assert_eq!(self.fields.insert(&mut order.clone(), ids).is_err(), has_array);
        let Some(element) = self.element(order) else { return };
        let fields = self.fields.element();
        assert_eq!(fields.read(&element).unwrap(), ids, "{order}");
        for update in updates() {
            let mut changed = element.clone();
            fields.apply(&mut changed, update).unwrap();
            assert_eq!(fields.read(&changed).unwrap(), update.apply(ids), "{order}");

            let mut changed = element.clone();
            let minted = update.apply(EMPTY);
            fields.insert(&mut changed, minted).unwrap();
            let expected = Known { old: minted.old.or(ids.old), new: minted.new.or(ids.new) };
            assert_eq!(fields.read(&changed).unwrap(), expected, "{order}");
        }
    }

    async fn check_filters(&self, order: &Document, ids: Ids) {
        self.orders.insert_one(order).await.unwrap();
        for (id, is_there) in
            [(Either::Old(Old(1)), ids.old.is_some()), (Either::New(New(2)), ids.new.is_some())]
        {
            let found = self.orders.find_one(self.fields.filter(id)).await.unwrap();
            assert_eq!(found.is_some(), is_there, "{order}");
        }
        self.orders.delete_many(doc! {}).await.unwrap();
    }

    async fn check_update(&self, order: &Document, shape: &Shape, update: Update<i32, i32>) {
        self.orders.insert_one(order).await.unwrap();
        let has_element = self.element(order).is_some();
        let is_refused = has_element && shape.ends_in_null && update.apply(EMPTY) != EMPTY;
        assert_eq!(self.write(update).await.is_err(), is_refused, "{order}, {update:?}");
        if is_refused {
            self.unset_null(&self.steps[..shape.depth]).await;
            self.write(update).await.unwrap();
        }
        let mut stored = self.orders.find_one_and_delete(doc! {}).await.unwrap().unwrap();
        stored.remove("_id");
        if has_element {
            let ids = self.fields.element().read(&self.element(&stored).unwrap());
            assert_eq!(ids.unwrap(), update.apply(shape.ids), "{order}, {update:?}");
        } else {
            assert_eq!(stored, *order);
        }
    }

    /// As the guide says, the filter requires the element.
    async fn write(&self, update: Update<i32, i32>) -> mongodb::error::Result<()> {
        let (filter, array_filters) = requiring(&[self.to_element(), &["n"]].concat(), &1.into());
        self.orders
            .update_one(filter, self.fields.update(update))
            .array_filters(array_filters)
            .await
            .map(drop)
    }

    /// The guide's write for a subdocument that is null.
    async fn unset_null(&self, steps: &[&str]) {
        let (filter, array_filters) = requiring(steps, &doc! { "$type": "null" }.into());
        let unset = doc! { "$unset": { steps.join("."): "" } };
        self.orders.update_one(filter, unset).array_filters(array_filters).await.unwrap();
    }
}

/// A filter and array filters that all apply a test to the field at the end of the steps.
fn requiring(steps: &[&str], test: &Bson) -> (Document, Vec<Document>) {
    let dotted = |steps: &[&str]| {
        Vec::from_iter(steps.iter().copied().filter(|step| !is_element(step))).join(".")
    };
    let elements = steps.iter().enumerate().filter(|(_, step)| is_element(step));
    let array_filters = elements.map(|(at, step)| {
        doc! { format!("{}.{}", step.trim_matches(['$', '[', ']']), dotted(&steps[at..])): test }
    });
    (doc! { dotted(steps): test }, array_filters.collect())
}

#[tokio::test]
async fn prop_each_call_works_or_the_write_of_the_guide_does() {
    let database = database().await;
    let mut orders = 0;
    for prefix in PREFIXES {
        let app = App {
            fields: Fields::new("orders", &format!("{prefix}old"), &format!("{prefix}new"))
                .unwrap(),
            steps: prefix.split_terminator('.').collect(),
            orders: database.collection("orders"),
        };
        for shape in shapes(&app.steps) {
            let Some(Bson::Document(order)) = &shape.value else { continue };
            app.check_in_memory(order, shape.ids);
            app.check_filters(order, shape.ids).await;
            for update in updates() {
                app.check_update(order, &shape, update).await;
            }
            orders += 1;
        }
    }
    assert_eq!(orders, 95);
}
