#include <mask/mask.h>

#include <base/arena_must.h>
#include <base/character.h>
#include <cluster/hashed.h>
#include <cluster/adjustment.h>
#include <ingest/schema.h>

#include <ctype.h>

#define STARS "****"
enum { N_STARS = sizeof STARS - 1, MOBILE_DIGITS = 11, LONG_PHONE = 12, PHONE_MAX = 16 };
enum { GARBLED_DIGITS_SHOWN = 3 };

/* --- the source's mask --- */

struct waiting {
    void (*handle)(struct exchange *x);
};

static void on_schema(void *ctx, struct exchange *x)
{
    ((const struct waiting *)ctx)->handle(x);
}

void mask_then(struct exchange *x, void (*handle)(struct exchange *x))
{
    if (!exchange_source(x)->is_account) {
        handle(x);
        return;
    }
    struct waiting *w = exchange_alloc(x, sizeof *w);
    w->handle = handle;
    intake_await(x, on_schema, w);
}

struct mask mask_of(struct exchange *x)
{
    static const struct schema EMPTY = {0}; /* hides every value */
    const struct schema *live = intake_rules(x).schema;
    if (!exchange_source(x)->is_account)
        return (struct mask){NULL, exchange_arena(x)};
    return (struct mask){live ? live : &EMPTY, exchange_arena(x)};
}

/* --- values --- */

/* Aborts when out of memory, as exchange_alloc does. */
static void *room(struct mask m, size_t n, size_t size)
{
    return arena_must(m.arena, n * size + 1);
}

/* Puts the stars between the first `head` bytes and the last `tail`. */
static struct oneid_str starred(struct mask m, struct oneid_str v, size_t head, size_t tail)
{
    char *to = room(m, head + N_STARS + tail, 1);
    memcpy(to, v.data, head);
    memcpy(to + head, STARS, N_STARS);
    memcpy(to + head + N_STARS, v.data + v.len - tail, tail);
    to[head + N_STARS + tail] = '\0';
    return (struct oneid_str){to, head + N_STARS + tail};
}

static size_t digits_at(struct oneid_str v, size_t at)
{
    size_t n = 0;
    while (at + n < v.len && isdigit((unsigned char)v.data[at + n]))
        n++;
    return n;
}

/* Of `n` digits, with or without the calling code. */
static bool is_mobile(const char *digits, size_t n)
{
    if (n != MOBILE_DIGITS && (n != MOBILE_DIGITS + 2 || memcmp(digits, "86", 2) != 0))
        return false;
    const char *national = digits + n - MOBILE_DIGITS;
    return national[0] == '1' && national[1] >= '3';
}

struct oneid_str mask_text(struct mask m, struct oneid_str text)
{
    for (size_t at = 0; m.schema && at < text.len; at++) {
        size_t n = digits_at(text, at);
        at += n;
        if (n > 0 && is_mobile(text.data + at - n, n))
            text = starred(m, text, at - 4 - N_STARS, text.len - at + 4);
    }
    return text;
}

/* A refused value may be any text, such as two numbers, or one with a remark. */
static struct oneid_str mask_garbled_phone(struct mask m, struct oneid_str v)
{
    char *to = room(m, v.len, 1);
    size_t n = 0, digits = 0;
    for (size_t at = 0; at < v.len;) {
        struct character c = character_at(bytes_of(v.data, v.len), at);
        const char *meant = character_meant(c.code);
        bool is_hidden = isdigit((unsigned char)*(meant ? meant : v.data + at)) &&
                         ++digits > GARBLED_DIGITS_SHOWN;
        size_t len = is_hidden ? 1 : c.len;
        memcpy(to + n, is_hidden ? STARS : v.data + at, len);
        n += len;
        at += c.len;
    }
    to[n] = '\0';
    return (struct oneid_str){to, n};
}

static struct oneid_str mask_phone(struct mask m, struct oneid_str v)
{
    size_t tail = v.len >= LONG_PHONE ? 4 : 2;
    if (v.len < N_STARS + tail)
        return oneid_str_of(STARS);
    if (v.len > PHONE_MAX || v.data[0] != '+' || digits_at(v, 1) != v.len - 1)
        return mask_garbled_phone(m, v);
    return starred(m, v, v.len - N_STARS - tail, tail);
}

