package state

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"math"
	"slices"

	"hone/internal/lists"
)

// Alert is a period in which a rule has found a problem with a model or with its deployment (C49). Key and Since
// identify it.
type Alert struct {
	// Subject names what was examined, such as a model line in a space. Key names the problem, among all subjects.
	Subject string `cbor:"1,keyasint"`
	Key     string `cbor:"2,keyasint"`
	// Rule is one of the constants Rule... of package api.
	Rule string `cbor:"3,keyasint"`
	// Since and Until are in Unix microseconds. Until is 0 while the alert is open.
	Since int64 `cbor:"4,keyasint"`
	Until int64 `cbor:"5,keyasint,omitempty"`
	// Summary is plain text for a person, and Command the command to start with. Neither names an example.
	Summary string `cbor:"6,keyasint"`
	Command string `cbor:"7,keyasint"`
	// FirstSummary is set while an open alert's Summary differs from the one that it was raised with.
	FirstSummary string `cbor:"14,keyasint,omitempty"`
	// Examples is a query for the failing examples, newest first, or "". Its columns include example, uri and sample.
	Examples string `cbor:"15,keyasint,omitempty"`

	// Space decides who may see the alert (C39). The other names are empty if the alert does not concern one.
	Space        string `cbor:"8,keyasint"`
	ModelLine    string `cbor:"9,keyasint,omitempty"`
	ModelVersion string `cbor:"10,keyasint,omitempty"`
	Campaign     string `cbor:"11,keyasint,omitempty"`
	Dataset      string `cbor:"12,keyasint,omitempty"`
	Slice        string `cbor:"13,keyasint,omitempty"`

	// HasCurrentRules is false if the alert was raised before the encoding version MutingAlerts, and so possibly by
	// other rules. UpgradedAt is then the time at which the current rules took over, once that is recorded.
	HasCurrentRules bool  `cbor:"16,keyasint,omitempty"`
	UpgradedAt      int64 `cbor:"17,keyasint,omitempty"`

	// Muting is nil until a person acts on the alert. Only MuteAlert sets it.
	Muting *Muting `cbor:"18,keyasint,omitempty"`
}

// Muting is a person's latest action on an alert.
type Muting struct {
	// Until is when the alert needs attention again, in Unix microseconds. It is MutedForever for an acknowledged
	// alert, and 0 for a reopened one.
	Until  int64  `cbor:"1,keyasint,omitempty"`
	Author string `cbor:"2,keyasint,omitempty"`
	Reason string `cbor:"3,keyasint,omitempty"`
	// At is set by the state.
	At int64 `cbor:"4,keyasint,omitempty"`
}

// MutedForever is the Until of an acknowledgement.
const MutedForever = math.MaxInt64

// ID returns the short name by which people refer to the alert.
func (a *Alert) ID() string {
	digest := sha256.Sum256(fmt.Append(nil, a.Key, "/", a.Since))
	return hex.EncodeToString(digest[:4])
}

// NeedsAttention reports whether the problem lasts, and is neither acknowledged nor silenced at the time now.
func (a *Alert) NeedsAttention(now int64) bool {
	return a.IsOpen() && (a.Muting == nil || a.Muting.Until <= now)
}

// IsOpen reports whether the problem lasts.
func (a *Alert) IsOpen() bool { return a.Until == 0 }

// RecordAlerts stores alerts, and replaces those with the same Key and Since, except for their Muting. It is
// idempotent. Result: Configured.
type RecordAlerts struct {
	Alerts []Alert `cbor:"1,keyasint"`
}

// maxEndedAlerts is how many ended alerts a space keeps. Those that began first are dropped.
const maxEndedAlerts = 1000

func (s *State) recordAlerts(c *RecordAlerts) Event {
	for i := range c.Alerts {
		if a := &c.Alerts[i]; len(s.spaces[a.Space]) == 0 {
			return *notFound("space", a.Space)
		}
	}

	all := slices.Clone(s.alerts) // snapshots share the list
	for _, next := range c.Alerts {
		i := slices.IndexFunc(all, func(a Alert) bool { return a.Key == next.Key && a.Since == next.Since })
		if i < 0 {
			all = append(all, next)
		} else {
			next.Muting = all[i].Muting // a person may have acted since the proposer read the alert
			all[i] = next
		}
	}
	lists.SortBy(all, func(a Alert) int64 { return a.Since })
	all = withoutOldAlerts(all)

	if slices.Equal(all, s.alerts) {
		return Configured{Duplicate: true}
	}
	s.beginWrite()
	s.alerts = all
	return Configured{}
}

// MuteAlert acknowledges, silences or reopens an alert that has not ended. It is idempotent. Result: Configured.
type MuteAlert struct {
	Key    string `cbor:"1,keyasint"`
	Since  int64  `cbor:"2,keyasint"`
	Muting Muting `cbor:"3,keyasint"`
}

func (s *State) muteAlert(c *MuteAlert) Event {
	if r := checkAuthorAndReason(c.Muting.Author, c.Muting.Reason); r != nil {
		return *r
	}
	i := slices.IndexFunc(s.alerts, func(a Alert) bool { return a.Key == c.Key && a.Since == c.Since })
	if i < 0 || !s.alerts[i].IsOpen() {
		return *refused(Conflict, "alert", "the alert has ended")
	}

	next := c.Muting
	if last := s.alerts[i].Muting; last != nil {
		next.At = last.At
		if next == *last {
			return Configured{Duplicate: true}
		}
	}

	s.beginWrite()
	next.At = s.logTime
	s.alerts = slices.Clone(s.alerts) // snapshots share the list
	s.alerts[i].Muting = &next
	return Configured{}
}

func withoutOldAlerts(all []Alert) (kept []Alert) {
	ended := map[string]int{}
	for _, a := range slices.Backward(all) {
		if !a.IsOpen() {
			ended[a.Space]++
		}
		if a.IsOpen() || ended[a.Space] <= maxEndedAlerts {
			kept = append(kept, a)
		}
	}
	slices.Reverse(kept)
	return kept
}

// Alerts returns the open and the ended alerts, in the order in which they began. The slice must not be modified.
func (s *State) Alerts() []Alert { return slices.Clip(s.alerts) }

// hidesAlert reports whether a partial state leaves out anything that an alert concerns.
func (s *State) hidesAlert(a Alert) bool {
	return s.Hides(SpaceKind, a.Space) || s.Hides(ModelKind, a.ModelLine) || s.Hides(DatasetKind, a.Dataset)
}

func (b *builder) addAlert(a *Alert) error {
	if b.s.version < Alerting || len(b.s.spaces[a.Space]) == 0 {
		return fmt.Errorf("the alert %q is malformed", a.Key)
	}
	b.s.alerts = append(b.s.alerts, *a)
	return nil
}
