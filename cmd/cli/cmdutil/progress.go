package cmdutil

import (
	"context"
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"github.com/urfave/cli/v3"
	"github.com/vbauerster/mpb/v8"
	"github.com/vbauerster/mpb/v8/decor"

	"hone/internal/humanize"
)

// ProgressBar shows the progress of a task of known size on stderr: a bar on a terminal, periodic lines otherwise.
// Until it is closed, all other output to stderr must go through it.
type ProgressBar struct {
	mu    sync.Mutex
	out   io.Writer // the destination of text: bars, which prints it above the bar, or else file
	file  io.Writer // the underlying writer, used when there is no bar
	bars  *mpb.Progress
	bar   *mpb.Bar
	label string // "samples made"
	total int64

	lastPrinted time.Time
}

// NewProgressBar starts a bar for total items. label names them, as in "samples made".
func NewProgressBar(stderr io.Writer, label string, total int64) *ProgressBar {
	p := &ProgressBar{
		out:         stderr,
		file:        stderr,
		label:       label,
		total:       total,
		lastPrinted: time.Now(),
	}
	if !IsTerminal(stderr) {
		return p
	}

	p.bars = mpb.New(mpb.WithOutput(stderr), mpb.WithWidth(48), mpb.WithAutoRefresh())
	p.out = p.bars

	// The text after the bar reads "3 of 10 samples made, 25s". The remaining time disappears at the end.
	counts := decor.CountersNoUnit("%d of %d " + label)
	separator := decor.Any(func(s decor.Statistics) string {
		if s.Current == 0 || s.Completed {
			return ""
		}
		return ", "
	})
	remaining := decor.OnComplete(decor.AverageETA(decor.ET_STYLE_GO), "")
	p.bar = p.bars.AddBar(total, mpb.AppendDecorators(counts, separator, remaining))
	return p
}

// Set sets the progress to n.
func (p *ProgressBar) Set(n int64) {
	p.mu.Lock()
	defer p.mu.Unlock()

	if p.bar != nil {
		p.bar.SetCurrent(n)
		return
	}
	if time.Since(p.lastPrinted) >= PlainProgressInterval {
		p.lastPrinted = time.Now()
		fmt.Fprintf(p.out, "%s of %s %s\n", humanize.Thousands(n), humanize.Thousands(p.total), p.label)
	}
}

// Note writes a line above the bar.
func (p *ProgressBar) Note(format string, args ...any) {
	fmt.Fprintf(p.out, format+"\n", args...)
}

// Close stops the bar. Later output appears below it.
func (p *ProgressBar) Close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.bars == nil {
		return
	}
	p.bar.Abort(false)
	p.bars.Wait()
	p.bars = nil
	p.bar = nil
	p.out = p.file
}

// LazyProgressBar creates its bar on the first update, so that a task that finishes at once shows none.
type LazyProgressBar struct {
	create func() *ProgressBar
	bar    *ProgressBar
}

// NewLazyProgressBar returns a bar that appears on its first update.
func NewLazyProgressBar(stderr io.Writer, label string, total int64) *LazyProgressBar {
	return &LazyProgressBar{create: func() *ProgressBar { return NewProgressBar(stderr, label, total) }}
}

// Set sets the progress to n, and creates the bar if necessary.
func (l *LazyProgressBar) Set(n int64) {
	if l.bar == nil {
		l.bar = l.create()
	}
	l.bar.Set(n)
}

// Close stops the bar, if there is one.
func (l *LazyProgressBar) Close() {
	if l.bar != nil {
		l.bar.Close()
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

// PlainProgressInterval is the interval between progress lines when there is no terminal.
const PlainProgressInterval = 5 * time.Second

// WithElapsed runs do, and shows the elapsed time on a terminal if do takes long.
func WithElapsed(ctx context.Context, cmd *cli.Command, label string, do func(ctx context.Context) error) error {
	if !IsTerminal(cmd.ErrWriter) {
		return do(ctx)
	}

	done := make(chan error, 1)
	go func() { done <- do(ctx) }()
	start := time.Now()
	printed := false
	tick := time.NewTicker(time.Second)
	defer tick.Stop()

	for {
		select {
		case err := <-done:
			if printed {
				fmt.Fprint(cmd.ErrWriter, "\r\x1b[K") // erase the line
			}
			return err
		case <-tick.C:
			if elapsed := time.Since(start); elapsed > 2*time.Second {
				printed = true
				fmt.Fprintf(cmd.ErrWriter, "\r%s, %.0f s", label, elapsed.Seconds())
			}
		}
	}
}
