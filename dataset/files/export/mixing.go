package export

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"hone/api"
	"hone/dataset/files/importing/folder"
	"hone/dataset/files/labelled"
	"hone/dataset/files/records"
	"hone/dataset/media/annotation"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/evidence"
)

// This file mixes labelled real examples into a [Folder]. A script draws all files equally often, so an example gets
// its share by being repeated. Its copies are hard links.

// Mixing says how a [Folder] includes labelled real examples.
type Mixing struct {
	*labelled.Set
	// Share is their share of all examples, between 0 and 1.
	Share float64
	// Alone replaces the samples by further copies, so that an epoch has as many steps as with them.
	Alone bool
}

// realPrefix begins the key of a real example, which continues with its number and that of the copy.
const realPrefix = "real-"

// IsReal reports whether a file belongs to a real example.
func (f *Folder) IsReal(file string) bool {
	return f.Mixing != nil && strings.HasPrefix(keyOfFile(file), realPrefix)
}

// isRepetition reports whether a key is that of a real example's second or later copy.
func (f *Folder) isRepetition(key string) bool { return f.IsReal(key) && !strings.HasSuffix(key, "-1") }

func (f *Folder) hasLabelsAlone() bool { return f.Mixing != nil && f.Mixing.Alone }

// mixer writes real examples in the form of a folder's samples.
type mixer struct {
	*Folder
	e *Export
	// sample is any sample's line in the index, and record the same unless the format is jsonl.
	sample map[string]json.RawMessage
	record imageRecord
	// spelling maps the real examples' classes to those of the samples.
	spelling map[string]string
	// generated has the classes of the samples' objects.
	generated        []loop.ObjectClass
	hasDroppedPoints bool
	// missing has the keys or kinds of files that the sample has, and some real example lacks.
	missing []string
	// kept is nil unless the folder is lasting.
	kept *keptImages
	// list receives the line of each copy.
	list func(key string, line []byte)
}

// mix adds the real examples, and returns the keys of all that the folder then has. keys are those of the samples.
func (f *Folder) mix(e *Export, keys []string) (_ []string, err error) {
	var kept *keptImages
	if f.IsLasting {
		kept = f.openKept(keptLabelsDir)
		defer func() { err = errors.Join(err, kept.close()) }()
	}
	if f.Mixing == nil || len(keys) == 0 {
		return keys, nil
	}
	m, err := f.newMixer(e, keys[0])
	if err != nil {
		return nil, err
	}
	m.kept = kept

	total := m.copiesFor(len(keys))
	if f.Mixing.Alone {
		total += len(keys)
		keys = m.dropSamples(keys)
		total = max(len(f.Mixing.Examples), total-len(keys))
		if err := f.removeOtherFiles(); err != nil {
			return nil, err
		}
	}

	m.list = func(key string, line []byte) {
		f.samples[key] = folderSample{line: line}
		keys = append(keys, key)
	}
	if err := m.addAll(total); err != nil {
		return nil, err
	}
	return keys, nil
}

// newMixer returns a mixer that gives the real examples the form of the sample with a key.
func (f *Folder) newMixer(e *Export, key string) (*mixer, error) {
	m := &mixer{Folder: f, e: e, record: f.recordOf(key)}
	_ = json.Unmarshal(f.samples[key].line, &m.sample) // a writer has encoded it
	return m, m.matchClasses()
}

// copiesFor returns the number of copies that gives the real examples their share beside a number of samples.
func (m *mixer) copiesFor(samples int) int {
	total := int(math.Round(float64(samples) * m.Mixing.Share / (1 - m.Mixing.Share)))
	if total < len(m.Mixing.Examples) {
		total = len(m.Mixing.Examples)
		m.e.progress.Note("The %d real examples are not repeated, and are still %d %% of the data.",
			total, 100*total/(total+samples))
	}
	return total
}

