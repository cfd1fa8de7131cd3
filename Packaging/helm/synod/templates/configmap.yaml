{{- include "synod.validate" . -}}
{{- $hosts := list -}}
{{- range until (int .Values.replicas) -}}
{{- $hosts = append $hosts (printf "%s-%d.%s" (include "synod.name" $) . (include "synod.domain" $)) -}}
{{- end -}}
# What depends on `replicas` is here and not in the pod template, so that scaling restarts no member.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "synod.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "synod.labels" . | nindent 4 }}
data:
  # Each pod is listed by name, because the Service's name omits pods that do not exist at the moment. A new cluster
  # therefore forms only if all volumes are empty.
  join: {{ join "," $hosts | quote }}
  bootstrap-expect: {{ len $hosts | quote }}
  restore-from: {{ .Values.restoreFrom | quote }}
  {{- $to := .Values.restoreTo | default "" }}
  restore-to: {{ ternary $to (int64 $to) (kindIs "string" $to) | quote }}
  restore-timeline: {{ .Values.restoreTimeline | default "" | quote }}
  # An upgrade compares its own peer URL with this one.
  peer-url: {{ include "synod.peerURL" . | quote }}
  {{- (.Files.Glob "scripts/*").AsConfig | nindent 2 }}
