package program

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"hone/dataset/media/annotation"
	"hone/gpuworker/program/decline"
	"hone/gpuworker/program/isolation"
	"hone/gpuworker/program/timestamps"
	"hone/internal/humanize"
	"hone/internal/lists"
	loopsample "hone/loop/sample"
)

// This file finds the files that a [script] has written, and names them as the members of samples. A row is a sample's
// position in its unit. For example, out/3/Depth_3912.PNG becomes the member depth.png of row 3, if 3912 is that row's
// seed.

var (
	digits = regexp.MustCompile(`\d+`)
	// notInName matches what a member's name cannot contain.
	notInName = regexp.MustCompile(`[^a-z0-9_.-]+`)
	// strayPunctuation matches a dot with the separators that a removed number has left around it.
	strayPunctuation = regexp.MustCompile(`[_.-]*\.[_.-]*`)
)

// scriptOutput reads what the calls of one unit have written.
type scriptOutput struct {
	*script
	dir   string
	unit  *Unit
	calls []scriptCall // by row
	loops bool
	// block and blockErr are the result of reading the latest call that has made a block.
	block    *blockOutput
	blockErr error
	// table is set if the latest call has written its samples as rows.
	table *tableOutput
	// callFiles is set if the latest call has further files that its samples keep.
	callFiles *callFiles
}

func (s *script) outputOf(dir string, u *Unit) *scriptOutput {
	return &scriptOutput{script: s, dir: dir, unit: u, calls: s.callsOf(u), loops: s.command.Loops(u.Space)}
}

// collect returns the files of a row, or the reason why it has failed. status is the exit status of its call. The error
// is that of the whole unit.
func (o *scriptOutput) collect(row int, status string) (files map[string]string, failure, _ error) {
	c := o.calls[row]
	values, err := scriptValues(o.unit, row, "")
	if err == nil && status != "0" {
		err = exitError(status, tailOf(filepath.Join(o.dir, c.logFile())), values)
	}

	// One call may have made several rows, so its files are checked and divided once.
	if err == nil && row == c.first {
		err = o.readCall(c, values)
		if err != nil && !o.perUnit {
			return nil, nil, err
		}
	}

	// If one call makes the whole unit, its failure is the unit's. Any other failure is only this sample's.
	switch {
	case err != nil && o.perUnit:
		return nil, nil, failedError(failed{Error: err.Error()})
	case err != nil:
	case o.table != nil:
		files, err = o.table.membersOf(row - c.first)
		o.reportFailure(err)
	case o.loops && o.blockErr != nil:
		err = o.blockErr
	case o.loops:
		files, err = o.block.membersOf(row - c.first)
		o.reportFailure(err)
	default:
		files, err = o.membersOf(o.dir, row, scriptSeed(o.unit.Samples[row].Seed), values)
	}

	if err != nil {
		return nil, err, nil
	}

	for kind, name := range o.command.Labels {
		addLabels(files, map[string][]byte{kind + ".txt": []byte(asText(values)[name])})
	}
	if err := o.addCallFiles(files, row); err != nil {
		return nil, nil, err
	}
	o.hasWorked.Store(true)
	return files, nil, o.checkSingle(files)
}

// checkSingle reports a folder that counts as one sample, but has a numbered series of images. It returns an error if
// the folder cannot be a sample, and otherwise only warns, because a sample may have several views.
func (o *scriptOutput) checkSingle(files map[string]string) error {
	series := map[string]int{}
	longest := 0
	isValid := len(files) <= loopsample.MaxMembers
	for name, path := range files {
		isValid = isValid && checkMember(name) == nil
		if isImage(path) {
			pattern := digits.ReplaceAllString(path, "0")
			series[pattern]++
			longest = max(longest, series[pattern])
		}
	}
	if o.loops || o.perUnit || longest < 2 {
		return nil
	}

	problem := fmt.Sprintf("a call wrote %d numbered images, which count as one sample. If each is a sample, pass {count} to "+
		"the generator. If its number is fixed, begin the command with COUNT={count}, and give the campaign block: %[1]d",
		longest)
	if !isValid {
		return errors.New(problem)
	}
	if o.unit.Block > 1 {
		o.notify("series", "The campaign has blocks, but "+problem+".")
	}
	return nil
}

// readCall prepares the files of a call that has succeeded. It returns an error if further calls would be wasted.
func (o *scriptOutput) readCall(c scriptCall, values map[string]any) (err error) {
	o.callFiles = nil
	if err := o.readRows(c); err != nil || o.table != nil {
		return err
	}
	if o.perUnit {
		o.callFiles, err = o.filesOfUnit(c)
		if err != nil {
			return err
		}
		return sortIntoRows(o.dir, o.unit.Samples)
	}
	if !o.loops {
		return nil
	}

	o.block, o.blockErr = o.readBlock(o.dir, c, o.unit.Samples[c.first].Seed, levelWords(values))
	if o.hasWorked.Load() || errors.Is(o.blockErr, errNoFile) { // the cause may be this call's scenario or seed
		return nil
	}

	// The first block must be readable as a whole.
	err = o.blockErr
	for n := 0; err == nil && n < min(c.count, len(o.block.Samples)); n++ {
		_, err = o.block.membersOf(n)
	}
	return err
}

