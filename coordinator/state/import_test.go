package state

import (
	"strings"
	"testing"

	"hone/loop"
	"hone/loop/evidence"
	"hone/loop/sample"
)

// C10, C18, C20.
func TestAnImportAddsItsPartsAndItsVersionTogether(t *testing.T) {
	s := prepared(t, 600, 2, 2)
	before := s.Sequence()

	got := mustApply[Published](t, s, importOf("photos", 0, "a", 5, 3))

	wantEqual(t, "event", got, Published{Name: "photos", Version: 1, Samples: 8, Sequence: before + 2})

	var rows []int64
	for _, c := range s.Changes(before, 9) {
		wantEqual(t, "the change adds a part", c.Part != nil, true)
		wantEqual(t, "kind", c.Part.Kind, loop.SampleParts)
		wantEqual(t, "space of the part", c.Part.Space, "lab")
		wantDeepEqual(t, "void rows", c.Part.Void, nil)
		rows = append(rows, c.Part.Object.Rows)
	}
	wantSlice(t, "rows of the parts", rows, []int64{5, 3})

	v := datasetOf(t, s, "photos", 0)
	wantEqual(t, "campaign", v.Campaign, "")
	wantEqual(t, "split", v.Split, "evaluation")
	wantEqual(t, "origin", v.Import.Origin, evidence.Real)
	wantEqual(t, "space of the version", v.Import.Space, "lab")
	wantEqual(t, "distinct packs", len(v.Packs), 2)
	wantEqual(t, "selected components", len(v.Selection), 1)
	wantEqual(t, "selected round", v.Selection[0].Round, 1)
	wantEqual(t, "selected samples", v.Selection[0].Indices.Count(), 8)
	wantReferenced(t, s, v.Manifest.Key, v.Addresses.Key, v.Packs[0], v.Packs[1])
}

// C10.
func TestAnImportIsADuplicateIfItIsARetryOrHasTheLatestContent(t *testing.T) {
	s := prepared(t, 600, 2, 2)

	for _, step := range []struct {
		name          string
		command       Command
		wantVersion   int
		wantDuplicate bool
	}{
		{"the first import", importOf("photos", 0, "a", 5, 3), 1, false},
		{"its retry", importOf("photos", 0, "a", 5, 3), 1, true},
		{"the latest content", importOf("photos", 1, "a", 5, 3), 1, true},
		{"other content", importOf("photos", 1, "b", 1), 2, false},
		{"a delayed retry of the first", importOf("photos", 0, "a", 5, 3), 1, true},
		{"earlier content", importOf("photos", 2, "a", 5, 3), 3, false},
	} {
		before := s.Sequence()

		got := mustApply[Published](t, s, step.command)

		wantEqual(t, step.name+": version", got.Version, step.wantVersion)
		wantEqual(t, step.name+": duplicate", got.Duplicate, step.wantDuplicate)
		wantEqual(t, step.name+": the catalogue is unchanged", s.Sequence() == before, step.wantDuplicate)
	}

	got := mustApply[Published](t, restored(t, s), importOf("photos", 3, "a", 5, 3))
	wantEqual(t, "version after a restore", got.Version, 3)
	wantEqual(t, "duplicate after a restore", got.Duplicate, true)
}

func TestAnImportMustFitTheDatasetsExistingVersions(t *testing.T) {
	s := prepared(t, 600, 2, 2)
	mustApply[SpacePut](t, s, putSpace("other", ""))
	mustApply[Published](t, s, importOf("photos", 0, "a", 2))
	otherSpace := importOf("photos", 1, "b", 2)
	otherSpace.Import.Space = "other"

	wantAllRefused(t, s, []badCommand{
		{"it missed the latest version", Stale, importOf("photos", 0, "b", 1)},
		{"another space", Conflict, otherSpace},
	})
}

func TestAnImportCannotUseTheNameOfACampaignsDataset(t *testing.T) {
	s, _ := withCommittedSamples(t, 9)
	mustApply[Published](t, s, publish(s, "subset", 1))

	for _, name := range []string{"c", "c.eval", "subset"} {
		wantRefused(t, s, Conflict, importOf(name, 0, "x", 1))
	}
}

func TestACampaignCannotUseTheNameOfAnImport(t *testing.T) {
	s, _ := withCommittedSamples(t, 9)
	mustApply[Published](t, s, importOf("photos", 0, "x", 1))
	mustApply[Published](t, s, importOf("field.eval", 0, "x", 1))

	wantAllRefused(t, s, []badCommand{
		{"as its name", Conflict, createCampaign(testCampaign("photos", 10, 1))},
		{"for its evaluation set", Conflict, createCampaign(testCampaign("field", 10, 1))},
		{"for a version that it publishes", Conflict, publish(s, "photos", 1)},
	})
}

func TestAnInvalidImportIsRejected(t *testing.T) {
	s := prepared(t, 600, 2, 2)

	for _, test := range []badEdit[Import]{
		{"an invalid name", Invalid, func(c *Import) { c.Name = "1" }},
		{"an unknown space", NotFound, func(c *Import) { c.Space = "none" }},
		{"probes", Invalid, func(c *Import) { c.Domain = sample.Probe }},
		{"an unknown origin", Invalid, func(c *Import) { c.Origin = "made" }},
		{"no content digest", Invalid, func(c *Import) { c.Content = loop.Digest{} }},
		{"no samples", Invalid, func(c *Import) {
			c.Samples = nil
			c.Manifest.Rows = 0
		}},
		{"a wrong number of rows", Invalid, func(c *Import) { c.Manifest.Rows++ }},
		{"an empty part", Invalid, func(c *Import) { c.Samples = append(c.Samples, object("parts", 1, "e", 0)) }},
		{"a pack of a future epoch", Invalid, func(c *Import) { c.Packs[0] = object("packs", 9, "z", 1).Key }},
		{"a malformed key", Invalid, func(c *Import) { c.Packs[0] = "packs/1" }},
		{"a staging key", Invalid, func(c *Import) {
			c.Samples[0].Key = strings.Replace(c.Samples[0].Key, "parts", "staging", 1)
		}},
		{"a key of another digest", Invalid, func(c *Import) { c.Addresses.Digest = loop.Digest{1} }},
		{"a missing predecessor", Stale, func(c *Import) { c.ExpectedLatest = 1 }},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := importOf("photos", 0, "a", 2)
			test.edit(c.Import)

			wantRefused(t, s, test.want, c)
		})
	}
}
