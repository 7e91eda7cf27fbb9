package codefetch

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

	"hone/api"
	"hone/api/code"
	"hone/gpuworker/adapter"
	"hone/gpuworker/assetcache"
	"hone/gpuworker/program"
	"hone/gpuworker/program/child"
	"hone/internal/filetree"
	"hone/internal/lists"
	"hone/internal/wait"
	"hone/loop"
	"hone/python"
	"hone/runner/project"
)

// Host fetches, installs and starts the code of some owners.
type Host struct {
	dir     string
	allowed []string
	cache   *assetcache.Cache
	log     *slog.Logger

	mu           sync.Mutex
	environments map[string]*environment // those in use, by their folder
}

// sourceKey holds, in the context of a download, the generator whose file it is.
type sourceKey struct{}

// OpenHost prepares dir, in which it caches at most cacheBytes of files.
func OpenHost(dir string, owners []string, client *api.Client, cacheBytes int64, log *slog.Logger) (*Host, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}

	download := func(ctx context.Context, digest loop.Digest, size int64, to io.Writer) error {
		source := ctx.Value(sourceKey{}).(code.WantedCode)
		err := client.CodeFile(ctx, source.Space, source.Generator, digest, size, to)
		if errors.Is(err, loop.ErrNotFound) {
			return fmt.Errorf("%w; for a private space, the worker's token needs --owner %s", err, source.Owner)
		}
		return err
	}
	h := &Host{dir: dir, allowed: owners, log: log, environments: map[string]*environment{}}
	h.cache, err = assetcache.Open(filepath.Join(dir, "files"), cacheBytes, download)
	return h, errors.Join(err, filetree.RemoveAll(filepath.Join(dir, "versions")), python.Write(h.pythonDir()))
}

func (h *Host) pythonDir() string { return filepath.Join(h.dir, "python") }

func (h *Host) owners() []string {
	if h == nil {
		return nil
	}
	return h.allowed
}

// fetched is a generator that a host prepares or runs.
type fetched struct {
	code.WantedCode
	host     *Host
	manifest *code.Manifest
	root     string
	cancel   context.CancelFunc

	// The remaining fields are final once done is closed.
	done        chan struct{}
	environment *environment
	offer       *offer
	failure     error
	ended       time.Time
}

// fetch prepares a generator in the background. The caller must close it.
func (h *Host) fetch(ctx context.Context, wanted code.WantedCode, m *code.Manifest, options program.Options) *fetched {
	f := &fetched{
		WantedCode: wanted,
		host:       h,
		manifest:   m,
		root:       filepath.Join(h.dir, "versions", project.DigestOfValues(wanted.Generator)),
		done:       make(chan struct{}),
	}
	ctx, f.cancel = context.WithCancel(context.WithValue(ctx, sourceKey{}, wanted))

	go func() {
		defer close(f.done)
		h.log.Info("fetching code", "generator", f.Generator, "owner", f.Owner)
		f.offer, f.failure = f.start(ctx, options)
		f.ended = time.Now()
		if f.failure != nil && ctx.Err() == nil {
			h.log.Warn("code that was sent does not start", "generator", f.Generator, "owner", f.Owner, "error", f.failure)
		}
	}()
	return f
}

// result returns neither an offer nor an error during the preparation.
func (f *fetched) result() (*offer, error) {
	switch {
	case !wait.Closed(f.done):
		return nil, nil
	case f.offer != nil && f.offer.defect() != nil:
		return nil, f.offer.defect()
	}
	return f.offer, f.failure
}

func (f *fetched) isDueForRetry() bool {
	return f != nil && wait.Closed(f.done) && time.Since(f.ended) > retryAfter
}

func (f *fetched) close() {
	if f == nil {
		return
	}
	f.cancel()
	<-f.done
	if f.offer != nil {
		_ = f.offer.Close() // its exit status no longer matters
	}
	_ = filetree.RemoveAll(f.root) // otherwise the worker's next start removes it
	f.host.release(f.environment)
}

// projectIn returns the project's folder below root, at a depth that leaves room for paths such as ../textures.
func (f *fetched) projectIn(root string) string {
	parents := 0
	for _, file := range f.manifest.Sent() {
		parents = max(parents, file.Parents())
	}
	return root + strings.Repeat("/hone-project", parents)
}

