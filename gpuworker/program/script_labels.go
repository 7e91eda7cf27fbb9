package program

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"hone/dataset/files/importing/folder"
	"hone/dataset/media/annotation"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// This file turns a generator's own labels into standard ones, and the folder of a block into samples. A block's samples
// get only the standard labels. A folder that is one sample keeps all its files.

func (o *scriptOutput) search(dir string, paths, levels []string) *folder.Search {
	return &folder.Search{Files: os.DirFS(dir), Paths: paths, Levels: levels, Names: o.names}
}

// addLabels adds labels to a sample's files, unless it has its own of those names.
func addLabels(files map[string]string, labels map[string][]byte) {
	for name, content := range labels {
		if files[name] == "" {
			files[name] = "data:;base64," + base64.StdEncoding.EncodeToString(content)
		}
	}
}

// singleTexts reads the text and the class of a folder that is one sample, if they are in its file's name or in a list.
// patterns has the command's other mappings, and one for that file if it is an image.
func (s *script) singleTexts(search *folder.Search) (patterns map[string]string, texts map[string][]byte, _ error) {
	patterns = maps.Clone(s.command.Files)
	wanted := map[string]string{}
	for kind, pattern := range patterns {
		if kind == "text" || (kind == "class" && folder.Captures(pattern)) {
			wanted[kind] = pattern
		}
	}
	if len(wanted) == 0 {
		return patterns, nil, nil
	}

	found, err := folder.ReadTexts(search, wanted)
	if err != nil || len(found.ByKind) == 0 {
		return patterns, nil, err
	}
	s.notifyAll(found.Warnings)
	if len(search.Images) != 1 {
		return nil, nil, fmt.Errorf("the call wrote %d samples: add {count} to the command, or have it write one", len(search.Images))
	}

	file := search.Images[0]
	texts = map[string][]byte{}
	for kind, byFile := range found.ByKind {
		texts[kind+".txt"] = []byte(byFile[file])
		delete(patterns, kind)
	}
	if isImage(file) && patterns["image"] == "" {
		patterns["image"] = literalPattern.Replace(file)
	}
	return patterns, texts, nil
}

// shellNegation writes [!a] as [filepath.Match] expects it.
var shellNegation = strings.NewReplacer(`\[`, `\[`, "[!", "[^")

