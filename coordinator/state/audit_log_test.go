package state

import (
	"fmt"
	"testing"

	"hone/internal/lists"
	"hone/tests/long"
)

func TestTheAuditLogOmitsDuplicatesAndRejectedCommandsC33(t *testing.T) {
	s := prepared(t, 10, 1, 1)

	for _, c := range []Command{
		steer(Paused, "stated", "too dark"),
		steer(Paused, "", ""),
		{SteerCampaign: &SteerCampaign{Campaign: "unknown", To: Paused}},
		putSpace("other", ""),
		putSpace("other", ""),
	} {
		c.Attribute(Request{Operation: "test"})
		apply(t, s, c)
	}

	got := lists.Map(restored(t, s).AuditLog(), func(e AuditEntry) Request { return e.Request })
	wantSlice(t, "audit log", got, []Request{
		{Author: "stated", Operation: "test", Command: "SteerCampaign", Reason: "too dark"},
		{Operation: "test", Command: "PutSpace"},
	})
}

const (
	// After entriesToOverflow entries of one author, the log has just been trimmed to entriesAfterOverflow.
	entriesToOverflow    = 2*MinAuditEntriesPerAuthor + 1
	entriesAfterOverflow = MinAuditEntriesPerAuthor + 1

	auditedIndex = 7
)

// addAuditEntry logs a request. Without a role, its author is only stated, not verified.
func addAuditEntry(s *State, author, role string) {
	c := Command{By: &Request{Author: author, Role: role}, Note: &Note{}}
	s.Apply(Entry{At: s.Time() + 1, Index: auditedIndex, Commands: []Command{c}})
}

// withOverflowedAuditLog returns a state at the first encoding version, in which the author "old" has filled the log.
func withOverflowedAuditLog() *State {
	s := New("cluster")
	for range entriesToOverflow {
		addAuditEntry(s, "old", "tuner")
	}
	return s
}

func TestBeforeClaimsTheAuditLogIsTrimmedAsByOlderBuildsC33(t *testing.T) {
	long.Large(t)
	entries := withOverflowedAuditLog().AuditLog()

	wantEqual(t, "entries", len(entries), entriesAfterOverflow)
	wantEqual(t, "time of the oldest", entries[0].At, MinAuditEntriesPerAuthor+1)
	wantEqual(t, "log index of the oldest", entries[0].Index, 0)
}

func TestAnAuthorDisplacesOnlyItsOwnAuditRowsC33(t *testing.T) {
	long.Large(t)
	s := withOverflowedAuditLog()
	mustApply[VersionRaised](t, s, raise(Claiming))
	addAuditEntry(s, "ann", "tuner")

	for i := range entriesToOverflow {
		addAuditEntry(s, "tim", "trainer")
		addAuditEntry(s, fmt.Sprint("stated", i), "")
	}

	entries := s.AuditLog()
	byAuthor := map[string]int{}
	for _, e := range entries {
		byAuthor[e.Request.verifiedAuthor()]++
	}
	wantMap(t, "entries by verified author", byAuthor, map[string]int{
		"old": entriesAfterOverflow,
		"ann": 1,
		"tim": entriesAfterOverflow,
		"":    entriesAfterOverflow,
	})
	last := entries[len(entries)-1]
	wantEqual(t, "number of the last entry", last.Number, 2*entriesToOverflow+1)
	wantEqual(t, "log index of the last entry", last.Index, auditedIndex)
}
