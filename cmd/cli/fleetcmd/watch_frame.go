package fleetcmd

import (
	"bytes"
	"fmt"
	"strings"
	"time"

	"github.com/jedib0t/go-pretty/v6/text"

	"hone/api"
	"hone/cmd/cli/campaigncmd"
	"hone/cmd/cli/cmdutil"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop/sample"
)

// frame is the live view as lines, before they are cropped to the terminal. Each part begins with its header.
type frame struct{ parts [][]string }

func (f *frame) add(text string) {
	f.parts = append(f.parts, strings.Split(strings.TrimRight(text, "\n"), "\n"))
}

// watchedBoosts is how many boosts of each campaign are shown. A boost is a slice that a round gives extra samples.
const watchedBoosts = 3

// frame lays out the view in parts: the server's status, the campaigns, the workers, and each campaign's boosts.
// colourLine relies on that order.
func (v *liveView) frame() *frame {
	var f frame
	s := &v.Status
	head := fmt.Sprintf("Hone %s at %s, %s for %s   %s", s.Version, v.client.Servers, s.Role,
		time.Duration(s.UptimeSeconds)*time.Second, v.At.UTC().Format(cmdutil.ClockLayout))
	// Sequence numbers the server's latest change, and ViewSequence the latest that SQL queries see.
	if lag := s.Sequence - min(s.Sequence, s.ViewSequence); lag > 0 {
		head += fmt.Sprintf("   queries are %s changes behind", humanize.Thousands(lag))
	}
	if v.Trouble != "" { // an error has left the data stale
		head += "\nOLD: " + humanize.Printable(v.Trouble)
	}

	f.add(head)
	f.add(v.campaignRows())
	f.add(v.workerRows())

	for _, c := range v.Campaigns {
		if boosts := v.boostRows(&c); boosts != "" {
			f.add(boosts)
		}
	}
	return &f
}

func (v *liveView) campaignRows() string {
	if len(v.Campaigns) == 0 {
		return "no campaign yet: hone campaign create FILE"
	}

	var baselines campaigncmd.Baselines // empty, because the view refreshes too often for a query
	var b bytes.Buffer
	header := []string{"CAMPAIGN", "STATE", "ROUND", "", "COMMITTED", "REQUESTED", "PER SECOND", "LEFT", "REJECTED"}
	cmdutil.WriteList(&b, header, v.Campaigns, func(c api.Campaign) []string {
		rate := v.campaigns[c.Name].rate()
		committed, requested := baselines.Counts(api.CampaignSummary{
			Name: c.Name, Membership: c.Membership, Committed: c.Committed, Requested: c.Requested,
		})
		return cmdutil.Row(c.Name, humanize.CampaignState(c.State, c.Halt),
			cmdutil.RoundOf(c.Round, c.Rounds), bar(c.Committed, c.Requested),
			committed, requested, perSecond(rate), timeLeft(&c, rate), rejectedShare(c.Rejected, c.Committed))
	})

	for _, c := range v.Campaigns {
		if c.Waiting != "" {
			fmt.Fprintf(&b, "%s waits for %s\n", humanize.Printable(c.Name), humanize.Printable(c.Waiting))
		}
	}
	if omitted := len(v.Status.Campaigns) - len(v.Campaigns); omitted > 0 {
		fmt.Fprintf(&b, "and %d more that have ended\n", omitted)
	}
	return b.String()
}

func (v *liveView) workerRows() string {
	if len(v.Status.Workers) == 0 {
		return "no worker is connected: hone work"
	}

	var b bytes.Buffer
	cmdutil.WriteList(&b, []string{"WORKER", "TYPE", "BUSY", "PER SECOND", "COMMITTED", "REJECTED", "GENERATORS"},
		v.Status.Workers, func(w api.Worker) []string {
			return cmdutil.Row(w.Name, w.Type, fmt.Sprintf("%d of %d", w.Busy, w.Slots),
				perSecond(v.workers[w.Name].rate()),
				w.Committed, rejectedShare(w.Rejected, w.Committed), strings.Join(w.Generators, " "))
		})
	writeWorkerStatuses(&b, v.Status.Workers)
	return b.String()
}

