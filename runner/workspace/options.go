package workspace

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"hone/api"
	"hone/api/spec/usage"
	"hone/runner/project"
	"hone/runner/userdata/photos"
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

// ReadProject reads the project's documents, and makes its folder the working directory.
func (o *Options) ReadProject() (*project.Project, error) { return project.Open(cmp.Or(o.Dir, ".")) }

// ReadProjectForTraining is like ReadProject, and also validates the training job.
func (o *Options) ReadProjectForTraining() (*project.Project, error) {
	p, err := o.ReadProject()
	if err != nil {
		return nil, err
	}

	if o.ExternalTraining {
		p.Train = cmp.Or(p.Train, "python3 train.py")
		p.Ignore = append(p.Ignore, "*.ipynb") // a running notebook saves its outputs
	}
	if p.Train == "" && p.Before != "" {
		fmt.Fprintln(o.Stderr, "before: it is not used, because only trained models can be compared; add the key train.")
		p.Before = ""
	}
	if err := p.CheckTraining(); err != nil {
		return nil, err
	}
	if p.Train == "" && o.Seeds > 1 {
		return nil, usage.Errorf("--seeds repeats a comparison, but the project has no training job")
	}
	return p, nil
}
