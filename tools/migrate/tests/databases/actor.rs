//! One simulated app process in the load tests. It follows the migration's phase.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use idgen_core::clock::{Clock, SystemClock};
use idgen_migrate::app::{Either, Known, Live, Moment, New, Old};
use idgen_migrate::session::{Engine, Session};
use idgen_migrate::{Error, Phase};
use idgen_testkit::SplitMix64;

use crate::load::Counts;
use crate::mint::{Customer, Mint};
use crate::record::Record;
use crate::shop::{Path, literal, now};

/// A simulated app process, with one session and its own customers.
pub(crate) struct Actor {
    pub(crate) session: Session,
    pub(crate) live: Arc<Live>,
    pub(crate) mint: Mint,
    pub(crate) path: Path,
    pub(crate) number: u64,
    pub(crate) random: SplitMix64,
    pub(crate) customers: Vec<Customer>,
    pub(crate) counts: Arc<Counts>,
    pub(crate) record: Arc<Record>,
    pub(crate) orders: u64,
    /// The number of consecutive failed attempts. The test fails when it reaches `patience`.
    pub(crate) misses: u32,
    pub(crate) patience: u32,
    /// When the first failed attempt began.
    pub(crate) failing_since: Option<Duration>,
}

impl Actor {
    /// Works until it is stopped.
    pub(crate) async fn run(mut self, stop: Arc<AtomicBool>) {
        let mut turn = 0_u64;
        while !stop.load(Ordering::Relaxed) {
            let moment = self.moment(turn).await;
            turn += 1;
            // Actor 0 acts as an old version of the app, which writes only old ids. It stops doing
            // so at `swapped`, because such writes would keep the migration from advancing.
            let moment = match self.number == 0 && moment.phase() < Phase::Swapped {
                true => Moment::of(Phase::Planned),
                false => moment,
            };
            let began = SystemClock.monotonic();
            match self.random.below(20) {
                0..5 => self.join(moment).await,
                5..9 => self.order(moment).await,
                9..11 => self.rename(moment).await,
                11..13 => self.refer(moment).await,
                13..15 => self.give(moment).await,
                15..16 => self.leave(moment).await,
                _ => self.read(moment).await,
            }
            let began = self.failing_since.unwrap_or(began);
            self.failing_since = (self.misses > 0).then_some(began);
            let took = (SystemClock.monotonic() - began).as_millis();
            self.counts.slowest.fetch_max(u64::try_from(took).unwrap(), Ordering::Relaxed);
            tokio::time::sleep(Duration::from_millis(2)).await;
        }
    }

    /// Returns the migration's phase for the next request.
    ///
    /// The phase is cached. It is refreshed on every tenth request, and whenever the cached value
    /// has expired, as can happen on a slow machine.
    ///
    /// A refresh also reports to the migration that this app now follows the phase it has read. So
    /// refresh only between requests, when no request can still be using an earlier phase.
    async fn moment(&self, turn: u64) -> Moment {
        if turn.is_multiple_of(10) {
            let _ = self.live.refresh().await;
        }
        loop {
            match self.live.moment() {
                Ok(moment) => return moment,
                Err(_) => {
                    let _ = self.live.refresh().await;
                }
            }
        }
    }

    fn engine(&self) -> Engine {
        self.session.engine()
    }

    /// Picks one of this actor's customers at random, and returns it with its index. Returns `None`
    /// if the actor cannot address that customer, because it lacks the id (old or new) that the
    /// current phase requires.
    async fn own_customer(&mut self, moment: Moment) -> Option<(usize, Customer)> {
        let len = u64::try_from(self.customers.len()).unwrap();
        let index = usize::try_from(self.random.below(len.max(1))).unwrap();
        let known = self.customers.get(index)?.clone();
        let known = self.with_new_id(moment, known).await?;
        self.customers[index] = known.clone();
        moment.choose(known.clone()).map(|_| (index, known))
    }

