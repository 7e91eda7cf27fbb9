package export

import (
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop/sample"
)

// cardFile is the dataset card, which dataset hubs display and from which Hugging Face `datasets` reads the column
// types. It is written next to the shards, except for table formats, whose readers would mistake it for a shard.
const cardFile = "README.md"

func (e *Export) cardPath() string {
	if e.target.format.table {
		return e.target.metadataPath(cardFile)
	}
	return filepath.Join(e.target.dir, cardFile)
}

// writeCard writes the card: YAML front matter that tells `datasets` how to load the shards, then a page for readers.
func (e *Export) writeCard(d *Description) error {
	shards := "*." + e.target.format.ext
	if e.target.format.table { // the card is in DIR.about, so the path leads back: ../DIR/*.parquet
		shards = "../" + filepath.Base(strings.TrimSuffix(e.target.metadataDir, aboutSuffix)) + "/" + shards
	}

	var card strings.Builder
	fmt.Fprintf(&card, "---\npretty_name: %s\n", quoted(d.Dataset))
	if d.Lineage.Origin != "real" {
		card.WriteString("tags:\n- synthetic\n")
	}

	// `datasets` loads shards and image folders. Without data_files, it would take a class such as train for a split.
	const configs = "configs:\n- config_name: default\n  data_files:\n  - split: %s\n    path: %s\n"
	if d.TrainFolder {
		fmt.Fprintf(&card, configs, "train", quoted(trainDir+"/*/*"))
	} else if e.options.Format == imageFolder {
		fmt.Fprintf(&card, configs, "train", quoted("*/*"))
	}
	if !e.target.hasFilePerSample() {
		split := "train"
		if d.Split == sample.Evaluation.String() {
			split = "test"
		}
		fmt.Fprintf(&card, configs, split, quoted(shards))
		if columns := e.columns(); len(columns) > 0 {
			card.WriteString("dataset_info:\n  features:\n")
			writeFeatures(&card, columns, "  ")
		}
	}

	// The front matter ends here, and the page begins.
	fmt.Fprintf(&card, "---\n\n# %s\n\n%s\n\n", d.Dataset, d.summary())
	card.WriteString("| factor | levels |\n| --- | --- |\n")
	for _, f := range d.Factors {
		fmt.Fprintf(&card, "| %s | %s |\n", escapeMarkdown(f.Name), escapeMarkdown(humanize.List(d.Levels[f.Name])))
	}

	writeSets(&card, d, e.target.format.ext)

	if len(d.Lineage.Made) > 0 {
		card.WriteString("\n| samples | generator | settings | gates |\n| --- | --- | --- | --- |\n")
	}

	for _, m := range d.Lineage.Made {
		fmt.Fprintf(&card, "| %s | %s | %s | %s |\n", humanize.Thousands(m.Samples),
			escapeMarkdown(m.Generator), escapeMarkdown(m.Settings), escapeMarkdown(m.Gates))
	}

	for _, warning := range d.uncheckedFiles() {
		fmt.Fprintf(&card, "\n%s\n", escapeMarkdown(warning))
	}

	if len(d.Lineage.GateSetups) > 0 {
		card.WriteString("\n| gate parameters and references |\n| --- |\n")
	}

	for _, setup := range d.Lineage.GateSetups {
		fmt.Fprintf(&card, "| %s |\n", escapeMarkdown(setup.String()))
	}

	if d.Unweighted {
		card.WriteString("\nA user chose scenarios of this dataset, so it is no random sample. `importance_weight` is 1 " +
			"where it is unknown: do not use it to estimate deployment.\n")
	} else if e.dataset.PresentWeights {
		card.WriteString("\n`importance_weight` weights the whole dataset towards the target of its newest round, " +
			"and is meant for the training loss. The manifest has each sample's weight within its own round.\n")
	} else {
		card.WriteString(
			"\n`importance_weight` is how much a sample counts for deployment: use it to estimate deployment. As a weight of the training loss it undoes what the campaign boosted.\n")
	}
	card.WriteString(e.licences())

	if d.Audit != nil {
		fmt.Fprintf(&card,
			"\nMembership-inference audit: %s. It measures specific attacks on the images, and is no privacy guarantee.\n",
			escapeMarkdown(d.Audit.Describe(uint64(d.Samples))))
	}
	if d.Advisory != "" {
		fmt.Fprintf(&card, "\n%s\n", escapeMarkdown(d.Advisory))
	}
	return writeAtomic(e.cardPath(), []byte(card.String()))
}

