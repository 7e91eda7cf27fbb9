package loop

import "hone/loop/space"

// This file re-exports package space, so that programs need to import only package loop. Each name is documented there.

// Budget is an alias of [space.Budget].
type Budget = space.Budget

// CanaryArm is an alias of [space.CanaryArm].
type CanaryArm = space.CanaryArm

// Census is an alias of [space.Census].
type Census = space.Census

// Code is an alias of [space.Code].
type Code = space.Code

// Column is an alias of [space.Column].
type Column = space.Column

// Component is an alias of [space.Component].
type Component = space.Component

// Constraint is an alias of [space.Constraint].
type Constraint = space.Constraint

// Covered is an alias of [space.Covered].
type Covered = space.Covered

// Derived is an alias of [space.Derived].
type Derived = space.Derived

// DerivedRule is an alias of [space.DerivedRule].
type DerivedRule = space.DerivedRule

// Difference is an alias of [space.Difference].
type Difference = space.Difference

// Direction is an alias of [space.Direction].
type Direction = space.Direction

// Drift is an alias of [space.Drift].
type Drift = space.Drift

// EvaluationPlan is an alias of [space.EvaluationPlan].
type EvaluationPlan = space.EvaluationPlan

// Factor is an alias of [space.Factor].
type Factor = space.Factor

// FactorDrift is an alias of [space.FactorDrift].
type FactorDrift = space.FactorDrift

// Focus is an alias of [space.Focus].
type Focus = space.Focus

// FocusTree is an alias of [space.FocusTree].
type FocusTree = space.FocusTree

// Given is an alias of [space.Given].
type Given = space.Given

// Grade is an alias of [space.Grade].
type Grade = space.Grade

// Kind is an alias of [space.Kind].
type Kind = space.Kind

// Learned is an alias of [space.Learned].
type Learned = space.Learned

// Level is an alias of [space.Level].
type Level = space.Level

// LevelDrift is an alias of [space.LevelDrift].
type LevelDrift = space.LevelDrift

// LevelSet is an alias of [space.LevelSet].
type LevelSet = space.LevelSet

// Limits is an alias of [space.Limits].
type Limits = space.Limits

// Loss is an alias of [space.Loss].
type Loss = space.Loss

// Marginal is an alias of [space.Marginal].
type Marginal = space.Marginal

// Memory is an alias of [space.Memory].
type Memory = space.Memory

// Metric is an alias of [space.Metric].
type Metric = space.Metric

// NewValue is an alias of [space.NewValue].
type NewValue = space.NewValue

// Over is an alias of [space.Over].
type Over = space.Over

// Override is an alias of [space.Override].
type Override = space.Override

// PairCell is an alias of [space.PairCell].
type PairCell = space.PairCell

// PairDrift is an alias of [space.PairDrift].
type PairDrift = space.PairDrift

// PairSighting is an alias of [space.PairSighting].
type PairSighting = space.PairSighting

// Pinned is an alias of [space.Pinned].
type Pinned = space.Pinned

// Predicate is an alias of [space.Predicate].
type Predicate = space.Predicate

// Presence is an alias of [space.Presence].
type Presence = space.Presence

// Probed is an alias of [space.Probed].
type Probed = space.Probed

// Protected is an alias of [space.Protected].
type Protected = space.Protected

// Reason is an alias of [space.Reason].
type Reason = space.Reason

// RecentObservations is an alias of [space.RecentObservations].
type RecentObservations = space.RecentObservations

// Remembered is an alias of [space.Remembered].
type Remembered = space.Remembered

// Represented is an alias of [space.Represented].
type Represented = space.Represented

// ExactValue is an alias of [space.ExactValue].
type ExactValue = space.ExactValue

// SubmittedScenario is an alias of [space.SubmittedScenario].
type SubmittedScenario = space.SubmittedScenario

// Request is an alias of [space.Request].
type Request = space.Request

// Risk is an alias of [space.Risk].
type Risk = space.Risk

// Round is an alias of [space.Round].
type Round = space.Round

// Sampler is an alias of [space.Sampler].
type Sampler = space.Sampler

// Scale is an alias of [space.Scale].
type Scale = space.Scale

// Scenario is an alias of [space.Scenario].
type Scenario = space.Scenario

// Scored is an alias of [space.Scored].
type Scored = space.Scored

// ShareChange is an alias of [space.ShareChange].
type ShareChange = space.ShareChange

// Sighting is an alias of [space.Sighting].
type Sighting = space.Sighting

