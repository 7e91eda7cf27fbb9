package program

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"log/slog"
	"strings"
	"sync"
	"time"
)

// errLongLine reports a line that exceeds the length limit.
var errLongLine = errors.New("the line is too long")

// readLine reads a line of at most limit bytes and strips its line break, which the last line may lack.
func readLine(r *bufio.Reader, limit int) ([]byte, error) {
	var line []byte
	for {
		part, err := r.ReadSlice('\n')
		line = append(line, part...)
		switch {
		case len(bytes.TrimSuffix(line, []byte("\n"))) > limit:
			return line[:limit], errLongLine
		case err == nil:
			return line[:len(line)-1], nil
		case errors.Is(err, bufio.ErrBufferFull): // the line continues
		case errors.Is(err, io.EOF) && len(line) > 0:
			return line, nil
		default:
			return nil, err
		}
	}
}

// Limits on captured standard error.
const (
	maxLogLine     = 2 << 10 // bytes of a line
	tailLines      = 12      // lines kept for the error, if the program fails
	linesPerWindow = 100     // lines logged per rateWindow
	rateWindow     = time.Second
)

// outputLog forwards a program's standard error to the log, rate-limited, and keeps its tail to explain a
// failure.
type outputLog struct {
	log *slog.Logger

	mu   sync.Mutex
	tail []string
	// window is the start of the current rate-limit window; logged and dropped count its lines.
	window          time.Time
	logged, dropped int
	// notable chooses the lines that are logged as warnings, which a log has by default.
	notable notableLines
	// firstPrint is the first non-protocol line on standard output.
	firstPrint string
	// lastWarning is when the program's waiting was last logged.
	lastWarning time.Time
}

// consume reads r until EOF. It consumes everything, so that a verbose program never blocks on a full pipe.
func (w *outputLog) consume(r io.Reader) {
	in := bufio.NewReader(r)
	var line []byte
	hasReturned := false
	for {
		c, err := in.ReadByte()
		if err != nil {
			break
		}

		switch {
		case c == '\r':
		case c == '\n':
			w.logLine(line, true /* isStderr */)
			line = line[:0]
		case hasReturned: // a progress bar overwrites its line, so a warning may follow any amount of it
			if warningWord.Match(line) {
				w.logLine(line, true /* isStderr */)
			}
			line = append(line[:0], c)
		case len(line) == maxLogLine: // the remainder of a long line arrives as further lines
			w.logLine(line, true /* isStderr */)
			line = append(line[:0], c)
		default:
			line = append(line, c)
		}
		hasReturned = c == '\r'
	}
	if len(line) > 0 {
		w.logLine(line, true /* isStderr */)
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	w.logDropped()
}

// logLine adds a line to the tail and logs it, subject to the rate limit. It returns the line as valid, bounded text.
func (w *outputLog) logLine(line []byte, isStderr bool) (text string) {
	text = strings.TrimRight(strings.ToValidUTF8(string(line[:min(len(line), maxLogLine)]), "\uFFFD"), "\r")
	w.mu.Lock()
	defer w.mu.Unlock()

	w.addToTail(text)
	now := time.Now()
	if message, isLast := w.notable.choose(text, isStderr, now); message != "" {
		w.log.Warn("the program says", "text", message)
		if isLast {
			w.log.Warn("the program prints much: for an hour, further lines of this kind need --verbose")
		}
		return text
	}

	if now.Sub(w.window) >= rateWindow {
		w.logDropped()
		w.window = now
		w.logged = 0
	}

	w.logged++
	if w.logged > linesPerWindow {
		w.dropped++
	} else {
		w.log.Info("the program says", "text", text)
	}
	return text
}

// logDropped logs how many lines the rate limit has dropped, if any. The caller holds mu.
func (w *outputLog) logDropped() {
	if w.dropped > 0 {
		w.log.Info("program output exceeded the log rate limit", "lines_left_out", w.dropped)
		w.dropped = 0
	}
}

// logStdout is like logLine, for non-protocol lines on standard output.
func (w *outputLog) logStdout(line []byte) {
	text := w.logLine(line, false /* isStderr */)
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.firstPrint == "" {
		w.firstPrint = strings.TrimSpace(text)
	}
}

// logWaiting logs, at most once a minute, that the program waits for an outside service.
func (w *outputLog) logWaiting(reason string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if now := time.Now(); now.Sub(w.lastWarning) >= time.Minute {
		w.lastWarning = now
		w.log.Warn("the program is rate limited, and waits",
			"reason", strings.ToValidUTF8(reason[:min(len(reason), maxLogLine)], ""))
	}
}

// splitMessage splits a line into its protocol message, recognised by the "type" field, and the rest: output of a
// library, or text before the message without a line break, as from a progress bar.
func splitMessage(line []byte) (message, rest []byte) {
	if !bytes.Contains(line, []byte(`"type"`)) {
		return nil, line
	}
	if begin := bytes.Index(line, []byte(`{"type"`)); begin > 0 && line[0] != '{' {
		return line[begin:], line[:begin]
	}
	return line, nil
}

// addToTail appends a line to the tail that errors quote. The caller holds mu.
func (w *outputLog) addToTail(text string) {
	if strings.TrimSpace(text) == "" {
		return
	}
	w.tail = append(w.tail, text)
	w.tail = w.tail[max(0, len(w.tail)-tailLines):]
}

// tailText returns the tail, indented for an error message.
func (w *outputLog) tailText() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.tail) == 0 {
		return ""
	}
	return "  " + strings.Join(w.tail, "\n  ")
}
