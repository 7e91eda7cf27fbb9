package state

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"hone/loop"
	"hone/loop/decide"
	"hone/loop/evidence"
	"hone/loop/space"
)

// The encoding versions of log entries and snapshots (C25). Each constant names a feature, and is the version that
// added it, so several have the same value. A cluster starts at FirstVersion, and activates a later version once all
// its nodes support it. A field or command that older builds do not know requires a new version, which
// [Command.RequiredVersion] must report. Add a constant for a new feature, and name its fields in the comment.
const (
	FirstVersion = 1
	// metering adds cost accounting and compaction.
	metering = 2
	// PacksInLake publishes dataset versions without listing their packs, of which a large version has a million.
	PacksInLake = 3
	// RepeatedOutcomes adds deduplication of reposted outcomes, and a model version's ranks and partial evaluation
	// sets.
	RepeatedOutcomes = 4
	// Halting adds the automatic pause of a campaign whose gates reject everything, gate changes, worker holds, and
	// campaign priorities, deadlines, settings and FollowTarget, and the loading time in meters.
	Halting = 4
	// Observing adds observations, and campaigns that follow a changed target.
	Observing = 4
	// Mixing adds mixed, owned and retired dataset versions, reasons for withdrawing samples, and the datasets that a
	// model version was trained on.
	Mixing = 4
	// Scoring adds sample scores, tilts, later revisions of the decision procedure, and Budget.Hold.
	Scoring = 5
	// Deduplicating adds the fingerprints of samples, and the rejection of duplicates.
	Deduplicating = 5
	// Reviewing adds reviewers' verdicts, kept rejected samples, and policies that require sign-off.
	Reviewing = 5
	// Revising adds the publishing of replacements for withdrawn samples, pinned generator versions, and numbered
	// object classes.
	Revising = 5
	// Calibrating adds the parameters, references and false-rejection budget of gates.
	Calibrating = 5
	// Authenticating adds tokens, owners and the audit log.
	Authenticating = 5
	// Usage adds the usage that generators and gates report, and its prices.
	Usage = 5
	// Varying adds settings by split and slice, and factors that a campaign holds fixed.
	Varying = 5
	// Budgeting adds budgets, the ledger of monthly spending, and webhooks.
	Budgeting = 5
	// SharingNames adds factors and derived labels with the name of a built-in column.
	SharingNames = 5
	// AssetCatalogue adds assets, factors that draw them, and the licences that a campaign forbids.
	AssetCatalogue = 5
	// GatePool adds gate machines: their holds, and their names in rows.
	GatePool = 5
	// Deltas adds dataset versions that are stored as their difference from an earlier one.
	Deltas = 5
	// Deleting adds deletions, erasures and their purging.
	Deleting = 5
	// Auditing adds protected datasets, the audits of dataset versions, and the withholding of versions.
	Auditing = 5
	// TiltingByGates adds campaigns that a gate's scores tilt.
	TiltingByGates = 6
	// SigningOn adds the tokens of people, and signed-out sessions.
	SigningOn = 6
	// Claiming adds claims that are part of a command, the names that a campaign reserves besides NAME and NAME.eval,
	// and an audit log that is numbered and limited per author.
	Claiming = 6
	// Privacy adds private spaces.
	Privacy = 6
	// ErasingEverywhere adds the deletion of assets and of gates' reasons, and the purge of unused samples.
	ErasingEverywhere = 6
	// PublishingUnderReview adds revisions that are deltas of the revised version, and versions that do not wait for
	// the replacements of rejected samples.
	PublishingUnderReview = 6
	// KeepingProvenance adds the generator versions and gates of revoked samples.
	KeepingProvenance = 6
	// RewordedHalts says "rejected" in the reason for a halt.
	RewordedHalts = 6
	// Accumulating adds the tilt that accumulates over rounds, its shapes, Budget.WholeBins, and the key tilt of
	// factors.
	Accumulating = 7
	// Searching adds campaigns whose first rounds stay out of the training set.
	Searching = 7
	// Tenures adds the tenures of leaders.
	Tenures = 7
	// UnfinishedDeletions adds the list of begun deletions, and purges that leave out damaged packs.
	UnfinishedDeletions = 7
	// Objectives adds the objectives of policies, and the schedule easy-to-hard.
	Objectives = 7
	// Criteria adds the key verdict of tasks, and with it outcomes without the column correct.
	Criteria = 7
	// TracingSpaces adds the spaces that model versions, deletions and audit entries concern.
	TracingSpaces = 7
	// StoringLabels adds label requests, labels and their erasure.
	StoringLabels = 7
	// Camera adds the key camera of factors.
	Camera = 8
	// BalancedQuotas adds Budget.Deficits and Budget.TargetQuotas.
	BalancedQuotas = 8
	// FactorLimits adds the key limits of factors.
	FactorLimits = 8
	// IntegerFactors adds Factor.Integer.
	IntegerFactors = 8
	// AdvancingWithoutModels adds the value published of Campaign.Advance. An older leader would wait for a model.
	AdvancingWithoutModels = 8
	// TrainingConditions adds the planned seeds and the overlapping evaluation sets of a model version.
	TrainingConditions = 8
	// SharedSelections adds [Shared] to commands and snapshots.
	SharedSelections = 8
	// ProtectingLabels adds the stated author of a label, Deletion.Labels, and the space that requests reserve.
	ProtectingLabels = 8
	// KroneckerDraws adds the KroneckerStart of budgets and components.
	KroneckerDraws = 8
	// CodedNotes adds the CodedNotes of budgets, rounds and canaries.
	CodedNotes = 8
	// KeepingZeroShares adds Budget.KeepZeroShares.
	KeepingZeroShares = 9
	// WorkerSupport adds RegisterGenerator.Kronecker.
	WorkerSupport = 9
	// ChoosingDraws adds Campaign.Draws.
	ChoosingDraws = 9
	// CameraPrivacy rejects a camera's space that contradicts the owner or the privacy of its base.
	CameraPrivacy = 9
	// Experiments adds PutExperiment, RecordVerdicts, and the records of experiments in snapshots.
	Experiments = 9
	// TiltStrength adds Policy.TiltStrength.
	TiltStrength = 9
	// Blocks adds the Block of campaigns, budgets and rounds.
	Blocks = 9
	// FollowingFailures adds Budget.FollowFailures, Policy.Failures and Reason.Class.
	FollowingFailures = 9
	// ProtectLabels adds Budget.ProtectLabels.
	ProtectLabels = 9
	// OwnSamplers adds exact values in requests and components, and rounds whose scenarios a job submits.
	OwnSamplers = 10
	// SendingCode adds PutCode, and the records of code in snapshots.
	SendingCode = 10
	// RecordingSignals adds the revision space.RecordedSignals, and Component.Signal.
	RecordingSignals = 10
	// OwnControls adds experiments whose control trains on the data that a team had before.
	OwnControls = 10
	// FixedTerms adds the terms of experiments, and campaigns that repeat the distribution of a dataset.
	FixedTerms = 10
	// LabelledObjects adds the parameter objects of the gate likeness.
	LabelledObjects = 10
	// EvenAssets adds the EvenAssets of budgets and registrations, Round.AssetDraws and Component.AssetStart.
	EvenAssets = 10
	// Continuing adds campaigns without a last round, and the keys follow_deployment, weights and retired_samples.
	Continuing = 11
	// FollowingDeployment adds Budget.Observed, Budget.Photographs, and the revision space.SmallCounts.
	FollowingDeployment = 11
	// Forgetting adds the Forget and TiltsByLikeness of budgets, and TiltedFactor.Failing.
	Forgetting = 11
	// LateResults adds further evaluation sets of sealed model versions, and EvidenceModel.Late.
	LateResults = 11
	// ChangingSpaces adds Factor.Earlier, and campaigns that adopt other factors and levels.
	ChangingSpaces = 11
	// QueueingLabels adds label requests for a dataset version, datasets of answers, and versions that expire.
	QueueingLabels = 11
	// FastFingerprints adds the field of that name to CreateCampaign, and to the records of campaigns in snapshots.
	FastFingerprints = 11
	// Alerting adds RecordAlerts, the records of alerts in snapshots, and Space.FailureLimits.
	Alerting = 11
	// StoredIndex adds UpdateIndex, and the index of duplicates in snapshots.
	StoredIndex = 11
	// DeferredDigests adds RecordDigest, and versions that are published without the digest of their manifest.
	DeferredDigests = 11
	// CompactPacks adds compressed packs, and packs that are named by their samples' digests. It also adds compressed
	// manifests and address objects.
	CompactPacks = 11
	// KeepingCorrections adds RecordLabels.Restore, without which a repeated answer never undoes a correction.
	KeepingCorrections = 12
	// KeepingRounds adds the key keep_rounds, expired rounds and versions, and ChangeKeys.
	KeepingRounds = 12
	// MutingAlerts adds MuteAlert, and the Examples, HasCurrentRules, UpgradedAt and Muting of alerts.
	MutingAlerts = 12
	// NightlyLoops adds ChangeLoop, and the records of loops in snapshots.
	NightlyLoops = 12
	// SharingAnswers adds Space.StoreAnswers, and the Kept and Base of imports.
	SharingAnswers = 12
	// ResumingCampaigns adds Budget.Resume, and the OverBudget of a pause.
	ResumingCampaigns = 12
	// RecordingDeletions changes no encoding. In a cluster of this version, every leader records deletions in the lake.
	RecordingDeletions = 12
	// CorrectingResults adds corrections, outcomes that state their capture, and ModelVersion.FirstSealedAt.
	CorrectingResults = 12
	// LimitingClasses adds FailureLimit.Label.
	LimitingClasses = 12

	// LatestVersion is the latest version that this build supports.
	LatestVersion = 12
)

