package datasets

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/coordinator/replica"
	"hone/coordinator/state"
	"hone/loop"
	"hone/server/httpapi/route"
)

type rowsRequest struct {
	Name    string `path:"name" example:"loop"`
	Version int    `path:"version" minimum:"1"`
	From    int64  `query:"from" minimum:"0" doc:"The first row to return, counted from 0. Use it to resume a download"`
}

// rows streams the samples of a version with their scenarios. Scenarios are not stored: a sample's name determines
// its scenario (I4), so it is recomputed, even for a revoked sample. Only the scenarios of imported samples come
// from the view, which keeps all that are not erased.
func (c *routes) rows(ctx context.Context, in *rowsRequest) (*huma.StreamResponse, error) {
	d, err := c.ReadableVersion(ctx, in.Name, in.Version)
	if err != nil {
		return nil, c.Problem(ctx, err)
	}
	if uint64(in.From) > d.Samples {
		return nil, c.Problem(ctx, &loop.Error{Field: "from", Problem: fmt.Sprintf("%s@%d has only %d rows", in.Name, in.Version, d.Samples)})
	}
	x, err := c.newExpansion(ctx, &d)
	if err != nil {
		return nil, c.Problem(ctx, err)
	}
	if err := c.addProvenance(ctx, x); err != nil {
		x.close()
		return nil, c.Problem(ctx, err)
	}
	object, _, err := c.Objects.OpenObject(ctx, d.Manifest.Key)
	if err != nil {
		x.close()
		return nil, c.Problem(ctx, fmt.Errorf("open manifest: %w", err))
	}
	return &huma.StreamResponse{Body: func(response huma.Context) {
		defer object.Close()
		defer x.close()
		response.SetHeader("Content-Type", api.NDJSON)
		w := bufio.NewWriterSize(response.BodyWriter(), 1<<16)
		err := x.write(ctx, w, object, in.From)
		if err == nil {
			err = w.Flush()
		}
		if err != nil {
			// The status has been sent, so abort the connection, as in send.
			if ctx.Err() == nil {
				c.Logger.Error("rows download aborted", "dataset", in.Name, "error", err)
			}
			panic(http.ErrAbortHandler)
		}
	}}, nil
}

// expansion expands the manifest rows of a dataset version into full rows: it recomputes the samples' scenarios, and
// looks up their provenance and assets.
type expansion struct {
	node    *replica.Node
	version *state.DatasetVersion
	space   *loop.Space
	seed    uint64 // the campaign's
	// sampler is cached for round, the round of the previous sample. A manifest is ordered by round.
	sampler *loop.Sampler
	round   int
	// page is the current page of an imported version's samples, read from view.
	view route.Samples
	page []loop.ImportedSample
	// origins is set for a mixed version.
	origins *mixedSources
	// provenanceIndex is set by addProvenance, for a version of a campaign.
	provenanceIndex *provenanceIndex
	// assets is the space's list of assets by slot, once it has been read from objects.
	objects route.Objects
	assets  []assetID
}

// addProvenance adds provenance to the rows of an expansion.
func (c *routes) addProvenance(ctx context.Context, x *expansion) (err error) {
	sources := []*expansion{x}
	if x.origins != nil {
		sources = x.origins.sources
	}
	for _, source := range sources {
		if parts := c.partsOf(source.version); len(parts) == 1 && parts[0].campaign != nil {
			if source.provenanceIndex, err = c.newProvenanceIndex(ctx, parts[0]); err != nil {
				return err
			}
		}
	}
	return nil
}

