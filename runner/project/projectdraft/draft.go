package projectdraft

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"hone/api"
	"hone/api/spec"
	"hone/dataset/media/annotation"
	"hone/gpuworker/program/isolation"
	"hone/internal/filetree"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/runner/console"
)

// Options configure [New]. All are required.
type Options struct {
	// Command runs the generator in the working directory.
	Command string
	// Timeout limits each call.
	Timeout time.Duration
	// Notef prints the progress, the findings and the samples. Logger gets the command of each call, at the level debug.
	Notef  func(format string, args ...any)
	Logger *slog.Logger
}

// Draft is a project that has not been written yet.
type Draft struct {
	// Files has the text of each document, by its name.
	Files    map[string]string
	Samples  []console.Sample
	Warnings []string
	// Failure, unless it is nil, says why the files give no sample until the user corrects them.
	Failure error
}

// Calls ask for usualCount samples. One for smallCount shows whether the count has an effect, and is rounded.
const (
	usualCount = 12
	smallCount = 7
)

// A Python process is stopped after firstFiles while its parameters are unknown, and after maxFiles if it seems to
// ignore the count.
const (
	firstFiles = 8
	maxFiles   = 1500
)

type drafter struct {
	Options
	// root is the project, and workDir the folder in which Python has started.
	root, workDir, scratch string
	trials                 map[string]*trial
	// purpose says what the next calls are for, and lastPurpose what the previous call was for.
	purpose, lastPurpose string
	// harm is set if a call has reached the user's files. No further call follows.
	harm error

	// These fields grow with each call. code is the text of the project's Python files.
	command         *command
	isPython        bool
	inFiles         []*parameter
	code            string
	hasRun          map[sourceLine]bool
	inputs, outputs map[string]bool
	filesOfAKind    map[string]int

	// plan has the user's own settings. explored is its first call, and baseline the first with labels, for count samples.
	plan               plan
	explored, baseline *trial
	count              int
	labels             labelGuess
	// usual has the labels that the user's own settings give.
	usual   fields
	factors []*factor
	// class is the factor that gives the label, or nil.
	class *factor
	// before is that key, and beforeDoubt says why it is a comment. block is the campaign's key with its comment, or "".
	before, beforeDoubt, block string
	warnings                   []string
}

// New tries a command in private views of the working directory, and drafts a project for it.
func New(ctx context.Context, o Options) (*Draft, error) {
	d, err := newDrafter(o)
	if err != nil {
		return nil, err
	}
	defer filetree.RemoveAll(d.scratch)

	d.Notef("Trying the command in a private copy of this folder.")
	if err := d.connect(ctx); err != nil {
		return nil, cmp.Or(d.harm, ctx.Err(), err)
	}
	d.readLabels(ctx)
	d.tryBefore(ctx)
	d.checkRepetition(ctx)

	d.factors = d.findFactors()
	d.findClassFlag()
	nameFactors(d.factors)
	d.tryRanges(ctx)
	d.checkFactors()
	if err := cmp.Or(d.harm, ctx.Err()); err != nil {
		return nil, err
	}

	for _, finding := range d.findings() {
		d.Notef("%s", humanize.Printable(finding))
	}
	samples, last, err := d.showSamples(ctx)
	if err := cmp.Or(d.harm, ctx.Err(), err); err != nil {
		return nil, err
	}

	draft := &Draft{Files: d.documents(), Samples: samples, Warnings: d.warnings}
	if len(samples) == 0 {
		draft.Failure = d.unreadable(last)
	}
	return draft, nil
}

func newDrafter(o Options) (*drafter, error) {
	if os.Getenv(isolation.Variable) == "off" {
		return nil, fmt.Errorf("with %s=off, the command could overwrite your files: unset it", isolation.Variable)
	}
	command, err := parseCommand(o.Command)
	if err != nil {
		return nil, err
	}
	root, err := os.Getwd()
	if err != nil {
		return nil, err
	}
	if root == "/" {
		return nil, fmt.Errorf("%s cannot be a project: change to the generator's folder", root)
	}
	scratch, err := os.MkdirTemp("", "hone-init-")
	if err != nil {
		return nil, err
	}

	root, rootErr := filepath.EvalSymlinks(root)
	scratch, err = filepath.EvalSymlinks(scratch)
	return &drafter{
		Options:      o,
		root:         root,
		scratch:      scratch,
		command:      command,
		trials:       map[string]*trial{},
		hasRun:       map[sourceLine]bool{},
		inputs:       map[string]bool{},
		outputs:      map[string]bool{},
		filesOfAKind: map[string]int{},
	}, cmp.Or(rootErr, err)
}

