/* Messages of Canal and Debezium, and plain rows, as events. In the messages, ' stands for ", and `
 * for '. */
#include <base/iso_time.h>
#include <base/rng.h>
#include <cluster/zone.h>
#include <formats/value.h>
#include <importer/messages.h>
#include <proto/facts.h>
#include <proto/request.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

static const char SCHEMA[] =
    "timezone: Asia/Shanghai\n"
    "identities: [{name: member, limit: 1}, {name: mail, limit: 3, over_limit: newest}]\n"
    "consents: {news: []}\n"
    "traits: [{name: city, type: enum}, {name: birth, type: date}, {name: points, type: counter},\n"
    "         {name: likes, type: set}]\n"
    "events: {order: {key: no, fields: {no: text, amount: number}, metrics: [count],\n"
    "                 lines: {sku: enum, qty: number}, keep_days: 9}}\n";

#define ORDERS(more) "event: order\ncolumns: {n: field no, m: id member, a: field amount" more "}\n"
#define KEYLESS "\naccept: {no_key: yes}\n"
#define MEMBERS(more) "columns: {m: id member, " more "}\n"
#define CANAL(type, rows)                                                                          \
    "{'database':'shop','table':'t_07','es':1700000000000,'type':'" type "','data':[" rows "]}"
#define UPDATE(rows, old) CANAL("UPDATE", rows "],'old':[" old)
#define DEBEZIUM(op, before, after)                                                                \
    "{'op':'" op "','source':{'db':'shop','table':'t_07','ts_ms':1700000000000},'before':" before  \
    ",'after':" after "}"
#define CREATE(row) DEBEZIUM("c", "null", row)
#define TYPED(type, row)                                                                           \
    "{'schema':{'fields':[{'field':'after','fields':[{'field':'x','name':'" type                   \
    "'}]}]},'payload':" CREATE(row) "}"
#define ROW(more) "{'n':'A','m':'M1','a':'100'" more "}"
#define STANDS "M1 no=A amount=100;"
#define VOID "M1 no=A void=1;"

static struct messages *open_with(enum envelope_format format, const char *mapping)
{
    struct schema_version *schema = NULL;
    struct error err;
    assert_int_equal(schema_version_open(1, bytes_of_str(SCHEMA), &schema, &err), ERR_OK);
    struct messages *m = messages_open(format, schema);
    if (messages_add_table(m, "shop.t_*", "map", bytes_of_str(mapping), &err))
        fail_msg("%s", err.msg);
    schema_version_drop(schema);
    return m;
}

static void take(struct messages *m, const char *text, uint64_t offset)
{
    static char json[1000];
    size_t len = strlen(text);
    assert_true(len < sizeof json);
    for (size_t i = 0; i < len; i++)
        json[i] = (char)(text[i] == '\'' ? '"' : text[i] == '`' ? '\'' : text[i]);
    messages_take(m, bytes_of(json, len),
                  (struct message_position){"f/t/0", offset, 1700000009000});
}

static void put_values(FILE *out, const struct oneid_value *v, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (v[i].type == ONEID_TEXT)
            (void)fprintf(out, " %s=%.*s", v[i].name, (int)v[i].text.len, v[i].text.data);
        else if (v[i].type == ONEID_NULL)
            (void)fprintf(out, " %s=null", v[i].name);
        else if (v[i].type == ONEID_LIST && v[i].n_list == 1)
            (void)fprintf(out, " %s=%.*s", v[i].name, (int)v[i].list->len, v[i].list->data);
        else if (strcmp(v[i].name, "updated") != 0 && strcmp(v[i].name, "seq") != 0 &&
                 strcmp(v[i].name, "corrects") != 0)
            (void)fprintf(out, " %s=%g", v[i].name,
                          v[i].type == ONEID_REAL ? v[i].real : (double)v[i].integer);
    }
}

static void put_event(FILE *out, const struct oneid_event *e)
{
    (void)fprintf(out, "%.*s", (int)e->ids->value.len, e->ids->value.data);
    put_values(out, e->fields, e->n_fields);
    put_values(out, e->traits, e->n_traits);
    put_values(out, e->counters, e->n_counters);
    for (size_t i = 0; i < e->n_lines; i++)
        put_values(out, e->lines[i].fields, e->lines[i].n_fields);
    for (size_t i = 0; i < e->n_tags_add; i++)
        (void)fprintf(out, " #%.*s", (int)e->tags_add[i].len, e->tags_add[i].data);
    for (size_t i = 0; i < e->n_tags_remove; i++)
        (void)fprintf(out, " -#%.*s", (int)e->tags_remove[i].len, e->tags_remove[i].data);
    (void)fputs(e->n_traits_remove > 0 ? " without" : "", out);
    put_values(out, e->traits_remove, e->n_traits_remove);
    for (size_t i = 0; i < e->n_consents; i++)
        (void)fputs(e->consents[i].is_given ? " yes" : " no", out);
    for (size_t i = 0; i < e->n_current; i++) {
        struct oneid_str value = e->current[i].value;
        (void)fprintf(out, " current=%.*s", (int)value.len, value.len ? value.data : "");
    }
    if (e->time.len > 0 && !(e->is_listed & EVENT_IS_LIST_ROW))
        (void)fprintf(out, " at %.*s", (int)e->time.len, e->time.data);
}

