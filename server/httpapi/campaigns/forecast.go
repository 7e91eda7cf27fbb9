package campaigns

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
	"hone/server/httpapi/route"
)

// A forecast predicts how a model's failure rate on each slice would change with more training samples, by
// extrapolating the slice's learning curve (see [learningCurves]). It is read-only, and is computed from the tables
// that POST /v1/sql exposes.
const (
	// forecastSamples is the default number of additional samples.
	forecastSamples = 1000
	// A forecast looks at up to forecastSlices slices and the latest forecastVersions versions.
	forecastSlices   = 24
	forecastVersions = 32
	// forecastExamples is the number of failures listed for an unlearnable slice.
	forecastExamples = 6
)

func (c *routes) registerForecasts(to huma.API) {
	route.Add(to, c, c.forecast,
		route.Get("/v1/campaigns/{name}/forecast", "forecast-campaign",
			"Forecast the effect of more samples, by slice", "Campaigns", api.RoleViewer))
}

// campaignSnapshot is the part of a campaign's state that queries of its outcomes need.
type campaignSnapshot struct {
	campaign *loop.Campaign
	space    *loop.Space
	sealed   map[string][]string     // the versions that the campaign learns from, by model line, oldest first
	times    map[string]versionTimes // by LINE@VERSION
	slices   []loop.Slice            // the empty slice, which matches everything, comes first
	sequence uint64
	// extraSamples is how many more samples the forecast assumes.
	extraSamples uint64
	// sampling says which subset of a large campaign's samples is read.
	sampling Sampling
	// omitsRounds is set once keep_rounds has kept the training set from growing.
	omitsRounds bool
}

// versionTimes says when a model version's training data was published, or 0 without a record, and when it was sealed.
type versionTimes struct{ published, sealed int64 }

func timesOf(s *state.State, campaign string, v *state.ModelVersion) versionTimes {
	times := versionTimes{sealed: v.At}
	if round := s.TrainedRounds(v)[campaign]; round > 0 {
		dataset, _ := s.Dataset(campaign, round)
		times.published = dataset.At
	}
	return times
}

type forecastRequest struct {
	CampaignPath
	Samples uint64  `query:"samples" maximum:"4294967295" doc:"The number of additional training samples to forecast. Defaults to 1,000"`
	Money   float64 `query:"money" minimum:"0" maximum:"1e12" doc:"Forecast as many samples as this amount buys, at the campaign's price and the cost per sample so far"`
}

// readSnapshot reads a campaign's inputs from one state, with the default number of additional samples.
func (c *routes) readSnapshot(ctx context.Context, name string) (inputs campaignSnapshot, err error) {
	inputs.sealed = map[string][]string{}
	inputs.times = map[string]versionTimes{}
	inputs.extraSamples = forecastSamples
	models, err := c.Coordinator.Models(ctx, name)
	if err != nil {
		return inputs, err
	}

	err = c.viewCampaign(ctx, name, func(s *state.State, campaign *state.Campaign, space *loop.Space) {
		inputs.campaign = campaign.Campaign
		inputs.space = space
		inputs.sequence = s.Sequence()
		inputs.omitsRounds = omitsRounds(s, name, campaign.Round)

		for _, from := range inputs.campaign.LearnFrom {
			sealed := models.Sealed(s, from.ModelLine)
			sealed = sealed[max(0, len(sealed)-forecastVersions):]
			inputs.sealed[from.ModelLine] = lists.Map(sealed, func(v state.ModelVersion) string { return v.Version })
			for _, v := range sealed {
				inputs.times[from.ModelLine+"@"+v.Version] = timesOf(s, name, &v)
			}
		}

		rounds := s.RoundsIn(name, campaign.SpaceVersion)
		var largestQuota uint64
		inputs.slices = append([]loop.Slice{nil}, Boosted(rounds)...)

		for _, round := range rounds {
			for _, component := range round.Decided.Round.Components {
				largestQuota = max(largestQuota, component.Quota)
			}
		}
		inputs.sampling = NewSampling(campaign.Total.Committed, largestQuota)
	})

	return inputs, err
}

