#include <net/trust.h>

#include <base/hash.h>

#include <stdlib.h>
#include <string.h>
#include <strings.h>

enum { NUMBER_DIGITS = 9 };

/* --- the file's text --- */

struct parser {
    const char *path;
    struct error *err; /* of this line */
    struct bytes line; /* what is left of it */
    unsigned number, column;
    unsigned limits_given;   /* on this line; a bit for each */
    struct trust_list *list; /* until the end also with the keys that are left out, as roles 0 */
    size_t cap;
    size_t above; /* 1 + the place of the key whose line a bad line may continue; 0: none */
};

static enum error_code mistake(const struct parser *p, const char *expected)
{
    return error_set(p->err, ERR_CONFIG, "%s:%u:%u: expected %s", p->path, p->number, p->column,
                     expected);
}

static bool is_blank(uint8_t c)
{
    return c == ' ' || c == '\t' || c == '\r';
}

static void skip(struct parser *p, size_t n)
{
    p->line = bytes_of(p->line.data + n, p->line.len - n);
    p->column += (unsigned)n;
}

/* Goes to the next word; false: the line has no more. */
static bool find_word(struct parser *p, struct bytes *word)
{
    while (p->line.len > 0 && is_blank(p->line.data[0]))
        skip(p, 1);
    size_t n = 0;
    while (n < p->line.len && !is_blank(p->line.data[n]))
        n++;
    *word = bytes_of(p->line.data, n);
    return n > 0;
}

/* At most nine digits. */
static bool number_of(struct bytes text, uint32_t *out)
{
    *out = 0;
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] < '0' || text.data[i] > '9')
            return false;
        *out = *out * 10 + (uint32_t)(text.data[i] - '0');
    }
    return text.len > 0 && text.len <= NUMBER_DIGITS;
}

static enum error_code take_limit(struct parser *p, struct bytes word, struct key_limits *limits)
{
    static const struct {
        const char *name;
        size_t at;
        uint32_t unlimited;
    } LIMITS[] = {{"requests_per_second=", offsetof(struct key_limits, requests_per_second), 0},
                  {"in_flight=", offsetof(struct key_limits, in_flight), UINT32_MAX},
                  {"message_kb=", offsetof(struct key_limits, message_kb), UINT32_MAX}};
    for (size_t i = 0; i < sizeof LIMITS / sizeof *LIMITS; i++) {
        size_t len = strlen(LIMITS[i].name);
        uint32_t value = LIMITS[i].unlimited;
        if (word.len < len || memcmp(word.data, LIMITS[i].name, len) != 0)
            continue;
        if (p->limits_given & 1U << i)
            return mistake(p, "each limit only once");
        p->limits_given |= 1U << i;
        struct bytes text = bytes_of(word.data + len, word.len - len);
        if (!bytes_equal(text, bytes_of_str("unlimited")) &&
            (!number_of(text, &value) || value == 0))
            return mistake(p, "a number from 1 to 999999999 or 'unlimited' after the '='");
        memcpy((uint8_t *)limits + LIMITS[i].at, &value, sizeof value);
        return ERR_OK;
    }
    return mistake(p, "requests_per_second=N, in_flight=N, message_kb=N, fields=, mask=, write=, "
                      "watch=, or the line's end");
}

/* Takes "a,b" or "[a, b]". */
static enum error_code take_names(struct parser *p, enum grant_list list, struct trusted *t)
{
    struct bytes names;
    struct error why;
    if (!find_word(p, &names))
        return mistake(p, "names with a ',' between them, or [] for none");
    size_t len = names.len;
    if (names.data[0] == '[') {
        const uint8_t *end = memchr(names.data, ']', p->line.len);
        if (!end)
            return mistake(p, "a ']' after the names");
        len = (size_t)(end - names.data) + 1;
        names = bytes_of(names.data + 1, len - 2);
    } else if (names.data[len - 1] == ',') {
        return mistake(p, "a name right after each ',', or a list in brackets: [a, b]");
    }
    enum error_code rc = grant_add(&t->grant, list, names, &why);
    if (rc == ERR_NOMEM)
        return error_set(p->err, rc, "%s: out of memory", p->path);
    if (rc != ERR_OK)
        return mistake(p, why.msg);
    skip(p, len < p->line.len && p->line.data[len] == ',' ? len + 1 : len);
    return ERR_OK;
}

