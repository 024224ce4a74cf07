/* Characters that are not what they seem: those that a Chinese input method or a word processor
 * puts in place of ASCII, and those that a terminal obeys. */
#ifndef BASE_CHARACTER_H
#define BASE_CHARACTER_H

#include <base/bytes.h>

struct character {
    uint32_t code;
    size_t len; /* bytes */
};

/* `at` is within the text. A byte that begins no UTF-8 character is U+FFFD, of length 1. */
struct character character_at(struct bytes text, size_t at);
/* A control character, or one that changes the direction of text. */
bool character_is_control(uint32_t code);
/* The columns that the text fills on a terminal. East Asian characters and emoji take two. */
size_t character_count_columns(struct bytes text);
/* The ASCII that was probably meant: "" for an invisible character, NULL for an ordinary one. */
const char *character_meant(uint32_t code);
/* The offset of the first one outside of double quotes that was meant as one of `signs`, or is
 * invisible. text.len: there is none. */
size_t character_find(struct bytes text, const char *signs);

struct character_hint {
    char text[80];
};
/* "found '（' (U+FF08); write '('". Not for ASCII. */
struct character_hint character_hint(struct bytes text, size_t at);

#endif
