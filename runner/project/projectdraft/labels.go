package projectdraft

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"hone/dataset/files/importing/folder"
	"hone/dataset/files/recordfile"
	"hone/dataset/files/records"
	"hone/dataset/media/annotation"
	"hone/dataset/media/imagefile"
	"hone/internal/filetree"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// labelGuess says how to read a generator's labels.
type labelGuess struct {
	// mapping ends the command, and format is the key of hone.yaml.
	mapping, format string
	// source describes the labels. It is empty if none were found, and problem then may say why.
	source, problem string
	// unread is a file that may have labels that the draft lacks, and advice a choice that is left to the user.
	unread, advice string
	// texts has the class or the text of each sample, if those are the labels.
	texts []string
	// samples counts the main files, and mainPattern matches them, unless it is "".
	samples     int
	mainPattern string
}

// asAdvice returns a guess without labels, which tells the user how to accept this one.
func (g labelGuess) asAdvice(reason string) labelGuess {
	if g.source == "" {
		return g
	}
	return labelGuess{advice: fmt.Sprintf("%s For %s, such as %q, append `%s` to generator and before.",
		reason, g.source, g.texts[0], strings.TrimSpace(g.mapping))}
}

var (
	digitRun       = regexp.MustCompile(`\d+`)
	onlyLetters    = regexp.MustCompile(`^[\pL ]+$`)
	suggestedImage = regexp.MustCompile(`\{image=[^}]+`)
	maskWords      = newVocabulary(`masks? seg segmentations? labels? gt annotations?`)
	previewWords   = newVocabulary(`previews? vis viz visuali[sz]\w+ debug annotated overlays? grid montage`)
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

	guess := s.withPatterns(s.findLabels(), media, lists.Filter(media, isMask))

	// Of several images with one number, the reader of the output suggests one as the sample's.
	if guess.source == "" {
		_, err := folder.ReadOutput(s.search(), nil)
		pattern := strings.TrimPrefix(suggestedImage.FindString(fmt.Sprint(err)), "{image=")
		if mains, _ := folder.Matching(files, pattern); pattern != "" && len(mains) > 0 {
			s.mains = mains
			s.problem = nil
			guess = s.withPatterns(s.findLabels(), media, lists.Filter(media, isMask))
			guess.advice = strings.TrimSpace(guess.advice + " Several images have each number, and only " + pattern +
				" are taken for samples. To take others, change {image=…} in generator and before.")
		}
	}

	guess.samples = len(s.mains)
	guess.mainPattern = s.patternOfOnly(s.mains)
	guess.format = cmp.Or(guess.format, "files")
	if s.problem != nil {
		guess.problem = s.problem.Error()
	} else if others := lists.Filter(files, isText); len(others) > 0 {
		guess.problem = "Hone does not know the format of " + others[0]
	}
	return guess
}

// withPatterns says which files are the masks and the samples, if there are others than samples.
func (s *labelSearch) withPatterns(guess labelGuess, media, masks []string) labelGuess {
	if len(s.mains) == len(media) {
		return guess
	}
	if guess.format != "yolo" && guess.format != "coco" {
		guess = s.withMasks(guess, masks)
	}
	guess.mapping += humanize.Optional(" {image=%s}", s.patternOfOnly(s.mains))
	return guess
}

// findLabels prefers label files. Paths give the labels only if no such file is unread or contradicts them.
func (s *labelSearch) findLabels() labelGuess {
	guess := firstGuess(s.standard, s.objects)
	if guess.source != "" {
		return guess
	}
	if s.problem != nil { // the files are invalid as objects, but may have texts
		return firstGuess(s.ownTexts, s.list)
	}

	inFolders := s.folders()
	inNames := s.names()
	inPaths := firstGuess(func() labelGuess { return inFolders }, func() labelGuess { return inNames })
	haveOwnWords := inNames.source != "" && all(inNames.texts, onlyLetters.MatchString)
	if inFolders.source != "" && haveOwnWords && !correspond(inFolders.texts, inNames.texts) {
		inPaths = inFolders.asAdvice("The folders and the files' names give different labels. For the files' names, " +
			"append `" + strings.TrimSpace(inNames.mapping) + "`.")
	}
	guess = firstGuess(s.list, s.ownTexts, s.column)
	switch {
	case guess.source == "":
	case inFolders.source == "":
		return guess
	case correspond(inFolders.texts, guess.texts):
		return inFolders
	default:
		return guess.asAdvice("The folders and a file give different labels. For the folders' names, append `" +
			strings.TrimSpace(inFolders.mapping) + "`.")
	}

	unread := s.description()
	if unread != "" {
		inPaths = inPaths.asAdvice("While a file is unread, the draft takes no labels from paths.")
	}
	inPaths.unread = unread
	inPaths.advice = cmp.Or(inPaths.advice, guess.advice)
	return inPaths
}

