package demo

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/vbauerster/mpb/v8"
	"github.com/vbauerster/mpb/v8/decor"

	"hone/api"
	"hone/cli/cmdutil"
	"hone/examples/shapes"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop/sample"
)

// screen displays the demo's progress: bars on a terminal, plain lines otherwise. It writes to stderr if
// stdout is used for JSON or YAML.
//
// The demo compares two arms, each a campaign with a model of its own: ArmLoop targets the model's failures, and
// ArmUniform, the control, does not.
type screen struct {
	mu          sync.Mutex
	out         io.Writer // the destination of text: bars, which prints it above the bars, or else file
	file        io.Writer // the underlying writer, used when there are no bars
	size        Size
	bars        *mpb.Progress // nil without a terminal
	sampleBar   *mpb.Bar
	arms        map[string]*mpb.Bar        // by campaign name
	progress    map[string]shapes.Progress // the latest report of each arm's training job
	lastPrinted time.Time
}

func newScreen(stdout, stderr io.Writer, machineReadable bool, size Size) *screen {
	s := &screen{out: stdout, size: size, arms: map[string]*mpb.Bar{}, progress: map[string]shapes.Progress{}}
	if machineReadable {
		s.out = stderr
	}

	s.file = s.out
	return s
}

// intro prints the introduction and creates the bars.
func (s *screen) intro(d *demo) {
	fmt.Fprintf(s.out, "Hone runs on %s with %d workers; its data is in %s.\n", d.url, d.workers, d.dir)
	fmt.Fprintf(s.out, "Watch the loop in a browser: %s/campaigns/%s\n\n", d.url, ArmLoop)
	fmt.Fprintf(s.out, "Two models learn to name a part's shape from %s images each, in %d rounds. Both train alike;\n"+
		"only their training data differs: %q targets the failures, %q does not.\n\n",
		humanize.Thousands(s.size.Rounds*s.size.Samples), s.size.Rounds, ArmLoop, ArmUniform)
	if !cmdutil.IsTerminal(s.out) {
		return
	}

	s.mu.Lock()
	defer s.mu.Unlock()

	s.bars = mpb.New(mpb.WithOutput(s.out), mpb.WithWidth(48), mpb.WithAutoRefresh())
	s.out = s.bars // printed lines appear above the bars
	s.sampleBar = s.bars.AddBar(0,
		mpb.PrependDecorators(decor.Name("samples", decor.WC{W: 9, C: decor.DindentRight})),
		mpb.AppendDecorators(decor.CountersNoUnit("%d of %d made")))

	for _, arm := range []string{ArmLoop, ArmUniform} {
		s.arms[arm] = s.bars.AddBar(int64(s.size.Rounds*phases),
			mpb.PrependDecorators(decor.Name(arm, decor.WC{W: 9, C: decor.DindentRight})),
			mpb.AppendDecorators(decor.Any(func(decor.Statistics) string { return s.statusText(arm) })))
	}
}

// phases is the number of progress bar steps per round.
const phases = 5

// phaseSteps is the number of a round's steps that are complete in each phase.
var phaseSteps = map[shapes.Phase]int{
	shapes.PhaseWait:     0,
	shapes.PhaseFetch:    1,
	shapes.PhaseTrain:    2,
	shapes.PhaseEvaluate: 3,
	shapes.PhasePost:     4,
	shapes.PhaseDone:     5,
}

var phaseWords = map[shapes.Phase]string{
	shapes.PhaseWait:     "waits for samples",
	shapes.PhaseFetch:    "reads samples",
	shapes.PhaseTrain:    "trains",
	shapes.PhaseEvaluate: "evaluates",
	shapes.PhasePost:     "posts outcomes",
	shapes.PhaseDone:     "is done",
}

func (s *screen) statusText(arm string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	p, ok := s.progress[arm]
	if !ok {
		return "starts"
	}
	return fmt.Sprintf("round %d of %d %s", p.Round, s.size.Rounds, phaseWords[p.Phase])
}

// phase shows a training job's current phase.
func (s *screen) phase(p shapes.Progress) {
	s.mu.Lock()
	s.progress[p.Campaign] = p
	bar := s.arms[p.Campaign]
	s.mu.Unlock()

	if bar != nil {
		bar.SetCurrent(int64((p.Round-1)*phases + phaseSteps[p.Phase]))
		return
	}

	// Without bars, print a line for each round of the control. screen.round shows those of the other arm.
	if p.Phase == shapes.PhaseDone && p.Campaign != ArmLoop && p.Score != nil {
		fmt.Fprintf(s.out, "%s, round %d: %s samples, mean %.3f, worst slice %.3f\n",
			p.Campaign, p.Round, humanize.Thousands(p.Samples), p.Score.Mean, p.Score.Worst())
	}
}

// samples shows the number of committed samples across all campaigns.
func (s *screen) samples(committed, requested uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.sampleBar != nil {
		s.sampleBar.SetTotal(int64(requested), false)
		s.sampleBar.SetCurrent(int64(committed))
		return
	}
	if s.bars == nil && time.Since(s.lastPrinted) >= cmdutil.PlainProgressInterval {
		s.lastPrinted = time.Now()
		fmt.Fprintf(s.out, "%s of %s samples generated\n", humanize.Thousands(committed), humanize.Thousands(requested))
	}
}

// topBoosts is how many boosts are shown after a round.
const topBoosts = 4

