package state

import (
	"fmt"
	"reflect"
	"slices"
	"testing"

	"hone/loop"
)

func putPrivateSpace(name, owner string) Command {
	c := putSpace(name, owner)
	c.PutSpace.Space.Visibility = "private"
	return c
}

// outsider is a caller who may see no owner's private resources.
func outsider(string) bool { return false }

// withOwnedResources returns a state whose space is public and has the import "photos", and whose policy belongs to the
// owner "vision".
func withOwnedResources(t *testing.T) *State {
	t.Helper()
	s := prepared(t, 8, 1, 3)
	mustApply[AccessChanged](t, s, assignOwner(PolicyKind, "plain", "vision"))
	mustApply[Published](t, s, importOf("photos", 0, "a", 2))
	return s
}

// withPrivateSpace continues withOwnedResources: "vision" makes the space private.
func withPrivateSpace(t *testing.T) *State {
	t.Helper()
	s := withOwnedResources(t)
	mustApply[SpacePut](t, s, putPrivateSpace("lab", "vision"))
	return s
}

// withPublicCampaign continues withPrivateSpace. The owner "speech" runs a campaign in the public space "street", with
// the same policy and model line, and evaluates on the photos.
func withPublicCampaign(t *testing.T) *State {
	t.Helper()
	s := withPrivateSpace(t)
	mustApply[SpacePut](t, s, putSpace("street", ""))

	public := testCampaign("d", 8, 1)
	public.Space = "street"
	public.Owner = "speech"
	public.LearnFrom[0].EvalSet = "photos"
	mustApply[CampaignCreated](t, s, createCampaign(public))
	return s
}

// privateToVision returns the names of the resources that are private to the owner "vision" after a restore.
func privateToVision(t *testing.T, s *State) (names []string) {
	t.Helper()
	s = restored(t, s)
	for _, r := range []resource{
		{SpaceKind, "lab"},
		{CampaignKind, "c"},
		{DatasetKind, "photos"},
		{PolicyKind, "plain"},
		{ModelKind, "net"},
		{BudgetKind, "vision"},
		{BudgetKind, ""},
	} {
		if s.PrivateTo(r.kind, r.name) == "vision" {
			names = append(names, r.name)
		}
	}
	return names
}

func TestWithoutAPrivateSpaceNothingIsHiddenC39(t *testing.T) {
	s := withOwnedResources(t)

	wantSlice(t, "private resources", privateToVision(t, s), nil)
	wantEqual(t, "an outsider's view is the state itself", s.VisibleTo(outsider) == s, true)
}

func TestAPrivateSpaceHidesTheResourcesThatOnlyItUsesC39(t *testing.T) {
	s := withPrivateSpace(t)

	wantSlice(t, "private resources", privateToVision(t, s), []string{"lab", "c", "photos", "plain", "net", "vision"})
}

func TestOmittingTheVisibilityDoesNotMakeAPrivateSpacePublicC39(t *testing.T) {
	wantRefused(t, withPrivateSpace(t), Conflict, putSpace("lab", "vision"))
}

func TestThePolicyAndModelLineOfAPublicCampaignStayVisibleC39(t *testing.T) {
	s := withPublicCampaign(t)

	view := s.VisibleTo(outsider)

	wantSlice(t, "private resources", privateToVision(t, s), []string{"lab", "c", "photos", "vision"})
	wantEqual(t, "campaigns in the view", len(view.Campaigns()), 1)
	wantSlice(t, "datasets in the view", view.Datasets(), nil)
	wantEqual(t, "campaigns in the state", len(s.Campaigns()), 2)
}

func TestASpaceCannotBeHiddenFromTheOwnerOfARunningCampaignC39(t *testing.T) {
	got := wantRefused(t, withPublicCampaign(t), Conflict, putPrivateSpace("street", "vision"))

	wantContains(t, got.Err.Problem, "speech")
}

