#include <formats/models.h>

#include <base/iso_time.h>
#include <formats/codes.h>

#include <ctype.h>

/* --- reports, weights and runs, whose keys are the names of their fields in models.proto --- */

static void emit_message(struct emit *e, const char *key, const void *message);

/* BLEND_VERDICT_NOT_BETTER of the enum BlendVerdict is "not_better". */
static void emit_word(struct emit *e, const char *key, const ProtobufCEnumDescriptor *type, int n)
{
    const ProtobufCEnumValue *value = protobuf_c_enum_descriptor_get_value(type, n);
    const char *name = value ? value->name : "UNKNOWN";
    char word[32] = "";
    for (const char *at = type->short_name; value && *at; at++)
        name += isupper((unsigned char)*at) ? 2 : 1; /* each word has an underscore */
    for (size_t i = 0; name[i] && i + 1 < sizeof word; i++)
        word[i] = (char)tolower((unsigned char)name[i]);
    emit_string(e, key, word);
}

/* Writes item `i` of the field's values. A single text that is empty is left out. */
static void emit_item(struct emit *e, const char *key, const ProtobufCFieldDescriptor *f,
                      const void *values, size_t i)
{
    const char *suffix = strrchr(f->name, '_');
    if (f->type == PROTOBUF_C_TYPE_MESSAGE)
        emit_message(e, key, ((const void *const *)values)[i]);
    else if (f->type == PROTOBUF_C_TYPE_STRING && (!key || ((const char *const *)values)[i][0]))
        emit_string(e, key, ((const char *const *)values)[i]);
    else if (f->type == PROTOBUF_C_TYPE_ENUM)
        emit_word(e, key, f->descriptor, ((const int *)values)[i]);
    else if (f->type == PROTOBUF_C_TYPE_BOOL)
        emit_bool(e, key, ((const protobuf_c_boolean *)values)[i]);
    else if (f->type == PROTOBUF_C_TYPE_DOUBLE)
        emit_real(e, key, ((const double *)values)[i]);
    else if (f->type == PROTOBUF_C_TYPE_SINT32 && suffix && strcmp(suffix, "_day") == 0)
        emit_string(e, key, iso_time_date(((const int32_t *)values)[i]).text);
    else if (f->type == PROTOBUF_C_TYPE_SINT32)
        emit_integer(e, key, ((const int32_t *)values)[i]);
    else if (f->type == PROTOBUF_C_TYPE_UINT32)
        emit_unsigned(e, key, ((const uint32_t *)values)[i]);
    else if (f->type == PROTOBUF_C_TYPE_SINT64)
        emit_integer(e, key, ((const int64_t *)values)[i]);
    else if (f->type == PROTOBUF_C_TYPE_UINT64)
        emit_unsigned(e, key, ((const uint64_t *)values)[i]);
}

/* An absent message is left out. */
static void emit_message(struct emit *e, const char *key, const void *message)
{
    if (!message)
        return;
    const ProtobufCMessageDescriptor *type = ((const ProtobufCMessage *)message)->descriptor;
    emit_object(e, key);
    for (const ProtobufCFieldDescriptor *f = type->fields; f < type->fields + type->n_fields; f++) {
        const void *member = (const char *)message + f->offset;
        const void *count = (const char *)message + f->quantifier_offset;
        if (f->label != PROTOBUF_C_LABEL_REPEATED) {
            emit_item(e, f->name, f, member, 0);
            continue;
        }
        emit_array(e, f->name);
        for (size_t i = 0; i < *(const size_t *)count; i++)
            emit_item(e, NULL, f, *(const void *const *)member, i);
        emit_end(e);
    }
    emit_end(e);
}

/* --- definitions --- */

static void emit_given(struct emit *e, const char *key, const char *text)
{
    if (text[0])
        emit_string(e, key, text);
}

