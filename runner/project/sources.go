package project

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"hone/internal/activity"
	"hone/internal/filetree"
	"hone/internal/lists"
)

// outputsFile stores the outputs between runs.
const outputsFile = StateDir + "/outputs.json"

// interruptionFile is as old as the call of [NoteInterruption].
const interruptionFile = StateDir + "/interrupted"

// Sources divides a project's files into sources, whose edits start new campaigns, and outputs.
//
// A name cannot tell config.json from metrics.json, so sources observes when files are written. A file is an output if
// it appears during a run, or if the setup or every training job rewrites it. It becomes a source again when it is
// changed between runs, so a wrong guess hides no later edit.
//
// A run calls OpenSources at its start, AfterSetup, BeforeJob and AfterJob around the project's commands, and close at
// its end. Each compares the files' stamps (size and modification time) with the last ones seen. Whether a source was
// edited is decided by its digest, so touching a file is no edit.
//
//	step          file                                                      becomes
//	OpenSources   receives the run's standard output or error               an output
//	              an output that is unchanged since the last run            an output
//	              not code, and no source of a run that was killed          an output
//	              not code, empty, and not mentioned                        an output
//	              any other                                                 a source
//	AfterSetup    new, or a source other than code that the setup wrote     an output
//	close         new, or a source that the jobs wrote (isWrittenByJobs)    an output
//	              an input of the generator that the user has added         a source of the next run
type Sources struct {
	project *Project
	files   map[string]*source // the sources, by path
	outputs outputs
	code    []string // the extensions of code, when versions are compared
	// appeared has the configuration files that appeared during this run's training jobs and that the project mentions.
	// They count as outputs, but may be a person's; see AppearedDuringJobs. Their digests are not set.
	appeared map[string]source
	jobs     int    // the number of training jobs that this run has finished
	Parallel int    // the most jobs that run at a time
	text     string // the text that mentions searches; empty until its first call

	// TestFiles has the files that the run has read as evaluation data.
	TestFiles []string
	// HasUnrecordedCalls says that a generator may have written into the project without [WrittenByCallsTest] knowing.
	HasUnrecordedCalls bool
	// lastJob is when the latest training job began, and userEdits has the inputs that the user has changed meanwhile.
	lastJob   time.Time
	userEdits pathSet
}

// source is a file whose edits start new campaigns.
type source struct {
	Stamp         // when the file was last checked
	digest string // at the start of the run
	writes int    // the number of training jobs during which it was written
}

// anyStamp is recorded for an output whose later changes do not matter.
var anyStamp Stamp

// outputs is the content of outputsFile.
type outputs struct {
	// Stamps has each output's stamp at the end of the last run. anyStamp marks the file that
	// receives the run's own standard output or error, and so is still written after close.
	Stamps map[string]Stamp `json:"stamps"`
	// Running lists the sources, sorted, while a run is active; close resets it to nil. If the next run finds it set,
	// this one was killed before it recorded its outputs, so all other files except code count as outputs.
	Running []string `json:"running,omitempty"`
	// Runs has the period of each run, the latest last.
	Runs []period `json:"runs,omitempty"`
}