/* A list of a grant, or a limit. */
static enum error_code take_option(struct parser *p, struct bytes word, struct trusted *t)
{
    for (enum grant_list list = GRANT_FIELDS; list < GRANT_LISTS; list++) {
        size_t len = strlen(grant_list_name(list));
        if (word.len <= len || memcmp(word.data, grant_list_name(list), len) != 0 ||
            (word.data[len] != '=' && word.data[len] != ':'))
            continue;
        if (t->roles & ROLE_NODE)
            return mistake(p, "no permissions with the role node, which reads shards directly");
        if (t->roles & ROLE_BACKUP)
            return mistake(p, "no permissions with the role backup, which copies all data");
        skip(p, len + 1);
        return take_names(p, list, t);
    }
    enum error_code rc = take_limit(p, word, &t->limits);
    skip(p, word.len);
    return rc;
}

static enum error_code take_key(struct parser *p, struct bytes word, struct trusted *t)
{
    if (!key_is_valid(word))
        return mistake(p, "a public key of 40 characters");
    memcpy(t->key, word.data, word.len);
    key_fingerprint(t->key, t->fingerprint);
    return ERR_OK;
}

static enum error_code take_words(struct parser *p, struct trusted *t)
{
    struct bytes word;
    (void)find_word(p, &word);
    enum error_code rc = take_key(p, word, t);
    if (rc != ERR_OK)
        return rc;
    skip(p, word.len);
    if (!find_word(p, &word) || (t->roles = roles_of(word)) == 0)
        return mistake(p, "roles: reader, writer, admin, node, backup, with a ',' between them");
    skip(p, word.len);
    if (!find_word(p, &word) || !key_name_is_valid(word))
        return mistake(p, "a name of a-z, 0-9, '-', '_' and '.'");
    memcpy(t->name, word.data, word.len);
    skip(p, word.len);
    if (t->roles == ROLE_READER)
        t->limits.requests_per_second = READER_REQUESTS_PER_SECOND;
    while (rc == ERR_OK && find_word(p, &word))
        rc = take_option(p, word, t);
    return rc;
}

static bool make_room(struct parser *p)
{
    struct trust_list *l = p->list;
    if (l->n < p->cap)
        return true;
    size_t cap = p->cap ? p->cap * 2 : 16;
    struct trusted *keys = realloc(l->keys, cap * sizeof *keys);
    if (!keys)
        return false;
    l->keys = keys;
    p->cap = cap;
    return true;
}

/* Other lines that begin like it stay comments. */
static void skip_backup_prefix(struct parser *p)
{
    struct parser ahead = *p;
    struct bytes words[3];
    for (size_t i = 0; i < 3; i++) {
        (void)find_word(&ahead, &words[i]);
        if (words[i].len == 0)
            return;
        skip(&ahead, words[i].len);
    }
    if (bytes_equal(words[0], bytes_of_str(TRUST_BACKUP_PREFIX)) &&
        roles_of(words[2]) & ROLE_BACKUP && words[1].len == KEY_LEN)
        skip(p, (size_t)(words[1].data - p->line.data));
}

static uint64_t digest_of(const struct trusted *t)
{
    const uint64_t parts[] = {
        hash64(bytes_of_str(t->key)),  hash64(bytes_of_str(t->name)), t->roles,
        t->limits.requests_per_second, t->limits.in_flight,           t->limits.message_kb,
        grant_digest(t->grant)};
    return hash64(bytes_of(parts, sizeof parts));
}

