package state

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"hone/loop"
)

// withThreeSamples returns a state in which the last change committed both indices of component 0, and index 1 of
// component 1.
func withThreeSamples(t *testing.T) *State {
	t.Helper()
	s := prepared(t, 4, 1, 3)
	mustApply[RoundOpened](t, s, firstRoundOfTwoComponents())
	mustApply[Committed](t, s, delivered(unit(0, 2), unitOf(1, 1, 0, 1, 1)))
	return s
}

// C26.
func TestAStaleOrInvalidPublishIsRejected(t *testing.T) {
	s := withThreeSamples(t)

	for _, test := range []badEdit[Publish]{
		{"an invalid name", Invalid, func(p *Publish) { p.Name = "-" }},
		{"an unknown campaign", NotFound, func(p *Publish) { p.Campaign = "d" }},
		{"a missing predecessor", Stale, func(p *Publish) {
			p.ExpectedLatest = 1
			p.Version = 2
		}},
		{"version 0", Invalid, func(p *Publish) { p.Version = 0 }},
		{"a future sequence", Invalid, func(p *Publish) { p.Sequence = s.Sequence() + 1 }},
		{"an uncommitted index", Stale, func(p *Publish) { p.Selection[1].Indices = IndicesOf(0) }},
		{"an index beyond the quota", Stale, func(p *Publish) { p.Selection[1].Indices = IndicesOf(77) }},
		{"an unknown component", NotFound, func(p *Publish) { p.Selection[1].Component = 7 }},
		{"a component twice", Invalid, func(p *Publish) {
			p.Selection[1] = p.Selection[0]
			p.Manifest.Rows = 4
		}},
		{"an empty component", Invalid, func(p *Publish) { p.Selection[1].Indices = Indices{} }},
		{"a wrong number of rows", Invalid, func(p *Publish) { p.Manifest.Rows++ }},
		{"a malformed pack key", Invalid, func(p *Publish) { p.Packs[0] = "x" }},
		{"a malformed addresses key", Invalid, func(p *Publish) { p.Addresses.Key = "x" }},
		{"a malformed manifest key", Invalid, func(p *Publish) { p.Manifest.Key = "x" }},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := publish(s, "c", 1)
			test.edit(c.Publish)

			wantRefused(t, s, test.want, c)
		})
	}
}

func TestPublishingAddsAVersionWithTheSelectedSamples(t *testing.T) {
	s := withThreeSamples(t)

	first := mustApply[Published](t, s, publish(s, "c", 1))
	mustApply[Published](t, s, publish(s, "c", 2))

	wantEqual(t, "samples", first.Samples, 3)
	wantSlice(t, "datasets", s.Datasets(), []string{"c"})
	versions := s.DatasetVersions("c")
	wantEqual(t, "versions", len(versions), 2)
	wantEqual(t, "split", versions[1].Split, "train")
	wantEqual(t, "campaign", versions[1].Campaign, "c")
}

// C26.
func TestAPublishThatMissedTheLatestVersionIsRejected(t *testing.T) {
	s := withThreeSamples(t)
	mustApply[Published](t, s, publish(s, "c", 1))
	sameNumber := publish(s, "c", 1)
	sameNumber.Publish.Manifest = object("manifests", 1, "other", 3)
	nextNumber := publish(s, "c", 2)
	nextNumber.Publish.ExpectedLatest = 0

	wantAllRefused(t, s, []badCommand{
		{"another manifest for the same version", Conflict, sameNumber},
		{"the next version", Stale, nextNumber},
	})
}

func TestVersionsWithEqualIndicesShareTheirMemory(t *testing.T) {
	s := withThreeSamples(t)

	mustApply[Published](t, s, publish(s, "c", 1))
	mustApply[Published](t, s, publish(s, "c", 2))

	for _, s := range andRestored(t, s) {
		first := datasetOf(t, s, "c", 1).Selection[0].Indices.set.leaves[0]
		second := datasetOf(t, s, "c", 2).Selection[0].Indices.set.leaves[0]
		if first == nil || first != second {
			t.Errorf("got the leaves %p and %p, want one shared leaf", first, second)
		}
	}
}

// C26: a round that could not be published would block its campaign for ever.
func TestACampaignCannotPublishUnderAnotherCampaignsDatasetNames(t *testing.T) {
	s := prepared(t, 8, 1, 3)
	mustApply[CampaignCreated](t, s, createCampaign(testCampaign("other", 8, 1)))

	for _, name := range []string{"other", "other.eval"} {
		wantRefused(t, s, Conflict, publish(s, name, 1))
	}
}

// awaitingAudit returns a state whose campaign has all its samples, in a cluster that supports audits.
func awaitingAudit(t *testing.T) *State {
	t.Helper()
	s, _ := withCommittedSamples(t, 4)
	mustApply[VersionRaised](t, s, raise(MinimumVersion))
	return s
}

// publishAudited publishes a version whose audit has the upper confidence limit 0.2.
func publishAudited(s *State, bound float64) Command {
	c := publish(s, "c", 1)
	c.Publish.Audit = &loop.Audit{Upper: 0.2, Bound: bound}
	return c
}

