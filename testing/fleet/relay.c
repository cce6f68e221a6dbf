/* A relay of the ring: see ring.py. It keeps only the handle of the latest scheme. */
#include "../../bindings/c/tests/check.h"

static void answer(const idgen_ids *ids, const char *verb, const char *value) {
    idgen_scheme *scheme;
    idgen_id id;
    char text[IDGEN_TEXT_SIZE];
    OK(idgen_scheme_of(ids, &scheme, &error));
    if (strcmp(verb, "reply") == 0) {
        OK(idgen_parse(scheme, value, NULL, &id, &error));
        OK(idgen_observe(ids, id, &error));
    }
    if (strcmp(verb, "shard") == 0) {
        uint64_t shard;
        OK(idgen_shard_of_key(scheme, value, strlen(value), &shard, &error));
        OK(idgen_generate_for(ids, shard, &id, &error));
    } else {
        OK(idgen_generate(ids, &id, &error));
    }
    OK(idgen_format(scheme, id, NULL, text, &error));
    CHECK(puts(text) >= 0 && fflush(stdout) == 0);
    idgen_scheme_free(scheme);
}

int main(void) {
    const idgen_options options = {.max_wait_ms = 60000};
    idgen_ids *ids = NULL;
    char verb[8], scheme[32], opened[32] = "", value[1024];
    while (scanf("%7s %31s %1023s", verb, scheme, value) == 3) {
        if (strcmp(scheme, opened) != 0) {
            idgen_free(ids);
            OK(idgen_open(strcpy(opened, scheme), strcmp(scheme, "uuid-v4") == 0 ? NULL : &options, &ids, &error));
        }
        answer(ids, verb, value);
    }
    idgen_free(ids);
    return 0;
}
