//! A shared record of the customers that the load test's actors have created and deleted.

use std::collections::{HashSet, VecDeque};
use std::sync::Mutex;

use idgen_migrate::app::{New, Old};
use idgen_testkit::SplitMix64;

use crate::mint::Customer;

/// How many recent customers are kept.
const RECENT_CUSTOMERS: usize = 64;

#[derive(Debug, Default)]
pub(crate) struct Record {
    joined: Mutex<VecDeque<Customer>>,
    left: Mutex<HashSet<String>>,
}

impl Record {
    /// Lets other actors refer to a customer.
    pub(crate) fn joins(&self, customer: &Customer) {
        let mut joined = self.joined.lock().unwrap();
        if joined.len() == RECENT_CUSTOMERS {
            joined.pop_front();
        }
        joined.push_back(customer.clone());
    }

    /// A recent customer of any actor. It may have been deleted in the meantime.
    pub(crate) fn random_customer(&self, random: &mut SplitMix64) -> Option<Customer> {
        let joined = self.joined.lock().unwrap();
        let len = u64::try_from(joined.len()).unwrap();
        joined.get(usize::try_from(random.below(len.max(1))).unwrap()).cloned()
    }

    /// Records that a customer is about to be deleted.
    pub(crate) fn leaves(&self, customer: &Customer) {
        self.left.lock().unwrap().extend(ids(customer));
    }

    /// Records that a customer's deletion failed.
    pub(crate) fn stays(&self, customer: &Customer) {
        let mut left = self.left.lock().unwrap();
        for id in ids(customer) {
            left.remove(&id);
        }
    }

    /// Whether a customer was deleted, or is about to be.
    pub(crate) fn has_left(&self, customer: &Customer) -> bool {
        let left = self.left.lock().unwrap();
        ids(customer).any(|id| left.contains(&id))
    }
}

fn ids(customer: &Customer) -> impl Iterator<Item = String> {
    let old = customer.old.clone().map(|Old(id)| id);
    old.into_iter().chain(customer.new.clone().map(|New(id)| id))
}
