/* Customers write their own names, and a terminal obeys the control characters in them. */
#ifndef CTL_TERMINAL_H
#define CTL_TERMINAL_H

/* If standard output is a terminal, whatever is written to it from now on has \uXXXX for such
 * characters, which JSON reads as the same. Tabs and line ends stay. */
void terminal_guard(void);

#endif