func (c *routes) newExpansion(ctx context.Context, d *state.DatasetVersion) (*expansion, error) {
	x := &expansion{node: c.Node, version: d, view: c.Samples, objects: c.Objects}
	if d.Protected() {
		c.View(ctx, func(s *state.State) {
			space, _ := s.Space(d.Import.Space, 0)
			x.space = space.Space
		})
		return x, nil
	}
	if d.Import != nil {
		return x, x.loadPage(ctx, 0)
	}
	if len(d.Sources) > 0 {
		var err error
		if x.origins, err = c.openSources(ctx, d); err == nil {
			x.space = x.origins.sources[0].space
		}
		return x, err
	}
	ok := false
	c.View(ctx, func(s *state.State) {
		if campaign, exists := s.Campaign(d.Campaign); exists {
			space, _ := s.Space(campaign.Campaign.Space, campaign.SpaceVersion)
			x.space, x.seed, ok = space.Space, campaign.Campaign.Seed, space.Space != nil
		}
	})
	if !ok {
		return nil, fmt.Errorf("dataset %s@%d: there is no campaign %q", d.Name, d.Version, d.Campaign)
	}
	return x, nil
}

// scenario returns a sample's scenario.
func (x *expansion) scenario(name loop.Name) (loop.Scenario, error) {
	if x.sampler == nil || x.round != name.Round {
		var round loop.Definition
		ok := false
		x.node.View(func(s *state.State) { round, ok = s.Definition(x.version.Campaign, name.Round) })
		if !ok {
			return loop.Scenario{}, fmt.Errorf("campaign %q has no round %d", x.version.Campaign, name.Round)
		}
		sampler, err := loop.NewSampler(&round.Space, &round.Round)
		if err != nil {
			return loop.Scenario{}, err
		}
		x.sampler, x.round = sampler, name.Round
	}
	return x.sampler.Scenario(name.Domain, name.Component, name.Index)
}

// pageRows is how many imported samples are read at a time.
const pageRows = 8192

// loadPage reads the page of imported samples that begins at an index.
func (x *expansion) loadPage(ctx context.Context, from uint64) error {
	d := x.version
	space, page, err := x.view.ImportedSamples(ctx, d.Import.Space, d.Name, d.Version, from, pageRows, d.Sequence)
	if err != nil {
		return err
	}
	if x.space != nil && x.space.Version != space.Version {
		return fmt.Errorf("space %q changed during the request: %w", space.Name, loop.ErrUnavailable)
	}
	x.space, x.page = space, page
	return nil
}

// imported returns the imported sample that a manifest row refers to.
func (x *expansion) imported(ctx context.Context, row *api.ManifestRow) (*loop.ImportedSample, error) {
	if x.version.Protected() { // it has no stored name or scenario (C31)
		factors := len(x.space.Factors)
		return &loop.ImportedSample{Index: row.Index, Digest: row.Digest,
			Scenario: loop.Scenario{Codes: slices.Repeat([]loop.Code{loop.Unknown}, factors), Fractions: make([]uint32, factors)}}, nil
	}
	if len(x.page) == 0 || row.Index < x.page[0].Index || row.Index > x.page[len(x.page)-1].Index {
		if err := x.loadPage(ctx, row.Index); err != nil {
			return nil, err
		}
	}
	// Erased samples leave gaps.
	i, ok := slices.BinarySearchFunc(x.page, row.Index, func(s loop.ImportedSample, index uint64) int { return cmp.Compare(s.Index, index) })
	if ok && x.page[i].Digest == row.Digest {
		return &x.page[i], nil
	}
	return nil, fmt.Errorf("the view lacks sample %d of %s@%d", row.Index, x.version.Name, x.version.Version)
}

func (x *expansion) header() api.RowsHeader {
	d := x.version
	h := api.RowsHeader{Hone: api.RowsFormat, Dataset: fmt.Sprintf("%s@%d", d.Name, d.Version), Manifest: d.Manifest.Digest,
		Samples: int64(d.Samples), Campaign: d.Campaign, Space: fmt.Sprintf("%s@%d", x.space.Name, x.space.Version),
		Levels: make(map[string][]string, len(x.space.Factors))}
	h.Assets = x.drawsAssets()
	h.Provenance = x.provenanceIndex != nil || x.origins != nil && slices.ContainsFunc(x.origins.sources, func(source *expansion) bool { return source.provenanceIndex != nil })
	for i := range x.space.Factors {
		f := &x.space.Factors[i]
		h.Factors = append(h.Factors, api.RowFactor{Name: f.Name, Kind: f.Kind})
		for _, level := range f.Levels {
			h.Levels[f.Name] = append(h.Levels[f.Name], level.Name)
		}
	}
	for i := range x.space.Derived {
		h.Labels = append(h.Labels, x.space.Derived[i].Name)
		h.Levels[x.space.Derived[i].Name] = x.space.Derived[i].Levels
	}
	return h
}

