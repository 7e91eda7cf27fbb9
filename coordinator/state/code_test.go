package state

import (
	"fmt"
	"testing"
)

func putCode(s *State, generator string) Command {
	list := object("manifests", int(s.Epoch()), generator, 1).Key
	pack := object("packs", int(s.Epoch()), generator, 1).Key
	return Command{PutCode: &PutCode{Code: Code{Space: "lab", Generator: generator, List: list, Packs: []string{pack}}}}
}

func TestCodeIsKeptUntilItsLastCampaignIsDeletedC44(t *testing.T) {
	s, samples := readyForDeletion(t)
	mustApply[VersionRaised](t, s, raise(LatestVersion))
	used := putCode(s, "shapes")
	pack := used.PutCode.Code.Packs[0]

	mustApply[Configured](t, s, used)
	wantEqual(t, "a retry is a duplicate", mustApply[Configured](t, s, used).Duplicate, true)
	for i := range maxUnusedCode + 5 {
		mustApply[Configured](t, s, putCode(s, fmt.Sprint("unused", i)))
	}
	s = restored(t, s)
	wantEqual(t, "versions", len(s.AllCode()), maxUnusedCode+1)
	wantEqual(t, "referenced with a campaign", s.References(pack), true)

	mustApply[Deleted](t, s, deleteCampaign(samples))
	wantEqual(t, "referenced afterwards", s.References(pack), false)
}

func TestCodeCannotNameAnotherOwnerThanThatOfItsSpaceC44(t *testing.T) {
	s := withAssetCatalogue(t)
	mustApply[SpacePut](t, s, putSpace("lab", "bob"))
	c := putCode(s, "shapes")
	c.PutCode.Code.Owner = "ann"

	wantRefused(t, s, Conflict, c)
}
