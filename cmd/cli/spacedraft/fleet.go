package spacedraft

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
)

// defaultSampleSeconds is the assumed time per sample for a generator without measurements.
const defaultSampleSeconds = 1

// GateCostHint helps to estimate the gates' time per sample. bench/GATES.md has the measurement.
const GateCostHint = "format and blank take about 0.03 per MB of PNG"

// slotPool identifies the slots that have the same pool name, GPU type (kind), price per slot and preemption rate.
type slotPool struct {
	name, kind         string
	price, preemptions float64
}

// sampleTimes has each worker's seconds per sample on one slot, by generator and GPU type. 0 means unmeasured.
type sampleTimes map[string]map[string][]float64

// Fleet drafts a fleet document from the connected workers, their measured throughput and the unfinished campaigns.
// A worker's slot generates one unit of samples at a time, and counts as one GPU. gateSeconds is the gates' time per
// sample, or 0 if it is unmeasured.
func Fleet(workers []api.Worker, campaigns []api.Campaign, gateSeconds float64, now time.Time) string {
	// Group the workers' slots into pools, and collect their speeds.
	slotsByPool := make(map[slotPool]int)
	memory := make(map[slotPool]int64) // of the pool's largest GPU, in MiB
	sampleSeconds := make(sampleTimes)
	for _, worker := range workers {
		slots := max(1, worker.Slots)

		// A worker without a type gets the type "cards", and one without a pool gets a pool named after its type.
		p := slotPool{name: cmp.Or(worker.Type, "cards"), kind: cmp.Or(worker.Type, "cards")}
		if worker.Pool != nil {
			p.name = worker.Pool.Name
			p.price = worker.Pool.Price / float64(slots)
			p.preemptions = worker.Pool.Preemptions
		}

		slotsByPool[p] += slots
		for _, c := range worker.Cards {
			memory[p] = max(memory[p], c.Memory)
		}

		for _, generator := range worker.Generators {
			name := humanize.Unversioned(generator)
			if sampleSeconds[name] == nil {
				sampleSeconds[name] = make(map[string][]float64)
			}
			seconds := 0.0
			if worker.Rate > 0 { // samples per second, on all slots together
				seconds = float64(slots) / worker.Rate
			}
			sampleSeconds[name][p.kind] = append(sampleSeconds[name][p.kind], seconds)
		}
	}

	// Write the document's sections: pools, generators, campaigns, and an example of a what-if.
	var b strings.Builder
	b.WriteString(
		"# hone fleet simulate FILE estimates the completion times. Durations were measured on the workers.\n\npools:\n")
	firstPool := writeFleetPools(&b, slotsByPool, memory)
	writeFleetGenerators(&b, sampleSeconds)
	writeFleetCampaigns(&b, campaigns, sampleSeconds, now)

	fmt.Fprintf(&b, "\ngates: {seconds: %s}", withoutExponent(gateSeconds, 3))
	if gateSeconds == 0 {
		b.WriteString("   # not measured; " + GateCostHint)
	}
	fmt.Fprintf(&b, "\n\nwhat_if:\n  - {name: 10 more, more: {%s: 10}}\n", firstPool)
	return b.String()
}

// writeFleetPools writes a line for each pool, with its memory in GiB, and returns the first pool's name.
func writeFleetPools(b *strings.Builder, slotsByPool map[slotPool]int, memory map[slotPool]int64) string {
	used := make(map[string]bool)
	pools := slices.SortedFunc(maps.Keys(slotsByPool), func(a, b slotPool) int {
		return cmp.Or(cmp.Compare(a.name, b.name), cmp.Compare(a.kind, b.kind),
			cmp.Compare(a.price, b.price), cmp.Compare(a.preemptions, b.preemptions))
	})
	firstPool := ""
	for _, p := range pools {
		name := uniqueName(p.name, used)
		firstPool = cmp.Or(firstPool, name)
		fmt.Fprintf(b, "  - {name: %s, type: %q, count: %d", name, p.kind, slotsByPool[p])
		if memory[p] > 0 {
			fmt.Fprintf(b, ", memory: %.0f", float64(memory[p])/1024)
		}
		if p.price > 0 {
			fmt.Fprintf(b, ", price: %s", withoutExponent(p.price, -1))
		}
		if p.preemptions > 0 {
			fmt.Fprintf(b, ", preemptions: %s", withoutExponent(p.preemptions, -1))
		}
		b.WriteString("}\n")
	}

	return firstPool
}

