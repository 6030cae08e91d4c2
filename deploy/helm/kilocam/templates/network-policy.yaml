{{- with .Values.networkPolicy }}
{{- if .enabled }}
{{- if and $.Values.monitoring.serviceMonitor (not .metricsFrom) }}
{{- fail "networkPolicy.metricsFrom is empty, so Prometheus could not read the metrics: name its namespace or its pods" }}
{{- end }}
{{- $all := dict "root" $ }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "kilocam.metadata" $all | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "kilocam.selector" $all | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    # The API checks each caller. Cameras and WebRTC use UDP, on ports that change.
    - ports: [{port: 8000}, {protocol: UDP}]
    {{- if $.Values.api.restream }}
    - ports: [{port: 8554}]
    {{- end }}
    - ports: [{port: 8001}]
      from:
        - podSelector:
            matchLabels:
              {{- include "kilocam.selector" $all | nindent 14 }}
        {{- with .footageFrom }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    {{- with .metricsFrom }}
    - ports: [{port: 9464}]
      from:
        {{- toYaml . | nindent 8 }}
    {{- end }}
{{- end }}
{{- end }}
