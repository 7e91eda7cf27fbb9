package project

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"hone/runner/project/foldertest"
)

var jobsOfTwoSeeds = []Job{
	{Campaign: "c.control", Arm: "control", Seed: "1"},
	{Campaign: "c.hone", Arm: "hone", Seed: "1"},
	{Campaign: "c-seed2.control", Arm: "control", Seed: "2"},
	{Campaign: "c-seed2.hone", Arm: "hone", Seed: "2"},
}

// sharedCheckpoint simulates a run whose jobs each write a file. NUMBER in its name counts the jobs.
func sharedCheckpoint(t *testing.T, p *Project, name string, jobs []Job, parallel int) (shared string) {
	t.Helper()
	c := WatchCheckpoints(completeRun(t, p))
	for together := range slices.Chunk(jobs, parallel) {
		for _, j := range together {
			c.Begin(j)
		}
		for _, j := range together {
			number := fmt.Sprint(slices.IndexFunc(jobs, func(other Job) bool { return other.Campaign == j.Campaign }))
			values := strings.NewReplacer("CAMPAIGN", j.Campaign, "ARM", j.Arm, "SEED", j.Seed, "NUMBER", number)
			foldertest.Edit(t, values.Replace(name))
		}
		for _, j := range together {
			shared = cmp.Or(shared, c.End(j, true /* succeeded */))
		}
	}
	return shared
}

func TestACheckpointIsSharedUnlessEachJobHasItsOwn(t *testing.T) {
	for name, want := range map[string]bool{
		"best.pt":                              true,
		"out/model.json":                       true,
		"../scratch-disk/net.pth":              true,
		"agent.zip":                            true,
		"hone-results/best.pt":                 true,
		"lightning_logs/checkpoints/last.ckpt": true,
		"lightning_logs/version_NUMBER/checkpoints/epoch=3.ckpt": false,
		"net-ARM.pt":                      true,
		"net-SEED.pt":                     true,
		"CAMPAIGN.pt":                     false,
		"net-ARM-SEED.pt":                 false,
		"runs/trainNUMBER/epochNUMBER.pt": false,
		"loss.png":                        false,
		"scratch/ignored.pt":              false,
	} {
		for _, parallel := range []int{1, 2, 4} {
			t.Run(fmt.Sprint(name, " with ", parallel), func(t *testing.T) {
				p := newProject(t)
				p.Train += " --out ../scratch-disk"

				if got := sharedCheckpoint(t, p, name, jobsOfTwoSeeds, parallel); (got != "") != want {
					t.Errorf("got the shared file %q, want one: %t", got, want)
				}
			})
		}
	}
}

func TestOnlyAResumedJobMayOverwriteAnEarlierRunsCheckpoint(t *testing.T) {
	for resumes, want := range map[bool]string{true: "", false: "c.control.pt"} {
		j := jobsOfTwoSeeds[0]
		j.Resumes = resumes

		if got := sharedCheckpoint(t, newProject(t, "c.control.pt"), "CAMPAIGN.pt", []Job{j}, 1); got != want {
			t.Errorf("resumes %t: got the shared file %q, want %q", resumes, got, want)
		}
	}
}

func TestAModelThatOnlyTheFirstJobWritesIsSharedUnlessItIsADownload(t *testing.T) {
	for name, want := range map[string]bool{
		"clf.joblib":            true,
		"forest.pkl":            true,
		"xgb.json":              true,
		"resnet18_finetuned.pt": true,
		"weights/resnet18.pth":  false,
		"test_images.pkl":       false,
		"images.zip":            false,
	} {
		c := WatchCheckpoints(completeRun(t, newProject(t)))
		c.Begin(jobsOfTwoSeeds[0])
		foldertest.Edit(t, name)
		c.End(jobsOfTwoSeeds[0], true /* succeeded */)
		c.Begin(jobsOfTwoSeeds[1])

		if got := c.End(jobsOfTwoSeeds[1], true /* succeeded */); (got != "") != want {
			t.Errorf("%s: got the shared file %q, want one: %t", name, got, want)
		}
	}
}
