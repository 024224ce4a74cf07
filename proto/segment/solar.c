/* Keeps lunar birthdays, and those without a year, away from all that needs a day number. */
#include "parser.h"

bool measure_is_birthday(const struct measure *m)
{
    if (m->kind == MEASURE_TRAIT)
        return m->trait->is_birthday;
    if (m->type != AS_DATE ||
        (m->kind != MEASURE_COMPUTED && m->kind != MEASURE_CASE && m->kind != MEASURE_COALESCE))
        return false;
    for (size_t i = 0; i < m->n_operands; i++) {
        if (m->operands[i] && measure_is_birthday(m->operands[i]))
            return true;
    }
    return false;
}

enum error_code birthday_wrap(struct parser *p, enum measure_kind function,
                              const struct measure *birthday, struct measure **out)
{
    const struct measure like = {.kind = function,
                                 .type = function == MEASURE_SOLAR ? AS_DATE : AS_WHOLE,
                                 .column = birthday->column,
                                 .is_of_birthday = true,
                                 .operands = &birthday,
                                 .n_operands = 1};
    return parser_new_measure(p, &like, out);
}

enum error_code birthday_to_solar(struct parser *p, const struct measure **m)
{
    struct measure *solar = NULL;
    if (!measure_is_birthday(*m))
        return ERR_OK;
    enum error_code rc = birthday_wrap(p, MEASURE_SOLAR, *m, &solar);
    if (!rc)
        *m = solar;
    return rc;
}

const struct measure *measure_solar(const struct measure *m, struct arena *arena)
{
    return birthday_to_solar(&(struct parser){.arena = arena}, &m) ? NULL : m;
}
