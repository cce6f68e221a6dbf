/* idgen: distributed unique ids. MIT or Apache-2.0.
 *
 * Link with `pkg-config --cflags --libs idgen`.
 *
 * - A function that can fail returns a status. Its last argument may be NULL; otherwise a failure
 *   writes the status and a message there. Other results are valid only after IDGEN_OK.
 * - A required pointer that is NULL gives IDGEN_INVALID. Texts are UTF-8, and end with a zero byte.
 * - Any number of threads may use a handle, and one may close it meanwhile. Only `*_free` must be
 *   the last call.
 * - A forked child may use its parent's handles. It gets node ids and numbers of its own.
 * - On Unix, `exit` closes all handles. Nothing starts before the first handle is opened.
 */
#ifndef IDGEN_H
#define IDGEN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

/* ---- errors ---- */

typedef enum idgen_status {
    IDGEN_OK = 0,
    IDGEN_INVALID = 1,     /* an argument, a configuration file or a variable is wrong */
    IDGEN_UNAVAILABLE = 2, /* there is no id at the moment; a retry may help */
    IDGEN_REFUSED = 3,     /* an operator must act: a layout has ended, a sequence is stopped */
    IDGEN_CLOSED = 4,      /* the handle was closed */
    IDGEN_INTERNAL = 5     /* idgen has a bug */
} idgen_status;

#define IDGEN_MESSAGE_SIZE 1024

typedef struct idgen_error {
    idgen_status status;
    char message[IDGEN_MESSAGE_SIZE]; /* what is wrong, and the way out; cut if it is longer */
} idgen_error;

/* What to do about the error of a failed call. It is the status, except that it is IDGEN_REFUSED where
 * an IDGEN_UNAVAILABLE lasts until an operator acts. For NULL it is IDGEN_OK. */
idgen_status idgen_error_kind(const idgen_error *error);

/* A short description of a status. The text is static. */
const char *idgen_status_text(idgen_status status);

/* The library's version, such as "0.1.1". The text is static. */
const char *idgen_version(void);

/* ---- ids ---- */

/* An id of any scheme. If the scheme has 64 bits, `high` is 0. */
typedef struct idgen_id {
    uint64_t high;
    uint64_t low;
} idgen_id;

/* Room for any id in any text form, with its zero byte. */
#define IDGEN_TEXT_SIZE 40

typedef struct idgen_ids idgen_ids;

/* Zeros select the defaults. */
typedef struct idgen_options {
    /* The address of a server, or a folder whose path begins with / or a dot. The default is
     * IDGEN_STORE, or else the state folder. */
    const char *store;
    bool has_node; /* whether to lease `node`, instead of any free node id */
    uint64_t node;
    uint32_t max_wait_ms; /* how long a call may wait for an id; the default is 1,000 */
} idgen_options;

/* Opens a handle. `scheme` is a name such as "snowflake", or the path of a configuration file.
 * `options` may be NULL. If the scheme needs a node id, the call waits for the store. */
idgen_status idgen_open(const char *scheme, const idgen_options *options, idgen_ids **ids, idgen_error *error);

/* Makes `id % n` even at low rates too, for sharding. */
#define IDGEN_SPREAD 1u

/* The same as idgen_open. `flags` is 0 or IDGEN_SPREAD. */
idgen_status idgen_open_with_flags(const char *scheme, const idgen_options *options, uint32_t flags, idgen_ids **ids,
                                   idgen_error *error);

/* Opens a handle that makes the same ids in every run, without a store or a clock. */
idgen_status idgen_open_for_test(const char *scheme, uint64_t seed, idgen_ids **ids, idgen_error *error);

/* Each makes one id, and waits for up to `max_wait_ms` if there is none. Functions with `64` in their
 * name refuse schemes of 128 bits. */
idgen_status idgen_generate64(const idgen_ids *ids, uint64_t *id, idgen_error *error);
idgen_status idgen_generate(const idgen_ids *ids, idgen_id *id, idgen_error *error);
idgen_status idgen_generate_text(const idgen_ids *ids, char text[IDGEN_TEXT_SIZE], idgen_error *error);

/* Makes one id if there is one now, and never waits. After false, idgen_generate waits or says why. */
bool idgen_try_generate(const idgen_ids *ids, idgen_id *id);

