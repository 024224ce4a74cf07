oneid_layer(prepare
    HEADERS include/prepare/hashes.h include/prepare/history.h include/prepare/people.h include/prepare/prepare.h
            include/prepare/enrolment.h include/prepare/sidebar.h include/prepare/table_cells.h
    SOURCES behaviour.c consent.c earning.c enrolment.c exchange.c gifts.c hashes.c history.c lists.c people.c points.c prepare.c sidebar.c
            cells.c coupons.c issued.c sidebar_names.c table_cells.c time.c values.c patch.c version.c
    USES oneid_base oneid_cluster oneid_proto oneid_hashing oneid_merge oneid_permit oneid_segment
    OWNS m oneid_codes)
