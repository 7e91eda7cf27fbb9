package browse

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/api/spec"
	"hone/coordinator/state"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	loopspace "hone/loop/space"
	"hone/server/httpapi/route"
	"hone/server/report"
	"hone/server/resultcache"
)

// routes is the receiver of the package's handlers.
type routes struct {
	*route.Server
	results  resultcache.Cache
	pictures *renderCache
	// schemas maps a space's name to its SQL schema, which never changes.
	schemas sync.Map
}

// Register adds the routes for dashboards.
func Register(to huma.API, s *route.Server) {
	c := &routes{Server: s, pictures: newRenderCache()}

	route.Add(to, c, c.rates,
		route.Get("/v1/campaigns/{name}/rates", "campaign-rates",
			"Get a campaign's throughput over time, by class", "Campaigns", api.RoleViewer))

	route.Add(to, c, c.passRates,
		route.Get("/v1/campaigns/{name}/pass-rates", "campaign-pass-rates",
			"Get a campaign's pass rates by gate", "Campaigns", api.RoleViewer))

	route.Add(to, c, c.coverage,
		route.Get("/v1/campaigns/{name}/coverage", "campaign-coverage",
			"Compare a campaign's samples with its target, by two factors", "Campaigns", api.RoleViewer))

	route.Add(to, c, c.accuracy,
		route.Get("/v1/campaigns/{name}/accuracy", "campaign-accuracy",
			"Get the accuracy of a campaign's models, by version and slice", "Campaigns", api.RoleViewer))

	route.Add(to, c, c.history,
		route.Get("/v1/models/{line}/history", "model-history",
			"Get a model line's accuracy on real examples over time", "Models", api.RoleViewer))

	route.Add(to, c, c.list,
		route.Get("/v1/campaigns/{name}/samples", "list-samples",
			"List a campaign's samples, newest first", "Samples", api.RoleViewer))

	route.Add(to, c, c.preview,
		route.Get("/v1/samples/{digest}/preview", "sample-preview",
			"Describe a sample's image, labels and text", "Samples", api.RoleViewer))

	o := route.Get("/v1/samples/{digest}/thumbnail", "sample-thumbnail",
		"Draw a sample's image with its labels", "Samples", api.RoleViewer)
	o = route.Streams(o, pngType,
		"A PNG, or a JPEG if the image is opaque and fills a thumbnail of at most 512 pixels. At the largest size and "+
			"without labels, a JPEG file is returned as it is")
	o.Responses["200"].Content[jpegType] = o.Responses["200"].Content[pngType]
	huma.Register(to, o, c.thumbnail)

	o = route.Get("/v1/samples/{digest}/clip", "sample-clip", "Play a sample's clip", "Samples", api.RoleViewer)
	o = route.Streams(o, mp4Type, "The clip, converted to H.264 unless browsers play it as it is. Ranges are supported")
	o.Responses["200"].Content[webmType] = o.Responses["200"].Content[mp4Type]
	huma.Register(to, o, c.clip)
}

// campaign is a campaign as the state had it when a request arrived.
type campaign struct {
	report.Source
	// created distinguishes it from a deleted campaign of the same name.
	created int64
	// epoch is the lake's, which every deletion raises, even a hidden one. No earlier result is served then (C35).
	epoch uint64
	// lastRevoke is the sequence at which one of its samples was last withdrawn, or 0.
	lastRevoke uint64
	// latest is the latest round, or nil. sinceLatest leads from its version of the space to the campaign's.
	latest      *loop.Round
	sinceLatest *loopspace.Translation
	// samples and outcomes are the revisions by which cached results expire. The first changes with the campaign's
	// samples and verdicts, and the second with its outcomes.
	samples, outcomes resultcache.Revision
}

// find reads a campaign from the state.
func (c *routes) find(s *state.State, name string) (*campaign, error) {
	found, ok := s.Campaign(name)
	if !ok {
		return nil, route.MissingCampaign(name)
	}

	space := s.CampaignSpace(&found)
	subject := &campaign{
		created:    found.At,
		epoch:      s.Epoch(),
		lastRevoke: found.LastRevoke,
		Source: report.Source{
			Query:    c.Queries.Query,
			Campaign: found.Campaign,
			Space:    space.Space,
			Sequence: s.Sequence(),
		},
	}
	if round, ok := s.Round(name, found.Round); ok {
		subject.latest = &round.Decided.Round
		subject.sinceLatest = s.TranslationOf(round.Decided, found.SpaceVersion)
	}

	// A revision's Inputs is any text that changes when the results may.
	subject.samples = resultcache.Revision{
		Inputs:   fmt.Sprint(found.Version, found.SpaceVersion, found.Round, found.Total, found.LastRevoke),
		Sequence: subject.Sequence,
		Settled:  found.Total.Pending == 0,
	}

	subject.outcomes = resultcache.Revision{
		Inputs:   fmt.Sprint(found.SpaceVersion, found.Round),
		Sequence: subject.Sequence,
	}
	if learnFrom := found.Campaign.LearnFrom; len(learnFrom) > 0 {
		line, _ := s.ModelLine(learnFrom[0].ModelLine)
		changes := lists.SumOf(slices.Concat(line.Sealed, line.Open), func(v state.ModelVersion) uint64 {
			return v.Rows + v.LateSequence + uint64(len(v.TrainedOn))
		})
		subject.outcomes.Inputs += fmt.Sprint(" ", len(line.Sealed), changes)
		subject.outcomes.Settled = len(line.Open) == 0
	}
	return subject, nil
}

