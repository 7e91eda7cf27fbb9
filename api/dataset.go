package api

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"strings"
	"unicode/utf8"

	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
)

// Dataset is one published version of a dataset.
type Dataset struct {
	Name     string      `json:"name" example:"loop"`
	Version  int         `json:"version" example:"3"`
	Samples  int64       `json:"samples"`
	Manifest loop.Digest `json:"manifest_sha256" doc:"The digest of the manifest's bytes"`
	Sequence uint64      `json:"sequence"`
	Campaign string      `json:"campaign" doc:"The campaign that generated the samples; empty if they were imported"`
	Split    string      `json:"split" enum:"train,probe,evaluation"`
	Advisory string      `json:"advisory,omitempty" doc:"Notices added after publication, such as withdrawn samples or retirement"`
	Origin   string      `json:"origin,omitempty" enum:"real,synthetic" doc:"Whether the samples of an imported version are real or synthetic"`
	// A mixed version has no campaign of its own.
	Mixture   *Mixture    `json:"mixture,omitempty" doc:"The sources of a mixed version"`
	Owner     string      `json:"owner,omitempty" doc:"Who published it"`
	Reason    string      `json:"reason,omitempty" doc:"Why it was published"`
	Retired   bool        `json:"retired,omitempty" doc:"Whether the version is deprecated for new use"`
	Revised   string      `json:"revised,omitempty" example:"loop.revised@1" doc:"The version in which its withdrawn samples are replaced"`
	Protected bool        `json:"protected,omitempty" doc:"Whether it was imported as protected"`
	Audit     *loop.Audit `json:"audit,omitempty" doc:"The membership-inference audit, if its campaign has the gate privacy"`
	Erased    *Erased     `json:"erased,omitempty" doc:"The samples whose bytes were erased. They still count in samples"`

	Withdrawn *RowRanges `json:"withdrawn,omitempty" doc:"The samples that were withdrawn or erased after publication. They still count in samples. A reader that was given no version leaves them out"`

	Space     string `json:"space,omitempty" doc:"The space of an imported version"`
	ExpiresAt string `json:"expires_at,omitempty" format:"date-time" doc:"When its retention period ends, if it was imported with one"`
	Expired   bool   `json:"expired,omitempty" doc:"Whether its campaign's keep_rounds has made its samples unreadable. Its manifest and rows stay"`

	Unweighted bool `json:"unweighted,omitempty" doc:"Whether it has samples of a round with exact values or submitted scenarios. Their importance weight is unknown, and is given as 1"`

	Policy string `json:"policy,omitempty" example:"careful@1, careful@2" doc:"The policy versions that decided its samples, in the order of the rounds. Lists omit it"`

	PresentWeights bool `json:"present_weights,omitempty" doc:"Whether it has training samples of a campaign with weights: present. The route weights then replaces the importance weights of its manifest and rows"`
}

// RowRanges selects rows of a manifest.
type RowRanges struct {
	Ranges [][2]int64 `json:"ranges" doc:"Ascending ranges [first, end), counted from 0"`
}

// Rows returns the set of selected rows. r may be nil.
func (r *RowRanges) Rows() map[int64]bool {
	if r == nil {
		return nil
	}
	rows := map[int64]bool{}
	for _, span := range r.Ranges {
		for row := span[0]; row < span[1]; row++ {
			rows[row] = true
		}
	}
	return rows
}

// Mixture lists the sources of a mixed dataset version.
type Mixture struct {
	Sources []Source `json:"sources"`
}

// Source is the number of samples that a mixed version takes from another version.
type Source struct {
	Dataset string `json:"dataset" example:"loop@12"`
	Samples int64  `json:"samples"`
}

// Import is the body of POST /v1/datasets/NAME/import. The client first stages two files per unit: samples.tar, and
// rows.ndjson with one row per sample. It stages them as worker hone-import, under a unit ID with campaign NAME,
// round 1 and component 0.
type Import struct {
	Space     string       `json:"space" example:"shapes" doc:"The space that describes the samples' scenarios. Its latest version is used"`
	Split     string       `json:"split" enum:"train,evaluation"`
	Origin    string       `json:"origin" enum:"real,synthetic"`
	Units     []ImportUnit `json:"units" minItems:"1" maxItems:"20000" doc:"The staged units, in order"`
	Protected bool         `json:"protected,omitempty" doc:"Store only the samples' files, for the gate privacy. Their names and scenarios are discarded, and SQL has no rows of them"`
	ExpiresIn string       `json:"expires_in,omitempty" example:"30d" doc:"Delete the version after this period. Default: never"`
}

