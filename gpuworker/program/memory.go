package program

import (
	"errors"
	"strings"
)

// LacksMemory reports whether err suggests that a program ran out of memory.
func LacksMemory(err error) bool {
	violation, ok := errors.AsType[*ProtocolViolation](err)
	return ok && violation.outOfMemoryLine() != ""
}

// outOfMemoryLine returns the last line in which the program reports running out of memory, or "".
func (v *ProtocolViolation) outOfMemoryLine() (last string) {
	for line := range strings.SplitSeq(v.Got+"\n"+v.Last, "\n") {
		for _, phrase := range []string{
			"out of memory", "outofmemory", "cannot allocate memory", "memoryerror", outOfMemoryMarker,
		} {
			if strings.Contains(strings.ToLower(line), phrase) {
				last = strings.TrimSpace(line)
			}
		}
	}

	if last == "" && strings.Contains(v.Got, "signal: killed") {
		return "it was killed, as the system does where memory is short"
	}
	return last
}

// outOfMemoryMarker marks a violation that condenseOutOfMemory has reduced to one line.
const outOfMemoryMarker = "too little memory"

// condenseOutOfMemory reduces a load failure to one line if the program ran out of memory, and otherwise returns v.
func (v *ProtocolViolation) condenseOutOfMemory() *ProtocolViolation {
	line := v.outOfMemoryLine()
	if line == "" {
		return v
	}
	return v.Rule.violated("that it loads", outOfMemoryMarker+": "+line).
		withRemedy("end what else has memory there, or run it where there is more")
}
