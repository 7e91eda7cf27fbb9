package state

import (
	"math"
	"testing"

	"hone/loop"
	"hone/loop/sample"
	"hone/loop/space"
)

func firstRoundOfTwoComponents() Command {
	return openRound(testRound("c", 1, 2, 2), nil, []uint64{2, 2})
}

// inFirstRound returns a state whose campaign of 10 samples in 3 rounds has opened and reserved 2 and 2 samples.
func inFirstRound(t *testing.T) *State {
	t.Helper()
	s := prepared(t, 10, 3, 3)
	mustApply[RoundOpened](t, s, firstRoundOfTwoComponents())
	return s
}

// inSecondRound continues inFirstRound with a round that reserves nothing, and returns the sequence of its evidence.
func inSecondRound(t *testing.T) (s *State, evidence uint64) {
	t.Helper()
	s = inFirstRound(t)
	evidence = s.Sequence()

	c := openRound(testRound("c", 2, 3), []uint64{2, 2}, nil)
	c.OpenRound.Sequence = evidence
	c.OpenRound.EvidenceKey = object("parts", 1, "evidence", 1).Key
	c.OpenRound.Models = []loop.EvidenceModel{{ModelLine: "net", Version: "1"}}
	mustApply[RoundOpened](t, s, c)
	return s, evidence
}

func thirdRound(quota, evidence uint64) Command {
	c := openRound(testRound("c", 3, quota), []uint64{0}, nil)
	c.OpenRound.Sequence = evidence
	return c
}

// C3, C15, I3.
func TestAStaleOrInvalidRoundIsRejected(t *testing.T) {
	s := inFirstRound(t)

	for _, test := range []badEdit[OpenRound]{
		{"an unknown campaign", NotFound, func(o *OpenRound) { o.Round.Campaign = "d" }},
		{"a different round 1", Stale, func(o *OpenRound) {
			o.Round.Number = 1
			o.Round.Strategy = "hone"
			o.Previous = 0
		}},
		{"a skipped number", Stale, func(o *OpenRound) {
			o.Round.Number = 3
			o.Previous = 2
		}},
		{"a wrong predecessor", Invalid, func(o *OpenRound) { o.Previous = 0 }},
		{"another campaign version", Stale, func(o *OpenRound) { o.CampaignVersion = 2 }},
		{"another space version", Stale, func(o *OpenRound) { o.SpaceVersion = 2 }},
		{"another space version in the round", Stale, func(o *OpenRound) { o.Round.SpaceVersion = 2 }},
		{"another policy version", Stale, func(o *OpenRound) { o.PolicyVersion = 2 }},
		{"another seed", Invalid, func(o *OpenRound) { o.Round.Seed++ }},
		{"a future sequence", Invalid, func(o *OpenRound) { o.Sequence = s.Sequence() + 1 }},
		{"too few cuts", Invalid, func(o *OpenRound) { o.Cuts = o.Cuts[:1] }},
		{"a cut that is not the reservation", Stale, func(o *OpenRound) { o.Cuts = []uint64{2, 1} }},
		{"more samples than requested", Invalid, func(o *OpenRound) { o.Round.Components[0].Quota = 7 }},
		{"unrequested evaluation samples", Invalid, func(o *OpenRound) {
			o.Round.Components = append(o.Round.Components, space.Component{Domain: sample.Evaluation, Quota: 1})
		}},
		{"no components", Invalid, func(o *OpenRound) { o.Round.Components = nil }},
		{"a misnumbered component", Invalid, func(o *OpenRound) { o.Round.Components[0].Number = 1 }},
		{"domains out of order", Invalid, func(o *OpenRound) {
			o.Round.Components = []space.Component{{Domain: sample.Probe}, {Domain: sample.Train}}
		}},
		{"an unknown domain", Invalid, func(o *OpenRound) { o.Round.Components[0].Domain = 3 }},
		{"a quota at the limit", Invalid, func(o *OpenRound) { o.Round.Components[0].Quota = sample.MaxQuota }},
		{"too many reservations", Invalid, func(o *OpenRound) { o.FirstReserve = []uint64{1, 2} }},
		{"a staging key as evidence", Invalid, func(o *OpenRound) { o.EvidenceKey = "staging/w/u/samples.tar" }},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := openRound(testRound("c", 2, 3), []uint64{2, 2}, []uint64{1})
			test.edit(c.OpenRound)

			wantRefused(t, s, test.want, c)
		})
	}
}

