# Generated from the .proto files into the build folder; seen by the codecs of this folder only, and
# compiled without our warnings.
set(generated ${CMAKE_CURRENT_BINARY_DIR}/generated)
file(MAKE_DIRECTORY ${generated})
set(generated_sources)
foreach(name shard client)
    add_custom_command(
        OUTPUT ${generated}/${name}.pb-c.c ${generated}/${name}.pb-c.h
        COMMAND ${PROTOC_C} --proto_path=${CMAKE_CURRENT_SOURCE_DIR} --c_out=${generated}
                ${CMAKE_CURRENT_SOURCE_DIR}/${name}.proto
        DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/shard.proto ${CMAKE_CURRENT_SOURCE_DIR}/${name}.proto
        COMMENT "Generating ${name}.pb-c"
        VERBATIM)
    list(APPEND generated_sources ${generated}/${name}.pb-c.c ${generated}/${name}.pb-c.h)
endforeach()
add_library(oneid_proto_generated STATIC ${generated_sources})
target_include_directories(oneid_proto_generated SYSTEM PUBLIC ${generated})
target_link_libraries(oneid_proto_generated PRIVATE oneid_flags PUBLIC PkgConfig::PROTOBUF_C)

oneid_layer(proto
    HEADERS include/proto/budget.h
            include/proto/command.h include/proto/endpoint.h include/proto/envelope.h include/proto/facts.h include/proto/frame.h
            include/proto/grant.h include/proto/graph.h include/proto/key.h include/proto/points.h include/proto/request.h include/proto/rows.h include/proto/security.h
            include/proto/status.h include/proto/trust.h include/proto/watch.h
    SOURCES command_codec.c direct_command.c direct_parts.c direct_profile.c direct_reply.c direct_request.c
            direct_response.c envelope.c facts.c facts_join.c frame.c key.c key_access.c named_codec.c pb.c points.c
            grant.c graph_codec.c profile_codec.c reply_codec.c request_check.c request_codec.c request_role.c response_codec.c rows.c
            security.c security_files.c status_codec.c trust.c watch.c wire.c
            budget.c net/account.c net/address.c net/connection.c net/link.c net/mailbox.c net/net.c net/server.c net/tarpit.c net/wait.c
            zmtp/curvezmq.c zmtp/z85.c zmtp/zmtp.c
    USES oneid_base oneid_cluster
    OWNS PkgConfig::SODIUM oneid_proto_generated Threads::Threads)
set_source_files_properties(net/server.c PROPERTIES COMPILE_DEFINITIONS _GNU_SOURCE) # accept4
