package state

import (
	"maps"
	"slices"
	"strings"

	"pgregory.net/rapid"

	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
)

// This file holds the invariants that the property tests check. In a failure, "got" is the state's value and "want" the
// reference model's.

// checkInvariants runs after every action.
func (m *machine) checkInvariants(t *rapid.T) {
	wantEqual(t, "the replica's digest (I6)", m.replica.Digest(), m.state.Digest())
	if m.snapshot != nil {
		wantEqual(t, "digest of an earlier snapshot (C23)", m.snapshot.Digest(), m.snapshotDigest)
	}
	wantEqual(t, "sequence", m.state.Sequence(), m.model.sequence)
	wantEqual(t, "active version (C25)", m.state.Version(), m.model.nodes.version)

	samples, posts := m.readCatalogue(t)
	m.checkVisibleSamples(t, samples)
	m.checkVisiblePosts(t, posts)
	for _, c := range m.campaigns {
		m.checkCampaign(t, c)
	}
	m.checkPolicies(t)
	m.checkDatasets(t)
}

// viewPart is a part as a view knows it from the catalogue.
type viewPart struct {
	key  string
	rows int64
	void map[uint32]bool
}

// readCatalogue builds a view from the catalogue alone (C11, C20). It returns the parts of samples, and those of
// outcomes and scores, by reference.
func (m *machine) readCatalogue(t *rapid.T) (samples, posts map[uint64]viewPart) {
	samples = map[uint64]viewPart{}
	posts = map[uint64]viewPart{}
	previousTime := int64(0)
	for i, c := range m.state.Changes(0, 1<<30) {
		wantEqual(t, "sequence of a change (C20)", c.Sequence, uint64(i+1))
		if c.At < previousTime {
			t.Fatalf("change %d: got the time %d, want at least %d (C24)", c.Sequence, c.At, previousTime)
		}
		previousTime = c.At

		switch {
		case c.Part != nil:
			part := viewPart{c.Part.Object.Key, c.Part.Object.Rows, map[uint32]bool{}}
			markVoid(part.void, c.Part.Void)
			switch c.Part.Kind {
			case loop.SampleParts:
				samples[c.Sequence] = part
			case loop.OutcomeParts, loop.ScoreParts:
				posts[c.Sequence] = part
			}
		case c.Void != nil:
			part, ok := samples[c.Void.Reference]
			if !ok {
				part = posts[c.Void.Reference]
			}
			markVoid(part.void, c.Void.Rows)
		}
	}
	return samples, posts
}

// checkVisibleSamples checks that a view shows exactly the committed and imported samples, each once (I2, I7).
func (m *machine) checkVisibleSamples(t *rapid.T, parts map[uint64]viewPart) {
	visible := map[sampleID]bool{}
	visibleImports := 0
	for _, part := range parts {
		samples := m.lake[part.key]
		if samples == nil {
			visibleImports += int(part.rows)
			continue
		}

		for row := range uint32(part.rows) {
			if part.void[row] {
				continue
			}
			id := samples[row]
			if m.state.Classify(id.campaign, id.name) != JudgedDuplicate {
				t.Fatalf("%v is visible but not committed (I7)", id)
			}
			if visible[id] {
				t.Fatalf("%v is visible twice (I2)", id)
			}
			visible[id] = true
		}
	}

	imported := 0
	for _, versions := range m.model.imports {
		for _, v := range versions {
			imported += v.rows
		}
	}
	wantEqual(t, "visible imported samples (I7)", visibleImports, imported)

	committed := 0
	for _, c := range m.state.Campaigns() {
		committed += int(c.Total.Committed)
	}
	live := lists.Count(m.model.sampleRows(), func(r sampleRow) bool { return !r.void })
	wantEqual(t, "visible samples (I2)", len(visible), live)
	wantEqual(t, "committed samples (I2)", committed, live)
}

// checkVisiblePosts checks that a view shows as many outcomes and scores as the model versions count (I1).
func (m *machine) checkVisiblePosts(t *rapid.T, parts map[uint64]viewPart) {
	var visible, counted uint64
	for _, part := range parts {
		visible += uint64(part.rows) - uint64(len(part.void))
	}
	for _, line := range m.state.ModelLines() {
		for _, v := range slices.Concat(line.Sealed, line.Open) {
			counted += v.Rows + v.Scores
		}
	}
	wantEqual(t, "visible outcomes and scores (I1)", visible, counted)

	for name, want := range m.model.outcomes {
		v, _ := m.state.Model("net", strings.TrimPrefix(name, "net@"))
		wantEqual(t, "outcomes of "+name, v.Rows, want)
	}
}