// withPrivateDeletion returns a state in which photos@1 was deleted from a private space.
func withPrivateDeletion(t *testing.T) *State {
	t.Helper()
	s := New("test")
	mustApply[SpacePut](t, s, putPrivateSpace("lab", "vision"))
	mustApply[Published](t, s, importOf("photos", 0, "a", 2))
	rows := DeletedRows{Reference: s.Parts(loop.SampleParts, "lab")[0].Reference, Rows: IndicesOf(0, 1)}
	mustApply[Deleted](t, s, deleteVersion("photos", 1, rows))
	return restored(t, s)
}

func TestADeletionInAPrivateSpaceStaysPrivateC39(t *testing.T) {
	s := withPrivateDeletion(t)

	wantEqual(t, "the state has the deletion", s.DeletionOf("photos", 1) != nil, true)
	wantEqual(t, "the deletion in an outsider's view", s.VisibleTo(outsider).DeletionOf("photos", 1), nil)
}

func TestThePrivateNameOfADatasetWithoutVersionsC39(t *testing.T) {
	for name, test := range map[string]struct{ author, assigned, want string }{
		"expired":                   {author: SystemAuthor, want: "vision"},
		"deleted by its owner":      {assigned: "vision"},
		"deleted, and never owned":  {},
		"assigned to another owner": {author: SystemAuthor, assigned: "speech"},
	} {
		t.Run(name, func(t *testing.T) {
			s := withPrivateDeletion(t)
			s.retention.deletions[0].Author = test.author
			mustApply[AccessChanged](t, s, assignOwner(DatasetKind, "photos", test.assigned))

			wantEqual(t, "the owner to whom it is private", s.PrivateTo(DatasetKind, "photos"), test.want)
		})
	}
}

func TestAnErasureThatFindsNoRowMayConcernAnyPrivateSpaceC39(t *testing.T) {
	s := withPrivateDeletion(t)

	spaces := s.affectedSpaces(deletion(DeleteSamples, "").Delete, &Deletion{Kind: DeleteSamples})

	wantEqual(t, "affected spaces", len(spaces), 1)
}

func TestTheAuditLogNamesVisibilityAndDeletionsC39(t *testing.T) {
	s := atVersion(t, Claiming)

	for _, c := range []Command{putPrivateSpace("lab", "vision"), deletion(DeleteRows, "lab")} {
		c.Attribute(Request{})
		mustAccept(t, s, c)
	}

	entries := s.AuditLog()
	wantEqual(t, "entries", len(entries), 2)
	wantEqual(t, "reason of the first", entries[0].Request.Reason, "visibility: private")
	wantEqual(t, "kind of the second", entries[1].Request.Kind, "deletion")
	wantEqual(t, "name of the second", entries[1].Request.Name, "1")
}

// withTwoSpaces returns a state with the public spaces "lab", whose owner is "vision", and "street".
func withTwoSpaces(t *testing.T) *State {
	t.Helper()
	s := New("test")
	mustApply[VersionRaised](t, s, raise(TracingSpaces))
	mustApply[SpacePut](t, s, putSpace("lab", "vision"))
	mustApply[SpacePut](t, s, putSpace("street", ""))
	return s
}

