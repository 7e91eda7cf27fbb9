package state

import (
	"iter"
	"reflect"
)

// Request attributes a command to the API request that caused it. If the command changes the state, Apply adds the
// request to the audit log in the same step, so no change lacks its entry (C33).
type Request struct {
	// Author is the token's name. Without a token it is whatever the client stated.
	Author  string `cbor:"1,keyasint,omitempty"`
	TokenID string `cbor:"2,keyasint,omitempty"`
	Role    string `cbor:"3,keyasint,omitempty"`
	// Operation is the route's ID in OpenAPI, and Path the request's path.
	Operation string `cbor:"4,keyasint"`
	Path      string `cbor:"5,keyasint,omitempty"`
	// Kind and Name identify the resource, if the request has one.
	Kind string `cbor:"6,keyasint,omitempty"`
	Name string `cbor:"7,keyasint,omitempty"`
	// Command and Reason are set by [Command.Attribute].
	Command string `cbor:"8,keyasint,omitempty"`
	Reason  string `cbor:"9,keyasint,omitempty"`
}

// Note only adds its request to the audit log. It is for changes that are no command of their own, such as a
// leadership transfer. Result: AccessChanged.
type Note struct{}

// AuditEntry is one change in the audit log. At is in Unix microseconds.
type AuditEntry struct {
	At      int64   `cbor:"1,keyasint"`
	Request Request `cbor:"2,keyasint"`
}

// AuditedChanges is how many of the latest changes the audit log keeps at least. It keeps at most twice as many.
const AuditedChanges = 100_000

// auditLog has two generations, which rotate by count.
type auditLog struct{ previous, current list[AuditEntry] }

func (l *auditLog) append(e AuditEntry) {
	if l.current.len() == AuditedChanges {
		l.previous, l.current = l.current, list[AuditEntry]{}
	}
	l.current.append(e)
}

func (l *auditLog) pieces(yield func([]AuditEntry) bool) {
	for _, generation := range [...]*list[AuditEntry]{&l.previous, &l.current} {
		for piece := range generation.pieces(0) {
			if !yield(piece) {
				return
			}
		}
	}
}

// Attribute sets c.By to r, completed with the command's name and with the reason and author that it states.
func (c *Command) Attribute(r Request) {
	c.By = nil
	for field, value := range reflect.ValueOf(c).Elem().Fields() {
		if value.IsNil() {
			continue
		}
		if c.ChangeAssets != nil && c.ChangeAssets.Withdrawal != nil {
			value = reflect.ValueOf(c.ChangeAssets.Withdrawal)
		}
		text := func(name string) string {
			if v := value.Elem().FieldByName(name); v.Kind() == reflect.String {
				return v.String()
			}
			return ""
		}
		r.Command, r.Reason = field.Name, text("Reason")
		if r.Author == "" {
			r.Author = text("Author")
		}
	}
	if c.SetBudget != nil { // its path does not say whose budget it is
		r.Kind, r.Name = "budget", c.SetBudget.Budget.Owner
	}
	c.By = &r
}

// changed reports whether a command took effect. An event says that its command was a repetition by a true field
// Duplicate or a false field Created.
func changed(e Event) bool {
	if _, refused := e.(Refused); refused {
		return false
	}
	v := reflect.Indirect(reflect.ValueOf(e))
	duplicate, created := v.FieldByName("Duplicate"), v.FieldByName("Created")
	return (duplicate.Kind() != reflect.Bool || !duplicate.Bool()) && (created.Kind() != reflect.Bool || created.Bool())
}

// AuditLog returns the audit log, oldest first. The sequence stays valid, and may be read concurrently with Apply.
func (s *State) AuditLog() iter.Seq[AuditEntry] {
	frozen := s.auditLog
	return func(yield func(AuditEntry) bool) {
		for piece := range frozen.pieces {
			for _, e := range piece {
				if !yield(e) {
					return
				}
			}
		}
	}
}
