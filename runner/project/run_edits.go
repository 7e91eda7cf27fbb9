package project

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"hone/gpuworker/program/isolation"
	"hone/gpuworker/program/placeholder"
	"hone/internal/lists"
)

// This file tells the user's changes during a run from the output of its programs. A file does not say who wrote it:
// only the calls of a script are recorded, so the others are judged by which program names them.

// callsFile has the stamps of the files that a script's calls have written. Package isolation writes it.
const callsFile = StateDir + "/generator-files.json"

// RecordsCalls reports whether [WrittenByCallsTest] knows all that the generator writes into the project.
func (p *Project) RecordsCalls() bool {
	command, err := placeholder.ParseGenerator(p.GeneratorCommand())
	return err == nil && isIsolated(command)
}

// isIsolated reports whether a command is a script whose calls run in a private view of the project.
func isIsolated(command *placeholder.Command) bool {
	isScript := command.PerUnit() || command.Passes("dir")
	return isScript && os.Getenv(isolation.Variable) != "off"
}

// WrittenByCallsTest returns a function that reports whether the generator's calls were the last to write a file.
func WrittenByCallsTest() func(name string) bool {
	var stamps map[string]Stamp
	_ = new(Project).ReadState(callsFile, &stamps) // without the record, the files are the user's
	return func(name string) bool {
		if len(stamps) == 0 {
			return false
		}
		info, err := os.Stat(name)
		return err == nil && stamps[resolve(name)] == stampOf(info)
	}
}

// authorship has the evidence for who has changed a file.
type authorship struct {
	*GeneratorInputs
	// explicit and ofJobs have the paths that the generator and the jobs name, including those that are new.
	explicit, ofJobs pathSet
	jobWords         vocabulary
	reach            *reach
	// inputKinds has the result of kindOf for each input that is unchanged.
	inputKinds map[string]bool
}

// kindOf identifies the files of one type in one folder.
func kindOf(name string) string { return filepath.Join(filepath.Dir(name), "*"+filepath.Ext(name)) }

// Close records the files that the run has written, and names an input that was edited during the run, if any. What the
// user has added or edited is an input of the next run.
func (in *GeneratorInputs) Close() (edited string, _ error) {
	files := in.list()
	changed := pathSet{}
	for name, info := range files {
		before, existed := in.Files[name]
		isUnchanged := existed && (before.Stamp == stampOf(info) || before.Digest == digestOf(name))
		if !isUnchanged && in.written[name] != stampOf(info) {
			changed[name] = true
		}
	}
	if len(changed) == 0 {
		return "", WriteState(writtenFilesFile, in.written)
	}

	a := in.readAuthorship(changed)
	isOfCalls := WrittenByCallsTest()
	for name := range changed {
		_, existed := in.Files[name]
		isNamedInput := existed && in.ofGenerator.covers(name)
		if a.isOutput(name, files[name]) || (isOfCalls(name) && !isNamedInput && in.sources.files[name] == nil) {
			in.written[name] = stampOf(files[name])
			continue
		}

		if isNamedInput || (in.sources.files[name] != nil && !in.isExempt(name)) {
			edited = max(edited, name)
		}
		mayBeOfCalls := isOfCalls(name) || (in.sources.HasUnrecordedCalls && !isCode(name))
		if filepath.IsLocal(name) && !mayBeOfCalls && !a.isNamedByJobs(name) {
			in.sources.userEdits[name] = true
		}
	}
	return edited, WriteState(writtenFilesFile, in.written)
}

func (in *GeneratorInputs) readAuthorship(changed pathSet) *authorship {
	p := in.sources.project
	a := &authorship{
		GeneratorInputs: in,
		explicit:        in.explicitPaths(nil),
		ofJobs:          lists.Set(in.training.explicitPaths()),
		jobWords:        vocabularyOf(strings.Join(append(p.ArmNames(), p.BaseCampaign.Name, "seed", in.training.text), " ")),
		reach:           in.readReach(),
		inputKinds:      map[string]bool{},
	}
	for name := range in.Files {
		if !changed[name] && !in.isExempt(name) && !in.isTrainingData(name, a.explicit) {
			a.inputKinds[kindOf(name)] = true
		}
	}
	return a
}

// isOutput reports whether a file that changed during the run is a program's output rather than the user's.
func (a *authorship) isOutput(name string, info fs.FileInfo) bool {
	_, existed := a.Files[name]
	_, wasWritten := a.written[name]
	switch {
	case wasWritten:
		return true
	case !existed:
		return !a.isAddedInput(name)
	case a.sources.files[name] != nil:
		return a.sources.isWrittenByJobs(name)
	case a.ofGenerator.covers(name):
		return isCheckpoint(name) && a.ofTraining.covers(name)
	}

	// A trainer's library writes files that no code names, but it does so in every job.
	precedesLastJob := info.ModTime().Before(a.sources.lastJob) && a.sources.project.withoutArms(name) == name
	isUsers := precedesLastJob || a.isAmongInputs(name)
	return !isUsers || a.isNamedByJobs(name) || a.isExempt(name) || isCheckpoint(name)
}

// isAddedInput reports whether a new file lies where the generator looks for its inputs, and no job accounts for it.
func (a *authorship) isAddedInput(name string) bool {
	isUnrecorded := a.sources.HasUnrecordedCalls || !filepath.IsLocal(name)
	switch {
	case a.isNamedByJobs(name):
		return false
	case isCheckpoint(name): // it may be a model, a download or a cache
		return a.explicit.covers(name) && a.isAmongInputs(name) && !a.ofJobs.covers(name) && !isUnrecorded
	case a.isAmongInputs(name):
		return true
	case isUnrecorded:
		return false
	}

	closest, _ := lists.First(append([]string{name}, parentsOf(name)...), func(path string) bool {
		return a.explicit[path] || a.ofJobs[path]
	})
	return a.explicit[closest] && !a.ofJobs[closest]
}

// isAmongInputs reports whether a file's folder has inputs of its type. The project's own has files of all purposes.
func (a *authorship) isAmongInputs(name string) bool {
	isPlausible := filepath.Dir(name) != "." || hasExtension(name, codeExtensions) || a.reach.mentions(name)
	return isPlausible && a.inputKinds[kindOf(name)]
}

// isNamedByJobs reports whether a job names a file, or could compose its whole path.
func (a *authorship) isNamedByJobs(name string) bool {
	return a.ofJobs[name] || a.jobWords.canSpell(name)
}

// UsedDataDigests is like [Sources.DataDigests] at the end of a run. The data that the user has changed meanwhile get
// a digest that no later version has.
func (s *Sources) UsedDataDigests() map[string]string {
	digests := s.DataDigests()
	for name := range s.userEdits {
		for _, path := range append(parentsOf(name), name) {
			if digests[path] != "" && s.files[name] == nil { // a source has its own digest, and its edit can be undone
				digests[path] = "edited during the run"
			}
		}
	}
	return digests
}
