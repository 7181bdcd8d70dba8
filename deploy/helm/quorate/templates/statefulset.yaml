{{- if ne (empty .Values.tls.nodeSecret) (empty .Values.tls.adminSecret) }}
{{- fail "set both tls.nodeSecret and tls.adminSecret" }}
{{- end }}
{{- if not (or .Values.tls.nodeSecret .Values.insecure) }}
{{- fail "set tls.nodeSecret and tls.adminSecret, or insecure=true to let anyone who reaches a pod read and write everything" }}
{{- end -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  labels:
    {{- include "quorate.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ .Release.Name }}
  # A node is not ready without a majority, so no pod may wait for another to be ready.
  podManagementPolicy: Parallel
  minReadySeconds: {{ .Values.minReadySeconds | int }}
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  selector:
    matchLabels:
      {{- include "quorate.nodeLabels" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "quorate.nodeLabels" . | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations: {{ toJson . }}
      {{- end }}
    spec:
      {{- include "quorate.pod" . | nindent 6 }}
      # kvd breaks off its own stop after 60 s.
      terminationGracePeriodSeconds: 70
      {{- if not .Values.spread.shareHosts }}
      # A spread constraint is not enough: if there is only one host, all pods on it are spread evenly.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  {{- include "quorate.nodeLabels" . | nindent 18 }}
      {{- end }}
      topologySpreadConstraints:
        {{- range $key, $otherwise := dict "topology.kubernetes.io/zone" .Values.spread.zones "kubernetes.io/hostname" .Values.spread.hosts }}
        - topologyKey: {{ $key }}
          maxSkew: 1
          whenUnsatisfiable: {{ $otherwise }}
          labelSelector:
            matchLabels:
              {{- include "quorate.nodeLabels" $ | nindent 14 }}
        {{- end }}
      containers:
        - name: kvd
          {{- include "quorate.container" . | nindent 10 }}
          {{- with .Values.options }}
          args:
            {{- range $name, $value := . }}
            {{- if has $name (list "join" "advertise" "advertise-peer" "advertise-resp" "listen" "peer-listen" "http" "data-dir") }}
            {{- fail (printf "options.%s: the chart sets this option" $name) }}
            {{- end }}
            - --{{ $name }}
            - {{ kindIs "string" $value | ternary $value (int64 $value) | quote }}
            {{- end }}
          {{- end }}
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - {name: KVD_ADVERTISE, value: "$(POD).{{ include "quorate.domain" . }}:7400"}
            - {name: KVD_ADVERTISE_PEER, value: "$(POD).{{ include "quorate.domain" . }}:7402"}
            - name: KVD_JOIN
              valueFrom: {configMapKeyRef: {name: {{ .Release.Name }}, key: join}}
            - name: {{ if .Values.region }}ZONE{{ else }}KVD_ZONE{{ end }}
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
            {{- if .Values.region }}
            - {name: KVD_ZONE, value: "{{ .Values.region }}/$(ZONE)"}
            {{- end }}
            - {name: KVD_INSECURE, value: {{ .Values.insecure | default false | quote }}}
            {{- if .Values.tls.nodeSecret }}
            - {name: KVD_TLS_CA, value: /run/quorate/ca.crt}
            - {name: KVD_TLS_CERT, value: /run/quorate/tls.crt}
            - {name: KVD_TLS_KEY, value: /run/quorate/tls.key}
            {{- end }}
            {{- if (.Values.redis).enabled }}
            - {name: KVD_RESP, value: "0.0.0.0:6379={{ .Values.redis.keyspace | default "redis" }}"}
            - {name: KVD_RESP_REDIRECTS, value: {{ .Values.redis.redirects | default false | quote }}}
            {{- end }}
          ports:
            - {name: client, containerPort: 7400}
            - {name: http, containerPort: 7401}
            - {name: peer, containerPort: 7402}
            {{- if (.Values.redis).enabled }}
            - {name: redis, containerPort: 6379}
            {{- end }}
          # Both pages answer in plaintext and without a user, also on a node that requires TLS.
          startupProbe:
            httpGet: {path: /healthz, port: http}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 900
          livenessProbe:
            httpGet: {path: /healthz, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            # After the loss of its volume, the pod uses up the disruption budget until the old
            # node's replicas are rebuilt.
            httpGet: {path: "/readyz?rebuilt", port: http}
            periodSeconds: 2
            timeoutSeconds: 5
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/quorate}
            {{- if .Values.tls.nodeSecret }}
            - {name: tls, mountPath: /run/quorate, readOnly: true}
      volumes:
        - name: tls
          secret: {secretName: {{ .Values.tls.nodeSecret | quote }}, defaultMode: 0440}
            {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.storage.size | quote }}}
