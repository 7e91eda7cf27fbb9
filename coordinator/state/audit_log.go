package state

import (
	"reflect"
	"slices"
	"strconv"
)

// Request attributes a command to the API request that caused it. If the command changes the state, Apply adds the
// request to the audit log in the same step, so no change lacks its entry (C33). The JSON keys are those of the audit
// file.
type Request struct {
	// Author is the token's name. Without a token it is whatever the client stated.
	Author  string `cbor:"1,keyasint,omitempty" json:"author,omitempty"`
	TokenID string `cbor:"2,keyasint,omitempty" json:"token_id,omitempty"`
	Role    string `cbor:"3,keyasint,omitempty" json:"role,omitempty"`
	// Operation is the route's ID in OpenAPI, and Path the request's path.
	Operation string `cbor:"4,keyasint" json:"operation,omitempty"`
	Path      string `cbor:"5,keyasint,omitempty" json:"path,omitempty"`
	// Kind and Name identify the resource, if the request has one.
	Kind string `cbor:"6,keyasint,omitempty" json:"kind,omitempty"`
	Name string `cbor:"7,keyasint,omitempty" json:"name,omitempty"`
	// Command and Reason are set by [Command.Attribute].
	Command string `cbor:"8,keyasint,omitempty" json:"command,omitempty"`
	Reason  string `cbor:"9,keyasint,omitempty" json:"reason,omitempty"`
	// Version and Space are the model version and the space that the URL names, if any (C39).
	Version string `cbor:"10,keyasint,omitempty" json:"-"`
	Space   string `cbor:"11,keyasint,omitempty" json:"-"`
	// Claim, if set, assigns the resource that the request creates to its owner. [Command.Attribute] moves it into the
	// command.
	Claim *AssignOwner `cbor:"-" json:"-"`
}

// Note only adds its request to the audit log. It is for changes that are no command of their own, such as a
// leadership transfer. Result: AccessChanged.
type Note struct{}

// AuditEntry is one change in the audit log. At is in Unix microseconds. Index is the Raft entry, which may have
// several changes, and Number counts the changes from 1. Both are 0 before encoding version Claiming.
type AuditEntry struct {
	At      int64   `cbor:"1,keyasint"`
	Request Request `cbor:"2,keyasint"`
	Index   uint64  `cbor:"3,keyasint,omitempty"`
	Number  uint64  `cbor:"4,keyasint,omitempty"`
	// Spaces are those of the datasets in a NoteTraining, from encoding version TracingSpaces on.
	Spaces []string `cbor:"5,keyasint,omitempty"`
}

// MinAuditEntriesPerAuthor is how many of each author's latest changes the audit log keeps. It may keep twice as many.
const MinAuditEntriesPerAuthor = 100_000

// auditLog holds the changes, oldest first. Entries are appended or the slice is replaced, so snapshots can share it.
type auditLog struct {
	entries []AuditEntry
	// counts has the number of entries by verified author. It is derived.
	counts map[string]int
	// privateDeletedAt is set only in a partial state, which is what one reader may see ([State.VisibleTo]). Suppose
	// that a private dataset "faces" is deleted at time 5, and a public "faces" is created later. The reader sees the
	// name, but must not see its entries up to time 5.
	privateDeletedAt map[resource]int64
}

// verifiedAuthor returns the author if a token proves it. All stated authors share "", since a client can invent them.
func (r *Request) verifiedAuthor() string {
	if r.Role == "" { // only a token has a role
		return ""
	}
	return r.Author
}

func (l *auditLog) append(e AuditEntry) {
	l.entries = append(l.entries, e)
	l.counts[e.Request.verifiedAuthor()]++
}

// audit adds a change to the audit log. An author's changes displace only that author's own.
func (s *State) audit(c *Command, index uint64, result Event) {
	if c.isHeartbeat() {
		return
	}
	entry := s.newAuditEntry(c, index, result)
	sharedLimit := s.version < Claiming
	s.auditLog.makeRoom(c.By.verifiedAuthor(), sharedLimit)
	s.auditLog.append(entry)
}

