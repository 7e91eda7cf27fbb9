package datacmd

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"hone/runner/generation/results"
	"hone/server/report"
)

// saveResults measures the effect of the tilt, which shifts a campaign towards the scenarios whose samples score well.
// It writes the report and the fitted space into dir. A file that cannot be written is only a warning, since the
// samples are complete.
func (m *makeRun) saveResults(ctx context.Context, dir string) error {
	figures, err := report.Gather(ctx, m.client, report.Options{Campaign: m.out.Campaign, Now: time.Now()})
	if err != nil {
		return fmt.Errorf("report: %w", err)
	}
	m.out.Tilt = figures.GateTilt

	path := filepath.Join(dir, "report.html")
	err = os.MkdirAll(dir, 0o755)
	if err == nil {
		err = report.Save(path, figures)
	}
	if err != nil {
		m.notef("Warning: the report was not written: %v.", err)
	} else {
		m.out.Report = path
	}

	m.out.FittedSpace, err = results.SaveSpace(ctx, m.client, m.out.Campaign, dir)
	if err != nil {
		m.notef("Warning: the fitted space was not written: %v.", err)
	}
	return ctx.Err()
}
