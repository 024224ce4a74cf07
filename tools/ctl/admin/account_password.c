#include "account_password.h"

#include "session.h"

#include <stdio.h>
#include <termios.h>
#include <unistd.h>

struct line {
    char text[PASSWORD_MAX + 2]; /* a longer one is cut here, and still too long */
    size_t len;
};

/* False: it ended with `interrupt`. */
static bool read_line(struct line *out, int interrupt)
{
    int c;
    for (out->len = 0; (c = getchar()) != EOF && c != '\n' && c != interrupt;) {
        if (out->len < sizeof out->text)
            out->text[out->len++] = (char)c;
    }
    out->len -= out->len > 0 && out->text[out->len - 1] == '\r';
    return c == EOF || c != interrupt;
}

/* Ctrl-C ends the line in place of the process, so the echo always comes back. */
static bool ask(const char *prompt, struct line *out)
{
    struct termios usual, quiet;
    if (tcgetattr(STDIN_FILENO, &usual) != 0)
        return false;
    quiet = usual;
    quiet.c_lflag &= ~(tcflag_t)(ECHO | ISIG);
    quiet.c_cc[VEOL] = usual.c_cc[VINTR];
    if (tcsetattr(STDIN_FILENO, TCSAFLUSH, &quiet) != 0)
        return false;
    (void)fputs(prompt, stderr);
    bool ok = read_line(out, usual.c_cc[VINTR]);
    (void)tcsetattr(STDIN_FILENO, TCSANOW, &usual);
    (void)fputc('\n', stderr);
    return ok;
}

/* Returns the mistake; NULL: none. */
static const char *take(const struct options *o, struct line *first, struct line *second)
{
    static const char INTERRUPTED[] = "interrupted";
    if (isatty(STDIN_FILENO) == 1) {
        if (!ask("Password: ", first))
            return INTERRUPTED;
    } else if (o->password_stdin) {
        (void)read_line(first, EOF);
    } else {
        return "no terminal to ask for a password: use --password-stdin, --generate or "
               "--no-password";
    }
    struct bytes password = bytes_of(first->text, first->len);
    if (password_mistake(password) || o->password_stdin)
        return password_mistake(password);
    if (!ask("Once more: ", second))
        return INTERRUPTED;
    return bytes_equal(password, bytes_of(second->text, second->len)) ? NULL
                                                                      : "the two passwords differ";
}

int account_password_get(const struct options *o, struct new_password *out)
{
    struct line typed[2] = {0};
    const char *mistake = NULL;
    *out = (struct new_password){0};
    if (o->no_password)
        return EXIT_OK;
    if (!o->generate)
        mistake = take(o, &typed[0], &typed[1]);
    else if (!password_make(out->made))
        mistake = "the system gives no random numbers";
    struct bytes password =
        o->generate ? bytes_of_str(out->made) : bytes_of(typed[0].text, typed[0].len);
    if (!mistake && !password_hash(password, out->hash))
        mistake = "no memory to hash the password";
    password_wipe(typed, sizeof typed);
    if (mistake)
        complain("nothing was changed: %s", mistake);
    return mistake ? EXIT_PROBLEM : EXIT_OK;
}
