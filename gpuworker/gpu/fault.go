package gpu

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"syscall"
	"time"
)

// kernelLog is the kernel's message buffer. On many machines only root can read it.
var kernelLog = "/dev/kmsg"

// xid matches a line in which NVIDIA's driver reports a GPU fault:
// "4,1021,56772000000,-;NVRM: Xid (PCI:0000:3b:00): 79, pid='<unknown>', name=<unknown>, GPU has fallen off the bus."
// With MIG the address is followed by the instance, as in "(PCI:0000:01:00 GPU-I:05)".
var xid = regexp.MustCompile(
	`(?m)^\d+,\d+,(\d+),[^;\n]*;NVRM: Xid \((?:PCI:)?([0-9a-fA-F:.]+)[^)\n]*\): (\d+),? *(?:pid=[^,\n]*, *)?(?:name=[^,\n]*, *)?(.*)$`)

// ignoredXids do not count against a GPU.
var ignoredXids = []string{
	"13", "31", "43", "45", "68", "109", // application errors, which NVIDIA's Kubernetes device plugin ignores too
	"63", "92", // a memory row was remapped; single-bit errors were corrected
	"154", // follows another Xid with the recovery action, which nvidia-smi reports
}

// faults returns each GPU's latest Xid error in the kernel log, by PCI address. The text includes the time, so a
// repeated fault gives a different string.
func faults() map[string]string {
	log, err := syscall.Open(kernelLog, syscall.O_RDONLY|syscall.O_NONBLOCK|syscall.O_CLOEXEC, 0)
	if err != nil {
		return nil
	}
	defer syscall.Close(log)

	found := make(map[string]string)
	const maxRecords = 1 << 16 // more than any kernel keeps
	record := make([]byte, 16<<10)
	for range maxRecords {
		n, err := syscall.Read(log, record)
		// The record was overwritten, or the read interrupted.
		if errors.Is(err, syscall.EPIPE) || errors.Is(err, syscall.EINTR) {
			continue
		}
		if err != nil || n <= 0 {
			break
		}

		// The groups of a match: 1 microseconds since boot, 2 PCI address, 3 Xid number, 4 message.
		for _, match := range xid.FindAllStringSubmatch(string(record[:n]), -1) {
			micros, err := strconv.ParseInt(match[1], 10, 64)
			if err == nil && !slices.Contains(ignoredXids, match[3]) {
				uptime := time.Duration(micros) * time.Microsecond
				found[busAddress(match[2])] = fmt.Sprintf("Xid %s, %s after the machine's start: %.100s",
					match[3], uptime.Truncate(time.Second), match[4])
			}
		}
	}

	return found
}
