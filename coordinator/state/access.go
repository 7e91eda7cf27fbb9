package state

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"hone/loop"
	"hone/loop/sample"
)

// This file holds the data that authorisation needs: tokens, and the assignments of resources to owners. A token is
// either created by an operator, or issued to a person at single sign-on (see [State.signIn]). The server checks
// requests against this data; the state only stores it.
//
// A claim is an [AssignOwner] that accompanies a command which creates a resource. It assigns the new name to the
// request's owner in the same step (C33).

// Token is a credential (C33). The state holds only hashes of its secret. Times are in Unix microseconds.
type Token struct {
	ID string `cbor:"1,keyasint"`
	// Name is the identity. Several tokens may share it, so that one can replace another without downtime.
	Name   string   `cbor:"2,keyasint"`
	Role   string   `cbor:"3,keyasint"`
	Owners []string `cbor:"4,keyasint,omitempty"`
	// Expires is 0 for never. Requests are checked against the clock of the node that serves them.
	Expires int64 `cbor:"5,keyasint,omitempty"`
	// Hash verifies the secret, and ReadOnlyHash a second secret that allows only reading.
	Hash         loop.Digest `cbor:"6,keyasint"`
	ReadOnlyHash loop.Digest `cbor:"7,keyasint"`
	// Apply sets Created, Revoked and Holder. Holder identifies the node that has used up the token to join the cluster.
	Created int64  `cbor:"8,keyasint,omitempty"`
	Revoked *int64 `cbor:"9,keyasint,omitempty"`
	Holder  string `cbor:"10,keyasint,omitempty"`
	// Subject identifies the person who got the token by single sign-on.
	Subject string `cbor:"11,keyasint,omitempty"`
	// SignedOut lists the latest browser sessions that were signed out, by their expiry, in ascending order.
	SignedOut []int64 `cbor:"12,keyasint,omitempty"`
}

// Active reports whether the token is neither revoked nor expired at a time.
func (t *Token) Active(now int64) bool {
	return t.Revoked == nil && (t.Expires == 0 || now < t.Expires)
}

// CreateTokens registers tokens, all or none. A token that is registered already stays as it is, even if it was
// revoked. Result: AccessChanged.
type CreateTokens struct {
	Tokens []Token `cbor:"1,keyasint"`
	// First makes the command a Conflict if the cluster has other tokens.
	First bool `cbor:"2,keyasint,omitempty"`
	// Person replaces Tokens in single sign-on. The proposer must set its Subject and Expires.
	Person *Token `cbor:"3,keyasint,omitempty"`
}

// EndTokens does one of three things to each token. Result: AccessChanged.
//
//	field set  effect
//	Session    signs out one browser session; the token stays valid
//	Holder     uses up a one-time token, with which a node joins; only that holder may repeat the command
//	neither    revokes the token
type EndTokens struct {
	IDs    []string `cbor:"1,keyasint"`
	Holder string   `cbor:"2,keyasint,omitempty"`
	Reason string   `cbor:"3,keyasint,omitempty"`
	// Session is the session's expiry time, which also identifies it.
	Session int64 `cbor:"4,keyasint,omitempty"`
}

// Assignment gives a resource, identified by Kind and Name, to an owner. If the resource is a worker's name, Owner is
// the name of the token that may use it.
type Assignment struct {
	Kind  string `cbor:"1,keyasint"`
	Name  string `cbor:"2,keyasint"`
	Owner string `cbor:"3,keyasint,omitempty"`
	// At is set by Apply.
	At int64 `cbor:"4,keyasint,omitempty"`
}

// AssignOwner stores an assignment, or removes it if it has no Owner. It is Stale unless the resource is assigned to
// Previous, so that only one of two concurrent claims succeeds. Result: AccessChanged.
type AssignOwner struct {
	Assignment Assignment `cbor:"1,keyasint"`
	Previous   string     `cbor:"2,keyasint,omitempty"`
	// New matters only in a claim: see [State.checkClaim]. It is set if the proposer saw no such resource.
	New bool `cbor:"3,keyasint,omitempty"`
}

// AccessChanged is the result of CreateTokens, EndTokens, AssignOwner and Note.
type AccessChanged struct{ Duplicate bool }

func (AccessChanged) event() {}

const (
	// maxTokens includes revoked tokens, which are kept so that they cannot be registered again. Only those
	// of people are removed.
	maxTokens = 100_000
	// maxAssignments is the limit per kind and owner; beyond it the oldest is removed. Autoscaled workers have new
	// names every day.
	maxAssignments = 1 << 15
)

// access holds tokens and assignments. Its values are replaced, never modified.
type access struct {
	tokens      map[string]Token
	assignments map[resource]Assignment
	// counts has the number of assignments. It is derived.
	counts map[ownerKey]int
}

