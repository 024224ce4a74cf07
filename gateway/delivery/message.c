#include <delivery/message.h>

#include <base/alloc.h>
#include <base/emit.h>
#include <base/iso_time.h>
#include <formats/profile.h>
#include <formats/segments.h>

#include <inttypes.h>
#include <sodium.h>

static void emit_time(struct emit *e, const char *key, msec_t ms)
{
    emit_string(e, key, iso_time_stamp(ms, ISO_MILLISECONDS).text);
}

static void emit_id_value(struct emit *e, const char *key, const struct oneid_identity *id)
{
    emit_text(e, key, bytes_of(id->value.data, id->value.len));
}

/* --- server-sent events --- */

void message_write_event(FILE *out, const struct oneid_transition *t, const char *const *namespaces,
                         size_t n_namespaces)
{
    (void)fputs("data: ", out);
    struct emit e = emit_begin(out);
    emit_string(&e, "event", segments_transition_name(t));
    emit_one_id(&e, "one_id", t->one_id);
    if (t->at_ms)
        emit_time(&e, "time", t->at_ms);
    emit_unsigned(&e, "shard", t->shard);
    emit_unsigned(&e, "log_index", t->log_index);
    segments_emit_values(&e, "values", t);
    segments_emit_cause(&e, t);
    if (n_namespaces > 0)
        emit_object(&e, "ids");
    for (size_t i = 0; i < n_namespaces; i++) {
        emit_array(&e, namespaces[i]);
        for (size_t k = 0; k < t->n_ids; k++) {
            if (strcmp(t->ids[k].ns, namespaces[i]) == 0)
                emit_id_value(&e, NULL, &t->ids[k]);
        }
        emit_end(&e);
    }
    if (n_namespaces > 0)
        emit_end(&e);
    emit_end(&e);
    (void)fputc('\n', out);
}

enum { ID_VARIANT = sodium_base64_VARIANT_URLSAFE_NO_PADDING };

bool message_id_of_cursor(const char *cursor, struct buf *out)
{
    struct buf raw = {0};
    size_t len = strlen(cursor);
    uint8_t *to = buf_reserve(&raw, len + 1);
    bool ok = sodium_hex2bin(to, len, cursor, len, NULL, &raw.len, NULL) == 0;
    if (ok) {
        size_t size = sodium_base64_encoded_len(raw.len, ID_VARIANT);
        sodium_bin2base64((char *)buf_reserve(out, size), size, raw.data, raw.len, ID_VARIANT);
        out->len += size;
    }
    buf_free(&raw);
    return ok;
}

bool message_cursor_of_id(struct bytes id, struct buf *out)
{
    struct buf raw = {0};
    uint8_t *to = buf_reserve(&raw, id.len + 1);
    bool ok = id.len > 0 &&
              sodium_base642bin(to, id.len, (const char *)id.data, id.len, "\r\n", &raw.len, NULL,
                                ID_VARIANT) == 0 &&
              raw.len > 0;
    if (ok) {
        size_t size = 2 * raw.len + 1;
        sodium_bin2hex((char *)buf_reserve(out, size), size, raw.data, raw.len);
        out->len += size;
    }
    buf_free(&raw);
    return ok;
}

/* --- webhooks --- */

void message_webhook_id(uint64_t run, const struct oneid_transition *t,
                        char out[MESSAGE_WEBHOOK_ID_SIZE])
{
    (void)snprintf(out, MESSAGE_WEBHOOK_ID_SIZE, "msg_%016" PRIx64 "_%x_%" PRIx64 "_%016" PRIx64,
                   run, t->shard, t->log_index, t->one_id);
}

static void emit_external_ids(struct emit *e, const struct oneid_identity *ids, size_t n_ids,
                              const struct oneid_str *given_up, size_t n_given_up)
{
    emit_array(e, "externalIds");
    for (size_t i = 0; i < n_ids; i++) {
        if (profile_is_given_up(given_up, n_given_up, ids[i].ns))
            continue;
        emit_object(e, NULL);
        emit_id_value(e, "id", &ids[i]);
        emit_string(e, "type", ids[i].ns);
        emit_string(e, "collection", "users");
        emit_string(e, "encoding", "none");
        emit_end(e);
    }
    emit_end(e);
}

/* `segment` is NULL for a watch on fields. */
static void emit_context(struct emit *e, const char *segment, const struct oneid_transition *t)
{
    emit_object(e, "context");
    emit_object(e, "personas");
    emit_string(e, "computation_class", segment ? "audience" : "trait");
    if (segment)
        emit_string(e, "computation_key", segment);
    emit_end(e);
    if (t->cause != ONEID_CAUSE_NONE) {
        emit_object(e, "transition");
        segments_emit_cause(e, t);
        emit_end(e);
    }
    /* An exit names all values, so that the receiver can remove them from its list. */
    emit_external_ids(e, t->ids, t->n_ids, t->given_up, t->enter ? t->n_given_up : 0);
    emit_end(e);
}

void message_write_track(struct buf *out, const char *id, const char *segment,
                         const struct oneid_transition *t, msec_t listed_ms)
{
    struct emit e = emit_begin_buf(out);
    emit_string(&e, "type", "track");
    emit_string(&e, "event", t->enter ? "Audience Entered" : "Audience Exited");
    emit_string(&e, "messageId", id);
    emit_one_id(&e, "userId", t->one_id);
    emit_time(&e, "timestamp", t->at_ms ? t->at_ms : listed_ms);
    emit_object(&e, "properties");
    emit_string(&e, "audience_key", segment);
    emit_bool(&e, segment, t->enter);
    emit_end(&e);
    emit_context(&e, segment, t);
    emit_end(&e);
}

