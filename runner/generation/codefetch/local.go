package codefetch

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"hone/api/code"
	"hone/gpuworker/adapter"
	"hone/gpuworker/program"
	"hone/internal/humanize"
	"hone/runner/project"
)

// restartEvery is the time between attempts to start a generator whose changed files do not work.
const restartEvery = 15 * time.Second

// Local is a generator in the worker's own folder. It starts again when its files change.
type Local struct {
	*offer // nil after a failed start

	options program.Options
	command func() string
	files   *code.Manifest
	outputs *project.GeneratorOutputs
	started time.Time
	failure error
	// filesOf has, for each version that the program has declared, the digest of the files with which it first did.
	filesOf map[string]string
}

// OpenLocal starts a generator. Its command may depend on hone.yaml, and so is read for each start.
func OpenLocal(ctx context.Context, options program.Options, command func() string) (*Local, error) {
	l := &Local{options: options, command: command, filesOf: map[string]string{}}
	l.outputs = project.NewGeneratorOutputs(options.Logger.With("generator", options.Name))
	if err := l.start(ctx); err != nil {
		return nil, err
	}
	return l, nil
}

func (l *Local) start(ctx context.Context) (err error) {
	l.started = time.Now()
	l.options.Command = l.command()
	ctx = project.WithWriteRecord(ctx, l.options.Command, l.options.Dir)
	generator, err := program.OpenGenerator(ctx, l.options)
	if err != nil {
		return err
	}

	// The files are read now, because a program may write some while it loads.
	l.files, err = project.NamedFiles(l.options.Command)
	if err != nil {
		l.options.Logger.Warn("changes of the generator's files will not be noticed", "generator", l.options.Name, "error", err)
		l.files.Files = nil
	}
	l.offer = &offer{
		Program:     adapter.Program{Generator: generator},
		description: generator.Describe(),
		watch:       code.NewWatch(l.files, "."),
	}
	l.watch.AllowsOutputs = true
	l.watch.IsOutput = l.outputs.Includes

	// A version does not cover modules and textures, but must not stand for two sets of them.
	version := l.description.Version
	digest := project.DigestOfValues(l.files.Files)
	if first, isKnown := l.filesOf[version]; !isKnown {
		l.filesOf[version] = digest
	} else if first != digest {
		l.description.Version = fmt.Sprintf("%s+%.8s", humanize.Clip(version, 100), digest)
	}
	return nil
}

// Close stops the program.
func (l *Local) Close() error {
	if l.offer == nil {
		return nil
	}
	return l.offer.Close()
}

// needsRestart reports whether a unit has found changed files, or a failed start is to be repeated.
func (l *Local) needsRestart() bool {
	if l.offer == nil {
		return time.Since(l.started) > restartEvery
	}
	return l.hasChanged()
}

// difference says why the folder does not have the generator of a manifest, or returns "".
func (l *Local) difference(m *code.Manifest, files *code.Watch) string {
	switch command := l.command(); {
	case strings.TrimSpace(command) != strings.TrimSpace(m.Command):
		return "the command differs"
	case project.ReadEdits(command) != m.Edits:
		return "the key edit of hone.yaml differs"
	}
	return files.Difference()
}

// predates reports whether the running program may have loaded other files than those of a manifest.
func (l *Local) predates(m *code.Manifest) bool {
	isNewer := func(f code.InputFile) bool {
		info, err := os.Stat(f.Path)
		isChanged := err == nil && info.ModTime().After(l.started) && info.ModTime().Before(time.Now())
		return isChanged && (f.IsCode || !project.IsGeneratorOutput(code.Change{Path: f.Path}))
	}
	hasOtherCommand := l.files.Command != l.command() || l.files.Edits != m.Edits
	return hasOtherCommand || l.watch.Difference() != "" || slices.ContainsFunc(m.Files, isNewer)
}
