package export

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"hone/loop"
)

// awkwardLevels would collide with each other, with the sets of missing values or in globs, or leave the directory.
var awkwardLevels = []string{"cat", "Cat", "CAT", "cat-1", "cat_1", "cat.1", "cat/1", `cat\1`, "../cat", ".", "..", "*", "caf\u00e9", "cafe\u0301", "猫", "犬",
	"__absent", "__unknown", "[0,5)", " ", "a|b\n", strings.Repeat("x", 300), strings.Repeat("x", 301), setOfLevel("Cat").Name}

func TestSetNamesAreSafeAndDistinct(t *testing.T) {
	safe, seen := regexp.MustCompile(`^[a-z0-9][a-z0-9_]{0,59}$`), map[string]string{absentSet: "absent", unknownSet: "unknown"}
	for _, level := range awkwardLevels {
		name := setOfLevel(level).Name
		if other, taken := seen[name]; taken || !safe.MatchString(name) {
			t.Errorf("level %q has the set %q (also of %q)", level, name, other)
		}
		seen[name] = level
	}

	if got := setOfLevel("cat_1").Name + " " + setOfLevel("[0,5)").Name[:5]; got != "cat_1 0_5__" {
		t.Errorf("names are not readable: %s", got)
	}
}

// Each level's samples are in its own shards, and an interrupted or damaged export ends with the same files.
func TestShardBy(t *testing.T) {
	levels := awkwardLevels[:10]
	for _, format := range sharded {
		s := newFakeServer(t, 84, 33, 30)
		want := map[ShardSet][]string{}
		for i := range s.rows {
			row, set := &s.rows[i], ShardSet{Name: absentSet}
			switch delete(row.Scenario, "light"); i % 12 {
			case 10:
			case 11:
				row.Scenario["light"], set = nil, ShardSet{Name: unknownSet}
			default:
				row.Scenario["light"], set = levels[i%12], setOfLevel(levels[i%12])
			}
			want[set] = append(want[set], row.Key)
		}

		o := Options{Format: format, ShardSamples: 4, ShardBytes: 1 << 20, ShardBy: "light", Dir: newDir(t)}
		d, err := s.export(t, o)
		if err != nil {
			t.Fatal(err)
		}

		whole := files(t, o.Dir)
		for set, keys := range want {
			names, _ := filepath.Glob(filepath.Join(o.Dir, "loop-"+set.Name+"-*"))
			if len(names) != 2 || !strings.Contains(names[1], "-000001.") || !strings.Contains(whole[cardFile], "`loop-"+set.Name+"-*."+formats[format].ext+"` | 2 | 7 |") {
				t.Fatalf("%s: set %+v has the files %v, and the card is\n%s", format, set, names, whole[cardFile])
			}
			content := whole[filepath.Base(names[0])] + whole[filepath.Base(names[1])]
			if format == "webdataset" && slices.ContainsFunc(keys, func(key string) bool { return !strings.Contains(content, key+".image.png") }) {
				t.Errorf("set %+v lacks some of %v", set, keys)
			}
		}

		o.Dir = newDir(t)
		for _, cut := range []int{5, 9, 30} {
			if s.limit(cut); func() error { _, err := s.export(t, o); return err }() == nil {
				t.Fatalf("%s, cut at %d: no error", format, cut)
			}
		}

		s.limit(-1)
		if _, err := s.export(t, o); err != nil {
			t.Fatal(err)
		}

		equalFiles(t, format+", resumed", o.Dir, whole)
		if s.limit(-1); os.Remove(filepath.Join(o.Dir, d.Shards[3].File)) != nil {
			t.Fatal("a shard is missing")
		}
		if _, err := s.export(t, o); err != nil || s.sent != 3 {
			t.Errorf("%s: repairing a shard fetched %d samples: %v", format, s.sent, err)
		}

		equalFiles(t, format+", repaired", o.Dir, whole)
		o.ShardBy = "colour"
		if _, err := s.export(t, o); !errors.Is(err, loop.ErrConflict) || !strings.Contains(err.Error(), "sharded by light") {
			t.Errorf("%s: another factor in the same directory: %v", format, err)
		}
	}
}

func TestShardByBinsLabelsAndMistakes(t *testing.T) {
	s := newFakeServer(t, 10, 0, 1)
	for by, want := range map[string]map[string]int64{"distance": {"[0,5)": 8, "": 2}, "visible": {"no": 10}} {
		d, err := s.export(t, Options{Format: "parquet", ShardBytes: 1 << 20, ShardBy: by, Order: OrderManifest, Dir: newDir(t)})
		if err != nil {
			t.Fatal(err)
		}

		got := map[string]int64{}
		for _, shard := range d.Shards {
			got[shard.Set.Level] += shard.Samples
		}
		if !maps.Equal(got, want) {
			t.Errorf("by %s: %v, want %v", by, got, want)
		}
	}

	for want, o := range map[string]Options{"one of light, distance, colour, visible": {Format: "parquet", ShardBy: "ligth"}, "webdataset, parquet or jsonl": {Format: "coco", ShardBy: "light"}} {
		o.Dir, o.ShardBytes = newDir(t), 1<<20
		if _, err := s.export(t, o); err == nil || !strings.Contains(err.Error(), want) || exists(o.Dir) {
			t.Errorf("%+v: %v", o, err)
		}
	}
}
