package state

import (
	"fmt"
	"testing"
	"time"

	"pgregory.net/rapid"

	"hone/internal/lists"
	"hone/loop"
)

const day = 24 * time.Hour

func testToken(id, name, role string) Token {
	return Token{ID: id, Name: name, Role: role, Hash: loop.Digest{1}, ReadOnlyHash: loop.Digest{2}}
}

func createToken(token Token) Command {
	return Command{CreateTokens: &CreateTokens{Tokens: []Token{token}}}
}

func assignOwner(kind, name, owner string) Command {
	return Command{AssignOwner: &AssignOwner{Assignment: Assignment{Kind: kind, Name: name, Owner: owner}}}
}

type person struct{ subject, name, role string }

// signIn creates a person's token for 12 hours, and reports whether the state accepted it.
func signIn(t *testing.T, s *State, at time.Duration, tokenID string, p person) bool {
	t.Helper()
	token := testToken(tokenID, PersonPrefix+p.name, p.role)
	token.Subject = p.subject
	token.Expires = (at + 12*time.Hour).Microseconds()

	applyChecked(t, s, Entry{At: at.Microseconds(), Commands: []Command{{CreateTokens: &CreateTokens{Person: &token}}}})
	_, ok := s.Token(tokenID)
	return ok
}

func mustSignIn(t *testing.T, s *State, at time.Duration, tokenID string, p person) {
	t.Helper()
	accepted := signIn(t, s, at, tokenID, p)
	wantEqual(t, "sign-in "+tokenID+" is accepted", accepted, true)
}

func TestAPersonKeepsTheNameAndOnlyTheLatestExpiredToken(t *testing.T) {
	s := New("cluster")
	service := testToken("service", "ann", "viewer")
	service.Expires = 1
	applyDirectly(s, createToken(service))
	mustSignIn(t, s, 1*time.Millisecond, "ann1", person{"a", "ann", "tuner"})
	mustSignIn(t, s, 2*time.Millisecond, "ann2", person{"a", "ann", "tuner"})

	for i := range 3 * maxSignIns {
		mustSignIn(t, s, time.Duration(i+1)*day, fmt.Sprint("bob", i), person{"b", "bob", "tuner"})
	}
	s = restored(t, s)
	tookName := signIn(t, s, 400*day, "other", person{"c", "ann", "tuner"})

	wantEqual(t, "another person took the name", tookName, false)
	ids := lists.Map(s.Tokens(), func(token Token) string { return token.ID })
	wantSlice(t, "tokens", ids, []string{"service", "ann2", "bob299"})
}

func TestAServiceTokenCannotHaveAPersonsName(t *testing.T) {
	token := testToken("x", PersonPrefix+"eve", "viewer")

	wantEqual(t, "the token is rejected", checkToken(&token) != nil, true)
}

func TestTheLimitOnSignInsCountsOnePersonsActiveTokens(t *testing.T) {
	s := New("cluster")
	for i := range maxSignIns {
		mustSignIn(t, s, time.Second, fmt.Sprint(i), person{"a", fmt.Sprint("name", i), "viewer"})
	}

	beyondLimit := signIn(t, s, time.Second, "one more", person{"a", "another-name", "viewer"})

	wantEqual(t, "a sign-in beyond the limit is accepted", beyondLimit, false)
	mustSignIn(t, s, time.Second, "bob", person{"b", "bob", "viewer"})
	mustSignIn(t, s, 14*time.Hour, "later", person{"a", "ann", "viewer"})
}

func TestASignInWithOtherRightsRevokesThePersonsTokensC33(t *testing.T) {
	s := New("cluster")
	mustSignIn(t, s, 1*time.Millisecond, "old", person{"a", "maiden-name", "operator"})
	mustSignIn(t, s, 2*time.Millisecond, "bob", person{"b", "bob", "operator"})

	mustSignIn(t, s, 3*time.Millisecond, "laptop", person{"a", "ann", "viewer"})
	mustSignIn(t, s, 4*time.Millisecond, "browser", person{"a", "ann", "viewer"})

	for id, want := range map[string]bool{"old": false, "bob": true, "laptop": true, "browser": true} {
		token, ok := s.Token(id)
		wantEqual(t, id+" exists", ok, true)
		wantEqual(t, id+" is active", token.Active(s.logTime), want)
	}
}

func TestASignedOutSessionStaysSignedOutC33(t *testing.T) {
	const olderSession, newerSession = 1, 2e6

	rapid.Check(t, func(t *rapid.T) {
		s := New("cluster")
		applyDirectly(s, createToken(testToken("1", "ann", "viewer")))
		sessions := rapid.SliceOfN(rapid.Int64Range(2, 1e6), 2*maxSignedOut, 3*maxSignedOut).Draw(t, "sessions")

		for i, session := range sessions {
			applyDirectly(s, Command{EndTokens: &EndTokens{IDs: []string{"1"}, Session: session}})

			token, _ := s.Token("1")
			for _, ended := range sessions[:i+1] {
				wantEqual(t, "an ended session is signed out", token.HasSignedOut(ended), true)
			}
			wantEqual(t, "the token is revoked", token.Revoked != nil, false)
			wantEqual(t, "the list of sessions is bounded", len(token.SignedOut) <= maxSignedOut, true)
			wantEqual(t, "a newer session is signed out", token.HasSignedOut(newerSession), false)
			if i+1 < maxSignedOut {
				wantEqual(t, "an older session is signed out", token.HasSignedOut(olderSession), false)
			}
		}
	})
}

func TestAnOwnerAtTheLimitLosesOnlyItsOldestAssignment(t *testing.T) {
	s := New("cluster")
	assign := func(at int, worker, owner string) {
		s.Apply(Entry{At: int64(at), Commands: []Command{assignOwner("worker", worker, owner)}})
	}
	assign(0, "other", "lab")

	for i := range maxAssignments + 1 {
		assign(i+1, fmt.Sprint("pod", i), "cloud")
	}

	wantEqual(t, "owner of the oldest", s.AssignedOwner("worker", "pod0"), "")
	wantEqual(t, "owner of the second oldest", s.AssignedOwner("worker", "pod1"), "cloud")
	wantEqual(t, "owner of another owner's worker", s.AssignedOwner("worker", "other"), "lab")
}