func (f *fetched) start(ctx context.Context, options program.Options) (*offer, error) {
	m := f.manifest
	dir := f.projectIn(f.root)
	if err := f.host.write(ctx, dir, m.Sent()); err != nil {
		return nil, err
	}
	if m.Install != "" {
		if err := f.install(ctx); err != nil {
			return nil, withUnsentFiles(err, m)
		}
	}
	if err := f.complete(dir); err != nil {
		return nil, err
	}

	unsent := code.NewWatch(m.Compared().Only(func(file code.InputFile) bool { return file.IsUnsent }), dir)
	if difference := unsent.Difference(); difference != "" {
		return nil, fmt.Errorf("%s. Variables are not sent, nor files that hold a credential, that Git ignores "+
			"or that lie outside the project. In hone.yaml, list a relative path under inputs to send it, "+
			"or under ignore if the generator does not need it", difference)
	}

	options.Name = f.Generator
	options.Command = m.Command
	options.Credentials = &program.Credentials{}
	generator, err := program.OpenGenerator(child.WithFolder(ctx, child.Folder{Dir: dir, Environment: f.variables(dir)}), options)
	if err != nil {
		return nil, err
	}
	return &offer{
		Program:        adapter.Program{Generator: generator},
		description:    generator.Describe(),
		watch:          unsent,
		dir:            dir,
		keepsCallFiles: m.KeepsCallFiles(),
	}, nil
}

// withUnsentFiles adds a likely cause to an installation's error.
func withUnsentFiles(err error, m *code.Manifest) error {
	unsent, isLacking := lists.First(m.Files, func(f code.InputFile) bool { return f.IsInstalled && f.IsUnsent })
	if !isLacking {
		return err
	}
	return fmt.Errorf("%w\n%s was not sent, because Git ignores it or it lies outside the project: list it under inputs in hone.yaml",
		err, unsent.Path)
}

// complete adds the project's edits and empty folders.
func (f *fetched) complete(dir string) (err error) {
	for _, folder := range f.manifest.Folders {
		if err == nil {
			err = os.MkdirAll(filepath.Join(dir, folder), 0o750)
		}
	}
	settings := filepath.Join(dir, filepath.Base(project.EditsFile(f.manifest.Command)))
	if err == nil && f.manifest.Edits != "" && !filetree.Exists(settings) {
		err = os.WriteFile(settings, []byte(f.manifest.Edits), 0o640)
	}
	return err
}

// variables provide the package hone, as a run does, and activate a virtual environment in dir.
func (f *fetched) variables(dir string) []string {
	pythonPath := strings.TrimSuffix(f.host.pythonDir()+":"+os.Getenv("PYTHONPATH"), ":")
	variables := []string{"PYTHONPATH=" + pythonPath, "PYTHONUNBUFFERED=1", "PWD=" + dir}
	if venv, err := filepath.EvalSymlinks(filepath.Join(dir, ".venv")); err == nil {
		variables = append(variables, "VIRTUAL_ENV="+venv, "PATH="+venv+"/bin:"+os.Getenv("PATH"))
	}
	return variables
}

// write copies files from the cache into a project's folder, so that no program can change the cache by accident.
func (h *Host) write(ctx context.Context, dir string, files []code.InputFile) error {
	assets := lists.Map(files, func(f code.InputFile) []loop.ListedAsset {
		if f.Bytes == 0 {
			return nil
		}
		return []loop.ListedAsset{{Asset: loop.Asset{Name: f.Path, Digest: f.Digest, Bytes: f.Bytes, File: "content", Files: 1}}}
	})

	for len(files) > 0 {
		n, err := h.cache.Fit(assets)
		if err != nil {
			return err
		}
		cached, release, err := h.cache.Acquire(ctx, assets[:n])
		if err != nil {
			return err
		}
		for i := 0; i < n && err == nil; i++ {
			err = writeFile(cmp.Or(cached[i][""].Path, os.DevNull), &files[i], dir)
		}
		release()
		if err != nil {
			return err
		}
		files = files[n:]
		assets = assets[n:]
	}
	return os.MkdirAll(dir, 0o750)
}

func writeFile(from string, f *code.InputFile, dir string) error {
	mode := os.FileMode(0o640)
	if f.IsExecutable {
		mode = 0o750
	}
	path := f.In(dir)
	if err := os.MkdirAll(filepath.Dir(path), 0o750); err != nil {
		return err
	}
	if err := filetree.Copy(from, path); err != nil {
		return err
	}
	return os.Chmod(path, mode)
}
