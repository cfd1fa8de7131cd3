{{- if (.Values.prometheusRule).enabled }}
{{- if not .Values.serviceMonitor.enabled }}
{{- fail "prometheusRule.enabled needs serviceMonitor.enabled, whose job the rules select" }}
{{- end }}
{{- /* Each release evaluates only its own job, so that two releases do not raise the same alert. */}}
{{- $selector := printf `${1}{job="%s/%s"}` .Release.Namespace (include "synod.name" .) }}
{{- $spec := .Files.Get "alerts.yaml" | fromYaml }}
{{- range $spec.groups }}
{{- range .rules }}
{{- $_ := set . "expr" (regexReplaceAll `\b((etcd|synod|process)[_:]\w+|up)\b` .expr $selector) }}
{{- end }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "synod.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- merge (dict) (.Values.prometheusRule.labels | default dict) (include "synod.labels" . | fromYaml) | toYaml | nindent 4 }}
spec: {{- toYaml $spec | nindent 2 }}
{{- end }}
