/* idgen: distributed unique ids. MIT or Apache-2.0.
 *
 * Link with `pkg-config --cflags --libs idgen`.
 *
 * - A function that can fail returns a status. If its last argument is not NULL, a failure also
 *   writes the status and a message there. Other outputs are valid only after IDGEN_OK.
 * - Passing NULL for a required pointer returns IDGEN_INVALID. Strings are NUL-terminated UTF-8.
 * - Handles are thread-safe, and one thread may close a handle while others use it. `*_free` must be
 *   the last call on a handle.
 * - A forked child may use its parent's handles. It gets its own node ids and sequence numbers.
 * - On Unix, `exit` closes all handles. No thread starts before the first handle is opened.
 */
#ifndef IDGEN_H
#define IDGEN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Makes the compiler warn if a result is ignored. After a failure, the outputs hold no id. */
#if (defined(__cplusplus) && __cplusplus >= 201703L) || (defined(__STDC_VERSION__) && __STDC_VERSION__ >= 202311L)
#define IDGEN_NODISCARD [[nodiscard]]
#elif defined(__GNUC__)
#define IDGEN_NODISCARD __attribute__((__warn_unused_result__))
#else
#define IDGEN_NODISCARD
#endif

#ifdef __cplusplus
extern "C" {
#endif

/* ---- errors ---- */

typedef enum idgen_status {
    IDGEN_OK = 0,
    IDGEN_INVALID = 1,     /* an argument, configuration file or environment variable is invalid */
    IDGEN_UNAVAILABLE = 2, /* no id is available at the moment; a retry may help */
    IDGEN_REFUSED = 3,     /* an operator must act, for example because a sequence is stopped */
    IDGEN_CLOSED = 4,      /* the handle was closed */
    IDGEN_INTERNAL = 5     /* idgen has a bug */
} idgen_status;

#define IDGEN_MESSAGE_SIZE 1024

typedef struct idgen_error {
    idgen_status status;
    char message[IDGEN_MESSAGE_SIZE]; /* the problem and how to fix it; truncated if too long */
} idgen_error;

/* Returns the error's status, or IDGEN_OK for NULL. */
idgen_status idgen_error_kind(const idgen_error *error);

/* Returns a short description of a status, as a static string. */
const char *idgen_status_text(idgen_status status);

/* Returns the library's version, such as "0.1.1", as a static string. */
const char *idgen_version(void);

/* ---- ids ---- */

/* An id of any scheme. If the scheme has 64 bits, `high` is 0. */
typedef struct idgen_id {
    uint64_t high;
    uint64_t low;
} idgen_id;

/* The buffer size for any id in any encoding, including the terminating NUL. */
#define IDGEN_TEXT_SIZE 40

/* A thread-safe id generator. Open one at startup, and keep it. */
typedef struct idgen_ids idgen_ids;

/* Options for idgen_open. Fields that are zero select the defaults. */
typedef struct idgen_options {
    /* The address of a server, or a folder whose path begins with / or a dot. The default is
     * IDGEN_STORE. "this-machine" means the state folder. */
    const char *store;
    bool has_node; /* whether to lease `node`, instead of any free node id */
    uint64_t node;
    /* How long a call may wait for an id. The default is 1,000, and up to 5,000 after a fork or a freeze. */
    uint32_t max_wait_ms;
} idgen_options;

/* Opens a generator. `scheme` is a name such as "snowflake", or the path of a configuration file. `options` may be
 * NULL. If the scheme needs a node id, the call blocks until the store has leased one. Several machines or
 * containers must share a store, or they can repeat each other's ids. */
IDGEN_NODISCARD
idgen_status idgen_open(const char *scheme, const idgen_options *options, idgen_ids **ids, idgen_error *error);

/* Distributes `id % n` evenly even at low rates, for sharding. */
#define IDGEN_SPREAD 1u

/* Opens a generator like idgen_open. `flags` is 0 or IDGEN_SPREAD. */
IDGEN_NODISCARD
idgen_status idgen_open_with_flags(const char *scheme, const idgen_options *options, uint32_t flags, idgen_ids **ids,
                                   idgen_error *error);

/* Opens a deterministic generator for tests. It produces the same ids in every run, without a store or a clock. */
IDGEN_NODISCARD
idgen_status idgen_open_for_test(const char *scheme, uint64_t seed, idgen_ids **ids, idgen_error *error);

/* Generates a 64-bit id. If none is available, waits for up to `max_wait_ms`. Like all functions with
 * `64` in their name, it returns IDGEN_INVALID for a 128-bit scheme. */
IDGEN_NODISCARD
idgen_status idgen_generate64(const idgen_ids *ids, uint64_t *id, idgen_error *error);

/* Generates an id of any scheme. If none is available, waits for up to `max_wait_ms`. */
IDGEN_NODISCARD
idgen_status idgen_generate(const idgen_ids *ids, idgen_id *id, idgen_error *error);

/* Generates an id like idgen_generate, and writes it as a string. */
IDGEN_NODISCARD
idgen_status idgen_generate_text(const idgen_ids *ids, char text[IDGEN_TEXT_SIZE], idgen_error *error);

/* Generates an id without waiting. If it returns false, call idgen_generate, which waits or reports the error. */
IDGEN_NODISCARD
bool idgen_try_generate(const idgen_ids *ids, idgen_id *id);

/* Fills `out` with `count` 64-bit ids. */
IDGEN_NODISCARD
idgen_status idgen_fill64(const idgen_ids *ids, uint64_t *out, size_t count, idgen_error *error);

/* Fills `out` with `count` ids of any scheme. */
IDGEN_NODISCARD
idgen_status idgen_fill(const idgen_ids *ids, idgen_id *out, size_t count, idgen_error *error);

/* Generates a 64-bit id for the given shard, in a scheme such as "sharded". */
IDGEN_NODISCARD
idgen_status idgen_generate64_for(const idgen_ids *ids, uint64_t shard, uint64_t *id, idgen_error *error);

/* Generates an id of any width for the given shard. */
IDGEN_NODISCARD
idgen_status idgen_generate_for(const idgen_ids *ids, uint64_t shard, idgen_id *id, idgen_error *error);

/* Creates a handle that shares this one's lease, and puts `value` into the data field `name` of every id. Free it
 * with idgen_free. The lease ends when the original handle is closed, or when all handles on it are freed. */
IDGEN_NODISCARD
idgen_status idgen_with_field(const idgen_ids *ids, const char *name, uint64_t value, idgen_ids **made,
                              idgen_error *error);

/* Advances a "lamport" or "hlc" clock past an id from another process, so that all later ids are greater. It waits
 * only if a Lamport counter is ahead of the store's clock. Returns IDGEN_REFUSED if the id is too far ahead. */
IDGEN_NODISCARD
idgen_status idgen_observe(const idgen_ids *ids, idgen_id id, idgen_error *error);

typedef enum idgen_state {
    IDGEN_GOOD = 0,     /* the store renews the lease, or the scheme needs none */
    IDGEN_DEGRADED = 1, /* the last renewal failed, or the timestamps in ids are wrong */
    IDGEN_HOMELESS = 2  /* the process has no node id, and keeps trying to get one */
} idgen_state;

typedef struct idgen_health {
    idgen_state state;
    bool has_node;
    bool has_reserve;
    uint64_t node;
    uint64_t reserve_ms; /* how long generation can continue during a store outage */
    char message[IDGEN_MESSAGE_SIZE];
} idgen_health;

/* Reads the state of the lease, without waiting. In a forked child, the first call to this function or to
 * idgen_can_generate leases a node id, and waits up to 0.25 s for it. */
IDGEN_NODISCARD
idgen_status idgen_get_health(const idgen_ids *ids, idgen_health *health, idgen_error *error);

/* Returns whether a call would get an id now. This can be true even if the state is not IDGEN_GOOD. */
bool idgen_can_generate(const idgen_ids *ids);

/* Reads wall time minus the timestamp in new ids, in milliseconds. */
IDGEN_NODISCARD
idgen_status idgen_clock_gap(const idgen_ids *ids, int64_t *gap_ms, idgen_error *error);

/* Releases the node id, and waits up to 1 s for the store. Later calls return IDGEN_CLOSED. */
void idgen_close(const idgen_ids *ids);

/* Closes the handle, and frees it. This and the other `*_free` and `*_close` functions accept NULL. */
void idgen_free(idgen_ids *ids);

/* Closes all handles and sequences. Call it before `_exit` or `exec`, and on Windows before any exit. */
void idgen_close_all(void);

/* Tells idgen that the process was restored from a snapshot. Call it from the platform's restore hook. */
void idgen_after_restore(void);

/* ---- parsing, formatting and inspecting ids; these functions need no store ---- */

typedef struct idgen_scheme idgen_scheme;

/* Looks up a scheme by name, or reads it from a configuration file. Free it with idgen_scheme_free. */
IDGEN_NODISCARD
idgen_status idgen_scheme_find(const char *name, idgen_scheme **scheme, idgen_error *error);

/* Copies the scheme of the ids that a handle currently generates. Free it with idgen_scheme_free. */
IDGEN_NODISCARD
idgen_status idgen_scheme_of(const idgen_ids *ids, idgen_scheme **scheme, idgen_error *error);

/* Returns the width of the scheme's ids: 64 or 128. Returns 0 for NULL. */
unsigned idgen_scheme_bits(const idgen_scheme *scheme);

/* Frees a scheme. */
void idgen_scheme_free(idgen_scheme *scheme);

/* Parses an id. `form` is "decimal", "hex", "base32", "base58", "base62", "uuid", or NULL for the scheme's default. */
IDGEN_NODISCARD
idgen_status idgen_parse(const idgen_scheme *scheme, const char *text, const char *form, idgen_id *id,
                         idgen_error *error);

/* Formats an id as a string. `form` is the same as for idgen_parse. */
IDGEN_NODISCARD
idgen_status idgen_format(const idgen_scheme *scheme, idgen_id id, const char *form, char text[IDGEN_TEXT_SIZE],
                          idgen_error *error);

/* Writes an id's bytes in big-endian order. `size` must be the scheme's width: 8 or 16. */
IDGEN_NODISCARD
idgen_status idgen_to_bytes(const idgen_scheme *scheme, idgen_id id, void *bytes, size_t size, idgen_error *error);

/* Reads an id from its 8 or 16 bytes, in big-endian order. */
IDGEN_NODISCARD
idgen_status idgen_from_bytes(const idgen_scheme *scheme, const void *bytes, size_t size, idgen_id *id,
                              idgen_error *error);

/* The buffer sizes for a prefix and for a prefixed id, including the terminating NUL. */
#define IDGEN_PREFIX_SIZE 64
#define IDGEN_PREFIXED_TEXT_SIZE 91

/* Formats an id as `idgen generate --prefix` does, such as "order_0p1gwy0000w00". For a UUID, that is a TypeID. */
IDGEN_NODISCARD
idgen_status idgen_format_prefixed(const idgen_scheme *scheme, const char *prefix, idgen_id id,
                                   char text[IDGEN_PREFIXED_TEXT_SIZE], idgen_error *error);

/* Parses an id that must have this prefix. */
IDGEN_NODISCARD
idgen_status idgen_parse_prefixed(const idgen_scheme *scheme, const char *text, const char *prefix, idgen_id *id,
                                  idgen_error *error);

/* Formats a UUID of any version as a TypeID, such as "user_01h455vb4pex5vsknk084sn02q". */
IDGEN_NODISCARD
idgen_status idgen_format_typeid(const char *prefix, idgen_id uuid, char text[IDGEN_PREFIXED_TEXT_SIZE],
                                 idgen_error *error);

/* Splits a TypeID into its prefix, which can be empty, and its UUID. */
IDGEN_NODISCARD
idgen_status idgen_parse_typeid(const char *text, char prefix[IDGEN_PREFIX_SIZE], idgen_id *uuid, idgen_error *error);

/* A time since 1970, in UTC. */
typedef struct idgen_time {
    int64_t seconds;
    uint32_t nanoseconds; /* below 1,000,000,000 */
} idgen_time;

/* Reads an id's timestamp, which is the start of its tick. It is much faster than idgen_inspect. Returns
 * IDGEN_INVALID if the scheme has no time. */
IDGEN_NODISCARD
idgen_status idgen_time_of(const idgen_scheme *scheme, idgen_id id, idgen_time *time, idgen_error *error);

/* Creates an id with the given time and random bits, for a backfill. Of the built-in schemes, use "uuid-v7" or
 * "ulid". Ids with the same timestamp have no order. */
IDGEN_NODISCARD
idgen_status idgen_at(const idgen_scheme *scheme, idgen_time time, idgen_id *id, idgen_error *error);

#define IDGEN_NAME_SIZE 24
#define IDGEN_MAX_FIELDS 12

typedef struct idgen_field {
    char name[IDGEN_NAME_SIZE];
    uint64_t value;
} idgen_field;

typedef struct idgen_inspection {
    char scheme[IDGEN_NAME_SIZE];
    bool has_time;
    bool has_node;
    bool has_sequence;
    idgen_time time; /* the id's timestamp: the start of its tick */
    uint64_t node;
    uint64_t sequence;
    size_t field_count;
    idgen_field fields[IDGEN_MAX_FIELDS]; /* from the highest bits to the lowest */
} idgen_inspection;

/* Decodes an id into its timestamp, node id, sequence number and other fields. */
IDGEN_NODISCARD
idgen_status idgen_inspect(const idgen_scheme *scheme, idgen_id id, idgen_inspection *inspection, idgen_error *error);

typedef struct idgen_range {
    bool is_empty; /* no id has such a time; `first` is then 1 and `last` is 0 */
    idgen_id first;
    idgen_id last;
} idgen_range;

/* Finds the smallest and the largest id whose timestamp is at or after `from`, and before `to`. */
IDGEN_NODISCARD
idgen_status idgen_between(const idgen_scheme *scheme, idgen_time from, idgen_time to, idgen_range *range,
                           idgen_error *error);

/* Hashes a key of `size` bytes to a shard. The result is the same in every language. */
IDGEN_NODISCARD
idgen_status idgen_shard_of_key(const idgen_scheme *scheme, const void *key, size_t size, uint64_t *shard,
                                idgen_error *error);

/* Computes a name-based UUID: version 3 (MD5), 5 (SHA-1) or 8 (SHA-256). `space` is the namespace: "dns", "url",
 * "oid", "x500", or a UUID string. `id` may point into `name`. */
IDGEN_NODISCARD
idgen_status idgen_uuid_of_name(uint32_t version, const char *space, const void *name, size_t size, idgen_id *id,
                                idgen_error *error);

/* ---- named sequences of plain numbers; a call may wait up to 10 s for the store ---- */

typedef struct idgen_sequence idgen_sequence;

/* The numbers first, first + step and so on, `count` in all. They are below 2^63. */
typedef struct idgen_run {
    uint64_t first;
    uint64_t count;
    uint64_t step;
} idgen_run;

/* The buffer size for any formatted sequence number, including the terminating NUL. */
#define IDGEN_NUMBER_TEXT_SIZE 128

/* Opens a sequence. `store` is as in idgen_options. If `create_at` is not NULL and the sequence does not exist, it
 * is created and starts at that number. A blank store refuses that until `idgen store setup` has prepared it,
 * unless `store` is a folder's path. */
IDGEN_NODISCARD
idgen_status idgen_sequence_open(const char *name, const char *store, const uint64_t *create_at,
                                 idgen_sequence **sequence, idgen_error *error);

/* Takes `count` consecutive numbers. `count` must be at least 1. */
IDGEN_NODISCARD
idgen_status idgen_sequence_take(const idgen_sequence *sequence, uint64_t count, idgen_run *run, idgen_error *error);

/* Takes one number as a string. This is the only way to read a sequence that restarts each day, month or year. */
IDGEN_NODISCARD
idgen_status idgen_sequence_take_text(const idgen_sequence *sequence, char text[IDGEN_NUMBER_TEXT_SIZE],
                                      idgen_error *error);

/* Returns the unused numbers to the store, and closes the sequence. If that fails, the numbers become a gap, and
 * the sequence is still closed. */
IDGEN_NODISCARD
idgen_status idgen_sequence_close(const idgen_sequence *sequence, idgen_error *error);

/* Closes the sequence, and frees it. */
void idgen_sequence_free(idgen_sequence *sequence);

/* ---- public ids: encrypted ids for use in URLs ---- */

#define IDGEN_PUBLIC_TEXT_SIZE 98

typedef struct idgen_public idgen_public;

/* Creates an encoder. `scheme` may also be "number" or "uuid". If `keys` is NULL, IDGEN_PUBLIC_KEYS is used. */
IDGEN_NODISCARD
idgen_status idgen_public_open(const char *prefix, const char *scheme, const char *keys, idgen_public **ids,
                               idgen_error *error);

/* Encrypts an id, and writes its public string. */
IDGEN_NODISCARD
idgen_status idgen_public_encode(const idgen_public *ids, idgen_id id, char text[IDGEN_PUBLIC_TEXT_SIZE],
                                 idgen_error *error);

/* Decrypts a public string. Any invalid string returns IDGEN_INVALID, always with the same message. */
IDGEN_NODISCARD
idgen_status idgen_public_decode(const idgen_public *ids, const char *text, idgen_id *id, idgen_error *error);

/* Frees an encoder. */
void idgen_public_free(idgen_public *ids);

/* ---- metrics ---- */

/* Returns the metrics of all handles and sequences in the OpenMetrics text format, without waiting for a store. Set
 * IDGEN_METRICS=1 to include per-call metrics. Do not modify the string, and free it with idgen_metrics_free. */
IDGEN_NODISCARD
idgen_status idgen_metrics(const char **text, idgen_error *error);

/* Like idgen_metrics, in Prometheus' own text format (text/plain; version=0.0.4). */
IDGEN_NODISCARD
idgen_status idgen_prometheus_metrics(const char **text, idgen_error *error);

/* Frees a string from idgen_metrics or idgen_prometheus_metrics. */
void idgen_metrics_free(const char *text);

/* ---- logging ---- */

typedef enum idgen_level { IDGEN_DEBUG = 1, IDGEN_INFO = 2, IDGEN_WARNING = 3, IDGEN_ERROR = 4 } idgen_level;

/* A log callback. `message` is valid only during the call. The callback must not throw, longjmp or call `exit`. */
typedef void (*idgen_log_function)(idgen_level level, const char *message, void *context);

/* Sends log events of level `least` or higher to `function`, one at a time, on one of idgen's threads. The call
 * first waits up to 1 s for the previous callback to receive its pending events.
 *
 * By default, or if `function` is NULL, warnings and errors go to standard error. */
void idgen_set_log(idgen_level least, idgen_log_function function, void *context);

#ifdef __cplusplus
}
#endif

#endif