    /// Picks a random customer to refer to. The customer may belong to another actor, which can
    /// delete it at any moment.
    async fn friend(&mut self, moment: Moment) -> Option<Customer> {
        if self.random.below(2) == 0 {
            return self.own_customer(moment).await.map(|(_, known)| known);
        }
        let known = self.record.random_customer(&mut self.random)?;
        let known = self.with_new_id(moment, known).await?;
        moment.choose(known.clone()).map(|_| known)
    }

    /// Returns the customer with its new id filled in, if the database has one by now. Returns
    /// `None` if the customer was deleted.
    async fn with_new_id(&mut self, moment: Moment, mut known: Customer) -> Option<Customer> {
        let knows = moment.columns() == (true, true) && moment.phase().knows_new();
        let Some(Old(old)) = known.old.clone().filter(|_| known.new.is_none() && knows) else {
            return Some(known);
        };
        let column = if self.path == Path::FlakeToUuid && self.engine() != Engine::Postgres {
            "lower(hex(id_new))"
        } else if self.engine() == Engine::Postgres {
            "id_new::text"
        } else {
            "id_new"
        };
        let query =
            format!("SELECT {column} FROM customers WHERE id = {}", self.literal(&old, false));
        let Some(row) = self.session.row(&query, &[]).await.unwrap() else {
            assert!(self.record.has_left(&known), "{old} is gone, and no actor deleted it");
            return None;
        };
        known.new = row.optional(0).map(New);
        Some(known)
    }

    fn literal(&self, id: &str, new: bool) -> String {
        literal(self.engine(), self.path, id, new)
    }

    /// Returns the columns and values to write so that `column` refers to this customer in the
    /// current phase.
    fn reference_cells(
        &self,
        moment: Moment,
        column: &str,
        known: &Customer,
    ) -> Vec<(String, String)> {
        let write = moment.write(known.clone()).unwrap();
        let old = write.old.map(|Old(id)| (column.to_owned(), self.literal(&id, false)));
        let new = write.new.map(|New(id)| (format!("{column}_new"), self.literal(&id, true)));
        old.into_iter().chain(new).collect()
    }

    /// Returns an SQL condition that selects the rows in which `column` holds this customer's id.
    fn condition_for(&self, moment: Moment, column: &str, known: &Customer) -> String {
        match moment.choose(known.clone()).unwrap() {
            Either::Old(Old(id)) => format!("{column} = {}", self.literal(&id, false)),
            Either::New(New(id)) => format!("{column}_new = {}", self.literal(&id, true)),
        }
    }

    async fn join(&mut self, moment: Moment) {
        let mut me = self.mint.mint(moment);
        let mut cells = Vec::new();
        if self.path.counts() {
            me.old = None;
        }
        // `self.mint` has decided whether the row gets its old id, its new id, or both.
        let (old, new) = (me.old.as_ref(), me.new.as_ref());
        cells.extend(old.map(|Old(id)| ("id".to_owned(), self.literal(id, false))));
        cells.extend(new.map(|New(id)| ("id_new".to_owned(), self.literal(id, true))));
        let referrer = self.own_customer(moment).await.map(|(_, known)| known);
        if let Some(referrer) = &referrer {
            cells.extend(self.reference_cells(moment, "referred_by", referrer));
        }
        cells.push(("name".into(), format!("'of app {}'", self.number)));
        cells.push(("created_at".into(), now(self.engine()).into()));
        let (columns, values): (Vec<_>, Vec<_>) = cells.into_iter().unzip();
        let sql = format!(
            "INSERT INTO customers ({}) VALUES ({})",
            columns.join(", "),
            values.join(", ")
        );
        let wants_old = self.path.counts() && moment.columns().0;
        let (mut done, mut old) = (false, None);
        for _ in 0..self.attempts() {
            let inserted = match wants_old {
                true => crate::server::insert_returning_id(&mut self.session, &sql).await,
                false => self.session.rows(&sql, &[]).await,
            };
            match inserted {
                Ok(rows) => {
                    old = rows.first().and_then(|row| row.optional(0));
                    done = true;
                    break;
                }
                Err(error) => {
                    if self.gone(&error, &sql, referrer.as_slice()) {
                        self.misses = 0;
                        return;
                    }
                }
            }
        }
        if !done {
            self.missed(&sql);
            return;
        }
        self.misses = 0;
        if wants_old {
            me.old = old.map(Old);
        }
        self.counts.writes.fetch_add(1, Ordering::Relaxed);
        if me.new.is_none() {
            self.counts.triggered.fetch_add(1, Ordering::Relaxed);
        }
        self.record.joins(&me);
        self.customers.push(me);
    }

