{{- $all := list (dict "component" "admin" "name" "admin" "values" .Values.admin "count" 1) }}
{{- if not .Values.restoring }}
  {{- range $id := untilStep 1 (add1 .Values.gateways.count | int) 1 }}
    {{- $all = append $all (dict "component" "gateway" "name" (print "gateway-" $id) "values" $.Values.gateways "count" 1
          "id" $id "command" (list "oneid-gateway" "-c" "cluster.yml" "-g" "$(ID)")) }}
  {{- end }}
  {{- range .Values.config.feeds }}
    {{- $all = append $all (dict "component" "feed" "name" (print "feed-" .name | lower | replace "_" "-")
          "values" $.Values.feeds "count" $.Values.feeds.count
          "command" (list "oneid-feed" "-c" "cluster.yml" "-f" .name "-m" (.metrics | default "0.0.0.0:9100"))) }}
  {{- end }}
  {{- with include "oneid.backupUrl" . }}
    {{- $all = append $all (dict "component" "backup" "name" "backup" "values" $.Values.backup "count" 1
          "command" (concat (list "oneid-backup" "run" . "--follow") $.Values.backup.options | toStrings)) }}
  {{- end }}
{{- end }}
{{- range $all }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $.Release.Name }}-{{ .name }}
  labels: {{- include "oneid.labels" (list $ .component) | nindent 4 }}
spec:
  replicas: {{ .count }}
  {{- if has .component (list "admin" "backup") }}
  strategy: {type: Recreate} # an archive has one writer
  {{- else }}
  strategy: {rollingUpdate: {maxSurge: 1, maxUnavailable: 0}}
  {{- end }}
  selector:
    matchLabels:
      {{- include "oneid.labels" (list $ .component) | nindent 6 }}
      oneid/process: {{ .name }}
  template: {{- include "oneid.pod" (set . "root" $) | nindent 4 }}
{{- end }}
