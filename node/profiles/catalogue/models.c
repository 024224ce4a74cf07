/* Predictions and recommenders at shard 0, and the one lease for training them.
 *
 *   '%'        u8 form, ModelsHead
 *   '%' name   u8 form, Model
 *
 * Invariants: the head names exactly the models that have a row, and its run trains one of them.
 * Each prediction has a computed trait of its name, with the text of the version in use.
 * A waiting version has a scorecard, and its report is the newest. */
#include "machine_internal.h"
#include "tables.h"

#include <base/arena_must.h>
#include <base/order.h>
#include <proto/model.h>
#include <proto/request.h>
#include <proto/versions.h>

#include <assert.h>

enum { ROW_VERSION = 1, NONCES_MAX = 16, REPORT_BYTES_MAX = 4096, TEXT_MAX = 1024 };

typedef Oneid__V1__Model model;
typedef Oneid__V1__ModelVersion version;

/* All lives in the machine's scratch arena, and is stored only if the change succeeds. */
struct changing {
    struct machine *m;
    const Oneid__V1__ModelChange *change;
    char *name;
    Oneid__V1__ModelsHead *head;
    model *model; /* NULL: the name is free */
    struct error err;
};

/* --- rows --- */

/* The head has the empty name. */
static struct bytes key_of(struct machine *m, struct bytes name)
{
    buf_reset(&m->key);
    buf_put_u8(&m->key, KIND_MODEL);
    buf_put(&m->key, name.data, name.len);
    return buf_bytes(&m->key);
}

/* NULL: there is no such row. */
static void *get(struct machine *m, struct bytes name, const ProtobufCMessageDescriptor *type)
{
    struct bytes row;
    struct error err;
    void *value = NULL;
    if (!store_get(m->o.store, key_of(m, name), &row))
        return NULL;
    if (row.len > 0 && machine_knows_row(m, row, ROW_VERSION, "models"))
        value = generated_unpack(type, bytes_of(row.data + 1, row.len - 1), &m->scratch, &err);
    if (!value)
        machine_damaged(m, "models");
    return value;
}

static model *get_model(struct machine *m, struct bytes name)
{
    model *found = name.len > 0 ? get(m, name, &oneid__v1__model__descriptor) : NULL;
    if (!found || !found->prediction != !found->recommender)
        return found;
    machine_damaged(m, "models");
    return NULL;
}

static Oneid__V1__ModelsHead *get_head(struct machine *m)
{
    Oneid__V1__ModelsHead *head = get(m, bytes_of(NULL, 0), &oneid__v1__models_head__descriptor);
    if (!head)
        oneid__v1__models_head__init(head = arena_must(&m->scratch, sizeof *head));
    return head;
}

/* The list ends with NULL. */
static model **get_all(struct machine *m, const Oneid__V1__ModelsHead *head)
{
    model **all = arena_must_zero(&m->scratch, (head->n_names + 1) * sizeof(void *));
    for (size_t i = 0; i < head->n_names; i++) {
        if (!(all[i] = get_model(m, bytes_of_str(head->names[i]))))
            machine_damaged(m, "models");
    }
    return all;
}

static void put(struct machine *m, const char *name, const ProtobufCMessage *value)
{
    buf_reset(&m->row);
    buf_put_u8(&m->row, ROW_VERSION);
    generated_pack(value, &m->row);
    store_put(m->o.store, key_of(m, bytes_of_str(name)), buf_bytes(&m->row));
}

/* A copy of an array, with room for one more item at `at`. */
static void *widened(struct machine *m, const void *items, size_t n, size_t size, size_t at)
{
    uint8_t *copy = arena_must(&m->scratch, (n + 1) * size);
    for (size_t i = 0; i < n; i++)
        memcpy(copy + (i + (i >= at)) * size, (const uint8_t *)items + i * size, size);
    return copy;
}

/* --- the state of a model --- */

static bool is_training(const Oneid__V1__ModelsHead *head, const char *name)
{
    return head->run && strcmp(head->run->model, name) == 0;
}

bool models_is_training(struct machine *m, const char *name, uint64_t token)
{
    const Oneid__V1__ModelsHead *head = get_head(m);
    return is_training(head, name) && head->token == token;
}

