#include <formats/value.h>

void emit_value(struct emit *e, const char *key, const struct oneid_value *v)
{
    switch (v->type) {
    case ONEID_NULL:
        emit_null(e, key);
        return;
    case ONEID_INTEGER:
        emit_integer(e, key, v->integer);
        return;
    case ONEID_REAL:
        emit_real(e, key, v->real);
        return;
    case ONEID_TEXT:
        emit_text(e, key, bytes_of_str_of(v->text));
        return;
    case ONEID_LIST:
        break;
    }
    emit_array(e, key);
    for (size_t i = 0; i < v->n_list; i++)
        emit_text(e, NULL, bytes_of_str_of(v->list[i]));
    emit_end(e);
}

void emit_identity(struct emit *e, const char *key, const struct oneid_identity *id)
{
    if (!id->ns) {
        emit_null(e, key);
        return;
    }
    struct buf text = {0};
    buf_put(&text, id->ns, strlen(id->ns));
    buf_put_u8(&text, ':');
    buf_put(&text, id->value.data, id->value.len);
    emit_text(e, key, buf_bytes(&text));
    buf_free(&text);
}

void emit_one_id(struct emit *e, const char *key, uint64_t id)
{
    char text[17];
    oneid_format(id, text);
    emit_string(e, key, text);
}
