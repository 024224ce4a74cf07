oneid_layer(prepare HEADERS include/prepare/people.h include/prepare/prepare.h
    SOURCES people.c prepare.c time.c
    USES oneid_base oneid_cluster oneid_proto oneid_merge OWNS m)
