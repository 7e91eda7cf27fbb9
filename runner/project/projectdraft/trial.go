package projectdraft

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"hone/gpuworker/program"
	"hone/gpuworker/program/isolation"
	"hone/gpuworker/program/placeholder"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/rescue"
	"hone/loop"
)

// request describes a call.
type request struct {
	count int
	seed  uint64
	// explores traces Python, and guesses the labels.
	explores bool
	// maxFiles, unless it is 0, ends a Python process that writes more files.
	maxFiles int
	// timeout, unless it is 0, replaces the user's.
	timeout time.Duration
	// repetition, unless it is 0, gives Python's random numbers a fixed seed. It tells otherwise equal calls apart.
	repetition int
	// space, unless it is nil, gives the call a scenario.
	space *loop.Space
}

// trial is the result of a call.
type trial struct {
	isolation.Exit
	// line is the command, and dir the value of {dir}.
	line, dir string
	elapsed   time.Duration
	// isCutShort is set if the call has written too many files.
	isCutShort, hasTimedOut bool

	// delivered has the relative paths in {dir}, and written the absolute ones elsewhere.
	delivered, written []string
	// refused is the path outside the view that Python was about to change, and existing the last folder that it has
	// tried to create again.
	refused, existing string
	// amount grows with the number of samples, even if Hone cannot read them.
	amount int
	// runs says how often each line has run, rounded down to a power of two.
	runs map[sourceLine]int
	// draws has the ranges of the random numbers, in a repetition that explores.
	draws  []interval
	labels labelGuess

	samples [][]loop.Member
	// err says why there are fewer samples than were asked for.
	err error
}

func (t *trial) hasEnded() bool {
	return !t.HasFailed && !t.isCutShort && !t.hasTimedOut && t.refused == ""
}

func (t *trial) hasDelivered() bool { return t.hasEnded() && len(t.delivered) > 0 }

// digests identifies the different samples.
func (t *trial) digests() map[[sha256.Size]byte]bool {
	return lists.Set(lists.Map(t.samples, func(members []loop.Member) [sha256.Size]byte {
		return sha256.Sum256(mainFile(members).Bytes)
	}))
}

// try calls the generator, unless it has been called in the same way.
func (d *drafter) try(ctx context.Context, p plan, r request) *trial {
	return d.tryLine(ctx, p.line(d.command)+p.labels, p, r)
}

func (d *drafter) tryLine(ctx context.Context, line string, p plan, r request) *trial {
	edits := editKey(p.edits(), nil)
	key := fmt.Sprint(line, edits, r)
	if t := d.trials[key]; t != nil {
		return t
	}

	t := &trial{Exit: isolation.Exit{HasFailed: true}, line: line, runs: map[sourceLine]int{}}
	if d.harm != nil || ctx.Err() != nil {
		return t
	}
	d.trials[key] = t
	d.announceCall()
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(r.timeout, d.Timeout))
	defer cancel()

	setup, err := d.installProbe(p, r)
	line = setup + ownPythonPath.ReplaceAllString(line, "${0}$$hone_scratch/probe:")
	if edits != "" {
		file := filepath.Join(d.scratch, "edit.yaml")
		line = placeholder.WithEdits(line, file)
		if err == nil {
			err = os.WriteFile(file, []byte(edits), 0o600)
		}
	}

	began := time.Now()
	if err == nil {
		err = d.call(ctx, line, r, t)
	}
	t.err = cmp.Or(errors.Unwrap(err), err, t.err) // without the name of the generator
	t.elapsed = time.Since(began)
	t.hasTimedOut = ctx.Err() != nil
	d.readProbe(t, p, r)
	if t.isCutShort {
		t.err = fmt.Errorf("stopped by Hone after %d files", r.maxFiles)
	}
	d.Logger.Debug("called the generator", "command", t.line, "edits", edits, "files", len(t.delivered), "error", t.err)
	return t
}

// announceCall says what the latest call is for.
func (d *drafter) announceCall() {
	purpose := humanize.Printable(d.purpose)
	if d.purpose == d.lastPurpose {
		purpose = "still " + purpose
	}
	d.lastPurpose = d.purpose
	d.Notef("Call %d: %s.", len(d.trials), purpose)
}

var ownPythonPath = regexp.MustCompile(`\bPYTHONPATH=`)

// seedShift undoes the shortening of a sample's seed to {seed}.
const seedShift = 33

