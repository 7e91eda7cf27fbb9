package state

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"
	"testing"

	"hone/loop"
	"hone/loop/decide"
	"hone/loop/evidence"
	"hone/loop/sample"
	"hone/loop/space"
)

// Unless a helper takes a name, it uses the space "lab", the policy "plain", the campaign "c" and the model line "net".

// States.

// prepared returns a state with the space, the policy and the campaign, which has no round yet.
func prepared(t testing.TB, samples uint64, rounds, maxAttempts int) *State {
	t.Helper()
	c := testCampaign("c", samples, rounds)
	c.MaxAttempts = maxAttempts
	return preparedWith(t, c)
}

// rememberedKeys is the size of a generation of idempotency keys in a prepared state.
const rememberedKeys = 4

func preparedWith(t testing.TB, c loop.Campaign) *State {
	t.Helper()
	s := newSized("cluster", rememberedKeys)
	for _, command := range preparation(c) {
		mustAccept(t, s, command)
	}
	return s
}

// withOpenRound returns a state whose campaign has one round, which is open and fully reserved.
func withOpenRound(t testing.TB, samples uint64, maxAttempts int) *State {
	t.Helper()
	s := prepared(t, samples, 1, maxAttempts)
	mustApply[RoundOpened](t, s, firstRound(samples, samples))
	return s
}

// inFirstOfThreeRounds returns a state whose campaign of 12 samples has opened and reserved its first 4.
func inFirstOfThreeRounds(t testing.TB) *State {
	t.Helper()
	s := prepared(t, 12, 3, 3)
	mustApply[RoundOpened](t, s, firstRound(4, 4))
	return s
}

// atVersion returns a prepared state in which an encoding version is active.
func atVersion(t testing.TB, version int) *State {
	t.Helper()
	s := prepared(t, 10, 1, 1)
	mustApply[VersionRaised](t, s, raise(version))
	return s
}

// restored returns the state that results from restoring a snapshot, and checks that its digest is the same (C23, I6).
func restored(t failer, s *State) *State {
	t.Helper()
	replica, err := Restore(bytes.NewReader(snapshotOf(t, s)))
	wantNoError(t, err)
	wantEqual(t, "digest after a restore (C23, I6)", replica.Digest(), s.Digest())
	return replica
}

// andRestored returns the state and a restored copy, for checks that must hold on both.
func andRestored(t failer, s *State) []*State {
	t.Helper()
	return []*State{s, restored(t, s)}
}

func snapshotOf(t failer, s *State) []byte {
	t.Helper()
	var b bytes.Buffer
	wantNoError(t, s.Snapshot().Encode(&b))
	return b.Bytes()
}

// Applying commands.

// apply encodes commands as one log entry, decodes and applies it, and returns the last command's event.
func apply(t testing.TB, s *State, commands ...Command) Event {
	t.Helper()
	encoded := encodeEntry(t, Entry{At: s.Time() + 1, Commands: commands})
	events := applyChecked(t, s, decodeEntry(t, encoded))
	return events[len(events)-1]
}

// mustApply is apply for an event that must have the type T.
func mustApply[T Event](t testing.TB, s *State, commands ...Command) T {
	t.Helper()
	event := apply(t, s, commands...)
	got, ok := event.(T)
	if !ok {
		t.Fatalf("got %T %+v, want %T", event, event, got)
	}
	return got
}

// mustAccept is apply for a command that must not be rejected.
func mustAccept(t testing.TB, s *State, c Command) {
	t.Helper()
	event := apply(t, s, c)
	if isRefusal(event) {
		t.Fatalf("the command was rejected: %v", event)
	}
}

// applyDirectly skips the encoding and Check, which are slow for large states and commands.
func applyDirectly(s *State, c Command) Event {
	return s.Apply(Entry{Commands: []Command{c}})[0]
}

func isRefusal(e Event) bool {
	_, ok := e.(Refused)
	return ok
}

func encodeEntry(t failer, e Entry) []byte {
	t.Helper()
	encoded, err := e.Encode()
	wantNoError(t, err)
	return encoded
}

