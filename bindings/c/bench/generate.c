/* Compares idgen with libuuid, and with a snowflake as programs write it: a lock and a clock.
 *
 * usage: generate CONFIGURATION_FILE ROUNDS
 *
 * All cases take turns in each round. The figures are medians, in nanoseconds for each id. */
#define _DEFAULT_SOURCE
#include <idgen.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>
#include <uuid/uuid.h>

enum { BATCH = 1000, PACED = 50, MOST_ROUNDS = 101 };

static idgen_ids *narrow, *v4, *v7;

static void require(bool holds) {
    if (!holds) abort();
}

static double now(clockid_t clock) {
    struct timespec time;
    clock_gettime(clock, &time);
    return (double)time.tv_sec * 1e9 + (double)time.tv_nsec;
}

/* Each case returns 64 bits of its last id, which must differ from those of the call before. */
static uint64_t nothing(void) {
    static volatile uint64_t count;
    return ++count;
}

static uint64_t lock_and_clock(void) {
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    static uint64_t last;
    struct timespec time;
    pthread_mutex_lock(&lock);
    clock_gettime(CLOCK_REALTIME, &time);
    const uint64_t floor = ((uint64_t)time.tv_sec * 1000 + (uint64_t)time.tv_nsec / 1000000) << 22;
    const uint64_t id = last = floor > last ? floor : last + 1;
    pthread_mutex_unlock(&lock);
    return id;
}

static uint64_t idgen_64(void) {
    uint64_t id;
    require(idgen_generate64(narrow, &id, NULL) == IDGEN_OK);
    return id;
}

static uint64_t idgen_batch(void) {
    static uint64_t ids[BATCH];
    require(idgen_fill64(narrow, ids, BATCH, NULL) == IDGEN_OK);
    return ids[BATCH - 1];
}

static uint64_t wide(const idgen_ids *ids) {
    idgen_id id;
    require(idgen_generate(ids, &id, NULL) == IDGEN_OK);
    return id.low;
}

static uint64_t idgen_v4(void) { return wide(v4); }
static uint64_t idgen_v7(void) { return wide(v7); }

static uint64_t libuuid_v4(void) {
    uuid_t id;
    uint64_t bits;
    uuid_generate_random(id);
    memcpy(&bits, id, sizeof bits);
    return bits;
}

static const struct {
    const char *name;
    uint64_t (*make)(void);
    int calls, ids;
} cases[] = {
    {"an empty function", nothing, 2000000, 1},
    {"64 bits: idgen", idgen_64, 2000000, 1},
    {"64 bits: a lock and a clock", lock_and_clock, 500000, 1},
    {"64 bits, batches of 1,000: idgen", idgen_batch, 200, BATCH},
    {"UUID v7: idgen", idgen_v7, 1000000, 1},
    {"UUID v4: idgen", idgen_v4, 1000000, 1},
    {"UUID v4: libuuid", libuuid_v4, 5000, 1},
};
enum { CASES = sizeof cases / sizeof *cases };

static int compare(const void *left, const void *right) {
    return (*(const double *)left > *(const double *)right) - (*(const double *)left < *(const double *)right);
}

static double median(double *values, int count) {
    qsort(values, (size_t)count, sizeof *values, compare);
    return values[count / 2];
}

/* The processor time of all threads, which other programs disturb less than the time that passes. */
static double tight(int index) {
    uint64_t last = 0;
    const double begun = now(CLOCK_PROCESS_CPUTIME_ID);
    for (int call = 0; call < cases[index].calls; call++) {
        const uint64_t id = cases[index].make();
        require(id != last);
        last = id;
    }
    return (now(CLOCK_PROCESS_CPUTIME_ID) - begun) / cases[index].calls / cases[index].ids;
}

/* The time of one call after a sleep of 1 ms, with one reading of the clock. */
static double paced(int index) {
    double times[PACED];
    for (int call = 0; call < PACED; call++) {
        usleep(1000);
        now(CLOCK_MONOTONIC);
        const double begun = now(CLOCK_MONOTONIC);
        cases[index].make();
        times[call] = now(CLOCK_MONOTONIC) - begun;
    }
    return median(times, PACED) / cases[index].ids;
}

int main(int count, char **arguments) {
    static double tights[CASES][MOST_ROUNDS], paceds[CASES][MOST_ROUNDS];
    const int rounds = count == 3 ? atoi(arguments[2]) : 0;
    idgen_error error;
    if (rounds < 1 || rounds > MOST_ROUNDS) return fputs("usage: generate CONFIGURATION_FILE ROUNDS\n", stderr), 2;
    if (idgen_open(arguments[1], NULL, &narrow, &error) || idgen_open("uuid-v4", NULL, &v4, &error) ||
        idgen_open("uuid-v7", NULL, &v7, &error))
        return fprintf(stderr, "%s\n", error.message), 1;
    /* The slow rate comes first, while no thread of idgen caches the time. */
    for (int round = 0; round < rounds; round++)
        for (int index = 0; index < CASES; index++) paceds[index][round] = paced(index);
    for (int round = 0; round < rounds; round++)
        for (int index = 0; index < CASES; index++) tights[index][round] = tight(index);
    puts("| case | tight loop | 1,000 calls a second |\n|---|---:|---:|");
    for (int index = 0; index < CASES; index++)
        printf("| %s | %.1f | %.1f |\n", cases[index].name, median(tights[index], rounds), median(paceds[index], rounds));
    return 0;
}
