{{- if (.Values.redis).enabled -}}
# A Redis client knows one address, so this Service has one, and leads only to pods that are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-redis
  labels:
    {{- include "quorate.labels" . | nindent 4 }}
spec:
  selector:
    {{- include "quorate.nodeLabels" . | nindent 4 }}
  ports:
    - {name: redis, port: 6379, targetPort: redis}
{{- end }}