static bool is_due(const model *d, msec_t now)
{
    return d->due_ms <= now && (d->failed_ms == 0 || d->failed_ms + MODEL_RETRY_MS <= now);
}

static void make_due(struct machine *m, Oneid__V1__ModelsHead *head, model *d)
{
    d->due_ms = min_i64(d->due_ms, m->clock);
    d->failure = NULL;
    d->failed_ms = 0;
    if (is_training(head, d->name))
        head->is_due_again = true;
}

/* The trainer learns of it at its next step. */
static void revoke_run(struct changing *x)
{
    if (!is_training(x->head, x->name))
        return;
    x->head->run = NULL;
    x->head->token = 0;
}

static void drop_waiting(model *d)
{
    if (!d->waiting)
        return;
    d->reports[0]->prediction->verdict = PREDICTION_VERDICT(DROPPED);
    d->waiting = NULL;
}

static void discard_weights(struct changing *x)
{
    x->model->in_use = x->model->waiting = NULL;
    x->model->n_reports = 0;
    tables_drop_related(x->m, bytes_of_str(x->name));
    revoke_run(x);
}

/* Gives the prediction's trait this text, or with NULL removes it. A trial changes nothing. */
static enum error_code set_trait(struct changing *x, const char *text, bool is_trial)
{
    struct machine *m = x->m;
    struct catalogue *next = NULL;
    const struct bytes name = bytes_of_str(x->name);
    if (text ? catalogue_define_trait(m->catalogue, name, bytes_of_str(text), NULL, &next, &x->err)
             : catalogue_remove_trait(m->catalogue, name, &next, &x->err))
        return x->err.code;
    if (is_trial || next == m->catalogue)
        catalogue_drop(next);
    else
        segments_adopt(m, next, NULL);
    assert(is_trial || !catalogue_find_trait(m->catalogue, name) == !text);
    return ERR_OK;
}

/* --- definitions --- */

static enum error_code refuse_name(struct error *err)
{
    return error_set(err, ERR_CONFLICT,
                     CODED(model_name_taken, "a prediction, a recommender or a computed trait has "
                                             "this name; choose another"));
}

static enum error_code check_room(struct changing *x, const model *d)
{
    const int most = d->prediction ? MODEL_PREDICTIONS_MAX : MODEL_RECOMMENDERS_MAX;
    const size_t n_own = d->recommender ? d->recommender->n_lists : 0;
    size_t n_lists = n_own;
    int n_alike = 0;
    for (model **other = get_all(x->m, x->head); *other; other++) {
        if (strcmp((*other)->name, x->name) == 0)
            continue;
        n_alike += !(*other)->prediction == !d->prediction;
        n_lists += (*other)->recommender ? (*other)->recommender->n_lists : 0;
        for (size_t i = 0; i < n_own; i++) {
            if (model_find_list(*other, d->recommender->lists[i]->name))
                return error_set(&x->err, ERR_CONFLICT,
                                 CODED(model_list_taken, "the recommender '%s' has a list '%s' "
                                                         "already; choose another name"),
                                 (*other)->name, d->recommender->lists[i]->name);
        }
    }
    if (n_alike >= most)
        return error_set(
            &x->err, ERR_TOO_LARGE,
            d->prediction
                ? CODED(too_many_predictions, "there are %d predictions already: delete one first")
                : CODED(too_many_recommenders,
                        "there are %d recommenders already: delete one first"),
            most);
    if (n_lists > MODEL_LISTS_MAX)
        return error_set(&x->err, ERR_TOO_LARGE,
                         CODED(too_many_lists, "lists: all recommenders together take at most %d"),
                         MODEL_LISTS_MAX);
    return ERR_OK;
}

static bool has_same_measures(const Oneid__V1__Prediction *p, const Oneid__V1__Prediction *q)
{
    bool has = p->n_measures == q->n_measures;
    for (size_t i = 0; has && i < p->n_measures; i++)
        has = strcmp(p->measures[i], q->measures[i]) == 0;
    return has;
}

