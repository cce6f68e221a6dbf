//! Reads all sequences page by page, so that no request takes long or holds up a renewal.
//!
//! **Invariant:** the result has each record that existed when the listing began, once. A cursor
//! promises that only on the data that it came from. So the listing restarts if the connection or the
//! server's identity changes.

use std::collections::BTreeMap;

use idgen_range::Entry;

use crate::answer::Fault;

/// How many records to request at a time. They take about 300 kB.
pub(crate) const PAGE_SIZE: usize = 1_000;

const MAX_RESTARTS: u32 = 5;

/// One part of a listing.
pub(crate) struct Page {
    pub(crate) entries: Vec<Entry>,
    /// The cursor of the next page, if there may be one.
    pub(crate) next: Option<String>,
    pub(crate) origin: Origin,
}

/// Where a page was read.
#[derive(PartialEq, Eq)]
pub(crate) struct Origin {
    /// How many connections the client had opened when the page arrived.
    pub(crate) connections: u64,
    pub(crate) identity: String,
}

/// Returns the entries of all pages. `read_page` gets a cursor, or `None` for the first page.
pub(crate) async fn read_all<F: Future<Output = Result<Page, Fault>>>(
    read_page: impl Fn(Option<String>) -> F,
) -> Result<Vec<Entry>, Fault> {
    let mut restarts = 0;
    loop {
        // Redis can return a record on several pages.
        let mut by_key = BTreeMap::new();
        let mut page = read_page(None).await?;

        let fault = loop {
            by_key.extend(page.entries.into_iter().map(|entry| (entry.key.clone(), entry)));
            if page.next.is_none() {
                return Ok(by_key.into_values().collect());
            }

            page = match read_page(page.next).await {
                Ok(next) if next.origin == page.origin => next,
                Ok(_) => break "the connection or the server keeps changing".into(),
                Err(fault) => break fault,
            };
        };

        if restarts == MAX_RESTARTS {
            return Err(fault);
        }
        restarts += 1;
    }
}
