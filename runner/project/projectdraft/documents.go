package projectdraft

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"hone/internal/filetree"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// campaignSamples is the size of the drafted campaign.
const campaignSamples = 1000

func (d *drafter) documents() map[string]string {
	return map[string]string{
		"hone.yaml":     d.settingsDocument(),
		"space.yaml":    d.spaceDocument(),
		"campaign.yaml": d.campaignDocument(),
	}
}

// name is that of the space, the campaign and the generator.
func (d *drafter) name() string {
	name := humanize.Clip(strings.Join(wordsOf(filepath.Base(d.root)), "_"), 24)
	if name == "shapes" { // the built-in generator
		return "my_shapes"
	}
	return humanize.YAMLText(cmp.Or(name, "task"))
}

func comment(text string) string { return "# " + humanize.Printable(text) + "\n" }

// findings says what the placeholders have replaced.
func (d *drafter) findings() []string {
	origins := func(settings []setting) []string { return lists.Map(settings, setting.origin) }
	count := cmp.Or(humanize.List(origins(d.plan.counts)), "none found")
	if d.plan.isSingle {
		count = "a call makes one sample"
	} else if len(d.plan.counts) > 0 && d.labels.samples > usualCount {
		count += fmt.Sprintf("; %d gave %d samples, of which Hone drops the surplus", usualCount, d.labels.samples)
	}

	certain, doubtful := d.listedFactors()
	factors := cmp.Or(humanize.List(lists.Map(certain, func(f *factor) string { return f.name })), "none")
	factors += humanize.Optional("; space.yaml suggests %d in comments", len(doubtful))
	if d.command.hasHiddenFlags {
		factors += "; to reach its flags, give the Python command itself"
	} else if !d.isPython {
		factors += "; Hone saw no Python 3.8 or newer, and read only the command line and its files"
	}

	return []string{
		"Count:   " + count,
		"Seed:    " + cmp.Or(humanize.List(origins(d.plan.seeds)), "none found"),
		"Output:  " + humanize.List(append(origins(d.plan.outputs), d.plan.moved...)),
		"Labels:  " + cmp.Or(d.labels.source, "none found"),
		"Factors: " + factors,
	}
}

func (d *drafter) listedFactors() (certain, doubtful []*factor) {
	certain = lists.Filter(d.factors, func(f *factor) bool { return f.doubt == "" })
	doubtful = lists.Filter(d.factors, func(f *factor) bool { return f.doubt != "" && !f.isRejected && !f.isObscure })

	// The best suggestions are those without a doubt of their own, and the values that the user sets.
	isPreferred := func(f *factor) bool { return f.doubt == oneTooMany || f.parameters[0].isGiven() }
	doubtful = slices.Concat(lists.Filter(doubtful, isPreferred), slices.DeleteFunc(doubtful, isPreferred))
	return certain, lists.Head(doubtful, maxDoubts)
}

func (d *drafter) settingsDocument() string {
	text := comment("Drafted from: " + d.command.text)
	for _, finding := range lists.Head(d.findings(), 4) {
		text += comment(finding)
	}
	for _, warning := range d.warnings {
		text += comment("Warning: " + warning)
	}

	p := d.steered()
	generator := p.line(d.command) + p.labels
	text += d.explain(generator + "\n" + d.before)
	text += commandKey("generator", generator)
	_, doubtful := d.listedFactors()
	suggested := slices.Concat(lists.Map(doubtful, (*factor).placeholders)...)
	if slices.ContainsFunc(suggested, setting.isInCommand) {
		text += comment("The arguments for the factors that space.yaml suggests:")
	}
	for _, s := range lists.Filter(suggested, setting.isInCommand) {
		text += comment("  " + cmp.Or(s.flag, "in place of "+s.Text+":") + " " + strings.Join(s.values, s.separator))
	}
	edits := editKey(p.edits(), lists.Filter(suggested, func(s setting) bool { return !s.isInCommand() }))
	if edits != "" {
		text += "\n" + comment("Values that each call changes in its private copy of your files. A key is a name or a")
		text += comment("call, after those around it; .0 is a call's first argument (docs/reference/calls.md#edits).")
		text += edits
	}

	text += "\n" + comment("What Hone is compared with: your command, with your own settings.")
	if d.beforeDoubt == "" {
		text += commandKey("before", d.before)
	} else {
		text += comment(d.beforeDoubt + ", so complete it, or name the folder of your dataset.")
		text += comment("before: " + d.before)
	}

	text += "\nformat: " + d.labels.format + " # the layout of {data}\n"
	if filetree.Exists("train.py") { // it would run by default, with its own data and results
		text += "train: echo 'Set train in hone.yaml, to read {data} and write into {results}.' >&2; exit 1\n"
	}
	return text + `# train: python3 train.py {data} {results} --seed {seed}
# validation: test # labelled real examples, which only measure the result
# like: photos     # unlabelled real images, which steer the samples
`
}

