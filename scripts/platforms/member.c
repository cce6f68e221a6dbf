/* Prints as many ids as the argument says. It closes nothing, so that the exit is tested too. */
#include <idgen.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

int main(int count, char **arguments) {
    idgen_error error;
    idgen_ids *ids;
    uint64_t id;
    idgen_status status = idgen_open("snowflake", &(idgen_options){.max_wait_ms = 60000}, &ids, &error);
    for (long left = atol(arguments[count - 1]); left > 0 && !status; left--) {
        status = idgen_generate64(ids, &id, &error);
        if (!status) printf("%" PRIu64 "\n", id);
    }
    if (status) fprintf(stderr, "%s\n", error.message);
    return (int)status;
}
