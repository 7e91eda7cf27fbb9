package program

import (
	"errors"
	"strings"
)

// LacksMemory reports whether err suggests that a program ran out of memory.
func LacksMemory(err error) bool {
	breach, ok := errors.AsType[*ProtocolViolation](err)
	return ok && breach.shortage() != ""
}

// shortage returns the last line in which the program reports running out of memory, or "".
func (b *ProtocolViolation) shortage() (last string) {
	for line := range strings.SplitSeq(b.Got+"\n"+b.Last, "\n") {
		for _, said := range []string{"out of memory", "outofmemory", "cannot allocate memory", "memoryerror", tooLittle} {
			if strings.Contains(strings.ToLower(line), said) {
				last = strings.TrimSpace(line)
			}
		}
	}
	if last == "" && strings.Contains(b.Got, "signal: killed") {
		return "it was killed, as the system does where memory is short"
	}
	return last
}

// tooLittle marks a violation that ofMemory has condensed to one line.
const tooLittle = "too little memory"

// ofMemory condenses a load failure to one line if the program ran out of memory, and otherwise returns b.
func (b *ProtocolViolation) ofMemory() *ProtocolViolation {
	line := b.shortage()
	if line == "" {
		return b
	}
	return &ProtocolViolation{Rule: b.Rule, Expected: "that it loads", Got: tooLittle + ": " + line, Remedy: "end what else has memory there, or run it where there is more"}
}
