# Gives each process its name. Nodes must find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/instance: {{ .Release.Name }}}
  ports: [{name: metrics, port: 9100}]
---
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-gateway
  annotations: {{ toJson .Values.gateways.service.annotations }}
spec:
  type: {{ .Values.gateways.service.type }}
  selector: {{- include "oneid.labels" (list . "gateway") | nindent 4 }}
  ports: [{name: {{ empty .Values.gateways.config.tls | ternary "http" "https" }}, port: 7080}]
{{- if .Values.podMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ .Release.Name }}
  labels: {{ toJson .Values.podMonitorLabels }}
spec:
  jobLabel: app.kubernetes.io/name # as the alert rules expect
  selector: {matchLabels: {app.kubernetes.io/instance: {{ .Release.Name }}}}
  podMetricsEndpoints:
    - port: metrics
      relabelings: [{sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance}]
{{- end }}
