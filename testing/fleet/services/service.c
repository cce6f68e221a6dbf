/* A service of monitored.py. */
#define _DEFAULT_SOURCE

#include <arpa/inet.h>
#include <idgen.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static idgen_ids *ids;
static idgen_sequence *invoices;

static void require(bool condition, const char *message) {
    if (!condition) {
        fprintf(stderr, "error: %s\n", message);
        exit(1);
    }
}

static void *work(void *unused) {
    idgen_error error;
    uint64_t id;
    idgen_run run;
    for (;; sleep(2)) {
        if (idgen_generate64(ids, &id, &error) || idgen_sequence_take(invoices, 1, &run, &error)) {
            fprintf(stderr, "error: %s\n", error.message);
        }
    }
    return unused;
}

static void answer(int client) {
    char line[1024];
    FILE *request = fdopen(client, "r");
    require(request != NULL, "cannot accept a connection");
    while (fgets(line, sizeof line, request) && strcmp(line, "\r\n") != 0) {
    }

    const char *text;
    require(idgen_prometheus_metrics(&text, NULL) == IDGEN_OK, "cannot read the metrics");
    dprintf(client, "HTTP/1.0 200 OK\r\nContent-Type: text/plain; version=0.0.4\r\n\r\n%s", text);
    idgen_metrics_free(text);
    fclose(request);
}

int main(void) {
    idgen_error error = {0};
    pthread_t worker;
    require(idgen_open("snowflake", NULL, &ids, &error) == IDGEN_OK, error.message);
    require(idgen_sequence_open("invoices", NULL, NULL, &invoices, &error) == IDGEN_OK, error.message);
    require(pthread_create(&worker, NULL, work, NULL) == 0, "cannot start a thread");

    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    address.sin_port = htons((uint16_t)atoi(getenv("PORT")));
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    require(bind(listener, (struct sockaddr *)&address, sizeof address) == 0, "cannot bind the port");
    require(listen(listener, 8) == 0, "cannot listen");
    signal(SIGPIPE, SIG_IGN);
    for (;;) {
        answer(accept(listener, NULL, NULL));
    }
}
