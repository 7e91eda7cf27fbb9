package request

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop"
)

// Estimate predicts the time and cost of a number of samples from the generator's recent throughput. A slot is a
// worker's capacity to generate one unit at a time.
type Estimate struct {
	// Measured is the number of samples that the estimate is based on. If it is 0, there is no estimate.
	Measured int64 `json:"measured_samples"`
	// OtherSettings is set if the measured samples used other generator settings, because none used the requested ones.
	OtherSettings bool `json:"other_settings,omitempty"`
	// Rate is the throughput in accepted samples per second and slot. Rejected is the share of samples that the gates
	// rejected.
	Rate      float64 `json:"samples_per_second_per_slot,omitempty"`
	Rejected  float64 `json:"rejected_share,omitempty"`
	SlotHours float64 `json:"slot_hours,omitempty"`
	// Slots counts the connected slots that have the generator. Seconds is the time that they need if they run nothing
	// else.
	Slots   int      `json:"slots"`
	Seconds float64  `json:"seconds,omitempty"`
	Price   *float64 `json:"price,omitempty"`
	// Bytes is the size of the samples. It is known only for a request with an [Origin].
	Bytes int64 `json:"bytes,omitempty"`
	// Unknown is the error message if the throughput query failed.
	Unknown string `json:"unknown,omitempty"`

	gpusPerSlot float64
}

// Measurer is the part of [api.Client] that an estimate needs.
type Measurer interface {
	Status(ctx context.Context) (api.Status, error)
	SQL(ctx context.Context, query string, minSequence uint64) (api.Table, error)
}

// measureTimeout limits the throughput queries. A server that is rebuilding its view could take minutes to respond.
const measureTimeout = 5 * time.Second

// measuredSamples is the number of recent samples over which throughput is measured.
const measuredSamples = 5_000

// Measure estimates the time and cost of generating samples, from the generator's past throughput in the space with
// these settings and from the workers connected now. A pricePerHour of 0 means unknown.
func Measure(
	ctx context.Context,
	server Measurer,
	space, generator string,
	settings loop.Settings,
	samples uint64,
	pricePerHour float64,
) (e Estimate, err error) {
	status, err := server.Status(ctx)
	if err != nil {
		return e, err
	}
	e.Slots = slotsOf(&status, generator)

	// A failed query only means that there is no estimate. It is an error only if the caller's context has ended.
	queryCtx, cancel := context.WithTimeout(ctx, measureTimeout)
	defer cancel()

	schema, err := api.Schema(queryCtx, server.SQL, space, status.Sequence)
	if err != nil {
		e.Unknown = describeFailure(queryCtx, err)
		return e, ctx.Err()
	}

	// Measure the samples that were made with the same settings or, if there are none, all of the generator's.
	latest, err := measureLatest(queryCtx, server, schema, generator, hasSettings(settings), status.Sequence)
	if latest.Samples == 0 {
		latest, err = measureLatest(queryCtx, server, schema, generator, "true", status.Sequence)
		e.OtherSettings = latest.Samples > 0
	}
	if err != nil {
		e.Unknown = describeFailure(queryCtx, err)
		return e, ctx.Err()
	}
	if latest.Samples == 0 || latest.Millis <= 0 {
		return e, nil
	}

	e.Measured = int64(latest.Samples)
	e.Rejected = latest.Rejected / (latest.Samples + latest.Rejected)
	// Millis is the time for one sample, whether or not the gates accept it.
	e.Rate = 1000 / latest.Millis * (1 - e.Rejected)
	e.SlotHours = float64(samples) / e.Rate / 3600
	if e.Slots > 0 {
		e.Seconds = float64(samples) / e.Rate / float64(e.Slots)
	}
	if pricePerHour > 0 {
		e.gpusPerSlot = gpusPerSlot(&status, generator)
		e.Price = new(e.SlotHours * e.gpusPerSlot * pricePerHour)
	}
	return e, nil
}

// describeFailure says why a query of the throughput has failed.
func describeFailure(queryCtx context.Context, err error) string {
	if errors.Is(queryCtx.Err(), context.DeadlineExceeded) {
		return "the server did not measure the generator's speed within " + duration(measureTimeout.Seconds())
	}
	return err.Error()
}

// BudgetPrice returns the price of a slot per hour that the server's budgets give a new campaign of an owner, or 0. As
// on the server, a campaign without an owner gets the caller's first, and an owner's budget overrides the
// installation's.
func BudgetPrice(ctx context.Context, client *api.Client, owner string) (price float64) {
	// The errors are ignored: an estimate needs no price, and not every caller may see the budgets.
	list, _ := client.Budgets(ctx)
	if owner == "" && len(list.Budgets) > 0 {
		caller, _ := client.Whoami(ctx)
		if len(caller.Owners) > 0 {
			owner = caller.Owners[0]
		}
	}

	for _, budget := range list.Budgets { // the installation's comes first
		if budget.GPUHour > 0 && (budget.Owner == "" || budget.Owner == owner) {
			price = budget.GPUHour
		}
	}
	return price
}

