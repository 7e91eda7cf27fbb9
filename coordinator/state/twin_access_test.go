package state

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"hone/loop"
)

// twinAccess is the reference model of tokens and assignments.
type twinAccess struct {
	tokens []Token
	owners map[string]string
}

func testToken(id, name, role string) Token {
	return Token{ID: id, Name: name, Role: role, Hash: loop.Digest{1}, ReadOnlyHash: loop.Digest{2}}
}

// access proposes a change of tokens or owners, attributed to a request.
func (m *machine) access(t *rapid.T) {
	one := func(label string, of ...string) string { return rapid.SampledFrom(of).Draw(t, label) }
	var c Command
	switch id := one("id", "1", "2", "3"); one("what", "create", "end", "assign") {
	case "create":
		c.CreateTokens = &CreateTokens{Tokens: []Token{testToken(id, one("name", "ann", "bob"), one("role", "viewer", "tuner"))}, First: rapid.Bool().Draw(t, "first")}
	case "end":
		c.EndTokens = &EndTokens{IDs: []string{id}, Holder: one("holder", "", "n1", "n2")}
	default:
		c.AssignOwner = &AssignOwner{Assignment: Assignment{Kind: "space", Name: id, Owner: one("owner", "", "a", "b")}, Previous: one("previous", "", "a", "b")}
	}

	c.Attribute(Request{Author: "ann", Operation: "test"})
	m.propose(c)
}

func (w *twinAccess) apply(c Command) (_ Event, refused bool) {
	find := func(id string) int { return slices.IndexFunc(w.tokens, func(t Token) bool { return t.ID == id }) }
	switch {
	case c.CreateTokens != nil:
		t := c.CreateTokens.Tokens[0]
		if i := find(t.ID); i >= 0 {
			return AccessChanged{true}, w.tokens[i].Name != t.Name || w.tokens[i].Role != t.Role
		}
		if c.CreateTokens.First && len(w.tokens) > 0 || slices.ContainsFunc(w.tokens, func(o Token) bool { return o.Revoked == nil && o.Name == t.Name && o.Role != t.Role }) {
			return nil, true
		}
		w.tokens = append(w.tokens, t)
		return AccessChanged{}, false
	case c.EndTokens != nil:
		i := find(c.EndTokens.IDs[0])
		if i < 0 {
			return nil, true
		}

		t, was := &w.tokens[i], w.tokens[i]
		if c.EndTokens.Holder == "" {
			t.Revoked = new(int64)
			return AccessChanged{was.Revoked != nil}, false
		}
		if t.Revoked != nil || t.Holder != "" && t.Holder != c.EndTokens.Holder {
			return nil, true
		}

		t.Holder = c.EndTokens.Holder
		return AccessChanged{was.Holder != ""}, false
	}

	a := c.AssignOwner.Assignment
	if now := w.owners[a.Name]; now == a.Owner || now != c.AssignOwner.Previous {
		return AccessChanged{true}, now != a.Owner
	}
	if w.owners == nil {
		w.owners = map[string]string{}
	}

	w.owners[a.Name] = a.Owner
	return AccessChanged{}, false
}

func TestTheAuditLogHasChangesButNoRepetitionsOrRefusalsC33(t *testing.T) {
	s := prepared(t, 10, 1, 1)
	name := s.Campaigns()[0].Campaign.Name
	for _, c := range []Command{
		{SteerCampaign: &SteerCampaign{Campaign: name, To: Paused, Author: "stated", Reason: "too dark"}},
		{SteerCampaign: &SteerCampaign{Campaign: name, To: Paused}},
		{SteerCampaign: &SteerCampaign{Campaign: "unknown", To: Paused}},
		{PutSpace: &PutSpace{Space: testSpace("other")}},
		{PutSpace: &PutSpace{Space: testSpace("other")}},
	} {
		c.Attribute(Request{Operation: "test"})
		apply(t, s, c)
	}

	var got []Request
	for _, e := range restored(t, s).AuditLog() {
		got = append(got, e.Request)
	}
	want := []Request{{Author: "stated", Operation: "test", Command: "SteerCampaign", Reason: "too dark"}, {Operation: "test", Command: "PutSpace"}}
	if !slices.Equal(got, want) {
		t.Fatalf("got %+v, want %+v", got, want)
	}
}

func TestAnAuthorDisplacesOnlyItsOwnAuditRowsC33(t *testing.T) {
	s := New("cluster")
	note := func(author, role string) {
		s.Apply(Entry{At: s.Time() + 1, Index: 7, Commands: []Command{{By: &Request{Author: author, Role: role}, Note: &Note{}}}})
	}
	for range 2*MinAuditEntriesPerAuthor + 1 {
		note("old", "tuner")
	}

	if kept := s.AuditLog(); len(kept) != MinAuditEntriesPerAuthor+1 || kept[0].At != MinAuditEntriesPerAuthor+1 || kept[0].Index != 0 {
		t.Fatalf("before version %d, the log must be that of older builds: %d entries from %+v on", Claiming, len(kept), kept[0])
	}

	answer[VersionRaised](t, s, raise(Claiming))
	note("ann", "tuner")
	for i := range 2*MinAuditEntriesPerAuthor + 1 {
		note("tim", "trainer")
		note(fmt.Sprint("stated", i), "")
	}

	kept, counts := s.AuditLog(), map[string]int{}
	for _, e := range kept {
		counts[e.Request.verifiedAuthor()]++
	}

	if want := map[string]int{"old": MinAuditEntriesPerAuthor + 1, "ann": 1, "tim": MinAuditEntriesPerAuthor + 1, "": MinAuditEntriesPerAuthor + 1}; !maps.Equal(counts, want) {
		t.Errorf("entries by author: %v, want %v", counts, want)
	}
	if last := kept[len(kept)-1]; last.Number != 4*MinAuditEntriesPerAuthor+3 || last.Index != 7 {
		t.Errorf("the last entry is %+v", last)
	}
}

func TestAnOwnersOldestAssignmentMakesRoom(t *testing.T) {
	s := New("cluster")
	assign := func(at int, name, owner string) {
		s.Apply(Entry{At: int64(at), Commands: []Command{{AssignOwner: &AssignOwner{Assignment: Assignment{Kind: "worker", Name: name, Owner: owner}}}}})
	}
	assign(0, "other", "lab")
	for i := range maxAssignments + 1 {
		assign(i+1, fmt.Sprint("pod", i), "cloud")
	}

	if s.AssignedOwner("worker", "pod0") != "" || s.AssignedOwner("worker", "pod1") != "cloud" || s.AssignedOwner("worker", "other") != "lab" {
		t.Fatal("another assignment than the owner's oldest was removed")
	}
}