// VersionError reports an encoding version that this node does not support. The node must stop (C25).
type VersionError struct {
	// What is "entry", "snapshot" or "cluster".
	What string
	// Got is the version found; Known is the latest that this node supports.
	Got, Known int
}

func (e *VersionError) Error() string {
	if e.Got < FirstVersion {
		return fmt.Sprintf("%s of encoding version %d, which never was", e.What, e.Got)
	}
	return fmt.Sprintf(
		"%s of encoding version %d, but this node understands only up to %d: start it with a newer build",
		e.What, e.Got, e.Known)
}

// checkVersion rejects a version outside FirstVersion..known.
func checkVersion(what string, version byte, known int) error {
	if got := int(version); got < FirstVersion || got > min(known, LatestVersion) {
		return &VersionError{what, got, min(known, LatestVersion)}
	}
	return nil
}

// requiredVersion returns the oldest encoding version that supports all commands of the entry, so that older nodes can
// read it whenever possible.
func (e *Entry) requiredVersion() int {
	version := FirstVersion
	for i := range e.Commands {
		version = max(version, e.Commands[i].RequiredVersion())
	}
	return version
}

// Version returns the active encoding version (C25).
func (s *State) Version() int { return s.version }

// raiseVersion activates an encoding version. Nodes that do not support it would have to stop, so all registered nodes
// must have reported support.
func (s *State) raiseVersion(c *RaiseVersion) Event {
	if c.To <= s.version {
		return VersionRaised{Version: s.version, Duplicate: true}
	}
	if c.To > math.MaxUint8 {
		return *refused(Invalid, "to", "version %d does not fit into the byte that says it", c.To)
	}
	if behind := s.NodesBehind(c.To); len(behind) > 0 {
		return *refused(Conflict, "to", "%s not encoding version %d", nodesUnderstand(behind), c.To).
			remedy("upgrade them first, or remove them: hone cluster remove NODE")
	}

	if s.version < Experiments {
		s.migrateExperiments()
	}

	// The ledger of monthly spending begins with version Budgeting.
	hadLedger := s.version >= Budgeting
	s.version = c.To
	if !hadLedger {
		s.openLedger()
	}
	return VersionRaised{Version: s.version}
}

