package project

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"hone/gpuworker/program/placeholder"
	"hone/internal/lists"
	"hone/loop"
)

// BeforeCommand returns the key before if it is a command, and otherwise "".
func (p *Project) BeforeCommand() string {
	if !strings.Contains(p.Before, "{dir}") {
		return ""
	}
	return p.Before
}

// BeforeFolder returns the key before if it is a folder, and otherwise "".
func (p *Project) BeforeFolder() string {
	if p.Before == "" || p.BeforeCommand() != "" {
		return ""
	}
	return filepath.Clean(p.Before)
}

// checkBefore validates the key before. The setup may yet create its files.
func (p *Project) checkBefore() error {
	switch {
	case p.BeforeCommand() == "":
		return nil
	case p.BaseCampaign.ByMoney:
		return errors.New("before: a command needs a number for {count}; give the campaign samples, or name a folder")
	}

	command := placeholder.Parse(p.Before)
	if command.PerUnit() || !command.Passes("dir") {
		return errors.New("before: the command gets no scenarios; pass it {dir} and {count} as arguments")
	}
	dir, _ := filepath.Abs(StateDir) // the project has been opened there
	if _, err := command.CheckSpace(&loop.Space{}, dir); err != nil {
		return fmt.Errorf("before: it runs with your own settings, and gets no factors: %w", err)
	}
	return nil
}

// BeforeDigests identifies the folder of the key before, or the files that its command names.
func (s *Sources) BeforeDigests() map[string]string {
	p := s.project
	paths := []string{p.BeforeFolder()}
	if command := p.BeforeCommand(); command != "" {
		// Its samples are not generated again as a check, so follow a wrapper into other languages too.
		program := s.readGenerator(command, slices.Concat(codeExtensions, configExtensions, []string{".json"})...)
		paths = append(lists.SortedKeys(program.files), program.paths()...)
	}

	digests := map[string]string{}
	budget := maxHashedBytes
	for _, path := range paths {
		addDataDigest(digests, path, p.ignoresNamed, &budget)
	}
	return digests
}

// HasBeforeChanged reports whether a file that the key before names differs from earlier results of [Sources.Digests]
// and [Sources.DataDigests].
func (s *Sources) HasBeforeChanged(files, data map[string]string) bool {
	named := s.BeforeDigests()
	isEdited := func(name string) bool { return named[name] != "" && files[name] != s.files[name].digest }
	return slices.ContainsFunc(s.names(), isEdited) || FirstEdited(named, data) != ""
}
