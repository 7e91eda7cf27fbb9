package program

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// defaultLog returns an outputLog of the level that a worker has without --verbose, and its text.
func defaultLog() (*outputLog, *strings.Builder) {
	text := &strings.Builder{}
	return &outputLog{log: slog.New(slog.NewTextHandler(text, &slog.HandlerOptions{Level: slog.LevelWarn}))}, text
}

func TestWarningsReachTheDefaultLogAndProgressDoesNot(t *testing.T) {
	const bar = "\r 40%|████      | 20/50 [00:02<00:03,  9.9it/s]"
	for name, c := range map[string]struct{ stderr, stdout, want string }{
		"a plain message":        {stderr: "the depth is rounded\r\n", want: "the depth is rounded"},
		"no last line break":     {stderr: "the depth is rounded", want: "the depth is rounded"},
		"a repeated warning":     {stderr: "WARNING: seed 17 is dark\nWARNING: seed 4 is dark\n", want: "WARNING: seed 17 is dark"},
		"a warning after a bar":  {stderr: strings.Repeat(bar, 500) + "UserWarning: NaN\n", want: "UserWarning: NaN"},
		"a warning before a bar": {stderr: "Warning: no GPU" + bar + "\n", want: "Warning: no GPU"},
		"a coloured warning":     {stderr: "\x1b[33mWARN\x1b[0m no GPU\n", want: "WARN no GPU"},
		"a warning of Blender":   {stdout: "Warning: no texture", want: "Warning: no texture"},
		"advice in a warning":    {stderr: "Warning: set DEBUG\n", want: "Warning: set DEBUG"},
		"a bar of tqdm":          {stderr: bar + bar + "\n"},
		"a bar without a total":  {stderr: "\r20it [00:02,  9.9it/s]\n"},
		"a bar of signs":         {stderr: "3/9 [===>......] - ETA: 2s\n"},
		"information":            {stderr: "INFO 10-12 loader.py:7 0 errors\n"},
		"a renderer's report":    {stdout: "Fra:1 Mem:12.5M | Sample 3/64"},
	} {
		w, log := defaultLog()
		w.consume(strings.NewReader(c.stderr))
		w.logStdout([]byte(c.stdout))

		_, got, _ := strings.Cut(strings.TrimSpace(log.String()), "text=")
		if strings.Trim(got, `"`) != c.want {
			t.Errorf("%s: the log has %q, want %q", name, got, c.want)
		}
	}
}

func TestChatterNeitherFloodsTheLogNorHidesAWarning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, log := defaultLog()
		for n := range 500 {
			w.consume(strings.NewReader(fmt.Sprintln("the prompt is", strings.Repeat("x", n))))
		}
		w.consume(strings.NewReader("WARNING: the depth is rounded\n"))
		if strings.Count(log.String(), "\n") != maxNotableLines+2 || !strings.Contains(log.String(), "rounded") {
			t.Errorf("the log is:\n%s", log)
		}

		time.Sleep(notablePeriod)
		w.consume(strings.NewReader("the disk is slow\n"))
		if !strings.Contains(log.String(), "the disk is slow") {
			t.Errorf("the limit outlasts its period:\n%s", log)
		}
	})
}