// round shows a finished round and the reasons for its boosts.
func (s *screen) round(p shapes.Progress, d *api.Decision) {
	var mean, worst string
	if p.Score != nil {
		mean = fmt.Sprintf("%.3f", p.Score.Mean)
		worst = fmt.Sprintf("%.3f", p.Score.Worst())
	}
	failed := fmt.Sprintf("%d of %d", p.Failures, p.Evaluated)
	row := cmdutil.Row(p.Round, humanize.Thousands(p.Samples), mean, worst, failed)

	var b lineBuffer
	fmt.Fprintln(&b)
	cmdutil.WriteTable(&b, []string{"LOOP ROUND", "SAMPLES", "MEAN", "WORST SLICE", "FAILED WHEN UNSEEN"},
		[][]string{row})

	boosts := lists.Filter(d.Components, func(c api.Component) bool {
		return c.Domain == sample.Train.String() && c.Reason != nil
	})
	for _, c := range lists.Head(boosts, topBoosts) {
		cmdutil.Paragraph(&b, "   ", c.Reason.Sentence)
	}

	omitted := len(boosts) - topBoosts
	switch {
	case len(boosts) == 0:
		fmt.Fprintln(&b,
			"   No slice was boosted: there was no evidence yet, or no slice fails significantly more often.")
	case omitted > 0:
		fmt.Fprintf(&b, "   and %d more: %s round explain %s %d\n", omitted, selfCommand(), ArmLoop, p.Round)
	}
	b.flush(s.out)
}

// result shows how the arms compare, the accounting, and what to try next.
func (s *screen) result(d *demo, r *Result) {
	s.close()
	var b lineBuffer
	row := func(name string, a Arm) []string {
		// SamplesToWorst is the number of samples after which the worst slice first reached an accuracy of 0.35.
		toGoal := "never"
		if a.SamplesToWorst != nil {
			toGoal = humanize.Thousands(*a.SamplesToWorst)
		}

		return []string{
			name,
			fmt.Sprintf("%.3f", a.WorstSliceAccuracy),
			fmt.Sprintf("%.3f", a.MeanAccuracy),
			humanize.Percent(a.NoiseSliceShare),
			toGoal,
		}
	}

	fmt.Fprintln(&b)
	cmdutil.WriteTable(&b, []string{"", "WORST SLICE", "MEAN", "SPENT ON THE UNLEARNABLE", "SAMPLES TO WORST .35"},
		[][]string{row("loop", r.Loop), row("uniform", r.Uniform)})

	exact := "every quota exact"
	if !r.Samples.QuotaExact {
		exact = "QUOTAS NOT EXACT"
	}

	fmt.Fprintf(&b,
		"\n%s training samples requested, %s committed, %s rejected by a gate, %s replaced, %s abandoned, %s twice: %s.\n",
		humanize.Thousands(r.Samples.Requested), humanize.Thousands(r.Samples.Committed),
		humanize.Thousands(r.Samples.Rejected), humanize.Thousands(r.Samples.Replaced),
		humanize.Thousands(r.Samples.Abandoned), humanize.Thousands(r.Samples.DuplicateIndices), exact)

	fmt.Fprintf(&b, "Dataset %s: %s samples, manifest %s. It took %.0f s.\n",
		r.Dataset.Version, humanize.Thousands(r.Dataset.Samples), r.Dataset.Manifest, r.Elapsed)

	// The suggested commands need a server: the demo's own with --keep, or else a new one on the default address.
	hone := selfCommand()
	serverFlag := ""
	if d.keep {
		serverFlag = " --server " + d.url
		fmt.Fprintf(&b, "\nThe data is in %s. Explore it:\n", d.dir)
	} else {
		fmt.Fprintf(&b,
			"\nThe data is in %s. Restart the server, and explore it from another terminal:\n   %s serve --data %s/server\n",
			d.dir, hone, d.dir)
	}

	fmt.Fprintf(&b, "   %s round explain%s %s %d\n", hone, serverFlag, ArmLoop, min(3, d.size.Rounds))
	fmt.Fprintf(&b,
		"   %s sql%s \"select light, background, count(*) n, avg(correct::int) accuracy from shapes.outcomes where model_line = '%s' group by all order by accuracy limit 10\"\n",
		hone, serverFlag, ArmLoop)
	fmt.Fprintf(&b, "   %s dataset impact%s %s@%d %s\n", hone, serverFlag, ArmUniform, d.size.Rounds, r.Dataset.Version)
	fmt.Fprintf(&b, "   %s dataset verify%s %s\n", hone, serverFlag, r.Dataset.Version)
	b.flush(s.out)
}

// selfCommand returns the command that runs this program, for use in suggested commands.
func selfCommand() string {
	path, err := os.Executable()
	if err == nil && strings.Contains(path, "go-build") { // `go run` leaves no binary behind
		return "go run -tags duckdb_arrow ./cmd/hone"
	}
	return "hone"
}

// report prints the path of the HTML report.
func (s *screen) report(path string) {
	fmt.Fprintf(s.out, "\nHTML report: %s\n", path)
}

// announceKeep announces that the server keeps running.
func (s *screen) announceKeep(d *demo) {
	fmt.Fprintf(s.out, "\nThe service stays up on %s until Ctrl-C.\n", d.url)
}

// close stops the bars. Later output appears below them.
func (s *screen) close() {
	s.mu.Lock()
	bars := s.bars
	sampleBar := s.sampleBar
	arms := s.arms
	s.mu.Unlock()

	if bars == nil {
		return
	}

	for _, bar := range arms {
		bar.Abort(false)
	}

	if sampleBar != nil {
		sampleBar.Abort(false)
	}

	// Wait without the lock: the bars' last refresh calls statusText, which takes it.
	bars.Wait()

	s.mu.Lock()
	defer s.mu.Unlock()
	s.bars = nil
	s.out = s.file
}

// lineBuffer buffers text so that the bars do not interleave with it.
type lineBuffer struct{ bytes.Buffer }

func (l *lineBuffer) flush(w io.Writer) {
	_, _ = l.WriteTo(w) // a closed terminal must not stop the demo
}
