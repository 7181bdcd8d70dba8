# Where people run kvctl. A node's certificate names no user, and the nodes do not get admin's key.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ .Release.Name }}-admin
  labels:
    {{- include "quorate.labels" . | nindent 4 }}
spec:
  selector:
    matchLabels:
      {{- include "quorate.labels" . | nindent 6 }}
      app.kubernetes.io/component: admin
  template:
    {{- include "quorate.kvctlPod" (list . "admin" "trap 'exit 0' TERM; sleep infinity & wait") | nindent 4 }}
