package state

import (
	"fmt"
	"math"
	"slices"
	"strings"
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

	// ExportingExamples adds RecordLabels.Exported and AsTasks, Import.AwaitedOf, and Example.Exported and HasTask.
	ExportingExamples = 13
	// PrivateImports adds Import.PrivateTo, and the ImportedBy and YieldsToImports of a space's versions.
	PrivateImports = 13

	// LatestVersion is the latest version that this build supports.
	LatestVersion = 13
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
