oneid_layer(gateway_session
    HEADERS include/session/session.h
    SOURCES checker.c session.c throttle.c
    USES oneid_gateway_http oneid_formats
    OWNS Threads::Threads)
