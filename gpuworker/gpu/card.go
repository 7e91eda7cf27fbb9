package gpu

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
)

// Device is a GPU, or a MIG (Multi-Instance GPU) instance: a partition of an NVIDIA GPU that acts as one.
type Device struct {
	// Index is the GPU's number on the machine, from 0. MIG instances have the index of their GPU.
	Index int
	// ID is its UUID or, if it has no unique one, its host name, bus address and number.
	ID string
	// PhysicalID is the ID of the physical GPU: the parent of a MIG instance, otherwise ID.
	PhysicalID string
	// Name is the model, such as "NVIDIA H100 80GB HBM3", and Memory the usable memory in MiB.
	Name   string
	Memory int64
	Driver string
	// Bus is the PCI address.
	Bus string
	// Vendor determines the tool used to query the GPU.
	Vendor Vendor
	// Fault says why the GPU was unusable when it was discovered; empty if it works.
	Fault string

	// ordinal is an AMD GPU's number for HIP (AMD's counterpart of CUDA), or a MIG instance's number within its GPU.
	ordinal int
}

// Vendor is a GPU vendor.
type Vendor string

// The supported vendors.
const (
	NVIDIA Vendor = "NVIDIA"
	AMD    Vendor = "AMD"
)

// Environment makes a GPU the only one that CUDA or HIP shows to a process.
func (d *Device) Environment() []string { return Group{*d}.Environment() }

// Find lists the GPUs that the scheduler's *_VISIBLE_DEVICES variables leave to this process,
// NVIDIA's first. Those that cannot be used have a Fault. The error says what else went wrong, and
// may come with GPUs: a failure of one vendor's tool does not hide the other vendor's GPUs.
func Find(ctx context.Context) ([]Device, error) {
	nvidia, nvidiaErr := findNVIDIA(ctx)
	nvidia, visibleErr := visibleToCUDA(nvidia)
	amd, amdErr := findAMD(ctx)
	return append(nvidia, amd...), errors.Join(nvidiaErr, visibleErr, amdErr)
}

// syntheticID identifies a GPU that has no unique UUID.
func syntheticID(bus string, index int) string {
	host, _ := os.Hostname() // without one, the ID is still unique on this machine
	return fmt.Sprintf("%s/%s/%d", host, busAddress(bus), index)
}

// pciAddress matches a PCI address. NVIDIA pads the domain to eight digits; the kernel's log
// leaves out the function.
var pciAddress = regexp.MustCompile(`(?i)([0-9a-f]{4,8})(:[0-9a-f]{2}:[0-9a-f]{2})(\.[0-7])?`)

// busAddress is the first PCI address in text as sysfs writes it, such as 0000:3b:00.0, or "".
func busAddress(text string) string {
	m := pciAddress.FindStringSubmatch(strings.ToLower(text))
	if m == nil {
		return ""
	}
	domain, _ := strconv.ParseUint(m[1], 16, 32) // the pattern matches only valid hex
	return fmt.Sprintf("%04x%s%s", domain, m[2], cmp.Or(m[3], ".0"))
}

// Choose selects GPUs by the value of --gpus: "all", or a comma-separated list of indexes and IDs. An ID may be
// abbreviated to a unique prefix.
func Choose(devices []Device, selection string) ([]Device, error) {
	if len(devices) == 0 {
		return nil, invalid.Errorf("--gpus", "found no GPU: %s", explainNoGPUs()).
			WithRemedy("without --gpus a worker runs on the CPU")
	}
	if selection == "all" {
		return devices, nil
	}

	var chosen []Device
	for word := range strings.SplitSeq(selection, ",") {
		word = strings.TrimSpace(word)

		// A number selects by index, and any other word by a prefix of the ID. The MIG instances of a GPU share its
		// index.
		found := lists.Filter(devices, func(d Device) bool {
			if number, err := strconv.Atoi(word); err == nil {
				return d.Index == number
			}
			return word != "" && strings.HasPrefix(strings.ToLower(d.ID), strings.ToLower(word))
		})

		// The driver no longer reports the UUID of a lost GPU, so an unknown UUID selects the next lost GPU.
		if len(found) == 0 && isUUID(word) {
			i := slices.IndexFunc(devices, func(d Device) bool {
				return d.Fault != "" && !isUUID(d.ID) && !slices.Contains(chosen, d)
			})
			if i >= 0 {
				found = devices[i : i+1]
			}
		}

		if len(found) == 0 {
			return nil, invalid.Errorf("--gpus", "there is no GPU %q", word).
				WithRemedy("all, or some of %s", describeDevices(devices))
		}

		// Several matches are fine if they are instances of one GPU.
		if len(found) > 1 && found[0].Index != found[len(found)-1].Index {
			return nil, invalid.Errorf("--gpus", "%d GPUs have IDs that begin with %q", len(found), word).
				WithRemedy("give a longer prefix")
		}

		for _, d := range found {
			if slices.ContainsFunc(chosen, func(other Device) bool { return other.ID == d.ID }) {
				return nil, invalid.Errorf("--gpus", "GPU %q is named twice", word).
					WithRemedy("name it once; --per-gpu 2 runs two processes on each")
			}
			chosen = append(chosen, d)
		}
	}

	return chosen, nil
}

// explainNoGPUs explains an empty result of [Find].
func explainNoGPUs() string {
	tools := lists.Filter([]string{"nvidia-smi", "amd-smi"}, func(tool string) bool {
		_, err := exec.LookPath(tool)
		return err == nil
	})
	if len(tools) == 0 {
		return "neither nvidia-smi nor amd-smi is in PATH=" + os.Getenv("PATH")
	}

	why := "none is listed by " + strings.Join(tools, " or ")
	for _, name := range []string{cudaVisible, rocrVisible, hipVisible} {
		if value, set := os.LookupEnv(name); set {
			why += fmt.Sprintf(" and allowed by %s=%q", name, value)
		}
	}
	return why
}

func describeDevices(devices []Device) string {
	return humanize.List(lists.Map(devices, func(d Device) string {
		return fmt.Sprintf("%d (%s, %s)", d.Index, d.Name, d.ID)
	}))
}