/* Without weights, everybody would leave the automation's condition, and enter it again later. */
static enum error_code clear_trait(struct changing *x)
{
    const struct bytes name = bytes_of_str(x->name),
                       user = catalogue_automation_using(x->m->catalogue, name);
    if (!x->model && catalogue_find_trait(x->m->catalogue, name))
        return refuse_name(&x->err);
    if (x->model && x->model->in_use && user.len > 0)
        return error_set(&x->err, ERR_CONFLICT,
                         CODED(model_in_automation,
                               "the automation %.*s uses it, so only 'title' and 'measures' can "
                               "change; define a prediction with another name"),
                         (int)user.len, (const char *)user.data);
    return set_trait(x, MODEL_UNTRAINED_TRAIT, false);
}

/* A client repeats a late request, so a definition that is stored already passes. */
static enum error_code check_version(struct changing *x, const model *next)
{
    const uint64_t stored = model_version(x->model);
    return machine_rules(x->m) < RULES_ONE_MODEL || stored == model_version(next)
               ? ERR_OK
               : version_compare(x->change->expected, stored, &x->err);
}

static enum error_code define(struct changing *x)
{
    const Oneid__V1__ModelChange *c = x->change;
    model d = {GENERATED(model), .name = x->name, .prediction = c->prediction,
               .recommender = c->recommender, .due_ms = x->m->clock};
    if (!d.prediction == !d.recommender)
        return error_set(&x->err, ERR_INVALID, "expected a prediction or a recommender");
    if (x->model && (c->only_new || !x->model->prediction != !d.prediction))
        return refuse_name(&x->err);
    const bool is_new = !x->model || !model_has_same_meaning(x->model, &d);
    if (check_version(x, &d) != ERR_OK || model_check_name(x->name, &x->err) != ERR_OK ||
        check_room(x, &d) != ERR_OK || model_check(&d, x->m->catalogue, &x->err) != ERR_OK ||
        (is_new && d.prediction && clear_trait(x) != ERR_OK))
        return x->err.code;
    if (!x->model) {
        Oneid__V1__ModelsHead *h = x->head;
        h->names = widened(x->m, h->names, h->n_names, sizeof *h->names, h->n_names);
        h->names[h->n_names++] = x->name;
        *(x->model = arena_must(&x->m->scratch, sizeof d)) = d;
    } else if (is_new) {
        discard_weights(x);
    }
    if (is_new || (d.prediction && !has_same_measures(x->model->prediction, d.prediction))) {
        revoke_run(x);
        make_due(x->m, x->head, x->model);
    }
    if (is_new)
        x->model->serial = ++x->head->serials;
    x->model->prediction = d.prediction;
    x->model->recommender = d.recommender;
    x->model->defined_ms = x->m->clock;
    return ERR_OK;
}

static enum error_code delete_model(struct changing *x)
{
    size_t n = 0;
    if (check_version(x, NULL) != ERR_OK ||
        (x->model->prediction && set_trait(x, NULL, false) != ERR_OK))
        return x->err.code;
    discard_weights(x);
    for (size_t i = 0; i < x->head->n_names; i++) {
        if (strcmp(x->head->names[i], x->name) != 0)
            x->head->names[n++] = x->head->names[i];
    }
    x->head->n_names = n;
    store_del(x->m->o.store, key_of(x->m, bytes_of_str(x->name)));
    x->model = NULL;
    return ERR_OK;
}

static enum error_code accept_waiting(struct changing *x)
{
    model *d = x->model;
    if (!d->waiting || d->n_reports == 0)
        return error_set(&x->err, ERR_CONFLICT,
                         CODED(model_nothing_waits, "no version of it waits to be accepted"));
    if (x->change->ended_ms != 0 && x->change->ended_ms != d->waiting->report->ended_ms)
        return error_set(
            &x->err, ERR_CONFLICT,
            CODED(model_other_version, "that version no longer waits: read the newest report"));
    if (set_trait(x, d->waiting->scorecard->trait, false) != ERR_OK)
        return x->err.code;
    d->in_use = d->waiting;
    d->waiting = NULL;
    d->reports[0] = d->in_use->report; /* any later report would have ended the wait */
    d->reports[0]->prediction->verdict =
        d->in_use->scorecard->simple ? PREDICTION_VERDICT(SIMPLE) : PREDICTION_VERDICT(SCORECARD);
    revoke_run(x); /* it compares with the former version */
    return ERR_OK;
}

/* --- runs --- */