static void emit_prediction(struct emit *e, const Oneid__V1__Prediction *p)
{
    char within[16];
    (void)snprintf(within, sizeof within, "%ud", p->within_days);
    emit_given(e, "title", p->title);
    emit_given(e, "will", p->will);
    emit_string(e, "within", within);
    emit_given(e, "for", p->for_);
    emit_string(e, "consent", p->consent[0] ? p->consent : "none");
    if (p->n_measures > 0)
        emit_strings(e, "measures", (const char *const *)p->measures, p->n_measures);
}

static void emit_recommender(struct emit *e, const Oneid__V1__Recommender *r)
{
    emit_given(e, "title", r->title);
    emit_string(e, "of", r->of);
    emit_string(e, "consent", r->consent[0] ? r->consent : "none");
    emit_given(e, "where", r->where);
    emit_object(e, "lists");
    for (size_t i = 0; i < r->n_lists; i++) {
        const Oneid__V1__RecommenderList *list = r->lists[i];
        emit_object(e, list->name);
        emit_given(e, "title", list->title);
        if (list->only != LIST_ONLY(ANY))
            emit_word(e, "only", &oneid__v1__list_only__descriptor, (int)list->only);
        if (list->in_stock)
            emit_bool(e, "in_stock", true);
        emit_given(e, "where", list->where);
        emit_end(e);
    }
    emit_end(e);
}

void models_emit_definition(struct emit *e, const Oneid__V1__Model *m)
{
    if (m->prediction)
        emit_prediction(e, m->prediction);
    else if (m->recommender)
        emit_recommender(e, m->recommender);
}

/* --- models --- */

const char *models_state(const Oneid__V1__Model *m)
{
    const Oneid__V1__PredictionReport *last = m->n_reports ? m->reports[0]->prediction : NULL;
    if (m->in_use && m->in_use->scorecard)
        return m->in_use->scorecard->simple ? "simple" : "scorecard";
    if (m->in_use && m->in_use->blend)
        return m->in_use->blend->blends_all ? "blend" : "plain";
    return last && last->verdict == PREDICTION_VERDICT(REFUSED) ? "refused" : "untrained";
}

bool models_is_of_kind(const Oneid__V1__Model *m, bool is_recommender)
{
    return m && (is_recommender ? m->recommender != NULL : m->prediction != NULL);
}

/* Weights come from everybody's orders, so a caller who gets no report gets none of them. */
static void emit_version(struct emit *e, const char *key, const Oneid__V1__ModelVersion *v,
                         bool with_weights)
{
    if (v && v->report)
        emit_message(e, key,
                     with_weights ? v
                                  : &(const Oneid__V1__ModelVersion){GENERATED(model_version),
                                                                     .report = v->report});
}

static void emit_model(struct emit *e, const Oneid__V1__Model *m, bool with_weights)
{
    emit_string(e, "name", m->name);
    emit_object(e, "definition");
    models_emit_definition(e, m);
    emit_end(e);
    emit_unsigned(e, "version", model_version(m));
    emit_string(e, "state", models_state(m));
    emit_integer(e, "defined_ms", m->defined_ms);
    emit_integer(e, "due_ms", m->due_ms);
    emit_bool(e, "is_due", m->is_due);
    emit_message(e, "run", m->run);
    if (m->failure[0]) {
        codes_emit_string(e, "failure", m->failure);
        emit_integer(e, "failed_ms", m->failed_ms);
    }
    emit_version(e, "in_use", m->in_use, with_weights);
    emit_version(e, "waiting", m->waiting, with_weights);
    emit_array(e, "reports");
    for (size_t i = 0; i < m->n_reports; i++)
        emit_message(e, NULL, m->reports[i]);
    emit_end(e);
}

void models_emit(struct emit *e, const Oneid__V1__Model *m)
{
    emit_model(e, m, true);
}

void models_emit_list(struct emit *e, const Oneid__V1__ModelPage *page, bool of_recommenders)
{
    emit_array(e, of_recommenders ? "recommenders" : "predictions");
    for (size_t i = 0; i < page->n_models; i++) {
        if (!models_is_of_kind(page->models[i], of_recommenders))
            continue;
        emit_object(e, NULL);
        emit_model(e, page->models[i], false);
        emit_end(e);
    }
    emit_end(e);
    emit_bool(e, "is_held", page->is_held);
}
