/* The only C++ file, because simdjson has no C interface. It is built without exceptions. */
#include "quick.h"

#include <simdjson.h>

namespace dom = simdjson::dom;

namespace
{

struct copier {
    quick_alloc_cb alloc;
    void *ctx;
    char *texts; /* the free room for keys and texts */
};

const char *copy_text(copier &c, std::string_view text)
{
    char *copy = c.texts;
    memcpy(copy, text.data(), text.size());
    copy[text.size()] = '\0';
    c.texts += text.size() + 1;
    return copy;
}

bool add_items(copier &c, tree_kind kind, size_t n, tree *out)
{
    out->kind = kind;
    out->len = static_cast<uint32_t>(n);
    out->items = n ? static_cast<tree *>(c.alloc(c.ctx, n * sizeof(tree))) : nullptr;
    return out->items || n == 0;
}

/* Most keys of an object differ in this bit. */
uint64_t bit_of(std::string_view key)
{
    size_t ends = key.empty() ? 0 : uint8_t(key.front()) + 3U * uint8_t(key.back());
    return UINT64_C(1) << (ends + 7 * key.size()) % 64;
}

bool copy_value(copier &c, dom::element value, tree *out);

/* NOLINTNEXTLINE(misc-no-recursion): the parser bounds the depth */
bool copy_object(copier &c, dom::object object, tree *out)
{
    if (object.size() > QUICK_KEYS_MAX || !add_items(c, TREE_OBJECT, object.size(), out))
        return false;
    uint64_t seen = 0;
    out->len = 0;
    for (dom::key_value_pair member : object) {
        const char *key = copy_text(c, member.key);
        uint64_t bit = bit_of(member.key);
        if ((seen & bit) && tree_object_get(out, key))
            return false;
        seen |= bit;
        tree *item = &out->items[out->len++];
        item->key = key;
        if (!copy_value(c, member.value, item))
            return false;
    }
    return true;
}

/* NOLINTNEXTLINE(misc-no-recursion): the parser bounds the depth */
bool copy_array(copier &c, dom::array array, tree *out)
{
    if (!add_items(c, TREE_ARRAY, array.size(), out))
        return false;
    tree *item = out->items;
    for (dom::element value : array) {
        item->key = nullptr;
        if (!copy_value(c, value, item++))
            return false;
    }
    return true;
}

/* Sets all but the key. False: declined.
 * NOLINTNEXTLINE(misc-no-recursion): the parser bounds the depth */
bool copy_value(copier &c, dom::element value, tree *out)
{
    std::string_view text;
    dom::object object;
    dom::array array;
    bool is_true = false;
    out->len = 0;
    if (value.get(text) == simdjson::SUCCESS) {
        out->kind = TREE_STRING;
        out->len = static_cast<uint32_t>(text.size());
        out->text = copy_text(c, text);
        return true;
    }
    if (value.get(object) == simdjson::SUCCESS)
        return copy_object(c, object, out);
    if (value.get(array) == simdjson::SUCCESS)
        return copy_array(c, array, out);
    if (value.type() == dom::element_type::INT64) {
        out->kind = TREE_INTEGER;
        return value.get(out->integer) == simdjson::SUCCESS;
    }
    if (value.type() == dom::element_type::DOUBLE) {
        out->kind = TREE_REAL;
        return value.get(out->real) == simdjson::SUCCESS;
    }
    if (value.get(is_true) == simdjson::SUCCESS) {
        out->kind = is_true ? TREE_TRUE : TREE_FALSE;
        return true;
    }
    out->kind = TREE_NULL;
    return value.is_null(); /* else a whole number beyond 63 bits */
}

/* simdjson accepts \u0000, and its newer releases skip a byte order mark. */
bool is_ordinary(const uint8_t *text, size_t len)
{
    return len > 0 && len <= QUICK_TEXT_MAX && text[0] != 0xEF &&
           !(memchr(text, '\\', len) && memmem(text, len, "\\u0000", 6));
}

} // namespace

tree *quick_parse(const uint8_t *text, size_t len, quick_alloc_cb alloc, void *ctx)
{
    static thread_local dom::parser parser;
    static thread_local bool is_ready; /* a parser that got half its buffers has a capacity too */
    is_ready = is_ready || parser.allocate(QUICK_TEXT_MAX, QUICK_DEPTH_MAX) == simdjson::SUCCESS;
    if (!is_ready || !is_ordinary(text, len))
        return nullptr;
    /* simdjson reads beyond the text's end, so it gets a padded copy. The copy's room then takes
     * the keys and texts, which are shorter without their quotes. */
    size_t size = sizeof(tree) + len + simdjson::SIMDJSON_PADDING;
    tree *root = static_cast<tree *>(alloc(ctx, size));
    if (!root)
        return nullptr;
    copier c = {alloc, ctx, reinterpret_cast<char *>(root + 1)};
    memcpy(c.texts, text, len);
    memset(c.texts + len, 0, simdjson::SIMDJSON_PADDING);
    dom::object object;
    root->key = nullptr;
    bool is_parsed = parser.parse(c.texts, len, false).get(object) == simdjson::SUCCESS;
    return is_parsed && copy_object(c, object, root) ? root : nullptr;
}
