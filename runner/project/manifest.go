package project

import (
	"context"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"hone/api/code"
	"hone/internal/activity"
	"hone/internal/datadir"
	"hone/internal/filetree"
	"hone/internal/lists"
)

// This file turns the generator's inputs into the manifest that identifies it on a shared server.

var (
	// machinePath matches what belongs to a machine's image or has no content.
	machinePath = regexp.MustCompile(`^/(bin|sbin|etc|lib\w*|opt|usr|snap|System|Library|Applications)/|^/.*/bin/[^/]+$`)
	// jobRecord matches the files in which deploy/slurm/workers.sbatch notes its jobs.
	jobRecord         = regexp.MustCompile(`-\d+\.job-\d+$`)
	archiveExtensions = strings.Fields(`.zip .tar .tgz .gz .bz2 .xz .zst .7z`)
)

// selector decides which files are sent.
type selector struct {
	*GeneratorInputs
	root string // the resolved folder of the project
	// declared has the files of the key inputs, and listed those that an entry names without their folder.
	// spelled has those whose own path is an entry, without a pattern.
	declared, listed, spelled    pathSet
	installed, explicit, ignored pathSet
	// namedPaths has the paths that the generator's text has, and namedWords its words that may be a file's name.
	namedPaths                         pathSet
	namedWords                         map[string]bool
	tests, imported, secrets, trainers *originals
	reach                              *reach
	isToolState, isOfCalls             func(name string) bool
}

// Select decides which files workers get. The manifest has no digests yet. docs/reference/sent-code.md has the rules.
func (in *GeneratorInputs) Select(ctx context.Context) (*Selection, error) {
	defer activity.Begin("Choosing the generator's files")()

	p := in.sources.project
	m := &code.Manifest{
		Command: p.GeneratorCommand(),
		Edits:   ReadEdits(p.GeneratorCommand()),
		Install: p.Install,
	}
	s := &selector{
		GeneratorInputs: in,
		root:            resolve("."),
		reach:           in.readReach(),
		isToolState:     toolStateTest(),
		isOfCalls:       WrittenByCallsTest(),
	}
	s.addDeclared(m)
	if p.KeepsCallFiles() {
		m.KeepCallFiles()
	}
	var installsSources bool
	s.installed, installsSources = in.installedFiles()

	candidates := lists.Set(slices.Concat(lists.SortedKeys(in.Files), lists.SortedKeys(in.written)))
	maps.Copy(candidates, s.declared)
	maps.Copy(candidates, s.installed)
	names := lists.SortedKeys(candidates)
	var err error
	s.ignored, err = ignoredByGit(ctx, names)
	if err != nil {
		return nil, err
	}
	s.explicit = in.explicitPaths(s.ignored)
	s.findOutrightNames()
	skipped := skippedEntries(names)
	if err := s.findOriginals(ctx, slices.Concat(names, skipped)); err != nil {
		return nil, err
	}

	decisions := map[string]decision{}
	for _, name := range names {
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		info, err := os.Stat(name)
		if err != nil { // it has been removed
			continue
		}

		d := s.decide(ctx, name, info)
		decisions[name] = d
		if d.isSent || d.isCompared {
			f := inputFile(name, info)
			f.IsNamed = s.declared[name] || (in.ofGenerator.covers(name) && !isCheckpoint(name))
			f.IsInstalled = s.installed[name] || installsSources
			f.IsUnsent = !d.isSent
			f.IsIncidental = d.reason == asIncidental
			m.Files = append(m.Files, f)
		}
	}
	for _, name := range skipped {
		decisions[name] = s.explainSkipped(name)
	}

	m.Folders = lists.Filter(lists.SortedKeys(s.explicit), func(path string) bool {
		return filepath.IsLocal(path) && filetree.IsDir(path) && len(filetree.Entries(path)) == 0
	})
	return newSelection(m, decisions), ctx.Err()
}