func (d *drafter) warnf(format string, args ...any) {
	d.warnings = lists.AppendUnique(d.warnings, humanize.Printable(fmt.Sprintf(format, args...)))
}

// connect finds the count, the seed and the output.
func (d *drafter) connect(ctx context.Context) error {
	for _, p := range d.command.parameters {
		if !d.namesOutput(p, outputStyle{}) {
			d.addInput(d.pathOf(p))
		}
	}

	// The first call only shows the parameters. A likely count keeps it short.
	first := plan{delivery: d.deliveryFor(outputStyle{})}
	if guesses := d.countGuesses(); len(guesses) > 0 {
		first.counts = guesses[0]
	}
	d.purpose = "finding the parameters and the output"
	t := d.try(ctx, first, request{count: usualCount, explores: true, maxFiles: firstFiles})
	d.noteOutput(t)
	if err := d.checkRuns(ctx, t); err != nil {
		return err
	}

	if d.findCount(ctx) {
		return nil
	}
	d.purpose = "running the command without a count"
	d.plan, d.explored = d.deliver(ctx, plan{}, request{count: usualCount, explores: true})
	if !d.explored.hasDelivered() {
		return d.failure(d.explored)
	}

	made := max(1, d.explored.labels.samples, len(d.explored.samples))
	d.count = min(made, usualCount)
	d.plan.isSingle = made == 1
	if made > 1 {
		d.block = fmt.Sprint(min(made, campaignSamples/20), " # the samples that are taken from one call")
		d.warnf("No count was found, so every call makes all of its samples. If the generator has one, set it to {count}.")
	}
	return nil
}

// findCount reports whether some parameter changes the number of samples.
func (d *drafter) findCount(ctx context.Context) bool {
	deadline := time.Now().Add(2 * d.Timeout)
	for _, counts := range d.countGuesses() {
		if time.Now().After(deadline) {
			break
		}
		d.purpose = "trying the count " + counts[0].origin()
		p, usual := d.deliver(ctx, plan{counts: counts}, request{count: usualCount, explores: true, maxFiles: maxFiles})
		if !usual.hasDelivered() {
			continue
		}

		d.purpose = "checking that a smaller count gives fewer samples"
		small := d.try(ctx, p, request{count: smallCount, maxFiles: maxFiles})
		hasShrunk := small.hasEnded() && 5*small.amount <= 4*usual.amount
		if !hasShrunk && (small.hasEnded() || usual.labels.samples != usualCount) {
			continue
		}

		// A generator that divides its count among classes rounds it down, so it never makes the last samples of a block.
		images := lists.Count(usual.delivered, isMedia)
		isRounded := usualCount*lists.Count(small.delivered, isMedia) < smallCount*images || !small.hasDelivered() ||
			(images > 0 && images < usualCount)
		if !isRounded || d.explored == nil {
			d.plan = p
			d.explored = usual
			d.count = usualCount
		}
		if !isRounded {
			return true
		}
		if counts[0].isInCommand() && d.explored == usual {
			d.plan.counts[0].values = []string{fmt.Sprintf("$(({count}+%d))", usualCount)}
			return true
		}
	}

	if d.explored != nil {
		d.warnf("The generator may make fewer samples than {count}. A run may ask for a single one, so let it round up.")
	}
	return d.explored != nil
}

// readLabels adds the labels to the plan.
func (d *drafter) readLabels(ctx context.Context) {
	d.labels = d.explored.labels
	d.plan.labels = d.labels.mapping
	d.purpose = "reading the samples and their labels"
	d.baseline = d.try(ctx, d.plan, request{count: d.count})
	isAmbiguous := len(d.baseline.samples) == 0 && suggestedImage.MatchString(fmt.Sprint(d.baseline.err))
	if isAmbiguous && d.labels.mainPattern != "" && !suggestedImage.MatchString(d.plan.labels) {
		d.plan.labels += " {image=" + d.labels.mainPattern + "}" // images with one number each have their own labels
		d.baseline = d.try(ctx, d.plan, request{count: d.count})
	}
	d.usual = usualLabels(d.baseline.samples)

	// A sample's files get their standard names only now, such as boxes.json for boxes_7.json.
	if d.labels.source == "" && len(d.baseline.samples) > 0 {
		picture, _ := annotation.Read(d.baseline.samples[0]) // invalid labels stay unread
		if picture != nil && slices.Contains(picture.Kinds, annotation.Boxes) {
			d.labels = labelGuess{source: "boxes.json", format: "yolo", samples: d.labels.samples}
		}
	}

	if d.labels.unread != "" {
		d.warnf("The draft takes no labels from %s. If it has yours, append a command to generator and before that "+
			"converts it, such as to a table with the columns filename,label and, for boxes, xmin,ymin,xmax,ymax.",
			d.labels.unread)
	}
	if d.labels.advice != "" {
		d.warnf("%s", d.labels.advice)
	}
}

