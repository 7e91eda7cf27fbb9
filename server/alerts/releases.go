package alerts

import (
	"context"
	"fmt"
	"strings"
	"time"

	"hone/api"
	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop/space"
)

// Releases returns the source of api.RuleRelease (C54). compare is the coordinator's method Releases.
func Releases(compare func(context.Context, *state.Campaign) ([]space.Release, error)) Source {
	list := func(s *state.State, _ time.Time) (subjects []Subject) {
		campaigns := s.Campaigns()
		trials := map[string][]state.CampaignState{}
		for _, c := range campaigns {
			if leader.IsReleaseTrial(&c) {
				trials[c.From.Name] = append(trials[c.From.Name], c.State)
			}
		}

		for _, c := range campaigns {
			name := c.Campaign.Name
			if len(trials[name]) == 0 && len(leader.RecordedReleases(s, &c)) == 0 {
				continue
			}

			seals := 0
			for _, from := range c.Campaign.LearnFrom {
				line, _ := s.ModelLine(from.ModelLine)
				seals += len(line.Sealed)
			}
			subjects = append(subjects, Subject{
				Name:     name,
				Revision: fmt.Sprint(c.Round, c.Version, c.LastRevoke, trials[name], seals),
				Title:    "the generator of campaign " + name,
				Space:    c.Campaign.Space,
				Find: func(ctx context.Context) ([]state.Alert, error) {
					releases, err := compare(ctx, &c)
					faulty := lists.Filter(releases, func(r space.Release) bool { return len(r.Faults()) > 0 })
					return lists.Map(faulty, func(r space.Release) state.Alert { return releaseAlert(&c, &r) }), err
				},
			})
		}
		return subjects
	}
	return Source{Name: "release", Subjects: whenChanged(list)}
}

func releaseAlert(c *state.Campaign, r *space.Release) state.Alert {
	name := c.Campaign.Name
	generator := humanize.ShellQuote(r.Generator)
	faults := r.Faults()
	texts := lists.Map(faults, func(f space.ReleaseFinding) string { return f.Text })
	return state.Alert{
		Key:      r.Generator,
		Rule:     api.RuleRelease,
		Space:    c.Campaign.Space,
		Campaign: name,
		Slice:    describe(faults[0].Where),
		Command:  fmt.Sprintf("hone sample withdraw --generator %s --only %s", generator, name),
		Summary: fmt.Sprintf("The generator %s of campaign %s may be faulty, compared with %s: %s. "+
			"The outcomes on those samples do not steer. Replace that version on the workers, and withdraw its samples. "+
			"If the change is intended, run: hone campaign set %s trust=%s",
			r.Generator, name, r.Previous, strings.Join(humanize.Abbreviate(texts, maxListed), "; "), name, generator),
	}
}