func (m *machine) checkCampaign(t *rapid.T, c loop.Campaign) {
	got, _ := m.state.Campaign(c.Name)
	want := m.model.campaigns[c.Name]

	wantEqual(t, "campaign state (C8)", got.State, want.state())
	wantEqual(t, "campaign version", got.Version, want.version)
	wantEqual(t, "amendments", len(got.Amendments), want.version-1)
	wantEqual(t, "policy", got.Campaign.Policy, want.policy)
	wantEqual(t, "policy version", got.PolicyVersion, want.policyVersion)
	wantEqual(t, "steered to", got.Steered.To, want.steered)
	wantEqual(t, "steered by", got.Steered.Author, want.steeredBy)
	wantEqual(t, "steering version", got.Steered.Version(), want.steeringVersion)
	wantEqual(t, "deduplication (C28)", m.state.Deduplication(c.Name), want.deduplication)

	listed := 0
	for _, group := range got.Abandoned {
		listed += int(group.Indices.Count())
	}
	abandoned := lists.Count(want.allIndices(), func(x *modelIndex) bool { return x.abandoned })
	wantEqual(t, "abandoned indices with a reason (I3)", listed, abandoned)

	checkRequest(t, got, want)
	m.checkRounds(t, c)
	m.checkProposals(t, c.Name)
	m.checkReviews(t, c.Name)
}

// checkRequest checks that a campaign accounts for all samples that were requested (I3).
func checkRequest(t *rapid.T, got Campaign, want *modelCampaign) {
	quotas := [3]uint64{sample.Train: got.Domains[sample.Train].Quota, sample.Evaluation: got.Domains[sample.Evaluation].Quota}
	if got.State == Done || got.State == DoneShort {
		wantEqual(t, "training quotas of a finished campaign (I3)", quotas[sample.Train], want.samples)
	}
	if got.State == Closed {
		wantEqual(t, "request of a closed campaign (I3)", got.Requested, quotas)
	} else {
		wantEqual(t, "samples given up without closing", got.GivenUp, [3]uint64{})
	}

	requested := [3]uint64{sample.Train: want.samples, sample.Evaluation: want.evaluation * uint64(want.rounds)}
	for domain := range requested {
		wantEqual(t, "samples requested or given up", got.Requested[domain]+got.GivenUp[domain], requested[domain])
	}
}

// checkRounds compares the counts and the open indices of every component (I3).
func (m *machine) checkRounds(t *rapid.T, c loop.Campaign) {
	rounds := m.state.Rounds(c.Name)
	opened := m.model.campaigns[c.Name].opened
	wantEqual(t, "rounds", len(rounds), len(opened))

	for i, want := range opened {
		number := i + 1
		wantEqual(t, "policy of a round", rounds[i].Decided.Policy, want.policy)
		wantEqual(t, "policy version of a round", rounds[i].Decided.Round.PolicyVersion, want.policyVersion)

		got, _ := m.state.Round(c.Name, number)
		pending := uint64(0)
		for j, k := range want.components {
			m.state.component(c.Name, number, k.domain, k.number).check()

			actual := got.Components[j]
			wantEqual(t, "counts of a component", actual.Counts, k.counts())
			wantEqual(t, "reserved indices", actual.Reserved, k.reserved)
			wantEqual(t, "domain of a component", actual.Domain, k.domain)
			wantEqual(t, "sum of the counts (I3)", actual.Committed+actual.Abandoned+actual.Pending, actual.Quota)
			m.checkOpenRuns(t, c, number, k)
			pending += actual.Pending
		}
		wantEqual(t, "a round is terminal", got.Terminal, pending == 0)
	}
}

func (k *modelComponent) counts() Counts {
	counts := Counts{Quota: k.quota, Rejected: uint64(k.rejected)}
	for i := range k.quota {
		x := k.index(i)
		switch {
		case x.committed:
			counts.Committed++
			if x.attempt > 0 {
				counts.Replaced++
			}
		case x.abandoned:
			counts.Abandoned++
		default:
			counts.Pending++
		}
	}
	return counts
}

// checkOpenRuns checks that OpenRuns returns exactly the open indices, in valid units at the right attempts.
func (m *machine) checkOpenRuns(t *rapid.T, c loop.Campaign, round int, k *modelComponent) {
	from := drawUpTo(t, "from", 4)
	var want []uint64
	for i := from; i < min(k.quota, k.reserved); i++ {
		if k.index(i).pending() {
			want = append(want, i)
		}
	}

	var got []uint64
	for _, u := range m.state.OpenRuns(c.Name, round, k.domain, k.number, from, 100) {
		if u.Count > c.UnitSize || u.Validate() != nil {
			t.Fatalf("%+v is not a valid unit", u)
		}
		for offset := range uint64(u.Count) {
			got = append(got, u.First+offset)
			wantEqual(t, "attempt of an open index", u.Attempt, k.index(u.First+offset).attempt)
		}
	}
	wantSlice(t, "open indices", got, want)
}

