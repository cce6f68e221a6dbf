/* Tests the times and the order of ids. The arguments are the names of the built-in schemes. */
#include "check.h"
#include <pthread.h>
#include <time.h>

enum { COUNT = 2000, MAX_SCHEMES = 64 };

static const char *const FORMS[] = {"hex", "base32", "base58", "base62"};

static void an_id_for_a_given_time_has_that_time(const char *name) {
    idgen_scheme *scheme;
    OK(idgen_scheme_find(name, &scheme, &error));

    /* The last one does not fit 64 bits of nanoseconds. */
    const idgen_time times[] = {{0, 0}, {1645557742, 123000000}, {253402300799, 999000000}};
    for (size_t i = 0; i < sizeof times / sizeof *times; i++) {
        idgen_id id, other;
        idgen_time found;
        OK(idgen_at(scheme, times[i], &id, &error));
        OK(idgen_at(scheme, times[i], &other, &error));
        OK(idgen_time_of(scheme, id, &found, &error));
        CHECK(found.seconds == times[i].seconds && found.nanoseconds == times[i].nanoseconds && id.low != other.low);
    }

    idgen_id id;
    FAILS(IDGEN_INVALID, "", idgen_at(scheme, (idgen_time){-1, 0}, &id, &error));
    FAILS(IDGEN_INVALID, "nanoseconds is", idgen_at(scheme, (idgen_time){0, 1000000000}, &id, &error));
    idgen_scheme_free(scheme);
}

static void a_scheme_with_a_node_id_has_no_id_for_a_given_time(void) {
    idgen_scheme *scheme;
    idgen_id id;
    OK(idgen_scheme_find("snowflake", &scheme, &error));
    FAILS(IDGEN_INVALID, "snowflake", idgen_at(scheme, (idgen_time){1767225600, 0}, &id, &error));
    idgen_scheme_free(scheme);
}

static void check_texts_ascend(const idgen_scheme *scheme, idgen_id earlier, idgen_id later, const char *form) {
    char left[IDGEN_TEXT_SIZE], right[IDGEN_TEXT_SIZE];
    OK(idgen_format(scheme, earlier, form, left, &error));
    OK(idgen_format(scheme, later, form, right, &error));

    /* Decimal strings differ in length, so they have no order. */
    const bool is_decimal = form == NULL && strspn(left, "0123456789") == strlen(left);
    CHECK(is_decimal || strcmp(left, right) < 0);
}

static void check_ascend_in_each_type(const idgen_scheme *scheme, idgen_id earlier, idgen_id later) {
    CHECK(earlier.high < later.high || (earlier.high == later.high && earlier.low < later.low));

    check_texts_ascend(scheme, earlier, later, NULL);
    for (size_t i = 0; i < sizeof FORMS / sizeof *FORMS; i++) check_texts_ascend(scheme, earlier, later, FORMS[i]);

    char left[IDGEN_PREFIXED_TEXT_SIZE], right[IDGEN_PREFIXED_TEXT_SIZE];
    OK(idgen_format_prefixed(scheme, "order", earlier, left, &error));
    OK(idgen_format_prefixed(scheme, "order", later, right, &error));
    CHECK(strcmp(left, right) < 0);

    const size_t size = idgen_scheme_bits(scheme) / 8;
    OK(idgen_to_bytes(scheme, earlier, left, size, &error));
    OK(idgen_to_bytes(scheme, later, right, size, &error));
    CHECK(memcmp(left, right, size) < 0);
}

static void *ids_sort_in_order_of_generation(void *name) {
    idgen_ids *ids;
    idgen_scheme *scheme;
    idgen_id made[COUNT];
    OK(idgen_open(name, &(idgen_options){.max_wait_ms = 60000}, &ids, &error));
    OK(idgen_scheme_of(ids, &scheme, &error));
    OK(idgen_fill(ids, made, COUNT / 2, &error));
    for (int i = COUNT / 2; i < COUNT; i++) OK(idgen_generate(ids, &made[i], &error));

    for (int i = 1; i < COUNT; i++) check_ascend_in_each_type(scheme, made[i - 1], made[i]);
    printf("%s sorts in order\n", (const char *)name);
    idgen_scheme_free(scheme);
    idgen_free(ids);
    return NULL;
}

/* Only a time-ordered scheme that has not ended has a range of ids for the next hour. */
static bool is_time_ordered(const char *name) {
    idgen_scheme *scheme;
    idgen_range range;
    OK(idgen_scheme_find(name, &scheme, &error));
    const idgen_time now = {time(NULL), 0};
    const idgen_status status = idgen_between(scheme, now, (idgen_time){now.seconds + 3600, 0}, &range, NULL);
    idgen_scheme_free(scheme);
    return status == IDGEN_OK && !range.is_empty;
}

int main(int count, char **arguments) {
    an_id_for_a_given_time_has_that_time("uuid-v7");
    an_id_for_a_given_time_has_that_time("ulid");
    a_scheme_with_a_node_id_has_no_id_for_a_given_time();

    /* Each new lease waits before its first id, so the schemes run at once. */
    pthread_t threads[MAX_SCHEMES];
    int started = 0;
    CHECK(count <= MAX_SCHEMES);
    for (int i = 1; i < count; i++) {
        if (!is_time_ordered(arguments[i])) continue;
        CHECK(pthread_create(&threads[started++], NULL, ids_sort_in_order_of_generation, arguments[i]) == 0);
    }
    for (int i = 0; i < started; i++) pthread_join(threads[i], NULL);
    CHECK(started >= 10);
    return 0;
}
