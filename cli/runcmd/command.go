package runcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/urfave/cli/v2"

	"hone/api"
	"hone/cli/cmdutil"
	"hone/cli/results"
	"hone/cli/worker"
	"hone/examples/shapes"
	"hone/internal/humanize"
	"hone/internal/usage"
	"hone/loop"
	"hone/server/comparison"
	"hone/server/report"
)

const (
	maxSeeds   = 100
	reportFile = "report.html"
)

// errComplete ends a run that --keep has kept open after its result.
var errComplete = errors.New("the run is complete")

// Command returns `hone run`.
func Command() *cli.Command {
	return &cli.Command{
		Name:      "run",
		Usage:     "run a project's campaign beside a uniform control, and compare the two models",
		ArgsUsage: "[DIR]",
		Description: `A project is a folder with space.yaml, campaign.yaml, generator.py and train.py; hone init creates
one. DIR defaults to the current folder. An optional hone.yaml gives other commands, with the keys
generator, train, gates and setup. See docs/projects.md.

The command starts a server and a worker, and runs the training job twice: on uniform samples, and
on those that Hone chooses. It ends with the gain on held-out examples, and writes report.html into
DIR. With --server or HONE_SERVER it uses that server, and starts a worker only for the project's
own generator. If the campaign was tilted, its fitted space is written into DIR/hone-results.

Ctrl-C stops everything, and the same command resumes. After an edit of the project's documents or
scripts it starts new campaigns. All data are in DIR/.hone.

Examples:
   hone run my-task
   hone run --keep
   hone run --seeds 5 --output json`,
		Flags: []cli.Flag{
			&cli.IntFlag{Name: "seeds", Value: 1, Usage: "repeat the comparison with `N` seeds, so that the interval covers their variation"},
			&cli.BoolFlag{Name: "keep", Usage: "keep the server, its web UI and the worker running after the verdict, until Ctrl-C"},
			&cli.BoolFlag{Name: "resume", Usage: "continue the last campaigns although the project was edited"},
			&cli.StringFlag{Name: "listen", Usage: "serve HTTP on `HOST:PORT`", DefaultText: defaultAddress + ", or a free port"},
			&cli.StringFlag{Name: "server", Usage: "use the server at `URL`", DefaultText: "start one", EnvVars: []string{"HONE_SERVER"}},
			worker.PassEnvFlag(),
		},
		Action: action,
	}
}

// Result is the output of `run --output json`. A project without a training job has no comparison.
type Result struct {
	*comparison.Result
	Campaign        string `json:"campaign"`
	ControlCampaign string `json:"control_campaign,omitempty"`
	Dataset         string `json:"dataset"`
	Report          string `json:"report"`
	// Tilt is set if the campaign has tilt_by.
	Tilt *report.GateTilt `json:"tilt,omitempty"`
	// FittedSpace is the path of the space with the latest tilt, if any round is tilted.
	FittedSpace string      `json:"fitted_space,omitempty"`
	Advice      *api.Advice `json:"advice,omitempty"`
	// Warnings includes those of the comparison.
	Warnings []string `json:"warnings"`
}

// run is one execution of `hone run`.
type run struct {
	*project
	remote, listen string // remote is empty for the embedded server
	address        string // the server for the worker and child processes; unlike remote, it may have a password
	seeds          int
	resume         bool
	hosting        bool // set if another command uses the services: see Host
	passEnv        []string
	stderr         io.Writer
	logger         *slog.Logger
	fail           context.CancelCauseFunc

	client  *api.Client
	history []historyEntry
	entry   historyEntry
	// generator is the one that the campaigns name, as NAME or NAME@VERSION. version is that of the project's own
	// program.
	generator, version string
	// setupDone and trained record whether this run has run the project's setup, and a training job.
	setupDone, trained bool
	warnings           []string
}

// syncWriter serialises the writes of the progress report and of child processes.
type syncWriter struct {
	mu  sync.Mutex
	out io.Writer
}

func (w *syncWriter) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.out.Write(p)
}

func (r *run) notef(format string, args ...any) { fmt.Fprintf(r.stderr, format+"\n", args...) }

