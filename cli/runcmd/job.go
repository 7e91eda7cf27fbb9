package runcmd

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/google/renameio/v2"

	"hone/internal/wait"
	"hone/program/placeholder"
)

// jobFile has the variables of the job that an external trainer is to run. Python's hone.Project reads it.
const jobFile = stateDir + "/job.json"

// job is the training of one arm for one seed.
type job struct {
	Server   string `json:"HONE_SERVER"`
	Campaign string `json:"HONE_CAMPAIGN"`
	Arm      string `json:"HONE_ARM"`
	Seed     string `json:"HONE_SEED"`
	// Slot numbers the jobs that run at the same time, from 0.
	Slot string `json:"HONE_SLOT"`
	// FirstRound is the first round to train on: 1, or the last if the arm trains once.
	FirstRound string `json:"HONE_FIRST_ROUND"`

	seed    int  // numbers the repetitions of the experiment from 0
	resumes bool // set if an earlier run has started the job
}

func (r *run) newJob(campaign, arm string, seed int) job {
	return job{
		Server:     cmp.Or(r.remoteURL, r.serverURL),
		Campaign:   campaign,
		Arm:        arm,
		Seed:       fmt.Sprint((r.baseCampaign.Seed + uint64(seed)) % (1 << 31)), // many libraries accept only 31 bits
		FirstRound: "1",
		seed:       seed,
	}
}

// variables returns the job's environment variables, apart from the server's.
func (j job) variables() []string {
	return []string{
		"HONE_CAMPAIGN=" + j.Campaign,
		"HONE_ARM=" + j.Arm,
		"HONE_SEED=" + j.Seed,
		"HONE_SLOT=" + j.Slot,
		"HONE_FIRST_ROUND=" + j.FirstRound,
	}
}

// exports returns the shell command that sets the job's variables. Their values need no quotes.
func (j job) exports() string { return "export " + strings.Join(j.variables(), " ") }

// runJob runs a training command on this machine.
func (r *run) runJob(ctx context.Context, j job, command string) error {
	defer r.addTrainingTime(time.Now())
	output := r.stderr
	if r.jobs > 1 {
		labelled := &labelWriter{out: r.stderr, label: j.Campaign + " | "}
		defer labelled.flush()
		output = labelled
	}

	environment := append(r.jobEnvironment(), j.variables()...)
	return runCommand(ctx, "the training job of "+j.Campaign, command, environment, output)
}

func (r *run) addTrainingTime(began time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.trainingTime += time.Since(began)
}

// awaitJob says how to start a job that follows the rounds itself, and waits until it has posted all its models.
func (r *run) awaitJob(ctx context.Context, j job) error {
	defer r.addTrainingTime(time.Now())
	if r.jobs == 1 { // the file announces a single job
		if err := writeState(jobFile, j); err != nil {
			return err
		}
		defer os.Remove(jobFile)
	}

	r.notef("Waiting for the training job of %s. Run it where the package hone is installed:\n   %s HONE_SERVER=%s; %s",
		j.Campaign, j.exports(), placeholder.Quote(j.Server), r.Train)
	if r.isEmbedded() && r.listen == "" { // neither --server nor --listen
		r.notef("Only this machine reaches the server. For another, forward the port with ssh -R, or pass --listen.")
	}

	for {
		// missing is the first round without a sealed model, or 0 once the campaign has ended and all have one.
		missing, err := r.missingRound(ctx, j.Campaign)
		if err != nil || missing == 0 {
			return cmp.Or(err, ctx.Err())
		}
		if !wait.Sleep(ctx, pollEvery) {
			return ctx.Err()
		}
	}
}

// externalScript is the name of the script in {results} that the user runs.
const externalScript = "hone-train.sh"

// awaitScript writes a script for a round's training command beside the file marker, asks the user to run it, and waits
// until it has succeeded, and so created that file.
func (r *run) awaitScript(ctx context.Context, j job, command, marker string) error {
	defer r.addTrainingTime(time.Now())
	path := filepath.Join(filepath.Dir(marker), externalScript)
	project, err := os.Getwd()
	if err != nil {
		return err
	}

	lines := []string{
		"#!/bin/sh",
		"set -e",
		"cd " + placeholder.Quote(project),
		j.exports(),
		"/bin/sh -ec " + placeholder.Quote(command),
		"touch " + placeholder.Quote(marker),
		"",
	}
	// A shell may still be reading the script of an earlier run, so this one replaces it as a whole.
	if err := renameio.WriteFile(path, []byte(strings.Join(lines, "\n")), 0o755); err != nil {
		return err
	}
	r.notef("Waiting for the training of %s. Unless it is running, run this script on a machine that shares the folder:\n   %s",
		j.Campaign, placeholder.Quote(path))

	for !exists(marker) {
		if !wait.Sleep(ctx, pollEvery) {
			return ctx.Err()
		}
	}
	return nil
}