/* A refused value may have several addresses. */
static struct oneid_str mask_email(struct mask m, struct oneid_str v)
{
    size_t end = v.len;
    while (end > 0 && v.data[end - 1] != '@')
        end--;
    if (end == 0)
        return oneid_str_of(STARS);
    size_t local = end - 1, head = local > 2 && isalnum((unsigned char)v.data[0]);
    return mask_text(m, starred(m, v, head, v.len - local));
}

static bool is_contact(const struct schema_namespace *ns)
{
    return ns->normalize == NORMALIZE_PHONE || ns->normalize == NORMALIZE_EMAIL;
}

/* Any part of a hash would single out one of the 10,000 numbers that a masked phone leaves. Shops
 * also build card numbers and user names from phones. */
static struct oneid_str mask_value(struct mask m, struct oneid_identity id)
{
    const struct schema_namespace *ns = schema_namespace_by_name(m.schema, bytes_of_str(id.ns));
    const struct schema_namespace *origin =
        ns && ns->hash ? schema_namespace_by_id(m.schema, ns->hash->of) : ns;
    if (!origin || (ns->hash && is_contact(origin)))
        return oneid_str_of(STARS);
    if (ns->normalize == NORMALIZE_PHONE)
        return mask_phone(m, id.value);
    if (ns->normalize == NORMALIZE_EMAIL)
        return mask_email(m, id.value);
    return mask_text(m, id.value);
}

struct oneid_identity mask_identity(struct mask m, struct oneid_identity id)
{
    if (m.schema && id.ns)
        id.value = mask_value(m, id);
    return id;
}

/* --- answers --- */

struct oneid_identity *mask_identities(struct mask m, const struct oneid_identity *ids, size_t n)
{
    struct oneid_identity *to = room(m, n, sizeof *to);
    for (size_t i = 0; i < n; i++)
        to[i] = mask_identity(m, ids[i]);
    return to;
}

struct oneid_profile mask_profile(struct mask m, const struct oneid_profile *p)
{
    struct oneid_profile to = *p;
    if (m.schema) {
        to.ids = mask_identities(m, p->ids, p->n_ids);
        to.current = mask_identities(m, p->current, p->n_current);
    }
    return to;
}

static struct oneid_account mask_account(struct mask m, const struct oneid_account *a)
{
    struct oneid_account to = *a;
    struct oneid_entry *entries = room(m, a->n_entries, sizeof *entries);
    const struct oneid_entry **list = room(m, a->n_entries, sizeof(struct oneid_entry *));
    for (size_t i = 0; i < a->n_entries; i++) {
        entries[i] = *a->entries[i];
        if (!adjustment_is_id(bytes_of(entries[i].message_id.data, entries[i].message_id.len)))
            entries[i].message_id = mask_text(m, entries[i].message_id);
        list[i] = &entries[i];
    }
    to.entries = list;
    return to;
}

struct oneid_statement mask_statement(struct mask m, const struct oneid_statement *s)
{
    if (!m.schema)
        return *s;
    struct oneid_account *accounts = room(m, s->n_accounts, sizeof *accounts);
    const struct oneid_account **list = room(m, s->n_accounts, sizeof(struct oneid_account *));
    for (size_t i = 0; i < s->n_accounts; i++) {
        accounts[i] = mask_account(m, s->accounts[i]);
        list[i] = &accounts[i];
    }
    return (struct oneid_statement){list, s->n_accounts};
}

/* A refund's id may be its message id. */
static struct oneid_history_item mask_item(struct mask m, const struct oneid_history_item *item)
{
    struct oneid_history_item to = *item;
    struct oneid_history_refund *refunds = room(m, item->n_refunds, sizeof *refunds);
    const struct oneid_history_refund **list =
        room(m, item->n_refunds, sizeof(struct oneid_history_refund *));
    for (size_t i = 0; i < item->n_refunds; i++) {
        refunds[i] = *item->refunds[i];
        refunds[i].id = mask_text(m, refunds[i].id);
        list[i] = &refunds[i];
    }
    to.refunds = list;
    return to;
}

