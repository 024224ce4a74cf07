#include "options.h"

#include "input.h"

enum {
    DEADLINE_MS = 10000,
    RETRY_MS = 2000,
    IN_FLIGHT = 4096,
    IN_FLIGHT_MAX = 1 << 20,
    ROUTERS_MAX = 256
};

ASSERT_ENDS_WITH(struct oneid_options, gateway);

static enum error_code check_options(const struct oneid_options *o, struct error *err)
{
    if (!o->routers || o->n_routers == 0)
        return error_set(err, ERR_USAGE, "no router given");
    if (o->n_routers > ROUTERS_MAX)
        return error_set(err, ERR_USAGE, "%zu routers given, at most %d are allowed", o->n_routers,
                         ROUTERS_MAX);
    for (size_t i = 0; i < o->n_routers; i++) {
        if (!o->routers[i])
            return error_set(err, ERR_USAGE, "router %zu is NULL", i);
    }
    if (!o->key_file != !o->server_keys)
        return error_set(err, ERR_USAGE, "key_file and server_keys belong together");
    if (o->trust_file && !o->key_file)
        return error_set(err, ERR_USAGE,
                         "trust_file needs key_file, or nothing would be encrypted");
    for (size_t i = 0; o->server_keys && i < o->n_routers; i++) {
        if (!o->server_keys[i])
            return error_set(err, ERR_USAGE, "the key of router %zu is NULL", i);
    }
    if (o->max_in_flight > IN_FLIGHT_MAX)
        return error_set(err, ERR_USAGE, "max_in_flight: at most %d", IN_FLIGHT_MAX);
    return ERR_OK;
}

enum error_code options_read(const struct oneid_options *given, struct oneid_options *o,
                             struct error *err)
{
    struct input in = {0};
    input_sized(&in, "options", given, SIZE_THROUGH(struct oneid_options, log_ctx), o, sizeof *o);
    if (in.mistake)
        return error_set(err, ERR_USAGE, "%s: %s", in.argument, in.mistake);
    o->deadline_ms = o->deadline_ms ? o->deadline_ms : DEADLINE_MS;
    o->retry_ms = o->retry_ms ? o->retry_ms : RETRY_MS;
    o->max_in_flight = o->max_in_flight ? o->max_in_flight : IN_FLIGHT;
    return check_options(o, err);
}
