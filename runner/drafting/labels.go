package drafting

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"hone/dataio/importing/folder"
	"hone/internal/filetree"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/media/imagefile"
)

// labelGuess says how to read a generator's labels.
type labelGuess struct {
	// mapping ends the command, and format is the key of hone.yaml.
	mapping, format string
	// source describes the labels. It is empty if none were found, and problem then may say why.
	source, problem string
	// unread is a file that describes a sample, although the labels come from paths or masks, or "".
	unread string
	// texts has the class or the text of each sample, if those are the labels.
	texts []string
	// samples counts the main files.
	samples int
}

var (
	digitRun     = regexp.MustCompile(`\d+`)
	maskWords    = newVocabulary(`masks? seg segmentations? labels? gt annotations?`)
	previewWords = newVocabulary(`previews? vis viz visuali[sz]\w+ debug annotated overlays? grid montage`)
)

// labelSearch looks for the labels in the output of one call.
type labelSearch struct {
	*drafter
	dir          string
	files, mains []string
	problem      error
}

func (s *labelSearch) search() *folder.Search {
	return &folder.Search{Files: os.DirFS(s.dir), Paths: s.files}
}

func (d *drafter) guessLabels(dir string, files []string) labelGuess {
	s := &labelSearch{drafter: d, dir: dir, files: files}
	media := lists.Filter(files, isMedia)
	if len(media) == 0 {
		return guessRecords(dir, files)
	}

	// A folder above all files, such as seg_data, says nothing about one of them.
	common := path.Dir(media[0])
	for common != "." && !strings.HasPrefix(media[len(media)-1], common+"/") {
		common = path.Dir(common)
	}
	isMask := func(file string) bool { return maskWords.occursIn(strings.TrimPrefix(file, common)) }
	s.mains = lists.Filter(media, func(file string) bool {
		return !isMask(file) && !previewWords.occursIn(strings.TrimPrefix(file, common))
	})
	if len(s.mains) == 0 {
		s.mains = media
	}

	// Beside numbered samples, one image without a number is an overview.
	numbered := lists.Filter(s.mains, func(file string) bool { return digitRun.MatchString(path.Base(file)) })
	if len(numbered) >= usualCount && len(numbered) == len(s.mains)-1 {
		s.mains = numbered
	}
	masks := lists.Filter(media, isMask)
	hasMasks := len(masks) == len(s.mains) && len(s.mains) < len(media)

	var guess labelGuess
	for _, read := range []func() labelGuess{s.standard, s.objects, s.folders, s.list, s.ownTexts, s.column, s.names} {
		if guess.source == "" {
			guess = read()
		}
	}
	if isFromPaths := strings.Contains(guess.mapping, "(*"); isFromPaths || guess.source == "" {
		guess.unread = s.description()
	}
	if pattern := s.patternOfOnly(masks); hasMasks && pattern != "" && guess.format != "yolo" && guess.format != "coco" {
		guess.mapping += " {mask=" + pattern + "}"
		guess.source = "masks in " + pattern + " (each value is one object)" + humanize.Optional(", and %s", guess.source)
		guess.format = "files"
	}
	if pattern := s.patternOfOnly(s.mains); len(s.mains) < len(media) && pattern != "" {
		guess.mapping += " {image=" + pattern + "}"
	}

	guess.samples = len(s.mains)
	guess.format = cmp.Or(guess.format, "files")
	if s.problem != nil {
		guess.problem = s.problem.Error()
	} else if others := lists.Filter(files, isText); len(others) > 0 {
		guess.problem = "Hone does not know the format of " + others[0]
	}
	return guess
}

// description returns a text file that is named after the first sample, or mentions it, or "".
func (s *labelSearch) description() string {
	file, _ := lists.First(lists.Filter(s.files, isText), func(file string) bool {
		return stemOf(file) == stemOf(s.mains[0]) || strings.Contains(s.textOf(file), path.Base(s.mains[0]))
	})
	return file
}

