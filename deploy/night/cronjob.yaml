# Runs a project's night at 04:00. The image needs Hone, and the packages of the project's scripts. The volume has the
# project, with its folders .hone and hone-results, and the camera's folder.
# For a shared server, add the variables HONE_SERVER and HONE_TOKEN.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: hone-night
spec:
  schedule: 0 4 * * *
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # A further attempt continues the night, or runs the next one if midnight has passed. Keep the deadline above the
      # key nightly: timeout.
      backoffLimit: 2
      activeDeadlineSeconds: 82800
      template:
        spec:
          restartPolicy: Never
          terminationGracePeriodSeconds: 60
          # The volume must be writable for the image's user.
          securityContext:
            fsGroup: 1000
            fsGroupChangePolicy: OnRootMismatch
          containers:
            - name: night
              image: your-project-image
              command: [hone, night, /task]
              resources:
                limits:
                  nvidia.com/gpu: 1
              volumeMounts:
                - name: task
                  mountPath: /task
                - name: shm
                  mountPath: /dev/shm
          volumes:
            - name: task
              persistentVolumeClaim:
                claimName: hone-task
            # The default of 64 MB is too small for PyTorch's data loaders.
            - name: shm
              emptyDir: {medium: Memory, sizeLimit: 2Gi}