/* A refusal is shown up to its advice, and a stop has two marks. */
static void check(enum envelope_format format, const char *mapping, const char *message,
                  const char *expected)
{
    struct messages *m = open_with(format, mapping);
    struct csv_row row;
    struct table_event e;
    struct complaint why;
    char text[1000] = "";
    FILE *out = fmemopen(text, sizeof text, "w");
    take(m, message, 7);
    for (enum csv_status s; (s = messages_next(m, &row, &e, &why)) != CSV_END;
         (void)fputc(';', out)) {
        if (s != CSV_ROW)
            (void)fprintf(out, "%d!%s %.*s", (int)row.line, s == CSV_FAILED ? "!" : "",
                          (int)strcspn(why.reason, ";,"), why.reason);
        else if (!e.is_unpaid)
            put_event(out, &e.event);
    }
    for (enum envelope_skip i = 0; i < ENVELOPE_SKIPS; i++) {
        for (uint64_t n = messages_skipped(m)[i]; n > 0; n--)
            (void)fputs(envelope_skip_name(i), out);
    }
    (void)fclose(out);
    messages_close(m);
    assert_string_equal(text, expected);
}
#define canal(...) check(ENVELOPE_CANAL, __VA_ARGS__)
#define debezium(...) check(ENVELOPE_DEBEZIUM, __VA_ARGS__)

static void test_rows_are_versions_and_voids(void **state)
{
    (void)state;
    canal(ORDERS(""), CANAL("INSERT", ROW("") ",{'n':'B'},{'N':'C','m':'M2','a':'1.250'}"),
          STANDS "2! m: the row lacks this column;M2 no=C amount=1.25;");
    canal(ORDERS(""), UPDATE(ROW(""), "{'a':'80'}"), STANDS);
    canal(ORDERS(""), UPDATE(ROW(""), "{'m':'M0'}"), STANDS "M0 no=A void=1;");
    canal(ORDERS(""), UPDATE(ROW(""), "{'n':'Z'}"), STANDS "M1 no=Z void=1;");
    canal(ORDERS(""), UPDATE(ROW(""), "{'m':null}"), STANDS);
    canal(ORDERS(""), UPDATE("{'n':'A','m':null,'a':1}", "{'m':'M1'}"),
          "1! no identity: its id columns are empty;" VOID);
    canal(ORDERS(", s: void"), UPDATE(ROW(",'s':'unpaid'"), "{'s':'paid'}"), ";" VOID);
    canal(ORDERS(", c: trait city, u: updated"),
          CANAL("DELETE", "{'n':'A','m':'M1','a':'?','c':'x','u':'?'}"), VOID);
    debezium(ORDERS(""), DEBEZIUM("d", ROW(""), "null"), VOID);
    debezium(ORDERS(""), DEBEZIUM("u", "null", ROW("")), STANDS);
    debezium(ORDERS(""), DEBEZIUM("u", ROW(""), "{'n':'A','m':2,'a':5}"), "2 no=A amount=5;" VOID);
    check(ENVELOPE_ROWS, ORDERS(", u: updated, c: trait city"), ROW(",'u':'2024-01-02'"),
          "M1 no=A amount=100 updated=2024-01-02T00:00:00;");
}

static void test_an_event_without_a_key_counts_once(void **state)
{
    (void)state;
    const char *ledger =
        MEMBERS("a: add points, c: trait city") "values: {c: {test: leave_out}}" KEYLESS;
    canal(ledger, UPDATE(ROW(",'c':'x'"), "{'c':'y'}"), "M1 city=x;update");
    canal(ledger, UPDATE(ROW(",'c':'x'"), "{'c':'test'}"), "M1 city=x points=100;");
    canal(ledger, CANAL("DELETE", ROW("")), "delete");
}

static void test_a_change_may_correct_the_shop_or_day_of_its_order(void **state)
{
    struct messages *m = open_with(ENVELOPE_CANAL, ORDERS(""));
    struct csv_row row;
    struct table_event e;
    struct complaint why;
    int64_t corrects = 0;
    (void)state;
    take(m, UPDATE(ROW(""), "{'a':'80'}"), 7);
    assert_int_equal(messages_next(m, &row, &e, &why), CSV_ROW);
    for (size_t i = 0; i < e.event.n_fields; i++)
        corrects += strcmp(e.event.fields[i].name, "corrects") == 0 ? e.event.fields[i].integer : 0;
    assert_int_equal(corrects, 1);
    messages_close(m);
}

