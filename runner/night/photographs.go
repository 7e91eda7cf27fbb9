package night

import (
	"context"
	"errors"
	"path/filepath"

	"hone/api"
	"hone/api/queuename"
	"hone/api/spec/usage"
	"hone/internal/lists"
	"hone/loop"
	"hone/runner/generation/request"
	"hone/runner/night/files"
	"hone/runner/night/plan"
	"hone/runner/project"
	"hone/runner/training/checks"
)

// copies implements [steps.Photographs].
type copies struct {
	*session
	// tests and the two results are set by the first call of WithoutTestImages. used has the results that this command has
	// needed, so that the stored ones forget an erased photograph.
	tests        *checks.TestImages
	stored, used testResults
}

// testResults says which photographs are test images, by their Content.
type testResults struct {
	// Tests identifies the evaluation data.
	Tests  string
	IsTest map[string]bool
}

func (c *copies) List(ctx context.Context, night *api.Night, known plan.Log) (distinct plan.Log, _ error) {
	dataset, version, err := usage.ParseVersioned(night.Photographs.Dataset)
	if err != nil {
		return nil, err
	}
	info, err := c.ws.Client.Dataset(ctx, dataset, version)
	switch {
	case errors.Is(err, loop.ErrNotFound) || request.IsGone(err):
		return nil, nil
	case err != nil:
		return nil, err
	case info.Erased == nil && len(known) > 0: // only an erasure changes a version's rows
		return known, nil
	}

	rows, err := files.Rows(ctx, c.ws.Client, night.Photographs.Dataset)
	isSeen := map[loop.Digest]bool{}
	for _, row := range rows {
		if !isSeen[row.Digest] {
			example := queuename.Example{Name: row.Example, Dataset: dataset, Version: version}
			distinct = append(distinct, &plan.Photograph{Digest: row.Digest, Example: example.String(), Day: night.Day})
		}
		isSeen[row.Digest] = true
	}
	return distinct, err
}

func (c *copies) FetchLabelled(ctx context.Context, photographs []*plan.Photograph) error {
	return c.images("chosen").Update(ctx, c.ws.Client, photographs)
}

func (c *copies) FetchRecent(ctx context.Context, photographs []*plan.Photograph) error {
	return c.images("recent").Update(ctx, c.ws.Client, photographs)
}

func (c *copies) WithoutTestImages(ctx context.Context, photographs []*plan.Photograph) ([]*plan.Photograph, error) {
	path := filepath.Join(c.stateDir, "test-images.json")
	if c.tests == nil {
		c.tests = c.data.Tests.Images(ctx, c.ws.Sources.TrainingPaths())
		c.used = testResults{Tests: c.ws.EvaluationDigest(), IsTest: map[string]bool{}}
		err := c.ws.ReadState(path, &c.stored)
		if err != nil || c.stored.Tests != c.used.Tests { // the results only save time
			c.stored = testResults{}
		}
	}

	hasCompared := false
	for _, p := range photographs {
		if _, isUsed := c.used.IsTest[p.Content]; isUsed {
			continue
		}
		isTest, isStored := c.stored.IsTest[p.Content]
		if !isStored {
			isTest = c.tests.Has(ctx, p.Path)
			hasCompared = true
		}
		if isTest && !isStored {
			c.ws.WarnOnce("test photographs", "Some photographs of "+c.ws.Nightly.Photographs+
				" are also test images, so Hone does not train on them.")
		}
		c.used.IsTest[p.Content] = isTest
	}
	if ctx.Err() != nil { // the test images may not all have been read
		return nil, ctx.Err()
	}
	if hasCompared { // a project without labels describes its test images only here
		c.data.Tests.SaveCache()
	}

	others := lists.Filter(photographs, func(p *plan.Photograph) bool { return !c.used.IsTest[p.Content] })
	return others, project.WriteState(path, c.used)
}

func (c *copies) logFile() string { return filepath.Join(c.stateDir, "photographs.json") }

func (c *copies) ReadLog() (log plan.Log, _ error) {
	if err := c.ws.ReadState(c.logFile(), &log); err != nil {
		c.ws.Warnf("%s is unreadable, so production's figure begins anew.", c.ws.Path(c.logFile()))
		return nil, nil //nolint:nilerr // new answers repair the loss
	}
	return log, nil
}

func (c *copies) SaveLog(log plan.Log) error { return project.WriteState(c.logFile(), log) }
