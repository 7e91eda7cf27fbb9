package faulttest

// test identifies a test by package directory and name.
type test struct{ folder, test string }

// simulation is the deterministic simulation, which runs seeds until an invariant is violated.
var simulation = test{"tests/simulation", "TestSimulation"}

// detectingTests maps each injected bug to the test that must fail while it is enabled.
var detectingTests = map[string]test{
	"accept a stale attempt":                     {"coordinator/state", "TestASampleIsClassifiedByItsNameAlone"},
	"acknowledge before apply":                   {"coordinator", "TestFailuresAreUnknown"},
	"admit a key of a closed epoch":              {"coordinator/state", "TestALateCommandCannotReferenceAnObjectOfAClosedEpoch"},
	"answer a post before the log":               {"ingest", "TestAcknowledgedAfterAppend"},
	"answer committed instead of again":          {"coordinator", "TestStagingGone"},
	"assign instead of maximise reserved":        {"coordinator/state", "TestAnOlderExtensionDoesNotLowerTheReservation"},
	"change what a snapshot shares":              simulation,
	"compact what has changed":                   {"coordinator/state", "TestACompactionComputedBeforeARevokeIsStale"},
	"count duplicates":                           {"coordinator/state", "TestARetriedCommitLeavesEachSampleVisibleOnce"},
	"delete a key of the open epoch":             {"coordinator", "TestCommitWhileCollecting"},
	"forget a committed index's attempt":         {"coordinator/state", "TestARetriedCommitDoesNotReviveARevokedSample"},
	"forget a sync":                              {"dataset/lake", "TestAnObjectIsDurableWhenPutReturns"},
	"forget keys on restart":                     {"coordinator/state", "TestAnIdempotencyKeySurvivesRestartsAndAGenerationOfNewerKeys"},
	"forget what a worker held that left":        simulation,
	"go on making what cannot be judged":         simulation,
	"charge each delivery in every term":         simulation,
	"lease replacements without admission":       simulation,
	"iterate a map in Apply":                     simulation,
	"judge by the round that is open":            {"coordinator/state", "TestASupersededRoundAcceptsSamplesOnlyBelowItsCut"},
	"lease below reserved too early":             {"coordinator", "TestRestartWithinReconnectWindow"},
	"commit what a gate machine answers":         {"coordinator/gate/gatepool", "TestInvalidResponses"},
	"keep what a held gate machine passed":       simulation,
	"trust every gate machine":                   {"coordinator/gate/gatepool", "TestLenientMachineIsHeld"},
	"lease of a paused campaign":                 simulation,
	"lease on credit":                            {"coordinator", "TestMoneyIsAHardStop"},
	"lease to a machine that makes nothing good": {"coordinator", "TestBadWorkersAreHeld"},
	"lease to others what a worker keeps":        simulation,
	"lease what is in flight":                    simulation,
	"let an extension slip in":                   {"coordinator/state", "TestARoundDecidedBeforeMoreIndicesWereReservedIsStale"},
	"let evidence go backwards":                  {"coordinator/state", "TestARoundCannotUseOlderEvidenceThanThePreviousRound"},
	"publish revoked samples":                    {"coordinator/state", "TestAPublishComputedBeforeARevokeIsStale"},
	"report a timed-out proposal as failed":      {"coordinator", "TestLostTerm"},
	"read without asking the others":             {"server/httpapi", "TestLeaderRouting"},
	"reserve whole blocks only":                  simulation,
	"reuse an index after failover":              simulation,
	"revoke without the attempt":                 {"coordinator/state", "TestARetriedRevokeSparesTheReplacement"},
	"settle a unit by what a deposed leader has": {"server/httpapi", "TestDeposedLeaderSettlesNothing"},
	"skip the void bitmap":                       {"analytics", "TestVoid"},
	"sum the readings of a meter":                {"coordinator/state", "TestOnlyTheGreatestReadingOfAConnectionCounts"},
	"try for ever what nobody can make":          simulation,
	"trust a worker's digest":                    {"coordinator/gate", "TestLies"},
	"wait for ever for who is slow":              {"coordinator/schedule", "TestOneSlowWorker"},
	"write a version that is not in force":       {"coordinator/replica", "TestRollingUpgrade"},
}
