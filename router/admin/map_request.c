#include <admin/map_request.h>

#include <stdlib.h>

struct map_request {
    struct arena arena;
    struct command command;
    struct response answer;
    struct error trouble; /* the last retryable error; ERR_OK: none */
    struct error err;
    unsigned sends;
    msec_t resend_ms, end_ms;
};

struct map_request *map_request_new(struct bytes change, msec_t now, msec_t deadline_ms)
{
    struct map_request *e = calloc(1, sizeof *e);
    if (!e)
        return NULL;
    struct bytes content = arena_copy(&e->arena, change);
    if (!content.data) {
        map_request_free(e);
        return NULL;
    }
    e->command = (struct command){.type = COMMAND_MAP, .content = content};
    e->resend_ms = now;
    e->end_ms = deadline_ms - MAP_REQUEST_MARGIN_MS;
    return e;
}

void map_request_free(struct map_request *e)
{
    if (!e)
        return;
    arena_close(&e->arena);
    free(e);
}

static msec_t after(const struct map_request *e, msec_t first_ms)
{
    return first_ms << (e->sends < MAP_REQUEST_DOUBLINGS ? e->sends : MAP_REQUEST_DOUBLINGS);
}

static enum map_request_step fail(struct map_request *e, enum error_code code)
{
    e->answer = (struct response){.code = code, .text = bytes_of_str(e->err.msg)};
    return MAP_REQUEST_ANSWER;
}

static enum map_request_step give_up(struct map_request *e)
{
    static const char WHAT[] = CODED(map_shard, "shard 0, which keeps the cluster map, ");
    if (e->sends == 0)
        return fail(e, error_set(&e->err, ERR_TIMEOUT, "no time was left to ask shard 0"));
    if (e->trouble.code == ERR_OK)
        return fail(e, error_set(&e->err, ERR_TIMEOUT,
                                 "%s" CODED(answer_too_late, "did not answer in time"), WHAT));
    return fail(
        e, error_set(&e->err, ERR_TIMEOUT, "%scould not do it in time: %s", WHAT, e->trouble.msg));
}

enum map_request_step map_request_tick(struct map_request *e, msec_t now)
{
    if (now >= e->end_ms)
        return give_up(e);
    if (now < e->resend_ms)
        return MAP_REQUEST_WAIT;
    e->resend_ms = now + after(e, MAP_REQUEST_RESEND_MS);
    e->sends++;
    return MAP_REQUEST_SEND;
}

static enum map_request_step retry_later(struct map_request *e, const struct reply *r, msec_t now)
{
    enum error_code code = r->status == REPLY_ERROR ? r->error : ERR_UNAVAILABLE;
    const char *text = r->text.len ? (const char *)r->text.data : error_text(code);
    int len = r->text.len ? (int)r->text.len : (int)strlen(text);
    msec_t soon = now + after(e, MAP_REQUEST_LATER_MS);
    (void)error_set(&e->trouble, code, "%.*s", len, text);
    e->resend_ms = soon < e->resend_ms ? soon : e->resend_ms;
    return MAP_REQUEST_WAIT;
}

enum map_request_step map_request_reply(struct map_request *e, const struct reply *r, msec_t now)
{
    if (r->status == REPLY_OK) {
        e->answer = (struct response){.map = arena_copy(&e->arena, r->content), .task = r->version};
        if (!e->answer.map.data && r->content.len)
            return fail(e, error_set(&e->err, ERR_NOMEM, "cluster map"));
        return MAP_REQUEST_ANSWER;
    }
    if (r->status == REPLY_ERROR && !error_is_retryable(r->error)) {
        (void)error_set(&e->err, r->error, "%.*s", (int)r->text.len, (const char *)r->text.data);
        return fail(e, r->error);
    }
    return retry_later(e, r, now);
}

msec_t map_request_wake_ms(const struct map_request *e)
{
    return e->resend_ms < e->end_ms ? e->resend_ms : e->end_ms;
}

const struct command *map_request_command(const struct map_request *e)
{
    return &e->command;
}

const struct response *map_request_answer(const struct map_request *e)
{
    return &e->answer;
}
