package gpu

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"hone/internal/lists"
	"hone/loop"
)

// This file discovers and reads NVIDIA GPUs through nvidia-smi, in three forms: -L lists the GPUs and their MIG
// instances (the partitions of a GPU), --query-gpu prints chosen fields as CSV, and -q -x prints an XML report
// (report.go). A lost GPU, one that the driver can no longer reach, makes nvidia-smi fail or omit rows, so the code
// compares the forms and keeps such a GPU in the list, with a fault.

// isUUID reports whether CUDA accepts id as a UUID. Jetson modules report one without a prefix.
func isUUID(id string) bool { return strings.HasPrefix(id, "GPU-") || strings.HasPrefix(id, "MIG-") }

// selector is the argument that restricts nvidia-smi to the whole GPU of d.
func selector(d *Device) string {
	if isUUID(d.PhysicalID) {
		return "--id=" + d.PhysicalID
	}
	return "--id=" + strconv.Itoa(d.Index)
}

// physicalGPUs keeps one device for each physical GPU.
func physicalGPUs(devices []Device) (physical []Device) {
	for _, d := range devices {
		if !slices.ContainsFunc(physical, func(other Device) bool { return other.PhysicalID == d.PhysicalID }) {
			physical = append(physical, d)
		}
	}
	return physical
}

// unknownField is what nvidia-smi prints when asked for a field that is newer than its driver.
const unknownField = "not a valid field"

// runNVIDIA runs nvidia-smi for all GPUs. One lost GPU makes that fail, so it then runs it for each
// of the devices, and returns the outputs of those that answer.
func runNVIDIA(ctx context.Context, devices []Device, arguments ...string) (string, error) {
	out, err := runTool(ctx, "nvidia-smi", arguments...)
	if err == nil || isTimeout(err) || len(devices) == 0 || strings.Contains(err.Error(), unknownField) {
		return out, err
	}

	var outputs strings.Builder
	var firstErr error
	for _, d := range physicalGPUs(devices) {
		out, err := runTool(ctx, "nvidia-smi", append([]string{selector(&d)}, arguments...)...)
		if isTimeout(err) {
			return outputs.String(), err
		}
		if err == nil {
			outputs.WriteString(out)
		}
		firstErr = cmp.Or(firstErr, err)
	}
	return outputs.String(), firstErr
}

// query runs nvidia-smi --query-SUBJECT and returns one row of fields per GPU or other listed item.
func query(ctx context.Context, devices []Device, subject string, fields ...string) ([][]string, error) {
	flag := "--query-" + subject + "=" + strings.Join(fields, ",")
	out, err := runNVIDIA(ctx, devices, flag, "--format=csv,noheader,nounits")

	var rows [][]string
	for line := range strings.Lines(out) {
		row := strings.Split(strings.TrimSpace(line), ", ")
		if len(row) == len(fields) { // other lines are warnings
			rows = append(rows, row)
		}
	}
	return rows, err
}

// rowOf is the row that begins with the UUID of d's whole GPU, or nil. A GPU without a proper UUID, such as a Jetson
// module, has a synthetic ID that no row shows, so it matches the first row without a proper UUID.
func rowOf(rows [][]string, d *Device) []string {
	row, _ := lists.First(rows, func(row []string) bool {
		return row[0] == d.PhysicalID || (!isUUID(row[0]) && !isUUID(d.PhysicalID))
	})
	return row
}

var (
	// gpuLine and instanceLine are lines of nvidia-smi -L:
	// "GPU 0: NVIDIA H200 (UUID: GPU-...)" and "  MIG 3g.71gb     Device  0: (UUID: MIG-...)".
	gpuLine      = regexp.MustCompile(`^GPU (\d+): (.*) \(UUID: ([^)]+)\)`)
	instanceLine = regexp.MustCompile(`^\s+MIG (\S+)\s+Device\s+(\d+): \(UUID: (MIG-[^)]+)\)`)
	// unusable matches what nvidia-smi prints in place of a GPU, or of a value, that it cannot reach.
	unusable = regexp.MustCompile(
		`Unable to determine the device handle.*|GPU is lost|GPU requires reset|No devices were found`)
)

// newNVIDIA returns a whole GPU whose memory is not known yet. bus is its PCI address, or empty.
func newNVIDIA(index int, uuid, name, bus string) Device {
	if !isUUID(uuid) {
		uuid = syntheticID(bus, index)
	}

	return Device{
		Index:      index,
		ID:         uuid,
		PhysicalID: uuid,
		Name:       name,
		Memory:     -1,
		Bus:        bus,
		Vendor:     NVIDIA,
	}
}

