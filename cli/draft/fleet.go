package draft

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
)

// defaultSampleSeconds is the assumed time per sample for a generator without measurements.
const defaultSampleSeconds = 1

// GateCostHint helps to estimate the gates' time per sample. docs/capacity.md has the measurement.
const GateCostHint = "format and blank take about 0.03 per MB of PNG"

// Fleet drafts a fleet document from the connected workers, their measured throughput and the unfinished campaigns.
// Each slot counts as one GPU. gateSeconds is the gates' time per sample, or 0 if it is unmeasured.
func Fleet(workers []api.Worker, campaigns []api.Campaign, gateSeconds float64, now time.Time) string {
	type pool struct {
		name, kind         string
		price, preemptions float64
	}

	// Group the workers' slots into pools, and collect their speeds.
	counts := make(map[pool]int)
	memory := make(map[pool]int64)
	sampleSeconds := make(map[string]map[string][]float64) // seconds per sample, by generator and type; 0 if unmeasured
	for i := range workers {
		w := &workers[i]
		slots := max(1, w.Slots)
		p := pool{name: cmp.Or(w.Type, "cards"), kind: cmp.Or(w.Type, "cards")}
		if w.Pool != nil {
			p.name = w.Pool.Name
			p.price = w.Pool.Price / float64(slots)
			p.preemptions = w.Pool.Preemptions
		}

		counts[p] += slots
		for _, c := range w.Cards {
			memory[p] = max(memory[p], c.Memory)
		}

		for _, g := range w.Generators {
			name, _, _ := strings.Cut(g, "@")
			if sampleSeconds[name] == nil {
				sampleSeconds[name] = make(map[string][]float64)
			}
			seconds := 0.0
			if w.Rate > 0 {
				seconds = float64(slots) / w.Rate
			}
			sampleSeconds[name][p.kind] = append(sampleSeconds[name][p.kind], seconds)
		}
	}

	// Write the document's sections: pools, generators, campaigns, and an example of a what-if.
	var b strings.Builder
	b.WriteString(
		"# hone fleet simulate FILE estimates the completion times. Durations were measured on the workers.\n\npools:\n")

	used := make(map[string]bool)
	pools := slices.SortedFunc(maps.Keys(counts), func(a, b pool) int {
		return cmp.Or(cmp.Compare(a.name, b.name), cmp.Compare(a.kind, b.kind),
			cmp.Compare(a.price, b.price), cmp.Compare(a.preemptions, b.preemptions))
	})
	firstPool := ""
	for _, p := range pools {
		name := uniqueName(p.name, used)
		firstPool = cmp.Or(firstPool, name)
		fmt.Fprintf(&b, "  - {name: %s, type: %s, count: %d", name, strconv.Quote(p.kind), counts[p])
		if memory[p] > 0 {
			fmt.Fprintf(&b, ", memory: %.0f", float64(memory[p])/1024)
		}
		if p.price > 0 {
			fmt.Fprintf(&b, ", price: %s", withoutExponent(p.price, -1))
		}
		if p.preemptions > 0 {
			fmt.Fprintf(&b, ", preemptions: %s", withoutExponent(p.preemptions, -1))
		}
		b.WriteString("}\n")
	}

	b.WriteString("\ngenerators:\n")
	for _, g := range lists.SortedKeys(sampleSeconds) {
		var perType []string
		note := ""
		for _, kind := range lists.SortedKeys(sampleSeconds[g]) {
			seconds, measured := median(sampleSeconds[g][kind])
			if !measured {
				note = "   # only partly measured so far"
			}
			perType = append(perType, fmt.Sprintf("%s: %s", strconv.Quote(kind), withoutExponent(seconds, 3)))
		}
		fmt.Fprintf(&b, "  - {name: %s, seconds: {%s}}%s\n", g, humanize.List(perType), note)
	}

	b.WriteString("\ncampaigns:\n")
	unfinished := 0
	for i := range campaigns {
		c := &campaigns[i]
		remaining := c.Pending + c.InFlight
		if remaining == 0 || sampleSeconds[c.Generator] == nil {
			continue
		}

		unfinished++
		fmt.Fprintf(&b, "  - {name: %s, generator: %s, samples: %d", c.Name, c.Generator, remaining)
		if c.Priority != "" && c.Priority != loop.PriorityNormal.String() {
			fmt.Fprintf(&b, ", priority: %s", c.Priority)
		}
		if at, err := time.Parse(time.RFC3339, c.Deadline); err == nil && at.After(now) {
			fmt.Fprintf(&b, ", deadline: %s", max(time.Second, at.Sub(now).Round(time.Second)))
		}
		b.WriteString("}\n")
	}

	if unfinished == 0 {
		fmt.Fprintf(&b, "  - {name: next, generator: %s, samples: 100000}   # no campaign is running\n",
			slices.Min(slices.Collect(maps.Keys(sampleSeconds))))
	}

	fmt.Fprintf(&b, "\ngates: {seconds: %s}", withoutExponent(gateSeconds, 3))
	if gateSeconds == 0 {
		b.WriteString("   # not measured; " + GateCostHint)
	}
	fmt.Fprintf(&b, "\n\nwhat_if:\n  - {name: 10 more, more: {%s: 10}}\n", firstPool)
	return b.String()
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
	name := strings.Map(func(r rune) rune {
		if isNameRune(r) {
			return r
		}
		return '-'
	}, text)
	if !loop.ValidName(name) {
		name = "p" + name[:min(len(name), 50)]
	}

	for n, base := 2, name; used[name]; n++ {
		name = fmt.Sprintf("%s-%d", base[:min(len(base), 55)], n)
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
