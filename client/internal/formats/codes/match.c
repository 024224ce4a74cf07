#include "match.h"

#include <assert.h>

/* A reading gains for each byte of a format's own words, and loses for each unlikely choice. */
enum {
    IMPOSSIBLE = -1000000,
    GAIN_BYTE = 8,
    GAIN_NESTED = 1,            /* a format within an argument beats one after it */
    LOSS_FORMAT = 2,            /* one long format beats two short ones */
    LOSS_CLAUSE = 2,            /* an argument runs on into the next clause */
    LOSS_COMMA = 4,             /* a clause ends at a comma, which may be in a list */
    LOSS_CUT = 8 * GAIN_BYTE,   /* the text ends before its format does */
    LOSS_WORDS = 8 * GAIN_BYTE, /* several words in "row%s", or in a leading %s */
};
enum { DEPTH_MAX = 96, CUT_TEXT_MIN = 60, CUT_WORDS_MIN = 24, TRIPLES = 4096 };

/* The search for the first part of a range. */
struct attempt {
    struct match *m;
    size_t to; /* the end of the range */
    struct match_part now, best;
    bool is_alone; /* neither the rest nor the arguments are read */
};

static const struct match_part *read_range(struct match *m, size_t from, size_t to,
                                           enum match_after after);

static bool is_one_of(char c, const char *set)
{
    while (*set && *set != c)
        set++;
    return *set != '\0';
}

static bool is_alphanumeric(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_';
}

static bool take_steps(struct match *m, size_t n)
{
    m->steps += n;
    return m->steps <= MATCH_STEPS_MAX;
}

/* The length of the separator of clauses at this place, or 0. The last one lacks its space. */
static size_t separator_at(const struct match *m, size_t at, size_t to)
{
    if (at == to || m->is_quoted[at] || !is_one_of(m->text[at], ":;.,"))
        return 0;
    return at + 1 == to ? 1 : m->text[at + 1] == ' ' ? 2 : 0;
}

static bool is_word(const struct code_format *f)
{
    return strncmp(f->code, "word_", strlen("word_")) == 0;
}

static bool is_nested(const struct code_format *f, unsigned i)
{
    return (f->nested >> i & 1) != 0;
}

static int score_of_arguments(struct match *m, const struct match_part *p)
{
    int score = 0;
    for (unsigned i = 0; i < p->n_args; i++) {
        struct match_range r = p->args[i];
        const struct match_part *inner = is_nested(p->format, i) && r.from < r.to
                                             ? read_range(m, r.from, r.to, MATCH_AFTER_CLAUSE)
                                             : NULL;
        score += inner && inner->score > 0 ? inner->score + GAIN_NESTED : 0;
    }
    return score;
}

/* Ends the present part, reads the rest, and keeps the result if it is the best so far. */
static void end_part(struct attempt *a, size_t at, int score, enum match_after after)
{
    assert(a->now.range.from < at && at <= a->to);
    bool has_rest = at < a->to && !a->is_alone;
    const struct match_part *next = has_rest ? read_range(a->m, at, a->to, after) : NULL;
    if (has_rest && !next)
        return;
    score += (next ? next->score : 0) + (a->is_alone ? 0 : score_of_arguments(a->m, &a->now));
    if (score <= a->best.score)
        return;
    a->best = a->now;
    a->best.range.to = (uint16_t)at;
    a->best.next = next;
    a->best.score = score;
}

static void end_format(struct attempt *a, const char *end, size_t at, int score)
{
    const char *text = a->m->text;
    bool ends_clause = is_one_of(end[-1], " .:?");
    if (at < a->to && (is_word(a->now.format) || (a->is_alone && !ends_clause)) &&
        !separator_at(a->m, at, a->to))
        return;
    if (at < a->to && end[-1] != ' ' && !is_one_of(text[at], ":;., "))
        return;
    end_part(a, at, score, ends_clause ? MATCH_AFTER_CLAUSE : MATCH_AFTER_FORMAT);
}

/* A full buffer may have cut the text before `rest`. It must have all its arguments, and no other
 * format may begin alike. */
static bool is_cut(struct attempt *a, const char *rest)
{
    const char *format = a->now.format->format;
    size_t seen = (size_t)(rest - format), alike = 0;
    if (a->to < a->m->len || a->to < CUT_TEXT_MIN || seen < CUT_WORDS_MIN || strchr(rest, '%') ||
        is_one_of(*rest, ":;,") || !take_steps(a->m, CODE_FORMATS_COUNT))
        return false;
    for (size_t i = 0; i < CODE_FORMATS_COUNT; i++)
        alike += strncmp(CODE_FORMATS[i].format, format, seen) == 0;
    return alike == 1;
}

static size_t end_of_number(const struct attempt *a, char conversion, size_t from)
{
    const char *text = a->m->text;
    const char *digits = is_one_of(conversion, "xX") ? "0123456789abcdefABCDEF" : "0123456789";
    const char *between = is_one_of(conversion, "fg") ? ".e+-" : "";
    size_t end = from;
    for (size_t at = from + (text[from] == '-'); at < a->to && take_steps(a->m, 1); at++) {
        if (is_one_of(text[at], digits))
            end = at + 1;
        else if (end == from || !is_one_of(text[at], between))
            break;
    }
    return end;
}

