package reuse

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"hone/api/spec"
	"hone/dataset/media/callfiles"
	"hone/gpuworker"
	"hone/gpuworker/adapter"
	"hone/gpuworker/program"
	"hone/gpuworker/program/child"
	"hone/loop"
	"hone/loop/sample"
	"hone/runner/project"
	"hone/runner/project/foldertest"
)

// call is what a fakeGenerator knows when it makes a sample.
type call struct {
	program.Sample
	// number counts all calls, and process the restarts. unitSize is the number of samples in the unit.
	number, process, unitSize int
	isCheck                   bool
}

// fakeGenerator makes samples whose text is the result of content, unless that is an error.
type fakeGenerator struct {
	call
	content func(call) any
	// writesLog adds a file of the call that differs each time, if such files are kept.
	writesLog bool
}

func (g *fakeGenerator) Restart(context.Context) error {
	g.process++
	return nil
}

func (g *fakeGenerator) Make(ctx context.Context, u program.Unit, emit func(uint64, []loop.Member) error) (err error) {
	g.unitSize = len(u.Samples)
	for _, g.Sample = range u.Samples {
		g.number++
		content := g.content(g.call)
		if failure, ok := content.(error); ok {
			err = errors.Join(err, u.Failed(g.Index, failure))
		} else {
			members := []loop.Member{{Ext: "txt", Bytes: fmt.Append(nil, content)}}
			if g.writesLog && child.KeepsCallFiles(ctx) {
				members = append(members, loop.Member{Ext: callfiles.Member, Bytes: fmt.Append(nil, g.number)})
			}
			err = errors.Join(err, emit(g.Index, members))
		}
	}
	return err
}

const rareLevel = 2

// fill stores a unit of 50 samples, of which one has rareLevel.
func (g *fakeGenerator) fill(t *testing.T, store *sampleStore) {
	t.Helper()
	space, err := spec.ParseSpace([]byte("{name: s, factors: [{name: kind, levels: [a, b, rare]}]}"))
	foldertest.Must(t, err)
	work := gpuworker.Work{Space: &space, Unit: loop.Unit{Campaign: "c", Domain: sample.Evaluation}}
	for i := range uint64(50) {
		name := loop.Name{Domain: sample.Evaluation, Index: i}
		scenario := loop.Scenario{Codes: []loop.Code{loop.Code(i % 2)}, Fractions: []uint32{0}}
		work.Samples = append(work.Samples, gpuworker.Sample{Name: name, Seed: i, Scenario: scenario})
	}
	work.Samples[17].Scenario.Codes[0] = rareLevel

	requests := requestsOf(&work)
	foldertest.Must(t, g.Make(child.WithCallFiles(t.Context(), store.KeepsCallFiles), adapter.UnitOf(work), func(index uint64, members []loop.Member) error {
		return store.add(requests[index], members)
	}))
}

func chooseStore(t *testing.T, p *project.Project, g *fakeGenerator) *Cache {
	t.Helper()
	u := NewCache(p, nil, t.Logf)
	foldertest.Must(t, u.Open(completeRun(t, p), g, "1", false))
	foldertest.Must(t, u.Choose(t.Context(), ""))
	return u
}

func TestSamplesAreReusedIfTheyAreReproducedOrTheirInputsAreDeclared(t *testing.T) {
	failingIf := func(fails func(call) bool) func(call) any {
		return func(c call) any { return map[bool]any{true: errors.New("timeout")}[fails(c)] }
	}
	hasChangedLevel := func(c call) any { return c.isCheck && c.Scenario.Codes[0] == rareLevel }

	for name, c := range map[string]struct {
		content func(call) any
		want    finding
	}{
		"unchanged":              {func(c call) any { return c.Seed }, reproduced},
		"fails once":             {failingIf(func(c call) bool { return c.number == 52 }), reproduced},
		"fails now":              {failingIf(func(c call) bool { return c.isCheck }), unknown},
		"changed":                {func(c call) any { return c.isCheck }, generatorChanged},
		"changed at one level":   {hasChangedLevel, generatorChanged},
		"random":                 {func(c call) any { return c.number }, notDeterministic},
		"depends on its process": {func(c call) any { return c.process }, notDeterministic},
		"depends on the time":    {func(call) any { return time.Now().Unix() }, notDeterministic},
		"depends on its batch":   {func(c call) any { return c.unitSize > 10 }, notDeterministic},
	} {
		for _, inputs := range []*[]string{nil, {}} {
			t.Run(fmt.Sprint(name, ", inputs ", inputs), func(t *testing.T) {
				p := newProject(t)
				p.Inputs = inputs
				g := &fakeGenerator{content: c.content}
				store := chooseStore(t, p, g).store
				g.fill(t, store)
				g.isCheck = true
				g.process++

				synctest.Test(t, func(t *testing.T) {
					u := chooseStore(t, p, g)

					wantReuse := c.want == reproduced || (c.want == notDeterministic && inputs != nil)
					if got := u.findings[store.id]; got != c.want || u.IsActive() != wantReuse {
						t.Errorf("got the finding %d and reuse %t, want %d and %t", got, u.IsActive(), c.want, wantReuse)
					}
				})
			})
		}
	}
}

func TestSamplesAreReusedUnlessTheyLackTheFilesOfTheirCalls(t *testing.T) {
	for name, c := range map[string]struct {
		earlierFormat       string
		writesLog, isReused bool
	}{
		"only the log differs":     {"files", true, true},
		"the log was not kept":     {"coco", true, false},
		"there is nothing to keep": {"coco", false, true},
	} {
		p := newProject(t)
		p.Generator = "draw {dir} {count}"
		p.IsScript = true
		p.Script.Format = c.earlierFormat
		g := &fakeGenerator{content: func(c call) any { return c.Seed }, writesLog: c.writesLog}
		g.fill(t, chooseStore(t, p, g).store)

		p.Script.Format = "files"

		if got := chooseStore(t, p, g).store.isReusable; got != c.isReused {
			t.Errorf("%s: the samples are reused: %t", name, got)
		}
	}
}

func TestAChangeOfADeclaredInputRulesOutReuse(t *testing.T) {
	for _, entry := range []string{"../corpus", "../corpus/*/w*", "../corpus/**/words", "$CORPUS", "$MODEL"} {
		t.Run(entry, func(t *testing.T) {
			t.Setenv("CORPUS", "../corpus")
			p := newProject(t, "../corpus/en/words")
			p.Inputs = &[]string{entry}
			g := &fakeGenerator{content: func(c call) any { return c.Seed }}
			g.fill(t, chooseStore(t, p, g).store)

			foldertest.Edit(t, "../corpus/en/words")
			t.Setenv("MODEL", "another")

			if chooseStore(t, p, g).IsActive() {
				t.Error("the samples are reused")
			}
		})
	}
}

func TestADeclaredInputMustExist(t *testing.T) {
	p := newProject(t)
	p.Inputs = &[]string{"misspelt"}

	if _, err := p.DeclaredInputs(); err == nil {
		t.Error("got no error")
	}
}

// newProject enters a project with a training script and the given files.
func newProject(t *testing.T, files ...string) *project.Project {
	t.Helper()
	foldertest.EnterEmptyProject(t)
	foldertest.Edit(t, append(files, "fit.R")...)
	return &project.Project{Settings: project.Settings{Train: "Rscript fit.R"}}
}

// completeRun opens and closes a project's sources, as a run does.
func completeRun(t *testing.T, p *project.Project) *project.Sources {
	t.Helper()
	sources, err := p.OpenSources()
	foldertest.Must(t, err)
	foldertest.Must(t, sources.Close())
	return sources
}
