#include <client/models.h>

#include "client.h"

#define CHANGE(...) (&(Oneid__V1__ModelChange){GENERATED(model_change), __VA_ARGS__})
#define RUN(...) (&(Oneid__V1__ModelRun){GENERATED(model_run), __VA_ARGS__})
/* protobuf-c only reads a message that it packs. */
#define LENT(pointer) ((void *)(uintptr_t)(pointer))

static enum error_code read_page(struct oneid_result *out, const struct response *r,
                                 struct arena *scratch)
{
    struct error err;
    (void)scratch;
    out->models =
        generated_unpack(&oneid__v1__model_page__descriptor, r->rows, &out->memory.overflow, &err);
    return out->models ? ERR_OK : err.code;
}

const Oneid__V1__ModelPage *models_of(const struct oneid_result *r)
{
    return result_has(r, PART_MODELS) ? r->models : NULL;
}

const Oneid__V1__Model *models_first(const struct oneid_result *r)
{
    const Oneid__V1__ModelPage *page = models_of(r);
    return page && page->n_models > 0 ? page->models[0] : NULL;
}

static const struct result_type PAGE = {PART_MODELS, read_page};

struct oneid_call *models_list(struct oneid_client *c, uint32_t deadline_ms)
{
    struct step s = {.request = {.type = REQUEST_MODELS}, .type = &PAGE};
    return client_start(c, NULL, &s, deadline_ms);
}

static struct oneid_call *start(struct oneid_client *c, struct input *in, enum request_type type,
                                const char *name, const Oneid__V1__ModelChange *change)
{
    struct step s = {.request = {.type = type, .name = bytes_of_str(name)}, .type = &PAGE};
    uint8_t *packed =
        change ? builder_array(&in->memory, protobuf_c_message_get_packed_size(&change->base), 1)
               : NULL;
    if (packed)
        s.request.change = bytes_of(packed, protobuf_c_message_pack(&change->base, packed));
    if (name && !name[0])
        input_refuse(in, "name", "is empty");
    return client_start(c, in, &s, 0);
}

struct oneid_call *models_get(struct oneid_client *c, const char *name)
{
    return start(c, &(struct input){0}, REQUEST_MODELS, name, NULL);
}

struct oneid_call *models_define(struct oneid_client *c, const char *name,
                                 const struct models_definition *d)
{
    struct input in = {0};
    if (d->text.len > 0 && memchr(d->text.data, 0, d->text.len))
        input_refuse(&in, "definition", "has a NUL byte; save it as UTF-8");
    return start(c, &in, REQUEST_MODEL_DEFINE, name,
                 CHANGE(.text = LENT(builder_text(&in.memory, d->text)), .path = LENT(d->path),
                        .is_recommender = d->is_recommender, .only_new = d->only_new));
}

struct oneid_call *models_delete(struct oneid_client *c, const char *name)
{
    return start(c, &(struct input){0}, REQUEST_MODEL_DELETE, name, NULL);
}

struct oneid_call *models_accept(struct oneid_client *c, const char *name, int64_t ended_ms)
{
    return start(c, &(struct input){0}, REQUEST_MODEL_ACCEPT, name, CHANGE(.ended_ms = ended_ms));
}

struct oneid_call *models_make_due(struct oneid_client *c, const char *name)
{
    return start(c, &(struct input){0}, REQUEST_MODEL_DUE, name, NULL);
}

struct oneid_call *models_begin(struct oneid_client *c, const char *name, uint64_t token,
                                const char *holder, bool only_due)
{
    return start(c, &(struct input){0}, REQUEST_MODEL_BEGIN, name,
                 CHANGE(.token = token, .run = RUN(.holder = LENT(holder)), .only_due = only_due));
}

struct oneid_call *models_progress(struct oneid_client *c, const char *name, uint64_t token,
                                   const char *stage, uint32_t percent)
{
    return start(c, &(struct input){0}, REQUEST_MODEL_PROGRESS, name,
                 CHANGE(.token = token, .run = RUN(.stage = LENT(stage), .percent = percent)));
}

struct oneid_call *models_finish(struct oneid_client *c, const char *name, uint64_t token,
                                 const Oneid__V1__ModelVersion *result, const char *failure)
{
    return start(c, &(struct input){0}, REQUEST_MODEL_FINISH, name,
                 CHANGE(.token = token, .result = LENT(result), .failure = LENT(failure)));
}
