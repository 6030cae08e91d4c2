{{/* The pod of one role; takes a dict with `root` and `role`. Each pod is one `kilocam up`. */}}
{{- define "kilocam.pod" -}}
{{- $values := .root.Values -}}
{{- $own := get $values .role -}}
metadata:
  labels:
    {{- include "kilocam.selector" . | nindent 4 }}
  annotations:
    checksum/settings: {{ sha256sum $values.settings | quote }}
    {{- with $own.podAnnotations }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  # The variables for services would begin with KILOCAM_, like settings.
  enableServiceLinks: false
  automountServiceAccountToken: false
  # Recorders hand over their cameras and seal their files; API servers finish their requests.
  terminationGracePeriodSeconds: 120
  {{- with $values.serviceAccountName }}
  serviceAccountName: {{ quote . }}
  {{- end }}
  {{- with $values.image.pullSecrets }}
  imagePullSecrets:
    {{- range . }}
    - name: {{ quote . }}
    {{- end }}
  {{- end }}
  {{- with pick $own "nodeSelector" "tolerations" "affinity" "priorityClassName" }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
  topologySpreadConstraints:
    - topologyKey: kubernetes.io/hostname
      maxSkew: 1
      whenUnsatisfiable: ScheduleAnyway
      labelSelector:
        matchLabels:
          {{- include "kilocam.selector" . | nindent 10 }}
  securityContext:
    runAsNonRoot: true
    runAsUser: 10001
    runAsGroup: 10001
    fsGroup: 10001
    # Otherwise each start would change the mode of all footage, and of files with secrets.
    fsGroupChangePolicy: OnRootMismatch
    seccompProfile: {type: RuntimeDefault}
  containers:
    - {{ include "kilocam.container" . | indent 6 | trim }}
  volumes:
    - name: keys
      secret:
        secretName: {{ quote $values.secrets.keyFile.name }}
        defaultMode: 288 # 0440
        items: [{key: {{ quote $values.secrets.keyFile.key }}, path: keys.json}]
    - name: settings
      secret:
        secretName: {{ $values.secrets.settings.name | default (printf "%s-settings" (include "kilocam.name" .root)) | quote }}
        defaultMode: 288
        items: [{key: {{ quote $values.secrets.settings.key }}, path: kilocam.toml}]
    - {name: tmp, emptyDir: {}}
    {{- if not $own.volume }}
    - {name: data, emptyDir: {}}
    {{- end }}
    {{- if include "kilocam.hasModelVolume" . }}
    - {name: models, persistentVolumeClaim: {claimName: {{ quote $values.models.claim }}}}
    {{- end }}
    {{- with $own.extraVolumes }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end -}}

{{- define "kilocam.hasModelVolume" -}}
{{- if and (.root.Values.models).claim (has .role (list "api" "analyst")) }}true{{ end -}}
{{- end -}}

{{- define "kilocam.container" -}}
{{- $image := .root.Values.image -}}
{{- $own := get .root.Values .role -}}
name: kilocam
image: {{ printf "%s:%s" $image.repository ($image.tag | default .root.Chart.AppVersion) | quote }}
imagePullPolicy: {{ $image.pullPolicy }}
args:
  - up
  - --roles={{ eq .role "outputs" | ternary "streams" .role }}
  - --config=/etc/kilocam/settings/kilocam.toml
  - --data=/data
env:
  {{- include "kilocam.env" . | nindent 2 }}
ports:
  - {name: metrics, containerPort: 9464}
  {{- if eq .role "api" }}
  - {name: http, containerPort: 8000}
  {{- if $own.restream }}
  - {name: rtsp, containerPort: 8554}
  {{- end }}
  {{- else if eq .role "recorder" }}
  - {name: footage, containerPort: 8001}
  {{- end }}
# The supervisor replaces failed processes itself. So a pod is restarted only if nothing answers,
# and never because database, queue or disk have trouble.
startupProbe:
  httpGet: {path: /healthz, port: metrics}
  periodSeconds: 2
  timeoutSeconds: 5
  failureThreshold: 150
livenessProbe:
  httpGet: {path: /healthz, port: metrics}
  periodSeconds: 15
  timeoutSeconds: 10
  failureThreshold: 6
readinessProbe:
  {{- if eq .role "api" }}
  # Live view and playback work without database and queue, so /readyz would be wrong here.
  httpGet: {path: /servingz, port: http}
  {{- else }}
  httpGet: {path: /readyz, port: metrics}
  {{- end }}
  periodSeconds: 5
  timeoutSeconds: 5
{{- with $own.resources }}
resources:
  {{- toYaml . | nindent 2 }}
{{- end }}
securityContext:
  readOnlyRootFilesystem: true
  allowPrivilegeEscalation: false
  capabilities: {drop: [ALL]}
volumeMounts:
  - {name: data, mountPath: /data}
  {{- if include "kilocam.hasModelVolume" . }}
  - {name: models, mountPath: /data/cache}
  {{- end }}
  - {name: tmp, mountPath: /tmp}
  - {name: keys, mountPath: /etc/kilocam/keys, readOnly: true}
  - {name: settings, mountPath: /etc/kilocam/settings, readOnly: true}
  {{- with $own.extraVolumeMounts }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- end -}}