void message_write_change(struct buf *out, const char *id, const struct oneid_transition *t,
                          msec_t listed_ms)
{
    struct emit e = emit_begin_buf(out);
    emit_string(&e, "type", t->is_gone ? "track" : "identify");
    if (t->is_gone)
        emit_string(&e, "event", "Profile Removed");
    emit_string(&e, "messageId", id);
    emit_one_id(&e, "userId", t->one_id);
    emit_time(&e, "timestamp", t->at_ms ? t->at_ms : listed_ms);
    segments_emit_values(&e, "traits", t);
    emit_context(&e, NULL, t);
    emit_end(&e);
}

void message_write_step(struct buf *out, const char *id, const struct message_step *s, msec_t at_ms)
{
    struct emit e = emit_begin_buf(out);
    emit_string(&e, "type", "track");
    emit_string(&e, "event", "Automation Step");
    emit_string(&e, "messageId", id);
    emit_one_id(&e, "userId", s->one_id);
    emit_time(&e, "timestamp", at_ms);
    emit_object(&e, "properties");
    emit_string(&e, "automation", s->automation);
    emit_string(&e, "step", s->step);
    emit_string(&e, "key", s->key);
    if (s->template)
        emit_string(&e, "template", s->template);
    if (s->template || s->n_params > 0) {
        emit_object(&e, "params");
        for (size_t i = 0; i < s->n_params; i++)
            emit_string(&e, s->names[i], s->values[i]);
        emit_end(&e);
    }
    emit_end(&e);
    emit_object(&e, "context");
    emit_external_ids(&e, s->ids, s->n_ids, NULL, 0);
    emit_end(&e);
    emit_end(&e);
}

static bool is_wanted(const struct cluster_webhook *w, const struct oneid_profile *p, bool is_exit,
                      const struct oneid_identity *id)
{
    if (!is_exit && profile_is_given_up(p->given_up, p->n_given_up, id->ns))
        return false;
    for (size_t i = 0; i < w->n_ids; i++) {
        if (strcmp(w->ids[i], id->ns) == 0)
            return true;
    }
    return false;
}

bool message_is_current_id(const struct oneid_profile *p, const struct oneid_identity *id)
{
    const struct oneid_identity *current = oneid_find_identity(p->current, p->n_current, id->ns);
    return current && bytes_equal(bytes_of(current->value.data, current->value.len),
                                  bytes_of(id->value.data, id->value.len));
}

struct oneid_identity *message_select_ids(const struct cluster_webhook *w,
                                          const struct oneid_profile *p, bool is_exit, size_t *n)
{
    struct oneid_identity *out = zalloc_or_abort((p->n_current + p->n_ids + 1) * sizeof *out);
    *n = 0;
    for (size_t i = 0; i < p->n_current; i++) {
        if (is_wanted(w, p, is_exit, &p->current[i]))
            out[(*n)++] = p->current[i];
    }
    for (size_t i = 0; i < p->n_ids; i++) {
        if (is_wanted(w, p, is_exit, &p->ids[i]) && !message_is_current_id(p, &p->ids[i]))
            out[(*n)++] = p->ids[i];
    }
    return out;
}

bool secrets_parse(const char *text, struct secrets *out)
{
    static const char SPACE[] = " \t\r\n", PREFIX[] = "whsec_";
    *out = (struct secrets){0};
    for (text += strspn(text, SPACE); *text; text += strspn(text, SPACE)) {
        if (strncmp(text, PREFIX, strlen(PREFIX)) == 0)
            text += strlen(PREFIX);
        size_t len = strcspn(text, SPACE);
        if (out->n == SECRETS_MAX ||
            sodium_base642bin(out->list[out->n].bytes, SECRET_BYTES_MAX, text, len, NULL,
                              &out->list[out->n].len, NULL, sodium_base64_VARIANT_ORIGINAL) != 0 ||
            out->list[out->n].len < SECRET_BYTES_MIN)
            return false;
        out->n++;
        text += len;
    }
    return out->n > 0;
}

void message_sign(const struct secrets *s, const char *id, int64_t seconds, struct bytes body,
                  char out[MESSAGE_SIGNATURE_SIZE])
{
    char time[24];
    size_t at = 0;
    (void)snprintf(time, sizeof time, ".%" PRId64 ".", seconds);
    out[0] = '\0';
    for (size_t i = 0; i < s->n; i++) {
        crypto_auth_hmacsha256_state h;
        uint8_t mac[crypto_auth_hmacsha256_BYTES];
        char text[sodium_base64_ENCODED_LEN(sizeof mac, sodium_base64_VARIANT_ORIGINAL)];
        crypto_auth_hmacsha256_init(&h, s->list[i].bytes, s->list[i].len);
        crypto_auth_hmacsha256_update(&h, (const uint8_t *)id, strlen(id));
        crypto_auth_hmacsha256_update(&h, (const uint8_t *)time, strlen(time));
        crypto_auth_hmacsha256_update(&h, body.data, body.len);
        crypto_auth_hmacsha256_final(&h, mac);
        sodium_bin2base64(text, sizeof text, mac, sizeof mac, sodium_base64_VARIANT_ORIGINAL);
        at +=
            (size_t)snprintf(out + at, MESSAGE_SIGNATURE_SIZE - at, "%sv1,%s", i ? " " : "", text);
    }
}

msec_t message_retry_ms(unsigned failures, msec_t asked_ms, uint32_t random)
{
    msec_t ms = RETRY_FIRST_MS;
    for (unsigned i = 1; i < failures && ms < RETRY_MAX_MS; i++)
        ms *= 2;
    ms = ms < RETRY_MAX_MS ? ms : RETRY_MAX_MS;
    ms -= random % (ms / 4);
    return asked_ms <= ms ? ms : asked_ms < RETRY_MAX_MS ? asked_ms : RETRY_MAX_MS;
}
