package state

import (
	"errors"
	"fmt"
	"slices"

	"github.com/RoaringBitmap/roaring/v2"

	"hone/internal/errcode"
	"hone/loop"
)

// State is the replicated state. Create one with New or Restore.
type State struct {
	cluster string
	// logTime is the time of the last entry (C24).
	logTime int64
	// epoch is the lake's open epoch (C18).
	epoch uint64
	// tenures lists the latest tenures, oldest first. The slice is replaced, never modified.
	tenures []Tenure
	// version is the active encoding version (C25).
	version int

	spaces      map[string][]SpaceVersion
	policies    map[string][]PolicyVersion
	generators  map[string][]loop.Generator
	classes     map[string][]loop.ObjectClass // by space
	campaigns   map[string]*campaign
	models      map[string]*modelLine
	datasets    map[string][]*DatasetVersion
	labelling   map[string]Labelling // by space
	experiments map[string]*Experiment
	code        []Code  // oldest first; only appended to, or replaced
	alerts      []Alert // oldest first; replaced, never modified
	loops       []Loop  // by name; replaced, never modified
	// changes is the catalogue, in order. Compaction removes the changes that it replaces.
	changes  list[loop.Change]
	keys     idempotencyKeys
	access   access
	auditLog auditLog
	// retention holds the deletions, and what garbage collection must still do for them (C35).
	retention retention
	// nodes are the members of the cluster.
	nodes map[string]Node
	// removedInstances holds the instance IDs of removed nodes, oldest first.
	removedInstances []string

	// budgeting holds the budgets and the webhooks.
	budgeting budgeting

	// workers holds the workers that users have held, drained or released.
	workers map[string]SteeredWorker
	// kronecker and evenAssets keep the flags of a stored RegisterGenerator by generator, for the state's digest.
	kronecker  map[string]bool
	evenAssets map[string]bool
	// holds lists the leader's automatic holds, oldest first. The slice is replaced, never modified.
	holds []Hold

	// generation is incremented by every snapshot. A value of an older generation may be shared with a Snapshot, and is
	// copied before it is modified.
	generation uint64

	// checking is set in the copy on which [State.Check] runs a command.
	checking bool

	// The remaining fields are derived, and not stored in snapshots.

	// sequence is the sequence of the last change, and lastRemoval that of the last compaction or deletion. A view
	// that missed the compacted changes is complete again from lastRemoval on.
	sequence, lastRemoval uint64
	// referenced holds the reference counts of object keys (C18).
	referenced map[string]refCount
	// void holds the rows that do not count, by part reference (C11, C13).
	void map[uint64]*roaring.Bitmap
	// assets indexes the changes that import and withdraw assets (C37).
	assets assetIndex
	// hidden holds the resources that a reader may not see. It is set only in a partial state, a result of VisibleTo.
	hidden map[resource]bool
	// whole is the state of which a partial state is a part.
	whole *State
	// experimentOf has the name of the experiment that names a campaign.
	experimentOf map[string]string
}

// KeysPerGeneration is the size of a generation of idempotency keys: a key is kept until at least that many newer keys
// have been added (C21).
const KeysPerGeneration = 1 << 20

// New returns the empty state of a cluster.
func New(clusterID string) *State { return newSized(clusterID, KeysPerGeneration) }

func newSized(clusterID string, keysPerGeneration int) *State {
	return &State{
		cluster:      clusterID,
		epoch:        1,
		version:      FirstVersion,
		budgeting:    newBudgeting(),
		spaces:       map[string][]SpaceVersion{},
		policies:     map[string][]PolicyVersion{},
		generators:   map[string][]loop.Generator{},
		classes:      map[string][]loop.ObjectClass{},
		campaigns:    map[string]*campaign{},
		access:       newAccess(),
		auditLog:     auditLog{counts: map[string]int{}},
		models:       map[string]*modelLine{},
		datasets:     map[string][]*DatasetVersion{},
		keys:         newKeys(keysPerGeneration),
		nodes:        map[string]Node{},
		workers:      map[string]SteeredWorker{},
		kronecker:    map[string]bool{},
		evenAssets:   map[string]bool{},
		retention:    newRetention(),
		labelling:    map[string]Labelling{},
		experiments:  map[string]*Experiment{},
		experimentOf: map[string]string{},
		referenced:   map[string]refCount{},
		void:         map[uint64]*roaring.Bitmap{},
	}
}

// Apply applies the commands of a log entry in order, and returns one event for each. It retains parts of the entry,
// which the caller must not modify afterwards.
func (s *State) Apply(e Entry) []Event {
	s.logTime = max(s.logTime, e.At)
	events := make([]Event, len(e.Commands))
	for i := range e.Commands {
		events[i] = s.applyClaiming(&e.Commands[i]) // apply, which also assigns a new resource to its owner
		if e.Commands[i].By != nil && tookEffect(events[i]) {
			s.audit(&e.Commands[i], e.Index, events[i])
		}
	}
	return events
}

