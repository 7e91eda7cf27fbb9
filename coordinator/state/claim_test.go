package state

import (
	"testing"

	"hone/loop"
)

func claimOf(kind, name, owner string) *AssignOwner {
	return &AssignOwner{Assignment: Assignment{Kind: kind, Name: name, Owner: owner}, New: true}
}

func claiming(t *testing.T) *State {
	s := prepared(t, 10, 1, 1)
	answer[VersionRaised](t, s, raise(Claiming))
	return s
}

func creation(name, owner string, from ...loop.LearnFrom) Command {
	c := testCampaign(name, 10, 1)
	c.Owner, c.LearnFrom = owner, from
	return Command{CreateCampaign: &CreateCampaign{Campaign: c, SpaceVersion: 1, PolicyVersion: 1}}
}

func TestAClaimTakesEffectOnlyWithItsCommandC33(t *testing.T) {
	s := claiming(t)
	seal := func(line, owner string, rows uint64) Command {
		return Command{Claim: claimOf("model", line, owner), SealModel: &SealModel{Line: line, Version: owner, Rows: rows}}
	}
	refusedAs(t, s, Conflict, seal("asr", "speech", 5)) // nothing was posted
	answer[ModelSealed](t, s, seal("asr", "vision", 0))
	refusedAs(t, s, Conflict, seal("asr", "speech", 0))
	if owner := restored(t, s).AssignedOwner("model", "asr"); owner != "vision" {
		t.Errorf("the line belongs to %q", owner)
	}

	// A request without an owner has used the name since the proposer looked.
	refusedAs(t, s, Conflict, Command{Claim: claimOf("space", "lab", "speech"), PutSpace: &PutSpace{Space: testSpace("lab")}})
	refusedAs(t, s, Conflict, seal("net", "speech", 0))
}

func TestPostsOfOneBatchClaimSeparatelyC33(t *testing.T) {
	s, batch := claiming(t), post("", "", 4)
	batch.Append.Posts = nil
	for i, p := range [][2]string{{"asr", "speech"}, {"asr", "vision"}, {"asr", "speech"}, {"ocr", "vision"}} {
		batch.Append.Posts = append(batch.Append.Posts, Posted{Post: loop.Post{Space: "lab", ModelLine: p[0], Version: "1", Key: string(rune('a' + i))},
			FirstRow: uint32(i), Rows: 1, Claim: claimOf("model", p[0], p[1])})
	}

	for i, a := range answer[Appended](t, s, batch).Posts {
		if (a.Refused != nil) != (i == 1) {
			t.Errorf("post %d: %+v", i, a)
		}
	}
	if v, _ := s.Model("asr", "1"); v.Rows != 2 || s.AssignedOwner("model", "asr") != "speech" || s.AssignedOwner("model", "ocr") != "vision" {
		t.Errorf("%d rows, and the owners %+v", v.Rows, s.Assignments())
	}
}

func TestACampaignClaimsTheNewNamesThatItLearnsFromC33(t *testing.T) {
	s := claiming(t)
	refusedAs(t, s, Conflict, creation("c", "speech", loop.LearnFrom{ModelLine: "detector"}))
	answer[CampaignCreated](t, s, creation("a", "vision", loop.LearnFrom{ModelLine: "detector", EvalSet: "field@2"}, loop.LearnFrom{ModelLine: "net", EvalSet: "a.eval"}))
	answer[CampaignCreated](t, s, creation("b", "speech", loop.LearnFrom{ModelLine: "detector", EvalSet: "field"}))
	if all := s.Assignments(); len(all) != 2 || s.AssignedOwner("model", "detector") != "vision" || s.AssignedOwner("dataset", "field") != "vision" {
		t.Errorf("the owners are %+v; net is in use by campaign c", all)
	}
}

func TestACampaignReservesAllItsDatasetsNamesC33(t *testing.T) {
	for _, suffix := range []string{".eval", ".revised", ".eval.revised"} {
		s := claiming(t)
		refusedAs(t, s, Conflict, creation("c"+suffix, ""))
		if s.checkOrigin("c"+suffix, datasetOrigin{imported: true}) == nil || s.checkOrigin("c"+suffix, datasetOrigin{campaign: "c"}) != nil {
			t.Errorf("c%s is not reserved for campaign c", suffix)
		}
		answer[CampaignCreated](t, s, creation("d"+suffix, ""))
		refusedAs(t, s, Conflict, creation("d", ""))
	}

	// An older log replays as it did, and its campaigns keep their names.
	s := prepared(t, 10, 1, 1)
	answer[CampaignCreated](t, s, creation("c.revised", "vision", loop.LearnFrom{ModelLine: "detector"}))
	answer[VersionRaised](t, s, raise(Claiming))
	if len(s.Assignments()) > 0 || s.checkOrigin("c.revised", datasetOrigin{campaign: "c.revised"}) != nil {
		t.Errorf("the owners are %+v, and c.revised is reserved for %s", s.Assignments(), s.CampaignPublishing("c.revised"))
	}
}
