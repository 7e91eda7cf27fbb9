package state

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"hone/loop"
)

// The encoding versions of log entries and snapshots (C25). Each constant names a feature, and is the version that
// added it, so several have the same value. A cluster starts at FirstVersion, and activates a later version once all
// its nodes support it. A field or command that older builds do not know requires a new version, which
// [Command.RequiredVersion] must report. Add a constant for a new feature, and name its fields in the comment. Up to
// MinimumVersion, only the features that change how an old log is applied have a constant.
const (
	FirstVersion = 1
	// Halting adds the automatic pause of a campaign whose gates reject everything, gate changes, worker holds, and
	// campaign priorities, deadlines, settings and FollowTarget, and the loading time in meters.
	Halting = 4
	// Scoring adds sample scores, tilts, later revisions of the decision procedure, and Budget.Hold.
	Scoring = 5
	// Reviewing adds reviewers' verdicts, kept rejected samples, and policies that require sign-off.
	Reviewing = 5
	// Budgeting adds budgets, the ledger of monthly spending, and webhooks.
	Budgeting = 5
	// Deltas adds dataset versions that are stored as their difference from an earlier one.
	Deltas = 5
	// Claiming adds claims that are part of a command, the names that a campaign reserves besides NAME and NAME.eval,
	// and an audit log that is numbered and limited per author.
	Claiming = 6
	// ErasingEverywhere adds the deletion of assets and of gates' reasons, and the purge of unused samples.
	ErasingEverywhere = 6
	// PublishingUnderReview adds revisions that are deltas of the revised version, and versions that do not wait for
	// the replacements of rejected samples.
	PublishingUnderReview = 6
	// RewordedHalts says "rejected" in the reason for a halt.
	RewordedHalts = 6
	// UnfinishedDeletions adds the list of begun deletions, and purges that leave out damaged packs.
	UnfinishedDeletions = 7
	// TracingSpaces adds the spaces that model versions, deletions and audit entries concern.
	TracingSpaces = 7
	// SharedSelections adds [Shared] to commands and snapshots.
	SharedSelections = 8
	// ProtectingLabels adds the stated author of a label, Deletion.Labels, and the space that requests reserve.
	ProtectingLabels = 8
	// CameraPrivacy rejects a camera's space that contradicts the owner or the privacy of its base.
	CameraPrivacy = 9
	// Experiments adds PutExperiment, RecordVerdicts, and the records of experiments in snapshots.
	Experiments = 9
	// SendingCode adds PutCode, and the records of code in snapshots.
	SendingCode = 10
	// ChangingSpaces adds Factor.Earlier, and campaigns that adopt other factors and levels.
	ChangingSpaces = 11
	// Alerting adds RecordAlerts, the records of alerts in snapshots, and Space.FailureLimits.
	Alerting = 11
	// KeepingCorrections adds RecordLabels.Restore, without which a repeated answer never undoes a correction.
	KeepingCorrections = 12
	// NightlyLoops adds ChangeLoop, and the records of loops in snapshots.
	NightlyLoops = 12
	// SharingAnswers adds Space.StoreAnswers, and the Kept and Base of imports.
	SharingAnswers = 12
	// RecordingDeletions changes no encoding. In a cluster of this version, every leader records deletions in the lake.
	RecordingDeletions = 12
	// CorrectingResults adds corrections, outcomes that state their capture, and ModelVersion.FirstSealedAt.
	CorrectingResults = 12
	// PrivateImports adds Import.PrivateTo, and the HiddenFor and MayBeHidden of a space's versions.
	PrivateImports = 13

	// PrivateRealData adds HideSpace, PutSpace.PrivateTo, and the Owner and Visibility of an import of assets.
	PrivateRealData = 14
	// ExpiringAwaited gives the versions of awaited examples a retention period, and adds Imported.AwaitedOf.
	ExpiringAwaited = 14
	// WithdrawingLabels adds RecordLabels.Withdrawn and Label.Withdrawn.
	WithdrawingLabels = 14
	// RecordingTrainings adds the records of trainings, the visits of rounds, and the ranking of trials.
	RecordingTrainings = 14
	// ListingWithdrawals adds the withdrawn samples to the catalogue.
	ListingWithdrawals = 14
	// FixingShares adds the keys quota_shares and fixed_evaluation of a campaign.
	FixingShares = 14
	// RejectingCopies adds CreateCampaign.RejectsCopies.
	RejectingCopies = 14
	// TryingReleases adds Budget.Releases and Keys.Trusted.
	TryingReleases = 14

	// MinimumVersion is that of the previous release. A leader activates it before it serves, so the code that proposes
	// commands need not ask for an earlier one.
	MinimumVersion = 13
	// LatestVersion is the latest version that this build supports.
	LatestVersion = 14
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

// RequiredVersion returns the encoding version that the command requires. The leader proposes the command only once
// that version is active.
//
// A node of the previous release cannot decode a field that it does not know, so a command needs the version of the
// newest field that it sets. A test checks every field against testdata/versions.txt.
func (c *Command) RequiredVersion() int {
	importsAssets := c.ChangeAssets != nil && c.ChangeAssets.Import != nil
	switch {
	case c.HideSpace != nil,
		c.PutSpace != nil && c.PutSpace.PrivateTo != "",
		importsAssets && (c.ChangeAssets.Import.Owner != "" || c.ChangeAssets.Import.Visibility != ""):
		return PrivateRealData
	case c.RecordLabels != nil && len(c.RecordLabels.Withdrawn) > 0:
		return WithdrawingLabels
	case c.ReportTraining != nil, c.VisitRound != nil, c.ChooseModel != nil,
		c.SealModel != nil && (c.SealModel.DerivedRows > 0 || len(c.SealModel.Rankings) > 0),
		c.CreateCampaign != nil && slices.ContainsFunc(c.CreateCampaign.Campaign.LearnFrom, loop.LearnFrom.ExpectsTrials):
		return RecordingTrainings
	case c.CreateCampaign != nil && (c.CreateCampaign.Campaign.QuotaShares != "" || c.CreateCampaign.Campaign.FixedEvaluation > 0),
		c.OpenRound != nil && c.OpenRound.hasStatedShares(),
		c.ProposeRound != nil && c.ProposeRound.Open.hasStatedShares():
		return FixingShares
	case c.CreateCampaign != nil && c.CreateCampaign.RejectsCopies:
		return RejectingCopies
	case c.ChangeKeys != nil && c.ChangeKeys.Keys.Trusted != "",
		c.OpenRound != nil && c.OpenRound.hasReleases(),
		c.ProposeRound != nil && c.ProposeRound.Open.hasReleases():
		return TryingReleases
	}
	return MinimumVersion
}

func (o *OpenRound) hasStatedShares() bool { return o.Budget != nil && o.Budget.StatedShares }

func (o *OpenRound) hasReleases() bool { return o.Budget != nil && len(o.Budget.Releases) > 0 }

// requiredVersion returns the oldest encoding version that supports all commands of the entry, so that the nodes of the
// previous release can read it whenever possible.
func (e *Entry) requiredVersion() int {
	version := MinimumVersion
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
	if s.version < ExpiringAwaited && c.To >= ExpiringAwaited {
		s.dateAwaited()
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
	preparesRaise := c.RegisterNode != nil || c.RaiseVersion != nil
	if needs <= s.version || preparesRaise {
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
