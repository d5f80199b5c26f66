# A three-member ensemble for Kubernetes without Helm. Create the Secret `troupe-peers` as
# docs/operate/kubernetes.md shows, put the name of your image below, and run:
#
#   kubectl apply -f statefulset.yaml && kubectl rollout status statefulset/troupe &&
#     kubectl create configmap troupe-founded --from-literal=founded=true
#
# With that ConfigMap, members that have all lost their volumes wait for a restore (restore.yaml)
# instead of serving an empty tree. To save a backup:
#
#   kubectl exec troupe-0 -- troupe backup save - > monday.backup
#
# After you change the deployment file, run `kubectl rollout restart statefulset/troupe`. Changing
# `replicas` alone does not change the ensemble; see docs/operate/membership.md.

apiVersion: v1
kind: ConfigMap
metadata:
  name: troupe
data:
  troupe.yaml: |
    troupe: 1

    node:
      id: 1   # The entry point sets it to the pod's ordinal plus one.
      data_dir: /var/lib/troupe/data
      # Once the ensemble has had data, it never begins with an empty tree again.
      zookeeper_has_data: "${TROUPE_FOUNDED:-false}"

    plugins: [ lock, scheduler, queue, topic, trigger, discovery, config, group, sync ]

    components:
      peers:
        type: peer.tcp
        members:
          1: "troupe-0.troupe-peers:2888"
          2: "troupe-1.troupe-peers:2888"
          3: "troupe-2.troupe-peers:2888"
        secret: "${TROUPE_SECRET}"
      log:       { type: storage.wal, damage: replace }
      tree:      { type: tree.znode }
      election:  { type: election.fast }
      broadcast: { type: broadcast.zab, reconfig: true }
      sessions:  { type: session.replicated, timeout: { min: 4s, max: 40s } }
      clients:   { type: gateway.zookeeper, listen: "${TROUPE_LISTEN_HOST:-0.0.0.0}:2181" }
      native:
        type: gateway.rpc
        listen: "${TROUPE_LISTEN_HOST:-0.0.0.0}:2190"
        # The entry point derives it from TROUPE_AUTH. No password matches the default.
        super_digest: "${TROUPE_SUPER_DIGEST:-super:AAAAAAAAAAAAAAAAAAAAAAAAAAA=}"
      http:
        type: gateway.http
        listen: "${TROUPE_LISTEN_HOST:-0.0.0.0}:2180"
        api: true
        allowed_hosts:
          - troupe-peers
          - "troupe-peers.${NAMESPACE:-default}"
          - "troupe-peers.${NAMESPACE:-default}.svc"
          - "troupe-peers.${NAMESPACE:-default}.svc.cluster.local"
          - "${POD:-troupe-0}.troupe-peers"
          - "${POD:-troupe-0}.troupe-peers.${NAMESPACE:-default}"
          - "${POD:-troupe-0}.troupe-peers.${NAMESPACE:-default}.svc"
          - "${POD:-troupe-0}.troupe-peers.${NAMESPACE:-default}.svc.cluster.local"

      # The recipes. They use only /troupe.
      local:     { type: gateway.local }
      locks:     { type: recipe.lock, mount: /troupe/locks }
      tasks:     { type: recipe.scheduler, mount: /troupe/tasks }
      queues:    { type: recipe.queue, mount: /troupe/queues }
      topics:    { type: recipe.topic, mount: /troupe/topics }
      triggers:  { type: recipe.trigger, mount: /troupe/triggers, webhook_hosts: [] }
      sync:      { type: recipe.sync, mount: /troupe/sync }
      groups:    { type: recipe.group, mount: /troupe/groups }
      config:    { type: recipe.config, mount: /troupe/config }
      services:  { type: recipe.discovery, mount: /troupe/services }
  keep-quorum.sh: |
    #!/bin/sh
    # A voter's preStop hook. It waits while the other voters would have no quorum without this one,
    # because a rolling update, unlike an eviction, ignores the PodDisruptionBudget.
    # READY_VOTERS resolves to the addresses of the voters that are ready and not being deleted.
    set -u

    host=$(uname -n)
    host=${host%%.*}
    self=$((${host##*-} + 1))

    addresses() { getent ahosts "$1" | awk '$2 == "STREAM" { print $1 }'; }
    # getent cannot tell a missing pod from a DNS error, but this name exists in every cluster.
    dns_works() { [ -n "$(addresses kubernetes.default.svc)" ]; }
    uptime_s() { cut -d . -f 1 /proc/uptime; }

    # Succeeds if the ensemble needs this voter. $1 is the output of `troupe member list`.
    # Sets `continues` if another voter's pod is meant to keep running.
    is_needed() {
      ready=$(addresses "$READY_VOTERS")
      voters=0 staying=0
      for row in $(echo "$1" | awk 'NR > 1 && $2 != "observer" { print $1 "," $3 "," $5 }'); do
        id=${row%%,*} name=${row##*,} state=${row#*,}
        state=${state%,*} voters=$((voters + 1))
        if [ "$id" = "$self" ]; then
          [ "$state" = synced ] || return 1
          continue
        fi
        address=$(addresses "${name%:*}")
        if [ -z "$address" ]; then
          continue
        elif [ "$state" != synced ]; then
          continues=true
        elif echo "$ready" | grep -qxF "$address"; then
          continues=true staying=$((staying + 1))
        elif [ "$id" -gt "$self" ]; then
          staying=$((staying + 1)) # Of two voters that are being deleted, the lower id stops first.
        fi
      done
      # If all pods are being deleted or gone, the whole ensemble is meant to stop.
      $continues && [ "$staying" -le $((voters / 2)) ]
    }

    # Prints the reason $1 once a minute. A wait lasts until 30 s after its last reason.
    keep_running() {
      [ $((rounds % 60)) != 0 ] ||
        echo "troupe: $host keeps running, because $1; see" \
          "docs/operate/kubernetes.md#upgrade-while-a-voter-is-down" >>/proc/1/fd/2
      doubts=0 rounds=$((rounds + 1)) earliest_stop=$(($(uptime_s) + 30))
    }

    # A failed command can be an election, and a missing pod can be one lost DNS response, so each of
    # these must repeat.
    doubts=0 rounds=0 earliest_stop=0
    repair="Repair the voter that is not ready, or delete its pod"
    while [ "$doubts" -lt 3 ] || [ "$(uptime_s)" -lt "$earliest_stop" ]; do
      continues=false
      if members=$(timeout 8 troupe member list) && is_needed "$members"; then
        keep_running "the other voters have no quorum without it. $repair"
      elif ! dns_works; then
        keep_running "DNS does not resolve kubernetes.default.svc. Repair the cluster's DNS"
      elif ! $continues; then
        doubts=$((doubts + 1))
      elif [ "$(uptime_s)" -ge "$earliest_stop" ]; then
        break
      fi
      sleep 1
    done
---
# Gives each pod the DNS name POD.troupe-peers.
apiVersion: v1
kind: Service
metadata:
  name: troupe-peers
spec:
  clusterIP: None
  # A member becomes ready only after it has reached the others.
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: troupe }
  ports:
    - { name: peers, port: 2888, targetPort: peers }
    - { name: http, port: 2180, targetPort: http }
---
# Lists the voters that are ready and not being deleted, for keep-quorum.sh.
apiVersion: v1
kind: Service
metadata:
  name: troupe-voters
spec:
  clusterIP: None
  selector: { app.kubernetes.io/name: troupe }
  ports:
    - { name: peers, port: 2888, targetPort: peers }
---
# Sends clients to the members that serve.
apiVersion: v1
kind: Service
metadata:
  name: troupe
spec:
  selector: { app.kubernetes.io/name: troupe }
  ports:
    - { name: zookeeper, port: 2181, targetPort: zookeeper }
    - { name: native, port: 2190, targetPort: native }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: troupe
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: troupe }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: troupe
spec:
  serviceName: troupe-peers
  replicas: 3
  # No member is ready without a quorum, so the pods cannot start one after another.
  podManagementPolicy: Parallel
  # Without `partition`, a pod that is deleted during a rollout would return in its old version.
  updateStrategy: { type: RollingUpdate, rollingUpdate: { partition: 0 } }
  selector:
    matchLabels: { app.kubernetes.io/name: troupe }
  template:
    metadata:
      labels: { app.kubernetes.io/name: troupe }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # The preStop hook can wait this long for another voter's repair.
      terminationGracePeriodSeconds: 86400
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app.kubernetes.io/name: troupe }
      containers:
        - name: troupe
          image: registry.example.com/troupe:latest   # Replace it with your image.
          args: [ /etc/troupe/troupe.yaml ]
          lifecycle:
            preStop:
              exec: { command: [ sh, /etc/troupe/keep-quorum.sh ] }
          env:
            - name: POD
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
            - name: NAMESPACE
              valueFrom:
                fieldRef: { fieldPath: metadata.namespace }
            - { name: READY_VOTERS, value: troupe-voters }
            - name: TROUPE_SECRET
              valueFrom:
                secretKeyRef: { name: troupe-peers, key: secret }
            - name: TROUPE_AUTH
              valueFrom:
                secretKeyRef: { name: troupe-peers, key: admin, optional: true }
            - name: TROUPE_FOUNDED
              valueFrom:
                configMapKeyRef: { name: troupe-founded, key: founded, optional: true }
            # Kerberos logins need a writable replay cache.
            - { name: KRB5RCACHEDIR, value: /var/lib/scratch }
            # `troupe changes`, `undo` and `backup save --at` download history into it.
            - { name: TMPDIR, value: /var/lib/scratch }
          ports:
            - { name: zookeeper, containerPort: 2181 }
            - { name: native, containerPort: 2190 }
            - { name: http, containerPort: 2180 }
            - { name: peers, containerPort: 2888 }
          # A restart cannot restore a quorum, so only readiness depends on one.
          startupProbe:
            httpGet: { path: /health/live, port: http }
            periodSeconds: 2
            failureThreshold: 300
            terminationGracePeriodSeconds: 60
          livenessProbe:
            httpGet: { path: /health/live, port: http }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
            terminationGracePeriodSeconds: 60
          readinessProbe:
            httpGet: { path: /health/ready, port: http }
            periodSeconds: 2
            timeoutSeconds: 3
            failureThreshold: 2
          resources:
            requests: { cpu: 500m, memory: 1Gi }
            limits: { memory: 1Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ ALL ] }
          volumeMounts:
            - { name: config, mountPath: /etc/troupe, readOnly: true }
            - { name: data, mountPath: /var/lib/troupe }
            - { name: scratch, mountPath: /var/lib/scratch }
      volumes:
        - name: config
          configMap: { name: troupe }
        - name: scratch
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ ReadWriteOnce ]
        resources:
          requests: { storage: 10Gi }