// NodesBehind returns the nodes that do not support a version, sorted by name.
func (s *State) NodesBehind(version int) []Node {
	return slices.DeleteFunc(s.Nodes(), func(n Node) bool { return n.Version >= version })
}

// CheckVersion rejects a command that needs a later version than the active one: with a Conflict that names the nodes
// to upgrade, or as Stale if all are upgraded and only the RaiseVersion is outstanding.
func (s *State) CheckVersion(c *Command) *Refused {
	needs := c.RequiredVersion()
	if needs <= s.version {
		return nil
	}

	if behind := s.NodesBehind(needs); len(behind) > 0 {
		return refused(Conflict, "",
			"this needs encoding version %d of the cluster, which has version %d: %s no later one",
			needs, s.version, nodesUnderstand(behind)).
			remedy("upgrade these nodes; what all understand is put in force by itself")
	}
	return refused(Stale, "",
		"this needs encoding version %d of the cluster, which has version %d until the leader raises it",
		needs, s.version).
		remedy("try again in a moment")
}

// nodesUnderstand returns the subject and verb of a message about nodes, such as "nodes n2, n3 understand".
func nodesUnderstand(nodes []Node) string {
	names := make([]string, len(nodes))
	for i, n := range nodes {
		names[i] = n.Name
		if n.Build != "" {
			names[i] += " (build " + n.Build + ")"
		}
	}

	if len(names) == 1 {
		return "node " + names[0] + " understands"
	}
	return "nodes " + strings.Join(names, ", ") + " understand"
}

