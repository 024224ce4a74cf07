{{- range $component, $flag := dict "node" "-n" "router" "-r" }}
{{- $values := get $.Values (print $component "s") }}
{{- $command := list (print "oneid-" $component) "-c" "cluster.yml" $flag "$(ID)" }}
{{- $storage := dict "size" "20Gi" "class" $.Values.nodes.storage.class }}
{{- if not (include "oneid.seesCluster" $) }}{{ $storage = dict "size" "10Gi" }}{{ end }}
{{- /* Kubernetes refuses any change of a claim's template, so an installed one outranks the defaults. */}}
{{- $installed := lookup "apps/v1" "StatefulSet" $.Release.Namespace (print $.Release.Name "-" $component) }}
{{- range dig "spec" "volumeClaimTemplates" list $installed }}
  {{- $storage = dict "size" .spec.resources.requests.storage "class" .spec.storageClassName }}
{{- end }}
{{- range $key, $value := $values.storage }}
  {{- if not (kindIs "invalid" $value) }}{{ $_ := set $storage $key $value }}{{ end }}
{{- end }}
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
        resources: {requests: {storage: {{ $storage.size }}}}
        {{- with $storage.class }}
        storageClassName: {{ quote . }}
        {{- end }}
{{- end }}