// apply calls the method for the command's kind.
func (s *State) apply(c *Command) Event {
	if c.fieldsSet() != 1 {
		return *refused(Invalid, "", "a command has exactly one kind")
	}

	switch {
	case c.PutSpace != nil:
		return s.putSpace(c.PutSpace)
	case c.HideSpace != nil:
		return s.hideSpace(c.HideSpace)
	case c.PutPolicy != nil:
		return s.putPolicy(c.PutPolicy)
	case c.CreateCampaign != nil:
		return s.createCampaign(c.CreateCampaign)
	case c.PutCode != nil:
		return s.putCode(c.PutCode)
	case c.ChangeAssets != nil:
		return s.changeAssets(c.ChangeAssets)
	case c.RegisterClasses != nil:
		return s.registerClasses(c.RegisterClasses)
	case c.RegisterGenerator != nil:
		return s.registerGenerator(c.RegisterGenerator)
	case c.OpenRound != nil:
		return s.openRound(c.OpenRound)
	case c.Commit != nil:
		return s.commit(c.Commit)
	case c.Append != nil:
		return s.appendPart(c.Append)
	case c.SealModel != nil:
		return s.sealModel(c.SealModel)
	case c.Publish != nil:
		return s.publish(c.Publish)
	case c.Revoke != nil:
		return s.revoke(c.Revoke)
	case c.Deduplicate != nil:
		return s.deduplicate(c.Deduplicate)
	case c.RecordReviews != nil:
		return s.recordReviews(c.RecordReviews)
	case c.RequestLabels != nil:
		return s.requestLabels(c.RequestLabels)
	case c.RecordLabels != nil:
		return s.recordLabels(c.RecordLabels)
	case c.PutExperiment != nil:
		return s.putExperiment(c.PutExperiment)
	case c.RecordVerdicts != nil:
		return s.recordVerdicts(c.RecordVerdicts)
	case c.SteerCampaign != nil:
		return s.steer(c.SteerCampaign)
	case c.ExtendCampaign != nil:
		return s.extend(c.ExtendCampaign)
	case c.AdoptPolicy != nil:
		return s.adoptPolicy(c.AdoptPolicy)
	case c.RetireDataset != nil:
		return s.retireDataset(c.RetireDataset)
	case c.AdoptSpace != nil:
		return s.adoptSpace(c.AdoptSpace)
	case c.ChangeGates != nil:
		return s.changeGates(c.ChangeGates)
	case c.ChangeKeys != nil:
		return s.changeKeys(c.ChangeKeys)
	case c.ChangeTerms != nil:
		return s.changeTerms(c.ChangeTerms)
	case c.SteerWorker != nil:
		return s.steerWorker(c.SteerWorker)
	case c.HoldWorker != nil:
		return s.holdWorker(c.HoldWorker)
	case c.SetBudget != nil:
		return s.setBudget(c.SetBudget)
	case c.PutWebhook != nil:
		return s.putWebhook(c.PutWebhook)
	case c.Announce != nil:
		return s.announce(c.Announce)
	case c.RecordAlerts != nil:
		return s.recordAlerts(c.RecordAlerts)
	case c.ChangeLoop != nil:
		return s.changeLoop(c.ChangeLoop)
	case c.MuteAlert != nil:
		return s.muteAlert(c.MuteAlert)
	case c.GiveUp != nil:
		return s.giveUp(c.GiveUp)
	case c.Import != nil:
		return s.importDataset(c.Import)
	case c.ProposeRound != nil:
		return s.proposeRound(c.ProposeRound)
	case c.RuleProposal != nil:
		return s.ruleProposal(c.RuleProposal)
	case c.Account != nil:
		return s.account(c.Account)
	case c.Delete != nil:
		return s.delete(c.Delete)
	case c.Purge != nil:
		return s.purge(c.Purge)
	case c.Compact != nil:
		return s.compact(c.Compact)
	case c.UpdateIndex != nil:
		return s.updateIndex(c.UpdateIndex)
	case c.RecordDigest != nil:
		return s.recordDigest(c.RecordDigest)
	case c.VoidOutcomes != nil:
		return s.voidOutcomes(c.VoidOutcomes)
	case c.FinishRank != nil:
		return s.finishRank(c.FinishRank)
	case c.NoteTraining != nil:
		return s.noteTraining(c.NoteTraining)
	case c.ReportTraining != nil:
		return s.reportTraining(c.ReportTraining)
	case c.VisitRound != nil:
		return s.visitRound(c.VisitRound)
	case c.ChooseModel != nil:
		return s.chooseModel(c.ChooseModel)
	case c.TrackDeletion != nil:
		return s.trackDeletion(c.TrackDeletion)
	default:
		return s.applyToCluster(c)
	}
}

