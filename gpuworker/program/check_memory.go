package program

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// Checks of a generator's startup time and memory use.
const (
	checkLoads  = "loads"
	checkMemory = "memory"
)

// reportLoadTime reports the program's load time.
func (x *checker) reportLoadTime(p *pool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	x.pass(checkLoads, "for information",
		fmt.Sprintf("ready %s after it was started", p.loadTime.Round(time.Millisecond)))
}

// reportMemory reports the program's measured GPU memory and compares it with the declared amount.
func (x *checker) reportMemory(p *pool) {
	// The Room shares GPU memory among programs, and measures their use. Without one, measured is 0.
	if p.o.Room != nil {
		p.o.Room.measure(x.ctx, nil)
	}

	declared := p.description.Memory
	measured := p.o.Room.peakMemory(p.tenant)
	f := Finding{Check: checkMemory, OK: true, Expected: "for information"}
	remedy := fmt.Sprintf("declare memory: %d", withHeadroom(measured))

	switch {
	case measured == 0 && declared == 0:
		f.Got = "no GPU memory use observed"
	case measured == 0:
		f.Got = fmt.Sprintf("it declares %d MiB of GPU memory, but no use was observed", declared)
	case declared == 0:
		f.Got = fmt.Sprintf("%d MiB of GPU memory; %s, so that Hone knows before loading it", measured, remedy)
	case measured > declared:
		f.Warning = true
		f.Remedy = remedy + "; otherwise it may run out of memory next to other programs"
	case measured < declared/2:
		f.Warning = true
		f.Remedy = remedy + ", unless larger units need more: other programs cannot use the declared memory"
	default:
		f.Got = fmt.Sprintf("%d MiB of GPU memory, of %d declared", measured, declared)
	}

	if f.Warning {
		f.Expected = fmt.Sprintf("the %d MiB of GPU memory that it declares", declared)
		f.Got = fmt.Sprintf("%d MiB", measured)
	}
	if peak := p.peakRSS(); peak > 0 && !f.Warning {
		f.Got += fmt.Sprintf("; %d MiB of RAM", peak)
	}
	x.add(f)
}

// withHeadroom suggests a memory declaration: the measured use plus 5%, rounded up to 100 MiB.
func withHeadroom(measured int64) int64 { return (measured + measured/20 + 99) / 100 * 100 }

// peakRSS returns the largest peak resident memory of an idle process and its children, in MiB, or 0 if
// unknown.
func (p *pool) peakRSS() (peak int64) {
	p.mu.Lock()
	defer p.mu.Unlock()

	for _, process := range p.idle {
		// Sum the peak resident set size (VmHWM, in KiB) over the process and its descendants.
		totalKiB := int64(0)
		paths, _ := filepath.Glob("/proc/[0-9]*/status")
		for _, path := range paths {
			pid, _ := strconv.Atoi(filepath.Base(filepath.Dir(path)))
			if !process.program.Includes(pid) {
				continue
			}
			text, _ := os.ReadFile(path)
			if _, rest, ok := strings.Cut(string(text), "VmHWM:"); ok {
				kib, _ := strconv.ParseInt(strings.Fields(rest)[0], 10, 64)
				totalKiB += kib
			}
		}
		peak = max(peak, totalKiB>>10)
	}

	return peak
}
