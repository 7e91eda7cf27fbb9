package promotion

import (
	"fmt"
	"slices"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop/monitoring"
)

// siteProblems names the sites that were dark on the last night that has read the camera's folder.
func (s *Standing) siteProblems(name string) []Problem {
	for _, n := range slices.Backward(s.Nights) {
		if n.Photographs != nil {
			return lists.Map(n.Photographs.DarkSites, func(site api.DarkSite) Problem { return siteProblem(name, site) })
		}
		if IsDecided(n) { // the project has no such folder any more
			break
		}
	}
	return nil
}

func siteProblem(name string, site api.DarkSite) Problem {
	key := "silent"
	format := "In the loop %s, the site %s has sent no new photograph since the night of %s. Check its camera and its folder."
	if site.IsDim {
		key = "dim"
		format = "In the loop %s, the photographs of the site %s have been much darker than usual since the night of %s. " +
			"Check its light and its lens."
	}
	return Problem{
		Key:     key + monitoring.SourceKey(site.CapturedBy),
		Summary: fmt.Sprintf(format, name, humanize.Printable(site.CapturedBy), site.Since),
		Command: "hone night --check",
	}
}
