{{- /*
Renders nothing. It fails if the hosts are in several zones and the nodes would not learn theirs.
Three pods each hold a replica anyway. Listing hosts needs a right of its own, so it comes last.
*/}}
{{- $label := "topology.kubernetes.io/zone" }}
{{- $check := and (gt (int .Values.replicas) 3) (not .Values.spread.skipZoneCheck) (semverCompare "<1.35.0-0" .Capabilities.KubeVersion.Version) }}

{{- if $check }}
{{- /* A feature gate or a webhook may set the label. */}}
{{- if dig "metadata" "labels" $label "" (lookup "v1" "Pod" .Release.Namespace (print .Release.Name "-0")) }}
{{- $check = false }}
{{- end }}
{{- end }}

{{- if $check }}
{{- $zones := list }}
{{- range (lookup "v1" "Node" "" "").items }}
{{- $labels := .metadata.labels | default dict }}
{{- $zone := get $labels $label }}
{{- range $key, $value := $.Values.nodeSelector }}
{{- if ne (get $labels $key) $value }}
{{- $zone = "" }}
{{- end }}
{{- end }}
{{- $zones = append $zones $zone | compact | uniq }}
{{- end }}
{{- if gt (len $zones) 1 }}
{{- fail (printf "the hosts are in %d zones, but Kubernetes before 1.35 does not give pods the label %s, so one zone could hold most replicas of a partition: upgrade Kubernetes, keep to 3 pods, or set spread.skipZoneCheck=true if your pods get the label or you accept that" (len $zones) $label) }}
{{- end }}
{{- end }}