// tryBefore writes the user's own command for the key before.
func (d *drafter) tryBefore(ctx context.Context) {
	d.before = d.plan.line(d.command) + d.plan.labels
	if d.plan.isSingle {
		forEach := strings.NewReplacer("{dir}", "{dir}/$i", "{seed}", "$((({seed} * 100003 + i) % 2147483647))")
		body := forEach.Replace(d.plan.line(d.command))
		d.before = "for i in $(seq {count}); do mkdir {dir}/$i; " + body + "; done" + d.plan.labels
		d.purpose = "making two samples in a loop"
		if t := d.tryLine(ctx, d.before, d.plan, request{count: 2}); len(t.digests()) < 2 {
			d.beforeDoubt = "It does not make different samples"
		}
	}
	if len(d.plan.edits()) > 0 {
		d.before += " {edit=hone.yaml#count,seed,dir}"
	}
}

// checkRepetition compares the baseline with a call that has another seed.
func (d *drafter) checkRepetition(ctx context.Context) {
	if d.plan.isSingle {
		return
	}
	d.purpose = "comparing with another seed"
	other := d.try(ctx, d.plan, request{count: d.count, seed: 1, explores: true})
	both := trial{samples: slices.Concat(d.baseline.samples, other.samples)}
	d.usual = usualLabels(both.samples)

	texts := lists.Set(d.labels.texts)
	isEarlier := func(text string) bool { return texts[text] }
	areAllDifferent := len(texts) == usualCount && len(d.labels.texts) == usualCount

	if areAllDifferent && all(other.labels.texts, isEarlier) {
		hasFirstLabel := func(lines []string) bool { return slices.Contains(lines, d.labels.texts[0]) }
		if !d.passLines(ctx, hasFirstLabel) {
			d.warnf("Two calls gave the same labels. If the generator works through a list, pass it as {lines=FILE}.")
		}
		return
	}

	// A short list repeats within a call. If each call begins at its first line, small blocks never reach the last ones.
	isRepeated := func(lines []string) bool {
		return cyclesThrough(lines, d.labels.texts) && cyclesThrough(lines, other.labels.texts)
	}
	if len(texts) > 1 && d.passLines(ctx, isRepeated) {
		return
	}

	if len(other.samples) > 0 && len(both.digests()) == len(d.baseline.digests()) {
		d.warnf("Two calls gave the same samples. If the generator has a fixed seed, set it to {seed}.")
	}
}

// passLines gives each call its own part of the file whose lines are the labels, if the command line can name it.
func (d *drafter) passLines(ctx context.Context, areLabels func(lines []string) bool) bool {
	for _, p := range d.command.parameters {
		if !d.inputs[d.pathOf(p)] {
			continue
		}
		content, _ := os.ReadFile(d.pathOf(p)) // an unreadable file has no lines
		lines := lists.Map(strings.Split(strings.TrimSpace(string(content)), "\n"), strings.TrimSpace)
		withLines := d.plan.with(set(p, "{lines="+d.relative(d.pathOf(p))+"}"))
		d.purpose = "passing a part of " + d.relative(d.pathOf(p))
		if areLabels(lines) && d.try(ctx, withLines, request{count: d.count}).hasDelivered() {
			d.plan = withLines
			return true
		}
	}
	return false
}

// cyclesThrough reports whether some labels, in any order, are those that repeating a list from its start gives.
func cyclesThrough(lines, labels []string) bool {
	expected := lists.Tabulate(len(labels), func(i int) string { return lines[i%len(lines)] })
	slices.Sort(expected)
	return slices.Equal(expected, slices.Sorted(slices.Values(labels)))
}

var (
	classWords  = newVocabulary(`class label category shape part object kind digit letter char word text`)
	formatWords = newVocabulary(`format ext extension mode log device engine backend split`)
)