func stemOf(file string) string { return strings.TrimSuffix(path.Base(file), path.Ext(file)) }

// guessRecords describes an output without images or sounds.
func guessRecords(dir string, files []string) labelGuess {
	isTable := func(file string) bool {
		return slices.Contains([]string{"csv", "tsv", "json", "jsonl", "parquet"}, folder.Type(file))
	}
	tables := lists.Filter(files, isTable)
	if len(tables) == 0 {
		problem := "the call wrote " + humanize.List(lists.Head(files, 3))
		return labelGuess{format: "files", samples: len(files), problem: problem}
	}

	lists.SortByDescending(tables, func(file string) int64 { return filetree.StampAt(filepath.Join(dir, file)).Size })
	guess := labelGuess{format: "jsonl", source: "the fields of " + tables[0], samples: len(tables)}
	pattern := digitRun.ReplaceAllString(path.Base(tables[0]), "*")
	if isAmbiguous := len(files) > 1 || digitRun.MatchString(tables[0]); isAmbiguous && len(files) < usualCount {
		guess.mapping = " {rows=" + pattern + "}"
		guess.samples = usualCount
	}
	return guess
}

// patternOfOnly returns a pattern that matches the given files and no others, and has no time in it, or "".
func (s *labelSearch) patternOfOnly(files []string) string {
	if len(files) == 0 {
		return ""
	}
	name := path.Base(files[0])
	extension := path.Ext(name)
	patterns := []string{
		path.Base(path.Dir(files[0])) + "/*" + extension,
		"*" + name[max(0, strings.LastIndexAny(name, "_-")):],
		name[:strings.IndexAny(name, "_-")+1] + "*" + extension,
		"*" + extension,
		"*[0-9]" + extension,
	}
	pattern, _ := lists.First(patterns, func(pattern string) bool {
		matching, _ := folder.Matching(s.files, pattern) // a malformed pattern matches nothing
		return slices.Equal(matching, files) && !timestamp.MatchString(pattern)
	})
	return pattern
}

func (s *labelSearch) standard() labelGuess {
	for _, file := range s.files {
		format := map[string]string{"class.txt": "imagefolder", "boxes.json": "yolo"}[path.Base(file)]
		if format != "" && len(s.mains) == 1 {
			return labelGuess{source: path.Base(file), format: format}
		}
	}
	return labelGuess{}
}

func (s *labelSearch) objects() labelGuess {
	search := s.search()
	search.Images = s.mains
	found, err := folder.ReadAnnotations(search)
	if err != nil && strings.Contains(err.Error(), "{names=FILE}") {
		mapping, source := s.nameClasses()
		return labelGuess{mapping: mapping, source: "objects in the format YOLO, " + source, format: "yolo"}
	}
	if err != nil || found == nil {
		s.problem = err
		return labelGuess{}
	}

	guess := labelGuess{source: "objects in the format " + found.Format, format: "yolo"}
	if found.Format == folder.FormatCOCO {
		guess.format = "coco"
	}
	return guess
}

// read returns the guess that a pattern gives the labels. If kind is empty, the labels decide it.
func (s *labelSearch) read(kind, pattern, source string) labelGuess {
	tried := cmp.Or(kind, "text")
	found, err := folder.ReadTexts(s.search(), map[string]string{tried: pattern})
	if err != nil {
		s.problem = cmp.Or(s.problem, err)
		return labelGuess{}
	}

	texts := lists.SortedValues(found.ByKind[tried])
	if len(texts) < len(s.mains) || strings.Join(texts, "") == "" || isMedia(texts[0]) || isStructure(texts[0]) {
		return labelGuess{}
	}
	return s.guessOf(cmp.Or(kind, labelKind(texts)), pattern, source, texts)
}

// isStructure reports whether a text is a JSON list, which is more likely to have boxes than to be a label.
func isStructure(text string) bool { return strings.HasPrefix(text, "[") && json.Valid([]byte(text)) }