// ImportUnit is one staged unit of an import.
type ImportUnit struct {
	Samples int         `json:"samples" minimum:"1" maximum:"512"`
	Rows    loop.Digest `json:"rows_sha256" doc:"The digest of its rows.ndjson"`
}

// ImportRow is a line of rows.ndjson.
type ImportRow struct {
	Example  string         `json:"example" doc:"The example name by which outcomes refer to the sample"`
	Scenario map[string]any `json:"scenario,omitempty" doc:"The level of each factor, or the value of a numeric factor. Omitted factors are unknown"`
	Digest   loop.Digest    `json:"digest" doc:"The sample's digest"`
	Bytes    int64          `json:"bytes" doc:"The sample's size in samples.tar"`
}

// Staged describes a staged file.
type Staged struct {
	Bytes  int64       `json:"bytes"`
	Digest loop.Digest `json:"sha256"`
}

// The worker name and rows file name under which imports are staged.
const (
	ImportWorker = "hone-import"
	ImportRows   = "rows.ndjson"
)

// ValidExample reports whether name is a valid example name: 1 to 1024 bytes of UTF-8 without control characters.
func ValidExample(name string) bool {
	return name != "" && len(name) <= 1024 && utf8.ValidString(name) &&
		!strings.ContainsFunc(name, func(r rune) bool { return r < 0x20 || r == 0x7f })
}

// ImportedUnit returns the unit under which an import into the dataset name stages the samples from index first on. An
// import has no campaign or rounds, so the dataset's name and round 1 stand in for them: see [Import].
func ImportedUnit(name string, domain sample.Domain, first uint64, samples int) loop.Unit {
	return loop.Unit{
		Campaign: name,
		Domain:   domain,
		Round:    1,
		First:    first,
		Count:    samples,
	}
}

// Imported is the response to POST /v1/datasets/NAME/import.
type Imported struct {
	Dataset
	Created bool `json:"created" doc:"False if the latest version already has the same content"`

	Warning string `json:"warning,omitempty" doc:"Names the examples that were left out, because they have been erased"`

	PrivateTo string `json:"private_to,omitempty" doc:"The owner to whom this import has made its space private"`
}

// Publish is the body of POST /v1/datasets.
type Publish struct {
	Name  string            `json:"name" example:"dark-metal" doc:"The dataset whose next version is published"`
	From  string            `json:"from,omitempty" example:"loop@12" doc:"The version to take samples from; the latest without @VERSION"`
	Where map[string]string `json:"where,omitempty" doc:"Keep only samples with these levels, keyed by factor"`
	// Sources and Mix replace From when several versions are mixed.
	Sources []string           `json:"sources,omitempty" maxItems:"64" doc:"Versions to mix. Mutually exclusive with from"`
	Mix     map[string]float64 `json:"mix,omitempty" doc:"Sample shares, keyed by source name or by real or synthetic. Other sources split the remainder. If omitted, all samples are taken"`
	Rows    [][][2]uint64      `json:"rows,omitempty" maxItems:"64" doc:"For each source, the rows of its manifest to take, as ascending ranges [first, end), counted from 0. Mutually exclusive with mix"`
	Owner   string             `json:"owner,omitempty" doc:"Who publishes it"`
	Reason  string             `json:"reason,omitempty" doc:"Why it is published"`
}

// Published is the response to POST /v1/datasets.
type Published struct {
	Dataset
	Created bool  `json:"created" doc:"False if the latest version already has the same content"`
	Revoked int64 `json:"revoked" doc:"Samples left out because they were withdrawn after the source was published"`
}