func decodeEntry(t failer, encoded []byte) Entry {
	t.Helper()
	e, err := DecodeEntry(encoded)
	wantNoError(t, err)
	return e
}

// Values.

// These exceed their limits by one byte.
var (
	tooLongAuthor = strings.Repeat("a", 129)
	tooLongReason = strings.Repeat("a", 1025)
)

// object returns a lake object whose digest is derived from its content.
func object(kind string, epoch int, content string, rows int) loop.Object {
	digest := digestOf(content)
	digits := hex.EncodeToString(digest[:])
	return loop.Object{
		Key:    fmt.Sprintf("%s/%d/%s/%s.bin", kind, epoch, digits[:2], digits),
		Digest: digest,
		Bytes:  100,
		Rows:   int64(rows),
	}
}

func digestOf(content string) loop.Digest { return sha256.Sum256([]byte(content)) }

var uniqueCounter int

// unique returns a string that no other call returns.
func unique(prefix string) string {
	uniqueCounter++
	return fmt.Sprint(prefix, uniqueCounter)
}

func testSpace(name string) loop.Space {
	light := loop.Factor{
		Name:   "light",
		Kind:   space.Categorical,
		Levels: []loop.Level{{Name: "low", Target: .25}, {Name: "high", Target: .75}},
	}
	return loop.Space{Name: name, Factors: []loop.Factor{light}}
}

func testCampaign(name string, samples uint64, rounds int) loop.Campaign {
	return loop.Campaign{
		Name:        name,
		Space:       "lab",
		Policy:      "plain",
		Generator:   "shapes",
		Seed:        7,
		Samples:     samples,
		Rounds:      rounds,
		LearnFrom:   []loop.LearnFrom{{ModelLine: "net"}},
		UnitSize:    4,
		MaxAttempts: 3,
		Advance:     loop.AdvanceSealed,
		Decide:      loop.DecideAuto,
	}
}

// testRound returns a round with one training component per quota.
func testRound(campaign string, number int, quotas ...uint64) loop.Round {
	r := loop.Round{
		Campaign:      campaign,
		Number:        number,
		Seed:          7,
		SpaceVersion:  1,
		PolicyVersion: 1,
		Strategy:      decide.StrategyUniform,
	}
	for i, quota := range quotas {
		r.Components = append(r.Components, space.Component{Number: i, Over: space.OverBase, Quota: quota})
	}
	return r
}

func unitOf(round, component, attempt, first, count int) loop.Unit {
	return loop.Unit{
		Campaign:  "c",
		Round:     round,
		Component: component,
		Attempt:   attempt,
		First:     uint64(first),
		Count:     count,
	}
}

// unit returns a unit of the first round's first component, at the first attempt.
func unit(first, count int) loop.Unit { return unitOf(1, 0, 0, first, count) }

// retry returns a unit of the first round's first component, at a given attempt.
func retry(attempt, first, count int) loop.Unit { return unitOf(1, 0, attempt, first, count) }

// sampleName names a sample of the first round's first component.
func sampleName(index, attempt int) loop.Name {
	return loop.Name{Round: 1, Index: uint64(index), Attempt: attempt}
}

// Commands.

// preparation returns the commands that create the space, the policy and the given campaigns.
func preparation(campaigns ...loop.Campaign) []Command {
	policy := decide.Policy{Name: "plain", Strategy: decide.StrategyUniform}
	commands := []Command{
		{PutSpace: &PutSpace{Space: testSpace("lab"), Document: "name: lab"}},
		{PutPolicy: &PutPolicy{Policy: policy, Document: "name: plain"}},
	}
	for _, c := range campaigns {
		commands = append(commands, createCampaign(c))
	}
	return commands
}

func putSpace(name, owner string) Command {
	space := testSpace(name)
	space.Owner = owner
	return Command{PutSpace: &PutSpace{Space: space}}
}

func putPolicy(name string, floor float64) Command {
	return Command{PutPolicy: &PutPolicy{
		Policy:   decide.Policy{Name: name, Strategy: decide.StrategyUniform, Floor: floor},
		Document: "name: " + name,
		Author:   "bob",
		Reason:   "night shift",
	}}
}