// RequiredVersion returns the encoding version that the command requires. The leader proposes the command only once
// that version is active.
//
// A node of an older build cannot decode a field that it does not know, so a command needs the version of the newest
// field that it sets. In the functions below, the cases for one kind of command go from the newest version to the
// oldest, so the first match is the highest. Only the number of the returned constant matters: a small field may use
// the name of another feature of the same version. A test checks every field against testdata/versions.txt.
func (c *Command) RequiredVersion() int { return max(c.requestVersion(), c.operationVersion()) }

// requestVersion returns the version that By and Claim require. They can accompany any operation.
func (c *Command) requestVersion() int {
	switch {
	case c.By != nil && (c.By.Space != "" || c.By.Version != ""):
		return TracingSpaces
	case c.Claim != nil:
		return Claiming
	case c.By != nil:
		return Authenticating
	}
	return FirstVersion
}

func (c *PutExperiment) requiredVersion() int {
	if c.Terms != nil {
		return FixedTerms
	}
	if t := c.Training; t != nil && (t.Before != "" || t.CameraRenders != 0) {
		return OwnControls
	}
	return Experiments
}

// operationVersion returns the version that the command's one operation requires.
func (c *Command) operationVersion() int {
	switch {
	// Operations that gained fields in several versions have a method of their own.
	case c.NoteTraining != nil:
		return c.NoteTraining.requiredVersion()
	case c.Commit != nil:
		return c.Commit.requiredVersion()
	case c.Append != nil:
		return c.Append.requiredVersion()
	case c.PutSpace != nil:
		return c.PutSpace.requiredVersion()
	case c.CreateCampaign != nil && c.CreateCampaign.FastFingerprints:
		return max(FastFingerprints, campaignSpecVersion(&c.CreateCampaign.Campaign))
	case c.CreateCampaign != nil && c.CreateCampaign.From != nil:
		return max(FixedTerms, campaignSpecVersion(&c.CreateCampaign.Campaign))
	case c.CreateCampaign != nil:
		return campaignSpecVersion(&c.CreateCampaign.Campaign)
	case c.OpenRound != nil:
		return c.OpenRound.requiredVersion()
	case c.ProposeRound != nil:
		return c.ProposeRound.Open.requiredVersion()
	case c.Publish != nil:
		return c.Publish.requiredVersion()
	case c.Revoke != nil:
		return c.Revoke.requiredVersion()
	case c.Delete != nil:
		return c.Delete.requiredVersion()
	case c.Account != nil:
		return metersVersion(c.Account.Meters)
	case c.PutExperiment != nil:
		return c.PutExperiment.requiredVersion()

	// Version 12.
	case c.RecordLabels != nil && c.RecordLabels.Restore:
		return KeepingCorrections
	case c.ChangeLoop != nil:
		return NightlyLoops
	case c.MuteAlert != nil, c.RecordAlerts != nil && slices.ContainsFunc(c.RecordAlerts.Alerts, needsMutingAlerts):
		return MutingAlerts
	case c.ChangeKeys != nil:
		return KeepingRounds
	case c.Import != nil && (len(c.Import.Kept) > 0 || c.Import.Base != 0):
		return SharingAnswers
	case c.SetBudget != nil && c.SetBudget.Budget.Resume, c.SteerCampaign != nil && c.SteerCampaign.OverBudget:
		return ResumingCampaigns

	// Version 11.
	case c.RecordAlerts != nil:
		return Alerting
	case c.UpdateIndex != nil:
		return StoredIndex
	case c.RecordDigest != nil:
		return DeferredDigests
	case c.Import != nil && isCompressed(&c.Import.Manifest):
		return CompactPacks
	case c.RequestLabels != nil && c.RequestLabels.hasQueueFields(),
		c.Import != nil && (c.Import.Lifetime != 0 || c.Import.AnswersOf != ""):
		return QueueingLabels
	case c.AdoptSpace != nil && c.AdoptSpace.Restated != nil:
		return ChangingSpaces
	case c.VoidOutcomes != nil && c.VoidOutcomes.Late:
		return LateResults
	case c.ExtendCampaign != nil && c.ExtendCampaign.SamplesPerRound > 0:
		return Continuing

	// Version 10.
	case c.RegisterGenerator != nil && c.RegisterGenerator.EvenAssets:
		return EvenAssets
	case c.PutCode != nil:
		return SendingCode
	case c.PutPolicy != nil && decide.TakesSubmissions(&c.PutPolicy.Policy):
		return OwnSamplers
	case c.ChangeGates != nil && hasLabelledObjects(c.ChangeGates.Setups):
		return LabelledObjects

	// Version 9.
	case c.RegisterGenerator != nil && c.RegisterGenerator.Kronecker != nil:
		return WorkerSupport
	case c.RecordVerdicts != nil:
		return Experiments
	case c.PutPolicy != nil && c.PutPolicy.Policy.TiltStrength != nil:
		return TiltStrength
	case c.PutPolicy != nil && c.PutPolicy.Policy.Failures != "":
		return FollowingFailures

	// Version 8.
	case c.RecordLabels != nil && c.RecordLabels.StatedAuthor != "":
		return ProtectingLabels

	// Version 7.
	case c.PutPolicy != nil && hasObjective(&c.PutPolicy.Policy):
		return Objectives
	case c.RequestLabels != nil, c.RecordLabels != nil:
		return StoringLabels
	case c.BeginTenure != nil:
		return Tenures
	case c.TrackDeletion != nil,
		c.Purge != nil && len(c.Purge.SetAside) > 0:
		return UnfinishedDeletions

	// Version 6.
	case c.AssignOwner != nil && c.AssignOwner.New:
		return Claiming
	case c.CreateTokens != nil && c.CreateTokens.needsSigningOn(),
		c.EndTokens != nil && c.EndTokens.Session != 0:
		return SigningOn
	case c.Purge != nil && c.Purge.Unused:
		return ErasingEverywhere
	case c.Deduplicate != nil && slices.ContainsFunc(c.Deduplicate.Samples, RevokedSample.hasProvenance),
		c.RecordReviews != nil && slices.ContainsFunc(c.RecordReviews.Samples, ReviewedSample.hasProvenance):
		return KeepingProvenance

	// Version 5.
	case c.Purge != nil,
		c.Compact != nil && c.Compact.Forwards:
		return Deleting
	case c.ChangeGates != nil && (len(c.ChangeGates.Setups) > 0 || c.ChangeGates.FalseRejections != 0):
		return Calibrating
	case c.CreateTokens != nil, c.EndTokens != nil, c.AssignOwner != nil, c.Note != nil:
		return Authenticating
	case c.Import != nil && c.Import.Protected,
		c.SteerCampaign != nil && c.SteerCampaign.Withhold:
		return Auditing
	case c.VoidOutcomes != nil && c.VoidOutcomes.Scores:
		return Scoring
	case c.RecordReviews != nil,
		c.PutPolicy != nil && c.PutPolicy.Policy.SignOff != loop.SignOff{}:
		return Reviewing
	case c.Deduplicate != nil:
		return Deduplicating
	case c.RegisterClasses != nil:
		return Revising
	case c.SetBudget != nil, c.PutWebhook != nil, c.Announce != nil:
		return Budgeting
	case c.ChangeAssets != nil:
		return AssetCatalogue
	case c.HoldWorker != nil && c.HoldWorker.Gate != "":
		return GatePool

	// Version 4.
	case c.VoidOutcomes != nil, c.FinishRank != nil,
		c.SealModel != nil && len(c.SealModel.Partial) > 0:
		return RepeatedOutcomes
	case c.AdoptSpace != nil:
		return Observing
	case c.RetireDataset != nil:
		return Mixing
	case c.ChangeGates != nil, c.SteerWorker != nil, c.HoldWorker != nil, c.ChangeTerms != nil:
		return Halting

	// Version 2.
	case c.Compact != nil,
		c.GiveUp != nil && (c.GiveUp.Reason != "" || c.GiveUp.Version != 0):
		return metering
	}
	return FirstVersion
}

