package state

import (
	"slices"

	"hone/loop"
	"hone/loop/decide"
	"hone/loop/evidence"
	"hone/loop/space"
)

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

	// Version 13.
	case c.RecordLabels != nil && (len(c.RecordLabels.Exported) > 0 || c.RecordLabels.AsTasks),
		c.Import != nil && c.Import.AwaitedOf != 0:
		return ExportingExamples
	case c.Import != nil && c.Import.PrivateTo != "":
		return PrivateImports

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
		c.PutPolicy != nil && c.PutPolicy.Policy.SignOff != decide.SignOff{}:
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
	var budget space.Budget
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

func hasAssetStart(c space.Component) bool { return c.AssetStart != 0 }

func hasSignal(c space.Component) bool { return c.Signal != "" }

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

func hasExactValues(requests []space.Request) bool {
	return slices.ContainsFunc(requests, func(r space.Request) bool { return len(r.Values) > 0 })
}

// hasObjective reports whether a policy has an objective, or the schedule that was added with objectives.
func hasObjective(p *decide.Policy) bool {
	return p.Objective != "" || p.Curriculum.Schedule == decide.ScheduleEasyToHard
}

// hasAccumulatedTilt reports whether a round, or its canary, has a field of the tilt that accumulates over rounds.
func hasAccumulatedTilt(r *loop.Round) bool {
	accumulated := func(t *space.Tilt) bool { return t != nil && t.Steps != 0 }
	inCanary := r.Canary != nil && accumulated(r.Canary.Tilt)
	return space.Shaped(r) || accumulated(r.Tilt) || inCanary
}

// hasFailingCells reports whether a round, or its canary, has a TiltedFactor.Failing.
func hasFailingCells(r *loop.Round) bool {
	inFactor := func(f space.TiltedFactor) bool { return len(f.Failing) > 0 }
	inTilt := func(t *space.Tilt) bool { return t != nil && slices.ContainsFunc(t.Factors, inFactor) }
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
	return slices.ContainsFunc(s.Factors, func(f loop.Factor) bool { return space.SharedColumn(f.Name) }) ||
		slices.ContainsFunc(s.Derived, func(d space.Derived) bool { return space.SharedColumn(d.Name) })
}
