/* A member's account does not depend on arrival. Each seed makes a life, and sends it in five
 * shuffles, mixed with a wrong link and an import that are taken back. Each shuffle must equal a
 * model that sorts by time. RATING_SEEDS sets their number. */
#include "rated_rig.h"

#include <base/iso_time.h>
#include <base/rng.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { SEEDS = 200, SHUFFLES = 5, ACTS = 18, STRAY_ACTS = 3, MONTHS = 26, TEXT_SIZE = 1024 };
/* A member's identities; then that of the wrong link, and the one that the import links. */
enum { ACCOUNTS = 3, WRONG = ACCOUNTS, IMPORTED, IDS };
enum { MESSAGES_MAX = 4 * (ACTS + 3 * STRAY_ACTS), COUPON_FROM = 300 };

#define TODAY "2027-03-28"
#define RULE(rest) "    - {from: 2024-01-01, " rest "}\n"
/* clang-format off */
static const char SCHEMA[] =
    "traits:\n"
    "  - {name: points, type: counter, ledger: true}\n"
    "  - {name: growth, type: counter, ledger: true, expires: {months: 12, at: month_end}}\n"
    "  - {name: rank, type: counter}\n"
    "  - {name: guide, type: enum}\n"
    "  - {name: birth, type: date}\n"
    "levels: {by: growth, steps: {silver: 1000, gold: 5000, black: 9000}, keep: rolling,\n"
    "  cards: [plus]}\n"
    "events:\n"
    "  order:\n"
    "    key: no\n"
    "    keep_days: 1500\n"
    "    metrics: [count, sum(amount)]\n"
    "    fields: {no: text, amount: number, guide: enum}\n"
    "    lines: {sku: enum, qty: number, amount: number}\n"
    "    rated: {from: 2024-01-01}\n"
    "    inherit: {fields: {guide: guide}, from: 2027-03-01}\n"
    "    earn:\n"
    RULE("counter: points, of: amount, rate: 1")
    RULE("counter: points, of: amount, rate: 1, level: [gold]")
    RULE("counter: points, of: amount, rate: 3, level: [black]")
    RULE("counter: points, of: amount, rate: 2, card: [plus]")
    RULE("counter: points, gives: 5, first: true")
    RULE("counter: points, gives: 30, birthday: {of: birth, in: month, once: year}")
    RULE("counter: growth, of: amount, rate: 1")
    RULE("counter: growth, of: amount, rate: 0.5, level: [gold, black]")
    RULE("counter: rank, gives: 1, level: [silver]")
    RULE("counter: rank, gives: 2, level: [gold]")
    RULE("counter: rank, gives: 3, level: [black]")
    RULE("coupon: off20, at_least: 300, level: [gold]")
    RULE("grant: {card: plus, months: 3}, of: line.qty, where: sku = PLUS");
/* clang-format on */
static const char *const LEVELS[] = {"", "silver", "gold", "black"};
static const int64_t STEPS[] = {0, 1000, 5000, 9000};

/* --- a life --- */

enum act_kind { ORDER, BUYS_CARD, GROWTH, GRANTS_LEVEL, GRANTS_CARD, HANDOVER };

struct act {
    enum act_kind kind;
    unsigned number; /* also its minute of the day, so no two acts have one time */
    unsigned id;
    int32_t day;
    int64_t amount, refunded; /* a grant's days are its amount */
    bool is_void, is_corrected;
    unsigned value; /* a guide, or a rank; 0: none */
};

struct life {
    struct act acts[ACTS + 1];
    size_t n;
};

static unsigned below(struct rng *rng, unsigned n)
{
    return (unsigned)rng_below(rng, n);
}

static struct act random_act(struct rng *rng, unsigned number, unsigned id)
{
    static const enum act_kind KINDS[] = {ORDER,       ORDER,    ORDER,     ORDER,  ORDER,
                                          ORDER,       ORDER,    BUYS_CARD, GROWTH, GRANTS_LEVEL,
                                          GRANTS_CARD, HANDOVER, HANDOVER};
    struct act a = {
        .kind = KINDS[below(rng, sizeof KINDS / sizeof *KINDS)], .number = number, .id = id};
    int months_ago = a.kind == HANDOVER || below(rng, 3) == 0 ? 0 : (int)below(rng, MONTHS);
    a.day = clock_month_start(date(TODAY), -months_ago) + (int32_t)below(rng, 27);
    a.amount = a.kind == ORDER || a.kind == GROWTH ? INT64_C(100) * (1 + below(rng, 30))
               : a.kind == BUYS_CARD               ? 100
                                                   : 1 + below(rng, 120);
    a.value = a.kind == GRANTS_LEVEL                     ? 1 + below(rng, 3)
              : a.kind == HANDOVER || below(rng, 5) == 0 ? below(rng, 4)
                                                         : 0;
    if (a.kind <= BUYS_CARD && below(rng, 4) == 0)
        a.refunded = INT64_C(100) * (1 + below(rng, (unsigned)a.amount / 100));
    a.is_void = a.kind <= BUYS_CARD && below(rng, 8) == 0;
    a.is_corrected = a.kind == ORDER && below(rng, 5) == 0;
    return a;
}

