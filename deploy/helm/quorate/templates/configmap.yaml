# This is not in the pod template, where a new number of pods would restart them all.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}
  labels:
    {{- include "quorate.labels" . | nindent 4 }}
data:
  # `kvctl init` needs an answer from each of these. The Service's name would not do: it omits pods
  # that have not started, and those may belong to a cluster.
  join: {{ include "quorate.addresses" (list . 7402) | quote }}
