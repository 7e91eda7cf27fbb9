package program

import (
	"regexp"
	"strings"
	"time"
)

// A process gets this many lines of each kind into the default log, in each period.
const (
	maxNotableLines = 30
	notablePeriod   = time.Hour
)

var (
	terminalCode = regexp.MustCompile(`\x1b\[[0-9;?]*[A-Za-z]`)
	// progressBar matches a line up to the end of a bar: that of tqdm, with a total or without; one of blocks; or one
	// such as [===>  ]. A warning may follow on the same line.
	progressBar = regexp.MustCompile(`^.*(\[[\d:]+[<,][^\]]*(/s|s/)[^\]]*\]|(\d%\||[█━]{2}|\[[=#]+>?[ .-]*\]).*)`)
	// warningWord matches a line that calls itself a warning or an error, as in UserWarning or [W1012 of PyTorch.
	warningWord = regexp.MustCompile(`(?i:warn|error|fatal|critical|deprecat)|^\[?[WE]\d{3,4} `)
	// routineWord matches a line that calls itself information.
	routineWord = regexp.MustCompile(`\b(INFO|DEBUG|TRACE)\b|(?i:level"?[=:] ?"?(info|debug))|^\[?I\d{4} `)
	// numberOrID matches what varies between the repetitions of a message.
	numberOrID = regexp.MustCompile(`[0-9a-f]*\d[0-9a-f]*`)
)

// notableLines chooses the lines of a working program that its user should see without --verbose: those that call
// themselves warnings, and the others of standard error, except for progress and information. The two kinds have
// separate limits, so that chatter cannot crowd out a warning.
type notableLines struct {
	since time.Time
	// warnings and others have the lines that were chosen since then, without their numbers.
	warnings, others map[string]bool
}

// choose returns what to show of a line, or "". isLast is set if the line reaches the limit of its kind.
func (n *notableLines) choose(line string, isStderr bool, now time.Time) (message string, isLast bool) {
	if now.Sub(n.since) >= notablePeriod {
		*n = notableLines{since: now, warnings: map[string]bool{}, others: map[string]bool{}}
	}

	message = strings.TrimSpace(progressBar.ReplaceAllString(terminalCode.ReplaceAllString(line, ""), ""))
	// The first of the two words gives the level: a warning may advise to set DEBUG.
	beforeRoutine := routineWord.Split(message, 2)
	chosen := n.others
	switch {
	case message == "":
		return "", false
	case warningWord.MatchString(beforeRoutine[0]):
		chosen = n.warnings
	case !isStderr, len(beforeRoutine) > 1:
		return "", false
	}

	shape := numberOrID.ReplaceAllString(message, "0")
	if chosen[shape] || len(chosen) == maxNotableLines {
		return "", false
	}
	chosen[shape] = true
	return message, len(chosen) == maxNotableLines
}
