package warm

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"hone/internal/filetree"
	"hone/internal/lists"
	"hone/internal/rescue"
)

// graphicsModules bind a process to a GPU or a display, in ways that the server cannot always see.
var graphicsModules = []string{"bpy", "OpenGL"}

// compare repeats a successful cold call warm, if that is needed and safe.
func (s *Starter) compare(c *Call, slot *slot, cold execution) error {
	if len(rescue.Below(c.Dir)) == 0 { // a declined sample shows nothing
		return nil
	}
	if obstacle := knownObstacle(c, cold.report); obstacle != "" {
		s.stayCold(seeded, obstacle)
		return nil
	}
	if !s.beginComparison(c, cold.report) {
		return nil
	}

	obstacle, err := s.repeat(c, slot, cold)
	if obstacle != "" {
		s.stayCold(seeded, obstacle)
	}
	s.endComparison(c, err == nil && obstacle == "")
	return err
}

// knownObstacle returns the reason against warm calls that a cold call shows, or "".
func knownObstacle(c *Call, r *report) string {
	if !r.hasLibrary {
		return noLibrary
	}
	for _, module := range graphicsModules {
		if slices.Contains(r.imports, module) {
			return "it imports " + module + ", which cannot be forked safely"
		}
	}
	for _, file := range c.Edited {
		if strings.Contains(file.Path, "-packages/") {
			return "an edit changes the installed file " + file.Path
		}
	}
	return r.obstacle
}

// repeat runs a call again in the same folder, whose path may be in its files, and then restores the cold result.
func (s *Starter) repeat(c *Call, slot *slot, cold execution) (obstacle string, _ error) {
	kept := c.Dir + ".cold"
	if err := os.Rename(c.Dir, kept); err != nil {
		return "", err
	}
	warm, err := s.execute(c, slot, forked, cold.elapsed)
	if err != nil {
		return "", err
	}

	switch name := firstDifference(kept, c.Dir); {
	case warm.obstacle != "":
		obstacle = warm.obstacle
	case warm.HasFailed || !warm.wasForked:
		obstacle = failsWarm
	case name != "":
		obstacle = fmt.Sprintf("a warm and a cold call with the same seed differ in %s", name)
	}

	if err := filetree.RemoveAll(c.Dir); err != nil {
		return "", err
	}
	return obstacle, os.Rename(kept, c.Dir)
}

// firstDifference names a file that two folders do not both have with the same bytes, or returns "".
func firstDifference(oneDir, otherDir string) string {
	one := rescue.Below(oneDir)
	other := rescue.Below(otherDir)
	names := maps.Clone(one)
	maps.Copy(names, other)

	name, _ := lists.First(lists.SortedKeys(names), func(name string) bool {
		return !filetree.HaveEqualContent(one[name], other[name])
	})
	return name
}