static enum error_code refuse_held(struct error *err)
{
    return error_set(err, ERR_CONFLICT,
                     CODED(model_held, "nothing trains during the hold after a restore; end it "
                                       "with `oneidctl resume --release`"));
}

static enum error_code begin(struct changing *x)
{
    const Oneid__V1__ModelChange *c = x->change;
    const Oneid__V1__ModelRun *other = x->head->token == c->token ? NULL : x->head->run;
    const msec_t now = x->m->clock;
    if (c->token == 0 || !c->run || strlen(c->run->holder) > TEXT_MAX)
        return error_set(&x->err, ERR_INVALID, "expected a token and a holder");
    if (bookmarks_has_hold(x->m))
        return refuse_held(&x->err);
    if (other && other->until_ms > now)
        return error_set(&x->err, ERR_CONFLICT,
                         CODED(model_lease_taken,
                               "'%s' is being trained by '%s'; wait until it ends, or for %d "
                               "seconds if that process was killed"),
                         other->model, other->holder, MODEL_LEASE_MS / 1000);
    if (c->only_due && !is_due(x->model, now))
        return error_set(&x->err, ERR_CONFLICT, "its training is not due");
    *(x->head->run = arena_must(&x->m->scratch, sizeof *other)) =
        (Oneid__V1__ModelRun){GENERATED(model_run), .model = x->name, .holder = c->run->holder,
                              .began_ms = now, .until_ms = now + MODEL_LEASE_MS};
    x->head->token = c->token;
    x->head->is_due_again = false;
    return ERR_OK;
}

static enum error_code check_lease(struct changing *x)
{
    if (!is_training(x->head, x->name) || x->head->token != x->change->token)
        return error_set(&x->err, ERR_CONFLICT,
                         CODED(model_lease_lost, "the training was stopped, because the model has "
                                                 "changed or another training has begun"));
    return bookmarks_has_hold(x->m) ? refuse_held(&x->err) : ERR_OK;
}

static enum error_code progress(struct changing *x)
{
    const Oneid__V1__ModelRun *told = x->change->run;
    if (!told || strlen(told->stage) > NAME_MAX_LEN)
        return error_set(&x->err, ERR_INVALID, "expected a stage of at most 64 bytes");
    if (check_lease(x) != ERR_OK)
        return x->err.code;
    x->head->run->until_ms = x->m->clock + MODEL_LEASE_MS;
    x->head->run->stage = told->stage;
    x->head->run->percent = told->percent < 100 ? told->percent : 100;
    x->model = NULL; /* its row stays as it is */
    return ERR_OK;
}

static bool is_whole(const model *d, const version *v)
{
    if (!v->report || protobuf_c_message_get_packed_size(&v->report->base) > REPORT_BYTES_MAX)
        return false;
    if (d->recommender)
        return v->blend && v->report->blend && !v->scorecard && !v->report->prediction;
    for (size_t i = 0; v->scorecard && i < v->scorecard->n_measures; i++) {
        if (v->scorecard->measures[i]->n_points != v->scorecard->measures[i]->n_edges + 1)
            return false;
    }
    return v->report->prediction && !v->blend && !v->report->blend;
}

static enum error_code take_result(struct changing *x, version *v)
{
    model *d = x->model;
    if (!is_whole(d, v))
        return error_set(&x->err, ERR_INVALID, "result: expected a ModelVersion of this kind");
    Oneid__V1__PredictionReport *tested = v->report->prediction;
    const bool has_won = v->scorecard && (tested->verdict == PREDICTION_VERDICT(SCORECARD) ||
                                          tested->verdict == PREDICTION_VERDICT(SIMPLE));
    const bool waits = has_won && !(d->in_use && tested->moved <= MODEL_MOVED_MAX) &&
                       catalogue_automation_using(x->m->catalogue, bytes_of_str(x->name)).len > 0;
    if (has_won && set_trait(x, v->scorecard->trait, waits) != ERR_OK)
        return x->err.code;
    drop_waiting(d);
    d->waiting = waits && !x->head->is_due_again ? v : NULL; /* an undo may have outdated it */
    if (waits)
        tested->verdict = d->waiting ? PREDICTION_VERDICT(WAITING) : PREDICTION_VERDICT(DROPPED);
    else if (has_won || v->blend)
        d->in_use = v;
    v->report->began_ms = x->head->run->began_ms;
    v->report->ended_ms = x->m->clock;
    d->reports = widened(x->m, d->reports, d->n_reports, sizeof(void *), 0);
    d->reports[0] = v->report;
    d->n_reports += d->n_reports < MODEL_REPORTS_MAX;
    d->due_ms = x->head->is_due_again ? x->m->clock : x->change->next_due_ms;
    d->failure = NULL;
    d->failed_ms = 0;
    return ERR_OK;
}