func (c *Commit) requiredVersion() int {
	version := FirstVersion
	if len(c.Meters) > 0 {
		version = metersVersion(c.Meters)
	}
	if len(c.Awaited) > 0 {
		version = max(version, Halting)
	}

	for i := range c.Deliveries {
		switch d := &c.Deliveries[i]; {
		case d.Kept != nil:
			version = max(version, Reviewing)
		case d.Fingerprinted:
			version = max(version, Deduplicating)
		case d.Gates != 0, d.Doubted:
			version = max(version, Halting)
		}
	}
	return version
}

// metersVersion returns the encoding version that meter readings require.
func metersVersion(readings []Meter) int {
	switch {
	case slices.ContainsFunc(readings, func(m Meter) bool { return len(m.Usage) > 0 || m.UsageMicros != 0 }):
		return Usage
	case slices.ContainsFunc(readings, func(m Meter) bool { return m.Loading != 0 }):
		return Halting
	}
	return metering
}

func (c *Append) requiredVersion() int {
	switch {
	case c.Corrected:
		return CorrectingResults
	case slices.ContainsFunc(c.Posts, func(p Posted) bool { return p.AfterSeal != nil }):
		return LateResults
	case slices.ContainsFunc(c.Posts, func(p Posted) bool { return p.Claim != nil }):
		return Claiming
	case c.Scored:
		return Scoring
	case c.Observed:
		return Observing
	}
	return FirstVersion
}

