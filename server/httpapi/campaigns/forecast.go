package campaigns

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/loop"
	"hone/server/httpapi/route"
)

// A forecast is read-only, and is computed from the tables that POST /v1/sql exposes.
const (
	// forecastSamples is the default number of additional samples.
	forecastSamples = 1000
	// A forecast looks at up to forecastSlices slices and the latest forecastVersions versions.
	forecastSlices   = 24
	forecastVersions = 32
	// forecastExamples is the number of failures listed for an unlearnable slice.
	forecastExamples = 6
)

func (c *routes) forecasts(to huma.API) {
	route.Add(to, c, c.forecast, route.Operation(http.MethodGet, "/v1/campaigns/{name}/forecast", "forecast-campaign",
		"Forecast the effect of more samples, by slice", "Campaigns", api.RoleViewer))
}

// outlook is the part of the state that a forecast needs.
type outlook struct {
	campaign *loop.Campaign
	space    *loop.Space
	sealed   map[string][]string // the versions that the campaign learns from, by model line, oldest first
	slices   []loop.Slice        // the empty slice, which matches everything, comes first
	sequence uint64
	// more is how many more samples the forecast assumes.
	more     uint64
	sampling Sampling
}

type forecastOf struct {
	Name    string  `path:"name" doc:"The campaign" example:"loop"`
	Samples uint64  `query:"samples" maximum:"4294967295" doc:"The number of additional training samples to forecast. Defaults to 1,000"`
	Money   float64 `query:"money" minimum:"0" maximum:"1e12" doc:"Forecast as many samples as this amount buys, at the campaign's price and the cost per sample so far"`
}

func (c *routes) outlook(ctx context.Context, name string) (o outlook, err error) {
	o.sealed, o.more = map[string][]string{}, forecastSamples
	models, err := c.Coordinator.Models(ctx, name)
	if err != nil {
		return o, err
	}
	err = c.viewCampaign(ctx, name, func(s *state.State, campaign *state.Campaign, space *loop.Space) {
		o.campaign, o.space, o.sequence = campaign.Campaign, space, s.Sequence()
		for _, from := range o.campaign.LearnFrom {
			sealed := models.Sealed(s, from.ModelLine)
			o.sealed[from.ModelLine] = lists.Map(sealed[max(0, len(sealed)-forecastVersions):], func(v state.ModelVersion) string { return v.Version })
		}
		rounds, largest := s.Rounds(name), uint64(0)
		o.slices = append([]loop.Slice{nil}, Boosted(rounds)...)
		for i := range rounds {
			for k := range rounds[i].Decided.Round.Components {
				largest = max(largest, rounds[i].Decided.Round.Components[k].Quota)
			}
		}
		o.sampling = NewSampling(campaign.Total.Committed, largest)
	})
	return o, err
}

// Boosted returns the slices that a campaign has ever boosted. Those in its latest round or in quarantine come
// first. Within each group, slices are sorted by descending sample count.
func Boosted(rounds []state.Round) []loop.Slice {
	type spent struct {
		slice   loop.Slice
		samples uint64
		first   bool
	}
	var found []spent
	find := func(slice loop.Slice) *spent {
		at := slices.IndexFunc(found, func(s spent) bool { return s.slice.Equal(slice) })
		if at < 0 {
			at = len(found)
			found = append(found, spent{slice: slice})
		}
		return &found[at]
	}
	for n := range rounds {
		decided, latest := &rounds[n].Decided.Round, n == len(rounds)-1
		for i := range decided.Components {
			if k := &decided.Components[i]; k.Domain == loop.Train && len(k.Slice) > 0 {
				f := find(k.Slice)
				f.samples += k.Quota
				f.first = f.first || latest
			}
		}
		for i := range decided.Memory.Slices {
			if m := &decided.Memory.Slices[i]; latest && m.Quarantined {
				find(m.Slice).first = true
			}
		}
	}
	slices.SortStableFunc(found, func(a, b spent) int { return cmp.Or(trueFirst(a.first, b.first), cmp.Compare(b.samples, a.samples)) })
	return lists.Map(found[:min(len(found), forecastSlices)], func(f spent) loop.Slice { return f.slice })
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

func (c *routes) forecast(ctx context.Context, in *forecastOf) (api.Forecast, error) {
	o, err := c.outlook(ctx, in.Name)
	if err != nil {
		return api.Forecast{}, err
	}
	spent, err := c.spending(ctx, in.Name)
	if err != nil {
		return api.Forecast{}, err
	}
	switch {
	case in.Samples > 0 && in.Money > 0:
		return api.Forecast{}, &loop.Error{Field: "money", Problem: "both samples and money are set", Remedy: "name samples or money"}
	case in.Samples > 0:
		o.more = in.Samples
	case in.Money > 0:
		if o.more, err = spent.buys(in.Money); err != nil {
			return api.Forecast{}, err
		}
	}
	out := api.Forecast{Campaign: in.Name, More: o.more, Cost: spent.ahead(o.more), Sequence: o.sequence, Spent: spent.total(), Generators: spent.generators, Slices: []api.SliceForecast{}}
	var sliced []loop.Slice
	schema := ""
	for entry := range o.campaign.LearnFrom {
		curves := newCurves(&o, entry)
		if len(o.sealed[curves.line]) > 0 {
			if schema == "" {
				if schema, err = c.schema(ctx, &o); err != nil {
					return api.Forecast{}, err
				}
			}
			if err := curves.ask(ctx, c.OwnQueries, schema); err != nil {
				return api.Forecast{}, fmt.Errorf("forecast of %s: %w", in.Name, err)
			}
		}
		for i := range o.slices {
			forecast := curves.forecast(i)
			if forecast.Outlook == loop.Unlearnable {
				if forecast.Examples, _, err = curves.failures(ctx, c.OwnQueries, schema, o.slices[i], forecastExamples); err != nil {
					return api.Forecast{}, fmt.Errorf("forecast of %s: %w", in.Name, err)
				}
			}
			out.Slices, sliced = append(out.Slices, forecast), append(sliced, o.slices[i])
		}
	}
	out.Flat = spent.flat(o.space, out.Slices, sliced)
	// Damping found no progress since the slice was first boosted; a curve over all versions may still fall.
	for i := range out.Slices {
		if f := &out.Slices[i]; f.Outlook == loop.Pays && slices.ContainsFunc(out.Flat, func(flat api.FlatSlice) bool { return flat.Name == o.space.Describe(sliced[i]) }) {
			f.Outlook = loop.Unclear
			f.Sentence = strings.TrimSuffix(f.Sentence, " More of it pays.") + " But its own samples have shown no significant progress so far, so whether more would pay is open."
		}
	}
	return out, nil
}

// lines returns the model lines that the campaign learns from, each once.
func (o *outlook) lines() []string {
	var lines []string
	for _, from := range o.campaign.LearnFrom {
		if !slices.Contains(lines, from.ModelLine) {
			lines = append(lines, from.ModelLine)
		}
	}
	return lines
}

// schema returns the SQL schema that has the tables of the campaign's space.
func (c *routes) schema(ctx context.Context, o *outlook) (string, error) {
	schema, err := api.Schema(ctx, c.OwnQueries.Query, o.space.Name, o.sequence)
	if err != nil {
		return "", fmt.Errorf("tables of %s: %w", o.campaign.Name, err)
	}
	return schema, nil
}
