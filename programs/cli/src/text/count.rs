//! Formats counts for people to read, such as `1 id` or `4,096 ids`.

use idgen_support::prose;
pub(crate) use idgen_support::prose::grouped;

/// Formats a number with thousands separators, followed by its noun.
pub(crate) fn counted(number: impl Into<u128>, noun: &str) -> String {
    prose::counted(grouped(number.into()), noun)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_one_is_singular() {
        assert_eq!([0_u32, 1, 2_000].map(|n| counted(n, "id")), ["0 ids", "1 id", "2,000 ids"]);
    }
}
