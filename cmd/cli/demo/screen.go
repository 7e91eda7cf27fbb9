package demo

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/vbauerster/mpb/v8"
	"github.com/vbauerster/mpb/v8/decor"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/examples/shapes"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop/sample"
	"hone/server/report/describe"
)

// screen displays the demo's progress: bars on a terminal, plain lines otherwise. It writes to stderr if
// stdout is used for JSON or YAML.
//
// The demo compares two arms, each a campaign with a model of its own: ArmLoop targets the model's failures, and
// ArmUniform, the control, does not.
type screen struct {
	mu        sync.Mutex
	out       io.Writer // the destination of text: bars, which prints it above the bars, or else file
	file      io.Writer // the underlying writer, used when there are no bars
	size      Size
	bars      *mpb.Progress // nil without a terminal
	sampleBar *mpb.Bar
	arms      map[string]*mpb.Bar        // by campaign name
	progress  map[string]shapes.Progress // the latest report of each arm's training job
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
	url := d.cluster.webURL()
	fmt.Fprintf(s.out, "Hone runs on %s with %d coordinators and %d workers; its data is in %s.\n",
		url, d.coordinators, d.workers, d.dir)
	fmt.Fprintf(s.out, "Watch the loop in a browser: %s/campaigns/%s\n\n", url, ArmLoop)
	cmdutil.Paragraphf(s.out, "", "Two training jobs learn to name a part's shape from %s simulated images each, in %d rounds. "+
		"After each round, they post their results. The next round of %q follows its model's failures; that of %q does not.",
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
	}
}

// samples shows the number of committed samples across all campaigns, on a terminal.
func (s *screen) samples(committed, requested uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.sampleBar != nil {
		s.sampleBar.SetTotal(int64(requested), false)
		s.sampleBar.SetCurrent(int64(committed))
	}
}

// round shows a finished round of ArmLoop: the slice that got the most samples, and the results of the model.
func (s *screen) round(p shapes.Progress, d *api.Decision) {
	boosts := lists.Filter(d.Components, func(c api.Component) bool {
		return c.Domain == sample.Train.String() && c.Reason != nil && c.Reason.Failures > 0
	})

	var b lineBuffer
	fmt.Fprintf(&b, "\nRound %d: the job posts %s results. Its accuracy is %s.\n",
		p.Round, humanize.Thousands(p.Evaluated), humanize.Percent(p.Score.Mean))
	if len(boosts) > 0 {
		largest := slices.MaxFunc(boosts, func(x, y api.Component) int { return cmp.Compare(x.Quota, y.Quota) })
		cmdutil.Paragraph(&b, "   ", describe.Reason(&largest))
	}
	b.flush(s.out)
}

// killed announces that the demo has killed the leader.
func (s *screen) killed(f *Failover) {
	fmt.Fprintf(s.out, "\nThe demo KILLS the leader, %s, with %s of round %d's %s samples committed.\n",
		f.Killed, humanize.Thousands(f.Committed), f.Round, humanize.Thousands(s.size.Samples))
}

// elected announces the new leader.
func (s *screen) elected(f *Failover) {
	fmt.Fprintf(s.out, "%s leads after %.1f s, and the workers and jobs go on. The demo restarts %s.\n",
		f.Leader, f.Seconds, f.Killed)
}

// result shows how the arms compare, and the accounting.
func (s *screen) result(r *Result) {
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
			humanize.Percent(a.WorstSliceAccuracy),
			humanize.Percent(a.MeanAccuracy),
			humanize.Percent(a.NoiseSliceShare),
			toGoal,
		}
	}

	fmt.Fprintln(&b)
	cmdutil.WriteTable(&b, []string{"", "WORST SLICE", "MEAN", "SPENT ON THE UNLEARNABLE", "SAMPLES UNTIL THE WORST HAS 35%"},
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
	b.flush(s.out)
}

// nextSteps prints the path of the HTML report, and commands to try.
func (s *screen) nextSteps(d *demo, report string) {
	var b lineBuffer
	hone := selfCommand(d.cluster.executable)
	fmt.Fprintf(&b, "HTML report: %s\n\n", report)
	if d.keep {
		fmt.Fprintf(&b, "Try this in another terminal:\n   export HONE_SERVER=%s\n", d.cluster.servers())
	} else {
		fmt.Fprintf(&b, "Start a server on the demo's data, and try this in another terminal:\n   %s serve --data %s\n",
			hone, humanize.ShellQuote(d.cluster.nodes[0].dir))
	}

	query := queries.Text("weakestConditions", "shapes", "light, background", ArmLoop, strconv.Itoa(s.size.Rounds))
	fmt.Fprintf(&b, "\nQuery the conditions under which the last model fails:\n   %s sql \"%s\"\n",
		hone, strings.Join(strings.Fields(query), " "))

	fmt.Fprintf(&b, "\nChange the policy, and see the next round follow it:\n")
	for _, arguments := range []string{
		fmt.Sprintf("policy pin %s --where light=low --share 30%% --reason 'a night shift'", loopPolicy),
		fmt.Sprintf("campaign policy %s %s --reason 'a night shift'", ArmLoop, loopPolicy),
		fmt.Sprintf("campaign extend %s --rounds +1 --samples +%d", ArmLoop, s.size.Samples),
		fmt.Sprintf("round explain %s %d", ArmLoop, s.size.Rounds+1),
	} {
		fmt.Fprintf(&b, "   %s %s\n", hone, arguments)
	}
	b.flush(s.out)
}

// selfCommand returns the command that runs this program in another terminal.
func selfCommand(executable string) string {
	if strings.Contains(executable, "go-build") { // `go run` leaves no binary behind
		return "go run ./cmd/hone"
	}
	if found, _ := exec.LookPath("hone"); found == executable {
		return "hone"
	}
	return humanize.ShellQuote(executable)
}

// loopPage is the path of the nightly demo's loop in the web UI.
const loopPage = "/loops/parts-nightly"

// announceKeep announces that the server keeps running, with the address of the page that shows the result.
func (s *screen) announceKeep(d *demo) {
	page := "/campaigns/" + ArmLoop
	if d.calendar != nil {
		page = loopPage
	}
	fmt.Fprintf(s.out, "\nThe service stays up until Ctrl-C. See the result at %s%s\n", d.cluster.webURL(), page)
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
