/* The spellings of definitions and records. Both are stored, so they never change. */
#ifndef AUTOMATION_WORDS_H
#define AUTOMATION_WORDS_H

#include <automation/automation.h>

enum { WEEKDAYS = 7, DAY_MINUTES = 24 * 60 };
/* A definition beyond these is wide (automation_is_wide). */
enum { NARROW_STEPS_MAX = 16, NARROW_TEXT_MAX = 16 * 1024 };

extern const char *const AUTOMATION_ONCE_WORDS[AUTOMATION_ORDER + 1];
extern const char *const AUTOMATION_WEEKDAY_WORDS[WEEKDAYS]; /* from Monday */
extern const char *const AUTOMATION_CHANGE_WORDS[AUTOMATION_UNSET + 1];
extern const char *const AUTOMATION_MARK_WORDS[AUTOMATION_BEFORE + 1]; /* from AUTOMATION_ENTRY */

static inline bool automation_has_wait(const struct automation_step *s)
{
    return s->wait_days || s->wait_minutes;
}

/* With `ends`, a first step that waits for its hours or its rate would lose people. A fork
 * needs the mark because a run's first record has one name. */
static inline bool automation_marks_entry(const struct automation *a)
{
    return automation_has_wait(a->steps) || a->ends || a->is_campaign || a->steps->fork;
}

/* The step that follows `s` and its nested steps in the array. */
static inline const struct automation_step *automation_after(const struct automation_step *s)
{
    return s->fork ? s->choices[s->n_choices - 1].end : s + 1;
}

/* Are such changes written as a mapping, and not as a list? */
static inline bool automation_takes_value(enum automation_change_kind kind)
{
    return kind == AUTOMATION_ADD || kind == AUTOMATION_SET;
}

#endif
