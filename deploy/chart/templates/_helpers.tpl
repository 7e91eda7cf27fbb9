{{/* Templates that take a list expect the root context first. A "part" is servers, gates, or a pool of workers. */}}

{{/* Rejects the combinations of values that the schema cannot describe with a useful message. */}}
{{- define "hone.validate" -}}
{{- if not .Values.image }}
{{- fail "image: it is required; build deploy/Containerfile, push it, and pass --set image=REGISTRY/hone:TAG" }}
{{- end }}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,29}$" .Release.Name) }}
{{- fail "the release's name is part of service names: use at most 30 letters, digits and hyphens, starting with a letter" }}
{{- end }}
{{- if and .Values.lake.claim .Values.lake.url }}
{{- fail "lake: it has both a url and a claim; remove one" }}
{{- end }}
{{- if and .Values.lake.serviceAccount (not .Values.lake.url) }}
{{- fail "lake.url: it is required with lake.serviceAccount; set it to s3://BUCKET/PREFIX" }}
{{- end }}
{{- end }}

{{/* The pools of workers as JSON, by deployment name, each with all keys of "workers" and with its "name". */}}
{{- define "hone.pools" -}}
{{- $pools := dict }}
{{- range $name, $own := .Values.pools | default (dict "" dict) }}
{{- $pool := set (deepCopy $.Values.workers) "name" ($name | default "worker") }}
{{- range $key, $value := $own }}
{{- $_ := set $pool $key $value }}
{{- end }}
{{- $_ := set $pools (printf "%s-worker-%s" $.Release.Name $name | trimSuffix "-") $pool }}
{{- end }}
{{- toJson $pools }}
{{- end }}

{{/* A deployment's spec up to its pod's. Takes the root, the part and the deployment's name. */}}
{{- define "hone.deployment" -}}
{{- $root := index . 0 }}{{ $part := index . 1 }}{{ $name := index . 2 -}}
{{- if $root.Values.autoscaling.enabled -}}
# No "replicas": each update would reset the number that KEDA or "kubectl scale" has set.
{{- else -}}
replicas: {{ int $part.replicas }}
{{- end }}
# An old pod stops before its replacement starts, because the cluster may have no room for both.
strategy:
  rollingUpdate: {maxSurge: 0, maxUnavailable: {{ $part.maxUnavailable }}}
{{ include "hone.template" (list $root $part $name) }}
    # --grace below is five seconds less.
    terminationGracePeriodSeconds: {{ int $part.graceSeconds }}
{{- end }}

{{/* A workload's selector, and what all pods have in common. Takes the root, the part and the workload's name. */}}
{{- define "hone.template" -}}
{{- $root := index . 0 }}{{ $part := index . 1 }}{{ $name := index . 2 -}}
selector:
  matchLabels: {app: {{ $name }}}
template:
  metadata:
    labels:
      {{- merge (dict "app" $name) ($part.labels | default dict) | toYaml | nindent 6 }}
  spec:
    automountServiceAccountToken: false
    # The pod's own process 1 then reaps the orphans of generators and gate programs.
    shareProcessNamespace: true
    securityContext:
      runAsNonRoot: true
      runAsUser: 1000
      fsGroup: 1000
      fsGroupChangePolicy: OnRootMismatch
      seccompProfile: {type: RuntimeDefault}
    {{- with $root.Values.imagePullSecrets }}
    imagePullSecrets:
      {{- range . }}
      - name: {{ quote . }}
      {{- end }}
    {{- end }}
    {{- with $part.nodeSelector }}
    nodeSelector:
      {{- toYaml . | nindent 6 }}
    {{- end }}
    {{- with $part.tolerations }}
    tolerations:
      {{- toYaml . | nindent 6 }}
    {{- end }}
{{- end }}

{{/* What all containers have in common. It ends inside the list "env". Takes the root and the part. */}}
{{- define "hone.container" -}}
{{- $root := index . 0 }}{{ $part := index . 1 -}}
image: {{ $part.image | default $root.Values.image | quote }}
securityContext:
  allowPrivilegeEscalation: false
  capabilities: {drop: [ALL]}
resources:
  {{- toYaml $part.resources | nindent 2 }}
env:
  - name: NAME
    valueFrom: {fieldRef: {fieldPath: metadata.name}}
  - name: NAMESPACE
    valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
  {{- with $part.env }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- end }}

{{/* The variables with which a client reaches the servers. Takes the root and the suffix of the token's secret. */}}
{{- define "hone.client" -}}
{{- $release := (index . 0).Release.Name -}}
- name: HONE_SERVER
  value: https://{{ $release }}.$(NAMESPACE).svc:7070
- name: HONE_TOKEN
  valueFrom: {secretKeyRef: {name: {{ $release }}-{{ index . 1 }}, key: token}}
{{- end }}

{{/* Continues a container's "env" with LAKE, and adds the bucket's credentials. */}}
{{- define "hone.lake" -}}
{{- with ternary "/lake" .Values.lake.url (not (empty .Values.lake.claim)) }}
            - {name: LAKE, value: {{ quote . }}}
{{- end }}
{{- if not (or .Values.lake.claim .Values.lake.serviceAccount) }}
          envFrom:
            - secretRef: {name: {{ .Release.Name }}-lake}
{{- end }}
{{- end }}

{{/* A flag with a shell command. Kubernetes expands $(NAME) in arguments, and reads $$ as $. */}}
{{- define "hone.command" -}}
{{ printf "--%s=%s=%s" (index . 0) (index . 1) (index . 2) | replace "$" "$$" | quote }}
{{- end }}

{{/* A ScaledObject up to its triggers. Takes the root, the part and the deployment's name. */}}
{{- define "hone.scaledObject" -}}
{{- $root := index . 0 }}{{ $part := index . 1 }}{{ $name := index . 2 -}}
{{- if gt (int $part.minReplicas) (int $part.maxReplicas) }}
{{- fail (printf "%s: minReplicas exceeds maxReplicas; lower it, or raise maxReplicas" $name) }}
{{- end -}}
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata:
  name: {{ $name }}
spec:
  scaleTargetRef:
    name: {{ $name }}
  minReplicaCount: {{ int $part.minReplicas }}
  maxReplicaCount: {{ int $part.maxReplicas }}
  pollingInterval: {{ int $root.Values.autoscaling.pollingSeconds }}
  cooldownPeriod: {{ int $root.Values.autoscaling.cooldownSeconds }}
  triggers:
{{- end }}

{{/* A trigger. Takes the root, the route, the field of its response, and that field's value per replica. */}}
{{- define "hone.trigger" -}}
{{- $release := (index . 0).Release -}}
- type: metrics-api
  metadata:
    # KEDA runs in another namespace, so this URL names that of the servers.
    url: https://{{ $release.Name }}.{{ $release.Namespace }}.svc:7070{{ index . 1 }}
    valueLocation: {{ index . 2 }}
    targetValue: {{ index . 3 | int | quote }}
    authMode: bearer
  authenticationRef: {name: {{ $release.Name }}-keda}
{{- end }}