func createCampaign(c loop.Campaign) Command {
	return Command{CreateCampaign: &CreateCampaign{
		Campaign:      c,
		SpaceVersion:  1,
		PolicyVersion: 1,
		Document:      "name: " + c.Name,
	}}
}

func openRound(r loop.Round, cuts, reserve []uint64) Command {
	return Command{OpenRound: &OpenRound{
		Round:           r,
		Previous:        r.Number - 1,
		CampaignVersion: 1,
		SpaceVersion:    1,
		PolicyVersion:   1,
		Cuts:            cuts,
		FirstReserve:    reserve,
	}}
}

func firstRound(quota, reserve uint64) Command {
	return openRound(testRound("c", 1, quota), nil, []uint64{reserve})
}

// secondRound opens a round of one component, and cuts the quota of the first round's only component.
func secondRound(quota, cut, reserve uint64) Command {
	return openRound(testRound("c", 2, quota), []uint64{cut}, []uint64{reserve})
}

// delivered returns the commit of units whose samples all passed the gates.
func delivered(units ...loop.Unit) Command {
	c := &Commit{}
	rows := 0
	for _, u := range units {
		d := Delivered{Worker: "w", Unit: u, Accepted: FirstOffsets(u.Count), FirstRow: uint32(rows)}
		c.Deliveries = append(c.Deliveries, d)
		rows += u.Count
	}

	c.Samples = new(object("parts", 1, unique("samples"), rows))
	c.Packs = []loop.Object{object("packs", 1, unique("pack"), rows)}
	return Command{Commit: c}
}

// rejectedUnit returns the commit of a unit whose samples were all rejected.
func rejectedUnit(u loop.Unit) Command {
	d := Delivered{Worker: "w", Unit: u}
	for i := range u.Count {
		d.Rejected = append(d.Rejected, Rejected{Offset: uint16(i), Gate: "blank", Reason: "one colour"})
	}

	verdicts := object("parts", 1, unique("verdicts"), u.Count)
	return Command{Commit: &Commit{Deliveries: []Delivered{d}, Verdicts: &verdicts}}
}

// extension raises the number of reserved indices of a round's first component.
func extension(round int, reserved uint64) Command {
	return Command{Commit: &Commit{Extensions: []Extension{{Campaign: "c", Round: round, Reserved: reserved}}}}
}

// post appends outcomes of net@1.
func post(key, body string, rows int) Command { return postTo("1", key, body, rows) }

func postTo(version, key, body string, rows int) Command {
	p := loop.Post{Space: "lab", ModelLine: "net", Version: version, Key: key, Body: digestOf(body)}
	return Command{Append: &Append{
		Posts: []Posted{{Post: p, Rows: uint32(rows)}},
		Part:  object("parts", 1, unique("outcomes"), rows),
	}}
}

// mustPost applies a command with one post, and returns that post's result.
func mustPost(t testing.TB, s *State, c Command) PostResult {
	t.Helper()
	return mustApply[Appended](t, s, c).Posts[0]
}

func seal(version string, rows uint64) Command {
	return Command{SealModel: &SealModel{Line: "net", Version: version, Rows: rows}}
}

// publish publishes the campaign's committed training samples as of the current sequence.
func publish(s *State, name string, version int) Command {
	return publishAsOf(s, name, version, s.Sequence())
}

func publishAsOf(s *State, name string, version int, sequence uint64) Command {
	selection := s.Select("c", sample.Train, 1, 100)
	rows := int(Count(selection))
	content := fmt.Sprint(name, version, sequence)
	return Command{Publish: &Publish{
		Name:           name,
		ExpectedLatest: version - 1,
		Version:        version,
		Campaign:       "c",
		Sequence:       sequence,
		Selection:      selection,
		Manifest:       object("manifests", 1, content, rows),
		Addresses:      object("manifests", 1, content+"a", rows),
		Packs:          []string{object("packs", 1, "p", 1).Key},
	}}
}

