# shellcheck shell=bash
# Bash completion for oneidctl. The program names the candidates; without any, bash offers files.
_oneidctl() {
    local program=${COMP_WORDS[0]/#\~\//$HOME/}
    mapfile -t COMPREPLY < <("$program" --complete "${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null)
}
complete -o default -F _oneidctl oneidctl
