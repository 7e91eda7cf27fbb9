package datasets

import (
	"context"
	"fmt"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/api/spec"
	"hone/coordinator/operations"
	"hone/coordinator/publishing"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/loop"
	"hone/server/httpapi/route"
)

// DatasetPath is the part of a request that names a dataset version. Huma reads only exported embedded types.
type DatasetPath struct {
	Name    string `path:"name" example:"loop"`
	Version int    `path:"version" minimum:"1"`
}

func (c *routes) registerDatasets(to huma.API) {
	route.Add(to, c, c.listDatasets,
		route.Get("/v1/datasets", "list-datasets",
			"List the latest version of each dataset", "Datasets", api.RoleViewer),
		listDescription)

	route.Add(to, c, c.publishDataset,
		route.Post("/v1/datasets", "publish-dataset",
			"Publish a subset or a mix of dataset versions", "Datasets", api.RoleTuner))

	route.Add(to, c, c.importDataset,
		route.Post("/v1/datasets/{name}/import", "import-dataset",
			"Import staged samples as a dataset's next version", "Datasets", api.RoleTuner),
		"Outcomes posted with this version as their evaluation set need only name its examples. All digests are",
		"verified. Errors are reported by example and column, and any error aborts the whole import. Examples that",
		"the server has erased are left out, and named in the warning.")

	route.Add(to, c, c.listVersions,
		route.Get("/v1/datasets/{name}", "list-dataset-versions",
			"List a dataset's versions", "Datasets", api.RoleViewer),
		listDescription)

	route.Add(to, c, c.showDataset,
		route.Get("/v1/datasets/{name}/{version}", "show-dataset",
			"Get a dataset version", "Datasets", api.RoleViewer))

	route.Add(to, c, c.retireDataset,
		route.Post("/v1/datasets/{name}/{version}/retire", "retire-dataset",
			"Retire (deprecate) a dataset version", "Datasets", api.RoleTuner))

	route.Add(to, c, c.difference,
		route.Get("/v1/datasets/{name}/{version}/diff", "diff-datasets",
			"Compare the scenarios and provenance of two dataset versions", "Datasets", api.RoleViewer))

	route.Add(to, c, c.usedAssets,
		route.Get("/v1/datasets/{name}/{version}/assets", "dataset-assets",
			"List the assets in a dataset version, with their licences", "Datasets", api.RoleViewer))

	route.Add(to, c, c.impact,
		route.Get("/v1/datasets/{name}/{version}/impact", "dataset-impact",
			"Compare the models trained on two dataset versions", "Datasets", api.RoleViewer),
		"Uses the sealed models that are known to be trained on exactly one of the two versions. If all were",
		"evaluated on the same examples, the comparison is paired. The notes list caveats, for example that only one",
		"model was trained on each version.")

	route.Add(to, c, c.provenance,
		route.Get("/v1/datasets/{name}/{version}/provenance", "dataset-provenance",
			"Get a dataset version's provenance and its overlap with the other split", "Datasets", api.RoleViewer))

	route.AddStream(to, c, c.manifest,
		route.Get("/v1/datasets/{name}/{version}/manifest", "dataset-manifest",
			"Download a dataset version's manifest", "Datasets", api.RoleViewer),
		api.NDJSON, "A header line, then a line per sample; the bytes hash to the version's manifest_sha256")

	route.AddStream(to, c, c.rows,
		route.Get("/v1/datasets/{name}/{version}/rows", "dataset-rows",
			"List a dataset version's samples with their scenarios", "Datasets", api.RoleViewer),
		api.NDJSON, "A header line, then a line per sample")

	route.AddStream(to, c, c.weights,
		route.Get("/v1/datasets/{name}/{version}/weights", "dataset-weights",
			"Download the weights of a dataset version's samples", "Datasets", api.RoleViewer),
		weightsType, "A little-endian 64-bit float for each row of the manifest; 0 for an erased sample")
}

// datasetResponse converts a dataset version to its API form.
func datasetResponse(d *state.DatasetVersion) api.Dataset {
	out := api.Dataset{
		Name:      d.Name,
		Version:   d.Version,
		Samples:   int64(d.Samples),
		Manifest:  d.Manifest.Digest,
		Sequence:  d.Sequence,
		Campaign:  d.Campaign,
		Split:     d.Split,
		Protected: d.Protected(),
		Audit:     d.Audit,
		Owner:     d.Owner,
		Reason:    d.Reason,
		Retired:   d.Retired != nil,
		Expired:   d.Expired,
		Advisory:  advisory(d),
		Withdrawn: withdrawnRows(d),
	}
	if d.Import != nil {
		out.Origin = string(d.Import.Origin)
		out.Space = d.Import.Space
		if d.Import.ExpiresAt != 0 {
			out.ExpiresAt = route.RFC3339(d.Import.ExpiresAt)
		}
	}

	if len(d.Sources) > 0 {
		out.Mixture = &api.Mixture{}
	}

	for _, source := range d.Sources {
		samples := uint64(0)
		for _, x := range source.Selection {
			samples += x.Indices.Count()
		}
		out.Mixture.Sources = append(out.Mixture.Sources, api.Source{
			Dataset: humanize.Versioned(source.Dataset, source.Version),
			Samples: int64(samples),
		})
	}

	if len(d.Erasures) > 0 {
		out.Erased = &api.Erased{}
	}

	for _, e := range d.Erasures {
		erasure := api.Erasure{Deletion: e.Deletion, Reason: e.Reason}
		for row := range e.Rows.All() {
			erasure.Rows = append(erasure.Rows, int64(row))
		}
		out.Erased.Erasures = append(out.Erased.Erasures, erasure)
	}

	// Point to the revised version, in which other samples replace the withdrawn ones.
	revisedVersion := d.Revised
	replacementsPending := d.Revise
	if revisedVersion != 0 && !replacementsPending {
		out.Revised = humanize.Versioned(state.RevisedSet(d.Name), revisedVersion)
		out.Advisory += "; " + out.Revised + " leaves them out, and has the replacements that were generated"
	}
	return out
}

