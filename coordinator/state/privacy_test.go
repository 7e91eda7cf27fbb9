package state

import (
	"fmt"
	"reflect"
	"slices"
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
	if erase := deletion(DeleteSamples, ""); len(s.affectedSpaces(erase.Delete, &Deletion{Kind: DeleteSamples})) != 1 {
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

// twoSpaces returns a state with the public spaces lab, whose owner is vision, and street.
func twoSpaces(t *testing.T) *State {
	t.Helper()
	s := New("test")
	answer[VersionRaised](t, s, raise(TracingSpaces))
	answer[SpacePut](t, s, spaceOf("lab", "vision", ""))
	answer[SpacePut](t, s, spaceOf("street", "", ""))
	return s
}

func TestModelVersionsAreHiddenByTheirSpacesC39(t *testing.T) {
	s := twoSpaces(t)
	postTo := func(space, version string, rows int) {
		c := post("key", "body", rows)
		c.Append.Posts[0].Post.Space = space
		c.Append.Posts[0].Post.Version = version
		answer[Appended](t, s, c)
	}
	postTo("lab", "both", 7)
	postTo("street", "both", 3)
	postTo("lab", "evaluated", 5)
	apply(t, s, importOf("photos", 0, "a", 2))
	for _, version := range []string{"both", "trained"} {
		c := Command{NoteTraining: &NoteTraining{Line: "net", Version: version, Datasets: []DatasetName{{"photos", 1}}}}
		c.Attribute(Request{Kind: ModelKind, Name: "net", Version: version})
		answer[TrainingNoted](t, s, c)
	}

	// The dataset and two of the seven rows are deleted before the space becomes private.
	remove := deletion(DeleteDataset, "photos")
	remove.Delete.Version = 1
	answer[Deleted](t, s, remove)
	rows := DeletedRows{s.Parts(loop.OutcomeParts, "lab")[0].Reference, IndicesOf(0, 1), ModelName{"net", "both"}}
	answer[Deleted](t, s, deletion(DeleteRows, "lab", rows))
	answer[SpacePut](t, s, spaceOf("lab", "vision", "private"))

	s = restored(t, s)
	view := s.VisibleTo(outsider)
	line, _ := view.ModelLine("net")
	if len(line.Open) != 1 || line.Open[0].Rows != 3 || len(line.Open[0].TrainedOn) != 0 {
		t.Errorf("an outsider sees more than three rows of one version: %+v", line)
	}
	if deletions, _ := view.Deletions(); len(deletions)+len(view.AuditLog()) > 0 {
		t.Errorf("an outsider sees %+v and %+v", deletions, view.AuditLog())
	}
	if whole, _ := s.Model("net", "both"); whole.Rows != 8 || len(whole.TrainedOn) != 1 || len(whole.Posted) != 2 {
		t.Errorf("the view has changed the state: %+v", whole)
	}
}

func TestRefusalsQuoteOnlyTheViewC39(t *testing.T) {
	s := twoSpaces(t)
	answer[SpacePut](t, s, spaceOf("lab", "vision", "private"))
	for name, want := range map[string]string{"Lab": "a private resource", "Street": `there is a space "street"`} {
		c := spaceOf(name, "", "")
		c.Attribute(Request{})
		refusedAs(t, s, Conflict, c)
		if got := s.VisibleTo(outsider).Redact(&c, Conflict, 0); !strings.Contains(got.Error(), want) {
			t.Errorf("space %s: %v, want %q", name, got, want)
		}
	}
}

func TestEveryFieldIsFilteredOrSharedC39(t *testing.T) {
	const (
		filtered = "spaces policies classes campaigns models datasets labelling auditLog retention budgeting hidden "
		public   = "cluster logTime epoch version generators nodes removedInstances workers holds assets sequence "
		// No response lists these, except to operators or through package access.
		internal = "changes keys access generation checking lastRemoval referenced void tenures"
	)

	for field := range reflect.TypeFor[State]().Fields() {
		if !slices.Contains(strings.Fields(filtered+public+internal), field.Name) {
			t.Errorf("State.%s is new: filter it in VisibleTo if it concerns a space, and list it here", field.Name)
		}
	}
}

// Every request of an outsider builds a view. Half of the 1,000 campaigns are private, and each has its own model line
// with ten versions.
func BenchmarkVisibleTo(b *testing.B) {
	s := prepared(b, 8, 1, 3)
	apply(b, s, raise(TracingSpaces), spaceOf("lab", "vision", "private"), spaceOf("street", "", ""))
	for i := range 1000 {
		name := fmt.Sprint("c", i)
		space := []string{"lab", "street"}[i%2]
		c := creation(name, "vision", loop.LearnFrom{ModelLine: name})
		c.CreateCampaign.Campaign.Space = space
		answer[CampaignCreated](b, s, c)
		for version := range 10 {
			s.countRows(ModelName{name, fmt.Sprint(version)}, space, false, 1)
		}
	}

	for b.Loop() {
		s.VisibleTo(outsider)
	}
}
