package labelcmd

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"
	"golang.org/x/text/unicode/norm"

	"hone/api"
	"hone/cli/cmdutil"
	"hone/dataio/tablefile"
	"hone/runner/generation/results"
)

// Labellers edit the exported table in a spreadsheet, which may alter the names of examples and classes. results.AsText
// protects a name on the way out, and spellings recognises it on the way back.

// spellings maps the texts that may stand for a name in a table to that name, or to "" if they are ambiguous.
type spellings map[string]string

func spellingsOf(names []string) spellings {
	s := spellings{}
	for _, name := range names {
		key := normalised(name)
		_, isTaken := s[key]
		s[key] = name
		if isTaken {
			s[key] = ""
		}
	}

	// Later entries replace earlier ones. A name as it is takes precedence over a normalised name, and a name as
	// exported takes precedence over both: if the names are 7 and '7, the text '7 is the exported form of 7.
	for _, name := range names {
		s[name] = name
	}
	for _, name := range names {
		s[strings.TrimSpace(results.AsText(name))] = name
	}
	return s
}

// find returns the name for a text, or "".
func (s spellings) find(text string) string {
	if name := s[text]; name != "" {
		return name
	}
	return s[normalised(text)]
}

// normalised undoes what spreadsheets and editors change: the spaces around a text, its Unicode form, and the format of
// a number, as in 007 or 1.0.
func normalised(text string) string {
	text = norm.NFC.String(strings.TrimSpace(text))

	// Spreadsheets keep 15 digits, so a longer number may have lost some, and is not normalised. ",0" is a zero
	// fraction with a decimal comma.
	if number, err := strconv.ParseFloat(strings.TrimSuffix(text, ",0"), 64); err == nil && number < 1e15 {
		return fmt.Sprint(number)
	}
	return text
}

// readTable returns the answers in the rows that have a label.
func readTable(c *cli.Context, _ *api.LabelRequest, file string) (answers []Answer, _ error) {
	table, err := tablefile.OpenTableFile(c.Context, file, tablefile.ReadOptions{
		Sheet: c.String("sheet"),
		Keep:  tablefile.MissingMarkers[1:], // all markers but the empty cell, because None and NA may be classes
	})
	if err != nil {
		return nil, err
	}
	defer table.Close()
	cmdutil.WriteLines(c.App.ErrWriter, table.NotesOf(nil))

	var savedAt time.Time // unknown for a pattern of several files
	if info, err := os.Stat(file); err == nil {
		savedAt = info.ModTime()
	}

	rows, err := table.Pairs(c.Context, "example", "label")
	author := cmdutil.AuditInfo(c).Author
	for i, row := range rows {
		example := row[0]
		class := row[1]
		if class != "" {
			answers = append(answers, Answer{
				Label:    api.Label{Example: example, Class: class},
				Author:   author,
				position: table.Position(int64(i + 1)),
				givenAt:  savedAt,
			})
		}
	}
	return answers, err
}
