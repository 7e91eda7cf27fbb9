package state

import (
	"testing"

	"hone/internal/lists"
	"hone/loop"
)

func claimOf(kind, name, owner string) *AssignOwner {
	return &AssignOwner{Assignment: Assignment{Kind: kind, Name: name, Owner: owner}, New: true}
}

// sealAs seals a version of a model line, and claims the line for an owner.
func sealAs(owner, line string, rows uint64) Command {
	return Command{Claim: claimOf("model", line, owner), SealModel: &SealModel{Line: line, Version: owner, Rows: rows}}
}

func createAs(owner, name string, from ...loop.LearnFrom) Command {
	c := testCampaign(name, 10, 1)
	c.Owner = owner
	c.LearnFrom = from
	return createCampaign(c)
}

func TestAClaimTakesEffectOnlyWithItsCommandC33(t *testing.T) {
	s := atVersion(t, Claiming)

	wantRefused(t, s, Conflict, sealAs("speech", "asr", 5)) // no rows were posted
	mustApply[ModelSealed](t, s, sealAs("vision", "asr", 0))
	wantRefused(t, s, Conflict, sealAs("speech", "asr", 0))

	wantEqual(t, "owner", restored(t, s).AssignedOwner("model", "asr"), "vision")
}

// A request without an owner may have used the name after the proposer found it unused.
func TestANameInUseCannotBeClaimedC33(t *testing.T) {
	space := putSpace("lab", "")
	space.Claim = claimOf("space", "lab", "speech")

	wantAllRefused(t, atVersion(t, Claiming), []badCommand{
		{"a space", Conflict, space},
		{"a model line that a campaign learns from", Conflict, sealAs("speech", "net", 0)},
	})
}

func TestPostsOfOneBatchClaimSeparatelyC33(t *testing.T) {
	s := atVersion(t, Claiming)
	batch := post("", "", 4)
	batch.Append.Posts = nil
	for i, sender := range []struct{ line, owner string }{
		{"asr", "speech"},
		{"asr", "vision"},
		{"asr", "speech"},
		{"ocr", "vision"},
	} {
		batch.Append.Posts = append(batch.Append.Posts, Posted{
			Post:     loop.Post{Space: "lab", ModelLine: sender.line, Version: "1", Key: unique("key")},
			FirstRow: uint32(i),
			Rows:     1,
			Claim:    claimOf("model", sender.line, sender.owner),
		})
	}

	got := mustApply[Appended](t, s, batch)

	rejected := lists.Map(got.Posts, func(p PostResult) bool { return p.Refused != nil })
	wantSlice(t, "rejected", rejected, []bool{false, true, false, false})
	asr, _ := s.Model("asr", "1")
	wantEqual(t, "rows of asr", asr.Rows, 2)
	wantEqual(t, "owner of asr", s.AssignedOwner("model", "asr"), "speech")
	wantEqual(t, "owner of ocr", s.AssignedOwner("model", "ocr"), "vision")
}

func TestACampaignClaimsTheNewNamesThatItLearnsFromC33(t *testing.T) {
	s := atVersion(t, Claiming)
	wantRefused(t, s, Conflict, createAs("speech", "c", loop.LearnFrom{ModelLine: "detector"}))

	mustApply[CampaignCreated](t, s, createAs("vision", "a",
		loop.LearnFrom{ModelLine: "detector", EvalSet: "field@2"},
		loop.LearnFrom{ModelLine: "net", EvalSet: "a.eval"}, // campaign c already uses net
	))
	mustApply[CampaignCreated](t, s, createAs("speech", "b", loop.LearnFrom{ModelLine: "detector", EvalSet: "field"}))

	wantEqual(t, "assignments", len(s.Assignments()), 2)
	wantEqual(t, "owner of the model line", s.AssignedOwner("model", "detector"), "vision")
	wantEqual(t, "owner of the dataset", s.AssignedOwner("dataset", "field"), "vision")
}

func TestACampaignReservesTheNamesOfAllItsDatasetsC33(t *testing.T) {
	for _, suffix := range []string{".eval", ".revised", ".eval.revised"} {
		t.Run(suffix, func(t *testing.T) {
			s := atVersion(t, Claiming)
			name := "c" + suffix

			wantRefused(t, s, Conflict, createAs("", name))
			wantEqual(t, "an import may use the name", s.checkOrigin(name, datasetOrigin{imported: true}) == nil, false)
			wantEqual(t, "refusal of its own campaign", s.checkOrigin(name, datasetOrigin{campaign: "c"}), nil)

			mustApply[CampaignCreated](t, s, createAs("", "d"+suffix))
			wantRefused(t, s, Conflict, createAs("", "d"))
		})
	}
}

// An older log must replay as it was first applied.
func TestACampaignFromBeforeClaimsKeepsItsNameAndClaimsNothingC33(t *testing.T) {
	s := prepared(t, 10, 1, 1)
	mustApply[CampaignCreated](t, s, createAs("vision", "c.revised", loop.LearnFrom{ModelLine: "detector"}))

	mustApply[VersionRaised](t, s, raise(Claiming))

	wantEqual(t, "assignments", len(s.Assignments()), 0)
	wantEqual(t, "refusal of its own name", s.checkOrigin("c.revised", datasetOrigin{campaign: "c.revised"}), nil)
}