// checkProposals compares the proposals, and checks that exactly the approved round was opened (C8).
func (m *machine) checkProposals(t *rapid.T, campaign string) {
	proposals := m.state.Proposals(campaign)
	expected := m.model.campaigns[campaign].proposals
	wantEqual(t, "proposals", len(proposals), len(expected))

	for i, got := range proposals {
		want := expected[i]
		wantEqual(t, "serial of a proposal", got.Serial, i+1)
		wantEqual(t, "digest of a proposal (C8)", got.Digest, want.open.Round.Digest())
		wantEqual(t, "a proposal keeps its command", got.Open != nil, want.state == "")

		var ruling Ruling
		if got.Ruling != nil {
			ruling = *got.Ruling
		}
		wantEqual(t, "state of a proposal (C8)", ruling.To, want.state)
		wantEqual(t, "author of a ruling", ruling.Author, want.ruledBy)

		if ruling.To == ProposalApproved {
			opened, _ := m.state.Round(campaign, got.Number)
			wantEqual(t, "digest of an approved round (C8)", opened.Decided.Round.Digest(), got.Digest)
		}
	}
}

// checkReviews compares the verdicts, and checks that exactly the accepted samples calibrate the gates (C32).
func (m *machine) checkReviews(t *rapid.T, campaign string) {
	verdicts := map[loop.Name]loop.ReviewVerdict{}
	var accepted []string
	for name, review := range LatestReviews(m.state.Reviews(campaign)) {
		verdicts[name] = review.Verdict
		if review.Verdict == loop.ReviewAccept {
			accepted = append(accepted, name.Key())
		}
	}
	wantMap(t, "verdicts (C32)", verdicts, m.model.campaigns[campaign].verdicts)

	var calibrating []string
	if gating := m.state.Gating(campaign); gating != nil {
		for _, reviewed := range gating.Reviewed {
			calibrating = append(calibrating, reviewed.Gates)
		}
	}
	slices.Sort(accepted)
	slices.Sort(calibrating)
	wantSlice(t, "samples that calibrate (C32)", calibrating, accepted)
}

func (m *machine) checkPolicies(t *rapid.T) {
	for name, want := range m.model.policies {
		var got []modelPolicy
		for i, v := range m.state.PolicyVersions(name) {
			wantEqual(t, "number of a policy version", v.Policy.Version, i+1)
			got = append(got, modelPolicy{v.Policy.Floor, v.Author, v.Reason, v.Canary})
		}
		wantSlice(t, "versions of policy "+name, got, want)
	}
}

// checkDatasets checks that dataset versions never change, except that their advisories list revoked samples (I8).
func (m *machine) checkDatasets(t *rapid.T) {
	for name, versions := range m.model.published {
		for number, want := range versions {
			got := datasetOf(t, m.state, name, number)
			wantEqual(t, "manifest (I8)", got.Manifest.Digest, want.manifest)
			wantEqual(t, "published samples (I8)", got.Samples, uint64(len(want.samples)))
			checkSelection(t, "selection", got.Selection, want.samples)
			checkSelection(t, "advisory", got.Advisory, want.advisory)
		}
	}

	for name, want := range m.model.imports {
		var got []modelImport
		for i, v := range m.state.DatasetVersions(name) {
			wantEqual(t, "number of an imported version", v.Version, i+1)
			got = append(got, modelImport{v.Import.Content, int(v.Samples)})
		}
		wantSlice(t, "imported versions (I8)", got, want)
	}
}

// checkSelection ignores attempts, which a selection does not record.
func checkSelection(t *rapid.T, what string, selection []Selected, samples map[sampleID]bool) {
	got := map[loop.Name]int{}
	for _, selected := range selection {
		for index := range selected.Indices.All() {
			got[selectedName(selected, index)]++
		}
	}

	want := map[loop.Name]int{}
	for id := range samples {
		id.name.Attempt = 0
		want[id.name]++
	}
	wantMap(t, what, got, want)
}

// checkSpending compares the replica's meters (C14) and ledger (C36).
func (m *machine) checkSpending(t *rapid.T) {
	for _, c := range m.campaigns {
		var charged Spent
		for _, charge := range m.replica.Charges(0, 1<<20) {
			if charge.Campaign == c.Name {
				charged = charged.Plus(charge.Spent)
			}
		}

		got := m.replica.campaigns[c.Name].meters
		want := m.model.readings.spent(c.Name)
		wantEqual(t, "spending (C14)", got.spent, want)
		wantMap(t, "usage (C14)", got.usage, m.model.readings.usage(c.Name))
		wantEqual(t, "sum of the ledger (C36)", charged, want)
	}
}

// checkConfiguration compares the replica's budgets and webhooks.
func (m *machine) checkConfiguration(t *rapid.T) {
	want := &m.model.budgets
	wantMap(t, "budgets", m.replica.budgeting.budgets, want.byOwner)

	webhooks := m.replica.Webhooks()
	wantEqual(t, "webhooks", len(webhooks), len(want.endpoints))
	for _, got := range webhooks {
		wantEqual(t, "endpoint", got.Endpoint, want.endpoints[got.Name])
		wantSlice(t, "announcements", got.Announced, slices.Sorted(maps.Keys(want.announced[got.Name])))
	}
}