    async fn order(&mut self, moment: Moment) {
        let Some((_, customer)) = self.own_customer(moment).await else { return };
        self.orders += 1;
        let number = self.orders * 100 + self.number;
        let (columns, values): (Vec<_>, Vec<_>) =
            self.reference_cells(moment, "customer_id", &customer).into_iter().unzip();
        let (columns, values) = (columns.join(", "), values.join(", "));
        let friend = self.friend(moment).await;
        let gift = match &friend {
            Some(friend) => self.reference_cells(moment, "gift_for", friend),
            None => Vec::new(),
        };
        let (mut gift_columns, mut gift_values) = (String::new(), String::new());
        for (column, value) in gift {
            gift_columns += &format!(", {column}");
            gift_values += &format!(", {value}");
        }
        let sql = [
            format!(
                "INSERT INTO orders ({columns}, number, note) VALUES ({values}, {number}, 'new')"
            ),
            format!(
                "INSERT INTO order_lines ({columns}, number, line, quantity{gift_columns}) \
                 VALUES ({values}, {number}, 1, 1{gift_values})"
            ),
            format!(
                "INSERT INTO shipments ({columns}, number, line) VALUES ({values}, {number}, 1)"
            ),
        ];
        let named: Vec<_> = [customer].into_iter().chain(friend).collect();
        self.transaction(&sql, &named).await;
    }

    async fn rename(&mut self, moment: Moment) {
        let Some((_, customer)) = self.own_customer(moment).await else { return };
        let condition = self.condition_for(moment, "id", &customer);
        let sql = format!("UPDATE customers SET name = 'renamed' WHERE {condition}");
        self.transaction(&[sql], &[]).await;
    }

    async fn refer(&mut self, moment: Moment) {
        let Some((_, customer)) = self.own_customer(moment).await else { return };
        // On SQLite, refer only to this actor's own customers. Another actor's customer could be
        // deleted meanwhile, and our SQLite trigger would accept the dangling reference. The
        // trigger has to be lenient because this table refers to itself: the statement that writes
        // a reference might insert the referenced row later.
        let referrer = match self.engine() {
            Engine::Sqlite => self.own_customer(moment).await.map(|(_, known)| known),
            _ => self.friend(moment).await,
        };
        let Some(referrer) = referrer else { return };
        let set: Vec<_> = self
            .reference_cells(moment, "referred_by", &referrer)
            .into_iter()
            .map(|(column, value)| format!("{column} = {value}"))
            .collect();
        let condition = self.condition_for(moment, "id", &customer);
        let sql = format!("UPDATE customers SET {} WHERE {condition}", set.join(", "));
        self.transaction(&[sql], &[referrer]).await;
    }

    async fn give(&mut self, moment: Moment) {
        let Some((_, customer)) = self.own_customer(moment).await else { return };
        let condition = self.condition_for(moment, "customer_id", &customer);
        let (old, new) = moment.columns();
        let mut set = String::from("quantity = 3");
        for (there, column) in [(old, "gift_for"), (new, "gift_for_new")] {
            set += &if there { format!(", {column} = NULL") } else { String::new() };
        }
        let sql = format!("UPDATE order_lines SET {set} WHERE {condition}");
        self.transaction(&[sql], &[]).await;
    }

