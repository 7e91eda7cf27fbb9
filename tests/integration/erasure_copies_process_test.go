package integration

import (
	"bytes"
	"image"
	"image/png"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hone/dataset/files/erased"
	"hone/dataset/media/imagefile"
	"hone/examples/shapes"
	"hone/tests/long"
)

// greyPhotograph returns a PNG file that is too wide to be stored unchanged by --like.
func greyPhotograph(t *testing.T, firstPixel uint8) []byte {
	t.Helper()
	photograph := image.NewGray(image.Rect(0, 0, 1100, 8))
	photograph.Pix[0] = firstPixel

	var file bytes.Buffer
	noError(t, png.Encode(&file, photograph))
	return file.Bytes()
}

// importFiles imports a folder with some files, by name.
func (s signals) importFiles(dataset string, files map[string][]byte, flags ...string) {
	s.t.Helper()
	dir := s.t.TempDir()
	for name, content := range files {
		noError(s.t, os.WriteFile(filepath.Join(dir, name), content, 0o600))
	}
	s.try("", 0, "", append([]string{"import", dir, "--space", "shapes", "--name", dataset}, flags...)...)
}

func TestErasingAPhotographErasesItsOtherImportsC35(t *testing.T) {
	long.Medium(t)

	t.Parallel()
	s := signals{newCrew(t, patient(t))}
	s.start("server")
	s.put(shapes.SpaceDocument, nil, nil)

	for i, erasedDataset := range []string{"plain", "like-shapes"} {
		suffix := []string{"-1", "-2"}[i]
		original := greyPhotograph(t, uint8(100+100*i))
		reduced, _, err := imagefile.Reduce(original)
		noError(t, err)

		s.importFiles("plain"+suffix, map[string][]byte{"a.png": original})
		s.importFiles("labelled"+suffix, map[string][]byte{"a.png": original, "a.txt": []byte("a caption")})
		s.importFiles("renamed"+suffix, map[string][]byte{"b.png": original, "b.txt": []byte("another caption")})
		s.importFiles("like-shapes"+suffix, map[string][]byte{"a.png": reduced.Bytes}, "--rename", "png=image.png")
		s.importFiles("like-boxes"+suffix, map[string][]byte{"c.png": reduced.Bytes, "c.txt": []byte("its boxes")})
		s.importFiles("like-earlier"+suffix, map[string][]byte{"a.png": erased.EarlierCopy(reduced.Bytes), "a.txt": []byte("of 0.8")})
		s.importFiles("similar"+suffix, map[string][]byte{"a.png": greyPhotograph(t, uint8(50+100*i))})

		s.try("", 0, "samples 6", "sample", "erase", "--space", "shapes",
			"--where", "campaign = '"+erasedDataset+suffix+"'", "--reason", "request 7", "--yes")
	}

	left := s.try("", 0, "", "sql", "--output", "csv", "SELECT campaign FROM shapes.samples ORDER BY ALL")
	if got := strings.Join(strings.Fields(left), " "); got != "campaign similar-1 similar-2" {
		t.Errorf("want only the similar photographs to be left, but got: %s", got)
	}
}

func TestErasingARecordSparesOthersThatShareItsImageC35(t *testing.T) {
	long.Large(t)

	t.Parallel()
	s := signals{newCrew(t, patient(t))}
	s.start("server")
	s.put(shapes.SpaceDocument, nil, nil)

	placeholder := greyPhotograph(t, 0)
	for _, dataset := range []string{"first", "second"} {
		s.importFiles(dataset, map[string][]byte{
			"a.png": placeholder, "a.txt": []byte("a in " + dataset),
			"b.png": placeholder, "b.txt": []byte("b in " + dataset),
		})
	}
	s.try("", 0, "samples 2", "sample", "erase", "--space", "shapes",
		"--where", "campaign = 'first' AND example = 'a'", "--reason", "request 7", "--yes")

	left := s.try("", 0, "", "sql", "--output", "csv", "SELECT example FROM shapes.samples")
	if got := strings.Join(strings.Fields(left), " "); got != "example b b" {
		t.Errorf("want b to be left in both datasets, but got: %s", got)
	}
}
