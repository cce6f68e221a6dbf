/* What the tests have in common. */
#include <idgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CHECK(condition) check(condition, #condition, __FILE__, __LINE__)
#define OK(call) CHECK((call) == IDGEN_OK)
#define FAILS(expected, words, call)                                                                                  \
    CHECK((call) == (expected) && error.status == (expected) && strstr(error.message, words) != NULL)

static _Thread_local idgen_error error;

static void check(bool holds, const char *condition, const char *file, int line) {
    if (!holds) {
        fprintf(stderr, "%s:%d: failed: %s\nlast error: %s\n", file, line, condition, error.message);
        exit(1);
    }
}