static void test_other_messages_are_counted_or_refused(void **state)
{
    (void)state;
    canal(ORDERS(""), CANAL("ALTER", ""), "ddl");
    canal(ORDERS(""), CANAL("QUERY", ""), "control");
    canal(ORDERS(""), CANAL("TRUNCATE", ""), "1! the table was truncated;");
    canal(ORDERS(""), "{'type':'TRUNCATE','database':'test','table':'t_07'}", "table");
    canal(ORDERS(""), CANAL("UPDATE", ""), "1! the change has no row;");
    canal(ORDERS(""), UPDATE(ROW(""), "{},{}"), "1! 'old' and 'data' differ in length;");
    canal(ORDERS(""), CREATE(ROW("")), "1! not a message of Canal: it has no known 'type';");
    canal(ORDERS(""), "{'type':'INSERT','es':'1700000000000','data':[" ROW("") "]}", STANDS);
    canal(ORDERS(""), "{'type':'INSERT','es':'now','data':[{}]}",
          "1! the time of the change cannot be read;");
    canal(ORDERS("") "values: {m: {'': leave_out}}", CANAL("DELETE", "{'n':'A','m':null,'a':1}"),
          ";");
    debezium(ORDERS(""), "null \n", "tombstone");
    debezium(ORDERS(""), "", "tombstone");
    debezium(ORDERS(""), "{'schema':null,'payload':null}", "tombstone");
    debezium(ORDERS(""), "{'ts_ms':1}", "control");
    debezium(ORDERS(""), "{'source':{},'ddl':'DROP'}", "ddl");
    debezium(ORDERS(""), DEBEZIUM("t", "null", "null"), "1! the table was truncated;");
    debezium(ORDERS(""), DEBEZIUM("d", "null", "null"), "1! the change has no row;");
    debezium(ORDERS(""), "\1\2", "1! not JSON;");
}

static void test_debeziums_types(void **state)
{
    (void)state;
    const char *timed = ORDERS(", x: time"), *born = MEMBERS("x: trait birth");
    const char *local = "M1 no=A amount=100 at 2018-06-20T06:37:03;";
    debezium(timed, CREATE(ROW(",'x':1529476623000")), local);
    debezium(timed, CREATE(ROW(",'x':1529476623000000")), local);
    debezium(timed, TYPED("io.debezium.time.NanoTimestamp", ROW(",'x':1529476623000000000")),
             local);
    debezium(timed, TYPED("", ROW(",'x':1529476623000")), "M1 no=A amount=100 at 1529476623000;");
    debezium(timed, CREATE(ROW(",'x':1529476623")), "M1 no=A amount=100 at 1529476623000;");
    debezium(timed, CREATE(ROW(",'x':1814400000")), "M1 no=A amount=100 at 1814400000000;");
    debezium(born, CREATE(ROW(",'x':1814400000")), "M1 birth=1970-01-22;");
    debezium(born, CREATE(ROW(",'x':'__debezium_unavailable_value'")),
             "1! x: Debezium has left out the value;");
    debezium(MEMBERS("x: tags"), CREATE(ROW(",'x':['__debezium_unavailable_value']")),
             "1! x: Debezium has left out the value;");
    debezium(born, CREATE(ROW(",'x':-365")), "M1 birth=1969-01-01;");
    debezium(born, CREATE(ROW(",'x':19900102")), "M1 birth=1990-01-02;");
    debezium(born, TYPED("io.debezium.time.Date", ROW(",'x':1")), "M1 birth=1970-01-02;");
    debezium(ORDERS(""), CREATE("{'n':'A','m':'M1','a':'JxA='}"), "1! a: a decimal in base64;");
    debezium(MEMBERS("x: add points") KEYLESS, TYPED("connect.data.Decimal", ROW(",'x':'1234'")),
             "1! x: a decimal in base64;");
    debezium(ORDERS(""), TYPED("connect.data.Decimal", ROW(",'x':'JxA='")), STANDS);
}

static void test_a_mapping_names_its_instants(void **state)
{
    (void)state;
    const char *map = ORDERS(", x: time") "instants: [X]";
    const char *instant = "M1 no=A amount=100 at 2018-06-20T06:37:03+00:00;";
    debezium(map, CREATE(ROW(",'x':1529476623000")), instant);
    debezium(map, TYPED("", ROW(",'x':1529476623000000")), instant);
    debezium(MEMBERS("x: trait birth") "instants: [x]", CREATE(ROW(",'x':631238400000")),
             "M1 birth=1990-01-02;");
}

static void test_archived_orders_can_stand(void **state)
{
    (void)state;
    const char *map = ORDERS("") "keep_deleted: true";
    canal(map, CANAL("DELETE", ROW("")), "delete");
    debezium(map, DEBEZIUM("d", "{'n':'A'}", "null"), "delete");
    canal(map, UPDATE(ROW(""), "{'m':'M0'}"), STANDS "M0 no=A void=1;");
}

/* It writes only the rows and the operation, and strips the zeros of a DECIMAL. */
static void test_flinks_messages(void **state)
{
    (void)state;
    canal(ORDERS(""), "{'data':[{'n':'A','m':'M1','a':1E+2}],'type':'INSERT'}", STANDS);
    debezium(ORDERS(""), "{'before':" ROW("") ",'after':null,'op':'d'}", VOID);
    canal(ORDERS(""),
          "{'data':[{'n':1.2E+3,'m':1E+1,'a':1.299E+4},{'n':1,'m':4.5E+17,'a':1}],'type':'INSERT'}",
          "10 no=1200 amount=12990;2! m: a spreadsheet has rounded the number;");
}

