package checks

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// textRow has a row's texts by their paths, such as .messages.0.content.
type textRow map[string]string

// metadataKey matches the keys whose values name a row or its class.
var metadataKey = regexp.MustCompile(`(?i)(^|[._ -])(id|uid|uuid|guid|idx|labels?|class|category|intent|tags?)$`)

// findTexts returns the strings in a decoded JSON value, in lower case and with single spaces. It omits numbers, IDs
// and classes. A string that is itself JSON, as a list in a table's cell is, counts by its parts.
func findTexts(value any) textRow {
	row := textRow{}
	row.add("", value)
	return row
}

func (r textRow) add(path string, value any) {
	switch value := value.(type) {
	case map[string]any:
		for key, item := range value {
			if !metadataKey.MatchString(key) {
				r.add(path+"."+key, item)
			}
		}
	case []any:
		if !slices.ContainsFunc(value, isNoToken) {
			r.add(path, fmt.Sprintln(value...)) // with spaces between them
			return
		}
		for i, item := range value {
			r.add(path+"."+strconv.Itoa(i), item)
		}
	case string:
		text := strings.TrimSpace(strings.TrimPrefix(value, "\uFEFF"))
		var nested any
		if json.Unmarshal([]byte(text), &nested) == nil {
			r.add(path, nested)
		} else if text != "" {
			r[path] = strings.Join(strings.Fields(strings.ToLower(text)), " ")
		}
	}
}

// isNoToken is false for the words into which a text has been split.
func isNoToken(item any) bool {
	text, isText := item.(string)
	return !isText || len(strings.Fields(text)) > 1
}

const (
	// minVariety is the share of the best column's variety below which a column has classes or stock answers.
	minVariety = 0.9
	// A text that occurs more often than both limits allow is a label or an instruction.
	maxOccurrences = 3
	maxShareOfRows = 0.05
	// minWords is the length from which a text identifies a row that also has a longer one.
	minWords = 4
)

// identifyingTexts returns the texts by which each row of a table can be recognised. It omits values that many rows
// share, columns that consist of such values, and short values beside a longer one, such as the answer to a question.
func identifyingTexts(rows []textRow) [][]string {
	occurrences := map[string]int{}
	distinct := map[string]int{} // by column
	filled := map[string]int{}
	seen := map[[2]string]bool{}
	for _, row := range rows {
		for column, text := range row {
			filled[column]++
			occurrences[text]++
			if !seen[[2]string{column, text}] {
				seen[[2]string{column, text}] = true
				distinct[column]++
			}
		}
	}

	// Variety is relative to the best column, because a table may have each example several times.
	variety := func(column string) float64 { return float64(distinct[column]) / float64(filled[column]) }
	limit := max(maxOccurrences, int(maxShareOfRows*float64(len(rows))))

	identifying := make([][]string, len(rows))
	for i, row := range rows {
		best := 0.0
		for column := range row {
			best = max(best, variety(column))
		}

		var texts []string
		for column, text := range row {
			if variety(column) > minVariety*best && occurrences[text] <= limit {
				texts = append(texts, text)
			}
		}
		identifying[i] = withoutShortValues(texts)
	}
	return identifying
}

func withoutShortValues(texts []string) (kept []string) {
	longest := 0
	for _, text := range texts {
		longest = max(longest, len(text))
	}
	for _, text := range texts {
		if len(text) == longest || len(strings.Fields(text)) >= minWords {
			kept = append(kept, text)
		}
	}
	return kept
}
