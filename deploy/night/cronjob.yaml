# Plays a project's night at 02:00. The image needs Hone, and the packages of the project's scripts. The volume has the
# project, with its folders .hone and hone-results, and the camera's folder.
# For a shared server, add the variables HONE_SERVER and HONE_TOKEN.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: hone-night
spec:
  schedule: 0 2 * * *
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # A further attempt continues the night. A night that hangs must end before the next one.
      backoffLimit: 2
      activeDeadlineSeconds: 82800
      template:
        spec:
          restartPolicy: Never
          terminationGracePeriodSeconds: 60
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
          volumes:
            - name: task
              persistentVolumeClaim:
                claimName: hone-task
