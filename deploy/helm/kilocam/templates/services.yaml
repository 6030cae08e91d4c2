{{- $api := dict "root" $ "role" "api" }}
{{- $all := dict "root" $ }}
apiVersion: v1
kind: Service
metadata:
  {{- include "kilocam.metadata" $api | nindent 2 }}
spec:
  type: {{ .Values.api.service.type }}
  selector:
    {{- include "kilocam.selector" $api | nindent 4 }}
  ports:
    - {name: http, port: {{ .Values.api.service.port }}, targetPort: http}
    {{- if .Values.api.restream }}
    - {name: rtsp, port: 8554, targetPort: rtsp}
    {{- end }}
---
# All pods, for Prometheus. Pods find each other through the queue.
apiVersion: v1
kind: Service
metadata:
  {{- include "kilocam.metadata" $all | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "kilocam.selector" $all | nindent 4 }}
  ports:
    - {name: metrics, port: 9464, targetPort: metrics}