static int by_time(const void *x, const void *y)
{
    const struct act *a = x, *b = y;
    return a->day != b->day ? a->day - b->day : (int)a->number - (int)b->number;
}

/* --- the model --- */

struct model {
    int64_t growth[MONTHS]; /* by months ago */
    int32_t granted[4];     /* the last day of each rank */
    int32_t card_start, card_until, card_days;
    int card_months;
    unsigned guide, n_orders;
    const struct act *birthday; /* the last order with that bonus */
    int64_t points;
    char orders[TEXT_SIZE], ranks[TEXT_SIZE], coupons[TEXT_SIZE];
};

static int months_ago(int32_t day)
{
    int n = 0;
    for (int32_t today = date(TODAY); clock_month_start(today, -n) > day;)
        n++;
    return n;
}

/* The last day on which the member has at least that rank, by the acts so far. */
static int32_t rank_until(const struct model *m, unsigned rank)
{
    int32_t until = 0;
    for (unsigned r = rank; r < 4; r++)
        until = m->granted[r] > until ? m->granted[r] : until;
    for (int month = 0; month < MONTHS; month++) {
        int64_t year = 0;
        for (int i = month; i < month + 12 && i < MONTHS; i++)
            year += m->growth[i];
        if (m->growth[month] > 0 && year >= STEPS[rank]) {
            int32_t end = clock_month_start(date(TODAY), 13 - month) - 1;
            return end > until ? end : until;
        }
    }
    return until;
}

static unsigned rank_on(const struct model *m, int32_t day)
{
    unsigned rank = 3;
    while (rank > 0 && rank_until(m, rank) < day)
        rank--;
    return rank;
}

static void extend_card(struct model *m, int32_t day, int months, int32_t days)
{
    if (day > m->card_until) {
        m->card_start = day;
        m->card_months = m->card_days = 0;
    }
    m->card_months += months;
    m->card_days += days;
    m->card_until = clock_month_start(m->card_start, m->card_months) + m->card_start -
                    clock_month_start(m->card_start, 0) + m->card_days;
}

static void note_order(char *text, const struct act *a, int64_t amount, unsigned guide)
{
    size_t at = strlen(text);
    at += (size_t)snprintf(text + at, TEXT_SIZE - at, "%sN%u:%lld", at ? " " : "", a->number,
                           (long long)amount);
    if (guide)
        (void)snprintf(text + at, TEXT_SIZE - at, ":g%u", guide);
}

static void take_order(struct model *m, const struct act *a)
{
    static const int64_t BONUS[] = {0, 0, 1, 3};
    const int64_t net = a->amount - a->refunded;
    const int ago = months_ago(a->day);
    if (a->is_void || net == 0)
        return;
    unsigned rank = rank_on(m, a->day), guide = a->value ? a->value : ago == 0 ? m->guide : 0;
    int64_t of_card = m->card_until >= a->day ? 2 : 0;
    int64_t points = net * (1 + (BONUS[rank] > of_card ? BONUS[rank] : of_card));
    points += m->n_orders++ == 0 ? 5 : 0;
    if (ago % 12 == 0 && (!m->birthday || a->day - m->birthday->day > 300)) {
        m->birthday = a;
        points += 30;
    }
    m->points += points;
    m->growth[ago] += rank >= 2 ? net * 3 / 2 : net;
    if (rank == 2 && net >= COUPON_FROM)
        (void)snprintf(m->coupons + strlen(m->coupons), TEXT_SIZE - strlen(m->coupons), "N%u:%s ",
                       a->number, iso_time_date(a->day + 7).text);
    if (a->kind == BUYS_CARD)
        extend_card(m, a->day, 3, 0);
    note_order(m->orders, a, points, guide);
    note_order(m->ranks, a, rank, guide);
}