// OpenSources reads the sources at the start of a run. The caller must close them.
func (p *Project) OpenSources() (*Sources, error) {
	defer activity.Begin("Reading the project's files")()

	var last outputs
	if err := p.ReadState(outputsFile, &last); err != nil {
		return nil, err
	}

	s := &Sources{
		project:   p,
		code:      codeExtensions,
		files:     map[string]*source{},
		outputs:   outputs{Stamps: map[string]Stamp{}},
		appeared:  map[string]source{},
		userEdits: pathSet{},
	}
	maps.Copy(s.outputs.Stamps, last.Stamps)
	interruptedAt := filetree.StampAt(interruptionFile).Modified
	now := time.Now().UnixNano()
	s.outputs.Runs = append(withEnd(last.Runs, cmp.Or(interruptedAt, now)), period{Start: now})

	for name, info := range p.listFiles() {
		// The first three cases below are outputs. Every other file is a source.
		current := stampOf(info)
		recorded, wasOutput := last.Stamps[name]
		_, wasSource := slices.BinarySearch(last.Running, name)

		isNewer := interruptedAt != 0 && current.Modified > interruptedAt
		isOfKilledRun := last.Running != nil && !wasSource && !isCode(name) && !isNewer
		switch {
		case isOwnStream(info):
			s.outputs.Stamps[name] = anyStamp
		case wasOutput && (recorded == current || recorded == anyStamp): // unchanged since the last run
		case isOfKilledRun:
			s.outputs.Stamps[name] = current
		default:
			s.files[name] = &source{Stamp: current, digest: digestOf(name)}
			delete(s.outputs.Stamps, name)
		}
	}

	// The file at the end of a pipeline, as in `hone run | tee notes.txt`, is an output. It is recognised because
	// it is empty when the run starts.
	for name, file := range s.files {
		if file.Size == 0 && !isCode(name) && !s.Mentions(filepath.Base(name)) {
			s.outputs.Stamps[name] = file.Stamp
			delete(s.files, name)
		}
	}

	s.outputs.Running = s.names()
	return s, errors.Join(WriteState(outputsFile, s.outputs), os.RemoveAll(interruptionFile))
}

// NoteInterruption replaces [Sources.Close] if there is no time for that, so that later files do not count as outputs.
func NoteInterruption() {
	if !Exists(interruptionFile) {
		_ = os.WriteFile(interruptionFile, nil, 0o644) // otherwise the run counts as killed
	}
}

func (s *Sources) names() []string { return lists.SortedKeys(s.files) }

// Digests returns the version of the sources with which the run started. A version maps each source's path to its
// digest.
func (s *Sources) Digests() map[string]string {
	digests := map[string]string{}
	for name, file := range s.files {
		digests[name] = file.digest
	}
	return digests
}

// Under returns the sources for a comparison with those of an experiment that has the given terms.
func (s *Sources) Under(terms Terms) *Sources {
	if terms.CodeExtensions == nil || slices.Equal(terms.CodeExtensions, s.code) {
		return s
	}
	return &Sources{project: s.project, files: s.files, outputs: s.outputs, code: terms.CodeExtensions}
}

// FirstChangedFile names a file in which the sources differ from an earlier version, or returns "".
func (s *Sources) FirstChangedFile(earlier map[string]string) string {
	// Look first for a file that was edited or removed, and then for one that was added. Any edit counts, but a removal
	// or an addition only if the code could notice it.
	folders := map[string]bool{} // those that had sources
	for _, name := range lists.SortedKeys(earlier) {
		folders[filepath.Dir(name)] = true
		isRemoved := s.files[name] == nil && !s.isFilledOutput(name) && !isNeverSource(name) // a stored version may list it
		if s.isEdited(name, earlier) || (isRemoved && s.mayBeRead(name, folders)) {
			return name
		}
	}

	added, _ := lists.First(s.names(), func(name string) bool {
		_, existed := earlier[name]
		return !existed && s.mayBeRead(name, folders)
	})
	return added
}

// LikeliestEdit is like FirstChangedFile, for a report. It prefers code, and passes over the files that no code seems to read,
// such as exported labels.
func (s *Sources) LikeliestEdit(earlier map[string]string) string {
	names := lists.SortedKeys(earlier)
	if code, found := lists.First(names, func(name string) bool { return isCode(name) && s.isEdited(name, earlier) }); found {
		return code
	}

	readable := maps.Clone(earlier)
	for _, name := range names {
		if filepath.Dir(name) == "." && !s.mayBeRead(name, nil /* folders */) {
			delete(readable, name)
		}
	}
	return s.FirstChangedFile(readable)
}

// isEdited reports whether a source has other content than in an earlier version.
func (s *Sources) isEdited(name string, earlier map[string]string) bool {
	file, isSource := s.files[name]
	return isSource && file.digest != earlier[name]
}