static void follow_format(struct attempt *a, const char *rest, size_t at, int score);

static void take_argument(struct attempt *a, const char *rest, size_t from, size_t to, int score)
{
    assert(a->now.n_args < MATCH_ARGS_MAX);
    a->now.args[a->now.n_args++] = (struct match_range){(uint16_t)from, (uint16_t)to};
    follow_format(a, rest, to, score);
    a->now.n_args--;
}

/* Two adjacent arguments do not share a word, and an apostrophe ends no quoted one. */
static bool may_end_string(const struct match *m, const char *rest, size_t from, size_t at)
{
    const char *c = m->text + at;
    if (*rest == '\0' || *rest == '%')
        return at == from || !is_alphanumeric(c[-1]) || !is_alphanumeric(*c);
    return *rest == *c && !(*c == '\'' && m->is_quoted[from] && is_alphanumeric(c[1]));
}

/* Tries each end of a %s. It never ends within quotes that it has opened. */
static void try_strings(struct attempt *a, const char *rest, size_t from, int score)
{
    struct match *m = a->m;
    bool is_first = from == a->now.range.from, is_quoted = m->is_quoted[from];
    bool is_one_word = (is_first || is_alphanumeric(m->text[from - 1])) && !is_quoted &&
                       !is_nested(a->now.format, a->now.n_args);
    for (size_t at = from; at <= a->to && take_steps(m, 1); at++) {
        if (may_end_string(m, rest, from, at) && (is_quoted || !m->is_quoted[at] || at == a->to))
            take_argument(a, rest, from, at, score);
        if (separator_at(m, at, a->to) && m->text[at] != ',') {
            if (is_first || is_quoted)
                return;
            score -= LOSS_CLAUSE;
        }
        if (is_one_word && m->text[at] == ' ') {
            score -= LOSS_WORDS;
            is_one_word = false;
        }
    }
}

/* Compares the rest of the present format with the text from `at` on. */
static void follow_format(struct attempt *a, const char *rest, size_t at, int score)
{
    for (; *rest && (*rest != '%' || rest[1] == '%'); rest += *rest == '%' ? 2 : 1) {
        if (at == a->to && is_cut(a, rest))
            end_part(a, at, score - LOSS_CUT, MATCH_AFTER_FORMAT);
        if (!take_steps(a->m, 1) || at == a->to || a->m->text[at++] != *rest)
            return;
        score += GAIN_BYTE;
    }
    if (*rest == '\0') {
        end_format(a, rest, at, score);
        return;
    }
    rest += strspn(rest, "%-+#0123456789.*hlzj");
    assert(is_one_of(*rest, "scdiuoxXfg"));
    if (*rest == 's') {
        try_strings(a, rest + 1, at, score);
        return;
    }
    size_t end = *rest == 'c' ? at + 1 : end_of_number(a, *rest, at);
    if (at < end && end <= a->to) /* a number says more than a %s does */
        take_argument(a, rest + 1, at, end, score + 1);
}

static void try_formats(struct attempt *a, enum match_after after)
{
    struct match *m = a->m;
    size_t from = a->now.range.from;
    bool is_joined = after == MATCH_AFTER_FORMAT || after == MATCH_AFTER_TEXT;
    for (size_t i = 0; i < m->n_candidates && take_steps(m, 1); i++) {
        const struct code_format *f = m->candidates[i];
        if (f->format[0] == '%' ? is_joined : f->format[0] != m->text[from])
            continue;
        if (after != MATCH_AFTER_CLAUSE && is_word(f))
            continue;
        a->now.format = f;
        follow_format(a, f->format, from, after == MATCH_AFTER_SPACE ? -LOSS_COMMA : -LOSS_FORMAT);
    }
    a->now.format = NULL;
}

/* Plain text runs to the end of its clause, or to a format that begins with a space. */
static void try_clause(struct attempt *a)
{
    struct match *m = a->m;
    size_t at = a->now.range.from + 1u;
    for (; at < a->to && !separator_at(m, at, a->to) && take_steps(m, 1); at++) {
        if (m->text[at] == ' ' && !m->is_quoted[at])
            end_part(a, at, -LOSS_COMMA, MATCH_AFTER_TEXT);
    }
    end_part(a, at, 0, MATCH_AFTER_TEXT);
}

static void try_plain_text(struct attempt *a, enum match_after after)
{
    size_t from = a->now.range.from, separator = separator_at(a->m, from, a->to);
    char first = a->m->text[from];
    if (separator)
        end_part(a, from + separator, first == ',' ? -LOSS_COMMA : 0, MATCH_AFTER_CLAUSE);
    else if (after == MATCH_AFTER_CLAUSE)
        try_clause(a);
    if (first == ' ' && (after == MATCH_AFTER_FORMAT || after == MATCH_AFTER_CLAUSE))
        end_part(a, from + 1, 0, MATCH_AFTER_SPACE);
}

