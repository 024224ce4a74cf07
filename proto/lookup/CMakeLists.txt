oneid_layer(lookup HEADERS include/lookup/lookup.h include/lookup/draft.h include/lookup/near.h
    SOURCES draft.c lookup.c near.c pages.c words.c
    USES oneid_base oneid_cluster m)
