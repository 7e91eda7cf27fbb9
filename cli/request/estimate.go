package request

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
)

// Estimate predicts the time and cost of a number of samples from the generator's recent throughput.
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
	// Unknown is the error message if the throughput query failed.
	Unknown string `json:"unknown,omitempty"`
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
	queryCtx, cancel := context.WithTimeout(ctx, measureTimeout)
	defer cancel()

	schema, err := api.Schema(queryCtx, server.SQL, space, status.Sequence)
	if err != nil {
		e.Unknown = err.Error()
		return e, ctx.Err()
	}

	// Measure the samples that were made with the same settings or, if there are none, all of the generator's.
	condition := "starts_with(generator, " + api.SQLText(generator+"@") + ")"
	n, millis, rejected, err := measureLatest(queryCtx, server, schema,
		condition+" AND campaign IN ("+sameSettingsQuery(settings)+")", status.Sequence)
	if n == 0 { // also the case if the server is too old to record settings
		n, millis, rejected, err = measureLatest(queryCtx, server, schema, condition, status.Sequence)
		e.OtherSettings = n > 0
	}
	if err != nil {
		e.Unknown = err.Error()
		return e, ctx.Err()
	}
	if n == 0 || millis <= 0 {
		return e, nil
	}

	e.Measured = int64(n)
	e.Rejected = rejected / (n + rejected)

	// millis is the time for one sample, whether or not the gates accept it.
	e.Rate = 1000 / millis * (1 - e.Rejected)
	e.SlotHours = float64(samples) / e.Rate / 3600
	if e.Slots > 0 {
		e.Seconds = float64(samples) / e.Rate / float64(e.Slots)
	}
	if pricePerHour > 0 {
		e.Price = new(e.SlotHours * pricePerHour)
	}
	return e, nil
}

// sameSettingsQuery returns SQL that selects the campaigns with exactly these generator settings.
func sameSettingsQuery(settings loop.Settings) string {
	query := fmt.Sprintf("SELECT campaign FROM main.rounds WHERE len(settings_for) = 0 AND cardinality(settings) = %d",
		len(settings))
	for _, name := range lists.SortedKeys(settings) {
		query += " AND settings[" + api.SQLText(name) + "] = " + api.SQLText(settings[name])
	}
	return query
}

// measureLatest queries the most recent samples that satisfy an SQL condition. It returns their count, their mean
// generation time and the number of rejections in the same period.
func measureLatest(
	ctx context.Context, server Measurer, schema, condition string, minSequence uint64,
) (n, millis, rejected float64, err error) {
	from := "FROM " + api.SQLName(schema) + "."
	table, err := server.SQL(ctx,
		fmt.Sprintf(`WITH latest AS (SELECT millis, committed_at %ssamples WHERE %s AND millis IS NOT NULL ORDER BY committed_at DESC LIMIT %d)
		SELECT count(*), coalesce(avg(millis), 0)::DOUBLE, (SELECT count(*) %sverdicts WHERE %s AND judged_at >= (SELECT min(committed_at) FROM latest)) FROM latest`,
			from, condition, measuredSamples, from, condition), minSequence)
	if err == nil && len(table.Rows) == 1 && len(table.Rows[0]) == 3 {
		n = cellFloat(table.Rows[0][0])
		millis = cellFloat(table.Rows[0][1])
		rejected = cellFloat(table.Rows[0][2])
	}
	return n, millis, rejected, err
}

func cellFloat(cell any) float64 {
	number, _ := cell.(json.Number)
	x, _ := number.Float64() // the server sends valid numbers
	return x
}

// slotsOf counts the connected slots that have a generator, of any version.
func slotsOf(s *api.Status, generator string) (n int) {
	for _, w := range s.Workers {
		if slices.ContainsFunc(w.Generators, func(g string) bool {
			name, _, _ := strings.Cut(g, "@")
			return name == generator
		}) {
			n += w.Slots
		}
	}
	return n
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
