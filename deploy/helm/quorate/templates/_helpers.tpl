{{/* The DNS name of the headless Service. Each pod's name is one label below it. */}}
{{- define "quorate.domain" -}}
{{ .Release.Name }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* HOST:PORT of all pods, with commas. Takes (list $ PORT). */}}
{{- define "quorate.addresses" -}}
{{- $root := first . }}
{{- range $ordinal := until (int $root.Values.replicas) }}
{{- if $ordinal }},{{ end }}{{ $root.Release.Name }}-{{ $ordinal }}.{{ include "quorate.domain" $root }}:{{ last $ }}
{{- end }}
{{- end }}

{{- define "quorate.labels" -}}
app.kubernetes.io/name: quorate
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* Selects the nodes' pods, and not those that run kvctl. */}}
{{- define "quorate.nodeLabels" -}}
{{ include "quorate.labels" . }}
app.kubernetes.io/component: node
{{- end }}

{{/* What all pods have in common. */}}
{{- define "quorate.pod" -}}
automountServiceAccountToken: false
# A Service named kvd or kvctl would otherwise set variables that these programs read.
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: 7400
  runAsGroup: 7400
  fsGroup: 7400
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- range $key := list "imagePullSecrets" "nodeSelector" "tolerations" }}
{{- with get $.Values $key }}
{{ $key }}: {{ toJson . }}
{{- end }}
{{- end }}
{{- end }}

{{/* What all containers have in common. */}}
{{- define "quorate.container" -}}
image: {{ required "set image to the image that you built and pushed" .Values.image | quote }}
securityContext:
  readOnlyRootFilesystem: true
  allowPrivilegeEscalation: false
  capabilities: {drop: [ALL]}
{{- end }}

{{/* A pod that runs a bash script with kvctl as admin. Takes (list $ COMPONENT SCRIPT). */}}
{{- define "quorate.kvctlPod" -}}
{{- $component := index . 1 }}
{{- $script := last . }}
{{- /* The admin pod restores. It gets the claim only without a CronJob: most volumes serve one host. */}}
{{- $backup := and (has $component (list "admin" "backup")) (first .).Values.backup | default dict }}
{{- $claim := and (or (eq $component "backup") (not $backup.schedule)) $backup.claim }}
{{- with first . -}}
metadata:
  labels:
    {{- include "quorate.labels" . | nindent 4 }}
    app.kubernetes.io/component: {{ $component }}
spec:
  {{- include "quorate.pod" . | nindent 2 }}
  {{- if or $backup.serviceAccount $backup.serviceAccountAnnotations }}
  serviceAccountName: {{ $backup.serviceAccount | default (print .Release.Name "-backup") | quote }}
  {{- end }}
  restartPolicy: {{ eq $component "admin" | ternary "Always" "Never" }}
  containers:
    - name: kvctl
      {{- include "quorate.container" . | nindent 6 }}
      command:
        - bash
        - -c
        - |
          {{- $script | trim | nindent 10 }}
      resources:
        requests: {cpu: 50m, memory: 128Mi}
        limits: {memory: 512Mi}
      {{- with $backup.secret }}
      envFrom: [{secretRef: {name: {{ quote . }}}}]
      {{- end }}
      env:
        - {name: RELEASE, value: {{ .Release.Name | quote }}}
        - {name: DOMAIN, value: {{ include "quorate.domain" . | quote }}}
        {{- with $backup.encryptTo }}
        - {name: KVCTL_ENCRYPT_TO, value: {{ quote . }}}
        {{- end }}
        - {name: PODS, value: {{ .Values.replicas | quote }}}
        - {name: KVCTL_ENDPOINTS, value: {{ include "quorate.addresses" (list . 7400) | quote }}}
        {{- if .Values.tls.adminSecret }}
        - {name: KVCTL_CACERT, value: /run/quorate/ca.crt}
        - {name: KVCTL_CERT, value: /run/quorate/tls.crt}
        - {name: KVCTL_KEY, value: /run/quorate/tls.key}
        {{- end }}
      volumeMounts:
        - {name: scratch, mountPath: /var/tmp}
        {{- if .Values.tls.adminSecret }}
        - {name: tls, mountPath: /run/quorate, readOnly: true}
        {{- end }}
        {{- if $claim }}
        - {name: backup, mountPath: /backup}
        {{- end }}
  volumes:
    # A large export is sorted here.
    - {name: scratch, emptyDir: {}}
    {{- if $claim }}
    - {name: backup, persistentVolumeClaim: {claimName: {{ quote $claim }}}}
    {{- end }}
    {{- if .Values.tls.adminSecret }}
    - name: tls
      secret: {secretName: {{ .Values.tls.adminSecret | quote }}, defaultMode: 0440}
    {{- end }}
{{- end }}
{{- end }}
