package annotation

import (
	"strings"
	"testing"

	"hone/loop"
)

func TestColourImageIsFoundByItsName(t *testing.T) {
	for name, c := range map[string]struct{ files, want string }{
		"the only image":             {"normal.png notes.txt", "normal.png"},
		"Blender's File Output node": {"depth0001.exr image0001.png indexob0001.png normal0001.png", "image0001.png"},
		"Blender's frame":            {"0001.png mist0001.png", "0001.png"},
		"BlenderProc":                {"0_colors.png 0_depth.png 0_instance_segmaps.png 0_normals.png", "0_colors.png"},
		"BOP":                        {"depth_000000.png mask_visib_000000.png rgb_000000.jpg", "rgb_000000.jpg"},
		"Kubric":                     {"forward_flow_00000.png object_coordinates_00000.png rgba_00000.png", "rgba_00000.png"},
		"a coloured segmentation":    {"seg_color.png view.png", "view.png"},
		"Cityscapes":                 {"gtfine_color.png leftimg8bit.png", "leftimg8bit.png"},
		"a second format":            {"render.exr render.png", "render.png"},
		"a standard name":            {"image.jpg rgb.png", "image.jpg"},
		"a level in the name":        {"with_mask.png", "with_mask.png"},

		"a map of unknown content":   {"parts_color.png scene.png", ""},
		"a stereo pair":              {"left.png right.png", ""},
		"two frames":                 {"rgba_00000.png rgba_00001.png", ""},
		"only a depth map":           {"depth_map.png 0.hdf5", ""},
		"an unreadable colour image": {"render.exr regions.png", ""},
	} {
		if got := ColourImage(strings.Fields(c.files), []string{"with_mask", "a"}); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestImageKeepsItsOwnNameWhereReleasesDiffer(t *testing.T) {
	for files, want := range map[string]string{
		"shot.png mask.png":            "shot.png",
		"image.png normal.png":         "image.png",
		"noisy.png gt.png":             "noisy.png twice",
		"render.png thumbnail.jpg":     "render.png twice",
		"depth_of_field.png depth.exr": "depth_of_field.png twice",
		"face_mask.jpg":                "face_mask.jpg twice",
		"long_shadow.png mask.png":     "long_shadow.png twice",
		"preview.png render.exr":       "preview.png twice",
		"left.png right.png":           "",
		"instance_segmaps_0001.png":    "",
		"depth_map.png":                "",
		"car_mask.png scene.exr":       "",
		"notes.txt":                    "",
	} {
		got, keepsName := StandardImage(strings.Fields(files), nil)
		if keepsName {
			got += " twice"
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", files, got, want)
		}
	}
}

func TestOnlyTheSecondNameOfAnImageCountsAsItsCopy(t *testing.T) {
	for files, want := range map[string]string{
		"gt.png=a image.png=a noisy.png=a":     "gt.png image.png",
		"depth_of_field.png=a image.png=a":     "image.png",
		"image.png=a normal.png=b rgb.png=c":   "image.png normal.png rgb.png",
		"image.png=a right.png=a":              "image.png right.png",
		"clean.png=a image.png=a normal.png=b": "clean.png image.png normal.png",
	} {
		var members []loop.Member
		for file := range strings.FieldsSeq(files) {
			name, content, _ := strings.Cut(file, "=")
			members = append(members, loop.Member{Ext: name, Bytes: []byte(content)})
		}

		var got []string
		for _, m := range WithoutImageCopy(members) {
			got = append(got, m.Ext)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: got %v, want %s", files, got, want)
		}
	}
}
