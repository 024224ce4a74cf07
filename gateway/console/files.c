#include "served.h"

#include <console/console.h>

#include <string.h>

static const struct served_file FILES[] = {
#include "console_files.inc"
    {0}};

/* Trusted Types leave scripts no way to turn a text into markup. */
static const char POLICY[] =
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
    "require-trusted-types-for 'script'; trusted-types 'none'";

void console_file(struct exchange *x)
{
    const char *name = exchange_param(x, "file");
    const struct served_file *f = FILES;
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
        served_send(x, f, POLICY);
    }
}
