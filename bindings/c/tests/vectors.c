/* Checks the vectors that Rust and all packages share. vectors.py writes vectors.inc. */
#include "check.h"
#include <inttypes.h>

__extension__ typedef unsigned __int128 u128;

static idgen_id id_of(const char *digits) {
    u128 number = 0;
    for (; *digits; digits++) number = number * 10 + (unsigned)(*digits - '0');
    return (idgen_id){(uint64_t)(number >> 64), (uint64_t)number};
}

static bool is(idgen_id id, const char *digits) { return id.high == id_of(digits).high && id.low == id_of(digits).low; }

static idgen_scheme *find(const char *name) {
    idgen_scheme *scheme;
    OK(idgen_scheme_find(name, &scheme, &error));
    return scheme;
}

static void repeatable(const char *name, uint64_t seed, unsigned bits, const char *first, const char *second,
                       const char *third) {
    idgen_ids *ids;
    idgen_scheme *scheme;
    idgen_id id;
    char text[IDGEN_TEXT_SIZE];
    OK(idgen_open_for_test(name, seed, &ids, &error));
    OK(idgen_scheme_of(ids, &scheme, &error));
    CHECK(idgen_scheme_bits(scheme) == bits);
    OK(idgen_generate(ids, &id, &error));
    CHECK(is(id, first));
    OK(idgen_generate_text(ids, text, &error));
    CHECK(strcmp(text, second) == 0);
    OK(idgen_fill(ids, &id, 1, &error));
    CHECK(is(id, third));
    idgen_scheme_free(scheme);
    idgen_free(ids);
}

static int part(char *out, bool has, uint64_t value) {
    return has ? sprintf(out, " %" PRIu64, value) : sprintf(out, " -");
}

static void inspect(const char *name, const char *text, const char *number, const char *expected) {
    idgen_scheme *scheme = find(name);
    idgen_id id;
    idgen_inspection it;
    char found[1024], *end = found;
    OK(idgen_parse(scheme, text, NULL, &id, &error));
    OK(idgen_inspect(scheme, id, &it, &error));
    end += part(end, it.has_time, (uint64_t)it.time.seconds * 1000 + it.time.nanoseconds / 1000000);
    end += part(end, it.has_node, it.node);
    end += part(end, it.has_sequence, it.sequence);
    for (size_t i = 0; i < it.field_count; i++) end += sprintf(end, " %s=%" PRIu64, it.fields[i].name, it.fields[i].value);

    idgen_time time;
    if (it.has_time) {
        OK(idgen_time_of(scheme, id, &time, &error));
        CHECK(time.seconds == it.time.seconds && time.nanoseconds == it.time.nanoseconds);
    } else {
        FAILS(IDGEN_INVALID, "has no time", idgen_time_of(scheme, id, &time, &error));
    }
    CHECK(is(id, number) && strcmp(it.scheme, name) == 0 && strcmp(found + 1, expected) == 0);
    idgen_scheme_free(scheme);
}

static void forms(const char *name, const char *number, const char *form, const char *expected) {
    idgen_scheme *scheme = find(name);
    idgen_id id;
    char text[IDGEN_TEXT_SIZE];
    OK(idgen_format(scheme, id_of(number), form, text, &error));
    OK(idgen_parse(scheme, expected, form, &id, &error));
    CHECK(strcmp(text, expected) == 0 && is(id, number));
    idgen_scheme_free(scheme);
}

static idgen_time at(int64_t millis) { return (idgen_time){millis / 1000, (uint32_t)(millis % 1000) * 1000000}; }

static void between(const char *name, int64_t from, int64_t to, const char *first, const char *last) {
    idgen_scheme *scheme = find(name);
    idgen_range range;
    OK(idgen_between(scheme, at(from), at(to), &range, &error));
    CHECK(first ? !range.is_empty && is(range.first, first) && is(range.last, last) : range.is_empty);
    idgen_scheme_free(scheme);
}

static void names(uint32_t version, const char *space, const char *name, const char *expected) {
    idgen_scheme *scheme = find(version == 3 ? "uuid-v3" : version == 5 ? "uuid-v5" : "uuid-v8");
    idgen_id id;
    char text[IDGEN_TEXT_SIZE];
    OK(idgen_uuid_of_name(version, space, name, strlen(name), &id, &error));
    OK(idgen_format(scheme, id, NULL, text, &error));
    CHECK(strcmp(text, expected) == 0);
    idgen_scheme_free(scheme);

    idgen_id apart;
    OK(idgen_uuid_of_name(version, space, &id, sizeof id, &apart, &error));
    OK(idgen_uuid_of_name(version, space, &id, sizeof id, &id, &error));
    CHECK(id.high == apart.high && id.low == apart.low);
}

