# Three servers with their lake in a bucket; the cluster survives the loss of any one. Before you
# apply this, replace the image "hone" with yours, and put the bucket and its credentials into the
# secret "hone-lake":
#
#     kubectl create secret generic hone-lake --from-literal=LAKE=s3://bucket/prefix \
#       --from-literal=AWS_REGION=... --from-literal=AWS_ACCESS_KEY_ID=... --from-literal=AWS_SECRET_ACCESS_KEY=...
#
# The secret "hone-ca" has the cluster's CA. The first operator's token is /data/operator.token in hone-0.
#
#     hone cluster ca --create ca.key > ca.pem
#     kubectl create secret generic hone-ca --from-file=ca.key
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: hone
  labels: {app: hone}
spec:
  serviceName: hone-nodes
  replicas: 3
  # After a total outage no pod is ready until there is a quorum. Updates still roll one pod at a
  # time.
  podManagementPolicy: Parallel
  minReadySeconds: 10
  selector:
    matchLabels: {app: hone}
  template:
    metadata:
      labels: {app: hone}
    spec:
      terminationGracePeriodSeconds: 60
      # The pod's own process 1 then reaps the orphans of gate programs.
      shareProcessNamespace: true
      securityContext: {runAsNonRoot: true, runAsUser: 1000, fsGroup: 1000, fsGroupChangePolicy: OnRootMismatch}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: hone}
      containers:
        - name: hone
          image: hone
          env:
            - name: NODE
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
              if [ "$NODE" != hone-0 ] || ready hone-1 || ready hone-2; then
                set -- --join "hone-0.$at:7070" --join "hone-1.$at:7070" --join "hone-2.$at:7070"
              fi
              exec hone serve --node "$NODE" --data /data --lake "$LAKE" \
                --listen 0.0.0.0:7070 --ca /ca/ca.key --host "hone.$NAMESPACE.svc" \
                --advertise "$NODE.$at" "$@"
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
          resources:
            requests: {cpu: "2", memory: 6Gi}
            limits: {memory: 6Gi}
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
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: hone
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: hone}
---
# In addition to tokens, only this namespace and KEDA may reach the servers.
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
            matchLabels: {kubernetes.io/metadata.name: keda}
      ports:
        - {port: http}
