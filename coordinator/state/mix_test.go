package state

import (
	"testing"

	"hone/loop"
	"hone/loop/sample"
)

// withSources returns a state with the version c@1 of three samples and the imported training set photos@1 of five, and
// the reference of the campaign's part.
func withSources(t *testing.T) (s *State, reference uint64) {
	t.Helper()
	s = withThreeSamples(t)
	reference = s.Sequence()
	mustApply[Published](t, s, publish(s, "c", 1))

	photos := importOf("photos", 0, "a", 5)
	photos.Import.Domain = sample.Train
	mustApply[Published](t, s, photos)
	return s, reference
}

// publishMix publishes a version of the dataset "mixture", with the campaign's committed samples and photos 1 and 3.
func publishMix(s *State, version int) Command {
	c := publish(s, "mixture", version)
	p := c.Publish
	photos := []Selected{{Round: 1, Domain: sample.Train, Indices: IndicesOf(1, 3)}}
	p.Sources = []Source{
		{Dataset: "c", Version: 1, Campaign: "c", Selection: p.Selection},
		{Dataset: "photos", Version: 1, Selection: photos},
	}
	p.Campaign = ""
	p.Selection = nil
	p.Packs = nil
	p.Owner = "ann"
	p.Reason = "real and synthetic"
	p.Manifest.Rows += 2
	return c
}

// withMix continues withSources by publishing mixture@1.
func withMix(t *testing.T) (s *State, reference uint64) {
	t.Helper()
	s, reference = withSources(t)
	mustApply[Published](t, s, publishMix(s, 1))
	return s, reference
}

func revokeImported(dataset string, index uint64) Command {
	sample := ImportedSample{dataset, loop.Name{Round: 1, Domain: sample.Train, Index: index}}
	return Command{Revoke: &Revoke{Reason: "it shows a person", Imported: []ImportedSample{sample}}}
}

func revokeMislabelled(reference uint64) Command {
	c := revoke(reference, 0, sampleName(0, 0))
	c.Revoke.Reason = "its label is wrong"
	return c
}

func retireMix(version int) Command {
	c := &RetireDataset{Name: "mixture", Version: version, Author: "bob", Reason: "superseded"}
	return Command{RetireDataset: c}
}

// C26.
func TestAnInvalidMixIsRejected(t *testing.T) {
	s, _ := withSources(t)
	asSecondVersionOf := func(name string) func(*Publish) {
		return func(p *Publish) {
			p.Name = name
			p.ExpectedLatest = 1
			p.Version = 2
		}
	}

	for name, edit := range map[string]func(*Publish){
		"an unknown source":              func(p *Publish) { p.Sources[0].Version = 2 },
		"a sample that the import lacks": func(p *Publish) { p.Sources[1].Selection[0].Indices = IndicesOf(1, 5) },
		"an uncommitted sample":          func(p *Publish) { p.Sources[0].Selection[1].Indices = IndicesOf(0) },
		"a campaign twice":               func(p *Publish) { p.Sources[1] = p.Sources[0] },
		"a source without its campaign":  func(p *Publish) { p.Sources[0].Campaign = "" },
		"an empty source":                func(p *Publish) { p.Sources[1].Selection = nil },
		"a wrong number of rows":         func(p *Publish) { p.Manifest.Rows++ },
		"both sources and a campaign":    func(p *Publish) { p.Campaign = "c" },
		"the name of an import":          asSecondVersionOf("photos"),
		"the name of a campaign":         asSecondVersionOf("c"),
	} {
		t.Run(name, func(t *testing.T) {
			c := publishMix(s, 1)
			edit(c.Publish)

			mustApply[Refused](t, s, c)
		})
	}
}

// C26.
func TestAMixIsPublishedOnceWithTheSamplesOfAllItsSources(t *testing.T) {
	s, _ := withSources(t)

	first := mustApply[Published](t, s, publishMix(s, 1))
	again := mustApply[Published](t, s, publishMix(s, 1))

	wantEqual(t, "samples", first.Samples, 5)
	wantEqual(t, "duplicate", first.Duplicate, false)
	wantEqual(t, "a retry is a duplicate", again.Duplicate, true)
	v := datasetOf(t, s, "mixture", 1)
	wantEqual(t, "split", v.Split, "train")
	wantEqual(t, "owner", v.Owner, "ann")
}

