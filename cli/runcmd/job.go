package runcmd

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"strings"

	"hone/internal/placeholder"
	"hone/internal/wait"
)

// jobFile has the variables of the job that an external trainer is to run. Python's hone.Project reads it.
const jobFile = stateDir + "/job.json"

// job is the training of one arm for one seed.
type job struct {
	Server   string `json:"HONE_SERVER"`
	Campaign string `json:"HONE_CAMPAIGN"`
	Arm      string `json:"HONE_ARM"`
	Seed     string `json:"HONE_SEED"`
}

// variables returns the job's environment variables, apart from the server's.
func (j job) variables() []string {
	return []string{"HONE_CAMPAIGN=" + j.Campaign, "HONE_ARM=" + j.Arm, "HONE_SEED=" + j.Seed}
}

// exports returns the shell command that sets the job's variables. Their values need no quotes.
func (j job) exports() string { return "export " + strings.Join(j.variables(), " ") }

// runJob runs a training command on this machine.
func (r *run) runJob(ctx context.Context, j job, command string) error {
	environment := append(r.jobEnvironment(), j.variables()...)
	return runCommand(ctx, "the training job of "+j.Campaign, command, environment, r.stderr)
}

// awaitJob says how to start a job that follows the rounds itself, and waits until it has posted all its models.
func (r *run) awaitJob(ctx context.Context, j job) error {
	if err := writeState(jobFile, j); err != nil {
		return err
	}
	defer os.Remove(jobFile)

	r.notef("Waiting for the training job of %s. Run it where the package hone is installed:\n   %s HONE_SERVER=%s; %s",
		j.Campaign, j.exports(), placeholder.Quote(j.Server), r.Train)
	if r.remoteURL == "" && r.listen == "" { // neither --server nor --listen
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

// awaitScript writes a script for a round's training command into the folder results, asks the user to run it, and
// waits until it has succeeded.
func (r *run) awaitScript(ctx context.Context, j job, command, results string) error {
	marker := filepath.Join(results, "hone-done")
	path := filepath.Join(results, "hone-train.sh")
	project, err := os.Getwd()
	if err != nil {
		return err
	}

	// The script creates the marker file only if the command succeeds.
	lines := []string{
		"#!/bin/sh",
		"set -e",
		"cd " + placeholder.Quote(project),
		j.exports(),
		"(", command, ")",
		"touch " + placeholder.Quote(marker),
		"",
	}
	if err := os.WriteFile(path, []byte(strings.Join(lines, "\n")), 0o755); err != nil {
		return err
	}
	r.notef("Waiting for the training of %s. Run this script on a machine that shares the folder:\n   %s",
		j.Campaign, placeholder.Quote(path))

	for !exists(marker) {
		if !wait.Sleep(ctx, pollEvery) {
			return ctx.Err()
		}
	}
	return nil
}