static enum error_code finish(struct changing *x)
{
    const Oneid__V1__ModelChange *c = x->change;
    if (!x->head->run && c->token != 0 && x->head->token == c->token) /* a client repeats it */
        return ERR_OK;
    if (strlen(c->failure) > TEXT_MAX)
        return error_set(&x->err, ERR_TOO_LARGE, "failure: more than %d bytes", TEXT_MAX);
    if (check_lease(x) != ERR_OK || (c->result && take_result(x, c->result) != ERR_OK))
        return x->err.code;
    if (!c->result && c->failure[0]) {
        x->model->failure = c->failure;
        x->model->failed_ms = x->m->clock;
    }
    x->head->run = NULL;
    return ERR_OK;
}

/* --- commands --- */

static enum error_code act(struct changing *x)
{
    const uint32_t request = x->change->request;
    if (request == REQUEST_MODEL_DEFINE)
        return define(x);
    if (request == REQUEST_MODEL_PROGRESS)
        return progress(x);
    if (!x->model)
        return request == REQUEST_MODEL_FINISH ? check_lease(x) : model_not_found(&x->err);
    switch (request) {
    case REQUEST_MODEL_DELETE:
        return delete_model(x);
    case REQUEST_MODEL_ACCEPT:
        return accept_waiting(x);
    case REQUEST_MODEL_DUE:
        make_due(x->m, x->head, x->model);
        return ERR_OK;
    case REQUEST_MODEL_BEGIN:
        return begin(x);
    case REQUEST_MODEL_FINISH:
        return finish(x);
    default:
        return error_set(&x->err, ERR_INVALID, "request: expected one that changes a model");
    }
}

static bool is_named(const Oneid__V1__ModelsHead *head, const char *name)
{
    size_t i = 0;
    while (i < head->n_names && strcmp(head->names[i], name) != 0)
        i++;
    return i < head->n_names;
}

static void assert_invariants(const struct changing *x)
{
    const Oneid__V1__ModelsHead *h = x->head;
    const model *d = x->model;
    assert(x->change->request == REQUEST_MODEL_PROGRESS || is_named(h, x->name) == (d != NULL));
    assert(!h->run || (h->token != 0 && is_named(h, h->run->model)));
    if (!d)
        return;
    assert(!d->prediction != !d->recommender && d->n_reports <= MODEL_REPORTS_MAX);
    assert(!d->in_use || (d->prediction ? !!d->in_use->scorecard : !!d->in_use->blend));
    assert(!d->waiting || (d->waiting->scorecard && d->n_reports > 0 &&
                           d->reports[0]->ended_ms == d->waiting->report->ended_ms &&
                           d->reports[0]->prediction->verdict == PREDICTION_VERDICT(WAITING)));
}

static enum error_code apply(struct changing *x)
{
    Oneid__V1__ModelsHead *h = x->head;
    for (size_t i = 0; i < h->n_nonces; i++) {
        if (h->nonces[i] == x->change->nonce)
            return ERR_OK;
    }
    if (act(x) != ERR_OK)
        return x->err.code;
    if (x->change->request != REQUEST_MODEL_PROGRESS && x->change->nonce != 0) {
        h->nonces = widened(x->m, h->nonces, h->n_nonces, sizeof *h->nonces, 0);
        h->nonces[0] = x->change->nonce;
        h->n_nonces += h->n_nonces < NONCES_MAX;
    }
    assert_invariants(x);
    if (x->model)
        put(x->m, x->name, &x->model->base);
    put(x->m, "", &h->base);
    return ERR_OK;
}

