package loop

import (
	"slices"

	"hone/internal/invalid"
)

// ObjectClass is a class of objects in images, as COCO and YOLO number them.
type ObjectClass struct {
	Name string `json:"name" example:"person"`
	// Keypoints are the names of the class's keypoints, in export order.
	Keypoints []string `json:"keypoints,omitempty"`
	// Skeleton pairs keypoints that are connected, and Mirror those that swap when an image is flipped.
	Skeleton [][2]string `json:"skeleton,omitempty"`
	Mirror   [][2]string `json:"mirror,omitempty"`
}

// The limits of a space's classes.
const (
	MaxObjectClasses = 1 << 16
	MaxKeypoints     = 1024
)

// Validate checks names, size limits and keypoint pairs.
func (c *ObjectClass) Validate() error {
	invalidName := func(name string) bool { return name == "" || len(name) > 1024 }
	unknown := func(pair [2]string) bool {
		return !slices.Contains(c.Keypoints, pair[0]) || !slices.Contains(c.Keypoints, pair[1])
	}
	switch {
	case invalidName(c.Name) || slices.ContainsFunc(c.Keypoints, invalidName):
		return invalid.Errorf("classes", "class %.40q or one of its keypoints has no name of 1 to 1024 bytes", c.Name)
	case len(c.Keypoints) > MaxKeypoints || len(c.Skeleton)+len(c.Mirror) > 8*MaxKeypoints:
		return invalid.Errorf("classes", "class %q has more than %d keypoints, or too many pairs of them",
			c.Name, MaxKeypoints)
	case slices.ContainsFunc(c.Skeleton, unknown) || slices.ContainsFunc(c.Mirror, unknown):
		return invalid.Errorf("classes", "class %q pairs a keypoint that it does not have", c.Name)
	}
	return nil
}

// WithClasses returns a copy of classes, extended by those classes and keypoints of additions that are new. Existing
// entries keep their positions, so positions can serve as IDs.
func WithClasses(classes, additions []ObjectClass) (all []ObjectClass, changed bool) {
	all = slices.Clone(classes)
	indexOf := make(map[string]int, len(all))
	for i := range all {
		indexOf[all[i].Name] = i
	}

	for _, c := range additions {
		if _, ok := indexOf[c.Name]; !ok {
			indexOf[c.Name] = len(all)
			all = append(all, ObjectClass{Name: c.Name})
			changed = true
		}

		merged := &all[indexOf[c.Name]]
		for _, name := range c.Keypoints {
			if !slices.Contains(merged.Keypoints, name) {
				merged.Keypoints = append(slices.Clip(merged.Keypoints), name)
				changed = true
			}
		}

		if len(merged.Skeleton) == 0 && len(c.Skeleton) > 0 {
			merged.Skeleton = c.Skeleton
			changed = true
		}
		if len(merged.Mirror) == 0 && len(c.Mirror) > 0 {
			merged.Mirror = c.Mirror
			changed = true
		}
	}

	return all, changed
}