// applyToCluster applies a command that concerns the cluster, and not its users' data.
func (s *State) applyToCluster(c *Command) Event {
	switch {
	case c.CreateTokens != nil:
		return s.createTokens(c.CreateTokens)
	case c.EndTokens != nil:
		return s.endTokens(c.EndTokens)
	case c.AssignOwner != nil:
		return s.assignOwner(c.AssignOwner)
	case c.Note != nil:
		return AccessChanged{}
	case c.RegisterNode != nil:
		return s.registerNode(c.RegisterNode)
	case c.ForgetNode != nil:
		return s.forgetNode(c.ForgetNode)
	case c.BeginTenure != nil:
		return s.beginTenure(c.BeginTenure)
	case c.Checkpoint != nil:
		return Checkpointed{}
	case c.RaiseVersion != nil:
		return s.raiseVersion(c.RaiseVersion)
	default:
		return s.raiseEpoch(c.RaiseEpoch)
	}
}

// Cluster returns the cluster's ID.
func (s *State) Cluster() string { return s.cluster }

// Time returns the time of the last log entry, in Unix microseconds (C24).
func (s *State) Time() int64 { return s.logTime }

// refused returns a Refused without a remedy.
func refused(reason Reason, field, format string, args ...any) *Refused {
	return &Refused{Reason: reason, Err: &loop.Error{Field: field, Problem: fmt.Sprintf(format, args...)}}
}

// notFound rejects the name of a missing resource. kind is also the name of the field.
func notFound(kind, name string) *Refused {
	return refused(NotFound, kind, "there is no %s %q", kind, name)
}

func (r *Refused) remedy(remedy string) *Refused {
	r.Err.Remedy = remedy
	return r
}

func (r *Refused) withCode(code errcode.Code) *Refused {
	r.Code = code
	return r
}

// nameTaken marks a conflict that another name would avoid.
func (r *Refused) nameTaken() *Refused { return r.remedy(anotherName).withCode(errcode.NameTaken) }

// invalid wraps a validation error from package loop.
func invalid(err error) *Refused {
	if cause, ok := errors.AsType[*loop.Error](err); ok {
		return &Refused{Reason: Invalid, Err: cause}
	}
	return refused(Invalid, "", "%v", err)
}

// invariant panics unless holds is true, because continuing would make replicas diverge or miscount. Only a bug in this
// package can break an invariant.
func invariant(holds bool, format string, args ...any) {
	if !holds {
		panic("state: broken invariant: " + fmt.Sprintf(format, args...))
	}
}

// checkable lists the commands that call [State.beginWrite] before their first write. Deletions have
// [State.CheckDelete].
var checkable = []string{
	"PutSpace", "HideSpace", "PutPolicy", "CreateCampaign", "ChangeAssets", "RegisterClasses", "PutCode",
	"SealModel", "Publish", "Revoke", "RecordReviews",
	"SteerCampaign", "ExtendCampaign", "AdoptPolicy", "AdoptSpace",
	"RetireDataset", "ChangeGates", "ChangeTerms", "ChangeKeys", "SteerWorker",
	"SetBudget", "PutWebhook", "MuteAlert", "Import", "ProposeRound", "RuleProposal",
	"CreateTokens", "EndTokens", "AssignOwner", "RegisterNode",
	"VoidOutcomes", "FinishRank", "NoteTraining", "RequestLabels", "RecordLabels", "PutExperiment", "ChangeLoop",
	"ReportTraining", "VisitRound", "ChooseModel",
}

// checksPassed is the panic that ends a [State.Check]. A panic lets Check share the code of Apply, without a dry-run
// branch in every command.
type checksPassed struct{}

// beginWrite marks the point at which a command has passed its checks, and begins to write.
func (s *State) beginWrite() {
	if s.checking {
		panic(checksPassed{})
	}
}

// Check returns the event with which Apply would reject a client's command at the time now, or nil. The leader then
// responds without a log entry (C33). Check runs the code of Apply up to its first write, so it only reads the state.
func (s *State) Check(c *Command, now int64) Event {
	// Only posts (Append) and the checkable commands of API requests are checked. By.Command names the command's kind.
	if c.Append == nil && (c.By == nil || !slices.Contains(checkable, c.By.Command)) {
		return nil
	}

	defer func() {
		if p := recover(); p != nil && p != (checksPassed{}) {
			panic(p)
		}
	}()

	dryRun := *s
	dryRun.checking = true
	dryRun.logTime = max(s.logTime, now)

	switch e := dryRun.applyClaiming(c).(type) {
	case Refused:
		return e
	case Appended: // no post was accepted, or beginWrite would have ended the check; a duplicate is no rejection
		if !slices.ContainsFunc(e.Posts, func(a PostResult) bool { return a.Refused == nil }) {
			return e
		}
	}
	return nil
}

// Redact returns the rejection of a command for a client who sees only the partial state s (C39). It checks the command
// again on s, so the message cannot quote anything else. reason is why the whole state has rejected the command.
func (s *State) Redact(c *Command, reason Reason, now int64) Refused {
	var shown *Refused
	if c.Delete != nil {
		_, shown = s.CheckDelete(c.Delete)
	} else if r, ok := s.Check(c, now).(Refused); ok {
		shown = &r
	}

	// A command that is stale only in s would be retried for ever.
	if shown != nil && (shown.Reason != Stale || reason == Stale) {
		return *shown
	}
	return *refused(Conflict, "name", "a private resource has this name, or depends on this resource").
		nameTaken().remedy(anotherName + ", or ask an operator")
}
