/* Tests handles with threads, forks and exits. The argument is the address of a store. */
#define _DEFAULT_SOURCE
#include "check.h"
#include <dirent.h>
#include <malloc.h>
#include <pthread.h>
#include <stdatomic.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

enum { EACH = 20000, WORKERS = 4 };

static idgen_options options = {.max_wait_ms = 20000};
static const uint64_t one = 1;

static idgen_ids *open_ids(const char *scheme) {
    idgen_ids *ids;
    OK(idgen_open(scheme, &options, &ids, &error));
    return ids;
}

/* Whether the tests of a handle's life use a handle from idgen_with_field. */
static bool is_derived;

static const char *living_scheme(void) { return is_derived ? "sharded" : "snowflake"; }

/* Returns the handle that makes the ids, and frees all others. */
static idgen_ids *only_handle(idgen_ids *ids) {
    for (uint64_t shard = 1; is_derived && shard <= 2; shard++) {
        idgen_ids *parent = ids;
        OK(idgen_with_field(parent, "shard", shard, &ids, &error));
        idgen_free(parent);
    }
    return ids;
}

static void await(pid_t child) {
    int status;
    CHECK(waitpid(child, &status, 0) == child && status == 0);
}

static void wrong_arguments_are_errors(void) {
    idgen_ids *ids = open_ids("uuid-v7"), *none = ids;
    uint64_t id;
    FAILS(IDGEN_INVALID, "is not a scheme", idgen_open("snowfake", NULL, &none, &error));
    CHECK(none == NULL);
    FAILS(IDGEN_INVALID, "scheme is NULL", idgen_open(NULL, NULL, &none, &error));
    FAILS(IDGEN_INVALID, "not valid UTF-8", idgen_open("\xff", NULL, &none, &error));
    FAILS(IDGEN_INVALID, "is NULL", idgen_open("ulid", NULL, NULL, &error));
    FAILS(IDGEN_INVALID, "ids is NULL", idgen_generate64(NULL, &id, &error));
    FAILS(IDGEN_INVALID, "128 bits", idgen_generate64(ids, &id, &error));
    FAILS(IDGEN_INVALID, "128 bits", idgen_fill64(ids, &id, 1, &error));
    FAILS(IDGEN_INVALID, "out is NULL", idgen_fill(ids, NULL, 1, &error));
    FAILS(IDGEN_INVALID, "is too large for out", idgen_fill(ids, &(idgen_id){0, 0}, SIZE_MAX, &error));
    OK(idgen_fill(ids, NULL, 0, &error));
    CHECK(idgen_generate(ids, NULL, NULL) == IDGEN_INVALID && !idgen_try_generate(NULL, NULL));
    char name[3000] = {0};
    memset(name, 'x', sizeof name - 1);
    FAILS(IDGEN_INVALID, "xxx", idgen_open(name, NULL, &none, &error));
    CHECK(strlen(error.message) == IDGEN_MESSAGE_SIZE - 1);
    CHECK(strcmp(idgen_status_text(IDGEN_CLOSED), "the handle is closed") == 0 && idgen_version()[0] != 0);
    idgen_free(ids);
    idgen_free(NULL);
}

typedef struct {
    const idgen_ids *ids;
    uint64_t *out;
} work;

static void *make(void *argument) {
    const work *it = argument;
    for (int i = 0; i < EACH / 2; i++) OK(idgen_generate64(it->ids, &it->out[i], &error));
    OK(idgen_fill64(it->ids, it->out + EACH / 2, EACH / 2, &error));
    for (int i = 1; i < EACH; i++) CHECK(it->out[i - 1] < it->out[i]);
    return NULL;
}

static int compare(const void *left, const void *right) {
    return (*(const uint64_t *)left > *(const uint64_t *)right) - (*(const uint64_t *)left < *(const uint64_t *)right);
}

