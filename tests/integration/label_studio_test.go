package integration

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/cmd/cli/labelcmd"
)

const (
	studioImageSize = `"original_width": 40, "original_height": 20`
	studioTriangle  = `"points": [[0, 0], [50, 0], [0, 50]]`
	studioSquare    = `"x": 10, "y": 10, "width": 5, "height": 5`
	// studioStroke is the mask of cmd/cli/labelcmd/testdata/brush.json.
	studioStroke = `"rle": [0,0,12,128,57,27,255,1,103,0,201,255,249,60,3,39,255,228,240,12,159,255,147,192,50,127,255,2,` +
		`179,0,143,255,128,161,128,70,121,193,57,192,0]`
)

// studioRegion returns a region of an image of 40 x 20 pixels, as Label Studio exports it.
func studioRegion(tool, class, shape string) string {
	return fmt.Sprintf(`{"type": "%slabels", %s, "value": {"%[1]slabels": [%[3]q], %s}}`, tool, studioImageSize, class, shape)
}

func TestInvalidRegionsAreRejectedWithTheirTask(t *testing.T) {
	box := studioRegion("rectangle", "a", studioSquare)
	polygon := studioRegion("polygon", "a", studioTriangle)
	brush := studioRegion("brush", "a", studioStroke)
	edited := func(text string, pairs ...string) string { return strings.NewReplacer(pairs...).Replace(text) }
	const huge = `"original_width": 1000000, "original_height": 1000000`

	for name, c := range map[string]struct{ regions, want string }{
		"valid boxes":           {box + "," + box, "x="},
		"valid masks":           {polygon + "," + brush, "x="},
		"a null corner":         {box + "," + edited(box, `"x": 10`, `"x": null`), "task 9: region 2 lacks a"},
		"a missing side":        {edited(box, `, "height": 5`, ""), "region 1 lacks a coordinate"},
		"a flat box":            {edited(box, `"width": 5`, `"width": 0`), "has no area"},
		"a box outside":         {edited(box, `"y": 10`, `"y": 120`), "has no area"},
		"no size":               {edited(polygon, studioImageSize+",", ""), "lacks the image's size"},
		"a fractional size":     {edited(polygon, ": 40", ": 40.5"), "lacks the image's size"},
		"a huge polygon":        {edited(polygon, studioImageSize, huge), "a mask of more than"},
		"a huge mask":           {edited(brush, studioImageSize, huge), "a mask of more than"},
		"two points":            {edited(polygon, "[0, 0], ", ""), "at least three points"},
		"half a point":          {edited(polygon, "[50, 0]", "[50]"), "at least three points"},
		"no mask":               {edited(brush, studioStroke, `"rle": null`), "a complete mask"},
		"a truncated mask":      {edited(brush, ",57,192,0]", "]"), "a complete mask"},
		"another image's mask":  {edited(brush, ": 40", ": 41"), "a complete mask"},
		"a number above a byte": {edited(brush, ",201,", ",457,"), "a complete mask"},
		"a box and a mask":      {box + "," + brush, "mix rectangles and masks"},
		"two sizes":             {polygon + "," + edited(polygon, ": 40", ": 80"), "differ in the image's size"},
	} {
		export := `[{"id": 9, "data": {"example": "x"}, "annotations": [{"result": [` + c.regions + `]}]}]`
		got := importedLabels(t, labelRequest([]string{"a"}, "x"), temporaryFile(t, "export.json", export))
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

// exportedTasks runs hone label export for a request, and returns its notes.
func exportedTasks(r *api.LabelRequest, file string, flags ...string) (string, error) {
	var notes strings.Builder
	app := &cli.Command{
		ErrWriter: &notes,
		Flags:     labelcmd.Command().Command("export").Flags,
		Action: func(ctx context.Context, cmd *cli.Command) error {
			_, err := labelcmd.Export(ctx, cmd, r, file)
			return err
		},
	}
	err := app.Run(context.Background(), append([]string{"hone"}, flags...))
	return notes.String(), err
}

func TestTasksDoNotReplaceAnExportWithAnnotations(t *testing.T) {
	const project = `[{"id":1,"annotations":[{"result":[]}],"data":{"example":"x"}}]`
	file := temporaryFile(t, "project-1.json", project)

	_, err := exportedTasks(labelRequest([]string{"a"}, "x"), file)

	if text, _ := os.ReadFile(file); err == nil || string(text) != project {
		t.Errorf("the file is now %s, and the error %v", text, err)
	}
}

func TestExportWarnsOfNamesThatLabelStudioCannotServe(t *testing.T) {
	file := filepath.Join(t.TempDir(), "tasks.json")
	for _, c := range []struct {
		name  string
		flags []string
		warns bool
	}{
		{"a.png", nil, true},
		{"photos/a.png", nil, false},
		{"a.png", []string{"--url-prefix", "/data/local-files/?d=photos/"}, false},
	} {
		notes, err := exportedTasks(labelRequest([]string{"a"}, c.name), file, c.flags...)
		if err != nil || strings.Contains(notes, "document root") != c.warns {
			t.Errorf("%s %v: %q, %v", c.name, c.flags, notes, err)
		}
	}
}
