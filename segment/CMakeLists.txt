oneid_layer(segment HEADERS include/segment/catalogue.h include/segment/expand.h include/segment/expr.h
                            include/segment/spelling.h
    SOURCES amount.c catalogue.c check.c event_name.c expand.c expiring.c format.c hint.c lexer.c parser.c saved.c
            spelling.c
    USES oneid_base oneid_cluster)
target_include_directories(oneid_segment PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
