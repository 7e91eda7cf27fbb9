package gpu

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"hone/internal/lists"
)

// jsonObject is a JSON object from amd-smi, whose nesting differs between versions.
type jsonObject map[string]any

// runAMD returns amd-smi's entry for each GPU. Depending on its version, the output has warnings
// before the JSON, or a separate document for the CPUs.
func runAMD(ctx context.Context, arguments ...string) ([]jsonObject, error) {
	out, err := runTool(ctx, "amd-smi", append(arguments, "--json")...)
	if err != nil {
		return nil, err
	}

	var gpus []jsonObject
	for rest := out; rest != ""; {
		var document any
		decoder := json.NewDecoder(strings.NewReader(rest))
		if decoder.Decode(&document) != nil {
			_, rest, _ = strings.Cut(rest, "\n") // no JSON begins here: skip the line
			continue
		}
		gpus = append(gpus, gpuEntries(document)...)
		rest = rest[decoder.InputOffset():]
	}

	output := oneLine(out)
	if len(gpus) == 0 && output != "" && output != "[]" {
		return nil, &toolError{"amd-smi " + arguments[0], output, errNoEntries}
	}
	return gpus, nil
}

var errNoEntries = errors.New("no GPU in its output")

// gpuEntries finds the entries in a document: a list, a list under "gpu_data", or a single one.
func gpuEntries(document any) (gpus []jsonObject) {
	switch v := document.(type) {
	case []any:
		for _, entry := range v {
			gpus = append(gpus, gpuEntries(entry)...)
		}
	case map[string]any:
		if _, ok := v["gpu"]; ok {
			return []jsonObject{v}
		}
		return gpuEntries(v["gpu_data"])
	}
	return gpus
}

// at returns the value at a path as text, unwrapping a {value, unit} object. It returns "" if a key is missing, and
// stops early at a value that is no object, such as "N/A".
func (t jsonObject) at(path ...string) string {
	var value any = map[string]any(t)
	for _, name := range append(path, "value") {
		object, ok := value.(map[string]any)
		if !ok {
			break
		}
		value, ok = object[name]
		if !ok {
			return ""
		}
	}
	return fmt.Sprint(value)
}

// entryOf is the entry of the GPU with amd-smi's number index, or nil.
func entryOf(entries []jsonObject, index int) jsonObject {
	entry, _ := lists.First(entries, func(t jsonObject) bool { return parseNumber[int](t.at("gpu")) == index })
	return entry
}

// amdGPU is a GPU with the UUID by which the runtime knows it, which is not amd-smi's.
type amdGPU struct {
	Device
	hipUUID string
}

// listAMD lists all GPUs in the order of AMD's runtime, ROCm: by their nodes in the kernel driver (KFD), not by
// amd-smi's numbers.
func listAMD(ctx context.Context) ([]amdGPU, error) {
	listed, err := runAMD(ctx, "list", "-e")
	if err != nil && !isTimeout(err) {
		listed, err = runAMD(ctx, "list") // older versions have no -e
	}

	uuidCount := make(map[string]int)
	for _, entry := range listed {
		uuidCount[entry.at("uuid")]++
	}

	// A GPU without a node, which the runtime does not see, must not shift the others' numbers. Its number is parsed
	// as -1, which sorts last as a uint.
	sortKey := func(t jsonObject, name string) uint {
		return uint(parseNumber[int](t.at(name)))
	}
	slices.SortStableFunc(listed, func(a, b jsonObject) int {
		return cmp.Or(cmp.Compare(sortKey(a, "node_id"), sortKey(b, "node_id")),
			cmp.Compare(sortKey(a, "hip_id"), sortKey(b, "hip_id")))
	})

	var gpus []amdGPU
	for _, entry := range listed {
		device := Device{
			Index:  parseNumber[int](entry.at("gpu")),
			ID:     entry.at("uuid"),
			Bus:    entry.at("bdf"),
			Memory: -1, // unknown until findAMD reads it
			Vendor: AMD,
		}

		// Partitions may share a UUID, and it is made from a serial number that some GPUs lack.
		lacksUUID := device.ID == "" || device.ID == "N/A" || strings.HasSuffix(device.ID, "-000000000000")
		if lacksUUID || uuidCount[device.ID] > 1 {
			device.ID = syntheticID(device.Bus, device.Index)
		}
		device.PhysicalID = device.ID
		gpus = append(gpus, amdGPU{device, entry.at("hip_uuid")})
	}

	return gpus, err
}

// findAMD returns the GPUs that HIP, AMD's counterpart of CUDA, would show to this process, with their names, memory
// and driver. It may return both devices and an error.
func findAMD(ctx context.Context) ([]Device, error) {
	gpus, err := listAMD(ctx)
	gpus = visibleToHIP(gpus)
	if len(gpus) == 0 {
		return nil, err
	}

	static, err := runAMD(ctx, "static", "-g", "all")
	devices := make([]Device, len(gpus))
	for i, g := range gpus {
		entry := entryOf(static, g.Index)
		g.Name = cmp.Or(entry.at("asic", "market_name"), "AMD GPU")
		g.Memory = parseNumber[int64](entry.at("vram", "size"))
		g.Driver = entry.at("driver", "version")
		devices[i] = g.Device
	}

	lists.SortBy(devices, func(d Device) int { return d.Index })
	return devices, err
}

// readAMD reads the GPUs. It leaves Throttled empty: amd-smi's throttle_status does not tell heat from
// the normal power limit, and on some models it is THROTTLED even when they idle.
func readAMD(ctx context.Context, devices []Device) ([]Reading, error) {
	if len(devices) == 0 {
		return nil, nil
	}

	listed, err := listAMD(ctx)
	if len(listed) == 0 {
		return nil, err
	}

	metrics, err := runAMD(ctx, "metric", "-g", "all")
	var out []Reading
	for _, d := range devices {
		// Match by ID or else by bus address: the numbers shift when a GPU is lost, and with them synthetic IDs.
		i := slices.IndexFunc(listed, func(g amdGPU) bool { return g.ID == d.ID })
		if i < 0 {
			i = slices.IndexFunc(listed, func(g amdGPU) bool { return g.Bus == d.Bus })
		}

		if i < 0 {
			r := emptyReading(d.ID)
			r.Fault = "amd-smi no longer lists this GPU"
			out = append(out, r)
		} else if m := entryOf(metrics, listed[i].Index); m != nil {
			out = append(out, Reading{
				ID:          d.ID,
				Utilisation: parseNumber[int](m.at("usage", "gfx_activity")),
				Used:        parseNumber[int64](m.at("mem_usage", "used_vram")),
				Celsius:     parseNumber[int](m.at("temperature", "hotspot")),
				Watts:       parseNumber[int](m.at("power", "socket_power")),
				Errors:      parseNumber[int64](m.at("ecc", "total_uncorrectable_count")),
			})
		}
	}

	return out, err
}
