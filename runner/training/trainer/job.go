package trainer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/google/renameio/v2"

	"hone/gpuworker/program/placeholder"
	"hone/internal/wait"
	"hone/runner/project"
)

// jobFile has the variables of the job that an external trainer is to run. Python's hone.Project reads it.
const jobFile = project.StateDir + "/job.json"

// runJob runs a training command on this machine. transcript, unless it is nil, gets a copy of the output.
func (t *Runner) runJob(
	ctx context.Context, j project.Job, command string, transcript io.Writer, variables ...string,
) error {
	defer t.addTrainingTime(time.Now())
	output := t.Stderr
	if t.Parallel {
		labelled := &labelWriter{out: t.Stderr, label: j.Campaign + " | "}
		defer labelled.flush()
		output = labelled
	}

	environment := slices.Concat(t.jobEnvironment(), j.Variables(), variables)
	if transcript != nil {
		output = io.MultiWriter(transcript, output)
		environment = append(environment, unbuffered)
	}
	return runCommand(ctx, "the training job of "+j.Campaign, command, environment, output)
}

const (
	// outputFile is the file in {results} with what a script has printed. A correction may yet read results from it.
	outputFile = "hone-output.log"
	// unbuffered keeps a Python script's standard output and standard error in order.
	unbuffered = "PYTHONUNBUFFERED=1"
	// resultsVariable names {results} for the callbacks of the Python package.
	resultsVariable = "HONE_RESULTS="
)

// runScript runs a round's training command, whose {results} is dir.
func (t *Runner) runScript(ctx context.Context, j project.Job, command, dir string) error {
	// Some trainers refuse a folder that is not empty, so the file moves there afterwards.
	transcript, err := os.Create(dir + ".log")
	if err != nil {
		return err
	}
	err = errors.Join(t.runJob(ctx, j, command, transcript, resultsVariable+dir), transcript.Close())
	renameErr := os.Rename(transcript.Name(), filepath.Join(dir, outputFile)) // a failed job's output is kept too
	return cmp.Or(err, renameErr)
}

// awaitJob says how to start a job that follows the rounds itself, and waits until it has posted all its models.
func (t *Runner) awaitJob(ctx context.Context, j project.Job) error {
	defer t.addTrainingTime(time.Now())
	if !t.Parallel { // the file announces a single job
		if err := project.WriteState(jobFile, j); err != nil {
			return err
		}
		defer os.Remove(jobFile)
	}

	t.notef("Waiting for the training job of %s. Run it where the package hone is installed:\n   %s HONE_SERVER=%s; %s",
		j.Campaign, j.Exports(), placeholder.Quote(j.Server), t.Train)
	if t.IsLoopback {
		t.notef("Only this machine reaches the server. For another, forward the port with ssh -R, or pass --listen.")
	}

	for {
		// missing is the first round without a sealed model, or 0 once the campaign has ended and all have one.
		missing, err := t.MissingRound(ctx, j.Campaign)
		if err != nil || missing == 0 {
			return cmp.Or(err, ctx.Err())
		}
		if !wait.Sleep(ctx, pollInterval) {
			return ctx.Err()
		}
	}
}

// externalScript is the name of the script in {results} that the user runs.
const externalScript = "hone-train.sh"

// awaitScript writes a script for a round's training command beside the file marker, asks the user to run it, and waits
// until it has succeeded, and so created that file.
func (t *Runner) awaitScript(ctx context.Context, j project.Job, command, marker string) error {
	defer t.addTrainingTime(time.Now())
	path := filepath.Join(filepath.Dir(marker), externalScript)
	dir, err := os.Getwd()
	if err != nil {
		return err
	}

	// A pipe loses the command's exit status, so a file carries it.
	status := placeholder.Quote(marker + ".status")
	output := placeholder.Quote(filepath.Dir(marker) + ".log")
	call := fmt.Sprintf("(set +e; %s /bin/sh -ec %s; echo $? > %s) 2>&1 | tee %s",
		unbuffered, placeholder.Quote(command), status, output)

	lines := []string{
		"#!/bin/sh",
		"set -e",
		"cd " + placeholder.Quote(dir),
		j.Exports(),
		"export " + resultsVariable + placeholder.Quote(filepath.Dir(marker)),
		call,
		"mv " + output + " " + placeholder.Quote(filepath.Join(filepath.Dir(marker), outputFile)),
		"status=$(cat " + status + ")",
		"rm " + status,
		`[ "$status" = 0 ] || exit "$status"`,
		"touch " + placeholder.Quote(marker),
		"",
	}
	// A shell may still be reading the script of an earlier run, so this one replaces it as a whole.
	if err := renameio.WriteFile(path, []byte(strings.Join(lines, "\n")), 0o755); err != nil {
		return err
	}
	t.notef("Waiting for the training of %s. Unless it is running, run this script on a machine that shares the folder:\n   %s",
		j.Campaign, placeholder.Quote(path))

	for !project.Exists(marker) {
		if !wait.Sleep(ctx, pollInterval) {
			return ctx.Err()
		}
	}
	return nil
}
