package tracker

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"

	"hone/internal/lists"
)

// python/tests/test_trackers.py reads MLflow's database, which needs Python.
const (
	pytorchLog = "testdata/pytorch/*/events*"
	wandbLog   = "testdata/wandb/wandb/*/*.wandb"
	evaluation = "val/map=0.6 val/map_bolt=0.9 val/map_hex_nut=0.2 val/map_screw=0.7"
)

// describe returns the runs at a path as text, or the error.
func describe(t *testing.T, path string) string {
	logs, err := Find(path)
	if err != nil {
		t.Fatal(err)
	}
	runs, err := Reader{}.Read(t.Context(), logs)
	if err != nil {
		return err.Error()
	}

	var words []string
	for _, run := range runs {
		words = append(words, run.Name+":")
		for _, name := range lists.SortedKeys(run.Scalars) {
			words = append(words, fmt.Sprint(name, "=", run.Scalars[name].Value))
		}
		if run.Truncated != nil {
			words = append(words, "truncated")
		}
	}
	return strings.Join(words, " ")
}

// describeFiles describes a folder named run, whose files have these contents.
func describeFiles(t *testing.T, contents ...[]byte) string {
	folder := filepath.Join(t.TempDir(), "run")
	os.Mkdir(folder, 0o755)
	for i, content := range contents {
		os.WriteFile(filepath.Join(folder, fmt.Sprint(i, ".tfevents")), content, 0o644)
	}
	return describe(t, folder)
}

func fixture(t testing.TB, pattern string) []byte {
	paths, _ := filepath.Glob(pattern)
	content, err := os.ReadFile(paths[0])
	if err != nil {
		t.Fatal(err)
	}
	return content
}

func field(number protowire.Number, parts ...[]byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), slices.Concat(parts...))
}

func double(number protowire.Number, value float64) []byte {
	return protowire.AppendFixed64(protowire.AppendTag(nil, number, protowire.Fixed64Type), math.Float64bits(value))
}

func event(time float64, tag string, value []byte) []byte {
	body := append(double(eventTime, time), field(eventSummary, field(summaryValue, field(valueTag, []byte(tag)), value))...)
	checked := func(data []byte) []byte { return binary.LittleEndian.AppendUint32(data, maskedChecksum(data)) }
	return append(checked(binary.LittleEndian.AppendUint64(nil, uint64(len(body)))), checked(body)...)
}

func chunk(record []byte) []byte {
	body := append([]byte{onlyChunk}, record...)
	header := binary.LittleEndian.AppendUint32(nil, crc32.ChecksumIEEE(body))
	return append(binary.LittleEndian.AppendUint16(header, uint16(len(record))), body...)
}

func TestTheFilesOfRealLibrariesGiveTheirLastScalars(t *testing.T) {
	for folder, want := range map[string]string{
		"pytorch":         "control-1: loss=0.25 " + evaluation,
		"keras/control-1": "control-1: loss=0.25 " + evaluation,
		"wandb":           "control-1: diverged=NaN loss=0.25 nested.map=0.3 test/map=0.5 " + evaluation,
		"mlflow_files":    "control-1: diverged=NaN loss=0.25 " + evaluation,
		"dvclive":         "", // it is ordinary JSON
	} {
		if got := describe(t, "testdata/"+folder); got != want {
			t.Errorf("%s: got %q, want %q", folder, got, want)
		}
	}
}

func TestATruncatedFileIsReadUpToItsEnd(t *testing.T) {
	for _, pattern := range []string{pytorchLog, wandbLog} {
		whole := fixture(t, pattern)
		for name, content := range map[string][]byte{
			"in a record": whole[:len(whole)-5],
			"in a header": slices.Concat(whole, []byte{1, 2, 3}),
			"with zeros":  slices.Concat(whole, make([]byte, 100_000)),
		} {
			if got := describeFiles(t, content); !strings.HasSuffix(got, evaluation+" truncated") {
				t.Errorf("%s, %s: got %q", pattern, name, got)
			}
		}
	}
}

func TestAChangedByteNeverGoesUnnoticed(t *testing.T) {
	for _, pattern := range []string{pytorchLog, wandbLog} {
		for at := 500; at < 600; at++ {
			content := fixture(t, pattern)
			content[len(content)-at] ^= 0x80
			got := describeFiles(t, content)

			// W&B has no checksum for lengths.
			seemsTruncated := pattern == wandbLog && strings.HasSuffix(got, "truncated")
			if !strings.Contains(got, "a checksum is wrong after byte") && !seemsTruncated {
				t.Errorf("%s, byte %d from the end: got %q", pattern, at, got)
			}
		}
	}
}

func TestTheLaterFileOfAResumedRunCountsWhateverItsName(t *testing.T) {
	first := slices.Concat(event(1, "a", double(valueSimple, 1)), event(2, "b", double(valueSimple, 1)))
	resumed := event(3, "a", double(valueSimple, 2))

	for _, got := range []string{describeFiles(t, first, resumed), describeFiles(t, resumed, first)} {
		if got != "run: a=2 b=1" {
			t.Errorf("got %q", got)
		}
	}
}

func TestALargeImageHidesNoScalar(t *testing.T) {
	const valueImage = 4
	image := event(1, "batch", field(valueImage, make([]byte, 33<<20)))

	if got := describeFiles(t, append(image, event(2, "a", double(valueSimple, 1))...)); got != "run: a=1" {
		t.Errorf("got %q", got)
	}
}

func TestWandBsHistoryCountsBeforeItsSummary(t *testing.T) {
	item := func(value []byte) []byte { return field(listItem, field(itemKey, []byte("a")), value) }
	minusTwo := []byte{itemInteger << 3, 3}
	const padding = 3

	got := describeFiles(t, slices.Concat(
		[]byte(wandbHeader),
		chunk(make([]byte, blockBytes-len(wandbHeader)-chunkHeaderBytes-padding)),
		make([]byte, padding),
		chunk(field(recordHistory, item(minusTwo))),
		chunk(field(recordSummary, item(field(itemJSON, []byte("9"))))),
	))
	if !strings.HasSuffix(got, ": a=-2") {
		t.Errorf("got %q", got)
	}
}

func FuzzNoFileOrRecordCausesAPanic(f *testing.F) {
	f.Add(fixture(f, pytorchLog))
	f.Add(fixture(f, wandbLog)[:600])
	f.Add(field(valueTensor, []byte{tensorType << 3, typeDouble}, double(tensorDoubles, 1)))

	f.Fuzz(func(t *testing.T, content []byte) {
		describeFiles(t, event(1, "a", content), append([]byte(wandbHeader), chunk(content)...), content)
	})
}
