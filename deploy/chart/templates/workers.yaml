{{- range $name, $pool := include "hone.pools" . | fromJson }}
{{- if $pool.gpus }}
{{- $_ := set $pool "resources" (merge (dict "limits" (dict "nvidia.com/gpu" (toString $pool.gpus))) ($pool.resources | default dict)) }}
{{- end }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels: {app: {{ $name }}}
spec:
  {{- include "hone.deployment" (list $ $pool $name) | nindent 2 }}
      containers:
        - name: worker
          {{- include "hone.container" (list $ $pool) | nindent 10 }}
            {{- include "hone.client" (list $ "worker") | nindent 12 }}
            {{- $own := list }}
            {{- range $pool.env }}{{ $own = append $own .name }}{{ end }}
            # The image may have no user 1000, but PyTorch and vLLM need a name, and a home for their caches.
            # The capability "graphics" is for EGL and Vulkan.
            {{- range $variable, $value := dict "USER" "hone" "HOME" "/cache" "NVIDIA_DRIVER_CAPABILITIES" "compute,utility,graphics,video" }}
            {{- if not (has $variable $own) }}
            - {name: {{ $variable }}, value: {{ quote $value }}}
            {{- end }}
            {{- end }}
          # GKE mounts the driver under /usr/local/nvidia and sets no paths. A shell appends them,
          # because "env" would replace those of your image.
          command:
            - sh
            - -c
            - |
              export PATH="$PATH:/usr/local/nvidia/bin"
              export LD_LIBRARY_PATH="${LD_LIBRARY_PATH:+$LD_LIBRARY_PATH:}/usr/local/nvidia/lib64"
              exec honeworker "$@"
            - honeworker
          args:
            - work
            - --name=$(NAME)
            - --data=/data
            - --grace={{ sub (int $pool.graceSeconds) 5 }}s
            {{- if $pool.gpus }}
            - --gpus=all
            {{- $perProcess := int ($pool.gpusPerProcess | default 1) }}
            {{- if mod (int $pool.gpus) $perProcess }}
            {{- fail (printf "the workers %s: gpus must be a multiple of gpusPerProcess" $pool.name) }}
            {{- end }}
            {{- if gt $perProcess 1 }}
            - --gpus-per-process={{ $perProcess }}
            {{- end }}
            {{- end }}
            {{- if $pool.price }}
            - --pool={{ $pool.name }}
            - --price={{ $pool.price }}
            - --preemptions={{ $pool.preemptions }}
            {{- end }}
            {{- range $generator, $command := $pool.generators }}
            - {{ include "hone.command" (list "generator-cmd" $generator $command) }}
            {{- else }}
            # - --generator-cmd=parts=python3 generator.py
            {{- end }}
            {{- range $pool.runCodeOf }}
            - {{ print "--run-code-of=" . | quote }}
            {{- else }}
            # - --run-code-of=perception
            {{- end }}
            {{- with $pool.args }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: cache, mountPath: /cache}
            - {name: shm, mountPath: /dev/shm}
      volumes:
        - name: data
          emptyDir: {}
        - name: cache
          emptyDir: {}
        # The default of 64 MB is too small for PyTorch's shared tensors. It counts against the memory limit.
        - name: shm
          emptyDir: {medium: Memory, sizeLimit: {{ $pool.sharedMemory }}}
{{- end }}
