{{- $name := include "synod.name" . -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "synod.labels" . | nindent 4 }}
spec:
  serviceName: {{ $name }}-members
  replicas: {{ int .Values.replicas }}
  # No member is ready without a quorum, so the pods must not wait for each other. Updates still go one pod at a time.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "synod.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- merge (include "synod.selector" . | fromYaml) (.Values.podLabels | default dict) | toYaml | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      serviceAccountName: {{ $name }}
      # A Service named synod would otherwise define variables with the prefix of the server's own settings.
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ int .Values.terminationGracePeriodSeconds }}
      securityContext:
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault}
        fsGroupChangePolicy: OnRootMismatch
        {{- range $key, $id := .Values.podSecurityContext }}
        {{- if $id }}
        {{ $key }}: {{ int $id }}
        {{- end }}
        {{- end }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ quote . }}
        {{- end }}
      {{- end }}
      {{- range $key := list "nodeSelector" "tolerations" "topologySpreadConstraints" "priorityClassName" "affinity" }}
      {{- with get $.Values $key }}
      {{ $key }}: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- end }}
      {{- if not .Values.affinity }}
      {{- $selector := dict "matchLabels" (include "synod.selector" . | fromYaml) }}
      {{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $selector }}
      affinity:
        podAntiAffinity:
          {{- if eq .Values.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - {{ toJson $term }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm: {{ toJson $term }}
          {{- end }}
      {{- end }}
      containers:
        - name: synod
          image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [sh, /etc/synod/scripts/start.sh]
          args: {{- concat (include "synod.flags" . | splitList "\n") (.Values.extraArgs | default list) | toYaml | nindent 12 }}
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            - {name: DATA_DIR, value: /var/lib/synod/data}
            - {name: PEER_URL, value: {{ include "synod.peerURL" . | quote }}}
            - {name: CLUSTER_TOKEN, value: "{{ .Release.Namespace }}/{{ $name }}"}
            - {name: LEAVE_SECONDS, value: {{ sub (int .Values.terminationGracePeriodSeconds) 30 | quote }}}
            - {name: JOIN, valueFrom: {configMapKeyRef: {name: {{ $name }}, key: join}}}
            - {name: BOOTSTRAP_EXPECT, valueFrom: {configMapKeyRef: {name: {{ $name }}, key: bootstrap-expect}}}
            # These are variables, because an image of release 0.4 would refuse the flags.
            - {name: SYNOD_CLUSTER_SIZE_FILE, value: /etc/synod/scripts/bootstrap-expect}
            - {name: SYNOD_DEAD_MEMBER_TIMEOUT, value: {{ .Values.deadMemberTimeout | default "5m" | quote }}}
            {{- if not .Values.tls.peers.enabled }}
            # An image of release 0.5 would refuse this flag.
            - {name: SYNOD_PEER_SECRET_FILE, value: /etc/synod/peer-secret/secret}
            {{- end }}
            - {name: RESTORE_FROM, valueFrom: {configMapKeyRef: {name: {{ $name }}, key: restore-from}}}
            - {name: RESTORE_TO, valueFrom: {configMapKeyRef: {name: {{ $name }}, key: restore-to}}}
            - {name: RESTORE_TIMELINE, valueFrom: {configMapKeyRef: {name: {{ $name }}, key: restore-timeline}}}
            {{- with .Values.backup.s3.secretName }}
            {{- range $key := list "AWS_ACCESS_KEY_ID" "AWS_SECRET_ACCESS_KEY" }}
            - {name: {{ $key }}, valueFrom: {secretKeyRef: {name: {{ quote $.Values.backup.s3.secretName }}, key: {{ $key }}}}}
            {{- end }}
            {{- end }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - {name: peers, containerPort: 2380}
            - {name: metrics, containerPort: 2381}
            {{- range include "synod.clientPorts" . | fromJsonArray }}
            - {name: {{ .name }}, containerPort: {{ .port }}, protocol: {{ .protocol }}}
            {{- end }}
          lifecycle:
            preStop:
              exec:
                command: [sh, /etc/synod/scripts/pre-stop.sh]
          # A member responds only after it has found its cluster and has verified or repaired its store.
          startupProbe:
            httpGet: {path: /livez, port: metrics}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 720
          livenessProbe:
            httpGet: {path: /livez, port: metrics}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            periodSeconds: 5
            timeoutSeconds: 5
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          {{- with .Values.resources }}
          resources: {{- toYaml . | nindent 12 }}
          {{- end }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/synod}
            - {name: scripts, mountPath: /etc/synod/scripts, readOnly: true}
            {{- range $side := list "peers" "clients" }}
            {{- if (get $.Values.tls $side).enabled }}
            - {name: tls-{{ $side }}, mountPath: /etc/synod/tls/{{ $side }}, readOnly: true}
            {{- end }}
            {{- end }}
            {{- if not .Values.tls.peers.enabled }}
            - {name: peer-secret, mountPath: /etc/synod/peer-secret, readOnly: true}
            {{- end }}
            {{- if .Values.backup.claimName }}
            - {name: backups, mountPath: /backups}
            {{- end }}
            {{- if .Values.backup.keySecretName }}
            - {name: backup-key, mountPath: /etc/synod/backup-key, readOnly: true}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: scripts
          configMap: {name: {{ $name }}}
        {{- range $side := list "peers" "clients" }}
        {{- $tls := get $.Values.tls $side }}
        {{- if $tls.enabled }}
        - name: tls-{{ $side }}
          secret:
            secretName: {{ $tls.secretName | default (printf "%s-%s-tls" $name $side) | quote }}
            # This is 0440.
            defaultMode: 288
            # With the keys listed, a missing one is reported in the pod's events.
            items:
              - {key: tls.crt, path: tls.crt}
              - {key: tls.key, path: tls.key}
              {{- if or (eq $side "peers") $tls.requireCertificates }}
              - {key: ca.crt, path: ca.crt}
              {{- end }}
              {{- if and (eq $side "clients") (has "zookeeper" $.Values.apis) }}
              - {key: tls-combined.pem, path: tls-combined.pem}
              {{- end }}
        {{- end }}
        {{- end }}
        {{- if not .Values.tls.peers.enabled }}
        - name: peer-secret
          secret:
            secretName: {{ .Values.peerSecretName | default (printf "%s-peers" $name) | quote }}
            defaultMode: 288
            items: [{key: secret, path: secret}]
        {{- end }}
        {{- with .Values.backup.claimName }}
        - name: backups
          persistentVolumeClaim: {claimName: {{ quote . }}}
        {{- end }}
        {{- with .Values.backup.keySecretName }}
        - name: backup-key
          secret: {secretName: {{ quote . }}, defaultMode: 288, items: [{key: key.txt, path: key.txt}]}
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ quote .Values.persistence.size }}}
