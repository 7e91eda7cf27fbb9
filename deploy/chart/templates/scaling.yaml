{{- if .Values.autoscaling.enabled }}
{{- $pools := include "hone.pools" . | fromJson }}
{{- $priced := list }}
{{- range $pools }}
{{- if .price }}
{{- $priced = append $priced (printf "pool=%s,count:%d,price:%v,preemptions:%v" .name (int .maxReplicas) .price .preemptions) }}
{{- end }}
{{- end -}}
apiVersion: keda.sh/v1alpha1
kind: TriggerAuthentication
metadata:
  name: {{ .Release.Name }}-keda
spec:
  secretTargetRef:
    - {parameter: token, name: {{ .Release.Name }}-keda, key: token}
{{- range $name, $pool := $pools }}
---
{{ include "hone.scaledObject" (list $ $pool $name) }}
    {{- if $pool.price }}
    {{- include "hone.trigger" (list $ (print "/v1/machines?" (join "&" $priced)) (print "wanted." $pool.name) 1) | nindent 4 }}
    {{- else }}
    {{- range $generator, $_ := $pool.generators | default (dict "shapes" "") }}
    {{- include "hone.trigger" (list $ (print "/v1/demand?generator=" (urlquery $generator)) "samples" $pool.samplesPerWorker) | nindent 4 }}
    {{- end }}
    {{- range $pool.runCodeOf }}
    {{- include "hone.trigger" (list $ (print "/v1/demand?code_of=" (urlquery .)) "samples" $pool.samplesPerWorker) | nindent 4 }}
    {{- end }}
    {{- end }}
{{- end }}
{{- end }}
