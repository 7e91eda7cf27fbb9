package checks

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"hone/dataset/files/tablefile"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
)

// This file reads the examples under validation and ground_truth, and finds their copies in training data.

var (
	tableFile     = regexp.MustCompile(`(?i)\.(jsonl|ndjson|json|csv|tsv|parquet|arrow|xlsx)(\.gz|\.zst)?$`)
	textFile      = regexp.MustCompile(`(?i)\.(txt|md|json)$`)
	documentation = regexp.MustCompile(`(?i)(^|/)(readme|licen[cs]e)[^/]*$`)
	// splitFile matches a file that has a whole split.
	splitFile = regexp.MustCompile(`(?i)(^|/)(test|val|valid|validation|dev|eval)\.\w+$`)
	soundFile = regexp.MustCompile(`(?i)\.(wav|flac|mp3|ogg|opus|m4a)$`)
)

const (
	// maxShortText is the size in bytes up to which two texts may be equal by chance.
	maxShortText = 50
	// That explains up to maxCoincidences rows, or a share of a large set.
	maxCoincidences     = 5
	maxCoincidenceShare = 0.02
	// maxRecordBytes is the size up to which a JSON object in a folder is one example, and not a table.
	maxRecordBytes = 16 << 10
)

// testSet has the examples under one path.
type testSet struct {
	path string
	// media has its images and sounds.
	media contents
	rows  []testRow
}

type testRow struct {
	name  string
	texts []string
}

// copies describes the examples of a set that training data have too.
type copies struct {
	description string // empty if there are none
	mayBeChance bool
}

func textFingerprint(text string) loop.Digest { return sha256.Sum256([]byte(text)) }

// readRows adds the rows of tables, and a row for each text file. It reads the other files after an error.
func (s *testSet) readRows(ctx context.Context, files []string) (failure error) {
	files = lists.Filter(files, func(file string) bool {
		return tableFile.MatchString(file) || textFile.MatchString(file)
	})

	files = slices.DeleteFunc(files, documentation.MatchString)
	var documents []textRow
	var documentNames []string
	for _, file := range files {
		var text string
		if textFile.MatchString(file) {
			content, err := os.ReadFile(file)
			failure = cmp.Or(failure, err)
			text = string(content)
		}

		nameRow := func(i int) string { return fmt.Sprintf("row %d of %s", i+1, file) }
		isOneOfMany := len(files) > 1 && !splitFile.MatchString(file)
		isRecord := isOneOfMany && strings.HasPrefix(text, "{") && len(text) <= maxRecordBytes
		switch {
		case tableFile.MatchString(file) && !isRecord:
			rows, err := readTable(ctx, file)
			failure = cmp.Or(failure, err)
			s.addRows(rows, nameRow)
		case isOneOfMany:
			documents = append(documents, findTexts(text))
			documentNames = append(documentNames, file)
		default:
			s.addRows(lists.Map(strings.Split(text, "\n"), cellsOf), nameRow)
		}
	}

	s.addRows(documents, func(i int) string { return documentNames[i] })
	return failure
}

func textsOf(text string) textRow { return findTexts(text) }

// cellsOf reads a line whose text may be followed or preceded by a tab and its label.
func cellsOf(line string) textRow {
	cells := map[string]any{}
	for i, cell := range strings.Split(line, "\t") {
		cells[fmt.Sprint(i)] = cell
	}
	return findTexts(cells)
}

func readTable(ctx context.Context, path string) ([]textRow, error) {
	table, err := tablefile.OpenTableFile(ctx, path, tablefile.ReadOptions{})
	if err != nil {
		return nil, err
	}
	defer table.Close()

	records, err := table.JSONRows(ctx)
	return lists.Map(records, textsOf), err
}

func (s *testSet) addRows(rows []textRow, name func(int) string) {
	for i, texts := range identifyingTexts(rows) {
		if len(texts) > 0 {
			s.rows = append(s.rows, testRow{name: name(i), texts: texts})
		}
	}
}

// copiesIn compares the set with training data.
func (s *testSet) copiesIn(training contents) copies {
	if len(s.rows) == 0 {
		return copies{description: s.media.describeOverlap(training)}
	}

	var count int
	var longest, example string
	for _, row := range s.rows {
		shared := lists.Filter(row.texts, func(text string) bool { return training[textFingerprint(text)] != "" })
		count += min(1, len(shared))
		for _, text := range shared {
			if len(text) > len(longest) {
				longest = text
				example = row.name + " is in " + training[textFingerprint(text)]
			}
		}
	}
	if count == 0 {
		return copies{}
	}

	limit := max(min(maxCoincidences, len(s.rows)/4), int(maxCoincidenceShare*float64(len(s.rows))))
	return copies{
		description: humanize.Printable(fmt.Sprintf("%d of %d, such as %q: %s",
			count, len(s.rows), humanize.Truncate(longest, maxShortText, "…"), example)),
		mayBeChance: count <= limit && len(longest) <= maxShortText,
	}
}