// action validates the flags, opens the project, and runs it.
func action(c *cli.Context) (err error) {
	r := &run{remote: c.String("server"), address: c.String("server"), listen: c.String("listen"), seeds: c.Int("seeds"), resume: c.Bool("resume"),
		passEnv: c.StringSlice("pass-env"), stderr: &syncWriter{out: c.App.ErrWriter}}
	switch {
	case c.NArg() > 1:
		return usage.Errorf("run takes one folder, got %d arguments; quote a path that has spaces", c.NArg())
	case r.seeds < 1 || r.seeds > maxSeeds:
		return usage.Errorf("--seeds %d: 1 to %d", r.seeds, maxSeeds)
	case r.remote != "" && r.listen != "":
		return usage.Errorf("--listen is for the server that hone run starts, but --server or HONE_SERVER names another")
	}
	binary := binaryPath() // before the working directory changes
	if r.remote != "" {
		r.client = cmdutil.NewClient(c)
		if _, err := r.client.Status(c.Context); err != nil {
			return err
		}
		r.client.Patience, r.remote = time.Minute, r.client.Servers.String() // this form of the address has no password
	}
	if r.project, err = openProject(c, cmp.Or(c.Args().First(), ".")); err != nil {
		return err
	}
	if err := r.checkTraining(); err != nil {
		return err
	}
	if r.Train == "" && r.seeds > 1 {
		return usage.Errorf("--seeds repeats a comparison, but the project has no training job")
	}

	show := func(result *Result) error {
		return cmdutil.Show(c, result, func(w io.Writer) { writeResult(w, result) })
	}
	return r.execute(c.Context, binary, func(ctx context.Context) error { return r.run(ctx, show, c.Bool("keep")) })
}

// binaryPath returns this program's absolute path if it was started by a path, and otherwise its name.
func binaryPath() string {
	binary := os.Args[0]
	if strings.Contains(binary, "/") {
		binary, _ = filepath.Abs(binary)
	}
	return binary
}

// execute locks the project, prepares the environment and the log, runs body, and turns the way in which it ended into
// an error.
func (r *run) execute(parent context.Context, binary string, body func(context.Context) error) error {
	if r.Generator == "" && r.remote == "" && r.base.Generator != shapes.GeneratorName {
		return fmt.Errorf("there is no generator: write %s, or give its command as generator in hone.yaml", r.path("generator.py"))
	}
	lock, err := r.lock()
	if err != nil {
		return err
	}
	defer lock.Close()
	if err := prepareEnvironment(binary); err != nil {
		return err
	}
	log, err := os.Create(filepath.Join(stateDir, "log"))
	if err != nil {
		return err
	}
	defer log.Close()
	r.logger = slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelWarn}))

	ctx, fail := context.WithCancelCause(parent)
	defer fail(nil)
	r.fail = fail
	err = body(ctx)
	switch {
	case err == nil, errors.Is(err, errComplete) && parent.Err() != nil:
		return nil
	case parent.Err() != nil:
		r.notef("Interrupted. Repeat the command to resume.")
		return parent.Err()
	}
	return r.withRemedy(cmp.Or(context.Cause(ctx), err))
}

// run starts the services, completes the campaigns, and shows the result.
func (r *run) run(ctx context.Context, show func(*Result) error, keep bool) error {
	if r.remote == "" {
		stop, err := r.startServer(ctx)
		if err != nil {
			return err
		}
		defer stop()
	}
	if err := os.Setenv("HONE_SERVER", r.address); err != nil {
		return err
	}
	if err := r.chooseEntry(ctx); err != nil {
		return err
	}
	name := r.entry.Name
	campaigns := r.campaignsOf(name)
	page := fmt.Sprintf("%s/campaigns/%s", r.client.Servers.Turn()[0], campaigns[len(campaigns)-1])
	_, started, err := r.findCampaign(ctx, campaigns[0])
	if err == nil && !started {
		err = r.setUp(ctx) // before the worker, whose generator may need the setup
	}
	if err != nil {
		return err
	}
	stop, err := r.startWorker(ctx)
	if err != nil {
		return err
	}
	defer stop()
	if err := r.createCampaigns(ctx, name, 0); err != nil {
		return err
	}
	r.notef("Web UI: %s", page)
	result, err := r.complete(ctx, name)
	if err == nil {
		err = show(result)
	}
	if err != nil || !keep {
		return err
	}
	r.notef("\nThe web UI stays at %s until Ctrl-C.", page)
	<-ctx.Done()
	return errComplete
}

