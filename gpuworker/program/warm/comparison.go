package warm

import (
	"cmp"
	"maps"
	"os"
	"regexp"
	"strings"
	"time"

	"hone/gpuworker/program/timestamps"
	"hone/internal/filetree"
	"hone/internal/lists"
	"hone/internal/rescue"
)

// networkCommand matches a client that a generator's command calls itself. network.py finds those of a script.
var networkCommand = regexp.MustCompile(`\b(curl|wget)\s`)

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
	if len(r.imports) == 0 {
		return cmp.Or(r.whyCold, noLibrary)
	}
	if networkCommand.MatchString(c.Script) {
		return mayCostMoney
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
	warm, err := s.execute(c, slot, repeated, cold.elapsed)
	if err != nil {
		return "", err
	}

	switch name := firstDifference(kept, c.Dir); {
	case warm.obstacle != "":
		obstacle = warm.obstacle
	case warm.HasFailed || !warm.wasForked:
		obstacle = cmp.Or(warm.whyCold, failsWarm)
	case name != "":
		obstacle = differIn(name)
	}

	if err := filetree.RemoveAll(c.Dir); err != nil {
		return "", err
	}
	return obstacle, os.Rename(kept, c.Dir)
}

// firstDifference names a file that two folders do not both have with the same bytes, or returns "".
func firstDifference(oneDir, otherDir string) string {
	one := filesBelow(oneDir)
	other := filesBelow(otherDir)
	names := maps.Clone(one)
	maps.Copy(names, other)

	name, _ := lists.First(lists.SortedKeys(names), func(name string) bool {
		return !filetree.HaveEqualContent(one[name], other[name])
	})
	return name
}

// filesBelow returns the paths of a call's files, by their names without the time of the call.
func filesBelow(dir string) map[string]string {
	files := rescue.Below(dir)
	names := lists.SortedKeys(files)
	renamed := map[string]string{}
	for i, name := range timestamps.Remove(names, time.Now()) {
		renamed[name] = files[names[i]]
	}
	return renamed
}
