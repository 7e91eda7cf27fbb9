package embedded

import (
	"context"
	"fmt"
	"slices"

	"hone/gpuworker/gpu"
	"hone/internal/humanize"
)

// placeProcesses gives each of the generator's processes the GPUs that the key gpus asks for.
func (w *Worker) placeProcesses(ctx context.Context) (gpu.Placement, error) {
	if w.GPUs == 0 {
		return nil, nil
	}

	devices, err := gpu.Find(ctx)
	if len(devices) == 0 && err != nil {
		return nil, w.KeyErrorf("gpus: found no GPU: %w", err)
	}
	devices = slices.DeleteFunc(devices, func(d gpu.Device) bool { return d.Fault != "" })
	groups, _ := gpu.Groups(devices, w.GPUs)

	slots := max(1, w.Slots)
	if len(groups) < slots {
		return nil, w.KeyErrorf("gpus: %s with %s each need %d of one model, and this machine has %d that work: lower gpus or slots",
			humanize.Count(slots, "slot"), humanize.Count(w.GPUs, "GPU"), slots*w.GPUs, len(devices))
	}
	if len(groups) > slots && w.Slots == 0 {
		w.Warn(fmt.Sprintf(`The generator uses %d of %d GPUs. To use the others, add "slots: %d" to hone.yaml.`,
			w.GPUs, len(devices), len(groups)))
	}
	return groups[:slots], nil
}
