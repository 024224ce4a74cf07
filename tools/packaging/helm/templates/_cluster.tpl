{{/* The host name of a process. Takes (list $ COMPONENT ID). */}}
{{- define "oneid.host" -}}
{{- $ := first . -}}
{{ $.Release.Name }}-{{ index . 1 }}-{{ last . }}.{{ $.Release.Name }}.{{ $.Release.Namespace }}.svc.{{ $.Values.clusterDomain }}
{{- end }}

{{/* Empty under `helm template` and Argo CD. They cannot see the installed claims, which Kubernetes cannot change.
     Helm itself must be allowed to list Secrets, and even an empty list is an answer. */}}
{{- define "oneid.seesCluster" }}{{ if lookup "v1" "Secret" .Release.Namespace "" }}true{{ end }}{{ end }}

{{/* For `--set KEY=null`, Helm itself removes only the keys that have a default. */}}
{{- define "oneid.dropNulls" }}
{{- range $key, $value := . }}{{ if kindIs "invalid" $value }}{{ $_ := unset $ $key }}{{ end }}{{ end }}
{{- end }}

{{/* Makes the text of a saved YAML file fit to continue another file. */}}
{{- define "oneid.savedSchema" -}}
{{- if not (kindIs "string" .) }}{{ fail "schema must be text, because Helm sorts maps: use --set-file schema=schema.yml" }}{{ end }}
{{- if contains "\x00" . }}{{ fail "schema seems to be in UTF-16: save it as UTF-8" }}{{ end }}
{{- $text := regexReplaceAll `\r\n?` (trimPrefix "\ufeff" .) "\n" }}
{{- $comments := `(?:[ \t]*(?:#.*)?\n)*` }}
{{- $text = regexReplaceAll (printf `^(%s)(?:%%YAML.*\n%s)?---(?:[ \t]+|\n)` $comments $comments) $text "${1}" }}
{{- $text = regexReplaceAll (printf `\n(?:(?:\.\.\.|---)(?:[ \t]+(?:#.*)?)?\n%s)+$` $comments) (print $text "\n") "\n\n" | trimSuffix "\n" }}
{{- with (fromYaml $text).Error }}{{ fail (print "schema is not a YAML map in UTF-8. Correct the file, or save it as UTF-8: " .) }}{{ end }}
{{- if regexMatch `(?m)^(---|\.\.\.)(\s|$)` $text }}{{ fail "schema has several YAML documents: remove the --- or ... between them" }}{{ end }}
{{- $first := regexFind `(?m)^ *[^#\s]` $text }}
{{- if hasSuffix "{" $first }}{{ fail "schema is in braces, like JSON: begin a line with each top-level key, as `oneidctl schema show` does" }}{{ end }}
{{- regexReplaceAll (printf `(?m)^ {0,%d}` (regexFind "^ *" $first | len)) $text "" }}
{{- end }}

{{/* The value `schema`, or else the installed one, or else retail.yml. A key under `config` replaces its section. */}}
{{- define "oneid.schema" -}}
{{- if .Values.schema }}
  {{- include "oneid.savedSchema" .Values.schema }}
{{- else if not .Values.config.identities }}
  {{- $text := .Files.Get "retail.yml" }}
  {{- if or .Values.config.events .Values.config.traits }}
    {{- /* The shipped tables are bound to the shipped fields and traits. */}}
    {{- $text = regexReplaceAll `(?m)^tables:\n( .*\n)*` $text "" }}
  {{- end }}
  {{- $others := keys .Values.config }}
  {{- with lookup "v1" "ConfigMap" .Release.Namespace .Release.Name | dig "data" "cluster.yml" "" }}
    {{- $parts := splitList "\n# The value `schema`:\n" . }}
    {{- $text = last $parts }}
    {{- if eq (len $parts) 1 }}
      {{- /* The chart of 0.5 wrote no such line. Its other keys are sorted, and only these can follow `sources`. */}}
      {{- $text = regexFind "(?ms)^sources:.*" . }}
      {{- $others = concat $others (list "sources" "transport" "webhook_targets" "webhooks") }}
    {{- end }}
  {{- end }}
  {{- range $others }}{{ $text = regexReplaceAll (printf `(?m)^%s:.*\n([ -].*\n)*` (regexQuoteMeta .)) $text "" }}{{ end }}
  {{- $text }}
{{- end }}
{{- end }}

