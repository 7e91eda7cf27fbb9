package night

import (
	"cmp"
	"context"
	"crypto/rand"
	"os"
	"path/filepath"
	"slices"

	"hone/internal/filetree"
	"hone/internal/humanize"
	"hone/loop"
	"hone/runner/generation/embedded"
	"hone/runner/night/plan"
	"hone/runner/project"
	"hone/runner/project/history"
	"hone/runner/workspace"
)

// projectCopy implements [steps.Project].
type projectCopy struct {
	*session
	state localState // set by Identify
	fixed fixedSet   // set by ReadData
}

// localState is what only this copy of the project knows of its loop.
type localState struct {
	Runner string
	// Server is the URL of the last night's shared server, without a password. It is "" for the project's own server.
	Server string
	// Files has the digests of the project's sources on the last night.
	Files map[string]string
	// Classes are those of the last training under 0.7, whose models have no file of classes. No night changes them.
	Classes map[int]string
}

const (
	// stateDir has the loop's files within .hone, except during a check.
	stateDir  = project.StateDir + "/night"
	stateName = "state.json"
)

func (p *projectCopy) stateFile() string { return filepath.Join(p.stateDir, stateName) }

// checkNewServer returns an error if a command would create a project's own server, although the nights have run on a shared
// one. Later commands would read that empty server.
func checkNewServer(opening *workspace.Request) error {
	if !opening.Connection.IsEmbedded() || project.Exists(embedded.ServerDir) {
		return nil
	}
	var state localState
	if err := opening.Project.ReadState(filepath.Join(stateDir, stateName), &state); err != nil || state.Server == "" {
		return err
	}
	server := humanize.Printable(state.Server)
	return loop.Conflict("", "the nights of this project have run on the server %s: pass --server %s, or set HONE_SERVER. "+
		"To go on without that server: hone night --take-over", server, humanize.ShellQuote(server))
}

func (p *projectCopy) Identify() (runner, edit string, _ error) {
	if err := os.MkdirAll(p.stateDir, 0o755); err != nil {
		return "", "", err
	}
	if err := p.ws.ReadState(p.stateFile(), &p.state); err != nil {
		return "", "", err
	}

	p.state.Runner = cmp.Or(p.state.Runner, rand.Text())
	if p.state.Files != nil {
		edit = p.ws.Sources.LikeliestEdit(p.state.Files)
	}
	return p.state.Runner, edit, project.WriteState(p.stateFile(), p.state)
}

func (p *projectCopy) Forget() error {
	return filetree.Prune(p.stateDir, func(name string) bool { return name == stateName })
}

func (p *projectCopy) SetUp(ctx context.Context) error {
	isSetUp := p.state.Files != nil && p.ws.Sources.FirstChangedFile(p.state.Files) == ""
	if p.state.Files == nil {
		isSetUp = history.HasBegun(p.ws.Project, p.ws.Sources) && !(p.isCheck && p.ws.Sources.SetupUsesHone())
	}
	if !isSetUp {
		if err := p.ws.RunSetup(ctx); err != nil {
			return err
		}
	}
	p.state.Files = p.ws.Sources.Digests()
	p.state.Server = p.ws.SharedURL
	return project.WriteState(p.stateFile(), p.state)
}

func (p *projectCopy) ReadData(ctx context.Context) (_ *plan.FixedSet, err error) {
	p.ws.BaseCampaign.Space = p.name
	p.data.Tests.UseCacheFile(filepath.Join(p.stateDir, "fingerprints.cache"))
	if p.data.AwaitsLabels() {
		p.ws.WarnNow("labels: the folder has no labels yet, so the night trains without them. hone run asks for them.")
		p.ws.Script.Labels = nil
	}

	// The folders of like and labels may have boxes or masks that steer.
	mayHaveObjects := p.ws.AllowsObjects() && slices.Contains([]string{"yolo", "coco", "files"}, p.ws.Script.Format)
	if p.ws.Nightly.Photographs == "" || mayHaveObjects {
		if err := p.data.FindPhotographs(ctx); err != nil {
			return nil, err
		}
	}
	if err := p.data.ReadWithoutBefore(ctx); err != nil {
		return nil, err
	}
	if err := p.readClasses(ctx); err != nil {
		return nil, err
	}

	p.fixed, err = readFixedSet(p.ws)
	return &plan.FixedSet{
		Name:       p.fixed.name,
		Digest:     p.ws.EvaluationDigest(),
		Predict:    p.ws.Sources.PredictDigest(),
		IsMeasured: p.fixed.examples != nil,
		Doubt:      p.fixed.doubt,
	}, err
}