// migInstance is a partition of a GPU. profile is its size, such as "3g.71gb", and ordinal its number on that GPU.
type migInstance struct {
	uuid, profile string
	ordinal       int
}

// parseList reads nvidia-smi -L: the GPUs, the MIG instances of each, and a line for each lost GPU.
func parseList(out string) (gpus []Device, instances map[string][]migInstance, lost []string) {
	instances = make(map[string][]migInstance)
	for line := range strings.Lines(out) {
		if m := gpuLine.FindStringSubmatch(line); m != nil {
			// The groups are the index, the name and the UUID.
			gpus = append(gpus, newNVIDIA(parseNumber[int](m[1]), m[3], m[2], ""))
		} else if m := instanceLine.FindStringSubmatch(line); m != nil && len(gpus) > 0 {
			parentID := gpus[len(gpus)-1].ID
			instance := migInstance{profile: m[1], ordinal: parseNumber[int](m[2]), uuid: m[3]}
			instances[parentID] = append(instances[parentID], instance)
		} else if unusable.MatchString(line) && busAddress(line) != "" {
			lost = append(lost, oneLine(line))
		}
	}

	return gpus, instances, lost
}

// listNVIDIA lists the physical GPUs, including those that do not answer, and their MIG instances. It fails only after
// a timeout, or if the query fails and no GPU is found at all. One lost GPU makes both commands fail, so otherwise the
// error of -L is ignored, and that of the query becomes the fault of the GPUs that it omitted.
func listNVIDIA(ctx context.Context) ([]Device, map[string][]migInstance, error) {
	out, err := runTool(ctx, "nvidia-smi", "-L")
	if isTimeout(err) {
		return nil, nil, err
	}

	listed, instances, lost := parseList(out)
	rows, err := query(ctx, listed, "gpu", "index", "uuid", "name", "memory.total", "driver_version", "pci.bus_id")
	if isTimeout(err) || len(rows)+len(listed)+len(lost) == 0 {
		return nil, nil, err
	}

	var gpus []Device
	for _, row := range rows {
		d := newNVIDIA(parseNumber[int](row[0]), row[1], row[2], row[5]) // index, uuid, name, pci.bus_id
		d.Memory = parseNumber[int64](row[3])                            // memory.total
		d.Driver = row[4]                                                // driver_version
		d.Fault = unusable.FindString(strings.Join(row, "\n"))
		gpus = append(gpus, d)
	}

	// Add, as faulty, the GPUs that are listed but did not answer the query, and then those that are reported as lost.
	hasIndex := func(i int) bool { return slices.ContainsFunc(gpus, func(d Device) bool { return d.Index == i }) }
	for _, d := range listed {
		if !hasIndex(d.Index) {
			d.Fault = cmp.Or(err, errors.New("nvidia-smi lists it, but reports nothing about it")).Error()
			gpus = append(gpus, d)
		}
	}

	for index := 0; len(lost) > 0; index++ { // lost GPUs leave gaps in the numbering
		if !hasIndex(index) {
			d := newNVIDIA(index, "", "NVIDIA GPU", busAddress(lost[0]))
			d.Fault = lost[0]
			lost = lost[1:]
			gpus = append(gpus, d)
		}
	}

	lists.SortBy(gpus, func(d Device) int { return d.Index })
	return gpus, instances, nil
}

// findNVIDIA lists the devices that a program can be given: whole GPUs and MIG instances, with their usable memory.
func findNVIDIA(ctx context.Context) ([]Device, error) {
	gpus, instances, err := listNVIDIA(ctx)
	if len(gpus) == 0 {
		return nil, err
	}

	responsive := lists.Filter(gpus, func(d Device) bool { return d.Fault == "" })
	readings, readErr := readNVIDIA(ctx, responsive)
	details, reportErr := queryReport(ctx, responsive)
	var devices []Device
	for _, d := range gpus {
		if r, ok := lists.First(readings, func(r Reading) bool { return r.ID == d.ID }); ok {
			d.Fault = r.Fault
		}

		// A GPU with MIG instances is replaced by them.
		detail := details[d.ID]
		for _, instance := range instances[d.ID] {
			part := d
			part.ID = instance.uuid
			part.Name = d.Name + " MIG " + instance.profile
			part.ordinal = instance.ordinal
			part.Memory, _ = detail.instanceMemory(part.ordinal)
			devices = append(devices, part)
		}
		if len(instances[d.ID]) > 0 {
			continue
		}

		if reserved := parseNumber[int64](detail.Memory.Reserved); reserved > 0 && reserved < d.Memory {
			d.Memory -= reserved
		}
		if detail.MIG == "Enabled" {
			d.Fault = cmp.Or(d.Fault, "MIG is enabled, but there is no instance")
		}
		devices = append(devices, d)
	}

	return devices, cmp.Or(readErr, reportErr)
}

