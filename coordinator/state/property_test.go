package state

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"hone/loop"
	"hone/tests/long"
)

// I2, I3, I5, I6, I7, I8, C1 to C4, C8, C10, C11, C13, C15, C20 to C24 and C26.
func TestStateAgreesWithTheReferenceModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := newMachine(t)

		t.Repeat(m.actions())
	})
}

// The gates reject most samples, so that campaigns are halted.
func TestHaltsAgreeWithTheReferenceModel(t *testing.T) {
	long.Medium(t)
	rapid.Check(t, func(t *rapid.T) {
		m := newMachineAt(t, Halting)
		m.rejectsMost = true

		t.Repeat(m.actionsWithout("post", "seal", "repeat", "import", "tune", "revoke", "revoke 2", "nodes"))
	})
}

// unrelatedToSamples are the actions that the tests of duplicates and reviews omit, so that they commit more samples.
var unrelatedToSamples = []string{
	"post", "seal", "repeat", "import", "tune", "revoke 2", "nodes", "adopt", "agree", "worker", "gate",
}

// C28: duplicates count as rejections, and no unchecked sample is published.
func TestDeduplicationAgreesWithTheReferenceModel(t *testing.T) {
	long.Medium(t)
	rapid.Check(t, func(t *rapid.T) {
		m := newMachineAt(t, Scoring)
		m.fingerprints = true
		actions := m.actionsWithout(unrelatedToSamples...)
		actions["deduplicate"] = m.proposeDeduplication
		actions["deduplicate 2"] = m.proposeDeduplication

		t.Repeat(actions)
	})
}

// C32: verdicts are atomic with their withdrawals, are idempotent, and survive snapshots.
func TestReviewsAgreeWithTheReferenceModel(t *testing.T) {
	long.Medium(t)
	rapid.Check(t, func(t *rapid.T) {
		m := newMachineAt(t, Reviewing)
		actions := m.actionsWithout(unrelatedToSamples...)
		actions["review"] = m.proposeReview
		actions["review 2"] = m.proposeReview
		actions["review 3"] = m.proposeReview

		t.Repeat(actions)
	})
}

func TestAssetsAgreeWithTheReferenceModel(t *testing.T) {
	long.Medium(t)
	rapid.Check(t, func(t *rapid.T) {
		m := newMachineAt(t, Scoring)

		t.Repeat(actionSet{
			"":         m.checkInvariants,
			"assets":   m.proposeAssetChange,
			"post":     m.proposePosts,
			"entry":    m.applyInFlight,
			"snapshot": m.takeSnapshot,
		})
	})
}

func TestBudgetsAndWebhooksAgreeWithTheReferenceModel(t *testing.T) {
	long.Medium(t)
	rapid.Check(t, func(t *rapid.T) {
		m := newMachineAt(t, Budgeting)

		t.Repeat(actionSet{
			"":          m.checkInvariants,
			"configure": m.proposeConfiguration,
			"entry":     m.applyInFlight,
			"snapshot":  m.takeSnapshot,
		})
	})
}

// C14, C35, C36: readings count once in any order, and neither an erasure nor the deletion of a campaign refunds them.
func TestSpendingAgreesWithTheReferenceModel(t *testing.T) {
	long.Medium(t)
	rapid.Check(t, func(t *rapid.T) {
		m := newMachineAt(t, LatestVersion)
		m.proposeRound(t)
		m.applyInFlight(t)

		t.Repeat(actionSet{
			"": func(t *rapid.T) {
				m.checkInvariants(t)
				m.checkSpending(t)
			},
			"open round": m.proposeRound,
			"rule":       m.proposeRuling,
			"work":       m.commitAtOnce,
			"work 2":     m.commitAtOnce,
			"spend":      m.proposeReading,
			"spend 2":    m.proposeReading,
			"erase":      m.proposeErasure,
			"erase 2":    m.proposeErasure,
			"revoke":     m.proposeRevoke,
			"configure":  m.proposeConfiguration,
			"entry":      m.applyInFlight,
			"entry 2":    m.applyInFlight,
			"entry 3":    m.applyInFlight,
			"snapshot":   m.takeSnapshot,
		})

		m.deleteCampaignAndResendReadings(t)
		m.checkSpending(t)
	})
}