// DatasetDiff is the response to GET /v1/datasets/NAME/VERSION/diff.
type DatasetDiff struct {
	A          string      `json:"a" example:"loop@3"`
	B          string      `json:"b" example:"both@1"`
	Samples    [2]int64    `json:"samples" doc:"Sample counts of a and b"`
	Factors    []ShareDiff `json:"factors" doc:"Sample shares by level. This and the following lists are sorted by descending difference"`
	Slices     []ShareDiff `json:"slices" doc:"Sample shares by pair of levels of different factors; only the largest differences"`
	Generators []ShareDiff `json:"generators"`
	Versions   []ShareDiff `json:"generator_versions,omitempty" doc:"Sample shares by generator version, NAME@VERSION"`
	Settings   []ShareDiff `json:"settings,omitempty" doc:"Sample shares by generator settings"`
	Gates      []ShareDiff `json:"gates,omitempty" doc:"Sample shares by the gates passed, with their versions"`
	GateSetups []GateSetup `json:"gate_setups,omitempty" doc:"The parameters and references of the gates that are listed as NAME@VERSION+ID"`
	Shared     int64       `json:"shared,omitempty" doc:"Samples of b whose content also occurs in a"`
	Splits     [2]string   `json:"splits,omitzero" doc:"The splits of a and b"`
	Policies   []ShareDiff `json:"policies" doc:"Sample shares by the policy that requested them"`
}

// ShareDiff is a share of samples in two versions.
type ShareDiff struct {
	Name string  `json:"name" example:"light=low"`
	A    float64 `json:"a"`
	B    float64 `json:"b"`
}

// DatasetList is the response to GET /v1/datasets (the latest version of each, by name)
// and GET /v1/datasets/NAME (its versions, from the first).
type DatasetList struct {
	Datasets []Dataset `json:"datasets"`
	Total    int       `json:"total,omitempty" doc:"The number of entries that match the query, on all pages"`
}

// ManifestRow is one line of a manifest after the header line (C26). A manifest lists the samples of a dataset version.
// Round, Component, Index and Attempt name the sample within its campaign, as in r3-t2-i17-a0.
type ManifestRow struct {
	Round     int         `json:"round"`
	Component int         `json:"component"`
	Index     uint64      `json:"index"`
	Attempt   int         `json:"attempt"`
	Digest    loop.Digest `json:"digest"`
	Weight    float64     `json:"importance_weight"`
	Split     string      `json:"split"`
}

// Wanted is the body of POST /v1/samples. It selects samples either by digest, from any dataset, or by row of a
// dataset version. Lookup by row takes constant time.
type Wanted struct {
	Digests []loop.Digest `json:"digests,omitempty" minItems:"1" maxItems:"512"`
	Dataset string        `json:"dataset,omitempty" example:"loop@3" doc:"The dataset version that rows refers to, NAME@VERSION"`
	Rows    []int64       `json:"rows,omitempty" minItems:"1" maxItems:"512" doc:"Rows of the dataset's manifest, counted from 0"`
}

// Withdraw is the body of POST /v1/samples/withdraw.
type Withdraw struct {
	Digests []loop.Digest `json:"digests,omitempty" minItems:"1" maxItems:"512"`
	Only    []string      `json:"only,omitempty" maxItems:"512" example:"loop/r3-t0-i17-a0" doc:"Of the samples with these digests, withdraw only those with these names, or of these campaigns. Default: all"`

	Generator string `json:"generator,omitempty" doc:"In place of digests, a generator's NAME@VERSION: up to 4,096 of its samples"`
	Through   uint64 `json:"through,omitempty" doc:"With generator: the value from the first response, which spares the replacements"`

	// Steer says who withdraws the samples, and why.
	Steer
}

// Withdrawn is the response to POST /v1/samples/withdraw.
type Withdrawn struct {
	Samples  int      `json:"samples" doc:"Samples withdrawn by this request, excluding those withdrawn earlier"`
	Versions []string `json:"versions" example:"loop@3" doc:"The dataset versions that contain one of the samples and now carry an advisory"`
	Names    []string `json:"names,omitempty" example:"loop/r3-t0-i17-a0" doc:"The names of the first 20 withdrawn samples"`

	NotReplaced string `json:"not_replaced,omitempty" example:"campaign loop is closed" doc:"Why nothing replaces one or more of the withdrawn samples that were generated"`

	Through      uint64 `json:"through,omitempty" doc:"With generator: repeat the request with this value until samples is 0"`
	StillOffered bool   `json:"still_offered,omitempty" doc:"With generator: whether a worker still has that version"`
}