static void invalid(const char *name, const char *text) {
    idgen_scheme *scheme = find(name);
    idgen_id id;
    FAILS(IDGEN_INVALID, "", idgen_parse(scheme, text, NULL, &id, &error));
    CHECK(idgen_parse(scheme, text, NULL, &id, NULL) == IDGEN_INVALID);
    idgen_scheme_free(scheme);
}

static void public(const char *keys, const char *prefix, const char *scheme, const char *own, const char *text) {
    idgen_public *ids;
    idgen_id id;
    char again[IDGEN_PUBLIC_TEXT_SIZE];
    OK(idgen_public_open(prefix, scheme, keys, &ids, &error));
    OK(idgen_public_decode(ids, text, &id, &error));
    CHECK(id.high == 0 ? id.low == strtoull(own, NULL, 10) : id.high >> 32 == strtoull(own, NULL, 16));
    OK(idgen_public_encode(ids, id, again, &error));
    CHECK(strcmp(again, text) == 0);
    FAILS(IDGEN_INVALID, "not a valid public id", idgen_public_decode(ids, text + 1, &id, &error));
    idgen_public_free(ids);
}

static void invalid_public(const char *keys, const char *prefix, const char *scheme, const char *text) {
    idgen_public *ids;
    idgen_id id;
    OK(idgen_public_open(prefix, scheme, keys, &ids, &error));
    FAILS(IDGEN_INVALID, "not a valid public id", idgen_public_decode(ids, text, &id, &error));
    idgen_public_free(ids);
}

static void bytes(const char *name, const char *number, const char *expected) {
    idgen_scheme *scheme = find(name);
    const size_t size = idgen_scheme_bits(scheme) / 8;
    unsigned char made[17] = {0};
    made[size] = 42;
    OK(idgen_to_bytes(scheme, id_of(number), made, size, &error));
    CHECK(made[size] == 42);

    char hex[33];
    for (size_t i = 0; i < size; i++) sprintf(hex + 2 * i, "%02x", made[i]);
    CHECK(strcmp(hex, expected) == 0);

    idgen_id id;
    OK(idgen_from_bytes(scheme, made, size, &id, &error));
    CHECK(is(id, number));

    FAILS(IDGEN_INVALID, "size is 7", idgen_to_bytes(scheme, id, made, 7, &error));
    FAILS(IDGEN_INVALID, "bytes is NULL", idgen_to_bytes(scheme, id, NULL, size, &error));
    FAILS(IDGEN_INVALID, "found 17", idgen_from_bytes(scheme, made, sizeof made, &id, &error));
    idgen_scheme_free(scheme);
}

static void prefixed(const char *name, const char *prefix, const char *number, const char *expected) {
    idgen_scheme *scheme = find(name);
    idgen_id id;
    char text[IDGEN_PREFIXED_TEXT_SIZE];
    OK(idgen_format_prefixed(scheme, prefix, id_of(number), text, &error));
    OK(idgen_parse_prefixed(scheme, expected, prefix, &id, &error));
    CHECK(strcmp(text, expected) == 0 && is(id, number));
    idgen_scheme_free(scheme);
}

static void invalid_prefixed(const char *name, const char *prefix, const char *text) {
    idgen_scheme *scheme = find(name);
    idgen_id id;
    FAILS(IDGEN_INVALID, "", idgen_parse_prefixed(scheme, text, prefix, &id, &error));
    idgen_scheme_free(scheme);
}

static void typeids(const char *prefix, const char *uuid, const char *expected) {
    idgen_scheme *any = find("ulid");
    idgen_id id, parsed;
    char text[IDGEN_PREFIXED_TEXT_SIZE], found[IDGEN_PREFIX_SIZE];
    OK(idgen_parse(any, uuid, "uuid", &id, &error));
    OK(idgen_format_typeid(prefix, id, text, &error));
    CHECK(strcmp(text, expected) == 0);

    OK(idgen_parse_typeid(expected, found, &parsed, &error));
    CHECK(strcmp(found, prefix) == 0 && parsed.high == id.high && parsed.low == id.low);
    FAILS(IDGEN_INVALID, "", idgen_parse_typeid(uuid, found, &parsed, &error));
    idgen_scheme_free(any);
}

int main(void) {
#include "vectors.inc"
    puts("the vectors agree");
    return 0;
}
