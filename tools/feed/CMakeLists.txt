# oneid-feed: Kafka's topics in and out. Only this folder uses librdkafka.
oneid_layer(feed_offsets
    HEADERS include/feed/offsets.h
    SOURCES offsets.c
    USES oneid_base oneid_proto)
add_subdirectory(sql)

add_executable(oneid-feed main.c sql_job.c consumer.c consumer_rows.c consumer_status.c contact.c decoder.c kafka.c process.c
    consumer_warnings.c outlet.c rewind.c topic.c consumer_holds.c consumer_refunds.c consumer_moves.c
    consumer_birthdays.c)
target_link_libraries(oneid-feed PRIVATE oneid_warnings oneid_feed_offsets oneid_gateway_loop oneid_health oneid_importer
    oneid_feed_sql oneid_gateway_delivery oneid_metrics PkgConfig::RDKAFKA PkgConfig::SODIUM)
