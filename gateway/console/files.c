#include <console/console.h>
#include <formats/gzip.h>

#include <string.h>

enum { UNPACKED_MAX = 16 << 20 };

struct console_file {
    const char *name, *type, *tag;
    size_t size;
    const uint8_t *gzip;
};

static const struct console_file FILES[] = {
#include "console_files.inc"
    {0}};

/* Trusted Types leave scripts no way to turn a text into markup. */
static const char POLICY[] =
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
    "require-trusted-types-for 'script'; trusted-types 'none'";

static bool has_in_header(const struct exchange *x, const char *header, const char *part)
{
    const char *value = exchange_header(x, header);
    return value && strstr(value, part);
}

static void send_file(struct exchange *x, const struct console_file *f)
{
    struct buf plain = {0};
    struct bytes body = bytes_of(f->gzip, f->size);
    exchange_add_header(x, "Content-Security-Policy", POLICY);
    exchange_add_header(x, "Referrer-Policy", "no-referrer");
    exchange_add_header(x, "Cross-Origin-Resource-Policy", "same-origin");
    exchange_add_header(x, "Cache-Control", "no-cache");
    exchange_add_header(x, "Vary", "Accept-Encoding");
    exchange_add_header(x, "ETag", f->tag);
    if (has_in_header(x, "If-None-Match", f->tag)) {
        exchange_send(x, 304, NULL);
        return;
    }
    if (has_in_header(x, "Accept-Encoding", "gzip")) {
        exchange_add_header(x, "Content-Encoding", "gzip");
    } else if (gzip_unpack(body, UNPACKED_MAX, &plain) == ERR_OK) {
        body = buf_bytes(&plain);
    } else {
        buf_free(&plain);
        exchange_abort(x);
        return;
    }
    exchange_write(x, body);
    buf_free(&plain);
    exchange_send(x, 200, f->type);
}

void console_file(struct exchange *x)
{
    const char *name = exchange_param(x, "file");
    const struct console_file *f = FILES;
    while (f->name && strcmp(f->name, name ? name : "index.html") != 0)
        f++;
    if (!exchange_gateway(x)->self->has_console) {
        exchange_fail(x, 404, "not_found",
                      "this gateway has no console: set `console: true` on it in the cluster file");
    } else if (!FILES[0].name) {
        exchange_fail(x, 404, "not_found",
                      "this gateway was built without the console: see docs/install.md");
    } else if (!f->name) {
        exchange_fail(x, 404, "not_found", "the console has no such file: reload the page");
    } else if (exchange_has_final_slash(x) == (name != NULL)) {
        /* The page's links are relative, so they work only from the folder's own address. */
        exchange_add_header(x, "Location", name ? "../" : "console/");
        exchange_send(x, 308, NULL);
    } else {
        send_file(x, f);
    }
}
