//! Two customers and one reference, with the writes of the app and the repairs of the backfill.

use idgen_dual::{Either, Known, Moment, New, Old, Phase, Writes};

/// A customer. The same value serves as her old and as her new id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Customer {
    /// Exists before the migration.
    Ada,
    /// Is inserted in any phase.
    Grace,
}

/// The two fields of a customer or of the reference.
pub(super) type Ids = Known<Customer, Customer>;

const EMPTY: Ids = Known { old: None, new: None };
pub(super) const CUSTOMERS: [Customer; 2] = [Customer::Ada, Customer::Grace];

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Shop {
    /// A customer who does not exist yet has no ids.
    customers: [Ids; 2],
    reference: Ids,
    /// The customer that the app has last written into the reference.
    target: Option<Customer>,
}

/// A conditional write of the backfill.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Repair {
    Customer(Customer),
    Reference { read: Ids, ids: Ids },
}

impl Repair {
    pub(super) fn erases_lone_new_id(self) -> bool {
        matches!(self, Self::Reference { ids: EMPTY, .. })
    }
}

impl Shop {
    pub(super) fn before_migration() -> Self {
        Self::referring_to_ada(Old(Customer::Ada).into(), Old(Customer::Ada).into())
    }

    /// The backfill has reached Ada, but not the reference.
    pub(super) fn not_backfilled() -> Self {
        Self::referring_to_ada(both(Customer::Ada), Old(Customer::Ada).into())
    }

    /// The reference was written in `old-writes-stopped`, and no pass has added its old id.
    pub(super) fn rolled_back() -> Self {
        Self::referring_to_ada(both(Customer::Ada), New(Customer::Ada).into())
    }

    fn referring_to_ada(ada: Ids, reference: Ids) -> Self {
        Self { customers: [ada, EMPTY], reference, target: Some(Customer::Ada) }
    }

    /// Returns each target that a request may choose, with the ids that it may know. It can have
    /// read a customer before the backfill added one of her ids.
    pub(super) fn targets(self) -> impl Iterator<Item = (Option<Customer>, Ids)> {
        let known = CUSTOMERS.into_iter().flat_map(move |customer| {
            let ids = self.customers[customer as usize];
            [ids, Known { old: None, ..ids }, Known { new: None, ..ids }]
                .map(|ids| (Some(customer), ids))
        });
        known.chain([(None, EMPTY)])
    }

    pub(super) fn insert_grace(&mut self, phase: Phase) -> Option<()> {
        let grace = &mut self.customers[Customer::Grace as usize];
        if *grace != EMPTY {
            return None;
        }
        *grace = match phase.writes() {
            Writes::Old => Old(Customer::Grace).into(),
            Writes::Both => both(Customer::Grace),
            Writes::New => New(Customer::Grace).into(),
        };
        Some(())
    }

    /// Writes the reference, unless the phase refuses these ids.
    pub(super) fn refer(&mut self, phase: Phase, target: Option<Customer>, ids: Ids) -> Option<()> {
        let moment = Moment::of(phase);
        let update = match target {
            Some(_) => moment.set_reference(ids).ok()?,
            None => moment.clear_reference(),
        };
        self.reference = update.apply(self.reference);
        self.target = target;
        Some(())
    }

    /// Writes only the reference's old id, unless the target has none.
    pub(super) fn refer_without_dual(&mut self, target: Option<Customer>) -> Option<()> {
        self.reference.old = match target {
            Some(customer) => Some(self.customers[customer as usize].old?),
            None => None,
        };
        self.target = target;
        Some(())
    }

    pub(super) fn customers_have_new_ids(self) -> bool {
        self.customers.iter().all(|ids| *ids == EMPTY || ids.new.is_some())
    }

    /// Also returns `true` for a cleared reference.
    pub(super) fn reference_has_new_id(self) -> bool {
        self.reference == EMPTY || self.reference.new.is_some()
    }

    pub(super) fn reference_disagrees(self) -> bool {
        matches!(self.reference, Known { old: Some(Old(old)), new: Some(New(new)) } if old != new)
    }

    /// Returns `true` if an instance in `phase` finds the right target.
    pub(super) fn reads_right(self, phase: Phase) -> bool {
        let first = Moment::of(phase).choose(self.reference);
        let rest = match first {
            Some(Either::Old(_)) => Known { old: None, ..self.reference },
            _ => Known { new: None, ..self.reference },
        };
        let ids = [first, Moment::of(phase).choose(rest)];
        ids.into_iter().flatten().find_map(|id| self.find(id)) == self.target
    }

    fn find(self, id: Either<Customer, Customer>) -> Option<Customer> {
        match id {
            Either::Old(Old(customer)) => self.customers[customer as usize].old.map(|_| customer),
            Either::New(New(customer)) => self.customers[customer as usize].new.map(|_| customer),
        }
    }

    /// Returns the first write of a pass in `phase`, or `None` if the pass is clean.
    pub(super) fn next_repair(self, phase: Phase, finds_targets: bool) -> Option<Repair> {
        for customer in CUSTOMERS {
            if ![EMPTY, both(customer)].contains(&self.customers[customer as usize]) {
                return Some(Repair::Customer(customer));
            }
        }

        if !finds_targets {
            return None;
        }

        let ids = match self.reference {
            Known { old: Some(Old(customer)), .. } => both(customer),
            Known { new: Some(New(customer)), .. } if phase > Phase::Verified => both(customer),
            _ => EMPTY,
        };
        (ids != self.reference).then_some(Repair::Reference { read: self.reference, ids })
    }

    pub(super) fn repair(&mut self, repair: Repair) {
        match repair {
            Repair::Customer(customer) => self.customers[customer as usize] = both(customer),
            Repair::Reference { read, ids } if read == self.reference => self.reference = ids,
            Repair::Reference { .. } => {}
        }
    }
}

fn both(customer: Customer) -> Ids {
    Known { old: Some(Old(customer)), new: Some(New(customer)) }
}
