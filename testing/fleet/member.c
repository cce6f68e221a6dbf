/* A member of the mixed fleet: see fleet.py. It forks after its first id. */
#define _DEFAULT_SOURCE

#include <idgen.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static void fail(const char *message) {
    fprintf(stderr, "%s\n", message);
    exit(1);
}

static void print_id(const idgen_ids *ids) {
    idgen_error error;
    uint64_t id;
    if (idgen_generate64(ids, &id, &error) == IDGEN_OK) {
        dprintf(STDOUT_FILENO, "%d %" PRIu64 "\n", (int)getpid(), id);
    } else if (error.status != IDGEN_UNAVAILABLE) {
        fail(error.message);
    }
}

int main(void) {
    idgen_error error;
    idgen_ids *ids;
    if (idgen_open("snowflake", NULL, &ids, &error) != IDGEN_OK) {
        fail(error.message);
    }
    print_id(ids);
    if (fork() < 0) {
        fail("cannot fork");
    }
    for (;;) {
        print_id(ids);
        usleep(1000);
    }
}