// WithdrawUnits is the request of POST /v1/workers/{name}/withdraw.
type WithdrawUnits struct {
	Units  []string `json:"units" minItems:"1" maxItems:"8" example:"loop.3-t2-0-100-50"`
	Reason string   `json:"reason" maxLength:"1024"`
}

// MaxWanted is the maximum number of samples that one [Wanted] may select.
const MaxWanted = 512

// Datasets lists the latest version of every dataset.
func (c *Client) Datasets(ctx context.Context) ([]Dataset, error) {
	list, err := get[DatasetList](ctx, c, "/v1/datasets", nil)
	return list.Datasets, err
}

// DatasetVersions lists the versions of a dataset, oldest first.
func (c *Client) DatasetVersions(ctx context.Context, name string) ([]Dataset, error) {
	list, err := get[DatasetList](ctx, c, v1Path("datasets", name), nil)
	return list.Datasets, err
}

// Dataset returns a version of a dataset, 0 for the latest.
func (c *Client) Dataset(ctx context.Context, name string, version int) (Dataset, error) {
	if version > 0 {
		return get[Dataset](ctx, c, v1Path("datasets", name, number(version)), nil)
	}

	versions, err := c.DatasetVersions(ctx, name)
	if err != nil {
		return Dataset{}, err
	}
	if len(versions) == 0 {
		return Dataset{}, ProblemFrom(loop.NotFound("dataset", "%q has no version yet", name))
	}
	return versions[len(versions)-1], nil
}

// PublishDataset publishes a subset of a version's samples under another name. It is idempotent, and the server
// continues if ctx ends.
func (c *Client) PublishDataset(ctx context.Context, p Publish) (Published, error) {
	result, err := c.Operate(ctx, Operate{Publish: &p})
	return resultField(result.Published, err)
}

// ImportDataset creates a dataset version from files uploaded with Stage. It is idempotent, and the server
// continues if ctx ends.
func (c *Client) ImportDataset(ctx context.Context, name string, i Import) (Imported, error) {
	result, err := c.Operate(ctx, Operate{Import: &ImportInto{name, i}})
	return resultField(result.Imported, err)
}

// Withdraw revokes committed samples, in several requests if there are many. After an error, the result has those of the
// earlier requests.
func (c *Client) Withdraw(ctx context.Context, w Withdraw) (all Withdrawn, _ error) {
	const maxDigests, maxNames = 512, 20
	all.Versions = []string{}
	remaining := w.Digests
	for hasMore := len(remaining) > 0 || w.Generator != ""; hasMore; {
		w.Digests = lists.Head(remaining, maxDigests)
		remaining = remaining[len(w.Digests):]
		part, err := postJSON[Withdrawn](ctx, c, v1Path("samples", "withdraw"), w)
		if err != nil && all.Samples > 0 {
			err = fmt.Errorf("after %d samples were withdrawn: %w", all.Samples, err)
		}
		if err != nil {
			return all, err
		}

		all.Samples += part.Samples
		all.Names = lists.Head(append(all.Names, part.Names...), maxNames)
		all.NotReplaced = cmp.Or(all.NotReplaced, part.NotReplaced)
		all.StillOffered = part.StillOffered
		for _, version := range part.Versions {
			all.Versions = lists.AppendUnique(all.Versions, version)
		}

		w.Through = part.Through
		hasMore = len(remaining) > 0 || (w.Generator != "" && part.Samples > 0)
	}
	return all, nil
}

// WithdrawUnits withdraws those samples of some units that a worker has delivered. The response has only their number.
func (c *Client) WithdrawUnits(ctx context.Context, worker string, w WithdrawUnits) (Withdrawn, error) {
	return postJSON[Withdrawn](ctx, c, v1Path("workers", worker, "withdraw"), w)
}

// RetireDataset marks a dataset version as deprecated. Its data is kept.
func (c *Client) RetireDataset(ctx context.Context, name string, version int, why Steer) (Dataset, error) {
	return postJSON[Dataset](ctx, c, v1Path("datasets", name, number(version), "retire"), why)
}

// DiffDatasets compares the scenario distributions of two dataset versions. with is NAME or NAME@VERSION.
func (c *Client) DiffDatasets(ctx context.Context, name string, version int, with string) (DatasetDiff, error) {
	return get[DatasetDiff](ctx, c, v1Path("datasets", name, number(version), "diff"), url.Values{"with": {with}})
}