func (s *labelSearch) guessOf(kind, pattern, source string, texts []string) labelGuess {
	guess := labelGuess{mapping: " {" + kind + "=" + pattern + "}", source: "a " + kind + " in " + source, texts: texts}
	if kind == "class" && imagefile.HasExtension(s.mains[0]) {
		guess.format = "imagefolder"
	}
	return guess
}

// labelKind takes labels for classes if many repeat, or if each is one character.
func labelKind(texts []string) string {
	isLong := func(text string) bool { return len([]rune(text)) > 1 }
	isFreeText := func(text string) bool { return strings.Contains(text, "/") || len(strings.Fields(text)) > 2 }
	areRepeated := 10*len(lists.Set(texts)) <= 7*len(texts)
	if (areRepeated || !slices.ContainsFunc(texts, isLong)) && !slices.ContainsFunc(texts, isFreeText) {
		return "class"
	}
	return "text"
}

// tables returns the text files that do not belong to one sample each, those named after labels first.
func (s *labelSearch) tables() []string {
	tables := lists.Filter(s.files, func(file string) bool {
		return isText(file) && !digitRun.MatchString(path.Base(file))
	})
	lists.SortByDescending(tables, func(file string) int {
		return lists.Count(wordsOf(path.Base(file)), maskWords.MatchString)
	})
	return lists.Head(tables, 8)
}

func (s *labelSearch) list() labelGuess {
	for _, file := range s.tables() {
		for _, pattern := range []string{path.Base(file), "*" + path.Ext(file)} {
			if guess := s.read("", pattern, pattern); guess.source != "" {
				return guess
			}
		}
	}
	return labelGuess{}
}

// ownTexts finds a file with one line of text for each sample.
func (s *labelSearch) ownTexts() labelGuess {
	files := lists.Filter(s.files, func(file string) bool { return folder.Type(file) == "txt" })
	texts := lists.Map(files, s.textOf)
	hasCoordinates := func(text string) bool {
		return lists.Count(strings.Fields(strings.ReplaceAll(text, ",", " ")), isNumber) >= 4
	}
	if len(files) != len(s.mains) || slices.ContainsFunc(texts, hasCoordinates) {
		return labelGuess{}
	}
	return s.guessOf(labelKind(texts), "*.txt", "each sample's .txt file", texts)
}

func (s *labelSearch) textOf(file string) string {
	text, _ := folder.ReadText(os.DirFS(s.dir), file) // an unreadable file has no labels
	return strings.TrimSpace(text)
}

// column takes the first column of words from a table in which no heading denotes the label.
func (s *labelSearch) column() labelGuess {
	file, isFound := lists.First(s.tables(), func(file string) bool { return folder.Type(file) == "csv" })
	rows := lists.Map(strings.Split(s.textOf(file), "\n"), func(line string) []string {
		beforeQuotes, _, _ := strings.Cut(strings.TrimSpace(line), `,"`)
		return strings.Split(beforeQuotes, ",")
	})
	if !isFound || len(rows) != len(s.mains)+1 {
		return labelGuess{}
	}

	names := slices.IndexFunc(rows[1], isMedia)
	labels := slices.IndexFunc(rows[1], func(cell string) bool {
		return !isMedia(cell) && !isNumber(cell) && !splitWords.MatchString(cell)
	})
	isShort := func(row []string) bool { return len(row) <= max(names, labels) }
	if names < 0 || labels < 0 || slices.ContainsFunc(rows, isShort) {
		return labelGuess{}
	}

	texts := lists.Map(rows[1:], func(row []string) string { return row[labels] })
	guess := s.guessOf(labelKind(texts), "column.csv", "the column "+rows[0][labels]+" of "+file, texts)
	guess.mapping = fmt.Sprintf(" && cut -d, -f%d,%d %s > %s%s", names+1, labels+1, quotePattern("{dir}/"+file),
		quotePattern(path.Join("{dir}", path.Dir(file), "column.csv")), guess.mapping)
	return guess
}