static void threads_and_forked_children_repeat_nothing(void) {
    const size_t count = 2 * WORKERS * EACH;
    uint64_t *all = mmap(NULL, count * 8, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    idgen_ids *ids = only_handle(open_ids(living_scheme()));
    pthread_t threads[WORKERS];
    pid_t children[WORKERS];
    work works[WORKERS];
    for (int i = 0; i < WORKERS; i++) {
        works[i] = (work){ids, all + 2 * i * EACH};
        CHECK(pthread_create(&threads[i], NULL, make, &works[i]) == 0);
        if ((children[i] = fork()) == 0) {
            make(&(work){ids, works[i].out + EACH});
            exit(0);
        }
    }
    for (int i = 0; i < WORKERS; i++) {
        pthread_join(threads[i], NULL);
        await(children[i]);
    }
    qsort(all, count, 8, compare);
    for (size_t i = 1; i < count; i++) CHECK(all[i - 1] < all[i]);
    munmap(all, count * 8);
    idgen_free(ids);
}

static void *make_until_closed(void *ids) {
    idgen_id id;
    while (idgen_generate(ids, &id, &error) == IDGEN_OK) continue;
    CHECK(error.status == IDGEN_CLOSED && !idgen_try_generate(ids, &id));
    return NULL;
}

static void a_handle_can_be_closed_while_it_is_used(void) {
    idgen_ids *ids = open_ids("snowflake");
    idgen_health health;
    idgen_id id;
    pthread_t thread;
    OK(idgen_generate(ids, &id, &error));
    CHECK(idgen_try_generate(ids, &id));
    OK(idgen_get_health(ids, &health, &error));
    CHECK(health.state == IDGEN_GOOD && health.has_node && health.node == (id.low >> 12 & 1023) && !health.has_reserve);
    CHECK(strcmp(health.message, "windows are renewed") == 0);
    int64_t gap = 9999;
    OK(idgen_clock_gap(ids, &gap, &error));
    CHECK(idgen_can_generate(ids) && gap > -1000 && gap < 1000);
    CHECK(pthread_create(&thread, NULL, make_until_closed, ids) == 0);
    usleep(10000);
    idgen_close(ids);
    pthread_join(thread, NULL);
    FAILS(IDGEN_CLOSED, "closed", idgen_get_health(ids, &health, &error));
    CHECK(!idgen_can_generate(ids));
    idgen_free(ids);
    FAILS(IDGEN_INVALID, "cannot spread", idgen_open_with_flags("sonyflake", NULL, IDGEN_SPREAD, &ids, &error));
    FAILS(IDGEN_INVALID, "flags is 2", idgen_open_with_flags("snowflake", NULL, 2, &ids, &error));
}

static void each_end_of_a_handle_gives_back_its_node(void) {
    idgen_options fixed = options;
    fixed.has_node = true;
    fixed.node = 50;
    idgen_ids *opened, *ids, *second;
    idgen_id id;
    const pid_t child = fork();
    if (child == 0) {
        OK(idgen_open(living_scheme(), &fixed, &opened, &error));
        OK(idgen_generate(only_handle(opened), &id, &error));
        exit(0);
    }
    await(child);

    OK(idgen_open(living_scheme(), &fixed, &opened, &error));
    ids = only_handle(opened);
    FAILS(IDGEN_UNAVAILABLE, "held by another process", idgen_open(living_scheme(), &fixed, &second, &error));
    idgen_free(ids);

    OK(idgen_open(living_scheme(), &fixed, &opened, &error));
    ids = opened;
    if (is_derived) OK(idgen_with_field(opened, "shard", 1, &ids, &error));
    pthread_t thread;
    CHECK(pthread_create(&thread, NULL, make_until_closed, ids) == 0);
    idgen_close(opened);
    pthread_join(thread, NULL);
    OK(idgen_open(living_scheme(), &fixed, &second, &error));
    idgen_free(second);
    idgen_free(opened);
    if (is_derived) idgen_free(ids);
}

static void exit_gives_back_node_and_numbers(void) {
    idgen_options fixed = options;
    fixed.has_node = true;
    fixed.node = 700;
    idgen_ids *ids, *second;
    idgen_sequence *numbers;
    idgen_run run;
    char text[IDGEN_NUMBER_TEXT_SIZE];
    FAILS(IDGEN_INVALID, "no sequence", idgen_sequence_open("missing", options.store, NULL, &numbers, &error));
    OK(idgen_sequence_open("orders", options.store, &one, &numbers, &error));
    OK(idgen_sequence_take(numbers, 3, &run, &error));
    const uint64_t first = run.first;
    CHECK(run.count == 3 && run.step == 1);
    OK(idgen_sequence_close(numbers, &error));
    FAILS(IDGEN_CLOSED, "closed", idgen_sequence_take(numbers, 1, &run, &error));
    idgen_sequence_free(numbers);

    OK(idgen_sequence_open("orders", options.store, NULL, &numbers, &error));
    const pid_t child = fork();
    if (child == 0) {
        OK(idgen_open("snowflake", &fixed, &ids, &error));
        OK(idgen_sequence_take(numbers, 1, &run, &error));
        exit(0);
    }
    await(child);
    OK(idgen_sequence_take_text(numbers, text, &error));
    CHECK(strtoull(text, NULL, 10) == first + 4);
    OK(idgen_open("snowflake", &fixed, &ids, &error));
    FAILS(IDGEN_UNAVAILABLE, "held by another process", idgen_open("snowflake", &fixed, &second, &error));
    CHECK(idgen_error_kind(&error) == IDGEN_UNAVAILABLE && idgen_error_kind(NULL) == IDGEN_OK);
    const idgen_options no_folder = {.store = "/dev/null/state"};
    FAILS(IDGEN_REFUSED, "/dev/null", idgen_open("snowflake", &no_folder, &second, &error));
    CHECK(idgen_error_kind(&error) == IDGEN_REFUSED);
    idgen_close_all();
    FAILS(IDGEN_CLOSED, "closed", idgen_generate_text(ids, text, &error));
    idgen_free(ids);
    idgen_sequence_free(numbers);
}

static void after_a_restore_a_sequence_skips_its_buffer(void) {
    idgen_sequence *numbers;
    idgen_run before, after;
    OK(idgen_sequence_open("restored", options.store, &one, &numbers, &error));
    OK(idgen_sequence_take(numbers, 1, &before, &error));
    idgen_after_restore();
    OK(idgen_sequence_take(numbers, 1, &after, &error));
    CHECK(after.first > before.first + 1);
    idgen_sequence_free(numbers);
}

static void count_event(idgen_level level, const char *message, void *count) {
    if (level == IDGEN_INFO && strstr(message, "took a node id")) atomic_fetch_add((atomic_int *)count, 1);
}

static void events_reach_the_log_function(void) {
    static atomic_int count;
    idgen_set_log(IDGEN_INFO, count_event, &count);
    idgen_free(open_ids("snowflake"));
    idgen_set_log(IDGEN_WARNING, count_event, &count);
    idgen_free(open_ids("snowflake"));
    idgen_set_log(IDGEN_WARNING, NULL, NULL);
    CHECK(count == 1);
}

static int entries(const char *path) {
    int count = 0;
    DIR *folder = opendir(path);
    while (readdir(folder)) count++;
    closedir(folder);
    return count;
}

static void open_use_and_free(int handles) {
    char text[IDGEN_TEXT_SIZE];
    for (int i = 0; i < handles; i++) {
        idgen_ids *ids = open_ids("snowflake");
        for (int call = 0; call < 1000; call++) OK(idgen_generate_text(ids, text, &error));
        idgen_free(ids);
    }
}

static void a_thousand_handles_and_a_million_calls_leave_resources_flat(void) {
    open_use_and_free(100);
    const int threads = entries("/proc/self/task"), descriptors = entries("/proc/self/fd");
    const size_t memory = mallinfo2().uordblks;
    open_use_and_free(1000);
    for (int tries = 0; entries("/proc/self/task") > threads || entries("/proc/self/fd") > descriptors; tries++) {
        CHECK(tries < 3000);
        usleep(10000);
    }
    printf("after 1,000 handles: %+ld bytes of memory\n", (long)mallinfo2().uordblks - (long)memory);
    CHECK(mallinfo2().uordblks < memory + 100000);
}

#define RUN(test) (puts(#test), fflush(stdout), test())

static void *use_everything(void *unused) {
    wrong_arguments_are_errors();
    threads_and_forked_children_repeat_nothing();
    idgen_sequence *sequence;
    char text[IDGEN_NUMBER_TEXT_SIZE];
    OK(idgen_sequence_open("small", options.store, &one, &sequence, &error));
    OK(idgen_sequence_take_text(sequence, text, &error));
    idgen_sequence_free(sequence);
    return unused;
}

static void a_stack_of_64_kib_is_enough(void) {
    pthread_attr_t small;
    pthread_t thread;
    CHECK(pthread_attr_init(&small) == 0);
    /* On Arm, glibc's least stack has 128 KiB. */
    CHECK(pthread_attr_setstacksize(&small, 64 << 10) == 0 || pthread_attr_setstacksize(&small, 128 << 10) == 0);
    CHECK(pthread_create(&thread, &small, use_everything, NULL) == 0 && pthread_join(thread, NULL) == 0);
}

static void shards_and_observed_ids_are_checked(void) {
    idgen_ids *ids, *derived;
    uint64_t id;
    OK(idgen_open("sharded", &options, &ids, &error));
    FAILS(IDGEN_INVALID, "; call idgen_generate64_for, or use the handle from idgen_with_field",
          idgen_generate64(ids, &id, &error));
    FAILS(IDGEN_INVALID, "0..=1023", idgen_generate64_for(ids, 1024, &id, &error));
    FAILS(IDGEN_INVALID, "no logical clock", idgen_observe(ids, (idgen_id){0}, &error));
    OK(idgen_with_field(ids, "shard", 42, &derived, &error));
    idgen_free(ids);
    OK(idgen_generate64(derived, &id, &error));
    CHECK(id % 1024 == 42);
    idgen_free(derived);

    OK(idgen_open_for_test("instagram", 1, &ids, &error));
    FAILS(IDGEN_INVALID, "{.has_node = true, .node = 5}", idgen_generate64_for(ids, 5, &id, &error));
    idgen_free(ids);

    OK(idgen_open("lamport", &options, &ids, &error));
    FAILS(IDGEN_REFUSED, "ahead", idgen_observe(ids, (idgen_id){.low = INT64_MAX}, &error));
    idgen_free(ids);
}

static void without_a_store_only_ids_without_a_node_id_work(void) {
    idgen_ids *ids;
    CHECK(unsetenv("IDGEN_STORE") == 0);
    FAILS(IDGEN_INVALID, "IDGEN_STORE is not set", idgen_open("snowflake", NULL, &ids, &error));
    OK(idgen_open("uuid-v7", NULL, &ids, &error));
    idgen_free(ids);

    CHECK(setenv("IDGEN_STORE", "this-machine", 1) == 0);
    OK(idgen_open("snowflake", NULL, &ids, &error));
    idgen_free(ids);
}

int main(int count, char **arguments) {
    CHECK(count == 2 && entries("/proc/self/task") == 3); /* ".", ".." and this thread */
    options.store = arguments[1];
    RUN(wrong_arguments_are_errors);
    RUN(without_a_store_only_ids_without_a_node_id_work);
    RUN(shards_and_observed_ids_are_checked);
    for (int round = 0; round < 2; round++) {
        is_derived = round == 0;
        RUN(threads_and_forked_children_repeat_nothing);
        RUN(each_end_of_a_handle_gives_back_its_node);
    }
    RUN(a_stack_of_64_kib_is_enough);
    RUN(a_handle_can_be_closed_while_it_is_used);
    RUN(exit_gives_back_node_and_numbers);
    RUN(after_a_restore_a_sequence_skips_its_buffer);
    RUN(events_reach_the_log_function);
    RUN(a_thousand_handles_and_a_million_calls_leave_resources_flat);
    return 0;
}
