# Generated from deploy/chart by "just manifests"; edit a copy. Replace the image "hone" with yours, and any
# "default" in a URL with your namespace. docs/fleet.md shows how to create the secrets.
---
# In addition to tokens, only this namespace and the listed ones may reach the servers.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: hone
spec:
  podSelector:
    matchLabels: {app: hone}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector: {}
    - from:
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: "keda"}
      ports:
        - {port: http}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: hone
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: hone}
---
# The service for clients and KEDA.
apiVersion: v1
kind: Service
metadata:
  name: hone
  labels: {app: hone}
spec:
  selector: {app: hone}
  ports:
    - {name: http, port: 7070, targetPort: http}
---
# A DNS name for each node. Nodes must find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: hone-nodes
  labels: {app: hone}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: hone}
  ports:
    - {name: http, port: 7070, targetPort: http}
    - {name: peers, port: 7071, targetPort: peers}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: hone
  labels: {app: hone}
spec:
  serviceName: hone-nodes
  replicas: 3
  # After a total outage no pod is ready until there is a quorum. Updates still roll one pod at a time.
  podManagementPolicy: Parallel
  minReadySeconds: 10
  selector:
    matchLabels: {app: hone}
  template:
    metadata:
      labels:
        app: hone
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
      terminationGracePeriodSeconds: 60
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: hone}
      containers:
        - name: hone
          image: "hone"
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          resources:
            limits:
              memory: 6Gi
            requests:
              cpu: "2"
              memory: 6Gi
          env:
            - name: NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
          envFrom:
            - secretRef: {name: hone-lake}
          # The first pod bootstraps the cluster, unless one exists: in that case it has lost its
          # disk, and joins like the others. A node that is already a member does not join again.
          command:
            - sh
            - -c
            - |
              at=hone-nodes.$NAMESPACE.svc
              ready() {
                timeout 5 bash -c 'exec 3<>"/dev/tcp/$0/7070" && printf "GET /readyz HTTP/1.0\r\n\r\n" >&3 && head -n 1 <&3' "$1.$at" 2>/dev/null | grep -q ' 200 '
              }
              if [ "$NAME" != hone-0 ] || ready hone-1 || ready hone-2; then
                set -- "$@" --join "hone-0.$at:7070" --join "hone-1.$at:7070" --join "hone-2.$at:7070"
              fi
              exec hone serve --node "$NAME" --data /data --listen 0.0.0.0:7070 --ca /ca/ca.key \
                --lake "${LAKE:?set the value lake.url, or LAKE in the secret hone-lake}" \
                --host hone --host "hone.$NAMESPACE" --host "hone.$NAMESPACE.svc" \
                --host "hone.$NAMESPACE.svc.cluster.local" \
                --advertise "$NAME.$at" "$@"
            - hone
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
      volumes:
        - name: ca
          secret: {secretName: hone-ca, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 50Gi}
