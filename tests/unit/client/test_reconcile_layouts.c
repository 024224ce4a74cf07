/* Sub-orders, head rows, refunded lines, scattered rows and expected totals. */
#include "first_pass.h"

#define PARTS(a, b) "no,m,t,x,sku,sum,p\nA1,m1," T ",801,S1," a "\nA2,m1," T ",801,S2," b "\n"
#define SLIP(head) "no,m,t,sku,n,sum\nA,m1," T "," head "\nA,,,S1,1,30\nA,,,S2,2,50\n"
#define BACK(n, a, b) "A" n ",m" n "," T ",S1,80,30," a "\nA" n ",m" n "," T ",S2,80,50," b "\n"
#define BACKS(column, a, b)                                                                        \
    "no,m,t,sku,sum,p," column "\n" BACK("1", a, b) BACK("2", a, b) BACK("3", a, b)
#define PRICED ITEMS ", sum: field amount, p: line price}\n"

static const struct layout LAYOUTS[] = {
    {"", ITEMS ", n: line qty, sum: field amount}\n",
     "no,m,t,sku,n,sum\nA,m1," T ",S1,1,59\nA,m1," T ",S2,3,59\n"},
    {"no_amount  ;", KEYED "}\n", "no,m,t,实付金额(分)\nA,m1," T ",8900\n"},
    {"finer_key no ;", PRICED, PARTS("80,30", "80,50")},
    {"", PRICED, PARTS("40,40", "40,40")},
    {"", PRICED, PARTS("30,30", "50,50")},
    {"head_rows sum ;", ITEMS ", n: line qty, sum: line amount}\n", SLIP(",,80")},
    {"head_rows sum ;", ITEMS ", n: line qty, sum: line amount}\n", SLIP(",3,75")},
    {"head_rows sum ;", ORDERS, SLIP(",3,80")},
    {"", ITEMS ", n: line qty, sum: line amount}\n", SLIP("S0,3,80")},
    {"", ITEMS ", n: line qty, sum: line amount}\n", SLIP(",1,12")},
    {"", ITEMS ", n: line qty, sum: line amount}\n", SLIP(",3,12")},
    {"", ITEMS ", n: line qty, sum: line amount}\n", SLIP(",3,")},
    {"", ITEMS ", n: line qty, sum: line amount}\n",
     "no,m,t,sku,n,sum\nA,m1," T ",,1,20\nA,,,S1,1,30\n"},
    {"", PRICED, "no,m,t,x,sku,sum,p\nA1,m1," T ",801,S1,20,10\nA2,m2," T ",801,S1,20,10\n"},
    {"skipped_status x 已取消;", KEYLESS LIST ", p: spend points}\n",
     "m,p,x\nm1,5,正常\nm2,7,已取消\n"},
    {"skipped_refund 退款金额 ;", PRICED, BACKS("退款金额", "0", "50")},
    {"skipped_status x 退款成功;", PRICED, BACKS("x", "", "退款成功")},
    {"refused_rows x ;", PRICED "columns: {x: void}\n", BACKS("x", "已完成", "退款成功")},
    {"refused_rows x ;", PRICED "columns: {x: refunded}\n", BACKS("x", "0", "50")},
    {"", LIST "}\n", "m,kids_count\na,0\nb,0\nc,0\nd,0\ne,0\nf,1\ng,2\nh,3+\n"},
    {"closed_accounts 会员状态 已注销;", LIST "}\n", "m,会员状态\nm1,正常\nm2,已注销\n"},
    {"in_cents 实付金额(分) ;", KEYED ", 实付金额(分): field amount}\n",
     "no,m,t,实付金额(分)\nA,m1," T ",29900\n"},
    {"unknown_status status 1;", KEYED ", sum: field amount, status: void}\n",
     TWO("status", "1", "1")},
    {"", KEYED ", sum: field amount, deleted: void}\n", TWO("deleted", "0", "1")},
    {"no_key  ;", LIST ", p: add points}\n", "m,p\nm1,5\nm2,7\n"},
    {"", LIST ", p: add points}\nkey: [m]\n", "m,p\nm1,5\nm2,7\n"},
    {"no_key 流水号 ;", LIST ", p: add points}\n", "m,p,流水号\nm1,5,JF100001\nm2,7,JF100002\n"},
    {"refund_flag r ;", KEYED ", sum: field amount, r: refund}\n", TWO("r", "1", "1")},
    {"", KEYED ", sum: field amount, r: refund}\n", TWO("r", "1", "2")},
    {"skipped_opt_out 免打扰 ;", LIST "}\n",
     "m,免打扰\nm1,\nm2,\nm3,\nm4,\nm5,\nm6,\nm7,\nm8,已设置\n"},
};