static void test_lines_come_as_an_array(void **state)
{
    (void)state;
    const char *map = ORDERS(", i.s: line sku, i.q: line qty");
    const char *both = "M1 no=A amount=100 sku=x qty=2 sku=y qty=1;";
    canal(map, CANAL("INSERT", ROW(",'i':[{'s':'x','q':2},{'s':'y'}]")), both);
    canal(map, CANAL("INSERT", ROW(",'i':'[{\\'s\\':\\'x\\',\\'q\\':2},{\\'s\\':\\'y\\'}]'")),
          both);
    canal(map, CANAL("INSERT", ROW(",'i':null") "," ROW(",'i':'[]'")),
          "M1 no=A amount=100 lines=null;M1 no=A amount=100 lines=null;");
    canal(map, CANAL("INSERT", ROW(",'i':'[{'")), "1! i: expected a JSON object;");
    canal(map, CANAL("DELETE", ROW(",'i':[{'s':'x'},{'q':'?'}]")), VOID);
    canal(ORDERS("") "joined: {item: {of: [s], as: line sku}}", CANAL("INSERT", ROW(",'s':'x'")),
          "M1 no=A amount=100 sku=x qty=1;");

    struct error err;
    struct messages *m = open_with(ENVELOPE_CANAL, map);
    assert_int_equal(
        messages_add_table(m, "items", "map", bytes_of_str(ORDERS(", s: line sku")), &err),
        ERR_CONFIG);
    messages_close(m);
}

#define DECLARED(type, x)                                                                          \
    "{'type':'INSERT','mysqlType':{'x':'" type "'},'data':[" ROW(",'x':'" x "'") "]}"

static void test_enums_and_sets_get_their_labels(void **state)
{
    (void)state;
    const char *city = MEMBERS("x: trait city"), *tags = MEMBERS("x: tags");
    canal(ORDERS(", x: void"), DECLARED("enum(`paid`,`cancelled`)", "1"), STANDS);
    canal(city, DECLARED("ENUM(``, `a,b)`, `Xi``an`)", "3"), "M1 city=Xi'an;");
    canal(city, DECLARED("enum(`a`)", "0"), "M1;");
    canal(city, DECLARED("enum(`a`)", "a"), "M1 city=a;");
    canal(city, DECLARED("enum(`a`)", "2"),
          "1! x: its ENUM or SET has no such label in 'mysqlType';");
    canal(city, DECLARED("enum", "2"), "1!! x: an ENUM or SET comes as its number;");
    canal(MEMBERS("x: trait city") "values: {x: {2: b}}", DECLARED("enum", "2"), "M1 city=b;");
    canal(city, DECLARED("set(`a`,`b`,`c`)", "5"), "M1 city=a,c;");
    canal(tags, DECLARED("set(`a;z`,`b`,`c`)", "5"), "M1 #a;z #c;");
    canal(MEMBERS("x: tags") "lists: 、", DECLARED("set(`a`,`b`)", "3"), "M1 #a #b;");
    debezium(tags, TYPED("io.debezium.data.EnumSet", ROW(",'x':'a,c'")), "M1 #a #c;");
}

static void test_an_unclear_number_of_an_enum_stops(void **state)
{
    (void)state;
    const char *word = DECLARED("enum(`a`,`b`)", "2"), *digit = DECLARED("enum(`0`,`1`)", "1");
    canal("columns: {x: id member}", word, "1!! x: an ENUM or SET comes as its number;");
    canal("columns: {x: id member}\nvalues: {x: {2: b}}", word, "b;");
    canal(MEMBERS("a: field amount") "event: order\njoined: {k: {of: [x, n], as: field no}}", word,
          "1!! x: an ENUM or SET comes as its number;");
    canal(MEMBERS("a: field amount") "event: order\njoined: {k: {of: [x, n], as: field no}}\n"
                                     "accept: {enum_number x: yes}",
          word, "M1 amount=100 no=2 A;");
    canal(ORDERS(", x: void 2;3"), word, "M1 no=A amount=100 void=1;");
    canal(MEMBERS("x: trait city") "values: {x: {b: z}}", word, "M1 city=z;");
    canal(ORDERS(", x: void"), digit, STANDS);
    canal(ORDERS("") "values: {x: {0: stands, 1: void}}", digit, STANDS);
    canal(ORDERS("") "values: {x: {1: stands, 2: void}}", digit, STANDS);
    canal(ORDERS(", x: void 1"), digit, "1!! x: an ENUM or SET comes as its number;");
}

static void test_an_update_sets_only_what_has_changed(void **state)
{
    (void)state;
    const char *map =
        MEMBERS("e: id mail, c: trait city, t: tags, k: consent news") "current: [mail]\nvalues: "
                                                                       "{c: {test: leave_out}}";
    const char *all = "M1 city=x #v no current=e1;";
#define MEMBER "{'m':'M1','e':'e1','c':'x','t':'v','k':'no'}"
    canal(map, UPDATE(MEMBER, "{'c':'y','t':'v'}"), "M1 city=x;");
    canal(map, UPDATE(MEMBER, "{'k':'yes'}"), "M1 no;");
    canal(map, UPDATE(MEMBER, "{'e':'e0'}"), "M1 current=e1;");
    canal(map, UPDATE(MEMBER, "{'t':'v;w'}"), "M1 #v -#w;");
    canal(map, UPDATE(MEMBER, "{'m':'M0'}"), all);
    canal(map, UPDATE(MEMBER, "{'c':'test'}"), all);
    canal(map, UPDATE(MEMBER, "{'k':'unreadable'}"), all);
    debezium(map, DEBEZIUM("u", "null", MEMBER), all);
    debezium(map, DEBEZIUM("u", MEMBER, "{'m':'M1','e':null,'c':null,'t':'v','k':'no'}"),
             "M1 city=null current=;");
    canal(MEMBERS("c: trait city"), UPDATE(MEMBER, "{'k':'yes'}"), "M1;");
    canal(MEMBERS("c: trait city") "updates: changed", UPDATE(MEMBER, "{'c':'y'}"), "M1 city=x;");
}

