// Measures every call in bindings/calls.json, beside Boost.UUID, libuuid and the standard library.
//
// usage: calls CONFIGURATION_FILE [PATTERN]
//
// All cases take turns in each round. The figures are medians of the CPU time, in nanoseconds per call. A call's
// limit is the time of its best peer or of two empty calls into the library, whichever is more.
#include <idgen.h>
#include <uuid/uuid.h>

#include <algorithm>
#include <array>
#include <boost/uuid.hpp>
#include <charconv>
#include <cstdlib>
#include <ctime>
#include <functional>
#include <print>
#include <regex>
#include <string>
#include <vector>

namespace {

namespace uuids = boost::uuids;

constexpr int rounds = 11;
constexpr double turn_nanos = 5e6;
// The calls take turns with this many inputs, so that neither the compiler nor the CPU can learn one result.
constexpr size_t samples = 256;
constexpr const char *keys = "000102030405060708090a0b0c0d0e0f";

void require(bool holds) {
    if (!holds) std::abort();
}

void ok(idgen_status status) { require(status == IDGEN_OK); }

// Makes the compiler compute a value and store it.
void keep(const auto &value) { asm volatile("" : : "r"(&value) : "memory"); }

double cpu_nanos() {
    timespec time{};
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
    return static_cast<double>(time.tv_sec) * 1e9 + static_cast<double>(time.tv_nsec);
}

// One library's call, and its times. The call is inlined into a loop of its own.
class Contender {
  public:
    std::string name;

    Contender(std::string library, auto call) : name(std::move(library)) {
        loop = [call](size_t calls) mutable {
            for (size_t i = 0; i < calls; i++) call(i % samples);
        };
    }

    void warm_up() {
        while (turn() < turn_nanos) count *= 2;
    }

    void measure() {
        times.push_back(turn() / static_cast<double>(count));
        std::ranges::sort(times);
    }

    double median() const { return times[times.size() / 2]; }

  private:
    std::function<void(size_t)> loop;
    std::vector<double> times;
    size_t count = 1;

    double turn() const {
        const double began = cpu_nanos();
        loop(count);
        return cpu_nanos() - began;
    }
};

// One of idgen's calls on one kind of input.
struct Row {
    std::string call;
    std::string input;
    Contender ours;
    std::vector<Contender> peers;

    Row &peer(const char *name, auto their_call) {
        peers.emplace_back(name, their_call);
        return *this;
    }
};

class Table {
  public:
    Contender empty_call{"", [](size_t) { keep(idgen_version()); }};

    Row &add(const char *call, const char *input, auto ours) {
        return rows.emplace_back(call, input, Contender("idgen", ours), std::vector<Contender>());
    }

    // Measures the calls whose names match, and prints a row for each.
    void print(const std::regex &pattern) {
        std::erase_if(rows, [&](const Row &row) { return !std::regex_search(row.call, pattern); });
        each(&Contender::warm_up);
        for (int round = 0; round < rounds; round++) each(&Contender::measure);

        for (const Row &row : rows) {
            std::print("| `{}` | {} | {:.1f} | ", row.call, row.input, row.ours.median());
            const auto best = std::ranges::min_element(row.peers, {}, &Contender::median);
            if (best == row.peers.end()) {
                std::println(" | | |");
                continue;
            }
            const double limit = std::max(best->median(), 2 * empty_call.median());
            std::println("{} | {:.1f} | {:.2f} |", best->name, best->median(), row.ours.median() / limit);
        }
    }

  private:
    std::vector<Row> rows;