func (c *PutSpace) requiredVersion() int {
	s := &c.Space
	switch {
	case s.StoreAnswers != "":
		return SharingAnswers
	case slices.ContainsFunc(s.FailureLimits, func(l space.FailureLimit) bool { return l.Label != "" }):
		return LimitingClasses
	case len(s.FailureLimits) > 0:
		return Alerting
	case slices.ContainsFunc(s.Factors, func(f loop.Factor) bool { return f.Earlier != "" }):
		return ChangingSpaces
	case space.HasCamera(s):
		return Camera
	case slices.ContainsFunc(s.Factors, func(f loop.Factor) bool { return f.Limits != nil }):
		return FactorLimits
	case slices.ContainsFunc(s.Factors, func(f loop.Factor) bool { return f.Integer }):
		return IntegerFactors
	case slices.ContainsFunc(s.Factors, func(f loop.Factor) bool { return f.Tilt != nil }):
		return Accumulating
	case space.VerdictTask(s) != nil:
		return Criteria
	case s.Visibility != "":
		return Privacy
	case sharesNames(s):
		return SharingNames
	case s.Assets != nil, s.DrawsAssets():
		return AssetCatalogue
	case c.Author != "", c.Reason != "", s.Approve != "", hasFormerNames(s):
		return Observing
	}
	return FirstVersion
}

func (c *NoteTraining) requiredVersion() int {
	if c.PlannedSeeds != 0 || len(c.Overlapping) > 0 {
		return TrainingConditions
	}
	return Mixing
}

