package main

import (
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/vbauerster/mpb/v8"
	"github.com/vbauerster/mpb/v8/decor"

	"hone/internal/humanize"
)

// progressBar shows the progress of a task of known size on stderr: a bar on a terminal, periodic lines otherwise.
// Until it is closed, all other output to stderr must go through it.
type progressBar struct {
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

func newProgressBar(stderr io.Writer, what string, total int64) *progressBar {
	m := &progressBar{out: stderr, file: stderr, what: what, total: total, told: time.Now()}
	if !isTerminal(stderr) {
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

// at sets the progress to n.
func (m *progressBar) at(n int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.now = n
	if m.bar != nil {
		m.bar.SetCurrent(n)
		return
	}
	if time.Since(m.told) >= plainEvery {
		m.told = time.Now()
		fmt.Fprintf(m.out, "%s of %s %s\n", humanize.Thousands(m.now), humanize.Thousands(m.total), m.what)
	}
}

// note writes a line above the bar.
func (m *progressBar) note(format string, args ...any) {
	fmt.Fprintf(m.out, format+"\n", args...)
}

// close stops the bar. Later output appears below it.
func (m *progressBar) close() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.bars == nil {
		return
	}
	m.bar.Abort(false)
	m.bars.Wait()
	m.bars, m.bar, m.out = nil, nil, m.file
}

// lazyProgressBar creates its bar on the first update, so that a task that finishes at once shows none.
type lazyProgressBar struct {
	begin func() *progressBar
	begun *progressBar
}

func newLazyProgressBar(stderr io.Writer, what string, total int64) *lazyProgressBar {
	return &lazyProgressBar{begin: func() *progressBar { return newProgressBar(stderr, what, total) }}
}

func (l *lazyProgressBar) at(n int64) {
	if l.begun == nil {
		l.begun = l.begin()
	}
	l.begun.at(n)
}

func (l *lazyProgressBar) close() {
	if l.begun != nil {
		l.begun.close()
	}
}