static void test_an_account_closes_and_opens(void **state)
{
    (void)state;
#define ACCOUNTS(more) MEMBERS("e: id mail" more) "current: [mail]\nkeep_deleted: false\n"
    canal(ACCOUNTS(""), CANAL("DELETE", MEMBER), "M1 #closed;");
    canal(ACCOUNTS(""), CANAL("INSERT", MEMBER), "M1 -#closed current=e1;");
    canal(ACCOUNTS(""), CANAL("INIT", MEMBER), "M1 current=e1;");
    canal(ACCOUNTS(", k: tag closed"), UPDATE(MEMBER, "{'k':'yes'}"), "M1 -#closed;");
    canal(ACCOUNTS(", k: closed"), UPDATE(MEMBER, "{'k':'yes'}"), "M1 -#closed current=e1;");
    canal(MEMBERS("e: id mail, k: closed"), CANAL("INSERT", "{'m':'M1','e':'e1','k':'1'}"),
          "M1 #closed;");
}

static void test_a_doubtful_delete_closes_nobody(void **state)
{
    (void)state;
    canal(MEMBERS("e: id mail") "current: [mail]", CANAL("DELETE", MEMBER), "delete"); /* sharded */
    canal(MEMBERS("e: id mail") "keep_deleted: false", CANAL("DELETE", MEMBER), "delete");
    canal(MEMBERS("k: tag closed") "keep_deleted: false", CANAL("DELETE", MEMBER), "delete");
    canal(MEMBERS("e: id mail") "current: [mail]\nkeep_deleted: true", CANAL("DELETE", MEMBER),
          "delete");
    canal(MEMBERS("c: trait city") "keep_deleted: false", CANAL("DELETE", MEMBER), "delete");
    canal(ACCOUNTS(""), "{'type':'DELETE','data':[" MEMBER "]}", "delete"); /* Flink's */
    canal(ACCOUNTS(""), CANAL("DELETE", "{'m':null,'e':null}"), "delete");
    canal(ACCOUNTS("") "values: {m: {M1: leave_out}}", CANAL("DELETE", MEMBER), "delete");
}

static void test_a_cell_acts_when_it_is_emptied(void **state)
{
    (void)state;
#define NOW(x) "{'m':'M1','x':" x "}"
    canal(MEMBERS("x: trait birth"), UPDATE(NOW("'0000-00-00'"), "{'x':'1990-01-02'}"),
          "M1 birth=null;");
    canal(MEMBERS("x: trait birth"), UPDATE(NOW("null"), "{'x':'0000-00-00'}"), "M1;");
    canal(MEMBERS("x: trait likes"), UPDATE(NOW("'a;c'"), "{'x':'a;b'}"),
          "M1 likes=c without likes=b;");
    canal(MEMBERS("x: trait likes"), UPDATE(NOW("''"), "{'x':'b'}"), "M1 without likes=b;");
    canal(MEMBERS("x: tag vip"), UPDATE(NOW("null"), "{'x':'1'}"), "M1 -#vip;");
    canal(MEMBERS("x: balance points"), UPDATE(NOW("'5'"), "{'x':null}"), "M1;");
    canal(MEMBERS("x: balance points"), UPDATE(NOW("'5'"), "{'x':'7'}"),
          "1!! x: a balance counts only once;");
    canal(MEMBERS("x: balance points") "accept: {changed_balance x: yes}",
          UPDATE(NOW("'5'"), "{'x':'7'}"), "M1;");
}

static void test_zero_dates_are_no_dates(void **state)
{
    (void)state;
    const char *born = MEMBERS("x: trait birth");
    canal(born, CANAL("INSERT", NOW("'0000/00/00'") "," NOW("'00000000'")), "M1;M1;");
    canal(born, CANAL("INSERT", NOW("'1990-00-00'") "," NOW("'1990-05-00 00:00:00'")), "M1;M1;");
    canal(born, CANAL("INSERT", NOW("'1990-05-01'")), "M1 birth=1990-05-01;");
    canal(born, CANAL("INSERT", NOW("'1970-01-01 08:00:00'")), "M1;");
    canal(born, CANAL("INSERT", NOW("'1969/12/31 19:00'")), "M1;");
    canal(born, CANAL("INSERT", NOW("'1970-01-01 00:00:00'")), "M1 birth=1970-01-01;");
}

