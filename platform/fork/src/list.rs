//! A list that only grows.

use once_cell::race::OnceBox;

/// A list whose items stay in place until it is dropped. It has no lock, because a forked child
/// could inherit a held one.
#[derive(Debug)]
pub struct List<T>(OnceBox<(T, Self)>);

impl<T> List<T> {
    /// An empty list.
    #[must_use]
    pub const fn new() -> Self {
        Self(OnceBox::new())
    }

    /// The items, the oldest first.
    #[inline]
    pub fn iter(&self) -> impl Iterator<Item = &T> {
        core::iter::successors(self.0.get(), |(_, rest)| rest.0.get()).map(|(item, _)| item)
    }

    /// Appends an item, and returns its index.
    pub fn push(&self, item: T) -> usize {
        let (mut end, mut index, mut new) = (self, 0, Box::new((item, Self::new())));
        while let Err(refused) = end.0.set(new) {
            (end, index, new) = (end.0.get().map_or(end, |(_, rest)| rest), index + 1, refused);
        }
        index
    }

    /// The first item that matches, or else a new one. Threads that race get the same item.
    pub(crate) fn find_or_push<E>(
        &self,
        matches: impl Fn(&T) -> bool,
        make: impl Fn() -> Result<T, E>,
    ) -> Result<&T, E> {
        let (item, rest) = self.0.get_or_try_init(|| Ok(Box::new((make()?, Self::new()))))?;
        if matches(item) { Ok(item) } else { rest.find_or_push(matches, make) }
    }

    /// The item for which `push` has returned this index.
    #[must_use]
    pub fn get(&self, index: usize) -> &T {
        self.iter().nth(index).unwrap_or_else(|| unreachable!("an index comes from `push`"))
    }
}

impl<T> Default for List<T> {
    fn default() -> Self {
        Self::new()
    }
}
