package loop

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop/evidence"
	"hone/loop/internal/display"
	"hone/loop/sample"
	"hone/loop/space"
	"hone/loop/statistics"
)

// Until is an early stopping condition of a campaign. Exactly one of its fields is set.
type Until struct {
	Failure *UntilFailure `json:"failure,omitempty" doc:"Stop when a slice's failure rate in deployment is at most at_most, with the given confidence."`
	Gain    *UntilGain    `json:"gain,omitempty" schema:"minProperties: 2, maxProperties: 2" doc:"Stop when further samples, GPU hours or money are expected to lower the failure rate by less than the value of below."`
	Plateau *UntilPlateau `json:"plateau,omitempty" doc:"Stop when none of the newest model versions beats the best earlier one by a standard error."`
	Spend   *UntilSpend   `json:"spend,omitempty" schema:"minProperties: 1, maxProperties: 1" doc:"Stop when the campaign has used this much generator time or money."`
	Date    string        `json:"date,omitempty" schema:"pattern: '^[0-9]{4}-[0-9]{2}-[0-9]{2}$'" doc:"The last day on which a round is decided, in UTC."`
}

// UntilFailure holds if the newest version's failure rate on a slice in deployment is at most AtMost, at the
// given confidence level. The empty slice matches all scenarios.
type UntilFailure struct {
	Slice      Slice   `json:"slice,omitempty" ref:"slice" doc:"The slice. Default: the whole space."`
	AtMost     float64 `json:"at_most" required:"true" schema:"exclusiveMinimum: 0, exclusiveMaximum: 1" doc:"The highest acceptable failure rate."`
	Confidence float64 `json:"confidence" default:"0.95" schema:"minimum: 0.5, exclusiveMaximum: 1" doc:"The required confidence level."`
}

// UntilGain holds if a further investment is expected to lower the failure rate in deployment by less than Below, an
// absolute difference. Exactly one of Samples, GPUHours and Money gives the investment.
type UntilGain struct {
	Samples  uint64  `json:"samples,omitempty" schema:"minimum: 1" doc:"The number of further samples."`
	GPUHours float64 `json:"gpu_hours,omitempty" schema:"exclusiveMinimum: 0, maximum: 1e9" doc:"The number of further GPU hours."`
	Money    float64 `json:"money,omitempty" schema:"exclusiveMinimum: 0, maximum: 1e12" doc:"The amount of further money; needs a price."`
	Below    float64 `json:"below" required:"true" schema:"exclusiveMinimum: 0, exclusiveMaximum: 1" doc:"The smallest drop in the failure rate that is worthwhile."`
}

// UntilPlateau holds if none of the newest Versions improved on the best one before them
// by a standard error.
type UntilPlateau struct {
	Versions int `json:"versions" required:"true" schema:"minimum: 1, maximum: 100" doc:"The number of newest versions to compare."`
}

// UntilSpend holds once the campaign has used the given generator time or money.
type UntilSpend struct {
	GPUHours float64 `json:"gpu_hours,omitempty" schema:"exclusiveMinimum: 0, maximum: 1e9" doc:"The limit in GPU hours."`
	Money    float64 `json:"money,omitempty" schema:"exclusiveMinimum: 0, maximum: 1e12" doc:"The limit in money; needs a price."`
}

// Bounds and defaults of conditions.
const (
	MaxUntil          = 32
	DefaultConfidence = .95
	maxPlateau        = 100
)

// validate checks that exactly one condition is set and that its values are in range.
func (u *Until) validate(field string, s *Space) error {
	keys := countTrue(u.Failure != nil, u.Gain != nil, u.Plateau != nil, u.Spend != nil, u.Date != "")
	if keys != 1 {
		return invalid.Errorf(field, "a condition must have exactly one key, got %d", keys).
			WithRemedy("failure, gain, plateau, spend or date; list several conditions to stop at the first that holds")
	}

	switch {
	case u.Failure != nil:
		failure := u.Failure
		if len(failure.Slice) > 0 {
			if err := s.ValidateSlice(field+".failure.slice", failure.Slice); err != nil {
				return err
			}
		}

		if !(failure.AtMost > 0 && failure.AtMost < 1) {
			return invalid.Errorf(field+".failure.at_most", "%v is not a failure rate", failure.AtMost).
				WithRemedy("above 0, below 1")
		}
		if !(failure.Confidence >= .5 && failure.Confidence < 1) {
			return invalid.Errorf(field+".failure.confidence", "%v is not a confidence", failure.Confidence).
				WithRemedy("0.5 to below 1")
		}
	case u.Gain != nil:
		gain := u.Gain
		investments := countTrue(gain.Samples > 0, gain.GPUHours > 0, gain.Money > 0)
		if investments != 1 || !validAmounts(gain.GPUHours, gain.Money) {
			return invalid.Errorf(field+".gain", "invalid investment: samples %d, gpu_hours %v, money %v",
				gain.Samples, gain.GPUHours, gain.Money).
				WithRemedy("set one of samples, gpu_hours and money, above 0")
		}

		if !(gain.Below > 0 && gain.Below < 1) {
			return invalid.Errorf(field+".gain.below", "%v is not a valid decrease in the failure rate", gain.Below).
				WithRemedy("above 0, below 1: 0.001 is a tenth of a point")
		}
	case u.Plateau != nil:
		if n := u.Plateau.Versions; n < 1 || n > maxPlateau {
			return invalid.Errorf(field+".plateau.versions", "%d versions", n).WithRemedy("1 to %d", maxPlateau)
		}
	case u.Spend != nil:
		hours := u.Spend.GPUHours
		money := u.Spend.Money
		if countTrue(hours > 0, money > 0) != 1 || !validAmounts(hours, money) {
			return invalid.Errorf(field+".spend", "invalid limit: gpu_hours %v, money %v", hours, money).
				WithRemedy("set one of gpu_hours, at most 1e9, and money, at most %g", MaxMoney)
		}
	default:
		if _, ok := space.ParseDay(u.Date); !ok {
			return invalid.Errorf(field+".date", "%q is not a day", u.Date).
				WithRemedy("YYYY-MM-DD, for example 2027-01-31")
		}
	}

	return nil
}

