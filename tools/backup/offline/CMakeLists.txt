oneid_layer(offline
    HEADERS include/offline/offline.h include/offline/settle.h include/offline/erased.h
            include/offline/cross_check.h include/offline/refound.h include/offline/forks.h include/offline/withdrawals.h
    SOURCES offline.c settle.c erased.c erased_apply.c erased_collect.c cross_check.c refound.c forks.c tables.c withdrawals.c
    USES oneid_state oneid_merge oneid_cross)
