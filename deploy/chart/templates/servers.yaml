{{- include "hone.validate" . }}
{{- $name := .Release.Name }}
{{- $servers := .Values.servers -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {app: {{ $name }}}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ $servers.replicas }}
  # After a total outage no pod is ready until there is a quorum. Updates still roll one pod at a time.
  podManagementPolicy: Parallel
  minReadySeconds: 10
  {{- include "hone.template" (list . $servers $name) | nindent 2 }}
      terminationGracePeriodSeconds: 60
      {{- with .Values.lake.serviceAccount }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: {{ $name }}}
      containers:
        - name: hone
          {{- include "hone.container" (list . $servers) | nindent 10 }}
          {{- include "hone.lake" . }}
          # The first pod bootstraps the cluster, unless one exists: in that case it has lost its
          # disk, and joins like the others. A node that is already a member does not join again.
          command:
            - sh
            - -c
            - |
              at={{ $name }}-nodes.$NAMESPACE.svc
              ready() {
                timeout 5 bash -c 'exec 3<>"/dev/tcp/$0/7070" && printf "GET /readyz HTTP/1.0\r\n\r\n" >&3 && head -n 1 <&3' "$1.$at" 2>/dev/null | grep -q ' 200 '
              }
              if [ "$NAME" != {{ $name }}-0 ] || ready {{ $name }}-1 || ready {{ $name }}-2; then
                set -- "$@" --join "{{ $name }}-0.$at:7070" --join "{{ $name }}-1.$at:7070" --join "{{ $name }}-2.$at:7070"
              fi
              exec hone serve --node "$NAME" --data /data --listen 0.0.0.0:7070 --ca /ca/ca.key \
                --lake "${LAKE:?set the value lake.url, or LAKE in the secret {{ $name }}-lake}" \
                --host {{ $name }} --host "{{ $name }}.$NAMESPACE" --host "{{ $name }}.$NAMESPACE.svc" \
                --host "{{ $name }}.$NAMESPACE.svc.{{ .Values.clusterDomain }}" \
                {{- range $servers.hosts }}
                --host {{ . }} \
                {{- end }}
                --advertise "$NAME.$at" "$@"
            - hone
          {{- with $servers.args }}
          args:
            {{- toYaml . | nindent 12 }}
          {{- end }}
          ports:
            - {name: http, containerPort: 7070}
            - {name: peers, containerPort: 7071}
          livenessProbe:
            httpGet: {path: /healthz, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 5
            timeoutSeconds: 5
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: ca, mountPath: /ca, readOnly: true}
            {{- if .Values.lake.claim }}
            - {name: lake, mountPath: /lake}
            {{- end }}
      volumes:
        - name: ca
          secret: {secretName: {{ $name }}-ca, defaultMode: 0440}
        {{- with .Values.lake.claim }}
        - name: lake
          persistentVolumeClaim: {claimName: {{ quote . }}}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $servers.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ $servers.storage }}}
---
# The service for clients and KEDA.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {app: {{ $name }}}
spec:
  selector: {app: {{ $name }}}
  ports:
    - {name: http, port: 7070, targetPort: http}
---
# A DNS name for each node. Nodes must find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
  labels: {app: {{ $name }}}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: {{ $name }}}
  ports:
    - {name: http, port: 7070, targetPort: http}
    - {name: peers, port: 7071, targetPort: peers}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: {{ $name }}}
---
# In addition to tokens, only this namespace and the listed ones may reach the servers.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
spec:
  podSelector:
    matchLabels: {app: {{ $name }}}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector: {}
    {{- with $servers.clientNamespaces }}
    - from:
        {{- range . }}
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: {{ quote . }}}
        {{- end }}
      ports:
        - {port: http}
    {{- end }}