// deleteCampaignAndResendReadings changes only the replica. The reference model cannot delete a campaign, so afterwards
// only the spending can be compared.
func (m *machine) deleteCampaignAndResendReadings(t *rapid.T) {
	remove := &Delete{ID: "campaign", Kind: DeleteCampaign, Name: "a", Reason: "done"}
	for _, r := range m.model.sampleRows() {
		if r.campaign == "a" && !r.void {
			remove.Rows = append(remove.Rows, DeletedRows{Reference: r.reference, Rows: IndicesOf(uint64(r.row))})
		}
	}
	late := reading("late", "a", 1, 3)

	events := m.replica.Apply(Entry{Commands: []Command{
		{SteerCampaign: &SteerCampaign{Campaign: "a", To: Closed}},
		giveUp("a"),
		{Delete: remove},
		account(append([]Meter{late}, m.model.readings...)...),
	}})
	if _, ok := events[2].(Deleted); !ok {
		t.Fatalf("got %s, want the campaign to be deleted", formatEvent(events[2]))
	}

	m.model.readings = append(m.model.readings, late)
	m.replica = restored(t, m.replica)
}

// machine applies the same commands to a State, to a replica that is sometimes restored from a snapshot, and to the
// reference model. The commands reach the log late, out of order, repeatedly, several in one entry, or never.
type machine struct {
	state, replica *State
	model          *referenceModel
	campaigns      []loop.Campaign

	inFlight []Command
	// proposed counts the proposed commands, and makes their contents unique.
	proposed int
	// lake holds the samples of every part that was ever proposed, by key and row.
	lake map[string]map[uint32]sampleID
	// meters holds the workers' latest readings.
	meters map[meterID]Meter

	snapshot       *Snapshot
	snapshotDigest loop.Digest // as of when the snapshot was taken

	// rejectsMost makes the gates reject most samples.
	rejectsMost bool
	// fingerprints makes accepted samples await the check for duplicates.
	fingerprints bool
}

type meterID struct{ process, campaign string }

// newMachine returns a machine with the campaigns "a", which has evaluation samples, and "b", whose rounds need
// approval.
func newMachine(t *rapid.T) *machine {
	const keysPerGeneration = 3

	a := testCampaign("a", 7, 3)
	a.Evaluation.Target = 1
	a.Evaluation.Probe = 1
	a.MaxAttempts = 2
	b := testCampaign("b", 3, 2)
	b.Decide = loop.DecidePropose

	m := &machine{
		state:     newSized("cluster", keysPerGeneration),
		replica:   newSized("cluster", keysPerGeneration),
		model:     newReferenceModel(keysPerGeneration, a, b),
		campaigns: []loop.Campaign{a, b},
		lake:      map[string]map[uint32]sampleID{},
		meters:    map[meterID]Meter{},
	}
	for _, s := range []*State{m.state, m.replica} {
		wantNoRefusals(t, s.Apply(Entry{At: 1, Commands: preparation(a, b)}))
	}
	return m
}

func newMachineAt(t *rapid.T, version int) *machine {
	m := newMachine(t)
	m.applyNow(t, raise(version))
	return m
}

// actionSet is the argument of rapid's Repeat, which runs the action "" after every other one. An action is listed
// several times to make it more frequent. Repeat draws from the sorted names, so renaming one changes what a seed does.
type actionSet = map[string]func(*rapid.T)

func (m *machine) actions() actionSet {
	return actionSet{
		"":           m.checkInvariants,
		"open round": m.proposeRound,
		"deliver":    m.proposeCommit,
		"work":       m.commitAtOnce,
		"work 2":     m.commitAtOnce,
		"work 3":     m.commitAtOnce,
		"post":       m.proposePosts,
		"seal":       m.proposeSeal,
		"repeat":     m.proposeVoidOutcomes,
		"publish":    m.proposePublish,
		"import":     m.proposeImport,
		"revoke":     m.proposeRevoke,
		"revoke 2":   m.proposeRevoke,
		"rule":       m.proposeRuling,
		"rule 2":     m.proposeRuling,
		"steer":      m.steerAtOnce,
		"extend":     m.proposeExtendCampaign,
		"tune":       m.proposePolicy,
		"adopt":      m.proposeAdoption,
		"gate":       m.proposeGates,
		"agree":      m.proposeTerms,
		"give up":    m.proposeGiveUp,
		"access":     m.proposeAccessChange,
		"nodes":      m.proposeNodeChange,
		"worker":     m.proposeWorkerChange,
		"entry":      m.applyInFlight,
		"entry 2":    m.applyInFlight,
		"entry 3":    m.applyInFlight,
		"snapshot":   m.takeSnapshot,
	}
}

func (m *machine) actionsWithout(names ...string) actionSet {
	actions := m.actions()
	for _, name := range names {
		delete(actions, name)
	}
	return actions
}

