# The routes about the cluster itself: its status and its check.
oneid_layer(gateway_status
    HEADERS include/status/status.h
    SOURCES probes.c status.c
    USES oneid_gateway_http oneid_health)
