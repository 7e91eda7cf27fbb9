package folder

import (
	"slices"
	"testing"
)

func TestTemporaryNamesOfTransfers(t *testing.T) {
	for name, target := range map[string]string{
		"a.jpg.part":                  "a.jpg",
		"a.JPG.filepart":              "a.JPG",
		"a.json.tmp":                  "a.json",
		"a.jpg_":                      "a.jpg",
		"a.jpg_.gstmp":                "a.jpg",
		"a.tif.crdownload":            "a.tif",
		"a.jpg.6dF3a1B2":              "a.jpg",
		"a.jpg.1a2b3c4d.partial":      "a.jpg",
		"in/.a.jpg.2hG7f6":            "in/a.jpg",
		".syncthing.a.jpg.tmp":        "a.jpg",
		"~syncthing~a.jpg.tmp":        "a.jpg",
		".in.a.jpg.":                  "a.jpg",
		".a.jpg.~1a2b":                "a.jpg",
		"whole.Ab3dEf_g.png.part":     "whole.png",
		".pureftpd-upload.5f3.15.4d2": "",
		"Unconfirmed 12.crdownload":   "",
		"a.jpg.download/a.jpg":        "",
		"1234.tmp":                    "",
	} {
		listing, err := Scan(holding("whole.png", name))

		got, isTemporary := listing.Transfers[name]
		if err != nil || !isTemporary || got != target || !slices.Equal(listing.Paths, []string{"whole.png"}) {
			t.Errorf("%s: got %+v, %v; want the target %q", name, listing, err, target)
		}
	}
}

func TestSimilarNamesAreNotTemporary(t *testing.T) {
	for _, files := range [][]string{
		{"bolt.part", "nut.part"},
		{"a.png", "a.temp", "a.mesh.part"},
		{"a.png", "a.png.json", "a_.png"},
		{"run.log.20270131"},
		{"a.png", ".DS_Store", ".env.sample"},
	} {
		if listing, err := Scan(holding(files...)); err != nil || len(listing.Transfers) > 0 {
			t.Errorf("%v: got %v, %v", files, listing.Transfers, err)
		}
	}
}
