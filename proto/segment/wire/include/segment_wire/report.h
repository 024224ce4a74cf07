/* The rounds of a report, and the shards' shares, as ReportRound and ReportShare of report.proto.
 * Readers check every count and index against the report. Results live in `arena`; its limit gives
 * ERR_TOO_LARGE. */
#ifndef SEGMENT_WIRE_REPORT_H
#define SEGMENT_WIRE_REPORT_H

#include <segment/report_cells.h>

enum error_code report_round_pack(const struct report *r, const struct report_round *round,
                                  struct arena *arena, struct bytes *out, struct error *err);
/* Also parses the round's report, with the errors of report_parse. ERR_MALFORMED. */
enum error_code report_round_unpack(struct bytes in, const struct expr_scope *scope,
                                    struct arena *arena, struct report *r, struct report_round *out,
                                    struct error *err);

/* Also ERR_TOO_LARGE beyond REPORT_BYTES_MAX. */
enum error_code report_share_pack(const struct report *r, const struct report_share *share,
                                  struct arena *arena, struct bytes *out, struct error *err);
/* ERR_MALFORMED: it is no answer to this round. */
enum error_code report_share_unpack(const struct report *r, const struct report_round *round,
                                    struct bytes in, struct arena *arena, struct report_share *out,
                                    struct error *err);

#endif
