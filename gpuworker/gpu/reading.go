package gpu

import (
	"context"
	"errors"
	"slices"
	"strings"

	"hone/internal/lists"
)

// Reading is a sample of a GPU's telemetry. Unreported values are -1. The reading of a MIG instance (a partition of an
// NVIDIA GPU) describes the whole GPU, except for Used.
type Reading struct {
	ID string
	// Utilisation is the GPU utilisation, in percent of time.
	Utilisation int
	// Used is the memory in use, in MiB.
	Used int64
	// Celsius and Watts are the temperature and the power draw.
	Celsius, Watts int
	// Throttled says why the GPU is throttled under load (heat or power); empty if it is not.
	Throttled string
	// Errors counts uncorrected ECC errors since the driver was loaded.
	Errors int64
	// Fault says that the GPU is lost or needs a reset, and gives the last Xid error in the
	// kernel's log that no application caused. It is empty if there is neither.
	Fault string
}

// emptyReading is a reading without values.
func emptyReading(id string) Reading {
	return Reading{
		ID:          id,
		Utilisation: -1,
		Used:        -1,
		Celsius:     -1,
		Watts:       -1,
		Errors:      -1,
	}
}

// Read samples the GPUs' telemetry. A GPU that does not respond is omitted, or has only its Fault if that is known; the
// error gives the cause.
func Read(ctx context.Context, devices []Device) ([]Reading, error) {
	nvidia, nvidiaErr := readNVIDIA(ctx, filterByVendor(NVIDIA, devices))
	amd, amdErr := readAMD(ctx, filterByVendor(AMD, devices))
	physical := append(nvidia, amd...)
	xids := faults() // the NVIDIA driver's latest error of each GPU, by PCI address

	// MIG instances, whose IDs differ from those of their GPUs, have their memory use only in the XML report.
	var instances report
	if !isTimeout(nvidiaErr) && slices.ContainsFunc(devices, func(d Device) bool { return d.ID != d.PhysicalID }) {
		instances, _ = queryReport(ctx, filterByVendor(NVIDIA, devices)) // without it, their memory use is unknown
	}

	var out []Reading
	for _, d := range devices {
		r := emptyReading(d.ID)
		reading, isRead := lists.First(physical, func(r Reading) bool { return r.ID == d.PhysicalID })
		if isRead {
			r = reading
			r.ID = d.ID
		}
		if d.ID != d.PhysicalID {
			_, r.Used = instances[d.PhysicalID].instanceMemory(d.ordinal)
		}
		if xid := xids[busAddress(d.Bus)]; xid != "" {
			r.Fault = strings.TrimSuffix(xid+"; "+r.Fault, "; ")
		}
		if isRead || r.Fault != "" {
			out = append(out, r)
		}
	}

	return out, errors.Join(nvidiaErr, amdErr)
}

func filterByVendor(vendor Vendor, devices []Device) []Device {
	return lists.Filter(devices, func(d Device) bool { return d.Vendor == vendor })
}

// CheckUsable says why no new process can use a GPU: it is lost, or needs a reset. It returns nil if the
// GPU works, and if that is unknown, since a driver that hangs may come back.
func CheckUsable(ctx context.Context, d *Device) error {
	read := readNVIDIA
	if d.Vendor == AMD {
		read = readAMD
	}

	readings, err := read(ctx, []Device{*d})
	switch {
	case len(readings) > 0 && readings[0].Fault != "":
		return errors.New(readings[0].Fault)
	case len(readings) == 0 && d.Vendor == NVIDIA && !isTimeout(err):
		return err
	}
	return nil
}
