package export

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hone/api"
	"hone/internal/rescue"
	"hone/loop"
)

// optionsOfTraining returns the options of an export after a training on some classes, with the given validation data.
func optionsOfTraining(t *testing.T, format string, validation map[string]string, classes ...string) Options {
	options := Options{Dir: newDir(t), Format: format, ShardBytes: 1 << 20, Validation: validationFolder(t, validation)}
	options.Numbering.Format = format
	for number, name := range classes {
		options.Numbering.Classes = append(options.Numbering.Classes, api.NumberedClass{Number: number, Name: name})
	}
	return options
}

var yoloValidation = map[string]string{"classes.txt": "Nut", "images/v.png": "", "labels/v.txt": "0 0.5 0.5 1 1"}

func TestAYOLOExportHasTheValidationDataAndTheTrainingsNumbers(t *testing.T) {
	toConvert := map[string]string{"classes.txt": "Nut", "images/v.png": "", "images/v.txt": "0 0.5 0.5 1 1"}
	for val, files := range map[string]map[string]string{"val": yoloValidation, "val_converted": toConvert} {
		album := newAlbum(t, 2)
		options := optionsOfTraining(t, "yolo", files, "nut", "washer", "bolt")

		for range 2 {
			_, err := album.export(t, options)

			data, _ := os.ReadFile(options.Dir + "/data.yaml")
			hasValidation := strings.Contains(string(data), "val: "+val) && exists(options.Dir+"/"+val+"/labels/v.txt")
			if err != nil || !hasValidation || !strings.Contains(string(data), `2: "bolt"`) {
				t.Errorf("%s: %v\n%s", val, err, data)
			}
		}
	}
}

func TestAnExportRejectsValidationDataThatWereRenumbered(t *testing.T) {
	_, err := newAlbum(t, 2).export(t, optionsOfTraining(t, "yolo", yoloValidation, "bolt", "nut"))

	if !errors.Is(err, loop.ErrConflict) {
		t.Errorf("got %v", err)
	}
}

func TestAnImageFolderWithValidationDataHasBothSplits(t *testing.T) {
	album := newAlbum(t, 1)
	album.replace(t, &album.rows[0], []loop.Member{{Ext: "class.txt", Bytes: []byte("nut")}, imageOfWidth(10, 0)})
	album.list()
	options := optionsOfTraining(t, imageFolder, map[string]string{"Bolt/a.png": "", "Nut/b.png": ""}, "bolt", "nut")

	// The last export is repeated outside the project.
	for _, validation := range []string{options.Validation, options.Validation, ""} {
		options.Validation = validation
		_, err := album.export(t, options)

		nuts, _ := filepath.Glob(options.Dir + "/*/nut/*.png")
		if splits := strings.Join(subfolders(options.Dir), " "); err != nil || splits != "train val" || len(nuts) != 2 {
			t.Errorf("%v; the folders are %s, with %v", err, splits, nuts)
		}
	}
}

func TestARepeatedExportKeepsTheUsersFilesInVal(t *testing.T) {
	album := newAlbum(t, 2)
	options := optionsOfTraining(t, "yolo", yoloValidation, "nut", "bolt")
	val := options.Dir + "/val"
	_, err := album.export(t, options)
	if err := errors.Join(err, os.Remove(val), os.Rename(validationFolder(t, yoloValidation), val)); err != nil {
		t.Fatal(err)
	}

	_, err = album.export(t, options)

	if !errors.Is(err, loop.ErrConflict) || !exists(val+"/images/v.png") {
		t.Errorf("got %v", err)
	}
}

func TestATrainerCannotChangeTheValidationDataC42(t *testing.T) {
	const box = "0 0.5 0.5 1 1"
	for name, c := range map[string]struct {
		files map[string]string
		// below is the folder that the user names, and image and labels are what the trainer opens.
		below, image, labels string
	}{
		"in place":      {yoloValidation, "", "val/images/v.png", "val/labels/v.txt"},
		"labels beside": {yoloValidation, "images", "val/v.png", "val/../labels/v.txt"},
		"converted": {
			map[string]string{"classes.txt": "Nut", "images/v.png": "", "images/v.txt": box},
			"", "val_converted/images/v.png", "val/images/v.txt",
		},
	} {
		options := optionsOfTraining(t, "yolo", c.files, "nut", "washer", "bolt")
		originals := rescue.Below(options.Validation)
		options.Validation = filepath.Join(options.Validation, c.below)
		if _, err := newAlbum(t, 2).export(t, options); err != nil {
			t.Fatal(name, err)
		}

		for _, file := range []string{c.image, c.labels} {
			path := options.Dir + "/" + file
			if !exists(path) || os.WriteFile(path, []byte("changed"), 0o666) != nil {
				t.Errorf("%s: the trainer cannot use %s", name, file)
			}
		}
		for file, path := range originals {
			if content, _ := os.ReadFile(path); string(content) == "changed" {
				t.Errorf("%s: the user's %s has changed", name, file)
			}
		}
	}
}