// complete runs the campaigns of every seed to their end, and writes the report.
func (r *run) complete(ctx context.Context, name string) (*Result, error) {
	result := &Result{Campaign: name, Report: r.path(reportFile)}
	options := report.Options{Campaign: name, Now: time.Now()}
	if r.Train == "" {
		if err := r.watch(ctx, name, true); err != nil {
			return nil, err
		}
	} else {
		pairs, err := r.trainAll(ctx, name)
		if err != nil {
			return nil, err
		}
		verdict, err := comparison.Campaigns(ctx, r.client, pairs, "")
		if err != nil {
			return nil, noVerdictError(err)
		}
		r.warnings = append(r.warnings, verdict.Warnings...)
		result.Result, result.Campaign, result.ControlCampaign = &verdict, pairs[0].Campaign, pairs[0].Control
		options.Campaign, options.Control, options.Exam = result.Campaign, result.ControlCampaign, verdict.EvalSet
	}
	if r.entry.Mixed {
		r.warnings = append(r.warnings, "The project was edited after these campaigns began, so the models may differ for that reason too. The campaigns keep their first documents.")
	}
	if err := r.warnOfShortfalls(ctx, name); err != nil {
		return nil, err
	}
	fitted, err := results.SaveSpace(ctx, r.client, result.Campaign, results.Dir(result.Campaign))
	if err != nil {
		r.warnings = append(r.warnings, fmt.Sprintf("The fitted space was not written: %v.", err))
	} else if fitted != "" {
		result.FittedSpace = r.path(fitted)
	}

	d, err := r.client.Dataset(ctx, result.Campaign, 0)
	if err != nil {
		return nil, err
	}
	result.Dataset, result.Warnings = fmt.Sprintf("%s@%d", d.Name, d.Version), cmdutil.OrEmpty(r.warnings)
	numbers, err := report.Gather(ctx, r.client, options)
	if err != nil {
		return nil, fmt.Errorf("report: %w", err)
	}
	result.Tilt = numbers.GateTilt
	result.Advice = numbers.Advice
	if verdict := result.Result; verdict != nil {
		numbers.Comparison, numbers.Verdict = verdict, verdict.Sentence(result.Campaign, result.ControlCampaign)
		numbers.Caveats = append([]string{verdict.Scope()}, result.Warnings...)
	}
	if r.seeds > 1 {
		numbers.Caveats = append(numbers.Caveats, fmt.Sprintf("The first sentence averages %d seeds. All other figures in this report are those of the first seed.", r.seeds))
	}
	return result, report.Save(reportFile, numbers)
}

// noVerdictError wraps an error of the comparison, and adds a remedy for the training job if its outcomes are at fault.
func noVerdictError(err error) error {
	if invalid, ok := errors.AsType[*loop.Error](err); ok {
		return fmt.Errorf(`there is no verdict: %s. In both arms, the job must log the same examples: run.log(outcomes, eval_set="held-out")`, invalid.Problem)
	}
	return fmt.Errorf("compare the models: %w", err)
}

// trainAll runs the training job for both arms of every seed.
func (r *run) trainAll(ctx context.Context, name string) (pairs []comparison.Pair, err error) {
	for seed := range r.seeds {
		if err := r.createCampaigns(ctx, seedName(name, seed), seed); err != nil {
			return nil, err
		}
		campaigns := r.campaignsOf(seedName(name, seed))
		for i, arm := range []string{armControl, armHone} {
			if err := r.train(ctx, campaigns[i], arm, seed); err != nil {
				return nil, err
			}
			if err := r.requireOutcomes(ctx, campaigns[i]); err != nil {
				return nil, err
			}
		}
		pairs = append(pairs, comparison.Pair{Control: campaigns[0], Campaign: campaigns[1]})
	}
	if !r.trained && !r.entry.Mixed {
		r.notef("The documents and scripts are unchanged, so this is the earlier result. For new data, change the campaign's seed.")
	}
	return pairs, nil
}

// writeResult prints the result, with the verdict as its last line.
func writeResult(w io.Writer, result *Result) {
	fmt.Fprintln(w)
	cmdutil.WriteFields(w, "dataset", result.Dataset, "report", result.Report, "fitted space", result.FittedSpace)
	results.WriteTilt(w, result.Tilt)
	cmdutil.WriteAdvice(w, result.Advice)
	fmt.Fprintln(w)
	for _, warning := range result.Warnings {
		cmdutil.Paragraph(w, "", "Warning: "+humanize.Printable(warning))
	}
	if result.Result == nil {
		fmt.Fprintln(w, "The project has no training job, so there is no verdict.")
		return
	}
	cmdutil.Paragraph(w, "", humanize.Printable(result.Scope()))
	fmt.Fprintln(w, result.Sentence("Hone", controlPolicy))
}
