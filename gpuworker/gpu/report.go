package gpu

import (
	"context"
	"encoding/xml"
	"strings"

	"hone/internal/lists"
)

// report is the output of nvidia-smi -q -x, by the UUID of each GPU. It has what the CSV queries
// lack: the memory of MIG instances, and processes that use only OpenGL or Vulkan. MIG (Multi-Instance GPU)
// partitions one GPU into instances, each of which appears as a device.
type report map[string]gpuReport

type gpuReport struct {
	UUID      string           `xml:"uuid"`
	MIG       string           `xml:"mig_mode>current_mig"`
	Memory    memoryReport     `xml:"fb_memory_usage"`
	Instances []instanceReport `xml:"mig_devices>mig_device"`
	Processes []struct {
		migIDs
		PID    string `xml:"pid"`
		Memory string `xml:"used_memory"`
	} `xml:"processes>process_info"`
}

type memoryReport struct {
	Total    string `xml:"total"`
	Reserved string `xml:"reserved"`
	Used     string `xml:"used"`
}

// migIDs name a compute instance and the GPU instance that it is part of. Memory belongs to the latter.
type migIDs struct {
	GPUInstance     string `xml:"gpu_instance_id"`
	ComputeInstance string `xml:"compute_instance_id"`
}

type instanceReport struct {
	migIDs
	Index  string       `xml:"index"`
	Memory memoryReport `xml:"fb_memory_usage"`
}

// queryReport runs nvidia-smi for the devices. After an error it still returns what could be parsed.
func queryReport(ctx context.Context, devices []Device) (report, error) {
	if len(devices) == 0 {
		return nil, nil
	}
	out, err := runNVIDIA(ctx, devices, "-q", "-x")
	return parseReport(out), err
}

// parseReport reads the GPUs of one or more documents, up to the first syntax error.
func parseReport(out string) report {
	gpus := make(report)
	decoder := xml.NewDecoder(strings.NewReader(strings.ToValidUTF8(out, "?")))
	decoder.Strict = false // the names of processes may contain anything

	for {
		token, err := decoder.Token()
		if err != nil {
			return gpus
		}
		if start, ok := token.(xml.StartElement); ok && start.Name.Local == "gpu" {
			var g gpuReport
			if decoder.DecodeElement(&g, &start) == nil {
				gpus[g.UUID] = g
			}
		}
	}
}

// instance returns the MIG instance that nvidia-smi -L lists under the given number.
func (g gpuReport) instance(index int) (instanceReport, bool) {
	return lists.First(g.Instances, func(in instanceReport) bool { return parseNumber[int](in.Index) == index })
}

// instanceMemory is a MIG instance's size and use in MiB, or -1. Compute instances that share the
// memory of one GPU instance get equal parts of it, and the use of each is unknown.
func (g gpuReport) instanceMemory(index int) (size, used int64) {
	in, _ := g.instance(index) // the empty fields of a missing one parse as -1
	size = parseNumber[int64](in.Memory.Total)
	used = parseNumber[int64](in.Memory.Used)
	sharing := int64(lists.Count(g.Instances, func(other instanceReport) bool {
		return other.GPUInstance == in.GPUInstance
	}))
	if size > 0 && sharing > 1 {
		return size / sharing, -1
	}
	return size, used
}
