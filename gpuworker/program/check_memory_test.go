package program

import (
	"fmt"
	"strings"
	"testing"
)

// A check reports a program's memory use, and warns if it differs from the declaration.
func TestCheckOfMemory(t *testing.T) {
	for declares, want := range map[int]string{
		0:      "12000 MiB of GPU memory; declare memory: 12600, so that Hone knows before loading it",
		12_500: "12000 MiB of GPU memory, of 12500 declared",
		9000:   "12000 MiB (declare memory: 12600; otherwise it may run out of memory next to other programs)",
		50_000: "12000 MiB (declare memory: 12600, unless larger units need more",
	} {
		d := new(driver)
		p := newProgram(t, "right").always()
		d.programs = append(d.programs, p)
		p.options.Room = NewRoom(d)
		p.options.Command = fmt.Sprintf("env %s=12000 %s=%d %s", takenEnv, declaresEnv, declares, p.options.Command)
		findings, err := CheckGenerator(t.Context(), p.options, world())
		f := found(findings, "memory")
		if err != nil || f == nil || !f.OK || f.Warning != strings.Contains(want, "(") {
			t.Fatalf("%v: %s", err, listed(findings))
		}
		if got := f.Got + " (" + f.Remedy; !strings.HasPrefix(got, want[:len(want)-1]) {
			t.Errorf("declares %d: %s", declares, got)
		}
	}
}
