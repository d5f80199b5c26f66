# For statefulset.yaml: a pod that has the volume and the deployment file of troupe-0, but runs no
# server. The procedure is in docs/operate/kubernetes.md#without-helm.
apiVersion: v1
kind: Pod
metadata:
  name: troupe-restore
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  enableServiceLinks: false
  terminationGracePeriodSeconds: 1
  securityContext:
    runAsNonRoot: true
    runAsUser: 10001
    runAsGroup: 10001
    fsGroup: 10001
    fsGroupChangePolicy: OnRootMismatch
    seccompProfile: { type: RuntimeDefault }
  containers:
    - name: restore
      image: registry.example.com/troupe:latest   # Replace it with your image.
      command: [ sleep, infinity ]
      env:
        - name: TROUPE_SECRET
          valueFrom:
            secretKeyRef: { name: troupe-peers, key: secret }
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: { drop: [ ALL ] }
      volumeMounts:
        - { name: config, mountPath: /etc/troupe, readOnly: true }
        - { name: data, mountPath: /var/lib/troupe }
        - { name: scratch, mountPath: /tmp }
  volumes:
    - name: config
      configMap: { name: troupe }
    - name: data
      persistentVolumeClaim: { claimName: data-troupe-0 }
    - name: scratch
      emptyDir: {}
