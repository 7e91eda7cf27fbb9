package state

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// signInAt signs a person in for 12 hours, and reports whether the state accepted it.
func signInAt(t *testing.T, s *State, at time.Duration, id, subject, name, role string) bool {
	token := testToken(id, PersonPrefix+name, role)
	token.Subject, token.Expires = subject, (at + 12*time.Hour).Microseconds()
	applyChecked(t, s, Entry{At: at.Microseconds(), Commands: []Command{{CreateTokens: &CreateTokens{Person: &token}}}})
	_, ok := s.Token(id)
	return ok
}

func TestAPersonKeepsTheNameAndOnlyTheLatestEndedToken(t *testing.T) {
	s, day := New("cluster"), 24*time.Hour
	service := testToken("service", "ann", "viewer")
	service.Expires = 1
	s.Apply(Entry{Commands: []Command{{CreateTokens: &CreateTokens{Tokens: []Token{service}}}}})
	signInAt(t, s, 1e6, "ann1", "a", "ann", "tuner")
	signInAt(t, s, 2e6, "ann2", "a", "ann", "tuner")

	for i := range 3 * maxSignIns {
		if !signInAt(t, s, time.Duration(i+1)*day, fmt.Sprint("bob", i), "b", "bob", "tuner") {
			t.Fatalf("sign-in %d was refused", i)
		}
	}

	s = restored(t, s)
	if signInAt(t, s, 400*day, "other", "c", "ann", "tuner") {
		t.Error("another person took the name")
	}

	var ids []string
	for _, token := range s.Tokens() {
		ids = append(ids, token.ID)
	}

	if want := []string{"service", "ann2", "bob299"}; !slices.Equal(ids, want) {
		t.Errorf("the state has %v, want %v", ids, want)
	}
	if checkToken(new(testToken("x", PersonPrefix+"eve", "viewer"))) == nil {
		t.Error("a service's token may have a person's name")
	}
}

func TestOnePersonCannotFillTheTokens(t *testing.T) {
	s := New("cluster")
	for i := range maxSignIns + 1 {
		if ok := signInAt(t, s, time.Second, fmt.Sprint(i), "a", fmt.Sprint("name", i), "viewer"); ok != (i < maxSignIns) {
			t.Fatalf("sign-in %d: %t", i, ok)
		}
	}
	if !signInAt(t, s, time.Second, "bob", "b", "bob", "viewer") || !signInAt(t, s, 14*time.Hour, "later", "a", "ann", "viewer") {
		t.Error("the limit affects another person, or lasts")
	}
}

func TestASignInWithOtherRightsRevokesThePersonsTokensC33(t *testing.T) {
	s := New("cluster")
	signInAt(t, s, 1e6, "old", "a", "maiden-name", "operator")
	signInAt(t, s, 2e6, "bob", "b", "bob", "operator")
	signInAt(t, s, 3e6, "laptop", "a", "ann", "viewer")
	signInAt(t, s, 4e6, "browser", "a", "ann", "viewer")
	for id, want := range map[string]bool{"old": false, "bob": true, "laptop": true, "browser": true} {
		if token, ok := s.Token(id); !ok || token.Active(s.logTime) != want {
			t.Errorf("%s: %+v", id, token)
		}
	}
}

func TestASignedOutSessionStaysSignedOutC33(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := New("cluster")
		s.Apply(Entry{Commands: []Command{{CreateTokens: &CreateTokens{Tokens: []Token{testToken("1", "ann", "viewer")}}}}})

		sessions := rapid.SliceOfN(rapid.Int64Range(2, 1e6), 2*maxSignedOut, 3*maxSignedOut).Draw(t, "sessions")
		for i, session := range sessions {
			s.Apply(Entry{Commands: []Command{{EndTokens: &EndTokens{IDs: []string{"1"}, Session: session}}}})
			token, _ := s.Token("1")
			revived := slices.ContainsFunc(sessions[:i+1], func(session int64) bool { return !token.HasSignedOut(session) })
			if revived || token.Revoked != nil || len(token.SignedOut) > maxSignedOut || token.HasSignedOut(2e6) || i+1 < maxSignedOut && token.HasSignedOut(1) {
				t.Fatalf("after %v: %+v", sessions[:i+1], token)
			}
		}
	})
}