// write writes a header and the rows of a manifest, skipping the rows before first.
func (x *expansion) write(ctx context.Context, w io.Writer, manifest io.Reader, first int64) error {
	lines := json.NewEncoder(w)
	lines.SetEscapeHTML(false)
	if err := lines.Encode(x.header()); err != nil {
		return err
	}
	n := int64(0)
	for row, err := range api.DecodeManifest(manifest) {
		if err != nil {
			return err
		}
		// Skipped rows must also go through origins, which matches rows to sources by position.
		source, sourceRow := x, row
		if x.origins != nil {
			if source, sourceRow, err = x.origins.sourceOf(&row); err != nil {
				return err
			}
		}
		if n++; n <= first {
			continue
		}
		if x.version.ErasureOf(uint64(n-1)) != nil {
			name, err := nameOf(&row)
			if err == nil {
				err = lines.Encode(api.Row{ManifestRow: row, Key: name.Key(), Erased: true, Described: api.Described{Scenario: map[string]any{}}})
			}
			if err != nil {
				return err
			}
			continue
		}
		described, err := source.describe(ctx, &sourceRow)
		if err != nil {
			return err
		}
		if x.origins != nil {
			name, err := nameOf(&row)
			if err != nil {
				return err
			}
			described.From = fmt.Sprintf("%s@%d/%s", source.version.Name, source.version.Version, described.Key)
			described.ManifestRow, described.Key, described.Example = row, name.Key(), described.From
		}
		if err := lines.Encode(described); err != nil {
			return err
		}
	}
	return nil
}

// describe returns a manifest row with the sample's scenario.
func (x *expansion) describe(ctx context.Context, row *api.ManifestRow) (out api.Row, err error) {
	name, err := nameOf(row)
	if err != nil {
		return out, err
	}
	if x.version.Import != nil {
		s, err := x.imported(ctx, row)
		if err != nil {
			return out, err
		}
		return api.Row{ManifestRow: *row, Key: name.Key(), Example: s.Example, Described: api.DescribeImported(x.space, s)}, nil
	}
	scenario, err := x.scenario(name)
	out = api.Row{ManifestRow: *row, Key: name.Key(), Seed: loop.SampleSeed(x.seed, name), Described: api.Describe(x.space, scenario)}
	if x.provenanceIndex != nil && err == nil {
		out.MadeBy, err = x.provenanceIndex.lookup(name)
	}
	if err != nil {
		return out, err
	}
	drawn, err := x.assetsOf(ctx, scenario, name)
	if len(drawn) > 0 {
		out.Assets = make(map[string]string, len(drawn))
	}
	for factor, id := range drawn {
		out.Assets[factor] = id.name
	}
	return out, err
}

// scenarioOfRow returns a sample's scenario. That of an imported sample refers to the latest space version.
func (x *expansion) scenarioOfRow(ctx context.Context, row *api.ManifestRow) (loop.Scenario, error) {
	if x.version.Import != nil {
		s, err := x.imported(ctx, row)
		if err != nil {
			return loop.Scenario{}, err
		}
		return s.Scenario, nil
	}
	name, err := nameOf(row)
	if err != nil {
		return loop.Scenario{}, err
	}
	return x.scenario(name)
}

func (x *expansion) close() {
	if x.origins != nil {
		x.origins.close()
	}
}

func nameOf(row *api.ManifestRow) (loop.Name, error) {
	domain, ok := loop.ParseDomain(row.Split)
	if !ok {
		return loop.Name{}, fmt.Errorf("manifest: %q is not a split", row.Split)
	}
	return loop.Name{Domain: domain, Round: row.Round, Component: row.Component, Index: row.Index, Attempt: row.Attempt}, nil
}
