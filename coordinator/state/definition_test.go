package state

import (
	"testing"

	"hone/loop"
	"hone/loop/decide"
)

// putSpaceDocument stores the space with a version number that the state must ignore.
func putSpaceDocument(owner, document string) Command {
	c := putSpace("lab", owner)
	c.PutSpace.Space.Version = 17
	c.PutSpace.Document = document
	return c
}

// withThreeSpaceVersions returns a state in which version 2 of the space has the owner ann and the document "two".
func withThreeSpaceVersions(t *testing.T) *State {
	t.Helper()
	s := New("cluster")
	steps := []struct {
		name, owner, document string
		want                  SpacePut
	}{
		{"a new space", "", "one", SpacePut{"lab", 1, true}},
		{"only another document", "", "one, with a comment", SpacePut{"lab", 1, false}},
		{"other content", "ann", "two", SpacePut{"lab", 2, true}},
		{"a retry", "ann", "two", SpacePut{"lab", 2, false}},
		{"the content of an earlier version", "", "one", SpacePut{"lab", 3, true}},
	}
	for _, step := range steps {
		wantEqual(t, step.name, mustApply[SpacePut](t, s, putSpaceDocument(step.owner, step.document)), step.want)
	}
	return s
}

func TestEachChangeOfASpacesContentIsOneVersionInTheCatalogue(t *testing.T) {
	s := withThreeSpaceVersions(t)

	changes := s.Changes(0, 9)

	wantEqual(t, "changes", len(changes), 3)
	wantEqual(t, "version in the last change", changes[2].Space.Version, 3)
}

func TestASpaceIsReadByItsVersion(t *testing.T) {
	s := withThreeSpaceVersions(t)

	second, ok := s.Space("lab", 2)
	wantEqual(t, "version 2 exists", ok, true)
	wantEqual(t, "owner", second.Space.Owner, "ann")
	wantEqual(t, "document", second.Document, "two")

	latest, ok := s.Space("lab", 0)
	wantEqual(t, "version 0 means the latest", ok, true)
	wantEqual(t, "latest version", latest.Space.Version, 3)

	for _, version := range []int{-1, 4} {
		_, ok := s.Space("lab", version)
		wantEqual(t, "a version out of range exists", ok, false)
	}
}

func TestASpaceNeedsAValidAndDistinctName(t *testing.T) {
	wantAllRefused(t, withThreeSpaceVersions(t), []badCommand{
		{"differs only in case", Conflict, putSpace("LAB", "")},
		{"starts with a digit", Invalid, putSpace("1lab", "")},
	})
}

func TestOnlyAChangeOfAPolicyCreatesAVersion(t *testing.T) {
	s := New("cluster")
	put := func(minimumRows int) PolicyPut {
		policy := decide.Policy{Name: "plain", Floor: .5, MinimumRows: minimumRows}
		return mustApply[PolicyPut](t, s, Command{PutPolicy: &PutPolicy{Policy: policy}})
	}

	wantEqual(t, "a new policy", put(0), PolicyPut{"plain", 1, true})
	wantEqual(t, "the same content", put(0), PolicyPut{"plain", 1, false})
	wantEqual(t, "other content", put(1), PolicyPut{"plain", 2, true})
}

func TestAPolicyVersionRecordsItsAuthorAndReason(t *testing.T) {
	s := prepared(t, 12, 3, 3)

	mustApply[PolicyPut](t, s, putPolicy("bold", .5))

	for _, s := range andRestored(t, s) {
		versions := s.PolicyVersions("bold")
		wantEqual(t, "versions", len(versions), 1)
		wantEqual(t, "author", versions[0].Author, "bob")
		wantEqual(t, "reason", versions[0].Reason, "night shift")
	}
}

func TestAPolicyWithTooLongAReasonIsRejected(t *testing.T) {
	c := Command{PutPolicy: &PutPolicy{Policy: decide.Policy{Name: "p"}, Reason: tooLongReason}}

	wantRefused(t, prepared(t, 12, 3, 3), Invalid, c)
}

// C10.
func TestADelayedSpaceCannotUndoANewerVersion(t *testing.T) {
	s := prepared(t, 12, 3, 3)
	put := func(owner string, next int) Command {
		c := putSpace("lab", owner)
		c.PutSpace.Next = next
		return c
	}
	wantEqual(t, "version", mustApply[SpacePut](t, s, put("bob", 2)).Version, 2)
	wantEqual(t, "version of a retry", mustApply[SpacePut](t, s, put("bob", 2)).Version, 2)

	wantRefused(t, s, Stale, put("ann", 2))

	// Entries of older builds expect no version.
	wantEqual(t, "version without the check", mustApply[SpacePut](t, s, put("ann", 0)).Version, 3)
}

// C10.
func TestADelayedPolicyCannotUndoANewerVersion(t *testing.T) {
	s := prepared(t, 12, 3, 3)
	put := func(owner string, next int) Command {
		policy := decide.Policy{Name: "plain", Owner: owner, Strategy: decide.StrategyUniform}
		return Command{PutPolicy: &PutPolicy{Policy: policy, Next: next}}
	}
	wantEqual(t, "version", mustApply[PolicyPut](t, s, put("bob", 2)).Version, 2)
	wantEqual(t, "version of a retry", mustApply[PolicyPut](t, s, put("bob", 2)).Version, 2)

	wantRefused(t, s, Stale, put("ann", 2))
	mustApply[PolicyPut](t, s, put("ann", 3))
}

func registerGenerator(g loop.Generator) Command {
	return Command{RegisterGenerator: &RegisterGenerator{Generator: g}}
}

func TestAGeneratorVersionIsRegisteredOnce(t *testing.T) {
	s := New("cluster")
	c := registerGenerator(loop.Generator{Name: "shapes", Version: "1.2"})

	first := mustApply[GeneratorRegistered](t, s, c)
	again := mustApply[GeneratorRegistered](t, s, c)

	wantEqual(t, "created", first.Created, true)
	wantEqual(t, "created again", again.Created, false)
}

func TestAChangedGeneratorNeedsANewVersion(t *testing.T) {
	s := New("cluster")
	g := loop.Generator{Name: "shapes", Version: "1.2"}
	mustApply[GeneratorRegistered](t, s, registerGenerator(g))

	g.Deterministic = true
	wantRefused(t, s, Conflict, registerGenerator(g))
	g.Version = "1.3"
	mustApply[GeneratorRegistered](t, s, registerGenerator(g))

	all := restored(t, s).Generators()
	wantEqual(t, "generators", len(all), 2)
	wantEqual(t, "the new version", all[1], g)
}

func TestAGeneratorIsRegisteredOnce(t *testing.T) {
	s := New("cluster")
	g := loop.Generator{Name: "shapes", Version: "1"}

	mustApply[GeneratorRegistered](t, s, Command{RegisterGenerator: s.Registration(g)})

	s = restored(t, s)
	wantEqual(t, "the next worker needs a command", s.Registration(g) != nil, false)
}
