{{- if not (or .Values.tls.peers.enabled .Values.peerSecretName) }}
{{- $name := printf "%s-peers" (include "synod.name" .) }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "synod.labels" . | nindent 4 }}
data:
  # An upgrade keeps the installed secret.
  secret: {{ dig "data" "secret" (randAlphaNum 43 | b64enc) (lookup "v1" "Secret" .Release.Namespace $name) | quote }}
{{- end }}
