apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels:
    {{- include "quorate.labels" . | nindent 4 }}
spec:
  clusterIP: None
  # Nodes must find each other before they can be ready.
  publishNotReadyAddresses: true
  selector:
    {{- include "quorate.nodeLabels" . | nindent 4 }}
  ports:
    - {name: client, port: 7400}
    - {name: http, port: 7401}
    - {name: peer, port: 7402}