// firstGuess returns the first guess that has labels or advice.
func firstGuess(readers ...func() labelGuess) labelGuess {
	for _, read := range readers {
		if guess := read(); guess.source != "" || guess.advice != "" {
			return guess
		}
	}
	return labelGuess{}
}

// correspond reports whether two lists have the same labels in any order, or in one order under different names.
func correspond(a, b []string) bool {
	if len(a) != len(b) {
		return false
	}
	pairs := len(lists.Set(lists.Tabulate(len(a), func(i int) [2]string { return [2]string{a[i], b[i]} })))
	isRenamed := pairs == len(lists.Set(a)) && pairs == len(lists.Set(b))
	return isRenamed || slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}

// withMasks adds masks of which each sample has one. Of several such sets, it prefers one that Hone can read.
func (s *labelSearch) withMasks(guess labelGuess, masks []string) labelGuess {
	isMask := lists.Set(masks)
	isTaken := map[string]bool{}
	var patterns, unreadable []string
	for _, mask := range lists.Head(masks, maxFiles/10) {
		for _, pattern := range patternsLike(mask) {
			matching, _ := folder.Matching(s.files, pattern) // a malformed pattern matches nothing
			isFree := all(matching, func(file string) bool { return isMask[file] && !isTaken[file] })
			if len(matching) != len(s.mains) || !isFree {
				continue
			}

			maps.Copy(isTaken, lists.Set(matching))
			content, _ := os.ReadFile(filepath.Join(s.dir, mask)) // an unreadable file is invalid too
			if annotation.Check("mask.png", content) == nil {
				patterns = append(patterns, pattern)
			} else {
				unreadable = append(unreadable, pattern)
			}
		}
	}

	patterns = append(patterns, unreadable...)
	if len(patterns) == 0 && len(masks) > 0 && folder.Captures(guess.mapping) {
		guess = guess.asAdvice("While a file is unread, the draft takes no labels from paths.")
		guess.unread = masks[0]
	}
	if len(patterns) == 0 {
		return guess
	}

	guess.mapping += " {mask=" + patterns[0] + "}"
	guess.source = "masks in " + patterns[0] + humanize.Optional(", and %s", guess.source)
	guess.format = "files"
	if len(patterns) > 1 {
		guess.advice = fmt.Sprintf("Each image has several masks, and the draft reads only {mask=%s}. To use %s, "+
			"change that pattern in generator and before.", patterns[0], strings.Join(patterns[1:], " or "))
	}
	return guess
}

// description returns a file that may have labels, or "": one of each sample, one that mentions a sample or has a line
// for each, or an array.
func (s *labelSearch) description() string {
	others := lists.Filter(s.files, func(file string) bool {
		return !isMedia(file) && !byProduct.MatchString(file) && !classListFile.MatchString(file)
	})
	ofType := map[string]int{}
	for _, file := range others {
		ofType[folder.Type(file)]++
	}

	stem := stemOf(s.mains[0])
	file, _ := lists.First(others, func(file string) bool {
		isPerSample := stemOf(file) == stem || ofType[folder.Type(file)] >= max(2, min(len(s.mains), usualCount))
		if isPerSample || isArchive(file) || !isText(file) {
			return isPerSample || isArchive(file)
		}
		text := s.textOf(file)
		lines := strings.Count(text, "\n") + 1
		hasLineForEach := len(s.mains) > 1 && (lines == len(s.mains) || lines == len(s.mains)+1)
		mentionsSample := strings.Contains(text, path.Base(s.mains[0])) ||
			(len(stem) > 2 && strings.Contains(text, stem))
		return hasLineForEach || mentionsSample || len(rowsOf(s.dir, file)) >= max(2, len(s.mains))
	})
	return file
}

func stemOf(file string) string { return strings.TrimSuffix(path.Base(file), path.Ext(file)) }

// rowsOf returns the rows of a table, and none for any other file.
func rowsOf(dir, file string) (rows []records.Record) {
	if records.IsTable(file) {
		rows, _ = recordfile.Read(filepath.Join(dir, file)) // reading the samples reports the error
	}
	return rows
}

