#include "consent_rig.h"

#include <cluster/rules.h>
#include <prepare/prepare.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { WORDS_MAX = 8, TEXT_MAX = 1024 };

static msec_t router_ahead_ms;

static const char YAML[] =
    "{cluster: consent, data: ./data, shards: 6, security: none, replicas: 1, timezone: UTC,\n"
    " nodes: [{id: 1, listen: \"tcp://127.0.0.1:7101\"}],\n"
    " routers: [{id: 1, listen: \"tcp://127.0.0.1:7001\"}],\n"
    " identities: [{name: member, limit: 1}, {name: order, limit: 100},\n"
    "   {name: phone, limit: 2, over_limit: newest, normalize: phone}],\n"
    " traits: [{name: points, type: counter, min: 0}, {name: city, type: enum}],\n"
    " consents: {ads: [mail, sms], study: []},\n"
    " events: {order: {key: order_no, history_days: 120, keep_days: 90,\n"
    "   metrics: [count, sum(amount)], fields: {order_no: text, amount: number}}}}\n";

int consent_setup(void **state)
{
    return records_setup_from(state, YAML, RULES_NEWEST);
}

static void *room(struct world *w, size_t size)
{
    void *p = arena_zalloc(&w->arena, size);
    assert_non_null(p);
    return p;
}

/* Ends the word at the sign, and returns the rest. */
static char *cut(char *word, char sign)
{
    char *at = strchr(word, sign);
    if (!at)
        return word + strlen(word);
    *at = '\0';
    return at + 1;
}

static void add_word(struct world *w, char *word, struct event_message *e)
{
    char *rest = cut(word, ':');
    if (strcmp(word, "yes") == 0 || strcmp(word, "no") == 0) {
        struct consent_message *c = &e->consents[e->n_consents++];
        c->proof = bytes_of_str(cut(rest, '#'));
        c->at = bytes_of_str(cut(rest, '@'));
        c->name = bytes_of_str(rest);
        c->is_given = word[0] == 'y';
    } else if (word[0] == '+') {
        e->tags_add[e->n_tags_add++] = bytes_of_str(word + 1);
    } else if (word[0] == '-') {
        e->tags_remove[e->n_tags_remove++] = bytes_of_str(word + 1);
    } else if (strcmp(word, "from") == 0) {
        e->source = bytes_of_str(rest);
    } else if (strcmp(word, "import") == 0) {
        e->import = (uint32_t)strtoul(rest, NULL, 10);
    } else if (strcmp(word, "of") == 0) {
        e->profile = owner(w, rest);
    } else if (strcmp(word, "listed") == 0) {
        e->is_listed = e->spares_erased = true;
    } else if (strcmp(word, "fast") == 0) {
        router_ahead_ms = 60000;
    } else if (strcmp(word, "public") == 0) {
        e->is_public = true;
    } else if (strcmp(word, "sdk") == 0) {
        e->keeps_rest = true;
    } else {
        struct identity id = named(w, word);
        e->ids[e->n_ids++] = (struct named_identity){
            bytes_of_str(schema_namespace_by_id(w->schema, id.ns)->name), id.value};
    }
}

/* read_event gets the words with a '=' or a '|'. */
static struct event_message event_of(struct world *w, char *text)
{
    char *others = room(w, TEXT_MAX), *own[WORDS_MAX], *rest;
    size_t n = 0;
    int len = snprintf(others, TEXT_MAX, "id=message-%u", w->next_message++);
    for (char *word = strtok_r(text, " ", &rest); word; word = strtok_r(NULL, " ", &rest)) {
        assert_true(n < WORDS_MAX);
        if (strpbrk(word, "=|"))
            len += snprintf(others + len, (size_t)(TEXT_MAX - len), " %s", word);
        else
            own[n++] = word;
    }
    struct event_message e = read_event(w, others);
    e.ids = room(w, WORDS_MAX * sizeof *e.ids);
    e.consents = room(w, WORDS_MAX * sizeof *e.consents);
    e.tags_add = room(w, WORDS_MAX * sizeof *e.tags_add);
    e.tags_remove = room(w, WORDS_MAX * sizeof *e.tags_remove);
    for (size_t i = 0; i < n; i++)
        add_word(w, own[i], &e);
    return e;
}

struct saga_answer tell(struct world *w, const char *fmt, ...)
{
    char *text = room(w, TEXT_MAX);
    va_list args;
    va_start(args, fmt);
    (void)vsnprintf(text, TEXT_MAX, fmt, args);
    va_end(args);
    router_ahead_ms = 0;
    struct event_message e = event_of(w, text);
    struct prepare_rules rules = {.schema = w->schema, .now_ms = ++w->now + router_ahead_ms};
    struct saga_start start = {.kind = SAGA_INGEST, .deadline_ms = 1000};
    struct error err;
    struct saga_answer refusal = {
        .code = prepare_event(&e, &rules, &w->arena, &start.in.ingest, &records_ignored, &err)};
    if (refusal.code != ERR_OK) {
        if (!prepare_withdrawal(&e, &rules, &w->arena, &start.in.ingest))
            return refusal;
        start.in.ingest.refusal = &refusal;
    }
    return run_saga(w, &start);
}

static const void *get(struct world *w, const struct command *c,
                       const ProtobufCMessageDescriptor *type)
{
    struct error err;
    struct reply r = world_run(w, c);
    assert_int_equal(r.status, REPLY_HERE);
    const void *message = generated_unpack(type, r.content, &w->arena, &err);
    assert_non_null(message);
    return message;
}

const Oneid__V1__Consents *consents_of(struct world *w, const char *word)
{
    struct command c = {.type = COMMAND_GET, .profile = owner(w, word), .aspect = ASPECT_CONSENT};
    return get(w, &c, &oneid__v1__consents__descriptor);
}

const char *states(struct world *w, const char *word)
{
    const Oneid__V1__Consents *all = consents_of(w, word);
    const struct profile_view *v = world_view(w, 0, named(w, word));
    char *letters = memset(room(w, all->n_states + 1), '-', all->n_states);
    size_t n = 0;
    for (size_t i = 0; i < all->n_states; i++) {
        const Oneid__V1__ConsentState *s = all->states[i];
        if (!s->is_given && !s->is_withdrawn)
            continue;
        letters[i] = s->is_given ? 'y' : 'n';
        assert_true(n < v->n_consents);
        assert_true(bytes_equal(v->consents[n].name, bytes_of_binary(s->name)));
        assert_int_equal(v->consents[n++].is_given, s->is_given);
    }
    assert_int_equal(n, v->n_consents);
    return letters;
}

bool has_tag(struct world *w, const char *word, const char *tag)
{
    const struct profile_view *v = world_view(w, 0, named(w, word));
    for (size_t i = 0; i < v->n_tags; i++) {
        if (bytes_equal(v->tags[i], bytes_of_str(tag)))
            return true;
    }
    return false;
}

const Oneid__V1__Graph *preview_unlink(struct world *w, const char *stays, const char *leaves)
{
    struct identity ids[] = {named(w, stays), named(w, leaves)};
    struct command c = {.type = COMMAND_GET,
                        .profile = owner(w, stays),
                        .aspect = ASPECT_UNLINK,
                        .ids = ids,
                        .n_ids = 2};
    return get(w, &c, &oneid__v1__graph__descriptor);
}