// Slice is an alias of [space.Slice].
type Slice = space.Slice

// SliceDrift is an alias of [space.SliceDrift].
type SliceDrift = space.SliceDrift

// SliceSighting is an alias of [space.SliceSighting].
type SliceSighting = space.SliceSighting

// Source is an alias of [space.Source].
type Source = space.Source

// Space is an alias of [space.Space].
type Space = space.Space

// Criterion is an alias of [space.Criterion].
type Criterion = space.Criterion

// Task is an alias of [space.Task].
type Task = space.Task

// Tilt is an alias of [space.Tilt].
type Tilt = space.Tilt

// TiltedFactor is an alias of [space.TiltedFactor].
type TiltedFactor = space.TiltedFactor

// TiltedLevel is an alias of [space.TiltedLevel].
type TiltedLevel = space.TiltedLevel

// Twin is an alias of [space.Twin].
type Twin = space.Twin

// TwinVerdict is an alias of [space.TwinVerdict].
type TwinVerdict = space.TwinVerdict

// The constants of package space, which documents them.
const (
	Absent            = space.Absent
	AbsentName        = space.AbsentName
	ApproveRequired   = space.ApproveRequired
	Categorical       = space.Categorical
	Circular          = space.Circular
	Hidden            = space.Hidden
	Higher            = space.Higher
	LatestRevision    = space.LatestRevision
	Linear            = space.Linear
	Log               = space.Log
	Lower             = space.Lower
	MainEffects       = space.MainEffects
	MaxClasses        = space.MaxClasses
	MaxConstraints    = space.MaxConstraints
	MaxDerived        = space.MaxDerived
	MaxFactors        = space.MaxFactors
	MaxLevels         = space.MaxLevels
	MaxMetrics        = space.MaxMetrics
	MaxOrder          = space.MaxOrder
	MaxOverrides      = space.MaxOverrides
	MaxProtected      = space.MaxProtected
	MaxRequests       = space.MaxRequests
	MaxRisks          = space.MaxRisks
	MaxRounds         = space.MaxRounds
	MaxRules          = space.MaxRules
	MaxSets           = space.MaxSets
	MaxSticky         = space.MaxSticky
	MaxTables         = space.MaxTables
	MaxTasks          = space.MaxTasks
	None              = space.None
	Numeric           = space.Numeric
	Ordinal           = space.Ordinal
	OverBase          = space.OverBase
	OverCurriculum    = space.OverCurriculum
	OverTarget        = space.OverTarget
	PairedLevels      = space.PairedLevels
	RealExamples      = space.RealExamples
	SourceMixture     = space.SourceMixture
	SourcePinned      = space.SourcePinned
	SourceProbe       = space.SourceProbe
	SourceTarget      = space.SourceTarget
	TwinNotReproduced = space.TwinNotReproduced
	TwinReproduced    = space.TwinReproduced
	TwinUntested      = space.TwinUntested
	Unknown           = space.Unknown
	UnknownName       = space.UnknownName
)

// NewSampler calls [space.NewSampler].
func NewSampler(s *Space, r *Round) (*Sampler, error) { return space.NewSampler(s, r) }

// PresenceAmong calls [space.PresenceAmong].
func PresenceAmong(count, recorded, missing, absent float64) Presence {
	return space.PresenceAmong(count, recorded, missing, absent)
}

// Requested calls [space.Requested].
func Requested(requests []Request) (n uint64) { return space.Requested(requests) }

// SharedColumn calls [space.SharedColumn].
func SharedColumn(name string) bool { return space.SharedColumn(name) }

// PartColumn calls [space.PartColumn].
func PartColumn(factor string) string { return space.PartColumn(factor) }

// AssetQuery is an alias of [space.AssetQuery].
type AssetQuery = space.AssetQuery

// AssetMatch is an alias of [space.AssetMatch].
type AssetMatch = space.AssetMatch

// AssetList is an alias of [space.AssetList].
type AssetList = space.AssetList

// AssetDraws is an alias of [space.AssetDraws].
type AssetDraws = space.AssetDraws

// AssetSlot is an alias of [space.AssetSlot].
type AssetSlot = space.AssetSlot

// The levels and limits of asset factors in package space.
const (
	AnyAsset    = space.AnyAsset
	OtherAssets = space.OtherAssets
	MaxMatches  = space.MaxMatches
	MaxCells    = space.MaxCells
	MaxListed   = space.MaxListed
)
