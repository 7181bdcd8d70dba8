# A rollback runs the hook as it was rendered for the old revision, so the script must not depend on
# the number of pods at the time of rendering, only on the number that is wanted.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-resize
  labels:
    {{- include "quorate.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade,pre-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 0
  template:
    {{- include "quorate.kvctlPod" (list . "resize" (.Files.Get "files/resize.sh")) | nindent 4 }}