/* Each makes `count` ids, in order. */
idgen_status idgen_fill64(const idgen_ids *ids, uint64_t *out, size_t count, idgen_error *error);
idgen_status idgen_fill(const idgen_ids *ids, idgen_id *out, size_t count, idgen_error *error);

/* Each makes one id for this shard, in a scheme such as "sharded". */
idgen_status idgen_generate64_for(const idgen_ids *ids, uint64_t shard, uint64_t *id, idgen_error *error);
idgen_status idgen_generate_for(const idgen_ids *ids, uint64_t shard, idgen_id *id, idgen_error *error);

/* Makes a handle on the same lease, whose ids all have this value in a data field, such as "shard". Free it with
 * idgen_free. The lease ends at idgen_close of the handle that was opened, or when all its handles are freed. */
idgen_status idgen_with_field(const idgen_ids *ids, const char *name, uint64_t value, idgen_ids **made,
                              idgen_error *error);

/* Makes all later ids of a "lamport" or "hlc" handle greater than this id of another process. The call waits only
 * if a Lamport counter is ahead of the store's clock. An id that is too far ahead gives IDGEN_REFUSED. */
idgen_status idgen_observe(const idgen_ids *ids, idgen_id id, idgen_error *error);

typedef enum idgen_state {
    IDGEN_GOOD = 0,     /* the store renews the lease, or the scheme needs none */
    IDGEN_DEGRADED = 1, /* the last renewal failed, or the time in ids is wrong */
    IDGEN_HOMELESS = 2  /* the process has no node id, and keeps trying to get one */
} idgen_state;

typedef struct idgen_health {
    idgen_state state;
    bool has_node;
    bool has_reserve;
    uint64_t node;
    uint64_t reserve_ms; /* how long ids can go on without the store */
    char message[IDGEN_MESSAGE_SIZE];
} idgen_health;

/* Reads the state of the lease, without waiting. In a forked child, this and the next function make the
 * child take a node id, and their first call waits up to 0.25 s for it. */
idgen_status idgen_get_health(const idgen_ids *ids, idgen_health *health, idgen_error *error);

/* Whether a call would get an id now. That can be so in any state. */
bool idgen_can_generate(const idgen_ids *ids);

/* Reads wall time minus the time in new ids. */
idgen_status idgen_clock_gap(const idgen_ids *ids, int64_t *gap_ms, idgen_error *error);

/* Gives back the node id, and waits up to 1 s for the store. Later calls return IDGEN_CLOSED. */
void idgen_close(const idgen_ids *ids);

/* Closes the handle, and frees it. This and the other `*_free` and `*_close` functions accept NULL. */
void idgen_free(idgen_ids *ids);

/* Closes all handles and sequences. Call it before `_exit` or `exec`, and on Windows before any exit. */
void idgen_close_all(void);

/* ---- reading, writing and inspecting ids; no function here needs a store ---- */

typedef struct idgen_scheme idgen_scheme;

/* Finds a scheme by its name, or reads it from a configuration file. */
idgen_status idgen_scheme_find(const char *name, idgen_scheme **scheme, idgen_error *error);

/* Copies the scheme of the ids that a handle makes now. */
idgen_status idgen_scheme_of(const idgen_ids *ids, idgen_scheme **scheme, idgen_error *error);

/* The width of the ids: 64 or 128. For NULL it is 0. */
unsigned idgen_scheme_bits(const idgen_scheme *scheme);

void idgen_scheme_free(idgen_scheme *scheme);

/* `form` is "decimal", "hex", "base32", "base58", "base62", "uuid", or NULL for the scheme's own. */
idgen_status idgen_parse(const idgen_scheme *scheme, const char *text, const char *form, idgen_id *id,
                         idgen_error *error);
idgen_status idgen_format(const idgen_scheme *scheme, idgen_id id, const char *form, char text[IDGEN_TEXT_SIZE],
                          idgen_error *error);

/* A time since 1970, in UTC. */
typedef struct idgen_time {
    int64_t seconds;
    uint32_t nanoseconds; /* below 1,000,000,000 */
} idgen_time;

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
    idgen_time time; /* when the id's tick began */
    uint64_t node;
    uint64_t sequence;
    size_t field_count;
    idgen_field fields[IDGEN_MAX_FIELDS]; /* from the highest bits to the lowest */
} idgen_inspection;