type ownerKey struct{ kind, owner string }

// resource identifies something that can have an owner, such as the campaign of a name.
type resource struct{ kind, name string }

func newAccess() access {
	return access{tokens: map[string]Token{}, assignments: map[resource]Assignment{}, counts: map[ownerKey]int{}}
}

// snapshot returns a copy to encode. It omits counts, which is not stored.
func (a *access) snapshot() access {
	return access{tokens: maps.Clone(a.tokens), assignments: maps.Clone(a.assignments)}
}

// createTokens registers all new tokens of the command, or none if one is invalid or conflicts with another.
func (s *State) createTokens(c *CreateTokens) Event {
	if c.Person != nil {
		return s.signIn(*c.Person)
	}

	added := map[string]Token{}
	active := map[string]Token{} // by name; any one will do, since the active tokens of a name have the same rights
	for _, t := range s.access.tokens {
		if t.Active(s.logTime) {
			active[t.Name] = t
		}
	}

	// Check each token. One whose ID is known must be identical, and is skipped; a new one must have the same rights as
	// the active tokens of its name.
	for _, t := range c.Tokens {
		if r := checkToken(&t); r != nil {
			return *r
		}

		existing, ok := s.access.tokens[t.ID]
		if !ok {
			existing, ok = added[t.ID]
		}

		if ok {
			sameSecret := existing.Hash == t.Hash && existing.ReadOnlyHash == t.ReadOnlyHash
			sameGrant := existing.Name == t.Name && sameRights(&existing, &t) && existing.Expires == t.Expires
			if !sameSecret || !sameGrant {
				return *refused(Conflict, "id", "another token has the ID %s", t.ID).
					remedy("a token cannot be changed: create a new one")
			}
			continue
		}

		t.Created = s.logTime
		t.Revoked = nil
		t.Holder = ""

		if t.Active(s.logTime) {
			if other, ok := active[t.Name]; ok && !sameRights(&other, &t) {
				return *refused(Conflict, "name", "a token named %s exists with another role or other owners", t.Name).
					remedy("choose another name, or revoke that token first")
			}
			active[t.Name] = t
		}
		added[t.ID] = t
	}

	switch {
	case len(added) == 0:
		return AccessChanged{Duplicate: true}
	case c.First && len(s.access.tokens) > 0:
		return *refused(Conflict, "", "the cluster has tokens already")
	case len(s.access.tokens)+len(added) > maxTokens:
		return *refused(Conflict, "tokens", "a cluster can have at most %d tokens, including revoked ones", maxTokens)
	}

	s.beginWrite()
	maps.Copy(s.access.tokens, added)
	return AccessChanged{}
}

func sameRights(a, b *Token) bool { return a.Role == b.Role && slices.Equal(a.Owners, b.Owners) }

// checkToken rejects a token whose ID, role, name or owners are malformed.
func checkToken(t *Token) *Refused {
	validName := sample.ValidName(strings.Replace(t.Name, "@", ".", 1)) // one @ is allowed
	if t.Subject != "" {                                                // a person's token
		validName = strings.HasPrefix(t.Name, PersonPrefix)
	}

	switch {
	case t.ID == "" || t.Role == "":
		return refused(Invalid, "id", "a token needs an ID and a role")
	case !validName:
		return refused(Invalid, "name", "%q is not a name for a token", t.Name).
			remedy("use up to 63 letters, digits, '_', '.', '-' and one '@', starting with a letter")
	case strings.EqualFold(t.Name, SystemAuthor):
		return refused(Invalid, "name", "%q is the author of the server's own changes", t.Name).remedy(anotherName)
	case slices.ContainsFunc(t.Owners, func(o string) bool { return o == "" || len(o) > maxAuthorLength }):
		return refused(Invalid, "owners", "an owner must have 1 to %d bytes", maxAuthorLength)
	}
	return nil
}

// endTokens applies [EndTokens] to all the listed tokens, or to none.
func (s *State) endTokens(c *EndTokens) Event {
	if r := checkAuthorAndReason("", c.Reason); r != nil {
		return *r
	}

	signsOut, usesUp := c.Session != 0, c.Holder != ""
	revokes := !signsOut && !usesUp

	for _, id := range c.IDs {
		t, ok := s.access.tokens[id]
		if !ok {
			return *refused(NotFound, "token", "there is no token %s", id)
		}

		usedByAnother := t.Holder != "" && t.Holder != c.Holder
		if usesUp && (t.Revoked != nil || usedByAnother) {
			return *refused(Conflict, "token", "the token %s works once, and was used or revoked", t.Name).
				remedy("hone token create NAME --role node creates another")
		}
	}

	s.beginWrite()
	duplicate := true
	for _, id := range c.IDs {
		t := s.access.tokens[id]

		switch {
		case signsOut && !t.HasSignedOut(c.Session):
			t.signOut(c.Session)
		case usesUp && t.Holder == "":
			t.Holder = c.Holder
		case revokes && t.Revoked == nil:
			t.Revoked = new(s.logTime)
		default: // done already
			continue
		}
		duplicate = false
		s.access.tokens[id] = t
	}

	return AccessChanged{Duplicate: duplicate}
}

