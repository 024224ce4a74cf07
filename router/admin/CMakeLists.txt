oneid_layer(admin HEADERS include/admin/map_request.h include/admin/status_poll.h include/admin/upgrade.h
    SOURCES map_request.c status_poll.c upgrade.c
    USES oneid_base oneid_cluster oneid_proto)
