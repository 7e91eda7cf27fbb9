package runner

import (
	"cmp"
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"hone/api"
	"hone/runner/console"
	"hone/runner/project"
	"hone/runner/userdata/photos"
	"hone/spec/usage"
)

// Options say how a project runs. The help of hone run explains the flags of the same names.
type Options struct {
	// Dir is the project's folder, or "" for the working directory. It becomes the working directory.
	Dir string
	// ServerURL and Client are those of a shared server. Without them, a server is started at Listen.
	ServerURL string
	Client    *api.Client
	Listen    string

	Seeds int
	// AllSeeds adds the further seeds that earlier runs have finished.
	AllSeeds bool
	Jobs     int
	// Slots replaces the key slots, unless it is 0.
	Slots int

	Resume, Fresh, Keep bool
	ExternalTraining    bool
	PassEnv             []string

	// Stderr receives messages, and the output of child processes.
	Stderr   io.Writer
	Terminal Terminal
}

// Terminal is what the runner needs from the command that calls it.
type Terminal interface {
	photos.Terminal
	// UseServer is called before any import, with the run's server. ctx ends when the run fails.
	UseServer(ctx context.Context, serverURL string) error
}

// Run takes a project to its verdict. It calls show while the server is still running.
func Run(ctx context.Context, options Options, show func(*Result) error) error {
	workDir, _ := os.Getwd() // without it, the second run fails
	r := newRun(options)
	err := r.runProject(ctx, options, show)
	if !r.hasWarmDifference.Load() || ctx.Err() != nil {
		return err
	}

	r.Notef("The samples of warm calls may be wrong, so the experiment starts again.")
	if err := os.Chdir(workDir); err != nil {
		return err
	}
	options.Fresh = true
	options.Resume = false
	return newRun(options).runProject(ctx, options, show)
}

func (r *run) runProject(ctx context.Context, options Options, show func(*Result) error) error {
	if err := r.connect(ctx, options.Client); err != nil {
		return err
	}

	if err := r.openForTraining(options.Dir); err != nil {
		return err
	}
	return r.supervise(ctx, func(ctx context.Context) error { return r.runExperiment(ctx, show) })
}

// Check tries a project on a few samples and a temporary server, and calls show.
func Check(ctx context.Context, options Options, show func(*CheckResult) error) error {
	r := newRun(options)
	r.checking = true
	if err := r.openForTraining(options.Dir); err != nil {
		return err
	}
	return r.supervise(ctx, func(ctx context.Context) error { return r.runCheck(ctx, show) })
}

func newRun(options Options) *run {
	return &run{
		Console:   console.New(options.Stderr),
		serverURL: options.ServerURL,
		listen:    options.Listen,
		seeds:     options.Seeds,
		allSeeds:  options.AllSeeds,
		jobs:      options.Jobs,
		slots:     options.Slots,
		resume:    options.Resume,
		fresh:     options.Fresh,
		keep:      options.Keep,
		external:  options.ExternalTraining,
		passEnv:   options.PassEnv,
		terminal:  options.Terminal,
		binary:    binaryPath(), // before the working directory changes
		began:     time.Now(),
	}
}

// connect makes the run use a shared server, unless client is nil.
func (r *run) connect(ctx context.Context, client *api.Client) error {
	if client == nil {
		return nil
	}
	if _, err := client.Status(ctx); err != nil {
		return err
	}
	r.client = client
	r.client.Patience = time.Minute         // the server has responded, so retry for longer if it is interrupted
	r.remoteURL = r.client.Servers.String() // this form of the address has no password
	return nil
}

// open reads the project in dir.
func (r *run) open(dir string) (err error) {
	r.Project, err = project.Open(cmp.Or(dir, "."))
	if err == nil {
		r.slots = cmp.Or(r.slots, r.Slots)
	}
	return err
}

// openForTraining is like open, and also validates the training job.
func (r *run) openForTraining(dir string) error {
	if err := r.open(dir); err != nil {
		return err
	}

	if r.external {
		r.Train = cmp.Or(r.Train, "python3 train.py")
		r.Ignore = append(r.Ignore, "*.ipynb") // a running notebook saves its outputs
	}
	if r.Train == "" && r.Before != "" {
		r.Notef("before: it is not used, because only trained models can be compared; add the key train.")
		r.Before = ""
	}
	if err := r.CheckTraining(); err != nil {
		return err
	}
	if r.Train == "" && r.seeds > 1 {
		return usage.Errorf("--seeds repeats a comparison, but the project has no training job")
	}
	return nil
}

// binaryPath returns this program's absolute path if it was started by a path, and otherwise its name.
func binaryPath() string {
	binary := os.Args[0]
	if strings.Contains(binary, "/") {
		binary, _ = filepath.Abs(binary)
	}
	return binary
}
