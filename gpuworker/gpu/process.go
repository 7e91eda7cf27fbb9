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
func Processes(ctx context.Context, devices []Device) ([]Process, error) {
	devices = filterByVendor(NVIDIA, devices)
	details, err := queryReport(ctx, devices)
	if len(devices) == 0 || isTimeout(err) {
		return nil, err
	}

	var out []Process
	add := func(pid, memory, gpuID string) {
		p := Process{PID: parseNumber[int](pid), Memory: parseNumber[int64](memory), DeviceID: gpuID}
		if p.PID > 0 && p.Memory > 0 {
			out = append(out, p)
		}
	}

	if len(details) == 0 { // an unreadable report: the compute processes are still available
		rows, err := query(ctx, devices, "compute-apps", "pid", "used_memory", "gpu_uuid")
		for _, row := range rows {
			add(row[0], row[1], row[2])
		}
		return out, err
	}

	// A whole GPU gets all of its processes, and a MIG instance only those that run in it.
	for _, d := range devices {
		instance, ok := details[d.PhysicalID].instance(d.ordinal)
		for _, p := range details[d.PhysicalID].Processes {
			if d.ID == d.PhysicalID || (ok && p.migIDs == instance.migIDs) {
				add(p.PID, p.Memory, d.ID)
			}
		}
	}
	return out, nil // a GPU that is missing from the report has a fault, which Read reports
}
