package cmdutil

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/urfave/cli/v2"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
)

// ShownCampaign is what hone campaign show prints.
type ShownCampaign struct {
	api.Campaign
	// Generators counts its committed samples by the generator's version.
	Generators []api.MadeCount `json:"generator_versions,omitempty"`
}

// ShownDataset is what hone dataset show prints.
type ShownDataset struct {
	api.Dataset
	Made       []api.MadeCount `json:"made,omitempty"`
	GateSetups []api.GateSetup `json:"gate_setups,omitempty"`
}

// ProvenanceOf fetches a version's provenance: how its samples were made and, if shared is set, which of them are also
// in the other split (training or evaluation). An older server lacks the endpoint, which is not an error.
func ProvenanceOf(c *cli.Context, d *api.Dataset, shared bool) (api.Provenance, error) {
	p, err := NewClient(c).Provenance(c.Context, d.Name, d.Version, shared)
	if errors.Is(err, loop.ErrNotFound) {
		return p, nil
	}
	return p, err
}

// ProvenanceCounts lists the values of one aspect of how samples were made, such as the generator, with their counts if
// there are several: "shapes@1 (90 samples); shapes@2 (10 samples)".
func ProvenanceCounts(madeBy []api.MadeCount, aspect func(api.MadeBy) string) string {
	var values []string
	counts := make(map[string]int64)
	for _, m := range madeBy {
		value := aspect(m.MadeBy)
		counts[value] += m.Samples
		values = lists.AppendUnique(values, value)
	}

	for i, value := range values {
		if len(values) > 1 {
			values[i] = fmt.Sprintf("%s (%s)", cmp.Or(value, "none"), CountNoun(counts[value], "sample"))
		}
	}
	return strings.Join(values, "; ")
}

// WarnOfVersions warns if several versions of one generator made the samples.
func WarnOfVersions(w io.Writer, madeBy []api.MadeCount) {
	firstVersions := make(map[string]string)
	for _, m := range madeBy {
		name, version, hasVersion := strings.Cut(m.Generator, "@")
		if !hasVersion {
			continue
		}

		if firstVersion, seen := firstVersions[name]; seen && firstVersion != version {
			Paragraphf(w, "",
				"Warning: several versions of generator %s produced these samples: %s. In a campaign, generator: %[1]s@VERSION pins one.",
				name, ProvenanceCounts(madeBy, func(by api.MadeBy) string { return by.Generator }))
			return
		}
		firstVersions[name] = version
	}
}

// WarnOfLeakage warns of samples that are in training and in evaluation. shared counts the samples that d has in common
// with each dataset of the other split.
func WarnOfLeakage(w io.Writer, d *api.Dataset, shared []api.Source) {
	otherSplit := "training"
	if d.Split == sample.Train.String() {
		otherSplit = "evaluation"
	}
	for _, s := range shared {
		fmt.Fprintf(w,
			"Warning: %s of its %s samples have the same content as %s samples of %s; a model that is trained on one and evaluated on the other will look too good.\n",
			humanize.Thousands(s.Samples), humanize.Thousands(d.Samples), otherSplit, humanize.Printable(s.Dataset))
	}
}
