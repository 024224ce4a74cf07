# Turns help texts into the sections of a man page. A line "=NAME" begins the help of a subcommand.
# Within a block of lines, "  TERM  text" is an item, and deeper lines continue it. A block that has
# columns of another kind is kept as it is.

function escaped(text,    i, c, out) {
    for (i = 1; i <= length(text); i++) {
        c = substr(text, i, 1)
        out = out (c in ESCAPES ? ESCAPES[c] : c)
    }
    return "\\&" out
}

function trimmed(text) {
    sub(/^ +/, "", text)
    return text
}

# A long option is followed by only one space: its term ends with the last word in capitals.
function put_item(line,    size) {
    if (match(line, /^(-[a-z], )?--?[A-Za-z-]+( [A-Z][^ a-z]*)? [a-z]/) && RLENGTH > 18)
        size = RLENGTH - 2
    else
        size = match(line, /  /) ? RSTART - 1 : length(line)
    print ".TP\n\\fB" escaped(substr(line, 1, size)) "\\fR"
    if (size < length(line))
        print escaped(trimmed(substr(line, size + 1)))
}

function put_block(    i, is_table, in_item) {
    for (i = 1; i <= n; i++)
        is_table = is_table || block[i] ~ /^[^ ].*   /
    for (i = 1; i <= n; i++) {
        if (is_table) {
            print (i == 1 ? ".PP\n.nf\n" : "") escaped(block[i]) (i == n ? "\n.fi" : "")
        } else if (block[i] ~ /^  [^ ]/) {
            put_item(substr(block[i], 3))
            in_item = 1
        } else if (block[i] ~ /^ /) {
            print escaped(trimmed(block[i]))
        } else {
            if (i == 1 || in_item || block[i - 1] ~ /\.$/ || block[i] ~ /^[a-z]+: /)
                print ".PP"
            print escaped(block[i])
            in_item = 0
        }
    }
    n = 0
}

BEGIN {
    ESCAPES["\\"] = "\\e"
    ESCAPES["-"] = "\\-"
    ESCAPES["'"] = "\\(aq"
    ESCAPES["`"] = "\\(ga"
}

/^=/ {
    put_block()
    print (has_commands++ ? "" : ".SH COMMANDS\n") ".SS " escaped(substr($0, 2))
    next
}

/^usage: / || (in_usage && /^   +oneid/) {
    if (!in_usage && !has_commands)
        print ".SH SYNOPSIS"
    sub(/^usage:/, "")
    print "\\fB" escaped(trimmed($0)) "\\fR\n.br"
    in_usage = 1
    next
}

in_usage {
    if (!has_commands)
        print ".SH DESCRIPTION"
    in_usage = 0
}

# The options that all commands share are described once.
/^  -/ {
    if (!has_commands)
        shared[$0] = 1
    else if ($0 in shared) {
        skips = 1
        next
    }
}

skips && /^   / { next }

{
    skips = 0
    if ($0 == "")
        put_block()
    else
        block[++n] = $0
}

END { put_block() }
