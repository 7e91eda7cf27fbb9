{{- if .Values.gates.enabled }}
{{- $name := printf "%s-gates" .Release.Name }}
{{- $gates := .Values.gates -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels: {app: {{ $name }}}
spec:
  {{- include "hone.deployment" (list . $gates $name) | nindent 2 }}
      {{- with .Values.lake.serviceAccount }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      containers:
        - name: gates
          {{- include "hone.container" (list . $gates) | nindent 10 }}
            {{- include "hone.client" (list . "gates") | nindent 12 }}
          {{- include "hone.lake" . }}
          command: [hone]
          args:
            - gate
            - work
            - --name=$(NAME)
            - --lake=$(LAKE)
            - --data=/data
            - --slots={{ $gates.slots }}
            - --grace={{ sub (int $gates.graceSeconds) 5 }}s
            {{- range $gate, $command := $gates.programs }}
            - {{ include "hone.command" (list "gate-cmd" $gate $command) }}
            {{- else }}
            # - --gate-cmd=sharp=python3 gate.py
            {{- end }}
            {{- with $gates.args }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          volumeMounts:
            - {name: data, mountPath: /data}
            {{- if .Values.lake.claim }}
            - {name: lake, mountPath: /lake}
            {{- end }}
      volumes:
        - name: data
          emptyDir: {}
        {{- with .Values.lake.claim }}
        - name: lake
          persistentVolumeClaim: {claimName: {{ quote . }}}
        {{- end }}
{{- if .Values.autoscaling.enabled }}
---
{{ include "hone.scaledObject" (list . $gates $name) }}
    {{- include "hone.trigger" (list . "/v1/gates" "pool.wanted_slots" $gates.slots) | nindent 4 }}
{{- end }}
{{- end }}