static void test_numbers_are_scaled(void **state)
{
    (void)state;
    const char *map = ORDERS("") "scale: {A: 0.01}\nvalues: {a: {-1: 7}}";
#define AMOUNT(a) CANAL("INSERT", "{'n':'A','m':'M1','a':'" a "'}")
    canal(map, AMOUNT("19,901"), "M1 no=A amount=199.01;");
    canal(map, AMOUNT("123.4"), "M1 no=A amount=1.234;");
    canal(map, AMOUNT("-100"), "M1 no=A amount=-1;");
    canal(map, AMOUNT("-1"), "M1 no=A amount=7;");
    canal(map, AMOUNT("$5"), "1! a: not a number such as 1234.5;");
    canal(ORDERS("") "scale: {a: 9000000000}", AMOUNT("9000000000"),
          "1! a: the number is beyond ±9e12;");
    canal(ORDERS(", items.q: line qty") "scale: {items.q: 0.001}",
          CANAL("INSERT", ROW(",'items':[{'q':1500},{'q':2}]")),
          "M1 no=A amount=100 qty=1.5 qty=0.002;");
    canal(ORDERS(", x: refunded"), DECLARED("bigint(20)", "5"),
          "1!! x: money in a column of integers may be in cents;");
    canal(ORDERS(", x: refunded") "scale: {x: 1}", DECLARED("int", "5"), STANDS);
    canal(ORDERS(", x: refunded"), DECLARED("decimal(9,2)", "5"), STANDS);
}

#define AT(time) CREATE(ROW(",'x':" time))
#define STANDS_AT(time) "M1 no=A amount=100 at " time ";"

static void test_times_get_their_zone(void **state)
{
    (void)state;
    const char *map = ORDERS(", x: time") "timezone: Europe/Berlin";
    debezium(map, AT("1529476623000"), STANDS_AT("2018-06-20T06:37:03+02:00"));
    debezium(map, AT("'2023-10-29 02:30'"), STANDS_AT("2023-10-29T02:30:00+02:00"));
    debezium(map, AT("'2023-10-29 03:00'"), STANDS_AT("2023-10-29T03:00:00+01:00"));
    debezium(map, AT("'2023-10-29 03:00Z'"), STANDS_AT("2023-10-29T03:00:00+00:00"));
    debezium(map, AT("'2023-10-29'"), STANDS_AT("2023-10-29T00:00:00"));
    debezium(ORDERS(", x: time") "timezone: -03:30", AT("'2023-10-29 03:00'"),
             STANDS_AT("2023-10-29T03:00:00-03:30"));
    debezium(MEMBERS("x: trait birth") "timezone: UTC", AT("'1990-01-01 16:00'"),
             "M1 birth=1990-01-01;");
    debezium(MEMBERS("x: trait birth"), AT("'1970-01-01Z'"), "M1;");
    debezium(MEMBERS("x: trait birth"),
             TYPED("time.Date','optional':false,'type':'int32", ROW(",'x':0")), "M1;");
    debezium(MEMBERS("x: trait birth"), AT("'1990-01-01Z'"), "M1 birth=1990-01-01;");
    debezium(ORDERS(", x: time"), TYPED("time.IsoTimestamp", ROW(",'x':'2020-01-01T20:00:00Z'")),
             STANDS_AT("2020-01-01T20:00:00"));
}

static void test_zones_agree_with_libc(void **state)
{
    (void)state;
    const char *const names[] = {"America/Los_Angeles", "Australia/Lord_Howe", "Europe/Dublin",
                                 "America/Santiago", "Asia/Shanghai"};
    struct arena arena = {0};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        const struct zone *zone = zone_open(names[i], &arena);
        assert_non_null(zone);
        assert_int_equal(clock_set_timezone(names[i]), 0);
        for (int64_t day = 6000; day < 27000; day += 3) {
            int64_t noon_s = day * 86400 + 43200;
            msec_t ms = 0;
            assert_true(
                iso_time_parse(bytes_of(iso_time_stamp(noon_s * 1000, ISO_SECONDS).text, 19), &ms));
            assert_int_equal(zone_offset_s(zone, noon_s), noon_s - ms / 1000);
        }
    }
    arena_close(&arena);
}