func TestModelVersionsAreHiddenByTheirSpacesC39(t *testing.T) {
	s := withTwoSpaces(t)
	postIn := func(space, version string, rows int) {
		c := postTo(version, "key", "body", rows)
		c.Append.Posts[0].Post.Space = space
		mustPost(t, s, c)
	}
	postIn("lab", "both", 7)
	postIn("street", "both", 3)
	postIn("lab", "evaluated", 5)

	mustApply[Published](t, s, importOf("photos", 0, "a", 2))
	for _, version := range []string{"both", "trained"} {
		c := trainedOn(1)
		c.NoteTraining.Version = version
		c.Attribute(Request{Kind: ModelKind, Name: "net", Version: version})
		mustApply[TrainingNoted](t, s, c)
	}

	// The dataset and two of the seven rows are deleted while the space is still public.
	mustApply[Deleted](t, s, deleteVersion("photos", 1))
	rows := DeletedRows{s.Parts(loop.OutcomeParts, "lab")[0].Reference, IndicesOf(0, 1), ModelName{"net", "both"}}
	mustApply[Deleted](t, s, deletion(DeleteRows, "lab", rows))

	mustApply[SpacePut](t, s, putPrivateSpace("lab", "vision"))
	s = restored(t, s)
	view := s.VisibleTo(outsider)

	line, _ := view.ModelLine("net")
	deletions, _ := view.Deletions()
	wantEqual(t, "versions in the view", len(line.Open), 1)
	wantEqual(t, "rows in the view", line.Open[0].Rows, 3)
	wantSlice(t, "training data in the view", line.Open[0].TrainedOn, nil)
	wantEqual(t, "deletions in the view", len(deletions), 0)
	wantEqual(t, "audit entries in the view", len(view.AuditLog()), 0)

	unfiltered := modelOf(t, s, "both")
	wantEqual(t, "rows in the state", unfiltered.Rows, 8)
	wantEqual(t, "training data in the state", len(unfiltered.TrainedOn), 1)
	wantEqual(t, "spaces with posts in the state", len(unfiltered.Posted), 2)
}

func TestAnErrorQuotesOnlyWhatTheCallerMaySeeC39(t *testing.T) {
	s := withTwoSpaces(t)
	mustApply[SpacePut](t, s, putPrivateSpace("lab", "vision"))

	for name, want := range map[string]string{"Lab": "a private resource", "Street": `there is a space "street"`} {
		c := putSpace(name, "")
		c.Attribute(Request{})
		wantRefused(t, s, Conflict, c)

		got := s.VisibleTo(outsider).Redact(&c, Conflict, 0)

		wantContains(t, got.Error(), want)
	}
}

func TestEveryFieldOfTheStateIsFilteredOrKnownToBeSharedC39(t *testing.T) {
	filtered := []string{
		"spaces", "policies", "classes", "campaigns", "models", "datasets", "labelling", "auditLog", "retention",
		"budgeting", "hidden", "experiments", "code", "alerts", "loops",
	}
	public := []string{
		"cluster", "logTime", "epoch", "version", "generators", "nodes", "removedInstances", "workers", "holds",
		"assets", "sequence", "kronecker", "evenAssets",
	}
	// No response lists these, except to operators or through package access.
	internal := []string{
		"changes", "keys", "access", "generation", "checking", "lastRemoval", "referenced", "void", "tenures",
		"whole", "experimentOf",
	}
	known := slices.Concat(filtered, public, internal)

	for field := range reflect.TypeFor[State]().Fields() {
		if !slices.Contains(known, field.Name) {
			t.Errorf("State.%s is new: filter it in VisibleTo if it concerns a space, and list it here", field.Name)
		}
	}
}

// BenchmarkVisibleTo measures the view that every request of an outsider builds. Half of the 1,000 campaigns are
// private, and each has its own model line with ten versions.
func BenchmarkVisibleTo(b *testing.B) {
	s := prepared(b, 8, 1, 3)
	apply(b, s, raise(TracingSpaces), putPrivateSpace("lab", "vision"), putSpace("street", ""))
	for i := range 1000 {
		name := fmt.Sprint("c", i)
		space := []string{"lab", "street"}[i%2]
		c := createAs("vision", name, loop.LearnFrom{ModelLine: name})
		c.CreateCampaign.Campaign.Space = space
		mustApply[CampaignCreated](b, s, c)
		for version := range 10 {
			s.countRows(ModelName{name, fmt.Sprint(version)}, space, false, 1)
		}
	}

	for b.Loop() {
		s.VisibleTo(outsider)
	}
}