// isFilledOutput reports whether a file is an output that is not known to be empty. A source that has become one does
// not count as removed.
func (s *Sources) isFilledOutput(name string) bool {
	recorded, isOutput := s.outputs.Stamps[name]
	return isOutput && (recorded.Size != 0 || recorded == anyStamp)
}

// mayBeRead reports whether unchanged code could notice that a file was added or removed. If it could not, as for
// notes, exports and saved results, the change starts no new campaigns. folders are those that had sources.
func (s *Sources) mayBeRead(name string, folders map[string]bool) bool {
	if isCodeWith(name, s.code) || hasExtension(name, configExtensions) || s.Mentions(filepath.Base(name)) {
		return true
	}

	// Code may also find the file by a pattern such as *.csv, or by listing its folder.
	dir := filepath.Dir(name)
	if dir == "." {
		return filepath.Ext(name) != "" && s.Mentions("*"+filepath.Ext(name))
	}
	// Code names the folder data as the start of a path or at the end of a string: data/x, "data" or 'data'.
	top, _, _ := strings.Cut(dir, "/")
	return folders[dir] || slices.ContainsFunc([]string{top + "/", top + `"`, top + "'"}, s.Mentions)
}

// Mentions reports whether a text occurs in the project's commands, code or configuration, or in the environment.
func (s *Sources) Mentions(text string) bool {
	if s.text == "" {
		texts := append(os.Environ(), s.project.commandLines())
		for name, file := range s.files {
			if file.Size <= maxRead && (isCodeWith(name, s.code) || hasExtension(name, configExtensions)) {
				content, _ := os.ReadFile(name) // a file that cannot be read mentions nothing
				texts = append(texts, string(content))
			}
		}
		s.text = strings.Join(texts, "\n")
	}
	return strings.Contains(s.text, text)
}

// refreshStamps updates the sources' stamps, and returns those that were written or removed since the last call.
func (s *Sources) refreshStamps() (names []string) {
	for name, file := range s.files {
		info, _ := os.Stat(name) // nil for a removed file
		if now := stampOf(info); now != file.Stamp {
			file.Stamp = now
			names = append(names, name)
		}
	}
	return names
}

// AfterSetup makes outputs of the files that the setup has written. It first drops the sources that were rewritten,
// except code, and then records every file that is neither a source nor an output yet.
func (s *Sources) AfterSetup() {
	for _, name := range s.refreshStamps() {
		if !isCode(name) {
			delete(s.files, name)
		}
	}
	for name, info := range s.project.listFiles() {
		if _, wasOutput := s.outputs.Stamps[name]; !wasOutput && s.files[name] == nil {
			s.outputs.Stamps[name] = stampOf(info)
		}
	}
}

// BeforeJob returns the last stamps that were seen, for AfterJob. Jobs may overlap, so each keeps its own.
func (s *Sources) BeforeJob() map[string]Stamp {
	s.lastJob = time.Now()
	stamps := map[string]Stamp{}
	for name, file := range s.files {
		stamps[name] = file.Stamp
	}
	for name, file := range s.appeared {
		stamps[name] = file.Stamp
	}
	return stamps
}

// AfterJob notes which sources were written during a training job.
func (s *Sources) AfterJob(before map[string]Stamp) {
	s.jobs++
	s.refreshStamps()
	for name, file := range s.files {
		if file.Stamp != before[name] {
			file.writes++
		}
	}

	// Count the jobs that wrote each new configuration file. A file that some job did not write may be the user's.
	for name, info := range s.project.listFiles() {
		_, wasOutput := s.outputs.Stamps[name]
		isConfig := hasExtension(name, configExtensions) || filepath.Ext(name) == ".json"
		isNew := s.files[name] == nil && !wasOutput
		file := s.appeared[name]
		isWritten := before[name] != stampOf(info) // a file that had not appeared yet has a zero stamp
		if isNew && isConfig && isWritten && s.Mentions(name) {
			s.appeared[name] = source{Stamp: stampOf(info), writes: file.writes + 1}
		}
	}
}

