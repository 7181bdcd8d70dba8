{{- /*
Creates the cluster on pod 0, once all other pods have answered that they belong to none.
It is no post-install hook: `helm install --wait` runs those only after the pods are ready.
*/}}
{{- $init := .Release.IsInstall }}

{{- /* An upgrade that corrects a failed installation takes over its unfinished Job. */}}
{{- range (lookup "batch/v1" "Job" .Release.Namespace "").items }}
{{- if and (regexMatch (printf "^%s-init-[0-9]+$" $.Release.Name) .metadata.name) (not .status.succeeded) }}
{{- $init = true }}
{{- end }}
{{- end }}

{{- /* A volume whose pod will not start may belong to a cluster, and nobody could ask it. */}}
{{- range (lookup "v1" "PersistentVolumeClaim" .Release.Namespace "").items }}
{{- if ge (atoi (trimPrefix (printf "data-%s-" $.Release.Name) .metadata.name)) (int $.Values.replicas) }}
{{- $init = false }}
{{- end }}
{{- end }}

{{- if $init }}
apiVersion: batch/v1
kind: Job
metadata:
  # A Job's pod template cannot change, so each revision needs a name of its own.
  name: {{ .Release.Name }}-init-{{ .Release.Revision }}
  labels:
    {{- include "quorate.labels" . | nindent 4 }}
spec:
  activeDeadlineSeconds: 86400
  template:
    {{- include "quorate.kvctlPod" (list . "init" "trap 'exit 143' TERM; until kvctl init; do sleep 1; done") | nindent 4 }}
{{- end }}