// addAll writes a total number of copies of the real examples.
func (m *mixer) addAll(total int) error {
	// The examples may be sorted by class, so those that get one more copy are spread evenly.
	examples := m.Mixing.Examples
	for i := range examples {
		copies := total*(i+1)/len(examples) - total*i/len(examples)
		names := lists.Tabulate(copies, func(n int) string { return fmt.Sprintf("%s%d-%d", realPrefix, i+1, n+1) })
		if err := m.add(&examples[i], names); err != nil {
			return fmt.Errorf("labels: %w", err)
		}
	}

	if len(m.missing) > 0 {
		m.Warn(fmt.Sprintf("The samples have %s, which examples in %s lack.", humanize.List(m.missing), m.Mixing.Dir))
	}
	return nil
}

// dropSamples removes the samples from the index, and returns the keys that remain. In an image folder, a class without
// a real example keeps one sample, because readers fail at an empty folder, or number the other classes wrongly.
func (m *mixer) dropSamples(keys []string) (kept []string) {
	hasImage := lists.Set(lists.SortedValues(m.spelling))
	for _, key := range keys {
		class := filepath.Dir(m.recordOf(key).File)
		if m.Format == imageFolder && !hasImage[class] {
			hasImage[class] = true
			kept = append(kept, key)
		} else {
			delete(m.samples, key)
		}
	}
	return kept
}

// recordOf returns a sample's line in the index. It is zero for the format jsonl.
func (f *Folder) recordOf(key string) (record imageRecord) {
	if f.Format != "jsonl" {
		_ = json.Unmarshal(f.samples[key].line, &record) // the image writer has encoded it
	}
	return record
}

// matchClasses sets the spelling, and reports classes that only the real examples have.
func (m *mixer) matchClasses() error {
	switch m.Format {
	case plainFiles:
		return nil
	case "jsonl":
		return m.checkClassesOfRows()
	}
	generated := m.presentClasses()
	known := evidence.NewClasses(nil /* renamed */, generated, m.Levels, lists.Map(m.real.ClassNames(), m.e.renaming.present))
	m.generated = m.generatedClasses()
	ofExamples, err := m.realClasses()
	if err != nil {
		return err
	}
	m.spelling = map[string]string{}
	for _, class := range ofExamples { // one at a time, because people spell a class in several ways
		m.spelling[class] = known.Spell(m.e.renaming.present(class))
	}
	classes := sortedUnion(lists.SortedValues(m.spelling), nil)

	unknown := missingFrom(generated, classes)
	if len(generated) == 0 {
		return lostObjectsError(0)
	}
	if len(unknown) == len(classes) {
		hint := ""
		if slices.Contains(slices.Concat(classes, generated), annotation.UnnamedClass) {
			hint = "; a table names them in a column label"
		}
		return fmt.Errorf("labels: the classes in %s are %s, but those of the samples are %s: give both the same names%s",
			m.Mixing.Dir, classList(classes), classList(generated), hint)
	}
	m.warnOfUnknown(unknown, generated)
	if absent := missingFrom(classes, generated); len(absent) > 0 && m.Mixing.Alone {
		m.Warn(fmt.Sprintf("No example in %s has %s, so the labels alone cannot teach that.", m.Mixing.Dir, classList(absent)))
	}
	return nil
}

// realClasses returns the classes of the real examples, once their keypoints are fitted to the samples.
func (m *mixer) realClasses() ([]string, error) {
	if !hasObjects(m.Format) {
		return m.Mixing.Classes, nil
	}
	classes := map[string]bool{}
	for _, example := range m.Mixing.Source.Examples {
		objects, err := fitPoints(example.Objects, m.generated)
		if err != nil {
			return nil, fmt.Errorf("labels: %s: %w", m.Mixing.Source.Path(example.Image), err)
		}
		for _, object := range objects {
			classes[object.Class] = true
		}
	}
	return lists.SortedKeys(classes), nil
}

// dropStrayPoints removes the points that were clicked or listed beside boxes, if no sample has any. They would turn
// labels for detection into those for poses.
func (m *mixer) dropStrayPoints(objects []annotation.Object) {
	format := m.Mixing.Source.Format
	hasKeypoints := slices.ContainsFunc(m.generated, func(c loop.ObjectClass) bool { return c.Keypoints != nil })
	if hasKeypoints || (format != folder.FormatLabelMe && format != folder.FormatBoxTable) {
		return
	}
	for i := range objects {
		if objects[i].Points != nil && !m.hasDroppedPoints {
			m.hasDroppedPoints = true
			m.Warn(fmt.Sprintf("The points in %s are left out, because the samples have no keypoints.", m.Mixing.Dir))
		}
		objects[i].Points = nil
		objects[i].Order = nil
	}
}