// guessRecords describes an output without images or sounds.
func guessRecords(dir string, files []string) labelGuess {
	tables := lists.Filter(files, records.IsTable)
	if len(tables) == 0 {
		problem := "the call wrote " + humanize.List(lists.Head(files, 3))
		return labelGuess{format: "files", samples: len(files), problem: problem}
	}

	// A table may be divided into files by chunk or by class. Held-out splits are not for training.
	lists.SortByDescending(tables, func(file string) int64 { return filetree.StampAt(filepath.Join(dir, file)).Size })
	largest := tables[0]
	columnsOf := func(file string) string {
		if rows := rowsOf(dir, file); len(rows) > 0 {
			return fmt.Sprintf("%q", lists.SortedKeys(rows[0]))
		}
		return file // it is like no other
	}
	columns := columnsOf(largest)
	parts := lists.Filter(files, func(file string) bool {
		return file == largest || (columnsOf(file) == columns && !heldOutWords.occursIn(file))
	})
	pattern := digitRun.ReplaceAllString(path.Base(largest), "*")
	if matching, _ := folder.Matching(files, pattern); !slices.Equal(matching, parts) {
		pattern = cmp.Or((&labelSearch{files: files}).patternOfOnly(parts), pattern)
	}

	guess := labelGuess{format: "jsonl", source: "the fields of " + pattern, samples: len(tables)}
	isOneForEach := len(parts)%usualCount == 0
	switch {
	case isOneForEach && folder.Type(largest) == "json" && len(rowsOf(dir, largest)) <= 1:
	case isOneForEach && len(rowsOf(dir, largest)) > 1:
		guess = labelGuess{format: "files", samples: len(parts)}
		guess.advice = "Each table is taken for one sample. If each row is one, append `{rows=" + pattern + "}` to " +
			"generator and before, and set `format: jsonl`."
	case len(files) > 1 || digitRun.MatchString(largest):
		guess.mapping = " {rows=" + pattern + "}"
		guess.samples = usualCount
	}
	return guess
}

// patternsLike returns patterns that match a file, and those that other calls would write. None has a time in it.
func patternsLike(file string) []string {
	name := path.Base(file)
	extension := path.Ext(name)
	patterns := []string{
		path.Base(path.Dir(file)) + "/*" + extension,
		"*" + name[max(0, strings.LastIndexAny(name, "_-")):],
		name[:strings.IndexAny(name, "_-")+1] + "*" + extension,
		"*" + extension,
		"*[0-9]" + extension,
		digitRun.ReplaceAllString(name, "*"),
	}
	return lists.Filter(patterns, func(pattern string) bool { return !timestamp.MatchString(pattern) })
}

// patternOfOnly returns a pattern that matches the given files and no others, or "".
func (s *labelSearch) patternOfOnly(files []string) string {
	pattern, _ := lists.First(patternsLike(files[0]), func(pattern string) bool {
		matching, _ := folder.Matching(s.files, pattern) // a malformed pattern matches nothing
		return slices.Equal(matching, files)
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
	if errors.Is(err, folder.ErrNoClassList) {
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
	if len(texts) < len(s.mains) || strings.Join(texts, "") == "" || isMedia(texts[0]) || areCoordinates(texts) {
		return labelGuess{}
	}
	return s.guessOf(cmp.Or(kind, labelKind(texts)), pattern, source, texts)
}

// areCoordinates reports whether most texts that are not empty are JSON structures or rows of numbers, such as boxes.
func areCoordinates(texts []string) bool {
	texts = lists.Filter(texts, func(text string) bool { return text != "" })
	return share(texts, func(text string) bool {
		words := strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(" \t\r\n,;:=()[]", r) })
		numbers := lists.Count(words, isNumber)
		isStructure := strings.ContainsAny(text[:1], "[{") && json.Valid([]byte(text))
		return isStructure || numbers >= 4 || (numbers >= 2 && 2*numbers > len(words))
	}) > 0.5
}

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
	if len(files) != len(s.mains) || areCoordinates(texts) {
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
	isWord := func(cell string) bool { return !isMedia(cell) && !isNumber(cell) && !splitWords.MatchString(cell) }
	labels := slices.IndexFunc(rows[1], isWord)
	isShort := func(row []string) bool { return len(row) <= max(names, labels) }
	if names < 0 || labels < 0 || slices.ContainsFunc(rows, isShort) {
		return labelGuess{}
	}

	texts := lists.Map(rows[1:], func(row []string) string { return row[labels] })
	guess := s.guessOf(labelKind(texts), "column.csv", "the column "+rows[0][labels]+" of "+file, texts)
	guess.mapping = fmt.Sprintf(" && cut -d, -f%d,%d %s > %s%s", names+1, labels+1, quotePattern("{dir}/"+file),
		quotePattern(path.Join("{dir}", path.Dir(file), "column.csv")), guess.mapping)

	// Beside other words, coordinates or numbers that repeat, the column may as well have a font or a background.
	mayBeClass := func(column int) bool {
		cells := lists.Map(rows[1:], func(row []string) string { return row[min(column, len(row)-1)] })
		return all(cells, isNumber) && varies(cells) && len(lists.Set(cells)) < len(cells)
	}
	hasRival := lists.Count(rows[1], isWord) > 1 || slices.ContainsFunc(lists.Indices(len(rows[0])), mayBeClass)
	if len(rows[0]) > 3 || hasRival {
		return guess.asAdvice("No heading of " + file + " denotes the label.")
	}
	return guess
}
