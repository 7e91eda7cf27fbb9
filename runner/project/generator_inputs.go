package project

import (
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"hone/internal/activity"
	"hone/internal/datadir"
	"hone/internal/lists"
)

// writtenFilesFile stores GeneratorInputs.written between runs.
const writtenFilesFile = StateDir + "/written.json"

// GeneratorInputs has the files whose edits rule out reuse, because a sampleCheck can miss an edit that affects few
// samples. They are all files of the project, and those elsewhere that the generator names, except:
//
//   - those that runs write;
//   - Hone's documents, and the files of the training job and the gates, unless the generator may read them too.
type GeneratorInputs struct {
	sources *Sources
	// Files has the versions with which the run began to generate.
	Files map[string]FileVersion
	// written has the last stamps of the files that runs write.
	written map[string]Stamp

	// ofGenerator has the paths that the generator names, and ofTraining those of the training job and the gates.
	ofGenerator, ofTraining pathSet
	generatorWords          map[string]bool
	// generator and training are their texts, and trainingPaths the part of ofTraining that is named by a path.
	generator, training *programText
	trainingPaths       pathSet
}

// FileVersion identifies a file's content.
type FileVersion struct {
	Stamp
	Digest string `json:"digest"`
}

// equals also takes equal stamps for equal content, unless both files were hashed.
func (v FileVersion) equals(other FileVersion) bool {
	areHashed := isHash(v.Digest) && isHash(other.Digest)
	return v.Digest == other.Digest || (!areHashed && v.Stamp == other.Stamp)
}

// isHash tells the digest of a file's content from that of its stamp.
func isHash(digest string) bool { return !strings.Contains(digest, " ") }

// pathSet is a set of files and folders.
type pathSet map[string]bool

// covers reports whether the set has a path, or a folder that contains it.
func (s pathSet) covers(path string) bool {
	parent := filepath.Dir(path)
	return s[path] || (parent != "." && parent != path && s.covers(parent))
}

// OpenInputs reads the generator's inputs, after the setup. The caller must close them.
func OpenInputs(s *Sources) (*GeneratorInputs, error) {
	defer activity.Begin("Reading the generator's files")()

	p := s.project
	generator := s.readGenerator(p.generatorText())
	training := readProgram(strings.Join(append(lists.SortedValues(p.Gates), p.Train, p.Predict, p.onPromotion()), "\n"), s.names())
	realData := lists.Map(append(p.Script.labelledData(), p.Like, p.BeforeFolder()), filepath.Clean)
	trainingPaths := slices.Concat(training.explicitPaths(), realData)
	in := &GeneratorInputs{
		sources:        s,
		Files:          map[string]FileVersion{},
		written:        map[string]Stamp{},
		ofGenerator:    lists.Set(lists.SortedKeys(generator.files)),
		ofTraining:     lists.Set(slices.Concat(lists.SortedKeys(training.files), trainingPaths)),
		generator:      generator,
		training:       training,
		trainingPaths:  lists.Set(trainingPaths),
		generatorWords: lists.Set(wordsOf(generator.text)),
	}
	for _, path := range generator.withIndirectPaths().paths() {
		if !isCode(path) || s.files[path] == nil { // otherwise its name may only begin like a format
			in.ofGenerator[path] = true
		}
	}
	if err := p.ReadState(writtenFilesFile, &in.written); err != nil {
		return nil, err
	}

	budget := maxHashedBytes
	files := in.list()
	for _, name := range lists.SortedKeys(files) {
		version := FileVersion{Stamp: stampOf(files[name])}
		_, isOutput := s.outputs.Stamps[name]
		if last, isWritten := in.written[name]; isWritten && (last == version.Stamp || isOutput) {
			continue
		}
		delete(in.written, name) // a file that was changed between runs is the user's

		switch {
		case s.files[name] != nil:
			version.Digest = digestOf(name)
		case in.isExempt(name):
			version.Digest = new(hashBudget).digestOf(name, files[name]) // real data are too large to read
		default:
			version.Digest = budget.digestOf(name, files[name])
		}
		in.Files[name] = version
	}
	return in, nil
}

// list returns the project's files, and those that the generator names.
func (in *GeneratorInputs) list() map[string]fs.FileInfo {
	p := in.sources.project
	files := p.listFilesExcept(p.ignoresData)
	for path := range in.ofGenerator {
		walkData(path, p.ignoresNamed, func(name string, info fs.FileInfo) { files[name] = info })
	}
	maps.DeleteFunc(files, func(_ string, info fs.FileInfo) bool { return isOwnStream(info) })
	return files
}

// isExempt reports whether a file has another reader, and nothing suggests that the generator reads it too.
func (in *GeneratorInputs) isExempt(name string) bool {
	p := in.sources.project
	extension := filepath.Ext(name)
	stem := strings.TrimSuffix(filepath.Base(name), extension)
	isDocument := slices.Contains(p.documentNames(), name)

	switch {
	case in.ofGenerator.covers(name):
		return false
	case isDocument:
		return true
	case !in.ofTraining.covers(name):
		return false
	case hasExtension(name, codeExtensions): // the generator's command may select a module, as in --style wood
		return strings.Contains(p.Train+p.Predict+p.onPromotion(), name) || !slices.Contains(word.FindAllString(p.Generator, -1), stem)
	case !in.ofTraining[name] && !hasExtension(name, configExtensions): // it is in a folder of the training's data
		return true
	}
	// The generator may compose the name.
	return !in.generatorWords[stem] && !in.generatorWords[strings.TrimPrefix(extension, ".")]
}

// FirstEdited names an input that differs from an earlier version of the files, or returns "". As for sources, an added
// or removed file counts only if code could notice it.
func (in *GeneratorInputs) FirstEdited(earlier map[string]FileVersion) string {
	name, _ := lists.First(append(lists.SortedKeys(in.Files), lists.SortedKeys(earlier)...), func(name string) bool {
		before, existed := earlier[name]
		now, isPresent := in.Files[name]
		_, isWritten := in.written[name]
		_, isOutput := in.sources.outputs.Stamps[name]

		switch {
		case isWritten, before.equals(now), in.isExempt(name):
			return false
		case existed && isPresent:
			return true
		case existed && (Exists(name) || slices.ContainsFunc(parentsOf(name), datadir.Owns)): // it is ignored now
			return false
		}
		return in.ofGenerator.covers(name) || (!isOutput && in.sources.mayBeRead(name, nil))
	})
	return name
}

// FirstEditedData is like FirstEdited, but considers only files that are no sources, that were edited in place, and
// whose path or type the generator names. Such an edit also outdates a finished result.
func (in *GeneratorInputs) FirstEditedData(earlier map[string]FileVersion) string {
	name, _ := lists.First(lists.SortedKeys(in.Files), func(name string) bool {
		before, existed := earlier[name]
		isEditedData := existed && !before.equals(in.Files[name]) && in.sources.files[name] == nil
		isOfNamedType := in.generatorWords[strings.TrimPrefix(filepath.Ext(name), ".")] && !in.ofTraining.covers(name)
		return isEditedData && (in.ofGenerator.covers(name) || isOfNamedType)
	})
	return name
}
