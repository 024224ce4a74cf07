/* Tells which notes in an event's `ignored` refuse nothing. */
#ifndef FORMATS_HARMLESS_H
#define FORMATS_HARMLESS_H

#include <formats/clause.h>

static inline bool harmless_is_note(struct bytes note)
{
    return clause_begins(note, CODE(json_text_mended), NULL) ||
           clause_begins(note, CODE(json_one_id_with_ids), NULL) ||
           clause_begins(note, CODE(level_in_earlier_row), NULL);
}

#endif
