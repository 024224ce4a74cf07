{{- range $component, $flag := dict "node" "-n" "router" "-r" }}
{{- $values := get $.Values (print $component "s") }}
{{- $command := list (print "oneid-" $component) "-c" "cluster.yml" $flag "$(ID)" }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $.Release.Name }}-{{ $component }}
  labels: {{- include "oneid.labels" (list $ $component) | nindent 4 }}
spec:
  serviceName: {{ $.Release.Name }}
  replicas: {{ $values.count }}
  ordinals: {start: 1}
  podManagementPolicy: Parallel # no node gets ready alone
  selector:
    matchLabels: {{- include "oneid.labels" (list $ $component) | nindent 6 }}
  template: {{- include "oneid.pod" (dict "root" $ "component" $component "values" $values "command" $command) | nindent 4 }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: {{ $values.storage.size }}}}
        {{- with $values.storage.class }}
        storageClassName: {{ quote . }}
        {{- end }}
{{- end }}