// Measure is like the function [Measure], from the origin's samples, and adds their size. generator is the name under
// which workers now offer the origin's.
func (o *Origin) Measure(
	ctx context.Context, server Measurer, generator string, settings loop.Settings, samples uint64, pricePerHour float64,
) (Estimate, error) {
	status, err := server.Status(ctx)
	if err != nil {
		return Estimate{}, err
	}

	// These queries wait for a server that has just started.
	schema, err := api.Schema(ctx, server.SQL, o.Space.Name, status.Sequence)
	if err != nil {
		return Estimate{}, err
	}
	table, err := server.SQL(ctx, queries.Text("sample_size", schema, o.Campaign.Name), status.Sequence)
	if err != nil {
		return Estimate{}, err
	}
	sizes, err := sqlfile.Decode[float64](table.Columns, table.Rows)
	if err != nil {
		return Estimate{}, err
	}

	e, err := Measure(ctx, server, o.Space.Name, o.Campaign.Generator, settings, samples, pricePerHour)
	e.Bytes = int64(lists.Sum(sizes) * float64(samples))
	e.Slots = slotsOf(&status, generator)
	e.Seconds = 0
	if e.Slots > 0 {
		e.Seconds = 3600 * e.SlotHours / float64(e.Slots)
	}
	return e, err
}

// hasSettings returns the SQL condition that a row's campaign has exactly these generator settings.
func hasSettings(settings loop.Settings) string {
	condition := "true"
	for _, name := range lists.SortedKeys(settings) {
		condition += " AND settings[" + api.SQLText(name) + "] = " + api.SQLText(settings[name])
	}
	return queries.Text("hasSettings", len(settings), condition)
}

// throughput is the result of the query "throughput": the numbers of accepted and of rejected samples, and the
// milliseconds per sample.
type throughput struct{ Samples, Millis, Rejected float64 }

// measureLatest measures a generator's most recent samples that satisfy an SQL condition.
func measureLatest(
	ctx context.Context, server Measurer, schema, generator, condition string, minSequence uint64,
) (throughput, error) {
	table, err := server.SQL(ctx, queries.Text("throughput", schema, generator, condition, measuredSamples),
		minSequence)
	if err != nil {
		return throughput{}, err
	}

	rows, err := sqlfile.Decode[throughput](table.Columns, table.Rows)
	if len(rows) == 0 {
		return throughput{}, err
	}
	return rows[0], nil
}

// slotsOf counts the connected slots that have a generator, of any version.
func slotsOf(s *api.Status, generator string) int {
	return lists.SumOf(workersWith(s, generator), func(w api.Worker) int { return w.Slots })
}

// gpusPerSlot is the mean over those slots, or 1 if there are none.
func gpusPerSlot(s *api.Status, generator string) float64 {
	gpus := lists.SumOf(workersWith(s, generator), func(w api.Worker) int { return w.Slots * max(w.GPUsPerSlot, 1) })
	return float64(max(gpus, 1)) / float64(max(slotsOf(s, generator), 1))
}

func workersWith(s *api.Status, generator string) []api.Worker {
	isGenerator := func(versioned string) bool { return humanize.Unversioned(versioned) == generator }
	return lists.Filter(s.Workers, func(w api.Worker) bool { return slices.ContainsFunc(w.Generators, isGenerator) })
}

// Time describes the estimated duration for the user.
func (e *Estimate) Time(generator string) string {
	if e.Unknown != "" {
		return fmt.Sprintf("No time estimate: %s.", e.Unknown)
	}
	if e.Measured == 0 {
		return fmt.Sprintf("No time estimate: %s has not generated any samples yet.", generator)
	}

	qualifier := ""
	if e.OtherSettings {
		qualifier = " with other settings"
	}

	rate := fmt.Sprintf("%s generated %s accepted samples per second and slot%s (%s measured, %s rejected)",
		generator, rateText(e.Rate), qualifier, humanize.Thousands(e.Measured), humanize.Percent(e.Rejected))
	if e.Slots == 0 {
		return fmt.Sprintf("It takes about %s of one slot: %s.", duration(e.SlotHours*3600), rate)
	}
	if e.Slots == 1 {
		return fmt.Sprintf("It takes about %s on the one slot that is connected, if it runs nothing else: %s.",
			duration(e.Seconds), rate)
	}
	return fmt.Sprintf("It takes about %s on the %d slots that are connected, if they run nothing else: %s.",
		duration(e.Seconds), e.Slots, rate)
}

// rateText formats a rate with three significant digits and without an exponent.
func rateText(rate float64) string {
	if rate >= 100 {
		return humanize.Thousands(int64(math.Round(rate)))
	}
	return fmt.Sprintf("%.3g", rate)
}

// Cost describes the estimated cost for the user.
func (e *Estimate) Cost(perHour float64) string {
	switch {
	case perHour <= 0:
		return "No price is known; set the price of a slot with --price-per-hour X."
	case e.Price == nil:
		return "No cost estimate either."
	case e.gpusPerSlot > 1:
		return fmt.Sprintf("It costs about %.2f: %.3g GPU hours at %g.", *e.Price, e.SlotHours*e.gpusPerSlot, perHour)
	default:
		return fmt.Sprintf("It costs about %.2f: %.3g slot hours at %g.", *e.Price, e.SlotHours, perHour)
	}
}

// duration formats seconds coarsely, as suits an estimate.
func duration(seconds float64) string {
	d := time.Duration(seconds * float64(time.Second))
	switch {
	case d < time.Minute:
		return fmt.Sprintf("%.0f s", max(seconds, 1))
	case d < 2*time.Hour:
		return fmt.Sprintf("%.0f minutes", max(d.Minutes(), 1))
	default:
		return fmt.Sprintf("%.1f hours", d.Hours())
	}
}
