package runner_test

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"image"
	"image/jpeg"
	"math/rand/v2"
	"os"
	"strings"
	"testing"

	"hone/runner/project"
	"hone/runner/project/foldertest"
	"hone/runner/training/checks"
)

// writePhotograph writes a JPEG image whose texture depends on a number. It is large enough for a copy to be recognised.
func writePhotograph(t *testing.T, name string, number, quality int) {
	t.Helper()
	shades := rand.New(rand.NewPCG(uint64(number), 0)).Perm(64)
	pixels := image.NewGray(image.Rect(0, 0, 64, 64))
	for i := range pixels.Pix {
		pixels.Pix[i] = uint8(4 * shades[i/512*8+i%64/8])
	}
	var content strings.Builder
	foldertest.Must(t, jpeg.Encode(&content, pixels, &jpeg.Options{Quality: quality}))
	foldertest.AppendTo(t, name, content.String())
}

func TestALabelledTestImageIsRefusedEvenIfItWasCompressedAgain(t *testing.T) {
	foldertest.EnterEmptyProject(t)
	for n := range 10 {
		writePhotograph(t, fmt.Sprintf("test/a/%d.jpg", n), n, 90)
	}
	writePhotograph(t, "own/a/copy.jpg", 3, 60)
	writePhotograph(t, "own/a/other.jpg", 10, 60)
	p := new(project.Project)
	p.Script.Validation = "test"
	check := func(labelled string) error {
		return checks.RefuseTestImages(t.Context(), p, nil, []string{labelled}, func(warning string) { t.Error(warning) })
	}

	foldertest.Must(t, check("own/a/other.jpg"))
	err := check("own/a/copy.jpg")

	if !errors.Is(err, checks.ErrTrainsOnTest) || !strings.Contains(err.Error(), "own/a/copy.jpg is nearly the same as test/a/3.jpg") {
		t.Errorf("got %v", err)
	}
}

func TestCachedComparisonsFollowTheLabelsAndTheTestImages(t *testing.T) {
	foldertest.EnterEmptyProject(t)
	for n := range 10 {
		writePhotograph(t, fmt.Sprintf("test/a/%d.jpg", n), n, 90)
	}
	writePhotograph(t, "own/a/1.jpg", 10, 60)
	p := new(project.Project)
	p.Script.Validation = "test"
	isRefusedInNewProcess := func(labelled ...string) bool {
		tests := checks.NewTests(p, nil)
		tests.UseCacheFile("cache")
		defer tests.SaveCache()
		err := tests.Images(t.Context(), nil).Refuse(t.Context(), labelled, func(warning string) { t.Error(warning) })
		return errors.Is(err, checks.ErrTrainsOnTest)
	}

	for range 2 { // the second process has the cached result
		if isRefusedInNewProcess("own/a/1.jpg") {
			t.Fatal("another image is refused")
		}
	}
	writePhotograph(t, "test/a/10.jpg", 10, 90)
	for range 2 { // the second process has the cached result
		if !isRefusedInNewProcess("own/a/1.jpg") {
			t.Error("the copy of a new test image is accepted")
		}
	}

	foldertest.Must(t, os.Remove("own/a/1.jpg"))
	writePhotograph(t, "own/a/1.jpg", 11, 60)
	if isRefusedInNewProcess("own/a/1.jpg") {
		t.Error("a replaced file keeps its verdict")
	}

	withLabel, _ := os.ReadFile("cache")
	isRefusedInNewProcess()
	if without, _ := os.ReadFile("cache"); len(without) > len(withLabel)-sha256.Size {
		t.Error("the cache remembers a photograph that is no longer labelled (C35)")
	}
}