{{/* The cluster file without its schema. Helm sorts maps, so the values list a feed's queries, and this joins them. */}}
{{- define "oneid.settings" -}}
{{- $settings := deepCopy . }}
{{- $maps := dict }}
{{- range $feed := $settings.feeds }}
  {{- if kindIs "slice" $feed.queries }}
    {{- $pairs := list }}
    {{- range $feed.queries }}{{ $pairs = append $pairs (toJson . | trimPrefix "{" | trimSuffix "}") }}{{ end }}
    {{- $mark := printf "QUERIES_%d_HERE" (len $maps) }}
    {{- $_ := set $maps $mark (printf "{%s}" (join ", " $pairs)) }}
    {{- $_ := set $feed "queries" $mark }}
  {{- else if and (kindIs "map" $feed.queries) (gt (len $feed.queries) 1) }}
    {{- fail (printf "feed %s: Helm would sort its queries, which load in order. Write a list: queries: [members: members.yml, orders: orders.yml]" $feed.name) }}
  {{- end }}
{{- end }}
{{- $text := toYaml $settings }}
{{- range $mark, $map := $maps }}{{ $text = replace $mark $map $text }}{{ end }}
{{- $text }}
{{- end }}

{{/* The files of /etc/oneid. The schema stays text, because Helm would sort its keys. */}}
{{- define "oneid.files" -}}
{{- $own := dict "data" "/var/lib/oneid" "security" (dict "keys" "./keys" "allowed" "./trust/allowed") }}
{{- range $component, $port := dict "node" 7101 "router" 7001 "gateway" 7080 }}
  {{- $values := get $.Values (print $component "s") }}
  {{- $config := $values.config | default dict }}
  {{- include "oneid.dropNulls" $config }}
  {{- $list := list }}
  {{- range $id := untilStep 1 (add1 $values.count | int) 1 }}
    {{- $entry := dict "id" $id "bind" "0.0.0.0" "metrics" "0.0.0.0:9100" }}
    {{- $scheme := "tcp" }}
    {{- if eq $component "gateway" }}
      {{- $scheme = ternary "http" "https" (empty $config.tls) }}
      {{- $_ := set $entry "allow_plain_http" (empty $config.tls) }}
    {{- end }}
    {{- $_ := set $entry "listen" (printf "%s://%s:%d" $scheme (include "oneid.host" (list $ $component $id)) $port) }}
    {{- $entry = mergeOverwrite $entry (deepCopy $config) (dig "byId" (toString $id) dict $values) }}
    {{- if and $values.proxies $entry.console }}
      {{- $console := kindIs "map" $entry.console | ternary $entry.console dict }}
      {{- /* With `user_header` a proxy can be any account, so such a console must list its own. */}}
      {{- if not $console.user_header }}{{ $_ := set $entry "console" (merge dict $console (pick $values "proxies")) }}{{ end }}
    {{- end }}
    {{- /* A console without `roles` has an admin's key, so it can train. */}}
    {{- $isAdmin := and $entry.console (not (contains "\"roles\":" (toJson $entry.console))) }}
    {{- if and $isAdmin (not (hasKey $entry "train")) }}{{ $_ := set $entry "train" true }}{{ end }}
    {{- $list = append $list $entry }}
  {{- end }}
  {{- if $list }}{{ $_ := set $own (print $component "s") $list }}{{ end }}
{{- end }}
{{- include "oneid.dropNulls" .Values.config }}
{{- range keys $own }}
  {{- if hasKey $.Values.config . }}{{ fail (printf "config.%s is written by the chart: remove it from your values" .) }}{{ end }}
{{- end }}
{{- $defaults := dict "cluster" .Release.Name "sources" "./trust/sources.yml" "accounts" "./keys/accounts.yml" -}}
cluster.yml: |
  {{- mergeOverwrite $defaults .Values.config $own | include "oneid.settings" | nindent 2 }}
  # The value `schema`:
  {{- include "oneid.schema" . | nindent 2 }}
readyz: |
  {{- range until (int .Values.nodes.count) }}
  url = http://{{ include "oneid.host" (list $ "node" (add1 .)) }}:9100/readyz
  {{- end }}
{{- with .Values.files }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{- define "oneid.backupUrl" -}}
{{- $url := .Values.backup.url | default "" | trimPrefix "file://" }}
{{- $isOnClaim := and .Values.backup.claim (hasPrefix "/var/backups/oneid/" (print (clean $url) "/")) }}
{{- if and $url (not (hasPrefix "s3://" $url)) (not $isOnClaim) }}
  {{- fail "backup.url must be s3://BUCKET/PREFIX: a folder would end with its pod. For a volume, set only backup.claim" }}
{{- end -}}
{{ .Values.backup.url | default (.Values.backup.claim | empty | ternary "" "/var/backups/oneid/archive") }}
{{- end }}

{{/* The archive's folder, if it is on backup.claim. */}}
{{- define "oneid.archiveFolder" -}}
{{- $url := include "oneid.backupUrl" . | trimPrefix "file://" }}
{{- if hasPrefix "/" $url }}{{ $url }}{{ end }}
{{- end }}