const struct oneid_history_page *mask_history(struct mask m, const struct oneid_history_page *page)
{
    if (!m.schema)
        return page;
    struct oneid_history_page *to = room(m, 1, sizeof *to);
    struct oneid_history_item *items = room(m, page->n_items, sizeof *items);
    const struct oneid_history_item **list =
        room(m, page->n_items, sizeof(struct oneid_history_item *));
    for (size_t i = 0; i < page->n_items; i++) {
        items[i] = mask_item(m, page->items[i]);
        list[i] = &items[i];
    }
    *to = *page;
    to->items = list;
    return to;
}

static const struct oneid_sidebar_history *const *mask_histories(struct mask m,
                                                                 const struct oneid_sidebar *s)
{
    struct oneid_sidebar_history *histories = room(m, s->n_histories, sizeof *histories);
    const struct oneid_sidebar_history **list =
        room(m, s->n_histories, sizeof(struct oneid_sidebar_history *));
    for (size_t i = 0; i < s->n_histories; i++) {
        histories[i] = *s->histories[i];
        histories[i].page = mask_history(m, histories[i].page);
        list[i] = &histories[i];
    }
    return list;
}

struct oneid_sidebar mask_sidebar(struct mask m, const struct oneid_sidebar *s)
{
    struct oneid_sidebar to = *s;
    if (!m.schema)
        return to;
    struct oneid_profile *profile = room(m, 1, sizeof *profile);
    *profile = mask_profile(m, s->profile);
    to.profile = profile;
    to.histories = mask_histories(m, s);
    if (s->statement) {
        struct oneid_statement *statement = room(m, 1, sizeof *statement);
        *statement = mask_statement(m, s->statement);
        to.statement = statement;
    }
    return to;
}

static const struct oneid_watched_ids *mask_watched_ids(struct mask m,
                                                        const struct oneid_watched_ids *ids)
{
    struct oneid_watched_ids *to = room(m, 1, sizeof *to);
    struct oneid_str *others = room(m, ids->n_others, sizeof *others);
    *to = *ids;
    to->others = others;
    if (ids->current.len > 0)
        to->current = mask_value(m, (struct oneid_identity){ids->ns, ids->current});
    for (size_t i = 0; i < ids->n_others; i++)
        others[i] = mask_value(m, (struct oneid_identity){ids->ns, ids->others[i]});
    return to;
}

struct oneid_transition mask_transition(struct mask m, const struct oneid_transition *t)
{
    struct oneid_transition to = *t;
    if (!m.schema)
        return to;
    const struct oneid_watched_ids **list =
        room(m, t->n_watched_ids, sizeof(struct oneid_watched_ids *));
    for (size_t i = 0; i < t->n_watched_ids; i++)
        list[i] = mask_watched_ids(m, t->watched_ids[i]);
    to.watched_ids = list;
    to.ids = mask_identities(m, t->ids, t->n_ids);
    return to;
}

static bool is_in_address(char c)
{
    return isalnum((unsigned char)c) || (c && strchr(".+-_%'", c));
}

/* A proof often quotes the phone or the address that has answered. */
static struct oneid_str mask_proof(struct mask m, struct oneid_str text)
{
    for (size_t at = text.len; at-- > 0;) {
        size_t start = at;
        while (text.data[at] == '@' && start > 0 && is_in_address(text.data[start - 1]))
            start--;
        if (start < at)
            text = starred(m, text, start, text.len - at);
        at = start;
    }
    return mask_text(m, text);
}

struct oneid_consents mask_consents(struct mask m, const struct oneid_consents *c)
{
    struct oneid_consents to = *c;
    if (!m.schema)
        return to;
    struct oneid_consent_statement *all = room(m, c->n_statements, sizeof *all);
    const struct oneid_consent_statement **list =
        room(m, c->n_statements, sizeof(struct oneid_consent_statement *));
    for (size_t i = 0; i < c->n_statements; i++) {
        all[i] = *c->statements[i];
        all[i].id = mask_identity(m, all[i].id);
        all[i].proof = mask_proof(m, all[i].proof);
        list[i] = &all[i];
    }
    to.statements = list;
    return to;
}