func countTrue(conditions ...bool) int {
	return lists.Count(conditions, func(holds bool) bool { return holds })
}

// validAmounts reports whether both amounts are in range. It rejects NaN.
func validAmounts(gpuHours, money float64) bool {
	return gpuHours >= 0 && gpuHours <= 1e9 && money >= 0 && money <= MaxMoney
}

// money is the amount that the condition names, or 0.
func (u *Until) money() float64 {
	switch {
	case u.Gain != nil:
		return u.Gain.Money
	case u.Spend != nil:
		return u.Spend.Money
	}
	return 0
}

// Over reports whether the condition's date has passed on a day counted since 1970 UTC. It is false if the
// condition has no date or the day is unknown (0).
func (u *Until) Over(day int) bool {
	last, ok := space.ParseDay(u.Date)
	return ok && day > last
}

// Progress is a snapshot of a campaign, against which its stopping conditions are checked.
type Progress struct {
	// Day is the current day, in days since 1970 UTC, or 0 if unknown.
	Day int
	// Round is the latest decided round. Decided is the number of training samples in all rounds so far.
	Round   int
	Decided uint64
	// Samples and Evaluation count the committed training and evaluation samples. Millis is the generator
	// time spent on them, in milliseconds, and Money is its cost, or 0 if unknown.
	Samples, Evaluation uint64
	Millis              float64
	Money               float64
	// Lines has an entry for each of Campaign.LearnFrom, in the same order.
	Lines []ProgressLine
}

// ProgressLine is the progress of one model line: the successive versions of a model.
type ProgressLine struct {
	Name string
	// Versions holds the overall results of the sealed versions, oldest first.
	Versions []VersionProgress
	// Slices holds the newest version's failure rate on each condition's slice, keyed by the condition's
	// index.
	Slices map[int]evidence.Proportion
}

// VersionProgress is a model version's failure rate in deployment, and the number of training samples when it
// was sealed.
type VersionProgress struct {
	evidence.Proportion
	Samples uint64
}

// Reached returns the index of the first condition that holds and an explanation, or -1 if none holds. If the
// campaign learns from several model lines, a condition must hold for each of them. During the opening search rounds
// (see Campaign.SearchRounds), only spending limits and dates apply.
func (c *Campaign) Reached(s *Space, progress Progress) (int, string) {
	searching := c.SearchRounds > 0 && progress.Round <= c.SearchRounds
	for i := range c.Until {
		isLimit := c.Until[i].Spend != nil || c.Until[i].Date != ""
		if searching && !isLimit {
			continue
		}
		if reason := c.Until[i].stopReason(i, s, &c.Price, &progress); reason != "" {
			return i, reason
		}
	}
	return -1, ""
}

// stopReason explains why the condition holds, or returns "" if it does not. i is the condition's index in the
// campaign, and so its key in ProgressLine.Slices. The methods of the same name below follow the same convention.
func (u *Until) stopReason(i int, s *Space, price *Price, progress *Progress) string {
	switch {
	case u.Failure != nil:
		return u.Failure.stopReason(i, s, progress)
	case u.Gain != nil:
		return u.Gain.stopReason(price, progress)
	case u.Plateau != nil:
		return u.Plateau.stopReason(progress)
	case u.Spend != nil && u.Spend.Money > 0:
		if progress.Money >= u.Spend.Money {
			return fmt.Sprintf("%s are spent of the %s that may be",
				price.Amount(progress.Money), price.Amount(u.Spend.Money))
		}
	case u.Spend != nil:
		if hours := progress.Millis / millisPerHour; hours >= u.Spend.GPUHours {
			return fmt.Sprintf("generators have worked %.3g hours of the %.3g that they may", hours, u.Spend.GPUHours)
		}
	case u.Over(progress.Day):
		return "the last day, " + u.Date + ", is over"
	}

	return ""
}

