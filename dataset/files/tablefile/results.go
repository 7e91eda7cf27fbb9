package tablefile

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"hone/internal/lists"
)

// This file finds the columns that describe a result, or Hone's bookkeeping, instead of an example. A slice on them
// explains nothing: an eight that was taken for a zero always fails. They are recognised before any column is reduced
// to a few levels, so the number of classes does not matter:
//
//   - by their names, such as y_pred
//   - by their place in a table that hone sql has exported
//   - by their values, in results_pairs.go

// resultColumns returns the reason to leave out each such column, by name. errorSQL is the error of a row.
func (t *LoadedTable) resultColumns(ctx context.Context, errorSQL string) (map[string]string, error) {
	names := t.names()
	reasons := exportedResults(t.Columns)
	for _, name := range names {
		if isPredictionName(name, names) {
			reasons[name] = "its name says that it is an output of the model"
		}
	}

	candidates := lists.Filter(t.Columns, func(c Column) bool {
		return reasons[c.Name] == "" && familyOf(c.Type) != unsupportedFamily
	})
	labels, err := t.findPredictions(ctx, candidates, errorSQL)
	for prediction, label := range labels {
		reasons[prediction] = "it matches " + label + " where the model is right, and not where it fails, as a prediction does"
	}
	return reasons, err
}

var (
	// outputWords name an output of a model, if the name's other words are all among qualifiers.
	outputWords = wordSet(`pred preds prediction predictions predict yhat hat ypred guess guessed argmax top1
		confidence prob probs proba probability probabilities logit logits logprob logprobs softmax`)
	qualifiers = wordSet(`y class classes cls label labels category id idx index name value text answer score top max
		model net old new baseline final raw best is`)

	// nameWord matches a word of a name in snake case or camel case.
	nameWord = regexp.MustCompile(`(?i:top[ _-]?1\b)|\p{Lu}+\p{Ll}*|\p{Ll}+`)
)

func wordSet(words string) map[string]bool { return lists.Set(strings.Fields(words)) }

// nameWords returns the words of a column's name in lower case, without numbers.
func nameWords(name string) []string {
	spaced := strings.ReplaceAll(name, "_", " ")
	return lists.Map(nameWord.FindAllString(spaced, -1), func(word string) string {
		return strings.ToLower(strings.NewReplacer(" ", "", "-", "").Replace(word))
	})
}

// isPredictionName reports whether a column is named like a model's output. A word such as "prediction" is not enough,
// because prediction_horizon is a condition. columns are all names of the table.
func isPredictionName(name string, columns []string) bool {
	words := nameWords(name)
	if slices.Contains(words, "predicted") {
		return true
	}
	hasAny := func(set map[string]bool) bool {
		return slices.ContainsFunc(words, func(word string) bool { return set[word] })
	}

	// A hat may be worn, and prob_id names a problem.
	isHat := slices.Contains(words, "hat") && !slices.Contains(words, "y")
	isProblem := slices.Contains(words, "prob") && hasAny(wordSet("id idx index name text category"))
	if isHat || isProblem || !hasAny(outputWords) {
		return false
	}

	rest := lists.Filter(words, func(w string) bool { return !outputWords[w] && !qualifiers[w] })
	if len(rest) == 0 {
		return true
	}

	// Names such as resnet_pred, and pred_digit beside digit.
	isPrediction := func(word string) bool { return outputWords[word] && strings.HasPrefix(word, "pred") }
	namesColumn := slices.ContainsFunc(columns, func(other string) bool { return slices.Equal(nameWords(other), rest) })
	return isPrediction(words[len(words)-1]) || (isPrediction(words[0]) && namesColumn)
}

// Of the built-in columns of outcomes and of the views on them, these describe a result, and these how it was obtained.
var (
	outcomeResults     = wordSet("correct failed loss reward reward_spread")
	outcomeBookkeeping = wordSet(`entry made counts age source importance_weight run sample uri new_values
		posted_at first_posted_at job`)
)

// exportedResults is resultColumns for an export of outcomes. It returns an empty map for any other table.
//
// The columns of the space come before model_line, and after failed in a view. They may have a built-in column's name.
func exportedResults(columns []Column) map[string]string {
	position := func(name string) int {
		return slices.IndexFunc(columns, func(c Column) bool { return c.Name == name })
	}
	reasons := map[string]string{}

	// Releases before 0.8 exported the internal columns.
	isExport := position("model_line") >= 0 && position("model_version") == position("model_line")+1
	hasInternals := isExport || position("_group") >= 0 || position("_reference") >= 0
	firstOfSpace := 0
	if position("campaign") == 0 && position("entry") == 1 {
		firstOfSpace = max(position("failed"), position("counts")) + 1
	}

	// A number that follows the factors is a metric. A numeric factor is followed by its bins.
	firstMetric := position("model_line")
	isWhole := position("task") >= 0 && position("importance_weight") >= 0 // as SELECT * writes it
	for isWhole && firstMetric > firstOfSpace && columns[firstMetric-1].Type == "DOUBLE" {
		firstMetric--
	}

	for i, c := range columns {
		isOfSpace := i >= firstOfSpace && i < position("model_line")
		switch {
		case hasInternals && strings.HasPrefix(c.Name, "_"):
			reasons[c.Name] = "it is internal to Hone"
		case !isExport:
		case isOfSpace && i >= firstMetric && !strings.HasSuffix(c.Name, "__value"), outcomeResults[c.Name] && !isOfSpace:
			reasons[c.Name] = "it measures the result"
		case outcomeBookkeeping[c.Name] && !isOfSpace:
			reasons[c.Name] = "it says how Hone got the result"
		}
	}
	return reasons
}
