package cmdutil

import (
	"context"
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"github.com/urfave/cli/v2"
	"github.com/vbauerster/mpb/v8"
	"github.com/vbauerster/mpb/v8/decor"

	"hone/internal/humanize"
)

// ProgressBar shows the progress of a task of known size on stderr: a bar on a terminal, periodic lines otherwise.
// Until it is closed, all other output to stderr must go through it.
type ProgressBar struct {
	mu    sync.Mutex
	out   io.Writer
	file  io.Writer // the underlying writer, used when there is no bar
	bars  *mpb.Progress
	bar   *mpb.Bar
	what  string // "samples made"
	total int64
	now   int64
	told  time.Time
}

// NewProgressBar starts a bar for total items. what names them, as in "samples made".
func NewProgressBar(stderr io.Writer, what string, total int64) *ProgressBar {
	m := &ProgressBar{out: stderr, file: stderr, what: what, total: total, told: time.Now()}
	if !IsTerminal(stderr) {
		return m
	}
	m.bars = mpb.New(mpb.WithOutput(stderr), mpb.WithWidth(48), mpb.WithAutoRefresh())
	m.out = m.bars
	m.bar = m.bars.AddBar(total,
		mpb.AppendDecorators(decor.CountersNoUnit("%d of %d "+what), decor.Any(func(s decor.Statistics) string {
			if s.Current == 0 || s.Completed {
				return ""
			}
			return ", "
		}), decor.OnComplete(decor.AverageETA(decor.ET_STYLE_GO), "")))
	return m
}

// Set sets the progress to n.
func (m *ProgressBar) Set(n int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.now = n
	if m.bar != nil {
		m.bar.SetCurrent(n)
		return
	}
	if time.Since(m.told) >= PlainEvery {
		m.told = time.Now()
		fmt.Fprintf(m.out, "%s of %s %s\n", humanize.Thousands(m.now), humanize.Thousands(m.total), m.what)
	}
}

// Note writes a line above the bar.
func (m *ProgressBar) Note(format string, args ...any) {
	fmt.Fprintf(m.out, format+"\n", args...)
}

// Close stops the bar. Later output appears below it.
func (m *ProgressBar) Close() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.bars == nil {
		return
	}
	m.bar.Abort(false)
	m.bars.Wait()
	m.bars, m.bar, m.out = nil, nil, m.file
}

// LazyProgressBar creates its bar on the first update, so that a task that finishes at once shows none.
type LazyProgressBar struct {
	begin func() *ProgressBar
	begun *ProgressBar
}

// NewLazyProgressBar returns a bar that appears on its first update.
func NewLazyProgressBar(stderr io.Writer, what string, total int64) *LazyProgressBar {
	return &LazyProgressBar{begin: func() *ProgressBar { return NewProgressBar(stderr, what, total) }}
}

// Set sets the progress to n, and creates the bar if necessary.
func (l *LazyProgressBar) Set(n int64) {
	if l.begun == nil {
		l.begun = l.begin()
	}
	l.begun.Set(n)
}

// Close stops the bar, if there is one.
func (l *LazyProgressBar) Close() {
	if l.begun != nil {
		l.begun.Close()
	}
}

// IsTerminal reports whether w is a terminal.
func IsTerminal(w io.Writer) bool {
	file, ok := w.(*os.File)
	if !ok {
		return false
	}
	info, err := file.Stat()
	null, _ := os.Stat(os.DevNull) // a character device, too
	return err == nil && info.Mode()&os.ModeCharDevice != 0 && !os.SameFile(info, null) && os.Getenv("TERM") != "dumb"
}

// PlainEvery is the interval between progress lines when there is no terminal.
const PlainEvery = 5 * time.Second

// WithElapsed runs do, and shows the elapsed time on a terminal if do takes long.
func WithElapsed(c *cli.Context, what string, do func(ctx context.Context) error) error {
	if !IsTerminal(c.App.ErrWriter) {
		return do(c.Context)
	}
	done := make(chan error, 1)
	go func() { done <- do(c.Context) }()
	began, told := time.Now(), false
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		select {
		case err := <-done:
			if told {
				fmt.Fprint(c.App.ErrWriter, "\r\x1b[K")
			}
			return err
		case <-tick.C:
			if spent := time.Since(began); spent > 2*time.Second {
				told = true
				fmt.Fprintf(c.App.ErrWriter, "\r%s, %.0f s", what, spent.Seconds())
			}
		}
	}
}
