package project

import (
	"fmt"
	"slices"
	"strings"

	"hone/api/code"
	"hone/internal/filetree"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// This file tells the user which files are sent to a fleet, which stay, and why.

// reason is why a file is sent, or why it stays.
type reason struct {
	text   string
	isSent bool
	// remedy helps a generator that needs the file.
	remedy string
}

const listUnderInputs = "To send a file, list its own path under inputs in hone.yaml"

var (
	asDeclared   = &reason{text: "listed under inputs", isSent: true}
	asNamed      = &reason{text: "named by the generator", isSent: true}
	asInstalled  = &reason{text: "used by install", isSent: true}
	asReachable  = &reason{text: "the generator could find them", isSent: true}
	asIncidental = &reason{text: "in the project, and not under ignore", isSent: true}

	asCredential = &reason{
		text: "credentials",
		remedy: "If a text has no secret, list its own path under inputs in hone.yaml. " +
			"Otherwise move its settings into another file, and put secrets into the workers' environment",
	}
	asLikelyCredential = &reason{text: "likely credentials", remedy: listUnderInputs}
	asTestData         = &reason{text: "test data", remedy: "Give the generator other data"}
	asImported         = &reason{text: "imported as test data", remedy: listUnderInputs}
	asCopyOfTests      = &reason{text: "copies of test data", remedy: listUnderInputs}
	asOutput           = &reason{text: "written during a run", remedy: listUnderInputs}
	asUnnamedTable     = &reason{text: "tables and documents that the generator does not name", remedy: listUnderInputs}
	asOwnCopy          = &reason{text: "ignored by Git or outside the project, so each worker needs a copy"}
	asTrainers         = &reason{text: "used only by the trainer or a gate"}
	asDocument         = &reason{text: "Hone's documents"}
	asIgnored          = &reason{text: "listed under ignore", remedy: "If it does, remove them from that key"}
	asIgnoredByGit     = &reason{text: "ignored by Git"}
	asOutside          = &reason{text: "outside the project"}
	asUnnamedData      = &reason{text: "models, archives and exports that the generator does not name"}
	asUnsearched       = &reason{text: "without inputs, or too large to search"}
	asToolState        = &reason{text: "environments, and Hone's reports and data"}
	asScratch          = &reason{text: "logs, READMEs and the files of tools", remedy: listUnderInputs}

	// withholdingReasons are those that a run mentions when it sends files.
	withholdingReasons = []*reason{asCredential, asLikelyCredential, asTestData, asImported, asCopyOfTests, asOutput}
	// allReasons is in the order of a listing.
	allReasons = slices.Concat(
		[]*reason{asDeclared, asNamed, asInstalled, asReachable, asIncidental},
		withholdingReasons,
		[]*reason{asOwnCopy, asTrainers, asDocument, asIgnored, asIgnoredByGit, asOutside},
		[]*reason{asUnnamedTable, asUnnamedData, asUnsearched, asToolState, asScratch})
)

// decision is what happens to one file.
type decision struct {
	*reason
	// Of a file that stays, isNeeded says that the generator names it, and isCompared that a worker must have a copy.
	isNeeded, isCompared bool
}

// FileGroup has the files that are sent, or that stay, for one reason.
type FileGroup struct {
	IsSent bool   `json:"sent"`
	Reason string `json:"reason"`
	// Paths has every file that is sent. Among those that stay, a folder with a slash stands for all its files.
	Paths []string `json:"paths"`
	// Needed has the files that stay although the generator names them.
	Needed []string `json:"needed,omitempty"`

	reason *reason
	// brief is Paths, with a folder in place of all its files.
	brief []string
}

// Selection divides a project's files into those that workers get and those that stay.
type Selection struct {
	Manifest *code.Manifest
	Groups   []FileGroup
}

func newSelection(m *code.Manifest, decisions map[string]decision) *Selection {
	// A folder has a reason if all its files have that one.
	reasonOf := map[string]*reason{}
	for name, d := range decisions {
		for _, dir := range parentsOf(name) {
			if other, isKnown := reasonOf[dir]; !isKnown {
				reasonOf[dir] = d.reason
			} else if other != d.reason {
				reasonOf[dir] = nil
			}
		}
	}
	shorten := func(name string) string {
		for _, dir := range slices.Backward(parentsOf(name)) {
			if reasonOf[dir] != nil && !strings.HasPrefix(dir, "/") {
				return dir + "/"
			}
		}
		if filetree.IsDir(name) {
			return name + "/"
		}
		return name
	}

	s := &Selection{Manifest: m}
	names := lists.SortedKeys(decisions)
	for _, r := range allReasons {
		g := FileGroup{IsSent: r.isSent, Reason: r.text, reason: r}
		g.Paths = lists.Filter(names, func(name string) bool { return decisions[name].reason == r })
		g.Needed = lists.Filter(g.Paths, func(name string) bool { return decisions[name].isNeeded })
		g.brief = slices.Compact(lists.Map(g.Paths, shorten))
		if !g.IsSent {
			g.Paths = g.brief
		}
		if len(g.Paths) > 0 {
			s.Groups = append(s.Groups, g)
		}
	}
	return s
}

func listPaths(paths []string, limit int) string {
	return humanize.Printable(humanize.List(humanize.Abbreviate(paths, limit)))
}

// Describe lists all groups.
func (s *Selection) Describe() string {
	const maxPaths = 20
	sent := []string{fmt.Sprintf("If a fleet's worker needs them, a run would send %s:", code.Measure(s.Manifest.Sent()))}
	staying := []string{"These would stay on this machine:"}
	for _, g := range s.Groups {
		paths := g.Paths
		if len(paths) > maxPaths {
			paths = g.brief
		}
		line := fmt.Sprintf("   %s: %s", g.Reason, listPaths(paths, maxPaths))
		if g.IsSent {
			sent = append(sent, line)
		} else {
			staying = append(staying, line)
		}
	}
	return strings.Join(append(sent, staying...), "\n")
}

// Withheld names the credentials, test data and outputs that stay, or returns "".
func (s *Selection) Withheld() string {
	groups := lists.Filter(s.Groups, func(g FileGroup) bool { return slices.Contains(withholdingReasons, g.reason) })
	return humanize.List(lists.Map(groups, func(g FileGroup) string { return listPaths(g.brief, 4) }))
}

// Adopt stops the warnings of files that the manifest of a continued experiment has.
func (s *Selection) Adopt(m *code.Manifest) {
	isSent := lists.Set(lists.Map(m.Sent(), func(f code.InputFile) string { return f.Path }))
	for i := range s.Groups {
		s.Groups[i].Needed = slices.DeleteFunc(s.Groups[i].Needed, func(name string) bool { return isSent[name] })
	}
}

// Warnings names the files that stay although the generator may need them.
func (s *Selection) Warnings() []string {
	groups := lists.Filter(s.Groups, func(g FileGroup) bool { return len(g.Needed) > 0 })
	return lists.Map(groups, func(g FileGroup) string {
		return fmt.Sprintf("A fleet's workers do not get %s (%s), which the generator may read, "+
			"so their samples may differ. %s.", listPaths(g.Needed, 4), g.Reason, g.reason.remedy)
	})
}
