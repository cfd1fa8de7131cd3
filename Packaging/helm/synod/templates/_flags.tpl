{{/* The flags of `synod serve`, one on each line. Kubernetes replaces $(NAME) with the container's variable. */}}
{{- define "synod.flags" -}}
{{- $host := printf "$(POD_NAME).%s" (include "synod.domain" .) -}}
{{- $tls := .Values.tls.clients.enabled -}}
{{- $mtls := and $tls .Values.tls.clients.requireCertificates -}}
{{- $files := "/etc/synod/tls/clients" -}}
--name=$(POD_NAME)
--data-dir=$(DATA_DIR)
--apis={{ join "," .Values.apis }}
--join=$(JOIN)
--bootstrap-expect=$(BOOTSTRAP_EXPECT)
--initial-cluster-token=$(CLUSTER_TOKEN)
--initial-advertise-peer-urls=$(PEER_URL)
--listen-peer-urls={{ ternary "https" "http" .Values.tls.peers.enabled }}://0.0.0.0:2380
--listen-metrics-urls=http://0.0.0.0:2381
--listen-console=
--auto-compaction-retention={{ .Values.autoCompactionRetention }}
--log-level={{ .Values.logLevel }}
--log-format=json

{{- if .Values.tls.peers.enabled }}
--peer-cert-file=/etc/synod/tls/peers/tls.crt
--peer-key-file=/etc/synod/tls/peers/tls.key
--peer-trusted-ca-file=/etc/synod/tls/peers/ca.crt
--peer-client-cert-auth
{{- /* All members share one certificate. This keeps out the other certificates of the same CA. */}}
--peer-cert-allowed-hostname={{ include "synod.name" . }}-0.{{ include "synod.domain" . }}
{{- end }}

{{- if has "etcd" .Values.apis }}
--listen-client-urls={{ ternary "https" "http" $tls }}://0.0.0.0:2379
--advertise-client-urls={{ ternary "https" "http" $tls }}://{{ $host }}:2379
{{- if $tls }}
--cert-file={{ $files }}/tls.crt
--key-file={{ $files }}/tls.key
{{- end }}
{{- if $mtls }}
--trusted-ca-file={{ $files }}/ca.crt
--client-cert-auth
{{- end }}
{{- end }}

{{- if has "zookeeper" .Values.apis }}
{{- if $tls }}
--listen-zookeeper=
--listen-zookeeper-secure=0.0.0.0:2281
--zookeeper-key-store={{ $files }}/tls-combined.pem
{{- if $mtls }}
--zookeeper-trust-store={{ $files }}/ca.crt
{{- else }}
--zookeeper-client-auth=none
{{- end }}
{{- else }}
--listen-zookeeper=0.0.0.0:2181
{{- end }}
{{- end }}

{{- if has "consul" .Values.apis }}
--listen-consul-dns={{ ternary "0.0.0.0:8600" "" .Values.consulDNS }}
{{- if $tls }}
--listen-consul=
--listen-consul-https=0.0.0.0:8501
--consul-cert-file={{ $files }}/tls.crt
--consul-key-file={{ $files }}/tls.key
{{- else }}
--listen-consul=0.0.0.0:8500
{{- end }}
{{- if $mtls }}
--consul-ca-file={{ $files }}/ca.crt
{{- end }}
{{- end }}

{{- if has "chubby" .Values.apis }}
--listen-chubby=0.0.0.0:2390
{{- if $tls }}
--chubby-cert-file={{ $files }}/tls.crt
--chubby-key-file={{ $files }}/tls.key
{{- else }}
{{- /* The flag takes only an IP address, for which no certificate is valid. Without it, clients try each member. */}}
--advertise-chubby=$(POD_IP):2390
{{- end }}
{{- if $mtls }}
--chubby-ca-file={{ $files }}/ca.crt
{{- end }}
{{- end }}

{{- with .Values.backup }}
{{- if or .claimName .s3.url }}
--backup-to={{ .s3.url | default "/backups" }}
--backup-interval={{ .interval }}
--backup-keep={{ int .keep }}
--archive-interval={{ .archiveInterval | default "0s" }}
{{- /* The server's default needs no flag, which an image of release 0.4 would refuse. */}}
{{- if ne (.verifyInterval | default "24h") "24h" }}
--backup-verify-interval={{ .verifyInterval }}
{{- end }}
{{- if .keySecretName }}
--backup-key-file=/etc/synod/backup-key/key.txt
{{- end }}
{{- end }}
{{- with .s3.endpoint }}
--backup-s3-endpoint={{ . }}
{{- end }}
{{- with .s3.region }}
--backup-s3-region={{ . }}
{{- end }}
{{- end }}
{{- end -}}
