# The messages and their codecs. No sockets: those are in net/.
oneid_layer(proto
    HEADERS include/proto/bookmark.h include/proto/budget.h include/proto/command.h include/proto/command_list.h
            include/proto/envelope.h include/proto/facts.h include/proto/frame.h include/proto/grant.h
            include/proto/graph.h include/proto/points.h include/proto/request.h include/proto/request_list.h
            include/proto/role.h include/proto/rows.h include/proto/status.h include/proto/watch.h
    SOURCES bookmark.c budget.c codec.c command.c envelope.c facts.c facts_join.c frame.c grant.c pb.c points.c
            reports.c request.c request_check.c role.c rows.c watch.c
    USES oneid_base oneid_cluster)
target_include_directories(oneid_proto PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
