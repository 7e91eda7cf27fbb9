package program

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"strings"
	"sync"
	"time"
)

// errLongLine reports a line that exceeds the length limit.
var errLongLine = errors.New("the line is too long")

// readLine reads a line of at most most bytes and strips its line break, which the last line may lack.
func readLine(r *bufio.Reader, most int) ([]byte, error) {
	var line []byte
	for {
		part, err := r.ReadSlice('\n')
		line = append(line, part...)
		switch {
		case len(bytes.TrimSuffix(line, []byte("\n"))) > most:
			return line[:most], errLongLine
		case err == nil:
			return line[:len(line)-1], nil
		case errors.Is(err, bufio.ErrBufferFull):
		case errors.Is(err, io.EOF) && len(line) > 0:
			return line, nil
		default:
			return nil, err
		}
	}
}

// Limits on captured standard error.
const (
	maxLogLine    = 2 << 10 // bytes of a line
	lastLines     = 12      // for the error, if the program fails
	linesASecond  = 100     // in the log
	secondOfLines = time.Second
)

// outputLog forwards a program's standard error to the log, rate-limited, and keeps its tail to explain a
// failure.
type outputLog struct {
	log *slog.Logger

	mu   sync.Mutex
	last []string
	// window is the start of the current rate-limit window; told and left count its logged and dropped lines.
	window     time.Time
	told, left int
	// printed is the first non-protocol line on standard output.
	printed string
	// warned is when the program's waiting was last logged.
	warned time.Time
}

// listen reads r until EOF. It consumes everything, so that a verbose program never blocks on a full pipe.
func (w *outputLog) listen(r io.Reader) {
	in := bufio.NewReader(r)
	for {
		line, err := readLine(in, maxLogLine)
		if errors.Is(err, errLongLine) {
			// The remainder arrives as further lines.
		} else if err != nil {
			break
		}
		w.say(line)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.tellLeft()
}

// say adds a line to the tail and logs it, subject to the rate limit.
func (w *outputLog) say(line []byte) (text string) {
	text = strings.TrimRight(strings.ToValidUTF8(string(line[:min(len(line), maxLogLine)]), "\uFFFD"), "\r")
	w.mu.Lock()
	defer w.mu.Unlock()
	w.keep(text)
	if now := time.Now(); now.Sub(w.window) >= secondOfLines {
		w.tellLeft()
		w.window, w.told = now, 0
	}
	if w.told++; w.told > linesASecond {
		w.left++
	} else {
		w.log.Log(context.Background(), slog.LevelInfo, "the program says", "text", text)
	}
	return text
}

func (w *outputLog) tellLeft() {
	if w.left > 0 {
		w.log.Info("program output exceeded the log rate limit", "lines_left_out", w.left)
		w.left = 0
	}
}

// print is like say, for non-protocol lines on standard output.
func (w *outputLog) print(line []byte) {
	text := w.say(line)
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.printed == "" {
		w.printed = strings.TrimSpace(text)
	}
}

// waiting logs, at most once a minute, that the program waits for an outside service.
func (w *outputLog) waiting(reason string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if now := time.Now(); now.Sub(w.warned) >= time.Minute {
		w.warned = now
		w.log.Warn("the program is rate limited, and waits", "reason", strings.ToValidUTF8(reason[:min(len(reason), maxLogLine)], ""))
	}
}

// message splits a line into its protocol message, recognised by the "type" field, and the rest: output of a
// library, or text before the message without a line break, as from a progress bar.
func message(line []byte) (of, rest []byte) {
	at := bytes.Index(line, []byte(`"type"`))
	if at < 0 {
		return nil, line
	}
	if begin := bytes.Index(line, []byte(`{"type"`)); begin > 0 && line[0] != '{' {
		return line[begin:], line[:begin]
	}
	return line, nil
}

// keep appends a line to the tail that errors quote. The caller holds mu.
func (w *outputLog) keep(text string) {
	if strings.TrimSpace(text) == "" {
		return
	}
	w.last = append(w.last, text)
	w.last = w.last[max(0, len(w.last)-lastLines):]
}

// end returns the tail, indented for an error message.
func (w *outputLog) end() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.last) == 0 {
		return ""
	}
	return "  " + strings.Join(w.last, "\n  ")
}
