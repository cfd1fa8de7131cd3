{{/* A StatefulSet's name has at most 52 characters, which also leaves room for the suffixes of the other objects. */}}
{{- define "synod.name" -}}
{{- ternary .Release.Name (printf "%s-synod" .Release.Name) (contains "synod" .Release.Name) | trunc 52 | trimSuffix "-" -}}
{{- end -}}

{{- define "synod.selector" -}}
app.kubernetes.io/name: synod
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "synod.labels" -}}
{{ include "synod.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{- end -}}

{{/* The domain below which each pod has its stable host name. */}}
{{- define "synod.domain" -}}
{{ include "synod.name" . }}-members.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{- define "synod.peerURL" -}}
{{ ternary "https" "http" .Values.tls.peers.enabled }}://$(POD_NAME).{{ include "synod.domain" . }}:2380
{{- end -}}

{{/* The ports for clients, as a JSON array. */}}
{{- define "synod.clientPorts" -}}
{{- $tls := .Values.tls.clients.enabled -}}
{{- $numbers := dict "etcd" 2379 "zookeeper" (ternary 2281 2181 $tls) "consul" (ternary 8501 8500 $tls) "chubby" 2390 -}}
{{- $ports := list -}}
{{- range .Values.apis -}}
{{- $ports = append $ports (dict "name" . "port" (get $numbers .) "protocol" "TCP") -}}
{{- end -}}
{{- if .Values.consulDNS -}}
{{- $ports = append $ports (dict "name" "dns-tcp" "port" 8600 "protocol" "TCP") -}}
{{- $ports = append $ports (dict "name" "dns-udp" "port" 8600 "protocol" "UDP") -}}
{{- end -}}
{{- toJson $ports -}}
{{- end -}}

{{/* Refuses combinations of values that would be ignored or would break the cluster. */}}
{{- define "synod.validate" -}}
{{- if eq (toString .Values.enabled) "false" -}}
{{- fail "enabled=false has no effect without `condition: synod.enabled` in a parent chart" -}}
{{- end -}}
{{- range $side := list "peers" "clients" -}}
{{- $tls := get $.Values.tls $side -}}
{{- if and $tls.enabled (not $tls.secretName) (not $.Values.tls.certManager.issuerRef.name) -}}
{{- fail (printf "tls.%s.enabled needs tls.%s.secretName or tls.certManager.issuerRef.name" $side $side) -}}
{{- end -}}
{{- if and $tls.secretName (not $tls.enabled) -}}
{{- fail (printf "tls.%s.secretName needs tls.%s.enabled" $side $side) -}}
{{- end -}}
{{- end -}}
{{- if and .Values.tls.certManager.issuerRef.name (not (or .Values.tls.peers.enabled .Values.tls.clients.enabled)) -}}
{{- fail "tls.certManager.issuerRef.name needs tls.peers.enabled or tls.clients.enabled" -}}
{{- end -}}
{{- if and .Values.peerSecretName .Values.tls.peers.enabled -}}
{{- fail "peerSecretName and tls.peers.enabled cannot be used together; remove one of them" -}}
{{- end -}}
{{- if and .Values.consulDNS (not (has "consul" .Values.apis)) -}}
{{- fail "consulDNS needs consul in apis" -}}
{{- end -}}
{{- with .Values.backup -}}
{{- if and .claimName .s3.url -}}
{{- fail "backup.claimName and backup.s3.url cannot be used together; remove one of them" -}}
{{- end -}}
{{- if and (not .s3.url) (or .s3.endpoint .s3.region .s3.secretName) -}}
{{- fail "the other values of backup.s3 need backup.s3.url" -}}
{{- end -}}
{{- if and .s3.url (not .s3.endpoint) -}}
{{- fail "backup.s3.url needs backup.s3.endpoint" -}}
{{- end -}}
{{- $hasIdentity := or ($.Values.serviceAccount | default dict).annotations (contains "AWS_" (toJson $.Values.extraEnv)) -}}
{{- if and .s3.url (not .s3.secretName) (not $hasIdentity) -}}
{{- fail "backup.s3.url needs backup.s3.secretName, or a web identity in serviceAccount.annotations or extraEnv" -}}
{{- end -}}
{{- $isChanged := or (regexMatch "[1-9]" (.archiveInterval | default "")) .keySecretName (ne (.verifyInterval | default "24h") "24h") -}}
{{- if and $isChanged (not (or .claimName .s3.url)) -}}
{{- fail "backup.archiveInterval, backup.verifyInterval and backup.keySecretName need backup.claimName or backup.s3.url" -}}
{{- end -}}
{{- end -}}
{{- if and (hasPrefix "s3://" .Values.restoreFrom) (not .Values.backup.s3.url) -}}
{{- fail "restoreFrom reads a bucket with the settings of backup.s3, so set those too" -}}
{{- end -}}
{{- if and (or .Values.restoreTo .Values.restoreTimeline) (not .Values.restoreFrom) -}}
{{- fail "restoreTo and restoreTimeline need restoreFrom" -}}
{{- end -}}
{{- if and .Values.restoreFrom (ne (int .Values.replicas) 1) -}}
{{- fail "restoreFrom needs replicas=1. Once the member has restored the backup, clear the restore values and raise replicas" -}}
{{- end -}}
{{- $installed := dig "data" "peer-url" "" (lookup "v1" "ConfigMap" .Release.Namespace (include "synod.name" .)) -}}
{{- if and $installed (ne $installed (include "synod.peerURL" .)) -}}
{{- fail (printf "tls.peers.enabled and clusterDomain cannot change, because the members know each other as %s. Restore a backup into a new release instead" $installed) -}}
{{- end -}}
{{- end -}}