// writeFleetGenerators writes each generator's time per sample on each GPU type: the median over the workers of that
// type.
func writeFleetGenerators(b *strings.Builder, sampleSeconds sampleTimes) {
	b.WriteString("\ngenerators:\n")
	for _, generator := range lists.SortedKeys(sampleSeconds) {
		var perType []string
		note := ""
		for _, kind := range lists.SortedKeys(sampleSeconds[generator]) {
			seconds, measured := median(sampleSeconds[generator][kind])
			if !measured {
				note = "   # only partly measured so far"
			}
			perType = append(perType, fmt.Sprintf("%q: %s", kind, withoutExponent(seconds, 3)))
		}
		fmt.Fprintf(b, "  - {name: %s, seconds: {%s}}%s\n", generator, humanize.List(perType), note)
	}
}

// writeFleetCampaigns writes the remaining samples of each campaign whose generator some worker offers, or an example
// campaign if there is none. Deadlines are written as durations from now.
func writeFleetCampaigns(b *strings.Builder, campaigns []api.Campaign, sampleSeconds sampleTimes, now time.Time) {
	b.WriteString("\ncampaigns:\n")
	unfinished := 0
	for _, c := range campaigns {
		remaining := c.Pending + c.InFlight
		if remaining == 0 || sampleSeconds[c.Generator] == nil {
			continue
		}

		unfinished++
		fmt.Fprintf(b, "  - {name: %s, generator: %s, samples: %d", c.Name, c.Generator, remaining)
		if c.Priority != "" && c.Priority != loop.PriorityNormal.String() {
			fmt.Fprintf(b, ", priority: %s", c.Priority)
		}
		if at, err := time.Parse(time.RFC3339, c.Deadline); err == nil && at.After(now) {
			fmt.Fprintf(b, ", deadline: %s", max(time.Second, at.Sub(now).Round(time.Second)))
		}
		b.WriteString("}\n")
	}

	if unfinished == 0 { // sampleSeconds is not empty: there is a worker, and every worker offers a generator
		fmt.Fprintf(b, "  - {name: next, generator: %s, samples: 100000}   # no campaign is running\n",
			lists.SortedKeys(sampleSeconds)[0])
	}
}

// median returns the median of the measured (non-zero) times, or the default and false if there are none.
func median(seconds []float64) (float64, bool) {
	measured := lists.Filter(seconds, func(s float64) bool { return s != 0 })
	if len(measured) == 0 {
		return defaultSampleSeconds, false
	}
	slices.Sort(measured)
	return measured[len(measured)/2], true
}

// uniqueName derives a valid name from text that is not yet in used, and adds it.
func uniqueName(text string, used map[string]bool) string {
	name := hyphenateInvalid(text)
	if !sample.ValidName(name) { // it is empty, too long, or starts with an invalid character
		name = "p" + name[:min(len(name), 50)]
	}

	base := name[:min(len(name), 55)] // leaves room for the number
	for n := 2; used[name]; n++ {
		name = fmt.Sprintf("%s-%d", base, n)
	}
	used[name] = true
	return name
}

// withoutExponent formats x to that many significant digits, or exactly if digits is -1. Some YAML parsers read 1e+03
// as text.
func withoutExponent(x float64, digits int) string {
	rounded, _ := strconv.ParseFloat(strconv.FormatFloat(x, 'g', digits, 64), 64)
	return humanize.Decimal(rounded)
}
