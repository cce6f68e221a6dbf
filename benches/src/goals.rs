//! Our speed goals. Each is a ratio to the time of another library or of a baseline, so that it
//! means the same on every machine.

/// The `uuid` crate, in the groups that generate ids.
const UUID: &str = crate::uuid_row!("uuid");

/// A goal for one of our implementations.
pub struct Goal {
    /// A description of the task.
    pub job: &'static str,
    /// The full name of our implementation.
    pub ours: &'static str,
    /// The name of the implementation to compare with, from the same group.
    pub beside: &'static str,
    /// The largest acceptable ratio of our time to the time of `beside`: 0.5 means that we must be
    /// twice as fast.
    pub at_most: f64,
}

const fn goal(job: &'static str, ours: &'static str, beside: &'static str, at_most: f64) -> Goal {
    Goal { job, ours, beside, at_most }
}

/// A comparison that is only reported, without a goal.
const fn beside(job: &'static str, ours: &'static str, peer: &'static str) -> Goal {
    goal(job, ours, peer, f64::INFINITY)
}

/// All goals and comparisons. Those of `Ids` come first, because most programs call it.
pub const GOALS: &[Goal] = &[
    goal("`Ids`, snowflake", "wide/leased-one/shared/idgen-ids", "ferroid-atomic", 0.85),
    goal("`Ids`, UUID v7", "uuid-v7/one/1-thread/idgen-ids", "fast-uuid-v7", 1.0),
    beside("`Ids`, UUID v7", "uuid-v7/one/1-thread/idgen-ids", UUID),
    goal("`Ids`, UUID v4", "uuid-v4/one/1-thread/idgen-ids", UUID, 0.6),
    goal("`Ids`, UUID v1", "uuid-v1/one/1-thread/idgen-ids", UUID, 0.4),
    goal("`Ids`, UUID v6", "uuid-v6/one/1-thread/idgen-ids", UUID, 0.4),
    goal("`Ids`, ULID", "ulid/one/monotonic/idgen-ids", "ferroid-lock", 1.0),
    goal("`Ids`, ULID", "ulid/one/monotonic/idgen-ids", "ferroid-unordered", 1.0),
    beside("`Ids`, ULID", "ulid/one/monotonic/idgen-ids", "ferroid"),
    goal("`Ids`, 128 bits", "nano128/one/1-thread/idgen-ids", "nulid", 0.4),
    beside("`Ids`, HLC", "wide/leased-one/shared/idgen-hlc", "idgen-ids"),
    goal("`Ids`, id for a shard", "wide/leased-one/shared/idgen-shard", "idgen-ids", 1.3),
    goal("cost of `Ids`", "wide/leased-one/shared/idgen-ids", "idgen-leased", 1.1),
    goal("cost of `Ids`", "uuid-v7/one/1-thread/idgen-ids", "idgen-generate", 1.1),
    goal("cost of `Ids`", "uuid-v4/one/1-thread/idgen-ids", "idgen-generate", 1.1),
    goal("cost of `Ids`", "ulid/one/monotonic/idgen-ids", "idgen-generate", 1.1),
    goal("cost of `Ids`", "uuid-v4/fill/1024/idgen-ids", "idgen", 1.1),
    goal("cost of metrics", "uuid-v4/one/1-thread/idgen-metered", "idgen-ids", 2.0),
    goal("cost of metrics", "uuid-v7/metrics/1-thread/idgen-metered", "idgen-ids", 2.0),
    goal("cost of metrics", "uuid-v7/metrics/2-threads/idgen-metered", "idgen-ids", 2.0),
    goal("cost of metrics", "uuid-v7/metrics/8-threads/idgen-metered", "idgen-ids", 2.0),
    goal("shared, strict order", "wide/one/1-thread/idgen-shared", "ferroid-atomic", 0.75),
    beside("shared, strict order", "wide/one/1-thread/idgen-shared", "fetch_add"),
    goal("shared, strict order", "wide/one/2-threads/idgen-shared", "fetch_add", 1.1),
    goal("shared, strict order", "wide/one/2-threads/idgen-shared", "ferroid-yielding", 1.0),
    beside("shared, strict order", "wide/one/2-threads/idgen-shared", "ferroid-spinning"),
    goal("shared, strict order", "wide/one/4-threads/idgen-shared", "fetch_add", 1.1),
    goal("shared, strict order", "wide/one/4-threads/idgen-shared", "ferroid-yielding", 1.0),
    goal("shared, strict order", "wide/one/8-threads/idgen-shared", "fetch_add", 1.1),
    goal("shared, strict order", "wide/one/8-threads/idgen-shared", "ferroid-yielding", 1.0),
    goal("shared, order per thread", "wide/one/2-threads/idgen-laned", "ferroid-yielding", 0.3),
    goal("shared, order per thread", "wide/one/4-threads/idgen-laned", "ferroid-yielding", 0.3),
    goal("shared, order per thread", "wide/one/8-threads/idgen-laned", "ferroid-yielding", 0.3),
    goal("lane, one owner", "wide/one/1-thread/idgen-lane", "ferroid-basic", 0.95),
    beside("lane, one owner", "wide/one/1-thread/idgen-lane", "increment"),
    goal("leased, strict order", "wide/leased-one/shared/idgen-leased", "idgen-bare", 1.05),
    goal("leased, `AnyIds`", "wide/leased-one/shared/idgen-any-ids", "idgen-leased", 1.2),
    goal("`observe`, Lamport", "wide/leased-one/shared/idgen-observe-lamport", "idgen-ids", 2.0),
    goal("`observe`, HLC", "wide/leased-one/shared/idgen-observe-hlc", "idgen-ids", 2.0),
    goal("leased, forked child", "wide/leased-one/shared/idgen-forked", "idgen-leased", 1.05),
    goal("leased, order per thread", "wide/leased-one/laned/idgen-leased", "idgen-bare", 1.05),
    goal("leased, fill", "roomy/leased-fill/shared/idgen-leased", "idgen-bare", 1.05),
    goal("leased, fill, lanes", "roomy/leased-fill/laned/idgen-leased", "idgen-bare", 1.05),
    goal("fill", "roomy/fill/8-KiB/idgen", "snowflake_me", 0.35),
    goal("fill", "roomy/fill/8-KiB/idgen", "memset", 2.0),
    goal("fill", "roomy/fill/256-MiB/idgen", "snowflake_me", 0.35),
    goal("fill", "roomy/fill/256-MiB/idgen", "memset", 1.0),
    goal("41/10/12, block of 32", "snowflake/fill/block-of-32-on-2-threads/idgen", "limit", 1.3),
    goal("41/10/12, one worker", "snowflake/fill/one-worker-on-2-threads/idgen", "limit", 1.01),
    goal("UUID v4, one", "uuid-v4/one/1-thread/idgen", UUID, 0.6),
    goal("UUID v4, one call", "uuid-v4/one/1-thread/idgen-generate", "idgen", 1.05),
    beside("UUID v4, bulk", "uuid-v4/fill/1024/idgen", UUID),
    goal("UUID v4, bulk", "uuid-v4/fill/1024/idgen", "aes-128-ctr", 1.0),
    goal("UUID v7, monotonic", "uuid-v7/one/1-thread/idgen", "fast-uuid-v7", 0.8),
    beside("UUID v7, monotonic", "uuid-v7/one/1-thread/idgen", UUID),
    goal("UUID v7, one call", "uuid-v7/one/1-thread/idgen-generate", "idgen", 1.05),
    goal("own scheme, a type", "uuid-v7/one/1-thread/idgen-own-type", "idgen-ids", 1.2),
    goal("own scheme, a file", "uuid-v7/one/1-thread/idgen-own-file", "idgen-ids", 2.0),
    goal("UUID v1", "uuid-v1/one/1-thread/idgen", UUID, 0.2),
    goal("UUID v6", "uuid-v6/one/1-thread/idgen", UUID, 0.2),
    goal("ULID, one owner", "ulid/one/monotonic/idgen", "ferroid", 1.0),
    beside("ULID, one owner", "ulid/one/monotonic/idgen", "ulid"),
    goal("ULID, one call", "ulid/one/monotonic/idgen-generate", "ferroid-lock", 1.0),
    goal("128 bits, clock for each id", "nano128/one/1-thread/idgen-clock", "nulid", 1.0),
    goal("128 bits, clock for each id", "nano128/one/2-threads/idgen-clock", "nulid", 0.9),
    goal("128 bits, cached tick", "nano128/one/1-thread/idgen-cached", "nulid", 0.4),
    goal("128 bits, cached tick", "nano128/one/2-threads/idgen-cached", "nulid", 0.2),
    goal("UUID text, write", "uuid/write/text/idgen", "uuid-simd", 1.0),
    beside("UUID text, write", "uuid/write/text/idgen", "uuid"),
    goal("UUID text, read", "uuid/read/text/idgen", "uuid-simd", 1.0),
    beside("UUID text, read", "uuid/read/text/idgen", "uuid"),
    goal("base 32 of 64 bits, write", "base32/write/64-bit/idgen", "ferroid", 0.7),
    goal("base 32 of 64 bits, read", "base32/read/64-bit/idgen", "ferroid", 0.7),
    goal("ULID text, write", "ulid/write/text/idgen", "ulid", 0.4),
    goal("ULID text, write", "ulid/write/text/idgen", "ferroid", 0.4),
    goal("ULID text, read", "ulid/read/text/idgen", "ulid", 0.4),
    goal("ULID text, read", "ulid/read/text/idgen", "ferroid", 0.4),
    goal("decimal, write", "decimal/write/64-bit/idgen", "itoa", 1.05),
    beside("decimal, read", "decimal/read/64-bit/idgen", "std"),
    beside("public text, write", "public/write/text/idgen", "sqids"),
    beside("public text, read", "public/read/text/idgen", "sqids"),
    goal("inspect words", "snowflake/inspect/words/idgen", "shifts", 5.0),
    goal("inspect lines, decimal", "snowflake/inspect/lines/idgen", "std", 1.0),
    goal("inspect lines, UUID", "uuid-v7/inspect/lines/idgen", "uuid", 1.0),
    goal("verify words", "snowflake/verify/words/idgen", "sort", 1.0),
    goal("verify words, one id a tick", "snowflake/verify/words-sparse/idgen", "sort", 1.0),
    goal("verify lines, decimal", "snowflake/verify/lines/idgen", "sort", 1.0),
];
