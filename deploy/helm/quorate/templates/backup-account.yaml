{{- if and (.Values.backup).serviceAccountAnnotations (not .Values.backup.serviceAccount) }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ .Release.Name }}-backup
  labels:
    {{- include "quorate.labels" . | nindent 4 }}
  annotations: {{ toJson .Values.backup.serviceAccountAnnotations }}
{{- end }}