func (d *drafter) call(ctx context.Context, line string, r request, t *trial) error {
	scenarios := []loop.Scenario{{}}
	if r.space != nil && len(r.space.Factors) > 0 {
		var err error
		scenarios, err = r.space.Draw(nil, 1, r.seed)
		if err != nil {
			return err
		}
	}

	ctx = isolation.WithTrial(ctx, &isolation.Trial{
		Inspect: func(dir string, written []string, exit isolation.Exit) {
			t.Exit = exit
			t.dir = dir
			t.written = written
			t.delivered = lists.SortedKeys(rescue.Below(dir))
			t.amount = amountOf(dir, t.delivered)
			if r.explores && !exit.HasFailed {
				t.labels = d.guessLabels(dir, t.delivered)
			}
		},
		OnHarm: func(err error) { d.harm = err },
	})
	generator, err := program.OpenGenerator(ctx, program.Options{
		Name:        "draft",
		Command:     line,
		Dir:         filepath.Join(d.scratch, "calls"),
		UnitTimeout: d.Timeout,
		StopWithin:  time.Second,
	})
	if err != nil {
		return err
	}
	defer generator.Close()

	unit := program.Unit{
		ID:           "draft",
		CampaignSeed: r.seed,
		Space:        cmp.Or(r.space, &loop.Space{}),
		Block:        r.count,
		Samples: lists.Tabulate(r.count, func(i int) program.Sample {
			return program.Sample{Index: uint64(i), Scenario: scenarios[0], Seed: (r.seed + 1) << seedShift}
		}),
		Failed: func(_ uint64, cause error) error {
			t.err = cause
			return nil
		},
	}
	return generator.Make(ctx, unit, func(_ uint64, members []loop.Member) error {
		t.samples = append(t.samples, lists.Map(members, func(m loop.Member) loop.Member {
			m.Bytes = slices.Clone(m.Bytes)
			return m
		}))
		return nil
	})
}

// amountOf counts a call's files or, if it has written only a few arrays, or tables of rows, their bytes.
func amountOf(dir string, files []string) int {
	isShard := func(file string) bool { return len(rowsOf(dir, file)) > 1 }
	if slices.ContainsFunc(files, isMedia) || (len(files) >= smallCount && !slices.ContainsFunc(files, isShard)) {
		return len(files)
	}
	return lists.SumOf(files, func(file string) int {
		content, _ := os.ReadFile(filepath.Join(dir, file)) // reading the samples reports the error
		return len(content)
	})
}

// probeFrame matches the probe's own entries in a traceback.
var probeFrame = regexp.MustCompile(`  File ".*/probe/(sitecustomize|hone_probe)\.py".*\n(    .*\n)*`)

// cannotStart matches the output of a program that is missing or broken, whatever its arguments are.
var cannotStart = regexp.MustCompile(
	`(?m)^(ModuleNotFound|Import|Syntax|Indentation|Name)Error\b|: (command )?not found$|can't open|No module named`)

// refusesOutput matches the output of a program that will not replace its earlier files.
var refusesOutput = regexp.MustCompile(`(?i)already|exists|not empty|overwrit`)

// checkRuns returns an error if the first call has failed, and Hone's changes to the command are not the reason.
func (d *drafter) checkRuns(ctx context.Context, first *trial) error {
	isBroken := func(t *trial) bool {
		isStopped := t.isCutShort || t.hasTimedOut || t.refused != ""
		namesDir := t.dir != "" && strings.Contains(lastLines(t.Output, 1), t.dir)
		blamesOutput := namesDir || refusesOutput.MatchString(lastLines(t.Output, 3))
		return t.HasFailed && !isStopped && (cannotStart.MatchString(t.Output) || !blamesOutput)
	}
	if !isBroken(first) {
		return nil
	}

	own := plan{delivery: d.deliveryFor(outputStyle{needsSubfolders: true})}
	if cannotStart.MatchString(first.Output) || own.line(d.command) == first.line {
		return d.failure(first)
	}

	// A command that runs much longer than the first call has got past its failure.
	d.purpose = "checking whether the command also fails with your own values"
	second := d.try(ctx, own, request{count: usualCount, maxFiles: firstFiles, timeout: d.shortTimeout(first)})
	if isBroken(second) {
		return d.failure(second)
	}
	return nil
}

func lastLines(text string, n int) string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	return strings.Join(lines[max(0, len(lines)-n):], "\n")
}

// shortTimeout returns the time limit for a call that should take as long as an earlier one.
func (d *drafter) shortTimeout(earlier *trial) time.Duration {
	return min(d.Timeout, 3*time.Second+4*earlier.elapsed)
}

// failure explains why a trial has delivered nothing.
func (d *drafter) failure(t *trial) error {
	const maxLines = 12
	lines := strings.Split(lastLines(probeFrame.ReplaceAllString(t.Output, ""), maxLines), "\n")
	output := strings.Join(lists.Map(lines, humanize.Printable), "\n   ")
	output = humanize.Optional("\nIts output ends with:\n   %s", output)

	switch {
	case t.refused != "":
		return fmt.Errorf("the command was stopped before it wrote %s, which is outside its private copy of this "+
			"folder: let it write to a relative path, or take that path from a flag or a constant", t.refused)
	case t.hasTimedOut:
		return fmt.Errorf("the command did not end within %s: let it make fewer samples, or raise --timeout%s",
			d.Timeout, output)
	case t.HasFailed && output == "":
		return fmt.Errorf("%w: check that it runs in this folder", t.err)
	case t.HasFailed:
		return fmt.Errorf("the command failed: check that it runs in this folder and environment, without input%s", output)
	}
	return fmt.Errorf("the command wrote no file in this folder: add its flag for the output or, if it prints its "+
		"samples, > FILE. If it skips an existing dataset, give it a new folder%s", output)
}