func TestAnImportCannotUseTheNameOfAMix(t *testing.T) {
	s, _ := withMix(t)

	wantRefused(t, s, Conflict, importOf("mixture", 1, "b", 1))
}

// C13.
func TestRevokingASampleAddsAnAdvisoryToEveryVersionThatHasIt(t *testing.T) {
	s, reference := withMix(t)

	for _, step := range []struct {
		name                         string
		command                      Command
		wantImported, wantAdvisories int
	}{
		{"a campaign's sample in the mix", revokeMislabelled(reference), 0, 2},
		{"a photo outside the mix", revokeImported("photos", 0), 1, 1},
		{"a photo in the mix", revokeImported("photos", 3), 1, 2},
		{"its retry", revokeImported("photos", 3), 0, 0},
	} {
		got := mustApply[Revoked](t, s, step.command)
		wantEqual(t, step.name+": imported samples", len(got.Imported), step.wantImported)
		wantEqual(t, step.name+": advisories", len(got.Advisories), step.wantAdvisories)
	}

	photos := datasetOf(t, s, "photos", 1)
	wantEqual(t, "revoked photos", photos.Revoked(), 2)
	wantSlice(t, "reasons for the photos", photos.Withdrawn, []string{"it shows a person"})
	mix := datasetOf(t, s, "mixture", 1)
	wantEqual(t, "revoked samples of the mix", mix.Revoked(), 2)
	wantEqual(t, "reasons for the mix", len(mix.Withdrawn), 2)
}

func TestOnlyExistingSamplesOfAnImportCanBeRevokedAsImported(t *testing.T) {
	s, _ := withMix(t)

	wantAllRefused(t, s, []badCommand{
		{"an index beyond the import", NotFound, revokeImported("photos", 5)},
		{"a mix", NotFound, revokeImported("mixture", 0)},
	})
}

// C26.
func TestAMixComputedBeforeARevokeIsStale(t *testing.T) {
	s, reference := withMix(t)
	mustApply[Revoked](t, s, revokeMislabelled(reference))
	c := publishMix(s, 2)
	c.Publish.Sequence = reference

	wantRefused(t, s, Stale, c)
}

// C26.
func TestAMixWithARevokedImportedSampleIsStale(t *testing.T) {
	s, _ := withMix(t)
	mustApply[Revoked](t, s, revokeImported("photos", 3))

	wantRefused(t, s, Stale, publishMix(s, 2))
}

func TestAVersionIsRetiredOnce(t *testing.T) {
	s, _ := withMix(t)

	first := mustApply[DatasetRetired](t, s, retireMix(1))
	again := mustApply[DatasetRetired](t, s, retireMix(1))

	wantEqual(t, "duplicate", first.Duplicate, false)
	wantEqual(t, "a retry is a duplicate", again.Duplicate, true)
	wantEqual(t, "author", datasetOf(t, s, "mixture", 1).Retired.Author, "bob")
}

func TestAnUnknownVersionCannotBeRetired(t *testing.T) {
	s, _ := withMix(t)

	wantRefused(t, s, NotFound, retireMix(2))
}

func TestAdvisoriesAndRetirementSurviveARestore(t *testing.T) {
	s, reference := withMix(t)
	mustApply[Revoked](t, s, revokeMislabelled(reference))
	mustApply[Revoked](t, s, revokeImported("photos", 0))
	mustApply[Revoked](t, s, revokeImported("photos", 3))
	mustApply[DatasetRetired](t, s, retireMix(1))

	replica := restored(t, s)

	for _, name := range []string{"mixture", "photos"} {
		wantDeepEqual(t, name, datasetOf(t, replica, name, 1), datasetOf(t, s, name, 1))
	}
}
