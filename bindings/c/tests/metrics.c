/* Tests that each id and each failure counts once. The argument is the address of a store. */
#define _DEFAULT_SOURCE
#include "check.h"

enum { BATCH = 2000 };

/* Returns the number of ids that it has generated. */
static int generate_in_every_way(const idgen_ids *ids) {
    static uint64_t words[BATCH];
    static idgen_id wide[BATCH];
    char text[IDGEN_TEXT_SIZE];
    idgen_ids *shard;

    OK(idgen_generate64_for(ids, 3, words, &error));
    OK(idgen_generate_for(ids, 3, wide, &error));
    OK(idgen_with_field(ids, "shard", 3, &shard, &error));
    int made = idgen_try_generate(shard, wide) ? 1 : 0;
    OK(idgen_generate64(shard, words, &error));
    OK(idgen_generate(shard, wide, &error));
    OK(idgen_generate_text(shard, text, &error));
    OK(idgen_fill64(shard, words, BATCH, &error));
    OK(idgen_fill(shard, wide, BATCH, &error));
    idgen_free(shard);
    return made + 5 + 2 * BATCH;
}

int main(int count, char **arguments) {
    CHECK(count == 2 && setenv("IDGEN_METRICS", "1", 1) == 0);
    idgen_options options = {.store = arguments[1], .max_wait_ms = 20000};
    idgen_ids *ids;
    OK(idgen_open("sharded", &options, &ids, &error));

    char counted[64];
    snprintf(counted, sizeof counted, "idgen_ids_total{generator=\"sharded\"} %d\n", generate_in_every_way(ids));
    uint64_t words[2];
    FAILS(IDGEN_INVALID, "shard", idgen_generate64(ids, words, &error));
    FAILS(IDGEN_INVALID, "shard", idgen_fill64(ids, words, 2, &error));
    FAILS(IDGEN_INVALID, "shard", idgen_generate64_for(ids, 1024, words, &error));

    const char *text;
    OK(idgen_prometheus_metrics(&text, &error));
    CHECK(strstr(text, counted) != NULL);
    CHECK(strstr(text, "idgen_generation_errors_total{generator=\"sharded\"} 3\n") != NULL);
    CHECK(strstr(text, "idgen_collisions_detected_total{generator=\"sharded\"} 0\n") != NULL);
    CHECK(strstr(text, "# TYPE idgen_ids_total counter\n") != NULL && strstr(text, "# EOF") == NULL);
    idgen_metrics_free(text);
    idgen_free(ids);
    return 0;
}