// Boosted returns up to forecastSlices of the slices that a campaign has ever boosted (given extra samples). Those in
// its latest round or in quarantine (suspended, because boosting did not help) come first. Within each group, slices
// are sorted by descending sample count.
func Boosted(rounds []state.Round) []loop.Slice {
	type sliceUsage struct {
		slice       loop.Slice
		samples     uint64
		prioritised bool
	}
	var found []sliceUsage
	findOrAdd := func(slice loop.Slice) *sliceUsage {
		index := slices.IndexFunc(found, func(s sliceUsage) bool { return s.slice.Equal(slice) })
		if index < 0 {
			index = len(found)
			found = append(found, sliceUsage{slice: slice})
		}
		return &found[index]
	}

	for n := range rounds {
		decided := &rounds[n].Decided.Round
		latest := n == len(rounds)-1
		for _, component := range decided.Components {
			if component.Domain == sample.Train && len(component.Slice) > 0 {
				usage := findOrAdd(component.Slice)
				usage.samples += component.Quota
				usage.prioritised = usage.prioritised || latest
			}
		}

		for _, remembered := range decided.Memory.Slices {
			if latest && remembered.Quarantined {
				findOrAdd(remembered.Slice).prioritised = true
			}
		}
	}

	slices.SortStableFunc(found, func(a, b sliceUsage) int {
		return cmp.Or(trueFirst(a.prioritised, b.prioritised), cmp.Compare(b.samples, a.samples))
	})
	return lists.Map(lists.Head(found, forecastSlices), func(usage sliceUsage) loop.Slice { return usage.slice })
}

// trueFirst is a comparison that sorts true before false.
func trueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

// forecast predicts the effect and the cost of more samples, given as a number or as an amount of money.
func (c *routes) forecast(ctx context.Context, in *forecastRequest) (api.Forecast, error) {
	inputs, err := c.readSnapshot(ctx, in.Name)
	if err != nil {
		return api.Forecast{}, err
	}

	spent, err := c.readSpending(ctx, in.Name)
	if err != nil {
		return api.Forecast{}, err
	}

	switch {
	case in.Samples > 0 && in.Money > 0:
		return api.Forecast{}, invalid.Errorf("money", "both samples and money are set").
			WithRemedy("name samples or money")
	case in.Samples > 0:
		inputs.extraSamples = in.Samples
	case in.Money > 0:
		inputs.extraSamples, err = spent.samplesFor(in.Money)
		if err != nil {
			return api.Forecast{}, err
		}
	}

	out := api.Forecast{
		Campaign:   in.Name,
		More:       inputs.extraSamples,
		Cost:       spent.estimateCost(inputs.extraSamples),
		Sequence:   inputs.sequence,
		Spent:      spent.total(),
		Generators: spent.generators,
		Slices:     []api.SliceForecast{},
	}

	// Forecast each slice for each learn_from entry. forecastedSlices is parallel to out.Slices.
	var forecastedSlices []loop.Slice
	schema := "" // looked up on first use: without a sealed version, there are no outcomes to query
	for entry := range inputs.campaign.LearnFrom {
		curves := newLearningCurves(&inputs, entry)
		if len(inputs.sealed[curves.modelLine]) > 0 {
			if schema == "" {
				schema, err = c.schema(ctx, &inputs)
				if err != nil {
					return api.Forecast{}, err
				}
			}
			if err := curves.load(ctx, c.TrustedQueries, schema); err != nil {
				return api.Forecast{}, fmt.Errorf("forecast of %s: %w", in.Name, err)
			}
		}

		for i := range inputs.slices {
			forecast := curves.forecast(i)
			if forecast.Outlook == loop.Unlearnable {
				forecast.Examples, _, err = curves.failures(ctx, c.TrustedQueries,
					schema, inputs.slices[i], forecastExamples)
				if err != nil {
					return api.Forecast{}, fmt.Errorf("forecast of %s: %w", in.Name, err)
				}
			}
			out.Slices = append(out.Slices, forecast)
			forecastedSlices = append(forecastedSlices, inputs.slices[i])
		}
	}

	out.Flat = spent.flatSlices(inputs.space, out.Slices, forecastedSlices)

	doubtFlatSlices(&out)
	return out, nil
}

// doubtFlatSlices changes the outlook of each flat slice from Pays to Unclear. A slice is flat if more samples have not
// helped it. For example, fog failed on 40%, 30%, 20%, 20% and 20% of its rows, and was first boosted after the third
// version. Its whole curve falls, but the boost has shown no gain.
func doubtFlatSlices(out *api.Forecast) {
	for i := range out.Slices {
		f := &out.Slices[i]
		isFlat := slices.ContainsFunc(out.Flat, func(flat api.FlatSlice) bool { return flat.Name == f.Name })
		if f.Outlook == loop.Pays && isFlat {
			f.Outlook = loop.Unclear
			f.Sentence = strings.TrimSuffix(f.Sentence, " More of it pays.") +
				" But its own samples have shown no significant progress so far, so whether more would pay is open."
		}
	}
}

// schema returns the SQL schema that has the tables of the campaign's space.
func (c *routes) schema(ctx context.Context, inputs *campaignSnapshot) (string, error) {
	schema, err := api.Schema(ctx, c.TrustedQueries.Query, inputs.space.Name, inputs.sequence)
	if err != nil {
		return "", fmt.Errorf("tables of %s: %w", inputs.campaign.Name, err)
	}
	return schema, nil
}