// throttleReasons lists the throttle reasons that indicate a problem, as bits of the driver's mask. The other bits mean
// that the GPU is idle or its clocks were set manually. The first match wins: the power brake (0x80) also sets the
// general bit for a hardware slowdown (0x8).
var throttleReasons = []struct {
	bits   uint64
	reason string
}{
	{0x80, "its power supply"},
	{0x8 | 0x40, "heat or power, by the hardware"},
	{0x20, "heat"},
	{0x4, loop.AtPowerLimit},
}

// recoveryFault returns the fault that a row with a GPU's UUID and gpu_recovery_action shows, or "". The row may be nil.
// New drivers add actions, so only the values that ask for none are listed. nvidia-smi puts brackets around the reason
// why it has no value, as in [N/A] or [Not Supported].
func recoveryFault(row []string) string {
	if row == nil {
		return ""
	}

	action := row[1]
	if strings.HasPrefix(action, "[") || slices.Contains([]string{"", "none", "n/a"}, strings.ToLower(action)) {
		return unusable.FindString(action)
	}
	return fmt.Sprintf("the driver asks for the recovery action %q", action)
}

// throttleReason returns the problem that the driver's hexadecimal mask shows, or "".
func throttleReason(mask string) string {
	bits, err := strconv.ParseUint(strings.TrimPrefix(mask, "0x"), 16, 64)
	for _, s := range throttleReasons {
		if err == nil && bits&s.bits != 0 {
			return s.reason
		}
	}
	return ""
}

// readNVIDIA reads the physical GPUs of devices. Fault is set for those that are unusable now. A GPU that is silent
// without a known message gets no reading: nothing shows that it, and not the tool, is at fault. After a timeout there
// are no readings; any other error of the query is returned with the readings that there are.
func readNVIDIA(ctx context.Context, devices []Device) ([]Reading, error) {
	if len(devices) == 0 {
		return nil, nil
	}

	fields := []string{
		"uuid",
		"utilization.gpu",
		"memory.used",
		"temperature.gpu",
		"power.draw",
		"ecc.errors.uncorrected.volatile.total",
		"clocks_event_reasons.active",
	}
	rows, err := query(ctx, devices, "gpu", fields...)
	if err != nil && strings.Contains(err.Error(), unknownField) {
		fields[len(fields)-1] = "clocks_throttle_reasons.active" // drivers before 535
		rows, err = query(ctx, devices, "gpu", fields...)
	}

	if isTimeout(err) {
		return nil, err
	}

	actions, _ := query(ctx, devices, "gpu", "uuid", "gpu_recovery_action") // older drivers reject the field
	var out []Reading
	for _, d := range physicalGPUs(devices) {
		recovery := recoveryFault(rowOf(actions, &d))
		row := rowOf(rows, &d)
		if row == nil { // the GPU did not answer: ask for it alone, to see whether nvidia-smi says why
			r := emptyReading(d.PhysicalID)
			output, runErr := runTool(ctx, "nvidia-smi", selector(&d), "--query-gpu=uuid", "--format=csv,noheader")
			if exit, ok := errors.AsType[*toolError](runErr); ok {
				output = exit.output
			}
			r.Fault = cmp.Or(oneLine(unusable.FindString(output)), recovery)
			if r.Fault != "" {
				out = append(out, r)
			}
			continue
		}

		// The row has the values of fields, in that order.
		r := Reading{
			ID:          d.PhysicalID,
			Utilisation: parseNumber[int](row[1]),
			Used:        parseNumber[int64](row[2]),
			Celsius:     parseNumber[int](row[3]),
			Watts:       parseNumber[int](row[4]),
			Errors:      parseNumber[int64](row[5]),
			Throttled:   throttleReason(row[6]),
			Fault:       cmp.Or(unusable.FindString(strings.Join(row, "\n")), recovery),
		}
		out = append(out, r)
	}

	return out, err
}
