{{/* One of `extraEnv` replaces a variable of the chart: Kubernetes refuses a name twice. */}}
{{- define "kilocam.env" -}}
{{- $env := .root.Values.extraEnv | default list -}}
{{- $replaced := dict -}}
{{- range $env }}{{ $_ := set $replaced (.name | default "" | upper) true }}{{ end -}}
{{- $own := list -}}
{{- range include "kilocam.ownEnv" . | fromYamlArray -}}
{{- if not (hasKey $replaced .name) }}{{ $own = append $own . }}{{ end -}}
{{- end -}}
{{- concat $own $env | toYaml -}}
{{- end -}}

{{/* The settings that the chart decides; variables have priority over the settings file. */}}
{{- define "kilocam.ownEnv" -}}
{{- $values := .root.Values -}}
{{- $secrets := $values.secrets -}}
- name: KILOCAM_MACHINE__NAME
  valueFrom: {fieldRef: {fieldPath: metadata.name}}
- {name: KILOCAM_HTTP__LISTEN, value: "0.0.0.0:8000"}
- {name: KILOCAM_METRICS__LISTEN, value: "0.0.0.0:9464"}
- {name: KILOCAM_SECURITY__KEY_FILE, value: /etc/kilocam/keys/keys.json}
- name: KILOCAM_DATABASE__URL
  valueFrom: {secretKeyRef: {{ toJson $secrets.database }}}
{{- range $shard, $secret := $secrets.shards }}
- name: KILOCAM_SHARD_{{ upper $shard | replace "-" "_" }}_URL
  valueFrom: {secretKeyRef: {{ toJson $secret }}}
{{- end }}
{{- range $shard, $secret := $secrets.readReplicas }}
- name: KILOCAM_{{ if eq $shard "home" }}DATABASE_{{ else }}SHARD_{{ upper $shard | replace "-" "_" }}{{ end }}_READ_URL
  valueFrom: {secretKeyRef: {{ toJson $secret }}}
{{- end }}
- name: KILOCAM_BUS__URL
  valueFrom: {secretKeyRef: {{ toJson $secrets.queue }}}
{{- if $secrets.store.name }}
- name: KILOCAM_STORAGE__COLD_ACCESS_KEY
  valueFrom: {secretKeyRef: {{ toJson (dict "name" $secrets.store.name "key" $secrets.store.accessKey) }}}
- name: KILOCAM_STORAGE__COLD_SECRET_KEY
  valueFrom: {secretKeyRef: {{ toJson (dict "name" $secrets.store.name "key" $secrets.store.secretKey) }}}
{{- end }}
{{- $size := $values.recorder.volume.size }}
- name: KILOCAM_STORAGE__MAX_SIZE
  value: {{ printf "%.2f%sB" (mulf (regexFind "[0-9]+" $size) 0.95) (regexFind "[A-Za-z]+" $size) }}
{{- if $values.ingress.enabled }}
- name: KILOCAM_HTTP__PUBLIC_URL
  value: {{ include "kilocam.publicUrl" .root | quote }}
{{- end }}
{{- if and (eq .role "api") $values.api.restream }}
- {name: KILOCAM_RTSP__LISTEN, value: "0.0.0.0:8554"}
{{- /* Behind a service, the address of a connection is often that of a node. */}}
- {name: KILOCAM_RTSP__UDP, value: "false"}
{{- end }}
{{- if eq .role "recorder" }}
{{- /* A claim stays large after a rollback to a smaller size. A limit in `extraEnv` counts as it is. */}}
{{- $hasLimit := false }}
{{- range $values.extraEnv }}{{ if eq (.name | default "" | upper) "KILOCAM_STORAGE__MAX_SIZE" }}{{ $hasLimit = true }}{{ end }}{{ end }}
{{- if not $hasLimit }}
- {name: KILOCAM_STORAGE__NEVER_SHRINK, value: "true"}
{{- end }}
- {name: KILOCAM_MACHINE__RECORDERS, value: {{ quote $values.recorder.processes }}}
- {name: KILOCAM_MACHINE__LABELS, value: {{ toJson $values.recorder.labels | quote }}}
{{- else if and (eq .role "api") $values.api.trustedProxies }}
- {name: KILOCAM_HTTP__TRUSTED_PROXIES, value: {{ toJson $values.api.trustedProxies | quote }}}
{{- end }}
{{- end -}}

{{- define "kilocam.publicUrl" -}}
{{- $host := required "ingress.host is empty: name the host of the page" .Values.ingress.host -}}
http{{ if .Values.ingress.tlsSecret }}s{{ end }}://{{ $host }}
{{- end -}}
