package gpu

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"hone/internal/lists"
)

// Group has the GPUs of one process.
type Group []Device

// Groups divides GPUs into groups of a size, in their order, and returns those that are left over. A group has GPUs of
// one model, since its slowest GPU sets the pace. MIG instances are never grouped: CUDA shows a process only one.
func Groups(devices []Device, size int) (groups []Group, left []Device) {
	incomplete := make(map[string]Group) // by model
	for _, d := range devices {
		if size > 1 && strings.HasPrefix(d.ID, "MIG-") {
			left = append(left, d)
			continue
		}
		incomplete[d.Name] = append(incomplete[d.Name], d)
		if len(incomplete[d.Name]) == size {
			groups = append(groups, incomplete[d.Name])
			delete(incomplete, d.Name)
		}
	}
	return groups, append(left, slices.Concat(lists.SortedValues(incomplete)...)...)
}

// Environment makes the group's GPUs the only ones that CUDA or HIP shows to a process. EGL and Vulkan ignore those
// variables, so it also has the GPUs' numbers and PCI addresses, for a renderer to select them by.
func (g Group) Environment() []string {
	each := func(value func(Device) string) string { return strings.Join(lists.Map(g, value), ",") }

	var env []string
	if g[0].Vendor == AMD {
		// ROCR_VISIBLE_DEVICES is inherited, and the number counts within it. HIP reads
		// CUDA_VISIBLE_DEVICES as an alias, and some frameworks require the two to agree.
		ordinals := each(func(d Device) string { return strconv.Itoa(d.ordinal) })
		env = []string{hipVisible + "=" + ordinals, cudaVisible + "=" + ordinals}
	} else {
		// Having CUDA number the GPUs by PCI address makes HONE_GPU_INDEX a valid substitute for programs that need a
		// number.
		env = []string{cudaVisible + "=" + each(cudaName), cudaOrder + "=" + byBus}
	}

	return append(env,
		"HONE_GPU_INDEX="+each(func(d Device) string { return strconv.Itoa(d.Index) }),
		"HONE_GPU_BUS_ID="+each(func(d Device) string { return busAddress(d.Bus) }))
}

// cudaName prefers a UUID, which names the same GPU after another one is lost; a number may not.
func cudaName(d Device) string {
	if isUUID(d.ID) {
		return d.ID
	}
	return strconv.Itoa(d.Index)
}

// Placement gives the processes of a generator their groups, round-robin. Its methods are those of
// program.FleetingPlaces. An empty placement gives them nothing.
type Placement []Group

// Environment assigns a process its GPUs.
func (p Placement) Environment(process int) []string {
	if len(p) == 0 {
		return nil
	}
	return p[process%len(p)].Environment()
}

// Gone returns why one of a process's GPUs is no longer usable, or nil.
func (p Placement) Gone(process int) error {
	if len(p) == 0 {
		return nil
	}
	for _, d := range p[process%len(p)] {
		if err := CheckUsable(context.Background(), &d); err != nil {
			return err
		}
	}
	return nil
}
