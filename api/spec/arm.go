package spec

import (
	"fmt"
	"strings"

	"github.com/goccy/go-yaml"

	"hone/api/spec/spelling"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
)

// Arm holds the settings in which one experiment arm's campaign differs from the base document. An experiment compares
// several campaigns, its arms, that are derived from one campaign document, the base.
type Arm struct {
	Experiment, Name, Policy string
}

// Variation is how an arm's training samples differ from the base document's, besides the policy. Its evaluation
// samples do not differ, so all arms are measured on the same examples.
type Variation struct {
	// Settings are generator settings for the training samples or, if Where is set, for those in that slice.
	Settings map[string]string
	// Where and Hold map factors to levels. Hold adds to the base document's.
	Where, Hold map[string]string
}

// Apply returns an arm's document with the variation.
func (v *Variation) Apply(doc []byte) ([]byte, error) {
	if len(v.Settings)+len(v.Hold) == 0 {
		return doc, nil
	}

	var root yaml.MapSlice
	if err := spelling.Unmarshal(doc, &root, spelling.Levels, yaml.UseOrderedMap()); err != nil {
		return nil, fmt.Errorf("read the arm's document: %w", err)
	}

	// The settings become one more rule under settings_for, which applies to training samples only.
	if len(v.Settings) > 0 {
		rule := yaml.MapSlice{{Key: "split", Value: sample.Train.String()}}
		if len(v.Where) > 0 {
			rule = setKey(rule, "slice", v.Where)
		}
		rules, _ := valueOf(root, "settings_for").([]any)
		root = setKey(root, "settings_for", append(rules, setKey(rule, "settings", v.Settings)))
	}

	for _, factor := range lists.SortedKeys(v.Hold) {
		hold, _ := valueOf(root, "hold").(yaml.MapSlice)
		root = setKey(root, "hold", setKey(hold, factor, v.Hold[factor]))
	}
	text, err := yaml.Marshal(root)
	if err != nil {
		return nil, fmt.Errorf("encode the arm's document: %w", err)
	}

	heading, _, _ := strings.Cut(string(doc), "\n") // the comment that Document wrote
	return append([]byte(heading+"\n"), text...), nil
}

// valueOf returns the value of a key, or nil.
func valueOf(m yaml.MapSlice, key string) any {
	for _, item := range m {
		if item.Key == key {
			return item.Value
		}
	}
	return nil
}

// Campaign is the name of the arm's campaign.
func (a Arm) Campaign() string { return a.Experiment + "." + a.Name }

// Document derives the arm's campaign document from the base document doc, which ParseCampaign has parsed as base. The
// arm gets its own name, policy and model lines. Canaries are disabled, because an arm tests one policy. All arms keep
// the base's seed, so they draw the same evaluation scenarios from the target. Comments are dropped.
func (a Arm) Document(doc []byte, base *loop.Campaign) ([]byte, error) {
	var root yaml.MapSlice
	if err := spelling.Unmarshal(doc, &root, spelling.Levels, yaml.UseOrderedMap()); err != nil {
		return nil, fmt.Errorf("read the campaign's document: %w", err)
	}

	root = setKey(root, "name", a.Campaign())
	root = setKey(root, "policy", a.Policy)
	root = setKey(root, "seed", base.Seed)
	root = setKey(root, "canaries", loop.CanariesNone)
	if len(base.LearnFrom) > 0 {
		root = setKey(root, "learn_from", lists.Tabulate(len(base.LearnFrom), func(i int) yaml.MapSlice {
			return a.learnFromEntry(root, i, &base.LearnFrom[i], base.Name)
		}))
	}

	text, err := yaml.Marshal(root)
	if err != nil {
		return nil, fmt.Errorf("encode the document of arm %s: %w", a.Name, err)
	}
	return append(fmt.Appendf(nil, "# Arm %s of the experiment %s.\n", a.Name, a.Experiment), text...), nil
}

// learnFromEntry returns entry i of learn_from, rewritten to the arm's model line. A reference to the base campaign's
// own dataset or evaluation set becomes one to the arm's. l is the parsed entry, and base the base campaign's name,
// with which the names of both sets begin.
func (a Arm) learnFromEntry(root yaml.MapSlice, i int, l *loop.LearnFrom, base string) yaml.MapSlice {
	var entry yaml.MapSlice
	if list, _ := valueOf(root, "learn_from").([]any); i < len(list) {
		entry, _ = list[i].(yaml.MapSlice)
	}
	entry = setKey(entry, "model_line", l.ModelLine+"."+a.Name)
	if set := humanize.Unversioned(l.EvalSet); set == base || set == loop.EvaluationSet(base) {
		entry = setKey(entry, "eval_set", a.Campaign()+strings.TrimPrefix(l.EvalSet, base))
	}
	return entry
}

// setKey replaces the value of a key in place, or appends the key.
func setKey(m yaml.MapSlice, key string, value any) yaml.MapSlice {
	for i := range m {
		if m[i].Key == key {
			m[i].Value = value
			return m
		}
	}
	return append(m, yaml.MapItem{Key: key, Value: value})
}
