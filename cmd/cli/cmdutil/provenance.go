package cmdutil

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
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
