package state

import (
	"fmt"
	"strings"
	"testing"

	"hone/loop"
)

func spaceOf(name, owner, visibility string) Command {
	space := testSpace(name)
	space.Owner, space.Visibility = owner, visibility
	return Command{PutSpace: &PutSpace{Space: space}}
}

func outsider(string) bool { return false }

func TestPrivateResourcesC39(t *testing.T) {
	s := prepared(t, 8, 1, 3)
	answer[AccessChanged](t, s, Command{AssignOwner: &AssignOwner{Assignment: Assignment{Kind: PolicyKind, Name: "plain", Owner: "vision"}}})
	apply(t, s, importOf("photos", 0, "a", 2))
	private := func() (names []string) {
		for _, r := range []resource{{SpaceKind, "lab"}, {CampaignKind, "c"}, {DatasetKind, "photos"}, {PolicyKind, "plain"}, {ModelKind, "net"}, {BudgetKind, "vision"}, {BudgetKind, ""}} {
			if restored(t, s).PrivateTo(r.kind, r.name) == "vision" {
				names = append(names, r.name)
			}
		}
		return names
	}
	if private() != nil || s.VisibleTo(outsider) != s {
		t.Errorf("without a private space: %v", private())
	}
	hide := spaceOf("lab", "vision", "private")
	if answer[SpacePut](t, s, hide); fmt.Sprint(private()) != "[lab c photos plain net vision]" || hide.RequiredVersion() != Privacy {
		t.Errorf("private are %v", private())
	}
	refusedAs(t, s, Conflict, spaceOf("lab", "vision", ""))

	// The dependencies of a public campaign stay visible.
	answer[SpacePut](t, s, spaceOf("street", "", ""))
	public := testCampaign("d", 8, 1)
	public.Space, public.Owner, public.LearnFrom[0].EvalSet = "street", "speech", "photos"
	answer[CampaignCreated](t, s, Command{CreateCampaign: &CreateCampaign{Campaign: public, SpaceVersion: 1, PolicyVersion: 1}})
	if v := s.VisibleTo(outsider); fmt.Sprint(private()) != "[lab c photos vision]" || len(v.Campaigns()) != 1 || len(v.Datasets()) != 0 || len(s.Campaigns()) != 2 {
		t.Errorf("private are %v, and an outsider sees %d campaigns", private(), len(v.Campaigns()))
	}
	if r := refusedAs(t, s, Conflict, spaceOf("street", "vision", "private")); !strings.Contains(r.Err.Problem, "speech") {
		t.Errorf("hiding another owner's running campaign: %v", r.Err)
	}
}

func TestDeletionStaysPrivateC39(t *testing.T) {
	s := New("test")
	answer[SpacePut](t, s, spaceOf("lab", "vision", "private"))
	apply(t, s, importOf("photos", 0, "a", 2))
	rows := DeletedRows{Reference: s.Parts(loop.SampleParts, "lab")[0].Reference, Rows: IndicesOf(0, 1)}
	remove := deletion(DeleteDataset, "photos", rows)
	remove.Delete.Version = 1
	answer[Deleted](t, s, remove)
	if s = restored(t, s); s.DeletionOf("photos", 1) == nil || s.VisibleTo(outsider).DeletionOf("photos", 1) != nil {
		t.Error("only those who see the space may learn of the deletion")
	}
	if erase := deletion(DeleteSamples, ""); len(s.privateSpacesOf(erase.Delete, &Deletion{Kind: DeleteSamples})) != 1 {
		t.Error("an erasure that finds no row may concern a private space")
	}
}

func TestAuditLogNamesVisibilityAndDeletionsC39(t *testing.T) {
	s := claiming(t)
	for _, c := range []Command{spaceOf("lab", "vision", "private"), deletion(DeleteRows, "lab")} {
		c.Attribute(Request{})
		apply(t, s, c)
	}
	if log := s.AuditLog(); len(log) != 2 || log[0].Request.Reason != "visibility: private" || log[1].Request.Kind != "deletion" || log[1].Request.Name != "1" {
		t.Errorf("%+v", log)
	}
}
