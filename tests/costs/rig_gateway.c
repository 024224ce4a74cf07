#include "rig_gateway.h"

#include "rig.h"

#include <base/ip.h>
#include <http/mirror.h>
#include <http/server.h>
#include <ingest/sdk.h>
#include <reads/reads.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

enum { ANSWER_MAX = 64 * 1024, TURNS_MAX = 1000000 };

static const struct route ROUTE = {"GET", "/v1/profiles/{key}", SOURCE_READ, reads_profile, 0, NULL,
                                   NULL};
static const struct module *const MODULES[] = {&SDK_MODULE}; /* masks ask it for the schema */
static const struct service SERVICE = {
    .routes = &ROUTE, .n_routes = 1, .modules = MODULES, .n_modules = 1};

static struct gateway gateway;
static struct server *server;
static void *module_state;
static int connection;

static void on_entries(void *ctx, unsigned kinds)
{
    (void)ctx, (void)kinds;
}

static void connect_to(const char *url)
{
    struct ip_host host;
    struct sockaddr_storage address;
    (void)ip_split_url(url, &host);
    unsigned size =
        ip_to_socket((struct ip_port){host.ip, (uint16_t)strtoul(host.port, NULL, 10)}, &address);
    connection = socket(AF_INET, SOCK_STREAM, 0);
    if (connect(connection, (struct sockaddr *)&address, size) != 0)
        rig_fail("cannot connect to %s", url);
}

static void start(struct oneid_client *client)
{
    const struct cluster_config *c = rig_config();
    struct error err;
    gateway = (struct gateway){.client = client, .config = c, .self = c->gateways};
    if (log_open("gateway.log", "gateway-1", LOG_LEVEL_INFO, &gateway.log, &err) != ERR_OK ||
        loop_open(&gateway.loop, &err) != ERR_OK)
        rig_fail("the gateway: %s", err.msg);
    gateway.mirror = mirror_open(&gateway, on_entries, NULL);
    if (SDK_MODULE.start(&gateway, &module_state, &err) != ERR_OK ||
        http_open(&gateway, &SERVICE, &module_state, &server, &err) != ERR_OK ||
        server_set_sources(server, c->sources, c->n_sources, &err) != ERR_OK)
        rig_fail("the gateway: %s", err.msg);
    connect_to(gateway.self->listen);
}

static void turn(void)
{
    loop_turn(gateway.loop, 0);
    while (server_work(server))
        continue;
    (void)oneid_poll(gateway.client, 0);
    rig_pass(0);
    (void)oneid_poll(gateway.client, 0);
    while (server_work(server))
        continue;
}

char *rig_gateway_get(struct oneid_client *client, const char *key, const char *person)
{
    static char answer[ANSWER_MAX];
    size_t len = 0;
    if (!server)
        start(client);
    (void)dprintf(connection,
                  "GET /v1/profiles/%s HTTP/1.1\r\nHost: costs\r\nAuthorization: Bearer %s\r\n\r\n",
                  person, key);
    for (int i = 0; i < TURNS_MAX; i++) {
        turn();
        ssize_t n = recv(connection, answer + len, sizeof answer - len - 1, MSG_DONTWAIT);
        len += n > 0 ? (size_t)n : 0;
        answer[len] = '\0';
        const char *body = strchr(answer, '{');
        if (body && answer[len - 1] == '\n')
            return strndup(body, strlen(body) - 1);
    }
    rig_fail("the gateway does not answer");
}