static struct model model_of(struct life life)
{
    struct model m = {0};
    qsort(life.acts, life.n, sizeof *life.acts, by_time);
    for (const struct act *a = life.acts; a < life.acts + life.n; a++) {
        if (a->kind <= BUYS_CARD)
            take_order(&m, a);
        else if (a->kind == GROWTH)
            m.growth[months_ago(a->day)] += a->amount;
        else if (a->kind == GRANTS_CARD)
            extend_card(&m, a->day, 0, (int32_t)a->amount);
        else if (a->kind == HANDOVER)
            m.guide = a->value;
        else if (a->day + a->amount > m.granted[a->value])
            m.granted[a->value] = a->day + (int32_t)a->amount;
    }
    m.birthday = NULL;
    return m;
}

/* --- messages --- */

struct message {
    char text[160];
    bool is_imported, is_wrong_link;
};

struct post {
    struct message items[MESSAGES_MAX];
    size_t n;
    unsigned first_id;
    bool is_importing;
};

__attribute__((format(printf, 2, 3))) static void add(struct post *p, const char *fmt, ...)
{
    va_list args;
    assert_true(p->n < MESSAGES_MAX);
    p->items[p->n] = (struct message){.is_imported = p->is_importing};
    va_start(args, fmt);
    (void)vsnprintf(p->items[p->n++].text, sizeof p->items->text, fmt, args);
    va_end(args);
}

static void add_act(struct post *p, const struct act *a)
{
    static const char *const GUIDES[] = {"", "g1", "g2", "g3"};
    const unsigned id = p->first_id + a->id, no = a->number;
    const long long amount = a->amount;
    char head[64];
    (void)snprintf(head, sizeof head, "%u at=%sT10:%02u:00", id, iso_time_date(a->day).text, no);
    if (a->kind <= BUYS_CARD)
        add(p, "%s | no=N%u amount=%lld updated=2 corrects=1 %s%s%s", head, no, amount,
            a->value ? "guide=" : "", GUIDES[a->value],
            a->kind == BUYS_CARD ? " | sku=PLUS qty=1 amount=100" : "");
    else if (a->kind == GROWTH)
        add(p, "%s growth=%lld", head, amount);
    else if (a->kind == GRANTS_LEVEL)
        add(p, "%s level=%s days=%lld", head, LEVELS[a->value], amount);
    else if (a->kind == GRANTS_CARD)
        add(p, "%s card=plus days=%lld", head, amount);
    else
        add(p, "%s guide=%s", head, GUIDES[a->value]);
    if (a->is_corrected)
        add(p, "%s | no=N%u amount=%lld updated=1 corrects=1", head, no, amount + 4000);
    if (a->refunded)
        add(p, "%u | no=N%u refund=R amount=%lld", id, no, (long long)a->refunded);
    if (a->is_void)
        add(p, "%u | no=N%u void=true updated=3", id, no);
}

static void add_strays(struct post *p, struct rng *rng, unsigned first_number, unsigned id)
{
    for (unsigned i = 0; i < STRAY_ACTS; i++) {
        struct act a = random_act(rng, first_number + i, id < IDS ? id : below(rng, ACCOUNTS));
        add_act(p, &a);
    }
}

static void write_post(struct post *p, const struct life *life, struct rng *rng)
{
    const unsigned first = p->first_id;
    const struct act *hit = &life->acts[below(rng, ACTS)];
    for (size_t i = 0; i < life->n; i++)
        add_act(p, &life->acts[i]);
    add(p, "%u at=2024-06-01T10:00:00 birth=1990-03-15", first + below(rng, ACCOUNTS));
    for (unsigned i = 1; i < ACCOUNTS; i++)
        add(p, "%u %u", first + below(rng, i), first + i);
    add_strays(p, rng, 30, WRONG);
    add(p, "%u %u", first, first + WRONG);
    p->items[p->n - 1].is_wrong_link = true;
    add_strays(p, rng, 40, IMPORTED);
    p->is_importing = true;
    add(p, "%u %u", first + below(rng, ACCOUNTS), first + IMPORTED);
    add_strays(p, rng, 50, IDS);
    if (hit->kind > BUYS_CARD)
        return;
    if (below(rng, 2))
        add_act(p, hit);
    if (below(rng, 2))
        add(p, "%u | no=N%u void=true updated=4", first + hit->id, hit->number);
    if (below(rng, 2))
        add(p, "%u at=2026-05-05T10:59:00 | no=N%u amount=7000 updated=5 corrects=1",
            first + hit->id, hit->number);
}

