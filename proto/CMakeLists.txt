oneid_layer(proto
    HEADERS include/proto/bookmark.h include/proto/budget.h include/proto/command_list.h include/proto/request_list.h
            include/proto/command.h include/proto/endpoint.h include/proto/envelope.h include/proto/facts.h include/proto/frame.h
            include/proto/grant.h include/proto/graph.h include/proto/key.h include/proto/points.h include/proto/request.h include/proto/rows.h include/proto/security.h
            include/proto/status.h include/proto/trust.h include/proto/watch.h
    SOURCES bookmark.c codec.c command.c envelope.c facts.c facts_join.c frame.c grant.c key.c key_access.c pb.c points.c
            reports.c request.c request_check.c rows.c security.c security_files.c trust.c watch.c
            budget.c net/account.c net/address.c net/connection.c net/link.c net/mailbox.c net/net.c net/server.c net/tarpit.c net/wait.c
            zmtp/curvezmq.c zmtp/z85.c zmtp/zmtp.c
    USES oneid_base oneid_cluster
    OWNS PkgConfig::SODIUM Threads::Threads)
set_source_files_properties(net/server.c PROPERTIES COMPILE_DEFINITIONS _GNU_SOURCE) # accept4
target_include_directories(oneid_proto PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
