package budget

import (
	"cmp"
	"maps"
	"slices"

	"hone/api"
	"hone/coordinator/state"
)

// Work is the attempts of one campaign that share a slice and a cause: training, evaluation or rejected.
type Work struct {
	Slice, Cause     string
	Attempts, Millis uint64
}

// Apportion splits what a campaign spent among slices and causes. The rows sum to spent exactly (C36). Metered time
// that neither loading nor work explains is attributed to restCause. If the work took longer than was metered, as when
// a unit is charged in one month and committed in the next, it is scaled down.
func Apportion(spent state.Spent, work []Work, restCause string) []api.CostRow {
	loading := min(spent.Loading, spent.Millis)
	rows := make([]api.CostRow, len(work))
	weights := make([]uint64, len(work))
	explained := uint64(0)
	for i, w := range work {
		rows[i] = api.CostRow{Slice: w.Slice, Cause: w.Cause}
		weights[i] = w.Millis
		explained = add(explained, w.Millis)
	}

	// Divide the time among the work, loading and the rest, and then the cost of that time in the same proportions.
	// rows and millis are parallel: an entry for each item of work, then one for loading and one for the rest.
	explained = min(explained, spent.Millis-loading)
	rows = append(rows, api.CostRow{Cause: api.CauseLoading}, api.CostRow{Cause: restCause})
	millis := append(apportion(explained, weights), loading, spent.Millis-loading-explained)

	// Micros includes the cost of usage, such as tokens. The remainder is the cost of time.
	usage := min(spent.UsageMicros, spent.Micros)
	for i, cost := range apportion(spent.Micros-usage, millis) {
		rows[i].Millis = millis[i]
		rows[i].Cost = api.Micros(cost)
	}

	// Divide the cost of usage (of outside services) among the work by attempts, or give it one row if there is no
	// work.
	if len(work) == 0 {
		rows = append(rows, api.CostRow{Cause: api.CauseUsage, Cost: api.Micros(usage)})
	}

	for i, w := range work {
		weights[i] = w.Attempts // usage is not recorded by sample
	}
	for i, cost := range apportion(usage, weights) {
		rows = append(rows, api.CostRow{Slice: work[i].Slice, Cause: api.CauseUsage, Cost: api.Micros(cost)})
	}
	return slices.DeleteFunc(rows, func(r api.CostRow) bool { return r.Millis == 0 && r.Cost == 0 })
}

// apportion splits total in proportion to weights. Each part is the difference of two rounded cumulative shares, so it
// is off by less than 1, and the parts sum to total. Without any weight, the last part gets all.
func apportion(total uint64, weights []uint64) []uint64 {
	var sum, cumulative, assigned uint64
	for _, w := range weights {
		sum = add(sum, w)
	}

	parts := make([]uint64, len(weights))
	for i, w := range weights {
		cumulative = add(cumulative, w)
		upTo := total
		if i < len(weights)-1 {
			upTo = scale(total, cumulative, max(sum, 1))
		}
		parts[i] = upTo - assigned
		assigned = upTo
	}
	return parts
}

// Group sums the rows that agree in the given dimensions and in their currency, and returns the most expensive first.
func Group(rows []api.CostRow, by ...string) []api.CostRow {
	keep := func(dimension, value string) string {
		if slices.Contains(by, dimension) {
			return value
		}
		return ""
	}

	sums := map[api.CostRow]api.CostRow{}
	for _, r := range rows {
		key := api.CostRow{
			Owner:    keep(api.ByOwner, r.Owner),
			Campaign: keep(api.ByCampaign, r.Campaign),
			Slice:    keep(api.BySlice, r.Slice),
			Cause:    keep(api.ByCause, r.Cause),
			Currency: r.Currency,
			Deleted:  r.Deleted && slices.Contains(by, api.ByCampaign),
		}
		sum := key
		sum.Millis = add(sums[key].Millis, r.Millis)
		sum.Cost = api.Micros(add(uint64(sums[key].Cost), uint64(r.Cost)))
		sums[key] = sum
	}

	out := slices.AppendSeq([]api.CostRow{}, maps.Values(sums))
	slices.SortFunc(out, func(a, b api.CostRow) int {
		return cmp.Or(cmp.Compare(b.Cost, a.Cost), cmp.Compare(b.Millis, a.Millis),
			cmp.Compare(a.Owner, b.Owner), cmp.Compare(a.Campaign, b.Campaign),
			cmp.Compare(a.Slice, b.Slice), cmp.Compare(a.Cause, b.Cause), cmp.Compare(a.Currency, b.Currency))
	})
	return out
}