    void each(void (Contender::*step)()) {
        (empty_call.*step)();
        for (Row &row : rows) {
            (row.ours.*step)();
            for (Contender &peer : row.peers) (peer.*step)();
        }
    }
};

// The same ids in each type that a call takes.
struct Sample {
    idgen_time time;
    idgen_id tweet;
    idgen_id uuid;
    uuids::uuid their_uuid;
    std::string tweet_text, uuid_text, bad_tweet, bad_uuid, prefixed, type_id, shown;
};

idgen_ids *ids, *v4_ids, *v7_ids, *sharded, *logical;
idgen_scheme *twitter, *v7, *sharded_scheme;
idgen_sequence *numbers;
idgen_public *public_ids;
std::array<Sample, samples> all;

// Outputs.
idgen_id id;
uint64_t number;
char text[IDGEN_NUMBER_TEXT_SIZE];
unsigned char bytes[16];

void open_all(const char *configuration) {
    const uint64_t first = 1;
    ok(idgen_open(configuration, nullptr, &ids, nullptr));
    ok(idgen_open("uuid-v4", nullptr, &v4_ids, nullptr));
    ok(idgen_open("uuid-v7", nullptr, &v7_ids, nullptr));
    ok(idgen_open_for_test("sharded", 0, &sharded, nullptr));
    ok(idgen_open_for_test("lamport", 0, &logical, nullptr));
    ok(idgen_scheme_find("twitter", &twitter, nullptr));
    ok(idgen_scheme_find("uuid-v7", &v7, nullptr));
    ok(idgen_scheme_of(sharded, &sharded_scheme, nullptr));
    ok(idgen_sequence_open("calls", nullptr, &first, &numbers, nullptr));
    ok(idgen_public_open("order", "number", keys, &public_ids, nullptr));
}

Sample sample_at(size_t index) {
    Sample sample{};
    sample.time.seconds = 1'700'000'000 + static_cast<int64_t>(index) * 987'654;
    sample.tweet.low = 1'541'815'603'606'036'480 + index * 987'654'321'987;
    ok(idgen_at(v7, sample.time, &sample.uuid, nullptr));

    sample.tweet_text = std::to_string(sample.tweet.low);
    sample.bad_tweet = sample.tweet_text.substr(0, 18) + "!";
    ok(idgen_format(v7, sample.uuid, nullptr, text, nullptr));
    sample.uuid_text = text;
    sample.bad_uuid = sample.uuid_text.substr(0, 35) + "!";
    sample.their_uuid = uuids::string_generator()(sample.uuid_text);

    ok(idgen_format_prefixed(twitter, "order", sample.tweet, text, nullptr));
    sample.prefixed = text;
    ok(idgen_format_typeid("user", sample.uuid, text, nullptr));
    sample.type_id = text;
    ok(idgen_public_encode(public_ids, sample.tweet, text, nullptr));
    sample.shown = text;
    return sample;
}

void add_handles(Table &table) {
    static idgen_ids *other;
    static idgen_id seen;
    static uuids::random_generator random_uuids;
    ok(idgen_generate(logical, &seen, nullptr));

    table.add("open", "uuid-v7, with free", [](size_t) {
        ok(idgen_open("uuid-v7", nullptr, &other, nullptr));
        idgen_free(other);
    });
    table.add("close", "with open and free", [](size_t) {
        ok(idgen_open("uuid-v7", nullptr, &other, nullptr));
        idgen_close(other);
        idgen_free(other);
    });
    table.add("for_test", "with free", [](size_t) {
        ok(idgen_open_for_test("snowflake", 0, &other, nullptr));
        idgen_free(other);
    });
    table.add("with_field", "with free", [](size_t) {
        ok(idgen_with_field(sharded, "shard", 3, &other, nullptr));
        idgen_free(other);
    });

    table.add("generate", "snowflake", [](size_t) { ok(idgen_generate64(ids, &number, nullptr)); });
    table.add("generate", "UUIDv4", [](size_t) { ok(idgen_generate(v4_ids, &id, nullptr)); })
        .peer("Boost.UUID", [](size_t) { keep(random_uuids()); });
    table.add("generate", "UUIDv7", [](size_t) { ok(idgen_generate(v7_ids, &id, nullptr)); })
        .peer("Boost.UUID", [generator = uuids::time_generator_v7()](size_t) mutable { keep(generator()); });
    table.add("generate_batch", "1,000 ids", [batch = std::vector<uint64_t>(1000)](size_t) mutable {
        ok(idgen_fill64(ids, batch.data(), batch.size(), nullptr));
    });
    table.add("generate_for", "", [](size_t) { ok(idgen_generate64_for(sharded, 3, &number, nullptr)); });

    table.add("observe", "", [](size_t) { ok(idgen_observe(logical, seen, nullptr)); });
    table.add("health", "", [health = idgen_health()](size_t) mutable { ok(idgen_get_health(ids, &health, nullptr)); });
    table.add("can_generate", "", [](size_t) { keep(idgen_can_generate(ids)); });
    table.add("clock_gap", "", [gap = int64_t()](size_t) mutable { ok(idgen_clock_gap(ids, &gap, nullptr)); });
}

void add_texts(Table &table) {
    static uuids::uuid their_id;
    const auto their_number = [](const std::string &digits) {
        keep(std::from_chars(digits.data(), digits.data() + digits.size(), number));
    };
    const auto their_uuid = [](const std::string &digits) {
        keep(uuids::from_chars(digits.data(), digits.data() + digits.size(), their_id));
    };

    table.add("parse", "UUID", [](size_t i) { ok(idgen_parse(v7, all[i].uuid_text.c_str(), nullptr, &id, nullptr)); })
        .peer("Boost.UUID", [=](size_t i) { their_uuid(all[i].uuid_text); })
        .peer("libuuid", [](size_t i) { keep(uuid_parse(all[i].uuid_text.c_str(), bytes)); });
    table.add("parse", "bad UUID", [](size_t i) {
        keep(idgen_parse(v7, all[i].bad_uuid.c_str(), nullptr, &id, nullptr));
    }).peer("Boost.UUID", [=](size_t i) { their_uuid(all[i].bad_uuid); })
        .peer("libuuid", [](size_t i) { keep(uuid_parse(all[i].bad_uuid.c_str(), bytes)); });
    table.add("parse", "snowflake", [](size_t i) {
        ok(idgen_parse(twitter, all[i].tweet_text.c_str(), nullptr, &id, nullptr));
    }).peer("from_chars", [=](size_t i) { their_number(all[i].tweet_text); });
    table.add("parse", "bad snowflake", [](size_t i) {
        keep(idgen_parse(twitter, all[i].bad_tweet.c_str(), nullptr, &id, nullptr));
    }).peer("from_chars", [=](size_t i) { their_number(all[i].bad_tweet); });

    table.add("format", "UUID", [](size_t i) { ok(idgen_format(v7, all[i].uuid, nullptr, text, nullptr)); })
        .peer("Boost.UUID", [](size_t i) { keep(uuids::to_chars(all[i].their_uuid, static_cast<char *>(text))); })
        .peer("libuuid", [](size_t i) { uuid_unparse_lower(all[i].their_uuid.begin(), text); });
    table.add("format", "snowflake", [](size_t i) { ok(idgen_format(twitter, all[i].tweet, nullptr, text, nullptr)); })
        .peer("to_chars", [](size_t i) { keep(std::to_chars(text, std::end(text), all[i].tweet.low)); });

    table.add("to_bytes", "UUID", [](size_t i) { ok(idgen_to_bytes(v7, all[i].uuid, bytes, sizeof bytes, nullptr)); });
    table.add("from_bytes", "UUID", [](size_t i) {
        ok(idgen_from_bytes(v7, all[i].their_uuid.begin(), sizeof bytes, &id, nullptr));
    });
}

void add_fields(Table &table) {
    table.add("scheme", "with free", [](size_t) {
        idgen_scheme *scheme = nullptr;
        ok(idgen_scheme_find("twitter", &scheme, nullptr));
        idgen_scheme_free(scheme);
    });
    table.add("time_of", "UUIDv7", [time = idgen_time()](size_t i) mutable {
        ok(idgen_time_of(v7, all[i].uuid, &time, nullptr));
    }).peer("Boost.UUID", [](size_t i) { keep(all[i].their_uuid.time_point_v7()); });
    table.add("inspect", "snowflake", [found = idgen_inspection()](size_t i) mutable {
        ok(idgen_inspect(twitter, all[i].tweet, &found, nullptr));
    });
    table.add("between", "snowflake", [range = idgen_range()](size_t i) mutable {
        ok(idgen_between(twitter, all[0].time, all[i].time, &range, nullptr));
    });
    table.add("at", "UUIDv7", [](size_t i) { ok(idgen_at(v7, all[i].time, &id, nullptr)); });

    table.add("shard_of_key", "", [](size_t i) {
        ok(idgen_shard_of_key(sharded_scheme, all[i].shown.data(), all[i].shown.size(), &number, nullptr));
    });
    table.add("uuid_of_name", "", [](size_t i) {
        ok(idgen_uuid_of_name(5, "dns", all[i].shown.data(), all[i].shown.size(), &id, nullptr));
    }).peer("Boost.UUID", [generator = uuids::name_generator_sha1(uuids::ns::dns())](size_t i) {
        keep(generator(all[i].shown));
    });
}

void add_prefixed(Table &table) {
    table.add("format_prefixed", "", [](size_t i) {
        ok(idgen_format_prefixed(twitter, "order", all[i].tweet, text, nullptr));
    });
    table.add("parse_prefixed", "", [](size_t i) {
        ok(idgen_parse_prefixed(twitter, all[i].prefixed.c_str(), "order", &id, nullptr));
    });
    table.add("parse_prefixed", "bad", [](size_t i) {
        keep(idgen_parse_prefixed(twitter, all[i].prefixed.c_str(), "user", &id, nullptr));
    });
    table.add("typeid", "", [](size_t i) { ok(idgen_format_typeid("user", all[i].uuid, text, nullptr)); });
    table.add("parse_typeid", "", [](size_t i) { ok(idgen_parse_typeid(all[i].type_id.c_str(), text, &id, nullptr)); });

    table.add("public_open", "with free", [](size_t) {
        idgen_public *other = nullptr;
        ok(idgen_public_open("order", "number", keys, &other, nullptr));
        idgen_public_free(other);
    });
    table.add("public_encode", "", [](size_t i) { ok(idgen_public_encode(public_ids, all[i].tweet, text, nullptr)); });
    table.add("public_decode", "", [](size_t i) {
        ok(idgen_public_decode(public_ids, all[i].shown.c_str(), &id, nullptr));
    });
    table.add("public_decode", "bad", [](size_t i) {
        keep(idgen_public_decode(public_ids, all[i].prefixed.c_str(), &id, nullptr));
    });
}

void add_sequences_and_metrics(Table &table) {
    static idgen_sequence *other;
    static idgen_run run;
    static const char *metrics;

    table.add("sequence_open", "a folder, with free", [](size_t) {
        ok(idgen_sequence_open("calls", nullptr, nullptr, &other, nullptr));
        idgen_sequence_free(other);
    });
    table.add("sequence_close", "with open and free", [](size_t) {
        ok(idgen_sequence_open("calls", nullptr, nullptr, &other, nullptr));
        ok(idgen_sequence_close(other, nullptr));
        idgen_sequence_free(other);
    });
    table.add("sequence_next", "", [](size_t) { ok(idgen_sequence_take(numbers, 1, &run, nullptr)); });
    table.add("sequence_take", "1,000 numbers", [](size_t) { ok(idgen_sequence_take(numbers, 1000, &run, nullptr)); });
    table.add("sequence_take_text", "", [](size_t) { ok(idgen_sequence_take_text(numbers, text, nullptr)); });

    table.add("metrics", "", [](size_t) {
        ok(idgen_metrics(&metrics, nullptr));
        idgen_metrics_free(metrics);
    });
    table.add("prometheus_metrics", "", [](size_t) {
        ok(idgen_prometheus_metrics(&metrics, nullptr));
        idgen_metrics_free(metrics);
    });
}

}  // namespace

int main(int count, char **arguments) {
    if (count < 2) {
        std::println(stderr, "usage: calls CONFIGURATION_FILE [PATTERN]");
        return 2;
    }
    const std::regex pattern(count > 2 ? arguments[2] : "");

    open_all(arguments[1]);
    for (size_t index = 0; index < samples; index++) all[index] = sample_at(index);

    Table table;
    for (const auto add : {add_handles, add_texts, add_fields, add_prefixed, add_sequences_and_metrics}) add(table);
    std::println("| call | input | idgen | best peer | its time | share of the limit |\n|---|---|--:|---|--:|--:|");
    table.print(pattern);

    // This call ends every lease, so it cannot take turns with the others.
    idgen_close_all();
    Table last;
    last.add("after_restore", "", [](size_t) { idgen_after_restore(); });
    last.print(pattern);
    std::println("\nAn empty call takes {:.1f} ns.", table.empty_call.median());
}
