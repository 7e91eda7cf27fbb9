//go:build unix

package camera

import (
	"encoding/json"
	"flag"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"hone/loop"
)

// bench/gates/camera.py sets these flags.
var (
	sampleFlag   = flag.String("sample", "", "a directory with the files of the sample for BenchmarkApply")
	settingsFlag = flag.String("settings", "", "the settings for that sample, as JSON")
)

// BenchmarkApply measures decoding, effects and encoding.
func BenchmarkApply(b *testing.B) {
	members, s := benchmarkInput(b)

	start := cpuMilliseconds()
	for b.Loop() {
		if _, obstacle, err := applySettings(members, s, 7); err != nil || obstacle != "" {
			b.Fatalf("obstacle %q, error %v", obstacle, err)
		}
	}
	b.ReportMetric((cpuMilliseconds()-start)/float64(b.N), "cpu-ms/op")
}

func benchmarkInput(b *testing.B) (members []loop.Member, s Settings) {
	if *sampleFlag == "" {
		return []loop.Member{{Ext: "image.png", Bytes: pattern(3, 8).png()}}, everything
	}

	paths, _ := filepath.Glob(filepath.Join(*sampleFlag, "*"))
	for _, path := range paths {
		content, err := os.ReadFile(path)
		if err != nil {
			b.Fatal(err)
		}
		members = append(members, loop.Member{Ext: filepath.Base(path), Bytes: content})
	}
	if err := json.Unmarshal([]byte(*settingsFlag), &s); err != nil {
		b.Fatal(err)
	}
	return members, s
}

func cpuMilliseconds() float64 {
	var usage syscall.Rusage
	syscall.Getrusage(syscall.RUSAGE_SELF, &usage)
	return float64(usage.Utime.Nano()+usage.Stime.Nano()) / 1e6
}