// isWrittenByJobs reports whether a file that existed before the run has turned out to be an output: every job wrote
// it, or it is named after an arm and another arm's was written too, as with hone.json and control.json. A person's
// edit falls into the jobs that are running, so those alone prove nothing.
func (s *Sources) isWrittenByJobs(name string) bool {
	file := s.files[name]
	if isCode(name) || file.writes == 0 {
		return false
	}
	common := s.project.withoutArms(name)
	isPerArm := common != name && slices.ContainsFunc(s.names(), func(other string) bool {
		return other != name && s.files[other].writes > 0 && s.project.withoutArms(other) == common
	})
	return isPerArm || (file.writes == s.jobs && s.jobs > max(1, s.Parallel))
}

// AppearedDuringJobs names a new file that may be a person's configuration, because not every job wrote it, or
// returns "". The file still counts as an output.
func (s *Sources) AppearedDuringJobs() string {
	name, _ := lists.First(lists.SortedKeys(s.appeared), func(name string) bool {
		return s.appeared[name].writes < s.jobs
	})
	return name
}

// EditedCode names a program or document that has changed since the run started, or returns "".
func (s *Sources) EditedCode() string {
	name, _ := lists.First(s.names(), func(name string) bool {
		return isCode(name) && digestOf(name) != s.files[name].digest
	})
	return name
}

// ForgetUnreadEdits forgets the edits of files that were added since the given version and that nothing reads, such as
// a table of labels that a person fills in, so that EditedDuringJobs ignores them. It covers only the project's top
// folder.
func (s *Sources) ForgetUnreadEdits(version map[string]string) {
	for name, file := range s.files {
		_, existed := version[name]
		if !existed && filepath.Dir(name) == "." && !s.mayBeRead(name, nil) {
			file.writes = 0
		}
	}
}

// EditedDuringJobs names a source of any kind that changed during this run's training jobs, or returns "".
func (s *Sources) EditedDuringJobs() string {
	name, _ := lists.First(s.names(), func(name string) bool {
		file := s.files[name]
		return file.writes > 0 && !s.isWrittenByJobs(name) && digestOf(name) != file.digest
	})
	return name
}

// Close records the run's outputs. Later calls do nothing.
func (s *Sources) Close() error {
	if s.outputs.Running == nil {
		return nil
	}
	s.outputs.Running = nil
	s.outputs.Runs = withEnd(s.outputs.Runs, time.Now().UnixNano())

	// Record the final stamp of every file that is not a source, or that the jobs have shown to be an output.
	for name, info := range s.project.listFiles() {
		_, isSource := s.files[name]
		recorded, wasOutput := s.outputs.Stamps[name]
		isStream := wasOutput && recorded == anyStamp
		if !isStream && !s.userEdits[name] && (!isSource || s.isWrittenByJobs(name)) {
			s.outputs.Stamps[name] = stampOf(info)
		}
	}
	return WriteState(outputsFile, s.outputs)
}

// MatchesFingerprint reports whether the sources have a fingerprint of an earlier release, and those that it does not
// cover are no newer than it.
func (s *Sources) MatchesFingerprint(fingerprint string, recorded time.Time) bool {
	digest := sha256.New()
	for _, name := range lists.SortedKeys(s.files) {
		file := s.files[name]
		isCovered := filepath.Ext(name) == ".py" || (filepath.Dir(name) == "." && isCodeWith(name, firstCodeExtensions))
		if isCovered {
			fmt.Fprintf(digest, "%q %s\n", name, file.digest)
		} else if file.Modified > recorded.UnixNano() {
			return false
		}
	}
	return hex.EncodeToString(digest.Sum(nil)) == fingerprint
}

// TrainingPaths returns the files and folders that the training job names.
func (s *Sources) TrainingPaths() []string { return readProgram(s.project.Train, s.names()).paths() }

// SetupUsesHone reports whether the setup names Hone's command, package or server.
func (s *Sources) SetupUsesHone() bool {
	words := word.FindAllString(readProgram(s.project.Setup, s.names()).text, -1)
	return slices.Contains(words, "hone") || slices.Contains(words, "HONE_SERVER")
}
