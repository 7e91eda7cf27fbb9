package fleetcmd

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/urfave/cli/v3"
	"golang.org/x/term"

	"hone/api"
	"hone/api/spec/usage"
	"hone/cmd/cli/campaigncmd"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/wait"
)

// WatchCommand returns `hone watch`.
func WatchCommand() *cli.Command {
	return &cli.Command{
		Name:  "watch",
		Usage: "show a live view of the server, campaigns, workers and latest boosts",
		Description: `Runs until Ctrl-C. On a terminal the view is redrawn in place; otherwise a line is printed for each
campaign that changes. NO_COLOR=1 disables colors.

Example:
   hone watch --every 2s`,
		Flags: []cli.Flag{
			flags.Duration("every", time.Second, "refresh every `TIME`, at least 250ms"),
		},
		Action: cmdutil.NoArgs(func(ctx context.Context, cmd *cli.Command) error {
			interval := cmd.Duration("every")
			if interval < time.Second/4 {
				return usage.Errorf("--every must be at least 250ms, not %s", interval)
			}

			view := newLiveView(cmdutil.NewClient(cmd))
			if err := view.refresh(ctx, time.Now()); err != nil {
				return err
			}

			// Choose how to show each refresh: as JSON or YAML, as lines of a log, or redrawn on the terminal.
			show := watchScreen(cmd.Writer, os.Getenv("NO_COLOR") == "")
			switch {
			case cmd.String("output") != cmdutil.OutputTable:
				show = func(v *liveView) error { return cmdutil.Show(cmd, v, nil) }
			case !cmdutil.IsTerminal(cmd.Writer):
				show = watchLines(cmd.Writer)
			default:
				fmt.Fprint(cmd.Writer, enterScreen)
				defer fmt.Fprint(cmd.Writer, leaveScreen)
			}

			tick := time.NewTicker(interval)
			defer tick.Stop()

			for {
				if err := show(view); err != nil {
					return err
				}
				if !wait.For(ctx, tick.C) {
					return nil // Ctrl-C is the normal way to exit
				}
				if err := view.refresh(ctx, time.Now()); err != nil && ctx.Err() == nil {
					view.Trouble = err.Error() // the server may come back
				}
			}
		}),
	}
}

// liveView is the data that hone watch displays.
type liveView struct {
	client *api.Client

	At        time.Time      `json:"at"`
	Status    api.Status     `json:"status"`
	Campaigns []api.Campaign `json:"campaigns"`
	// Trouble is the error that makes the displayed data stale.
	Trouble string `json:"trouble,omitempty"`

	// latest is each campaign's latest decided round.
	latest map[string]api.Round
	// campaigns and workers track the recent rate of committed samples of each campaign and worker, by name.
	campaigns, workers map[string]*rateWindow
}

func newLiveView(client *api.Client) *liveView {
	return &liveView{
		client:    client,
		latest:    map[string]api.Round{},
		campaigns: map[string]*rateWindow{},
		workers:   map[string]*rateWindow{},
	}
}

// watchedCampaigns limits the campaigns that are fetched individually. Active campaigns take precedence.
const watchedCampaigns = 20

// refresh polls the server. After an error, the previous data remains.
func (v *liveView) refresh(ctx context.Context, now time.Time) error {
	status, err := v.client.Status(ctx)
	if err != nil {
		return err
	}

	// List the active campaigns before the ended ones, so that the limit drops the latter first.
	var active, ended []string
	for _, c := range status.Campaigns {
		if c.State == api.CampaignRunning || c.State == api.CampaignPaused {
			active = append(active, c.Name)
		} else {
			ended = append(ended, c.Name)
		}
	}
	names := lists.Head(append(active, ended...), watchedCampaigns)
	slices.Sort(names)

	campaigns := make([]api.Campaign, 0, len(names))
	for _, name := range names {
		campaign, err := v.client.Campaign(ctx, name)
		if err != nil {
			return err
		}

		campaign.Document = "" // keeps the JSON output short
		campaigns = append(campaigns, campaign)
		if n := campaign.Round; n > 0 && v.latest[name].Round != n {
			round, err := v.client.Round(ctx, name, n, 0)
			if err != nil {
				return err
			}
			v.latest[name] = round
		}
		windowOf(v.campaigns, name).record(now, campaign.Committed)
	}

	for _, w := range status.Workers {
		windowOf(v.workers, w.Name).record(now, w.Committed)
	}

	v.At = now
	v.Status = status
	v.Campaigns = campaigns
	v.Trouble = ""
	return nil
}

// windowOf returns the named window, and creates it if necessary.
func windowOf(windows map[string]*rateWindow, name string) *rateWindow {
	if windows[name] == nil {
		windows[name] = &rateWindow{}
	}
	return windows[name]
}

// rateWindow measures a counter's rate over a sliding window.
type rateWindow struct {
	times  []time.Time
	counts []uint64
}

// rateWindowLength is the length of the sliding window.
const rateWindowLength = 15 * time.Second

// record adds a reading of the counter, and drops those that have left the window. It keeps two, which a rate needs.
func (w *rateWindow) record(at time.Time, count uint64) {
	if n := len(w.counts); n > 0 && count < w.counts[n-1] {
		// The counter was reset: a worker reconnected.
		w.times = nil
		w.counts = nil
	}

	w.times = append(w.times, at)
	w.counts = append(w.counts, count)
	for len(w.times) > 2 && at.Sub(w.times[0]) > rateWindowLength {
		w.times = w.times[1:]
		w.counts = w.counts[1:]
	}
}

// rate returns samples per second, or 0 if unknown.
func (w *rateWindow) rate() float64 {
	if w == nil || len(w.times) < 2 {
		return 0
	}
	last := len(w.times) - 1
	return float64(w.counts[last]-w.counts[0]) / w.times[last].Sub(w.times[0]).Seconds()
}

// watchLines prints a line for each campaign that has changed.
func watchLines(w io.Writer) func(*liveView) error {
	lastLines := map[string]string{}
	lastError := ""
	return func(v *liveView) error {
		if v.Trouble != lastError {
			lastError = v.Trouble
			if lastError != "" {
				fmt.Fprintf(w, "%s  %s\n", time.Now().UTC().Format(cmdutil.ClockLayout), humanize.Printable(lastError))
			}
		}

		for _, campaign := range v.Campaigns {
			// Compare the lines with a fixed time, so that the clock alone is no change.
			line := campaigncmd.WatchLine(time.Time{}, &campaign)
			if lastLines[campaign.Name] != line {
				lastLines[campaign.Name] = line
				_, err := fmt.Fprintf(w, "%s  %s\n", campaign.Name, campaigncmd.WatchLine(v.At, &campaign))
				if err != nil {
					return err
				}
			}
		}
		return nil
	}
}

// Escape sequences that enter and leave the alternate screen, and hide and show the cursor.
const (
	enterScreen = "\x1b[?1049h\x1b[?25l\x1b[2J"
	leaveScreen = "\x1b[?25h\x1b[?1049l"
)

// watchScreen redraws the view in place.
func watchScreen(w io.Writer, colour bool) func(*liveView) error {
	return func(v *liveView) error {
		// The size in characters, if the terminal does not report one.
		width := 100
		height := 40
		if file, ok := w.(*os.File); ok {
			if x, y, err := term.GetSize(int(file.Fd())); err == nil && x > 0 && y > 0 {
				width = x
				height = y
			}
		}
		_, err := io.WriteString(w, render(v.frame(), width, height, colour))
		return err
	}
}
