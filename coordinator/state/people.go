package state

import "slices"

// PersonPrefix begins the name of every token from single sign-on. No other token's name can have a colon.
const PersonPrefix = "sso:"

const (
	// maxSignIns bounds the tokens of one person.
	maxSignIns = 100
	// endedTokenRetention is how long a person's ended token is kept at least, in microseconds, so that every node sees
	// it end and closes its connections.
	endedTokenRetention = 3600e6
	// maxSignedOut is how many sessions a token lists as signed out.
	maxSignedOut = 64
)

// signIn registers a person's token, and revokes those that the person got with other rights. It removes the ended
// tokens of all people, except each person's latest, which reserves the name.
func (s *State) signIn(t Token) Event {
	if r := checkToken(&t); r != nil {
		return *r
	}
	if _, known := s.access.tokens[t.ID]; known {
		return AccessChanged{Duplicate: true}
	}
	if s.NameTaken(t.Name, t.Subject) {
		return *refused(Conflict, "name", "another person has just signed in as %s", t.Name).remedy("sign in again")
	}
	latest := map[string]int64{t.Subject: s.last}
	for _, old := range s.access.tokens {
		latest[old.Subject] = max(latest[old.Subject], old.Created)
	}
	var removed, own []Token
	before := s.last - endedTokenRetention
	for _, old := range s.access.tokens {
		if ended := old.Expires < before || old.Revoked != nil && *old.Revoked < before; ended && old.Subject != "" && old.Created < latest[old.Subject] {
			removed = append(removed, old)
		} else if old.Subject == t.Subject {
			own = append(own, old)
		}
	}
	if len(own) >= maxSignIns || len(s.access.tokens)-len(removed) >= maxTokens {
		return *refused(Conflict, "", "a person can have at most %d tokens, and a cluster %d", maxSignIns, maxTokens).
			remedy("a person's token counts until an hour after it has expired or was revoked")
	}
	s.accept()
	for _, old := range removed {
		delete(s.access.tokens, old.ID)
	}
	for _, old := range own {
		if old.Active(s.last) && !sameRights(&old, &t) {
			old.Revoked = new(s.last)
			s.access.tokens[old.ID] = old
		}
	}
	t.Created = s.last
	s.access.tokens[t.ID] = t
	return AccessChanged{}
}

func (t Token) needsSigningOn() bool { return t.Subject != "" || len(t.SignedOut) > 0 }

// NameTaken reports whether somebody other than the subject has a token with this name, even an ended one.
func (s *State) NameTaken(name, subject string) bool {
	for _, t := range s.access.tokens {
		if t.Name == name && t.Subject != subject {
			return true
		}
	}
	return false
}

// HasSignedOut reports whether the browser session that expires at this time was signed out. A full list also ends all
// sessions before its first, so a session that has left the list stays signed out.
func (t *Token) HasSignedOut(session int64) bool {
	at, listed := slices.BinarySearch(t.SignedOut, session)
	return listed || at == 0 && len(t.SignedOut) == maxSignedOut
}

// signOut adds a session to a copy of the list.
func (t *Token) signOut(session int64) {
	all := append(slices.Clone(t.SignedOut), session)
	slices.Sort(all)
	t.SignedOut = all[max(0, len(all)-maxSignedOut):]
}