// decide applies the rules to a file. It examines the content only of those that would be sent.
func (s *selector) decide(ctx context.Context, name string, info fs.FileInfo) decision {
	d := s.decideByPath(name)
	if !d.isSent {
		return d
	}

	isNeeded := s.isNeeded(name)
	isShared := isDescription(name)
	isProgram := hasExtension(name, codeExtensions)
	text := leadingText(name)
	// The generator's own data may be about passwords, so the word counts only in other files, and in top-level names.
	isSuspectName := hasSuspectName(name) && (!isNeeded || hasSuspectName(topOf(name)))
	hasSetting := func() bool { return (!isProgram && hasPassword(text)) || assignsSecret(name, text) }
	isSuspect := isSuspectName || (!isNeeded && hasSetting())

	switch {
	case s.secrets.haveLink(info):
		return decision{reason: asCredential, isNeeded: isNeeded}
	case s.tests.haveLink(info) && !isShared:
		return decision{reason: asTestData, isNeeded: isNeeded}
	case s.listed[name]:
	case hasKey(text): // a key cannot be guessed from its digest, and code must remain a part of the identity
		return decision{reason: asLikelyCredential, isNeeded: isNeeded, isCompared: isProgram && s.explicit[name]}
	case s.secrets.haveCopy(ctx, name, info), isSuspect:
		return decision{reason: asLikelyCredential, isNeeded: isNeeded || s.reach.mentions(name)}
	case isShared:
	case s.tests.haveCopy(ctx, name, info), !s.declared[name] && s.imported.haveCopy(ctx, name, info):
		return decision{reason: asCopyOfTests, isNeeded: isNeeded}
	case d.reason == asIncidental && s.trainers.haveCopy(ctx, name, info):
		return decision{reason: asTrainers}
	}
	return d
}

func (s *selector) decideByPath(name string) decision {
	_, isWritten := s.written[name]
	isModel := hasExtension(name, modelExtensions) && !s.generatorWords[strings.TrimPrefix(filepath.Ext(name), ".")]
	resolved := resolve(name)
	target, _ := filepath.Rel(s.root, resolved) // both are absolute
	isExplicit := s.explicit.covers(name)

	switch {
	case (isSecret(name) || isSecret(target)) && !s.isCleared(name):
		return decision{reason: asCredential, isNeeded: s.isNeeded(name)}
	case s.tests.paths.covers(resolved), slices.ContainsFunc(parentsOf(name), isExportedValidation):
		return decision{reason: asTestData, isNeeded: s.needsTestData(name)}
	case s.spelled[name] && !slices.ContainsFunc(parentsOf(name), datadir.Owns):
	case s.isToolState(name), isReport(name), jobRecord.MatchString(name):
		return decision{reason: asToolState}
	case s.declared[name], s.installed[name]:
	case s.imported.paths.covers(resolved) && !isDescription(name):
		return decision{reason: asImported, isNeeded: s.needsTestData(name)}
	case isWritten:
		return decision{reason: asOutput, isNeeded: isExplicit && !s.isOfCalls(name) && !s.isTrainingData(name, s.explicit)}
	case s.isExempt(name) && slices.Contains(s.sources.project.documentNames(), name):
		return decision{reason: asDocument}
	case s.isExempt(name), s.isTrainingData(name, s.explicit):
		return decision{reason: asTrainers}
	case machinePath.MatchString(name):
		return decision{reason: asOutside}
	case isExplicit:
	case s.ignored.covers(name):
		return decision{reason: asIgnoredByGit}
	case !filepath.IsLocal(name):
		return decision{reason: asOutside}
	case isModel, isExported(name), hasExtension(name, archiveExtensions) && !s.reach.mentions(name):
		return decision{reason: asUnnamedData}
	}
	return s.decideForInput(name)
}

// isCleared reports whether a file may be sent although it has a credential's name.
func (s *selector) isCleared(name string) bool { return s.spelled[name] && showsNoSecret(name) }

// decideForInput decides whether a file of the manifest is sent, or each worker needs its own copy.
func (s *selector) decideForInput(name string) decision {
	switch {
	case s.declared[name] && !filepath.IsAbs(name):
		return decision{reason: asDeclared}
	case !filepath.IsLocal(name), s.ignored.covers(name):
		return decision{reason: asOwnCopy, isCompared: true}
	case isTableOrDocument(name) && !s.installed[name] && !s.isNamedOutright(name):
		return decision{reason: asUnnamedTable, isNeeded: s.reach.words.canSpell(name)}
	case s.ofGenerator.covers(name):
		return decision{reason: asNamed}
	case s.installed[name]:
		return decision{reason: asInstalled}
	case s.reach.includes(name):
		return decision{reason: asReachable}
	}
	return decision{reason: asIncidental}
}

// isNeeded reports whether the project says that the generator or its installation reads a file.
func (s *selector) isNeeded(name string) bool {
	isLoaded := filepath.Base(name) == ".env" && (s.generatorWords["dotenv"] || s.generatorWords["decouple"])
	return s.declared[name] || s.installed[name] || s.explicit.covers(name) || isLoaded
}

