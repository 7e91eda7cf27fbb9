package project

import (
	"os"
	"testing"
	"time"

	"hone/runner/project/foldertest"
)

func TestAChangeOfTheDataThatTheTrainingNamesIsAnEdit(t *testing.T) {
	// A file's own time is too coarse to tell whether it was written just before or after the start of a run.
	write := func(at time.Time, names ...string) {
		foldertest.Edit(t, names...)
		for _, name := range names {
			foldertest.Must(t, os.Chtimes(name, at, at))
		}
	}
	between := func(names ...string) func(*Project) {
		return func(*Project) { write(time.Now(), names...) }
	}

	for name, c := range map[string]struct {
		change func(*Project)
		want   string
	}{
		"nothing":          {between(), ""},
		"an added image":   {between("real/test/nut/2.png"), "real/test"},
		"a replaced image": {between("real/test/nut/1.png"), "real/test"},
		"a new label": {
			func(*Project) { foldertest.Must(t, os.Rename("real/test/nut", "real/test/bolt")) },
			"real/test",
		},
		"an array":           {between("features.npz"), "features.npz"},
		"an unnamed folder":  {between("real/other/1.png"), ""},
		"deleted outputs":    {func(*Project) { foldertest.Must(t, os.Remove("out/curve.png")) }, ""},
		"an output by hand":  {between("out/curve.png"), ""},
		"another run's work": {func(p *Project) { runJob(t, p, func() { write(time.Now(), "out/2.pt", "real/test/features.npy") }) }, ""},
	} {
		t.Run(name, func(t *testing.T) {
			p := newProject(t)
			p.Train = "Rscript fit.R real/test features.npz --save out"
			write(time.Now().Add(-time.Hour), "real/test/nut/1.png", "features.npz")
			recorded := runJob(t, p, func() { write(time.Now(), "out/curve.png", "out/1.pt") })

			c.change(p)

			if got := FirstEdited(recorded, startRun(t, p).DataDigests()); got != c.want {
				t.Errorf("got the edit %q, want %q", got, c.want)
			}
		})
	}
}

// runJob simulates a run with one training, and returns the data that the run records.
func runJob(t *testing.T, p *Project, train func()) map[string]string {
	t.Helper()
	s := startRun(t, p)
	train()
	digests := s.UsedDataDigests()
	foldertest.Must(t, s.Close())
	return digests
}