// RestoreRevocation revokes a token of a restored state that no node has yet, as [State.ResetCluster] changes that state.
func (s *State) RestoreRevocation(id string, at int64) {
	if t := s.access.tokens[id]; t.Revoked == nil {
		t.Revoked = &at
		s.access.tokens[id] = t
	}
}

// assignOwner applies [AssignOwner], a compare-and-swap of a resource's owner.
func (s *State) assignOwner(c *AssignOwner) Event {
	a := c.Assignment
	if a.Kind == "" || a.Name == "" || len(a.Name) > maxAuthorLength || len(a.Owner) > maxAuthorLength {
		return *refused(Invalid, "name", "a %s's name must have 1 to %d bytes, and its owner at most as many",
			a.Kind, maxAuthorLength)
	}

	current := s.AssignedOwner(a.Kind, a.Name)
	if current == a.Owner {
		return AccessChanged{Duplicate: true}
	}
	if current != c.Previous {
		return *refused(Stale, "owner", "%s %s was assigned to %q in the meantime", a.Kind, a.Name, current)
	}

	s.beginWrite()
	s.access.unassign(resource{a.Kind, a.Name})
	if a.Owner != "" {
		if s.access.counts[ownerKey{a.Kind, a.Owner}] >= maxAssignments {
			s.access.unassign(s.access.oldest(a.Kind, a.Owner))
		}
		a.At = s.logTime
		s.access.assign(a)
	}
	return AccessChanged{}
}

// applyClaiming applies a command and, if it takes effect, its claim: the assignment of the name that it creates to the
// request's owner (C33).
func (s *State) applyClaiming(c *Command) Event {
	if r := s.checkClaim(c.Claim); r != nil {
		return *r
	}
	event := s.apply(c)
	if c.Claim != nil && tookEffect(event) {
		s.assignOwner(c.Claim)
	}
	return event
}

// checkClaim rejects a claim, which may be nil, if the name was taken after the proposer had checked it. So of two
// owners who create the same name at once, one is rejected.
func (s *State) checkClaim(c *AssignOwner) *Refused {
	if c == nil {
		return nil
	}

	a := &c.Assignment

	// Unless the name is the claimant's already, it must be as the proposer saw it: with the same owner, and unused if
	// New.
	current := s.AssignedOwner(a.Kind, a.Name)
	if current == a.Owner {
		return nil
	}
	if current != c.Previous || (c.New && s.nameInUse(a.Kind, a.Name)) {
		return refused(Conflict, "name", "another request has taken %s %s in the meantime", a.Kind, a.Name).
			nameTaken()
	}
	return nil
}

// nameInUse reports whether a resource exists, or a campaign uses its name.
func (s *State) nameInUse(kind, name string) bool {
	switch kind {
	case SpaceKind:
		return len(s.spaces[name]) > 0
	case PolicyKind:
		return len(s.policies[name]) > 0
	case ModelKind:
		return s.models[name] != nil || s.CampaignLearningFrom(name) != ""
	}
	return len(s.datasets[name]) > 0 || s.CampaignPublishing(name) != ""
}

func (a *access) assign(assignment Assignment) {
	a.assignments[resource{assignment.Kind, assignment.Name}] = assignment
	a.counts[ownerKey{assignment.Kind, assignment.Owner}]++
}

func (a *access) unassign(r resource) {
	if previous, ok := a.assignments[r]; ok {
		delete(a.assignments, r)
		a.counts[ownerKey{previous.Kind, previous.Owner}]--
	}
}

// oldest returns an owner's first assignment of a kind. Ties go by name, so map order does not matter (I6).
func (a *access) oldest(kind, owner string) resource {
	var first Assignment
	for _, assignment := range a.assignments {
		if assignment.Kind != kind || assignment.Owner != owner {
			continue
		}
		older := cmp.Or(cmp.Compare(assignment.At, first.At), cmp.Compare(assignment.Name, first.Name)) < 0
		if first.Name == "" || older {
			first = assignment
		}
	}
	return resource{kind, first.Name}
}

// HasTokens reports whether a token was ever created.
func (s *State) HasTokens() bool { return len(s.access.tokens) > 0 }