// boostRows formats the largest boosts of a campaign's latest round.
func (v *liveView) boostRows(c *api.Campaign) string {
	round, ok := v.latest[c.Name]
	if !ok || round.Decision == nil {
		return ""
	}

	boosts := lists.Filter(round.Decision.Components, func(boost api.Component) bool {
		return boost.Domain == sample.Train.String() && boost.Reason != nil
	})
	if len(boosts) == 0 {
		return ""
	}

	lists.SortByDescending(boosts, func(c api.Component) float64 { return c.Share })
	var b strings.Builder
	fmt.Fprintf(&b, "%s, ROUND %d: %d BOOSTS\n", c.Name, round.Round, len(boosts))
	for _, boost := range lists.Head(boosts, watchedBoosts) {
		fmt.Fprintf(&b, "%6s  %s: %s\n",
			humanize.Percent(boost.Share), humanize.Printable(boost.Name), humanize.Printable(boost.Reason.Sentence))
	}
	return b.String()
}

const barCells = 16

// bar draws a fraction as a text progress bar.
func bar(part, whole uint64) string {
	full := 0
	if whole > 0 {
		full = int(min(part, whole) * barCells / whole)
	}
	return strings.Repeat("█", full) + strings.Repeat("░", barCells-full)
}

func perSecond(rate float64) string {
	if rate <= 0 {
		return ""
	}
	return fmt.Sprintf("%.1f", rate)
}

// timeLeft formats the time to finish the remaining samples at the given rate. Longer times are rounded more.
func timeLeft(c *api.Campaign, rate float64) string {
	remaining := c.InFlight + c.Pending
	if c.Ended() || c.State == api.CampaignPaused || remaining == 0 || rate <= 0 {
		return ""
	}

	seconds := float64(remaining) / rate
	d := time.Duration(min(seconds, 1e9) * float64(time.Second)) // the cap prevents an overflow
	switch {
	case d > 100*24*time.Hour:
		return "> 100 days"
	case d > 24*time.Hour:
		return fmt.Sprintf("%dd%dh", int(d.Hours()/24), int(d.Hours())%24)
	case d > time.Hour:
		return strings.TrimSuffix(d.Round(time.Minute).String(), "0s")
	}
	return d.Round(time.Second).String()
}

func rejectedShare(rejected, committed uint64) string {
	if rejected == 0 {
		return ""
	}
	return humanize.Percent(float64(rejected) / float64(rejected+committed))
}

// ANSI colour codes.
const (
	normal = "\x1b[0m"
	bold   = "\x1b[1m"
	faint  = "\x1b[2m"
	green  = "\x1b[32m"
	yellow = "\x1b[33m"
	red    = "\x1b[31m"
)

var stateColours = map[string]string{
	api.CampaignRunning:   green,
	api.CampaignPaused:    yellow,
	api.CampaignDoneShort: yellow,
	api.CampaignClosed:    faint,
	api.CampaignDone:      faint,
}

// render renders a frame for a terminal of the given size: cropped, and overwriting the previous frame.
func render(f *frame, width, height int, colour bool) string {
	var lines []string
	for i, part := range f.parts {
		if i > 0 {
			lines = append(lines, "")
		}
		for j, line := range part {
			line = text.Trim(strings.TrimRight(line, " "), width)
			if colour {
				line = colourLine(line, i, j)
			}
			lines = append(lines, line)
		}
	}

	if len(lines) > height {
		lines = append(lines[:height-1], fmt.Sprintf("and %d more lines: enlarge the window", len(lines)-height+1))
	}
	const home, eraseLine, eraseBelow = "\x1b[H", "\x1b[K", "\x1b[J" // erasing removes the rest of the previous frame
	return home + strings.Join(lines, eraseLine+"\n") + eraseLine + eraseBelow
}

// colourLine colours one row of a frame's part: an error in red, a part's header in bold and, in part 1 (the
// campaigns), the state in its own colour.
func colourLine(line string, part, row int) string {
	switch {
	case strings.HasPrefix(line, "OLD: "):
		return red + line + normal
	case row == 0:
		return bold + line + normal
	case part == 1:
		// The state is the second word.
		fields := strings.Fields(line)
		if len(fields) > 1 && stateColours[fields[1]] != "" {
			at := len(fields[0])
			return line[:at] + strings.Replace(line[at:], fields[1], stateColours[fields[1]]+fields[1]+normal, 1)
		}
	}
	return line
}
