package gpu

import "context"

// Process is a process that uses GPU memory.
type Process struct {
	PID int
	// DeviceID is the ID of the GPU or MIG instance, and Memory the process's usage there, in MiB.
	DeviceID string
	Memory   int64
}

// Processes lists the compute and graphics processes on NVIDIA GPUs; AMD's are left out. In a
// container, current drivers list the container's processes by their IDs there, and old ones by
// their IDs on the host.
func Processes(ctx context.Context, cards []Device) ([]Process, error) {
	cards = filterByVendor(NVIDIA, cards)
	details, err := queryReport(ctx, cards)
	if len(cards) == 0 || isTimeout(err) {
		return nil, err
	}

	var out []Process
	add := func(pid, memory, gpuID string) {
		p := (Process{PID: parseNumber[int](pid), Memory: parseNumber[int64](memory), DeviceID: gpuID})
		if p.PID > 0 && p.Memory > 0 {
			out = append(out, p)
		}
	}

	if len(details) == 0 { // an unreadable report: the compute processes are still available
		rows, err := query(ctx, cards, "compute-apps", "pid", "used_memory", "gpu_uuid")
		for _, row := range rows {
			add(row[0], row[1], row[2])
		}
		return out, err
	}

	for _, c := range cards {
		instance, ok := details[c.PhysicalID].instance(c.ordinal)
		for _, p := range details[c.PhysicalID].Processes {
			if c.ID == c.PhysicalID || (ok && p.migIDs == instance.migIDs) {
				add(p.PID, p.Memory, c.ID)
			}
		}
	}
	return out, nil // a GPU that is missing from the report has a fault, which Read reports
}