func hasLabelledObjects(setups loop.GateSetups) bool {
	_, found := setups[loop.LikenessGate].References[evidence.LabelledObjects]
	return found
}

// campaignSpecVersion returns the encoding version that a campaign's definition requires.
func campaignSpecVersion(c *loop.Campaign) int {
	switch {
	case c.KeepRounds != 0:
		return KeepingRounds
	case c.SamplesPerRound > 0, c.FollowDeployment, c.Weights != "", c.RetiredSamples != "":
		return Continuing
	case hasExactValues(c.Make):
		return OwnSamplers
	case hasLabelledObjects(c.GateSetups):
		return LabelledObjects
	case c.Block != 0:
		return Blocks
	case c.Draws != "":
		return ChoosingDraws
	case c.Advance == loop.AdvancePublished:
		return AdvancingWithoutModels
	case c.SearchRounds != 0, c.SearchSamples != 0:
		return Searching
	case c.TiltBy != "":
		return TiltingByGates
	case c.Gating() != nil:
		return Calibrating
	case c.Price.PerMillion != nil:
		return Usage
	case c.GeneratorVersion != "":
		return Revising
	case len(c.SettingsFor) > 0, len(c.Hold) > 0:
		return Varying
	case len(c.ForbidLicenses) > 0:
		return AssetCatalogue
	case c.Priority != loop.PriorityNormal, c.Deadline != loop.Deadline{}, len(c.Settings) > 0, c.FollowTarget:
		return Halting
	}
	return FirstVersion
}

func (c *OpenRound) requiredVersion() int {
	var budget loop.Budget
	if c.Budget != nil {
		budget = *c.Budget
	}

	switch {
	case budget.Observed != nil, len(budget.Photographs) > 0, budget.Revision >= space.SmallCounts:
		return FollowingDeployment
	case slices.ContainsFunc(c.Models, func(m loop.EvidenceModel) bool { return m.Late != 0 }):
		return LateResults
	case budget.Forget, budget.TiltsByLikeness, hasFailingCells(&c.Round):
		return Forgetting
	case budget.Revision >= space.RecordedSignals, slices.ContainsFunc(c.Round.Components, hasSignal):
		return RecordingSignals
	case budget.EvenAssets, c.Round.AssetDraws != nil, slices.ContainsFunc(c.Round.Components, hasAssetStart):
		return EvenAssets
	case hasExactValues(budget.Make), len(budget.Submitted) > 0, space.HasChosenScenarios(&c.Round):
		return OwnSamplers
	case budget.FollowFailures, slices.ContainsFunc(c.Round.Components, space.IsForWeakClass):
		return FollowingFailures
	case budget.ProtectLabels:
		return ProtectLabels
	case budget.Block != 0, c.Round.Block != 0:
		return Blocks
	case budget.KeepZeroShares:
		return KeepingZeroShares
	case budget.CodedNotes, hasCodedNotes(&c.Round):
		return CodedNotes
	case budget.KroneckerStart > 0, space.UsesKronecker(&c.Round):
		return KroneckerDraws
	case len(budget.Deficits) > 0, budget.TargetQuotas:
		return BalancedQuotas
	case budget.Accumulate, budget.WholeBins, hasAccumulatedTilt(&c.Round):
		return Accumulating
	case budget.AfterSearch:
		return Searching
	case budget.Revision > 0, len(budget.Hold) > 0, c.Round.Revised():
		return Scoring
	}
	return FirstVersion
}

func hasAssetStart(c loop.Component) bool { return c.AssetStart != 0 }

func hasSignal(c loop.Component) bool { return c.Signal != "" }

func (c *Publish) requiredVersion() int {
	switch {
	case isCompressed(&c.Manifest):
		return CompactPacks
	case c.Base != 0 && c.Manifest.Key != "" && c.Manifest.Digest.IsZero():
		return DeferredDigests
	case c.Shared != nil:
		return SharedSelections
	case c.Base == BaseRevised, c.Checked:
		return PublishingUnderReview
	case c.Base != 0:
		return Deltas
	case c.Audit != nil:
		return Auditing
	case c.Revises != 0:
		return Revising
	case len(c.Sources) > 0, c.Owner != "", c.Reason != "":
		return Mixing
	case len(c.Packs) == 0 && len(c.Selection) > 0:
		return PacksInLake
	}
	return FirstVersion
}

