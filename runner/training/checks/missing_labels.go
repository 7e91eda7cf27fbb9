package checks

import (
	"cmp"
	"fmt"
	"iter"
	"strings"

	"hone/dataset/files/export"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop/space"
)

// TrainingData describes the folder {data}.
type TrainingData struct {
	Format, ClassFactor string
	Examples            iter.Seq[export.Example]
	// BlockSizes has the number of samples in one call of the generator, by round. It is 0 without blocks.
	BlockSizes map[int]int
	// GetsLines is set if each call gets its own lines of a list. Texts then recur only once all have been used.
	GetsLines bool
}

// LabelWarnings returns a warning for each problem. A problem has the same key in every round and arm.
func LabelWarnings(data *TrainingData) map[string]string {
	var class, text, anyLabel presence
	repeats := repetitions{}
	for example := range data.Examples {
		// A real example in another format has the labels that the format needs, or was not read.
		if example.IsReal && example.Row == nil {
			continue
		}

		class.add(example.Key, hasClass(&example, data.ClassFactor))
		text.add(example.Key, example.Text != nil && strings.TrimSpace(*example.Text) != "")
		anyLabel.add(example.Key, hasAnyLabel(&example))
		if !example.IsReal {
			repeats.add(&example, data.BlockSizes[example.Place.Round])
		}
	}

	if data.GetsLines {
		delete(repeats, textKind)
	}
	warnings := repeats.warnings()
	for noun, label := range map[string]presence{"class": class, "text": text} {
		if label.with > 0 && label.without > 0 {
			warnings["no "+noun] = fmt.Sprintf("The trainer gets no %s for %s of %s examples, such as %s. "+
				"Give every example its %[1]s.",
				noun, humanize.Thousands(label.without), humanize.Thousands(label.with+label.without), label.firstWithout)
		}
	}
	if anyLabel.with == 0 && anyLabel.without > 0 {
		if warning := unlabelledWarning(data); warning != "" {
			warnings["no labels"] = warning
		}
	}
	return warnings
}

// presence counts the examples with and without a kind of label.
type presence struct {
	with, without int
	firstWithout  string
}

func (p *presence) add(key string, isPresent bool) {
	if isPresent {
		p.with++
		return
	}
	p.without++
	p.firstWithout = cmp.Or(p.firstWithout, key)
}

func hasClass(example *export.Example, factor string) bool {
	isFilled := func(key string) bool {
		return example.Row[key] != nil && strings.TrimSpace(fmt.Sprint(example.Row[key])) != ""
	}
	return example.Class != "" || space.ClassFactor(space.ClassForTraining, factor, isFilled) != ""
}

func hasAnyLabel(example *export.Example) bool {
	if len(example.Row) == 1 { // a list or an object, such as a conversation, may include its label
		_, isPlainText := lists.SortedValues(example.Row)[0].(string)
		return !isPlainText
	}
	return example.Class != "" || len(example.Objects)+len(example.LabelFiles)+len(example.Row) > 0
}

// unlabelledWarning describes data without any label. It returns "" for plain text, which a language model can use.
func unlabelledWarning(data *TrainingData) string {
	switch data.Format {
	case "jsonl":
		return humanize.Optional("The rows of train.jsonl have no class beside their text. If the trainer needs one, "+
			"read hone.scenario.%s, or have the generator write label.txt.", data.ClassFactor)
	case "files":
		return "The trainer gets no class or other label for any sample. If it needs one, name the class factor in " +
			"quota_by, or add {class=FILE} or {text=FILE} to the generator's command."
	}
	return "" // the export has failed
}