/* Each mistake is taken back at some time after it is complete. */
static void send_shuffled(struct world *w, const struct life *life, unsigned first_id,
                          struct rng *rng)
{
    struct post *p = calloc(1, sizeof *p);
    size_t unlink_at = 0, undo_at = 0;
    assert_non_null(p);
    p->first_id = first_id;
    write_post(p, life, rng);
    for (size_t i = 0; i < p->n; i++) {
        size_t other = i + below(rng, (unsigned)(p->n - i));
        struct message m = p->items[other];
        p->items[other] = p->items[i];
        p->items[i] = m;
        size_t later = i + below(rng, (unsigned)(p->n - i));
        unlink_at = m.is_wrong_link ? later : unlink_at;
        undo_at = m.is_imported ? later : undo_at;
    }
    uint32_t import = import_begin(w, 7);
    for (size_t i = 0; i < p->n; i++) {
        (void)rated_send(w, p->items[i].is_imported ? import : 0, "%s", p->items[i].text);
        if (i == unlink_at)
            unlink_people(w, first_id, first_id + WRONG);
        if (i != undo_at)
            continue;
        assert_int_equal(import_decide_undo(w, import).status, REPLY_OK);
        import_sync(w);
        import_settle(w);
    }
    free(p);
}

/* --- the property --- */

static void assert_level(struct world *w, unsigned person, const struct model *m)
{
    char text[TEXT_SIZE] = "";
    unsigned rank = rank_on(m, today(w));
    if (rank > 0)
        (void)snprintf(text, sizeof text, "%s until %s", LEVELS[rank],
                       iso_time_date(rank_until(m, rank)).text);
    assert_string_equal(rated_level(w, person), text);
}

static void assert_account(struct world *w, unsigned person, const struct model *m)
{
    const struct profile_view *v = world_view(w, 0, id_of(w, person));
    assert_int_equal(v->n_ids, ACCOUNTS);
    assert_string_equal(rated_orders(w, person, "rank"), m->ranks);
    assert_string_equal(rated_orders(w, person, "points"), m->orders);
    assert_int_equal(m->n_orders > 0 ? balance(w, person) : 0, m->points);
    assert_string_equal(rated_coupons(w, person), m->coupons);
    assert_level(w, person, m);
    assert_int_equal(v->n_cards, m->card_until >= today(w));
    if (v->n_cards > 0)
        assert_int_equal(date((const char *)memcpy(&(char[11]){0}, v->cards->until.data, 10)),
                         m->card_until);
}

/* The shards agree with both models, so comparing the models judges the shards. */
static void assert_no_rank_falls(const struct life *life, const struct model *before,
                                 const struct model *after)
{
    for (const struct act *a = life->acts; a < life->acts + ACTS; a++) {
        char name[16];
        size_t len = (size_t)snprintf(name, sizeof name, "N%u:", a->number);
        const char *was = strstr(before->ranks, name), *is = strstr(after->ranks, name);
        assert_true(!was || (is && is[len] >= was[len]));
    }
    for (unsigned rank = 1; rank < 4; rank++)
        assert_true(rank_until(after, rank) >= rank_until(before, rank));
}

static void run_seed(struct world *w, unsigned seed)
{
    struct rng rng = rng_of_seed(seed);
    struct life life = {.n = ACTS};
    for (unsigned i = 0; i < ACTS; i++)
        life.acts[i] = random_act(&rng, i, below(&rng, ACCOUNTS));
    const struct model model = model_of(life);
    for (unsigned i = 0; i < SHUFFLES; i++) {
        send_shuffled(w, &life, 1 + i * IDS, &rng);
        assert_account(w, 1 + i * IDS, &model);
    }

    struct post *extra = calloc(1, sizeof *extra);
    struct act *order = &life.acts[life.n++];
    assert_non_null(extra);
    do
        *order = random_act(&rng, ACTS, 0);
    while (order->kind != ORDER);
    extra->first_id = 1;
    add_act(extra, order);
    for (size_t i = 0; i < extra->n; i++)
        (void)RATED("%s", extra->items[i].text);
    free(extra);
    const struct model richer = model_of(life);
    assert_account(w, 1, &richer);
    assert_no_rank_falls(&life, &model, &richer);
    world_check(w);

    for (int32_t day = today(w); day < date(TODAY) + 400; day += 1 + (int32_t)below(&rng, 90)) {
        go_to_day(w, day);
        assert_level(w, 1, &richer);
        assert_level(w, 1 + IDS, &model);
    }
}

static void test_five_shuffles_equal_the_model(void **state)
{
    for (unsigned seed = setting("RATING_FIRST_SEED", 1); seed <= setting("RATING_SEEDS", SEEDS);
         seed++) {
        print_message("seed %u\n", seed);
        rated_setup(state, SCHEMA, TODAY);
        run_seed(*state, seed);
        assert_int_equal(rated_teardown(state), 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_five_shuffles_equal_the_model)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
