oneid_test(NAME test_prepare_orders SOURCES test_prepare_orders.c USES oneid_prepare)