/* `also`: another line that this one puts out of force; may be NULL. */
static void note_mistake(struct parser *p, struct trusted *also)
{
    struct trust_list *l = p->list;
    if (l->n_mistakes < TRUST_MISTAKES_KEPT && also && also->roles)
        (void)error_set(&l->mistakes[l->n_mistakes], ERR_CONFIG, "%.200s; line %u is left out, too",
                        p->err->msg, also->line);
    else if (l->n_mistakes < TRUST_MISTAKES_KEPT)
        l->mistakes[l->n_mistakes] = *p->err;
    l->n_mistakes++;
    if (also)
        also->roles = 0;
}

/* A line without a key may hold restrictions that an editor has wrapped off the line above. */
static bool may_continue(struct bytes line)
{
    for (enum grant_list list = GRANT_FIELDS; list < GRANT_LISTS; list++) {
        const char *name = grant_list_name(list);
        for (size_t at = 0, len = strlen(name); at + len <= line.len; at++) {
            if (strncasecmp((const char *)line.data + at, name, len) == 0)
                return true;
        }
    }
    for (const char *sign = "=:,[]"; *sign; sign++) {
        if (memchr(line.data, *sign, line.len))
            return true;
    }
    return false;
}

/* True for a line of its own, with a mistyped key. */
static bool has_roles_second(struct parser *p, struct bytes line)
{
    struct bytes word;
    p->line = line;
    (void)find_word(p, &word);
    bool is_option = word.len < KEY_LEN / 2 && may_continue(word); /* "watch: backup" */
    skip(p, word.len);
    return !is_option && find_word(p, &word) && roles_of(word);
}

static void take_keyless(struct parser *p, struct bytes line)
{
    if (has_roles_second(p, line))
        p->above = 0;
    struct trusted *above = p->above ? &p->list->keys[p->above - 1] : NULL;
    bool may_restrict = above && !(above->roles & ROLE_NODE) && may_continue(line);
    note_mistake(p, may_restrict ? above : NULL);
}

/* A bad line below a revoked key belongs to that key, so a revocation takes no other key along. */
static void take_comment(struct parser *p)
{
    static const char REVOKED[] = "# revoked "; /* as oneidctl writes it */
    if (p->line.len >= strlen(REVOKED) && memcmp(p->line.data, REVOKED, strlen(REVOKED)) == 0)
        p->above = 0;
}

/* Either line may be the one that was meant, so only an exact repetition leaves the key in force.
 */
static void take_repeated(struct parser *p, const struct trusted *t, struct trusted *first)
{
    bool is_same = t->roles && digest_of(t) == digest_of(first);
    p->column = 1;
    if (t->roles)
        (void)mistake(p, "another key: this one is already listed above");
    p->above = (size_t)(first - p->list->keys) + 1;
    note_mistake(p, is_same ? NULL : first);
}

/* Fails only for what is no fault of this line. */
static enum error_code take_line(struct parser *p)
{
    struct bytes word;
    struct trusted t = {.line = p->number};
    skip_backup_prefix(p);
    struct bytes line = p->line;
    if (!find_word(p, &word) || word.data[0] == '#') { /* Z85 never begins with a '#' */
        take_comment(p);
        return ERR_OK;
    }
    if (!make_room(p))
        return error_set(p->err, ERR_NOMEM, "%s: out of memory", p->path);
    enum error_code rc = take_words(p, &t);
    if (rc != ERR_OK)
        t.roles = 0;
    const struct trusted *first = trust_find(p->list, t.key);
    if (!t.key[0]) {
        take_keyless(p, line);
    } else if (first) {
        take_repeated(p, &t, &p->list->keys[first - p->list->keys]);
    } else {
        p->list->keys[p->list->n++] = t;
        p->above = p->list->n;
        t.grant = NULL;
        if (rc != ERR_OK)
            note_mistake(p, NULL);
    }
    grant_drop(t.grant);
    if (p->list->n > TRUST_KEYS_MAX)
        return mistake(p, "fewer keys");
    return rc == ERR_NOMEM ? rc : ERR_OK;
}

static void drop_left_out(struct trust_list *l)
{
    size_t kept = 0;
    for (size_t i = 0; i < l->n; i++) {
        if (l->keys[i].roles)
            l->keys[kept++] = l->keys[i];
        else
            grant_drop(l->keys[i].grant);
    }
    l->n = kept;
}