// findClassFlag takes the label from the command line, if the output has none.
func (d *drafter) findClassFlag() {
	if d.labels.source != "" {
		return
	}
	p, isFound := lists.First(d.command.parameters, func(p *parameter) bool {
		isClass := classWords.MatchString(p.Name) || (len(p.declared.Choices) > 1 && !formatWords.occursIn(p.Name))
		return p.isGiven() && isClass && plainLevel.MatchString(p.Text) && !filetree.Exists(p.Text)
	})
	if !isFound || d.labels.problem != "" {
		d.warnf("No labels were found%s. docs/reference/formats.md lists the formats, and patterns such as "+
			"{class=(*)/*.png} to add to generator and before.", humanize.Optional(": %s", d.labels.problem))
		return
	}

	d.class = &factor{name: p.Name, parameters: []*parameter{p}, levels: p.declared.Choices, remark: "the class"}
	if len(d.class.levels) == 0 {
		d.class.levels = []string{p.Text}
		d.warnf("Only the class %s is known. Add the others to its factor in space.yaml.", p.Text)
	}
	others := lists.Filter(d.factors, func(f *factor) bool { return f.parameters[0] != p })
	d.factors = append([]*factor{d.class}, others...)

	d.labels.source = "the class is " + p.origin()
	if len(d.baseline.imageSizes()) > 0 {
		d.labels.format = "imagefolder"
	}
	d.beforeDoubt = "It makes only one class"
}

// noFactor begins the warning about a space without factors.
const noFactor = "No factor is active, so Hone cannot steer the generator yet."

// checkFactors says how to add the first factor, if the draft has none.
func (d *drafter) checkFactors() {
	certain, doubtful := d.listedFactors()
	if len(certain) > 0 {
		return
	}
	if len(doubtful) == 0 {
		d.warnf("%s Choose a setting that changes the samples, such as a blur. In space.yaml, write "+
			"`factors: [{name: blur, range: [0, 2]}]`. In hone.yaml, pass {blur} to a flag in generator, or to a value "+
			"in your code with the key edit (docs/reference/calls.md#edits).", noFactor)
		return
	}

	example := doubtful[0]
	steps := lists.Map(example.placeholders(), setting.instruction)
	d.warnf("%s In space.yaml, delete the [] after factors, remove the # before each factor that you want, and check "+
		"its values. Then connect it in hone.yaml: for %s, %s.", noFactor, example.name, strings.Join(steps, ", and "))
}

// steered returns the plan with the placeholders of the factors.
func (d *drafter) steered() plan {
	p := d.plan
	for _, f := range d.factors {
		if f.doubt == "" {
			p = p.with(f.placeholders()...)
		}
	}
	if d.class != nil {
		p.labels += " {class={" + d.class.name + "}}"
	}
	return p
}

// showSamples calls the generator as a run would, and prints the first samples. It also returns its last call.
func (d *drafter) showSamples(ctx context.Context) (_ []console.Sample, t *trial, _ error) {
	space, err := spec.ParseSpace([]byte(d.spaceDocument()))
	if err != nil {
		return nil, nil, fmt.Errorf("the drafted space is invalid: %w", err)
	}

	d.purpose = "running the draft"
	printer := console.Preview{Notef: d.Notef}
	for seed := uint64(0); seed < console.PreviewCount && !printer.IsFull(); seed++ {
		t = d.try(ctx, d.steered(), request{count: d.count, seed: seed, space: &space})
		for i, members := range t.samples {
			printer.Add(fmt.Sprint(seed, "-", i), &api.Described{}, members)
		}
		if t.err != nil {
			d.warnf("A call of the draft gave %d of %s: %v.", len(t.samples), humanize.Count(d.count, "sample"), t.err)
			break
		}
		if 3*len(t.digests()) < 2*len(d.baseline.digests()) {
			d.block = "1 # the factors leave little to chance, so a larger call would repeat its samples"
		}
	}
	return printer.Samples(), t, nil
}

// unreadable explains why a call of the draft has given no sample.
func (d *drafter) unreadable(t *trial) error {
	if !t.hasDelivered() {
		return fmt.Errorf("the draft makes no sample: %w", d.failure(t))
	}

	problem := fmt.Sprint(t.err)
	namesFile := slices.ContainsFunc(t.delivered, func(file string) bool { return strings.Contains(problem, filepath.Base(file)) })
	if !namesFile {
		problem += "; the call wrote " + humanize.List(humanize.Abbreviate(t.delivered, usualCount))
	}
	return fmt.Errorf("the draft makes no sample, because Hone cannot read the output: %s", humanize.Printable(problem))
}
