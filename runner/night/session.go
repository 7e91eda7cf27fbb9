package night

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"hone/dataset/files/labelstudio"
	"hone/loop"
	"hone/loop/space"
	"hone/runner/night/files"
	"hone/runner/night/plan"
	"hone/runner/night/steps"
	"hone/runner/project"
	"hone/runner/userdata"
	"hone/runner/workspace"
)

// session is what all parts of the world share during one command.
type session struct {
	ws   *workspace.Workspace
	data *userdata.Data
	task *task
	// classes is set by readClasses.
	classes projectClasses
	// name is that of the loop. day is that of the night, or "" for a person's action.
	name, day string
	isCheck   bool
	// stateDir has the loop's files within .hone, and results those within hone-results.
	stateDir string
	results  files.Results
	// notes are a part of the command's result.
	notes []string
	// exchanged has the totals of the command's syncs with Label Studio.
	exchanged labelstudio.Report
}

func (s *session) notef(format string, args ...any) {
	s.notes = append(s.notes, fmt.Sprintf(format, args...))
}

// photographsName returns the name of the dataset that has a version for each night with photographs.
func (s *session) photographsName() string { return s.name + "-photographs" }

// sorting returns the folder in which people label by moving files.
func (s *session) sorting() *files.Sorting {
	return &files.Sorting{Dir: filepath.Join(filepath.Dir(s.results.Dir), project.SortingDir)}
}

// images returns one of the loop's folders with copies of photographs.
func (s *session) images(name string) files.Images {
	return files.Images{Dir: filepath.Join(s.stateDir, name)}
}

func (s *session) embeddings() files.Embeddings {
	return files.Embeddings{Dir: filepath.Join(s.stateDir, "embeddings"), Encoder: s.ws.Nightly.Encoder}
}

// readProject reads a project that has the key nightly.
func readProject(ctx context.Context, options workspace.Options) (workspace.Request, error) {
	connection, err := options.Connect(ctx)
	if err != nil {
		return workspace.Request{}, err
	}
	p, err := options.ReadProjectForTraining()
	if err != nil {
		return workspace.Request{}, err
	}
	opening := workspace.Request{Project: p, Options: options, Purpose: workspace.ForLoop, Connection: connection}
	return opening, p.CheckNightly()
}

// open calls use with the project's loop. It uses the project's server also while another command keeps that server up,
// as hone open does for people who label.
func open(
	ctx context.Context, opening workspace.Request, day string, use func(context.Context, *session, *steps.Loop) error,
) (err error) {
	isCheck := opening.Purpose == workspace.ForCheck
	needsLock := opening.Purpose != workspace.ForAction || opening.Connection.IsEmbedded()
	if !isCheck && needsLock {
		workspace.AwaitReaders(ctx)
	}
	if !isCheck && opening.Connection.IsEmbedded() {
		opening.Connection, err = workspace.ConnectToLasting()
	}
	if err != nil {
		return err
	}

	return workspace.Open(ctx, opening, func(ctx context.Context, ws *workspace.Workspace) error {
		s := &session{ws: ws, data: userdata.New(ws), name: ws.LoopName(), day: day, isCheck: isCheck}
		s.task = taskOf(ws.Project)
		s.stateDir = stateDir
		s.results.Dir = project.ResultsDir(s.name)
		if isCheck {
			s.stateDir = workspace.CheckDir + "/night"
			s.results.Dir = filepath.Join(workspace.CheckResultsDir, s.name)
		}

		ws.Terms = ws.NewTerms()
		ws.Entry.Name = s.name
		ws.Entry.Suffix = project.DigestOfValues(s.name)[:6]

		record, err := ws.Client.Loop(ctx, s.name)
		if err != nil && !errors.Is(err, loop.ErrNotFound) {
			return err
		}
		stored, err := plan.NewHistory(s.name, &record)
		if err != nil {
			return err
		}
		settings := settingsOf(ws.Project, s.task)
		settings.Spell = s.classes.Spell
		return use(ctx, s, &steps.Loop{World: newWorld(s), Settings: settings, History: stored})
	})
}

func newWorld(s *session) steps.World {
	local := &projectCopy{session: s}
	return steps.World{
		Server:        s.ws.Client,
		Project:       local,
		Camera:        &camera{s},
		Generator:     &generator{session: s, space: spaceDigest(s.ws.Project)},
		Photographs:   &copies{session: s},
		Labels:        &labelQueue{s},
		Trainer:       &training{session: s, fixed: &local.fixed},
		Evaluator:     &evaluator{session: s, fixed: &local.fixed},
		Production:    &production{session: s, state: &local.state},
		Now:           time.Now,
		Warnf:         s.ws.Warnf,
		IsInterrupted: func() bool { return s.ws.UntilInterrupt.Err() != nil },
	}
}

func settingsOf(p *project.Project, t *task) plan.Settings {
	isScored := t.isScored && p.Nightly.Photographs != "" && p.Predict != ""
	return plan.Settings{
		Task:           t.rules,
		Ask:            p.Nightly.Ask,
		Encoder:        p.Nightly.Encoder,
		IsScored:       isScored,
		HasTeacher:     isScored && t.hasTeacher,
		LabelStudio:    studioAddress(p),
		Keep:           p.Nightly.Keep,
		ClassFactor:    p.ClassFactor(),
		Space:          spaceDigest(p),
		HasPhotographs: p.Nightly.Photographs != "",
		HasPredict:     p.Predict != "",
		HasOnPromotion: p.Nightly.OnPromotion != "",
		FitsCamera:     p.Camera.Enabled,
		SpaceHasCamera: space.HasCamera(&p.Space),
		NeedsApproval:  p.Nightly.Approve,
	}
}

func spaceDigest(p *project.Project) string {
	return project.DigestOfValues(p.Space, p.Camera.Enabled, p.Camera.Values)
}