static const struct match_part *recall(const struct match *m, size_t from, size_t to,
                                       enum match_after after)
{
    for (size_t i = m->newest[from]; i > 0; i = m->memos[i - 1].older) {
        if (m->memos[i - 1].to == to && m->memos[i - 1].after == after)
            return &m->memos[i - 1].part;
    }
    return NULL;
}

/* NULL: the range cannot follow such a part, or a limit is reached. */
static const struct match_part *read_range(struct match *m, size_t from, size_t to,
                                           enum match_after after)
{
    assert(from < to && to <= m->len);
    const struct match_part *known = recall(m, from, to, after);
    if (known)
        return known;
    if (!take_steps(m, m->depth < DEPTH_MAX ? 1 : MATCH_STEPS_MAX))
        return NULL;
    struct attempt a = {m, to, .now.range.from = (uint16_t)from, .best.score = IMPOSSIBLE};
    m->depth++;
    try_plain_text(&a, after);
    try_formats(&a, after);
    m->depth--;
    if (a.best.score == IMPOSSIBLE ||
        !take_steps(m, m->n_memos < MATCH_PARTS_MAX ? 1 : MATCH_STEPS_MAX))
        return NULL;
    m->memos[m->n_memos++] = (struct match_memo){a.best, (uint16_t)to, m->newest[from], after};
    m->newest[from] = (uint16_t)m->n_memos;
    return &m->memos[m->n_memos - 1].part;
}

/* An apostrophe, as in "the order's", neither opens nor closes a quotation. */
static void find_quotes(struct match *m)
{
    char open = '\0';
    for (size_t at = 0; at < m->len; at++) {
        char c = m->text[at];
        m->is_quoted[at] = open != '\0';
        if (open && c == open && !is_alphanumeric(m->text[at + 1]))
            open = '\0';
        else if (!open && is_one_of(c, "'\"`") && (at == 0 || is_one_of(m->text[at - 1], " ([")))
            open = c;
    }
    m->is_quoted[m->len] = false;
}

static size_t hash_of_triple(const char *s)
{
    return ((uint8_t)s[0] * 961u + (uint8_t)s[1] * 31u + (uint8_t)s[2]) % TRIPLES;
}

static void find_candidates(struct match *m)
{
    bool has_triple[TRIPLES] = {0};
    for (size_t at = 0; at + 3 <= m->len; at++)
        has_triple[hash_of_triple(m->text + at)] = true;
    m->n_candidates = 0;
    for (size_t i = 0; i < CODE_FORMATS_COUNT && m->n_candidates < MATCH_CANDIDATES_MAX; i++) {
        const char *anchor = CODE_FORMATS[i].anchor;
        if ((!anchor[2] || has_triple[hash_of_triple(anchor)]) && strstr(m->text, anchor))
            m->candidates[m->n_candidates++] = &CODE_FORMATS[i];
    }
}

static const struct match_part *if_coded(const struct match_part *first)
{
    for (const struct match_part *p = first; p; p = p->next) {
        if (p->format)
            return first;
    }
    return NULL;
}

static void take_text(struct match *m, struct bytes text)
{
    memcpy(m->text, text.data, text.len);
    m->text[text.len] = '\0';
    m->len = text.len;
    m->n_memos = m->steps = m->depth = 0;
    memset(m->newest, 0, (text.len + 1) * sizeof *m->newest);
    find_quotes(m);
}

const struct match_part *match_text(struct match *m, struct bytes text)
{
    if (text.len == 0 || text.len > MATCH_TEXT_MAX)
        return NULL;
    take_text(m, text);
    find_candidates(m);
    const struct match_part *first = read_range(m, 0, text.len, MATCH_AFTER_CLAUSE);
    assert(m->depth == 0);
    return m->steps <= MATCH_STEPS_MAX ? if_coded(first) : NULL;
}

const struct match_part *match_argument(const struct match *m, const struct match_part *p,
                                        unsigned i)
{
    assert(i < p->n_args);
    if (!is_nested(p->format, i))
        return NULL;
    return if_coded(recall(m, p->args[i].from, p->args[i].to, MATCH_AFTER_CLAUSE));
}

/* A format that begins with a space or a separator may follow any text. */
static bool may_begin(const struct match *m, const struct code_format *f, size_t at)
{
    return !m->is_quoted[at] && (at == 0 || is_one_of(f->format[0], " :;.,") ||
                                 (at >= 2 && separator_at(m, at - 2, m->len)));
}

bool match_format(struct match *m, struct bytes text, const struct code_format *f, size_t last_from,
                  struct match_part *out)
{
    if (text.len == 0)
        return false;
    take_text(m, bytes_of(text.data, text.len < MATCH_TEXT_MAX ? text.len : MATCH_TEXT_MAX));
    struct attempt a = {m, m->len, .now.format = f, .best.score = IMPOSSIBLE, .is_alone = true};
    for (size_t at = 0; at < m->len && at <= last_from && !a.best.format; at++) {
        a.now.range.from = (uint16_t)at;
        if (may_begin(m, f, at))
            follow_format(&a, f->format, at, 0);
    }
    *out = a.best;
    return a.best.format != NULL;
}
