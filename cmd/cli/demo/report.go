package demo

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	"hone/api"
	"hone/server/report"
)

// demoReport writes the demo's report into its directory.
func demoReport(ctx context.Context, client *api.Client, dir string) (string, error) {
	figures, err := report.Gather(ctx, client, report.Options{
		Campaign: ArmLoop,
		Control:  ArmUniform,
		Exam:     examSet,
		Now:      time.Now(),
	})
	if err != nil {
		return "", fmt.Errorf("report: %w", err)
	}

	path := filepath.Join(dir, "report.html")
	return path, report.Save(path, figures)
}