// importOf imports evaluation samples, with one part for each number of rows. It lists one of its two packs twice.
func importOf(name string, latest int, content string, rows ...int) Command {
	c := &Import{
		Name:           name,
		ExpectedLatest: latest,
		Space:          "lab",
		Domain:         sample.Evaluation,
		Origin:         evidence.Real,
		Content:        digestOf(content),
	}
	total := 0
	for i, n := range rows {
		c.Samples = append(c.Samples, object("parts", 1, fmt.Sprint(content, i), n))
		total += n
	}

	versioned := fmt.Sprint(content, latest)
	c.Manifest = object("manifests", 1, versioned, total)
	c.Addresses = object("manifests", 1, versioned+"a", total)
	sharedPack := object("packs", 1, "p", 1).Key
	c.Packs = []string{sharedPack, object("packs", 1, versioned, 1).Key, sharedPack}
	return Command{Import: c}
}

func revoke(reference uint64, row uint32, name loop.Name) Command {
	sample := RevokedSample{Campaign: "c", Name: name, Reference: reference, Row: row}
	return Command{Revoke: &Revoke{Samples: []RevokedSample{sample}}}
}

func steer(to CampaignState, author, reason string) Command {
	return Command{SteerCampaign: &SteerCampaign{Campaign: "c", To: to, Author: author, Reason: reason}}
}

func extend(samples uint64, rounds, version int) Command {
	return Command{ExtendCampaign: &ExtendCampaign{Campaign: "c", Version: version, Samples: samples, Rounds: rounds}}
}

func giveUp(campaign string) Command { return Command{GiveUp: &GiveUp{Campaign: campaign}} }

func closeEpoch(epoch uint64) Command { return Command{RaiseEpoch: &RaiseEpoch{Closes: epoch}} }

func raise(version int) Command { return Command{RaiseVersion: &RaiseVersion{To: version}} }

// Reading the state.

func campaignOf(t failer, s *State) Campaign {
	t.Helper()
	c, ok := s.Campaign("c")
	wantEqual(t, "the campaign exists", ok, true)
	return c
}

func roundOf(t failer, s *State, number int) Round {
	t.Helper()
	r, ok := s.Round("c", number)
	wantEqual(t, "the round exists", ok, true)
	return r
}

func datasetOf(t failer, s *State, name string, version int) DatasetVersion {
	t.Helper()
	v, ok := s.Dataset(name, version)
	wantEqual(t, "the dataset version exists", ok, true)
	return v
}

func modelOf(t failer, s *State, version string) ModelVersion {
	t.Helper()
	v, ok := s.Model("net", version)
	wantEqual(t, "the model version exists", ok, true)
	return v
}

func partAt(t failer, s *State, reference uint64) loop.Part {
	t.Helper()
	part, ok := s.Part(reference)
	wantEqual(t, "the part exists", ok, true)
	return part
}

// openUnits returns up to limit units of the open indices of the first round's first component.
func openUnits(s *State, limit int) []loop.Unit { return s.OpenRuns("c", 1, sample.Train, 0, 0, limit) }

func nextUnit(s *State) loop.Unit { return openUnits(s, 1)[0] }

// digestWithoutTime ignores the time of the last entry, which even a rejected command advances.
func digestWithoutTime(s *State) loop.Digest {
	last := s.logTime
	s.logTime = 0
	defer func() { s.logTime = last }()
	return s.Digest()
}

// visibleRows counts the rows of a kind that a view built from the catalogue would show. Replaced parts need no
// handling, because they have left the catalogue.
func visibleRows(s *State, kind loop.PartKind) int {
	rows := map[uint64]int64{}
	voidRows := map[uint64]map[uint32]bool{}
	for _, c := range s.Changes(0, 1<<30) {
		part := partOf(&c)
		switch {
		case part != nil && part.Kind == kind:
			rows[c.Sequence] = part.Object.Rows
			voidRows[c.Sequence] = map[uint32]bool{}
			markVoid(voidRows[c.Sequence], part.Void)
		case c.Void != nil && voidRows[c.Void.Reference] != nil:
			markVoid(voidRows[c.Void.Reference], c.Void.Rows)
		}
	}

	total := 0
	for reference, n := range rows {
		total += int(n) - len(voidRows[reference])
	}
	return total
}

func markVoid(void map[uint32]bool, rows []uint32) {
	for _, row := range rows {
		void[row] = true
	}
}