// withdrawnRows returns the rows whose samples were revoked after publication, or nil.
func withdrawnRows(d *state.DatasetVersion) *api.RowRanges {
	if d.Revoked() == 0 {
		return nil
	}

	var ranges [][2]int64
	for number := range d.RevokedRows() {
		row := int64(number)
		if last := len(ranges) - 1; last >= 0 && ranges[last][1] == row {
			ranges[last][1]++
		} else {
			ranges = append(ranges, [2]int64{row, row + 1})
		}
	}
	return &api.RowRanges{Ranges: ranges}
}

// advisory describes the withdrawals, erasures, expiry and retirement that followed a version's publication.
func advisory(d *state.DatasetVersion) string {
	var all []string
	samplesWere := func(n uint64) string {
		if n == 1 {
			return "1 of its samples was"
		}
		return fmt.Sprintf("%d of its samples were", n)
	}

	// A revoked sample is either withdrawn (its bytes remain) or erased (they do not).
	if revoked := d.Revoked(); revoked > d.Erased() {
		all = append(all, samplesWere(revoked-d.Erased())+" withdrawn after it was published")
		if reasons := d.Withdrawn; len(reasons) > 0 {
			all[0] += ": " + strings.Join(reasons, "; ")
		}
	}

	for _, e := range d.Erasures {
		all = append(all, samplesWere(e.Rows.Count())+" erased: "+e.Reason)
	}

	if d.Expired {
		all = append(all, "its samples have expired, because its campaign has keep_rounds")
	}
	if d.AwaitsDigest() { // a list has tried to compute it
		all = append(all, "its manifest is missing or damaged")
	}
	if r := d.Retired; r != nil {
		all = append(all, "it is retired"+humanize.Optional(" by %s", r.Author)+humanize.Optional(": %s", r.Reason))
	}
	return strings.Join(all, "; ")
}

func (c *routes) showDataset(ctx context.Context, in *DatasetPath) (api.Dataset, error) {
	d, err := c.DatasetVersion(ctx, in.Name, in.Version)
	if err == nil {
		err = c.Coordinator.Publisher().CompleteDigest(ctx, &d)
	}
	return c.describeDataset(ctx, &d), err
}

type retireRequest struct {
	DatasetPath
	Body api.Steer // the author and the reason
}

func (c *routes) retireDataset(ctx context.Context, in *retireRequest) (out api.Dataset, err error) {
	_, err = c.Node.Propose(ctx, state.Command{RetireDataset: &state.RetireDataset{
		Name:    in.Name,
		Version: in.Version,
		Author:  in.Body.Author,
		Reason:  in.Body.Reason,
	}})
	if err != nil {
		return out, err
	}
	return c.showDataset(ctx, &in.DatasetPath)
}

type publishBody struct {
	Body api.Publish
}

func (c *routes) publishDataset(ctx context.Context, in *publishBody) (api.Published, error) {
	return runOperation(ctx, c, api.Operate{Publish: &in.Body}, func(r *api.OperationResult) *api.Published {
		return r.Published
	})
}

// publishSubset publishes some of a version's samples under another name. This explicit request is the only way for
// probe or evaluation samples to enter training data (C7). The new version contains the samples that are still
// committed in the same attempt, that is, those that have not been withdrawn or replaced since.
func (c *routes) publishSubset(
	ctx context.Context, request *api.Publish, from *state.DatasetVersion, progress operations.ProgressFunc,
) (api.Published, error) {
	if len(from.Sources) > 0 {
		return api.Published{}, invalid.Errorf("from", "%s@%d is a mixture", from.Name, from.Version).
			WithRemedy("publish a subset of one of its sources")
	}

	if from.Import != nil {
		return api.Published{}, invalid.Errorf("from",
			"%s@%d was imported, and only generated samples can be republished", from.Name, from.Version).
			WithRemedy("import the subset under another name")
	}

	if err := route.CheckNotExpired(from); err != nil {
		return api.Published{}, err
	}

	expanded, err := c.newExpansion(ctx, from)
	if err != nil {
		return api.Published{}, err
	}
	where, err := spec.PredicatesOf(expanded.space, "where", request.Where)
	if err != nil {
		return api.Published{}, err
	}

	subset := publishing.Subset{
		Name:   request.Name,
		Owner:  request.Owner,
		Reason: request.Reason,
		From:   from,
		Space:  expanded.space.Name,
		Slice:  expanded.space.Describe(where),
	}

	// Scenarios are not stored, so the filter recomputes each sample's scenario from its name.
	if len(where) > 0 {
		subset.Contains = func(name loop.Name) (bool, error) {
			scenario, err := expanded.scenarios.Of(name)
			return err == nil && where.Matches(scenario.Codes), err
		}
	}

	v, created, revoked, err := c.Coordinator.Publisher().PublishSubset(ctx, subset, progress)
	if err != nil {
		return api.Published{}, err
	}
	return api.Published{Dataset: c.describeDataset(ctx, &v), Created: created, Revoked: revoked}, nil
}

type importBody struct {
	Name string `path:"name" example:"real-eval"`
	Body api.Import
}

func (c *routes) importDataset(ctx context.Context, in *importBody) (api.Imported, error) {
	request := api.Operate{Import: &api.ImportInto{Name: in.Name, Import: in.Body}}
	return runOperation(ctx, c, request, func(r *api.OperationResult) *api.Imported { return r.Imported })
}