// summary summarises the samples and their origin.
func (d *Description) summary() string {
	samples := humanize.Thousands(d.Samples) + " samples"
	if d.Lineage.Campaign != "" {
		return fmt.Sprintf("%s that %s, of scenarios of the space %s.", samples, d.Lineage.originClause(), d.Space)
	}
	if len(d.Lineage.Sources) == 0 {
		return fmt.Sprintf("%s that %s, described in the words of the space %s.",
			samples, d.Lineage.originClause(), d.Space)
	}

	text := fmt.Sprintf("%s of several datasets, described in the words of the space %s:\n", samples, d.Space)
	for _, source := range d.Lineage.Sources {
		text += fmt.Sprintf("\n- %s of %s, which %s",
			humanize.Thousands(source.Samples), source.Dataset, source.Lineage.originClause())
	}
	return text
}

// originClause returns a clause that says how the samples were produced.
func (l *Lineage) originClause() string {
	if l.Campaign == "" {
		return fmt.Sprintf("were imported (%s)", l.Origin)
	}
	return fmt.Sprintf("the generator %s made for the campaign %s", l.Generator, l.Campaign)
}

// markup matches inline Markdown syntax. An underscore inside a word and a bracket that starts no link (as in a bin's
// name) need no escaping. The alternatives are: one of \`*~|$; an underscore at the start or end of a word; the ]( or
// ][ of a link; and the :// of a bare URL.
var markup = regexp.MustCompile("[\\\\`*~|$]|\\b_|_\\b|\\][(\\[]|://")

// escapeMarkdown escapes user-supplied text as a single line of plain Markdown.
func escapeMarkdown(text string) string {
	text = markup.ReplaceAllStringFunc(humanize.Printable(strings.Join(strings.Fields(text), " ")),
		func(m string) string { return `\` + m })
	return strings.NewReplacer("&", "&amp;", "<", "&lt;").Replace(text)
}

// columns returns the types of all columns, for the card's front matter, and warns of values that `datasets` will
// change. It returns nil if any type is unknown, so that readers infer the types themselves.
//
// A [feature] is a column's type in `datasets`; see there for the two flaws of the fallback type Json (anyJSON).
func (e *Export) columns() (out []column) {
	if e.target.format.table {
		return e.tableColumns()
	}

	// Merge the types that the shards inferred for each member.
	byMember := make(map[string]*feature)
	for _, s := range e.target.shards {
		for member, f := range s.Features {
			mergeColumnType(byMember, member, f)
		}
	}

	// Declare for each member a type that loads its values unchanged, and warn where there is none.
	isJSONL := e.options.Format == "jsonl"
	metadata := metadataFeature(&e.header)
	for _, member := range lists.SortedKeys(byMember) {
		inferred := byMember[member]
		declared := inferred.losslessType(isJSONL, false) // false: a whole column is not inside a tool call
		switch {
		case inferred.Type == unknownType:
			if slices.ContainsFunc(slices.Collect(maps.Values(byMember)), (*feature).hasJSON) {
				e.progress.Note(
					"The type of %s is unknown, so `datasets` infers all types from the first samples, and may change JSON members. --format parquet keeps them.",
					member)
			}
			return nil
		case isJSONL && member == metadataKey: // the shards have overridden the type of Hone's own column
			metadata = declared
			continue
		case declared == nil:
			declared = e.fallbackType(member, inferred)
		}
		out = append(out, column{member, declared})
	}

	// The type Json rounds numbers. In JSON Lines, one column of that type affects the numbers of all columns.
	anyHasJSON := metadata.hasJSON() || slices.ContainsFunc(out, column.hasJSON)
	for _, c := range out {
		isRounded := c.hasJSON() || (isJSONL && anyHasJSON)
		if byMember[c.name].HasLongDecimals && isRounded {
			e.progress.Note(
				"`datasets` will round the numbers of %s to 10 decimal places. The files have all digits, and --format parquet loads them.",
				c.name)
		}
	}

	if isJSONL {
		return append(out, column{metadataKey, metadata})
	}

	// The WebDataset loader of `datasets` adds the columns __key__ and __url__.
	text := &feature{Type: "string"}
	return append(out, column{metadataMember, metadata}, column{"__key__", text}, column{"__url__", text})
}

// fallbackType returns the type to declare for a column that has no lossless type.
//
//	values                                declared  warning
//	no string that Json would decode      Json      no
//	only strings, some of them like "17"  string    yes: the strings that look like dates may change
//	strings like "17", and other types    Json      yes: "17" may become 17
func (e *Export) fallbackType(member string, inferred *feature) *feature {
	if inferred.HasJSONStrings {
		e.progress.Note(`%s has strings such as "17" among dates or other types, and `+"`datasets`"+
			` may change some of them. --format parquet keeps them.`, member)
		if inferred.Type == "string" {
			return inferred
		}
	}
	return &feature{Type: anyJSON}
}
