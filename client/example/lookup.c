/* An HTTP lookup service on loopback, for GET /phone/13800138000. All threads share one client. */
#include <oneid/oneid.h>

#include <arpa/inet.h>
#include <err.h>
#include <inttypes.h>
#include <microhttpd.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Writes the body and returns the HTTP status. */
static unsigned describe(const struct oneid_result *r, char *body, size_t size)
{
    enum oneid_code code = oneid_result_code(r);
    if (code != ONEID_OK) {
        snprintf(body, size, "%s\n", oneid_code_text(code));
        if (code == ONEID_ERR_NOT_FOUND || code == ONEID_ERR_INVALID)
            return 404;
        return oneid_is_retryable(code) ? 503 : 500;
    }
    const struct oneid_profile *p = oneid_result_profile(r);
    const struct oneid_value *city = oneid_profile_value(p, "city");
    const struct oneid_value *points = oneid_profile_value(p, "points");
    snprintf(body, size, "%016" PRIx64 " points=%" PRId64 " city=%s\n", p->one_id,
             points ? points->integer : 0, city ? city->text.data : "");
    return 200;
}

static enum MHD_Result on_request(void *client, struct MHD_Connection *connection, const char *url,
                                  const char *method, const char *version, const char *upload,
                                  size_t *upload_size, void **state)
{
    (void)version, (void)upload, (void)upload_size, (void)state;
    char ns[65], body[2048] = "usage: GET /NAMESPACE/VALUE\n";
    unsigned status = 400;
    int at = 0;
    if (strcmp(method, "GET") == 0 && sscanf(url, "/%64[^/]/%n", ns, &at) == 1 && at > 0) {
        struct oneid_identity id = {ns, oneid_str_of(url + at)};
        struct oneid_result *r = oneid_wait(oneid_get(client, &id, 0, 3000));
        status = describe(r, body, sizeof body);
        oneid_result_free(r);
    }
    struct MHD_Response *response =
        MHD_create_response_from_buffer(strlen(body), body, MHD_RESPMEM_MUST_COPY);
    if (!response)
        return MHD_NO;
    MHD_add_response_header(response, "Content-Type", "text/plain; charset=utf-8");
    enum MHD_Result queued = MHD_queue_response(connection, status, response);
    MHD_destroy_response(response);
    return queued;
}

/* A NUL would cut the value short, and so name another person. Such a path gets status 400. */
static size_t unescape(void *ctx, struct MHD_Connection *connection, char *url)
{
    (void)ctx, (void)connection;
    if (strstr(url, "%00"))
        url[1] = '\0';
    return MHD_http_unescape(url);
}

/* Returns after SIGTERM or SIGINT, when all threads have ended. */
static void serve(struct oneid_client *client, uint16_t port)
{
    sigset_t stop;
    sigemptyset(&stop);
    sigaddset(&stop, SIGTERM);
    sigaddset(&stop, SIGINT);
    pthread_sigmask(SIG_BLOCK, &stop, NULL);
    struct sockaddr_in address = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
    struct MHD_Daemon *http = MHD_start_daemon(
        MHD_USE_AUTO_INTERNAL_THREAD | MHD_USE_THREAD_PER_CONNECTION, port, NULL, NULL, on_request,
        client, MHD_OPTION_SOCK_ADDR, &address, MHD_OPTION_CONNECTION_TIMEOUT, 60U,
        MHD_OPTION_UNESCAPE_CALLBACK, unescape, NULL, MHD_OPTION_END);
    if (!http)
        errx(1, "cannot listen on port %d", port);
    warnx("listening");
    sigwait(&stop, &(int){0});
    MHD_stop_daemon(http);
}

int main(int argc, char **argv)
{
    if (argc < 3)
        errx(2, "usage: lookup PORT ROUTER... [ROUTER_KEY...]");
    struct oneid_options o = {
        .size = sizeof o, .key_file = getenv("ONEID_KEY"), .trust_file = getenv("ONEID_TRUST")};
    o.routers = (const char *const *)argv + 2;
    o.n_routers = (size_t)(argc - 2) / (o.key_file ? 2 : 1);
    o.server_keys = o.key_file ? o.routers + o.n_routers : NULL;
    struct oneid_client *client;
    if (oneid_open(&o, &client) != ONEID_OK)
        errx(1, "%s", oneid_error_text());
    serve(client, (uint16_t)strtoul(argv[1], NULL, 10));
    return oneid_close(client) != ONEID_OK;
}