// newAuditEntry returns the next entry of the audit log. index is the command's Raft entry.
func (s *State) newAuditEntry(c *Command, index uint64, result Event) AuditEntry {
	entry := AuditEntry{At: s.logTime, Request: *c.By}
	if s.version >= Claiming { // earlier entries have no index or number
		entry.Index = index
		entry.Number = 1
		if d, ok := result.(Deleted); ok && c.By.Kind == "" { // the deletion's record says what it removed
			entry.Request.Kind = "deletion"
			entry.Request.Name = strconv.Itoa(d.Number)
		}
		if n := len(s.auditLog.entries); n > 0 {
			entry.Number += s.auditLog.entries[n-1].Number
		}
	}

	// Record the spaces of the training datasets, so that the entry is hidden with a private one (C39).
	if c.NoteTraining != nil && s.version >= TracingSpaces {
		for _, name := range c.NoteTraining.Datasets {
			v, _ := s.Dataset(name.Name, name.Version)
			entry.Spaces = slices.Compact(append(entry.Spaces, s.SpaceOf(&v)))
		}
	}
	if c.ReportTraining != nil {
		entry.Spaces = []string{c.ReportTraining.Space}
	}
	return entry
}

// makeRoom drops the older half of an author's entries if they are at the limit. With sharedLimit, all authors count as
// one. It builds a new slice, because snapshots share the old one.
func (l *auditLog) makeRoom(author string, sharedLimit bool) {
	const limit = 2 * MinAuditEntriesPerAuthor
	if l.counts[author] >= limit || (sharedLimit && len(l.entries) >= limit) {
		old := l.entries
		dropped := 0
		*l = auditLog{counts: map[string]int{}}
		for _, earlier := range old {
			if dropped < MinAuditEntriesPerAuthor && (sharedLimit || earlier.Request.verifiedAuthor() == author) {
				dropped++
			} else {
				l.append(earlier)
			}
		}
	}
}

// Attribute sets c.By to r, and moves r.Claim to c.Claim. It completes the request from the command:
//
//	Command     the name of the command's field, such as "SteerCampaign"
//	Reason      the command's Reason; for a space without one, its visibility
//	Author      the command's Author, unless the request has one
//	Kind, Name  for SetBudget, the budget
func (c *Command) Attribute(r Request) {
	c.By = nil
	c.Claim = nil

	// With By and Claim cleared, the only field that is set is the command itself.
	for field, value := range reflect.ValueOf(c).Elem().Fields() {
		if value.IsNil() {
			continue
		}

		// A withdrawal of assets has its author and reason one level further down.
		if c.ChangeAssets != nil && c.ChangeAssets.Withdrawal != nil {
			value = reflect.ValueOf(c.ChangeAssets.Withdrawal)
		}

		stringField := func(name string) string {
			if v := value.Elem().FieldByName(name); v.Kind() == reflect.String {
				return v.String()
			}
			return ""
		}
		r.Command = field.Name
		r.Reason = stringField("Reason")
		if r.Author == "" {
			r.Author = stringField("Author")
		}
	}

	if c.SetBudget != nil { // its path does not say whose budget it is
		r.Kind = "budget"
		r.Name = c.SetBudget.Budget.Owner
	}
	if c.PutSpace != nil && c.PutSpace.Space.Visibility != "" && r.Reason == "" {
		r.Reason = "visibility: " + c.PutSpace.Space.Visibility
	}

	c.Claim = r.Claim
	r.Claim = nil
	c.By = &r
}

// tookEffect reports whether a command took effect. An event says that its command was a repetition by a true field
// Duplicate or a false field Created. Other no-ops count as effective. The audit log is replicated, so that rule cannot
// change without a new encoding version.
func tookEffect(e Event) bool {
	if _, refused := e.(Refused); refused {
		return false
	}

	v := reflect.Indirect(reflect.ValueOf(e))
	duplicate := v.FieldByName("Duplicate")
	created := v.FieldByName("Created")
	isDuplicate := duplicate.Kind() == reflect.Bool && duplicate.Bool()
	existedAlready := created.Kind() == reflect.Bool && !created.Bool()
	return !isDuplicate && !existedAlready
}

// AuditLog returns the audit log, oldest first. The slice is shared, stays valid, and may be read concurrently with
// Apply.
//
// A partial state (see [State.VisibleTo]) returns only the entries of its own resources (C39). The filter reads nothing
// that Apply changes, so the call needs no lock.
func (s *State) AuditLog() []AuditEntry {
	if !s.Partial() {
		return slices.Clip(s.auditLog.entries)
	}

	return slices.DeleteFunc(slices.Clone(s.auditLog.entries), func(e AuditEntry) bool {
		r := &e.Request
		ofHiddenSpace := s.Hides(SpaceKind, r.Space) || s.hidesAny(e.Spaces)
		ofHiddenVersion := r.Kind == ModelKind && s.hidesVersion(ModelName{r.Name, r.Version})
		ofEarlierResource := e.At <= s.auditLog.privateDeletedAt[resource{r.Kind, r.Name}]
		return !s.Has(r.Kind, r.Name) || ofHiddenSpace || ofHiddenVersion || ofEarlierResource
	})
}