// selected returns a campaign, and the slice that a request selects in it.
func (c *routes) selected(
	ctx context.Context, name string, selection api.Selection,
) (subject *campaign, slice loop.Slice, err error) {
	c.View(ctx, func(s *state.State) { subject, err = c.find(s, name) })
	if err != nil {
		return nil, nil, err
	}
	if selection.AtLeast > subject.Sequence {
		return nil, nil, invalid.Errorf("at_least", "there is no sequence %d yet; the newest is %d",
			selection.AtLeast, subject.Sequence).WithRemedy("give one that a post or a commit has returned")
	}

	slice, err = sliceOf(subject.Space, selection.Where)
	return subject, slice, err
}

// sliceOf returns the slice that the parameter where names.
func sliceOf(space *loop.Space, where []string) (slice loop.Slice, _ error) {
	for _, predicate := range where {
		factor, level, ok := strings.Cut(predicate, "=")
		if !ok {
			return nil, invalid.Errorf("where", "%q is not FACTOR=LEVEL", predicate).
				WithRemedy("for example light=low")
		}

		f, err := factorOf(space, "where", factor)
		if err != nil {
			return nil, err
		}
		if slice.Of(f) != nil {
			return nil, invalid.Errorf("where", "factor %q is named twice", factor).WithRemedy("name it once")
		}

		p, err := space.Predicate("where", f, level)
		if err != nil {
			return nil, err
		}
		slice = slice.With(p)
	}

	return slice, nil
}

// factorOf returns the index of the factor that a request's field names.
func factorOf(space *loop.Space, field, name string) (int, error) {
	if f := space.Factor(name); f >= 0 {
		return f, nil
	}
	names := loopspace.FactorNames(space)
	return 0, invalid.Errorf(field, "space %q has no factor %q", space.Name, name).
		WithRemedy("%s", spec.Suggest(name, names))
}

// cachedResult returns a cached result about a campaign, or computes it. parameters must distinguish it from all other
// results of its type. revision says when it expires, and atLeast is the sequence that it must reflect. compute may use
// subject.Schema, which is filled in only then. An outdated result that has an [api.Age] gets its age.
func cachedResult[T any](
	ctx context.Context,
	c *routes,
	subject *campaign,
	revision resultcache.Revision,
	atLeast uint64,
	parameters []any,
	compute func(context.Context) (T, error),
) (T, error) {
	var zero T
	key := fmt.Sprintf("%T %q %d %d %d %#v",
		zero, subject.Campaign.Name, subject.created, subject.epoch, subject.Space.Version, parameters)
	result, err := shared(ctx, c, key, revision, atLeast, func(ctx context.Context) (out dated[T], err error) {
		out = dated[T]{revision: revision, at: time.Now()}
		schema, known := c.schemas.Load(subject.Space.Name)
		if !known {
			name, err := api.Schema(ctx, subject.Query, subject.Space.Name, subject.Sequence)
			if err != nil {
				return out, err
			}
			schema, _ = c.schemas.LoadOrStore(subject.Space.Name, name)
		}
		subject.Schema, _ = schema.(string)
		out.value, err = compute(ctx)
		return out, err
	})

	aged, hasAge := any(&result.value).(interface{ SetAge(time.Duration) })
	isOutdated := result.revision.Inputs != revision.Inputs && result.revision.Sequence <= revision.Sequence
	if hasAge && err == nil && isOutdated {
		aged.SetAge(time.Since(result.at))
	}
	return result.value, err
}

// shared returns a result from the cache of the caller's audience. Audiences share nothing, since even the age of a
// result would reveal that another one sees more (C39). The result is current unless the request accepts an older one.
func shared[T any](
	ctx context.Context, c *routes, key string, revision resultcache.Revision, atLeast uint64, compute func(context.Context) (T, error),
) (T, error) {
	if !route.AcceptsCached(ctx) {
		atLeast = revision.Sequence
	}
	return resultcache.Get(ctx, &c.results, route.AccessOf(ctx).Audience()+" "+key, revision, atLeast, compute)
}

// dated is a result with the revision and the time of its computation.
type dated[T any] struct {
	value    T
	revision resultcache.Revision
	at       time.Time
}

type passRatesRequest struct {
	route.Named
	api.Selection
}

// passRates returns each gate's pass rate in the selected slice. As running totals, they are refreshed less often.
func (c *routes) passRates(ctx context.Context, in *passRatesRequest) (api.PassRates, error) {
	subject, slice, err := c.selected(ctx, in.Name, in.Selection)
	if err != nil {
		return api.PassRates{}, err
	}
	return cachedResult(ctx, c, subject, subject.samples.Slowly(), in.AtLeast,
		[]any{slice}, func(ctx context.Context) (api.PassRates, error) {
			gates, err := subject.PassRates(ctx, slice)
			return api.PassRates{Gates: gates, Sequence: subject.Sequence}, err
		})
}