func withhold() Command {
	return Command{SteerCampaign: &SteerCampaign{Campaign: "c", To: Paused, Version: 1, Withhold: true}}
}

func TestAVersionWhoseAuditExceedsItsBoundIsNotPublishedC31(t *testing.T) {
	s := awaitingAudit(t)

	wantRefused(t, s, Invalid, publishAudited(s, 0.1))
}

func TestWithholdingPausesACampaignThatHasAllItsSamplesC31(t *testing.T) {
	s := awaitingAudit(t)

	mustApply[CampaignSteered](t, s, withhold())

	c := campaignOf(t, restored(t, s))
	wantEqual(t, "state", c.State, Paused)
	wantEqual(t, "withheld", c.Steered.Withheld, true)
}

func TestAResumedCampaignPublishesWithItsAuditDespiteADelayedWithholdC31(t *testing.T) {
	s := awaitingAudit(t)
	mustApply[CampaignSteered](t, s, withhold())
	mustApply[CampaignSteered](t, s, steer(Running, "", ""))

	wantRefused(t, s, Stale, withhold())
	mustApply[Published](t, s, publishAudited(s, 0.2))

	wantEqual(t, "state", campaignOf(t, s).State, Done)
	audit := datasetOf(t, restored(t, s), "c", 1).Audit
	wantEqual(t, "the version has an audit", audit != nil, true)
	wantEqual(t, "audit", *audit, loop.Audit{Upper: 0.2, Bound: 0.2})
}

func deltaBase(s *State, c *Publish) (base DatasetVersion, number int) {
	return (&Snapshot{*s}).DeltaBase(c)
}

// withRevision returns a state with the versions c@1 and c@2, and a revision of c@1 whose manifest has the key "delta".
func withRevision(t *testing.T) *State {
	t.Helper()
	s := prepared(t, 8, 2, 2)
	s.version = PublishingUnderReview
	s.datasets["c"] = []*DatasetVersion{
		{Name: "c", Version: 1, Selection: []Selected{{Round: 1}}, Revised: 1},
		{Name: "c", Version: 2, Selection: []Selected{{Round: 2}}},
	}
	s.datasets["c.revised"] = []*DatasetVersion{{
		Name:      "c.revised",
		Version:   1,
		Selection: []Selected{{Round: 1}},
		Base:      BaseRevised,
		Manifest:  loop.Object{Key: "delta"},
	}}
	return s
}

func TestARevisionIsADeltaOfTheRevisedVersionOrOfItsLastRevisionC26(t *testing.T) {
	s := withRevision(t)

	for revises, want := range map[int]DatasetName{1: {"c.revised", 1}, 2: {"c", 2}} {
		base, number := deltaBase(s, &Publish{Name: "c.revised", Version: 2, Revises: revises})

		wantEqual(t, "base", DatasetName{base.Name, base.Version}, want)
		wantEqual(t, "the base is stored as BaseRevised", number == BaseRevised, want.Name == "c")
	}
}

func TestGarbageCollectionReadsTheBasesOfARevisionC26(t *testing.T) {
	got := withRevision(t).PackLists()

	if !slices.Contains(got, "delta") {
		t.Errorf("got the pack lists %q, want the revision's manifest among them", got)
	}
}

const deltaVersions = 2000

// withDeltas returns a state whose dataset has one version per round, each with the base that DeltaBase chose. It also
// returns the number of deltas behind each version, and how many rounds' rows are stored in total.
func withDeltas(t *testing.T) (s *State, depth map[int]int, storedRounds int) {
	t.Helper()
	s = prepared(t, 8, 2, 2)
	s.version = Deltas
	depth = map[int]int{}

	for n := 1; n <= deltaVersions; n++ {
		base, number := deltaBase(s, &Publish{Name: "c", Version: n})
		storedRounds += n - base.Version
		if number != 0 {
			depth[n] = depth[base.Version] + 1
		}

		manifest := loop.Object{Key: fmt.Sprint("manifest ", n)}
		v := &DatasetVersion{Name: "c", Version: n, Base: base.Version, Manifest: manifest}
		s.datasets["c"] = append(s.datasets["c"], v)
	}
	return s, depth, storedRounds
}

func TestDeltaChainsAreShortAndStoreEachRowFewTimesC26(t *testing.T) {
	_, depth, storedRounds := withDeltas(t)

	if deepest := slices.Max(slices.Collect(maps.Values(depth))); deepest > 3*(deltaRadix-1) {
		t.Errorf("got a chain of %d deltas, want at most %d", deepest, 3*(deltaRadix-1))
	}
	if storedRounds > 3*deltaVersions {
		t.Errorf("got %d stored rounds, want at most %d", storedRounds, 3*deltaVersions)
	}
}

func TestGarbageCollectionReadsADeltaOnlyOnceItsBaseIsDeletedC26(t *testing.T) {
	s, _, _ := withDeltas(t)
	wantSlice(t, "pack lists while all versions exist", s.PackLists(), nil)

	s.datasets["c"] = s.datasets["c"][1:]

	got := s.PackLists()
	wantEqual(t, "pack lists without version 1", len(got), 2)
	wantEqual(t, "first pack list", got[0], "manifest 2")
}
