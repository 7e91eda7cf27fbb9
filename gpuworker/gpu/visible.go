package gpu

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"hone/internal/lists"
)

// The variables by which schedulers assign GPUs to a job. The vendors' tools ignore them.
const (
	cudaVisible = "CUDA_VISIBLE_DEVICES"
	hipVisible  = "HIP_VISIBLE_DEVICES"
	rocrVisible = "ROCR_VISIBLE_DEVICES"

	cudaOrder = "CUDA_DEVICE_ORDER"
	byBus     = "PCI_BUS_ID"
)

// visibleToCUDA keeps the NVIDIA GPUs that CUDA_VISIBLE_DEVICES names, if it is set. An error that
// comes with GPUs is a warning.
func visibleToCUDA(devices []Device) ([]Device, error) {
	visible, set := os.LookupEnv(cudaVisible)
	if !set || len(devices) == 0 {
		return devices, nil
	}
	valid := validPrefix(devices, visible)
	if valid == "" && (visible == "" || strings.HasPrefix(visible, "-")) { // the usual ways to hide all GPUs
		return nil, nil
	}

	chosen, err := Choose(devices, cmp.Or(valid, visible))
	if err != nil {
		return nil, fmt.Errorf("%s=%s: %w", cudaVisible, visible, err)
	}

	// By default CUDA numbers the fastest GPU first, by a heuristic that it does not publish.
	mixed := slices.ContainsFunc(devices, func(d Device) bool {
		return d.Fault == "" && d.ID == d.PhysicalID && d.Name != chosen[0].Name
	})
	if mixed && len(chosen) < len(devices) && !isUUID(visible) && os.Getenv(cudaOrder) != byBus {
		err = fmt.Errorf(
			"%s=%s is read as nvidia-smi's numbers, but CUDA may number different models differently: set %s=%s for all programs on this machine",
			cudaVisible, visible, cudaOrder, byBus)
	}
	return chosen, err
}

// validPrefix returns the entries of a list before the first that is neither a GPU's number nor a UUID. CUDA ignores the others.
func validPrefix(devices []Device, list string) string {
	words := strings.Split(list, ",")
	end := slices.IndexFunc(words, func(word string) bool {
		word = strings.TrimSpace(word)
		return !isUUID(word) && !slices.ContainsFunc(devices, func(d Device) bool { return strconv.Itoa(d.Index) == word })
	})
	if end < 0 {
		return list
	}
	return strings.Join(words[:end], ",")
}

// visibleToHIP takes AMD GPUs in the runtime's order, and keeps those that HIP would show. The
// runtime applies ROCR_VISIBLE_DEVICES first. HIP numbers the rest from 0, and then applies
// HIP_VISIBLE_DEVICES or, if that is not set, CUDA_VISIBLE_DEVICES.
func visibleToHIP(gpus []amdGPU) []amdGPU {
	rocr, restricted := os.LookupEnv(rocrVisible)
	if restricted {
		gpus = selectAMD(gpus, rocr)
	}

	for i := range gpus {
		gpus[i].ordinal = i
	}
	hip, set := os.LookupEnv(hipVisible)
	if !set {
		hip, set = os.LookupEnv(cudaVisible)
	}
	if !set || (restricted && hip == rocr) { // Slurm writes one list into several variables
		return gpus
	}
	return selectAMD(gpus, hip)
}

// selectAMD applies a list of positions and UUIDs. As in the runtime, an invalid entry ends it.
func selectAMD(gpus []amdGPU, list string) (selected []amdGPU) {
	for word := range strings.SplitSeq(list, ",") {
		word = strings.TrimSpace(word)
		i, err := strconv.Atoi(word)
		if err != nil {
			i = slices.IndexFunc(gpus, func(g amdGPU) bool { return word != "" && strings.EqualFold(g.hipUUID, word) })
		}
		if i < 0 || i >= len(gpus) {
			break
		}
		selected = lists.AppendUnique(selected, gpus[i])
	}
	return selected
}