func (c *Revoke) requiredVersion() int {
	switch {
	case slices.ContainsFunc(c.Samples, RevokedSample.hasProvenance):
		return KeepingProvenance
	case c.Revise:
		return Revising
	case c.Author != "", c.Reason != "", len(c.Imported) > 0:
		return Mixing
	}
	return FirstVersion
}

func (c *Delete) requiredVersion() int {
	switch {
	case c.ExpiredAt != 0:
		return QueueingLabels
	case len(c.Examples) > 0:
		return StoringLabels
	case c.Kind == DeleteAssets, len(c.Assets) > 0, len(c.Quoting) > 0, len(c.Unjudged) > 0:
		return ErasingEverywhere
	case slices.ContainsFunc(c.Withdraw.Samples, RevokedSample.hasProvenance):
		return KeepingProvenance
	}
	return Deleting
}

func (c *RequestLabels) hasQueueFields() bool {
	return c.Question.Queued() || c.Lifetime != 0 || len(c.Random) > 0
}

// needsSigningOn reports whether a token belongs to a person, or lists signed-out sessions.
func (c *CreateTokens) needsSigningOn() bool {
	return c.Person != nil ||
		slices.ContainsFunc(c.Tokens, func(t Token) bool { return t.Subject != "" || len(t.SignedOut) > 0 })
}

func (s RevokedSample) hasProvenance() bool { return s.Provenance != Provenance{} }

func (s ReviewedSample) hasProvenance() bool { return s.Provenance != Provenance{} }

func hasExactValues(requests []loop.Request) bool {
	return slices.ContainsFunc(requests, func(r loop.Request) bool { return len(r.Values) > 0 })
}

// hasObjective reports whether a policy has an objective, or the schedule that was added with objectives.
func hasObjective(p *loop.Policy) bool {
	return p.Objective != "" || p.Curriculum.Schedule == decide.ScheduleEasyToHard
}

// hasAccumulatedTilt reports whether a round, or its canary, has a field of the tilt that accumulates over rounds.
func hasAccumulatedTilt(r *loop.Round) bool {
	accumulated := func(t *loop.Tilt) bool { return t != nil && t.Steps != 0 }
	inCanary := r.Canary != nil && accumulated(r.Canary.Tilt)
	return space.Shaped(r) || accumulated(r.Tilt) || inCanary
}

// hasFailingCells reports whether a round, or its canary, has a TiltedFactor.Failing.
func hasFailingCells(r *loop.Round) bool {
	inFactor := func(f loop.TiltedFactor) bool { return len(f.Failing) > 0 }
	inTilt := func(t *loop.Tilt) bool { return t != nil && slices.ContainsFunc(t.Factors, inFactor) }
	inCanary := r.Canary != nil && inTilt(r.Canary.Tilt)
	return inTilt(r.Tilt) || inCanary
}

// hasCodedNotes reports whether a round, or its canary, stores notes as codes.
func hasCodedNotes(r *loop.Round) bool {
	inCanary := r.Canary != nil && len(r.Canary.CodedNotes) > 0
	return len(r.CodedNotes) > 0 || inCanary
}

// hasFormerNames reports whether a space gives a former name for a factor or level.
func hasFormerNames(s *loop.Space) bool {
	return slices.ContainsFunc(s.Factors, func(f loop.Factor) bool {
		return f.Was != "" || slices.ContainsFunc(f.Levels, func(l loop.Level) bool { return l.Was != "" })
	})
}

// sharesNames reports whether a space uses a name that older builds reserve.
func sharesNames(s *loop.Space) bool {
	return slices.ContainsFunc(s.Factors, func(f loop.Factor) bool { return loop.SharedColumn(f.Name) }) ||
		slices.ContainsFunc(s.Derived, func(d loop.Derived) bool { return loop.SharedColumn(d.Name) })
}