/* Takes an id apart. */
idgen_status idgen_inspect(const idgen_scheme *scheme, idgen_id id, idgen_inspection *inspection, idgen_error *error);

typedef struct idgen_range {
    bool is_empty; /* no id has such a time; `first` is then 1 and `last` is 0 */
    idgen_id first;
    idgen_id last;
} idgen_range;

/* Finds the least and the greatest id whose time is at or after `from`, and before `to`. */
idgen_status idgen_between(const idgen_scheme *scheme, idgen_time from, idgen_time to, idgen_range *range,
                           idgen_error *error);

/* Finds the shard of a key of `size` bytes. It is the same in every language. */
idgen_status idgen_shard_of_key(const idgen_scheme *scheme, const void *key, size_t size, uint64_t *shard,
                                idgen_error *error);

/* Makes the UUID of a name: version 3 (MD5), 5 (SHA-1) or 8 (SHA-256). `space` is "dns", "url", "oid",
 * "x500", or the text of a UUID. */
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

/* Room for any text of a sequence, with its zero byte. */
#define IDGEN_NUMBER_TEXT_SIZE 128

/* Opens a sequence. `store` is as in idgen_options. If `create_at` is not NULL, a missing sequence is
 * created and begins at that number. That repeats numbers if the store loses all its data. */
idgen_status idgen_sequence_open(const char *name, const char *store, const uint64_t *create_at,
                                 idgen_sequence **sequence, idgen_error *error);

/* Takes `count` neighbouring numbers; at least 1. */
idgen_status idgen_sequence_take(const idgen_sequence *sequence, uint64_t count, idgen_run *run, idgen_error *error);

/* Takes one number as text. A sequence with a count for each day, month or year has only texts. */
idgen_status idgen_sequence_take_text(const idgen_sequence *sequence, char text[IDGEN_NUMBER_TEXT_SIZE],
                                      idgen_error *error);

/* Gives back the numbers in memory. After an error they are a gap, and the handle is closed too. */
idgen_status idgen_sequence_close(const idgen_sequence *sequence, idgen_error *error);

/* Closes the sequence, and frees it. */
void idgen_sequence_free(idgen_sequence *sequence);

/* ---- public ids: encrypted texts of ids, for use in URLs ---- */

#define IDGEN_PUBLIC_TEXT_SIZE 98

typedef struct idgen_public idgen_public;

/* `scheme` may also be "number" or "uuid". If `keys` is NULL, they come from IDGEN_PUBLIC_KEYS. */
idgen_status idgen_public_open(const char *prefix, const char *scheme, const char *keys, idgen_public **ids,
                               idgen_error *error);

idgen_status idgen_public_encode(const idgen_public *ids, idgen_id id, char text[IDGEN_PUBLIC_TEXT_SIZE],
                                 idgen_error *error);

/* Any wrong text gives IDGEN_INVALID, with the same message. */
idgen_status idgen_public_decode(const idgen_public *ids, const char *text, idgen_id *id, idgen_error *error);

void idgen_public_free(idgen_public *ids);

/* ---- metrics ---- */

/* Returns the metrics of all handles and sequences in the OpenMetrics text format, without waiting for a store.
 * IDGEN_METRICS=1 adds the series about calls. Do not change the text, and free it with idgen_metrics_free. */
idgen_status idgen_metrics(const char **text, idgen_error *error);

void idgen_metrics_free(const char *text);

/* ---- logging ---- */

typedef enum idgen_level { IDGEN_DEBUG = 1, IDGEN_INFO = 2, IDGEN_WARNING = 3, IDGEN_ERROR = 4 } idgen_level;

/* `message` is valid only during the call. The function must not throw, jump out or call `exit`. */
typedef void (*idgen_log_function)(idgen_level level, const char *message, void *context);

/* Passes events of at least this level to `function`, one at a time, on a thread of idgen. The call
 * first waits up to 1 s until the previous function has had its events.
 *
 * By default, and if `function` is NULL, warnings and errors go to standard error. */
void idgen_set_log(idgen_level least, idgen_log_function function, void *context);

#ifdef __cplusplus
}
#endif

#endif