static enum error_code take_lines(struct parser *p, struct bytes text)
{
    static const uint8_t BOM[] = {0xEF, 0xBB, 0xBF};
    if (text.len >= sizeof BOM && memcmp(text.data, BOM, sizeof BOM) == 0)
        text = bytes_of(text.data + sizeof BOM, text.len - sizeof BOM);
    while (text.len > 0) {
        const uint8_t *end = memchr(text.data, '\n', text.len);
        size_t len = end ? (size_t)(end - text.data) : text.len;
        p->number++;
        p->column = 1;
        p->limits_given = 0;
        p->line = bytes_of(text.data, len);
        enum error_code rc = take_line(p);
        if (rc != ERR_OK)
            return rc;
        size_t used = len + (end ? 1 : 0);
        text = bytes_of(text.data + used, text.len - used);
    }
    return ERR_OK;
}

enum error_code trust_scan(const char *path, struct bytes text, struct trust_list **out,
                           struct error *err)
{
    struct error why;
    *out = NULL;
    struct parser p = {.path = path, .err = &why, .list = calloc(1, sizeof *p.list)};
    if (!p.list)
        return error_set(err, ERR_NOMEM, "%s: out of memory", path);
    enum error_code rc = take_lines(&p, text);
    if (rc != ERR_OK) {
        trust_free(p.list);
        return error_set(err, rc, "%s", why.msg);
    }
    drop_left_out(p.list);
    *out = p.list;
    return ERR_OK;
}

enum error_code trust_parse(const char *path, struct bytes text, struct trust_list **out,
                            struct error *err)
{
    enum error_code rc = trust_scan(path, text, out, err);
    if (!*out || (*out)->n_mistakes == 0)
        return rc;
    rc = error_set(err, ERR_CONFIG, "%s", (*out)->mistakes[0].msg);
    trust_free(*out);
    *out = NULL;
    return rc;
}

enum error_code trust_read(const char *path, struct trust_list **out, struct error *err)
{
    struct buf text = {0};
    *out = NULL;
    enum error_code rc = key_read_file(path, TRUST_FILE_MAX, &text, err);
    if (rc == ERR_OK)
        rc = trust_scan(path, buf_bytes(&text), out, err);
    buf_free(&text);
    return rc;
}

void trust_free(struct trust_list *t)
{
    if (!t)
        return;
    for (size_t i = 0; i < t->n; i++)
        grant_drop(t->keys[i].grant);
    free(t->keys);
    free(t);
}

uint64_t trust_digest(const struct trust_list *t)
{
    uint64_t sum = 0;
    for (size_t i = 0; i < t->n; i++)
        sum += digest_of(&t->keys[i]);
    return sum;
}

unsigned trust_node_of_name(const char *name)
{
    static const char PREFIX[] = "node-";
    const char *digit = name + sizeof PREFIX - 1;
    unsigned node = 0;
    if (strncmp(name, PREFIX, sizeof PREFIX - 1) != 0 || *digit == '0')
        return 0;
    for (; *digit >= '0' && *digit <= '9' && node <= UINT16_MAX; digit++)
        node = node * 10 + (unsigned)(*digit - '0');
    return *digit == '\0' && node <= UINT16_MAX ? node : 0;
}

const struct trusted *trust_find(const struct trust_list *t, const char *key)
{
    for (size_t i = 0; i < t->n; i++) {
        if (strcmp(t->keys[i].key, key) == 0)
            return &t->keys[i];
    }
    return NULL;
}

size_t trust_server_keys(const struct trust_list *t, const char *name, char (*out)[KEY_SIZE],
                         size_t max)
{
    size_t n = 0;
    for (size_t i = 0; i < t->n && n < max; i++) {
        if ((t->keys[i].roles & ROLE_NODE) && strcmp(t->keys[i].name, name) == 0)
            memcpy(out[n++], t->keys[i].key, KEY_SIZE);
    }
    return n;
}