const millisPerHour = 3_600_000

func (f *UntilFailure) stopReason(i int, s *Space, progress *Progress) string {
	// The highest failure rate and upper confidence bound of any model line.
	rate := 0.0
	upper := 0.0
	for _, line := range progress.Lines {
		p := line.Slices[i]
		rate = max(rate, p.Rate)
		upper = max(upper, statistics.AtMost(p.Rate, p.Effective, f.Confidence))
	}

	if upper > f.AtMost {
		return ""
	}
	return fmt.Sprintf("%s fails %s, at most %s with %s confidence (asked: %s)", s.Describe(f.Slice),
		display.Percent(rate), display.Percent(upper), display.Percent(f.Confidence), display.Percent(f.AtMost))
}

func (g *UntilGain) stopReason(price *Price, progress *Progress) string {
	extraSamples := g.Samples
	investment := fmt.Sprintf("%d samples more", extraSamples)
	if g.Samples == 0 {
		// The investment is generator time or money. Convert it to training samples at their cost so far, which
		// includes the cost of evaluation.
		planned := g.GPUHours * millisPerHour
		spent := progress.Millis
		if g.Money > 0 {
			planned = g.Money
			spent = progress.Money
		}
		if progress.Samples == 0 || !(spent > 0) {
			return ""
		}

		extraSamples = uint64(min(planned/spent*float64(progress.Samples), float64(sample.MaxQuota)))
		investment = fmt.Sprintf("%.3g GPU hours more (%d samples)", g.GPUHours, extraSamples)
		if g.Money > 0 {
			investment = fmt.Sprintf("%s more (%d samples)", price.Amount(g.Money), extraSamples)
		}
	}

	// The condition holds only if every model line's learning curve can be fitted, and promises too small a gain.
	maxGain := 0.0
	for _, line := range progress.Lines {
		points := make([]CurvePoint, len(line.Versions))
		for i, v := range line.Versions {
			// The effective sample size already allows for groups, so each of its rows counts as a group of its own.
			rows := int64(v.Effective)
			points[i] = CurvePoint{
				Samples:  v.Samples,
				Rows:     rows,
				Groups:   rows,
				Failures: min(rows, int64(v.Rate*v.Effective+.5)),
			}
		}

		forecast := Extrapolate(points, extraSamples)
		if !forecast.Enough || forecast.Gain.Expected >= g.Below {
			return ""
		}
		maxGain = max(maxGain, forecast.Gain.Expected)
	}

	return fmt.Sprintf("%s are expected to lower the failure rate by %s, less than %s",
		investment, display.Percent(maxGain), display.Percent(g.Below))
}

func (p *UntilPlateau) stopReason(progress *Progress) string {
	for _, line := range progress.Lines {
		// A version without evidence cannot be the best one.
		versions := slices.DeleteFunc(slices.Clone(line.Versions), func(v VersionProgress) bool {
			return v.Effective <= 0
		})

		// Compare each of the newest p.Versions with the best of the versions before them, of which there must be one.
		cut := len(versions) - p.Versions
		if cut < 1 {
			return ""
		}

		best := slices.MinFunc(versions[:cut], func(a, b VersionProgress) int {
			return cmp.Compare(a.Rate, b.Rate)
		})
		for _, v := range versions[cut:] {
			if v.Rate < best.Rate-standardError(best.Proportion, v.Proportion) {
				return ""
			}
		}
	}

	return fmt.Sprintf("none of the %d newest versions is better than the best before them", p.Versions)
}

// standardError is the standard error of the difference of two failure rates.
func standardError(a, b evidence.Proportion) float64 {
	variance := 0.0
	for _, p := range []evidence.Proportion{a, b} {
		if p.Effective <= 0 {
			return math.Inf(1)
		}
		variance += p.Rate * (1 - p.Rate) / p.Effective
	}
	return math.Sqrt(variance)
}

// validateUntil checks the conditions that end the campaign.
func (c *Campaign) validateUntil(s *Space) error {
	if len(c.Until) > MaxUntil {
		return invalid.TooMany("until", len(c.Until), "conditions", MaxUntil)
	}
	if len(c.Until) > 0 && len(c.Make) > 0 {
		return invalid.Errorf("until", "a campaign with a make list has one round and cannot stop early").
			WithRemedy("leave until out")
	}
	if len(c.Until) > 0 && len(c.LearnFrom) == 0 {
		return invalid.Errorf("until", "stopping conditions need a model line, but the campaign learns from none").
			WithRemedy("name one under learn_from")
	}

	for i := range c.Until {
		if err := c.Until[i].validate(invalid.Index("until", i), s); err != nil {
			return err
		}
		if m := c.Until[i].money(); m > 0 && !c.Price.Known() {
			return invalid.Errorf(invalid.Index("until", i),
				"the condition has a money amount of %v, but the campaign has no price", m).
				WithRemedy("set price, for example {gpu_hour: 2.50, currency: EUR}")
		}
	}
	return nil
}
