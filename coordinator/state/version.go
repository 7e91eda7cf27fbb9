package state

import (
	"fmt"
	"slices"
	"strings"

	"hone/loop"
	"hone/loop/decide"
	"hone/loop/space"
)

// The encoding versions of log entries and snapshots (C25). A cluster starts at version 1; version 2 adds cost
// accounting and compaction. A field or command that older builds do not know requires a new version, which
// [Command.RequiredVersion] must report.
const (
	FirstVersion = 1
	// PacksInLake publishes dataset versions without listing their packs, of which a large version has a million.
	PacksInLake = 3
	// RepeatedOutcomes adds deduplication of reposted outcomes, and a model version's ranks and partial evaluation
	// sets.
	RepeatedOutcomes = 4
	// Halting adds the automatic pause of a campaign whose gates reject everything, gate changes, worker holds, and
	// campaign priorities and deadlines.
	Halting = 4
	// Observing adds observations, and campaigns that follow a changed target.
	Observing = 4
	// Mixing adds mixed, owned and retired dataset versions, reasons for withdrawing samples, and the datasets that a
	// model version was trained on.
	Mixing = 4
	// Scoring adds sample scores, tilts, and later revisions of the decision procedure.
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
	// Accumulating adds the tilt that accumulates over rounds, its shapes, and the key tilt of factors.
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
	LatestVersion = 7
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
func (c *Command) RequiredVersion() int {
	// The cases go from the newest version to the oldest, so the first match is the highest that the command needs.
	switch {
	case c.OpenRound.accumulates(), c.ProposeRound != nil && c.ProposeRound.Open.accumulates(),
		c.PutSpace != nil &&
			slices.ContainsFunc(c.PutSpace.Space.Factors, func(f loop.Factor) bool { return f.Tilt != nil }):
		return Accumulating
	case c.CreateCampaign != nil &&
		(c.CreateCampaign.Campaign.SearchRounds != 0 || c.CreateCampaign.Campaign.SearchSamples != 0),
		c.OpenRound.followsSearch(), c.ProposeRound != nil && c.ProposeRound.Open.followsSearch():
		return Searching
	case c.PutPolicy != nil &&
		(c.PutPolicy.Policy.Objective != "" || c.PutPolicy.Policy.Curriculum.Schedule == decide.ScheduleEasyToHard):
		return Objectives
	case c.RequestLabels != nil, c.RecordLabels != nil, c.Delete != nil && len(c.Delete.Examples) > 0:
		return StoringLabels
	case c.BeginTenure != nil:
		return Tenures
	case c.TrackDeletion != nil, c.Purge != nil && len(c.Purge.SetAside) > 0:
		return UnfinishedDeletions
	case c.PutSpace != nil && space.VerdictTask(&c.PutSpace.Space) != nil:
		return Criteria
	case c.By != nil && (c.By.Space != "" || c.By.Version != ""):
		return TracingSpaces
	case c.Claim != nil, c.AssignOwner != nil && c.AssignOwner.New,
		c.Append != nil && slices.ContainsFunc(c.Append.Posts, func(p Posted) bool { return p.Claim != nil }):
		return Claiming
	case c.CreateCampaign != nil && c.CreateCampaign.Campaign.TiltBy != "":
		return TiltingByGates
	case c.CreateTokens != nil &&
		(c.CreateTokens.Person != nil || slices.ContainsFunc(c.CreateTokens.Tokens, Token.needsSigningOn)),
		c.EndTokens != nil && c.EndTokens.Session != 0:
		return SigningOn
	case c.PutSpace != nil && c.PutSpace.Space.Visibility != "":
		return Privacy
	case c.Delete != nil &&
		(c.Delete.Kind == DeleteAssets || len(c.Delete.Assets)+len(c.Delete.Quoting)+len(c.Delete.Unjudged) > 0),
		c.Purge != nil && c.Purge.Unused:
		return ErasingEverywhere
	case c.Publish != nil && (c.Publish.Base == BaseRevised || c.Publish.Checked):
		return PublishingUnderReview
	case c.hasProvenance():
		return KeepingProvenance
	case c.Delete != nil, c.Purge != nil, c.Compact != nil && c.Compact.Forwards:
		return Deleting
	case c.Publish != nil && c.Publish.Base != 0:
		return Deltas
	case c.CreateCampaign != nil && c.CreateCampaign.Campaign.Gating() != nil,
		c.ChangeGates != nil && (len(c.ChangeGates.Setups) > 0 || c.ChangeGates.FalseRejections != 0):
		return Calibrating
	case c.By != nil, c.CreateTokens != nil, c.EndTokens != nil, c.AssignOwner != nil, c.Note != nil:
		return Authenticating
	case c.CreateCampaign != nil && c.CreateCampaign.Campaign.Price.PerMillion != nil,
		c.Commit != nil && slices.ContainsFunc(c.Commit.Meters, Meter.hasUsage),
		c.Account != nil && slices.ContainsFunc(c.Account.Meters, Meter.hasUsage):
		return Usage
	case c.PutSpace != nil && sharesNames(&c.PutSpace.Space):
		return SharingNames
	case c.Import != nil && c.Import.Protected, c.Publish != nil && c.Publish.Audit != nil,
		c.SteerCampaign != nil && c.SteerCampaign.Withhold:
		return Auditing
	case c.Append != nil && c.Append.Scored, c.VoidOutcomes != nil && c.VoidOutcomes.Scores,
		c.OpenRound.isRevised(), c.ProposeRound != nil && c.ProposeRound.Open.isRevised():
		return Scoring
	case c.RecordReviews != nil, c.PutPolicy != nil && c.PutPolicy.Policy.SignOff != loop.SignOff{},
		c.Commit != nil && slices.ContainsFunc(c.Commit.Deliveries, func(d Delivered) bool { return d.Kept != nil }):
		return Reviewing
	case c.Deduplicate != nil,
		c.Commit != nil && slices.ContainsFunc(c.Commit.Deliveries, func(d Delivered) bool { return d.Fingerprinted }):
		return Deduplicating
	case c.Revoke != nil && c.Revoke.Revise, c.Publish != nil && c.Publish.Revises != 0,
		c.RegisterClasses != nil, c.CreateCampaign != nil && c.CreateCampaign.Campaign.GeneratorVersion != "":
		return Revising
	case c.CreateCampaign != nil && len(c.CreateCampaign.Campaign.SettingsFor)+len(c.CreateCampaign.Campaign.Hold) > 0:
		return Varying
	case c.SetBudget != nil, c.PutWebhook != nil, c.Announce != nil:
		return Budgeting
	case c.ChangeAssets != nil, c.PutSpace != nil && (c.PutSpace.Space.Assets != nil || c.PutSpace.Space.DrawsAssets()),
		c.CreateCampaign != nil && len(c.CreateCampaign.Campaign.ForbidLicenses) > 0:
		return AssetCatalogue
	case c.HoldWorker != nil && c.HoldWorker.Gate != "":
		return GatePool
	case c.VoidOutcomes != nil, c.FinishRank != nil, c.SealModel != nil && len(c.SealModel.Partial) > 0:
		return RepeatedOutcomes
	case c.Append != nil && c.Append.Observed, c.AdoptSpace != nil, c.PutSpace != nil && (c.PutSpace.Author != "" ||
		c.PutSpace.Reason != "" || c.PutSpace.Space.Approve != "" || hasFormerNames(&c.PutSpace.Space)):
		return Observing
	case c.RetireDataset != nil, c.NoteTraining != nil,
		c.Publish != nil && (len(c.Publish.Sources) > 0 || c.Publish.Owner != "" || c.Publish.Reason != ""),
		c.Revoke != nil && (c.Revoke.Author != "" || c.Revoke.Reason != "" || len(c.Revoke.Imported) > 0):
		return Mixing
	case c.ChangeGates != nil, c.SteerWorker != nil, c.HoldWorker != nil, c.ChangeTerms != nil,
		c.CreateCampaign != nil && c.CreateCampaign.needsHalting(),
		c.Commit != nil && (len(c.Commit.Awaited) > 0 || slices.ContainsFunc(c.Commit.Deliveries,
			Delivered.needsHalting) || slices.ContainsFunc(c.Commit.Meters, Meter.hasLoading)),
		c.Account != nil && slices.ContainsFunc(c.Account.Meters, Meter.hasLoading):
		return Halting
	case c.Publish != nil && len(c.Publish.Packs) == 0 && len(c.Publish.Selection) > 0:
		return PacksInLake
	case c.Account != nil, c.Compact != nil, c.Commit != nil && len(c.Commit.Meters) > 0,
		c.GiveUp != nil && (c.GiveUp.Reason != "" || c.GiveUp.Version != 0):
		return 2
	}

	return FirstVersion
}

// isRevised reports whether a round was decided by a later revision of the decision procedure, or uses a feature of
// one.
func (o *OpenRound) isRevised() bool {
	return o != nil && ((o.Budget != nil && (o.Budget.Revision > 0 || len(o.Budget.Hold) > 0)) || o.Round.Revised())
}

// accumulates reports whether a round was decided with the accumulating tilt, or has one of that tilt's fields.
func (o *OpenRound) accumulates() bool {
	if o == nil {
		return false
	}
	if o.Budget != nil && (o.Budget.Accumulate || o.Budget.WholeBins) {
		return true
	}

	accumulated := func(t *loop.Tilt) bool { return t != nil && t.Steps != 0 }
	canary := o.Round.Canary
	return space.Shaped(&o.Round) || accumulated(o.Round.Tilt) || (canary != nil && accumulated(canary.Tilt))
}

func (o *OpenRound) followsSearch() bool { return o != nil && o.Budget != nil && o.Budget.AfterSearch }

// Accumulates returns [loop.Budget.Accumulate] for a campaign's next round. A campaign keeps the rule of its first
// round, so an upgrade does not change a running campaign.
func (s *State) Accumulates(campaign string) bool {
	first, ok := s.Round(campaign, 1)
	if !ok {
		return s.version >= Accumulating
	}
	return first.Decided.Budget != nil && first.Decided.Budget.Accumulate
}

// Revision is the latest revision of the decision procedure whose rounds all nodes can read.
func (s *State) Revision() int {
	if s.version < Scoring {
		return 0
	}
	return loop.MainEffects
}

// needsHalting reports whether a delivery uses fields added in encoding version Halting.
func (d Delivered) needsHalting() bool { return d.Gates != 0 || d.Doubted }

// needsHalting reports whether a campaign has a priority, a deadline or settings, or follows the target.
func (c *CreateCampaign) needsHalting() bool {
	return c.Campaign.Priority != loop.PriorityNormal || c.Campaign.Deadline != loop.Deadline{} ||
		len(c.Campaign.Settings) > 0 || c.Campaign.FollowTarget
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

func (m Meter) hasLoading() bool { return m.Loading != 0 }

func (m Meter) hasUsage() bool { return len(m.Usage) > 0 || m.UsageMicros != 0 }

// needs returns the oldest encoding version that supports all commands of the entry, so that older nodes can read it
// whenever possible.
func (e *Entry) needs() int {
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
	if c.To > 255 {
		return *refused(Invalid, "to", "version %d does not fit into the byte that says it", c.To)
	}
	if behind := s.NodesBehind(c.To); len(behind) > 0 {
		return *refused(Conflict, "to", "%s not encoding version %d", nodesUnderstand(behind), c.To).
			remedy("upgrade them first, or remove them: hone cluster remove NODE")
	}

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
