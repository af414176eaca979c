# CoreDNS. node-addons.sh fills in the image and the address. The service comes last: it tells that the rest is there.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: coredns
  namespace: kube-system
  labels: {k8s-app: kube-dns, app.kubernetes.io/managed-by: meseta}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: meseta-coredns
  labels: {k8s-app: kube-dns, app.kubernetes.io/managed-by: meseta}
rules:
- {apiGroups: [""], resources: [endpoints, namespaces, pods, services], verbs: [list, watch]}
- {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list, watch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: meseta-coredns
  labels: {k8s-app: kube-dns, app.kubernetes.io/managed-by: meseta}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: meseta-coredns}
subjects:
- {kind: ServiceAccount, name: coredns, namespace: kube-system}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: coredns
  namespace: kube-system
  labels: {k8s-app: kube-dns, app.kubernetes.io/managed-by: meseta}
data:
  Corefile: |
    .:1053 {
        errors
        health {
            lameduck 3s
        }
        ready
        kubernetes cluster.local in-addr.arpa ip6.arpa {
            pods insecure
            fallthrough in-addr.arpa ip6.arpa
        }
        forward . /etc/resolv.conf
        cache 30
        loadbalance
        reload
    }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: coredns
  namespace: kube-system
  labels: {k8s-app: kube-dns, app.kubernetes.io/managed-by: meseta}
spec:
  replicas: 2
  selector:
    matchLabels: {k8s-app: kube-dns, app.kubernetes.io/managed-by: meseta}
  template:
    metadata:
      labels: {k8s-app: kube-dns, app.kubernetes.io/managed-by: meseta}
    spec:
      serviceAccountName: coredns
      priorityClassName: system-cluster-critical
      dnsPolicy: Default
      terminationGracePeriodSeconds: 10
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: DoNotSchedule
        nodeTaintsPolicy: Honor
        matchLabelKeys: [pod-template-hash]
        labelSelector:
          matchLabels: {k8s-app: kube-dns}
      affinity:
        nodeAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - weight: 100
            preference:
              matchExpressions:
              - {key: meseta/steady, operator: Exists}
      containers:
      - name: coredns
        image: "DNS_IMAGE"
        args: [-conf, /etc/coredns/Corefile]
        env:
        - {name: HTTP2_READ_IDLE_TIMEOUT_SECONDS, value: "5"}
        - {name: HTTP2_PING_TIMEOUT_SECONDS, value: "10"}
        resources:
          requests: {cpu: 10m, memory: 32Mi}
        securityContext:
          runAsUser: 65532
          runAsGroup: 65532
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL], add: [NET_BIND_SERVICE]} # the official program has this capability, and does not start without it
        readinessProbe: {httpGet: {path: /ready, port: 8181}, periodSeconds: 2, timeoutSeconds: 5}
        livenessProbe: {httpGet: {path: /health, port: 8080}, initialDelaySeconds: 60, timeoutSeconds: 5, failureThreshold: 5}
        volumeMounts:
        - {name: settings, mountPath: /etc/coredns, readOnly: true}
      volumes:
      - {name: settings, configMap: {name: coredns}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: coredns
  namespace: kube-system
  labels: {k8s-app: kube-dns, app.kubernetes.io/managed-by: meseta}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {k8s-app: kube-dns, app.kubernetes.io/managed-by: meseta}
---
apiVersion: v1
kind: Service
metadata:
  name: kube-dns
  namespace: kube-system
  labels: {k8s-app: kube-dns, app.kubernetes.io/managed-by: meseta}
spec:
  clusterIP: DNS_ADDRESS
  selector: {k8s-app: kube-dns}
  ports:
  - {name: dns, port: 53, targetPort: 1053, protocol: UDP}
  - {name: dns-tcp, port: 53, targetPort: 1053, protocol: TCP}
