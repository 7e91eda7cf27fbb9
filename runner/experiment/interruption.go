package experiment

import (
	"context"
	"time"

	"hone/internal/activity"
	"hone/internal/humanize"
)

// interruptedReportTimeout bounds the wait for a report after Ctrl-C. A shared server may be unreachable.
const interruptedReportTimeout = 2 * time.Minute

// reportInterruption writes the report of the finished seeds, if Ctrl-C has ended the comparison. It writes no
// verdictFile, which scripts may take as the result of a complete run.
func (r *experimentRun) reportInterruption(ctx context.Context, stopWorker func()) {
	isInterrupted := r.ws.UntilInterrupt.Err() != nil
	if !isInterrupted || r.record == nil || r.hasWarmDifference.Load() {
		return
	}
	if len(r.finishedSeeds) == 0 {
		r.ws.Notef("No seed has finished, so this run has no report.")
		return
	}

	defer activity.Hold()()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), interruptedReportTimeout)
	defer cancel()

	stopWorker()
	result, err := r.saveInterruptedReport(ctx)
	if err != nil {
		r.ws.Notef("The report of the finished seeds was not written: %v.", err)
		return
	}
	r.ws.Notef("The report of %s is in %s.", humanize.Count(result.Seeds, "finished seed"), result.Report)
}

func (r *experimentRun) saveInterruptedReport(ctx context.Context) (*Result, error) {
	// A second Ctrl-C kills the process, so first record all that the next run needs.
	r.record.abandon(ctx, true /* isInterrupted */)
	if err := r.recordEdits(); err != nil {
		return nil, err
	}
	if err := r.ws.RecordFiles(); err != nil {
		return nil, err
	}
	r.ws.Notef("Writing the report of the finished seeds. To skip it, press Ctrl-C again.")

	result, err := r.fetchVerdicts(ctx, r.ws.Entry.Name)
	if err != nil {
		return nil, err
	}
	figures, err := r.gatherReport(ctx, result)
	if err != nil {
		return nil, err
	}
	return result, r.saveReport(result, figures)
}