var literalPattern = strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`)

func isImage(file string) bool { return annotation.KindOf("image."+folder.Type(file)) != "" }

// singleObjects returns the standard labels for the objects in a folder that is one sample. names has the member name of
// each of its files. Labels that cannot be read stay ordinary files, because a training job may read them itself.
func (s *script) singleObjects(search *folder.Search, names []string) map[string][]byte {
	image := slices.IndexFunc(names, func(name string) bool { return annotation.KindOf(name) == annotation.Image })
	hasStandard := slices.ContainsFunc(names, func(name string) bool { return annotation.KindOf(name).Locates() })
	if image < 0 || hasStandard || (len(names) == 1 && s.names == nil) {
		return nil
	}

	search.Images = search.Paths[image : image+1]
	output, err := folder.ReadOutput(search, nil)
	var labels map[string][]byte
	if err == nil && len(output.Samples) == 1 {
		s.reportOmissions(output.LeftOut)
		labels, err = output.Samples[0].Labels(search)
	}
	if err != nil {
		s.reportUnreadable(err)
	}
	return labels
}

// blockOutput is the folder of a call that has made a block.
type blockOutput struct {
	*folder.Output
	dir    string
	search *folder.Search
	// patterns are the command's mappings of files.
	patterns map[string]string
	call     scriptCall
}

// readBlock divides a call's folder into samples.
func (o *scriptOutput) readBlock(dir string, c scriptCall, seed uint64, levels []string) (*blockOutput, error) {
	out := filepath.Join(dir, outputDir(c.first))
	paths, err := listFiles(out)
	if err != nil {
		return nil, err
	}
	if len(paths) == 0 {
		return nil, errNoFile
	}
	found := humanize.List(humanize.Abbreviate(paths, 12))

	b := &blockOutput{dir: out, search: o.search(out, paths, levels), patterns: o.command.Files, call: c}
	if pattern := b.patterns["image"]; pattern != "" {
		b.search.Images, err = folder.Matching(paths, pattern)
		if len(b.search.Images) == 0 {
			return nil, cmp.Or(err, fmt.Errorf("no file matches {image=%s}, among %s", pattern, found))
		}
	}

	texts := maps.Clone(b.patterns)
	maps.DeleteFunc(texts, func(kind, _ string) bool { return kind != "text" && kind != "class" })
	b.Output, err = o.readOutput(b.search, texts)
	if err != nil {
		return nil, fmt.Errorf("%w; the call wrote %s", err, found)
	}

	// Both the names and the order of writing may follow the labels, so the first samples would be a biased choice.
	if len(b.Samples) > c.count {
		rand.New(rand.NewPCG(seed, 0)).Shuffle(len(b.Samples), reflect.Swapper(b.Samples))
	}
	o.callFiles = o.filesOfBlock(b)
	o.reportBlock(b, o.callFiles != nil)
	return b, nil
}

// readOutput is [folder.ReadOutput], except that labels in an optional format stay ordinary files if no call's have been
// readable. A run whose format needs objects then stops at its first sample.
func (s *script) readOutput(search *folder.Search, texts map[string]string) (*folder.Output, error) {
	without := *search
	without.Skip = folder.OptionalFormats

	output, err := folder.ReadOutput(search, texts)
	if err == nil && output.Format != "" {
		s.hasReadObjects.Store(true)
	}
	if err == nil || s.hasReadObjects.Load() {
		return output, err
	}

	output, otherErr := folder.ReadOutput(&without, texts)
	if otherErr != nil {
		return nil, err
	}
	s.reportUnreadable(err)
	return output, nil
}

// unreadLists returns the lists with a line for each sample, of which the samples have got nothing.
func (b *blockOutput) unreadLists() []string {
	return lists.Filter(b.Lists, func(list string) bool { return !slices.Contains(b.Tables, list) })
}

// membersOf maps member names to the files of the block's n-th sample, from 0.
func (b *blockOutput) membersOf(n int) (map[string]string, error) {
	if n >= len(b.Samples) && len(b.Unlabelled) > 0 {
		return nil, fmt.Errorf("the command was asked for %d samples, and its labels and patterns include %d, but not %s",
			b.call.count, len(b.Samples), quoted(b.Unlabelled[0]))
	}
	if n >= len(b.Samples) {
		return nil, fmt.Errorf("the command was asked for %d samples, and wrote %d", b.call.count, len(b.Samples))
	}
	sample := &b.Samples[n]
	labels, err := sample.Labels(b.search)
	if err != nil {
		return nil, err
	}

	mainName := "file." + folder.Type(sample.Main)
	if isImage(sample.Main) {
		mainName = "image." + folder.Type(sample.Main)
	}
	names := map[string]string{sample.Main: mainName} // by path
	for _, file := range sample.Others {
		names[file] = companionName(file, sample.Main)
	}

	// The files that the command maps get the standard names.
	for _, kind := range lists.SortedKeys(b.patterns) {
		if _, isRead := labels[kind+".txt"]; isRead || kind == "image" {
			continue
		}
		matching, _ := folder.Matching(sample.Others, b.patterns[kind]) // a malformed pattern matches nothing
		if len(matching) != 1 {
			return nil, fmt.Errorf("%d files of the sample %s match {%s=%s}; if that is a list, each line must have "+
				"a file's name, a tab and its label", len(matching), sample.Main, kind, b.patterns[kind])
		}
		names[matching[0]] = kind + "." + folder.Type(matching[0])
	}

	files := map[string]string{}
	for _, file := range lists.SortedKeys(names) {
		if files[names[file]] != "" {
			return nil, fmt.Errorf("two files of the sample %s would both be named %s: rename %s", sample.Main, names[file], quoted(file))
		}
		files[names[file]] = filepath.Join(outputDir(b.call.first), file)
	}
	addLabels(files, labels)
	return files, nil
}

// companionName names a file by what tells it from its sample's main file, so that all samples get the same names.
// Beside images/0/7.jpg, masks/0/7.png becomes masks.png, and images/0/7_depth.exr becomes depth.exr.
func companionName(file, main string) string {
	isShared := lists.Set(strings.Split(path.Dir(main), "/"))
	parts := lists.Filter(strings.Split(path.Dir(file), "/"), func(dir string) bool { return !isShared[dir] && dir != "." })
	mainStem := strings.TrimSuffix(path.Base(main), path.Ext(main))
	stem := strings.TrimSuffix(path.Base(file), path.Ext(file))
	parts = append(parts, strings.TrimPrefix(stem, mainStem))

	// Drop the sample's numbers, and repeated words as in depth/depth_7.exr.
	isOwnNumber := lists.Set(folder.Numbers(main))
	var words []string
	for _, word := range wordOrNumber.FindAllString(strings.ToLower(strings.Join(parts, "_")), -1) {
		isNumber := digits.FindString(word) == word
		if !isNumber || !isOwnNumber[strings.TrimLeft(word, "0")] {
			words = lists.AppendUnique(words, word)
		}
	}
	return cmp.Or(strings.Join(words, "_"), "file") + notInName.ReplaceAllString(strings.ToLower(path.Ext(file)), "_")
}

var wordOrNumber = regexp.MustCompile(`[23]d|[a-z]+|\d+`)
