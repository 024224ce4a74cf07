"""Turns a page of the manual into steps for one shell.

A block `sh` is a step, and a block `text` right after it is its whole output. A line `<!-- test: NOTE -->`, which
readers do not see, says what a person does by hand. These notes stand before a block:

    write FILE       saves the block as FILE
    append FILE      adds the block to the end of FILE
    add FILE         adds the block's lines under its first line, or the whole block if FILE lacks that line;
                     nothing if FILE has them
    edit FILE        replaces the block's `-` lines with its `+` lines
    fails            the block's command exits with status 1
    repeat           the block's command is typed again until it succeeds
    background FILE  the block runs in a second terminal, whose screen is FILE
    shows FILE       the block is the text of FILE

These stand alone:

    wait COMMAND       waits until COMMAND succeeds
    copy WORD PATTERN  in later steps, WORD stands for the last match of PATTERN (grep -P) in the output so far

As a program, this file makes one edit: page_steps.py add|edit FILE BLOCK
"""
import pathlib
import re
import shlex
import sys

NOTE = re.compile(r"^<!-- test: (\w+) ?([^\n]*) -->\n", re.M)
PART = re.compile(NOTE.pattern + r"|^```(\w*)\n(.*?)^```\n(?:```text\n(.*?)^```\n)?", re.M | re.S)
# The pauses grow, because many failed sign-ins would lock an account.
PATIENTLY = """patiently() {
    local pause output
    for pause in 0.5 1 2 4 8 16 32 64; do
        if output=$(eval "$1" 2>&1); then echo "$output"; return; fi
        sleep $pause
    done
    eval "$1"
}
"""


def added(text, block):
    first, _, rest = block.partition("\n")
    if rest and f"\n{rest}" in text:
        return text
    key = f"\n{first}\n"
    return f"\n{text}".replace(key, f"\n{block}", 1)[1:] if key in f"\n{text}" else text + block


def edited(text, diff):
    old, new = ("".join(line[1:] for line in diff.splitlines(keepends=True) if line[0] != other) for other in "+-")
    assert f"\n{text}".count(f"\n{old}") == 1, f"the file does not have these lines once:\n{old}"
    return f"\n{text}".replace(f"\n{old}", f"\n{new}")[1:]


def file_step(verb, file, block):
    if verb in ("add", "edit"):
        return shlex.join([sys.executable, str(pathlib.Path(__file__).resolve()), verb, file, block]) + "\n"
    return f"printf %s {shlex.quote(block)} {'>' if verb == 'write' else '>>'} {file}\n"


def command_step(verb, file, block, copied):
    quoted = shlex.quote(block)
    for word in copied:
        quoted = quoted.replace(word, f"'\"${word}\"'")
    forms = {None: block if quoted == shlex.quote(block) else f"eval {quoted}\n",
             "fails": f"status=0; eval {quoted} || status=$?; [ $status = 1 ]\n",
             "repeat": f"patiently {quoted}\n",
             "background": f"{block.strip()} >{file} 2>&1 &\npatiently 'grep . {file}'\n"}
    assert verb in forms, f"unknown note: {verb}"
    return forms[verb]


def steps_of(page):
    """Returns pairs of commands and their expected output."""
    assert not re.search("```|<!-- *test", PART.sub("", page)), "a block or a note of the page is malformed"
    steps, copied, verb, file, paragraph = [], [], None, None, ""
    for part in PART.finditer(page):
        note, argument, kind, block, output = part.groups("")
        if note == "wait":
            steps.append((f"patiently {shlex.quote(argument)} >/dev/null\n", ""))
        elif note == "copy":
            word, pattern = argument.split(" ", 1)
            copied.append(word)
            steps.append((f'{word}=$(grep -aoP {shlex.quote(pattern)} "$TRANSCRIPT" | tail -n 1)\n', ""))
        elif note:
            assert verb is None, f"the note {verb} has no block"
            verb, file, paragraph = note, argument, page[:part.start()].rstrip().rpartition("\n\n")[2]
        else:
            if verb in ("write", "append", "add", "edit"):
                assert f"`{file}`" in paragraph, f"the page does not name {file} before its block"
                steps.append((file_step(verb, file, block), output))
            elif verb == "shows":
                steps.append((f"cat {file}\n", block))
            else:
                assert kind == "sh", "a block of the page is neither a step nor its output"
                steps.append((command_step(verb, file, block, copied), output))
            verb = None
    assert verb is None, f"the note {verb} has no block"
    return steps


if __name__ == "__main__":
    change, path = {"add": added, "edit": edited}[sys.argv[1]], pathlib.Path(sys.argv[2])
    path.write_text(change(path.read_text(encoding="utf-8"), sys.argv[3]), encoding="utf-8")