func (m *machine) propose(c Command) {
	m.inFlight = append(m.inFlight, c)
	m.proposed++
}

// applyInFlight applies an entry of commands in flight, in any order. Some stay in flight, to be applied again.
func (m *machine) applyInFlight(t *rapid.T) {
	if len(m.inFlight) == 0 {
		t.Skip("no command is in flight")
	}

	e := Entry{At: int64(drawInt(t, "at", 0, 1000))}
	for range drawInt(t, "commands", 1, 3) {
		if len(m.inFlight) == 0 {
			break
		}
		i := drawInt(t, "command", 0, len(m.inFlight)-1)
		e.Commands = append(e.Commands, m.inFlight[i])
		duplicated := oneIn(t, "duplicated", 3)
		if !duplicated {
			m.inFlight = slices.Delete(m.inFlight, i, i+1)
		}
	}
	m.applyEntry(t, e)
}

// takeSnapshot takes a snapshot, and sometimes restores the replica from it.
func (m *machine) takeSnapshot(t *rapid.T) {
	m.snapshot = m.state.Snapshot()
	m.snapshotDigest = m.state.Digest()
	var encoded bytes.Buffer
	wantNoError(t, m.snapshot.Encode(&encoded))

	restores := drawBool(t, "replica restores")
	if restores {
		replica, err := RestoreUpTo(&encoded, m.state.Version())
		wantNoError(t, err)
		m.replica = replica
	}
}

func (m *machine) applyNow(t *rapid.T, c Command) { m.applyEntry(t, Entry{Commands: []Command{c}}) }

// applyEntry applies an entry to both states and the reference model, and compares their events.
func (m *machine) applyEntry(t *rapid.T, e Entry) {
	encoded := encodeEntry(t, e)
	before := m.state.Time()

	events := applyChecked(t, m.state, decodeEntry(t, encoded)) // only a leader calls Check
	replicaEvents := m.replica.Apply(decodeEntry(t, encoded))

	wantEqual(t, "time (C24)", m.state.Time(), max(before, e.At))
	for i, c := range e.Commands {
		wantEqual(t, "the replica's event (I6)", formatEvent(replicaEvents[i]), formatEvent(events[i]))
		compareEvents(t, events[i], m.model.apply(c))
	}
}

// formatEvent prints an event without the addresses of its errors.
func formatEvent(e Event) string {
	switch e := e.(type) {
	case Refused:
		return e.Error()
	case Appended:
		text := ""
		for _, p := range e.Posts {
			if p.Refused != nil {
				text += p.Refused.Error()
			} else {
				text += fmt.Sprintf("%+v", p)
			}
		}
		return text
	}
	return fmt.Sprintf("%+v", e)
}

// compareEvents compares an event of the state with the reference model's.
func compareEvents(t *rapid.T, got, want Event) {
	if isRefusal(got) != isRefusal(want) {
		t.Fatalf("got %s, want %+v", formatEvent(got), want)
	}

	switch got := got.(type) {
	case Refused: // the reference model gives no reason
	case Appended:
		comparePosts(t, got.Posts, want.(Appended).Posts)
	default:
		wantEqual(t, "event", formatEvent(withoutUnmodelled(got)), formatEvent(want))
	}
}

func comparePosts(t *rapid.T, got, want []PostResult) {
	wantEqual(t, "post results", len(got), len(want))
	for i := range want {
		wantEqual(t, "accepted rows", got[i].Accepted, want[i].Accepted)
		wantEqual(t, "sequence of a post", got[i].Sequence, want[i].Sequence)
		wantEqual(t, "original of a post", got[i].DuplicateOf, want[i].DuplicateOf)
		wantEqual(t, "a post is rejected", got[i].Refused != nil, want[i].Refused != nil)
		if want[i].Refused != nil {
			wantEqual(t, "reason for rejecting a post", got[i].Refused.Reason, want[i].Refused.Reason)
		}
	}
}

// withoutUnmodelled clears the fields of an event that the reference model does not compute.
func withoutUnmodelled(event Event) Event {
	switch e := event.(type) {
	case Deleted:
		e.Deletion = Deletion{Number: e.Number, Sequence: e.Sequence, ID: e.ID}
		return e
	case ModelSealed:
		e.Sequence = 0
		return e
	case Published:
		e.Sequence = 0
		return e
	case Revoked:
		e.Advisories = nil
		return e
	case ReviewsRecorded:
		e.Revoked.Advisories = nil
		return e
	case Committed:
		for i := range e.Halted {
			e.Halted[i].Reason = ""
		}
		return e
	}
	return event
}
