# A library of its own, so that liboneid does not link libzmq.
oneid_layer(net_zmq
    HEADERS include/net/libzmq.h
    SOURCES backlog.c dealer.c libzmq.c parcel.c router.c sock.c zap.c
    USES oneid_net
    OWNS PkgConfig::ZMQ)
target_include_directories(oneid_net_zmq PRIVATE ${CMAKE_CURRENT_SOURCE_DIR}/..)