static void test_layouts_stop_and_each_choice_settles_its_stop(void **state)
{
    (void)state;
    for (const struct layout *l = LAYOUTS; l < LAYOUTS + COUNT(LAYOUTS); l++)
        check_stops(l->stops, l->mapping, bytes_of_str(l->file));
}

#define HEADED(n) "A" n ",m" n "," T ",,80\nA" n ",,,S1,30\nA" n ",,,S2,50\n"

static void test_a_layout_takes_the_place_of_the_refusals_that_it_explains(void **state)
{
    (void)state;
    check_stops("head_rows sum ;", ORDERS,
                bytes_of_str("no,m,t,sku,sum\n" HEADED("1") HEADED("2") HEADED("3")));
}

#define LINES ITEMS ", sum: line amount}\n"
#define APART(sku) "no,m,t,sku,sum\nA,m1," T ",S1,30\nB,m2," T ",S1,30\nA,m1," T "," sku ",50\n"

static void test_further_lines_are_sorted_but_newer_copies_are_not(void **state)
{
    struct run run = {0};
    (void)state;
    begin(&run, LINES, bytes_of_str(APART("S2")));
    assert_true(reconcile_wishes_sort(run.table.reconcile));
    end(&run);
    assert_string_equal(pass(&run, LINES, bytes_of_str(APART("S1")))->stops->kind,
                        "scattered_rows");
    assert_false(reconcile_wishes_sort(run.table.reconcile));
    end(&run);
}

static void test_an_unreadable_row_stops_a_sorted_file(void **state)
{
    struct run run = {.table.sorts = true};
    (void)state;
    const struct reconciliation *r =
        pass(&run, LINES, bytes_of_str(APART("S2") "B,m2," T ",S,2,9\n"));
    assert_int_equal(r->n_stops, 1);
    assert_string_equal(r->stops->kind, "unreadable_row");
    assert_int_equal(r->stops->line, 5);
    end(&run);
}

static void test_returned_pieces_can_be_left_out_whatever_their_amount(void **state)
{
    struct run run = {0};
    struct bytes file = bytes_of_str("no,m,t,sku,n,sum\nA,m1," T ",S1,1,30\nB,m2," T ",S1,-1,40\n");
    (void)state;
    const struct reconciliation *r = pass(&run, ITEMS ", n: line qty, sum: field amount}\n", file);
    assert_string_equal(r->stops->choices->yaml, "negative: \"leave_out\"");
    end(&run);
    r = pass(&run, ITEMS ", n: line qty, sum: field amount}\nnegative: leave_out\n", file);
    assert_int_equal(r->n_stops, 0);
    assert_int_equal(r->outcomes[RECONCILED_COUNTED].money, 30 * DECIMAL_ONE);
    end(&run);
}

static void test_an_expected_total_stops_if_duplicates_may_be_hidden(void **state)
{
    struct buf file = {0};
    (void)state;
    put(&file, "no,m,t,sum,u\n");
    for (unsigned i = 0; i < 5000; i++)
        put(&file, "A%u,m%u," T ",1," T "\n", i, i);
    for (int is_tight = 0; is_tight < 2; is_tight++) {
        struct run run = {.memory_max = is_tight ? 256 << 10 : 0};
        assert_int_equal(expected_parse(bytes_of_str("amount=5,000"), &run.table.expected, NULL),
                         ERR_OK);
        const struct reconciliation *r =
            pass(&run, ORDERS "columns: {u: updated}\n", buf_bytes(&file));
        assert_int_equal(r->expected.amount, r->expected.stated.amount);
        assert_int_equal(r->n_stops, is_tight);
        end(&run);
    }
    buf_free(&file);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_layouts_stop_and_each_choice_settles_its_stop),
        cmocka_unit_test(test_a_layout_takes_the_place_of_the_refusals_that_it_explains),
        cmocka_unit_test(test_further_lines_are_sorted_but_newer_copies_are_not),
        cmocka_unit_test(test_an_unreadable_row_stops_a_sorted_file),
        cmocka_unit_test(test_returned_pieces_can_be_left_out_whatever_their_amount),
        cmocka_unit_test(test_an_expected_total_stops_if_duplicates_may_be_hidden),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