// errNoFile is the error of a call that has written nothing.
var errNoFile = errors.New("the command left no file: it must write into {dir}")

// levelWords returns a row's values as they would appear in the names of members.
func levelWords(values map[string]any) []string {
	return lists.Map(slices.Collect(maps.Values(asText(values))), func(level string) string {
		return notInName.ReplaceAllString(strings.ToLower(level), "_")
	})
}

// declinedStatus is the exit status with which a script declines a sample. Test harnesses use it for a skipped test.
const declinedStatus = "77"

// These match the errors that have a remedy in the command.
var (
	existingFolder = regexp.MustCompile(`(?i)\bexists\b|already exist|not empty|must not exist|EEXIST`)
	emptyRange     = regexp.MustCompile(`low >= high|empty range`)
)

// exitError describes a call that has failed. If the last line of its output repeats one of the row's values, the
// error says how to pass that value in another form.
func exitError(status, output string, values map[string]any) error {
	output = strings.TrimSpace(output)
	wholeLine := output[strings.LastIndexAny(output, "\r\n")+1:]
	lastLine := ""
	if wholeLine != "" {
		lastLine = ": " + quoted(wholeLine)
	}
	if status == declinedStatus {
		return errors.New(decline.Prefix + cmp.Or(strings.TrimPrefix(lastLine, ":"), " without a reason"))
	}

	words := strings.FieldsFunc(lastLine, func(r rune) bool { return strings.ContainsRune(` '"=:,\`, r) })
	texts := asText(values)
	hint := humanize.Optional("; %s", isolation.Remedy(wholeLine))
	if existingFolder.MatchString(wholeLine) {
		hint = "; if the generator refuses an existing folder, pass {dir}/out"
	}
	if emptyRange.MatchString(wholeLine) {
		hint = "; if the upper end of a range is exclusive, pass $(({FACTOR}+1)) for it"
	}
	for _, name := range lists.SortedKeys(texts) {
		_, isNumber := values[name].(float64)
		switch {
		case !slices.Contains(words, texts[name]):
		case isNumber && strings.Contains(texts[name], "."):
			hint = fmt.Sprintf("; if %s must be a whole number, give that factor kind: integer", name)
		case slices.Contains([]string{"true", "false", "yes", "no", "on", "off"}, strings.ToLower(texts[name])):
			hint = fmt.Sprintf("; for a flag that takes no value, write {%s?--%[1]s}", name)
		}
	}
	return fmt.Errorf("the command exited with status %s%s%s", status, lastLine, hint)
}

// listFiles returns the files in and below a folder, relative to it. Hidden files are left out.
func listFiles(dir string) (paths []string, err error) {
	err = fs.WalkDir(os.DirFS(dir), ".", func(path string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() && !strings.Contains("/"+path, "/.") {
			paths = append(paths, path)
		}
		return err
	})
	return paths, err
}

// sortIntoRows links the files that are named after their row or their seed, such as frame_0007.png, into that row's
// folder. Any other number is an error, so that a script that counts from 1 cannot pair files with wrong scenarios.
func sortIntoRows(dir string, samples []Sample) error {
	out := filepath.Join(dir, "out")
	paths, err := listFiles(out)
	if err != nil {
		return err
	}

	rowByNumber := map[uint64]int{}
	for row := range samples {
		rowByNumber[uint64(row)] = row
		rowByNumber[scriptSeed(samples[row].Seed)] = row
	}

	for _, path := range paths {
		stem := strings.TrimSuffix(path, filepath.Ext(path)) // the extension may have a digit, as mp4 does
		numbers := digits.FindAllString(stem, -1)
		if numbers == nil {
			continue // a file about the whole unit, such as a log
		}

		number, _ := strconv.ParseUint(numbers[0], 10, 64) // one that is too large is no row either
		row, isRow := rowByNumber[number]
		if isRow && strings.HasPrefix(path, fmt.Sprint(row, "/")) {
			continue // it is in the row's folder already
		}
		if !isRow || len(numbers) > 1 {
			return fmt.Errorf(
				"the file %s is of no row: its name must have one number, the row's seed or its position "+
					"from 0; or write it into the folder in the row's column dir; or, if its rows are the samples, "+
					"add {rows=PATTERN} to the command", quoted(path))
		}

		// Unlike Rename, Link replaces no file.
		target := filepath.Join(dir, outputDir(row), memberName(path, number))
		if err := os.Link(filepath.Join(out, path), target); err != nil {
			return err
		}
	}
	return nil
}

// membersOf maps member names to the files of a row. All samples get the same names, even if the script names its
// files after the seed. values are the row's, by placeholder.
func (o *scriptOutput) membersOf(dir string, row int, seed uint64, values map[string]any) (map[string]string, error) {
	paths, err := listFiles(filepath.Join(dir, outputDir(row)))
	if err != nil {
		return nil, err
	}
	if len(paths) == 0 {
		return nil, errNoFile
	}
	search := o.search(filepath.Join(dir, outputDir(row)), paths, levelWords(values))
	patterns, texts, err := o.singleTexts(search)
	if err != nil {
		return nil, err
	}

	timeless := timestamps.Remove(paths, time.Now())
	names := lists.Map(timeless, func(path string) string { return memberName(path, seed) })

	// The files that the command maps, and the colour image, get the standard names by which gates and exports find them.
	for _, kind := range lists.SortedKeys(patterns) {
		pattern := patterns[kind]
		matching := lists.Filter(lists.Indices(len(paths)), func(i int) bool {
			glob := shellNegation.Replace(pattern)
			byPath, _ := filepath.Match(glob, paths[i]) // a malformed pattern matches nothing
			byName, _ := filepath.Match(strings.ToLower(glob), names[i])
			return byPath || byName
		})
		if len(matching) != 1 {
			return nil, fmt.Errorf("%d files match {%s=%s}, among %s", len(matching), kind, pattern, humanize.List(paths))
		}
		names[matching[0]] = kind + filepath.Ext(names[matching[0]])
	}

	image, keepsName := annotation.StandardImage(names, search.Levels)
	if len(o.command.Files) > 0 { // the releases that know mappings agree on the image
		image = annotation.ColourImage(names, search.Levels)
		keepsName = false
	}
	standardName := "image" + filepath.Ext(image)
	if image != "" && patterns["image"] == "" {
		names[slices.Index(names, image)] = standardName
	}

	files := map[string]string{}
	for i, name := range names {
		if files[name] != "" {
			return nil, fmt.Errorf("two files would both be named %s: rename %s", name, quoted(paths[i]))
		}
		files[name] = filepath.Join(outputDir(row), paths[i])
	}

	if keepsName && hasRoomForCopy(dir, files, standardName) {
		files[image] = fmt.Sprint(row, ".image") // each member needs a path of its own
		err = linkOrCopy(filepath.Join(dir, files[standardName]), filepath.Join(dir, files[image]))
	}
	if err == nil {
		err = correctReferences(dir, row, files, timestamps.Replacer(paths, timeless))
	}
	addLabels(files, texts)
	addLabels(files, o.singleObjects(search, names))
	return files, err
}

// correctReferences replaces each JSON file that names a renamed file by a corrected copy. renaming may be nil. The
// labels are still read from the originals.
func correctReferences(dir string, row int, files map[string]string, renaming *strings.Replacer) error {
	for name, path := range files {
		if renaming == nil || filepath.Ext(name) != ".json" {
			continue
		}
		content, err := os.ReadFile(filepath.Join(dir, path))
		if err != nil {
			return err
		}

		if corrected := renaming.Replace(string(content)); corrected != string(content) {
			files[name] = fmt.Sprint(row, ".corrected.", name)
			if err := os.WriteFile(filepath.Join(dir, files[name]), []byte(corrected), 0o600); err != nil {
				return err
			}
		}
	}
	return nil
}

// hasRoomForCopy reports whether a sample stays within its limits if it has one of its files twice.
func hasRoomForCopy(dir string, files map[string]string, name string) bool {
	var size int64
	for _, path := range append(slices.Collect(maps.Values(files)), files[name]) {
		info, err := os.Lstat(filepath.Join(dir, path))
		if err != nil || !info.Mode().IsRegular() {
			return false // the collector reports the file
		}
		size += info.Size()
	}
	return len(files) < loopsample.MaxMembers && size <= loopsample.MaxSampleBytes
}

// linkOrCopy gives a file a second path, even on a file system without hard links.
func linkOrCopy(from, to string) error {
	if os.Link(from, to) == nil {
		return nil
	}
	content, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	return os.WriteFile(to, content, 0o640)
}

// memberName converts a file's path to a valid member name, without the number that identifies its sample.
func memberName(path string, id uint64) string {
	extension := filepath.Ext(path)
	stem := digits.ReplaceAllStringFunc(strings.TrimSuffix(path, extension), func(text string) string {
		if number, err := strconv.ParseUint(text, 10, 64); err == nil && number == id {
			return ""
		}
		return text
	})

	name := notInName.ReplaceAllString(strings.ToLower(stem+extension), "_")
	name = strings.TrimLeft(strayPunctuation.ReplaceAllString(name, "."), "_-")
	if strings.HasPrefix(name, ".") { // only the extension is left
		return "file" + name
	}
	return name
}