/* The messages are of 2023-11-14 22:13:20 in UTC. */
static void test_a_misread_column_stops_until_the_mapping_answers(void **state)
{
    (void)state;
    const char *map = ORDERS(", x: time");
    assert_int_equal(clock_set_timezone("Asia/Shanghai"), 0);
    debezium(map, AT("'2023-11-15 06:13:20'"), STANDS_AT("2023-11-15T06:13:20"));
    debezium(map, AT("'2023-11-14 22:13:20Z'"), STANDS_AT("2023-11-14T22:13:20+00:00"));
#define IN_UTC "'2023-11-14 22:13:19'"
    debezium(map, AT(IN_UTC), "1!! x: the time of its change shows that it is in UTC;");
    debezium(ORDERS(", x: time") "timezone: UTC", AT(IN_UTC),
             STANDS_AT("2023-11-14T22:13:19+00:00"));
    canal(map, UPDATE(ROW(",'x':" IN_UTC), "{'a':'5'}"), STANDS_AT("2023-11-14T22:13:19"));
    canal(map, UPDATE(ROW(",'x':" IN_UTC), "{'x':null}"),
          "1!! x: the time of its change shows that it is in UTC;");

    const char *local = ORDERS(", x: time") "types: {x: datetime}";
    debezium(map, AT("'2023-11-15 06:13:20Z'"),
             "1!! x: the time of its change shows that it is a local time;");
    debezium(local, AT("'2023-11-15 06:13:20Z'"), STANDS_AT("2023-11-15T06:13:20"));
#define FLAT ROW(",'x':1529476623000,'__op':'c'")
    check(ENVELOPE_ROWS, map, FLAT, "1!! x: a flattened row does not say what this number is;");
    check(ENVELOPE_ROWS, local, FLAT, STANDS_AT("2018-06-20T06:37:03"));
    check(ENVELOPE_ROWS, ORDERS(", x: time") "instants: [x]", FLAT, STANDS_AT("1529476623000"));
    check(ENVELOPE_ROWS, ORDERS("") "keep_deleted: false", ROW(",'__deleted':'true'"), VOID);
    check(ENVELOPE_ROWS, ORDERS(""), ROW(",'__op':'d'"),
          "1!! the mapping of 'shop.t_*' must say what a delete means: add 'keep_deleted: true' if "
          "old orders are archived;");
    check(ENVELOPE_ROWS, ORDERS(""), ROW(",'__deleted':'false'"), STANDS);

    const char *decoded = "columns: {x: id member}\ntypes: {x: unsigned}";
    debezium("columns: {x: id member}", AT("'AeJA'"), "1!! x: it looks like a number in base64;");
    debezium("columns: {x: id member}\naccept: {encoded_id x: yes}", AT("'AeJA'"), "AeJA;");
    debezium(decoded, AT("'AeJA'"), "123456;");
    debezium(decoded, AT("'JxA='"), "10000;");
    debezium(decoded, AT("'AP//////////'"), "18446744073709551615;");
    debezium(decoded, AT("-9223372036854775803"), "9223372036854775813;");
    debezium("columns: {x: id member}", AT("'M001'"), "M001;");
    canal(map, "{'type':'XAROLLBACK','table':''}", "rollback");
    canal(map, "{'type':'insert','data':" ROW("") "}", "1! not a message of Canal;");
}

static void test_a_void_needs_no_time(void **state)
{
    (void)state;
    const char *map = ORDERS(", x: time, s: void"), *cancelled = "M1 no=A amount=100 void=1;";
    debezium(map, AT("0,'s':'cancelled'"), cancelled);
    debezium(map, AT("'0000-00-00 00:00:00.000','s':'cancelled'"), cancelled);
    debezium(map, AT("'1970-01-01T00:00:00Z','s':'cancelled'"), cancelled);
    debezium(map, AT("0,'s':'paid'"),
             "1! x: not a date such as 2024-01-31 or 2024-01-31 10:20:30;");
}

static void test_wrong_options_are_refused(void **state)
{
    (void)state;
    static const char *const WRONG[][2] = {
        {"timezone: Mars", "expected UTC"},    {"timezone: '+8'", "expected UTC"},
        {"scale: {n: 2}", "as a number"},      {"scale: {z: 2}", "as a number"},
        {"scale: {a: 0}", "above 0"},          {"scale: {a: 0.0000015}", "six decimals"},
        {"current: [a]", "mapped as 'id'"},    {"current: [m]", "over_limit"},
        {"current: [e, mail]", "only one"},    {"updates: all", "remove this key"},
        {"types: {n: datetime}", "as a time"}, {"types: {z: unsigned}", "not mapped"}};
    for (size_t i = 0; i < sizeof WRONG / sizeof *WRONG; i++) {
        char map[200];
        struct error err;
        struct messages *m = open_with(ENVELOPE_CANAL, ORDERS(""));
        (void)snprintf(map, sizeof map, ORDERS(", e: id mail") "%s", WRONG[i][0]);
        assert_int_equal(messages_add_table(m, "t", "map", bytes_of_str(map), &err), ERR_CONFIG);
        assert_non_null(strstr(err.msg, WRONG[i][1]));
        messages_close(m);
    }
}

static void test_a_feed_asks_what_a_files_check_would(void **state)
{
    (void)state;
    static const char *const UNCLEAR[][2] = {{MEMBERS("x: add points"), "no_key"},
                                             {ORDERS(", refund_fen: refunded"), "in cents"},
                                             {ORDERS(", paid_utc: time"), "timezone: UTC"}};
    assert_int_equal(clock_set_timezone("Asia/Shanghai"), 0);
    for (size_t i = 0; i < sizeof UNCLEAR / sizeof *UNCLEAR; i++) {
        struct error err;
        struct messages *m = open_with(ENVELOPE_CANAL, ORDERS(""));
        assert_int_equal(messages_add_table(m, "t", "map", bytes_of_str(UNCLEAR[i][0]), &err),
                         ERR_CONFIG);
        assert_non_null(strstr(err.msg, UNCLEAR[i][1]));
        messages_close(m);
    }
}

static bool next(struct messages *m, struct table_event *e)
{
    enum csv_status status = messages_next(m, &(struct csv_row){0}, e, &(struct complaint){0});
    assert_true(status == CSV_ROW || status == CSV_END);
    return status == CSV_ROW;
}

