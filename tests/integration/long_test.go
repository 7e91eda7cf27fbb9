package integration

import (
	"flag"
	"os"
	"strings"
)

// longTests take the most CPU time. `just long` and CI run them, and so does a -run that names them. A plain go test
// leaves them out, to stay under six minutes on two cores.
var longTests = []string{
	"TestAlignmentReport", "TestAssetsC37", "TestBadMachine", "TestCanaryByCommands", "TestComparisonChoosesTheSet",
	"TestComparisonPairsExamples", "TestDeleteDatasetsAndCampaignsC35", "TestDemoQuick",
	"TestEraseBehindASlowGateC35", "TestErasedPersonIsInNoFileC35", "TestErasureReachesEveryStateC35",
	"TestEveryBodyIsLimited", "TestExperiment", "TestExperimentOnFidelity", "TestFiguresAgreeEverywhere",
	"TestGateWithReference", "TestHoneworker", "TestHostileTables", "TestImportKilled", "TestKilledAtAnyMoment",
	"TestMakeKilled", "TestMakeLike", "TestMakeTiltedByAStoredScore", "TestNextRoundFollowsDeployment",
	"TestOneVerdictEverywhere", "TestOutcomesOfTables", "TestPages", "TestPrivacyC31", "TestPrivateSpaceC39", "TestProposedRounds",
	"TestReportOfAServer", "TestRetargetFollowsDependence", "TestRunFailures", "TestRunOnASharedServer",
	"TestRunResumesAndRepeats", "TestScoresTiltTheNextRound", "TestTheSeedDecidesEverything", "TestTorture",
	"TestTwoTeamsAcrossFailovers", "TestViewsAfterCompaction",
}

// selectByLength runs only the long tests if HONE_LONG is set, and otherwise only the others, unless the command line
// selects tests.
func selectByLength() error {
	if flag.Lookup("test.run").Value.String() != "" || flag.Lookup("test.skip").Value.String() != "" {
		return nil
	}
	pattern := "^(" + strings.Join(longTests, "|") + ")$"
	if os.Getenv("HONE_LONG") != "" {
		return flag.Set("test.run", pattern)
	}
	return flag.Set("test.skip", pattern)
}
