oneid_layer(admin HEADERS include/admin/map_request.h include/admin/status_poll.h
    SOURCES map_request.c status_poll.c
    USES oneid_base oneid_cluster oneid_proto)