    async fn leave(&mut self, moment: Moment) {
        let Some((index, customer)) = self.own_customer(moment).await else { return };
        let condition = self.condition_for(moment, "id", &customer);
        // Note the deletion in the shared record before running it. As soon as it commits, another
        // actor may get a foreign key error, and will check the record for the cause.
        self.record.leaves(&customer);
        let sql = format!("DELETE FROM customers WHERE {condition}");
        if self.transaction(&[sql], &[]).await {
            self.customers.swap_remove(index);
        } else {
            self.record.stays(&customer);
        }
    }

    async fn read(&mut self, moment: Moment) {
        let Some((_, customer)) = self.own_customer(moment).await else { return };
        let condition = self.condition_for(moment, "id", &customer);
        let found =
            self.session.rows(&format!("SELECT name FROM customers WHERE {condition}"), &[]).await;
        let found = found.unwrap();
        if let Known { old: Some(old), new: Some(new) } = customer
            && moment.columns() == (true, true)
            && moment.phase() >= Phase::Constrained
        {
            // Make a shadow read: repeat the query with the other id, which has an index by now.
            // Both reads must agree, because no other actor renames this customer.
            let other = match moment.phase().reads() {
                idgen_migrate::Reads::Old => Known { old: None, new: Some(new) },
                idgen_migrate::Reads::New => Known { old: Some(old), new: None },
            };
            let condition = self.condition_for(moment, "id", &other);
            let shadow = self
                .session
                .rows(&format!("SELECT name FROM customers WHERE {condition}"), &[])
                .await;
            assert!(self.live.compare(&found, &shadow.unwrap()), "{condition}");
        }
        self.counts.reads.fetch_add(1, Ordering::Relaxed);
    }

    /// Runs the statements in one transaction, and returns whether it succeeded. Retries after
    /// errors that are documented as retryable. `named` lists the customers that the statements
    /// refer to.
    async fn transaction(&mut self, sql: &[String], named: &[Customer]) -> bool {
        'again: for _ in 0..self.attempts() {
            let begin = if self.engine() == Engine::Sqlite { "BEGIN IMMEDIATE" } else { "BEGIN" };
            if let Err(error) = self.session.run(begin).await {
                self.gone(&error, begin, &[]);
                continue;
            }
            for statement in sql {
                if let Err(error) = self.session.run(statement).await {
                    let _ = self.session.run("ROLLBACK").await;
                    if self.gone(&error, statement, named) {
                        self.misses = 0;
                        return false;
                    }
                    continue 'again;
                }
            }
            match self.session.run("COMMIT").await {
                Ok(()) => {
                    self.counts.writes.fetch_add(1, Ordering::Relaxed);
                    self.misses = 0;
                    return true;
                }
                Err(error) => {
                    self.gone(&error, "COMMIT", &[]);
                }
            }
        }
        self.missed(&sql.join("; "));
        false
    }

    /// The number of attempts that a request makes at its transaction.
    ///
    /// SQLite gets only one attempt, because the phase can change while a writer waits for the
    /// lock. The actor then starts a new request, with SQL for the current phase.
    fn attempts(&self) -> u32 {
        if self.engine() == Engine::Sqlite { 1 } else { 50 }
    }

    fn missed(&mut self, sql: &str) {
        self.misses += self.attempts();
        assert!(self.misses < self.patience, "no success in {} attempts: {sql}", self.misses);
    }

    /// Classifies the error of a statement:
    ///
    /// - A foreign key error gives `true`. It is expected only if one of the customers in `named`
    ///   was deleted, so the test fails unless the shared record shows such a deletion.
    /// - A retryable error is counted, and gives `false`.
    /// - Any other error fails the test.
    fn gone(&self, error: &Error, sql: &str, named: &[Customer]) -> bool {
        let text = format!("{error:?}").to_lowercase();
        if text.contains("foreign key") {
            let known = named.iter().any(|customer| self.record.has_left(customer));
            assert!(known, "refused, though none of {named:?} has left: {sql}\n{text}");
            self.counts.gone.fetch_add(1, Ordering::Relaxed);
            return true;
        }
        assert!(error.is_retryable(), "{sql}\n{text}");
        self.counts.retries.fetch_add(1, Ordering::Relaxed);
        false
    }
}