// tokens explains what a draft may add to the user's command.
var tokens = []struct{ text, shown, meaning string }{
	{"{dir}", "{dir}", "the empty folder from which Hone takes a call's samples"},
	{"{count}", "{count}", "the number of samples that a call must make"},
	{"{seed}", "{seed}", "a number that differs in each call"},
	{": {", ": {…};", "does nothing; Hone needs the placeholder, and your command has no place for it"},
	{"$(({count}+", "$(({count}+N))", "asks for more, because the generator rounds down; Hone drops the surplus"},
	{"mkdir -p ", "mkdir -p", "creates the folders that the generator expects"},
	{"rmdir ", "rmdir … || true", "removes the empty folder that the generator would refuse"},
	{"&& mv ", "mv … {dir}", "moves the output within the call's private copy of this folder"},
	{"&& seq 0 ", "seq 0 N", "names each class by its number, including those that no trial has shown"},
	{"&& printf ", "printf", "lists the names of the classes, in the order of their numbers"},
	{"&& cut ", "cut", "copies the columns with the file and its label"},
	{"{lines=", "{lines=FILE}", "a file with the call's own share of those lines"},
	{"{class=", "{class=…}", "where each sample's class is; it is not passed to your command"},
	{"{text=", "{text=…}", "where each sample's text is; it is not passed to your command"},
	{"(*", "(*)", "the part of a file's path that is its label"},
	{"[!0-9]", "[!0-9]", "any character but a digit"},
	{"[0-9]", "[0-9]", "a digit"},
	{"{image=", "{image=…}", "the files that are samples; other images belong to them"},
	{"{mask=", "{mask=…}", "the mask of each image"},
	{"{rows=", "{rows=…}", "the tables whose rows are the samples"},
	{"{names=", "{names=FILE}", "the names of the classes, in the order of their numbers"},
	{"{{", "{{…}}", "your own braces, doubled so that they are no placeholder"},
	{"for i in $(seq {count})", "for i in …", "calls the generator once for each sample, in a folder of its own"},
	{"* 100003", "$((… 100003 …))", "derives a seed for each of those calls"},
	{"{edit=", "{edit=…}", "applies only those entries of edit that set the count, the seed or the folder"},
}

// explain returns a comment for each token in some commands.
func (d *drafter) explain(commands string) string {
	text := "\n" + comment("Below, >- lets a command omit YAML's quotes. A factor's name in braces is its value;")
	text += comment("written twice, it sets both ends of the generator's own range.")
	for _, token := range tokens {
		if strings.Count(commands, token.text) > 2*strings.Count(d.command.text, token.text) {
			text += comment(fmt.Sprintf("  %-16s %s", token.shown, token.meaning))
		}
	}
	return text
}

// commandKey writes a command without YAML's quotes.
func commandKey(key, line string) string {
	if strings.Contains(line, "\n") {
		return key + ": |-\n  " + strings.ReplaceAll(line, "\n", "\n  ") + "\n"
	}
	return key + ": >-\n  " + line + "\n"
}

// editKey returns the key edit, in which the suggested settings are comments, or "".
func editKey(active, suggested []setting) string {
	lines := map[string]string{}
	isActive := map[string]bool{}
	for _, s := range active {
		lines[s.file] += "    " + s.yaml() + "\n"
		isActive[s.file] = true
	}
	for _, s := range suggested {
		lines[s.file] += "    " + comment(s.yaml())
	}
	if len(lines) == 0 {
		return ""
	}

	mark := map[bool]string{false: "# "}
	text := mark[len(active) > 0] + "edit:\n"
	for _, file := range lists.SortedKeys(lines) {
		text += "  " + mark[isActive[file]] + humanize.YAMLText(file) + ":\n" + lines[file]
	}
	return text
}

func (d *drafter) spaceDocument() string {
	certain, doubtful := d.listedFactors()
	text := comment("What Hone may vary. All samples of a call get the same values.") + "name: " + d.name() + "\nfactors:"
	if len(certain) == 0 {
		text += " [] # delete these brackets when you add one"
	}
	text += "\n"
	for _, f := range certain {
		text += "  " + f.yaml()
	}
	if len(doubtful) > 0 {
		text += "\n  " + comment("To use one of these, also connect it in hone.yaml, where a comment has its placeholder.")
	}
	for _, f := range doubtful {
		text += "  # " + f.yaml()
	}
	for _, f := range lists.Head(lists.Filter(d.factors, func(f *factor) bool { return f.isRejected }), maxDoubts) {
		text += comment("Left out: " + f.parameters[0].origin() + "; " + f.doubt)
	}
	return text
}

// yaml returns the factor's line, with its origin.
func (f *factor) yaml() string {
	values := fmt.Sprintf("range: [%s, %s]", formatNumber(f.low), formatNumber(f.high))
	if f.levels != nil {
		values = "levels: [" + humanize.List(lists.Map(f.levels, strconv.Quote)) + "]"
	} else if f.isInteger {
		values = "kind: integer, " + values
	}

	origin := strings.Join(lists.Map(f.parameters, (*parameter).origin), " and ")
	note := humanize.Optional("; %s", cmp.Or(f.doubt, f.remark))
	return fmt.Sprintf("- {name: %s, %s} %s", humanize.YAMLText(f.name), values, comment(origin+note))
}

func (d *drafter) campaignDocument() string {
	text := fmt.Sprintf("name: %s\nspace: %[1]s\ngenerator: %[1]s\nseed: 1\n", d.name())
	text += fmt.Sprintf("samples: %d # for each model\n", campaignSamples)
	if d.class != nil {
		text += "quota_by: " + d.class.name + " # each class keeps its share\n"
	}
	return text + humanize.Optional("block: %s\n", d.block)
}