/* `all` ends with NULL. */
static void answer(struct machine *m, const Oneid__V1__ModelsHead *head, model **all, msec_t now,
                   struct arena *arena, struct reply *out)
{
    Oneid__V1__ModelPage page = {GENERATED(model_page), .models = all,
                                 .run = head->run && head->run->until_ms > now ? head->run : NULL,
                                 .is_held = bookmarks_has_hold(m)};
    for (model *d; (d = all[page.n_models]); page.n_models++) {
        d->run = is_training(head, d->name) ? page.run : NULL;
        d->is_due = !d->run && is_due(d, now);
    }
    buf_reset(&m->row);
    generated_pack(&page.base, &m->row);
    reply_copy(out, &out->rows, &m->row, arena);
    out->catalogue = m->catalogue->version;
}

static bool admit(const struct machine *m, struct reply *out)
{
    if (m->map && machine_rules(m) >= RULES_MODELS)
        return true;
    reply_fail(out, ERR_CONFLICT, "only shard 0 has models, from rules 25");
    return false;
}

void models_set(struct machine *m, const struct command *c, struct arena *arena, struct reply *out)
{
    if (!admit(m, out))
        return;
    struct changing x = {.m = m,
                         .name = arena_must_zero(&m->scratch, c->name.len + 1),
                         .head = get_head(m),
                         .model = get_model(m, c->name)};
    memcpy(x.name, c->name.data, c->name.len);
    x.change =
        generated_unpack(&oneid__v1__model_change__descriptor, c->content, &m->scratch, &x.err);
    if (!x.change || strlen(x.name) != c->name.len)
        reply_fail(out, ERR_INVALID, "expected a name and a ModelChange");
    else if (apply(&x) != ERR_OK)
        reply_fail_copy(out, x.err.code, x.err.msg, arena);
    else
        answer(m, x.head, (model *[]){x.model, NULL}, m->clock, arena, out);
}

static void shorten(version *v)
{
    if (!v || !v->scorecard)
        return;
    v->scorecard->trait = NULL;
    v->scorecard->n_measures = 0;
}

void models_read(struct machine *m, msec_t now_ms, const struct command *c, struct arena *arena,
                 struct reply *out)
{
    if (!admit(m, out))
        return;
    const Oneid__V1__ModelsHead *head = get_head(m);
    model *one[] = {get_model(m, c->name), NULL}, **all = c->name.len ? one : get_all(m, head);
    for (model **d = all; c->name.len == 0 && *d; d++) {
        (*d)->n_reports = (*d)->n_reports > 0;
        shorten((*d)->in_use);
        shorten((*d)->waiting);
    }
    answer(m, head, all, max_i64(now_ms, m->clock), arena, out);
}

/* --- changes elsewhere --- */

bool machine_has_models(struct machine *m)
{
    return get_head(m)->n_names > 0;
}

bool machine_has_prediction(struct machine *m, struct bytes name)
{
    const model *d = get_model(m, name);
    return d && d->prediction;
}

void models_make_all_due(struct machine *m)
{
    Oneid__V1__ModelsHead *head = get_head(m);
    for (model **d = get_all(m, head); *d; d++) {
        drop_waiting(*d); /* it may have learned from the undone import */
        make_due(m, head, *d);
        put(m, (*d)->name, &(*d)->base);
    }
    if (head->run)
        put(m, "", &head->base);
}

enum error_code models_check_catalogue(struct machine *m, const struct catalogue *next,
                                       struct error *err)
{
    struct error why, before;
    for (model **d = get_all(m, get_head(m)); *d; d++) {
        const struct bytes name = bytes_of_str((*d)->name);
        const struct catalogue_entry *was = catalogue_find_trait(m->catalogue, name),
                                     *now = catalogue_find_trait(next, name);
        if ((*d)->prediction && was &&
            (!now || !bytes_equal(segment_text(was->segment), segment_text(now->segment))))
            return error_set(err, ERR_CONFLICT,
                             CODED(owned_by_prediction,
                                   "the trait belongs to a prediction: see `oneidctl predict`"));
        if (model_check(*d, next, &why) != ERR_OK &&
            model_check(*d, m->catalogue, &before) == ERR_OK)
            return error_set(err, ERR_CONFLICT,
                             CODED_AROUND(change_breaks_model, (2),
                                          "the model '%s' needs it, so change that first: %s"),
                             (*d)->name, why.msg);
    }
    return ERR_OK;
}