// Token returns the token with an ID, even if it has expired or was revoked.
func (s *State) Token(id string) (Token, bool) {
	t, ok := s.access.tokens[id]
	return t, ok
}

// Tokens returns all tokens by name, and those of one name oldest first.
func (s *State) Tokens() []Token {
	return slices.SortedFunc(maps.Values(s.access.tokens), func(a, b Token) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Created, b.Created), cmp.Compare(a.ID, b.ID))
	})
}

// HasActiveToken reports whether a token with this name is active at a time.
func (s *State) HasActiveToken(name string, now int64) bool {
	for _, t := range s.access.tokens {
		if t.Name == name && t.Active(now) {
			return true
		}
	}
	return false
}

// AssignedOwner returns the owner that a resource is assigned to, or "".
func (s *State) AssignedOwner(kind, name string) string {
	return s.access.assignments[resource{kind, name}].Owner
}

// Assignments returns all assignments, by kind and name.
func (s *State) Assignments() []Assignment {
	return slices.SortedFunc(maps.Values(s.access.assignments), func(a, b Assignment) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name))
	})
}

// access writes the tokens and assignments to a snapshot; addToken and addAssignment read them back.
func (e *emitter) access(s *State) {
	for _, t := range s.Tokens() {
		e.put(&record{Token: &t})
	}
	for _, a := range s.Assignments() {
		e.put(&record{Assignment: &a})
	}
}

func (b *builder) addToken(t *Token) error {
	if _, twice := b.s.access.tokens[t.ID]; twice {
		return fmt.Errorf("token %s is there twice", t.ID)
	}
	if r := checkToken(t); r != nil {
		return r
	}
	b.s.access.tokens[t.ID] = *t
	return nil
}

func (b *builder) addAssignment(a *Assignment) error {
	if a.Name == "" || a.Owner == "" || b.s.AssignedOwner(a.Kind, a.Name) != "" {
		return fmt.Errorf("%s %q has no owner, or two", a.Kind, a.Name)
	}
	b.s.access.assign(*a)
	return nil
}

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

	// latest is when each person's newest token was created.
	latest := map[string]int64{t.Subject: s.logTime}
	for _, old := range s.access.tokens {
		latest[old.Subject] = max(latest[old.Subject], old.Created)
	}

	// Find the tokens to remove, and the remaining tokens of this person.
	var removed, personTokens []Token
	cutoff := s.logTime - endedTokenRetention
	for _, old := range s.access.tokens {
		// Only an operator's token may have Expires 0: see [CreateTokens.Person].
		ended := old.Expires < cutoff || (old.Revoked != nil && *old.Revoked < cutoff)
		superseded := old.Subject != "" && old.Created < latest[old.Subject]
		if ended && superseded {
			removed = append(removed, old)
		} else if old.Subject == t.Subject {
			personTokens = append(personTokens, old)
		}
	}

	if len(personTokens) >= maxSignIns || len(s.access.tokens)-len(removed) >= maxTokens {
		return *refused(Conflict, "", "a person can have at most %d tokens, and a cluster %d", maxSignIns, maxTokens).
			remedy("a person's token counts until an hour after it has expired or was revoked")
	}

	s.beginWrite()
	for _, old := range removed {
		delete(s.access.tokens, old.ID)
	}

	for _, old := range personTokens {
		if old.Active(s.logTime) && !sameRights(&old, &t) {
			old.Revoked = new(s.logTime)
			s.access.tokens[old.ID] = old
		}
	}
	t.Created = s.logTime
	s.access.tokens[t.ID] = t
	return AccessChanged{}
}

// NameTaken reports whether a user other than the subject has a token with this name, even one that is no longer valid.
func (s *State) NameTaken(name, subject string) bool {
	for _, t := range s.access.tokens {
		if t.Name == name && t.Subject != subject {
			return true
		}
	}
	return false
}

// HasSignedOut reports whether the browser session that expires at this time was signed out. A full list also ends all
// sessions before its first, so a session that has left the list stays signed out. For example, if the list had room
// for two, signing out 10, 20 and 30 would leave [20 30], and every session up to 20 would count as signed out.
func (t *Token) HasSignedOut(sessionExpiry int64) bool {
	i, listed := slices.BinarySearch(t.SignedOut, sessionExpiry)
	return listed || (i == 0 && len(t.SignedOut) == maxSignedOut)
}

// signOut adds a session to a copy of the list.
func (t *Token) signOut(sessionExpiry int64) {
	all := append(slices.Clone(t.SignedOut), sessionExpiry)
	slices.Sort(all)
	t.SignedOut = all[max(0, len(all)-maxSignedOut):]
}