static void test_a_members_stamps_rise_within_a_second(void **state)
{
    (void)state;
    struct messages *m =
        open_with(ENVELOPE_CANAL, MEMBERS("n: message_id, t: time, a: trait city"));
    int64_t last = 0;
    for (uint64_t offset = 127800; offset < 128200; offset++) {
        struct table_event e;
        char id[32];
        take(m, UPDATE(ROW(",'t':'2020-01-01'"), "{}"), offset);
        assert_true(next(m, &e));
        const int64_t ms = strtoll(e.event.time.data, NULL, 10);
        int64_t moment = ms * MOMENTS_A_MS + e.event.order;
        assert_true(moment > last && ms / 1000 == 1700000000 && e.event.spares_erased);
        size_t len = (size_t)snprintf(id, sizeof id, "f/t/0/%d/0/", (int)offset);
        assert_memory_equal(e.event.message_id.data, id, len);
        last = moment;
    }
    messages_close(m);
}

enum { BUYERS = 3, CHANGES = 12 };

struct version {
    int64_t updated, seq, amount;
};

static int64_t integer_of(const struct oneid_event *e, const char *name)
{
    const struct oneid_value *v = oneid_find_value(e->fields, e->n_fields, name);
    return v ? v->integer : 0;
}

static void keep_newest(struct version *kept, const struct oneid_event *e)
{
    struct version v = {integer_of(e, "updated"), integer_of(e, "seq"), integer_of(e, "amount")};
    if (v.updated != kept->updated ? v.updated > kept->updated : v.seq > kept->seq)
        *kept = v;
}

/* One order's history begins with a snapshot whose stamp is later than all changes. */
static void play(struct messages *m, struct rng *rng)
{
    char texts[CHANGES][300], before[64] = "null", after[64];
    struct version own[BUYERS] = {0}, merged = {0};
    int buyer = 0, amount = 0, second = 0;
    for (int i = 0; i < CHANGES; i++) {
        int op = i == 0 ? 'r' : amount == 0 ? 'c' : rng_below(rng, 3) ? 'u' : 'd';
        buyer = (int)rng_below(rng, BUYERS);
        amount = op == 'd' ? 0 : 1 + (int)rng_below(rng, 3);
        second += rng_below(rng, 4) == 0;
        (void)snprintf(after, sizeof after, "{'n':'A','m':'M%d','a':%d}", buyer, amount);
        (void)snprintf(texts[i], sizeof texts[i],
                       "{'op':'%c','source':{'ts_ms':%d000},'before':%s,'after':%s}", op,
                       1700000000 + (i == 0 ? 3600 : second), before, after);
        memcpy(before, after, sizeof before);
    }
    for (uint64_t i = 0, from = rng_below(rng, CHANGES); i < CHANGES + from; i++) {
        uint64_t offset = (from + 5 * i) % CHANGES;
        take(m, texts[offset], offset);
        for (struct table_event e; next(m, &e);) {
            keep_newest(&own[e.event.ids->value.data[1] - '0'], &e.event);
            keep_newest(&merged, &e.event);
        }
    }
    for (int i = 0; i < BUYERS; i++)
        assert_int_equal(own[i].amount, i == buyer ? amount : 0);
    assert_int_equal(merged.amount, amount);
}

static void test_any_order_of_delivery_ends_like_the_table(void **state)
{
    (void)state;
    struct messages *m = open_with(ENVELOPE_DEBEZIUM, ORDERS(""));
    struct rng rng = rng_of_seed(1);
    for (int round = 0; round < 500; round++)
        play(m, &rng);
    messages_close(m);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_rows_are_versions_and_voids),
        cmocka_unit_test(test_an_event_without_a_key_counts_once),
        cmocka_unit_test(test_a_change_may_correct_the_shop_or_day_of_its_order),
        cmocka_unit_test(test_other_messages_are_counted_or_refused),
        cmocka_unit_test(test_debeziums_types),
        cmocka_unit_test(test_a_mapping_names_its_instants),
        cmocka_unit_test(test_archived_orders_can_stand),
        cmocka_unit_test(test_flinks_messages),
        cmocka_unit_test(test_lines_come_as_an_array),
        cmocka_unit_test(test_enums_and_sets_get_their_labels),
        cmocka_unit_test(test_an_unclear_number_of_an_enum_stops),
        cmocka_unit_test(test_an_update_sets_only_what_has_changed),
        cmocka_unit_test(test_an_account_closes_and_opens),
        cmocka_unit_test(test_a_doubtful_delete_closes_nobody),
        cmocka_unit_test(test_a_cell_acts_when_it_is_emptied),
        cmocka_unit_test(test_zero_dates_are_no_dates),
        cmocka_unit_test(test_a_feed_asks_what_a_files_check_would),
        cmocka_unit_test(test_numbers_are_scaled),
        cmocka_unit_test(test_times_get_their_zone),
        cmocka_unit_test(test_zones_agree_with_libc),
        cmocka_unit_test(test_a_misread_column_stops_until_the_mapping_answers),
        cmocka_unit_test(test_a_void_needs_no_time),
        cmocka_unit_test(test_wrong_options_are_refused),
        cmocka_unit_test(test_a_members_stamps_rise_within_a_second),
        cmocka_unit_test(test_any_order_of_delivery_ends_like_the_table),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
