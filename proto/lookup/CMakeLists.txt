oneid_layer(lookup HEADERS include/lookup/lookup.h include/lookup/draft.h
    SOURCES draft.c lookup.c pages.c words.c
    USES oneid_base oneid_cluster m)