// checkClassesOfRows reports the labels that are no level, if the samples' labels are. Rows keep their own values.
func (m *mixer) checkClassesOfRows() error {
	isLevel := lists.Set(m.Levels)
	hasLevel := func(key string) bool { return isLevel[records.Record(m.sample).Text(key)] }
	key, isFound := lists.First([]string{"label", "class", m.ClassFactor}, hasLevel)
	if !isFound {
		return nil
	}

	unknown := map[string]bool{}
	for _, example := range m.Mixing.Examples {
		content, err := example.Load()
		if err != nil {
			return err
		}
		if class := content.Record.Text(key); class != "" && !isLevel[class] {
			unknown[strconv.Quote(class)] = true
		}
	}
	m.warnOfUnknown(lists.SortedKeys(unknown), m.Levels)
	return nil
}

func (m *mixer) warnOfUnknown(unknown, generated []string) {
	if len(unknown) > 0 {
		m.Warn(fmt.Sprintf("Only the examples in %s have %s. The samples have %s: if these mean the same, give both "+
			"the same names.", m.Mixing.Dir, classList(unknown), classList(generated)))
	}
}

func classList(classes []string) string {
	return cmp.Or(humanize.List(humanize.Abbreviate(classes, 12)), "none")
}

// add writes an example under each of the keys.
func (m *mixer) add(example *labelled.Example, keys []string) error {
	content, err := m.load(example)
	if err != nil {
		return err
	}
	if content.Record != nil {
		if !labelled.IsJSONLines(example.Path) {
			content.Record.MatchTypes(m.sample)
		}
		return m.addRecord(content.Record, keys)
	}

	first := keys[0]
	if err := m.writeFiles(example, content, realRow(first, example.Path)); err != nil {
		return fmt.Errorf("%s: %w", example.Path, err)
	}
	m.list(first, m.samples[first].line)
	record := m.recordOf(first)
	others := lists.SortedKeys(record.Others)
	m.noteMissing(lists.Map(others, kindOfFile), lists.Map(lists.SortedKeys(m.record.Others), kindOfFile))

	root := m.e.target.imageRoot()
	for _, key := range keys[1:] {
		rename := strings.NewReplacer(first+".", key+".").Replace
		m.list(key, []byte(rename(string(m.samples[first].line))))
		for _, file := range append(others, record.File) {
			if err := linkOrCopy(filepath.Join(root, file), filepath.Join(root, rename(file))); err != nil {
				return err
			}
		}
	}
	return nil
}

// load omits the content of a picture that may be kept.
func (m *mixer) load(example *labelled.Example) (*labelled.Content, error) {
	if labels := example.Labels(); labels != nil && m.kept != nil {
		return &labelled.Content{Picture: labels}, nil
	}
	return example.Load()
}

func realRow(key, example string) *api.Row {
	row := &api.Row{Key: key, Example: example}
	row.Weight = 1
	return row
}

// kindOfFile returns a pattern such as masks/*.png.
func kindOfFile(file string) string { return filepath.Dir(file) + "/*" + filepath.Ext(file) }

func (m *mixer) noteMissing(ofExample, ofSample []string) {
	m.missing = sortedUnion(m.missing, missingFrom(ofExample, ofSample))
}

// addRecord adds the lines of an example in the format jsonl.
func (m *mixer) addRecord(values map[string]json.RawMessage, keys []string) error {
	metadata := metadataEncoder(&m.e.header)
	for _, key := range keys {
		values[metadataKey] = metadata(realRow(key, ""))
		line, err := json.Marshal(values)
		if err != nil {
			return err
		}
		m.list(key, append(line, '\n'))
	}
	m.noteMissing(lists.SortedKeys(values), lists.SortedKeys(m.sample))
	return nil
}