// needsTestData is like isNeeded, but a folder that only contains the whole test set, such as data, does not count.
func (s *selector) needsTestData(name string) bool {
	isTestFolder := func(dir string) bool {
		return s.tests.paths.covers(resolve(dir)) || s.imported.paths.covers(resolve(dir))
	}
	if !s.isNeeded(name) {
		return false
	}
	for _, dir := range parentsOf(name) {
		if s.explicit[dir] {
			return true
		}
		isLink := resolve(dir) != filepath.Join(resolve(filepath.Dir(dir)), filepath.Base(dir))
		if !isLink && isTestFolder(dir) && !isTestFolder(filepath.Dir(dir)) {
			return s.declared[name] || s.explicit[name]
		}
	}
	return true
}

// skippedEntries returns the project's files and folders that neither are nor contain any of the given files.
func skippedEntries(names []string) (skipped []string) {
	isFile := lists.Set(names)
	dirs := pathSet{".": true}
	for _, name := range lists.Filter(names, filepath.IsLocal) {
		maps.Copy(dirs, lists.Set(parentsOf(name)))
	}
	for dir := range dirs {
		for _, entry := range filetree.Entries(dir) {
			path := filepath.Join(dir, entry.Name())
			if !isFile[path] && !dirs[path] {
				skipped = append(skipped, path)
			}
		}
	}
	return skipped
}

// explainSkipped says why a file or a folder is not among the inputs.
func (s *selector) explainSkipped(name string) decision {
	isRead := s.explicit[name] && !filetree.IsDir(name) && filepath.Ext(name) != ".log" && !s.isOfCalls(name)
	switch {
	case matchesAny(name, s.sources.project.Ignore):
		return decision{reason: asIgnored, isNeeded: isRead}
	case isSecret(name):
		return decision{reason: asCredential}
	case s.tests.paths.covers(resolve(name)):
		return decision{reason: asTestData}
	case s.imported.paths.covers(resolve(name)):
		return decision{reason: asImported}
	case isScratch(name):
		return decision{reason: asScratch, isNeeded: isRead}
	case s.isToolState(name + "/any"):
		return decision{reason: asToolState}
	}
	return decision{reason: asUnsearched}
}

// explicitPaths returns what the generator names. The bare name of an ignored file or of the trainer's data does not
// count, because the generator may write a labels.csv of its own.
func (in *GeneratorInputs) explicitPaths(ignored pathSet) pathSet {
	generator := *in.generator
	generator.files = lists.Set(lists.Filter(lists.SortedKeys(generator.files), func(name string) bool {
		return isCode(name) || (!in.trainingPaths.covers(name) && !ignored.covers(name))
	}))
	return lists.Set(append(generator.explicitPaths(), lists.SortedKeys(generator.files)...))
}

func inputFile(name string, info fs.FileInfo) code.InputFile {
	return code.InputFile{
		Path:         name,
		Bytes:        info.Size(),
		IsExecutable: info.Mode()&0o100 != 0,
		IsCode:       hasExtension(name, codeExtensions),
	}
}

// isTrainingData reports whether the trainer names a file more closely than the generator does. Reuse takes such a
// file for an input if in doubt, but it may be real test data.
func (in *GeneratorInputs) isTrainingData(name string, explicit pathSet) bool {
	if hasExtension(name, codeExtensions) {
		return false
	}
	for path := name; path != "." && path != "/"; path = filepath.Dir(path) {
		switch {
		case explicit[path]:
			return false
		case in.trainingPaths[path]:
			isComposed := explicit.covers(path) && strings.Contains(in.generator.text, filepath.Base(path))
			return !isComposed
		}
	}
	return false
}

// resolve returns an absolute path without links.
func resolve(path string) string {
	absolute, _ := filepath.Abs(path) // the working directory is the project's
	if resolved, err := filepath.EvalSymlinks(absolute); err == nil {
		return resolved
	}
	return absolute
}

// addDeclared adds the variables of the key inputs to a manifest, and notes its files.
func (s *selector) addDeclared(m *code.Manifest) {
	p := s.sources.project
	s.declared = pathSet{}
	s.listed = pathSet{}
	s.spelled = pathSet{}
	if p.Inputs == nil {
		return
	}

	m.Variables = map[string]string{}
	for _, entry := range *p.Inputs {
		pattern := os.Expand(entry, func(name string) string {
			m.Variables[name] = code.DigestOfVariable(name)
			return os.Getenv(name)
		})
		paths := lists.Map(expandPattern(pattern), filepath.Clean)
		s.spelled[filepath.Clean(pattern)] = true
		maps.Copy(s.listed, lists.Set(paths))
		walkDeclared(paths, func(name string, _ fs.FileInfo) { s.declared[name] = true })
	}
}