func TestARetriedOpenRoundIsADuplicate(t *testing.T) {
	s := inFirstRound(t)
	sequence := s.Sequence()

	got := mustApply[RoundOpened](t, s, firstRoundOfTwoComponents())

	wantEqual(t, "duplicate", got.Duplicate, true)
	wantEqual(t, "sequence", got.Sequence, sequence)
}

// I3.
func TestTheLastRoundMustCompleteTheRequest(t *testing.T) {
	s, evidence := inSecondRound(t)

	wantRefused(t, s, Invalid, thirdRound(2, evidence))
	mustApply[RoundOpened](t, s, thirdRound(6, evidence))
}

// C15.
func TestARoundCannotUseOlderEvidenceThanThePreviousRound(t *testing.T) {
	s, evidence := inSecondRound(t)

	wantRefused(t, s, Stale, thirdRound(6, evidence-1))
}

func TestNoRoundOpensAfterTheLastOne(t *testing.T) {
	s, evidence := inSecondRound(t)
	mustApply[RoundOpened](t, s, thirdRound(6, evidence))

	wantRefused(t, s, Conflict, openRound(testRound("c", 4, 0), []uint64{0}, nil))
}

func TestARoundRecordsTheInputsOfItsDecision(t *testing.T) {
	s, evidence := inSecondRound(t)
	mustApply[RoundOpened](t, s, thirdRound(6, evidence))

	r := roundOf(t, restored(t, s), 2)

	wantEqual(t, "evidence key", r.Decided.EvidenceKey, object("parts", 1, "evidence", 1).Key)
	wantEqual(t, "model versions", len(r.Decided.Models), 1)
	wantEqual(t, "space", r.Decided.Space, "lab")
	wantEqual(t, "sequence", r.Sequence, evidence+1)
}

// I4.
func TestARoundKeepsItsCanonicalBytesInTheLogAndInSnapshots(t *testing.T) {
	for name, edit := range map[string]func(*loop.Round){
		"nil slices": func(*loop.Round) {},
		"empty slices": func(r *loop.Round) {
			r.Base = []space.Marginal{}
			r.Target = []space.Marginal{}
			r.Notes = []string{}
		},
		"extreme values": func(r *loop.Round) {
			r.Base = []space.Marginal{{1 << 31, 1 << 32}, nil, {}}
			r.Step = 1.0 / 3
			r.KL = 5e-324
			r.FailureRate = math.MaxFloat64
			r.Components[0].Slice = loop.Slice{{Factor: 0, Level: 1}}
			r.Components[0].Reason = &space.Reason{P: 1e-17, Sentence: "light=low fails \u2028 <often>"}
			r.Memory.Slices = []space.Remembered{{Slice: loop.Slice{}, Damping: .1}}
			r.Evidence[3] = 9
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := prepared(t, 3, 1, 3)
			want := testRound("c", 1, 3)
			edit(&want)

			mustApply[RoundOpened](t, s, openRound(want, nil, nil))

			for _, s := range andRestored(t, s) {
				got := roundOf(t, s, 1)
				wantEqual(t, "canonical bytes", string(got.Decided.Round.Canonical()), string(want.Canonical()))
			}
		})
	}
}

func TestOpenRunsReturnsTheOpenIndicesUpToALimit(t *testing.T) {
	s := withIndicesInEveryState(t)

	wantSlice(t, "limit 2", openUnits(s, 2), []loop.Unit{unit(0, 1), unit(4, 2)})
	wantSlice(t, "limit 1", openUnits(s, 1), []loop.Unit{unit(0, 1)})
}
