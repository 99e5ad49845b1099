# Runs a scenario in a Kubernetes cluster: an indexed job, whose pods each do one part of the runs.
#
#   kubectl create configmap scenarios --from-file=scenario.toml
#   kubectl apply -f kubernetes.yaml
#
# The image is that of examples/deploy/Dockerfile. The claim `results` must be writable by all pods (ReadWriteMany). When the
# job is complete, run `seedbed merge results/scenario/shard-*-of-10` on the same volume.
apiVersion: batch/v1
kind: Job
metadata:
  name: seedbed
spec:
  completionMode: Indexed
  completions: 10
  parallelism: 10
  backoffLimitPerIndex: 3
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: seedbed
          image: seedbed:latest
          # Without this, Kubernetes pulls the tag `latest` from a registry, although the image is on the node.
          imagePullPolicy: IfNotPresent
          # The part's number comes from JOB_COMPLETION_INDEX.
          args: [run, /scenarios/scenario.toml, --shard, "10", --jobs, "2"]
          workingDir: /work
          resources:
            requests: {cpu: "2", memory: 1Gi}
          volumeMounts:
            - {name: scenarios, mountPath: /scenarios}
            - {name: results, mountPath: /work}
      volumes:
        - name: scenarios
          configMap: {name: scenarios}
        - name: results
          persistentVolumeClaim: {claimName: results}
