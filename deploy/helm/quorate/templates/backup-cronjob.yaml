{{- if (.Values.backup).schedule }}
{{- $backup := .Values.backup }}
{{- if eq (empty $backup.url) (empty $backup.claim) }}
{{- fail "backup.schedule needs either backup.url or backup.claim" }}
{{- end }}
{{- $url := $backup.url | default (print "/backup/" .Release.Name) | replace "'" `'\''` | squote }}
{{- $keep := required "set backup.keepFor, for example to 14d" $backup.keepFor }}
{{- $script := printf "trap 'exit 143' TERM\nkvctl backup create %s &\nwait $!\ncode=$?\n" $url }}
{{- $script = printf "%scase $code in 0 | 12) kvctl backup prune %s --keep-for %s || exit ;; esac\nexit $code" $script $url $keep }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ .Release.Name }}-backup
  labels:
    {{- include "quorate.labels" . | nindent 4 }}
spec:
  schedule: {{ $backup.schedule | quote }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      activeDeadlineSeconds: {{ $backup.deadlineSeconds | default 82800 | int64 }}
      # An incomplete backup is not repeated.
      podFailurePolicy:
        rules: [{action: FailJob, onExitCodes: {operator: In, values: [12]}}]
      template:
        {{- include "quorate.kvctlPod" (list . "backup" $script) | nindent 8 }}
{{- end }}
