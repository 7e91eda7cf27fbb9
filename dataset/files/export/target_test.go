package export

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
)

// Reading any journal gives an error or shards in order, and records appended after them are read back.
func FuzzJournal(f *testing.F) {
	head := Head{LayoutVersion: currentLayout, Dataset: "d@1", Format: "webdataset", ShardSamples: 1, ShardBytes: 1 << 20}
	line, _ := json.Marshal(head)
	shard, _ := json.Marshal(Shard{File: "d-000000.tar", Bytes: 3, Samples: 1})
	f.Add(append(append(line, '\n'), append(shard, '\n')...))
	f.Add(append(append(line, '\n'), shard...))
	f.Add([]byte("{}\n"))
	f.Add([]byte(nil))
	f.Fuzz(func(t *testing.T, journal []byte) {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, journalFile), journal, 0o666); err != nil {
			t.Fatal(err)
		}

		target, err := openTarget(dir, head)
		if err != nil {
			return
		}

		before := len(target.shards)
		if err := target.add(Shard{File: target.shardName(before, ShardSet{}), Samples: 5}); err != nil {
			t.Fatal(err)
		}

		_ = target.close()
		again, err := openTarget(dir, head)
		if err != nil || len(again.shards) != before+1 {
			t.Fatalf("read again: %v, %d shards of %d", err, len(again.shards), before+1)
		}
		_ = again.close()
	})
}
